//! Judges the SLOs of each configuration on its trials together.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::check::slo::Miss;
use crate::engine::recorder::{self, ByKind, Counts};
use crate::jobs::run::misses;
use crate::suite::Workload;

/// What a finished run adds to the judgement.
pub(super) struct Trial<'a> {
    pub(super) id: &'a str,
    pub(super) counts: &'a ByKind,
    pub(super) seen: &'a Counts,
    pub(super) length: Duration,
    /// Whether the host of this virtual machine took much of the run's time.
    pub(super) is_disturbed: bool,
    /// The goals that this run alone misses.
    pub(super) misses: &'a [Miss],
}

/// The trials of the configurations that have SLOs, by name.
#[derive(Default)]
pub(super) struct Slos(BTreeMap<String, Trials>);

struct Trials {
    workload: Workload,
    /// The operations of the undisturbed trials, and their measured time.
    counts: ByKind,
    seen: Counts,
    length: Duration,
    undisturbed: usize,
    /// The notes on the goals that single trials miss.
    alone: Vec<String>,
}

impl Slos {
    pub(super) fn add(&mut self, configuration: &str, workload: &Workload, trial: &Trial<'_>) {
        if workload.slo.is_empty() {
            return;
        }
        let trials = self.0.entry(configuration.to_owned());
        let trials = trials.or_insert_with(|| Trials {
            workload: workload.clone(),
            counts: ByKind::default(),
            seen: Counts::default(),
            length: Duration::ZERO,
            undisturbed: 0,
            alone: Vec::new(),
        });
        let note = |miss| format!("{}: SLO missed: {miss}", trial.id);
        trials.alone.extend(trial.misses.iter().map(note));
        if !trial.is_disturbed {
            recorder::add(&mut trials.counts, trial.counts);
            trials.seen.add(trial.seen);
            trials.length += trial.length;
            trials.undisturbed += 1;
        }
    }

    /// Returns the notes of each configuration that misses a goal. If the host disturbed all its trials, each one is judged
    /// alone.
    pub(super) fn missed(self) -> impl Iterator<Item = Vec<String>> {
        let notes = self.0.into_iter().map(|(name, trials)| {
            let together = match trials.undisturbed {
                0 => return trials.alone,
                1 => String::new(),
                count => format!(" ({count} trials together)"),
            };
            let misses = misses(
                &trials.workload,
                &trials.counts,
                &trials.seen,
                trials.length,
            );
            let note = |miss| format!("{name}: SLO missed: {miss}{together}");
            misses.iter().map(note).collect()
        });
        notes.filter(|notes| !notes.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suite::{Overrides, load_workload};
    use crate::workload::plan::Kind;

    /// Judges trials of `chat`, whose p99 may be 100 ms. Each has 1,000 sends, of which so many take a second.
    fn notes(trials: &[(u64, bool)]) -> Vec<String> {
        let mut workload = load_workload("chat", &Overrides::default()).unwrap();
        workload.slo.remove("inbox");
        let mut slos = Slos::default();
        for (nth, (slow, is_disturbed)) in trials.iter().enumerate() {
            let mut counts = ByKind::default();
            let sends = &mut counts[Kind::Send.index()];
            sends.ok = 1_000;
            sends.response.record_n(1_000, 1_000 - slow).unwrap();
            sends.response.record_n(1_000_000, *slow).unwrap();
            let length = Duration::from_secs(1);
            let trial = Trial {
                id: &format!("chat-t{}", nth + 1),
                counts: &counts,
                seen: &Counts::default(),
                length,
                is_disturbed: *is_disturbed,
                misses: &misses(&workload, &counts, &Counts::default(), length),
            };
            slos.add("chat", &workload, &trial);
        }
        slos.missed().flatten().collect()
    }

    #[test]
    fn the_undisturbed_trials_are_judged_together() {
        assert_eq!(notes(&[(20, false), (0, false), (0, false)]), [""; 0]);
        assert_eq!(notes(&[(500, true), (0, false)]), [""; 0]);
        let missed = notes(&[(40, false), (0, false), (0, true)]);
        assert_eq!(missed.len(), 1);
        assert!(missed[0].starts_with("chat: SLO missed: send: response_p99"));
        assert!(missed[0].ends_with("(2 trials together)"), "{missed:?}");
    }

    #[test]
    fn without_an_undisturbed_trial_each_is_judged_alone() {
        let missed = notes(&[(0, true), (15, true)]);
        assert_eq!(missed.len(), 1);
        assert!(missed[0].starts_with("chat-t2: SLO missed"), "{missed:?}");
    }
}

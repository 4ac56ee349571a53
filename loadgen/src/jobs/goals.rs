//! Evaluates the SLOs of the runs in a result directory, for the exit code of a job.
//!
//! The valid trials of a configuration are pooled. An invalid trial never misses an SLO, but a
//! check must not pass because such a trial was left out.
//!
//! An SLO cannot be evaluated if a histogram is unreadable. Nor can it if the valid trials meet it,
//! all trials together miss it, and the invalid ones are the majority or had failed operations.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use telegraft_formats::results::slo::Miss;
use telegraft_formats::results::{Operation, ResultDir, ResultsError, RunRow, RunVerdict};
use telegraft_formats::systems::System;
use telegraft_formats::workload::{SEEN, Slo, Workload};
use telegraft_generator::engine::recorder;
use telegraft_generator::engine::recorder::{ByKind, Counts};

use super::run::{misses, sum_of_kinds, too_many_errors};

/// Whether runs meet their SLOs. The variants are ordered from best to worst.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum SloOutcome {
    /// All SLOs are met, or there are none.
    #[default]
    Passed,
    /// An SLO would be missed if the invalid runs were included, and the valid runs cannot replace
    /// them.
    Unjudged,
    /// The valid runs miss an SLO.
    Missed,
    /// A system has no valid run.
    NoValidRun,
}

/// The trials that are judged together.
pub(crate) struct Configuration<'a> {
    pub(crate) name: &'a str,
    pub(crate) workload: &'a Workload,
    /// The ids of its runs. Some may have no results.
    pub(crate) runs: Vec<&'a str>,
    /// Whether a missed percentile bound fails the job only if the median exceeds it too. The
    /// default suite must pass on a noisy machine, where one disk stall covers more than 1 % of a
    /// short run.
    pub(crate) tolerates_stalls: bool,
}

/// Judges the configurations, and adds the reasons to `notes`. Interrupted runs are ignored.
///
/// A system without a valid run fails if too many of its operations failed. In a suite it fails
/// whatever made its runs invalid, because the report then has no result for it. That does not hold
/// for `null` compared with other systems: it is only their ceiling, and may well saturate the
/// generator.
pub(crate) fn judge(
    results: &ResultDir,
    configurations: &[Configuration<'_>],
    is_suite: bool,
    notes: &mut Vec<String>,
) -> Result<SloOutcome, ResultsError> {
    let mut rows: BTreeMap<String, Vec<RunRow>> = BTreeMap::new();
    results.for_each(|_, row: RunRow| {
        if row.verdict != RunVerdict::Interrupted {
            rows.entry(row.run_id.clone()).or_default().push(row);
        }
    })?;
    let mut slo_outcome = SloOutcome::Passed;
    let mut systems: BTreeMap<&str, SystemRuns<'_>> = BTreeMap::new();
    for configuration in configurations {
        let workload = configuration.workload;
        let mut valid = PooledTrials::default();
        let mut invalid = PooledTrials::default();
        for rows in configuration.runs.iter().filter_map(|id| rows.get(*id)) {
            let trial = match PooledTrials::read(results, rows, workload) {
                Ok(trial) => trial,
                Err(error) => {
                    notes.push(format!("{}: SLO not evaluated: {error}", rows[0].run_id));
                    slo_outcome = slo_outcome.max(SloOutcome::Unjudged);
                    continue;
                }
            };
            let system = systems.entry(rows[0].system.as_str()).or_default();
            if rows[0].counts() {
                system.valid += 1;
                valid.add(&trial);
            } else {
                // Check the errors here, because the verdict may name only a saturated generator.
                let counts = sum_of_kinds(&trial.total);
                if counts.due() > 0 && too_many_errors(workload, &counts).is_some() {
                    system.failed += 1;
                }
                system.verdicts.insert(rows[0].verdict.as_str());
                invalid.add(&trial);
            }
        }
        slo_outcome = slo_outcome.max(configuration.judge(&valid, &invalid, notes));
    }
    for (system, runs) in systems.iter().filter(|(_, runs)| runs.valid == 0) {
        let is_measured = *system != System::Null.name() || systems.len() == 1;
        let why = match runs.failed {
            0 if is_suite && is_measured => {
                runs.verdicts.iter().copied().collect::<Vec<_>>().join(", ")
            }
            0 => continue,
            _ => "too many operations failed".to_owned(),
        };
        notes.push(format!("No run of {system} is valid: {why}."));
        slo_outcome = SloOutcome::NoValidRun;
    }
    Ok(slo_outcome)
}

/// The number of a system's valid runs, and of its invalid runs in which too many operations
/// failed.
#[derive(Default)]
struct SystemRuns<'a> {
    valid: usize,
    failed: usize,
    /// The verdicts of the invalid runs.
    verdicts: BTreeSet<&'a str>,
}

/// The pooled operation counts and latencies of one or more trials.
#[derive(Clone, Default)]
struct PooledTrials {
    trials: usize,
    total: ByKind,
    deliveries: Counts,
    length: Duration,
}

impl PooledTrials {
    /// Reads the trial that has these rows. Its response times are read only if the workload has
    /// SLOs.
    fn read(
        results: &ResultDir,
        rows: &[RunRow],
        workload: &Workload,
    ) -> Result<PooledTrials, ResultsError> {
        let hlog = if workload.slo.is_empty() {
            None
        } else {
            Some(results.read_total_hlog(&rows[0].run_id)?)
        };
        let mut pool = PooledTrials {
            trials: 1,
            length: Duration::try_from_secs_f64(rows[0].duration_s).unwrap_or_default(),
            ..PooledTrials::default()
        };
        for row in rows {
            let counts = match row.op.known() {
                Some(Operation::Kind(kind)) => &mut pool.total[kind.index()],
                None if row.op.as_str() == SEEN => &mut pool.deliveries,
                _ => continue,
            };
            counts.ok = row.ok;
            counts.failed = row.failed;
            counts.unknown = row.unknown;
            counts.unfinished = row.unfinished;
            counts.completed = row.completed();
            if let Some(response) = hlog.as_ref().and_then(|hlog| hlog.merged(row.op.as_str())) {
                counts.response = response;
            }
        }
        Ok(pool)
    }

    fn add(&mut self, other: &PooledTrials) {
        self.trials += other.trials;
        recorder::add(&mut self.total, &other.total);
        self.deliveries.add(&other.deliveries);
        self.length = self.length.saturating_add(other.length);
    }

    fn misses(&self, workload: &Workload) -> Vec<Miss> {
        if self.trials == 0 {
            return Vec::new();
        }
        misses(workload, &self.total, &self.deliveries, self.length)
    }
}

impl Configuration<'_> {
    fn judge(
        &self,
        valid: &PooledTrials,
        invalid: &PooledTrials,
        notes: &mut Vec<String>,
    ) -> SloOutcome {
        let name = self.name;
        let pooled_note = match valid.trials {
            1 => String::new(),
            count => format!(" ({count} trials pooled)"),
        };
        let misses = valid.misses(self.workload);
        for miss in &misses {
            notes.push(format!("{name}: SLO missed: {miss}{pooled_note}"));
        }
        let enforced = self.workload_with_enforced_slos();
        if !valid.misses(&enforced).is_empty() {
            return SloOutcome::Missed;
        }
        if !misses.is_empty() {
            notes.push(format!(
                "{name}: the median is within that bound, so stalls of this machine may be the cause, and the default \
                 suite does not fail for it. `telegraft bench {}` checks the SLOs strictly.",
                self.workload.name
            ));
        }
        // A trial that is invalid because the generator was late says nothing about the cluster, so
        // as many valid trials can replace it. Failed operations do say something about the
        // cluster.
        let has_failed =
            sum_of_kinds(&invalid.total).missed() > 0 || invalid.deliveries.missed() > 0;
        if valid.trials >= invalid.trials && !has_failed {
            return SloOutcome::Passed;
        }
        let mut all_trials = valid.clone();
        all_trials.add(invalid);
        let misses = all_trials.misses(&enforced);
        let note = |miss| {
            format!(
                "{name}: SLO not evaluated, because some runs are invalid. With them it would be missed: {miss}"
            )
        };
        notes.extend(misses.iter().map(note));
        if misses.is_empty() {
            SloOutcome::Passed
        } else {
            SloOutcome::Unjudged
        }
    }

    /// Returns the workload with the SLOs that decide the outcome.
    fn workload_with_enforced_slos(&self) -> Workload {
        let mut workload = self.workload.clone();
        if !self.tolerates_stalls {
            return workload;
        }
        for slo in workload.slo.values_mut() {
            let bounds = slo.responses().map(|(_, bound)| bound);
            *slo = Slo {
                response_p50: bounds.into_iter().flatten().min(),
                failed: slo.failed,
                ok_per_s: slo.ok_per_s,
                ..Slo::default()
            };
        }
        workload
    }
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use telegraft_formats::results::RunVerdict::{
        Errors, GeneratorSaturated, Interrupted, NotSteady, Valid,
    };
    use telegraft_formats::suite::{Overrides, load_workload};
    use telegraft_formats::workload::Kind;

    use super::*;

    /// A trial of 1,000 sends. A slow send takes a second, and other successes a millisecond.
    #[derive(Clone, Copy)]
    struct Trial {
        verdict: RunVerdict,
        slow: u64,
        failed: u64,
    }

    fn trial(verdict: RunVerdict) -> Trial {
        Trial {
            verdict,
            slow: 0,
            failed: 0,
        }
    }

    impl Trial {
        fn slow(self, slow: u64) -> Trial {
            Trial { slow, ..self }
        }

        fn failed(self, failed: u64) -> Trial {
            Trial { failed, ..self }
        }
    }

    #[derive(Clone, Copy, PartialEq)]
    enum Stalls {
        Tolerated,
        NotTolerated,
    }

    struct Judged {
        outcome: SloOutcome,
        notes: String,
    }

    /// Writes the trials and judges them. `chat` allows a p99 of 100 ms, and `send-only` has no
    /// SLOs.
    fn judged(workload: &str, stalls: Stalls, trials: &[Trial]) -> Judged {
        let mut workload = load_workload(workload, &Overrides::default()).unwrap();
        workload.slo.remove("inbox");
        let directory = tempfile::tempdir().unwrap();
        let results = ResultDir::create_at(directory.path()).unwrap();
        let ids: Vec<String> = (1..=trials.len()).map(|nth| format!("t{nth}")).collect();
        for (id, trial) in ids.iter().zip(trials) {
            let Trial {
                verdict,
                slow,
                failed,
            } = *trial;
            let mut sends = Counts {
                ok: 1_000 - failed,
                completed: (1_000 - failed) as f64,
                failed,
                ..Counts::default()
            };
            sends.response.record_n(1_000, sends.ok - slow).unwrap();
            sends.response.record_n(1_000_000, slow).unwrap();
            let mut log = results.create_total_hlog(id, SystemTime::now()).unwrap();
            log.write(
                "send",
                Duration::ZERO,
                Duration::from_secs(1),
                &sends.response,
            )
            .unwrap();
            log.finish().unwrap();
            let rows = [Operation::Kind(Kind::Send), Operation::All].map(|op| RunRow {
                run_id: id.clone(),
                system: "telegraft".into(),
                verdict: verdict.into(),
                machine_stolen: Some(0.5),
                ..sends.run_row(op, 1.0)
            });
            results.append_run(&rows).unwrap();
        }
        let configuration = Configuration {
            name: "mine",
            workload: &workload,
            runs: ids.iter().map(String::as_str).collect(),
            tolerates_stalls: stalls == Stalls::Tolerated,
        };
        let mut notes = Vec::new();
        let is_suite = true;
        let outcome = judge(&results, &[configuration], is_suite, &mut notes).unwrap();
        Judged {
            outcome,
            notes: notes.join("\n"),
        }
    }

    fn slo_outcome(trials: &[Trial]) -> SloOutcome {
        judged("chat", Stalls::NotTolerated, trials).outcome
    }

    #[test]
    fn valid_trials_are_pooled() {
        assert_eq!(
            slo_outcome(&[trial(Valid).slow(15), trial(Valid)]),
            SloOutcome::Passed
        );
        let Judged { outcome, notes } = judged(
            "chat",
            Stalls::NotTolerated,
            &[trial(NotSteady).slow(40), trial(Valid)],
        );
        assert_eq!(outcome, SloOutcome::Missed);
        assert!(
            notes.starts_with("mine: SLO missed: send: response_p99"),
            "{notes}"
        );
        assert!(notes.ends_with("(2 trials pooled)"), "{notes}");
    }

    #[test]
    fn an_invalid_trial_misses_no_slo() {
        assert_eq!(
            slo_outcome(&[trial(GeneratorSaturated).slow(500), trial(Valid)]),
            SloOutcome::Passed
        );
        assert_eq!(
            slo_outcome(&[trial(Interrupted).slow(500).failed(500)]),
            SloOutcome::Passed
        );
    }

    #[test]
    fn no_check_passes_because_a_trial_is_left_out() {
        assert_eq!(
            slo_outcome(&[trial(Errors).failed(500), trial(Valid)]),
            SloOutcome::Unjudged
        );
        let slow = trial(GeneratorSaturated).slow(500);
        assert_eq!(
            slo_outcome(&[slow, slow, trial(Valid)]),
            SloOutcome::Unjudged
        );
        assert_eq!(
            slo_outcome(&[trial(Errors).failed(500), trial(Valid).slow(50)]),
            SloOutcome::Missed
        );
    }

    #[test]
    fn a_system_without_a_valid_run_fails() {
        let slo_outcome =
            |trials: &[Trial]| judged("send-only", Stalls::NotTolerated, trials).outcome;
        assert_eq!(
            slo_outcome(&[trial(Errors).failed(500)]),
            SloOutcome::NoValidRun
        );
        assert_eq!(
            slo_outcome(&[trial(GeneratorSaturated).failed(500)]),
            SloOutcome::NoValidRun
        );
        let Judged { outcome, notes } =
            judged("chat", Stalls::NotTolerated, &[trial(GeneratorSaturated)]);
        assert_eq!(outcome, SloOutcome::NoValidRun);
        assert_eq!(
            notes,
            "No run of telegraft is valid: invalid:generator-saturated."
        );
        assert_eq!(
            slo_outcome(&[trial(Errors).failed(500), trial(Valid)]),
            SloOutcome::Passed
        );
    }

    #[test]
    fn tolerated_stalls_are_reported_and_a_slow_cluster_still_fails() {
        let Judged { outcome, notes } =
            judged("chat", Stalls::Tolerated, &[trial(Valid).slow(120); 3]);
        assert_eq!(outcome, SloOutcome::Passed);
        assert!(
            notes.contains("SLO missed") && notes.contains("bench chat"),
            "{notes}"
        );
        assert_eq!(
            judged("chat", Stalls::Tolerated, &[trial(Valid).slow(600)]).outcome,
            SloOutcome::Missed
        );
        assert_eq!(
            judged("chat", Stalls::Tolerated, &[trial(Valid).failed(5)]).outcome,
            SloOutcome::Missed
        );
    }
}

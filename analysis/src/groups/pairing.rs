//! Decides whether two configurations differ. The report and `compare --by` both ask here.
//!
//! A suite alternates between the configurations, so that trials with the same number see the
//! machine in the same state. Such trials are a pair, and a slow moment cancels out of their ratio.
//! If one of them does not count, its partners are left out too ([`same_trials`]). A ratio is always
//! the quotient of the two figures that tables show.
//!
//! A difference is sure if its p-value stays below [`stats::ALPHA`] after a correction for the
//! three metrics (Bonferroni). The correction ignores other configurations, so that the answer does
//! not depend on the table in which it stands.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::input::op::Op;
use crate::input::run::Run;
use crate::stats::{self, Estimate, MIN_TRIALS, NOISE, Sample, Verdict};

/// The largest relative difference between numbers that differ only by rounding errors.
const ROUNDING: f64 = 1e-9;

/// Compares a metric of `op` in the group `of` with the same in the group `to`.
///
/// Say that they differ only if [`Difference::is_sure`]; an interval that excludes 1 is not enough.
///
/// Returns `None` if there is no ratio: for the throughput of an open loop, or if a figure is 0,
/// unknown or beyond the timeout.
pub(crate) fn difference(
    of: &Group<'_>,
    to: &Group<'_>,
    op: &Op,
    metric: Metric,
) -> Option<Difference> {
    let [one, other] = [of.figure(op, metric), to.figure(op, metric)];
    let is_paired = are_pairs(&of.counted, &to.counted);
    Some(Difference::between(
        one.known()?,
        other.known()?,
        is_paired,
        metric,
        NOISE,
    ))
}

/// How two configurations differ in one metric.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Difference {
    /// The ratio with its 95 % interval. `ratio.trials` is the number of pairs, or without pairs
    /// the number of trials on the smaller side.
    pub(crate) ratio: Estimate,
    /// The p-value; `None` if there are too few trials for an interval.
    pub(crate) p: Option<f64>,
    /// The largest change that does not matter, or that the resolution of the values may cause.
    pub(crate) noise: f64,
    metric: Metric,
}

impl Difference {
    /// Compares two figures. If `is_paired`, their trials ran side by side. The pairs are used only if no trial lacks its value.
    pub(crate) fn between(
        of: &Sample,
        to: &Sample,
        is_paired: bool,
        metric: Metric,
        noise: f64,
    ) -> Difference {
        let found = of.divided_by(to, is_paired && of.trials() == to.trials());
        let (a, b) = (of.value(), to.value());
        Difference {
            ratio: found.ratio,
            p: found.ratio.interval.and(found.p),
            noise: noise.max(resolution(metric.step(a.max(b)), a.min(b))),
            metric,
        }
    }

    /// The p-value after the correction for all metrics of an operation.
    #[allow(clippy::cast_precision_loss, reason = "there are three metrics")]
    pub(crate) fn adjusted_p(&self) -> Option<f64> {
        Some((self.p? * Metric::EACH.len() as f64).min(1.0))
    }

    pub(crate) fn verdict(&self) -> Verdict {
        let better = self.metric.better();
        stats::judge(&self.ratio, self.adjusted_p(), better, self.noise)
    }

    /// Whether the difference is neither chance nor within noise.
    pub(crate) fn is_sure(&self) -> bool {
        matches!(self.verdict(), Verdict::Faster | Verdict::Slower)
    }
}

/// Returns the largest change of `value` that recording it in steps of `step` may cause.
pub(crate) fn resolution(step: f64, value: f64) -> f64 {
    step / value * (1.0 + ROUNDING)
}

/// Takes all runs of configurations that are compared with each other, and returns the trials that count for each, in the order
/// of their turns.
///
/// A turn counts only if its trial is valid in all of them. But one configuration must not cost the others their trials. It keeps
/// its own valid trials and has no partners if fewer than half or fewer than [`MIN_TRIALS`] would remain, or if it would take
/// [`is_many`] from several others.
pub(crate) fn same_trials<'a>(configurations: &[&[&'a Run]]) -> Vec<Vec<&'a Run>> {
    let valid = |runs: &&[&'a Run]| {
        let mut valid: Vec<&Run> = runs.iter().copied().filter(|run| run.valid()).collect();
        valid.sort_by_key(|run| run.turn());
        valid
    };
    let mut counted: Vec<Vec<&Run>> = configurations.iter().map(valid).collect();
    let turns = |runs: &[&Run]| -> BTreeSet<_> { runs.iter().map(|run| run.turn()).collect() };
    let mut most_first: Vec<&mut Vec<&Run>> = counted.iter_mut().collect();
    most_first.sort_by_key(|runs| Reverse(turns(runs).len()));
    let mut common = most_first
        .first()
        .map(|runs| turns(runs))
        .unwrap_or_default();
    let most = common.len();
    most_first.retain(|runs| {
        let own = turns(runs);
        let remaining = &common & &own;
        let costs_much = configurations.len() > 2 && is_many(most - own.len(), most);
        let takes_part = !costs_much && remaining.len() >= most.div_ceil(2).max(MIN_TRIALS);
        if takes_part {
            common = remaining;
        }
        takes_part
    });
    for runs in most_first {
        runs.retain(|run| common.contains(&run.turn()));
    }
    counted
}

/// Whether so many of `all` trials are `lost` that the others may not represent them: more than one in five.
pub(crate) fn is_many(lost: usize, all: usize) -> bool {
    lost * 5 > all
}

/// Whether trials with the same index ran side by side. A suite that lists a configuration twice has two trials in a turn,
/// which make no independent pairs.
pub(crate) fn are_pairs(of: &[&Run], to: &[&Run]) -> bool {
    let is_same = of
        .iter()
        .map(|it| it.turn())
        .eq(to.iter().map(|it| it.turn()));
    is_same && of.windows(2).all(|two| two[0].turn() != two[1].turn())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::settings::CLOSED;
    use crate::input::op::ALL;
    use crate::input::shards::tests::run;

    /// Trials with numbers from 1: `.` is a good one, `x` an invalid one and `d` a disturbed one.
    /// The machine is twice as fast in each trial as in the one before.
    fn trials(source: usize, states: &str, ok_per_s: f64) -> Vec<Run> {
        let trial = |(trial, state): (u32, char)| {
            let mut run = run("", &[1_000], 0);
            run.source = source;
            for row in &mut run.rows {
                row.trial = trial;
                row.arrival = CLOSED.into();
                row.ok_per_s = ok_per_s * f64::from(trial).exp2();
                row.machine_stolen = Some(if state == 'd' { 0.3 } else { 0.0 });
                if state == 'x' {
                    row.verdict = "invalid:generator-saturated".into();
                }
            }
            run
        };
        (1..).zip(states.chars()).map(trial).collect()
    }

    /// Returns the numbers of the trials that count for each configuration.
    fn counted<const N: usize>(states: [&str; N]) -> Vec<Vec<u32>> {
        let runs = states.map(|states| trials(0, states, 1.0));
        let runs = runs.each_ref().map(|runs| runs.iter().collect::<Vec<_>>());
        let numbers = |runs: Vec<&Run>| runs.iter().map(|run| run.any().trial).collect();
        let found = same_trials(&runs.each_ref().map(Vec::as_slice));
        found.into_iter().map(numbers).collect()
    }

    fn throughput(of: &[Run], to: &[Run]) -> Difference {
        let [of, to] = [of, to].map(|runs| Group::of(runs.iter().collect()));
        difference(&of, &to, ALL, Metric::OkPerS).unwrap()
    }

    #[test]
    fn a_trial_counts_only_with_its_partners() {
        assert_eq!(counted([".x...", "..x..", "....."]), [[1, 4, 5]; 3]);
        assert_eq!(counted(["....", "..."]), [[1, 2, 3]; 2]);
    }

    #[test]
    fn disturbed_trials_count() {
        assert_eq!(counted(["d...", ".d.."]), [[1, 2, 3, 4]; 2]);
    }

    #[test]
    fn a_configuration_that_lost_many_trials_costs_the_others_none() {
        let found = counted(["xx......", "........", ".......x"]);
        assert_eq!(found[0], [3, 4, 5, 6, 7, 8]);
        assert_eq!(found[1..], [[1, 2, 3, 4, 5, 6, 7]; 2]);
        assert_eq!(counted([".x.", "..."]), [vec![1, 3], vec![1, 2, 3]]);
    }

    #[test]
    fn pairs_show_a_difference_that_the_drift_of_the_machine_hides() {
        let slower = trials(0, ".....", 0.8);
        let within = throughput(&slower, &trials(0, ".....", 1.0));
        assert!(within.is_sure() && (within.ratio.value - 0.8).abs() < 1e-9);
        assert!(!throughput(&slower, &trials(1, ".....", 1.0)).is_sure());
        assert!(!throughput(&slower, &trials(0, ".....", 0.81)).is_sure());
    }

    #[test]
    fn a_configuration_that_ran_twice_in_each_turn_has_no_pairs() {
        let twice = |rate| [trials(0, "....", rate), trials(0, "....", rate)].concat();
        assert!(!throughput(&twice(0.8), &twice(1.0)).is_sure());
    }
}

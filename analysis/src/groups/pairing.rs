//! Decides whether two configurations differ. The report and `compare --by` both ask here.
//!
//! A suite alternates between the configurations, so that trials with the same number see the
//! machine in the same state. Such trials are a pair, and a slow moment cancels out of their ratio.
//! If one of them is invalid or disturbed, its partner is left out too. Otherwise only one
//! configuration would be compared without its slow moments.
//!
//! A difference is sure if its p-value stays below [`stats::ALPHA`] after a correction for the
//! three metrics (Bonferroni). The correction ignores other configurations, so that the answer does
//! not depend on the table in which it stands.

use std::collections::{BTreeMap, BTreeSet};

use crate::groups::group::{Group, counted, enough_remain};
use crate::groups::metric::{Metric, TrialValue};
use crate::input::op::Op;
use crate::input::run::Run;
use crate::stats::{self, Estimate, NOISE, Verdict};

/// The largest relative difference between numbers that differ only by rounding errors.
const ROUNDING: f64 = 1e-9;

/// Compares a metric of `op` in the group `of` with the same in the group `to`.
///
/// Groups from the same directories are compared by paired trials, others by Welch's test. Say that
/// they differ only if [`Difference::is_sure`]; an interval that excludes 1 is not enough. The
/// trials that were used are those of [`pairs`].
///
/// Returns `None` if there is no ratio: for the throughput of an open loop, without any pair, or if
/// a trial's value is 0 or beyond the timeout.
pub(crate) fn difference(
    of: &Group<'_>,
    to: &Group<'_>,
    op: &Op,
    metric: Metric,
) -> Option<Difference> {
    difference_in(of, to, metric, |run| metric.of(run, op))
}

/// Like [`difference`], for another `value` of the runs that is judged like `metric`.
pub(crate) fn difference_in(
    of: &Group<'_>,
    to: &Group<'_>,
    metric: Metric,
    value: impl Fn(&Run) -> Option<TrialValue>,
) -> Option<Difference> {
    let pairs = pairs(of, to);
    let values = |runs: &[&Run]| -> Vec<_> { runs.iter().map(|run| value(run)).collect() };
    let (of, to) = (values(&pairs.of), values(&pairs.to));
    Difference::between(&of, &to, pairs.is_paired, metric, NOISE)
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
    /// Compares the values of trials; a trial without the operation has none. If `is_paired`, values
    /// with the same index are a pair.
    pub(crate) fn between(
        of: &[Option<TrialValue>],
        to: &[Option<TrialValue>],
        is_paired: bool,
        metric: Metric,
        noise: f64,
    ) -> Option<Difference> {
        let known = |values: &[Option<TrialValue>]| -> Option<Vec<f64>> {
            values.iter().flatten().map(|value| value.known()).collect()
        };
        let (all_of, all_to) = (known(of)?, known(to)?);
        let typical = [stats::typical(&all_of)?, stats::typical(&all_to)?];
        let [a, b] = typical.map(|typical| typical.value);
        let (ratio, p) = if is_paired {
            let both = |(of, to): (&Option<TrialValue>, &Option<TrialValue>)| {
                Some(((*of)?.known()?, (*to)?.known()?))
            };
            let pairs: Vec<(f64, f64)> = of.iter().zip(to).filter_map(both).collect();
            let found = stats::paired(&pairs)?;
            (found.ratio, found.p)
        } else {
            let p = stats::welch(&all_of, &all_to).map(|found| found.p);
            (stats::ratio(&all_of, &all_to)?, p)
        };
        Some(Difference {
            ratio,
            p: ratio.interval.and(p),
            noise: noise.max(resolution(metric.step(a.max(b)), a.min(b))),
            metric,
        })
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

/// The trials in which two configurations are compared.
#[derive(Debug)]
pub(crate) struct Pairs<'a> {
    pub(crate) of: Vec<&'a Run>,
    pub(crate) to: Vec<&'a Run>,
    /// Whether runs with the same index are partners. They are if both configurations were measured
    /// in the same directories.
    pub(crate) is_paired: bool,
    /// The number of trials that are left out, on the side with more of them.
    pub(crate) left_out: usize,
}

/// Returns the trials in which two groups are compared.
pub(crate) fn pairs<'a>(of: &Group<'a>, to: &Group<'a>) -> Pairs<'a> {
    Pairs::new(&of.runs, &to.runs)
}

impl<'a> Pairs<'a> {
    /// Selects from all runs of two configurations. Pairs with a disturbed trial are left out if
    /// [`enough_remain`].
    pub(crate) fn new(all_of: &[&'a Run], all_to: &[&'a Run]) -> Self {
        let directories =
            |runs: &[&Run]| -> BTreeSet<usize> { runs.iter().map(|run| run.source).collect() };
        if directories(all_of) != directories(all_to) {
            let (of, to) = (counted(all_of), counted(all_to));
            return Pairs {
                left_out: (all_of.len() - of.len()).max(all_to.len() - to.len()),
                of,
                to,
                is_paired: false,
            };
        }
        let (firsts, seconds) = (by_trial(all_of), by_trial(all_to));
        let mut pairs: Vec<(&Run, &Run)> = firsts
            .iter()
            .filter_map(|(trial, run)| Some((*run, *seconds.get(trial)?)))
            .filter(|(one, other)| one.valid() && other.valid())
            .collect();
        let undisturbed =
            |(one, other): &(&Run, &Run)| !one.is_disturbed() && !other.is_disturbed();
        let remaining = pairs.iter().copied().filter(undisturbed).count();
        if enough_remain(remaining, pairs.len()) {
            pairs.retain(undisturbed);
        }
        let left_out = firsts.len().max(seconds.len()) - pairs.len();
        let (of, to) = pairs.into_iter().unzip();
        Pairs {
            of,
            to,
            is_paired: true,
            left_out,
        }
    }

    /// Whether disturbed trials are compared because too few others remain. This may be so even if
    /// each group alone has enough.
    pub(crate) fn keeps_disturbed(&self) -> bool {
        self.of.iter().chain(&self.to).any(|run| run.is_disturbed())
    }
}

/// Returns one run for each directory and trial number. A suite that lists a configuration twice has
/// two, which would not make independent pairs: the first valid and undisturbed one is preferred.
fn by_trial<'a>(runs: &[&'a Run]) -> BTreeMap<(usize, u32), &'a Run> {
    let mut best_first = runs.to_vec();
    best_first.sort_by_key(|run| (!run.valid(), run.is_disturbed()));
    let mut found = BTreeMap::new();
    for run in best_first {
        found.entry((run.source, run.any().trial)).or_insert(run);
    }
    found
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

    fn group(runs: &[Run]) -> Group<'_> {
        let mut group = Group::of(&runs[0]);
        group.runs.extend(&runs[1..]);
        group
    }

    fn numbers(runs: &[&Run]) -> Vec<u32> {
        runs.iter().map(|run| run.any().trial).collect()
    }

    /// Returns the numbers of the pairs in one directory, and how many trials are left out.
    fn paired(of: &str, to: &str) -> (Vec<u32>, usize) {
        let (of, to) = (trials(0, of, 1.0), trials(0, to, 1.0));
        let pairs = pairs(&group(&of), &group(&to));
        assert_eq!(numbers(&pairs.of), numbers(&pairs.to));
        (numbers(&pairs.of), pairs.left_out)
    }

    fn throughput(of: &[Run], to: &[Run]) -> Difference {
        difference(&group(of), &group(to), ALL, Metric::OkPerS).unwrap()
    }

    #[test]
    fn a_trial_counts_only_with_its_partner() {
        assert_eq!(paired(".x..", "..x."), (vec![1, 4], 2));
        assert_eq!(paired("..", "."), (vec![1], 1));
    }

    #[test]
    fn a_disturbed_pair_is_left_out_while_three_and_half_remain() {
        assert_eq!(paired("d....d", ".d...."), (vec![3, 4, 5], 3));
        assert_eq!(paired("d...", ".d.."), (vec![1, 2, 3, 4], 0));
        assert_eq!(paired("dd.....", "..dd...").1, 0);
    }

    #[test]
    fn a_group_tells_what_became_of_its_disturbed_trials() {
        for (states, counted, left_out, kept) in [(".d.x.", 3, 1, 0), (".dx.", 3, 0, 1)] {
            let runs = trials(0, states, 1.0);
            let group = group(&runs);
            assert_eq!(group.ok_per_s_by_trial(ALL).len(), counted);
            assert_eq!(group.disturbed_left_out(), left_out);
            assert_eq!(group.disturbed_kept(), kept);
            assert_eq!(pairs(&group, &group).keeps_disturbed(), kept > 0);
        }
    }

    #[test]
    fn trials_of_different_directories_have_no_partners() {
        let (of, to) = (trials(0, ".x.", 1.0), trials(1, "..", 1.0));
        let pairs = pairs(&group(&of), &group(&to));
        assert!(!pairs.is_paired);
        assert_eq!(
            (numbers(&pairs.of), numbers(&pairs.to)),
            (vec![1, 3], vec![1, 2])
        );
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
    fn a_configuration_that_ran_twice_has_one_pair_for_each_trial() {
        let twice = [trials(0, ".d.x", 0.8), trials(0, "....", 0.8)].concat();
        assert_eq!(throughput(&twice, &trials(0, "....", 1.0)).ratio.trials, 4);
        assert_eq!(throughput(&twice, &twice).ratio.trials, 4);
    }
}

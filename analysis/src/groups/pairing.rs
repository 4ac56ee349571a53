//! Decides whether two configurations differ, for both the report and `compare --by`.
//!
//! A suite alternates between the configurations, so that trials with the same number see the
//! machine in the same state. Such trials are a pair, and a slow moment cancels out of their ratio.
//! A row shows all its valid trials, and a ratio uses the trials that both rows have
//! ([`SharedTrials`]).
//!
//! A difference is significant exactly if its confidence interval excludes 1 and does not lie
//! wholly within the noise.

use std::collections::BTreeSet;

use telegraft_formats::settings::Setting;

use crate::groups::faults::differ_in_quorum;
use crate::groups::group::Group;
use crate::groups::metric::{Metric, TrialValue, sample};
use crate::input::op::Op;
use crate::input::run::{Round, Run};
use crate::stats::{self, Estimate, Interval, LogMean, NOISE, Verdict};

/// The largest relative difference between numbers that differ only by rounding errors.
const ROUNDING: f64 = 1e-9;

/// Ratios that differ by a smaller fraction are equal in the digits that tables show.
const DISPLAY_PRECISION: f64 = 5e-4;

/// Divides a metric of `op` in the group `numerator` by the same in the group `denominator`.
///
/// Returns `None` if there is no ratio: for the throughput of an open loop, without shared trials,
/// if a value is 0, unknown or beyond the timeout, or if only one side lost its quorum.
pub(crate) fn difference(
    numerator: &Group<'_>,
    denominator: &Group<'_>,
    op: &Op,
    metric: Metric,
) -> Option<Difference> {
    if differ_in_quorum(numerator, denominator) {
        return None;
    }
    difference_despite_quorum(numerator, denominator, op, metric)
}

/// Like [`difference`], also if only one side lost its quorum.
pub(crate) fn difference_despite_quorum(
    numerator: &Group<'_>,
    denominator: &Group<'_>,
    op: &Op,
    metric: Metric,
) -> Option<Difference> {
    let quotient_of_rows =
        numerator.pooled(op, metric).known()?.value / denominator.pooled(op, metric).known()?.value;
    let sides = [numerator, denominator]
        .map(|group| group.per_trial(|run| Some((run.round(), metric.trial_value(run, op)?))));
    let shared = SharedTrials::new(sides.each_ref().map(Vec::as_slice));
    Some(Difference {
        separation: separation(&numerator.included_runs, &denominator.included_runs),
        spans_variants: Setting::Variant.varies([numerator.config(), denominator.config()]),
        ..shared.difference(Some(quotient_of_rows), metric, NOISE)?
    })
}

/// Why the trials of two groups were not interleaved.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Separation {
    /// They are probes of two searches, which one `find-max` may have made in a row.
    Searches,
    /// Different commands measured them.
    Directories,
}

fn separation(one: &[&Run], other: &[&Run]) -> Option<Separation> {
    if share_directory(one, other) {
        None
    } else if one.iter().chain(other).all(|run| run.is_probe) {
        Some(Separation::Searches)
    } else {
        Some(Separation::Directories)
    }
}

pub(crate) fn share_directory(one: &[&Run], other: &[&Run]) -> bool {
    one.iter()
        .any(|a| other.iter().any(|b| a.source == b.source))
}

/// Returns the groups with only the valid trials that all of them have. Returns `None` if there is
/// no such trial.
pub(crate) fn in_same_trials<'a>(groups: &[&Group<'a>]) -> Option<Vec<Group<'a>>> {
    let mut reduced = Vec::new();
    for group in groups {
        let mut runs = group.included_runs.clone();
        runs.retain(|run| {
            groups
                .iter()
                .all(|other| has_valid_trial(other, run.round()))
        });
        if runs.is_empty() {
            return None;
        }
        reduced.push(Group::new(runs));
    }
    Some(reduced)
}

fn has_valid_trial(group: &Group<'_>, round: Round) -> bool {
    group.included_runs.iter().any(|run| run.round() == round)
}

/// Returns the trials that have a value. A percentile beyond the timeout has no logarithm. If at
/// most one trial in five has such a value, those are dropped, so that the others still give a
/// ratio.
fn usable_trials(side: &[(Round, TrialValue)]) -> Vec<&(Round, TrialValue)> {
    let timeouts = side
        .iter()
        .filter(|(_, value)| value.known_or_infinite() == Some(f64::INFINITY))
        .count();
    let keeps_timeouts = timeouts * 5 > side.len();
    let is_kept = |value: f64| value.is_finite() || keeps_timeouts;
    side.iter()
        .filter(|(_, value)| value.known_or_infinite().is_some_and(is_kept))
        .collect()
}

fn rounds(side: &[&(Round, TrialValue)]) -> BTreeSet<Round> {
    side.iter().map(|(round, _)| *round).collect()
}

fn directories(rounds: &BTreeSet<Round>) -> BTreeSet<usize> {
    rounds.iter().map(|round| round.source).collect()
}

/// The trials that two rows both have, by directory and trial number.
pub(crate) struct SharedTrials<'a> {
    pub(crate) sides: [Vec<&'a TrialValue>; 2],
    /// Whether the trials at each index ran in the same round, and so form a pair.
    pub(crate) is_paired: bool,
}

impl<'a> SharedTrials<'a> {
    /// Rows from different directories have no rounds in common, and keep all their trials. A suite
    /// that lists a configuration twice has two trials per round, which make no independent pairs.
    pub(crate) fn new(sides: [&'a [(Round, TrialValue)]; 2]) -> Self {
        let mut sides = sides.map(usable_trials);
        let numerator_rounds = rounds(&sides[0]);
        let denominator_rounds = rounds(&sides[1]);
        let interleaved =
            !directories(&numerator_rounds).is_disjoint(&directories(&denominator_rounds));
        let common = &numerator_rounds & &denominator_rounds;
        if interleaved {
            for side in &mut sides {
                side.retain(|(round, _)| common.contains(round));
                side.sort_by_key(|(round, _)| *round);
            }
        }
        SharedTrials {
            is_paired: interleaved && sides.iter().all(|side| side.len() == common.len()),
            sides: sides.map(|side| side.into_iter().map(|(_, value)| value).collect()),
        }
    }

    /// The number of trials on the smaller side.
    pub(crate) fn count(&self) -> usize {
        self.sides[0].len().min(self.sides[1].len())
    }

    /// Divides the first side by the second; `None` if a value is 0 or unknown. `quotient_of_rows`
    /// is the ratio of the pooled values, if a table shows them.
    pub(crate) fn difference(
        &self,
        quotient_of_rows: Option<f64>,
        metric: Metric,
        noise: f64,
    ) -> Option<Difference> {
        let numerator = sample(&self.sides[0])?;
        let denominator = sample(&self.sides[1])?;
        let mean = numerator.divided_by(&denominator, self.is_paired);
        let a = numerator.value();
        let b = denominator.value();
        Some(Difference {
            ratio: mean.estimate(1.0),
            mean,
            tests: 1.0,
            separation: None,
            spans_variants: false,
            values: [a, b],
            is_paired: self.is_paired,
            is_geometric_mean: self.count() > 1
                && !matches!(self.sides[0][0], TrialValue::Rate(..)),
            differs_from_rows: quotient_of_rows
                .is_some_and(|quotient| (a / b / quotient - 1.0).abs() > DISPLAY_PRECISION),
            noise: noise.max(resolution(metric.step(a.max(b)), a.min(b))),
            metric,
        })
    }
}

/// How two configurations differ in one metric.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Difference {
    /// The ratio with its confidence interval. `ratio.trials` is the number of pairs, or without
    /// pairs the number of trials on the smaller side.
    pub(crate) ratio: Estimate,
    pub(crate) mean: LogMean,
    /// The number of tests for which the interval is widened. With 1, it is the 95 % interval.
    pub(crate) tests: f64,
    /// The ratio's numerator and denominator.
    pub(crate) values: [f64; 2],
    pub(crate) is_paired: bool,
    /// `None` if one directory has both groups of a report.
    pub(crate) separation: Option<Separation>,
    /// Whether the variants of two groups differ, for example in the length of their trials.
    pub(crate) spans_variants: bool,
    /// Whether `values` are geometric means over trials, and not pooled values.
    pub(crate) is_geometric_mean: bool,
    /// Whether the ratio differs from the quotient of the two table rows. `values` must then be
    /// shown with it.
    pub(crate) differs_from_rows: bool,
    /// The largest change that does not matter, or that the resolution of the values may cause.
    pub(crate) noise: f64,
    pub(crate) metric: Metric,
}

impl Difference {
    /// Returns the variant if the sides do not share it. A sentence must not name it as a condition.
    pub(crate) fn unshared_setting(self) -> Option<Setting> {
        self.spans_variants.then_some(Setting::Variant)
    }

    /// Names the basis of the ratio: `9 paired trials`, or `the geometric mean of 9 trials`.
    pub(crate) fn trials(&self) -> String {
        let kind = if self.is_paired { "paired " } else { "" };
        match (self.ratio.trials, self.is_geometric_mean) {
            (1, _) => format!("1 {kind}trial"),
            (count, true) => format!("the geometric mean of {count} trials"),
            (count, false) => format!("{count} {kind}trials"),
        }
    }

    /// Widens the confidence interval to correct for this many `tests`.
    pub(crate) fn corrected_for(self, tests: usize) -> Difference {
        let tests = tests.max(1) as f64;
        Difference {
            ratio: self.mean.estimate(tests),
            tests,
            ..self
        }
    }

    /// Whether there are enough trials for an interval.
    pub(crate) fn is_tested(&self) -> bool {
        self.ratio.interval.is_some()
    }

    pub(crate) fn p(&self) -> Option<f64> {
        if self.is_tested() {
            self.mean.p()
        } else {
            None
        }
    }

    /// The p-value that matches the interval: it is below [`stats::ALPHA`] exactly if the interval
    /// excludes 1.
    pub(crate) fn adjusted_p(&self) -> Option<f64> {
        Some((self.p()? * self.tests).min(1.0))
    }

    pub(crate) fn verdict(&self) -> Verdict {
        let better = self.metric.better();
        stats::judge(&self.ratio, self.adjusted_p(), better, self.noise)
    }

    pub(crate) fn change(&self) -> Change {
        Change::classify(self.ratio, self.noise)
    }

    /// Whether the difference is statistically significant, and outside the noise band.
    pub(crate) fn is_significant(&self) -> bool {
        matches!(self.change(), Change::Significant(_))
    }

    /// Whether a test was made, and showed no difference.
    pub(crate) fn is_insignificant(&self) -> bool {
        self.is_tested() && !self.is_significant()
    }

    pub(crate) fn is_inconclusive(&self) -> bool {
        matches!(self.change(), Change::Inconclusive(_))
    }
}

/// What the confidence interval of a ratio allows a text to say.
#[derive(Clone, Copy, Debug, PartialEq, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum Change {
    /// There are too few trials for an interval.
    Untested,
    /// The interval excludes 1, and reaches beyond the noise.
    Significant(Interval),
    /// The interval allows both no change and a large one.
    Inconclusive(Interval),
    /// The interval includes 1, and allows only a small change.
    Small(Interval),
    /// The whole interval lies within the noise.
    Negligible(Interval),
}

impl Change {
    /// `noise` is the largest relative change that does not matter.
    pub(crate) fn classify(ratio: Estimate, noise: f64) -> Change {
        match ratio.interval {
            None => Change::Untested,
            Some(range) if range.is_within(noise) => Change::Negligible(range),
            Some(range) if range.low > 1.0 || range.high < 1.0 => Change::Significant(range),
            Some(range) if range.is_wide() => Change::Inconclusive(range),
            Some(range) => Change::Small(range),
        }
    }
}

/// Returns the largest change of `value` that recording it in steps of `step` may cause.
pub(crate) fn resolution(step: f64, value: f64) -> f64 {
    step / value * (1.0 + ROUNDING)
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

    fn throughput(numerator: &[Run], denominator: &[Run]) -> Difference {
        let [numerator, denominator] =
            [numerator, denominator].map(|runs| Group::new(runs.iter().collect()));
        difference(&numerator, &denominator, ALL, Metric::OkPerS).unwrap()
    }

    #[test]
    fn a_ratio_uses_only_trials_that_are_valid_on_both_sides() {
        let result = throughput(&trials(0, ".x..d", 0.8), &trials(0, "..x..", 1.0));
        assert!(result.is_significant() && result.differs_from_rows);
        let expected = (2.0 + 16.0 + 32.0) / 3.0;
        assert!((result.values[1] - expected).abs() < 1e-9, "{result:?}");
        assert!((result.ratio.value - 0.8).abs() < 1e-9, "{result:?}");
        assert_eq!(result.trials(), "3 paired trials");
        assert!(!throughput(&trials(0, ".x..", 0.8), &trials(0, ".x..", 1.0)).differs_from_rows);
    }

    #[test]
    fn rows_without_a_shared_trial_have_no_ratio() {
        let runs = [trials(0, ".x", 1.0), trials(0, "x.", 1.0)];
        let [numerator, denominator] = runs
            .each_ref()
            .map(|runs| Group::new(runs.iter().collect()));
        assert!(difference(&numerator, &denominator, ALL, Metric::OkPerS).is_none());
    }

    #[test]
    fn pairs_show_a_difference_that_the_drift_of_the_machine_hides() {
        let slower = trials(0, ".....", 0.8);
        let within = throughput(&slower, &trials(0, ".....", 1.0));
        assert!(within.is_significant() && (within.ratio.value - 0.8).abs() < 1e-9);
        assert!(!throughput(&slower, &trials(1, ".....", 1.0)).is_significant());
        assert!(!throughput(&slower, &trials(0, ".....", 0.81)).is_significant());
    }

    #[test]
    fn a_configuration_that_ran_twice_in_each_round_has_no_pairs() {
        let twice = |rate| [trials(0, "....", rate), trials(0, "....", rate)].concat();
        assert!(!throughput(&twice(0.8), &twice(1.0)).is_significant());
    }
}

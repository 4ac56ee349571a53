//! The rows of a comparison, with their tests.

use super::pairs::{self, Names, Pair};
use super::trial::{Metric, Trial, TrialValue};
use crate::groups::metric::Figure;
use crate::groups::pairing::{Difference, resolution};
use crate::input::op::ALL;
use crate::stats::{Estimate, Verdict, holm, judge};

/// One metric of one operation on both sides.
#[derive(Debug)]
pub(super) struct MetricRow {
    /// The index of the row's pair.
    pub(super) pair: usize,
    /// [`Pair::names`].
    pub(super) names: Option<Names>,
    /// [`Pair::is_baseline`].
    pub(super) is_baseline: bool,
    /// Whether the row covers all operations of its workload.
    pub(super) is_total: bool,
    pub(super) workload: String,
    /// The system, followed by what distinguishes the pair from others.
    pub(super) system: String,
    pub(super) op: String,
    pub(super) metric: Metric,
    pub(super) sides: [Sample; 2],
    /// [`Pair::is_paired`].
    pub(super) is_paired: bool,
    /// The second side divided by the first.
    pub(super) ratio: Option<Estimate>,
    /// The p-value; `None` if the row was not tested.
    pub(super) p: Option<f64>,
    /// The p-value adjusted for the metrics of the operation, or for the whole table.
    pub(super) adjusted_p: Option<f64>,
    /// The noise threshold: the requested one, or the resolution of the recorded values if that is
    /// coarser.
    pub(super) noise: f64,
    pub(super) outcome: RowResult,
}

/// The trials of one side.
#[derive(Debug)]
pub(super) struct Sample {
    /// The value in each trial; `None` if the trial has no such operation.
    values: Vec<Option<TrialValue>>,
    metric: Metric,
    figure: Figure,
    /// If the figure is beyond the timeout, the number of trials whose own percentile is, too.
    pub(super) beyond_timeout: usize,
    /// The figure of all trials; `None` if it is 0 or lies beyond the timeout.
    pub(super) typical: Option<Estimate>,
    /// The coarsest resolution of the trials' values ([`Reading::step`](super::trial::Reading)).
    step: f64,
}

/// The result of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RowResult {
    Judged(Verdict),
    Untestable(Untestable),
}

/// Why a row cannot be tested. Numbers are indexes of sides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Untestable {
    /// The side has no such operation.
    Missing(usize),
    /// Too many operations of a trial have no answer, so its percentile is unknown.
    BeyondTimeout,
    /// The value is 0 in a trial, and so has no logarithm.
    Zero(usize),
}

/// Returns all rows of all pairs, with the verdicts that a report has for them.
pub(super) fn rows(pairs: &[Pair], noise: f64) -> Vec<MetricRow> {
    let of_pair = |(at, pair)| of_pair(at, pair, noise);
    pairs.iter().enumerate().flat_map(of_pair).collect()
}

/// Returns all rows of all pairs, with their tests corrected for the whole table.
pub(super) fn corrected_together(pairs: &[Pair], noise: f64) -> Vec<MetricRow> {
    let mut rows = rows(pairs, noise);
    let tested: Vec<f64> = rows.iter().filter_map(|row| row.p).collect();
    let adjusted = holm(&tested);
    let with_p = rows.iter_mut().filter(|row| row.p.is_some());
    for (row, p) in with_p.zip(adjusted) {
        row.adjusted_p = Some(p);
    }
    for row in &mut rows {
        if let (Some(ratio), RowResult::Judged(verdict)) = (&row.ratio, &mut row.outcome) {
            *verdict = judge(ratio, row.adjusted_p, row.metric.better(), row.noise);
        }
    }
    rows
}

/// Returns each operation and metric that any of the trials has, with all operations together last.
pub(super) fn keys<'a>(trials: impl Iterator<Item = &'a Trial>) -> Vec<(&'a str, Metric)> {
    let mut keys: Vec<(&str, Metric)> = Vec::new();
    for reading in trials.flatten() {
        let key = (reading.op.as_str(), reading.metric);
        if !keys.contains(&key) {
            keys.push(key);
        }
    }
    keys.sort_by_key(|(op, _)| *op == ALL.as_str());
    keys
}

/// Whether `op` covers all operations: it is their sum, or the only one.
pub(super) fn is_total(op: &str, keys: &[(&str, Metric)]) -> bool {
    op == ALL.as_str() || keys.iter().all(|(other, _)| *other == op)
}

fn of_pair(at: usize, pair: &Pair, noise: f64) -> Vec<MetricRow> {
    let keys = keys(pair.sides.iter().flatten());
    let row = |(op, metric): &(&str, Metric)| {
        let sides = [0, 1].map(|side| Sample::of(&pair.sides[side], op, *metric));
        MetricRow {
            pair: at,
            is_total: is_total(op, &keys),
            ..row(pair, op, *metric, sides, noise)
        }
    };
    keys.iter().map(row).collect()
}

fn row(pair: &Pair, op: &str, metric: Metric, sides: [Sample; 2], noise: f64) -> MetricRow {
    let found = difference(sides.each_ref(), pair.is_paired, metric, noise);
    let outcome = match untestable(&sides) {
        Some(why) => RowResult::Untestable(why),
        None => RowResult::Judged(found.map_or(Verdict::TooFewTrials, |found| found.verdict())),
    };
    MetricRow {
        pair: 0,
        names: pair.names.clone(),
        is_baseline: pair.is_baseline,
        is_total: false,
        workload: pair.workload.clone(),
        system: pair.system.clone(),
        op: op.to_owned(),
        metric,
        is_paired: pair.is_paired,
        ratio: found.map(|found| found.ratio),
        p: found.and_then(|found| found.p),
        adjusted_p: found.and_then(|found| found.adjusted_p()),
        noise: found.map_or(noise, |found| found.noise),
        outcome,
        sides,
    }
}

/// Compares the second sample with the first. Other tools may record their values in coarser steps.
fn difference(
    [a, b]: [&Sample; 2],
    is_paired: bool,
    metric: Metric,
    noise: f64,
) -> Option<Difference> {
    let least = a.typical?.value.min(b.typical?.value);
    let noise = noise.max(resolution(a.step.max(b.step), least));
    let (of, to) = (b.figure.known()?, a.figure.known()?);
    Some(Difference::between(of, to, is_paired, metric, noise))
}

/// A change that was tested alone.
#[derive(Clone, Copy, Debug)]
pub(super) struct Tested {
    pub(super) ratio: Estimate,
    pub(super) adjusted_p: f64,
    pub(super) verdict: Verdict,
}

/// Tests the change between two samples as one of `tests` (Bonferroni). Returns `None` if they cannot be
/// tested.
pub(super) fn test([a, b]: [&Sample; 2], metric: Metric, noise: f64, tests: f64) -> Option<Tested> {
    let Difference {
        ratio, p, noise, ..
    } = difference([a, b], false, metric, noise)?;
    let adjusted_p = (p? * tests).min(1.0);
    Some(Tested {
        ratio,
        adjusted_p,
        verdict: judge(&ratio, Some(adjusted_p), metric.better(), noise),
    })
}

/// Returns why the samples cannot be tested, if they cannot.
fn untestable(sides: &[Sample; 2]) -> Option<Untestable> {
    let first = |is: fn(&Sample) -> bool| sides.iter().position(is);
    if let Some(side) = first(|sample| sample.count() == 0) {
        Some(Untestable::Missing(side))
    } else if first(|sample| sample.beyond_timeout > 0).is_some() {
        Some(Untestable::BeyondTimeout)
    } else {
        first(|sample| sample.typical.is_none()).map(Untestable::Zero)
    }
}

impl MetricRow {
    /// Returns the verdict; `None` if the row cannot be tested.
    pub(super) fn verdict(&self) -> Option<Verdict> {
        match self.outcome {
            RowResult::Judged(verdict) => Some(verdict),
            RowResult::Untestable(_) => None,
        }
    }

    /// Returns the name of the configuration, for example `chat: telegraft ×3`.
    pub(super) fn configuration(&self) -> String {
        pairs::name(&self.workload, &self.system)
    }

    /// Whether a difference is seen.
    pub(super) fn differs(&self) -> bool {
        matches!(self.verdict(), Some(Verdict::Faster | Verdict::Slower))
    }

    /// Returns why the row cannot be tested, if it cannot. `letters` are those of its sides.
    pub(super) fn why(&self, letters: [&str; 2]) -> Option<String> {
        let RowResult::Untestable(why) = self.outcome else {
            return None;
        };
        Some(match why {
            Untestable::Missing(side) => format!("not in {}", letters[side]),
            Untestable::Zero(side) => format!("0 in a trial of {}", letters[side]),
            Untestable::BeyondTimeout => {
                let beyond = self.sides.iter().zip(letters);
                let beyond = beyond.filter(|(sample, _)| sample.beyond_timeout > 0);
                let of = |(sample, letter): (&Sample, &str)| {
                    let (some, all) = (sample.beyond_timeout, sample.count());
                    format!(">timeout in {some} of {all} of {letter}")
                };
                beyond.map(of).collect::<Vec<String>>().join(", ")
            }
        })
    }
}

impl Sample {
    pub(super) fn of<'a>(
        trials: impl IntoIterator<Item = &'a Trial>,
        op: &str,
        metric: Metric,
    ) -> Sample {
        let (mut values, mut step) = (Vec::new(), 0.0_f64);
        for trial in trials {
            let reading = trial.iter().find(|r| r.op == op && r.metric == metric);
            step = step.max(reading.map_or(0.0, |reading| reading.step));
            values.push(reading.map(|reading| reading.value.clone()));
        }
        Sample::new(values, metric, step)
    }

    fn new(values: Vec<Option<TrialValue>>, metric: Metric, step: f64) -> Sample {
        let present: Vec<&TrialValue> = values.iter().flatten().collect();
        let figure = metric.pool(&present);
        let beyond_timeout = match figure {
            Figure::BeyondTimeout => present.iter().filter(|it| it.known().is_none()).count(),
            _ => 0,
        };
        Sample {
            typical: figure.known().map(crate::stats::Sample::estimate),
            values,
            metric,
            figure,
            beyond_timeout,
            step,
        }
    }

    /// The number of trials that have the operation.
    pub(super) fn count(&self) -> usize {
        self.values.iter().flatten().count()
    }

    /// Returns a sample with the trials of all these samples.
    pub(super) fn together(samples: &[&Sample]) -> Sample {
        let values = samples.iter().flat_map(|sample| &sample.values);
        let steps = samples.iter().map(|sample| sample.step);
        let metric = samples
            .first()
            .map_or(Metric::OkPerS, |sample| sample.metric);
        Sample::new(values.cloned().collect(), metric, steps.fold(0.0, f64::max))
    }

    /// Returns the ratio to another sample; `None` if one of them has no typical trial.
    pub(super) fn divided_by(&self, other: &Sample) -> Option<Estimate> {
        Some(
            self.figure
                .known()?
                .divided_by(other.figure.known()?, false)
                .ratio,
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compare::disturbed::Disturbed;
    use crate::compare::trial::Reading;
    use telegraft_loadgen::results::latency_histogram;

    /// Compares five identical trials of `a_us` with five of `b_us`, without a noise threshold.
    #[allow(clippy::cast_precision_loss, reason = "they are far below 2^52")]
    fn outcome(a_us: u64, b_us: u64) -> RowResult {
        let side = |us: u64| {
            let reading = Reading {
                op: "send".to_owned(),
                metric: Metric::P99,
                value: TrialValue::Known(us as f64),
                step: 0.0,
            };
            vec![vec![reading]; 5]
        };
        let pair = Pair {
            delay_warning: None,
            workload: "chat".to_owned(),
            system: "telegraft ×3".to_owned(),
            names: None,
            is_baseline: false,
            sides: [side(a_us), side(b_us)],
            is_paired: false,
            disturbed: Disturbed::default(),
            directories_differ: true,
        };
        rows(&[pair], 0.0).remove(0).outcome
    }

    /// Values in neighbouring buckets may be almost equal.
    #[test]
    fn values_in_neighbouring_buckets_do_not_differ() {
        let histogram = latency_histogram();
        for us in [3, 2_046, 2_047, 4_095, 5_000, 131_071, 1_000_003, 9_000_001] {
            let one = histogram.highest_equivalent(us);
            let next = histogram.highest_equivalent(one + 1);
            let farther = histogram.highest_equivalent(next + 1);
            for (from, to, verdict) in [
                (one, next, Verdict::WithinNoise),
                (next, one, Verdict::WithinNoise),
                (one, farther, Verdict::Slower),
                (farther, one, Verdict::Faster),
            ] {
                assert_eq!(outcome(from, to), RowResult::Judged(verdict), "{from} {to}");
            }
        }
    }
}

//! Builds the rows of a comparison, and tests each for significance.

use strum::VariantArray;

use super::absolute_change::AbsoluteChange;
use super::pairs::{self, Pair, PairKind, Selection};
use super::trial::{Reading, Statistic, Trial, TrialValue, is_beside_load};
use crate::groups::metric::PooledValue;
use crate::groups::pairing::{Difference, SharedTrials, resolution};
use crate::input::op::ALL;
use crate::input::run::Round;
use crate::lists::distinct;
use crate::number::sig3;
use crate::prose::listed;
use crate::stats::{Estimate, Verdict};

/// The fraction by which rounding to three digits may change a value.
const MAX_ROUNDING_ERROR: f64 = 0.005;

/// One statistic of one operation, such as the p99 of sends, on both sides of a comparison.
#[derive(Debug)]
pub(super) struct MetricRow {
    /// The index of the row's pair.
    pub(super) pair: usize,
    pub(super) pair_kind: PairKind,
    /// Whether the row covers all operations of its workload.
    pub(super) is_total: bool,
    /// Whether the row is one of the few that sum up its configuration: the total throughput
    /// (or else the total p50), the p50 delivery latency, the delivery ratio, or the write outage.
    pub(super) is_main: bool,
    pub(super) workload: String,
    /// The system, followed by what distinguishes the pair from others.
    pub(super) system: String,
    pub(super) op: String,
    pub(super) statistic: Statistic,
    pub(super) sides: [SideSample; 2],
    /// The comparison of the second side with the first, in the trials that both have.
    pub(super) difference: Option<Difference>,
    /// Replaces `difference` for a time after a fault that supports no ratio.
    pub(super) absolute_change: Option<AbsoluteChange>,
    /// Why there is no verdict, if there is none.
    pub(super) untestable: Option<Untestable>,
}

/// Identifies one operation of one pair. Unlike a row's index, it does not depend on which trials
/// are selected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct OperationKey {
    pair: usize,
    op: String,
}

/// The trials of one side.
#[derive(Debug)]
pub(super) struct SideSample {
    /// The reading of each trial that has the operation.
    readings: Vec<(Round, Reading)>,
    statistic: Statistic,
    /// If the pooled percentile is beyond the timeout, the number of trials whose own percentile is
    /// beyond it; otherwise 0.
    pub(super) trials_beyond_timeout: usize,
    /// The number of trials whose percentile [includes failures](Reading::is_mixed_with_failures).
    trials_mixed_with_failures: usize,
    /// The pooled value of all trials; `None` if it is 0 or lies beyond the timeout.
    pub(super) estimate: Option<Estimate>,
    /// The mean length of the trials, if that of each is known.
    pub(super) seconds: Option<f64>,
    /// The coarsest resolution of the trials' values ([`Reading::resolution`]).
    resolution: f64,
    /// Whether any trial [measured only a part of the time](Reading::is_lower_bound).
    pub(super) is_lower_bound: bool,
    lost_quorum: bool,
}

/// Why a row cannot be tested. Numbers are indexes of sides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Untestable {
    /// The side has no such operation.
    Missing(usize),
    /// Too many operations of a trial have no response, so its percentile is unknown.
    BeyondTimeout,
    /// Another tool's percentile includes the times of failures, so that of the successes is unknown.
    MixedWithFailures,
    /// The pooled value is known, but some single trials have 0 or a value beyond the timeout.
    NoGeometricMean,
    /// The pooled value is 0, or a percentile without a histogram is 0 in a trial. So there is no
    /// ratio.
    Zero(usize),
    /// Only this side lost its quorum, so a difference would measure the schedule of faults.
    LostQuorum(usize),
    /// See [`Pair::has_faults_in_other_duration`].
    FaultsInOtherDuration,
}

/// The rows that are corrected for multiple tests together. Each group answers its own question.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, VariantArray)]
pub(super) enum TestGroup {
    /// Throughput and latency.
    Load,
    /// The rows of `null` that show whether the machine changed.
    Control,
    FaultTimes,
}

/// Whether confidence intervals are widened for multiple tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Correction {
    Uncorrected,
    Bonferroni,
}

/// Returns all rows of all pairs, with the 95 % intervals that a report has for them.
pub(super) fn rows(pairs: &[Pair], selection: Selection, noise: f64) -> Vec<MetricRow> {
    pairs
        .iter()
        .enumerate()
        .flat_map(|(index, pair)| pair_rows(index, pair, selection, noise))
        .collect()
}

/// Widens the intervals for multiple tests, so that those of each [`TestGroup`] hold jointly.
pub(super) fn correct_for_multiple_tests(rows: &mut [MetricRow]) {
    for &group in TestGroup::VARIANTS {
        let tested: Vec<&mut MetricRow> = rows
            .iter_mut()
            .filter(|row| row.test_group() == group && row.has_interval())
            .collect();
        let tests = tested.len();
        for row in tested {
            row.difference = row
                .difference
                .map(|difference| difference.corrected_for(tests));
            if let Some(change) = &mut row.absolute_change {
                change.tests = tests as f64;
            }
        }
    }
}

/// Returns each operation and statistic that any of the trials has, with all operations together
/// after the single ones, and deliveries, elections and faults last.
pub(super) fn keys<'a>(trials: impl Iterator<Item = &'a Trial>) -> Vec<(&'a str, Statistic)> {
    let readings = trials.flat_map(|trial| &trial.readings);
    let mut keys = distinct(readings.map(|reading| (reading.op.as_str(), reading.statistic)));
    keys.sort_by_key(|(op, statistic)| {
        (
            statistic.is_fault_time(),
            is_beside_load(op),
            *op == ALL.as_str(),
        )
    });
    keys
}

/// Whether `op` covers all operations: it is their sum, or the only one of the load's requests.
pub(super) fn is_total(op: &str, keys: &[(&str, Statistic)]) -> bool {
    let is_alone = keys
        .iter()
        .all(|(other, _)| *other == op || is_beside_load(other));
    op == ALL.as_str() || (is_alone && !is_beside_load(op))
}

fn pair_rows(index: usize, pair: &Pair, selection: Selection, noise: f64) -> Vec<MetricRow> {
    let trials = pair.trials(selection);
    let mut keys = keys(trials.iter().flatten());
    keys.retain(|(_, statistic)| pair.has_same_faults || !statistic.is_fault_time());
    let row = |&(op, statistic): &(&str, Statistic)| {
        let sides = trials
            .each_ref()
            .map(|side| SideSample::from_trials(side, op, statistic));
        let values = in_ratio_order(
            sides.each_ref().map(SideSample::values),
            pair.may_be_interleaved,
        );
        let shared = SharedTrials::new(values.each_ref().map(Vec::as_slice));
        let (difference, mut untestable) = if pair.has_faults_in_other_duration {
            (None, Some(Untestable::FaultsInOtherDuration))
        } else {
            (
                difference(sides.each_ref(), &shared, noise),
                untestable(&sides),
            )
        };
        let mut absolute_change = None;
        if untestable.is_none() && difference.is_none() && shared.count() > 0 {
            if statistic.is_fault_time() {
                let lower_bounds = sides.each_ref().map(|side| side.is_lower_bound);
                let resolution = sides[0].resolution.max(sides[1].resolution);
                absolute_change = AbsoluteChange::new(&shared, lower_bounds, resolution, noise);
            } else {
                untestable = Some(Untestable::NoGeometricMean);
            }
        }
        let is_total = is_total(op, &keys);
        let is_main_statistic = match statistic {
            Statistic::OkPerS | Statistic::DeliveryRatio | Statistic::Outage => true,
            Statistic::P50 => !keys.contains(&(op, Statistic::OkPerS)),
            Statistic::P99 | Statistic::CatchUp | Statistic::JoinTime => false,
        };
        MetricRow {
            pair: index,
            pair_kind: pair.kind,
            is_total,
            is_main: is_main_statistic && (is_total || is_beside_load(op)),
            workload: pair.workload.clone(),
            system: pair.system.clone(),
            op: op.to_owned(),
            statistic,
            difference,
            absolute_change,
            untestable,
            sides,
        }
    };
    keys.iter().map(row).collect()
}

/// Returns the second side's values and then the first's, as a ratio needs them. Unless
/// `may_be_interleaved`, no trials can be paired.
pub(super) fn in_ratio_order(
    sides: [impl IntoIterator<Item = (Round, TrialValue)>; 2],
    may_be_interleaved: bool,
) -> [Vec<(Round, TrialValue)>; 2] {
    let mut sides = sides.map(|side| side.into_iter().collect::<Vec<_>>());
    if !may_be_interleaved {
        // Trials from different directories are never paired, so give each side its own directory.
        for (source, side) in sides.iter_mut().enumerate() {
            for (round, _) in side {
                round.source = source;
            }
        }
    }
    sides.reverse();
    sides
}

/// Compares the second side with the first. Other tools may record their values in coarser steps.
fn difference(
    [a, b]: [&SideSample; 2],
    shared: &SharedTrials<'_>,
    noise: f64,
) -> Option<Difference> {
    let first = a.estimate?.value;
    let second = b.estimate?.value;
    let step = a.resolution.max(b.resolution);
    let noise = if a.statistic.is_fault_time() {
        let is_resolved = step == 0.0 || (second - first).abs() > step;
        let same_quorum = a.lost_quorum == b.lost_quorum;
        if !(is_resolved && same_quorum && a.supports_ratio() && b.supports_ratio()) {
            return None;
        }
        noise
    } else {
        noise.max(resolution(step, first.min(second)))
    };
    shared.difference(Some(second / first), a.statistic.metric(), noise)
}

/// Like [`difference`], for sides whose trials were not interleaved and so cannot be paired.
pub(super) fn unpaired_difference(sides: [&SideSample; 2], noise: f64) -> Option<Difference> {
    let values = in_ratio_order(sides.map(SideSample::values), false);
    let shared = SharedTrials::new(values.each_ref().map(Vec::as_slice));
    difference(sides, &shared, noise)
}

/// Returns why the samples cannot be tested, if they cannot.
fn untestable(sides: &[SideSample; 2]) -> Option<Untestable> {
    let first_side = |predicate: fn(&SideSample) -> bool| sides.iter().position(predicate);
    if let Some(side) = first_side(|sample| sample.count() == 0) {
        Some(Untestable::Missing(side))
    } else if sides[0].lost_quorum != sides[1].lost_quorum {
        first_side(|sample| sample.lost_quorum).map(Untestable::LostQuorum)
    } else if sides[0].statistic.is_fault_time() {
        None
    } else if first_side(|sample| sample.trials_beyond_timeout > 0).is_some() {
        Some(Untestable::BeyondTimeout)
    } else if first_side(|sample| sample.trials_mixed_with_failures > 0).is_some() {
        Some(Untestable::MixedWithFailures)
    } else {
        first_side(|sample| sample.estimate.is_none()).map(Untestable::Zero)
    }
}

/// Names the sides to which something `applies`: `A and B`.
pub(super) fn letters_where(letters: [&str; 2], applies: [bool; 2]) -> String {
    let sides = (0..2).filter(|side| applies[*side]);
    listed(sides.map(|side| letters[side]), "and")
}

impl MetricRow {
    pub(super) fn operation_key(&self) -> OperationKey {
        OperationKey {
            pair: self.pair,
            op: self.op.clone(),
        }
    }

    /// Returns the verdict; `None` if the row cannot be tested.
    pub(super) fn verdict(&self) -> Option<Verdict> {
        if self.untestable.is_some() {
            return None;
        }
        if let Some(change) = self.absolute_change {
            return change.verdict();
        }
        Some(match self.difference {
            Some(difference) => difference.verdict(),
            None => Verdict::TooFewTrials,
        })
    }

    /// The second side divided by the first, with the interval on which the verdict is based.
    pub(super) fn ratio(&self) -> Option<Estimate> {
        Some(self.difference?.ratio)
    }

    fn has_interval(&self) -> bool {
        let rise = self.absolute_change.map(|change| change.rise());
        self.ratio()
            .or(rise)
            .is_some_and(|estimate| estimate.interval.is_some())
    }

    pub(super) fn is_tested(&self) -> bool {
        self.has_interval() && self.verdict().is_some()
    }

    /// Whether the interval allows both no difference and a large one.
    pub(super) fn is_inconclusive(&self) -> bool {
        match self.difference {
            Some(difference) => difference.is_inconclusive(),
            None => self.verdict() == Some(Verdict::NoDifferenceSeen),
        }
    }

    /// The p-value that matches the interval.
    pub(super) fn adjusted_p(&self) -> Option<f64> {
        match self.absolute_change {
            Some(change) => change.verdict().and(change.adjusted_p()),
            None => self.difference?.adjusted_p(),
        }
    }

    pub(super) fn test_group(&self) -> TestGroup {
        if self.statistic.is_fault_time() {
            TestGroup::FaultTimes
        } else if self.is_control() {
            TestGroup::Control
        } else {
            TestGroup::Load
        }
    }

    /// Whether the row sums up `null`, and so shows the speed of the machine.
    pub(super) fn is_control(&self) -> bool {
        self.pair_kind == PairKind::Null && self.is_main && self.is_total
    }

    /// Returns the name of the configuration, for example `chat: telegraft ×3`.
    pub(super) fn configuration(&self) -> String {
        pairs::name(&self.workload, &self.system)
    }

    /// Names the row: `chat: telegraft ×3, send p99 ms`.
    pub(super) fn name(&self) -> String {
        let label = self.statistic.label_with_unit();
        format!("{}, {} {label}", self.configuration(), self.op)
    }

    /// Whether the test uses pairs of trials.
    pub(super) fn is_paired(&self) -> bool {
        self.difference
            .is_some_and(|difference| difference.is_paired)
            || self.absolute_change.is_some_and(|change| change.is_paired)
    }

    /// If the ratio is not the quotient of the two columns, returns the values behind it:
    /// `4.82 → 3.88 in 9 paired trials`.
    pub(super) fn ratio_operands_text(&self) -> Option<String> {
        let quotient = self.sides[1].estimate?.value / self.sides[0].estimate?.value;
        let difference = self.difference?;
        let differs_from_quotient =
            (difference.ratio.value / quotient - 1.0).abs() > MAX_ROUNDING_ERROR;
        if !differs_from_quotient {
            return None;
        }
        let [b, a] = difference
            .values
            .map(|value| sig3(self.statistic.in_shown_unit(value)));
        Some(match difference.ratio.trials {
            count if difference.is_geometric_mean => {
                format!("{a} → {b} (geomean of {count} trials)")
            }
            _ => format!("{a} → {b} in {}", difference.trials()),
        })
    }

    /// Whether the row's interval shows a difference between the sides.
    pub(super) fn differs(&self) -> bool {
        match self.difference {
            Some(difference) => difference.is_significant(),
            None => matches!(self.verdict(), Some(Verdict::Faster | Verdict::Slower)),
        }
    }

    /// Returns why the row cannot be tested, if it cannot. `letters` are those of its sides.
    pub(super) fn untestable_reason(&self, letters: [&str; 2]) -> Option<String> {
        if let Some(change) = self.absolute_change
            && change.verdict().is_none()
        {
            let bounded = letters_where(letters, change.lower_bounds);
            return Some(format!("lower bound in {bounded}"));
        }
        Some(match self.untestable? {
            Untestable::LostQuorum(side) => format!("lost quorum in {}", letters[side]),
            Untestable::FaultsInOtherDuration => "faults, and another duration".to_owned(),
            Untestable::Missing(side) => format!("not in {}", letters[side]),
            Untestable::MixedWithFailures => {
                let are_mixed = self
                    .sides
                    .each_ref()
                    .map(|side| side.trials_mixed_with_failures > 0);
                format!("includes failures in {}", letters_where(letters, are_mixed))
            }
            Untestable::NoGeometricMean => "0 or >timeout in single trials".to_owned(),
            Untestable::Zero(side) if self.sides[side].is_mean_of_percentiles() => {
                format!("0 in a trial of {}", letters[side])
            }
            Untestable::Zero(side) => format!("0 in {}", letters[side]),
            Untestable::BeyondTimeout => {
                let beyond = self.sides.iter().zip(letters);
                let beyond = beyond.filter(|(sample, _)| sample.trials_beyond_timeout > 0);
                let describe = |(sample, letter): (&SideSample, &str)| {
                    let timed_out = sample.trials_beyond_timeout;
                    let total = sample.count();
                    format!(">timeout in {timed_out} of {total} trials of {letter}")
                };
                beyond.map(describe).collect::<Vec<String>>().join(", ")
            }
        })
    }
}

impl SideSample {
    pub(super) fn from_trials<'a>(
        trials: impl IntoIterator<Item = &'a Trial>,
        op: &str,
        statistic: Statistic,
    ) -> SideSample {
        let readings = trials.into_iter().filter_map(|trial| {
            let mut readings = trial.readings.iter();
            let reading = readings.find(|one| one.op == op && one.statistic == statistic)?;
            Some((trial.round, reading.clone()))
        });
        SideSample::new(readings.collect(), statistic)
    }

    fn new(readings: Vec<(Round, Reading)>, statistic: Statistic) -> SideSample {
        let all = || readings.iter().map(|(_, reading)| reading);
        let values: Vec<&TrialValue> = all().map(|reading| &reading.value).collect();
        let pooled_value = statistic.metric().pool(&values);
        let unknown = values.iter().filter(|value| value.known().is_none());
        let mixed = all()
            .filter(|reading| reading.is_mixed_with_failures)
            .count();
        let total_s: Option<f64> = all().map(|reading| reading.seconds).sum();
        SideSample {
            statistic,
            trials_beyond_timeout: match pooled_value {
                PooledValue::BeyondTimeout => unknown.count() - mixed,
                _ => 0,
            },
            trials_mixed_with_failures: mixed,
            estimate: pooled_value.known(),
            seconds: total_s
                .filter(|total| *total > 0.0)
                .map(|total| total / values.len() as f64),
            resolution: all().map(|reading| reading.resolution).fold(0.0, f64::max),
            is_lower_bound: all().any(|reading| reading.is_lower_bound),
            lost_quorum: all().any(|reading| reading.lost_quorum),
            readings,
        }
    }

    fn values(&self) -> impl Iterator<Item = (Round, TrialValue)> {
        let readings = self.readings.iter();
        readings.map(|(round, reading)| (*round, reading.value.clone()))
    }

    /// The value in tables. A time after a fault may be 0, which has no estimate.
    pub(super) fn value(&self) -> Option<f64> {
        match self.estimate {
            Some(estimate) => Some(estimate.value),
            None => (self.statistic.is_fault_time() && self.count() > 0).then_some(0.0),
        }
    }

    /// Whether every trial measured a whole time that is longer than the resolution.
    fn supports_ratio(&self) -> bool {
        let mut times = self.values().filter_map(|(_, value)| value.known());
        !self.is_lower_bound && times.all(|time| time > self.resolution)
    }

    /// Whether failures leave the percentile unknown.
    pub(super) fn has_too_many_failures(&self) -> bool {
        self.trials_beyond_timeout > 0 || self.trials_mixed_with_failures > 0
    }

    /// The number of trials that have the operation.
    pub(super) fn count(&self) -> usize {
        self.readings.len()
    }

    /// Whether the estimate is the geometric mean of the trials' percentiles, because histograms
    /// are missing.
    pub(super) fn is_mean_of_percentiles(&self) -> bool {
        let mut values = self.values();
        values.any(|(_, value)| matches!(value, TrialValue::Known(_)))
    }

    /// Returns a sample with the trials of all these samples, of which there is at least one.
    pub(super) fn pooled(samples: &[&SideSample]) -> SideSample {
        let readings = samples.iter().flat_map(|sample| &sample.readings);
        SideSample::new(readings.cloned().collect(), samples[0].statistic)
    }

    /// Returns the ratio to another sample; `None` if one of them has no estimate.
    pub(super) fn divided_by(&self, other: &SideSample) -> Option<Estimate> {
        Some(unpaired_difference([other, self], 0.0)?.ratio)
    }
}

#[cfg(test)]
mod tests {
    use telegraft_formats::results::latency_histogram;

    use super::*;

    /// Compares five identical trials of `a_us` with five of `b_us`, without a noise threshold.
    fn outcome(a_us: u64, b_us: u64) -> Option<Verdict> {
        let side = |us: u64| {
            let reading = Reading::new("send", Statistic::P99, TrialValue::Known(us as f64), None);
            vec![
                Trial {
                    readings: vec![reading],
                    ..Trial::default()
                };
                5
            ]
        };
        let pair = Pair {
            doubts: Default::default(),
            baseline_disturbances: Vec::new(),
            facts: Default::default(),
            has_same_faults: true,
            has_faults_in_other_duration: false,
            workload: "chat".to_owned(),
            system: "telegraft ×3".to_owned(),
            names: None,
            kind: PairKind::UnderTest,
            sides: [side(a_us), side(b_us)],
            may_be_interleaved: false,
        };
        rows(&[pair], Selection::Included, 0.0).remove(0).verdict()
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
                assert_eq!(outcome(from, to), Some(verdict), "{from} {to}");
            }
        }
    }
}

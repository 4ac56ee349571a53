//! Reads and compares the times after faults: the write outage, the catch-up time and the join
//! time.
//!
//! Unlike a latency, such a time may be 0, a lower bound, or shorter than its resolution. A ratio
//! would then be undefined or arbitrary, so the sides are compared by an [`AbsoluteChange`].

use telegraft_formats::results::{EventKind, PositionRow};

use super::trial::{Limits, Reading, Statistic, TrialValue};
use crate::groups::pairing::SharedTrials;
use crate::input::faults::maintenance::OLD_JOIN_PAUSES_MS;
use crate::input::run::Run;
use crate::stats::{Estimate, LogMean, Sample, Verdict};

/// The name that the times after faults have in the column of operations.
pub(super) const FAULT: &str = "fault";

/// Returns the times that a run measured. A stress run draws its own faults, so it has none that
/// could be compared.
pub(super) fn readings(run: &Run) -> Vec<Reading> {
    if run.is_stress() {
        return Vec::new();
    }
    let reading = |statistic, time, is_lower_bound, resolution| Reading {
        op: FAULT.to_owned(),
        statistic,
        value: TrialValue::Rate(time, 1.0),
        resolution,
        limits: Limits {
            is_lower_bound,
            lost_quorum: run.lost_quorum(),
        },
        seconds: Some(run.config().duration_s),
    };
    let outage = run.outage().map(|outage| {
        // An ordinary gap counts as 0, although the fault may have caused it.
        let ignored_ms = run.gap_after_faults_ms().unwrap_or(0.0) - outage.ms;
        reading(
            Statistic::Outage,
            outage.ms,
            outage.is_lower_bound,
            ignored_ms,
        )
    });
    let catch_up = run.catch_up().map(|took| {
        let poll_ms = PositionRow::POLL_INTERVAL_MS as f64;
        reading(Statistic::CatchUp, took.ms, took.is_unended, poll_ms)
    });
    let join = run.join_time().map(|took| {
        let poll_s = join_resolution_ms(run) as f64 / 1e3;
        reading(Statistic::JoinTime, took.seconds, took.is_unended, poll_s)
    });
    [outage, catch_up, join].into_iter().flatten().collect()
}

/// Returns the resolution that the events of new voters state. Earlier versions state none.
fn join_resolution_ms(run: &Run) -> u64 {
    let votes = run.events.iter().filter(|row| row.event == EventKind::Vote);
    let resolutions = votes.map(|row| {
        let stated = row.detail.trim_end_matches(" ms").parse();
        stated.unwrap_or(OLD_JOIN_PAUSES_MS)
    });
    resolutions.max().unwrap_or(0)
}

/// The second side's mean time minus the first's, with Student's interval.
#[derive(Clone, Copy, Debug)]
pub(super) struct AbsoluteChange {
    /// The means of the first and the second side, in the trials that both have.
    pub(super) means: [f64; 2],
    /// Whether the mean of each side is only a lower bound.
    pub(super) lower_bounds: [bool; 2],
    /// The largest change that does not matter, or that the resolution may cause.
    pub(super) threshold: f64,
    pub(super) is_paired: bool,
    /// The number of tests for which the interval is widened.
    pub(super) tests: f64,
    /// The test compares mean logarithms, so a time enters it as exp(time / `scale`).
    test: LogMean,
    scale: f64,
}

impl AbsoluteChange {
    /// Returns `None` without shared trials. `shared` is in ratio order, with the second side first.
    pub(super) fn new(
        shared: &SharedTrials<'_>,
        lower_bounds: [bool; 2],
        resolution: f64,
        noise: f64,
    ) -> Option<AbsoluteChange> {
        let times: [Vec<f64>; 2] = [1, 0].map(|side| {
            let values = shared.sides[side].iter();
            values.filter_map(|value| value.known()).collect()
        });
        let scale = times.iter().flatten().copied().fold(1.0, f64::max);
        let [first, second] = times.each_ref().map(|side| {
            let powers: Vec<f64> = side.iter().map(|time| (time / scale).exp()).collect();
            Sample::geometric_mean(&powers)
        });
        let test = second?.divided_by(&first?, shared.is_paired);
        let means = times.map(|side| side.iter().sum::<f64>() / side.len() as f64);
        Some(AbsoluteChange {
            means,
            lower_bounds,
            threshold: resolution.max(noise * means[0]),
            is_paired: shared.is_paired,
            tests: 1.0,
            test,
            scale,
        })
    }

    /// Returns the change in the unit of the times. It is negative if the second side is faster.
    pub(super) fn rise(&self) -> Estimate {
        let estimate = self.test.estimate(self.tests);
        Estimate {
            value: self.means[1] - self.means[0],
            ..estimate.converted(|ratio| ratio.ln() * self.scale)
        }
    }

    /// Returns the second side's mean divided by the first's. A short time is known only to lie
    /// below the threshold, so it counts as that. This is a size to judge by, and no result.
    pub(super) fn resolved_factor(&self) -> f64 {
        let [first, second] = self.means.map(|mean| mean.max(self.threshold));
        second / first
    }

    /// Returns the p-value, if there are enough trials for an interval.
    pub(super) fn p(&self) -> Option<f64> {
        self.rise().interval.and(self.test.p())
    }

    pub(super) fn adjusted_p(&self) -> Option<f64> {
        Some((self.p()? * self.tests).min(1.0))
    }

    /// Returns `None` if a lower bound leaves the result open. A bound proves a difference only if
    /// it is the longer of the two times.
    pub(super) fn verdict(&self) -> Option<Verdict> {
        let rise = self.rise();
        let Some(interval) = rise.interval else {
            return Some(Verdict::TooFewTrials);
        };
        let [first_is_bound, second_is_bound] = self.lower_bounds;
        if interval.low > 0.0 && rise.value > self.threshold && !first_is_bound {
            return Some(Verdict::Slower);
        }
        if interval.high < 0.0 && rise.value < -self.threshold && !second_is_bound {
            return Some(Verdict::Faster);
        }
        if first_is_bound || second_is_bound {
            return None;
        }
        let excludes_zero = interval.low > 0.0 || interval.high < 0.0;
        if excludes_zero || interval.high.max(-interval.low) <= self.threshold {
            Some(Verdict::WithinNoise)
        } else {
            Some(Verdict::NoDifferenceSeen)
        }
    }
}

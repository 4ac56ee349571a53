//! Compares two sides by the difference of their means, where a ratio would be undefined or
//! arbitrary.

use crate::groups::pairing::SharedTrials;
use crate::stats::{Estimate, Mean, Verdict};

/// The second side's mean minus the first's, with Student's interval.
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
    rise: Mean,
}

impl AbsoluteChange {
    /// Returns `None` without shared trials. `shared` is in ratio order, with the second side first.
    pub(super) fn new(
        shared: &SharedTrials<'_>,
        lower_bounds: [bool; 2],
        resolution: f64,
        noise: f64,
    ) -> Option<AbsoluteChange> {
        let [first, second]: [Vec<f64>; 2] = [1, 0].map(|side| {
            let values = shared.sides[side].iter();
            values.filter_map(|value| value.known()).collect()
        });
        let means = [Mean::of(&first)?, Mean::of(&second)?];
        let rise = if shared.is_paired {
            let rises = second
                .iter()
                .zip(&first)
                .map(|(second, first)| second - first);
            Mean::of(&rises.collect::<Vec<_>>())?
        } else {
            means[1].minus(means[0])
        };
        Some(AbsoluteChange {
            means: means.map(|mean| mean.value),
            lower_bounds,
            threshold: resolution.max(noise * means[0].value),
            is_paired: shared.is_paired,
            tests: 1.0,
            rise,
        })
    }

    /// Returns the change in the unit of the values. It is negative if the second side is faster.
    pub(super) fn rise(&self) -> Estimate {
        self.rise.estimate(self.tests)
    }

    /// Returns the second side's mean divided by the first's. A short time is known only to lie
    /// below the threshold, so it counts as that. This is a size to judge by, and no result.
    pub(super) fn resolved_factor(&self) -> f64 {
        let [first, second] = self.means.map(|mean| mean.max(self.threshold));
        second / first
    }

    /// Returns the p-value, if there are enough trials for an interval.
    pub(super) fn p(&self) -> Option<f64> {
        self.rise().interval.and(self.rise.p())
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

//! Values and ratios whose logarithms are means over trials.

use super::estimate::{Estimate, Interval};
use super::mean::Mean;

/// The *gap* is the log ratio of a pooled percentile to the geometric mean of the trials'
/// percentiles. Its error is this multiple of the gap, divided by √n. The gap grows with the
/// trials' variance, whose relative error is √(2 / (n − 1)). `simulation_tests.rs` measures the
/// resulting coverage.
const GAP_WEIGHT: f64 = 2.0;

/// A wider gap comes from a stall that the pooled percentile already shows, so it raises the upper
/// end no further.
const MAX_GAP_WITHOUT_STALL: f64 = std::f64::consts::LN_2;

/// A positive value or ratio whose logarithm is a mean over trials.
#[derive(Clone, Copy, Debug)]
pub struct LogMean {
    /// The value itself, because `exp` of its logarithm would have rounding errors.
    value: f64,
    /// The logarithm of the value, with its error.
    pub log: Mean,
}

impl LogMean {
    /// Takes the `deviations` of the trials from the logarithm of `value`. They add up to 0.
    pub(super) fn new(value: f64, deviations: &[f64]) -> LogMean {
        let log = Mean::new(value.ln(), deviations);
        LogMean { value, log }
    }

    /// Divides by a value from independent trials.
    pub(crate) fn divided_by(self, other: LogMean) -> LogMean {
        let value = self.value / other.value;
        let log = Mean {
            value: value.ln(),
            ..self.log.minus(other.log)
        };
        LogMean { value, log }
    }

    /// Returns the value with its interval, Bonferroni-corrected for the number of `tests`.
    pub fn estimate(self, tests: f64) -> Estimate {
        let critical_t = self.log.critical_t(tests);
        let factor = critical_t.map(|t| (t * self.log.variance.sqrt()).exp());
        Estimate {
            value: self.value,
            interval: factor.map(|factor| Interval {
                low: self.value / factor,
                high: self.value * factor,
            }),
            trials: self.log.trials,
        }
    }

    /// Returns the interval of a percentile of all trials' operations together. `self` is the
    /// geometric mean of the trials' percentiles.
    ///
    /// The more the trials differ, the further the slow ones lift the `pooled` percentile
    /// above that mean. A sample estimates this gap poorly, so the gap adds to the error of the
    /// mean.
    pub(crate) fn interval_of_pooled(self, pooled: f64) -> Option<Interval> {
        let t = self.log.critical_t(1.0)?;
        let factor = |gap: f64| {
            let error_of_gap = GAP_WEIGHT * gap / (self.log.trials as f64).sqrt();
            (t * (self.log.variance.sqrt() + error_of_gap)).exp()
        };
        let gap = (pooled / self.value).ln().abs();
        let without_gap = pooled.min(self.value) / factor(0.0);
        Some(Interval {
            low: (pooled / factor(gap)).max(without_gap),
            high: pooled * factor(gap.min(MAX_GAP_WITHOUT_STALL)),
        })
    }

    /// Returns the two-sided p-value for the null hypothesis that the value is 1; `None` for a
    /// single trial.
    pub fn p(self) -> Option<f64> {
        self.log.p()
    }
}

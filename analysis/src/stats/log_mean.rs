//! Applies Student's t to the logarithm of a value. Every confidence interval and every test comes
//! from here.

use super::estimate::{CONFIDENCE, Estimate, Interval, MIN_TRIALS};
use super::paired::Paired;
use super::student;

/// The *gap* is the log ratio of a pooled percentile to the geometric mean of the trials'
/// percentiles. Its error is this multiple of the gap, divided by √n. The gap grows with the
/// trials' variance, whose relative error is √(2 / (n − 1)). `simulation_tests.rs` measures the
/// resulting coverage.
const GAP_WEIGHT: f64 = 2.0;

/// A wider gap comes from a stall that the pooled percentile already shows, so it raises the upper
/// end no further.
const MAX_GAP_WITHOUT_STALL: f64 = std::f64::consts::LN_2;

/// A positive value or ratio whose logarithm is a mean over trials, with the error of that mean.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LogMean {
    value: f64,
    trials: usize,
    /// The squared standard error of the logarithm.
    variance: f64,
    df: f64,
}

impl LogMean {
    /// Takes the `deviations` of the trials from the logarithm of `value`. They add up to 0.
    pub(super) fn new(value: f64, deviations: &[f64]) -> LogMean {
        let count = deviations.len() as f64;
        let df = (count - 1.0).max(1.0);
        LogMean {
            value,
            trials: deviations.len(),
            variance: deviations
                .iter()
                .map(|deviation| deviation * deviation)
                .sum::<f64>()
                / count
                / df,
            df,
        }
    }

    /// Divides by a value from independent trials. The degrees of freedom are Satterthwaite's
    /// (Biometrics Bulletin 2(6), 1946).
    pub(crate) fn divided_by(self, other: LogMean) -> LogMean {
        let variance = self.variance + other.variance;
        let term = |mean: LogMean| (mean.variance / variance).powi(2) / mean.df;
        LogMean {
            value: self.value / other.value,
            trials: self.trials.min(other.trials),
            variance,
            df: if variance > 0.0 {
                1.0 / (term(self) + term(other))
            } else {
                self.df + other.df
            },
        }
    }

    /// Returns the value with its interval, Bonferroni-corrected for the number of `tests`: all
    /// their intervals hold jointly with [`CONFIDENCE`].
    pub(crate) fn estimate(self, tests: f64) -> Estimate {
        let interval = || {
            let t = student::quantile(f64::midpoint(1.0, confidence(tests)), self.df);
            let factor = (t * self.variance.sqrt()).exp();
            Interval {
                low: self.value / factor,
                high: self.value * factor,
            }
        };
        Estimate {
            value: self.value,
            interval: (self.trials >= MIN_TRIALS).then(interval),
            trials: self.trials,
        }
    }

    /// Returns the interval of a percentile of all trials' operations together. `self` is the
    /// geometric mean of the trials' percentiles.
    ///
    /// The more the trials differ, the further the slow ones lift the `pooled` percentile
    /// above that mean. A sample estimates this gap poorly, so the gap adds to the error of the
    /// mean.
    pub(crate) fn interval_of_pooled(self, pooled: f64) -> Option<Interval> {
        if self.trials < MIN_TRIALS {
            return None;
        }
        let t = student::quantile(f64::midpoint(1.0, CONFIDENCE), self.df);
        let factor = |gap: f64| {
            let error_of_gap = GAP_WEIGHT * gap / (self.trials as f64).sqrt();
            (t * (self.variance.sqrt() + error_of_gap)).exp()
        };
        let gap = (pooled / self.value).ln().abs();
        let without_gap = pooled.min(self.value) / factor(0.0);
        Some(Interval {
            low: (pooled / factor(gap)).max(without_gap),
            high: pooled * factor(gap.min(MAX_GAP_WITHOUT_STALL)),
        })
    }

    /// Returns how many standard errors the value is above 1.
    pub(super) fn t(self) -> f64 {
        match self.value.ln() {
            // Equal trials would give 0 / 0.
            0.0 => 0.0,
            change => change / self.variance.sqrt(),
        }
    }

    pub(super) fn df(self) -> f64 {
        self.df
    }

    /// Returns the two-sided p-value for the null hypothesis that the value is 1; `None` for a
    /// single trial.
    pub(crate) fn p(self) -> Option<f64> {
        (self.trials > 1).then(|| student::two_sided(self.t(), self.df))
    }

    pub(super) fn t_test(self) -> Paired {
        Paired {
            ratio: self.estimate(1.0),
            p: self.p(),
        }
    }
}

/// Returns the confidence level of each interval after a Bonferroni correction for `tests` tests.
pub(crate) fn confidence(tests: f64) -> f64 {
    1.0 - (1.0 - CONFIDENCE) / tests
}

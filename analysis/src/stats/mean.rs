//! Applies Student's t to means over trials. Every confidence interval and every test comes from
//! here.

use super::estimate::{CONFIDENCE, Estimate, Interval, MIN_TRIALS};
use super::student;

/// An arithmetic mean over trials, or a difference of such means, with its error.
#[derive(Clone, Copy, Debug)]
pub struct Mean {
    pub(crate) value: f64,
    pub(super) trials: usize,
    /// The squared standard error.
    pub(super) variance: f64,
    /// The degrees of freedom.
    pub df: f64,
}

impl Mean {
    /// Takes the `deviations` of the trials from `value`. They add up to 0.
    pub(super) fn new(value: f64, deviations: &[f64]) -> Mean {
        let count = deviations.len() as f64;
        let df = (count - 1.0).max(1.0);
        let squares = deviations.iter().map(|deviation| deviation * deviation);
        Mean {
            value,
            trials: deviations.len(),
            variance: squares.sum::<f64>() / count / df,
            df,
        }
    }

    /// Returns `None` without trials.
    pub(crate) fn of(trials: &[f64]) -> Option<Mean> {
        let (first, others) = trials.split_first()?;
        // Rounding errors must not give equal trials an interval.
        let value = if others.iter().all(|other| other == first) {
            *first
        } else {
            crate::number::mean(trials)?
        };
        let deviations: Vec<f64> = trials.iter().map(|trial| trial - value).collect();
        Some(Mean::new(value, &deviations))
    }

    /// Subtracts the mean of independent trials, for Welch's test (Biometrika 34, 1947). The degrees
    /// of freedom are Satterthwaite's (Biometrics Bulletin 2(6), 1946).
    pub(crate) fn minus(self, other: Mean) -> Mean {
        let variance = self.variance + other.variance;
        let term = |mean: Mean| (mean.variance / variance).powi(2) / mean.df;
        Mean {
            value: self.value - other.value,
            trials: self.trials.min(other.trials),
            variance,
            df: if variance > 0.0 {
                1.0 / (term(self) + term(other))
            } else {
                self.df + other.df
            },
        }
    }

    /// Returns half the width of the interval in standard errors, Bonferroni-corrected for the number
    /// of `tests`: all their intervals hold jointly with [`CONFIDENCE`]. Returns `None` with fewer
    /// than [`MIN_TRIALS`] trials.
    pub(super) fn critical_t(self, tests: f64) -> Option<f64> {
        let level = f64::midpoint(1.0, confidence(tests));
        (self.trials >= MIN_TRIALS).then(|| student::quantile(level, self.df))
    }

    /// Returns the value with its interval, corrected for the number of `tests`.
    pub(crate) fn estimate(self, tests: f64) -> Estimate {
        let margin = self.critical_t(tests).map(|t| t * self.variance.sqrt());
        Estimate {
            value: self.value,
            interval: margin.map(|margin| Interval {
                low: self.value - margin,
                high: self.value + margin,
            }),
            trials: self.trials,
        }
    }

    /// Returns how many standard errors the value is above 0.
    pub fn t(self) -> f64 {
        match self.value {
            // Equal trials would give 0 / 0.
            0.0 => 0.0,
            value => value / self.variance.sqrt(),
        }
    }

    /// Returns the two-sided p-value for the null hypothesis that the value is 0; `None` for a
    /// single trial. If the trials do not vary, it is 1 or 0.
    pub fn p(self) -> Option<f64> {
        (self.trials > 1).then(|| student::two_sided(self.t(), self.df))
    }
}

/// Returns the confidence level of each interval after a Bonferroni correction for `tests` tests.
pub(crate) fn confidence(tests: f64) -> f64 {
    1.0 - (1.0 - CONFIDENCE) / tests
}

#[cfg(test)]
mod tests {
    use super::*;

    fn welch(a: &[f64], b: &[f64]) -> Option<Mean> {
        Some(Mean::of(a)?.minus(Mean::of(b)?))
    }

    #[test]
    fn a_mean_and_its_interval_match_a_calculation_by_hand() {
        // The deviation is 1,000, the error 1,000/√3, and t(2) = 4.302652729749464.
        let found = Mean::of(&[0.0, 1_000.0, 2_000.0]).unwrap().estimate(1.0);
        let margin = 4_302.652_729_749_464 / 3_f64.sqrt();
        let interval = found.interval.unwrap();
        assert_eq!(found.value, 1_000.0);
        assert!(
            (interval.low - (1_000.0 - margin)).abs() < 1e-9,
            "{found:?}"
        );
        assert!(
            (interval.high - (1_000.0 + margin)).abs() < 1e-9,
            "{found:?}"
        );
    }

    #[test]
    fn welch_matches_a_calculation_by_hand() {
        // The variances are 1 and 20/3. The squared error is 1/3 + 5/3 = 2, t = −3/√2, and
        // df = 4 / (1/18 + 25/27) = 216/53.
        let a = [1.0, 2.0, 3.0];
        let b = [2.0, 4.0, 6.0, 8.0];
        let found = welch(&a, &b).unwrap();
        assert!((found.t() + 3.0 / 2_f64.sqrt()).abs() < 1e-14, "{found:?}");
        assert!((found.df - 216.0 / 53.0).abs() < 1e-13, "{found:?}");
        let back = welch(&b, &a).unwrap();
        assert_eq!((back.t(), back.p()), (-found.t(), found.p()));
    }

    #[test]
    fn samples_without_variance_have_a_p_value_of_0_or_1() {
        let equal = welch(&[0.1; 3], &[0.1; 5]).unwrap();
        assert_eq!((equal.t(), equal.df, equal.p()), (0.0, 6.0, Some(1.0)));
        let more = welch(&[0.2; 3], &[0.1; 5]).unwrap();
        assert_eq!(
            (more.t(), more.df, more.p()),
            (f64::INFINITY, 6.0, Some(0.0))
        );
        let less = welch(&[0.1; 3], &[0.2; 5]).unwrap();
        assert_eq!((less.t(), less.p()), (f64::NEG_INFINITY, Some(0.0)));
        // If only one sample varies, its degrees of freedom count.
        let one_varies = welch(&[1.0, 2.0, 3.0], &[5.0; 9]).unwrap();
        assert_eq!(one_varies.df, 2.0);
        assert!(one_varies.p().is_some_and(|p| p > 0.0 && p < 1.0));
    }

    #[test]
    fn a_single_trial_cannot_be_tested() {
        assert_eq!(welch(&[1.0], &[1.0, 2.0]).unwrap().p(), None);
        assert!(welch(&[1.0, 2.0], &[]).is_none());
    }
}

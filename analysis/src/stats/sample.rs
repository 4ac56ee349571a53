//! Pools trials into one value, and computes what each trial adds to its error.

use super::estimate::Estimate;
use super::log_mean::LogMean;

/// A positive value that is estimated from several trials.
///
/// The error of its logarithm is about the mean of one number for each trial, the trial's
/// *influence*. So rates, percentiles and their ratios all get their intervals from Student's t on
/// influences. This is the delta method (Cochran, Sampling Techniques, 1977, §6.4).
#[derive(Clone, Debug, PartialEq)]
pub struct Sample {
    value: f64,
    /// One influence for each trial. They add up to 0.
    influences: Vec<f64>,
}

impl Sample {
    /// Divides the sum of the trials' amounts by the sum of their seconds. Returns `None` unless
    /// all are finite and not negative, and both sums are positive.
    pub fn rate(trials: &[(f64, f64)]) -> Option<Sample> {
        let value = pooled_rate(trials).filter(|rate| *rate > 0.0)?;
        let mean_amount = mean(trials.iter().map(|(amount, _)| *amount));
        let mut influences: Vec<f64> = trials
            .iter()
            .map(|(amount, seconds)| (amount - value * seconds) / mean_amount)
            .collect();
        // Rounding errors must not give equal rates an interval.
        let (first_amount, first_seconds) = trials[0];
        let first_rate = first_amount / first_seconds;
        if trials
            .iter()
            .all(|(amount, seconds)| amount / seconds == first_rate)
        {
            influences.fill(0.0);
        }
        Some(Sample { value, influences })
    }

    /// Takes the geometric mean, for values that cannot be added up. Returns `None` if there are no
    /// trials, or if one is not a positive finite number.
    pub fn geometric_mean(trials: &[f64]) -> Option<Sample> {
        let first = *trials.first()?;
        if !trials.iter().all(|trial| *trial > 0.0 && trial.is_finite()) {
            return None;
        }
        // Relative to the first trial, the logarithms of equal trials are exactly 0.
        let logs = || trials.iter().map(|trial| trial.ln() - first.ln());
        let mean = mean(logs());
        Some(Sample {
            value: first * mean.exp(),
            influences: logs().map(|log| log - mean).collect(),
        })
    }

    pub(crate) fn value(&self) -> f64 {
        self.value
    }

    pub(crate) fn mean(&self) -> LogMean {
        LogMean::new(self.value, &self.influences)
    }

    /// Returns the value with its confidence interval.
    pub(crate) fn estimate(&self) -> Estimate {
        self.mean().estimate(1.0)
    }

    /// Divides by another sample. If `is_paired`, trials with the same index ran side by side, so
    /// that a slowdown of the machine cancels out. Otherwise the interval is Welch's.
    ///
    /// Source: Jain, The Art of Computer Systems Performance Analysis, 1991, §13.4, applied to
    /// logarithms.
    ///
    /// # Panics
    /// If paired samples differ in their numbers of trials.
    pub fn divided_by(&self, other: &Sample, is_paired: bool) -> LogMean {
        if !is_paired {
            return self.mean().divided_by(other.mean());
        }
        let own = &self.influences;
        let others = &other.influences;
        assert_eq!(own.len(), others.len(), "each trial has a partner");
        let differences = own.iter().zip(others).map(|(own, other)| own - other);
        LogMean::new(self.value / other.value, &differences.collect::<Vec<_>>())
    }
}

fn mean(values: impl ExactSizeIterator<Item = f64>) -> f64 {
    let count = values.len() as f64;
    values.sum::<f64>() / count
}

fn pooled_rate(trials: &[(f64, f64)]) -> Option<f64> {
    let is_valid = |value: f64| value >= 0.0 && value.is_finite();
    if !trials
        .iter()
        .all(|&(amount, seconds)| is_valid(amount) && is_valid(seconds))
    {
        return None;
    }
    let amount: f64 = trials.iter().map(|(amount, _)| amount).sum();
    let seconds: f64 = trials.iter().map(|(_, seconds)| seconds).sum();
    let rate = amount / seconds;
    if seconds <= 0.0 || !rate.is_finite() {
        return None;
    }
    Some(rate)
}

/// Returns all operations of `trials` divided by all their seconds. Each trial is its operations
/// and its seconds. A trial without operations counts; a rate of 0 has no interval.
///
/// Returns `None` if there are no seconds, or if a number is negative or not finite.
pub fn rate(trials: &[(f64, f64)]) -> Option<Estimate> {
    pooled_rate(trials)?;
    Some(match Sample::rate(trials) {
        Some(sample) => sample.estimate(),
        // The trials are valid, so their rate is 0.
        None => Estimate {
            value: 0.0,
            interval: None,
            trials: trials.len(),
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_is_all_operations_over_all_seconds() {
        let found = rate(&[(100.0, 1.0), (0.0, 1.0), (500.0, 2.0)]).unwrap();
        assert_eq!((found.value, found.trials), (150.0, 3));
        // The influences are −50, −150 and 200, over 200. t(2) = 4.302652729749464.
        let margin = 4.302_652_729_749_464 * (1.625_f64 / 6.0).sqrt();
        assert!((found.interval.unwrap().high / 150.0 - margin.exp()).abs() < 1e-9);
    }

    #[test]
    fn a_rate_without_operations_is_zero_and_has_no_ratio() {
        let nothing = [(0.0, 1.0); 3];
        let found = rate(&nothing).unwrap();
        assert_eq!((found.value, found.interval), (0.0, None));
        assert_eq!(Sample::rate(&nothing), None);
        for bad in [(-1.0, 1.0), (f64::NAN, 1.0), (1.0, f64::INFINITY)] {
            assert_eq!(rate(&[(5.0, 1.0), bad]), None);
        }
        assert_eq!((rate(&[]), rate(&[(1.0, 0.0)])), (None, None));
    }

    fn paired(pairs: &[(f64, f64)]) -> Option<LogMean> {
        let (numerators, denominators): (Vec<f64>, Vec<f64>) = pairs.iter().copied().unzip();
        let denominator = Sample::geometric_mean(&denominators)?;
        Some(Sample::geometric_mean(&numerators)?.divided_by(&denominator, true))
    }

    #[test]
    fn the_paired_test_matches_a_calculation_by_hand() {
        // The logarithms 1, 2 and 3 give t = 2√3. With two degrees of freedom, p = 1 − t / √(t² +
        // 2).
        let pairs = [(1.0, 5.0), (2.0, 0.1), (3.0, 70.0)];
        let pairs = pairs.map(|(log, denominator)| (f64::exp(log) * denominator, denominator));
        let found = paired(&pairs).unwrap();
        assert!((found.log.value - 2.0).abs() < 1e-12, "{found:?}");
        let expected = 1.0 - (12.0_f64 / 14.0).sqrt();
        assert!((found.p().unwrap() - expected).abs() < 1e-12, "{found:?}");
    }

    #[test]
    fn paired_ratios_without_variance_have_a_p_value_of_0_or_1() {
        let p = |pairs: &[(f64, f64)]| paired(pairs).unwrap().p();
        assert_eq!(p(&[(1.0, 1.0), (3.0, 3.0)]), Some(1.0));
        assert_eq!(p(&[(2.0, 1.0), (4.0, 2.0)]), Some(0.0));
        assert_eq!(p(&[(2.0, 1.0)]), None);
    }

    #[test]
    fn paired_trials_must_be_positive_and_finite() {
        assert!(paired(&[]).is_none());
        for bad in [(0.0, 1.0), (1.0, 0.0), (-1.0, -1.0), (1.0, f64::INFINITY)] {
            assert!(paired(&[(1.0, 2.0), bad]).is_none(), "{bad:?}");
        }
    }

    #[test]
    fn equal_rates_have_an_interval_without_width() {
        let found = rate(&[(0.1, 0.35); 7]).unwrap();
        let interval = found.interval.unwrap();
        assert_eq!((interval.low, interval.high), (found.value, found.value));
    }
}

//! One figure from all trials, and what each trial adds to its error.

use super::estimate::{Estimate, MIN_TRIALS, around, critical_value, typical};
use super::paired::Paired;
use super::student;

/// With fewer trials, too few would remain for a test if the highest and the lowest were set aside.
const FEWEST_TRIMMED: usize = 6;

/// A positive figure that several trials give together.
///
/// The error of its logarithm is about the mean of one number for each trial, the trial's
/// *influence*. So rates, percentiles and their ratios all get their intervals from Student's t on
/// influences. This is the delta method (Cochran, Sampling Techniques, 1977, §6.4).
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Sample {
    value: f64,
    /// They add up to 0.
    influences: Vec<f64>,
    /// The number of trials that the value has as they were measured.
    kept: usize,
}

impl Sample {
    /// Divides the sum of the trials' amounts by the sum of their seconds. Returns `None` unless all
    /// are finite and not negative, and both sums are positive.
    pub(crate) fn rate(trials: &[(f64, f64)]) -> Option<Sample> {
        let value = pooled(trials).filter(|rate| *rate > 0.0)?;
        let mean_amount = mean(trials.iter().map(|(amount, _)| *amount));
        let influence = |(amount, seconds): &(f64, f64)| {
            // Rounding errors must not give equal rates an interval.
            let is_equal = amount / seconds == trials[0].0 / trials[0].1;
            (is_equal, (amount - value * seconds) / mean_amount)
        };
        let (equal, mut influences): (Vec<bool>, Vec<f64>) = trials.iter().map(influence).unzip();
        if !equal.contains(&false) {
            influences.fill(0.0);
        }
        Some(Sample::new(value, influences))
    }

    /// Takes the geometric mean, for figures that cannot be added up. Returns `None` if there are no
    /// trials, or if one is not a positive finite number.
    pub(crate) fn geometric_mean(trials: &[f64]) -> Option<Sample> {
        let value = typical(trials)?.value;
        let influences = trials.iter().map(|trial| trial.ln() - value.ln());
        Some(Sample::new(value, influences.collect()))
    }

    /// Takes the figure of a typical trial: the geometric mean without the highest and the lowest fifth. So a few stalls
    /// neither move it nor widen its interval. Returns `None` if a trial that remains is not a positive finite number.
    ///
    /// Source: Yuen, "The two-sample trimmed t for unequal population variances", Biometrika 61, 1974.
    pub(crate) fn trimmed_mean(trials: &[f64]) -> Option<Sample> {
        let mut ascending = trials.to_vec();
        ascending.sort_by(f64::total_cmp);
        let aside = match trials.len() {
            ..FEWEST_TRIMMED => 0,
            count => count / 5,
        };
        let kept = &ascending[aside..trials.len() - aside];
        let value = typical(kept)?.value;
        let nearest_kept = |trial: &f64| trial.clamp(kept[0], kept[kept.len() - 1]);
        let winsorized: Vec<f64> = trials.iter().map(nearest_kept).collect();
        Some(Sample {
            value,
            kept: kept.len(),
            ..Sample::geometric_mean(&winsorized)?
        })
    }

    fn new(value: f64, influences: Vec<f64>) -> Sample {
        Sample {
            value,
            kept: influences.len(),
            influences,
        }
    }

    /// Takes a figure of trials that are too few for an interval.
    pub(crate) fn untested(value: f64, trials: usize) -> Sample {
        Sample::new(value, vec![0.0; trials])
    }

    pub(crate) fn value(&self) -> f64 {
        self.value
    }

    /// Returns the figure that the same trials would give if each were `factor` times as large.
    pub(crate) fn times(&self, factor: f64) -> Sample {
        Sample {
            value: self.value * factor,
            ..self.clone()
        }
    }

    pub(super) fn error(&self) -> Error {
        Error::of(&self.influences, self.kept)
    }

    /// Returns the figure with its interval.
    pub(crate) fn estimate(&self) -> Estimate {
        self.error().estimate(self.value, self.influences.len())
    }

    /// Divides by another figure, and tests whether the two differ. If `is_paired`, trials with the
    /// same index ran side by side, so that a slow moment of the machine cancels out. Otherwise the
    /// interval is Welch's.
    pub(crate) fn divided_by(&self, other: &Sample, is_paired: bool) -> Paired {
        let (own, others) = (&self.influences, &other.influences);
        let error = if is_paired {
            assert_eq!(own.len(), others.len(), "each trial has a partner");
            let differences = own.iter().zip(others).map(|(own, other)| own - other);
            Error::of(&differences.collect::<Vec<_>>(), self.kept)
        } else {
            self.error().plus(other.error())
        };
        let (value, trials) = (self.value / other.value, own.len().min(others.len()));
        let t = match value.ln() {
            // Equal trials would give 0 / 0.
            0.0 => 0.0,
            change => change / error.variance.sqrt(),
        };
        Paired {
            ratio: error.estimate(value, trials),
            p: (trials > 1).then(|| student::two_sided(t, error.df)),
        }
    }
}

/// The error of a mean.
#[derive(Clone, Copy, Debug)]
pub(super) struct Error {
    variance: f64,
    df: f64,
}

impl Error {
    /// Takes numbers that add up to 0, of which the mean has `kept`.
    #[allow(clippy::cast_precision_loss, reason = "trials are few")]
    pub(super) fn of(deviations: &[f64], kept: usize) -> Error {
        let df = (kept as f64 - 1.0).max(1.0);
        Error {
            variance: deviations.iter().map(|it| it * it).sum::<f64>() / kept as f64 / df,
            df,
        }
    }

    pub(super) fn at_least(self, variance: f64) -> Error {
        Error {
            variance: self.variance.max(variance),
            ..self
        }
    }

    /// Adds an independent error. The degrees of freedom are Satterthwaite's.
    fn plus(self, other: Error) -> Error {
        let variance = self.variance + other.variance;
        let term = |error: Error| (error.variance / variance).powi(2) / error.df;
        let df = if variance > 0.0 {
            1.0 / (term(self) + term(other))
        } else {
            self.df + other.df
        };
        Error { variance, df }
    }

    /// Half the width of the confidence interval.
    pub(super) fn margin(self) -> f64 {
        critical_value(self.df) * self.variance.sqrt()
    }

    fn estimate(self, value: f64, trials: usize) -> Estimate {
        Estimate {
            value,
            interval: (trials >= MIN_TRIALS).then(|| around(value, self.margin())),
            trials,
        }
    }
}

#[allow(clippy::cast_precision_loss, reason = "trials are few")]
fn mean(values: impl ExactSizeIterator<Item = f64>) -> f64 {
    let count = values.len() as f64;
    values.sum::<f64>() / count
}

fn pooled(trials: &[(f64, f64)]) -> Option<f64> {
    let is_amount = |value: f64| value >= 0.0 && value.is_finite();
    let is_sound = trials.iter().all(|it| is_amount(it.0) && is_amount(it.1));
    let amount: f64 = trials.iter().map(|(amount, _)| amount).sum();
    let seconds: f64 = trials.iter().map(|(_, seconds)| seconds).sum();
    Some(amount / seconds).filter(|rate| is_sound && seconds > 0.0 && rate.is_finite())
}

/// Returns all operations of `trials` divided by all their seconds. Each trial is its operations
/// and its seconds. A trial without operations counts; a rate of 0 has no interval.
///
/// Returns `None` if there are no seconds, or if a number is negative or not finite.
pub fn rate(trials: &[(f64, f64)]) -> Option<Estimate> {
    let nothing = || Estimate {
        value: 0.0,
        interval: None,
        trials: trials.len(),
    };
    pooled(trials)?;
    Some(Sample::rate(trials).map_or_else(nothing, |sample| sample.estimate()))
}

/// Returns the quotient of two [`rate`]s whose trials were measured independently.
///
/// Returns `None` if a rate is unknown or 0.
pub fn rate_ratio(numerator: &[(f64, f64)], denominator: &[(f64, f64)]) -> Option<Paired> {
    Some(Sample::rate(numerator)?.divided_by(&Sample::rate(denominator)?, false))
}

/// Like [`rate_ratio`], for trials of which those with the same index ran side by side.
///
/// Also returns `None` if the numbers of trials differ.
pub fn paired_rate_ratio(numerator: &[(f64, f64)], denominator: &[(f64, f64)]) -> Option<Paired> {
    let (of, to) = (Sample::rate(numerator)?, Sample::rate(denominator)?);
    (numerator.len() == denominator.len()).then(|| of.divided_by(&to, true))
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
    fn a_rate_of_nothing_is_zero_and_has_no_ratio() {
        let (nothing, some) = ([(0.0, 1.0); 3], [(5.0, 1.0); 3]);
        let found = rate(&nothing).unwrap();
        assert_eq!((found.value, found.interval), (0.0, None));
        assert_eq!(rate_ratio(&some, &nothing), None);
        for bad in [(-1.0, 1.0), (f64::NAN, 1.0), (1.0, f64::INFINITY)] {
            assert_eq!(rate(&[(5.0, 1.0), bad]), None);
        }
        assert_eq!((rate(&[]), rate(&[(1.0, 0.0)])), (None, None));
        assert_eq!(paired_rate_ratio(&some, &some[..2]), None);
    }

    #[test]
    fn equal_rates_have_an_interval_without_width() {
        let found = rate(&[(0.1, 0.35); 7]).unwrap();
        let interval = found.interval.unwrap();
        assert_eq!((interval.low, interval.high), (found.value, found.value));
    }

    #[test]
    fn geometric_means_compare_as_in_the_tests_on_logarithms() {
        let (a, b) = ([2.0, 2.4, 2.3, 3.1], [1.0, 1.3, 1.2, 1.25]);
        let [of, to] = [a, b].map(|trials| Sample::geometric_mean(&trials).unwrap());
        let pairs: Vec<_> = a.into_iter().zip(b).collect();
        let expected = [
            crate::stats::paired(&pairs).unwrap().p.unwrap(),
            crate::stats::welch(&a, &b).unwrap().p,
        ];
        for (is_paired, p) in [true, false].into_iter().zip(expected) {
            assert!((of.divided_by(&to, is_paired).p.unwrap() / p - 1.0).abs() < 1e-9);
        }
    }

    #[test]
    fn a_trimmed_mean_matches_a_calculation_by_hand() {
        let trials = [3.0, f64::INFINITY, 1.0, 2.0, -9.0, 4.0].map(f64::exp);
        let found = Sample::trimmed_mean(&trials).unwrap().estimate();
        // 1, 1, 2, 3, 4 and 4 have squared deviations of 9.5, and four trials remain. t(3) = 3.182446305284263.
        let margin = 3.182_446_305_284_263 * (9.5_f64 / 12.0).sqrt();
        assert!((found.value.ln() - 2.5).abs() < 1e-9, "{found:?}");
        assert!((found.interval.unwrap().high.ln() - 2.5 - margin).abs() < 1e-9);
        assert_eq!(Sample::trimmed_mean(&trials[..5]), None);
    }
}

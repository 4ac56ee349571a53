//! Estimates over trials, with their confidence intervals.

use serde::Serialize;

use super::sample::Sample;
use crate::number::signed_percent;

/// The fraction of repeated experiments in which the interval covers the true value.
pub const CONFIDENCE: f64 = 0.95;

/// The fewest trials that get an interval. With two, the t quantile is 12.7: the interval would
/// be too wide to say anything.
pub const MIN_TRIALS: usize = 3;

/// If an interval of ratios reaches from below 1 to above this, its upper end is too uncertain to
/// print, and is shown as "over" this value.
const MAX_SHOWN_RATIO: f64 = 101.0;

/// An interval of ratios is wide if it allows a larger change than this fraction, in either
/// direction.
const WIDE_THRESHOLD: f64 = 0.1;

/// A range of values; both ends belong to it.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Interval {
    /// The lower end.
    pub low: f64,
    /// The upper end.
    pub high: f64,
}

impl Interval {
    /// Whether an interval of ratios allows a change of more than [`WIDE_THRESHOLD`]. A report must
    /// then not claim that there is no difference.
    pub(crate) fn is_wide(self) -> bool {
        self.low < 1.0 - WIDE_THRESHOLD || self.high > 1.0 + WIDE_THRESHOLD
    }

    /// Whether an interval of ratios allows no larger change than the fraction `noise`, whichever
    /// side is the numerator.
    pub(crate) fn is_within(self, noise: f64) -> bool {
        self.high <= 1.0 + noise && self.low >= 1.0 / (1.0 + noise)
    }

    /// Writes an interval of ratios as changes: `−9 to +10 %`.
    pub(crate) fn as_changes(self) -> String {
        let [low, high] = [self.low, self.high].map(signed_percent);
        if self.low < 1.0 && self.high > MAX_SHOWN_RATIO {
            return format!("{low} to over {} %", signed_percent(MAX_SHOWN_RATIO));
        }
        format!("{low} to {high} %")
    }
}

/// A value estimated from trials.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Estimate {
    /// The estimated value, in the unit of the trials.
    pub value: f64,
    /// The [`CONFIDENCE`] interval around `value`; `None` with fewer than [`MIN_TRIALS`] trials.
    pub interval: Option<Interval>,
    /// The number of trials; for a ratio, that of the smaller sample.
    pub trials: usize,
}

impl Estimate {
    /// Converts the value and its interval with a monotonic function.
    pub(crate) fn converted(self, convert: impl Fn(f64) -> f64) -> Estimate {
        let interval = self.interval.map(|interval| {
            let mut ends = [interval.low, interval.high].map(&convert);
            ends.sort_by(f64::total_cmp);
            let [low, high] = ends;
            Interval { low, high }
        });
        Estimate {
            value: convert(self.value),
            interval,
            ..self
        }
    }
}

/// Returns the geometric mean of `trials`, with Student's confidence interval for the mean of their
/// logarithms. The interval is exact if trials are log-normal, and has no width if they are all
/// equal.
///
/// Returns `None` if there are no trials, or if one is not a positive finite number.
///
/// Sources: Fleming & Wallace, "How not to lie with statistics", CACM 29(3), 1986, for the
/// geometric mean; Jain, The Art of Computer Systems Performance Analysis, 1991, §13.2, for the
/// interval.
pub fn typical(trials: &[f64]) -> Option<Estimate> {
    Some(Sample::geometric_mean(trials)?.estimate())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ratio(numerator: &[f64], denominator: &[f64]) -> Option<Estimate> {
        let numerator = Sample::geometric_mean(numerator)?;
        let denominator = Sample::geometric_mean(denominator)?;
        Some(numerator.divided_by(&denominator, false).estimate(1.0))
    }

    #[test]
    fn a_huge_upper_bound_is_capped_only_if_the_interval_includes_1() {
        let text = |low, high| Interval { low, high }.as_changes();
        assert_eq!(text(0.001, 4_401.0), "−99.9 to over +10,000 %");
        assert_eq!(text(200.0, 300.0), "+19,900 to +29,900 %");
    }

    #[test]
    fn geometric_mean_and_its_interval_match_a_calculation_by_hand() {
        let found = typical(&[10.0, 1000.0]).unwrap();
        assert!((found.value - 100.0).abs() < 1e-12, "{found:?}");
        assert_eq!((found.interval, found.trials), (None, 2));
        // ln: 0, 1, 2; mean 1, deviation 1, error 1/√3, t(2) = 4.302652729749464.
        let e = std::f64::consts::E;
        let found = typical(&[1.0, e, e * e]).unwrap();
        let half = 4.302_652_729_749_464 / 3_f64.sqrt();
        let interval = found.interval.unwrap();
        assert!((found.value / e - 1.0).abs() < 1e-14);
        assert!((interval.low.ln() - (1.0 - half)).abs() < 1e-13);
        assert!((interval.high.ln() - (1.0 + half)).abs() < 1e-13);
    }

    #[test]
    fn equal_trials_have_an_interval_without_width() {
        for value in [0.1, 812.0, 3.3e9] {
            let found = typical(&[value; 3]).unwrap();
            assert_eq!(found.value, value);
            let interval = found.interval.unwrap();
            assert_eq!((interval.low, interval.high), (value, value));
            let found = ratio(&[value * 2.0; 3], &[value; 4]).unwrap();
            let interval = found.interval.unwrap();
            assert_eq!((found.value, interval.low, interval.high), (2.0, 2.0, 2.0));
            assert_eq!(found.trials, 3);
        }
    }

    #[test]
    fn non_positive_or_non_finite_trials_have_no_estimate() {
        for bad in [0.0, -1.0, f64::NAN, f64::INFINITY] {
            assert_eq!(typical(&[1.0, bad, 2.0]), None);
            assert_eq!(ratio(&[1.0, bad], &[1.0]), None);
            assert_eq!(ratio(&[1.0], &[bad]), None);
        }
        assert_eq!(typical(&[]), None);
        assert_eq!(ratio(&[], &[1.0]), None);
        assert_eq!(ratio(&[1.0], &[]), None);
    }

    #[test]
    fn a_ratio_needs_three_trials_on_each_side_for_an_interval() {
        let three = [1.0, 1.1, 1.2];
        assert_eq!(ratio(&three, &three[..2]).unwrap().interval, None);
        assert_eq!(ratio(&three[..2], &three).unwrap().interval, None);
        assert_eq!(ratio(&three[..1], &three[..1]).unwrap().value, 1.0);
        let forward = ratio(&[2.0, 2.1, 2.3], &three).unwrap();
        let back = ratio(&three, &[2.0, 2.1, 2.3]).unwrap();
        let forward_ci = forward.interval.unwrap();
        let back_ci = back.interval.unwrap();
        assert!((forward.value * back.value - 1.0).abs() < 1e-14);
        assert!((forward_ci.low * back_ci.high - 1.0).abs() < 1e-14);
        assert!(forward_ci.low < forward.value && forward.value < forward_ci.high);
    }

    #[test]
    fn extreme_trials_have_a_finite_estimate() {
        let found = typical(&[f64::MIN_POSITIVE, 1.0, f64::MAX]).unwrap();
        let interval = found.interval.unwrap();
        assert!(found.value.is_finite() && interval.low >= 0.0 && interval.high > found.value);
    }
}

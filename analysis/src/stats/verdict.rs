//! Verdicts on differences between configurations.

use std::fmt;

use super::Estimate;

/// The significance level: an adjusted p-value below it shows a difference.
pub const ALPHA: f64 = 0.05;

/// Differences of at most 2 % do not matter, even if trials vary so little that a test sees them.
///
/// Changes that have nothing to do with the program's logic move its speed by as much: the link
/// order, or the size of the environment (Mytkowicz et al., "Producing wrong data without doing
/// anything obviously wrong!", ASPLOS 2009).
pub const NOISE: f64 = 0.02;

/// Whether higher or lower values are better.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Better {
    /// Higher values are better, as for throughput.
    Higher,
    /// Lower values are better, as for latency.
    Lower,
}

/// The verdict on a difference.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Verdict {
    /// There is a significant difference for the better.
    Faster,
    /// There is a significant difference for the worse.
    Slower,
    /// Trials of equal configurations may differ by as much. A difference may exist; the interval
    /// bounds it.
    NoDifferenceSeen,
    /// The whole interval lies within the noise threshold: if there is a difference, it does not
    /// matter.
    WithinNoise,
    /// A side has fewer than [`super::MIN_TRIALS`] trials.
    TooFewTrials,
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Verdict::Faster => "faster",
            Verdict::Slower => "slower",
            Verdict::NoDifferenceSeen => "not significant",
            Verdict::WithinNoise => "within noise",
            Verdict::TooFewTrials => "too few trials",
        })
    }
}

/// Returns the verdict on `ratio`, the new value divided by the old one. `adjusted_p` is its
/// p-value after the correction for the whole table, or `None` if there was no test.
///
/// `noise` is the largest fraction by which a value may change without mattering. Ratios from 1 /
/// (1 + noise) to 1 + noise are noise, so that swapping both sides changes nothing. The whole
/// interval must lie in that range: a significant difference that may exceed it is reported.
pub fn judge(ratio: &Estimate, adjusted_p: Option<f64>, better: Better, noise: f64) -> Verdict {
    let (Some(interval), Some(p)) = (ratio.interval, adjusted_p) else {
        return Verdict::TooFewTrials;
    };
    if interval.is_within(noise) {
        return Verdict::WithinNoise;
    }
    if p >= ALPHA || p.is_nan() {
        return Verdict::NoDifferenceSeen;
    }
    if (ratio.value > 1.0) == (better == Better::Higher) {
        Verdict::Faster
    } else {
        Verdict::Slower
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stats::Interval;

    fn estimate(low: f64, value: f64, high: f64) -> Estimate {
        Estimate {
            value,
            interval: Some(Interval { low, high }),
            trials: 5,
        }
    }

    #[test]
    fn more_is_faster_for_throughput_and_slower_for_latency() {
        let more = estimate(1.03, 1.05, 1.07);
        let less = estimate(0.93, 0.95, 0.97);
        let verdict = |ratio, better| judge(ratio, Some(0.01), better, NOISE);
        assert_eq!(verdict(&more, Better::Higher), Verdict::Faster);
        assert_eq!(verdict(&less, Better::Higher), Verdict::Slower);
        assert_eq!(verdict(&more, Better::Lower), Verdict::Slower);
        assert_eq!(verdict(&less, Better::Lower), Verdict::Faster);
    }

    #[test]
    fn differences_are_significant_below_alpha_only() {
        let more = estimate(1.03, 1.05, 1.07);
        let verdict = |p| judge(&more, Some(p), Better::Higher, NOISE);
        assert_eq!(verdict(0.0499), Verdict::Faster);
        assert_eq!(verdict(0.05), Verdict::NoDifferenceSeen);
        assert_eq!(verdict(f64::NAN), Verdict::NoDifferenceSeen);
    }

    #[test]
    fn the_whole_interval_must_lie_within_noise() {
        let verdict = |ratio, noise| judge(&ratio, Some(0.001), Better::Higher, noise);
        assert_eq!(
            verdict(estimate(1.005, 1.01, 1.015), 0.02),
            Verdict::WithinNoise
        );
        assert_eq!(verdict(estimate(1.005, 1.01, 1.015), 0.01), Verdict::Faster);
        assert_eq!(
            verdict(estimate(1.005, 1.015, 1.025), 0.02),
            Verdict::Faster
        );
        // 1 / 1.02 is 0.98039: the threshold is symmetric.
        assert_eq!(
            verdict(estimate(0.981, 0.99, 0.995), 0.02),
            Verdict::WithinNoise
        );
        assert_eq!(verdict(estimate(0.980, 0.99, 0.995), 0.02), Verdict::Slower);
        assert_eq!(verdict(estimate(1.0, 1.0, 1.0), 0.0), Verdict::WithinNoise);
        let not_significant = judge(&estimate(0.99, 1.0, 1.01), Some(1.0), Better::Lower, 0.02);
        assert_eq!(not_significant, Verdict::WithinNoise);
    }

    #[test]
    fn without_interval_or_test_the_verdict_is_too_few_trials() {
        let without = Estimate {
            value: 2.0,
            interval: None,
            trials: 2,
        };
        let few = judge(&without, Some(0.001), Better::Higher, NOISE);
        assert_eq!(few, Verdict::TooFewTrials);
        let untested = judge(&estimate(2.0, 2.1, 2.2), None, Better::Higher, NOISE);
        assert_eq!(untested, Verdict::TooFewTrials);
    }
}

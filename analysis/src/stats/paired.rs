//! Compares trials that were measured in pairs.

use super::estimate::Estimate;
use super::sample::Sample;

/// A ratio, and the test of whether it differs from 1.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Paired {
    /// The ratio, with Student's interval.
    pub ratio: Estimate,
    /// The two-sided p-value; `None` for a single pair. If the ratios do not vary, it is 1 if they
    /// are 1, and otherwise 0.
    pub p: Option<f64>,
}

/// Tests the logarithms of the ratios of `pairs`, each a numerator and a denominator. A slowdown
/// of the machine that hits both trials of a pair cancels out, whereas it widens the interval of
/// [`super::ratio`].
///
/// Returns `None` if there are no pairs, or if a trial is not a positive finite number.
///
/// Source: Jain, The Art of Computer Systems Performance Analysis, 1991, §13.4.1, applied to
/// logarithms.
pub fn paired(pairs: &[(f64, f64)]) -> Option<Paired> {
    let ratio = |(numerator, denominator): &(f64, f64)| {
        (*denominator > 0.0).then(|| numerator / denominator)
    };
    let ratios: Vec<f64> = pairs.iter().map(ratio).collect::<Option<_>>()?;
    Some(Sample::geometric_mean(&ratios)?.mean().t_test())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_test_matches_a_calculation_by_hand() {
        // The logarithms 1, 2 and 3 give t = 2√3. With two degrees of freedom, p = 1 − t / √(t² +
        // 2).
        let pairs = [(1.0, 5.0), (2.0, 0.1), (3.0, 70.0)];
        let found =
            paired(&pairs.map(|(log, denominator)| (f64::exp(log) * denominator, denominator)))
                .unwrap();
        assert!((found.ratio.value.ln() - 2.0).abs() < 1e-12, "{found:?}");
        let expected = 1.0 - (12.0_f64 / 14.0).sqrt();
        assert!((found.p.unwrap() - expected).abs() < 1e-12, "{found:?}");
    }

    #[test]
    fn ratios_without_variance_have_a_p_value_of_0_or_1() {
        let p = |pairs: &[(f64, f64)]| paired(pairs).unwrap().p;
        assert_eq!(p(&[(1.0, 1.0), (3.0, 3.0)]), Some(1.0));
        assert_eq!(p(&[(2.0, 1.0), (6.0, 3.0)]), Some(0.0));
        assert_eq!(p(&[(2.0, 1.0)]), None);
    }

    #[test]
    fn trials_must_be_positive_and_finite() {
        assert_eq!(paired(&[]), None);
        for bad in [(0.0, 1.0), (1.0, 0.0), (-1.0, -1.0), (1.0, f64::INFINITY)] {
            assert_eq!(paired(&[(1.0, 2.0), bad]), None, "{bad:?}");
        }
    }
}

//! Tests for differences between configurations.

use super::sample::Sample;

/// The result of Welch's test.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Welch {
    /// The difference of the means in standard errors; positive if the first sample is greater,
    /// infinite if neither sample varies and they differ.
    pub t: f64,
    /// Degrees of freedom by Satterthwaite; n₁ + n₂ − 2 if neither sample varies.
    pub df: f64,
    /// The two-sided p-value: the probability that trials of equal configurations are at least this
    /// far apart.
    pub p: f64,
}

/// Tests the logarithms of the trials `a` and `b` for a difference. The variances may differ.
///
/// If neither sample varies, p is 1 for equal samples and 0 for different ones. Returns `None` if a
/// sample has fewer than two trials, or one that is not a positive finite number.
///
/// Source: Welch, "The generalization of 'Student's' problem when several different population
/// variances are involved", Biometrika 34, 1947.
pub fn welch(a: &[f64], b: &[f64]) -> Option<Welch> {
    let mean_a = Sample::geometric_mean(a)?.mean();
    let mean_b = Sample::geometric_mean(b)?.mean();
    let ratio = mean_a.divided_by(mean_b);
    Some(Welch {
        t: ratio.t(),
        df: ratio.df(),
        p: ratio.p()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn welch_matches_a_calculation_by_hand() {
        // Logarithms 1, 2, 3 and 2, 4, 6, 8 have the variances 1 and 20/3. The squared error is 1/3
        // + 5/3 = 2, t = −3/√2, and df = 4 / (1/18 + 25/27) = 216/53.
        let a = [1.0, 2.0, 3.0].map(f64::exp);
        let b = [2.0, 4.0, 6.0, 8.0].map(f64::exp);
        let found = welch(&a, &b).unwrap();
        assert!((found.t + 3.0 / 2_f64.sqrt()).abs() < 1e-14, "{found:?}");
        assert!((found.df - 216.0 / 53.0).abs() < 1e-13, "{found:?}");
        let back = welch(&b, &a).unwrap();
        assert!((back.t + found.t).abs() < 1e-14 && (back.p / found.p - 1.0).abs() < 1e-12);
    }

    #[test]
    fn samples_without_variance_have_a_p_value_of_0_or_1() {
        let equal = welch(&[0.1; 3], &[0.1; 5]).unwrap();
        assert_eq!((equal.t, equal.df, equal.p), (0.0, 6.0, 1.0));
        let more = welch(&[0.2; 3], &[0.1; 5]).unwrap();
        assert_eq!((more.t, more.df, more.p), (f64::INFINITY, 6.0, 0.0));
        let less = welch(&[0.1; 3], &[0.2; 5]).unwrap();
        assert_eq!((less.t, less.p), (f64::NEG_INFINITY, 0.0));
        // If only one sample varies, its degrees of freedom count.
        let one_varies = welch(&[1.0, 2.0, 3.0], &[5.0; 9]).unwrap();
        assert_eq!(one_varies.df, 2.0);
        assert!(one_varies.p > 0.0 && one_varies.p < 1.0);
    }

    #[test]
    fn a_single_trial_cannot_be_tested() {
        assert_eq!(welch(&[1.0], &[1.0, 2.0]), None);
        assert_eq!(welch(&[1.0, 2.0], &[]), None);
        assert_eq!(welch(&[1.0, 2.0], &[1.0, 0.0]), None);
    }
}

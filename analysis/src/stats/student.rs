//! Student's t distribution, for any real number of degrees of freedom above 0.
//!
//! Its tails are regularised incomplete beta functions (Abramowitz & Stegun 1964, 26.7.1): P(|T| >
//! t) = I_x(ν/2, ½) with x = ν / (ν + t²). I_x is computed as a continued fraction (NIST Digital
//! Library of Mathematical Functions, 8.17.22; DiDonato & Morris, ACM TOMS 18(3), 1992, on its
//! convergence) with Lentz's method as modified by Thompson & Barnett (J. Comput. Phys. 64, 1986).
//!
//! Each tail is computed directly, not as 1 minus the rest, so that a p-value of 1e-300 is as exact
//! as one of 0.5. Up to 10⁶ degrees of freedom, relative errors stay below 1e-11; the number of
//! terms then grows with the square root of the degrees of freedom.
//!
//! The crate `statrs` 0.19 is not a replacement: its p-values have one or two digits less, and its
//! quantiles are wrong, panic or never return for small probabilities and for a million degrees of
//! freedom.

use std::f64::consts::PI;

/// More terms than any fraction needs below 10¹⁰ degrees of freedom.
const MAX_TERMS: u32 = 1_000_000;

/// Returns the two-sided p-value of the statistic `t` with `df` degrees of freedom: the probability
/// of a value farther from 0 than `t`. Returns NaN if `t` is NaN or `df` is not above 0.
pub fn two_sided(t: f64, df: f64) -> f64 {
    Tails::new(t.abs(), df).outer
}

/// Returns the `t` below which a value lies with probability `p`; infinite for 0 and 1, NaN if `p`
/// is not a probability or `df` is not above 0.
///
/// Uses Newton's method on logarithms, where the tails are almost straight lines, and bisection if
/// a step leaves the bracket.
pub fn quantile(p: f64, df: f64) -> f64 {
    if !(0.0..=1.0).contains(&p) || !is_valid(df) {
        return f64::NAN;
    }
    // 1 − p is exact if p is above one half.
    if p < 0.5 {
        -critical_value(2.0 * p, 1.0 - 2.0 * p, df)
    } else {
        critical_value(2.0 * (1.0 - p), 2.0 * p - 1.0, df)
    }
}

/// Returns the `t` ≥ 0 for which a value is farther from 0 with probability `outer`, and nearer
/// with probability `inner` = 1 − `outer`.
fn critical_value(outer: f64, inner: f64, df: f64) -> f64 {
    if outer <= 0.0 {
        return f64::INFINITY;
    }
    if inner <= 0.0 {
        return 0.0;
    }
    // Use the smaller of the two probabilities, because floating point represents it more exactly.
    let by_outer = outer < inner;
    // Positive if `t` = exp(u) is too large.
    let excess = |tails: &Tails| {
        if by_outer {
            outer.ln() - tails.outer.ln()
        } else {
            tails.inner.ln() - inner.ln()
        }
    };
    // exp(±709) is about the range of f64; roots beyond it are not found.
    let mut low = -709.0_f64;
    let mut high = 709.0_f64;
    let mut u = 0.0_f64;
    for _ in 0..200 {
        let t = u.exp();
        let tails = Tails::new(t, df);
        let log_error = excess(&tails);
        if log_error > 0.0 {
            high = high.min(u)
        } else {
            low = low.max(u)
        }
        let probability = if by_outer { tails.outer } else { tails.inner };
        let next = u - log_error * probability / (2.0 * t * density(t, df));
        let next = if next > low && next < high {
            next
        } else {
            f64::midpoint(low, high)
        };
        // u is a logarithm, so its error is the relative error of t.
        if (next - u).abs() < 1e-15 * u.abs().max(1.0) {
            return next.exp();
        }
        u = next;
    }
    u.exp()
}

/// The probability density at `t`.
fn density(t: f64, df: f64) -> f64 {
    let a = df / 2.0;
    let r = t / df.sqrt();
    gamma_ratio(a) / (df * PI).sqrt() * ((a + 0.5) * ln_x(r)).exp()
}

fn is_valid(df: f64) -> bool {
    df > 0.0 && df.is_finite()
}

/// ln x = −ln(1 + r²), with r = t / √ν.
fn ln_x(r: f64) -> f64 {
    if r < 1e150 {
        -(r * r).ln_1p()
    } else {
        -2.0 * r.ln()
    }
}

/// The probabilities on both sides of |T| = t.
struct Tails {
    /// P(|T| > t).
    outer: f64,
    /// P(|T| ≤ t).
    inner: f64,
}

impl Tails {
    fn new(t: f64, df: f64) -> Tails {
        if t.is_nan() || !is_valid(df) {
            return Tails {
                outer: f64::NAN,
                inner: f64::NAN,
            };
        }
        let a = df / 2.0;
        let r = t / df.sqrt();
        let square = r * r;
        // x and 1 − x, both without subtraction.
        let x = 1.0 / (1.0 + square);
        let complement = 1.0 / (1.0 + 1.0 / square);
        // x^a √(1 − x) / B(a, ½)
        let prefactor = (a * ln_x(r)).exp() * complement.sqrt() * gamma_ratio(a) / PI.sqrt();
        // The fraction converges fast on this side of the beta distribution's mean.
        if x < (a + 1.0) / (a + 2.5) {
            let outer = prefactor / a * continued_fraction(x, a, 0.5);
            Tails {
                outer,
                inner: 1.0 - outer,
            }
        } else {
            let inner = prefactor / 0.5 * continued_fraction(complement, 0.5, a);
            Tails {
                outer: 1.0 - inner,
                inner,
            }
        }
    }
}

/// The continued fraction of I_x(a, b), without the factor before it (DLMF 8.17.22).
fn continued_fraction(x: f64, a: f64, b: f64) -> f64 {
    /// Replaces a denominator of 0.
    const TINY: f64 = 1e-300;
    let nonzero = |value: f64| if value.abs() < TINY { TINY } else { value };
    // `value` is the denominator of 1 / (1 + d₁ / (1 + d₂ / …)), up to the current term.
    let mut value = 1.0;
    let mut c = 1.0;
    let mut d = 0.0;
    for n in 1..=MAX_TERMS {
        let m = f64::from(n / 2);
        let coefficient = match n % 2 {
            0 => m * (b - m) * x / ((a + 2.0 * m - 1.0) * (a + 2.0 * m)),
            _ => -(a + m) * (a + b + m) * x / ((a + 2.0 * m) * (a + 2.0 * m + 1.0)),
        };
        d = 1.0 / nonzero(1.0 + coefficient * d);
        c = nonzero(1.0 + coefficient / c);
        let factor = c * d;
        value *= factor;
        if (factor - 1.0).abs() < 1e-16 {
            break;
        }
    }
    1.0 / value
}

/// Γ(a + ½) / Γ(a), which is √π / B(a, ½). The series is the difference between those of ln Γ(a +
/// ½) and ln Γ(a) (DLMF 5.11.8), so that their common part does not cancel. Small arguments are
/// first increased with Γ(a + 1) = a Γ(a).
fn gamma_ratio(mut a: f64) -> f64 {
    /// From here on, the first omitted term is below 1e-16.
    const LARGE: f64 = 16.0;
    let mut shift = 1.0;
    while a < LARGE {
        shift *= a / (a + 0.5);
        a += 1.0;
    }
    let inverse = 1.0 / a;
    let square = inverse * inverse;
    let series = inverse
        * (-1.0 / 8.0
            + square
                * (1.0 / 192.0
                    + square
                        * (-1.0 / 640.0 + square * (17.0 / 14_336.0 - square * 31.0 / 18_432.0))));
    shift * a.sqrt() * series.exp()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the probability of a value above `t`; NaN if `t` is NaN or `df` is not above 0.
    fn survival(t: f64, df: f64) -> f64 {
        let tails = Tails::new(t.abs(), df);
        if t < 0.0 {
            0.5 + tails.inner / 2.0
        } else {
            tails.outer / 2.0
        }
    }

    /// Returns the probability of a value of at most `t`; NaN if `t` is NaN or `df` is not above 0.
    fn cdf(t: f64, df: f64) -> f64 {
        survival(-t, df)
    }

    fn assert_close(found: f64, expected: f64, relative: f64) {
        let error = (found / expected - 1.0).abs();
        assert!(
            error < relative,
            "{found:e} is not {expected:e}: off by {error:e}"
        );
    }

    /// Closed forms exist for one degree of freedom (the Cauchy distribution), two and four
    /// (Abramowitz & Stegun 26.7.3, 26.7.4).
    #[test]
    fn tails_match_closed_forms() {
        for exponent in -60..=300 {
            let t = 10_f64.powf(f64::from(exponent) / 10.0);
            assert_close(two_sided(t, 1.0), 2.0 / PI * (1.0 / t).atan(), 1e-13);
            // 1 − t / √(2 + t²), without cancellation.
            let root = (2.0 + t * t).sqrt();
            assert_close(two_sided(t, 2.0), 2.0 / (root * (root + t)), 1e-13);
        }
        for t in [0.1_f64, 0.5, 1.0, 2.0, 5.0] {
            let sin = t / (4.0 + t * t).sqrt();
            let inner = sin * (1.0 + (1.0 - sin * sin) / 2.0);
            assert_close(two_sided(t, 4.0), 1.0 - inner, 1e-12);
        }
    }

    #[test]
    fn many_degrees_of_freedom_are_almost_normal() {
        // P(|Z| > 1.959963984540054) = 0.05 for the normal distribution, and the first correction,
        // of order 1/ν.
        let z: f64 = 1.959_963_984_540_054;
        let phi = (-z * z / 2.0).exp() / (2.0 * PI).sqrt();
        let correction = phi * (z.powi(3) + z) / 2.0 / 1e6;
        assert_close(two_sided(z, 1e6), 0.05 + correction, 1e-10);
    }

    #[test]
    fn quantiles_match_printed_tables() {
        // The values that any table of the distribution prints for 95 %, two-sided.
        for (df, t) in [
            (1.0, 12.706),
            (2.0, 4.303),
            (3.0, 3.182),
            (4.0, 2.776),
            (9.0, 2.262),
            (29.0, 2.045),
            (120.0, 1.980),
        ] {
            let found = quantile(0.975, df);
            assert!((found - t).abs() < 0.0005, "{df}: {found} and {t}");
        }
        assert_close(quantile(0.75, 1.0), 1.0, 1e-14);
    }

    #[test]
    fn quantile_inverts_cdf() {
        for df in [0.05, 0.5, 1.0, 1.7, 2.0, 4.4, 8.0, 29.3, 1000.0, 1e6] {
            for p in [1e-300, 1e-100, 1e-12, 0.001, 0.025, 0.3, 0.49] {
                let t = quantile(p, df);
                if t.is_finite() && t.abs() < 1e300 {
                    assert_close(cdf(t, df), p, 1e-11);
                    assert_close(survival(-t, df), p, 1e-11);
                }
            }
            for p in [0.5, 0.6, 0.975, 0.999_999] {
                assert_close(cdf(quantile(p, df), df), p, 1e-12);
            }
            assert_eq!(quantile(0.5, df), 0.0);
            // Both probabilities are exact, and so is 1 minus either.
            assert_eq!(quantile(0.25, df), -quantile(0.75, df), "{df}");
        }
    }

    #[test]
    fn extreme_arguments_are_defined() {
        assert_eq!(two_sided(0.0, 3.0), 1.0);
        assert_eq!(two_sided(f64::INFINITY, 3.0), 0.0);
        assert_eq!(two_sided(f64::NEG_INFINITY, 3.0), 0.0);
        assert_eq!(survival(f64::NEG_INFINITY, 3.0), 1.0);
        assert_eq!(quantile(0.0, 3.0), f64::NEG_INFINITY);
        assert_eq!(quantile(1.0, 3.0), f64::INFINITY);
        for nan in [
            two_sided(f64::NAN, 3.0),
            two_sided(1.0, 0.0),
            two_sided(1.0, f64::NAN),
            quantile(1.5, 3.0),
            quantile(0.5, -1.0),
        ] {
            assert!(nan.is_nan());
        }
    }
}

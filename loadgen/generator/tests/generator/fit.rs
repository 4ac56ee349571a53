//! Goodness of fit: tests whether random samples follow a distribution.
//!
//! Pearson's chi-square test is for counts, the Kolmogorov–Smirnov test for continuous samples.

use statrs::distribution::{ChiSquared, ContinuousCDF as _};

/// The smallest expected count of a cell for which the chi-square test is reliable (Cochran, "Some
/// methods for strengthening the common χ² tests", Biometrics 10, 1954).
pub(crate) const MIN_EXPECTED: f64 = 5.0;

/// The result of Pearson's chi-square test.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct ChiSquare {
    /// The sum of (observed − expected)² / expected.
    pub(crate) statistic: f64,
    /// The degrees of freedom: the number of cells after pooling, minus one.
    pub(crate) degrees: usize,
}

impl ChiSquare {
    /// Returns the probability of a statistic at least as large as this if the counts follow the
    /// distribution.
    pub(crate) fn p_value(&self) -> f64 {
        chi_square_p_value(self.statistic, self.degrees)
    }
}

/// The counts of one or several pooled items.
#[derive(Default)]
struct Cell {
    observed: f64,
    expected: f64,
}

/// Compares counts with the weights of their distribution, which need not sum to 1.
///
/// Neighbouring cells are pooled until each has an expected count of `min_expected`, which is
/// raised to [`MIN_EXPECTED`]. Small cells reveal a single wrong item. Large cells reveal a
/// distribution that is slightly wrong everywhere.
///
/// A count above 0 for a weight of 0 makes the statistic infinite.
///
/// # Panics
/// When the numbers of weights and counts differ.
pub(crate) fn chi_square(observed: &[u64], weights: &[f64], min_expected: f64) -> ChiSquare {
    assert_eq!(observed.len(), weights.len(), "one weight for each count");
    let total: f64 = weights.iter().sum();
    let draws = observed.iter().sum::<u64>() as f64;
    let min_expected = min_expected.max(MIN_EXPECTED);
    let mut cells: Vec<Cell> = Vec::new();
    let mut current = Cell::default();
    let mut has_impossible_count = false;
    for (count, weight) in observed.iter().zip(weights) {
        has_impossible_count |= *weight == 0.0 && *count > 0;
        current.observed += *count as f64;
        current.expected += weight / total * draws;
        if current.expected >= min_expected {
            cells.push(std::mem::take(&mut current));
        }
    }
    // The rest is too small for a cell of its own.
    match cells.last_mut() {
        Some(last) => {
            last.observed += current.observed;
            last.expected += current.expected;
        }
        None => cells.push(current),
    }
    let deviation = |cell: &Cell| (cell.observed - cell.expected).powi(2) / cell.expected;
    ChiSquare {
        statistic: if has_impossible_count {
            f64::INFINITY
        } else {
            cells.iter().map(deviation).sum()
        },
        degrees: cells.len() - 1,
    }
}

/// Returns the probability that a chi-square variable with `degrees` degrees of freedom is
/// `statistic` or more. Without degrees of freedom there is nothing to test, and the result is 1,
/// unless `statistic` is infinite.
pub(crate) fn chi_square_p_value(statistic: f64, degrees: usize) -> f64 {
    if statistic == f64::INFINITY {
        return 0.0;
    }
    // `statrs` accepts only a positive number of degrees.
    ChiSquared::new(degrees as f64).map_or(1.0, |distribution| distribution.sf(statistic))
}

/// Returns the Kolmogorov–Smirnov distance: the largest difference between the cumulative
/// distribution of `samples` and the continuous function `cdf`. Sorts the samples.
pub(crate) fn ks_distance(samples: &mut [f64], cdf: impl Fn(f64) -> f64) -> f64 {
    samples.sort_unstable_by(f64::total_cmp);
    let n = samples.len() as f64;
    let distance_at = |(nth, sample): (usize, &f64)| {
        let expected = cdf(*sample);
        let before = nth as f64 / n;
        let after = (nth + 1) as f64 / n;
        (expected - before).max(after - expected)
    };
    samples
        .iter()
        .enumerate()
        .map(distance_at)
        .fold(0.0, f64::max)
}

/// Returns the probability of a distance at least as large as this for `n` samples that follow the
/// distribution.
///
/// This is Kolmogorov's asymptotic distribution (Press et al., "Numerical Recipes", third edition,
/// 2007, §6.14.12) with Stephens' correction for small samples ("Use of the Kolmogorov–Smirnov,
/// Cramér–von Mises and related statistics without extensive tables", JRSS B 32, 1970), which is
/// accurate from n = 5 on.
pub(crate) fn ks_p_value(distance: f64, n: usize) -> f64 {
    let root = (n as f64).sqrt();
    let z = (root + 0.12 + 0.11 / root) * distance;
    if z <= 0.0 {
        return 1.0;
    }
    // Two series for the same function. Each is used where four terms are enough.
    if z < 1.18 {
        let y = (-std::f64::consts::PI.powi(2) / (8.0 * z * z)).exp();
        let sum: f64 = [1, 9, 25, 49].map(|power| y.powi(power)).iter().sum();
        1.0 - std::f64::consts::TAU.sqrt() / z * sum
    } else {
        let x = (-2.0 * z * z).exp();
        2.0 * (x - x.powi(4) + x.powi(9) - x.powi(16))
    }
}

/// Returns the cumulative distribution function of the standard normal distribution at `x`.
pub(crate) fn normal_cdf(x: f64) -> f64 {
    let outside = normal_two_sided(x) / 2.0;
    if x < 0.0 { outside } else { 1.0 - outside }
}

/// Returns the probability that a normal variable is at least `z` standard deviations from its
/// mean, in either direction.
pub(crate) fn normal_two_sided(z: f64) -> f64 {
    // The square of a standard normal variable has a chi-square distribution.
    chi_square_p_value(z * z, 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assert_near(value: f64, expected: f64, relative: f64) {
        let error = (value / expected - 1.0).abs();
        assert!(
            error < relative,
            "{value}, expected {expected}: off by {error}"
        );
    }

    #[test]
    fn chi_square_matches_the_tables() {
        // NIST/SEMATECH e-Handbook of Statistical Methods, §1.3.6.7.4.
        for (degrees, statistic, p) in [
            (1, 2.706, 0.10),
            (1, 3.841, 0.05),
            (1, 10.828, 0.001),
            (2, 5.991, 0.05),
            (5, 15.086, 0.01),
            (10, 18.307, 0.05),
            (10, 29.588, 0.001),
            (30, 43.773, 0.05),
            (100, 124.342, 0.05),
            (100, 149.449, 0.001),
            (100, 77.929, 0.95),
        ] {
            assert_near(chi_square_p_value(statistic, degrees), p, 1e-3);
        }
        // With an even number of degrees, the p-value is a finite sum
        // (<https://dlmf.nist.gov/8.4.E10>).
        for half_degrees in [1, 2, 5, 40, 300] {
            for x in [0.1, 1.0, 4.9, 5.1, 41.0, 299.0, 340.0] {
                let mut term = f64::exp(-x);
                let mut sum = term;
                for k in 1..half_degrees {
                    term *= x / f64::from(k);
                    sum += term;
                }
                let degrees = usize::try_from(2 * half_degrees).expect("small");
                let p = chi_square_p_value(2.0 * x, degrees);
                assert!(
                    (p - sum).abs() < 1e-12,
                    "{half_degrees}, {x}: {p} for {sum}"
                );
            }
        }
        // With many degrees, the distribution is almost normal (Wilson and Hilferty, 1931).
        for z in [-2.0, 0.0, 1.0, 3.0] {
            let degrees = 100_000;
            let variance = 2.0 / (9.0 * f64::from(degrees));
            let statistic = f64::from(degrees) * (1.0 - variance + z * variance.sqrt()).powi(3);
            let p = chi_square_p_value(statistic, 100_000);
            assert_near(p, 1.0 - normal_cdf(z), 1e-4);
        }
        assert_eq!(chi_square_p_value(0.0, 3), 1.0);
        assert_eq!(chi_square_p_value(f64::INFINITY, 3), 0.0);
        assert_eq!(chi_square_p_value(1e6, 3), 0.0);
    }

    #[test]
    fn normal_matches_the_tables() {
        assert_near(normal_cdf(0.0), 0.5, 1e-15);
        assert_near(normal_cdf(1.0), 0.841_344_746_068_542_9, 1e-14);
        assert_near(normal_cdf(-1.0), 0.158_655_253_931_457_05, 1e-13);
        assert_near(normal_cdf(1.959_963_984_540_054), 0.975, 1e-14);
        assert_near(normal_cdf(-6.0), 9.865_876_450_376_98e-10, 1e-12);
        assert_near(normal_two_sided(2.575_829_303_548_900_4), 0.01, 1e-12);
        assert_eq!((normal_cdf(-40.0), normal_cdf(40.0)), (0.0, 1.0));
    }

    #[test]
    fn kolmogorov_matches_the_tables() {
        // Asymptotic percentage points (Smirnov, Ann. Math. Statist. 19, 1948).
        let n = 1_000_000_000_000;
        for (z, p) in [
            (0.571_17, 0.90),
            (0.827_57, 0.50),
            (1.223_85, 0.10),
            (1.358_10, 0.05),
            (1.627_62, 0.01),
            (1.949_47, 0.001),
        ] {
            assert_near(ks_p_value(z * 1e-6, n), p, 1e-4);
        }
        // The two series agree where one replaces the other.
        let below = ks_p_value(1.179_999_9e-6, n);
        let above = ks_p_value(1.180_000_1e-6, n);
        assert_near(below, above, 1e-5);
        // Exact percentage points for small samples (Massey, JASA 46, 1951).
        assert_near(ks_p_value(0.409, 10), 0.05, 0.02);
        assert_near(ks_p_value(0.294, 20), 0.05, 0.02);
        assert_near(ks_p_value(0.352, 20), 0.01, 0.1);
        assert_eq!(ks_p_value(0.0, 10), 1.0);
        assert!(ks_p_value(1.0, 1_000) < 1e-300);
    }

    #[test]
    fn the_distance_is_the_largest_difference_in_either_direction() {
        let uniform_cdf = |x: f64| x;
        assert_eq!(ks_distance(&mut [0.5], uniform_cdf), 0.5);
        assert_eq!(ks_distance(&mut [0.75, 0.25], uniform_cdf), 0.25);
        assert_eq!(ks_distance(&mut [0.9, 0.8, 0.7, 0.6], uniform_cdf), 0.6);
        assert_eq!(ks_distance(&mut [0.1, 0.2], uniform_cdf), 0.8);
    }

    #[test]
    fn small_cells_are_pooled_and_impossible_counts_are_found() {
        let fit = chi_square(&[12, 8, 3, 3, 4], &[10.0, 10.0, 4.0, 4.0, 2.0], 5.0);
        // The first two items get a cell each, and the last three are pooled.
        let expected = ChiSquare {
            statistic: 0.4 + 0.4,
            degrees: 2,
        };
        assert_eq!(fit, expected);
        let rare = chi_square(&[10, 1, 10], &[1.0, 0.0, 1.0], 5.0);
        assert_eq!(rare.p_value(), 0.0);
        assert_eq!(chi_square(&[3], &[1.0], 5.0).p_value(), 1.0);
    }
}

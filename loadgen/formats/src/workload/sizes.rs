//! Statistics of message sizes, which are known before any message is sent.

use statrs::distribution::{ContinuousCDF as _, Normal};

use super::Sizes;
use super::bounds::MESSAGE_BYTES;

impl Sizes {
    /// Returns the mean size, in bytes.
    pub fn mean(&self) -> f64 {
        match self {
            Sizes::Fixed(bytes) => *bytes as f64,
            Sizes::Uniform(from, to) => (from + to) as f64 / 2.0,
            Sizes::LogNormal { median, sigma, max } => {
                // For a size X that is clamped to [a, b], the mean is
                // E[min(X, b)] - E[min(X, a)] + a.
                let min = *MESSAGE_BYTES.start() as f64;
                let up_to = |bound: f64| limited_mean(*median as f64, *sigma, bound);
                up_to(*max as f64) - up_to(min) + min
            }
            Sizes::Table(rows) => {
                let total: f64 = rows.iter().map(|(_, weight)| weight).sum();
                let weighted = rows.iter().map(|(size, weight)| *size as f64 * weight);
                weighted.sum::<f64>() / total
            }
        }
    }

    /// Returns the quantile `q` of the sizes, in bytes. `z` is the same quantile of the standard
    /// normal distribution.
    fn quantile(&self, q: f64, z: f64) -> usize {
        match self {
            Sizes::Fixed(bytes) => *bytes,
            Sizes::Uniform(from, to) => {
                let sizes = (to - from + 1) as f64;
                from + ((sizes * q).ceil() as usize).saturating_sub(1)
            }
            Sizes::LogNormal { median, sigma, max } => {
                let size = *median as f64 * (z * sigma).exp();
                (size.round() as usize).clamp(*MESSAGE_BYTES.start(), *max)
            }
            Sizes::Table(rows) => {
                let mut rows = rows.clone();
                rows.sort_by_key(|(size, _)| *size);
                let total: f64 = rows.iter().map(|(_, weight)| weight).sum();
                let mut sum = 0.0;
                for (size, weight) in &rows {
                    sum += weight;
                    if sum >= q * total {
                        return *size;
                    }
                }
                rows.last().map_or(0, |(size, _)| *size)
            }
        }
    }

    /// Returns the median size in bytes, by which the distribution is named.
    pub fn typical(&self) -> usize {
        self.quantile(0.5, 0.0)
    }

    /// Returns the 99th percentile of the sizes, in bytes.
    pub fn p99(&self) -> usize {
        /// The 99th percentile of the normal distribution, in standard deviations.
        const Z99: f64 = 2.326_348;
        self.quantile(0.99, Z99)
    }

    /// Returns the smallest and the largest possible size, in bytes.
    pub fn range(&self) -> (usize, usize) {
        match self {
            Sizes::Fixed(bytes) => (*bytes, *bytes),
            Sizes::Uniform(from, to) => (*from, *to),
            Sizes::LogNormal { max, .. } => (*MESSAGE_BYTES.start(), *max),
            Sizes::Table(rows) => {
                let sizes = rows.iter().map(|(size, _)| *size);
                let min = sizes.clone().min().unwrap_or_default();
                (min, sizes.max().unwrap_or_default())
            }
        }
    }
}

/// Returns the mean of min(X, `bound`) for a log-normal X: the limited expected value (Klugman,
/// Panjer and Willmot, "Loss Models", appendix A.5.1.1).
fn limited_mean(median: f64, sigma: f64, bound: f64) -> f64 {
    let z = (bound / median).ln() / sigma;
    let below = median * (sigma * sigma / 2.0).exp() * Normal::standard().cdf(z - sigma);
    below + bound * Normal::standard().sf(z)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_close(a: f64, b: f64) -> bool {
        (a - b).abs() < b.abs() * 1e-3
    }

    #[test]
    fn means_and_percentiles_match_the_distribution() {
        let fixed = Sizes::Fixed(128);
        assert_eq!(
            (fixed.typical(), fixed.p99(), fixed.range()),
            (128, 128, (128, 128))
        );
        let uniform = Sizes::Uniform(101, 200);
        assert!(is_close(uniform.mean(), 150.5));
        assert_eq!((uniform.typical(), uniform.p99()), (150, 199));
        let table = Sizes::Table(vec![(4096, 10.0), (64, 60.0), (512, 30.0)]);
        assert!(is_close(table.mean(), 601.6));
        assert_eq!(
            (table.typical(), table.p99(), table.range()),
            (64, 4096, (64, 4096))
        );
        let wide = Sizes::LogNormal {
            median: 1_000,
            sigma: 0.5,
            max: 60_000,
        };
        assert!(
            is_close(wide.mean(), 1_000.0 * (0.125_f64).exp()),
            "{}",
            wide.mean()
        );
        assert_eq!((wide.typical(), wide.p99()), (1_000, 3_200));
    }

    #[test]
    fn the_mean_of_a_log_normal_counts_the_clamped_sizes() {
        // Compares with a numerical integral of 160,000 steps.
        for (median, sigma, max) in [(90, 0.9, 4096), (40, 1.5, 512), (32, 0.2, 32)] {
            let sizes = Sizes::LogNormal { median, sigma, max };
            let mut sum = 0.0;
            let mut total = 0.0;
            for step in -80_000..80_000 {
                let z = f64::from(step) / 10_000.0;
                let weight = (-z * z / 2.0).exp();
                sum += weight * (median as f64 * (sigma * z).exp()).clamp(32.0, max as f64);
                total += weight;
            }
            assert!(
                is_close(sizes.mean(), sum / total),
                "{sizes:?}: {}, {}",
                sizes.mean(),
                sum / total
            );
        }
    }
}

//! Draws message sizes from a uniform, log-normal or tabulated distribution.

use super::{DrawError, Draws, Weighted};

/// A distribution of sizes, in bytes.
#[derive(Clone, Debug)]
pub enum Sizes {
    /// Every size from `min` to `max` has the same probability.
    Uniform {
        /// The smallest size.
        min: usize,
        /// The largest size.
        max: usize,
    },
    /// Log-normal, rounded to whole bytes and clamped to `min` and `max`.
    ///
    /// Clamping keeps the median and always takes two draws, unlike drawing again. But `min` and
    /// `max` themselves are drawn more often than their neighbours.
    LogNormal {
        /// The median, if it is between `min` and `max`.
        median: f64,
        /// The standard deviation of the size's logarithm.
        sigma: f64,
        /// The smallest size.
        min: usize,
        /// The largest size.
        max: usize,
    },
    /// A list of sizes with weights.
    Table {
        /// The sizes.
        sizes: Vec<usize>,
        /// The weight of each.
        weights: Weighted,
    },
}

impl Sizes {
    /// Returns the uniform distribution from `min` to `max`.
    ///
    /// # Errors
    /// `min` is above `max`.
    pub fn uniform(min: usize, max: usize) -> Result<Self, DrawError> {
        check_order(min, max)?;
        Ok(Sizes::Uniform { min, max })
    }

    /// Returns a log-normal distribution that is clamped to `min` and `max`.
    ///
    /// # Errors
    /// `min` is above `max`, the median is not above 0, or sigma is negative.
    pub fn log_normal(median: f64, sigma: f64, min: usize, max: usize) -> Result<Self, DrawError> {
        check_order(min, max)?;
        if !(median.is_finite() && median > 0.0) {
            return Err(DrawError::Median(median));
        }
        if !(sigma.is_finite() && sigma >= 0.0) {
            return Err(DrawError::Sigma(sigma));
        }
        Ok(Sizes::LogNormal {
            median,
            sigma,
            min,
            max,
        })
    }

    /// Returns a distribution of sizes with their weights.
    ///
    /// # Errors
    /// As for [`Weighted::new`].
    pub fn table(entries: &[(usize, f64)]) -> Result<Self, DrawError> {
        let (sizes, weights): (Vec<usize>, Vec<f64>) = entries.iter().copied().unzip();
        Ok(Sizes::Table {
            sizes,
            weights: Weighted::new(&weights)?,
        })
    }

    /// Draws a size.
    pub fn size(&self, draws: &mut Draws) -> usize {
        match self {
            Sizes::Uniform { min, max } => match (max - min).checked_add(1) {
                Some(n) => min + draws.index_below(n),
                // The range has all values of a usize.
                None => draws.u64() as usize,
            },
            Sizes::LogNormal {
                median,
                sigma,
                min,
                max,
            } => {
                // The cast turns a number that is too large into usize::MAX.
                let drawn = draws.log_normal(*median, *sigma).round() as usize;
                drawn.clamp(*min, *max)
            }
            Sizes::Table { sizes, weights } => sizes[weights.pick(draws)],
        }
    }
}

fn check_order(min: usize, max: usize) -> Result<(), DrawError> {
    if min > max {
        return Err(DrawError::SizeOrder { min, max });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_name_the_parameter() {
        let assert_error = |sizes: Result<Sizes, DrawError>, expected_text: &str| {
            let error = sizes.expect_err(expected_text).to_string();
            assert!(error.contains(expected_text), "{error}");
        };
        assert_error(Sizes::uniform(9, 8), "from 9 to 8");
        assert_error(Sizes::log_normal(5.0, 1.0, 9, 8), "from 9 to 8");
        assert_error(Sizes::log_normal(0.0, 1.0, 1, 8), "median 0");
        assert_error(Sizes::log_normal(f64::NAN, 1.0, 1, 8), "median NaN");
        assert_error(Sizes::log_normal(5.0, -1.0, 1, 8), "sigma -1");
        assert_error(Sizes::table(&[]), "0 weights");
        assert_error(Sizes::table(&[(3, -1.0)]), "weight 1 is -1");
    }

    #[test]
    fn the_smallest_and_the_largest_size_are_drawn() {
        let mut draws = Draws::new(8, 0, 0);
        let single_size = Sizes::uniform(7, 7).expect("one size");
        let full_range = Sizes::uniform(0, usize::MAX).expect("every size");
        let zero_sigma = Sizes::log_normal(100.0, 0.0, 1, 1_000).expect("no spread");
        let huge_sigma = Sizes::log_normal(100.0, 500.0, 32, 4_096).expect("mostly at the ends");
        let mut smallest = usize::MAX;
        let mut largest = 0;
        for _ in 0..10_000 {
            assert_eq!(single_size.size(&mut draws), 7);
            assert_eq!(zero_sigma.size(&mut draws), 100);
            let _ = full_range.size(&mut draws);
            let size = huge_sigma.size(&mut draws);
            smallest = smallest.min(size);
            largest = largest.max(size);
        }
        assert_eq!((smallest, largest), (32, 4_096));
    }
}

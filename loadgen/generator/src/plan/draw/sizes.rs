//! Draws message sizes from a uniform, log-normal or tabulated distribution.

use telegraft_formats::workload::Sizes;
use telegraft_formats::workload::bounds::MIN_BODY_BYTES;

use super::{Draws, Weighted};

/// Draws the sizes of a workload's messages, in bytes.
#[derive(Clone, Debug)]
pub struct SizeDistribution {
    sizes: Sizes,
    /// The weights of a table's rows.
    weights: Option<Weighted>,
}

impl SizeDistribution {
    /// Returns the distribution that `sizes` describes.
    pub fn new(sizes: Sizes) -> Self {
        let mut weights = None;
        if let Sizes::Table(rows) = &sizes {
            let row_weights: Vec<f64> = rows.iter().map(|(_, weight)| *weight).collect();
            weights = Some(Weighted::new(&row_weights));
        }
        SizeDistribution { sizes, weights }
    }

    /// Draws a size.
    pub fn size(&self, draws: &mut Draws) -> usize {
        match &self.sizes {
            // ⚠ A fixed size takes a draw too. Without it, the plan of a seed would change.
            Sizes::Fixed(bytes) => bytes + draws.index_below(1),
            Sizes::Uniform(min, max) => min + draws.index_below(max - min + 1),
            // Clamping keeps the median and always takes two draws, unlike drawing again. But the
            // smallest and the largest size are drawn more often than their neighbours.
            Sizes::LogNormal { median, sigma, max } => {
                // The cast turns a number that is too large into usize::MAX.
                let drawn = draws.log_normal(*median as f64, *sigma).round() as usize;
                drawn.clamp(MIN_BODY_BYTES, *max)
            }
            Sizes::Table(rows) => {
                let weights = self.weights.as_ref().expect("a table has weights");
                rows[weights.pick(draws)].0
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_smallest_and_the_largest_size_are_drawn() {
        let mut draws = Draws::new(8, 0, 0);
        let log_normal = |sigma| {
            SizeDistribution::new(Sizes::LogNormal {
                median: 100,
                sigma,
                max: 4_096,
            })
        };
        let single_size = SizeDistribution::new(Sizes::Uniform(7, 7));
        let zero_sigma = log_normal(0.0);
        let huge_sigma = log_normal(500.0);
        let mut smallest = usize::MAX;
        let mut largest = 0;
        for _ in 0..10_000 {
            assert_eq!(single_size.size(&mut draws), 7);
            assert_eq!(zero_sigma.size(&mut draws), 100);
            let size = huge_sigma.size(&mut draws);
            smallest = smallest.min(size);
            largest = largest.max(size);
        }
        assert_eq!((smallest, largest), (MIN_BODY_BYTES, 4_096));
    }
}

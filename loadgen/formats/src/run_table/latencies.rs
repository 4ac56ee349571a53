//! The exact latencies of one configuration in a request log.

use crate::results::Percentile;

/// A step of a distribution covers latencies within this factor, which no plot can tell apart.
const STEP_WIDTH: f64 = 1.001;

/// Latencies in milliseconds, in ascending order.
#[derive(Debug)]
pub struct Latencies(Vec<f64>);

impl Latencies {
    /// No value may have a negative sign, so that the bits are ordered like the numbers.
    pub(super) fn new(mut values: Vec<f64>) -> Latencies {
        values.sort_unstable_by_key(|value| value.to_bits());
        Latencies(values)
    }

    fn count(&self) -> usize {
        self.0.len()
    }

    pub(super) fn mean(&self) -> Option<f64> {
        if self.0.is_empty() {
            return None;
        }
        Some(self.0.iter().sum::<f64>() / self.count() as f64)
    }

    /// Returns the percentile by nearest rank; `None` if there are too few samples for it.
    pub fn percentile(&self, percentile: Percentile) -> Option<f64> {
        let count = self.count() as u64;
        if count < percentile.min_samples() {
            return None;
        }
        Some(self.0[percentile.rank(count) as usize - 1])
    }

    /// Returns ascending latencies, each with the number of samples since the one before.
    pub fn steps(&self) -> Vec<(f64, u64)> {
        let mut steps = Vec::new();
        let mut rest = &self.0[..];
        while let Some(first) = rest.first() {
            let count = rest.partition_point(|value| *value <= first * STEP_WIDTH);
            steps.push((rest[count - 1], count as u64));
            rest = &rest[count..];
        }
        steps
    }
}

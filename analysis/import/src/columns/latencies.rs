//! The exact latencies of one configuration in a request log.

use telegraft_formats::results::Percentile;

use crate::names::words::Meaning;

/// The percentiles of a report.
pub(crate) const PERCENTILES: [(Meaning, Percentile); 5] = [
    (Meaning::P50, Percentile::per_mille(500)),
    (Meaning::P90, Percentile::per_mille(900)),
    (Meaning::P95, Percentile::per_mille(950)),
    (Meaning::P99, Percentile::per_mille(990)),
    (Meaning::P999, Percentile::per_mille(999)),
];

/// A step of a distribution covers latencies within this factor, which no plot can tell apart.
const STEP_WIDTH: f64 = 1.001;

/// The values of one latency column.
#[derive(Debug)]
pub struct Latencies {
    sorted_ms: Vec<f64>,
    failed: usize,
}

impl Latencies {
    /// No value may have a negative sign, so that the bits are ordered like the numbers.
    pub(crate) fn new(mut values_ms: Vec<f64>, failed: usize) -> Latencies {
        sort(&mut values_ms, rayon::current_num_threads());
        Latencies {
            sorted_ms: values_ms,
            failed,
        }
    }

    /// Returns the number of this column's requests that have no latency.
    pub fn failed(&self) -> usize {
        self.failed
    }

    /// Returns the percentile by nearest rank; `None` if there are too few samples for it.
    pub fn percentile(&self, percentile: Percentile) -> Option<f64> {
        pooled_percentile(&[self], percentile)
    }

    /// Returns ascending latencies, each with the number of samples since the one before.
    pub fn steps(&self) -> Vec<(f64, u64)> {
        let mut steps = Vec::new();
        let mut rest = &self.sorted_ms[..];
        while let Some(first) = rest.first() {
            let count = rest.partition_point(|value| *value <= first * STEP_WIDTH);
            steps.push((rest[count - 1], count as u64));
            rest = &rest[count..];
        }
        steps
    }
}

/// Sorts in this many parts at once. Rayon's own sort is slower than the standard library's.
fn sort(values: &mut [f64], parts: usize) {
    /// Fewer values take less time than handing them to another thread.
    const MIN_SHARED: usize = 100_000;
    if parts < 2 || values.len() < MIN_SHARED {
        return values.sort_unstable_by_key(|value| value.to_bits());
    }
    let (low, _, high) =
        values.select_nth_unstable_by_key(values.len() / 2, |value| value.to_bits());
    rayon::join(|| sort(low, parts / 2), || sort(high, parts / 2));
}

/// Returns one of the [`PERCENTILES`], or else the mean, of all parts together.
pub(crate) fn statistic(parts: &[&Latencies], meaning: Meaning) -> Option<f64> {
    if let Some((_, percentile)) = PERCENTILES.iter().find(|(other, _)| *other == meaning) {
        return pooled_percentile(parts, *percentile);
    }
    let sum: f64 = parts.iter().flat_map(|part| &part.sorted_ms).sum();
    let count = count_up_to(parts, f64::MAX);
    (count > 0).then(|| sum / count as f64)
}

/// Bisects the bits of the result, so that the parts need not be copied and merged.
fn pooled_percentile(parts: &[&Latencies], percentile: Percentile) -> Option<f64> {
    let count = count_up_to(parts, f64::MAX);
    if count < percentile.min_samples() {
        return None;
    }
    let rank = percentile.rank(count);
    let mut low = 0;
    let mut high = f64::MAX.to_bits();
    while low < high {
        let middle = u64::midpoint(low, high);
        if count_up_to(parts, f64::from_bits(middle)) < rank {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    Some(f64::from_bits(low))
}

fn count_up_to(parts: &[&Latencies], limit_ms: f64) -> u64 {
    parts
        .iter()
        .map(|part| part.sorted_ms.partition_point(|value| *value <= limit_ms) as u64)
        .sum()
}

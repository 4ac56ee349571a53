//! Writes values by percentile in the format of HdrHistogram's `outputPercentileDistribution`.
//!
//! The format is that of the Java library (HdrHistogram 2.2, `AbstractHistogram`), which its
//! plotter reads. Each half of the remaining distance to 100 % has five lines.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use hdrhistogram::Histogram;
use telegraft_formats::results::latency_histogram;

/// The number of steps in each half of the remaining distance to 100 %. This is the Java library's
/// default.
const STEPS_PER_HALF_DISTANCE: f64 = 5.0;

/// The number of values in each bucket.
#[derive(Clone, Debug, Default)]
pub(super) struct Distribution {
    /// Buckets by their highest value.
    buckets: BTreeMap<u64, Bucket>,
    count: u64,
    /// The most significant digits of the merged histograms.
    digits: u8,
    /// Their most buckets in HdrHistogram's sense, each of which covers a power of two.
    doublings: u8,
}

#[derive(Clone, Copy, Debug)]
struct Bucket {
    middle: u64,
    count: u64,
}

impl Distribution {
    /// Creates the distribution of any histogram.
    pub(super) fn from_histogram(histogram: &Histogram<u64>) -> Distribution {
        let mut distribution = Distribution::empty_like(histogram);
        for step in histogram.iter_recorded() {
            let value = step.value_iterated_to();
            let middle = histogram.median_equivalent(value);
            let highest = histogram.highest_equivalent(value);
            distribution.add_to_bucket(highest, middle, step.count_at_value());
        }
        distribution
    }

    /// Creates the distribution of latencies that the load generator recorded, from the highest
    /// value and the count of each bucket.
    pub(super) fn from_buckets(buckets: impl Iterator<Item = (u64, u64)>) -> Distribution {
        let template = latency_histogram();
        let mut distribution = Distribution::empty_like(&template);
        for (highest, count) in buckets {
            distribution.add_to_bucket(highest, template.median_equivalent(highest), count);
        }
        distribution
    }

    /// Returns an empty distribution with the precision of `histogram`.
    fn empty_like(histogram: &Histogram<u64>) -> Distribution {
        Distribution {
            digits: histogram.sigfig(),
            doublings: histogram.buckets(),
            ..Distribution::default()
        }
    }

    fn add_to_bucket(&mut self, highest: u64, middle: u64, added_count: u64) {
        let empty = Bucket { middle, count: 0 };
        let bucket = self.buckets.entry(highest).or_insert(empty);
        bucket.count = bucket.count.saturating_add(added_count);
        self.count = self.count.saturating_add(added_count);
    }

    /// Adds the values of another distribution.
    pub(super) fn merge(&mut self, other: &Distribution) {
        for (highest, bucket) in &other.buckets {
            self.add_to_bucket(*highest, bucket.middle, bucket.count);
        }
        self.digits = self.digits.max(other.digits);
        self.doublings = self.doublings.max(other.doublings);
    }

    pub(super) fn count(&self) -> u64 {
        self.count
    }

    /// The highest value of the lowest bucket; 0 without values.
    pub(super) fn min(&self) -> u64 {
        self.buckets
            .first_key_value()
            .map_or(0, |(value, _)| *value)
    }

    /// The highest value of the highest bucket; 0 without values.
    pub(super) fn max(&self) -> u64 {
        self.buckets.last_key_value().map_or(0, |(value, _)| *value)
    }

    /// Returns the text, with each value divided by `unit`. If `missing` operations have no value,
    /// a comment says so.
    pub(super) fn text(&self, unit: f64, missing: u64) -> String {
        let mut text = format!(
            "{:>12} {:>14} {:>10} {:>14}\n\n",
            "Value", "Percentile", "TotalCount", "1/(1-Percentile)"
        );
        let digits = usize::from(self.digits);
        let scaled = |value: f64| format!("{:12.digits$}", value / unit);
        self.each_step(|value, percentile, total| {
            let quantile = percentile / 100.0;
            let _ = write!(text, "{} {quantile:2.12} {total:10}", scaled(value as f64));
            let _ = if percentile < 100.0 {
                writeln!(text, " {:14.2}", 1.0 / (1.0 - quantile))
            } else {
                writeln!(text)
            };
        });
        // The smallest power of two that can distinguish the digits in each half of a bucket.
        let sub_buckets = (2 * 10_u64.saturating_pow(self.digits.into())).next_power_of_two();
        let (mean, deviation) = self.mean_and_deviation();
        let _ = write!(
            text,
            "#[Mean    = {}, StdDeviation   = {}]\n\
             #[Max     = {}, Total count    = {:12}]\n\
             #[Buckets = {:12}, SubBuckets     = {:12}]\n",
            scaled(mean),
            scaled(deviation),
            scaled(self.max() as f64),
            self.count,
            self.doublings,
            sub_buckets,
        );
        if missing > 0 {
            let _ = writeln!(
                text,
                "#[{missing} more were scheduled and have no latency: failed, unknown or unfinished]"
            );
        }
        text
    }

    /// Calls `visit` with the value, the percentile and the number of values up to it, for each
    /// step.
    fn each_step(&self, mut visit: impl FnMut(u64, f64, u64)) {
        let mut percentile = 0.0;
        let mut total = 0_u64;
        for (value, bucket) in &self.buckets {
            total = total.saturating_add(bucket.count);
            let reached = 100.0 * total as f64 / self.count as f64;
            while bucket.count > 0 && reached >= percentile {
                visit(*value, percentile, total);
                if total >= self.count {
                    // All steps from here to 100 % would have the same value.
                    visit(*value, 100.0, total);
                    return;
                }
                let halves = (100.0 / (100.0 - percentile)).log2().floor();
                let next = percentile + 100.0 / (STEPS_PER_HALF_DISTANCE * (halves + 1.0).exp2());
                if next <= percentile {
                    // So close to 100 %, f64 cannot distinguish steps. Only the highest value is
                    // left.
                    visit(self.max(), 100.0, self.count);
                    return;
                }
                percentile = next;
            }
        }
    }

    fn mean_and_deviation(&self) -> (f64, f64) {
        let count = self.count as f64;
        if count == 0.0 {
            return (0.0, 0.0);
        }
        let buckets = || {
            self.buckets
                .values()
                .map(|bucket| (bucket.middle as f64, bucket.count as f64))
        };
        let mean = buckets().map(|(middle, count)| middle * count).sum::<f64>() / count;
        let squares = buckets().map(|(middle, count)| (middle - mean).powi(2) * count);
        (mean, (squares.sum::<f64>() / count).sqrt())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn histogram(values: impl IntoIterator<Item = u64>) -> Histogram<u64> {
        let mut histogram = latency_histogram();
        values
            .into_iter()
            .for_each(|value| histogram.saturating_record(value));
        histogram
    }

    #[test]
    fn the_text_matches_the_expected_file() {
        let distribution =
            Distribution::from_histogram(&histogram([1000, 2000, 3000, 4000, 40_000]));
        let expected = include_str!("expected.hgrm");
        assert_eq!(distribution.text(1000.0, 0), expected);
        let missing = distribution.text(1000.0, 3);
        let last = missing.strip_prefix(expected).expect("more is added");
        assert!(last.starts_with("#[3 more were scheduled"), "{last}");
    }

    /// The iterator of the crate hdrhistogram is another implementation of the same steps.
    #[test]
    fn steps_match_another_implementation() {
        // The number of values is a prime, so that no step depends on rounding.
        let values = (0..20_011_u64).map(|x| 50 + x * x % 7919 + x.pow(3) / 9_000_000);
        let histogram = histogram(values);
        let mut steps = Vec::new();
        let distribution = Distribution::from_histogram(&histogram);
        distribution.each_step(|value, percentile, total| steps.push((value, percentile, total)));
        let mut total = 0;
        let expected: Vec<(u64, f64, u64)> = histogram
            .iter_quantiles(5)
            .map(|step| {
                total += step.count_since_last_iteration();
                (
                    step.value_iterated_to(),
                    100.0 * step.quantile_iterated_to(),
                    total,
                )
            })
            .collect();
        assert!(steps.len() > 50);
        assert_eq!(steps.len(), expected.len());
        for (&(value, percentile, total), &(other_value, other_percentile, other_total)) in
            steps.iter().zip(&expected)
        {
            assert_eq!(
                (value, total),
                (other_value, other_total),
                "at {percentile}"
            );
            assert!((percentile - other_percentile).abs() < 1e-9);
        }
    }

    #[test]
    fn merged_parts_equal_the_whole() {
        let mut sum = Distribution::from_histogram(&histogram(1..500));
        sum.merge(&Distribution::from_histogram(&histogram(500..9000)));
        let whole = histogram(1..9000);
        assert_eq!(
            sum.text(1.0, 0),
            Distribution::from_histogram(&whole).text(1.0, 0)
        );
        let buckets = whole.iter_recorded().map(|step| {
            (
                whole.highest_equivalent(step.value_iterated_to()),
                step.count_at_value(),
            )
        });
        assert_eq!(
            sum.text(1.0, 0),
            Distribution::from_buckets(buckets).text(1.0, 0)
        );
        assert_eq!((sum.count(), sum.min(), sum.max()), (8999, 1, whole.max()));
    }

    #[test]
    fn empty_and_overflowing_distributions_have_a_text() {
        let none = Distribution::from_histogram(&histogram([]));
        assert!(
            none.text(1000.0, 0)
                .contains("Total count    =            0]")
        );
        let mut huge = Distribution::from_buckets([(7, u64::MAX), (9, 5)].into_iter());
        let more = huge.clone();
        huge.merge(&more);
        assert_eq!(huge.count(), u64::MAX);
        assert!(huge.text(1.0, 0).contains("1.000000000000"));
    }

    /// The two highest values are so few that f64 cannot distinguish their share from 0.
    #[test]
    fn steps_end_if_they_become_too_small() {
        let distribution = Distribution::from_buckets([(7, 1 << 60), (9, 1), (11, 1)].into_iter());
        let mut steps = Vec::new();
        distribution.each_step(|value, percentile, total| steps.push((value, percentile, total)));
        assert!((100..400).contains(&steps.len()), "{}", steps.len());
        assert!(steps.is_sorted_by(|(_, percentile, _), (_, next, _)| percentile < next));
        assert_eq!(steps.last(), Some(&(11, 100.0, (1 << 60) + 2)));
        assert!(steps.iter().rev().skip(1).all(|(value, _, _)| *value == 7));
    }
}

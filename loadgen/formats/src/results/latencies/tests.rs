//! Compares latencies with the histograms that they come from.

use proptest::collection::vec;
use proptest::prelude::*;

use super::*;
use crate::results::{add, latency_histogram};

fn record_all(values: &[(u64, u64)], mut histogram: Histogram<u64>) -> Histogram<u64> {
    for (value, count) in values {
        histogram.saturating_record_n(*value, *count);
    }
    histogram
}

fn our_histogram(values: &[(u64, u64)]) -> Histogram<u64> {
    record_all(values, latency_histogram())
}

/// Values of all sizes, each with a small or a very large count.
fn values() -> impl Strategy<Value = Vec<(u64, u64)>> {
    let value = (0_u32..32, any::<u64>()).prop_map(|(bits, value)| value >> (63 - bits));
    let count = prop_oneof![1_u64..4, 1_u64..1_000_000_000];
    vec((value, count), 0..80)
}

fn is_close(one: f64, other: f64) -> bool {
    (one - other).abs() <= 1e-12 * one.abs().max(other.abs())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn latencies_equal_their_histogram(values in values(), missed in 0_u64..2_000) {
        let histogram = our_histogram(&values);
        let latencies = Latencies::of(&histogram);
        prop_assert_eq!(latencies.count(), histogram.len());
        prop_assert_eq!(latencies.max_us, histogram.max());
        prop_assert!(is_close(latencies.mean_us(), histogram.mean()));
        for per_mille in (0..=1000).filter(|q| q % 25 == 0 || *q > 985) {
            let expected = LatencyUs::at(&histogram, per_mille, missed);
            prop_assert_eq!(latencies.at(per_mille, missed), expected);
        }
        // The steps are the CDF.
        let mut last = 0.0;
        for (fraction, value) in latencies.steps(missed) {
            let below = histogram.count_between(0, value) as f64;
            prop_assert!(is_close(fraction, below / (histogram.len() + missed) as f64));
            prop_assert!(fraction > last);
            last = fraction;
        }
        prop_assert_eq!(last == 0.0, histogram.is_empty());
    }

    #[test]
    fn merging_equals_adding_histograms(one in values(), other in values(), missed in 0_u64..2_000) {
        let mut sum = our_histogram(&one);
        add(&mut sum, &our_histogram(&other));
        let mut merged = Latencies::of(&our_histogram(&one));
        merged.merge(&Latencies::of(&our_histogram(&other)));
        prop_assert_eq!(&merged, &Latencies::of(&sum));
        prop_assert_eq!(merged.at(990, missed), LatencyUs::at(&sum, 990, missed));
    }

    /// One histogram has other bounds and one has only two digits. An exact sum stays exact, and a
    /// percentile has at most the error of the coarser histogram.
    #[test]
    fn histograms_of_other_tools_can_be_merged(
        one in values(),
        other in vec((1_u64..100_000_000, 1_u64..1_000), 1..80),
    ) {
        let mut wide = Histogram::new_with_bounds(1, u64::MAX / 4, 3).expect("these are bounds");
        wide.auto(true);
        let coarse = Histogram::new_with_bounds(1, 100_000_000, 2).expect("these are bounds");
        for (theirs, tolerance) in [(record_all(&other, wide), 0.0), (record_all(&other, coarse), 0.01)] {
            let mut sum = our_histogram(&one);
            add(&mut sum, &theirs);
            let mut merged = Latencies::of(&our_histogram(&one));
            merged.merge(&Latencies::of(&theirs));
            prop_assert_eq!(merged.count(), sum.len());
            for per_mille in [1, 500, 900, 990, 999, 1000] {
                let (LatencyUs::Known(found), LatencyUs::Known(expected)) =
                    (merged.at(per_mille, 0), LatencyUs::at(&sum, per_mille, 0))
                else {
                    return Err(TestCaseError::fail("a percentile is not known"));
                };
                let error = found.abs_diff(expected) as f64;
                prop_assert!(error <= tolerance * expected as f64 + 1.0, "{} {}", found, expected);
            }
        }
    }
}

#[test]
fn huge_counts_saturate() {
    let mut histogram = latency_histogram();
    histogram.saturating_record_n(1_000, u64::MAX);
    let mut latencies = Latencies::of(&histogram);
    let copy = latencies.clone();
    latencies.merge(&copy);
    assert_eq!(latencies.count(), u64::MAX);
    assert_eq!(latencies.at(500, 0), LatencyUs::Known(1_000));
    assert_eq!(latencies.at(500, u64::MAX), LatencyUs::BeyondTimeout);
}

#[test]
fn a_percentile_is_the_value_of_its_rank() {
    let values: Vec<_> = (1..=2_000).map(|value| (value, 1)).collect();
    let latencies = Latencies::of(&our_histogram(&values));
    assert_eq!(latencies.at(999, 0), LatencyUs::Known(1_998));
    assert_eq!(latencies.at(999, 1), LatencyUs::Known(1_999));
    assert_eq!(latencies.at(0, 0), LatencyUs::Known(1));
    assert_eq!(latencies.at(999, 3), LatencyUs::BeyondTimeout);
    assert_eq!(Latencies::default().at(500, 0), LatencyUs::None);
}

/// This is the reason for the type: a long run's histogram needs about a hundredth of the memory.
#[test]
fn latencies_need_little_memory() {
    let values: Vec<(u64, u64)> = (0..3_000)
        .map(|n| (100 + n * n / 10, 1 + n % 300))
        .collect();
    let latencies = Latencies::of(&our_histogram(&values));
    assert!(latencies.buckets().count() > 2_000);
    assert!(latencies.buckets.capacity() < 12_000);
}

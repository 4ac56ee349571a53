//! Histograms of Prometheus, which have a cumulative count for each upper bound.

/// A histogram, or the difference between two histograms.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Histogram {
    /// Each upper bound, in ascending order, with the number of observations up to it. The last
    /// bound is infinite. An `f64` represents these counts exactly.
    buckets: Vec<(f64, f64)>,
    /// The sum of all observations, if it is known.
    sum: Option<f64>,
}

impl Histogram {
    /// Returns the histogram with these buckets, which may be in any order. None if they are
    /// inconsistent or have a negative bound.
    pub(super) fn from_buckets(mut buckets: Vec<(f64, f64)>) -> Option<Histogram> {
        buckets.sort_by(|(a, _), (b, _)| a.total_cmp(b));
        let is_ascending =
            buckets
                .array_windows()
                .all(|[(bound, count), (next_bound, next_count)]| {
                    bound < next_bound && count <= next_count
                });
        let (first_bound, first_count) = buckets.first()?;
        let (last_bound, last_count) = buckets.last()?;
        let is_complete = *first_bound >= 0.0
            && *first_count >= 0.0
            && *last_bound == f64::INFINITY
            && last_count.is_finite();
        if is_ascending && is_complete {
            Some(Histogram { buckets, sum: None })
        } else {
            None
        }
    }

    /// Sets the sum of the observations.
    pub(super) fn with_sum(self, sum: Option<f64>) -> Histogram {
        Histogram { sum, ..self }
    }

    /// The number of observations.
    pub(super) fn count(&self) -> f64 {
        self.buckets.last().map_or(0.0, |(_, count)| *count)
    }

    /// Returns the difference from an earlier state of this histogram; none if `earlier` cannot be
    /// one.
    pub(super) fn since(&self, earlier: &Histogram) -> Option<Histogram> {
        let mut delta = self.combined(earlier, |now, before| now - before)?;
        delta.sum = delta.sum.filter(|sum| *sum >= 0.0);
        Some(delta)
    }

    /// Returns the sum of two histograms; none if their buckets differ.
    pub(super) fn plus(&self, more: &Histogram) -> Option<Histogram> {
        self.combined(more, |count, more| count + more)
    }

    /// Combines the counts of each bucket, and the sums. Returns `None` if the bounds differ, or
    /// the counts are not a histogram.
    fn combined(&self, other: &Histogram, combine: fn(f64, f64) -> f64) -> Option<Histogram> {
        if self.buckets.len() != other.buckets.len() {
            return None;
        }
        let mut buckets = Vec::new();
        for (&(bound, count), &(other_bound, other_count)) in
            self.buckets.iter().zip(&other.buckets)
        {
            if bound != other_bound {
                return None;
            }
            buckets.push((bound, combine(count, other_count)));
        }
        let sum = self
            .sum
            .zip(other.sum)
            .map(|(sum, other_sum)| combine(sum, other_sum));
        Some(Histogram::from_buckets(buckets)?.with_sum(sum))
    }

    /// Returns the mean; none if there are no observations or their sum is unknown.
    pub(super) fn mean(&self) -> Option<f64> {
        let count = self.count();
        if count > 0.0 {
            Some(self.sum? / count)
        } else {
            None
        }
    }

    /// Returns the quantile `q` between 0 and 1, interpolated within its bucket like
    /// `histogram_quantile` of Prometheus. Beyond the last finite bound it is that bound. None if
    /// there are no observations or no finite bounds.
    /// (<https://prometheus.io/docs/prometheus/latest/querying/functions/#histogram_quantile>)
    pub(super) fn quantile(&self, q: f64) -> Option<f64> {
        let rank = q * self.count();
        if rank <= 0.0 {
            return None;
        }
        let mut lower_bound: f64 = 0.0;
        let mut count_below = 0.0;
        for (bound, count) in &self.buckets {
            if *count >= rank {
                return if bound.is_finite() {
                    let width = bound - lower_bound;
                    Some(lower_bound + width * (rank - count_below) / (count - count_below))
                } else if lower_bound > 0.0 {
                    Some(lower_bound)
                } else {
                    None
                };
            }
            lower_bound = *bound;
            count_below = *count;
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const INF: f64 = f64::INFINITY;

    fn histogram(buckets: &[(f64, f64)]) -> Histogram {
        Histogram::from_buckets(buckets.to_vec()).expect("it is one")
    }

    #[test]
    fn a_quantile_is_interpolated_within_its_bucket() {
        // 10 up to 1, 80 up to 2, 10 up to 4.
        let all = histogram(&[(1.0, 10.0), (2.0, 90.0), (4.0, 100.0), (INF, 100.0)]);
        assert_eq!(all.quantile(0.5), Some(1.5));
        assert_eq!(all.quantile(0.05), Some(0.5));
        assert_eq!(all.quantile(0.1), Some(1.0));
        assert_eq!(all.quantile(0.9), Some(2.0));
        assert_eq!(all.quantile(0.95), Some(3.0));
        let one = histogram(&[(1.0, 0.0), (2.0, 1.0), (INF, 1.0)]);
        assert_eq!(one.quantile(0.5), Some(1.5));
        // Beyond the last finite bound, the result is that bound.
        let beyond = histogram(&[(1.0, 0.0), (2.0, 1.0), (INF, 100.0)]);
        assert_eq!(beyond.quantile(0.5), Some(2.0));
        assert_eq!(histogram(&[(INF, 3.0)]).quantile(0.5), None);
        assert_eq!(histogram(&[(1.0, 0.0), (INF, 0.0)]).quantile(0.5), None);
    }

    #[test]
    fn the_difference_of_two_states_is_a_histogram() {
        let before = histogram(&[(1.0, 1000.0), (2.0, 1000.0), (INF, 1000.0)]);
        let after = histogram(&[(1.0, 1000.0), (2.0, 1004.0), (INF, 1004.0)]);
        let delta = after.since(&before).expect("it was added to");
        assert_eq!(delta, histogram(&[(1.0, 0.0), (2.0, 4.0), (INF, 4.0)]));
        assert_eq!(delta.quantile(0.5), Some(1.5));
        assert_eq!(before.since(&before).map(|none| none.count()), Some(0.0));
        assert_eq!(before.since(&after), None, "it went backwards");
        let other = histogram(&[(1.0, 0.0), (3.0, 0.0), (INF, 0.0)]);
        assert_eq!(after.since(&other), None);
        assert_eq!(after.since(&histogram(&[(INF, 0.0)])), None);
        // The total is higher but one bucket is lower, so this is another process.
        let moved = histogram(&[(1.0, 999.0), (2.0, 1005.0), (INF, 1005.0)]);
        assert_eq!(moved.since(&before), None);
    }

    #[test]
    fn differences_and_sums_include_the_sum_of_observations() {
        let with_counts = |one: f64, two: f64, sum| {
            histogram(&[(1.0, one), (2.0, one + two), (INF, one + two)]).with_sum(sum)
        };
        let before = with_counts(10.0, 0.0, Some(5.0));
        let after = with_counts(13.0, 1.0, Some(8.0));
        let delta = after.since(&before).expect("it was added to");
        assert_eq!((delta.count(), delta.mean()), (4.0, Some(0.75)));
        let both = delta
            .plus(&with_counts(0.0, 2.0, Some(3.0)))
            .expect("same buckets");
        assert_eq!((both.count(), both.mean()), (6.0, Some(1.0)));
        assert_eq!(both.quantile(0.5), Some(1.0));
        assert_eq!(
            delta
                .plus(&with_counts(1.0, 1.0, None))
                .expect("same")
                .mean(),
            None
        );
        assert_eq!(before.since(&before).expect("same").mean(), None);
        assert_eq!(delta.plus(&histogram(&[(1.0, 1.0), (INF, 1.0)])), None);
        let other = histogram(&[(1.0, 1.0), (3.0, 1.0), (INF, 1.0)]);
        assert_eq!(delta.plus(&other), None);
    }

    #[test]
    fn inconsistent_buckets_are_no_histogram() {
        assert!(Histogram::from_buckets(vec![(INF, 2.0), (1.0, 1.0)]).is_some());
        for buckets in [
            vec![],
            vec![(1.0, 1.0)],
            vec![(1.0, 2.0), (INF, 1.0)],
            vec![(1.0, 1.0), (1.0, 1.0), (INF, 1.0)],
            vec![(1.0, -1.0), (INF, 1.0)],
            vec![(-1.0, 1.0), (INF, 1.0)],
            vec![(1.0, 1.0), (INF, INF)],
            vec![(1.0, f64::NAN), (INF, 1.0)],
            vec![(1.0, 1.0), (INF, f64::NAN)],
            vec![(f64::NAN, 1.0), (INF, 1.0)],
            vec![(f64::NAN, 1.0)],
        ] {
            assert_eq!(
                Histogram::from_buckets(buckets.clone()),
                None,
                "{buckets:?}"
            );
        }
    }
}

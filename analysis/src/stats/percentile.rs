//! A percentile of all trials together, with its interval.
//!
//! Woodruff's method (JASA 47, 1952): the trials give an interval for the share of operations up to
//! the percentile, and the histogram turns its ends into times. So the interval is wide if one more
//! stall or one less would move the percentile far. It is too wide for a test: comparisons use the trials' own percentiles.

use telegraft_loadgen::results::{Latencies, LatencyUs};

use super::estimate::{Estimate, Interval, MIN_TRIALS};
use super::sample::{Error, Sample};

/// Trials that differ by less are equal, apart from rounding errors.
const NO_SPREAD: f64 = 1e-12;

/// The operations of one trial.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Responses {
    pub(crate) latencies: Latencies,
    /// The operations that were due and did not succeed. They are slower than all others.
    pub(crate) missed: u64,
}

#[allow(clippy::cast_precision_loss, reason = "they stay far below 2^52")]
impl Responses {
    fn due(&self) -> f64 {
        self.latencies.count() as f64 + self.missed as f64
    }

    fn up_to(&self, us: u64) -> f64 {
        let buckets = self.latencies.buckets().take_while(|(time, _)| *time <= us);
        buckets.map(|(_, count)| count as f64).sum()
    }

    /// Returns the time that this share of the operations took at most, or else the longest known time.
    fn time_of(&self, share: f64) -> f64 {
        let mut time = 0;
        for (reached, us) in self.latencies.steps(self.missed) {
            time = us;
            if reached >= share {
                break;
            }
        }
        time.max(1) as f64
    }

    /// Adds up several trials.
    pub(crate) fn together(trials: &[&Responses]) -> Responses {
        let mut all = Responses::default();
        for trial in trials {
            all.latencies.merge(&trial.latencies);
            all.missed = all.missed.saturating_add(trial.missed);
        }
        all
    }

    /// Returns the percentile `per_mille` / 10.
    pub(crate) fn at(&self, per_mille: u64) -> LatencyUs {
        self.latencies.at(per_mille, self.missed)
    }
}

/// Returns the percentile `per_mille` / 10 in microseconds; `None` if it is unknown, beyond the timeout, or 0.
#[allow(clippy::cast_precision_loss, reason = "they stay far below 2^52")]
pub(crate) fn percentile(trials: &[&Responses], per_mille: u64) -> Option<Estimate> {
    let all = Responses::together(trials);
    let LatencyUs::Known(us @ 1..) = all.at(per_mille) else {
        return None;
    };
    let (value, share) = (us as f64, per_mille as f64 / 1000.0);
    let (below, mean_due) = (all.up_to(us) / all.due(), all.due() / trials.len() as f64);
    let slower = |trial: &&Responses| (below * trial.due() - trial.up_to(us)) / mean_due;
    let slower: Vec<f64> = trials.iter().map(slower).collect();
    let between_trials = Error::of(&slower, slower.len());
    // Few operations cannot tell a share exactly, even if the trials agree.
    let least = share * (1.0 - share) / all.due();
    let margin = between_trials.at_least(least).margin();
    let mut interval = Interval {
        low: all.time_of(share - margin).min(value),
        high: all.time_of(share + margin).max(value),
    };

    // The histogram ends with the slowest and the fastest operation, but other trials could go beyond them. If the interval
    // reaches an end, it also covers the spread of the trials' own percentiles.
    if share - margin <= 0.0 || share + margin >= 1.0 || between_trials.margin() <= NO_SPREAD {
        let own = |trial: &&Responses| match trial.at(per_mille) {
            LatencyUs::None => value,
            _ => trial.time_of(share),
        };
        let own = Sample::geometric_mean(&trials.iter().map(own).collect::<Vec<_>>())?;
        let spread = own.error().margin().exp();
        interval.low = interval.low.min(value / spread);
        interval.high = interval.high.max(value * spread);
    }
    Some(Estimate {
        value,
        interval: (trials.len() >= MIN_TRIALS).then_some(interval),
        trials: trials.len(),
    })
}

#[cfg(test)]
mod tests {
    use telegraft_loadgen::results::latency_histogram;

    use super::*;

    /// Returns the p99 of three trials, in which four operations take 100 µs and one is the slowest.
    fn p99(slowest: [u64; 3]) -> Estimate {
        let trials = slowest.map(|us| {
            let mut histogram = latency_histogram();
            histogram.record_n(100, 4).unwrap();
            histogram.record(us).unwrap();
            Responses {
                latencies: Latencies::of(&histogram),
                missed: 0,
            }
        });
        percentile(&trials.each_ref(), 990).unwrap()
    }

    #[test]
    fn the_slowest_of_a_few_operations_is_no_exact_p99() {
        let interval = p99([710, 1_240, 560]).interval.unwrap();
        assert!(
            interval.low < 710.0 && interval.high > 1_800.0,
            "{interval:?}"
        );
    }
}

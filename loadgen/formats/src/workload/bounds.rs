//! The bounds of values in suites and workloads.

use std::ops::RangeInclusive;
use std::time::Duration;

use telegraft_types::MIN_BYTES_PER_S;

/// Clients of a closed loop, or connections of an open one. One process can open about ten
/// thousand.
pub const CONNECTIONS: RangeInclusive<usize> = 1..=10_000;
/// The connections of an open loop without a fixed number. More would overwhelm a cluster that
/// cannot keep up.
pub const NEEDED_CONNECTIONS: RangeInclusive<usize> = 64..=4_096;
/// The shortest body, in bytes, that has room for any id: eight digits of the nonce, seven of the
/// client, eight of the number (no client sends more in a run), five of the size, four hyphens.
pub const MIN_BODY_BYTES: usize = 32;
/// The size of a message in bytes. A message must hold its id, and must fit with its JSON into a
/// request of at most 64 KiB.
pub const MESSAGE_BYTES: RangeInclusive<usize> = MIN_BODY_BYTES..=60 << 10;
/// The bandwidth of a connection, in bytes per second. The upper bound is more than a loopback
/// connection carries.
pub(crate) const BANDWIDTH: RangeInclusive<usize> = MIN_BYTES_PER_S as usize..=4_000_000_000;
/// Users, or rooms. Each costs a write before the load begins.
pub(crate) const POPULATION: RangeInclusive<usize> = 1..=100_000;
/// Users times rooms per user. Each membership costs a write before the load begins.
pub(crate) const MAX_MEMBERSHIPS: usize = 1_000_000;
/// Messages in each room before the load begins.
pub(crate) const PREFILL: RangeInclusive<usize> = 0..=100_000;
/// The largest weight of an operation or a size. Smaller weights can express every useful ratio.
pub(crate) const MAX_WEIGHT: u32 = 1_000_000;
/// The most rows in a table of message sizes, which people write by hand.
pub(crate) const MAX_SIZES: usize = 1_000;
/// The standard deviation of a size's logarithm. At 5, one size in six is above 150 times the
/// median.
pub(crate) const SIGMA: RangeInclusive<f64> = 0.001..=5.0;
/// The exponent of a popularity. At 10, the second room gets a thousandth of the first one's share.
pub(crate) const EXPONENT: RangeInclusive<f64> = 0.001..=10.0;
/// The highest rate, in arrivals per second. It is more than one machine can send.
pub const MAX_RATE: f64 = 1_000_000.0;
/// The lowest rate above zero. An hour has a few arrivals at this rate.
pub(crate) const MIN_RATE: f64 = 0.001;
/// The most stages of an open loop, which people or their scripts write.
pub(crate) const MAX_STAGES: usize = 1_000;
/// The speed of a replay, as a multiple of the recorded speed.
pub const SPEED: RangeInclusive<f64> = 0.001..=1_000.0;
/// The bounds of `--busiest`. A longer window would exceed the longest run even at the highest
/// replay speed.
pub(crate) const BUSIEST: RangeInclusive<Duration> =
    MIN_DURATION..=Duration::from_secs(1_000 * 3600);
/// The most operations in a workload's `sequence`.
pub(crate) const MAX_SEQUENCE: usize = 1_000;
/// The most faults in one run. Each needs some time to show an effect.
pub const MAX_FAULTS: usize = 100;
/// The longest duration of a run. A run keeps a few rows in memory for each second until its end.
pub const MAX_DURATION: Duration = Duration::from_secs(3600);
/// The shortest duration: timers are not more precise than this.
pub const MIN_DURATION: Duration = Duration::from_millis(1);
/// Replicas of one cluster, which all run on this machine.
pub const REPLICAS: RangeInclusive<usize> = 1..=99;
/// Trials: how often every configuration is run.
pub const TRIALS: RangeInclusive<u32> = 1..=1_000;
/// The most runs of a suite. A report keeps them all in memory.
pub const MAX_RUNS: u64 = 10_000;
/// The largest seed of a first trial. The last trial's seed, which is higher by up to 999, must fit
/// too.
pub(crate) const MAX_SEED: u64 = u64::MAX - 1_000;
/// The most entries in one of a suite's lists: workloads, replica counts or parts.
pub const MAX_LISTED: usize = 1_000;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::{trace, with_commas};

    #[test]
    fn the_documentation_states_these_bounds() {
        let text = include_str!("../../../../docs/reference/limits.md");
        for (number, what) in [
            (*POPULATION.end() as u64, "users"),
            (*POPULATION.end() as u64, "rooms"),
            (MAX_MEMBERSHIPS as u64, "memberships"),
            (*PREFILL.end() as u64, "first messages"),
            (*CONNECTIONS.end() as u64, "clients"),
            (*REPLICAS.end() as u64, "replicas"),
            (MAX_RUNS, "runs"),
            (trace::MAX_LINES, "operations"),
            (trace::MAX_NAMES as u64, "users"),
        ] {
            let bound = format!("{} {what}", with_commas(&number.to_string()));
            assert!(text.contains(&bound), "{bound}");
        }
        let history = format!("{} GiB, some", telegraft_history::MAX_HISTORY_BYTES >> 30);
        assert!(text.contains(&history), "{history}");
    }
}

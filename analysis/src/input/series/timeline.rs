//! The per-second values of a run that is plotted over time.

use std::collections::BTreeMap;

use telegraft_formats::results::{IntervalRow, LatencyUs, Tenths};

use crate::input::cluster::ReplicaSecond;
use crate::input::op::{ALL, Op, is_pseudo_operation};
use crate::input::run::sum;

/// The 100 ms bins are kept only for this many seconds. A plot of a longer run could not show
/// them.
const MAX_SECONDS_WITH_TENTHS: u32 = 60;

/// If a run ends within a second, that second gets a rate only if it lasted at least this long, in
/// seconds.
const MIN_PARTIAL_SECOND_S: f64 = 0.2;

/// The per-second samples of a run. Seconds count from the start of the measured time.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Timeline {
    /// The samples of each operation, in the order of time.
    pub(crate) operations: BTreeMap<Op, Vec<OpSecond>>,
    /// The successes in the tenths of the first [`MAX_SECONDS_WITH_TENTHS`] seconds, by operation
    /// and second.
    pub(crate) tenths: BTreeMap<Op, BTreeMap<u32, Tenths>>,
    /// The samples of each replica, in the order of time.
    pub(crate) replicas: BTreeMap<u64, Vec<ReplicaSecond>>,
}

/// The measurements of one kind of operation in one second of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OpSecond {
    pub(crate) second: u32,
    /// Operations that succeeded.
    pub(crate) ok: u64,
    /// The successes from which the rate is computed. They include operations that began in the
    /// warm-up, but none that ended after the measured time.
    completed: u64,
    /// Operations that were scheduled and did not succeed.
    pub(crate) missed: u64,
    /// The 99th percentile of the response times of successful operations; unknown for a merged
    /// run.
    p99_us: Option<u64>,
    /// The median response time of successful operations; unknown for a merged run.
    pub(crate) p50_us: Option<u64>,
    /// The longest response time of a successful operation.
    max_us: Option<u64>,
}

impl OpSecond {
    /// Returns the successes per second, in a run that lasts `duration_s`. Returns `None` if the
    /// run ended too early in this second.
    pub(crate) fn ok_per_s(&self, duration_s: f64) -> Option<f64> {
        let measured_s = (duration_s - f64::from(self.second)).min(1.0);
        if measured_s >= MIN_PARTIAL_SECOND_S {
            Some(self.completed as f64 / measured_s)
        } else {
            None
        }
    }

    /// Returns the 99th percentile of the response times of all operations that were scheduled. It
    /// is known if less than one in 100 did not succeed, as in [`LatencyUs::at`].
    pub(crate) fn p99(&self) -> LatencyUs {
        self.percentile_or_timeout(self.p99_us, 100)
    }

    /// Like [`OpSecond::p99`], for the median.
    pub(crate) fn p50(&self) -> LatencyUs {
        self.percentile_or_timeout(self.p50_us, 2)
    }

    /// Like [`OpSecond::p99`], for the maximum. A single operation that did not succeed puts it
    /// beyond the timeout.
    pub(crate) fn max(&self) -> LatencyUs {
        match self.max_us {
            _ if self.missed > 0 => LatencyUs::BeyondTimeout,
            Some(us) => LatencyUs::Known(us),
            None => LatencyUs::None,
        }
    }

    /// Adds the counts and the maximum. Percentiles cannot be merged.
    fn merge(&mut self, other: &OpSecond) {
        self.max_us = self.max_us.max(other.max_us);
        self.ok = self.ok.saturating_add(other.ok);
        self.completed = self.completed.saturating_add(other.completed);
        self.missed = self.missed.saturating_add(other.missed);
    }

    /// Returns a percentile of the successes. It is beyond the timeout if at least
    /// 1 / `one_in` of the operations did not succeed.
    fn percentile_or_timeout(&self, percentile_us: Option<u64>, one_in: u128) -> LatencyUs {
        let missed = u128::from(self.missed);
        let scheduled = u128::from(self.ok) + missed;
        match percentile_us {
            _ if missed > 0 && missed * one_in >= scheduled => LatencyUs::BeyondTimeout,
            Some(us) => LatencyUs::Known(us),
            None => LatencyUs::None,
        }
    }
}

impl Timeline {
    /// Adds a row of `intervals.csv`. After the last row, call [`Timeline::sort`].
    pub(crate) fn add(&mut self, row: &IntervalRow) {
        let sum_of_tenths = |tenths: Tenths| tenths.0.into_iter().map(u64::from).sum();
        let second = OpSecond {
            second: row.second,
            ok: row.ok,
            completed: row.ok_per_100ms.map_or(row.ok, sum_of_tenths),
            missed: sum([row.failed, row.unknown, row.unfinished].into_iter()),
            p99_us: row.response_p99_us,
            p50_us: row.response_p50_us,
            max_us: row.response_max_us,
        };
        if let Some(tenths) = row.ok_per_100ms
            && row.second < MAX_SECONDS_WITH_TENTHS
        {
            let by_second = self.tenths.entry(row.op.clone()).or_default();
            by_second.insert(row.second, tenths);
        }
        let seconds = self.operations.entry(row.op.clone()).or_default();
        seconds.push(second);
    }

    /// Returns the rate of successes in each tenth of a second, with the tenth's start. None if the
    /// run is too long or some tenths are unknown.
    pub(crate) fn tenths(&self, op: &Op, duration_s: f64) -> Option<Vec<(f64, f64)>> {
        let tenths = self.tenths.get(op)?;
        if self.operations.get(op)?.len() != tenths.len() {
            return None;
        }
        let mut points = Vec::new();
        for (second, Tenths(counts)) in tenths {
            for (nth, ok) in (0_u8..).zip(counts) {
                let start_s = f64::from(*second) + f64::from(nth) / 10.0;
                // Drop the last 100 ms if the run ends inside them: their rate would be too low.
                if start_s + 0.0999 <= duration_s {
                    points.push((start_s, f64::from(*ok) * 10.0));
                }
            }
        }
        Some(points)
    }

    /// Returns a timeline that has the operation [`ALL`]. Percentiles cannot be merged, so each
    /// second has those of its slowest kind of operation.
    pub(crate) fn all_operations(&self) -> Timeline {
        if self.operations.contains_key(ALL) {
            return self.clone();
        }
        let mut seconds: BTreeMap<u32, OpSecond> = BTreeMap::new();
        let mut tenths: BTreeMap<u32, Tenths> = BTreeMap::new();
        for (op, op_seconds) in self
            .operations
            .iter()
            .filter(|(op, _)| !is_pseudo_operation(op.as_str()))
        {
            for second in op_seconds {
                let add = |sum: &mut OpSecond| {
                    sum.merge(second);
                    sum.p50_us = sum.p50_us.max(second.p50_us);
                    sum.p99_us = sum.p99_us.max(second.p99_us);
                };
                seconds
                    .entry(second.second)
                    .and_modify(add)
                    .or_insert(*second);
            }
            for (second, op_tenths) in self.tenths.get(op).into_iter().flatten() {
                tenths.entry(*second).or_default().add(op_tenths);
            }
        }
        Timeline {
            operations: [(ALL.clone(), seconds.into_values().collect())].into(),
            tenths: [(ALL.clone(), tenths)].into(),
            replicas: BTreeMap::new(),
        }
    }

    /// Whether the tenths of all seconds are known.
    fn has_all_tenths(&self) -> bool {
        let mut operations = self.operations.iter();
        operations.all(|(op, seconds)| {
            let tenths = self.tenths.get(op);
            tenths.is_some_and(|tenths| tenths.len() == seconds.len())
        })
    }

    /// Sorts the seconds by time.
    pub(crate) fn sort(&mut self) {
        for seconds in self.operations.values_mut() {
            seconds.sort_by_key(|second| second.second);
        }
    }

    /// Merges the shards of one run by adding their counts. Percentiles cannot be merged. The
    /// replicas are the same in all shards.
    pub(crate) fn sum<'a>(shards: impl IntoIterator<Item = &'a Timeline>) -> Timeline {
        let mut sum = Timeline::default();
        let mut all_have_tenths = true;
        let mut operations: BTreeMap<&Op, BTreeMap<u32, OpSecond>> = BTreeMap::new();
        for shard in shards {
            if sum.replicas.is_empty() {
                sum.replicas.clone_from(&shard.replicas);
            }
            all_have_tenths &= shard.has_all_tenths();
            for (op, seconds) in &shard.tenths {
                let by_second = sum.tenths.entry(op.clone()).or_default();
                for (second, tenths) in seconds {
                    by_second.entry(*second).or_default().add(tenths);
                }
            }
            for (op, seconds) in &shard.operations {
                let by_second = operations.entry(op).or_default();
                for second in seconds {
                    by_second
                        .entry(second.second)
                        .and_modify(|sum| {
                            sum.merge(second);
                            sum.p99_us = None;
                            sum.p50_us = None;
                        })
                        .or_insert(*second);
                }
            }
        }
        if !all_have_tenths {
            // Some shards have no tenths, so the sums of the tenths would be too low.
            sum.tenths.clear();
        }
        for (op, seconds) in operations {
            let seconds = seconds.into_values().collect();
            sum.operations.insert(op.clone(), seconds);
        }
        sum
    }
}

#[cfg(test)]
mod tests;

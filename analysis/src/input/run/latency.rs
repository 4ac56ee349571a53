//! A run's histograms, and the percentiles in its rows.

use telegraft_formats::results::{
    ELECTION, ElectionRow, FIRST_WRITE, Latencies, LatencyUs, Percentile, RunRow,
};

use super::{Run, missed};
use crate::input::op::{ALL, Op};
use crate::stats::Responses;

/// The percentiles in `runs.csv`, in thousandths. The last is the longest latency.
pub(crate) const PER_MILLE: [u64; 6] = [P50, P90, P95, P99, P999, 1000];
pub(crate) const P50: u64 = 500;
pub(crate) const P90: u64 = 900;
pub(crate) const P95: u64 = 950;
pub(crate) const P99: u64 = 990;
pub(crate) const P999: u64 = 999;

/// Returns a percentile of the response times, if it is one of [`PER_MILLE`].
pub(crate) fn recorded_percentile(row: &RunRow, at: Percentile) -> LatencyUs {
    let columns = [
        row.response_p50_us,
        row.response_p90_us,
        row.response_p95_us,
        row.response_p99_us,
        row.response_p999_us,
        row.response_max_us,
    ];
    let index = PER_MILLE
        .iter()
        .position(|per_mille| at == (*per_mille).into());
    index.map_or(LatencyUs::None, |index| columns[index])
}

/// Returns the microseconds of a percentile, unless it is unknown or beyond the timeout.
pub(crate) fn known_us(latency: LatencyUs) -> Option<u64> {
    match latency {
        LatencyUs::Known(us) => Some(us),
        LatencyUs::BeyondTimeout | LatencyUs::None => None,
    }
}

/// Sorts the percentiles of several trials, and drops the missing ones. Those beyond the timeout
/// come last.
pub(crate) fn ascending(trials: impl Iterator<Item = LatencyUs>) -> Vec<LatencyUs> {
    let mut sorted: Vec<LatencyUs> = trials
        .filter(|latency| *latency != LatencyUs::None)
        .collect();
    sorted.sort_by_key(|latency| known_us(*latency).unwrap_or(u64::MAX));
    sorted
}

impl Run {
    /// Returns the latencies of an operation, and how many did not succeed. None if its histogram
    /// is missing.
    pub(crate) fn responses(&self, op: &Op, suffix: &str) -> Option<Responses> {
        if suffix.is_empty()
            && let Some(times) = self.election_times(op)
        {
            return Some(times);
        }
        let row = self.row(op);
        let find = || self.latencies_of(op, suffix);
        let found = if op == ALL && suffix.is_empty() {
            self.all_latencies.get_or_init(find).clone()
        } else {
            find()
        };
        // An operation that never succeeded has no histogram.
        let latencies = match found {
            Some(latencies) => latencies,
            None if row.is_some_and(|row| row.ok == 0) => Latencies::default(),
            None => return None,
        };
        Some(Responses {
            latencies,
            missed: match row {
                Some(row) => missed(row),
                None => self.total(missed),
            },
        })
    }

    /// Returns the times in `elections.csv`, if it has those of the operation. They are exact, whereas
    /// a histogram's bucket can change the third digit.
    pub(crate) fn election_times(&self, op: &Op) -> Option<Responses> {
        let time_ms: fn(&ElectionRow) -> Option<f64> = match op.as_str() {
            _ if self.elections.is_empty() => return None,
            ELECTION => |row| row.elected_ms,
            FIRST_WRITE => |row| row.first_write_ms,
            _ => return None,
        };
        let times_ms = self.elections.iter().filter_map(time_ms);
        let latencies = Latencies::exact(times_ms.map(|ms| (ms * 1e3).round() as u64));
        Some(Responses {
            missed: self.elections.len() as u64 - latencies.count(),
            latencies,
        })
    }

    /// Returns the latencies of an operation. Those of all operations may be the sum over single
    /// operations. None if some of them are unknown.
    pub(crate) fn latencies_of(&self, op: &Op, suffix: &str) -> Option<Latencies> {
        if let Some(found) = self.latencies.get(&format!("{op}{suffix}")) {
            return Some(found.clone());
        }
        if op != ALL {
            return None;
        }
        let mut sum: Option<Latencies> = None;
        for row in self.operations().filter(|row| row.op != *ALL) {
            let latencies = self.latencies.get(&format!("{}{suffix}", row.op))?;
            sum.get_or_insert_default().merge(latencies);
        }
        sum
    }
}

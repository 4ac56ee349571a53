//! Finds the trials in which an operation waited very long.

use telegraft_formats::results::{LatencyUs, RunRow};

use super::settings::CLOSED;
use crate::input::data::Data;
use crate::input::op::ALL;
use crate::input::run::{Run, known_us};

/// The shortest wait that is called a stall, in microseconds.
const STALL_US: u64 = 100_000;

/// What a CPU limit can add to a wait by design: a write may sit out one period of 100 ms at the
/// leader, and another at a follower.
const THROTTLING_US: u64 = 200_000;

/// A stall is at least this multiple of the median response time of the best trial.
const STALL_MEDIANS: u64 = 20;

/// How long the operations of a trial waited.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Waits {
    /// The median of the slowest kind of operation; `None` if it is unknown.
    median_us: Option<u64>,
    /// `None` if a closed loop got no response at all.
    pub(crate) longest_us: Option<u64>,
    has_cpu_limit: bool,
}

impl Waits {
    /// Returns `None` if the run has faults or an overload, because these are meant to cause long
    /// waits.
    pub(crate) fn from_run(run: &Run, data: &Data) -> Option<Waits> {
        let is_overload = data
            .workload_of(run)
            .is_some_and(|workload| workload.overload);
        if is_overload || run.is_stress() || run.has_faults() {
            return None;
        }
        let longest = |column: fn(&RunRow) -> LatencyUs| {
            run.operations()
                .filter_map(|row| known_us(column(row)))
                .max()
        };
        // The row has no maximum if an operation got no response, so also read the histogram.
        let histogram_max_us = run
            .latencies_of(ALL, "")
            .and_then(|latencies| known_us(latencies.at(1000, 0)));
        let longest_us = longest(|row| row.response_max_us).max(histogram_max_us);
        let had_no_response = run.config().arrival == CLOSED && run.total(|row| row.ok) == 0;
        Some(Waits {
            has_cpu_limit: run.config().cpus().is_some(),
            median_us: longest(|row| row.response_p50_us),
            longest_us: if had_no_response {
                None
            } else {
                Some(longest_us.unwrap_or(0))
            },
        })
    }

    /// Returns the shortest wait that is a stall among these trials.
    pub(crate) fn stall_us(trials: impl Iterator<Item = Waits>) -> u64 {
        let best_median_us = trials
            .filter_map(|waits| waits.median_us)
            .min()
            .unwrap_or(0);
        STALL_US.max(best_median_us.saturating_mul(STALL_MEDIANS))
    }

    /// Whether the longest wait is at least `stall_us` and is too long for throttling alone, or no
    /// response came at all.
    pub(crate) fn has_stall(self, stall_us: u64) -> bool {
        let shortest_us = if self.has_cpu_limit {
            stall_us.max(STALL_US + THROTTLING_US)
        } else {
            stall_us
        };
        self.longest_us.is_none_or(|us| us >= shortest_us)
    }
}

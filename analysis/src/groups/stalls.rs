//! Finds the trials in which an operation waited very long.

use telegraft_formats::results::{LatencyUs, RunRow};

use super::disturbance::was_suspended;
use super::group::Group;
use super::settings::CLOSED;
use crate::input::data::Data;
use crate::input::run::{Run, known_us};

/// The only stage in `stages.csv` that followers report too.
pub(crate) const LOG_WRITE: &str = "log_write";

/// The shortest wait that is called a stall, in microseconds.
const STALL_US: u64 = 100_000;

/// What a CPU limit can add to a wait by design: a write may sit out one period of 100 ms at the
/// leader, and another at a follower.
const THROTTLING_US: u64 = 200_000;

/// A stall is at least this multiple of the median response time of the best trial.
const STALL_MEDIANS: u64 = 20;

/// A trial in which an operation waited very long.
pub(crate) struct Stall<'a> {
    pub(crate) run: &'a Run,
    pub(crate) wait_ms: f64,
}

impl Stall<'_> {
    /// Counts the replicas whose p99 of log writes is at least half the wait.
    pub(crate) fn replicas_with_slow_log_writes(&self) -> usize {
        let rows = self.run.stages.iter().filter(|row| row.stage == LOG_WRITE);
        let p99_ms = rows.filter_map(|row| Some(row.p99_us? as f64 / 1e3));
        p99_ms.filter(|ms| *ms >= self.wait_ms / 2.0).count()
    }
}

/// Returns the stalls of a group's included trials.
pub(crate) fn stalls<'a>(group: &Group<'a>, data: &Data) -> Vec<Stall<'a>> {
    let trials: Vec<(&'a Run, Waits)> = group
        .included_runs
        .iter()
        .filter_map(|&run| Some((run, Waits::from_run(run, data)?)))
        .collect();
    let stall_us = Waits::stall_us(trials.iter().map(|(_, waits)| *waits));
    let mut stalls = Vec::new();
    for (run, waits) in trials {
        if waits.has_stall(stall_us) && !was_suspended(run) {
            let wait_ms = match waits.longest_us {
                Some(us) => us as f64 / 1e3,
                None => run.config().duration_s * 1e3,
            };
            stalls.push(Stall { run, wait_ms });
        }
    }
    stalls
}

/// How long the operations of a trial waited.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Waits {
    /// The median of the slowest kind of operation, or a normal send among quick reads would be a stall.
    /// `None` if it is unknown.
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
            .operations()
            .filter_map(|row| known_us(run.latencies_of(&row.op, "")?.at(1000, 0)))
            .max();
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

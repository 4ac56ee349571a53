//! Reads the times after faults: the write outage, the catch-up time and the join time.
//!
//! Unlike a latency, such a time may be 0, a lower bound, or shorter than its resolution. A ratio
//! would then be undefined or arbitrary, so the sides are compared by an
//! [`AbsoluteChange`](super::absolute_change::AbsoluteChange).

use telegraft_formats::results::PositionRow;

use super::trial::{Reading, Statistic, TrialValue};

use crate::input::run::Run;

/// The name that the times after faults have in the column of operations.
pub(super) const FAULT: &str = "fault";

/// Returns the times that a run measured. A stress run draws its own faults, so it has none that
/// could be compared.
pub(super) fn readings(run: &Run) -> Vec<Reading> {
    if run.is_stress() {
        return Vec::new();
    }
    let seconds = Some(run.config().duration_s);
    let reading = |statistic, time, is_lower_bound, resolution| Reading {
        resolution,
        is_lower_bound,
        lost_quorum: run.lost_quorum(),
        ..Reading::new(FAULT, statistic, TrialValue::Rate(time, 1.0), seconds)
    };
    let outage = run.outage().map(|outage| {
        // An ordinary gap counts as 0, although the fault may have caused it.
        let ignored_ms = run.gap_after_faults_ms().unwrap_or(0.0) - outage.ms;
        reading(
            Statistic::Outage,
            outage.ms,
            outage.is_lower_bound,
            ignored_ms,
        )
    });
    let catch_up = run.catch_up().map(|took| {
        let poll_ms = PositionRow::POLL_INTERVAL_MS as f64;
        reading(Statistic::CatchUp, took.ms, took.is_unended, poll_ms)
    });
    let join = run.join_time().map(|took| {
        let poll_s = run.join_resolution_s();
        reading(Statistic::JoinTime, took.seconds, took.is_unended, poll_s)
    });
    [outage, catch_up, join].into_iter().flatten().collect()
}

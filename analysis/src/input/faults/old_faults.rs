//! Reconstructs the faults of a run without `faults.csv`, from its events and its one outage.
//!
//! ⚠ These rules are for results before version 0.1.2, and must not grow. What they cannot tell
//! stays unknown.
//!
//! | question | evidence |
//! |---|---|
//! | When was a fault planned? | `suite.toml`; without it, the event's time rounded down to 100 ms |
//! | What was its gap? | `failover_ms`, if all faults were planned for one time |
//! | How long did its election take? | `new_leader_ms`, if no other fault hit the leader |
//! | Was the leader lost? | it was killed, or another was elected after its pause or partition |
//! | Did writes fail to resume? | the event `last-write`; |
//! | | or operations failed, and the outage reaches from a fault to the end of the run; |
//! | | or the end of the run lifted a pause or a partition after which no send had succeeded; |
//! | | or it lifted the only fault of the leader, whose outage had lasted until then |

use telegraft_formats::results::{EventKind, EventRow, FaultRow, Measurement};
use telegraft_formats::workload::{Fault, FaultAction, FaultTarget};

use crate::input::faults::{FaultPlan, RunFault};
use crate::input::positions::{RETURNS, is_among, time_ms};
use crate::input::quarters::RunQuarters;
use crate::input::run::{Run, hits_leader, missed};

const IN_FLIGHT_MS: f64 = FaultRow::IN_FLIGHT_MS as f64;

/// How far the time of a fault's event may be from the start of its outage, in milliseconds.
const EVENT_SKEW_MS: f64 = 20.0;

/// Users plan faults at multiples of this time, and the injection takes less.
const PLANNING_STEP_MS: u64 = 100;

/// Returns the action and the role of an event that begins a fault.
pub(in crate::input) fn begun_fault(
    event: &EventRow,
) -> Option<(FaultAction, Option<FaultTarget>)> {
    let action = event.event.as_str().parse().ok()?;
    if action == FaultAction::Add {
        return Some((action, None));
    }
    Some((action, Some(event.detail.parse().ok()?)))
}

/// Returns the faults of a run. `schedule` is that of its workload, and may be empty.
pub(in crate::input) fn reconstruct(run: &Run, schedule: &[Fault]) -> Vec<RunFault> {
    let Some(gap_ms) = run.gap_after_faults_ms() else {
        return Vec::new();
    };
    let mut unmatched = schedule.to_vec();
    let has_one_leader_fault = run.events.iter().filter(|row| hits_leader(row)).count() == 1;
    let new_leader_ms = run.config().measures.value(Measurement::NewLeaderMs);
    let mut faults = Vec::new();
    for (index, event) in run.events.iter().enumerate() {
        let Some((action, role)) = begun_fault(event) else {
            continue;
        };
        let mut later = run.events[index + 1..].iter();
        let end = later.find(|row| row.replica == event.replica && is_among(row, &RETURNS));
        let start_ms = time_ms(event);
        let end_ms = end.filter(|_| !action.changes_members()).map(time_ms);
        let rounded = FaultPlan {
            action,
            role,
            start_ms: round_down(start_ms),
            end_ms: end_ms
                .filter(|_| action != FaultAction::Restart)
                .map(round_down),
        };
        let mut plan = take_planned(&mut unmatched, rounded).unwrap_or(rounded);
        plan.end_ms = plan.end_ms.filter(|end| *end < run.duration_ms());
        faults.push(RunFault {
            plan,
            replica: event.replica,
            start_ms,
            end_ms,
            gap_start_ms: None,
            gap_ms: None,
            is_unended: false,
            lost_leader: lost_leader(run, event),
            new_leader_ms: new_leader_ms.filter(|_| has_one_leader_fault && hits_leader(event)),
            first_write_ms: None,
        });
    }
    if faults.is_sorted_by(|a, b| a.plan.start_ms == b.plan.start_ms) {
        for fault in &mut faults {
            fault.gap_ms = Some(gap_ms);
        }
    }
    if let Some(last) = faults.last_mut() {
        last.is_unended = is_unended(run, gap_ms);
    }
    faults
}

fn round_down(ms: u64) -> u64 {
    ms - ms % PLANNING_STEP_MS
}

/// Removes the first fault with the action and role of `seen` from a schedule, and returns it.
fn take_planned(schedule: &mut Vec<Fault>, seen: FaultPlan) -> Option<FaultPlan> {
    let index = schedule.iter().position(|fault| {
        fault.action == seen.action && seen.role.is_none_or(|role| role == fault.to)
    })?;
    let fault = schedule.remove(index);
    let end = fault.lasts.map(|lasts| fault.at + lasts);
    Some(FaultPlan {
        start_ms: fault.at.as_millis() as u64,
        end_ms: end.map(|end| end.as_millis() as u64),
        ..seen
    })
}

fn lost_leader(run: &Run, fault: &EventRow) -> bool {
    match fault.event.known() {
        _ if !hits_leader(fault) => false,
        Some(EventKind::Restart) => false,
        Some(EventKind::Pause | EventKind::Partition) => {
            let new_leader_ms = run.config().measures.value(Measurement::NewLeaderMs);
            let mut later = run.events.iter().filter(|row| row.at_s > fault.at_s);
            new_leader_ms.is_some() || later.any(|row| row.event == EventKind::Leader)
        }
        _ => true,
    }
}

fn is_unended(run: &Run, outage_ms: f64) -> bool {
    run.events.iter().any(|event| {
        event.event == EventKind::LastWrite
            || begins_final_outage(run, event, outage_ms)
            || is_lifted_during_outage(run, event, outage_ms)
    })
}

/// Whether `event` begins a fault whose outage lasts to the end of the measured time. Early
/// versions wrote no [`EventKind::LastWrite`] event.
fn begins_final_outage(run: &Run, event: &EventRow, outage_ms: f64) -> bool {
    // Only the beginning of a fault names the role of its replica.
    let begins_fault = event.event.is_fault() && !event.detail.is_empty();
    let remaining_ms = (run.config().duration_s - event.at_s) * 1e3;
    let lasts_to_the_end = outage_ms > IN_FLIGHT_MS
        && (remaining_ms - IN_FLIGHT_MS..remaining_ms + EVENT_SKEW_MS).contains(&outage_ms);
    begins_fault && run.total(missed) > 0 && lasts_to_the_end
}

/// Whether `event` begins a fault that was lifted at the end of the run, before writes resumed.
fn is_lifted_during_outage(run: &Run, event: &EventRow, outage_ms: f64) -> bool {
    if !is_among(event, &[EventKind::Pause, EventKind::Partition]) {
        return false;
    }
    let end_s = run.config().duration_s;
    let is_lifted = run.events.iter().any(|later| {
        let ends_fault = is_among(later, &[EventKind::Resume, EventKind::Mend]);
        ends_fault && later.replica == event.replica && later.at_s >= end_s
    });
    if !is_lifted {
        return false;
    }
    if has_no_send_after(run, event.at_s, outage_ms) {
        return true;
    }
    // Otherwise the longest outage may be that of another fault.
    let is_only_one = run.events.iter().filter(|row| hits_leader(row)).eq([event]);
    is_only_one && outage_ms + IN_FLIGHT_MS >= (end_s - event.at_s) * 1e3
}

/// Whether clients waited, and only sends that were in flight succeeded after a fault. At a low
/// rate, the outage begins only with the next send, so its length does not show this.
fn has_no_send_after(run: &Run, fault_s: f64, outage_ms: f64) -> bool {
    let Some(last_send_s) = run.quarters.and_then(RunQuarters::last_send_s) else {
        return false;
    };
    let silence_ms = (run.config().duration_s - last_send_s) * 1e3;
    // The time of the last send is rounded down, so the tolerance is wider than for other gaps.
    let tolerated_ms =
        FaultRow::tolerated_gap_ms(run.ordinary_gap_ms().unwrap_or(0.0)) + FaultRow::JITTER_MS;
    (last_send_s - fault_s) * 1e3 <= IN_FLIGHT_MS && silence_ms.min(outage_ms) > tolerated_ms
}

//! The timed faults of a benchmark run, from its events.

use telegraft_formats::results::{EventKind, EventRow, RunVerdict};
use telegraft_formats::workload::{Fault, FaultTarget};

use super::group::Group;
use crate::input::run::{Run, hits_leader};

/// Returns the events that begin a fault. Only these name the role of their replica.
pub(crate) fn injected(run: &Run) -> impl Iterator<Item = &EventRow> {
    let faults = run.events.iter().filter(|row| row.event.is_fault());
    faults.filter(|row| row.detail.parse::<FaultTarget>().is_ok())
}

/// Returns the longest time by which a fault began later than planned, in seconds.
pub(crate) fn longest_delay_s(run: &Run, planned: &[Fault]) -> Option<f64> {
    let mut planned: Vec<_> = planned.iter().map(|fault| fault.at).collect();
    planned.sort();
    let additions = run.events.iter().filter(|row| row.event == EventKind::Add);
    let mut began: Vec<f64> = injected(run).chain(additions).map(|row| row.at_s).collect();
    began.sort_by(f64::total_cmp);
    if began.len() != planned.len() {
        return None;
    }
    let times = began.into_iter().zip(planned);
    times
        .map(|(began_s, at)| began_s - at.as_secs_f64())
        .reduce(f64::max)
}

/// Returns how long a pause or a partition lasted, if it ended during the run.
pub(crate) fn duration_s(run: &Run, fault: &EventRow) -> Option<f64> {
    let end_kind = match fault.event.known()? {
        EventKind::Pause => EventKind::Resume,
        EventKind::Partition => EventKind::Mend,
        _ => return None,
    };
    let mut later = run.events.iter().filter(|row| row.at_s > fault.at_s);
    let end = later.find(|row| row.event == end_kind && row.replica == fault.replica)?;
    Some(end.at_s - fault.at_s)
}

/// Whether the only fault hit the leader, and left a majority. A pause or a partition that ended
/// without an election is no failover.
pub(crate) fn is_one_failover(run: &Run) -> bool {
    let [fault] = injected(run).collect::<Vec<_>>()[..] else {
        return false;
    };
    let has_leader_returned = duration_s(run, fault).is_some() && !run.lost_leader();
    hits_leader(fault) && !has_leader_returned && !run.lost_quorum()
}

/// Whether the leader changed more often than a planned fault hit it.
pub(crate) fn has_unplanned_election(run: &Run) -> bool {
    // A leader without a quorum steps down.
    if run.lost_quorum() {
        return false;
    }
    let planned = injected(run).filter(|fault| hits_leader(fault));
    // Without events.csv, the number of faults is unknown.
    let is_unknown = run.is_stress() || run.has_faults() && run.events.is_empty();
    // A lost host interrupts its run, and the loss of its replicas explains an election.
    let may_have_lost_host =
        run.config().hosts.is_some() && run.line().verdict == RunVerdict::Interrupted;
    !is_unknown && !may_have_lost_host && run.leader_changes() > planned.count() as u64
}

/// Whether a valid trial lost its quorum. The schedule of faults then decides the outage.
pub(crate) fn any_lost_quorum(group: &Group<'_>) -> bool {
    group.included_runs.iter().any(|run| run.lost_quorum())
}

/// Whether no valid trial had an outage for certain, and the gap of one could not be judged.
pub(crate) fn has_unknown_outage(group: &Group<'_>) -> bool {
    let outages = group.per_trial(Run::outage);
    group.has_writes()
        && outages.len() < group.per_trial(Run::gap_after_faults_ms).len()
        && outages.iter().all(|outage| outage.ms == 0.0)
}

/// Whether operations of a valid trial may have succeeded only because its end lifted a fault.
pub(crate) fn any_lifted_during_outage(group: &Group<'_>) -> bool {
    let mut runs = group.included_runs.iter();
    runs.any(|run| run.was_lifted_during_outage())
}

/// Whether only one of two clusters lost its quorum. Their ratio would then measure the schedule of
/// faults.
pub(crate) fn differ_in_quorum(one: &Group<'_>, other: &Group<'_>) -> bool {
    !other.is_null_system() && any_lost_quorum(one) != any_lost_quorum(other)
}

/// A configuration, or a curve of configurations with the same faults.
pub(crate) trait MayHaveFaults {
    fn has_faults(&self) -> bool;
}

impl MayHaveFaults for &Group<'_> {
    fn has_faults(&self) -> bool {
        Group::has_faults(self)
    }
}

impl MayHaveFaults for Vec<&Group<'_>> {
    fn has_faults(&self) -> bool {
        self.first().is_some_and(|group| group.has_faults())
    }
}

/// Keeps what ran without faults. A run with faults has no steady state, so whatever describes one
/// takes its input from here.
pub(crate) fn fault_free<T: MayHaveFaults>(mut results: Vec<T>) -> Vec<T> {
    results.retain(|result| !result.has_faults());
    results
}

//! Notes when each planned fault began and ended, and how long the election after it took.

use std::collections::BTreeMap;
use std::time::Duration;

use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::{PositionRow, ReplicaRole};
use telegraft_formats::workload::{Fault, FaultAction, FaultTarget};
use tokio::task::JoinSet;
use tokio::time::Instant;

/// A planned fault that has begun.
#[derive(Clone, Debug)]
pub(crate) struct BegunFault {
    pub(crate) planned: Fault,
    /// The replica that it hit or added.
    pub(crate) replica: NodeId,
    pub(crate) start: Instant,
    /// When the replica was started, resumed or reconnected.
    pub(crate) end: Option<Instant>,
    /// The time until another replica was seen to lead.
    pub(crate) election: Option<Duration>,
}

/// Whether a fault takes the leader away without a handover.
pub(crate) fn needs_election(fault: &Fault) -> bool {
    use FaultAction::{Kill, Partition, Pause, Replace};
    fault.to == FaultTarget::Leader && matches!(fault.action, Kill | Pause | Partition | Replace)
}

/// Returns the longest election after a kill, pause or partition of the leader; `None` unless each
/// of them led to a new leader.
pub(crate) fn longest_election(faults: &[BegunFault]) -> Option<Duration> {
    let elections: Option<Vec<Duration>> = faults
        .iter()
        .filter(|fault| needs_election(&fault.planned))
        .filter(|fault| fault.planned.action != FaultAction::Replace)
        .map(|fault| fault.election)
        .collect();
    elections?.into_iter().max()
}

#[derive(Default)]
pub(super) struct FaultLog {
    /// By the index in the schedule.
    faults: BTreeMap<usize, BegunFault>,
    election: Option<Election>,
    /// The replicas that could succeed the leader, by the index of its fault.
    candidates: BTreeMap<usize, Vec<NodeId>>,
}

/// The wait for a new leader after a fault.
struct Election {
    fault_index: usize,
    /// Has one task, which returns when it saw the leader. Dropping the set aborts the task.
    watcher: JoinSet<Instant>,
}

impl FaultLog {
    pub(super) fn begin(&mut self, index: usize, planned: Fault, replica: NodeId, start: Instant) {
        let fault = BegunFault {
            planned,
            replica,
            start,
            end: None,
            election: None,
        };
        self.faults.insert(index, fault);
    }

    pub(super) fn end(&mut self, index: usize) {
        self.fault(index).end = Some(Instant::now());
    }

    pub(super) fn get(&self, index: usize) -> &BegunFault {
        &self.faults[&index]
    }

    fn fault(&mut self, index: usize) -> &mut BegunFault {
        self.faults.get_mut(&index).expect("the fault has begun")
    }

    /// Times the election after a fault. `elected` completes once one of the `candidates` leads.
    pub(super) fn watch_election(
        &mut self,
        fault_index: usize,
        candidates: Vec<NodeId>,
        elected: impl Future<Output = ()> + Send + 'static,
    ) {
        self.candidates.insert(fault_index, candidates);
        let mut watcher = JoinSet::new();
        watcher.spawn(async {
            elected.await;
            Instant::now()
        });
        self.election = Some(Election {
            fault_index,
            watcher,
        });
    }

    /// Ends the wait for an election, so that a later one is not charged to its fault. `leader`
    /// is the replica that leads now, if that is known.
    pub(super) fn stop_watching(&mut self, leader: Option<NodeId>) {
        let Some(mut election) = self.election.take() else {
            return;
        };
        let fault = self.fault(election.fault_index);
        if let Some(Ok(seen_at)) = election.watcher.try_join_next() {
            fault.election = Some(seen_at - fault.start);
        } else if leader.is_some_and(|leader| leader != fault.replica) {
            fault.election = Some(fault.start.elapsed());
        }
    }

    /// Returns the faults in the order in which they began. The times of the `positions` count from
    /// `from`.
    pub(super) fn finish(mut self, positions: &[PositionRow], from: Instant) -> Vec<BegunFault> {
        self.stop_watching(None);
        // The poll of the positions keeps its connections, so it may be the first to see the leader
        // of a program that is slow to accept new ones.
        for (index, candidates) in std::mem::take(&mut self.candidates) {
            let fault = self.fault(index);
            let polled = positions
                .iter()
                .filter(|row| row.role == ReplicaRole::Leader && candidates.contains(&row.replica))
                .find_map(|row| {
                    (from + Duration::from_millis(row.at_ms)).checked_duration_since(fault.start)
                });
            if let Some((watched, polled)) = fault.election.zip(polled) {
                fault.election = Some(watched.min(polled));
            }
        }
        let mut faults: Vec<BegunFault> = self.faults.into_values().collect();
        faults.sort_by_key(|fault| fault.start);
        faults
    }
}

#[cfg(test)]
mod tests {
    use telegraft_formats::suite::parse_fault;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_election_ends_with_the_first_poll_that_sees_a_candidate_lead() {
        let leads = |at_ms, replica| PositionRow {
            schema_version: 1,
            run_id: "run".to_owned(),
            at_ms,
            replica,
            role: ReplicaRole::Leader.into(),
            term: 1,
            applied_index: 0,
            last_index: 0,
        };
        for (polled_ms, expected_ms) in [(3_094, 2_094), (3_350, 2_320)] {
            let from = Instant::now();
            let partition = parse_fault("at=1s,action=partition,to=leader").unwrap();
            let mut log = FaultLog::default();
            log.begin(0, partition, 1, from + partition.at);
            let elected = tokio::time::sleep(Duration::from_millis(3_320));
            log.watch_election(0, vec![2, 3], elected);
            tokio::time::sleep(Duration::from_secs(5)).await;
            let positions = [leads(0, 2), leads(1_500, 1), leads(polled_ms, 3)];
            let faults = log.finish(&positions, from);
            assert_eq!(faults[0].election, Some(Duration::from_millis(expected_ms)));
        }
    }
}

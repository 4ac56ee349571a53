//! Notes when each planned fault began and ended, and how long the election after it took.

use std::collections::BTreeMap;
use std::time::Duration;

use telegraft_cluster::raft::NodeId;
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

    fn fault(&mut self, index: usize) -> &mut BegunFault {
        self.faults.get_mut(&index).expect("the fault has begun")
    }

    /// Times the election after a fault. `elected` completes once another replica leads.
    pub(super) fn watch_election(
        &mut self,
        fault_index: usize,
        elected: impl Future<Output = ()> + Send + 'static,
    ) {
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

    /// Returns the faults in the order in which they began.
    pub(super) fn finish(mut self) -> Vec<BegunFault> {
        self.stop_watching(None);
        let mut faults: Vec<BegunFault> = self.faults.into_values().collect();
        faults.sort_by_key(|fault| fault.start);
        faults
    }
}

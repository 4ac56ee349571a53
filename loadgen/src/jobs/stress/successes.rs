//! Tracks successful sends and reads. The nemesis waits for them between its steps, and a run is
//! conclusive only if operations succeeded after the first fault.

use std::collections::BTreeMap;

use telegraft_cluster::raft::NodeId;
use tokio::time::Instant;

/// An acknowledged send.
#[derive(Clone, Copy, Debug)]
pub(super) struct Acknowledgement {
    /// When the send began.
    pub(super) began: Instant,
    pub(super) room: u64,
    pub(super) seq: u64,
}

/// Whether a send and a read have succeeded that began after the first fault.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct SuccessesUnderFaults {
    pub(super) send: bool,
    pub(super) read: bool,
}

/// The successes of the load.
#[derive(Debug, Default)]
pub(super) struct Successes {
    /// The number of acknowledged sends.
    pub(super) sends: u64,
    /// When an operation last timed out. The cluster may only be slow then.
    pub(super) last_timeout: Option<Instant>,
    /// For each replica, the acknowledged send that began last.
    newest_sends: BTreeMap<NodeId, Acknowledgement>,
    /// When the last answered read has begun. Local reads and inboxes do not count.
    last_read: Option<Instant>,
    /// For each replica, when the last complete reading of all rooms has begun.
    last_rereads: BTreeMap<NodeId, Instant>,
}

impl Successes {
    pub(super) fn record_send(&mut self, replica: NodeId, send: Acknowledgement) {
        self.sends += 1;
        let newest = self.newest_sends.entry(replica).or_insert(send);
        if send.began > newest.began {
            *newest = send;
        }
    }

    pub(super) fn record_read(&mut self, began: Instant) {
        self.last_read = self.last_read.max(Some(began));
    }

    pub(super) fn record_reread(&mut self, replica: NodeId, began: Instant) {
        self.last_rereads.insert(replica, began);
    }

    /// Returns the newest send that was acknowledged by a replica outside `except`.
    pub(super) fn newest_send(&self, except: &[NodeId]) -> Option<Acknowledgement> {
        let others = self
            .newest_sends
            .iter()
            .filter(|(id, _)| !except.contains(id));
        others.map(|(_, send)| *send).max_by_key(|send| send.began)
    }

    /// Whether a send that began after `since` was acknowledged, by a replica that is not among
    /// `except`.
    pub(super) fn has_sent(&self, since: Instant, except: &[NodeId]) -> bool {
        self.newest_send(except)
            .is_some_and(|send| send.began > since)
    }

    /// Whether all rooms were read after `since`, from a replica that is not among `except`.
    pub(super) fn has_reread(&self, since: Instant, except: &[NodeId]) -> bool {
        let mut readings = self.last_rereads.iter();
        readings.any(|(id, began)| *began > since && !except.contains(id))
    }

    /// Whether all rooms were ever read from this replica as the leader.
    pub(super) fn has_led(&self, replica: NodeId) -> bool {
        self.last_rereads.contains_key(&replica)
    }

    pub(super) fn under_faults(&self, first_fault: Instant) -> SuccessesUnderFaults {
        SuccessesUnderFaults {
            send: self.has_sent(first_fault, &[]),
            read: self.last_read > Some(first_fault),
        }
    }
}

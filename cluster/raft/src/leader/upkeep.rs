//! What the driver asks of a leader besides writes and reads.

use std::time::Duration;

use super::Leader;
use crate::io::PeerProgress;
use crate::time::Time;
use crate::types::{LogIndex, NodeId};

impl Leader {
    /// Makes the next flush begin a round, and returns the number of that round.
    pub(crate) fn ask_for_round(&mut self) -> u64 {
        self.heartbeat_due = true;
        self.rounds.newest() + 1
    }

    /// The lowest match index of the followers that progressed within `timeout` and will not skip ahead by a checkpoint.
    pub(crate) fn all_have(&self, now: Time, timeout: Duration, ignored: &[NodeId]) -> LogIndex {
        let peers = self.peers.iter().filter(|(id, _)| !ignored.contains(id));
        let peers = peers
            .map(|(_, peer)| peer)
            .filter(|peer| !peer.is_left_behind());
        let alive = peers.filter(|peer| now < peer.progressed_at + timeout);
        let matched = alive.map(|peer| peer.match_index).min();
        matched.unwrap_or(LogIndex::MAX)
    }

    pub(crate) fn open_bytes(&self) -> usize {
        self.open_bytes
    }

    pub(crate) fn is_transferring(&self) -> bool {
        self.transfer.is_some()
    }

    /// Records that this replica's log begins with `first` now.
    pub(crate) fn log_begins_with(&mut self, first: LogIndex) {
        for peer in self.peers.values_mut() {
            peer.log_begins_with(first);
        }
    }

    /// Resets the followers' acknowledged indexes, so that their next responses cannot be taken for a loss of entries.
    pub(crate) fn forget_acknowledgements(&mut self) {
        for peer in self.peers.values_mut() {
            peer.history.acknowledged = 0;
        }
    }

    /// Returns the progress of each peer.
    pub(crate) fn progress(&self) -> Vec<PeerProgress> {
        let peers = self.peers.iter();
        peers
            .map(|(id, peer)| PeerProgress {
                id: *id,
                match_index: peer.match_index,
                probing: peer.is_probing(),
                needs_checkpoint: peer.needs_checkpoint,
            })
            .collect()
    }
}

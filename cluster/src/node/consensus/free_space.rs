//! Decisions that depend on the space on the disks: what a leader keeps for its followers, and whether its majority has space.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::health::Judgement;
use super::{Consensus, HOUSEKEEPING};
use crate::node::mailboxes::writer::Queued;
use crate::node::peers::wire::Frame;
use crate::raft::{LogIndex, NodeId};
use crate::time::Time;

/// The most dropped entries that a leader keeps for its followers, in bytes. Clients send far less while a follower gets a
/// checkpoint, so the follower can go on from there.
const MAX_HELD_BYTES: u64 = 1 << 30;
/// How long a follower's report of a full disk stays valid.
const REPORT_LIFETIME: Duration = HOUSEKEEPING.saturating_mul(6);

/// The reports of full disks that followers send to their leader.
#[derive(Debug, Default)]
pub(super) struct FullDisks {
    /// When each follower last reported a full disk. A follower repeats the report while its disk is full, so an old report
    /// expires.
    received: BTreeMap<NodeId, Time>,
    /// When this replica last reported a full disk; none if it has reported free space since.
    sent: Option<Time>,
}

impl FullDisks {
    /// Whether a follower has lately reported a full disk.
    pub(super) fn contains(&self, peer: NodeId) -> bool {
        self.received.contains_key(&peer)
    }
}

impl Consensus {
    /// Removes the entries of dropped messages from the start of the log, except those that a follower still needs.
    pub(super) fn shorten_log(&mut self, now: Time) {
        let Some(beginning) = self.reader.beginning(self.first_to_keep(now)) else {
            return;
        };
        if beginning.base >= self.core.status().first_index {
            self.core.forget_through(beginning.base);
            self.unwritten.push_back(Queued {
                append: None,
                beginning: Some(beginning),
                at: now,
            });
            self.feed_writer();
        }
    }

    /// The first entry that the log must keep. ⚠ A leader waits for its followers only while the entries that it holds for them
    /// take less space than its disk has left. A majority has these entries, and a checkpoint can replace them. It never
    /// waits for a follower whose disk is full: that one cannot store the entries, and the checkpoint frees its disk.
    fn first_to_keep(&self, now: Time) -> LogIndex {
        let full: Vec<NodeId> = self.full_disks.received.keys().copied().collect();
        let first = |timeout| {
            let forgettable = self.core.forgettable_without(now, timeout, &full);
            self.dropped_before.clamp(1, forgettable + 1)
        };
        let (for_followers, for_itself) = (
            first(self.admission.follower_timeout),
            first(Duration::ZERO),
        );
        let held_bytes = self.reader.bytes_between(for_followers, for_itself);
        if held_bytes > self.context.shared.free_bytes().min(MAX_HELD_BYTES) {
            for_itself
        } else {
            for_followers
        }
    }

    /// Tells the leader while this replica's disk is full, and when it has space again. ⚠ The report must leave before the
    /// acknowledgement of entries in the ballast's space, or the leader would take further writes.
    pub(super) fn report_disk(&mut self, now: Time) {
        let is_full = self.context.shared.health.is_full();
        let is_due = match self.full_disks.sent {
            Some(sent) => !is_full || now >= sent + HOUSEKEEPING,
            None => is_full,
        };
        if is_due
            && let Some(leader) = self.core.status().leader
            && self.channels.peers.send(leader, Frame::Disk { is_full })
        {
            self.full_disks.sent = is_full.then_some(now);
        }
    }

    /// Records a follower's report that its disk is full, or has space again.
    pub(super) fn disk_reported(&mut self, now: Time, peer: NodeId, is_full: bool) {
        if is_full {
            self.full_disks.received.insert(peer, now);
        } else {
            self.full_disks.received.remove(&peer);
        }
        self.publish_majority_space(now);
    }

    /// Publishes whether each majority of this leader needs a follower whose disk is full. Clients' writes would then spend the
    /// ballast that this follower needs to free its disk.
    pub(super) fn publish_majority_space(&mut self, now: Time) {
        let full = &mut self.full_disks.received;
        full.retain(|_, at| now.since(*at) < REPORT_LIFETIME);
        let (full, followers) = (&self.full_disks.received, self.judge_followers(now));
        let has_space = |id| followers.get(&id).is_none_or(Judgement::can_store);
        let lacks_space = !full.is_empty() && !self.core.members().1.agree(has_space);
        let published = &self.context.shared.majority_lacks_space;
        if published.swap(lacks_space, Ordering::Relaxed) != lacks_space && lacks_space {
            let replicas: Vec<_> = full.keys().collect();
            tracing::warn!(
                "writes are refused, because the disks of replicas {replicas:?} are full"
            );
        }
    }
}

//! Decides which replica has diverged when states differ, and keeps it from leading.
//!
//! ⚠ The leader itself may have diverged: its state was never compared, or it has restarted since. So it blames a
//! follower only once no majority can differ from the leader. If a majority does differ, the leader stops serving.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::{self, Discriminant};
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::Consensus;
use crate::log::{LastCopy, Notice};
use crate::node::mailboxes::Compared;
use crate::node::peers::wire::Frame;
use crate::raft::{Contradiction, LogIndex, Message, NodeId, Term};
use crate::time::Time;

/// What this replica knows about peers that disagree with it.
#[derive(Debug, Default)]
pub(super) struct Divergence {
    /// What the reports of each follower have shown, while this replica leads.
    followers: BTreeMap<NodeId, Finding>,
    /// The followers that a majority has outvoted. Their differing digests are not evidence that this leader has diverged.
    outvoted: BTreeSet<NodeId>,
    /// The last contradiction that was logged, with its sender and term. A peer repeats it with each heartbeat.
    logged: Option<(NodeId, Term, Discriminant<Contradiction>)>,
    data_dir: PathBuf,
    /// Whether `data_dir` has the [`LastCopy`] notice.
    has_notice: bool,
}

#[derive(Clone, Copy, Debug)]
enum Finding {
    /// The follower has the same state up to this entry.
    SameThrough(LogIndex),
    /// The peer's state differs at this entry and all later ones. The peer is notified once for each of its reports, because a
    /// restart may repair it.
    Differs { index: LogIndex, is_told: bool },
}

impl Divergence {
    pub(super) fn new(data_dir: PathBuf) -> Self {
        Divergence {
            data_dir,
            ..Divergence::default()
        }
    }

    pub(super) fn note(&mut self, follower: NodeId, compared: Compared) {
        let Compared { index, is_same } = compared;
        let finding = if is_same {
            self.outvoted.remove(&follower);
            Finding::SameThrough(index)
        } else {
            // Keep the first differing index: under load, the other followers may never confirm the newest one.
            let index = self.differs_at(follower).unwrap_or(index);
            let is_told = false;
            Finding::Differs { index, is_told }
        };
        self.followers.insert(follower, finding);
    }

    /// Whether a follower's state differs from this leader's.
    pub(super) fn differs(&self, follower: NodeId) -> bool {
        self.differs_at(follower).is_some()
    }

    fn differs_at(&self, follower: NodeId) -> Option<LogIndex> {
        match self.followers.get(&follower)? {
            Finding::SameThrough(_) => None,
            Finding::Differs { index, .. } => Some(*index),
        }
    }

    fn confirms(&self, follower: NodeId, index: LogIndex) -> bool {
        matches!(self.followers.get(&follower), Some(Finding::SameThrough(through)) if *through >= index)
    }

    /// The followers whose states differ and that have not been told, each with the index.
    fn unnotified_followers(&self) -> Vec<(NodeId, LogIndex)> {
        let followers = self.followers.iter();
        let untold = followers.filter_map(|(id, finding)| match *finding {
            Finding::Differs { index, is_told } if !is_told => Some((*id, index)),
            _ => None,
        });
        untold.collect()
    }
}

impl Consensus {
    /// Passes a peer's message to the core, and reports one that no correct peer sends.
    pub(super) fn step(&mut self, now: Time, from: NodeId, message: Message, promise: Duration) {
        let term = message.term;
        let Err(contradiction) = self.core.dispatch(now, from, message, promise) else {
            return;
        };
        self.context.metrics.drop_frame("contradiction");
        let kind = Some((from, term, mem::discriminant(&contradiction)));
        let is_new = mem::replace(&mut self.divergence.logged, kind) != kind;
        if is_new {
            tracing::error!(
                "a message of replica {from} was dropped: {contradiction}. Most replicas may have lost data"
            );
        }
        if let Contradiction::LostCommit(index) = contradiction {
            // The write blocks this actor, but the replica stops serving anyway. If it fails, the next heartbeat repeats it.
            if !self.divergence.has_notice {
                let disk = self.context.env.disk.as_ref();
                let stored = LastCopy { index }.store(disk, &self.divergence.data_dir);
                self.divergence.has_notice = stored.is_ok();
                if is_new && let Err(error) = stored {
                    tracing::error!(
                        "{error}. ⚠ If this replica restarts, the leader overwrites its committed entries"
                    );
                }
            }
            let shared = &self.context.shared;
            shared.has_last_copy.store(true, Ordering::Relaxed);
            shared.set_diverged(index);
        }
    }

    /// ⚠ A diverged replica must not lead: it serves no client.
    pub(super) fn stand_aside_if_diverged(&mut self) {
        if self.context.shared.diverged().is_some() {
            self.core.stand_aside(self.context.now());
        }
    }

    /// Notifies the followers that have diverged, or marks this leader as diverged if a majority differs from it.
    pub(super) fn judge_digests(&mut self, now: Time) {
        // Only a leader has followers, so all findings end with the leadership.
        let followers = self.core.followers(now);
        let divergence = &mut self.divergence;
        divergence
            .followers
            .retain(|id, _| followers.contains_key(id));
        divergence.outvoted.retain(|id| followers.contains_key(id));
        let (_, members) = self.core.members();
        for (follower, index) in divergence.unnotified_followers() {
            let objects =
                |voter| divergence.differs(voter) && !divergence.outvoted.contains(&voter);
            if members.agree(objects) {
                tracing::error!("most voters have another state than this leader");
                return self.context.shared.set_diverged(index);
            }
            let may_differ = |voter| voter != self.context.id && !divergence.confirms(voter, index);
            if !members.agree(may_differ) {
                divergence.outvoted.insert(follower);
                let is_told = self
                    .channels
                    .peers
                    .send(follower, Frame::Diverged { index });
                divergence
                    .followers
                    .insert(follower, Finding::Differs { index, is_told });
            }
        }
    }
}

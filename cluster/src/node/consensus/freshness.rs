//! Remembers the commit indexes of the last seconds. A replica is behind if it has not reached the oldest of them.

use std::collections::VecDeque;

use super::{Consensus, HOUSEKEEPING};
use crate::node::shared::health::BEHIND_AFTER;
use crate::raft::{LogIndex, NodeId};
use crate::time::Time;

/// What a replica has lately heard of its leader's commit index.
#[derive(Debug, Default)]
pub(super) struct RecentCommits {
    /// The commit indexes of the last [`BEHIND_AFTER`], oldest first. The samples are at least [`HOUSEKEEPING`] apart.
    samples: VecDeque<(Time, LogIndex)>,
    /// When the actor last woke up.
    woke_at: Option<Time>,
    /// No sample is taken before this time.
    waits_until: Option<Time>,
    /// When the election timeout ends that the last whole AppendEntries began. A follower may name its silent leader for
    /// longer: it cannot campaign while its disk hangs, and repeated heartbeats restart its timer.
    pub(super) current_until: Time,
}

impl Consensus {
    /// Publishes the oldest of the recent commit indexes. After a start or a long silence, that is the first one that arrives.
    pub(super) fn publish_fresh_from(&mut self, leader: Option<NodeId>, now: Time) {
        let commits = &mut self.recent_commits;
        if commits
            .woke_at
            .replace(now)
            .is_some_and(|before| now.since(before) >= BEHIND_AFTER)
        {
            // The process was paused. Take no sample yet: the leader's newer messages are still in the sockets.
            commits.waits_until = Some(now + HOUSEKEEPING);
        }
        if commits.waits_until.is_some_and(|until| now < until) {
            return;
        }
        let recent = &mut commits.samples;
        let is_old = |(at, _): &mut (Time, LogIndex)| now.since(*at) >= BEHIND_AFTER;
        while recent.pop_front_if(is_old).is_some() {}
        if recent.back().is_none_or(|(at, _)| now >= *at + HOUSEKEEPING)
            && let Some((leader, commit)) = leader.zip(self.core.leader_commit())
            && (leader == self.context.id || now < commits.current_until)
            // Skip the sample if the link to the leader is down: this follower could not ask for a read index.
            && self.channels.peers.link_state(leader).error().is_none()
        {
            recent.push_back((now, commit));
        }
        let oldest = recent.front().map(|(_, commit)| *commit);
        self.context.shared.health.set_fresh_from(oldest);
        // Pacing protects clients' writes. A leader that refuses them paces no follower, so that it can hand over soon.
        let paced_before = if self.context.shared.refuses_writes() {
            0
        } else {
            oldest.unwrap_or(LogIndex::MAX)
        };
        self.core.set_fresh_from(paced_before);
    }
}

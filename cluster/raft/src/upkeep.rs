//! What operators and the driver ask of the core besides writes and reads.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use super::{
    ChangeRefusal, Configuration, LogIndex, Members, NodeId, OlderCopy, Raft, Role, RoleState,
    Status, Superseded, Term,
};
use crate::time::Time;

/// How well a follower keeps up, as its leader sees it.
#[derive(Clone, Copy, Debug)]
pub struct FollowerHealth {
    /// The newest round of heartbeats that the follower has responded to.
    pub round: u64,
    /// The time since the leader sent the newest round that the follower has responded to in time.
    pub round_age: Duration,
    /// The time since the follower's last response.
    pub silent_for: Duration,
    /// The time since the follower last stored something, or showed that it has the whole log.
    pub stuck_for: Duration,
    /// The leader's shortest election timeout. A healthy follower may be silent almost this long between two heartbeats.
    pub election_timeout: Duration,
    /// Set while the leader resends the log, because the follower's directory is an older copy.
    pub older_copy: Option<OlderCopy>,
    /// The last entry that the follower has stored.
    pub match_index: LogIndex,
}

impl Raft {
    /// Changes the members. The leader appends the change, and ends it by itself once it is committed. Only one change can be
    /// in progress.
    ///
    /// # Errors
    /// The change is refused, and nothing has changed.
    pub fn change_members(
        &mut self,
        now: Time,
        next: Configuration,
    ) -> Result<(Term, LogIndex), ChangeRefusal> {
        match &mut self.role {
            RoleState::Leader(leader) => leader.change_members(&mut self.common, now, next),
            _ => Err(ChangeRefusal::NotLeader {
                leader: self.leader(),
            }),
        }
    }

    /// Returns the current members, and the index of the entry that introduced them.
    #[inline]
    pub fn members(&self) -> (LogIndex, &Members) {
        (self.common.changed_at(), &self.common.members)
    }

    /// Returns the index of the previous members' entry, if this replica was a voter among them. That entry is committed,
    /// because a leader begins a change only after the previous one is committed.
    pub fn voted_before_at(&self) -> Option<LogIndex> {
        self.common.voted_before_at()
    }

    /// Starts to transfer leadership to the voter `to` (thesis §3.10). The leader refuses proposals
    /// until `to` has the whole log and campaigns. It gives up after one election timeout in which `to` has stored
    /// nothing new. Progress extends the transfer to at most 3 s.
    ///
    /// Returns false if this replica is not the leader, if a transfer is already in progress, or
    /// if `to` is not another voter.
    pub fn transfer_leadership(&mut self, now: Time, to: NodeId) -> bool {
        match &mut self.role {
            RoleState::Leader(leader) => leader.transfer(&mut self.common, now, to),
            _ => false,
        }
    }

    /// Whether this replica leads, and is transferring its leadership.
    pub fn is_transferring(&self) -> bool {
        matches!(&self.role, RoleState::Leader(leader) if leader.is_transferring())
    }

    /// The bytes that count towards [`Config::max_open_bytes`](crate::Config::max_open_bytes); none unless this replica leads.
    #[inline]
    pub fn open_bytes(&self) -> Option<usize> {
        match &self.role {
            RoleState::Leader(leader) => Some(leader.open_bytes()),
            _ => None,
        }
    }

    /// The last entry that the core may forget. Every follower that made progress within `timeout` has this entry, unless
    /// it already lacks forgotten entries. Other followers may need a checkpoint later.
    pub fn forgettable(&self, now: Time, timeout: Duration) -> LogIndex {
        self.forgettable_without(now, timeout, &[])
    }

    /// Like [`forgettable`](Self::forgettable), but it does not wait for the followers in `ignored`.
    pub fn forgettable_without(
        &self,
        now: Time,
        timeout: Duration,
        ignored: &[NodeId],
    ) -> LogIndex {
        let settled = self.common.settled();
        match &self.role {
            RoleState::Leader(leader) => settled.min(leader.all_have(now, timeout, ignored)),
            _ => settled,
        }
    }

    /// Forgets the entries up to `index`, which must be [forgettable](Self::forgettable). The driver may remove them from
    /// the log then.
    pub fn forget_through(&mut self, index: LogIndex) {
        if index <= self.common.log.base() {
            return;
        }
        self.common.forget_through(index);
        if let RoleState::Leader(leader) = &mut self.role {
            leader.log_begins_with(index + 1);
        }
    }

    /// Records how many bytes of a checkpoint a follower has received.
    pub fn sent_checkpoint_bytes(&mut self, now: Time, peer: NodeId, bytes: u64) {
        if let RoleState::Leader(leader) = &mut self.role
            && let Some(peer) = leader.peers.get_mut(&peer)
        {
            peer.got_checkpoint_bytes(now, bytes);
        }
    }

    /// The followers of this replica; none unless it leads.
    pub fn followers(&self, now: Time) -> BTreeMap<NodeId, FollowerHealth> {
        let RoleState::Leader(leader) = &self.role else {
            return BTreeMap::new();
        };
        let peers = leader.peers.iter().map(|(id, peer)| {
            let health = FollowerHealth {
                round: peer.round,
                round_age: now.since(peer.round_sent_at.unwrap_or(Time::ZERO)),
                silent_for: now.since(peer.heard_at),
                stuck_for: now.since(peer.progressed_at),
                election_timeout: self.common.config.election_timeout,
                older_copy: peer.history.older_copy,
                match_index: peer.match_index,
            };
            (*id, health)
        });
        peers.collect()
    }

    /// Makes a leader begin a round of heartbeats at the next `take_effects`, and returns the number of that round.
    pub fn ask_for_round(&mut self) -> Option<u64> {
        match &mut self.role {
            RoleState::Leader(leader) => Some(leader.ask_for_round()),
            _ => None,
        }
    }

    /// Takes the followers that have shown since the last call that they lost acknowledged entries. The driver must tell
    /// each to [wait for its refill](Self::await_refill).
    #[inline]
    pub fn take_older_copies(&mut self) -> BTreeMap<NodeId, OlderCopy> {
        std::mem::take(&mut self.common.older_copies)
    }

    /// Until the durable log reaches this term and index, this replica does not campaign, and votes only for candidates whose
    /// logs reach it. ⚠ The driver must repeat this call after a restart.
    pub fn await_refill(&mut self, now: Time, to: (Term, LogIndex)) {
        self.common.await_refill(to);
        self.give_up_campaign(now);
    }

    /// Whether this replica's directory is an older copy that still lacks entries (see [`await_refill`](Self::await_refill)).
    #[inline]
    pub fn awaits_refill(&self) -> bool {
        self.common.awaits_refill()
    }

    /// Records that the configuration committed at `index` does not include this replica. The replica stops campaigning,
    /// unless its log has a later configuration.
    pub fn removed_at(&mut self, now: Time, index: LogIndex) {
        self.common.removed_at = self.common.removed_at.max(Some(index));
        self.give_up_campaign(now);
    }

    /// Whether a peer has told this replica of a removal that its log does not show.
    #[inline]
    pub fn is_removed(&self) -> bool {
        self.common.is_removed()
    }

    /// Gives up the leadership, and never campaigns again. This replica still votes and stores entries.
    pub fn stand_aside(&mut self, now: Time) {
        self.common.stands_aside = true;
        if matches!(self.role, RoleState::Leader(_)) {
            self.become_follower(now, self.common.term(), None);
        }
        self.give_up_campaign(now);
    }

    /// Ends the campaign of a replica that may no longer lead.
    fn give_up_campaign(&mut self, now: Time) {
        let campaigns = matches!(
            self.role,
            RoleState::PreCandidate(_) | RoleState::Candidate(_)
        );
        if campaigns && !self.common.can_lead() {
            self.become_follower(now, self.common.term(), None);
        }
    }

    /// How many committed entries of its leader this replica still lacks, as far as it knows.
    #[inline]
    pub fn lag(&self) -> u64 {
        match &self.role {
            RoleState::Follower(follower) => {
                follower.leader_commit.saturating_sub(self.common.commit)
            }
            _ => 0,
        }
    }

    /// The commit index of this term's leader. It is none until this replica has a committed entry of the term: a new leader
    /// may not know yet how much its predecessors have committed.
    pub fn leader_commit(&self) -> Option<LogIndex> {
        let commit = self.common.commit;
        (self.common.log.term(commit) == Some(self.common.term())).then(|| commit + self.lag())
    }

    /// The candidate for which this replica has voted in its current term.
    pub fn vote(&self) -> Option<NodeId> {
        self.common.vote()
    }

    /// Each term that has entries in the log, with their indexes. The newest comes first.
    pub fn log_terms(&self) -> impl Iterator<Item = (Term, RangeInclusive<LogIndex>)> {
        self.common.log.terms()
    }

    /// The entries that this core removed most recently, because they conflicted with a leader's entries.
    pub fn last_superseded(&self) -> Option<&Superseded> {
        self.common.log.superseded.as_ref()
    }

    /// Returns a summary of the replica's state.
    pub fn status(&self) -> Status {
        let (role, serving, peers) = match &self.role {
            RoleState::Follower(_) if self.common.is_voter() => (Role::Follower, false, Vec::new()),
            RoleState::Follower(_) => (Role::Learner, false, Vec::new()),
            RoleState::PreCandidate(_) => (Role::PreCandidate, false, Vec::new()),
            RoleState::Candidate(_) => (Role::Candidate, false, Vec::new()),
            RoleState::Leader(leader) => {
                (Role::Leader, leader.serves(&self.common), leader.progress())
            }
        };
        Status {
            id: self.common.id(),
            role,
            term: self.common.term(),
            leader: self.leader(),
            commit_index: self.common.commit,
            last_index: self.common.log.last(),
            durable_index: self.common.log.durable(),
            first_index: self.common.log.base() + 1,
            serving,
            peers,
        }
    }
}

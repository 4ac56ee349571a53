//! What operators and the driver ask of the core besides writes and reads.

use std::time::Duration;

use super::{
    ChangeRefusal, Configuration, LogIndex, Members, NodeId, Raft, Role, RoleState, Status, Term,
};
use crate::time::Time;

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

    /// The members that decide now, and the entry with which they came.
    pub fn members(&self) -> (LogIndex, &Members) {
        (self.common.changed_at(), &self.common.members)
    }

    /// Starts to transfer leadership to the voter `to` (thesis §3.10). The leader refuses proposals
    /// until `to` has the whole log and campaigns, or until one election timeout has passed.
    ///
    /// Returns false if this replica is not the leader, if a transfer is already in progress, or
    /// if `to` is not another voter.
    pub fn transfer_leadership(&mut self, now: Time, to: NodeId) -> bool {
        match &mut self.role {
            RoleState::Leader(leader) => leader.transfer(&mut self.common, now, to),
            _ => false,
        }
    }

    /// The last entry that the core may forget. All followers that answered within `patience` have it. Those that did not
    /// may need a checkpoint later.
    pub fn forgettable(&self, now: Time, patience: Duration) -> LogIndex {
        let settled = self.common.settled();
        match &self.role {
            RoleState::Leader(leader) => settled.min(leader.all_have(now, patience)),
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

    /// How many committed entries of its leader this replica still lacks, as far as it knows.
    pub fn lag(&self) -> u64 {
        match &self.role {
            RoleState::Follower(follower) => {
                follower.leader_commit.saturating_sub(self.common.commit)
            }
            _ => 0,
        }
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

//! Replicas with different election timeouts, or with too short ones.
//!
//! The paper gives all replicas the same timeout, and assumes that it is far longer than a round trip. If an operator
//! sets it too short on one replica, that replica gives each election up before its votes arrive. Each granted vote
//! restarts the voter's timer, so no other replica campaigns either. Therefore a candidate waits longer after its votes
//! have come too late. The promise to a leader and the lease do not depend on this wait.

use std::time::Duration;

use crate::message::Body;
use crate::types::Term;
use crate::{Raft, RoleState};

/// How much longer than its election timeout a candidate waits. It returns to zero when the replica hears from a leader.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Backoff {
    pub(super) wait: Duration,
    /// The last term whose votes came too late.
    late_in: Term,
}

impl Raft {
    /// Doubles the candidate's timeout, at most once per term, if this message grants a vote in an election it has given up.
    pub(super) fn notice_late_vote(&mut self, term: Term, body: &Body) {
        let Body::Vote {
            pre_vote: false,
            granted: true,
        } = body
        else {
            return;
        };
        let is_late = match self.role {
            RoleState::PreCandidate(_) => term <= self.common.term(),
            RoleState::Candidate(_) => term < self.common.term(),
            RoleState::Follower(_) | RoleState::Leader(_) => false,
        };
        let common = &mut self.common;
        if is_late && term > common.backoff.late_in {
            let wait = 2 * common.backoff.wait + common.config.election_timeout;
            common.backoff = Backoff {
                wait: wait.min(common.options.longest_backoff),
                late_in: term,
            };
        }
    }
}

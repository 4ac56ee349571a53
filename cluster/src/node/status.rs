//! What a node reports about itself: its status, and whether it can serve requests.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::timeout;

use super::handle::Node;
use super::mailboxes::consensus::ClientInput;
use super::shared::state::{Applied, Phase};
use crate::http::{Behind, LeaderInfo, MemberStatus, NodeStatus, PeerStatus, Refusal};
use crate::raft::{LogIndex, NodeId, Role, Status};

/// Why a replica cannot serve requests yet, or not any more.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum NotReady {
    /// The replica's state differs from the leader's.
    #[error("the state differs from the leader's from index {0}")]
    Diverged(LogIndex),
    /// The leader lacks an entry that is committed here.
    #[error(
        "its committed log differs from the leader's from index {0}, so it may have the last copy of acknowledged \
         messages: to keep them, stop all replicas, and run `telegraft recover` on its data directory"
    )]
    LastCopy(LogIndex),
    /// The replica is about to stop.
    #[error("stopping")]
    Stopping,
    /// The replica knows no leader.
    #[error("no leader is known")]
    NoLeader,
    /// The leader has not committed an entry of its term.
    #[error("the leader has committed nothing in its term yet")]
    NewLeader,
    /// The replica does not know the leader's HTTP address, so it cannot forward writes.
    #[error("the leader's address is not known yet")]
    NoLeaderUrl,
    /// A linearizable read would wait for entries that were committed seconds ago.
    #[error(transparent)]
    Behind(#[from] Behind),
    /// The replica has a checkpoint from its leader, but its log has not reached that checkpoint yet.
    #[error("the texts of the messages are still coming from the leader")]
    NoTexts,
    /// The replica has lost entries that it acknowledged.
    #[error("its data directory is an older copy: it cannot lead until a leader has refilled it")]
    OlderCopy,
    /// The replica was removed, or has not been added yet.
    #[error("it is not a member of its cluster: it was removed, or has not been added yet")]
    NoMember,
}

/// How long a request for the status or digest may take. It waits behind the messages in the mailbox.
pub(super) const STATUS_DEADLINE: Duration = Duration::from_secs(2);

impl Node {
    /// Asks the consensus actor for the status of the Raft core.
    pub(super) async fn raft_status(&self) -> Result<Status, Refusal> {
        let (reply, answer) = oneshot::channel();
        self.ask_consensus(ClientInput::Status(reply))?;
        timeout(STATUS_DEADLINE, answer)
            .await
            .map_err(|_| Refusal::DeadlineExceeded)?
            .map_err(|_| Refusal::Stopping)
    }

    pub(super) async fn report_status(&self) -> Result<NodeStatus, Refusal> {
        let status = self.raft_status().await?;
        let Applied { index, digest } = *self.0.applied.borrow();
        let role = match status.role {
            // The interface does not tell whether a candidate requests votes or pre-votes.
            Role::PreCandidate => Role::Candidate,
            role => role,
        };
        let shared = &self.0.context.shared;
        let members = shared.members();
        let raft = shared.raft_details();
        Ok(NodeStatus {
            id: self.0.context.id,
            cluster_id: self.0.cluster_id.clone(),
            role: role.to_string(),
            term: status.term,
            leader: status.leader.map(|id| self.leader_info(id)),
            // After a restart, the state from the checkpoint may be newer than the known commit index.
            commit_index: status.commit_index.max(index),
            applied_index: index,
            last_index: status.last_index,
            first_index: status.first_index,
            members: members
                .all()
                .into_iter()
                .map(|(id, peer)| MemberStatus {
                    id,
                    peer: peer.to_owned(),
                    voter: members.is_voter(id),
                    url: shared.url(id),
                })
                .collect(),
            peers: status
                .peers
                .iter()
                .map(|peer| PeerStatus {
                    id: peer.id,
                    match_index: peer.match_index,
                    lag: status.last_index.saturating_sub(peer.match_index),
                    probing: peer.probing,
                })
                .collect(),
            digest: digest.to_string(),
            next_id: Some(shared.next_id()),
            used_ids: shared.used_ids(),
            error: self.own_error(),
            peer_errors: shared.peer_errors(),
            vote: raft.vote,
            pre_vote: raft.pre_vote,
            election_timer_ms: raft.election_timer_ms,
            log_terms: raft.log_terms,
            discarded: raft.discarded,
            // The HTTP server has the certificates, and sets these.
            certificate_expiry_unix_s: None,
            certificate_warning: None,
        })
    }

    /// Says what is wrong with this replica, if anything.
    fn own_error(&self) -> Option<String> {
        let shared = &self.0.context.shared;
        let disk = shared.health.check_disk(self.0.context.now()).err();
        let not_ready = self.check_state_and_membership().err();
        let errors = not_ready.iter().map(ToString::to_string);
        let errors: Vec<String> = errors.chain(disk.iter().map(ToString::to_string)).collect();
        (!errors.is_empty()).then(|| errors.join("; "))
    }

    /// Fails if this replica has diverged, is an older copy, or is not a member. The status reports these errors to operators.
    fn check_state_and_membership(&self) -> Result<(), NotReady> {
        let context = &self.0.context;
        let shared = &context.shared;
        if let Some(index) = shared.diverged() {
            return Err(if shared.has_last_copy.load(Ordering::Relaxed) {
                NotReady::LastCopy(index)
            } else {
                NotReady::Diverged(index)
            });
        }
        if shared.awaits_refill.load(Ordering::Relaxed) {
            return Err(NotReady::OlderCopy);
        }
        // A new member may not have the entry that adds it yet, but it has a leader.
        let is_outside =
            || shared.is_removed.load(Ordering::Relaxed) || !shared.members().contains(context.id);
        if !shared.has_leader.load(Ordering::Relaxed) && is_outside() {
            return Err(NotReady::NoMember);
        }
        Ok(())
    }

    pub(super) fn leader_info(&self, id: NodeId) -> LeaderInfo {
        LeaderInfo {
            id,
            url: self.0.context.shared.url(id),
        }
    }

    pub(super) fn check_ready(&self) -> Result<(), NotReady> {
        let context = &self.0.context;
        self.check_state_and_membership()?;
        if context.lifecycle.phase() != Phase::Running {
            return Err(NotReady::Stopping);
        }
        let view = *self.0.view.borrow();
        match (view.leader, view.role) {
            (None, _) => Err(NotReady::NoLeader),
            (Some(_), Role::Leader) if !view.serving => Err(NotReady::NewLeader),
            (Some(id), _) if context.shared.url(id).is_none() => Err(NotReady::NoLeaderUrl),
            (Some(_), _) => self.check_reads(),
        }
    }

    /// Checks that the applier can answer a read soon.
    fn check_reads(&self) -> Result<(), NotReady> {
        let applied = self.0.applied.borrow().index;
        self.0.context.shared.health.check_fresh(applied)?;
        if !self.0.context.shared.has_bodies.load(Ordering::Relaxed) {
            return Err(NotReady::NoTexts);
        }
        Ok(())
    }
}

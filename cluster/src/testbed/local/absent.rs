//! Restarts a cluster without the replicas that fail to start, for [`Extras::needs_only_majority`](super::Extras).
//!
//! ⚠ Emptied replicas that bootstrap again can elect a leader, and serve an empty chat. Two rules prevent that. Both use
//! `peers.json`, in which a replica records the peers that it has met.
//!
//! 1. A replica that a peer has met does not get `--bootstrap`. So an emptied replica fails, and stays empty.
//! 2. A majority of the voters must have met every replica that does not serve. This finds emptied replicas that another
//!    launcher has bootstrapped: a replica with the old data refuses them, so they cannot have met it.

use std::sync::Arc;

use super::probe::Health;
use super::{LocalCluster, LocalError, Member};
use crate::env::FsDisk;
use crate::http::NodeStatus;
use crate::log::KnownPeers;
use crate::raft::NodeId;

impl Member {
    /// Whether this replica's data directory has a record of `peer`. An unreadable file has none.
    fn has_met(&self, peer: NodeId) -> bool {
        let known = KnownPeers::load(Arc::new(FsDisk), &self.replica.data_dir);
        known.is_ok_and(|known| known.directories().contains_key(&peer))
    }
}

impl LocalCluster {
    /// Whether a founder may create its data directory (rule 1).
    pub(super) fn may_bootstrap(&self, id: NodeId) -> bool {
        !self.extras.needs_only_majority || !self.members.iter().any(|member| member.has_met(id))
    }

    /// Fails if replicas have ended, and the start cannot succeed without them.
    pub(super) async fn check_ended(&self) -> Result<(), LocalError> {
        let Some((_, first_end)) = self.ended().into_iter().next() else {
            return Ok(());
        };
        if !self.extras.needs_only_majority {
            return Err(LocalError::NotServing(first_end));
        }
        let mut survivors = String::new();
        for member in self.members.iter().filter(|member| member.is_running()) {
            match self.client.status(&member.replica.url).await {
                Ok(status) if !self.is_running_majority(&status, |_| true) => {
                    survivors += &format!("\n  {}", member.replica.data_dir.display());
                }
                // This replica can be elected, or is still reading its log.
                _ => return Ok(()),
            }
        }
        let remedy = if survivors.is_empty() {
            "restore a backup, or start a new cluster with another --data-dir.".to_owned()
        } else {
            format!(
                "run `telegraft recover --data-dir DIR` for each of these directories, and follow its advice:{survivors}"
            )
        };
        Err(self.refusal(&format!(
            "No majority of the voters has started, so `telegraft admin replace` cannot work. If their data is lost for \
             good, {remedy}"
        )))
    }

    /// Decides whether the cluster of `leader` may serve without the replicas that have ended (rule 2). Forgets those that
    /// are not members any more, as after `telegraft recover`.
    pub(super) async fn accept_absent(
        &mut self,
        leader: &NodeStatus,
        healths: &[(NodeId, Health)],
    ) -> Result<(), LocalError> {
        let ended: Vec<NodeId> = self.exits().into_iter().map(|(id, _)| id).collect();
        let not_ready = healths
            .iter()
            .filter(|(_, health)| matches!(health, Health::Not { .. }))
            .map(|(id, _)| *id);
        let not_serving: Vec<NodeId> = not_ready.chain(ended.iter().copied()).collect();
        let has_met_all = |voter: &Member| {
            let mut others = not_serving.iter().filter(|id| **id != voter.replica.id);
            others.all(|id| voter.has_met(*id))
        };
        if !self.is_running_majority(leader, has_met_all) {
            return Err(self.refusal(
                "The running replicas have not met all others, so they may have lost their data, and would serve without \
                 the earlier messages. Restore a backup, or start a new cluster with another --data-dir.",
            ));
        }
        for id in ended {
            if !leader.members.iter().any(|member| member.id == id) {
                self.retire(self.index(id)?).await?;
            }
        }
        Ok(())
    }

    /// Whether most voters in `status` run here and meet the `condition`.
    fn is_running_majority(
        &self,
        status: &NodeStatus,
        condition: impl Fn(&Member) -> bool,
    ) -> bool {
        let voters = status.members.iter().filter(|member| member.voter);
        let voters: Vec<NodeId> = voters.map(|voter| voter.id).collect();
        let counted = self.members.iter().filter(|member| {
            voters.contains(&member.replica.id) && member.is_running() && condition(member)
        });
        counted.count() * 2 > voters.len()
    }

    /// Returns the errors of all replicas that have ended, followed by `advice`.
    fn refusal(&self, advice: &str) -> LocalError {
        let ends: Vec<String> = self.ended().into_iter().map(|(_, end)| end).collect();
        LocalError::NotServing(format!("{}\n{advice}", ends.join("\n")))
    }
}

//! Restarts a cluster without the replicas that fail to start, for [`Extras::needs_only_majority`](super::Extras).
//!
//! ⚠ Emptied replicas that bootstrap again can elect a leader, and serve an empty chat. Two rules prevent that. Both use
//! `peers.json`, in which a replica records the peers that it has met.
//!
//! 1. A replica that a peer has met does not get `--bootstrap`. So an emptied replica fails, and stays empty.
//! 2. A majority of the voters must have met every replica that does not serve. This finds emptied replicas that another
//!    launcher has bootstrapped: a replica with the old data refuses them, so they cannot have met it. The start
//!    waits for such a replica while it runs, because it may need a long time to find that its log is corrupt.

use std::sync::Arc;

use super::probe::{Health, Progress};
use super::{LocalCluster, LocalError, Member, layout};
use crate::env::FsDisk;
use crate::http::NodeStatus;
use crate::log::KnownPeers;
use crate::raft::NodeId;

/// The advice if no running replica has the data.
const RESTORE_ADVICE: &str = "start a new cluster with another --data-dir, or restore a backup:
  1. Move all node-<id> directories out of the data directory. Keep them: they may hold messages that the backup lacks.
  2. Put the backup in the place of its replica's directory, and run `telegraft recover --data-dir DIR --yes` for it.
  3. Start the cluster again.";

impl LocalCluster {
    /// The replicas that this start has found not to be members any more, as after
    /// `telegraft recover`.
    #[doc(hidden)]
    pub fn retired_at_start(&self) -> &[NodeId] {
        &self.retired_at_start
    }

    /// Whether a founder may create its data directory (rule 1). The record of a removed replica
    /// counts too. An unreadable record may name the founder, so it forbids that.
    pub(super) fn may_bootstrap(&self, id: NodeId) -> bool {
        let has_never_met = |other: NodeId| self.has_met(other, id) == Some(false);
        !self.extras.needs_only_majority || self.known.ids().into_iter().all(has_never_met)
    }

    /// Whether the data directory of replica `id` has a record of `peer`; none if `peers.json` is
    /// unreadable.
    fn has_met(&self, id: NodeId, peer: NodeId) -> Option<bool> {
        let directory = layout::replica_dir(&self.options.data_dir, id);
        let known = KnownPeers::load(Arc::new(FsDisk), &directory).ok()?;
        Some(known.directories().contains_key(&peer))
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
            RESTORE_ADVICE.to_owned()
        } else {
            format!(
                "run `telegraft recover --data-dir DIR` for each directory below, and follow its advice. Before you start \
                 the cluster again, move all node-<id> directories except the recovered one out of the data directory. \
                 Keep them: they may hold messages that the recovered one lacks.{survivors}"
            )
        };
        Err(self.refusal(&format!(
            "No majority of the voters has started, so `telegraft admin replace` cannot work. If their data is lost for \
             good, {remedy}"
        )))
    }

    /// Decides whether the cluster of `leader` may serve without the replicas that do not (rule 2). Returns false while that
    /// depends on a replica that is still starting, unless the time `is_over`. Retires the replicas that have ended and are not
    /// members any more.
    pub(super) async fn accept_absent(
        &mut self,
        leader: &NodeStatus,
        healths: &[(NodeId, Health)],
        is_over: bool,
    ) -> Result<bool, LocalError> {
        let is_member = |id: NodeId| leader.members.iter().any(|member| member.id == id);
        let ended: Vec<NodeId> = self.exits().into_iter().map(|(id, _)| id).collect();
        let mut not_serving = ended.clone();
        for (id, health) in healths {
            let Health::Not { progress, .. } = health else {
                continue;
            };
            // A new replica waits to become a member, and no voter has met it yet.
            let is_joining = !is_member(*id) && *progress == Some(Progress::Applied(0));
            if !is_joining {
                not_serving.push(*id);
            }
        }
        if !self.has_majority_met(leader, &not_serving) {
            if !is_over && self.has_majority_met(leader, &ended) {
                return Ok(false);
            }
            if !ended.is_empty() {
                return Err(self.refusal(&format!(
                    "The running replicas have not met all others, so they may have lost their data, and would serve \
                     without the earlier messages. If so, {RESTORE_ADVICE}"
                )));
            }
            crate::say!(
                "⚠ A replica is not ready, and the others have not met it. If they have lost their data, the cluster serves \
                 without the earlier messages. Check `telegraft admin status` before you write to it."
            );
        }
        for id in ended.into_iter().filter(|id| !is_member(*id)) {
            self.retire(self.index(id)?).await?;
            self.retired_at_start.push(id);
        }
        Ok(true)
    }

    /// Whether most voters of `leader` run here, and have met all `others`.
    fn has_majority_met(&self, leader: &NodeStatus, others: &[NodeId]) -> bool {
        self.is_running_majority(leader, |voter| {
            let mut others = others.iter().filter(|id| **id != voter.replica.id);
            others.all(|id| self.has_met(voter.replica.id, *id) == Some(true))
        })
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

//! Restarts a cluster without the replicas that fail to start, for [`LocalOptions::needs_only_majority`](super::LocalOptions).
//!
//! `restart/` has refused what the directories show, but a replica may find its corruption only later. ⚠ If the others are
//! emptied replicas that have bootstrapped again, they would then serve an empty chat. So a majority of the voters must have
//! met every replica that does not serve: a replica with the old data refuses emptied ones, so they cannot have met it.
//! The start waits for such a replica while it runs, because it may need a long time to find that its log is corrupt.

use std::collections::BTreeMap;
use std::sync::Arc;

use telegraft_cluster::env::FsDisk;
use telegraft_cluster::http::{MemberStatus, NodeStatus};
use telegraft_cluster::log::KnownPeers;
use telegraft_cluster::raft::NodeId;

use super::probe::{Health, Progress};
use super::restart::RESTORE_ADVICE;
use super::{LocalCluster, LocalError, layout};

impl LocalCluster {
    /// The replicas that this start has found not to be members any more, as after
    /// `telegraft recover`.
    pub fn retired_at_start(&self) -> &[NodeId] {
        &self.retired_at_start
    }

    /// The members that this start has left stopped, because they cannot use their directories.
    pub fn withheld_at_start(&self) -> &[NodeId] {
        &self.withheld_at_start
    }

    /// The peers of which the data directory of replica `id` has a readable record.
    pub(super) fn met_by(&self, id: NodeId) -> Vec<NodeId> {
        let directory = layout::replica_dir(&self.options.data_dir, id);
        let known = KnownPeers::load(Arc::new(FsDisk), &directory);
        known.map_or_default(|known| known.directories().keys().copied().collect())
    }

    /// Fails if replicas have ended, and the start cannot succeed without them.
    pub(super) async fn check_ended(&self) -> Result<(), LocalError> {
        let Some((_, first_end)) = self.ended().into_iter().next() else {
            return Ok(());
        };
        if !self.options.needs_only_majority {
            return Err(LocalError::NotServing(first_end));
        }
        let mut survivors = String::new();
        for member in self.members.iter().filter(|member| member.is_running()) {
            match self.client.status(&member.replica.url).await {
                Ok(status) if !self.may_have_majority(&status) => {
                    survivors += &format!("\n  {}", member.replica.data_dir.display());
                }
                // This replica can be elected, or is still reading its log.
                _ => return Ok(()),
            }
        }
        let remedy = if survivors.is_empty() {
            format!("start a new cluster with another --data-dir, or {RESTORE_ADVICE}")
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

    /// Decides whether the cluster of `leader` may serve without the replicas that do not. Returns false while that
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
        let met = self.met_by_running_voters(leader).await;
        if !has_majority_met(leader, &met, &not_serving) {
            if !is_over && has_majority_met(leader, &met, &ended) {
                return Ok(false);
            }
            if !ended.is_empty() {
                return Err(self.refusal(&format!(
                    "The running replicas have not met all others, so they may have lost their data, and would serve \
                     without the earlier messages. If so, {RESTORE_ADVICE}"
                )));
            }
            telegraft_types::say!(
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

    /// For each voter of `leader` that runs, the replicas that it has met. A voter that the user has
    /// started may have its directory anywhere, so it is asked.
    async fn met_by_running_voters(&self, leader: &NodeStatus) -> BTreeMap<NodeId, Vec<NodeId>> {
        let mut met = BTreeMap::new();
        for voter in voters(leader) {
            if let Ok(index) = self.index(voter.id) {
                if self.members[index].is_running() {
                    met.insert(voter.id, self.met_by(voter.id));
                }
            } else if let Some(url) = &voter.url
                && let Ok(status) = self.client.status(url).await
            {
                met.insert(voter.id, status.used_ids);
            }
        }
        met
    }

    /// Whether most voters in `status` run here, or may be started by the user. The user cannot start
    /// a voter that has never existed, such as a removed founder of an empty cluster.
    fn may_have_majority(&self, status: &NodeStatus) -> bool {
        let met = self.met_by(status.id);
        is_majority(status, |id| match self.index(id) {
            Ok(index) => self.members[index].is_running(),
            Err(_) => met.contains(&id),
        })
    }

    /// Returns the errors of all replicas that have ended, followed by `advice`.
    fn refusal(&self, advice: &str) -> LocalError {
        let ends: Vec<String> = self.ended().into_iter().map(|(_, end)| end).collect();
        LocalError::NotServing(format!("{}\n{advice}", ends.join("\n")))
    }
}

fn voters(status: &NodeStatus) -> impl Iterator<Item = &MemberStatus> {
    status.members.iter().filter(|member| member.voter)
}

/// Whether most voters in `status` meet the `condition`.
fn is_majority(status: &NodeStatus, condition: impl Fn(NodeId) -> bool) -> bool {
    let counted = voters(status).filter(|voter| condition(voter.id));
    counted.count() * 2 > voters(status).count()
}

/// Whether most voters of `leader` have met all `others`. `met` has the peers of the running voters.
fn has_majority_met(
    leader: &NodeStatus,
    met: &BTreeMap<NodeId, Vec<NodeId>>,
    others: &[NodeId],
) -> bool {
    is_majority(leader, |voter| {
        met.get(&voter)
            .is_some_and(|peers| others.iter().all(|id| *id == voter || peers.contains(id)))
    })
}

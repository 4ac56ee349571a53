//! Removes a replica from the cluster, and lets it join again.

use telegraft_cluster::local::Replica;
use telegraft_generator::driver::telegraft::inspector::Inspector;
use telegraft_generator::driver::telegraft::members::Member;
use telegraft_generator::engine::Stop;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::POLL;
use crate::jobs::stress::RunFailure;
use crate::jobs::stress::settle::HEAL;

/// A replica that is temporarily removed from the cluster.
#[derive(Debug)]
pub(super) struct RemovedReplica {
    /// Stopped once the cluster has removed it.
    membership: Stop,
    /// Lets it join again.
    back: Stop,
    /// Ends when the replica votes again. Dropping it gives the replica up.
    task: JoinSet<()>,
}

impl RemovedReplica {
    /// Begins to remove a replica. Other faults can delay this.
    pub(super) fn begin(inspector: &Inspector, replica: &Replica) -> Self {
        let (membership, back) = (Stop::default(), Stop::default());
        let member = Member::new(inspector.clone(), replica);
        let mut task = JoinSet::new();
        task.spawn({
            let (membership, back) = (membership.clone(), back.clone());
            async move {
                while !back.is_stopped() {
                    if member.leave().await {
                        membership.stop();
                        break;
                    }
                    sleep(POLL).await;
                }
                back.stopped().await;
                member.join(None).await;
            }
        });
        RemovedReplica {
            membership,
            back,
            task,
        }
    }

    /// Whether the cluster has removed the replica.
    pub(super) fn is_removed(&self) -> bool {
        self.membership.is_stopped()
    }

    /// Lets the replica join again. Other faults can delay this.
    pub(super) fn end(&self) {
        self.back.stop();
    }

    /// Whether the replica votes again.
    pub(super) fn is_over(&self) -> bool {
        self.task.is_empty()
    }

    /// Notes whether the replica votes again.
    pub(super) fn update(&mut self) {
        while self.task.try_join_next().is_some() {}
    }
}

/// Waits until all replicas vote. All faults must have ended.
pub(super) async fn all_join(
    inspector: &Inspector,
    replicas: &[Replica],
    away: &mut Option<RemovedReplica>,
    slowness: u32,
) -> Result<(), RunFailure> {
    let joining = async {
        if let Some(away) = away {
            away.end();
            // It may still wait for the answer to its last request.
            while away.task.join_next().await.is_some() {}
        }
        for replica in replicas {
            Member::new(inspector.clone(), replica).join(None).await;
        }
    };
    let limit = HEAL * slowness;
    timeout(limit, joining)
        .await
        .map_err(|_| RunFailure::NotMembers(limit))
}

//! Removes a replica from the cluster, and lets it join again.

use telegraft_generator::driver::telegraft::inspector::Inspector;
use telegraft_generator::driver::telegraft::members::Member;
use telegraft_generator::engine::Stop;
use telegraft_testbed::Replica;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::POLL;
use crate::jobs::stress::RunFailure;
use crate::jobs::stress::settle::RECOVERY_TIMEOUT;

/// A replica that is temporarily removed from the cluster.
#[derive(Debug)]
pub(super) struct RemovedReplica {
    /// Signalled once the cluster has removed the replica.
    has_left: Stop,
    /// Signalled when the fault ends.
    may_rejoin: Stop,
    /// Ends when the replica votes again. If it is dropped, the replica does not rejoin.
    task: JoinSet<()>,
}

impl RemovedReplica {
    /// Begins to remove a replica. Other faults can delay this.
    pub(super) fn begin(inspector: &Inspector, replica: &Replica) -> Self {
        let has_left = Stop::default();
        let may_rejoin = Stop::default();
        let member = Member::new(inspector.clone(), replica);
        let mut task = JoinSet::new();
        task.spawn({
            let has_left = has_left.clone();
            let may_rejoin = may_rejoin.clone();
            async move {
                while !may_rejoin.is_stopped() {
                    if member.leave().await {
                        has_left.stop();
                        break;
                    }
                    sleep(POLL).await;
                }
                may_rejoin.stopped().await;
                member.join(None).await;
            }
        });
        RemovedReplica {
            has_left,
            may_rejoin,
            task,
        }
    }

    /// Whether the cluster has removed the replica.
    pub(super) fn is_removed(&self) -> bool {
        self.has_left.is_stopped()
    }

    /// Lets the replica join again. Other faults can delay this.
    pub(super) fn end(&self) {
        self.may_rejoin.stop();
    }

    /// Whether the replica votes again.
    pub(super) fn has_rejoined(&self) -> bool {
        self.task.is_empty()
    }

    /// Reaps the task if it has finished, so that [`has_rejoined`](Self::has_rejoined) is up to
    /// date.
    pub(super) fn reap_task(&mut self) {
        while self.task.try_join_next().is_some() {}
    }
}

/// Waits until all replicas vote. All faults must have ended.
pub(super) async fn rejoin_all(
    inspector: &Inspector,
    replicas: &[Replica],
    removed: &mut Option<RemovedReplica>,
    slowness: u32,
) -> Result<(), RunFailure> {
    let joining = async {
        if let Some(removed) = removed {
            removed.end();
            // The task may still wait for the response to its last request.
            while removed.task.join_next().await.is_some() {}
        }
        for replica in replicas {
            Member::new(inspector.clone(), replica).join(None).await;
        }
    };
    let limit = RECOVERY_TIMEOUT * slowness;
    timeout(limit, joining)
        .await
        .map_err(|_| RunFailure::NotMembers(limit))
}

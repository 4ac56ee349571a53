//! Moves the leadership to the requested replica, and notices if another replica leads later.

use std::time::Duration;

use telegraft_cluster::client::distance::margin;
use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::{ClusterRow, OrOther, ReplicaRole};
use telegraft_formats::systems::{Promise, System};
use telegraft_generator::driver::telegraft::inspector::Inspector;
use telegraft_generator::driver::{self, ATTEMPT_LIMIT};
use telegraft_testbed::LocalError;
use tokio::time::{sleep, timeout};

/// The time limit for moving the leadership. A transfer takes a few round trips, and fails after an
/// election timeout. With the default timeout, this allows many attempts.
const TRANSFER_LIMIT: Duration = Duration::from_secs(20);
/// How often to poll which replica leads.
const POLL: Duration = Duration::from_millis(20);

/// Returns the replica that says that it leads.
pub(super) async fn find(system: System, urls: &[String]) -> Option<NodeId> {
    let index = driver::of(system).leader(urls).await?;
    Some(index as NodeId + 1)
}

/// Transfers the leadership until replica `id` leads. `slowness` is the factor by which the
/// election timeout lengthens waits.
pub(super) async fn move_to(
    id: NodeId,
    system: System,
    urls: &[String],
    slowness: u32,
) -> Result<(), LocalError> {
    let limit = (TRANSFER_LIMIT + margin(urls)) * slowness;
    let inspector = Inspector::new(urls);
    let target_index = usize::try_from(id - 1).expect("replicas are few");
    // Clients may send to a follower. One that has applied the leader's whole log knows the leader.
    let all_know_leader = || async {
        let statuses = inspector.statuses().await;
        let last_index = statuses.get(&id).map(|status| status.last_index);
        last_index.is_some_and(|last_index| {
            statuses
                .values()
                .all(|status| status.applied_index == last_index)
        })
    };
    let moving = async {
        loop {
            if find(system, urls).await != Some(id) {
                // The next poll shows whether the transfer succeeded.
                let _ = timeout(
                    ATTEMPT_LIMIT,
                    driver::of(system).move_leader(urls, target_index),
                )
                .await;
            } else if !system.promises().has(Promise::Members) || all_know_leader().await {
                return;
            }
            sleep(POLL).await;
        }
    };
    timeout(limit, moving).await.map_err(|_| {
        let seconds = limit.as_secs();
        LocalError::NotServing(format!(
            "replica {id} did not become leader within {seconds} s"
        ))
    })
}

/// Returns a note if a replica other than `id` led during the measured time, or at its end.
pub(super) fn change_note(
    id: NodeId,
    rows: &[ClusterRow],
    last_leader: Option<NodeId>,
) -> Option<String> {
    let leads = |row: &&ClusterRow| row.role == OrOther::Known(ReplicaRole::Leader);
    let leaders = rows.iter().filter(leads).map(|row| row.replica);
    let other = leaders.chain(last_leader).find(|leader| *leader != id)?;
    Some(format!(
        "replica {other} was leader instead of replica {id}, so the run does not measure the requested placement"
    ))
}

//! Moves the leadership to the requested replica, and notices if another replica leads later.

use std::time::Duration;

use telegraft_cluster::client::ReplicaClient;
use telegraft_cluster::local::LocalError;
use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::{ClusterRow, OrOther, ReplicaRole};
use telegraft_formats::settings::Added;
use telegraft_generator::driver::telegraft::inspector::{Inspector, leader};
use tokio::time::{sleep, timeout};

/// The time limit for moving the leadership. A transfer takes a few round trips, and fails after an election timeout. With the
/// default timeout, this allows many attempts.
const LIMIT: Duration = Duration::from_secs(20);
/// How often to poll which replica leads.
const POLL: Duration = Duration::from_millis(20);

/// Transfers the leadership until replica `id` leads and the others know it.
pub(super) async fn move_to(id: NodeId, urls: &[String], added: &Added) -> Result<(), LocalError> {
    let limit = LIMIT * added.slowness();
    let (inspector, client) = (Inspector::new(urls), ReplicaClient::new(limit));
    let moving = async {
        loop {
            let statuses = inspector.statuses().await;
            match leader(&statuses) {
                Some((now, _)) if now != id => {
                    // The next status shows whether it worked.
                    let _ = client.transfer_leadership(inspector.url(now), id).await;
                }
                // A replica that has applied the leader's whole log knows the leader.
                Some(_)
                    if statuses
                        .values()
                        .all(|it| it.applied_index == statuses[&id].last_index) =>
                {
                    return;
                }
                _ => {}
            }
            sleep(POLL).await;
        }
    };
    timeout(limit, moving).await.map_err(|_| {
        let seconds = limit.as_secs();
        LocalError::NotServing(format!(
            "replica {id} should lead, and did not within {seconds} s"
        ))
    })
}

/// Returns a note if another replica than `id` led in the measured time.
pub(super) fn has_left(id: NodeId, rows: &[ClusterRow]) -> Option<String> {
    let leads = |row: &&ClusterRow| row.role == OrOther::Known(ReplicaRole::Leader);
    let other = rows.iter().filter(leads).find(|row| row.replica != id)?;
    Some(format!(
        "replica {} led in place of replica {id}, so the run does not measure the requested placement",
        other.replica
    ))
}

//! Changes the members of a running cluster.

use std::time::Duration;

use telegraft_cluster::client::ReplicaClient;
use telegraft_cluster::http::api::MemberWanted;
use telegraft_cluster::local::Replica;
use telegraft_cluster::raft::NodeId;
use tokio::time::sleep;

use super::inspector::{Inspector, leader};

/// The timeout of a membership change. The replica itself gives up after 5 s.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// A replica whose membership changes.
#[derive(Debug)]
pub struct Member {
    client: ReplicaClient,
    /// The replicas that may lead.
    inspector: Inspector,
    id: NodeId,
    peer: String,
}

impl Member {
    /// Prepares to admit `replica` to the cluster of `inspector`.
    pub fn new(inspector: Inspector, replica: &Replica) -> Self {
        Member {
            client: ReplicaClient::new(REQUEST_TIMEOUT),
            inspector,
            id: replica.id,
            peer: replica.peer.clone(),
        }
    }

    /// Asks the leader to remove the replica. Returns whether it did.
    pub async fn leave(&self) -> bool {
        let Some((leader, _)) = leader(&self.inspector.statuses().await) else {
            return false;
        };
        let url = self.inspector.url(leader);
        self.client.remove_member(url, self.id).await.is_ok()
    }

    /// Makes the replica a voter, whether it is a learner now or no member at all. It takes the
    /// place of `replaced`, if that is given.
    pub async fn join(&self, replaced: Option<NodeId>) {
        loop {
            if let Some((leader, _)) = leader(&self.inspector.statuses().await)
                && let Some(members) = self.inspector.members(leader).await
            {
                let member = members.iter().find(|member| member.id == self.id);
                if member.is_some_and(|member| member.voter) {
                    return;
                }
                // A new replica joins as a learner first, and is promoted in a later iteration.
                let is_learner = member.is_some();
                let wanted = MemberWanted {
                    peer: self.peer.clone(),
                    voter: is_learner,
                    replaces: if is_learner { replaced } else { None },
                };
                let url = self.inspector.url(leader);
                // The next status shows whether the change was made.
                let _ = self.client.put_member(url, self.id, &wanted).await;
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}

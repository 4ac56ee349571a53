//! Makes a change of members, and waits while the cluster is busy.

use std::time::{Duration, Instant};

use telegraft_cluster::client::distance::limit_across;
use telegraft_cluster::client::{AskError, ReplicaClient};
use telegraft_cluster::http::NodeStatus;
use telegraft_cluster::http::api::MemberWanted;

use super::remote::{NO_WAY_TO_LEADER, Remote, RequestError};

/// How often to try again.
const RETRY_INTERVAL: Duration = Duration::from_millis(300);
/// How long an election or another change may take.
pub(super) const BUSY_TIMEOUT: Duration = Duration::from_secs(15);

/// How long a new replica may refuse the leader. It does so at first if it has not heard of that leader.
const WRONG_PEER_TIMEOUT: Duration = Duration::from_secs(3);

/// These refusals are temporary, like those of [`NO_WAY_TO_LEADER`].
const BUSY: [&str; 4] = [
    "members-busy",
    "change-unanswered",
    "unanswered",
    "overloaded",
];

/// A change of members.
#[derive(Clone, Debug)]
pub(super) enum Change {
    Put { id: u64, wanted: MemberWanted },
    Remove { id: u64 },
    Lead { id: u64 },
}

impl Change {
    /// Makes the change. Tries again while the cluster is busy, until `timeout`. With `for_learner`, it also waits while the
    /// learner has not caught up, and while no replica answers. `waiting` gets the reasons.
    pub(super) async fn make(
        &self,
        remote: &Remote,
        timeout: Duration,
        for_learner: bool,
        mut waiting: impl FnMut(&RequestError),
    ) -> Result<(), RequestError> {
        let since = Instant::now();
        let mut may_be_made = false;
        let mut wrong_since = None;
        loop {
            let changed = remote.change(async |client, url| self.request(client, url).await);
            let refused = match changed.await {
                Ok(()) => return Ok(()),
                Err(error) => error,
            };
            may_be_made |= refused.is("change-unanswered")
                || refused.is("unanswered")
                || matches!(refused, RequestError::Unknown { .. });
            // ⚠ A status also shows members that are not committed. Trust it only if the whole log is committed, or
            // if the leader says that the replica to remove is gone.
            let is_gone = refused.is("no-such-node");
            if may_be_made
                && let Ok(status) = remote.status().await
                && (is_gone || status.commit_index >= status.last_index)
                && self.is_made(&status)
            {
                return Ok(());
            }
            let is_wrong = refused.is("wrong-peer");
            wrong_since = is_wrong.then(|| wrong_since.unwrap_or_else(Instant::now));
            let is_temporary = BUSY.iter().chain(&NO_WAY_TO_LEADER).any(|kind| refused.is(kind))
                || wrong_since.is_some_and(|since| since.elapsed() < limit_across(WRONG_PEER_TIMEOUT))
                || matches!(refused, RequestError::Unknown { .. })
                // The target may lag behind the leader.
                || may_be_made && is_gone
                || for_learner
                    && (refused.is("not-caught-up")
                        || matches!(refused, RequestError::Unreachable(_)));
            if !is_temporary || since.elapsed() >= timeout {
                return Err(if may_be_made {
                    RequestError::Unconfirmed(Box::new(refused))
                } else {
                    refused
                });
            }
            waiting(&refused);
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    async fn request(&self, client: &ReplicaClient, url: &str) -> Result<(), AskError> {
        match self {
            Change::Put { id, wanted } => client.put_member(url, *id, wanted).await,
            Change::Remove { id } => client.remove_member(url, *id).await,
            Change::Lead { id } => client.transfer_leadership(url, *id).await,
        }
    }

    /// Whether the status shows that the change is complete.
    fn is_made(&self, status: &NodeStatus) -> bool {
        let member = |id| status.members.iter().find(|member| member.id == id);
        match self {
            Change::Put { id, wanted } => {
                member(*id).is_some_and(|now| now.peer == wanted.peer && now.voter == wanted.voter)
                    && wanted.replaces.is_none_or(|old| member(old).is_none())
            }
            Change::Remove { id } => member(*id).is_none(),
            Change::Lead { id } => status
                .leader
                .as_ref()
                .is_some_and(|leader| leader.id == *id),
        }
    }
}

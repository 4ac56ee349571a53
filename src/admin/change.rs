//! Requests a membership change, and retries while the cluster is busy.

use std::time::{Duration, Instant};

use telegraft_cluster::client::distance::limit_across;
use telegraft_cluster::client::{AskError, ReplicaClient};
use telegraft_cluster::http::NodeStatus;
use telegraft_cluster::http::api::MemberWanted;

use super::remote::{LEADER_UNAVAILABLE, Remote, RequestError};

/// How often to try again.
const RETRY_INTERVAL: Duration = Duration::from_millis(300);
/// How long to retry while an election or another change is in progress.
pub(super) const BUSY_TIMEOUT: Duration = Duration::from_secs(15);

/// How long a new replica may refuse the leader. It does so at first if it has not heard of that
/// leader.
const WRONG_PEER_TIMEOUT: Duration = Duration::from_secs(3);

/// These refusals are temporary, like those of [`LEADER_UNAVAILABLE`].
const BUSY_PROBLEMS: [&str; 4] = [
    "members-busy",
    "change-unanswered",
    "unanswered",
    "overloaded",
];

/// A change of members.
#[derive(Clone, Debug)]
pub(super) enum Change {
    Put {
        id: u64,
        wanted: MemberWanted,
    },
    /// Like `Put`, but the leader refuses an id that another command has taken meanwhile.
    PutNew {
        id: u64,
        wanted: MemberWanted,
    },
    Remove {
        id: u64,
    },
    Lead {
        id: u64,
    },
}

/// The temporary failures after which a change is retried.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Retry {
    /// The cluster is busy with an election or another change.
    WhileBusy,
    /// As `WhileBusy`, and also while the learner lags or no replica responds.
    UntilCaughtUp,
}

impl Change {
    /// Adds a new replica as a learner.
    pub(super) fn add_learner(id: u64, peer: String) -> Change {
        let wanted = MemberWanted {
            peer,
            voter: false,
            replaces: None,
        };
        Change::PutNew { id, wanted }
    }

    /// Makes the change, and retries until `timeout`. `on_retry` gets the error of each attempt
    /// that is retried.
    pub(super) async fn make(
        &self,
        remote: &Remote,
        timeout: Duration,
        retry: Retry,
        mut on_retry: impl FnMut(&RequestError),
    ) -> Result<(), RequestError> {
        let since = Instant::now();
        let mut may_have_applied = false;
        let mut wrong_peer_since: Option<Instant> = None;
        loop {
            let changed = remote.change(async |client, url| self.request(client, url).await);
            let error = match changed.await {
                Ok(()) => return Ok(()),
                Err(error) => error,
            };
            let has_unknown_outcome = matches!(error, RequestError::Unknown { .. });
            may_have_applied |=
                has_unknown_outcome || error.is("change-unanswered") || error.is("unanswered");
            // ⚠ A status also shows members that are not committed. Trust it only if the whole log
            // is committed, or if the leader's refusal shows the change's effect.
            let shows_effect = self.is_effect_shown_by(&error);
            if may_have_applied
                && let Ok(status) = remote.status().await
                && (shows_effect || status.commit_index >= status.last_index)
                && self.is_applied(&status)
            {
                return Ok(());
            }
            if error.is("wrong-peer") {
                wrong_peer_since.get_or_insert_with(Instant::now);
            } else {
                wrong_peer_since = None;
            }
            let is_busy = BUSY_PROBLEMS
                .iter()
                .chain(&LEADER_UNAVAILABLE)
                .any(|kind| error.is(kind));
            let may_accept_leader_soon = wrong_peer_since
                .is_some_and(|since| since.elapsed() < limit_across(WRONG_PEER_TIMEOUT));
            // The target may lag behind the leader.
            let may_be_stale = may_have_applied && shows_effect;
            let awaits_learner = retry == Retry::UntilCaughtUp
                && (error.is("not-caught-up") || matches!(error, RequestError::Unreachable(_)));
            let is_temporary = is_busy
                || may_accept_leader_soon
                || has_unknown_outcome
                || may_be_stale
                || awaits_learner;
            if !is_temporary || since.elapsed() >= timeout {
                return Err(if may_have_applied {
                    RequestError::Unconfirmed(Box::new(error))
                } else {
                    error
                });
            }
            on_retry(&error);
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    async fn request(&self, client: &ReplicaClient, url: &str) -> Result<(), AskError> {
        match self {
            Change::Put { id, wanted } => client.put_member(url, *id, wanted).await,
            Change::PutNew { id, wanted } => client.put_new_member(url, *id, wanted).await,
            Change::Remove { id } => client.remove_member(url, *id).await,
            Change::Lead { id } => client.transfer_leadership(url, *id).await,
        }
    }

    /// Whether the leader would refuse a repetition of this change with `error`, once the change is committed.
    fn is_effect_shown_by(&self, error: &RequestError) -> bool {
        match self {
            Change::PutNew { wanted, .. } if wanted.voter && wanted.replaces.is_none() => {
                error.is("id-taken")
            }
            _ => error.is("no-such-node"),
        }
    }

    /// Whether the status shows that the change is complete.
    fn is_applied(&self, status: &NodeStatus) -> bool {
        let member = |id| status.members.iter().find(|member| member.id == id);
        match self {
            Change::Put { id, wanted } | Change::PutNew { id, wanted } => {
                let is_listed = member(*id).is_some_and(|listed| {
                    listed.peer == wanted.peer && listed.voter == wanted.voter
                });
                is_listed && wanted.replaces.is_none_or(|old| member(old).is_none())
            }
            Change::Remove { id } => member(*id).is_none(),
            Change::Lead { id } => status
                .leader
                .as_ref()
                .is_some_and(|leader| leader.id == *id),
        }
    }
}

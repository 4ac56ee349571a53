//! Requests to a running cluster.

use std::time::Duration;

use telegraft_cluster::client::{AskError, ReplicaClient};
use telegraft_cluster::http::NodeStatus;
use telegraft_cluster::http::api::{DigestAnswer, Problem};

/// How long a replica may take to answer. It answers a change after 5 s at the latest.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(8);
/// After these refusals the replica has done nothing, so the request can go to another replica.
pub(super) const LEADER_UNAVAILABLE: [&str; 4] =
    ["no-leader", "not-leader", "leader-unreachable", "stopping"];

/// Why a request has failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RequestError {
    /// No replica could be reached.
    #[error("no contacted replica responds:{0}")]
    Unreachable(String),
    /// A replica has refused the request.
    #[error("{}", .0.detail)]
    Refused(Box<Problem>),
    /// The response is not that of a replica.
    #[error("{0} responds, but not as a telegraft replica")]
    NotReplica(String),
    /// The connection broke after the request was sent.
    #[error("{url} did not respond ({reason})")]
    Unknown { url: String, reason: String },
    /// The cluster may have begun a change, and has not confirmed it. This is the error of the last
    /// try.
    #[error(
        "the cluster has not confirmed the change: {0}\nIt may still take effect. Repeat the command once a majority is up."
    )]
    Unconfirmed(Box<RequestError>),
}

impl RequestError {
    /// Classifies a failed request to `url`. The caller must detect changes with unknown outcomes.
    fn classify(url: &str, error: &AskError) -> Self {
        match error.problem() {
            Some(problem) => RequestError::Refused(Box::new(problem)),
            None if error.was_answered() => RequestError::NotReplica(url.to_owned()),
            None => RequestError::Unreachable(format!("\n  {url}: {}", error.cause())),
        }
    }

    /// Whether the replica has refused the request with this kind of problem.
    pub(crate) fn is(&self, kind: &str) -> bool {
        match self {
            RequestError::Refused(problem) => problem.name() == kind,
            _ => false,
        }
    }
}

/// A running cluster, as its clients see it.
#[derive(Clone, Debug)]
pub(crate) struct Remote {
    client: ReplicaClient,
    /// The replicas to ask, in this order.
    urls: Vec<String>,
}

impl Remote {
    pub(crate) fn new(urls: Vec<String>) -> Self {
        Remote {
            client: ReplicaClient::new(RESPONSE_TIMEOUT),
            urls,
        }
    }

    /// The status of the first member that knows a leader. If none does, that of the replica with
    /// the newest log.
    pub(crate) async fn status(&self) -> Result<NodeStatus, RequestError> {
        let mut failures = String::new();
        let mut refusal = None;
        let mut responses = Vec::new();
        for url in &self.urls {
            match self.status_of_target(url).await {
                Ok(status) if status.leader.is_some() && is_member(&status) => {
                    return Ok(status);
                }
                Ok(status) => responses.push(status),
                Err(RequestError::Unreachable(why)) => failures.push_str(&why),
                Err(other) => refusal = refusal.or(Some(other)),
            }
        }
        let newest = responses
            .into_iter()
            .max_by_key(|status| (is_member(status), status.term, status.last_index));
        match (newest, refusal) {
            (Some(status), _) => Ok(status),
            (None, Some(refusal)) => Err(refusal),
            (None, None) => Err(RequestError::Unreachable(failures)),
        }
    }

    /// Returns the targets that belong to another cluster, each with that cluster's id.
    pub(super) async fn foreign_targets(&self, cluster_id: &str) -> Vec<(String, String)> {
        let statuses = self.client.statuses(&self.urls).await;
        let mut foreign = Vec::new();
        for (url, status) in self.urls.iter().zip(statuses) {
            if let Ok(status) = status
                && status.cluster_id != cluster_id
            {
                foreign.push((url.clone(), status.cluster_id));
            }
        }
        foreign
    }

    /// Like [`Remote::status_of`], for a URL that the user has given.
    async fn status_of_target(&self, url: &str) -> Result<NodeStatus, RequestError> {
        let status = self.client.status(url).await;
        status.map_err(|error| match RequestError::classify(url, &error) {
            RequestError::Unreachable(_) => {
                RequestError::Unreachable(format!("\n  {url}: {}", error.cause_at_given_address()))
            }
            other => other,
        })
    }

    /// The status of the replica at `url`.
    pub(crate) async fn status_of(&self, url: &str) -> Result<NodeStatus, RequestError> {
        let status = self.client.status(url).await;
        status.map_err(|error| RequestError::classify(url, &error))
    }

    /// The digest of the replica at `url` after an entry.
    pub(crate) async fn digest_of(
        &self,
        url: &str,
        index: u64,
    ) -> Result<DigestAnswer, RequestError> {
        let digest = self.client.digest(url, index).await;
        digest.map_err(|error| RequestError::classify(url, &error))
    }

    /// Changes the members, through the first replica that reaches the leader.
    pub(super) async fn change(
        &self,
        request: impl AsyncFn(&ReplicaClient, &str) -> Result<(), AskError>,
    ) -> Result<(), RequestError> {
        let mut failures = String::new();
        let mut last_refusal = None;
        for url in &self.urls {
            let Err(error) = request(&self.client, url).await else {
                return Ok(());
            };
            match RequestError::classify(url, &error) {
                // Do not send the change to another replica, because the first one may have begun
                // it.
                RequestError::Unreachable(_) if error.was_sent() => {
                    return Err(RequestError::Unknown {
                        url: url.clone(),
                        reason: error.cause().to_string(),
                    });
                }
                RequestError::Unreachable(why) => failures.push_str(&why),
                refused if LEADER_UNAVAILABLE.iter().any(|kind| refused.is(kind)) => {
                    last_refusal = Some(refused);
                }
                refused => return Err(refused),
            }
        }
        Err(last_refusal.unwrap_or(RequestError::Unreachable(failures)))
    }
}

/// Whether a replica is among the members that it knows.
pub(super) fn is_member(status: &NodeStatus) -> bool {
    status.members.iter().any(|member| member.id == status.id)
}

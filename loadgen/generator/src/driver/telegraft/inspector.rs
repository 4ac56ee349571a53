//! Asks all replicas of a cluster for their status, their digests and their metrics.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use serde::Deserialize;
use telegraft_cluster::client::ReplicaClient;
use telegraft_cluster::http::api::{DigestAnswer, MemberStatus, NodeStatus};

use crate::driver::ReadBackError;

/// The timeout of a request on a LAN. A replica that takes longer is treated as not knowing the
/// leader.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(400);

/// Asks replicas at the same time, and leaves out those that fail or time out. Replicas are
/// numbered from 1, in the order of their addresses.
#[derive(Clone, Debug)]
pub struct Inspector {
    client: ReplicaClient,
    urls: Arc<[String]>,
}

/// The fields of `GET /v1/status` that a user's own system must report too.
#[derive(Clone, Debug, Deserialize)]
pub struct Status {
    /// The replica's role, such as `leader`.
    pub role: String,
    /// The replica's current term.
    pub term: u64,
    /// The last entry that the replica has applied.
    pub applied_index: u64,
    /// The last entry of the replica's log.
    pub last_index: u64,
}

impl Status {
    /// Whether the replica says that it leads.
    pub fn leads(&self) -> bool {
        self.role == "leader"
    }
}

/// The status of each replica that responded, by its number.
pub type Statuses = BTreeMap<u64, Status>;

/// Asks the replica at `url` for its status.
///
/// # Errors
/// The request fails, or the response is not a status.
pub async fn status(client: &ReplicaClient, url: &str) -> Result<Status, ReadBackError> {
    let body = client.get(url, "/v1/status").await?;
    let unreadable = |error| format!("GET /v1/status: invalid response: {error}").into();
    serde_json::from_slice(&body).map_err(unreadable)
}

/// Returns `(replica number, term)` of the leader. If several replicas report that they lead, the
/// highest term wins.
pub fn leader(statuses: &Statuses) -> Option<(u64, u64)> {
    let leaders = statuses.iter().filter(|(_, status)| status.leads());
    let leader = leaders.max_by_key(|(_, status)| status.term);
    leader.map(|(number, status)| (*number, status.term))
}

/// Whether a replica is ready for requests.
pub(super) async fn is_ready(url: &str) -> bool {
    ReplicaClient::new(REQUEST_TIMEOUT).ready(url).await.is_ok()
}

impl Inspector {
    /// Returns an inspector of the replicas at these addresses.
    pub fn new(urls: &[String]) -> Self {
        Inspector {
            client: ReplicaClient::new(REQUEST_TIMEOUT),
            urls: urls.into(),
        }
    }

    /// Returns the URL of a replica.
    pub fn url(&self, number: u64) -> &str {
        &self.urls[usize::try_from(number - 1).expect("replicas are few")]
    }

    /// The number of replicas.
    pub fn replicas(&self) -> u64 {
        self.urls.len() as u64
    }

    /// Asks all replicas for their status.
    pub async fn statuses(&self) -> Statuses {
        let requests: Vec<_> = self
            .urls
            .iter()
            .map(|url| status(&self.client, url))
            .collect();
        let responses = join_all(requests).await;
        keep_successes((1..).zip(responses))
    }

    /// Returns the number of the leader among Telegraft's replicas, and its members. It waits only
    /// until a majority is in the leader's term, so a paused replica does not delay it.
    pub(super) async fn leader_and_members(&self) -> Option<(u64, Vec<MemberStatus>)> {
        let mut requests = FuturesUnordered::new();
        for (number, url) in (1..).zip(self.urls.iter()) {
            requests.push(async move { (number, self.client.status(url).await) });
        }
        let mut terms = Vec::new();
        let mut newest: Option<(u64, NodeStatus)> = None;
        while let Some((number, response)) = requests.next().await {
            let Ok(status) = response else { continue };
            terms.push(status.term);
            let is_newer = newest
                .as_ref()
                .is_none_or(|(_, leader)| leader.term < status.term);
            if status.role == "leader" && is_newer {
                newest = Some((number, status));
            }
            if let Some((_, leader)) = &newest {
                let in_term = terms.iter().filter(|term| **term == leader.term).count();
                let voters = leader.members.iter().filter(|member| member.voter).count();
                if in_term * 2 > voters {
                    break;
                }
            }
        }
        newest.map(|(number, leader)| (number, leader.members))
    }

    /// Asks some replicas for their digests at a log index. Replicas without that digest are left
    /// out.
    pub async fn digests(&self, numbers: Vec<u64>, index: u64) -> BTreeMap<u64, DigestAnswer> {
        let requests = numbers
            .iter()
            .map(|number| self.client.digest(self.url(*number), index));
        let responses = join_all(requests.collect::<Vec<_>>()).await;
        keep_successes(numbers.into_iter().zip(responses))
    }

    /// Asks a replica for a counter of its metrics.
    pub async fn counter(&self, number: u64, name: &str) -> Option<u64> {
        let value = self.client.metric(self.url(number), name).await.ok()?;
        value.map(|value| value as u64)
    }
}

fn keep_successes<T, E>(responses: impl Iterator<Item = (u64, Result<T, E>)>) -> BTreeMap<u64, T> {
    responses
        .filter_map(|(number, response)| Some((number, response.ok()?)))
        .collect()
}

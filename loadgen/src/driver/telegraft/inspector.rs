//! Asks all replicas of a cluster for their status, their digests and their metrics.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use telegraft_cluster::client::{AskError, ReplicaClient};
use telegraft_cluster::http::NodeStatus;
use telegraft_cluster::http::api::DigestAnswer;

/// The time limit of a request. A replica that takes longer does not know the leader, either.
const ANSWER: Duration = Duration::from_millis(400);

/// Asks replicas at the same time, and leaves out those that do not answer in time. It numbers them from 1, in the order of
/// their addresses.
#[derive(Clone, Debug)]
pub(crate) struct Inspector {
    client: ReplicaClient,
    urls: Arc<[String]>,
}

/// The status of each replica that answered, by its number.
pub(crate) type Statuses = BTreeMap<u64, NodeStatus>;

/// Returns the leader and its term. If several replicas report that they lead, the highest term wins.
pub(crate) fn leader(statuses: &Statuses) -> Option<(u64, u64)> {
    let leaders = statuses
        .iter()
        .filter(|(_, status)| status.role == "leader");
    let leader = leaders.max_by_key(|(_, status)| status.term);
    leader.map(|(number, status)| (*number, status.term))
}

/// Whether a replica takes requests.
pub(super) async fn serves(url: &str) -> bool {
    ReplicaClient::new(ANSWER).ready(url).await.is_ok()
}

impl Inspector {
    pub(crate) fn new(urls: &[String]) -> Self {
        Inspector {
            client: ReplicaClient::new(ANSWER),
            urls: urls.into(),
        }
    }

    /// Returns the URL of a replica.
    pub(crate) fn url(&self, number: u64) -> &str {
        &self.urls[usize::try_from(number - 1).expect("replicas are few")]
    }

    /// Asks all replicas for their status.
    pub(crate) async fn statuses(&self) -> Statuses {
        answered((1..).zip(self.client.statuses(&self.urls).await))
    }

    /// Asks some replicas for their digests at a log index. Replicas that do not have it are left out.
    pub(crate) async fn digests(&self, of: Vec<u64>, index: u64) -> BTreeMap<u64, DigestAnswer> {
        let asked = of
            .iter()
            .map(|number| self.client.digest(self.url(*number), index));
        let answers = join_all(asked.collect::<Vec<_>>()).await;
        answered(of.into_iter().zip(answers))
    }

    /// Asks a replica for a counter of its metrics.
    pub(crate) async fn counter(&self, number: u64, name: &str) -> Option<u64> {
        let value = self.client.metric(self.url(number), name).await.ok()??;
        Some(value as u64)
    }
}

fn answered<T>(answers: impl Iterator<Item = (u64, Result<T, AskError>)>) -> BTreeMap<u64, T> {
    let answers = answers.filter_map(|(number, answer)| Some((number, answer.ok()?)));
    answers.collect()
}

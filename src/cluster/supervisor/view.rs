//! The snapshot of the cluster that the dashboard gets as JSON.

use serde::Serialize;
use telegraft_cluster::http::NodeStatus;

use super::events::Events;

#[derive(Clone, Debug, Default, Serialize)]
pub(in crate::cluster) struct View {
    pub(super) replicas: Vec<ReplicaView>,
    /// The replica that leads in the highest term.
    pub(super) leader: Option<u64>,
    /// The replica that the page has added and that does not vote yet.
    pub(super) joining: Option<u64>,
    /// The shortest and the longest election timeout.
    pub(super) election_timeout_ms: [u128; 2],
    pub(super) is_slow: bool,
    pub(super) events: Events,
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct ReplicaView {
    pub(super) id: u64,
    pub(super) url: String,
    pub(super) process: ProcessState,
    pub(super) is_cut_off: bool,
    pub(super) is_split_off: bool,
    /// The replica's status; none if it does not answer.
    pub(super) status: Option<NodeStatus>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum ProcessState {
    Running,
    Paused,
    Down,
}

impl View {
    /// The leader's address and status.
    pub(super) fn leader(&self) -> Option<(&str, &NodeStatus)> {
        let leader = self
            .replicas
            .iter()
            .find(|replica| Some(replica.id) == self.leader)?;
        Some((&leader.url, leader.status.as_ref()?))
    }

    /// The addresses of the replicas that have answered the last poll.
    pub(in crate::cluster) fn responding_urls(&self) -> Vec<String> {
        let responding = self
            .replicas
            .iter()
            .filter(|replica| replica.status.is_some());
        responding.map(|replica| replica.url.clone()).collect()
    }

    pub(in crate::cluster) fn leader_url(&self) -> Option<String> {
        self.leader().map(|(url, _)| url.to_owned())
    }
}

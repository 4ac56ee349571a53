//! Identifies the cluster behind `--target`: which replicas the addresses belong to, and which
//! replicas they leave out.

use std::time::Duration;

use telegraft_cluster::client::{AskError, ReplicaClient};
use telegraft_cluster::http::{LeaderInfo, NodeStatus, Null};
use telegraft_formats::systems::{Promise, System};
use telegraft_formats::workload::Targets;

pub use super::address::{AddressError, parse_target};
use crate::driver;
use crate::driver::Endpoint;

/// How long a replica may take to report its status.
const STATUS_TIMEOUT: Duration = Duration::from_secs(5);

/// Why the targets cannot be benchmarked.
#[derive(Debug, thiserror::Error)]
pub enum TargetError {
    /// There is no target.
    #[error("no target replica was given")]
    Empty,
    /// A target does not report its status.
    #[error(
        "{url} cannot be used: {reason}{}",
        if *is_only_one { "" } else { ". Remove it from --target to load the other replicas" }
    )]
    Unusable {
        /// The target's URL.
        url: String,
        /// Why the target did not report its status.
        reason: StatusError,
        /// Whether there is no other target.
        is_only_one: bool,
    },
    /// The null system has one server, and there are several targets.
    #[error("the null system is one server: name one --target")]
    SeveralNulls,
    /// The targets belong to different clusters.
    #[error("the targets belong to different clusters: {}", describe_clusters(.0))]
    DifferentClusters(
        /// Two targets, each with the id of its cluster.
        Box<[(String, String); 2]>,
    ),
    /// Two targets are the same replica.
    #[error("{} and {} are the same replica ({id} of cluster {cluster}): name it once", urls[0], urls[1])]
    SameReplica {
        /// The two targets.
        urls: Box<[String; 2]>,
        /// The replica.
        id: u64,
        /// The id of the replica's cluster.
        cluster: String,
    },
    /// The target is the null system, and the user wants to measure a cluster.
    #[error("{0} is the null system, which stores no messages: use --system null to measure it")]
    IsNull(String),
    /// A third-party system, such as etcd, cannot be a target.
    #[error("{0} can be measured only by `telegraft bench`, which starts its cluster")]
    Other(System),
    /// The target is a replica, and the user wants to measure the null system.
    #[error(
        "{url} is replica {id} of a cluster, not the null system: omit --system null to measure it"
    )]
    IsReplica {
        /// The target.
        url: String,
        /// The replica.
        id: u64,
    },
}

/// Why a target does not report its status.
#[derive(Debug, thiserror::Error)]
pub enum StatusError {
    /// The request fails.
    #[error("{}", describe_failure(.0))]
    Request(#[from] AskError),
    /// The response is not a replica's status.
    #[error("its response to GET /v1/status is not that of a telegraft replica")]
    NotReplica,
}

fn describe_clusters(targets: &[(String, String); 2]) -> String {
    let [(url, cluster), (other_url, other_cluster)] = targets;
    format!("{url} belongs to {cluster}, {other_url} to {other_cluster}")
}

fn describe_failure(error: &AskError) -> String {
    match (error.problem(), error.status()) {
        (Some(problem), Some(400 | 401)) => problem.detail,
        (_, Some(_)) => error.to_string(),
        (_, None) => error.cause_at_given_address(),
    }
}

/// A running cluster that this program has not started.
#[derive(Clone, Debug)]
pub struct TargetCluster {
    /// The replicas that are targets.
    pub endpoints: Vec<Endpoint>,
    /// The system that the targets run.
    pub system: System,
    /// The number of replicas in the cluster; 0 for the null system.
    pub replicas: usize,
    /// The addresses of the other replicas, as far as the targets know them.
    non_targets: Vec<String>,
    /// The leader, if it is not a target.
    outside_leader: Option<LeaderInfo>,
    /// The URL of the target with the lowest id. Its clock serves as the cluster's clock.
    clock_url: String,
}

/// A target, and the status that it reported.
struct Target {
    url: String,
    status: NodeStatus,
}

impl TargetCluster {
    /// Asks the targets which replicas they are.
    ///
    /// # Errors
    /// When a target does not respond, or the targets are not replicas of one cluster of `system`.
    pub async fn identify(urls: &[String], system: System) -> Result<Self, TargetError> {
        let client = ReplicaClient::new(STATUS_TIMEOUT);
        let mut targets = Vec::new();
        for url in urls {
            let status = status(&client, url).await;
            let status = status.map_err(|reason| TargetError::Unusable {
                url: url.clone(),
                reason,
                is_only_one: urls.len() == 1,
            })?;
            targets.push(Target {
                url: url.clone(),
                status,
            });
        }
        TargetCluster::new(&targets, system)
    }

    /// Describes the cluster from what its replicas report.
    fn new(targets: &[Target], system: System) -> Result<Self, TargetError> {
        let Some(Target { status: first, .. }) = targets.first() else {
            return Err(TargetError::Empty);
        };
        for Target { url, status } in targets {
            check_system(system, url, status)?;
        }
        if system == System::Null && targets.len() > 1 {
            return Err(TargetError::SeveralNulls);
        }
        check_distinct(targets)?;
        let is_target = |id: u64| targets.iter().any(|target| target.status.id == id);
        let endpoints = targets.iter().map(|Target { url, status }| Endpoint {
            url: url.clone(),
            advertised: advertised_url(targets, status.id).unwrap_or_else(|| url.clone()),
        });
        let highest_term = targets.iter().max_by_key(|target| target.status.term);
        let leader = highest_term.and_then(|target| target.status.leader.clone());
        let non_targets = first.members.iter().filter(|member| !is_target(member.id));
        let lowest_id = targets.iter().min_by_key(|target| target.status.id);
        let clock_url = &lowest_id.expect("there is a target").url;
        Ok(TargetCluster {
            clock_url: clock_url.clone(),
            endpoints: endpoints.collect(),
            system,
            replicas: if system.promises().has(Promise::Stores) {
                first.members.len()
            } else {
                0
            },
            non_targets: non_targets
                .filter_map(|member| advertised_url(targets, member.id))
                .collect(),
            outside_leader: leader.filter(|leader| !is_target(leader.id)),
        })
    }

    /// Returns how many seconds this machine's clock is ahead of the cluster's; none if the cluster
    /// does not tell its time.
    pub async fn clock_offset_s(&self) -> Option<f64> {
        ReplicaClient::new(STATUS_TIMEOUT)
            .clock_offset_s(&self.clock_url)
            .await
            .ok()?
    }

    /// Returns which replicas the clients can talk to if the workload wants `wanted`. Without the
    /// leader among the targets, they talk to any of them.
    pub fn reachable(&self, wanted: Targets) -> Targets {
        match (wanted, &self.outside_leader) {
            (Targets::Leader, Some(_)) => Targets::Any,
            _ => wanted,
        }
    }

    /// Returns a note for the user about the replicas that are not targets; none if all are.
    pub fn left_out(&self, wanted: Targets, audited: bool) -> Option<String> {
        let targets = self.endpoints.len();
        if targets >= self.replicas {
            return None;
        }
        let mut text = format!(
            "--target names {targets} of the cluster's {} replicas",
            self.replicas
        );
        if let (Targets::Leader, Some(leader)) = (wanted, &self.outside_leader) {
            text.push_str(&format!(
                ", but not the leader (replica {}): followers forward the writes, and the results record targets=any",
                leader.id
            ));
        }
        if audited {
            text.push_str(&format!(". The audit reads {targets} of {}", self.replicas));
        }
        if targets + self.non_targets.len() == self.replicas {
            let named = self.endpoints.iter().map(|endpoint| &endpoint.url);
            let all: Vec<&str> = named.chain(&self.non_targets).map(String::as_str).collect();
            text.push_str(&format!(". For all of them: --target {}", all.join(",")));
        }
        Some(text)
    }
}

/// Returns the address of replica `id`, if a target knows it. A replica knows its own address from
/// the start, and another's once they have connected.
fn advertised_url(targets: &[Target], id: u64) -> Option<String> {
    targets
        .iter()
        .flat_map(|target| &target.status.members)
        .filter(|member| member.id == id)
        .find_map(|member| member.url.clone())
}

/// Asks the replica at `url` for its status.
async fn status(client: &ReplicaClient, url: &str) -> Result<NodeStatus, StatusError> {
    let bytes = client.get(url, "/v1/status").await?;
    serde_json::from_slice(&bytes).map_err(|_| StatusError::NotReplica)
}

/// Refuses targets of different clusters, and several addresses of one replica.
fn check_distinct(targets: &[Target]) -> Result<(), TargetError> {
    for (index, Target { url, status }) in targets.iter().enumerate() {
        let first = &targets[0];
        if status.cluster_id != first.status.cluster_id {
            return Err(TargetError::DifferentClusters(Box::new([
                (first.url.clone(), first.status.cluster_id.clone()),
                (url.clone(), status.cluster_id.clone()),
            ])));
        }
        let duplicate = targets[..index]
            .iter()
            .find(|earlier| earlier.status.id == status.id);
        if let Some(earlier) = duplicate {
            return Err(TargetError::SameReplica {
                urls: Box::new([earlier.url.clone(), url.clone()]),
                id: status.id,
                cluster: status.cluster_id.clone(),
            });
        }
    }
    Ok(())
}

/// Refuses a target that is not of the system that the user wants to measure.
fn check_system(system: System, url: &str, status: &NodeStatus) -> Result<(), TargetError> {
    if driver::of(system).package().is_some() {
        return Err(TargetError::Other(system));
    }
    // A cluster may have the null system's id, but its members have peer addresses.
    let is_null = status.cluster_id == Null::CLUSTER_ID
        && status.members.iter().all(|member| member.peer.is_empty());
    match (system, is_null) {
        (System::Telegraft, true) => Err(TargetError::IsNull(url.to_owned())),
        (System::Null, false) => Err(TargetError::IsReplica {
            url: url.to_owned(),
            id: status.id,
        }),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use telegraft_cluster::http::MemberStatus;

    use super::*;

    /// The status of replica `id` in a cluster of three, which replica 3 leads.
    fn target_status(url: &str, id: u64, cluster_id: &str) -> Target {
        let address = |id| Some(format!("http://10.0.0.{id}:8351"));
        let status = NodeStatus {
            id,
            cluster_id: cluster_id.to_owned(),
            role: "follower".to_owned(),
            term: 4,
            leader: Some(LeaderInfo {
                id: 3,
                url: address(3),
            }),
            commit_index: 9,
            applied_index: 9,
            last_index: 9,
            first_index: 1,
            members: (1..=3)
                .map(|id| MemberStatus {
                    id,
                    peer: format!("10.0.0.{id}:9351"),
                    voter: true,
                    url: address(id),
                })
                .collect(),
            ..NodeStatus::default()
        };
        Target {
            url: url.to_owned(),
            status,
        }
    }

    #[test]
    fn targets_are_identified_by_their_replica_ids() {
        let [one, two, three] = ["http://a:1", "http://b:1", "http://localhost:7"];
        let all = [
            target_status(one, 1, "c"),
            target_status(two, 2, "c"),
            target_status(three, 3, "c"),
        ];
        let cluster = TargetCluster::new(&all, System::Telegraft).expect("one cluster");
        assert_eq!(cluster.replicas, 3);
        assert_eq!(cluster.endpoints[2].advertised, "http://10.0.0.3:8351");
        assert_eq!(cluster.reachable(Targets::Leader), Targets::Leader);
        assert_eq!(cluster.left_out(Targets::Leader, true), None);

        let assert_refused = |targets: &[Target], system, expected_text: &str| {
            let error = TargetCluster::new(targets, system)
                .expect_err(expected_text)
                .to_string();
            assert!(error.contains(expected_text), "{error}");
        };
        let twice = [target_status(one, 1, "c"), target_status(three, 1, "c")];
        assert_refused(
            &twice,
            System::Telegraft,
            "http://a:1 and http://localhost:7 are the same replica",
        );
        let mixed = [target_status(one, 1, "c"), target_status(two, 1, "d")];
        assert_refused(
            &mixed,
            System::Telegraft,
            "http://a:1 belongs to c, http://b:1 to d",
        );
        assert_refused(&all, System::Null, "omit --system null");
    }

    #[test]
    fn the_note_names_the_replicas_that_are_no_targets() {
        let follower = [target_status("http://a:1", 1, "c")];
        let cluster = TargetCluster::new(&follower, System::Telegraft).expect("one cluster");
        assert_eq!(cluster.reachable(Targets::Leader), Targets::Any);
        assert_eq!(cluster.reachable(Targets::RoundRobin), Targets::RoundRobin);
        let note = cluster
            .left_out(Targets::Leader, true)
            .expect("two replicas");
        for expected_text in [
            "1 of the cluster's 3 replicas",
            "not the leader (replica 3)",
            "The audit reads 1 of 3",
            "--target http://a:1,http://10.0.0.2:8351,http://10.0.0.3:8351",
        ] {
            assert!(note.contains(expected_text), "{note}");
        }
        let note = cluster.left_out(Targets::Any, false).expect("two replicas");
        assert!(
            !note.contains("leader") && !note.contains("audit"),
            "{note}"
        );
    }
}

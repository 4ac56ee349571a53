//! Waits for the replicas of a user's program, and says why they do not serve. Each agent asks its
//! own replicas, so the user's machine need not reach them.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use telegraft_cluster::raft::NodeId;
use telegraft_generator::driver::START_LIMIT;
use telegraft_generator::driver::telegraft::inspector::Inspector;
use telegraft_testbed::{LocalCluster, LocalError, with_ip};
use tokio::time::{Instant, sleep};

use crate::hosts::protocol::{Request, Step};
use crate::hosts::{HostIndex, Hosts};
use crate::launch::output::quoted;

/// How often to poll the agents. Each poll reads the tails of the logs.
const POLL: Duration = Duration::from_millis(50);

const MISSING_FILES_ADVICE: &str = "Interpreters and libraries must be installed on the hosts. Only the files listed by --explain (of `bench` or `stress`) \
 are uploaded. The key `files` of the system file adds more.";

/// A starting replica, as its agent sees it.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::hosts) struct StartupStatus {
    id: NodeId,
    listen: SocketAddr,
    /// The exit status, if the replica has ended.
    exit: Option<String>,
    /// Whether it reports that it is the leader; `None` if it does not respond.
    leads: Option<bool>,
    /// The end of its log.
    output: String,
}

/// Looks at the replicas of this host, which listen at `address`.
pub(in crate::hosts) async fn inspect(
    cluster: &LocalCluster,
    address: Option<IpAddr>,
) -> Vec<StartupStatus> {
    let mut replicas = Vec::new();
    for replica in cluster.replicas() {
        // Behind NAT, a host may not reach its own public address.
        let public = replica.url.trim_start_matches("http://").parse();
        let listen = with_ip(public.expect("the cluster has made this URL"), address);
        let statuses = Inspector::new(&[format!("http://{listen}")])
            .statuses()
            .await;
        let exit = cluster
            .exits()
            .into_iter()
            .find(|(id, _)| *id == replica.id);
        replicas.push(StartupStatus {
            id: replica.id,
            listen,
            exit: exit.map(|(_, status)| status.to_string()),
            leads: statuses.values().next().map(|status| status.leads()),
            output: cluster.last_log_lines(replica.id),
        });
    }
    replicas
}

/// Waits until all replicas on `replica_hosts` respond, and one of them is the leader.
pub(in crate::hosts) async fn wait_until_ready(
    hosts: &Hosts,
    replica_hosts: &[HostIndex],
) -> Result<(), LocalError> {
    let deadline = Instant::now() + START_LIMIT;
    loop {
        let responses = hosts
            .ask_all::<Vec<StartupStatus>>(replica_hosts, |_| Request::Control(Step::Inspect))?;
        let mut replicas = Vec::new();
        for (&host, statuses) in replica_hosts.iter().zip(&responses) {
            for status in statuses {
                if let Some(exit) = &status.exit {
                    let problem = format!("exited ({exit})");
                    return Err(startup_error(
                        hosts,
                        host,
                        status,
                        &problem,
                        MISSING_FILES_ADVICE,
                    ));
                }
                replicas.push((host, status));
            }
        }
        let unresponsive = replicas.iter().find(|(_, status)| status.leads.is_none());
        let has_leader = replicas
            .iter()
            .any(|(_, status)| status.leads == Some(true));
        if unresponsive.is_none() && has_leader {
            return Ok(());
        }
        if Instant::now() < deadline {
            sleep(POLL).await;
            continue;
        }

        let limit = START_LIMIT.as_secs();
        if let Some(&(host, status)) = unresponsive {
            let listen = status.listen;
            let problem = format!("does not respond to GET /v1/status at {listen} after {limit} s");
            let advice = binding_advice("{listen}");
            return Err(startup_error(hosts, host, status, &problem, &advice));
        }
        let (host, status) = replicas[0];
        let problem = format!("is not leader after {limit} s, nor is any other replica");
        let advice = binding_advice("{peer_listen}");
        return Err(startup_error(hosts, host, status, &problem, &advice));
    }
}

fn startup_error(
    hosts: &Hosts,
    host: HostIndex,
    status: &StartupStatus,
    problem: &str,
    advice: &str,
) -> LocalError {
    let output = quoted(&status.output);
    let why = format!("replica {} {problem}\n{output}{advice}", status.id);
    LocalError::NotServing(hosts.failed(host, why).to_string())
}

fn binding_advice(placeholder: &str) -> String {
    format!(
        "The program must listen on the address in {placeholder}. Other hosts cannot reach 127.0.0.1."
    )
}

//! Waits for the replicas of a user's program, and says why they do not serve. Each agent asks its own replicas, so the user's
//! machine need not reach them.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use telegraft_cluster::local::{LocalCluster, LocalError, with_ip};
use telegraft_cluster::raft::NodeId;
use telegraft_generator::driver::START_LIMIT;
use telegraft_generator::driver::telegraft::inspector::Inspector;
use tokio::time::{Instant, sleep};

use crate::check::interface::quoted;
use crate::hosts::protocol::{Request, Step};
use crate::hosts::{HostIndex, Hosts};

/// How often to ask the agents. Each question reads the ends of the logs.
const POLL: Duration = Duration::from_millis(50);

const MISSING: &str = "Interpreters and libraries must be installed on the hosts. Only the files listed by --explain (of `bench` or `stress`) \
 are uploaded. The key `files` of the system file adds more.";

/// A starting replica, as its agent sees it.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::hosts) struct StartupStatus {
    id: NodeId,
    listen: SocketAddr,
    /// The exit status, if the replica has ended.
    exit: Option<String>,
    /// Whether its status says that it leads; none without an answer.
    leads: Option<bool>,
    /// The end of its log.
    output: String,
}

/// Looks at the replicas of this host, which listen at `address`.
pub(in crate::hosts) async fn inspect(
    cluster: &LocalCluster,
    address: Option<IpAddr>,
) -> Vec<StartupStatus> {
    let mut sightings = Vec::new();
    for replica in cluster.replicas() {
        // Behind NAT, a host may not reach its own public address.
        let public = replica.url.trim_start_matches("http://").parse();
        let listen = with_ip(public.expect("the cluster has made this URL"), address);
        let statuses = Inspector::new(&[format!("http://{listen}")])
            .statuses()
            .await;
        let exit = cluster.exits().into_iter().find(|it| it.0 == replica.id);
        sightings.push(StartupStatus {
            id: replica.id,
            listen,
            exit: exit.map(|(_, status)| status.to_string()),
            leads: statuses.values().next().map(|status| status.leads()),
            output: cluster.last_log_lines(replica.id),
        });
    }
    sightings
}

/// Waits until all replicas on the `serving` hosts answer, and one leads.
pub(in crate::hosts) async fn wait_until_ready(
    hosts: &Hosts,
    serving: &[HostIndex],
) -> Result<(), LocalError> {
    let (deadline, limit) = (Instant::now() + START_LIMIT, START_LIMIT.as_secs());
    loop {
        let answers =
            hosts.ask_all::<Vec<StartupStatus>>(serving, |_| Request::Control(Step::Inspect))?;
        let of_hosts = serving.iter().zip(&answers);
        let all =
            Vec::from_iter(of_hosts.flat_map(|(host, own)| own.iter().map(move |it| (*host, it))));
        let failure = |(host, it): (HostIndex, &StartupStatus), what: &str, advice: &str| {
            let why = format!("replica {} {what}\n{}{advice}", it.id, quoted(&it.output));
            Err(LocalError::NotServing(hosts.failed(host, why).to_string()))
        };
        if let Some((ended, exit)) = all.iter().find_map(|it| Some((*it, it.1.exit.as_ref()?))) {
            return failure(ended, &format!("exited ({exit})"), MISSING);
        }
        let is_late = Instant::now() >= deadline;
        match all.iter().find(|(_, it)| it.leads.is_none()) {
            None if all.iter().any(|(_, it)| it.leads == Some(true)) => return Ok(()),
            _ if !is_late => sleep(POLL).await,
            Some(&silent) => {
                let listen = silent.1.listen;
                let what =
                    format!("does not respond to GET /v1/status at {listen} after {limit} s");
                return failure(silent, &what, &binding_advice("{listen}"));
            }
            None => {
                let what = format!("is not leader after {limit} s, nor is any other replica");
                return failure(all[0], &what, &binding_advice("{peer_listen}"));
            }
        }
    }
}

fn binding_advice(placeholder: &str) -> String {
    format!(
        "The program must listen on the address in {placeholder}. Other hosts cannot reach 127.0.0.1."
    )
}

//! The requests between the user's command and its agents. Both ends are the same binary, so the
//! protocol has no versions.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use telegraft_cluster::log::Durability;
use telegraft_cluster::raft::NodeId;
use telegraft_cluster::tls::CertFiles;
use telegraft_formats::results::Environment;
use telegraft_formats::systems::System;
use telegraft_generator::driver::Programs;
use telegraft_testbed::{LinkFault, Replica};
use telegraft_types::LinkCounts;

use super::programs::ProgramDescription;
use super::programs::copy::Batch;
use super::transfer::Piece;
use super::{HostIndex, Roster};
use crate::launch::{ProcessCommand, Spec};

/// A request between the user's command and an agent. Its response is empty unless the variant's
/// comment names one.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    /// Configures the agent, and must be the first request. The response is [`HostDescription`].
    Prepare(Box<Preparation>),
    /// Starts echo servers on the ports that this many replicas would get, and stops earlier ones.
    /// The response has each replica's addresses for clients and for peers.
    Echo(usize),
    /// Measures the round trips to these addresses. The response has the result of each, in
    /// microseconds.
    MeasureRoundTrips(Vec<SocketAddr>),
    /// Finds the program of another system. The response is
    /// [`Installed`](telegraft_generator::driver::Installed).
    Find(System, Programs, Vec<Durability>),
    /// Writes files of the user's program with this name.
    Install(String, Batch),
    /// Reserves the addresses of a host's replicas. The response is [`Reserved`].
    Reserve(Box<Reservation>),
    /// Starts, signals or inspects the most recently reserved replicas, or sets the faults of their
    /// links.
    Control(Step),
    /// Finds the replica that has dialed a proxy from a source address. Behind NAT, both are public
    /// addresses. The response is the replica's id, if one is found.
    FindDialer {
        source: SocketAddr,
        proxy: SocketAddr,
    },
    /// Measures the CPU time between two times of the agent's clock. The response is
    /// [`ResourceUsage`](crate::launch::ResourceUsage).
    Measure(Duration, Duration),
    /// Ends the current `Measure` now, because the load has ended early.
    EndMeasurement,
    /// Ends the replicas, and removes their data unless it is kept. `cleanly` means with SIGTERM.
    TearDown { cleanly: bool, keep_data: bool },
    /// Writes a piece of a file.
    Store(Piece),
    /// Does a job's work on the generator's host. The response is its outcome.
    Generate(Value),
    /// From the first generator to an additional one: runs one step of a shared load. The response
    /// depends on the order.
    Order(Value),
    /// Ends the work of `Generate` early.
    Interrupt,
    /// Kills the agent's replicas and removes its directory. The agent exits when its input ends.
    CleanUp,
    /// From an agent to the user's command: relays a request to another agent. The response is that
    /// agent's result.
    Relay(HostIndex, Box<Request>),
}

impl Request {
    /// Whether the request is exempt from the response timeout. That holds for requests that last
    /// as long as a run, and for measuring round trips, which has its own time limits.
    pub(super) fn is_long(&self) -> bool {
        match self {
            Request::Relay(_, request) => request.is_long(),
            Request::Generate(_)
            | Request::Order(_)
            | Request::Measure(..)
            | Request::MeasureRoundTrips(_) => true,
            _ => false,
        }
    }
}

/// What an agent must know before its first run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Preparation {
    pub(super) roster: Roster,
    pub(super) own_index: HostIndex,
    /// The addresses that the user has given.
    pub(super) address: Option<String>,
    pub(super) public_address: Option<IpAddr>,
    /// The addresses that the host's name has on the user's machine.
    pub(super) resolved_addresses: Vec<IpAddr>,
    pub(super) base_port: Option<u16>,
    /// The most replicas that this host will run at once.
    pub(super) replicas: usize,
    pub(super) certs: Option<CertFiles>,
    /// The user's own programs.
    pub(super) programs: Vec<ProgramDescription>,
}

/// A host, as its agent sees it.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct HostDescription {
    /// The address at which other hosts reach this host; none for the generator, which does not
    /// listen.
    pub(super) address: Option<IpAddr>,
    pub(super) environment: Environment,
}

/// Describes a new cluster, for which a host must reserve addresses.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Reservation {
    pub(super) spec: Spec,
    /// The name of the system, because `spec.system` is not serialised.
    pub(super) system: String,
    pub(super) cluster_id: String,
    /// The host of each replica, from id 1.
    pub(super) placement: Vec<HostIndex>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Reserved {
    pub(super) replicas: Vec<Replica>,
    /// The agent's clock.
    pub(super) now: Duration,
    /// The directory to which kept replica data is moved.
    pub(super) kept_dir: String,
}

/// A step of the [`Launcher`](crate::launch::Launcher).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Step {
    /// Starts this host's replicas. The list has all replicas of the cluster.
    Start(Vec<Replica>),
    /// Starts a new replica that joins the listed ones. The response is the new replica.
    Add(Vec<Replica>),
    /// Signals all these replicas before it waits for one.
    Kill(Vec<NodeId>),
    Process(NodeId, ProcessCommand),
    SetLinks(Vec<(NodeId, NodeId, LinkFault)>),
    /// Reports the state of this host's replicas and proxies. The response is [`HostState`].
    ReportState,
    /// Asks this host's replicas of a user's program for their status. The response has a
    /// [`StartupStatus`](super::programs::start::StartupStatus) of each.
    Inspect,
}

/// The state of a host's replicas and proxies.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct HostState {
    /// The replicas that have ended by themselves, each with a description.
    pub(super) ended: Vec<(NodeId, String)>,
    pub(super) cpu_s: f64,
    pub(super) links: LinkCounts,
    pub(super) carried_bytes: u64,
}

pub(crate) fn json(response: impl Serialize) -> Value {
    serde_json::to_value(response).expect("answers are plain data")
}

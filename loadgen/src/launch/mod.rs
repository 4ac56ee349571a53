//! The processes of a cluster, and their links. Nothing outside this module knows where a replica
//! runs, or its process id.

mod keep;
pub(crate) mod local;
pub(crate) mod machine;
pub(crate) mod output;
pub(crate) mod pauses;
mod spec;

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use machine::MachineUse;
pub(crate) use spec::{READY_TIMEOUT, Spec};
use telegraft_cluster::env::BoxFuture;
use telegraft_cluster::raft::NodeId;
use telegraft_generator::stop::Stop;
use telegraft_testbed::{CpuLimiter, LinkFault, LocalError, Replica};
use telegraft_types::LinkCounts;
use tokio::time::Instant;

/// An asynchronous operation of a [`Launcher`].
pub(crate) type Launching<'a> = BoxFuture<'a, Result<(), LocalError>>;

/// A cluster's resource usage over a period.
#[derive(Debug, Default, serde::Serialize, serde::Deserialize)]
pub(crate) struct ResourceUsage {
    /// The CPU time of its processes, in seconds.
    pub(crate) cpu_s: f64,
    /// How busy each of its hosts was.
    pub(crate) hosts: Vec<(String, MachineUse)>,
}

/// What a [`Launcher`] does to the process of one replica.
#[derive(Clone, Copy, Debug, serde::Serialize, serde::Deserialize, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum ProcessCommand {
    /// Sends SIGTERM, and waits until the process is gone. It fails if the process does not end
    /// cleanly.
    #[strum(to_string = "end")]
    Terminate,
    /// Starts the replica again. It does not serve yet.
    Restart,
    /// Sends SIGSTOP.
    Pause,
    /// Sends SIGCONT.
    Resume,
}

/// Controls the processes and links of a running cluster. Dropping it kills all processes.
pub(crate) trait Launcher: Send + Sync {
    /// Returns all replicas in the order of their ids, also those that do not run.
    fn replicas(&self) -> Vec<Replica>;

    /// Returns the addresses of all replicas.
    fn urls(&self) -> Vec<String> {
        self.replicas()
            .into_iter()
            .map(|replica| replica.url)
            .collect()
    }

    /// Returns the host of each replica; nothing if they run on this machine.
    fn hosts(&self) -> Vec<String> {
        Vec::new()
    }

    /// Lets the hosts measure the cluster's resource usage between two moments, if it runs on
    /// hosts. They are told in advance, because a request at each moment would arrive late. `stop`
    /// ends the measurement early. The usage is none if a host did not report it.
    fn measure_hosts(
        &self,
        _from: Instant,
        _to: Instant,
        _stop: Stop,
    ) -> Option<BoxFuture<'static, Option<ResourceUsage>>> {
        None
    }

    /// Whether a host of the cluster is known to be lost.
    fn has_lost_host(&self) -> bool {
        false
    }

    /// Applies a CPU limit to each replica until the result is dropped. Only local clusters support
    /// it.
    fn limit_cpus(&self, _cpus: f64, _measured: Duration) -> io::Result<CpuLimiter> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Sends SIGKILL to these replicas in the same moment, and waits until their processes are
    /// gone.
    fn kill<'a>(&'a mut self, ids: &'a [NodeId]) -> Launching<'a>;

    /// Carries out a command on one replica's process.
    fn control(&mut self, id: NodeId, command: ProcessCommand) -> Launching<'_>;

    /// Starts a new replica, which is not a member yet.
    fn add(&mut self) -> Result<Replica, LocalError>;

    /// Sets the faults of links. They add to the delay that all links of the cluster have. If one
    /// fails, it sets the rest and returns the first error.
    fn set_links(&mut self, links: &[(NodeId, NodeId, LinkFault)]) -> Result<(), LocalError>;

    /// Gives all links the same fault.
    fn set_all_links(&mut self, fault: LinkFault) -> Result<(), LocalError> {
        let ids: Vec<_> = self.replicas().iter().map(|replica| replica.id).collect();
        let mut links = Vec::new();
        for &from in &ids {
            let others = ids.iter().filter(|to| **to != from);
            links.extend(others.map(|&to| (from, to, fault)));
        }
        self.set_links(&links)
    }

    /// Returns the counters of the links.
    fn link_counts(&self) -> Result<LinkCounts, LocalError>;

    /// Whether [`link_counts`](Self::link_counts) shows the effect of cuts.
    fn counts_cuts(&self) -> bool;

    /// Returns the bytes that have passed through byte proxies.
    fn carried_bytes(&self) -> u64;

    /// Fills a replica's disk, or frees it.
    fn set_disk_full(&mut self, id: NodeId, is_full: bool) -> Result<(), LocalError>;

    /// Returns the replicas that have ended by themselves, each with its exit status and the end of
    /// its log.
    fn exited_replicas(&self) -> Vec<(NodeId, String)>;

    /// Returns the CPU time of all processes so far, in seconds. For a process that exited by
    /// itself, the last reading is used.
    fn cpu_s(&mut self) -> f64;

    /// Makes the replicas' data outlive the cluster. Returns its path, unless that is the
    /// cluster's directory on this machine.
    fn keep_data(&mut self) -> io::Result<Option<PathBuf>>;

    /// Ends all replicas with SIGTERM. It fails if one does not end cleanly.
    fn stop(self: Box<Self>) -> Launching<'static>;

    /// Kills all replicas. This is quicker, because no leader looks for a successor.
    fn kill_all(self: Box<Self>) -> Launching<'static>;
}

/// Gives all links the delay that the cluster was started with.
pub(crate) fn delay_links(cluster: &mut dyn Launcher, delay: LinkFault) -> Result<(), LocalError> {
    if delay != LinkFault::default() {
        // The launcher adds its delay to every fault, so an empty fault leaves only the delay.
        cluster.set_all_links(LinkFault::default())?;
    }
    Ok(())
}

/// Combines two faults of the same link.
pub(crate) fn combine_faults(one: LinkFault, other: LinkFault) -> LinkFault {
    LinkFault {
        cut: one.cut.or(other.cut),
        delay: one.delay + other.delay,
        jitter: one.jitter + other.jitter,
        bytes_per_s: match (one.bytes_per_s, other.bytes_per_s) {
            (Some(one), Some(other)) => Some(one.min(other)),
            (one, other) => one.or(other),
        },
        loss: one.loss.max(other.loss),
        duplicate: one.duplicate.max(other.duplicate),
        reorder: one.reorder.max(other.reorder),
    }
}

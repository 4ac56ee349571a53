//! Clusters on this machine.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use telegraft_cluster::raft::NodeId;
use telegraft_testbed::{CpuLimiter, LinkFault, LocalCluster, LocalError, LocalOptions, Replica};
use telegraft_types::LinkCounts;

use super::keep::copy_replica_data;
use super::{Launcher, Launching, ProcessCommand, combine_faults, delay_links};

/// Starts a cluster, and waits until it serves. From then on, all links have `delay`.
///
/// # Errors
/// When a replica cannot be started, or no leader serves in time.
pub(crate) async fn start(
    options: LocalOptions,
    delay: LinkFault,
) -> Result<Box<Local>, LocalError> {
    let volatile_data_dir = if options.disk.is_some() {
        Some(options.data_dir.clone())
    } else {
        None
    };
    let mut local = Local {
        delay,
        volatile_data_dir,
        ..Local::new(LocalCluster::start(options).await?)
    };
    delay_links(&mut local, delay)?;
    Ok(Box::new(local))
}

pub(crate) struct Local {
    pub(crate) cluster: LocalCluster,
    delay: LinkFault,
    /// The directory of the replicas' data, if their disks vanish with the cluster.
    volatile_data_dir: Option<PathBuf>,
    /// The CPU time of each process when it was last read, in seconds, by process id.
    cpu_s: BTreeMap<u32, f64>,
}

impl Local {
    pub(crate) fn new(cluster: LocalCluster) -> Self {
        Local {
            cluster,
            delay: LinkFault::default(),
            volatile_data_dir: None,
            cpu_s: BTreeMap::new(),
        }
    }
}

impl Launcher for Local {
    fn replicas(&self) -> Vec<Replica> {
        self.cluster.replicas()
    }

    fn limit_cpus(&self, cpus: f64, measured: Duration) -> io::Result<CpuLimiter> {
        self.cluster.limit_cpus(cpus, measured)
    }

    fn kill<'a>(&'a mut self, ids: &'a [NodeId]) -> Launching<'a> {
        // Record the CPU time while the processes still exist.
        self.cpu_s();
        Box::pin(self.cluster.kill_together(ids))
    }

    fn control(&mut self, id: NodeId, command: ProcessCommand) -> Launching<'_> {
        match command {
            ProcessCommand::Terminate => {
                self.cpu_s();
                Box::pin(self.cluster.terminate(id))
            }
            ProcessCommand::Restart => Box::pin(self.cluster.restart(id)),
            ProcessCommand::Pause => Box::pin(self.cluster.pause(id)),
            ProcessCommand::Resume => Box::pin(self.cluster.resume(id)),
        }
    }

    fn add(&mut self) -> Result<Replica, LocalError> {
        self.cluster.add()
    }

    fn set_links(&mut self, links: &[(NodeId, NodeId, LinkFault)]) -> Result<(), LocalError> {
        let mut outcome = Ok(());
        for &(from, to, fault) in links {
            let result = self
                .cluster
                .set_link(from, to, combine_faults(self.delay, fault));
            outcome = outcome.and(result);
        }
        outcome
    }

    fn link_counts(&self) -> Result<LinkCounts, LocalError> {
        self.cluster.link_counts()
    }

    fn counts_cuts(&self) -> bool {
        self.cluster.counts_cuts()
    }

    fn carried_bytes(&self) -> u64 {
        self.cluster.carried_bytes()
    }

    fn set_disk_full(&mut self, id: NodeId, is_full: bool) -> Result<(), LocalError> {
        if is_full {
            self.cluster.fill_disk(id)
        } else {
            self.cluster.free_disk(id)
        }
    }

    fn exited_replicas(&self) -> Vec<(NodeId, String)> {
        self.cluster.ended()
    }

    fn cpu_s(&mut self) -> f64 {
        for (pid, seconds) in self.cluster.cpu_seconds() {
            // A process group's total drops when an orphan exits, so keep the maximum.
            let known = self.cpu_s.entry(pid).or_default();
            *known = known.max(seconds);
        }
        self.cpu_s.values().sum()
    }

    fn keep_data(&mut self) -> io::Result<Option<PathBuf>> {
        let Some(data_dir) = &self.volatile_data_dir else {
            return Ok(None);
        };
        copy_replica_data(data_dir, self.replicas().len()).map(Some)
    }

    fn stop(self: Box<Self>) -> Launching<'static> {
        self.cluster.stop()
    }

    fn kill_all(self: Box<Self>) -> Launching<'static> {
        self.cluster.kill_all()
    }
}

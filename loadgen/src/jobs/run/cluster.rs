//! What a run knows of its cluster. The settings of the replicas hold only for a cluster that the
//! job has started.

use telegraft_cluster::log::Durability;
use telegraft_formats::results::{DelayBy, LogStorage, ReplicaMailbox};
use telegraft_formats::systems::Promise;
use telegraft_formats::workload::Tls;
use telegraft_generator::driver::Endpoint;
use telegraft_types::Conditions;

use super::Run;

/// The replicas of a run.
#[derive(Clone, Debug)]
pub struct Cluster {
    /// Their addresses.
    pub endpoints: Vec<Endpoint>,
    /// Who has started them.
    pub origin: Origin,
}

/// Who has started a cluster.
#[derive(Clone, Debug)]
pub enum Origin {
    /// The job started the cluster, with the run's settings.
    Fresh {
        /// The host of each replica; empty if they run on this machine.
        hosts: Vec<String>,
        /// Whether the replicas have their data on a tmpfs.
        is_in_memory: bool,
        /// The version of the replicas' program, unless they run the current binary.
        version: Option<String>,
    },
    /// The cluster was running already.
    Running {
        /// How far this machine's clock is ahead of the cluster's, in seconds. Only a shard
        /// measures that.
        clock_offset_s: Option<f64>,
    },
}

impl Cluster {
    /// Returns a cluster that was running already.
    pub fn running(endpoints: Vec<Endpoint>, clock_offset_s: Option<f64>) -> Cluster {
        let origin = Origin::Running { clock_offset_s };
        Cluster { endpoints, origin }
    }

    pub(super) fn urls(&self) -> Vec<String> {
        self.endpoints
            .iter()
            .map(|endpoint| endpoint.url.clone())
            .collect()
    }

    /// Returns the host of each replica; none unless the job has started them on other machines.
    pub(crate) fn hosts(&self) -> &[String] {
        match &self.origin {
            Origin::Fresh { hosts, .. } => hosts,
            Origin::Running { .. } => &[],
        }
    }

    pub(super) fn is_fresh(&self) -> bool {
        matches!(self.origin, Origin::Fresh { .. })
    }
}

impl Run {
    /// Returns where the replicas keep their logs.
    pub(super) fn log_storage(&self) -> LogStorage {
        let Origin::Fresh { is_in_memory, .. } = self.cluster.origin else {
            return LogStorage::Unknown;
        };
        match self.settings().durability {
            _ if !self.promises().has(Promise::Stores) => LogStorage::NoLog,
            Durability::Fsync if is_in_memory => LogStorage::Tmpfs,
            Durability::Fsync => LogStorage::Fsync,
            Durability::None => LogStorage::NotSynced,
        }
    }

    pub(super) fn mailbox(&self) -> ReplicaMailbox {
        if !self.cluster.is_fresh() {
            ReplicaMailbox::Unknown
        } else if self.promises().has(Promise::Mailbox) {
            self.settings().mailbox.into()
        } else {
            ReplicaMailbox::NoMailbox
        }
    }

    /// Returns the emulated network and disk; none for a system without replicas, or for a cluster
    /// that was running already.
    pub(super) fn cluster_conditions(&self) -> Option<Conditions> {
        if self.cluster.is_fresh() && self.promises().has(Promise::Stores) {
            Some(self.settings().conditions.cluster)
        } else {
            None
        }
    }

    /// Returns what delays the messages between the replicas; none without a delay.
    pub(super) fn delay_by(&self) -> Option<DelayBy> {
        if self.cluster.is_fresh() {
            self.planned.delay_by()
        } else {
            None
        }
    }

    pub(super) fn tls(&self) -> Tls {
        let mut endpoints = self.cluster.endpoints.iter();
        if self.cluster.is_fresh() {
            self.settings().tls
        } else if endpoints.any(|endpoint| endpoint.url.starts_with("https://")) {
            Tls::On
        } else {
            Tls::Off
        }
    }
}

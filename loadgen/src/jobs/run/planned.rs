//! A run that is still to be made.

use std::time::Duration;

use telegraft_formats::results::DelayBy;
use telegraft_formats::suite::{RunSettings, Suite};
use telegraft_formats::systems::{Promise, System};
use telegraft_formats::workload::FaultAction;
use telegraft_generator::plan::{Replay, Scenario, ScenarioError};
use telegraft_types::Network;

use crate::jobs::RunDurations;

/// One trial of a configuration.
#[derive(Clone, Debug)]
pub struct PlannedRun {
    /// Unique in the result directory, as `telegraft-3-write-heavy-t1`.
    pub id: String,
    /// What all trials of its configuration share.
    pub settings: RunSettings,
    /// The trial's number, from 1.
    pub trial: u32,
    /// The seed from which its users, rooms and operations are drawn.
    pub seed: u64,
    /// The recording that its workload replays.
    pub replay: Option<Replay>,
    /// Whether proxies delay the links. For a fair comparison, that is so if any system with the
    /// same workload and network cannot delay its links by itself.
    pub uses_proxies: bool,
    /// Its position among the runs that share its cluster; `None` if the cluster is not shared.
    pub shared_cluster: Option<SharedClusterRun>,
}

/// A run's position in the sequence of runs that share a cluster.
#[derive(Clone, Copy, Debug, Default)]
pub struct SharedClusterRun {
    /// How long the cluster was loaded before its first run.
    pub(crate) preheat: Duration,
    /// The run's number on its cluster, from 1. The preheat has number 0.
    pub(crate) nth: u32,
    /// The earlier loads have used the room ids up to this one.
    pub(crate) used_rooms: u64,
    /// What the sync check of the cluster's first run has found.
    pub(crate) flushes_per_write: Option<f64>,
}

impl PlannedRun {
    /// Plans the first run of a job that has one workload and one cluster. `replicas` is 0 if there
    /// are none, or if their number is unknown.
    pub fn single(id: &str, suite: &Suite, system: System, replicas: usize) -> PlannedRun {
        PlannedRun {
            id: id.to_owned(),
            settings: RunSettings::single(suite, system, replicas),
            trial: 1,
            seed: suite.seed,
            replay: None,
            uses_proxies: !system.promises().has(Promise::Conditions),
            shared_cluster: None,
        }
    }

    /// Draws the run's population, or takes it from the recording.
    pub(crate) fn scenario(&self) -> Result<Scenario, ScenarioError> {
        let workload = self.settings.workload.clone();
        Scenario::new(workload, self.seed, self.replay.clone())
    }

    pub(crate) fn lengths(&self) -> RunDurations {
        RunDurations {
            warmup: self.settings.warmup,
            duration: self.settings.duration,
        }
    }

    /// Whether proxies must cut or delay the links of its cluster.
    pub(crate) fn needs_proxies(&self) -> bool {
        let mut faults = self.settings.workload.faults.iter();
        self.delay_by() == Some(DelayBy::Proxies)
            || faults.any(|fault| fault.action == FaultAction::Partition)
    }

    /// Returns what delays the messages between the replicas of a fresh cluster.
    pub(crate) fn delay_by(&self) -> Option<DelayBy> {
        let network = self.settings.conditions.cluster.network;
        let is_delayed = self.settings.replicas > 1 && network != Network::default();
        if !is_delayed {
            None
        } else if self.uses_proxies {
            Some(DelayBy::Proxies)
        } else {
            Some(DelayBy::Replicas)
        }
    }
}

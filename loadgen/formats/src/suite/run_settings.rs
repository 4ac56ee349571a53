//! The resolved settings of a run, and the order in which a suite's runs are interleaved.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use telegraft_types::{Durability, Mailbox};

use super::{Conditions, Suite, configuration_name};
use crate::places::Places;
use crate::settings::Added;
use crate::systems::System;
use crate::workload::{Tls, Workload};

/// All settings of a run, after the suite, the options and the sweeps are resolved. The trials of a
/// configuration share them.
///
/// An option comes here through `Overrides::set` (`fields.rs`), [`open`](super::open) (`load.rs`)
/// and [`Suite::resolve`] (`design.rs`). If `Overrides` has no field for it, it travels in the
/// [`Sweep`](super::Sweep), as a list of one value or more.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunSettings {
    /// The name of the configuration, which is unique in the suite: `telegraft-3-write-heavy`, or
    /// `telegraft-3-write-heavy-fifo` in the part `fifo`. Swept values end it: `-clients-8`.
    pub name: String,
    /// The system. It is not serialized, because the name of a user's program does not parse as a
    /// system.
    #[serde(skip)]
    pub system: System,
    /// The number of replicas. 0 for a system without replicas.
    pub replicas: usize,
    /// The workload.
    pub workload: Workload,
    /// The number of trials that run this configuration, counted from the suite's first trial.
    pub trials: u32,
    /// The time before measuring begins.
    pub warmup: Duration,
    /// The measured time of each run.
    pub duration: Duration,
    /// Whether the replicas fsync writes.
    pub durability: Durability,
    /// The mailbox of the replicas.
    pub mailbox: Mailbox,
    /// The network and the disks.
    pub conditions: Conditions,
    /// Whether the cluster uses TLS.
    pub tls: Tls,
    /// The settings that have no field above, such as `--cpus`.
    #[serde(rename = "added")]
    pub extra_settings: Added,
}

impl RunSettings {
    /// Returns the settings of a job that has one workload, one cluster and no sweep.
    pub fn single(suite: &Suite, system: System, replicas: usize) -> RunSettings {
        let workload = suite.workloads[0].clone();
        RunSettings {
            name: configuration_name(system, replicas, &workload.name, None),
            system,
            replicas,
            workload,
            trials: 1,
            warmup: suite.warmup,
            duration: suite.duration,
            durability: suite.durability,
            mailbox: suite.mailbox,
            conditions: suite.conditions,
            tls: suite.sweep.tls().unwrap_or_default(),
            extra_settings: suite.sweep.extra_settings(),
        }
    }

    /// Returns the id of the run in a trial, as `telegraft-3-write-heavy-t1`.
    pub fn run_id(&self, trial: u32) -> String {
        format!("{}-t{trial}", self.name)
    }

    /// Returns the simulated sites and disks, if there are any.
    pub fn places(&self) -> Option<Places> {
        Places::of(&self.extra_settings, self.replicas).ok()?
    }
}

/// Returns the order of the runs, each as its trial's number and its configuration: first all runs
/// of trial 1, then those of trial 2, and so on.
///
/// The configurations of one workload are compared, so they run next to each other. Every second
/// trial runs them backwards, which cancels a linear drift in the machine's speed. Each pair of
/// trials starts one configuration later, so that no configuration always runs right after another
/// workload.
pub fn interleave(configurations: &[RunSettings]) -> Vec<(u32, &RunSettings)> {
    let mut groups: Vec<Vec<&RunSettings>> = Vec::new();
    for configuration in configurations {
        match groups
            .iter_mut()
            .find(|group| group[0].workload.name == configuration.workload.name)
        {
            Some(group) => group.push(configuration),
            None => groups.push(vec![configuration]),
        }
    }
    let trials = configurations.iter().map(|settings| settings.trials);
    let mut runs = Vec::new();
    for trial in 1..=trials.max().unwrap_or(0) {
        for group in &groups {
            let mut order = group.clone();
            order.retain(|configuration| trial <= configuration.trials);
            let trial_pair = (trial as usize - 1) / 2;
            let rotation = trial_pair % order.len().max(1);
            order.rotate_left(rotation);
            if trial.is_multiple_of(2) {
                order.reverse();
            }
            for configuration in order {
                runs.push((trial, configuration));
            }
        }
    }
    runs
}

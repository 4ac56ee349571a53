//! Short trials: `[short]`.
//!
//! The speed of a shared machine changes within seconds. Many short, interleaved trials therefore
//! give a more precise ratio than a few long ones in the same time. But only some workloads are in
//! their steady state that soon.

use std::time::Duration;

use super::RunSettings;
use super::document::{Invalid, Item};
use super::listed::trials;
use crate::places::Places;
use crate::workload::bounds::{CONNECTIONS, MAX_DURATION, MIN_DURATION};
use crate::workload::{Arrival, Think};

/// The key of the table in a suite's file.
pub(super) const KEY: &str = "short";

/// A short trial lasts at least this many times the added delays. Clients that wait for a delay
/// finish their operations in waves, and one wave more or less must not matter.
const MIN_WAVES: u32 = 40;
/// The most clients of a trial shorter than a second. With more, the warm-up ends before all have
/// connected.
const MAX_CLIENTS_BELOW_A_SECOND: usize = 256;
/// The most clients of a short trial that lasts a second or longer.
const MAX_CLIENTS: usize = 1024;
/// The most writes before the load. With more, a trial would be mostly set-up.
const MAX_SET_UP_WRITES: usize = 10_000;

/// The trials of the workloads that suit short runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Short {
    /// The number of trials.
    pub trials: u32,
    /// The time before measuring begins.
    pub warmup: Duration,
    /// The measured time of each run.
    pub duration: Duration,
    /// The most clients of a short trial. The default depends on the duration.
    pub(super) max_clients: Option<usize>,
}

impl Short {
    pub(super) fn read(item: &Item<'_>) -> Result<Short, Invalid> {
        let table = item.table("a table with trials, warmup and duration")?;
        table.allow_only(&["trials", "warmup", "duration", "max_clients"])?;
        let warmup = table.required("warmup", "warmup = \"200ms\"")?;
        let duration = table.required("duration", "duration = \"400ms\"")?;
        Ok(Short {
            trials: trials(&table.required("trials", "trials = 20")?)?,
            warmup: warmup.duration(Duration::ZERO..=MAX_DURATION)?,
            duration: duration.duration(MIN_DURATION..=MAX_DURATION)?,
            max_clients: table.read("max_clients", |item| item.count(CONNECTIONS, ""))?,
        })
    }

    /// Gives short trials to a workload only if all its configurations suit them. A workload's
    /// configurations are compared, so their runs must have the same length.
    pub(super) fn apply(self, configurations: &mut [RunSettings]) {
        let has_placement = |configuration: &RunSettings| {
            Places::first_setting(&configuration.extra_settings).is_some()
        };
        let unsuited = configurations
            .iter()
            .filter(|configuration| has_placement(configuration) || !self.suits(configuration));
        let mut long_workloads: Vec<String> = unsuited
            .map(|configuration| configuration.workload.name.clone())
            .collect();
        long_workloads.dedup();
        for configuration in configurations {
            if !long_workloads.contains(&configuration.workload.name) {
                configuration.trials = self.trials;
                configuration.warmup = self.warmup;
                configuration.duration = self.duration;
            }
        }
    }

    fn suits(self, configuration: &RunSettings) -> bool {
        let workload = &configuration.workload;
        let conditions = configuration.conditions;
        let max_clients = match self.max_clients {
            Some(clients) => clients,
            None if self.duration < Duration::from_secs(1) => MAX_CLIENTS_BELOW_A_SECOND,
            None => MAX_CLIENTS,
        };
        // With any other load, a short trial would have too few operations.
        let is_busy_closed_loop = matches!(
            workload.arrival,
            Arrival::Closed { clients, think: Think::None } if clients <= max_clients
        );
        let network = conditions.cluster.network;
        let delays = network.round_trip
            + network.jitter
            + conditions.cluster.sync_time
            + conditions.client_rtt;
        let population = &workload.population;
        let set_up_writes =
            population.users * population.rooms_per_user + population.rooms * population.prefill;
        is_busy_closed_loop
            // One long wait could fill much of a trial.
            && workload.faults.is_empty()
            // A lost message can stall all clients until the next heartbeat.
            && configuration.extra_settings.loss().is_none()
            && delays * MIN_WAVES <= self.duration
            && set_up_writes <= MAX_SET_UP_WRITES
    }
}

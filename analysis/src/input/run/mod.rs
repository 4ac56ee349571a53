//! One run, with all data that was read from its result files.
//!
//! | file | contents |
//! |---|---|
//! | `validity.rs`, `inclusion.rs` | whether it is valid, and whether the results include it |
//! | `latency.rs`, `steadiness.rs`, `shards.rs` | its latencies, its steady state, and its generators |
//! | `resources.rs`, `positions.rs` | its CPU, memory and messages, and the lag and catch-up of its replicas |
//! | `load_shape.rs` | its rates of bytes and of deliveries |
//! | `leaders.rs` | its changes of leader |
//! | `hosts.rs`, `busy_disk.rs` | its hosts, and whether other programs kept its disk busy |

pub(super) mod busy_disk;
pub(crate) mod hosts;
mod inclusion;
mod latency;
mod leaders;
pub(super) mod load_shape;
pub(crate) mod positions;
pub(crate) mod resources;
mod shards;
mod steadiness;
mod validity;

use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::time::Duration;

use telegraft_formats::results::cause::{Cause, causes};
use telegraft_formats::results::{
    ElectionRow, EventRow, GeneratorRow, Latencies, LogStorage, OrOther, PositionRow, RefusalRow,
    RunLine, RunRow, SAME_BUILD, StageRow,
};
use telegraft_formats::settings::Setting;
use telegraft_formats::systems::System;
use telegraft_formats::workload::FaultTarget;

use crate::input::cluster::Cluster;
use crate::input::counter::Successes;
use crate::input::definition::Variant;
use crate::input::failed_requests::FailedRequests;
use crate::input::faults::RunFault;
use crate::input::hosts::WritePath;
use crate::input::op::{ALL, Op, delivery, is_client_operation};
use crate::input::phases::Phase;
use crate::input::quarters::RunQuarters;
use crate::input::run::load_shape::LoadShape;
use crate::input::system::{delay_mechanism, has_system_file, is_default};
use crate::input::timeline::Timeline;

pub(crate) use inclusion::MinorFlaw;
pub(crate) use latency::{
    P50, P90, P95, P99, P999, PER_MILLE, ascending, known_us, recorded_percentile,
};
pub(crate) use shards::{Shards, StartSkew};
pub(crate) use validity::{INCOMPLETE, non_default_values};

/// A run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Run {
    /// The run's name. If several directories have a run of this name, it starts with the
    /// directory.
    pub(crate) name: String,
    /// One row for each operation; at least one.
    pub(crate) rows: Vec<RunLine>,
    /// The latencies of each tag that could be read.
    pub(crate) latencies: BTreeMap<String, Latencies>,
    /// Caches the response times of all operations. ⚠ Reset it when `latencies` or the operations change.
    pub(crate) all_latencies: OnceLock<Option<Latencies>>,
    /// The totals of the replicas' per-second samples, if the replicas were scraped.
    pub(crate) cluster: Option<Cluster>,
    /// The operations to which a counter is related if it covers only some seconds.
    pub(crate) successes: Successes,
    pub(crate) failed_requests: FailedRequests,
    /// The one cause that the run's line alone cannot show. [`Run::causes`] includes it.
    pub(crate) busy_disk: Option<Cause>,
    pub(crate) load_shape: LoadShape,
    /// The share of the operations that the workload allows to fail; none if the workload is unknown.
    pub(crate) error_limit: Option<f64>,
    /// The per-second values. Only runs that are plotted over time have them.
    pub(crate) timeline: Option<Timeline>,
    /// The first and the last quarter; none if `intervals.csv` has no 100 ms bins for the run.
    pub(crate) quarters: Option<RunQuarters>,
    /// The times of the replicas' stages; empty if they were not measured.
    pub(crate) stages: Vec<StageRow>,
    /// The refused requests by their reason; empty if there were none, and in older results.
    pub(crate) refusals: Vec<RefusalRow>,
    /// Faults and changes of leader, in the order of time.
    pub(crate) events: Vec<EventRow>,
    /// The planned faults in the order in which they began; empty if they are only maintenance.
    pub(crate) faults: Vec<RunFault>,
    /// The times between the starts and ends of these faults.
    pub(crate) phases: Vec<Phase>,
    /// Whether the workload has users who subscribe to their messages.
    pub(crate) has_listeners: bool,
    /// The replicas' log positions in the order of time. Only runs with faults have them.
    pub(crate) positions: Vec<PositionRow>,
    /// The elections after the load.
    pub(crate) elections: Vec<ElectionRow>,
    /// Each generator's own metrics; empty unless the job had several.
    pub(crate) generators: Vec<GeneratorRow>,
    /// When measuring began, since the epoch.
    pub(crate) start: Option<Duration>,
    /// The index of the run's directory. For a merged run, it is that of the first shard.
    pub(crate) source: usize,
    /// The index of the first directory with an equal machine and build.
    pub(crate) machine_and_build: usize,
    /// How the run's definition differs from those in other directories.
    pub(crate) variant: Variant,
    /// The shards of a run that was merged from several generators.
    pub(crate) shards: Option<Shards>,
    /// The minimum latency of a write on the run's hosts; none without hosts.
    pub(crate) write_path: Option<WritePath>,
    /// The operations whose rows are missing.
    pub(crate) missing_ops: Vec<Op>,
    /// Whether it is a probe of `find-max`.
    pub(crate) is_probe: bool,
    /// Whether it is a probe that met the SLO. Such a probe is valid even if the
    /// generator was late, because that only adds to the response times.
    pub(crate) met_slo: bool,
    /// Tells the experiments apart where a paper describes them all, so that none pools its trials with another.
    pub(crate) experiment: usize,
}

/// The values that are equal in all trials of a configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ConfigurationKey<'a> {
    workload: &'a str,
    system: &'a OrOther<System>,
    replicas: usize,
    config_hash: &'a str,
    delay_mechanism: Option<&'a str>,
    /// See [`Run::pool`].
    pool: usize,
    experiment: usize,
}

/// A run's directory and trial number. Runs that agree in both belong to the same round of
/// interleaved trials.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Round {
    pub(crate) source: usize,
    pub(crate) trial: u32,
}

impl Run {
    /// Returns a run with these rows, at least one, and nothing else.
    pub(crate) fn new(rows: Vec<RunLine>) -> Run {
        Run {
            name: rows[0].run_id.clone(),
            rows,
            ..Run::default()
        }
    }

    pub(super) fn set_derived(&mut self, setting: Setting, value: &str) {
        for row in &mut self.rows {
            row.set_derived(setting, value.to_owned());
        }
    }

    pub(super) fn set_fault_label(&mut self, label: &str) {
        for row in &mut self.rows {
            row.set_fault_label(label.to_owned());
        }
    }

    /// The run's configuration.
    pub(crate) fn configuration(&self) -> ConfigurationKey<'_> {
        let row = self.config();
        ConfigurationKey {
            workload: &row.workload,
            system: &row.system,
            replicas: row.replicas,
            config_hash: &row.config_hash,
            delay_mechanism: delay_mechanism(row),
            pool: self.pool(),
            experiment: self.experiment,
        }
    }

    /// The index of the first directory in which the system had the same code on an equal machine.
    /// Only runs with equal indexes are pooled or put on one curve. The files record neither the
    /// code of a user's program nor how an external cluster was started, so these may differ in
    /// each directory.
    pub(crate) fn pool(&self) -> usize {
        if has_system_file(self.config()) || self.is_external() {
            self.source
        } else {
            self.machine_and_build
        }
    }

    /// The version of the program of `bench --baseline-bin`, if its replicas made the run.
    pub(crate) fn baseline_version(&self) -> Option<&str> {
        let row = self.config();
        if !is_default(row) {
            return None;
        }
        let version = row.system_version.as_deref()?;
        Some(version.trim_end_matches(SAME_BUILD))
    }

    /// Whether a fault hit the cluster during the run.
    pub(crate) fn has_faults(&self) -> bool {
        self.rows.iter().any(|row| row.failover_ms.is_some())
            || self.events.iter().any(|event| event.event.is_fault())
    }

    /// Whether `telegraft stress` made the run. Such a run has faults and a history, and its rates
    /// are not compared.
    pub(crate) fn is_stress(&self) -> bool {
        self.config().is_stress()
    }

    /// Whether the cluster was started outside the benchmark, so that its durability is unknown.
    pub(crate) fn is_external(&self) -> bool {
        self.config().durability == LogStorage::Unknown
    }

    /// Returns the configuration: one of the rows, of which only the settings may be read.
    pub(crate) fn config(&self) -> &RunLine {
        &self.rows[0]
    }

    /// Returns the row of an operation.
    pub(crate) fn row(&self, op: &Op) -> Option<&RunRow> {
        self.rows.iter().find(|row| row.op == *op).map(|row| &**row)
    }

    pub(crate) fn round(&self) -> Round {
        Round {
            source: self.source,
            trial: self.config().trial,
        }
    }

    /// Returns the line for all operations, or any other if it is missing.
    pub(crate) fn line(&self) -> &RunLine {
        let all = self.rows.iter().find(|row| row.op == *ALL);
        all.unwrap_or(self.config())
    }

    /// Returns what limited or disturbed the run.
    pub(crate) fn causes(&self) -> Vec<Cause> {
        let mut found = causes(self.line());
        found.extend(self.busy_disk);
        found
    }

    /// Whether the run is long enough to show effects that grow slowly, and to tell them from a
    /// brief slowdown of the machine.
    pub(crate) fn is_long(&self) -> bool {
        self.config().duration_s >= 20.0
    }

    /// Returns a count over all operations: that of the row for all operations, or else the sum
    /// over the rows.
    pub(crate) fn total(&self, count: impl Fn(&RunRow) -> u64) -> u64 {
        match self.row(ALL) {
            Some(all) => count(all),
            None => sum(self.rows.iter().map(|row| count(row))),
        }
    }

    /// Returns the successful operations of all kinds per second.
    pub(crate) fn ok_per_s(&self) -> f64 {
        match self.row(ALL) {
            Some(all) => all.ok_per_s,
            None => self.rows.iter().map(|row| row.ok_per_s).sum(),
        }
    }

    /// Returns the successful operations of one kind per second; none if the run has no such
    /// operations.
    pub(crate) fn ok_per_s_of(&self, op: &Op) -> Option<f64> {
        match self.row(op) {
            Some(_) if self.load_shape.lacks_delivery_rate && *op == delivery() => None,
            Some(row) => Some(row.ok_per_s),
            None if op == ALL => Some(self.ok_per_s()),
            None => None,
        }
    }

    /// Returns the rows of single operations. If there is only one row, it is returned in any case.
    /// Deliveries and elections are not operations of the clients.
    pub(crate) fn operations(&self) -> impl Iterator<Item = &RunRow> {
        let has_one_row = self.rows.len() == 1;
        let rows = self.rows.iter().map(|row| &**row);
        rows.filter(move |row| has_one_row || is_client_operation(&row.op))
    }
}

pub(crate) fn hits_leader(fault: &EventRow) -> bool {
    fault.detail.parse() == Ok(FaultTarget::Leader)
}

/// Returns the number of operations that were scheduled and did not succeed.
pub(crate) fn missed(row: &RunRow) -> u64 {
    sum([row.failed, row.unknown, row.unfinished].into_iter())
}

/// Adds counts. The sum saturates, because a file can have any numbers.
pub(crate) fn sum(counts: impl Iterator<Item = u64>) -> u64 {
    counts.fold(0, u64::saturating_add)
}

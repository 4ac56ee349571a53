//! Suites and workloads: TOML files that say what to run.
//!
//! A workload describes what clients do. A suite lists the systems that run workloads, and how
//! often and how long. `workloads/README.md` documents both formats.
//!
//! [`open`] reads a suite with its workloads and applies the [`Overrides`] of the command line.
//! [`Suite::resolve`] lists what the suite runs.

mod added;
mod built_in;
mod conditions;
mod cpus;
mod descriptions;
mod design;
mod document;
mod draft;
mod explain;
mod fields;
mod fill_rooms;
mod forecast;
mod hosts_file;
mod job_options;
mod listed;
mod load;
mod outline;
mod overrides;
mod own_program;
mod parts;
mod places;
mod precision;
mod read;
mod round_trips;
mod run_settings;
mod short;
mod source;
mod stages;
mod stress;
mod sweep;
mod system_file;
mod write;

use std::path::PathBuf;
use std::time::Duration;

use telegraft_types::{Consistency, Durability, Mailbox};

pub use built_in::{BuiltIn, built_in_suites, built_in_workloads};
pub use conditions::{ConditionOverrides, Conditions, Distance};
pub use design::{Part, configuration_name};
pub use explain::{explain, goals};
pub use hosts_file::{Host, HostList};
pub use job_options::{JobOptions, percentiles_of};
pub use load::{OpenedSuite, inline_workloads, load_alone, load_workload, open};
pub use outline::outline;
pub use places::NO_SLOW_DISK;
pub use precision::{MOST_ROUNDS, precision_of};
pub use read::faults::parse_fault;
pub use run_settings::{RunSettings, interleave};
pub use short::Short;
pub use stages::needed_for_stages;
pub use stress::Stress;
pub use sweep::Sweep;
pub use system_file::load_system;
pub use write::{store, stored_fields, stored_text};

use crate::settings::Setting;
use crate::systems::System;
pub use crate::workload::DEFAULT_MAX_ERRORS;
use crate::workload::trace::Columns;
use crate::workload::{Fault, Targets, Transport, Workload};

/// Settings that replace those in the files. `None` keeps what the file says.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Overrides {
    /// The systems.
    pub systems: Option<Vec<System>>,
    /// The replica counts.
    pub replicas: Option<Vec<usize>>,
    /// The workloads: names or files.
    pub workloads: Option<Vec<String>>,
    /// The measured time of each run.
    pub duration: Option<Duration>,
    /// The time before measuring begins.
    pub warmup: Option<Duration>,
    /// Clients of every closed loop, and connections of every other workload.
    pub clients: Option<usize>,
    /// Arrivals per second. Makes every workload an open loop with this rate. One that is open
    /// already keeps its spacing and connections. A closed loop gets as many connections as it
    /// needs, unless `clients` is given.
    pub rate: Option<f64>,
    /// The size of every message, in bytes.
    pub message_bytes: Option<usize>,
    /// A recording to replay as the only workload, which gets its file's name. The path is relative
    /// to the working directory.
    pub trace: Option<PathBuf>,
    /// The names of the columns in every replayed file, and the order of its dates.
    pub columns: Option<Columns>,
    /// Every replay has only the busiest window of this length.
    pub busiest: Option<Duration>,
    /// The speed of every replay, relative to its recording.
    pub speed: Option<f64>,
    /// The number of trials.
    pub trials: Option<u32>,
    /// The seed of the first trial.
    pub seed: Option<u64>,
    /// The consistency that the reads of every workload ask for.
    pub consistency: Option<Consistency>,
    /// Whether the replicas fsync writes.
    pub durability: Option<Durability>,
    /// The mailbox of the replicas.
    pub mailbox: Option<Mailbox>,
    /// The replicas that the clients of every workload send to.
    pub targets: Option<Targets>,
    /// How the sends and reads of every workload reach the replicas.
    pub transport: Option<Transport>,
    /// The network and the disks.
    pub conditions: ConditionOverrides,
    /// The faults of every workload, unless this is empty.
    pub faults: Vec<Fault>,
    /// Lists of values. They replace the single values above, and only [`open`] takes them.
    pub sweep: Sweep,
}

impl Overrides {
    /// Whether a user's own program is among the systems. These then replace the systems of the
    /// suite's parts too.
    fn has_own_program(&self) -> bool {
        self.systems
            .iter()
            .flatten()
            .any(|system| system.file().is_some())
    }

    /// Returns the command line options that replace the suite's own combinations of systems,
    /// replica counts, workloads and swept settings. With one of them, the suite's [`Part`]s are
    /// left out.
    fn reshaping_options(&self) -> Vec<String> {
        let has_systems = self.systems.is_some() && !self.has_own_program();
        let options = [
            ("--systems", has_systems),
            ("--replicas", self.replicas.is_some()),
            ("--workload", self.workloads.is_some()),
            ("--replay", self.trace.is_some()),
            ("--fault", !self.faults.is_empty()),
        ];
        let mut given_options = Vec::new();
        for (option, is_given) in options {
            if is_given {
                given_options.push(option.to_owned());
            }
        }
        for (setting, list) in self.sweep.lists() {
            let has_option = !setting.definition().help.is_empty();
            // Where `Overrides` has no field, a list of one stands for a single value.
            let has_field = setting < Setting::Tls;
            let is_swept = list.len() > 1 || has_field;
            if has_option && (is_swept || setting == Setting::Operations) {
                given_options.push(format!("--{}", setting.name()));
            }
        }
        given_options
    }
}

/// A suite with its workloads and with the overrides applied.
///
/// It runs every workload on every system with every replica count and swept value, and also each
/// [`Part`].
#[derive(Clone, Debug, PartialEq)]
pub struct Suite {
    /// Its name: by default that of its file without the extension.
    pub name: String,
    /// A description of the suite, in one sentence.
    pub description: String,
    /// The systems.
    pub systems: Vec<System>,
    /// The replica counts, for systems that have replicas.
    pub replicas: Vec<usize>,
    /// The workloads, in order.
    pub workloads: Vec<Workload>,
    /// The time before measuring begins.
    pub warmup: Duration,
    /// The measured time of each run.
    pub duration: Duration,
    /// The number of trials: how often everything is run.
    pub trials: u32,
    /// The seed of the first trial. Each later trial adds 1.
    pub seed: u64,
    /// Whether the replicas fsync writes.
    pub durability: Durability,
    /// The mailbox of the replicas.
    pub mailbox: Mailbox,
    /// The network and the disks.
    pub conditions: Conditions,
    /// Lists of values that replace the settings above, or those of the workloads.
    pub sweep: Sweep,
    /// The number and length of the trials for workloads that suit short runs, from `[short]`.
    pub short: Option<Short>,
    /// Extra runs with settings of their own, from `[[also]]`.
    pub also: Vec<Part>,
    /// A stress run after all others, from `[stress]`.
    pub stress: Option<Stress>,
}

/// An error in a suite, in a workload or in the overrides.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum SuiteError {
    /// There is neither a file nor a built-in suite or workload with this name.
    #[error(
        "there is no {what} {name:?}: neither a file nor built in{}",
        source::not_found_advice(name, known)
    )]
    NotFound {
        /// `suite` or `workload`.
        what: &'static str,
        /// The name.
        name: String,
        /// The names that exist.
        known: Vec<String>,
    },
    /// The file cannot be read.
    #[error("cannot read {}: {reason}", path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The reason.
        reason: String,
    },
    /// The file has an error.
    #[error("{origin}:{line}: {message}")]
    Invalid {
        /// The path, or the name of a built-in file.
        origin: String,
        /// The line, from 1.
        line: usize,
        /// What is wrong, and what is allowed.
        message: String,
    },
    /// An override is wrong, or does not fit the suite.
    #[error("{0}")]
    Override(String),
}

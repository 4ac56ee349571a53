//! Compatibility items for programs written against earlier versions. Each item converts to the
//! current types, and is exported under its old path. Telegraft itself uses nothing here.

use std::time::Duration;

use strum::{IntoStaticStr, VariantArray};
use telegraft_cluster::log::Durability;
use telegraft_cluster::node::Mailbox;

use crate::results::{Measurement, Measures, SanityCheck};
use crate::suite::{Conditions, Overrides, Suite, SuiteError, interleave, open, stored_text};
use crate::systems::System;
use crate::workload::{Tls, Workload};

/// The former name of [`MeasuredColumn`].
#[deprecated(note = "use `MeasuredColumn`")]
pub type Measure = MeasuredColumn;

/// The former name of [`SanityCheck`].
#[deprecated(note = "use `SanityCheck`")]
pub type Ceiling = SanityCheck;

/// A measured column. Its name is that of the variant. [`Measures::cells`] also has the columns of
/// later versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "snake_case")]
pub enum MeasuredColumn {
    /// The most connections of an open loop that were busy at a time.
    ConnectionsUsed,
    /// How many more connections an open loop needed than its fixed number or its upper bound
    /// allowed.
    ConnectionsLacking,
    /// Background load: the fraction of all CPU time that other programs used, from 0 to 1.
    MachineOthers,
    /// For how many milliseconds the generator's process was suspended.
    PausedMs,
    /// How often a listen queue of this machine overflowed.
    ListenOverflows,
    /// The most connections that an open loop could have: its fixed number, or else its upper
    /// bound.
    ConnectionsAllowed,
    /// 1 if the run kept completing less than it offered, and otherwise 0. Stress runs lack this
    /// column. So do results of earlier versions, whose rate is `ok` divided by `duration_s`.
    Overloaded,
    /// The fraction by which a replica exceeded its CPU limit.
    CpusExceeded,
}

// The first variants of `Measurement` are those of `MeasuredColumn`, in the same order.
impl Measures {
    /// Returns a value.
    pub fn get(&self, measure: MeasuredColumn) -> Option<f64> {
        self.value(Measurement::VARIANTS[measure as usize])
    }

    /// Sets a value, if it was measured.
    pub fn set(&mut self, measure: MeasuredColumn, value: Option<f64>) {
        self.record(Measurement::VARIANTS[measure as usize], value);
    }
}

/// Loads a suite with its workloads and applies the overrides.
///
/// `name` is a file or a built-in name. A workload is loaded as a suite of this workload alone.
/// Unless the overrides or the file give a duration, the runs are long enough for all stages of the
/// workloads.
///
/// # Errors
/// The error with its file and line.
pub fn load(name: &str, overrides: &Overrides) -> Result<Suite, SuiteError> {
    load_with_note(name, overrides).map(|(suite, _)| suite)
}

/// Does the same as [`load`]. If the overrides leave out a part of the file, also returns a
/// sentence about it.
///
/// # Errors
/// As for [`load`].
pub fn load_with_note(
    name: &str,
    overrides: &Overrides,
) -> Result<(Suite, Option<String>), SuiteError> {
    load_described(name, overrides).map(|loaded| (loaded.suite, loaded.note))
}

/// A loaded suite, with the facts about its file that [`Suite`] has no fields for.
pub struct Loaded {
    /// The suite with the overrides.
    pub suite: Suite,
    /// Says which parts of the file the overrides leave out.
    pub note: Option<String>,
    /// Whether the user has given the duration, in an option or a file. A built-in suite only
    /// suggests one.
    pub has_duration: bool,
    /// The target half-width of confidence intervals, as a fraction. `bench` adds trials until they
    /// are this narrow.
    pub precision: Option<f64>,
}

/// Does the same as [`load`], and also returns the facts that [`Suite`] has no fields for.
pub fn load_described(name: &str, overrides: &Overrides) -> Result<Loaded, SuiteError> {
    let mut opened = open(name, overrides)?;
    let precision = opened.options.precision.take();
    opened.suite.sweep.job_options = opened.options;
    Ok(Loaded {
        suite: opened.suite,
        note: if opened.notes.is_empty() {
            None
        } else {
            Some(opened.notes.join("\n"))
        },
        has_duration: opened.has_duration,
        precision,
    })
}

/// Returns the text of a TOML file with everything needed to run the suite again. The run's `nonce`
/// is included only for the record.
pub fn resolved_text(suite: &Suite, nonce: &str) -> String {
    stored_text(suite, &suite.sweep.job_options, nonce)
}

/// A system under a workload. Each trial runs it once.
#[derive(Clone, Debug, PartialEq)]
pub struct Configuration {
    /// Its name, which is unique in the suite: `telegraft-3-write-heavy`, or
    /// `telegraft-3-write-heavy-fifo` in the part `fifo`. Swept values end it: `-clients-8`.
    pub name: String,
    /// The system.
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
    /// Whether the replicas sync writes to disk.
    pub durability: Durability,
    /// The mailbox of the replicas.
    pub mailbox: Mailbox,
    /// The network and the disks.
    pub conditions: Conditions,
    /// Whether the cluster uses TLS.
    pub tls: Tls,
}

impl Configuration {
    /// Returns the id of its run in a trial, as `telegraft-3-write-heavy-t1`.
    pub fn run_id(&self, trial: u32) -> String {
        format!("{}-t{trial}", self.name)
    }
}

impl Suite {
    /// Returns its configurations: first those of the suite, then those of each part.
    ///
    /// # Errors
    /// There are too many runs, or an error of
    /// [`Part::workloads_as_run`](crate::suite::Part::workloads_as_run).
    pub fn configurations(&self) -> Result<Vec<Configuration>, SuiteError> {
        let configurations = self.resolve()?.into_iter().map(|resolved| Configuration {
            name: resolved.name,
            system: resolved.system,
            replicas: resolved.replicas,
            workload: resolved.workload,
            trials: resolved.trials,
            warmup: resolved.warmup,
            duration: resolved.duration,
            durability: resolved.durability,
            mailbox: resolved.mailbox,
            conditions: resolved.conditions,
            tls: resolved.tls,
        });
        Ok(configurations.collect())
    }
}

/// Returns the order of the runs, each as its trial's number and its configuration: first all runs
/// of trial 1, then those of trial 2, and so on.
///
/// The configurations of one workload are compared, so they run next to each other. Every second
/// trial runs them backwards, which cancels a linear drift in the machine's speed. Each pair of
/// trials starts one configuration later, so that no configuration always runs right after another
/// workload.
pub fn in_turn(configurations: &[Configuration]) -> impl Iterator<Item = (u32, &Configuration)> {
    interleave(configurations, |configuration| {
        (&configuration.workload, configuration.trials)
    })
    .into_iter()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_released_column_is_the_measurement_of_its_name() {
        for &column in MeasuredColumn::VARIANTS {
            let mut measures = Measures::default();
            measures.set(column, Some(1.0));
            let set: Vec<_> = measures
                .cells()
                .filter(|(_, value)| value.is_some())
                .collect();
            assert_eq!(set, [(column.into(), measures.get(column))]);
        }
    }
}

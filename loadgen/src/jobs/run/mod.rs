//! One run on a running cluster. The steps are the same for every system, and for `bench`,
//! `load` and `find-max`.
//!
//! | step | result |
//! |---|---|
//! | `prepare.rs` | `Prepared`: the users and rooms exist, and the clients are connected (`connections.rs`) |
//! | `load.rs` | [`Loaded`]: what the generator has measured, and what happened to the cluster (`measured.rs`) |
//! | `audit.rs` | [`Audited`]: the same with the audit's verdict, after the run's `elections.rs` |
//! | `derive.rs` | `Derived`: the rows, and whether the run is valid (`verdict.rs`, `outage.rs`, `hash.rs`). This step is pure |
//! | `write.rs` | the result files |
//!
//! `planned.rs` has a run before it begins, and `cluster.rs` what a run knows of its cluster.
//! `fixed_count.rs` is for runs that measure a number of operations, `unrecorded.rs` for loads that
//! leave no results, and `summary.rs` for the terminal. `send.rs` has one generator's part of a
//! load, and `generators/` shares a load among several.

mod audit;
mod cluster;
mod connections;
mod derive;
mod elections;
mod error;
mod fixed_count;
pub(crate) mod generators;
mod hash;
mod load;
mod measured;
mod outage;
mod planned;
mod prepare;
mod send;
mod summary;
mod unrecorded;
mod verdict;
mod write;

use std::path::PathBuf;
use std::time::Duration;

pub use cluster::{Cluster, Origin};
pub use connections::Connected;
pub use error::RunError;
pub use generators::Generators;
#[cfg(test)]
pub(crate) use hash::config_hash;
use measured::ClientRecord;
pub(crate) use measured::acknowledged;
pub use measured::{Audited, ClusterFacts, GeneratorTotals, Loaded, Measured};
pub use planned::{PlannedRun, SharedClusterRun};
pub(crate) use summary::summary;
use telegraft_formats::results::{ResultDir, ResultsError, RunLine};
use telegraft_formats::suite::RunSettings;
use telegraft_formats::systems::{Promise, Promises};
use telegraft_formats::workload::{Share, Workload};
use telegraft_generator::engine::{DRAIN, LoadError, Stop};
use telegraft_generator::plan::Scenario;
use tokio::time::Instant;
pub(crate) use unrecorded::as_closed_loop;
pub use verdict::{Flaw, Judgement};
pub(crate) use verdict::{misses, sum_of_kinds, too_many_errors};

use crate::jobs::{Progress, RunDurations};
use crate::launch::Launcher;
use crate::launch::pauses::Pauses;

/// The time between the end of the set-up and the start of the load. The load's threads start
/// meanwhile, so that the first operations are punctual.
const START_DELAY: Duration = Duration::from_millis(50);

/// A planned run, with everything that its steps need.
#[derive(Clone, Debug)]
pub struct Run {
    /// Its id, its settings and its seed.
    pub planned: PlannedRun,
    /// The workload that the clients run, with the users and rooms that were drawn for it. The
    /// steps use this one, because a pilot run or a preheat replaces the planned one.
    pub scenario: Scenario,
    /// The replicas that it loads.
    pub cluster: Cluster,
    /// The options that all runs of its job share.
    pub options: RunOptions,
    /// The result directory.
    pub results: ResultDir,
    /// Ends the run early.
    pub stop: Stop,
}

/// The options that all runs of a job share. None of them changes a run's hash.
#[derive(Clone, Debug)]
pub struct RunOptions {
    /// The suite's name.
    pub suite: String,
    /// A part of every name that a run creates in the cluster.
    pub nonce: String,
    /// How long operations may take to complete after the measured time.
    pub drain: Duration,
    /// This machine's shard of the load.
    pub share: Share,
    /// The generators that divide this shard among them.
    pub generators: Generators,
    /// When the warm-up begins; by default as soon as everything is set up.
    pub start_at: Option<Instant>,
    /// A directory on the replicas' disk, to find out whether they sync their writes.
    pub sync_check: Option<PathBuf>,
    /// How long a closed loop warms the program up, before the warm-up of the run itself.
    pub preheat: Option<Duration>,
    /// The file that the operations are recorded in.
    pub record: Option<PathBuf>,
    /// The path that the user is told, if the recording is moved there after the run.
    pub record_destination: Option<String>,
    /// Whether each measured operation is written to `samples/`.
    pub writes_samples: bool,
    /// Whether replicas that have metrics are scraped every second.
    pub scrapes: bool,
    /// Whether the replicas are audited after the load.
    pub audits: bool,
}

impl RunOptions {
    /// Returns the default options.
    pub fn new(suite: &str, nonce: &str) -> RunOptions {
        RunOptions {
            suite: suite.to_owned(),
            nonce: nonce.to_owned(),
            drain: DRAIN,
            share: Share::WHOLE,
            generators: Generators::default(),
            start_at: None,
            sync_check: None,
            preheat: None,
            record: None,
            record_destination: None,
            writes_samples: false,
            scrapes: true,
            audits: true,
        }
    }
}

/// A run whose results are written.
#[derive(Debug)]
pub struct RunResult {
    /// What was measured and found.
    pub audited: Audited,
    /// Whether the run is valid.
    pub judgement: Judgement,
    /// Why the run was unsteady; `None` if it was steady or not judged. An unsteady run is still
    /// valid.
    pub unsteady: Option<Flaw>,
    /// The line of `runs.csv` for all operations.
    pub line: RunLine,
    /// Whether all replicas stopped as requested. Always true for a cluster that this run did not
    /// start.
    pub stopped: bool,
    /// Notes for the user. The job adds those of `audited`.
    pub notes: Vec<String>,
}

impl Run {
    /// Takes the steps that need the cluster: prepare, load and audit. Only a run with a `launcher`
    /// has faults and elections. Returns `None` if the run was interrupted before the load.
    ///
    /// The future is large, so callers box it. Otherwise its copies in their frames overflow a
    /// stack of 2 MiB.
    pub(crate) async fn measure(
        &self,
        mut launcher: Option<&mut (dyn Launcher + 'static)>,
        progress: &mut Progress,
    ) -> Result<Option<Audited>, RunError> {
        let pauses = Pauses::watch().map_err(LoadError::Thread)?;
        let Some(prepared) = self.stop.unless_stopped(self.prepare(progress)).await else {
            return Ok(None);
        };
        let loading = self.load(prepared?, launcher.as_deref_mut(), progress, &pauses);
        let loaded = loading.await?;
        let audited = self.audit(loaded, launcher, progress, &pauses).await?;
        Ok(Some(audited))
    }

    /// Takes the steps that need no cluster: derive and write.
    ///
    /// # Errors
    /// The results cannot be written.
    pub fn conclude(&self, audited: Audited) -> Result<RunResult, ResultsError> {
        let mut derived = derive::derive(self, &audited, self.stop.is_stopped());
        write::write(self, &audited, &derived)?;
        let line = derived.lines.pop().expect("the last is for all operations");
        let note = summary::invalid_note(self, &audited.measured, &derived.judgement, &line);
        Ok(RunResult {
            audited,
            judgement: derived.judgement,
            unsteady: derived.unsteady,
            line,
            stopped: true,
            notes: note.into_iter().collect(),
        })
    }

    /// Returns the run's settings.
    pub fn settings(&self) -> &RunSettings {
        &self.planned.settings
    }

    /// Returns the workload as the clients run it.
    pub(crate) fn workload(&self) -> &Workload {
        self.scenario.workload()
    }

    /// Returns the system's guarantees in this run.
    fn promises(&self) -> Promises {
        let all = self.settings().system.promises();
        if self.settings().extra_settings.has_ids() {
            all
        } else {
            all.without(Promise::Once)
        }
    }

    /// Returns a copy of the run with another warm-up and duration.
    fn with_lengths(&self, RunDurations { warmup, duration }: RunDurations) -> Run {
        let mut run = self.clone();
        run.planned.settings.warmup = warmup;
        run.planned.settings.duration = duration;
        run
    }
}

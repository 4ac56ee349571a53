//! The job `bench`: makes all runs of a suite.
//!
//! 1. `begin.rs` for a new suite, or `resume.rs` for an interrupted one, returns a `PreparedSuite`.
//!    Both resolve the suite into runs (`plan.rs`), refuse what cannot work (`checks.rs`), and get
//!    the machines and programs (`programs.rs`).
//! 2. `prepared.rs` has the loop that makes the runs. With `--precision`, `rounds.rs` calls it once
//!    for each round.
//! 3. `runner.rs` starts and stops the cluster of one run. [`Run`](super::run::Run) takes the steps
//!    in between. `reuse.rs` lets several runs share the cluster of a program that warms up slowly.
//!    `full_disk.rs` finds a run that has filled the disk.
//! 4. `judge.rs` judges the whole suite by its result files. `failures.rs` records the runs that
//!    left none.
//!
//! The `Plan` has all runs of the suite. A `PreparedSuite` is that plan with its result directory,
//! machines and programs. A `RunList` names the runs of one pass of the loop, and is all that a
//! generator's host needs beside the suite.
//!
//! Suites, settings and result files are in `loadgen/formats/` (`telegraft_formats`). The clients
//! are in `loadgen/generator/` (`telegraft_generator`).

mod baseline;
mod begin;
mod checks;
mod expected_time;
mod failures;
mod full_disk;
mod judge;
mod leader;
mod leftovers;
mod lengths;
mod pilots;
mod plan;
mod prepared;
mod programs;
mod resume;
mod reuse;
mod rounds;
pub(crate) mod runner;
mod set_up_time;
mod stress;

use std::path::PathBuf;

pub use baseline::sweep_builds;
pub(super) use pilots::PilotList;
pub(super) use prepared::RunList;
pub use rounds::MeasureWidth;
use serde::{Deserialize, Serialize};
use telegraft_cluster::env::BoxFuture;
use telegraft_formats::results::BuildInfo;
use telegraft_formats::suite::{HostList, JobOptions, Overrides, built_in_suites};
use telegraft_formats::systems::System;
use telegraft_generator::driver::Programs;
use telegraft_generator::engine::Stop;

use crate::hosts::programs::Upload;
use crate::jobs::JobError;
use crate::jobs::goals::SloOutcome;

/// The file in a result directory that has the resolved suite.
const SUITE_FILE: &str = "suite.toml";

/// What to measure, and how.
#[derive(Clone, Debug)]
pub struct Job {
    /// The suite: a built-in name (`default`) or a file.
    pub suite: String,
    /// The options that replace parts of the suite.
    pub overrides: Overrides,
    /// The options that replace those of the suite's file for the whole job.
    pub options: JobOptions,
    /// Measures the width of the confidence intervals. It is passed in because this crate does not
    /// depend on the analysis.
    pub measure_width: MeasureWidth,
    /// The result directory; by default `results/<UTC yyyymmddThhmmssZ>-<suite>`.
    pub out: Option<PathBuf>,
    /// The `telegraft` binary that the replicas run.
    pub binary: PathBuf,
    /// Another build of it, for the runs that [`sweep_builds`] adds.
    pub baseline: Option<PathBuf>,
    /// The machines that the replicas run on; by default this one.
    pub hosts: Option<HostList>,
    /// The programs of other systems than Telegraft.
    pub programs: Programs,
    /// The source that the binary was built from.
    pub build: BuildInfo,
    /// The result directory of an interrupted suite, whose missing runs are made. `suite`,
    /// `options`, `overrides` and `out` are ignored then, but for the system files in
    /// `overrides.systems`.
    pub resume: Option<PathBuf>,
    /// Whether a resume also repeats the runs whose audit was not possible.
    pub repeat_unaudited: bool,
    /// The file that the operations are recorded in. The suite must have one run only.
    pub record: Option<PathBuf>,
    /// Whether to show no progress on stderr.
    pub quiet: bool,
}

impl Job {
    fn has_built_in_suite(&self) -> bool {
        built_in_suites()
            .iter()
            .any(|suite| suite.name == self.suite)
    }

    /// Whether the replicas run on hosts, and the user has not accepted that anyone can reach them.
    fn needs_tls(&self) -> bool {
        self.hosts.as_ref().is_some_and(|hosts| !hosts.insecure)
    }
}

/// The outcome of a benchmark. The rows are in the result directory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SuiteTotals {
    /// The result directory.
    pub directory: PathBuf,
    /// The number of runs whose results were written.
    pub runs: usize,
    /// The number of runs whose audit found a lost, altered or duplicated message, or replicas that
    /// differ: exit code 3. It includes runs from before a resume.
    pub violated: usize,
    /// The number of runs that could not be audited, also before a resume: exit code 1.
    pub not_audited: usize,
    /// The number of runs that failed, or whose replicas did not end cleanly. The notes say why.
    pub failed: usize,
    /// Whether a run failed without results, so that a resume would repeat it.
    pub has_repeatable_failure: bool,
    /// Whether the situations, or a stress run from before a resume, did not pass, or replacements
    /// left a run without a quorum: exit code 1.
    pub has_failed_check: bool,
    /// Whether the runs meet their SLOs, including the runs from before a resume.
    #[serde(rename = "goals")]
    pub slos: SloOutcome,
    /// The number of runs that were finished before the resume.
    pub resumed: usize,
    /// The systems whose programs this machine lacks. Their runs are missing.
    pub missing: Vec<System>,
    /// Whether the suite was interrupted: exit code 105. The rows that were measured until then are
    /// kept and marked.
    pub interrupted: bool,
    /// Names the host whose loss has interrupted the suite: exit code 1.
    pub lost_host: Option<String>,
    /// Whether a run has filled the disk, which has interrupted the suite: exit code 1.
    pub has_full_disk: bool,
    /// Whether a user's program or the baseline has changed, which has interrupted the suite: exit code 1.
    pub has_changed_program: bool,
    /// Lines for the terminal that the report does not have, such as findings of audits.
    pub notes: Vec<String>,
}

/// Makes the runs. When `interrupt` completes, the current run ends early, and no other begins.
///
/// # Errors
/// When no run can be made. A run that fails and what audits find are not errors: the
/// [`SuiteTotals`] has them.
pub async fn run(
    job: Job,
    interrupt: impl Future<Output = ()> + Send,
) -> Result<SuiteTotals, JobError> {
    let stop = Stop::default();
    stop.on(interrupt, run_suite(job, stop.clone())).await
}

/// The future is boxed, so that this crate compiles it and not each caller of [`run`].
fn run_suite(job: Job, stop: Stop) -> BoxFuture<'static, Result<SuiteTotals, JobError>> {
    Box::pin(async move {
        let prepared = match &job.resume {
            None => begin::new_suite(&job, &stop).await?,
            Some(directory) => resume::interrupted_suite(&job, directory, &stop).await?,
        };
        let mut totals = prepared.execute(&job).await?;
        judge::whole_suite(&prepared.plan, &prepared.context.results, &mut totals)?;
        // The situations need neither the machines nor the lock of the result directory.
        let builds = prepared.context.builds.clone();
        drop(prepared.context);
        for stress_job in stress::jobs(&prepared.plan.suite, &job) {
            if stress_job.system.file().is_some() && !totals.interrupted {
                let names = stress::situation_names(&prepared.plan.options);
                stress::run_situations(stress_job, &names, &builds, &stop, &mut totals).await?;
            }
        }
        Ok(totals)
    })
}

/// Describes the runs of the suite and how long they take, without making them.
///
/// # Errors
/// When the suite, a workload or an override is wrong.
pub fn explain(job: &Job) -> Result<String, JobError> {
    let mut plan = plan::Plan::new(job, begin::open_suite(job)?)?;
    baseline::program(job, &plan.runs)?;
    checks::check_hosts(job, &plan.runs)?;
    let fitted = lengths::fit_to_recordings(&mut plan, &job.overrides);
    fitted
        .inspect_err(|_| crate::jobs::print_recording_description(&plan.recording_description))?;
    checks::warn_of_fault_schedules(&plan.runs);
    let pilots = pilots::runs_to_pilot(&plan, &plan.runs);
    let mut text = plan.outline(&pilots)?;
    if let Some(rounds) = plan.rounds {
        text += &(rounds.describe() + "\n");
    }
    if !pilots.is_empty() {
        text += if plan.explicit.warmup {
            "A pilot run comes first, to check your warm-up.\n"
        } else if plan.is_user_program_exam && !plan.options.draft {
            "Pilot runs come first, and may lengthen these times to half an hour for each program.\n"
        } else {
            "Pilot runs come first, and may lengthen these times.\n"
        };
    }
    Ok(text + &plan.recording_description + &Upload::explain(&plan.uploads))
}

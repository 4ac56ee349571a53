//! Why a job cannot be done.

use std::fmt::Display;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use rand::rngs::SysError;
use telegraft_formats::results::{Problem, ResultsError};
use telegraft_formats::suite::SuiteError;
use telegraft_generator::driver::NotInstalled;
use telegraft_generator::plan::ScenarioError;

use crate::hosts::HostError;
use crate::jobs::program_files::ProgramChanged;
use crate::jobs::run::RunError;

/// Why a benchmark, a load or a search cannot be done.
#[derive(Debug, thiserror::Error)]
pub enum JobError {
    /// The suite or a workload is wrong.
    #[error(transparent)]
    Suite(#[from] SuiteError),
    /// A result file cannot be written.
    #[error(transparent)]
    Results(#[from] ResultsError),
    /// A suite cannot be resumed.
    #[error("cannot resume {}: {reason}", directory.display())]
    Resume {
        /// The suite's result directory.
        directory: PathBuf,
        /// Why the suite cannot be resumed.
        reason: ResumeError,
    },
    /// The system gives no random numbers for the nonce.
    #[error("cannot get random numbers from the OS: {0}")]
    Random(SysError),
    /// A workload's recording cannot be read, or its operations cannot be drawn.
    #[error(transparent)]
    Scenario(#[from] ScenarioError),
    /// A recording is longer than a run may be.
    #[error(
        "the recording takes {:.2} hours, but a run measures one hour at most: replay its busiest window with --busiest \
         10m, or its start with --duration",
        .0.as_secs_f64() / 3600.0
    )]
    LongRecording(Duration),
    /// The named workload has faults, and the job does not start the cluster itself.
    #[error(
        "workload {0} has faults: only `telegraft bench` can inject them, because it starts its own clusters"
    )]
    Faults(String),
    /// The user wants one recording of several runs.
    #[error(
        "--record takes one run, but {runs} are planned: ask for one system, workload, replica count and trial"
    )]
    Record {
        /// The number of runs.
        runs: usize,
    },
    /// The highest rate cannot be searched with these options or this workload.
    #[error(transparent)]
    Search(#[from] SearchError),
    /// The program of another system is missing.
    #[error(transparent)]
    NotInstalled(#[from] NotInstalled),
    /// The hosts are not ready, or one of them has failed.
    #[error(transparent)]
    Hosts(#[from] HostError),
    /// A user's program or the baseline is no longer the build that the earlier runs measured.
    #[error(transparent)]
    ProgramChanged(#[from] ProgramChanged),
    /// One run failed. Others may still succeed.
    #[error("{run_id}: {reason}")]
    Run {
        /// The run.
        run_id: String,
        /// Why it failed.
        reason: Box<RunError>,
    },
}

impl JobError {
    /// Whether the user ended the job before it had a result directory.
    pub fn is_interruption(&self) -> bool {
        matches!(self, JobError::Run { reason, .. } if matches!(**reason, RunError::Interrupted))
    }

    /// Whether the job ended because the cluster broke a consistency guarantee.
    pub fn is_violation(&self) -> bool {
        let JobError::Run { reason, .. } = self else {
            return false;
        };
        matches!(
            **reason,
            RunError::WrongInPilot(_)
                | RunError::WrongInPreheat(_)
                | RunError::WrongBeforeFailure(..)
        )
    }

    /// Returns a function that adds the run's id to an error. An error of the result files and a
    /// changed program are not attributed to the run, because the next run would fail too.
    pub(crate) fn in_run<E: Into<RunError>>(run_id: &str) -> impl Fn(E) -> JobError + '_ {
        move |error| match error.into() {
            RunError::Results(error) => JobError::Results(error),
            RunError::ProgramChanged(error) => JobError::ProgramChanged(error),
            reason => JobError::Run {
                run_id: run_id.to_owned(),
                reason: Box::new(reason),
            },
        }
    }
}

/// Why a suite cannot be resumed. No measured row is lost.
#[derive(Debug, thiserror::Error)]
pub enum ResumeError {
    /// A file cannot be read or written, or another process writes into the directory.
    #[error(transparent)]
    Results(#[from] ResultsError),
    /// No suite was begun in the directory.
    #[error("there is no nonce in its suite.toml, so no suite was started here")]
    NoNonce,
    /// Measured rows would be lost.
    #[error(
        "measured rows would be lost, so nothing was changed:{}\nFix these files, or start over with `telegraft bench {}`.",
        indented_list(problems),
        suite.display()
    )]
    Rows {
        /// The lines that cannot be read, or that belong to no run of the suite.
        problems: Vec<Problem>,
        /// The suite's file, with which the user can begin it anew.
        suite: PathBuf,
    },
    /// The replicas' data directory contains an entry that no run has created.
    #[error("{} was not made by an interrupted run: move it away", .0.display())]
    NotOurs(PathBuf),
    /// The suite has a system that is not built in, and the user gave no file for it.
    #[error(
        "it measures {0:?}, and commands stored in results are never executed: give its --system-file again"
    )]
    NoSystemFile(String),
    /// The suite ran on hosts, and the user named none.
    #[error("it ran on {0}, and commands stored in results are never executed: give --hosts again")]
    NoHosts(String),
    /// The suite ran on one machine, and the user named hosts.
    #[error("it ran on one machine, so runs on hosts would not be comparable: omit --hosts")]
    OtherMachines,
    /// The machine or the build of Telegraft differs from that of the finished runs, in these ways.
    #[error(
        "its finished runs are from another machine or build, so new trials must not be averaged with them:{}\n\
         Resume on the original machine with the build that began the suite, or repeat the original `bench` command with another --out.",
        indented_list(.0)
    )]
    OtherEnvironment(Vec<String>),
    /// This file or program is no longer the build of the finished runs.
    #[error(
        "{0} has changed since the finished runs, and two builds must not be mixed. \
         Restore it and resume again, or repeat the original `bench` command with another --out. \
         If your program writes this file, let it write into {{data_dir}} instead"
    )]
    ProgramChanged(String),
    /// The load would come from more or fewer hosts than before.
    #[error("its load came from {0}: keep the number of generator hosts, or start a new suite")]
    OtherTestbed(String),
    /// The user gave a system file that the suite was not begun with.
    #[error("it does not measure {0}: omit that --system-file")]
    OtherSystem(String),
    /// A system file is not the one that the suite was begun with.
    #[error(
        "{} has changed since the suite began, so the runs would not be comparable. Restore its text, or start a new suite",
        .0.display()
    )]
    SystemFileChanged(PathBuf),
    /// A recording is not the one that the suite was begun with.
    #[error(
        "{} has changed since the suite began, so the runs would not be comparable. Restore the original, or start a new suite",
        .0.display()
    )]
    RecordingChanged(PathBuf),
}

fn indented_list(items: &[impl Display]) -> String {
    let lines = items.iter().map(|item| format!("\n  {item}"));
    lines.collect()
}

/// Why the highest rate that meets an SLO cannot be searched. Rates are in operations a second.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum SearchError {
    /// An option of the search is out of bounds.
    #[error("{option} is {value}, but must be from {} to {}", bounds.start(), bounds.end())]
    Bounds {
        /// The option, as `--max-rate`.
        option: &'static str,
        /// The value that was asked for.
        value: f64,
        /// The values that are allowed.
        bounds: RangeInclusive<f64>,
    },
    /// The workload replays a recording.
    #[error("workload {0} is a recording with fixed timing: choose one with an arrival rate")]
    Recording(String),
    /// The workload has faults.
    #[error("workload {0} has faults: find-max needs a workload without faults")]
    Faults(String),
    /// The workload has no SLO, or only one that bounds the rate.
    #[error(
        "workload {0} has no SLO that a rate could miss: give one (--slo-p99 20ms), or write it \
         into the workload's file, as workloads/README.md says"
    )]
    NoSlo(String),
}

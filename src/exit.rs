//! How a command ends: its exit code, and the errors that lead to one.

use std::io;
use std::process::ExitCode;

use telegraft_analysis::AnalysisError;
use telegraft_analysis::write_up::WriteUpError;
use telegraft_cluster::node::NodeError;
use telegraft_cluster::tls::CertsError;
use telegraft_history::export::ExportError;
use telegraft_loadgen::jobs::JobError;
use telegraft_loadgen::jobs::goals::SloOutcome;
use telegraft_loadgen::jobs::stress::StressError;
use telegraft_testbed::LocalError;
use telegraft_types::say;

use crate::admin::RequestError;

/// An exit code. Scripts rely on these numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Exit {
    /// The command succeeded.
    Done = 0,
    /// The command failed.
    Failed = 1,
    /// The arguments are wrong. clap uses the same code.
    Usage = 2,
    /// The cluster broke a consistency guarantee.
    Inconsistent = 3,
    /// A result became worse than `telegraft compare --fail-on-regression` allows.
    Regressed = 4,
    /// A workload missed its SLO.
    SloMissed = 99,
    /// A signal ended the command early. Its results so far are kept.
    Interrupted = 105,
}

impl Exit {
    /// Returns this exit code, or the error of the command's output if the command was otherwise
    /// successful. Next to a worse exit code, that error is only printed.
    pub(crate) fn with_output(self, output: Result<(), Failure>) -> Result<Exit, Failure> {
        match (output, self) {
            (Err(failure), Exit::Done) => Err(failure),
            (Err(failure), exit) => {
                say!("telegraft: {failure}");
                Ok(exit)
            }
            (Ok(()), exit) => Ok(exit),
        }
    }
}

impl From<SloOutcome> for Exit {
    fn from(slo_outcome: SloOutcome) -> Exit {
        match slo_outcome {
            SloOutcome::Passed => Exit::Done,
            SloOutcome::Missed => Exit::SloMissed,
            SloOutcome::Unjudged | SloOutcome::NoValidRun => Exit::Failed,
        }
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> ExitCode {
        ExitCode::from(exit as u8)
    }
}

/// Why a command failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Failure {
    #[error("{0}")]
    Usage(String),
    #[error("{0}")]
    Failed(String),
    /// A signal ended the command. The text describes the state that remains, and how to continue.
    #[error("interrupted. {0}")]
    Interrupted(String),
    #[error(transparent)]
    Request(#[from] RequestError),
    #[error("cannot {action}: {source}")]
    Io { action: String, source: io::Error },
    #[error(transparent)]
    Cluster(#[from] LocalError),
    #[error(transparent)]
    Node(#[from] NodeError),
    #[error(transparent)]
    Certs(#[from] CertsError),
    #[error(transparent)]
    Job(#[from] JobError),
    #[error(transparent)]
    Stress(#[from] StressError),
    #[error(transparent)]
    Analysis(#[from] AnalysisError),
    #[error(transparent)]
    WriteUp(#[from] WriteUpError),
    #[error(transparent)]
    Export(#[from] ExportError),
}

impl Failure {
    pub(crate) fn usage(reason: impl ToString) -> Self {
        Failure::Usage(reason.to_string())
    }

    pub(crate) fn failed(reason: impl ToString) -> Self {
        Failure::Failed(reason.to_string())
    }

    /// Wraps the operating system's error. `action` follows "cannot", as in "write report.md".
    pub(crate) fn io(action: impl ToString) -> impl FnOnce(io::Error) -> Self {
        move |source| Failure::Io {
            action: action.to_string(),
            source,
        }
    }

    /// The exit code of a command that fails for this reason.
    pub(crate) fn exit(&self) -> Exit {
        match self {
            Failure::Usage(_)
            | Failure::Node(NodeError::Options(_))
            | Failure::Certs(CertsError::Host(_))
            | Failure::Stress(StressError::Usage(_) | StressError::Job(JobError::Suite(_)))
            | Failure::Job(
                JobError::Suite(_)
                | JobError::Scenario(_)
                | JobError::LongRecording(_)
                | JobError::Faults(_)
                | JobError::Search(_)
                | JobError::Record { .. },
            ) => Exit::Usage,
            Failure::Job(error) if error.is_violation() => Exit::Inconsistent,
            Failure::Job(error) | Failure::Stress(StressError::Job(error))
                if error.is_interruption() =>
            {
                Exit::Interrupted
            }
            Failure::Interrupted(_)
            | Failure::Stress(StressError::Interrupted | StressError::Unchecked(_)) => {
                Exit::Interrupted
            }
            _ => Exit::Failed,
        }
    }
}

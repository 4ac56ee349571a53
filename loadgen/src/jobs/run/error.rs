//! Why a run failed.

use std::time::Duration;

use telegraft_formats::results::ResultsError;
use telegraft_formats::workload::trace::RecordError;
use telegraft_generator::driver::SetUpError;
use telegraft_generator::driver::telegraft::routes::RoutesError;
use telegraft_generator::driver::telegraft::target::TargetError;
use telegraft_generator::engine::LoadError;
use telegraft_generator::engine::findings::Findings;
use telegraft_generator::engine::listeners::ListenError;
use telegraft_generator::plan::ScenarioError;
use telegraft_testbed::LocalError;

use crate::check::interface::InterfaceError;
use crate::faults::FaultError;
use crate::hosts::HostError;
use crate::jobs::program_files::ProgramChanged;

/// Why a run failed.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// Any other failure, with its message.
    #[error("{0}")]
    Failed(String),
    /// The targets cannot be loaded.
    #[error(transparent)]
    Target(#[from] TargetError),
    /// A local cluster could not be started.
    #[error(transparent)]
    Start(#[from] LocalError),
    /// The program of a system file does not start, or does not answer as it should.
    #[error(transparent)]
    Interface(#[from] InterfaceError),
    /// The user ended the job before it had a result directory.
    #[error("interrupted before the load began")]
    Interrupted,
    /// Responses in a pilot run broke a consistency guarantee.
    #[error(
        "the pilot run got wrong responses, {} in total:\n  {}\nNothing was measured. To measure without pilot runs, give --warmup.",
        .0.count(),
        .0.examples().join("\n  ")
    )]
    WrongInPilot(Findings),
    /// The preheat of a cluster broke a consistency guarantee, and the run after it has no results.
    #[error("the cluster's warm-up load got wrong responses, {} in total:\n  {}", .0.count(), .0.examples().join("\n  "))]
    WrongInPreheat(Findings),
    /// Clients got wrong responses, and then the run failed.
    #[error("the load got wrong responses, {} in total:\n  {}\nThen the run failed: {}", .0.count(), .0.examples().join("\n  "), .1)]
    WrongBeforeFailure(Findings, Box<RunError>),
    /// A fault could not be carried out.
    #[error(transparent)]
    Fault(#[from] FaultError),
    /// A remote generator failed, or is lost.
    #[error(transparent)]
    Generator(#[from] HostError),
    /// The replicas did not talk through the proxies that were to delay them.
    #[error(
        "the delay had no effect: {messages} messages were acknowledged, and only {carried_bytes} bytes passed through the proxies. \
         The replicas must reach each other at the peer addresses that they are given"
    )]
    PastProxies {
        /// What the proxies carried.
        carried_bytes: u64,
        /// The number of acknowledged messages.
        messages: u64,
    },
    /// `--start-at` is too late.
    #[error(
        "--start-at is {:.1} hours from now: the limit is {} hours",
        left.as_secs_f64() / 3600.0,
        longest.as_secs() / 3600
    )]
    StartTooLate {
        /// The time until then.
        left: Duration,
        /// The longest that is allowed.
        longest: Duration,
    },
    /// `--start-at` has passed.
    #[error("--start-at was {:.1} s ago: all shards must set up before it", .0.as_secs_f64())]
    StartPassed(Duration),
    /// The set-up ended this long after `--start-at`.
    #[error("setting up took until {:.1} s after --start-at: choose a later --start-at", .0.as_secs_f64())]
    SetUpTooLong(Duration),
    /// The replicas' addresses cannot be used.
    #[error(transparent)]
    Routes(#[from] RoutesError),
    /// The users, rooms and sessions could not be created.
    #[error(transparent)]
    SetUp(#[from] SetUpError),
    /// The listeners could not begin.
    #[error(transparent)]
    Listen(#[from] ListenError),
    /// The generator failed.
    #[error(transparent)]
    Load(#[from] LoadError),
    /// The operations of the workload cannot be determined.
    #[error(transparent)]
    Scenario(#[from] ScenarioError),
    /// The load could not be recorded.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// The run may have measured another build of a user's program than the earlier ones.
    #[error(transparent)]
    ProgramChanged(#[from] ProgramChanged),
    /// A result file could not be written.
    #[error(transparent)]
    Results(#[from] ResultsError),
}

impl From<String> for RunError {
    fn from(why: String) -> Self {
        RunError::Failed(why)
    }
}

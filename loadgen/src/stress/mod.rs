//! The job `stress`: runs a cluster of real processes under faults, records the clients' operations as a
//! history, and checks that the history is consistent.
//!
//! | file | subject |
//! |---|---|
//! | `fault.rs` | the kinds of faults, and the roles of the replicas that they hit |
//! | `schedule.rs` | the times of the faults, drawn from a seed |
//! | `plan.rs`, `config.rs` | the plan of a run, and its `suite.toml` |
//! | `one.rs`, `load.rs`, `place.rs` | a run from its start to its verdict |
//! | `world.rs`, `client.rs`, `pages.rs` | the clients, and how their answers enter the history |
//! | `nemesis.rs`, `targets.rs`, `tally.rs` | carrying out the faults, and counting those that had an effect |
//! | `lookout.rs` | polling the replicas for the leader and for their digests |
//! | `journal.rs` | writing the history |
//! | `keep.rs` | keeping the replicas' data from disks in memory |
//! | `settle.rs` | after the faults: waiting until all replicas have recovered, and reading everything |
//! | `checked.rs` | whether the history has enough for a verdict |
//! | `verdict.rs`, `rows.rs`, `summary.rs` | `verdict.json`, the rows, and the printed summary |
//! | `board.rs`, `progress.rs` | the state that the parts of a run share, and the progress on stderr |

mod board;
mod checked;
mod client;
mod config;
mod error;
mod fault;
mod journal;
mod keep;
mod load;
pub(crate) mod lookout;
mod nemesis;
mod one;
mod pages;
mod place;
mod plan;
mod progress;
mod rows;
mod schedule;
#[cfg(test)]
mod schedule_tests;
mod settle;
mod summary;
mod tally;
mod targets;
mod verdict;
mod world;

use std::path::PathBuf;
use std::pin::Pin;
use std::time::Duration;

use telegraft_cluster::node::Mailbox;

pub use error::{Impossible, ReadError, RunFailure, StressError, UsageError};
pub use fault::{Action, FaultKind, Shape, Style, Which, Whom};
use plan::Plan;
pub use schedule::{Fault, Request, Schedule, TooShort, shortest};
pub use tally::{Tallies, Tally};
pub use verdict::{Judgement, LinkTotals, StressVerdict};

use crate::engine::Stop;
use crate::results::BuildInfo;

/// A stress run, as the user wants it.
#[derive(Clone, Debug)]
pub struct Job {
    /// The number of replicas.
    pub replicas: usize,
    /// How long the load and the faults last.
    pub duration: Duration,
    /// Seed for the schedule, the links and the clients; random by default.
    pub seed: Option<u64>,
    /// The kinds of faults; by default all that this machine allows.
    pub faults: Option<Vec<FaultKind>>,
    /// The number of clients. Each has one operation open at a time.
    pub clients: usize,
    /// The number of rooms that they write to.
    pub rooms: usize,
    /// The order in which the replicas' consensus actors take their messages.
    pub mailbox: Mailbox,
    /// Whether each replica runs in its own network namespace, instead of behind proxies.
    pub namespaces: bool,
    /// The result directory; by default `results/<UTC yyyymmddThhmmssZ>-stress`.
    pub out: Option<PathBuf>,
    /// The `telegraft` binary that the replicas run.
    pub binary: PathBuf,
    /// The source that the binary was built from.
    pub build: BuildInfo,
    /// Whether to show no progress on stderr.
    pub quiet: bool,
}

/// Options that only some runs need, in addition to the [`Job`].
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct MoreOptions {
    /// The cluster drops old messages, and keeps at least this many. By default it keeps all.
    pub retain_messages: Option<u64>,
}

/// The outcome of a stress run. The files are in the result directory.
#[derive(Debug)]
pub struct Outcome {
    /// The result directory.
    pub directory: PathBuf,
    /// The content of `verdict/<run_id>.json`.
    pub verdict: StressVerdict,
    /// A summary of the verdict for the terminal.
    pub summary: String,
}

/// Makes a stress run. When `interrupt` completes for the first time, the load ends early and its history
/// is checked. When it completes again, or during the check, the run ends at once. In any case no process
/// is left running.
///
/// # Errors
/// When there is no verdict. Violations are no errors: the [`Outcome`] has them.
pub async fn run(job: Job, interrupt: impl AsyncFnMut()) -> Result<Outcome, StressError> {
    run_with(job, MoreOptions::default(), interrupt).await
}

/// Like [`run`], with more options.
///
/// # Errors
/// Those of [`run`].
pub async fn run_with(
    job: Job,
    more: MoreOptions,
    mut interrupt: impl AsyncFnMut(),
) -> Result<Outcome, StressError> {
    plan::check(&job)?;
    let plan = Plan::new(job, more)?;
    let place = place::prepare(&plan)?;
    let history = place.history.clone();
    let stop = Stop::default();
    let mut work = boxed(plan, place, stop.clone());
    tokio::select! {
        outcome = &mut work => return outcome,
        () = interrupt() => stop.stop(),
    }
    tokio::select! {
        outcome = work => outcome,
        // Dropping the future ends the processes that it has started.
        () = interrupt() => Err(StressError::Unchecked(history)),
    }
}

/// Boxes the work, so that this crate compiles it and not each caller of [`run`].
fn boxed(
    plan: Plan,
    place: place::Place,
    stop: Stop,
) -> Pin<Box<dyn Future<Output = Result<Outcome, StressError>>>> {
    Box::pin(one::run(plan, place, stop))
}

/// Describes the schedule without running it.
///
/// # Errors
/// When the options make no sense, or this machine does not allow them.
pub fn explain(job: Job) -> Result<String, StressError> {
    explain_with(job, MoreOptions::default())
}

/// Like [`explain`], with more options.
///
/// # Errors
/// Those of [`explain`].
pub fn explain_with(job: Job, more: MoreOptions) -> Result<String, StressError> {
    plan::check(&job)?;
    Ok(Plan::new(job, more)?.text())
}

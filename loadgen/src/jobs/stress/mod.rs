//! The job `stress`: runs a cluster of real processes under faults, records the clients' operations
//! as a history, and checks that the history is consistent.
//!
//! | file | subject |
//! |---|---|
//! | `plan.rs`, `config.rs` | the plan of a run, and its `suite.toml` |
//! | `sequence.rs` | the situations with which a run begins, and their steps |
//! | `situations/` | `--situations`: scripts that run alone, each on a fresh cluster |
//! | `lifecycle.rs`, `load.rs`, `files.rs` | a run from its start to its verdict |
//! | `world.rs`, `client.rs`, `pages.rs` | the clients, and how responses enter the history |
//! | `reread.rs`, `stamps.rs` | reading all rooms from each new leader; comparing timestamps |
//! | `listener.rs` | subscriptions that move between the replicas |
//! | `nemesis.rs` | injecting the faults, and counting those that had an effect |
//! | `monitor.rs`, `leaders.rs` | polling for the leader and digests; checking terms |
//! | `journal.rs` | writing the history |
//! | `settle.rs` | waiting for recovery after the faults, and the final reads |
//! | `coverage.rs` | whether the history has enough for a verdict |
//! | `verdict.rs`, `rows.rs`, `summary.rs` | `verdict.json`, the rows, and the printed summary |
//! | `live.rs`, `successes.rs`, `progress.rs` | shared state, and the progress on stderr |

mod client;
mod config;
mod coverage;
mod error;
mod files;
mod journal;
mod leaders;
mod lifecycle;
mod listener;
mod live;
mod load;
mod monitor;
mod nemesis;
mod pages;
mod plan;
mod progress;
mod reread;
mod rows;
mod sequence;
mod settle;
pub mod situations;
mod stamps;
mod successes;
mod summary;
mod verdict;
mod world;

use std::path::PathBuf;
use std::pin::Pin;
use std::time::Duration;

pub use error::{Impossible, ReadError, RunFailure, StressError, UsageError};
pub(super) use lifecycle::StressRun;
use plan::Plan;
use serde::{Deserialize, Serialize};
use telegraft_cluster::node::Mailbox;
use telegraft_formats::results::BuildInfo;
use telegraft_formats::results::stress::{FaultKind, StressVerdict};
use telegraft_formats::settings::Added;
use telegraft_formats::suite::HostList;
use telegraft_formats::systems::System;
use telegraft_generator::driver::Limits;
use telegraft_generator::engine::Stop;

use crate::check::interface::PeerLinks;
pub use crate::faults::schedule::TooShort;
use crate::hosts::overview::{PlannedCluster, warn_of_timeouts};
use crate::hosts::programs::Upload;
use crate::jobs::machines::ClusterNeeds;
use crate::jobs::program_files::Builds;
use crate::jobs::{JobContext, JobError, Machines, system_files};

/// The options of a stress run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Job {
    /// Telegraft, or the system of a system file. An agent gets only its name.
    #[serde(skip)]
    pub system: System,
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
    /// The number of rooms that the clients write to.
    pub rooms: usize,
    /// The order in which the replicas' consensus actors take their messages.
    pub mailbox: Mailbox,
    /// Further options of the replicas.
    #[serde(rename = "added")]
    pub extra_settings: Added,
    /// The cluster drops old messages, and keeps at least this many. By default it keeps all.
    pub retain_messages: Option<u64>,
    /// Whether each replica runs in its own network namespace, instead of behind proxies.
    pub namespaces: bool,
    /// The result directory; by default `results/<UTC yyyymmddThhmmssZ>-stress`.
    #[serde(skip)]
    pub out: Option<PathBuf>,
    /// The `telegraft` binary that the replicas run.
    #[serde(skip)]
    pub binary: PathBuf,
    /// The machines that the replicas run on; by default this one.
    #[serde(skip)]
    pub hosts: Option<HostList>,
    /// The source that the binary was built from.
    pub build: BuildInfo,
    /// Whether to show no progress on stderr.
    pub quiet: bool,
}

impl Job {
    fn uploads(&self) -> Result<Vec<Upload>, JobError> {
        Ok(Upload::all(&[self.system], self.hosts.as_ref())?)
    }

    /// Returns the options of the command line that name the system and its settings, each after a
    /// space.
    fn system_options(&self) -> String {
        let mut options = Vec::new();
        if let Some(file) = self.system.file() {
            options.push(file.option());
        }
        if let Some(count) = self.retain_messages {
            options.push(format!("--retain-messages {count}"));
        }
        if self.mailbox != Mailbox::default() {
            options.push(format!("--mailbox {}", self.mailbox));
        }
        options.extend(self.extra_settings.node_arguments());
        options.iter().map(|option| format!(" {option}")).collect()
    }
}

/// The outcome of a stress run. The files are in the result directory.
#[derive(Debug, Serialize, Deserialize)]
pub struct StressResult {
    /// The result directory.
    pub directory: PathBuf,
    /// The content of `verdict/<run_id>.json`.
    pub verdict: StressVerdict,
    /// A summary of the verdict for the terminal.
    pub summary: String,
    /// Names the host whose loss has interrupted the run: exit code 1.
    pub lost_host: Option<String>,
    /// Names the file of a user's program whose change has interrupted the run: exit code 1.
    pub changed_program: Option<String>,
}

impl StressResult {
    /// Returns the words with which the summary begins.
    pub fn outcome(&self) -> &'static str {
        summary::outcome(self.verdict.judgement, self.verdict.check.has_checked())
    }
}

/// Makes a stress run. When `interrupt` completes for the first time, the load ends early and its
/// history is checked. When it completes again, or during the check, the run ends at once. In any
/// case no process is left running.
///
/// # Errors
/// When there is no verdict. Violations are not errors: the [`StressResult`] has them.
pub async fn run(job: Job, mut interrupt: impl AsyncFnMut()) -> Result<StressResult, StressError> {
    let uploads = job.uploads()?;
    let plan = Plan::from_job(job)?;
    let stop = Stop::default();
    let job = &plan.job;
    let hosts = job.hosts.as_ref();
    let builds = Builds::default();
    let checking = async {
        let needs_proxies = !job.namespaces && plan.kinds.iter().any(|kind| kind.is_of_links());
        let system = job.system;
        let links = PeerLinks::proxied_if(needs_proxies, plan.links());
        system_files::check(
            system,
            job.replicas,
            links,
            &job.binary,
            &builds,
            &stop,
            job.quiet,
        )
        .await?;
        let needs = ClusterNeeds {
            replicas: job.replicas,
            tls: plan.has_tls(),
        };
        Machines::prepare(&job.binary, hosts, &uploads, needs, &stop, job.quiet).await
    };
    let machines = stop.on(interrupt(), checking).await?;
    let cluster = PlannedCluster {
        system: job.system,
        replicas: job.replicas,
        settings: &job.extra_settings,
    };
    warn_of_timeouts(machines.testbed(), &[cluster]);
    let mut context = JobContext::create(
        machines,
        job.out.as_deref(),
        "stress",
        stop.clone(),
        job.quiet,
    )?;
    system_files::record(&[job.system], &builds, &context.results)?;
    context.builds = builds;
    let config = config::text(&plan, &context.nonce);
    context.results.write_suite(&config)?;
    let history = files::history(&plan, &context.results);
    let mut work = boxed(plan, context);
    tokio::select! {
        outcome = &mut work => return outcome,
        () = interrupt() => stop.stop(),
    }
    tokio::select! {
        outcome = work => outcome,
        // Dropping the future ends the processes that it has started.
        () = interrupt() => Err(StressError::interrupted(history)),
    }
}

/// Boxes the work, so that this crate compiles it and not each caller of [`run`].
fn boxed(
    plan: Plan,
    context: JobContext,
) -> Pin<Box<dyn Future<Output = Result<StressResult, StressError>>>> {
    Box::pin(lifecycle::run(plan, context))
}

/// Describes the schedule without running it.
///
/// # Errors
/// When the options make no sense, or this machine does not allow them.
pub fn explain(job: Job) -> Result<String, StressError> {
    let uploads = job.uploads()?;
    Ok(Plan::from_job(job)?.text() + &Upload::explain(&uploads))
}

/// Returns limits that let one try take all of the operation's time.
const fn single_attempt_limits(limit: Duration) -> Limits {
    Limits {
        operation: limit,
        attempt: limit,
    }
}

//! `stress --situations`: brings about the situations in which the mistakes inside Raft show. Each runs alone on a fresh
//! cluster, with only proxies, signals and HTTP, so it works for any program.
//!
//! | file | subject |
//! |---|---|
//! | `scripts.rs`, `mistakes.rs` | the situations, and the mistakes that they expose |
//! | `harness.rs`, `harness/`, `seen.rs`, `clients.rs` | the actions of the scripts |
//! | `tries.rs`, `evidence.rs` | trying a script until it is reached; the violations of a try, and the mistakes that fit them |
//! | `report.rs` | the printed lines, and `situations.json` |

mod clients;
mod evidence;
mod harness;
mod mistakes;
mod report;
mod scripts;
mod seen;
mod tries;

use std::fs;

use futures_util::future::LocalBoxFuture;
pub(super) use harness::{Miss, Played, require};
pub use report::{Outcome, Report};
pub(super) use scripts::ALL;
use scripts::Script;
use telegraft_cluster::local::Links;
use telegraft_formats::results::ResultsError;
use telegraft_generator::engine::Stop;
use tries::Runner;

use super::{Job, StressError};
use crate::jobs::{create_data_dir, new_nonce, result_dir, system_files};

/// The name that stands for all situations.
const EVERY: &str = "all";
/// The size of the cluster for most situations.
const USUAL_REPLICAS: usize = 3;
/// The scripts draw no random faults, so the seed has no effect.
const LINKS: Links = Links::Faulty { seed: 0 };

/// Returns the values of `--situations`.
pub fn names() -> impl Iterator<Item = &'static str> {
    [EVERY].into_iter().chain(ALL.iter().map(|it| it.name))
}

/// The situations that the user wants, and the system to test.
#[derive(Debug)]
pub struct Request {
    scripts: Vec<&'static Script>,
    job: Job,
}

impl Request {
    /// Takes the situations with these [`names`]. The job's replicas are the most that a situation may have.
    pub fn new(names: &[String], job: Job) -> Request {
        let is_named = |it: &&Script| names.iter().any(|name| name == EVERY || name == it.name);
        Request {
            scripts: ALL.iter().filter(is_named).collect(),
            job,
        }
    }

    /// Lists the situations with their mistakes.
    pub fn explain(&self) -> String {
        report::explain(&self.scripts)
    }

    fn usual_replicas(&self) -> usize {
        self.job.replicas.min(USUAL_REPLICAS)
    }

    /// Returns the command that runs some situations again.
    fn command(&self, names: &[&str]) -> String {
        let (options, replicas) = (self.job.system_options(), self.job.replicas);
        let names = names.join(",");
        format!("telegraft stress{options} --replicas {replicas} --situations {names}")
    }
}

/// Runs the situations, and passes a line to `show` as each one ends. When `interrupt` completes, the current one is given up.
///
/// # Errors
/// When the program cannot be started, or the results cannot be written. Violations are no errors.
pub fn run<'a>(
    request: &'a Request,
    mut interrupt: LocalBoxFuture<'a, ()>,
    show: &'a mut dyn FnMut(&str),
) -> LocalBoxFuture<'a, Result<Report, StressError>> {
    Box::pin(async move {
        let (job, system, stop) = (&request.job, request.job.system, Stop::default());
        let replicas = request.usual_replicas();
        let checking = system_files::check(system, replicas, LINKS, &job.binary, &stop, job.quiet);
        stop.on(&mut interrupt, checking).await?;
        if stop.is_stopped() {
            return Err(StressError::Interrupted);
        }
        let results = result_dir(job.out.as_deref(), "situations")?;
        system_files::copy(&[system], &results)?;
        let histories = results.path().join("history");
        fs::create_dir(&histories).map_err(ResultsError::io("make", &histories))?;
        let data = create_data_dir(&results)?;
        let mut runner = Runner::new(request, new_nonce()?, histories, data.clone());
        let mut finished = Vec::new();
        let playing = async {
            runner.measure_pace().await?;
            for script in &request.scripts {
                let result = runner.result(script).await?;
                show(&result.line());
                finished.push(result);
            }
            Ok::<(), StressError>(())
        };
        // Dropping the future ends the processes that it has started.
        let played = tokio::select! {
            played = playing => Some(played),
            () = interrupt => None,
        };
        let report = Report::new(request, finished, played.is_none(), results.path());
        // These stay only if they have something.
        for directory in [data, results.path().join("latency")] {
            let _ = fs::remove_dir(directory);
        }
        results.write_json("situations.json", &report)?;
        played.transpose().map(|_| report)
    })
}

//! `stress --situations`: runs scripted fault scenarios that expose Raft bugs. Each runs alone on a
//! fresh cluster, with only proxies, signals and HTTP, so it works for any program.
//!
//! | file | subject |
//! |---|---|
//! | `scripts.rs`, `bugs.rs` | the situations, and the bugs that they expose |
//! | `harness.rs`, `harness/`, `observed_status.rs`, `clients.rs` | the actions of the scripts |
//! | `tries.rs`, `evidence.rs` | retrying a script; its violations, and the bugs that fit them |
//! | `report.rs` | the printed lines, and `situations.json` |

mod bugs;
mod clients;
mod evidence;
mod harness;
mod observed_status;
mod report;
mod scripts;
mod tries;

use std::fs;
use std::path::PathBuf;

use futures_util::future::LocalBoxFuture;
pub(super) use harness::{ScriptError, ScriptResult, require};
use report::SituationResult;
pub use report::{Outcome, Report};
pub(super) use scripts::ALL;
use scripts::Script;
use telegraft_formats::results::{ResultDir, ResultsError};
use telegraft_generator::engine::Stop;
use telegraft_testbed::Links;
use tries::SituationRunner;

use super::{Job, StressError};
use crate::check::interface::PeerLinks;
use crate::jobs::program_files::{Builds, Step};
use crate::jobs::{DATA, JobError, new_nonce, result_dir, system_files};

/// The name that stands for all situations.
pub(in crate::jobs) const ALL_SITUATIONS_NAME: &str = "all";
/// The size of the cluster for most situations.
const DEFAULT_REPLICAS: usize = 3;
/// The subdirectory with the history of each attempt.
const HISTORY: &str = "history";
/// The scripts draw no random faults, so the seed has no effect.
const LINKS: Links = Links::Faulty { seed: 0 };

/// Returns the values of `--situations`.
pub fn names() -> impl Iterator<Item = &'static str> {
    [ALL_SITUATIONS_NAME]
        .into_iter()
        .chain(ALL.iter().map(|script| script.name))
}

/// The situations that the user wants, and the system to test.
#[derive(Debug)]
pub struct Request {
    scripts: Vec<&'static Script>,
    job: Job,
    /// Whether the job's directory has an earlier run, whose finished situations are not repeated.
    resumes: bool,
    builds: Builds,
}

impl Request {
    /// Selects the situations with these [`names`]. A situation that needs more replicas than the
    /// job has is skipped.
    pub fn new(names: &[String], job: Job) -> Request {
        let is_named = |script: &&Script| {
            names
                .iter()
                .any(|name| name == ALL_SITUATIONS_NAME || name == script.name)
        };
        Request {
            scripts: ALL.iter().filter(is_named).collect(),
            job,
            resumes: false,
            builds: Builds::default(),
        }
    }

    /// Resumes the run in `directory`, skipping the named situations that it has finished. The
    /// program must have the build of the suite's runs.
    pub(in crate::jobs) fn resuming(
        names: &[String],
        directory: PathBuf,
        job: Job,
        builds: Builds,
    ) -> Request {
        let mut request = Request::new(names, job);
        request.builds = builds;
        request.resumes = directory.exists();
        request.job.out = Some(directory);
        request
    }

    fn unfinished_scripts(&self, finished: &[SituationResult]) -> Vec<&'static Script> {
        let mut scripts = self.scripts.clone();
        scripts.retain(|script| finished.iter().all(|result| result.name != script.name));
        scripts
    }

    /// Lists the situations with their bugs.
    pub fn explain(&self) -> String {
        report::explain(&self.scripts)
    }

    fn default_replicas(&self) -> usize {
        self.job.replicas.min(DEFAULT_REPLICAS)
    }

    /// Checks that the replicas of a situation have run one build, also those that were restarted.
    async fn check_build_after_load(&self, name: &str) -> Result<(), JobError> {
        for step in [Step::AfterLoad, Step::Verify] {
            let checked = self.builds.step(self.job.system, step).await;
            checked.map_err(|change| change.during(name))?;
        }
        Ok(())
    }

    /// Returns the command that runs some situations again.
    fn command(&self, names: &[&str]) -> String {
        let options = self.job.system_options();
        let replicas = self.job.replicas;
        let names = names.join(",");
        format!("telegraft stress{options} --replicas {replicas} --situations {names}")
    }
}

/// Runs the situations, and passes a line to `show` as each one ends. When `interrupt` completes,
/// the current one is given up.
///
/// # Errors
/// When the program cannot be started, or the results cannot be written. Violations are not errors.
pub fn run<'a>(
    request: &'a Request,
    mut interrupt: LocalBoxFuture<'a, ()>,
    show: &'a mut dyn FnMut(&str),
) -> LocalBoxFuture<'a, Result<Report, StressError>> {
    Box::pin(async move {
        let job = &request.job;
        let system = job.system;
        let stop = Stop::default();
        let mut resumed_results = None;
        let mut finished = Vec::new();
        if request.resumes
            && let Some(path) = &job.out
        {
            let results = ResultDir::open_to_write(path)?;
            finished = report::read(&results)?;
            resumed_results = Some(results);
            if request.unfinished_scripts(&finished).is_empty() {
                let interrupted = false;
                return Ok(Report::new(request, &finished, interrupted, path));
            }
        }
        let builds = &request.builds;
        let verified = builds.step(system, Step::Verify).await;
        verified.map_err(|change| JobError::from(change.before("the situations")))?;
        let replicas = request.default_replicas();
        let needs_proxies = request.scripts.iter().any(|script| script.needs_proxies());
        let links = PeerLinks::proxied_if(needs_proxies, LINKS);
        let checking = system_files::check(
            system,
            replicas,
            links,
            &job.binary,
            builds,
            &stop,
            job.quiet,
        );
        stop.on(&mut interrupt, checking).await?;
        if stop.is_stopped() {
            return Err(StressError::Interrupted);
        }
        let results = match resumed_results {
            Some(results) => results,
            None => result_dir(job.out.as_deref(), "situations")?,
        };
        system_files::record(&[system], builds, &results)?;
        let history_dir = results.path().join(HISTORY);
        let data_dir = results.path().join(DATA);
        for path in [&history_dir, &data_dir] {
            fs::create_dir_all(path).map_err(ResultsError::io("make", path))?;
        }
        let mut runner = SituationRunner::new(request, new_nonce()?, results.path());
        let running = async {
            runner.measure_pace().await?;
            for script in request.unfinished_scripts(&finished) {
                // If this process is killed, the file has the outcomes so far.
                let interrupted = true;
                let partial_report = Report::new(request, &finished, interrupted, results.path());
                results.write_json(report::FILE, &partial_report)?;
                let result = runner.run_script(script).await?;
                let checked = match result.tries {
                    0 => Ok(()),
                    _ => request.check_build_after_load(script.name).await,
                };
                // ⚠ A violation is never discarded.
                if checked.is_ok() || result.outcome == Outcome::Violated {
                    show(&result.line());
                    finished.push(result);
                }
                checked?;
            }
            Ok::<(), StressError>(())
        };
        // Dropping the future ends the processes that it has started.
        let run_result = tokio::select! {
            run_result = running => Some(run_result),
            () = interrupt => None,
        };
        let mut report = Report::new(request, &finished, run_result.is_none(), results.path());
        let outcome = match run_result {
            Some(Err(StressError::Job(JobError::ProgramChanged(reason)))) => {
                report.stop_for_changed_program(reason);
                Ok(())
            }
            other => other.unwrap_or(Ok(())),
        };
        // Remove these directories if they are empty.
        for directory in [data_dir, results.path().join("latency")] {
            let _ = fs::remove_dir(directory);
        }
        results.write_json(report::FILE, &report)?;
        outcome.map(|()| report)
    })
}

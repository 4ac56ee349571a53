//! Tries a script on fresh clusters until it reaches its situation, and checks the history of each
//! try.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use telegraft_formats::results::ResultsError;
use telegraft_generator::engine::Stop;
use telegraft_testbed::LocalCluster;
use telegraft_types::say;
use tokio::time::Instant;

use super::bugs::Bug;
use super::clients::Clients;
use super::evidence::Evidence;
use super::harness::{Harness, ScriptError, ScriptResult};
use super::observed_status::Pace;
use super::report::{Outcome, SituationResult};
use super::scripts::Script;
use super::{DEFAULT_REPLICAS, HISTORY, LINKS, Request};
use crate::jobs::program_files::Step;
use crate::jobs::stress::StressError;
use crate::jobs::stress::journal::Journal;
use crate::jobs::stress::sequence::Actions as _;
use crate::jobs::{DATA, JobError};
use crate::launch::Spec;

/// The most attempts at a script. An attempt that loses a race takes only seconds.
const MAX_TRIES: u32 = 10;
/// A script is abandoned after this many timeouts, or this many attempts that the program's design
/// rules out.
const MAX_FUTILE_TRIES: u32 = 2;

/// What messages call [`SituationRunner::measure_pace`].
const PACE_NAME: &str = "the timing of elections";

/// Where one attempt stores its files.
struct AttemptPaths {
    history: PathBuf,
    /// The directory of the replicas' logs and data.
    data: PathBuf,
}

/// Runs the scripts, with the state that all their attempts share.
pub(super) struct SituationRunner<'a> {
    request: &'a Request,
    nonce: String,
    /// The result directory.
    directory: &'a Path,
    pace: Pace,
    /// Whether the program has stalled for the whole timeout in a situation that went wrong.
    has_failed_by_stall: bool,
}

impl<'a> SituationRunner<'a> {
    pub(super) fn new(request: &'a Request, nonce: String, directory: &'a Path) -> Self {
        SituationRunner {
            request,
            nonce,
            directory,
            pace: Pace::new(Pace::ASSUMED_ELECTION_TIME),
            has_failed_by_stall: false,
        }
    }

    fn attempt_paths(&self, name: &str) -> AttemptPaths {
        AttemptPaths {
            history: self.directory.join(HISTORY).join(format!("{name}.jsonl")),
            data: self.directory.join(DATA).join(name),
        }
    }

    async fn start_harness(
        &self,
        name: &str,
        replicas: usize,
        history: &Path,
        data: &Path,
    ) -> Result<Harness, StressError> {
        // An interrupted run may have begun this try.
        let _ = fs::remove_file(history);
        let _ = fs::remove_dir_all(data);
        let job = &self.request.job;
        let spec = Spec {
            system: job.system,
            replicas,
            mailbox: job.mailbox,
            links: LINKS,
            byte_proxies: true,
            extra_settings: job.extra_settings.clone(),
            ..Spec::default()
        };
        let options = spec.options(&job.binary, None, data);
        let builds = &self.request.builds;
        let _ = builds
            .step(job.system, Step::BeforeStart { replicas })
            .await;
        let started = LocalCluster::start(options).await;
        if let Err(change) = builds.step(job.system, Step::AfterStart).await {
            drop(started);
            let _ = fs::remove_dir_all(data);
            return Err(JobError::from(change.before(name)).into());
        }
        let cluster = started?;
        let journal = Journal::create(history, None, Stop::default());
        let journal = Arc::new(journal.map_err(ResultsError::io("write", history))?);
        let urls: Vec<String> = cluster
            .replicas()
            .into_iter()
            .map(|replica| replica.url)
            .collect();
        let clients = Clients::set_up(&urls, job.system.promises(), &self.nonce, journal).await?;
        Ok(Harness::new(cluster, clients, self.pace))
    }

    /// Times two elections, and takes the shorter one, because the other may have had a split vote.
    /// Then tries elections on a slow link, with ever shorter delays: a program's RPC may time out
    /// before its reply arrives. If the program fails here, the situations will say how.
    pub(super) async fn measure_pace(&mut self) -> Result<(), StressError> {
        if self.request.job.replicas < DEFAULT_REPLICAS {
            return Ok(());
        }
        let AttemptPaths { history, data } = self.attempt_paths("pace");
        let mut harness = self
            .start_harness(PACE_NAME, DEFAULT_REPLICAS, &history, &data)
            .await?;
        let mut election_times = Vec::new();
        for _ in 0..MAX_TRIES {
            let has_slow_link = election_times.len() == 2;
            match replace_leader(&mut harness, has_slow_link).await {
                Ok(_) if has_slow_link => {
                    self.pace = harness.pace;
                    break;
                }
                Ok(time) => {
                    election_times.push(time);
                    self.pace = Pace::new(time.min(election_times[0]));
                    harness.pace = self.pace;
                }
                Err(ScriptError::Timeout(_)) if has_slow_link => {
                    let is_shortened = harness.pace.shorten_delay();
                    if !is_shortened {
                        break;
                    }
                }
                Err(ScriptError::LostRace(_)) => {}
                Err(_) => break,
            }
        }
        drop(harness);
        let _ = fs::remove_file(history);
        let _ = fs::remove_dir_all(data);
        if !self.request.job.quiet
            && let Some(time) = election_times.iter().min()
        {
            let time = time.as_millis();
            let delay = self.pace.delay.as_millis();
            say!("an election takes about {time} ms, and slow links get a delay of {delay} ms");
        }
        Ok(self.request.check_build_after_load(PACE_NAME).await?)
    }

    /// Tries a script until it has an outcome.
    pub(super) async fn run_script(
        &mut self,
        script: &Script,
    ) -> Result<SituationResult, StressError> {
        let mut result = SituationResult::skipped(script);
        let began = Instant::now();
        if script.replicas > self.request.job.replicas {
            result.reason = Some(format!("it needs --replicas {}", script.replicas));
            return Ok(result);
        }
        let replicas = script.replicas.max(self.request.default_replicas());
        let mut timeouts = 0;
        let mut ruled_out = 0;
        loop {
            result.tries += 1;
            let AttemptPaths { history, data } =
                self.attempt_paths(&format!("{}-{}", script.name, result.tries));
            let script_result = match self
                .start_harness(script.name, replicas, &history, &data)
                .await
            {
                Ok(mut harness) => {
                    harness.stall_timeout = if self.has_failed_by_stall {
                        self.pace.short_stall_timeout()
                    } else {
                        self.pace.stall_timeout()
                    };
                    if timeouts > 0 {
                        // The program's calls may get through a slow link only now and then.
                        harness.pace.shorten_delay();
                    }
                    run_attempt(script, harness, &history, &mut result).await?
                }
                // Fail only this situation, so that the run still reports the earlier outcomes.
                Err(error @ (StressError::Start(_) | StressError::Run(_))) => {
                    result.steps.clear();
                    Err(ScriptError::Failure(error.to_string()))
                }
                Err(error) => return Err(error),
            };
            match script_result {
                Err(ScriptError::Timeout(_)) => timeouts += 1,
                Err(ScriptError::RuledOut(_)) => ruled_out += 1,
                _ => {}
            }
            let has_stalled = matches!(
                script_result,
                Err(ScriptError::Timeout(_) | ScriptError::Failure(_) | ScriptError::Run(_))
            );
            result.reason = script_result.as_ref().err().map(ScriptError::to_string);
            result.outcome = match script_result {
                _ if !result.violations.is_empty() => Outcome::Violated,
                Ok(()) => Outcome::Passed,
                Err(
                    ScriptError::Crash(_)
                    | ScriptError::Failure(_)
                    | ScriptError::Cluster(_)
                    | ScriptError::Run(_),
                ) => Outcome::Failed,
                Err(_) if ruled_out == MAX_FUTILE_TRIES => Outcome::Skipped,
                Err(_) if timeouts == MAX_FUTILE_TRIES || result.tries == MAX_TRIES => {
                    Outcome::NotReached
                }
                Err(error) => {
                    tracing::info!("{}, attempt {}: {error}", script.name, result.tries);
                    let _ = fs::remove_dir_all(data);
                    continue;
                }
            };
            if has_stalled && result.outcome <= Outcome::Failed {
                self.has_failed_by_stall = true;
            }
            if result.needs_attention() {
                result.data = Some(data);
            } else {
                let _ = fs::remove_dir_all(data);
            }
            if history.exists() {
                result.history = Some(history);
            }
            result.duration_s = began.elapsed().as_secs_f64();
            return Ok(result);
        }
    }
}

/// Isolates the leader, and returns the time until another replica leads. On a slow link, the new
/// leader must also serve a read and a send.
async fn replace_leader(harness: &mut Harness, has_slow_link: bool) -> ScriptResult<Duration> {
    harness.link_only(&harness.all())?;
    harness.stall_timeout = harness.pace.stall_timeout();
    let [_, a, b] = harness.begin().await?;
    harness.link_only(&[a, b])?;
    let isolated_at = Instant::now();
    if has_slow_link {
        harness.stall_timeout = harness.pace.short_stall_timeout();
        harness.slow_link(a, b)?;
        harness.serve(&[a, b]).await?;
    }
    harness.elect(&[a, b]).await?;
    Ok(isolated_at.elapsed())
}

/// Makes one attempt, and puts its steps and violations into `result`. Violations are reported even
/// if the situation was not reached.
async fn run_attempt(
    script: &Script,
    mut harness: Harness,
    history: &Path,
    result: &mut SituationResult,
) -> Result<ScriptResult, StressError> {
    harness.attempt = result.tries;
    harness.suspects = script.exposes.to_vec();
    let mut script_result = (script.play)(&mut harness).await;
    if let Err(ScriptError::LostRace(why)) = script_result
        && harness.may_skip
        && harness.attempt > MAX_TRIES / 2
    {
        script_result = Err(ScriptError::RuledOut(why.to_owned()));
    }
    script_result = harness.confirm_two_leaders().await.and(script_result);
    // A cluster that has violated a guarantee may never recover, so check the history before
    // waiting for recovery.
    if !Evidence::collect(&harness, history).await?.is_empty() {
        harness.read_leader().await;
    } else if matches!(script_result, Ok(()) | Err(ScriptError::Timeout(_))) {
        script_result = harness.repair_and_read().await.and(script_result);
    }
    harness.cancel_sends().await;
    let evidence = Evidence::collect(&harness, history).await?;
    result.has_crashed = matches!(script_result, Err(ScriptError::Crash(_)));
    if result.has_crashed {
        // The crash's own output locates the bug better than the situation does.
        harness.suspects.clear();
    }
    let (violations, causes) = evidence.explain(&harness.suspects);
    result.violations = violations;
    result.causes = causes.into_iter().map(Bug::into_owned).collect();
    result.steps = std::mem::take(&mut harness.steps);
    Ok(script_result)
}

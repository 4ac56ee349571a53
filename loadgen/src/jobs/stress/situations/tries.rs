//! Tries a script on fresh clusters until it reaches its situation, and checks the history of each try.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use telegraft_cluster::local::LocalCluster;
use telegraft_cluster::say;
use telegraft_formats::results::ResultsError;
use telegraft_generator::engine::Stop;
use tokio::time::Instant;

use super::clients::Clients;
use super::evidence::Evidence;
use super::harness::{Harness, Miss, Played};
use super::report::{Outcome, SituationResult};
use super::scripts::Script;
use super::seen::Pace;
use super::{LINKS, Request, USUAL_REPLICAS};
use crate::jobs::stress::StressError;
use crate::jobs::stress::journal::Journal;
use crate::jobs::stress::sequence::Actions as _;
use crate::launch::Spec;

/// The most tries of a script. One in which an election goes another way takes only seconds.
const MAX_TRIES: u32 = 10;
/// The most tries that end with a long wait, or that the program's design rules out.
const MAX_HOPELESS: u32 = 2;

/// What all tries of a run share.
pub(super) struct SituationRunner<'a> {
    request: &'a Request,
    nonce: String,
    histories: PathBuf,
    data: PathBuf,
    pace: Pace,
    /// Whether the program has stalled for the whole timeout in a situation that went wrong.
    is_wrong: bool,
}

impl<'a> SituationRunner<'a> {
    pub(super) fn new(
        request: &'a Request,
        nonce: String,
        histories: PathBuf,
        data: PathBuf,
    ) -> Self {
        SituationRunner {
            request,
            nonce,
            histories,
            data,
            pace: Pace::new(Pace::ASSUMED),
            is_wrong: false,
        }
    }

    /// Returns the history and the replicas' directory of a try.
    fn files(&self, name: &str) -> (PathBuf, PathBuf) {
        (
            self.histories.join(format!("{name}.jsonl")),
            self.data.join(name),
        )
    }

    async fn harness(
        &self,
        replicas: usize,
        history: &Path,
        data: &Path,
    ) -> Result<Harness, StressError> {
        // An interrupted run may have begun this try.
        let _ = (fs::remove_file(history), fs::remove_dir_all(data));
        let job = &self.request.job;
        let spec = Spec {
            system: job.system,
            replicas,
            mailbox: job.mailbox,
            links: LINKS,
            byte_proxies: true,
            added: job.added.clone(),
            ..Spec::default()
        };
        let options = spec.options(&job.binary, None, data);
        let cluster = LocalCluster::start_with(options, spec.extras(None)).await?;
        let journal = Journal::create(history, None, Stop::default());
        let journal = Arc::new(journal.map_err(ResultsError::io("write", history))?);
        let urls: Vec<String> = cluster.replicas().into_iter().map(|it| it.url).collect();
        let clients = Clients::set_up(&urls, job.system.promises(), &self.nonce, journal).await?;
        Ok(Harness::new(cluster, clients, self.pace))
    }

    /// Times two elections, and takes the shorter one, because the other may have had a split vote. Then tries elections on a
    /// slow link, with ever shorter delays: a program may give up a call before its reply arrives. If the program fails here,
    /// the situations will say how.
    pub(super) async fn measure_pace(&mut self) -> Result<(), StressError> {
        if self.request.job.replicas < USUAL_REPLICAS {
            return Ok(());
        }
        let (history, data) = self.files("pace");
        let mut harness = self.harness(USUAL_REPLICAS, &history, &data).await?;
        let mut times = Vec::new();
        for _ in 0..MAX_TRIES {
            let is_slow = times.len() == 2;
            match replace_leader(&mut harness, is_slow).await {
                Ok(_) if is_slow => {
                    self.pace = harness.pace;
                    break;
                }
                Ok(time) => {
                    times.push(time);
                    self.pace = Pace::new(time.min(times[0]));
                    harness.pace = self.pace;
                }
                Err(Miss::Timeout(_)) if is_slow && harness.pace.shorten_delay() => {}
                Err(Miss::Chance(_)) => {}
                Err(_) => break,
            }
        }
        drop(harness);
        let _ = (fs::remove_file(history), fs::remove_dir_all(data));
        if let Some(time) = times.iter().min().filter(|_| !self.request.job.quiet) {
            let (time, delay) = (time.as_millis(), self.pace.delay.as_millis());
            say!("an election takes about {time} ms, and slow links get a delay of {delay} ms");
        }
        Ok(())
    }

    /// Tries a script until it has an outcome.
    pub(super) async fn result(&mut self, script: &Script) -> Result<SituationResult, StressError> {
        let (mut result, began) = (SituationResult::skipped(script), Instant::now());
        if script.replicas > self.request.job.replicas {
            result.reason = Some(format!("it needs --replicas {}", script.replicas));
            return Ok(result);
        }
        let replicas = script.replicas.max(self.request.usual_replicas());
        let (mut timeouts, mut designs) = (0, 0);
        loop {
            result.tries += 1;
            let (history, data) = self.files(&format!("{}-{}", script.name, result.tries));
            let played = match self.harness(replicas, &history, &data).await {
                Ok(mut harness) => {
                    harness.stall_timeout = self.pace.stall_timeout(self.is_wrong);
                    if timeouts > 0 {
                        // The program's calls may get through a slow link only now and then.
                        harness.pace.shorten_delay();
                    }
                    play(script, harness, &history, &mut result).await?
                }
                // The outcomes so far must not get lost.
                Err(error @ (StressError::Start(_) | StressError::Run(_))) => {
                    result.steps.clear();
                    Err(Miss::Failure(error.to_string()))
                }
                Err(error) => return Err(error),
            };
            timeouts += u32::from(matches!(played, Err(Miss::Timeout(_))));
            designs += u32::from(matches!(played, Err(Miss::Design(_))));
            let has_stalled = matches!(
                played,
                Err(Miss::Timeout(_) | Miss::Failure(_) | Miss::Run(_))
            );
            result.reason = played.as_ref().err().map(Miss::to_string);
            result.outcome = match played {
                _ if !result.violations.is_empty() => Outcome::Violated,
                Ok(()) => Outcome::Passed,
                Err(Miss::Crash(_) | Miss::Failure(_) | Miss::Cluster(_) | Miss::Run(_)) => {
                    Outcome::Failed
                }
                Err(_) if designs == MAX_HOPELESS => Outcome::Skipped,
                Err(_) if timeouts == MAX_HOPELESS || result.tries == MAX_TRIES => {
                    Outcome::NotReached
                }
                Err(miss) => {
                    tracing::info!("{}, attempt {}: {miss}", script.name, result.tries);
                    let _ = fs::remove_dir_all(data);
                    continue;
                }
            };
            self.is_wrong |= has_stalled && result.outcome <= Outcome::Failed;
            if result.needs_attention() {
                result.data = Some(data);
            } else {
                let _ = fs::remove_dir_all(data);
            }
            result.history = history.exists().then_some(history);
            result.duration_s = began.elapsed().as_secs_f64();
            return Ok(result);
        }
    }
}

/// Cuts the leader off, and returns the time until another replica leads. On a slow link, that one must also serve.
async fn replace_leader(harness: &mut Harness, is_slow: bool) -> Played<Duration> {
    harness.link_only(&harness.all())?;
    harness.stall_timeout = harness.pace.stall_timeout(false);
    let [_, a, b] = harness.begin().await?;
    harness.link_only(&[a, b])?;
    let cut = Instant::now();
    if is_slow {
        harness.stall_timeout = harness.pace.stall_timeout(true);
        harness.slow(a, b)?;
        harness.serve(&[a, b]).await?;
    }
    harness.elect(&[a, b]).await.map(|_| cut.elapsed())
}

/// Makes one try, and puts its steps and violations into `outcome`. Violations count even if the situation was not reached.
async fn play(
    script: &Script,
    mut harness: Harness,
    history: &Path,
    result: &mut SituationResult,
) -> Result<Played, StressError> {
    harness.nth_try = result.tries;
    harness.suspects = script.exposes.to_vec();
    let may_skip = |harness: &Harness| harness.may_skip && harness.nth_try > MAX_TRIES / 2;
    let mut played = match (script.play)(&mut harness).await {
        Err(Miss::Chance(why)) if may_skip(&harness) => Err(Miss::Design(why.to_owned())),
        played => played,
    };
    played = harness.confirm_rivals().await.and(played);
    // A cluster that has broken a promise may never recover, so check before waiting for that.
    if !Evidence::of(&harness, history).await?.is_empty() {
        harness.read_leader().await;
    } else if matches!(played, Ok(()) | Err(Miss::Timeout(_))) {
        played = harness.repair_and_read().await.and(played);
    }
    harness.give_up().await;
    let evidence = Evidence::of(&harness, history).await?;
    // The place of a crash tells more than the situation.
    result.has_crashed = matches!(played, Err(Miss::Crash(_)));
    harness.suspects.retain(|_| !result.has_crashed);
    (result.violations, result.causes) = evidence.explain(&harness.suspects);
    result.steps = std::mem::take(&mut harness.steps);
    Ok(played)
}

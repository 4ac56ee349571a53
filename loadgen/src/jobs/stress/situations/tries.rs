//! Tries a script on fresh clusters until it reaches its situation, and checks the history of each try.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use telegraft_cluster::local::LocalCluster;
use telegraft_formats::results::ResultsError;
use telegraft_generator::engine::Stop;
use tokio::time::Instant;

use super::clients::Clients;
use super::evidence::Evidence;
use super::report::{SituationResult, Standing};
use super::scripts::Script;
use super::seen::Pace;
use super::stage::{IdleCluster, Miss, Played};
use super::{LINKS, Request, USUAL_REPLICAS};
use crate::jobs::stress::StressError;
use crate::jobs::stress::journal::Journal;
use crate::launch::Spec;

/// The most tries of a script. One in which an election goes another way takes only seconds.
const MAX_TRIES: u32 = 10;
/// The most tries that end with a long wait, or that the program's design rules out.
const MAX_HOPELESS: u32 = 2;

/// What all tries of a run share.
pub(super) struct Runner<'a> {
    request: &'a Request,
    nonce: String,
    histories: PathBuf,
    data: PathBuf,
    pace: Pace,
    /// Whether the program has stalled for the whole patience in a situation that went wrong.
    is_wrong: bool,
}

impl<'a> Runner<'a> {
    pub(super) fn new(
        request: &'a Request,
        nonce: String,
        histories: PathBuf,
        data: PathBuf,
    ) -> Self {
        Runner {
            request,
            nonce,
            histories,
            data,
            pace: Pace::ASSUMED,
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

    async fn stage(
        &self,
        replicas: usize,
        history: &Path,
        data: &Path,
    ) -> Result<IdleCluster, StressError> {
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
        Ok(IdleCluster::new(cluster, clients, self.pace))
    }

    /// Times two elections, and takes the shorter one, because the other may have had a split vote. If the program fails
    /// here, the situations will say how.
    pub(super) async fn measure_pace(&mut self) -> Result<Option<Duration>, StressError> {
        if self.request.job.replicas < USUAL_REPLICAS {
            return Ok(None);
        }
        let (history, data) = self.files("pace");
        let mut stage = self.stage(USUAL_REPLICAS, &history, &data).await?;
        let mut times = Vec::new();
        for _ in 0..MAX_TRIES {
            match time_election(&mut stage).await {
                Ok(time) => times.push(time),
                Err(Miss::Chance(_)) => {}
                Err(_) => break,
            }
            if times.len() == 2 {
                break;
            }
        }
        drop(stage);
        let _ = (fs::remove_file(history), fs::remove_dir_all(data));
        let shortest = times.into_iter().min();
        self.pace = shortest.map_or(self.pace, |time| Pace(time.max(Pace::SHORTEST.0)));
        Ok(shortest)
    }

    /// Tries a script until it has an outcome.
    pub(super) async fn outcome(
        &mut self,
        script: &Script,
    ) -> Result<SituationResult, StressError> {
        let (mut outcome, began) = (SituationResult::skipped(script), Instant::now());
        if script.replicas > self.request.job.replicas {
            outcome.reason = Some(format!("it needs --replicas {}", script.replicas));
            return Ok(outcome);
        }
        let replicas = script.replicas.max(self.request.usual_replicas());
        let (mut timeouts, mut designs) = (0, 0);
        loop {
            outcome.tries += 1;
            let (history, data) = self.files(&format!("{}-{}", script.name, outcome.tries));
            let played = match self.stage(replicas, &history, &data).await {
                Ok(mut stage) => {
                    stage.patience = self.pace.patience(self.is_wrong);
                    play(script, stage, &history, &mut outcome).await?
                }
                // The outcomes so far must not get lost.
                Err(error @ (StressError::Start(_) | StressError::Run(_))) => {
                    outcome.steps.clear();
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
            outcome.reason = played.as_ref().err().map(Miss::to_string);
            outcome.standing = match played {
                _ if !outcome.violations.is_empty() => Standing::Violated,
                Ok(()) => Standing::Passed,
                Err(Miss::Crash(_) | Miss::Failure(_) | Miss::Cluster(_) | Miss::Run(_)) => {
                    Standing::Failed
                }
                Err(_) if designs == MAX_HOPELESS => Standing::Skipped,
                Err(_) if timeouts == MAX_HOPELESS || outcome.tries == MAX_TRIES => {
                    Standing::NotReached
                }
                Err(miss) => {
                    tracing::info!("{}, try {}: {miss}", script.name, outcome.tries);
                    let _ = fs::remove_dir_all(data);
                    continue;
                }
            };
            self.is_wrong |= has_stalled && outcome.standing <= Standing::Failed;
            if outcome.needs_attention() {
                outcome.data = Some(data);
            } else {
                let _ = fs::remove_dir_all(data);
            }
            outcome.history = history.exists().then_some(history);
            outcome.duration_s = began.elapsed().as_secs_f64();
            return Ok(outcome);
        }
    }
}

async fn time_election(stage: &mut IdleCluster) -> Played<Duration> {
    let [old, a, b] = stage.begin().await?;
    stage.link_only(&[a, b])?;
    let cut = Instant::now();
    stage.elect(&[a, b]).await?;
    let time = cut.elapsed();
    stage.link_only(&[old, a, b]).map(|()| time)
}

/// Makes one try, and puts its steps and violations into `outcome`. Violations count even if the situation was not reached.
async fn play(
    script: &Script,
    mut stage: IdleCluster,
    history: &Path,
    outcome: &mut SituationResult,
) -> Result<Played, StressError> {
    stage.nth_try = outcome.tries;
    let mut played = (script.play)(&mut stage).await;
    played = stage.confirm_rivals().await.and(played);
    // A cluster that has broken a promise may never recover, so check before waiting for that.
    if !Evidence::of(&stage, history).await?.is_empty() {
        stage.read_leader().await;
    } else if matches!(played, Ok(()) | Err(Miss::Timeout(_))) {
        played = stage.repair_and_read().await.and(played);
    }
    stage.give_up().await;
    let evidence = Evidence::of(&stage, history).await?;
    // The place of a crash tells more than the situation.
    outcome.has_crashed = matches!(played, Err(Miss::Crash(_)));
    let exposes = if outcome.has_crashed {
        &[]
    } else {
        script.exposes
    };
    (outcome.violations, outcome.causes) = evidence.explain(exposes);
    outcome.steps = std::mem::take(&mut stage.steps);
    Ok(played)
}

//! The job `load`: one run on a cluster that is already up. Several machines can share the run's
//! workload, each with its shard.

mod target;

use std::path::PathBuf;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

pub(crate) use target::{pilot_on_target, run_on_target};
use telegraft_cluster::env::BoxFuture;
use telegraft_formats::results::{BuildInfo, RunRow};
use telegraft_formats::suite;
use telegraft_formats::suite::{JobOptions, Overrides, Suite};
use telegraft_formats::systems::{Promise, System};
use telegraft_formats::workload::{Share, Workload, with_commas};
use telegraft_generator::audit;
use telegraft_generator::driver::telegraft::target::TargetCluster;
use telegraft_generator::engine::Stop;
use telegraft_generator::plan::Scenario;
use telegraft_types::say;
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_64;

use crate::jobs::descriptors::{self, GENERATOR_RESERVE};
use crate::jobs::goals::{self, Configuration, SloOutcome};
use crate::jobs::pilot::ExplicitOptions;
use crate::jobs::recordings::{Replayed, check_record};
use crate::jobs::run::{Cluster, Judgement, PlannedRun, Run, RunError, RunOptions};
use crate::jobs::{JobError, Progress, environment, lengths, new_nonce, result_dir};

/// The longest time until `--start-at`. A later start is taken for a mistake.
const LONGEST_WAIT: Duration = Duration::from_secs(24 * 3600);
/// From this offset between a shard's clock and the cluster's, in seconds, the shard prints a note.
const NOTABLE_CLOCK_OFFSET_S: f64 = 0.1;
/// From this offset, the shard uses its own clock for `--start-at`, because the user cannot have
/// meant the cluster's.
const MAX_CLOCK_OFFSET_S: f64 = 60.0;

/// What to load, and how.
#[derive(Clone, Debug)]
pub struct Job {
    /// The workload: a built-in name or a file.
    pub workload: String,
    /// The options that replace parts of the workload.
    pub overrides: Overrides,
    /// The options of the job, such as whether it writes samples.
    pub options: JobOptions,
    /// The replicas' URLs.
    pub targets: Vec<String>,
    /// The system that the replicas run.
    pub system: System,
    /// When the warm-up begins; by default as soon as everything is set up.
    pub start_at: Option<SystemTime>,
    /// This machine's shard of the workload.
    pub share: Share,
    /// The file that the operations are recorded in.
    pub record: Option<PathBuf>,
    /// Whether to audit the replicas after the load.
    pub audited: bool,
    /// The result directory; by default `results/<UTC yyyymmddThhmmssZ>-load-<workload>`.
    pub out: Option<PathBuf>,
    /// The source that this program was built from.
    pub build: BuildInfo,
    /// Whether to show no progress on stderr.
    pub quiet: bool,
}

impl Job {
    /// Returns the job that loads and audits the telegraft replicas at `targets`, with defaults for
    /// everything else.
    pub fn new(workload: &str, targets: Vec<String>, build: BuildInfo) -> Self {
        Job {
            workload: workload.to_owned(),
            overrides: Overrides::default(),
            options: JobOptions::default(),
            targets,
            system: System::default(),
            start_at: None,
            share: Share::WHOLE,
            record: None,
            audited: true,
            out: None,
            build,
            quiet: false,
        }
    }
}

/// The outcome of a load. The rows are in the result directory.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The result directory.
    pub directory: PathBuf,
    /// What the audit found; none if the run was interrupted before the load.
    pub audit: Option<audit::Verdict>,
    /// Whether the run is valid; none if it was interrupted before the load.
    pub judgement: Option<Judgement>,
    /// Whether the run met its SLOs.
    pub slo: SloOutcome,
    /// Whether the run was interrupted.
    pub interrupted: bool,
    /// Lines for the terminal that the report does not have.
    pub notes: Vec<String>,
}

/// Returns a suite that has one run of one workload, as the result directory needs it.
///
/// # Errors
/// When the workload or an override is wrong.
pub fn single_run_suite(name: &str, overrides: &Overrides) -> Result<Suite, suite::SuiteError> {
    let mut suite = suite::load_alone(name, overrides)?;
    suite.name = format!("{}{}", RunRow::LOAD_PREFIX, suite.name);
    suite.description.clear();
    for note in suite.fill_rooms() {
        say!("{note}");
    }
    Ok(suite)
}

/// Rejects a workload that measures delivery latency, unless the system and the generator support
/// that.
pub(crate) fn check_delivery_support(
    workload: &Workload,
    system: System,
    shard: Share,
    duration: Duration,
) -> Result<(), suite::SuiteError> {
    if let Some(why) = workload.why_too_short_for_delivery(duration) {
        return Err(suite::SuiteError::Override(why));
    }
    if !workload.measures_delivery() {
        return Ok(());
    }
    let why = if !system.promises().has(Promise::Subscriptions) {
        format!("{system} has no subscriptions")
    } else if shard != Share::WHOLE {
        "a shard does not know when other shards' sends were scheduled".to_owned()
    } else {
        return Ok(());
    };
    Err(suite::SuiteError::Override(format!(
        "workload {} measures delivery latency, but {why}",
        workload.name
    )))
}

/// Loads the cluster, and judges whether the run met its SLOs. When `interrupt` completes, the run
/// ends early.
///
/// # Errors
/// When the run fails. What the audit finds is not an error: the [`Outcome`] has it.
pub async fn run(
    job: Job,
    interrupt: impl Future<Output = ()> + Send,
) -> Result<Outcome, JobError> {
    let stop = Stop::default();
    stop.on(interrupt, boxed_load(job, stop.clone())).await
}

/// Boxes the load, so that this crate compiles it and not each caller of [`run`].
fn boxed_load(job: Job, stop: Stop) -> BoxFuture<'static, Result<Outcome, JobError>> {
    Box::pin(load(job, stop))
}

async fn load(job: Job, stop: Stop) -> Result<Outcome, JobError> {
    let mut suite = single_run_suite(&job.workload, &job.overrides)?;
    let workload = suite.workloads[0].clone();
    if !workload.faults.is_empty() {
        return Err(JobError::Faults(workload.name));
    }
    check_delivery_support(&workload, job.system, job.share, suite.duration)?;
    check_record(job.record.as_deref(), [&workload])?;
    let replay = Scenario::read_and_describe(&workload)?.map(|(replay, _description)| replay);
    let mut scenario = Scenario::new(workload.clone(), suite.seed, replay)?;
    let lengths = lengths(&scenario, &job.overrides, &suite)?;
    suite.warmup = lengths.warmup;
    suite.duration = lengths.duration;
    let id = format!("load-{}-t1", workload.name);
    let shard_clients = (0..workload.connections() as u64).filter(|client| job.share.has(*client));
    descriptors::check(
        shard_clients.count() + workload.listeners(),
        GENERATOR_RESERVE,
    )
    .map_err(JobError::in_run(&id))?;
    let cluster = TargetCluster::identify(&job.targets, job.system).await;
    let clock_offset_s = match &cluster {
        Ok(cluster) if job.share != Share::WHOLE => cluster.clock_offset_s().await,
        _ => None,
    };
    let start_at = job
        .start_at
        .map(|at| start_by_cluster_clock(at, clock_offset_s));
    let start_at = start_at.transpose().map_err(JobError::in_run(&id))?;
    let cluster = cluster.map_err(JobError::in_run(&id))?;
    if let Some(note) = cluster.left_out(workload.targets, job.audited) {
        say!("{note}");
    }
    scenario.talk_to(cluster.reachable(workload.targets));
    suite.systems = vec![job.system];
    suite.replicas = vec![cluster.replicas.max(1)];

    let nonce = if job.share == Share::WHOLE {
        new_nonce()?
    } else {
        shared_nonce(&workload, suite.seed, job.start_at)
    };
    let results = result_dir(job.out.as_deref(), &result_name(&suite, job.share))?;
    // Without a job length, the disk probe skips its initial flush. The flush may take seconds,
    // which could make the run miss `--start-at`.
    let job_length = if start_at.is_none() {
        Some(lengths.duration)
    } else {
        None
    };
    let probed = environment(results.path(), &job.build, job_length).await?;
    let planned = |suite: &Suite| PlannedRun::single(&id, suite, cluster.system, cluster.replicas);
    let mut run = Run {
        planned: planned(&suite),
        scenario,
        cluster: Cluster::running(cluster.endpoints.clone(), clock_offset_s),
        options: RunOptions {
            share: job.share,
            start_at,
            record: job.record,
            writes_samples: job.options.samples,
            audits: job.audited,
            ..RunOptions::new(&suite.name, &nonce)
        },
        results: results.clone(),
        stop: stop.clone(),
    };
    let explicit = ExplicitOptions::from_overrides(&job.overrides);
    let mut pilot_messages = 0;
    // Shards get no pilot run, because they must use the same times without communicating.
    if explicit.needs_pilot(job.system, &workload)
        && job.share == Share::WHOLE
        && start_at.is_none()
    {
        if !job.quiet {
            say!("pilot run, to calibrate the warm-up");
        }
        let piloted = pilot_on_target(run.clone()).await?;
        pilot_messages = piloted.messages;
        if let Some(settling) = piloted.settling {
            explicit.lengthen_single(&mut suite, settling, job.quiet);
            run.planned = planned(&suite);
        }
    }
    Replayed::from_runs([(&workload, run.scenario.replay())].into_iter()).write(&results)?;
    suite::store(&suite, &job.options, &nonce, &results)?;
    results.write_environment(&probed)?;

    let mut progress = Progress::new(job.quiet, 0, Some(&[run.planned.lengths()]));
    progress.begin(&id, run.planned.lengths());
    let result = run_on_target(&run, &mut progress).await;
    progress.finish();
    let mut outcome = Outcome {
        directory: results.path().to_owned(),
        audit: None,
        judgement: None,
        slo: SloOutcome::Passed,
        interrupted: stop.is_stopped(),
        notes: Vec::new(),
    };
    if let Some(result) = result.map_err(JobError::in_run(&id))? {
        outcome.notes.extend(result.notes);
        if result.line.has_unreachable_replica() {
            let note = "If you stop replicas on purpose, skip the audit with --no-audit.";
            outcome.notes.push(note.to_owned());
        }
        if run.count().is_some() {
            let note = unmeasured_note(
                pilot_messages,
                result.audited.measured.totals.warmup_messages,
            );
            if let Some(note) = note {
                outcome.notes.push(note);
            }
        }
        if job.share != Share::WHOLE && workload.slo.values().any(|slo| slo.ok_per_s.is_some()) {
            let note = "The ok_per_s SLO is checked only in the report on all shards, and affects no exit code.";
            outcome.notes.push(note.to_owned());
        }
        let configuration = Configuration {
            name: &id,
            workload: &run.workload_with_local_slos(),
            runs: vec![&id],
            tolerates_stalls: false,
        };
        let is_suite = false;
        outcome.slo = goals::judge(&results, &[configuration], is_suite, &mut outcome.notes)?;
        outcome.audit = Some(result.audited.audit);
        outcome.judgement = Some(result.judgement);
    }
    Ok(outcome)
}

/// Says how many messages came before the measured ones. A user who gives a count does not expect
/// them in the cluster.
fn unmeasured_note(pilot_messages: u64, warmup_messages: u64) -> Option<String> {
    let (senders, pronoun) = match (pilot_messages, warmup_messages) {
        (0, 0) => return None,
        (0, _) => ("The warm-up", "it"),
        _ => ("The pilot run and the warm-up", "both"),
    };
    Some(format!(
        "{senders} sent {} extra messages to the cluster. --warmup 0s turns {pronoun} off.",
        with_commas(&(pilot_messages + warmup_messages).to_string())
    ))
}

/// Returns when the cluster's clock shows `at`, so that all shards begin together. This machine's
/// clock is `offset_s` ahead.
fn start_by_cluster_clock(at: SystemTime, offset_s: Option<f64>) -> Result<Instant, RunError> {
    let offset_s = offset_s.unwrap_or(0.0);
    let offset = Duration::from_secs_f64(offset_s.abs());
    let is_behind = offset_s < 0.0;
    let local_time = if is_behind {
        at.checked_sub(offset)
    } else {
        at.checked_add(offset)
    };
    let start = match local_time {
        Some(time) if offset_s.abs() < MAX_CLOCK_OFFSET_S => to_instant(time).ok(),
        _ => None,
    };
    if offset_s.abs() >= NOTABLE_CLOCK_OFFSET_S {
        let direction = if is_behind { "behind" } else { "ahead of" };
        let clock = if start.is_some() {
            "the cluster's clock"
        } else {
            "this machine's clock, so the shards may not begin together"
        };
        say!(
            "This machine's clock is {:.1} s {direction} the cluster's. --start-at uses {clock}.",
            offset_s.abs()
        );
    }
    match start {
        Some(start) => Ok(start),
        None => to_instant(at),
    }
}

/// Converts a time of the system's clock into one of the monotonic clock.
fn to_instant(at: SystemTime) -> Result<Instant, RunError> {
    match at.duration_since(SystemTime::now()) {
        Ok(left) if left > LONGEST_WAIT => Err(RunError::StartTooLate {
            left,
            longest: LONGEST_WAIT,
        }),
        Ok(left) => Ok(Instant::now() + left),
        Err(past) => Err(RunError::StartPassed(past.duration())),
    }
}

/// Computes the nonce that all shards of one run share, without a message between them. Another run
/// has another nonce, because it starts at another time.
fn shared_nonce(workload: &Workload, seed: u64, start_at: Option<SystemTime>) -> String {
    let since_epoch = start_at.and_then(|at| at.duration_since(UNIX_EPOCH).ok());
    let millis = since_epoch.unwrap_or_default().as_millis();
    let text = serde_json::to_string(&(workload.essence(), seed, millis));
    let text = text.expect("names and numbers have a JSON form");
    // Eight digits, as every nonce.
    format!("{:08x}", xxh3_64(text.as_bytes()) >> 32)
}

/// Returns the name of the result directory, without its time.
fn result_name(suite: &Suite, shard: Share) -> String {
    if shard == Share::WHOLE {
        suite.name.clone()
    } else {
        format!("{}-shard-{}-of-{}", suite.name, shard.nth + 1, shard.of)
    }
}

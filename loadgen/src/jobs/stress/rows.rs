//! The rows of a stress run in the result files: rates and latencies under faults.

use std::sync::Mutex;
use std::time::Duration;

use serde::Serialize;
use telegraft_cluster::node::Mailbox;
use telegraft_formats::results::stress::StressVerdict;
use telegraft_formats::results::{
    ArrivalModel, Measurement, Measures, Operation, ReadConsistency, ReplicaMailbox, ResultDir,
    ResultsError, RunLine, RunRow, Steadiness, Word as _, utc,
};
use telegraft_formats::settings::Added;
use telegraft_formats::systems::Promise;
use telegraft_formats::workload::Kind;
use telegraft_generator::engine::recorder::{Counts, Recorder, Second};
use telegraft_generator::engine::{Stop, collect};
use tokio::sync::mpsc;
use tokio::time::{Instant, MissedTickBehavior, interval};
use xxhash_rust::xxh3::xxh3_64;

use super::config;
use super::plan::Plan;
use super::verdict::RunFacts;
use crate::jobs::run::sum_of_kinds;
use crate::threads::lock;

/// Returns the kinds of operations that clients do.
pub(super) fn kinds(plan: &Plan) -> Vec<Kind> {
    let mut kinds = vec![Kind::Send, Kind::Read];
    if plan.has(Promise::Inbox) {
        kinds.push(Kind::Inbox);
    }
    kinds
}

/// Sends the measurements of every second when it is over, until `stop`.
pub(super) async fn forward_seconds(
    recorder: &Mutex<Recorder>,
    second_sender: mpsc::Sender<Second>,
    stop: Stop,
) {
    let mut ticks = interval(Duration::from_secs(1));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        stop.unless_stopped(ticks.tick()).await;
        let is_last = stop.is_stopped();
        let mut finished = Vec::new();
        {
            let mut recorder = lock(recorder);
            if is_last {
                recorder.finish();
            } else {
                recorder.pass(Instant::now(), 0);
            }
            finished.extend(std::iter::from_fn(|| recorder.pop_finished()));
        }
        for second in finished {
            // The receiver has been dropped only if a file could not be written. Its own error says
            // so.
            let _ = second_sender.send(second).await;
        }
        if is_last {
            return;
        }
    }
}

/// The configuration of a run. Runs that differ only in their seed are comparable and have the same
/// hash.
#[derive(Serialize)]
struct HashedStressSettings<'a> {
    replicas: usize,
    clients: usize,
    rooms: usize,
    duration: Duration,
    durability: &'a str,
    mailbox: Mailbox,
    links: &'a str,
    kinds: &'a [super::FaultKind],
    /// The text of a system file.
    #[serde(skip_serializing_if = "Option::is_none")]
    system_file: Option<&'a str>,
    /// On hosts: whether the run used TLS.
    #[serde(skip_serializing_if = "Option::is_none")]
    on_hosts: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    added: Option<Added>,
}

/// Writes the rows and the latency histograms. `paused` is how long this process was suspended
/// during the load.
///
/// # Errors
/// When a file cannot be written.
pub(super) fn write(
    results: &ResultDir,
    facts: &RunFacts<'_>,
    verdict: &StressVerdict,
    paused: Duration,
) -> Result<(), ResultsError> {
    let mut log = results.create_total_hlog(facts.run_id, facts.output.began)?;
    for kind in kinds(facts.plan) {
        let counts = &facts.output.observed.collected.total[kind.index()];
        let length = facts.output.window.length();
        collect::write(&mut log, kind, Duration::ZERO, length, counts)?;
    }
    log.finish()?;
    results.append_intervals(&facts.output.observed.collected.rows)?;
    let total = &facts.output.observed.collected.total;
    let rows = kinds(facts.plan)
        .into_iter()
        .map(|kind| facts.row(Operation::Kind(kind), &total[kind.index()], verdict))
        .chain([facts.row(Operation::All, &sum_of_kinds(total), verdict)]);
    let mut measures = Measures::default();
    measures.record(Measurement::PausedMs, Some(paused.as_millis() as f64));
    Steadiness::NotJudged.record_in(&mut measures);
    let lines: Vec<_> = rows
        .map(|row| RunLine::new(row, facts.plan.job.extra_settings.clone()).with(measures.clone()))
        .collect();
    results.append_run(&lines)
}

impl RunFacts<'_> {
    fn row(&self, op: Operation, counts: &Counts, verdict: &StressVerdict) -> RunRow {
        let job = &self.plan.job;
        let seconds = self.output.window.length().as_secs_f64().max(1e-3);
        let configuration = HashedStressSettings {
            replicas: job.replicas,
            clients: job.clients,
            rooms: job.rooms,
            duration: job.duration,
            durability: self.durability.name(),
            mailbox: job.mailbox,
            added: self.plan.job.extra_settings.unusual(),
            links: config::links(self.plan),
            kinds: &self.plan.kinds,
            system_file: self.plan.job.system.file().map(|file| file.text.as_str()),
            on_hosts: if self.hosts.is_empty() {
                None
            } else {
                Some(self.plan.has_tls())
            },
        };
        let bytes = serde_json::to_vec(&configuration).expect("plain data has a JSON form");
        RunRow {
            run_id: self.run_id.to_owned(),
            config_hash: format!("{:016x}", xxh3_64(&bytes)),
            suite: RunRow::STRESS.to_owned(),
            workload: RunRow::STRESS.to_owned(),
            system: self.plan.job.system.name().into(),
            promises: Some(self.plan.job.system.promises()),
            replicas: job.replicas,
            durability: self.durability.into(),
            consistency: ReadConsistency::Mixed.into(),
            mailbox: if self.plan.has(Promise::Mailbox) {
                ReplicaMailbox::from(job.mailbox).into()
            } else {
                ReplicaMailbox::NoMailbox.into()
            },
            targets: RunRow::MIXED_TARGETS.into(),
            arrival: ArrivalModel::Closed.into(),
            clients: job.clients,
            connections: job.clients,
            message_bytes: super::client::TYPICAL_BYTES,
            trial: 1,
            seed: self.plan.seed,
            started_at: utc::rfc3339(self.output.began),
            generator_cpu_cores: self.output.recovery.generator_cpu_s.max(0.0) / seconds,
            cluster_cpu_cores: self.output.recovery.cluster_cpu_s.max(0.0) / seconds,
            audit: verdict.audit(),
            verdict: verdict.run_verdict().into(),
            steady: "not judged: faults".into(),
            tls: Some(super::files::spec(self.plan).tls.into()),
            hosts: if self.hosts.is_empty() {
                None
            } else {
                Some(self.hosts.join(" "))
            },
            ..counts.run_row(op, seconds)
        }
    }
}

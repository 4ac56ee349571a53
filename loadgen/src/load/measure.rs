//! One run on a cluster that is already up. `load` makes one, `find-max` one for each probe.

use std::path::Path;

use tokio::time::Instant;

use crate::audit;
use crate::engine::{DRAIN, Stop};
use crate::job::Progress;
use crate::plan::Share;
use crate::results::{LogStorage, ReplicaMailbox, ResultDir};
use crate::run::{
    ClusterFacts, Done, LEAD, Place, Run, RunError, Scenario, caveat, scraped_cpu_s, summary,
};
use crate::suite::{Suite, System, Workload};
use crate::target::TargetCluster;
use crate::world::Checks;

/// Describes a whole run of `workload` on the cluster, with the lengths and the seed of `suite`.
pub(crate) fn run_on(
    cluster: &TargetCluster,
    suite: &Suite,
    id: String,
    nonce: String,
    workload: &Workload,
) -> Run {
    Run {
        id,
        suite: suite.name.clone(),
        system: cluster.system,
        replicas: cluster.replicas,
        durability: LogStorage::Unknown,
        mailbox: ReplicaMailbox::Unknown,
        cluster_conditions: None,
        client_rtt: suite.conditions.client_rtt,
        trial: 1,
        seed: suite.seed,
        warmup: suite.warmup,
        duration: suite.duration,
        drain: DRAIN,
        nonce,
        share: Share::WHOLE,
        checks: Checks::of(cluster.system, workload.consistency),
    }
}

/// Returns where a run on the cluster is done.
pub(crate) fn place_on<'a>(
    cluster: &'a TargetCluster,
    results: &'a ResultDir,
    stop: &'a Stop,
) -> Place<'a> {
    Place {
        endpoints: &cluster.endpoints,
        scraped: cluster.system == System::Telegraft,
        results,
        stop,
    }
}

/// How to measure a run.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Options<'a> {
    /// When the warm-up begins; by default as soon as everything is set up.
    pub(crate) start_at: Option<Instant>,
    /// The file that the operations are recorded in.
    pub(crate) record: Option<&'a Path>,
    /// Whether to audit the replicas after the load.
    pub(crate) audited: bool,
}

/// Sets a run up, loads the cluster, audits it and writes the results. Returns `None` if the run was
/// interrupted before the load.
///
/// # Errors
/// When the run fails or its results cannot be written.
pub(crate) async fn measure(
    run: &Run,
    scenario: &Scenario,
    place: &Place<'_>,
    progress: &mut Progress,
    options: Options<'_>,
) -> Result<Option<Done>, RunError> {
    progress.stage("setting up users, rooms and sessions");
    let deadline = options.start_at.unwrap_or_else(Instant::now);
    let setting_up = run.set_up(scenario, place, deadline);
    let clients = tokio::select! {
        clients = setting_up => clients?,
        () = place.stop.stopped() => return Ok(None),
    };
    let start = match options.start_at {
        None => Instant::now() + LEAD,
        Some(at) if Instant::now() <= at => at,
        Some(at) => {
            let late = Instant::now().saturating_duration_since(at);
            return Err(RunError::SetUpTooLong(late));
        }
    };
    progress.stage("warming up");
    let record = options.record;
    let loading = run.load(scenario, place, clients, start, record, |tick, leader| {
        progress.tick(&tick, leader);
    });
    let measured = loading.await?;
    let audit = if options.audited {
        progress.stage("auditing");
        run.audit(&measured, place).await
    } else {
        run.without_audit(&measured, audit::Verdict::Skipped)
    };
    let facts = ClusterFacts {
        cluster_cpu_s: scraped_cpu_s(&measured.scraped.cluster, measured.window),
        events: Vec::new(),
        faults: Vec::new(),
        audit,
    };
    let judgement = run.write(scenario, place, &measured, &facts)?;
    progress.done(&summary(run, &measured, &facts, &judgement));
    let mut notes = match &facts.audit {
        audit::Verdict::Violated(findings) => findings.examples().to_vec(),
        audit::Verdict::Impossible(why) => vec![format!("the audit was not possible: {why}")],
        audit::Verdict::Ok { .. } | audit::Verdict::Skipped => Vec::new(),
    };
    notes.extend_from_slice(&measured.notes);
    notes.extend(caveat(run, scenario, &measured, &judgement));
    Ok(Some(Done {
        measured,
        facts,
        judgement,
        stopped: true,
        notes,
    }))
}

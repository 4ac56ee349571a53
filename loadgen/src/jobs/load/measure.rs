//! One run on a cluster that is already up. `load` makes one, `find-max` one for each probe.

use telegraft_formats::results::{LogStorage, ReplicaMailbox, ResultDir};
use telegraft_formats::suite::Suite;
use telegraft_formats::systems::Promise;
use telegraft_formats::workload::{Share, Tls, Workload};
use telegraft_generator::audit;
use telegraft_generator::driver::telegraft::target::TargetCluster;
use telegraft_generator::engine::world::Checks;
use telegraft_generator::engine::{DRAIN, Stop};
use telegraft_generator::plan::Scenario;

use crate::jobs::Progress;
use crate::jobs::run::{Done, Run, RunContext, RunError, Steps, summary};

/// Describes a whole run of `workload` on the cluster, with the lengths and the seed of `suite`.
pub(crate) fn run_on(
    cluster: &TargetCluster,
    suite: &Suite,
    id: String,
    nonce: String,
    workload: &Workload,
) -> Run {
    let mut endpoints = cluster.endpoints.iter();
    let has_tls = endpoints.any(|it| it.url.starts_with("https://"));
    Run {
        id,
        suite: suite.name.clone(),
        system: cluster.system,
        replicas: cluster.replicas,
        durability: LogStorage::Unknown,
        mailbox: ReplicaMailbox::Unknown,
        cluster_conditions: None,
        delay_by: None,
        client_rtt: suite.conditions.client_rtt,
        tls: if has_tls { Tls::On } else { Tls::Off },
        added: suite.sweep.added(),
        hosts: Vec::new(),
        clock_offset_s: None,
        trial: 1,
        seed: suite.seed,
        warmup: suite.warmup,
        duration: suite.duration,
        drain: DRAIN,
        nonce,
        share: Share::WHOLE,
        checks: Checks::of(cluster.system.promises(), workload.consistency),
    }
}

/// Returns the context of a run on a cluster that is already up.
pub(crate) fn context_on<'a>(
    cluster: &'a TargetCluster,
    results: &'a ResultDir,
    stop: &'a Stop,
) -> RunContext<'a> {
    RunContext {
        endpoints: &cluster.endpoints,
        scraped: cluster.system.promises().has(Promise::Metrics),
        results,
        stop,
    }
}

/// Sets a run up, loads the cluster, audits it and writes the results. Returns `None` if the run was
/// interrupted before the load.
///
/// # Errors
/// When the run fails or its results cannot be written.
pub(crate) async fn measure(
    run: &Run,
    scenario: &Scenario,
    context: &RunContext<'_>,
    progress: &mut Progress,
    steps: Steps<'_>,
) -> Result<Option<Done>, RunError> {
    let measuring = Box::pin(run.measure(scenario, context, None, steps, progress));
    let Some(audited) = measuring.await? else {
        return Ok(None);
    };
    let mut done = run.conclude(scenario, context, audited)?;
    progress.done(&summary(run, &done.measured, &done.facts, &done.judgement));
    let findings = match &done.facts.audit {
        audit::Verdict::Violated(findings) => findings.examples().to_vec(),
        audit::Verdict::Impossible(why) => vec![format!("the audit was not possible: {why}")],
        audit::Verdict::Ok { .. } | audit::Verdict::Skipped => Vec::new(),
    };
    done.notes = [findings, done.measured.notes.clone(), done.notes].concat();
    Ok(Some(done))
}

//! A stress run: starts a cluster, loads it under faults, waits until it has recovered, reads
//! everything, and checks the history.

use std::fs;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use telegraft_formats::results::cause::Cause;
use telegraft_formats::results::stress::Judgement;
use telegraft_formats::results::{LogStorage, ResultsError};
use telegraft_formats::workload::counted;
use telegraft_generator::engine::LoadError;

use super::journal::Journal;
use super::load::ActiveRun;
use super::plan::{OnHosts, Plan};
use super::progress::StressProgress;
use super::summary::KeptDirectories;
use super::verdict::{self, RunFacts};
use super::{Job, StressError, StressResult, files, rows, summary};
use crate::jobs::delegation::{Work, WorkKind};
use crate::jobs::program_files::Step;
use crate::jobs::{JobContext, JobError};
use crate::launch::pauses::Pauses;

/// A run whose result directory is prepared. The generator's host derives the same [`Plan`] from
/// it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in crate::jobs) struct StressRun {
    pub(in crate::jobs) run_id: String,
    /// The name of the system, because `job.system` is not serialised.
    pub(in crate::jobs) system: String,
    job: Job,
    on_hosts: Option<OnHosts>,
}

impl Work for StressRun {
    const KIND: WorkKind = WorkKind::Stress;
}

impl StressRun {
    /// Checks a job that is a part of a suite.
    pub(in crate::jobs) fn from_job(job: Job) -> Result<StressRun, StressError> {
        Plan::from_job(job).map(StressRun::from_plan)
    }

    fn from_plan(plan: Plan) -> StressRun {
        StressRun {
            run_id: files::run_id(&plan),
            system: plan.job.system.name().to_owned(),
            job: Job {
                seed: Some(plan.seed),
                ..plan.job
            },
            on_hosts: plan.on_hosts,
        }
    }

    pub(in crate::jobs) fn replicas(&self) -> usize {
        self.job.replicas
    }

    /// Returns the planned duration of the load.
    pub(in crate::jobs) fn duration(&self) -> Duration {
        self.job.duration
    }

    pub(in crate::jobs) async fn execute(
        mut self,
        context: &JobContext,
    ) -> Result<StressResult, StressError> {
        if let Some(hosts) = &context.machines.hosts {
            let system = hosts.system(&self.system);
            self.job.system = system.map_err(JobError::in_run(&self.run_id))?;
        }
        execute(Plan::new(self.job, self.on_hosts)?, context).await
    }
}

/// Records the machines' environment, and executes the run here or on the generator's host.
pub(super) async fn run(plan: Plan, mut context: JobContext) -> Result<StressResult, StressError> {
    let probed = context.probe(&plan.job.build, plan.job.duration).await?;
    context.record(&probed)?;
    if context.machines.are_remote() {
        let _ = fs::remove_dir(&context.data_dir);
    }
    let outcome = if context.has_generator() {
        let history = files::history(&plan, &context.results);
        let work = StressRun::from_plan(plan);
        match context.delegate(work, None).await {
            Err(_) if context.stop.is_stopped() => Err(StressError::interrupted(history)),
            other => other.map_err(StressError::from),
        }
    } else {
        execute(plan, &context).await
    };
    match (outcome, context.machines.lost()) {
        // A lost host is worth reporting only if the run did not end with a consistent verdict.
        (Ok(outcome), lost) if outcome.verdict.judgement != Judgement::Consistent => {
            Ok(StressResult {
                lost_host: lost.map(|lost| lost.to_string()),
                ..outcome
            })
        }
        (Err(_), Some(lost)) => Err(JobError::from(lost).into()),
        (outcome, _) => outcome,
    }
}

async fn execute(plan: Plan, context: &JobContext) -> Result<StressResult, StressError> {
    let JobContext { results, stop, .. } = context;
    files::create_directories(results)?;
    let run_id = files::run_id(&plan);
    let history = files::history(&plan, results);
    let is_in_memory = plan.disk_bytes().is_some() || context.is_in_memory;
    let durability = if is_in_memory {
        LogStorage::Tmpfs
    } else {
        LogStorage::Fsync
    };
    let progress = StressProgress::new(plan.job.quiet, plan.job.duration);
    for line in &plan.warnings() {
        progress.note(&summary::wrapped("", line));
    }
    let replicas = counted(plan.job.replicas, "replica");
    progress.phase(&format!("starting {replicas}"));
    let journal = Journal::create(&history, plan.job.retain_messages, stop.clone());
    let journal = journal
        .map(Arc::new)
        .map_err(ResultsError::io("write", &history))?;
    let system = plan.job.system;
    let step = Step::BeforeStart {
        replicas: plan.job.replicas,
    };
    let _ = context.check_build(system, step).await;
    let starting = context
        .machines
        .start(files::spec(&plan), None, &context.data_dir);
    let started = stop.unless_stopped(starting).await;
    let started = started.ok_or(StressError::Interrupted)?;
    if let Err(change) = context.check_build(system, Step::AfterStart).await {
        drop(started);
        let _ = fs::remove_dir_all(&context.data_dir);
        let _ = fs::remove_file(&history);
        return Err(JobError::from(change.before(&run_id)).into());
    }
    let mut cluster = started?;
    let pauses =
        Pauses::watch().map_err(|error| JobError::in_run(&run_id)(LoadError::Thread(error)))?;
    let running = ActiveRun {
        plan: &plan,
        context,
        journal,
        progress: &progress,
    };
    let (mut output, check) = match running.load_and_check(&mut *cluster).await {
        Ok(checked) => checked,
        Err(error) => {
            // The first error matters more than how the replicas end.
            let _ = cluster.stop().await;
            return Err(error);
        }
    };
    let is_data_wanted = !check.is_consistent()
        || !output.live.violations().is_empty()
        || !output.nemesis.crashes.is_empty()
        || !output.recovery.failures.is_empty();
    let hosts = cluster.hosts();
    let mut moved = None;
    if is_data_wanted {
        match cluster.keep_data() {
            Ok(directory) => moved = directory,
            Err(error) => {
                let why = format!("the replicas' data is not kept: {error}");
                output.recovery.failures.push(why.into());
            }
        }
    }
    // Local logs stay where they are. On hosts, they move with the data.
    let logs = if hosts.is_empty() {
        Some(&context.data_dir)
    } else {
        moved.as_ref()
    };
    let kept = logs.map(|logs| KeptDirectories {
        logs,
        data: moved.as_ref().unwrap_or(logs),
    });
    if let Err(error) = cluster.stop().await {
        output
            .recovery
            .failures
            .push(format!("stopping: {error}").into());
    }
    let facts = RunFacts {
        plan: &plan,
        run_id: &run_id,
        durability,
        hosts,
        output: &output,
    };
    let (verdict, reasons) = facts.verdict(check);
    verdict::write(results, &verdict)?;
    let mut events = [output.events.as_slice(), &output.observed.leader_changes].concat();
    events.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
    results.append_events(&events)?;
    results.append_cluster(&output.observed.cluster_rows)?;
    let paused = pauses.between(output.window.from, output.window.to);
    // Write the rows last, so that a run with rows has all its files.
    rows::write(results, &facts, &verdict, paused)?;
    progress.finish();
    if verdict.is_well() {
        // Nothing needs the replicas' data any more.
        let _ = fs::remove_dir_all(&context.data_dir);
    }
    let mut summary = summary::text(&facts, &verdict, &reasons, results.path(), kept);
    if !paused.is_zero() {
        let pause = Cause::Pause(paused.as_secs_f64());
        summary.push('\n');
        summary += &summary::wrapped("⚠ ", &format!("During the load, {pause}."));
    }
    Ok(StressResult {
        directory: results.path().to_owned(),
        summary,
        verdict,
        lost_host: None,
        changed_program: output
            .change
            .map(|change| change.during(&run_id).to_string()),
    })
}

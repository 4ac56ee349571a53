//! A stress run: starts a cluster, loads it under faults, waits until it has recovered, reads everything,
//! and checks the history.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use telegraft_formats::results::cause::Cause;
use telegraft_formats::results::stress::Judgement;
use telegraft_formats::results::{LogStorage, ResultsError};
use telegraft_formats::workload::counted;
use telegraft_generator::engine::LoadError;

use super::journal::Journal;
use super::load::Running;
use super::plan::{OnHosts, Plan};
use super::progress::StressProgress;
use super::summary::Kept;
use super::verdict::{self, Facts};
use super::{Job, StressError, StressResult, files, rows, summary};
use crate::jobs::{JobContext, JobError, generator};
use crate::launch::pauses::Pauses;

/// A run whose result directory is prepared. The generator's host makes the same plan of it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in crate::jobs) struct StressRun {
    pub(in crate::jobs) run_id: String,
    /// The name of the system, which `job` loses on its way to the generator's host.
    pub(in crate::jobs) system: String,
    job: Job,
    on_hosts: Option<OnHosts>,
}

impl StressRun {
    /// Checks a job that is a part of a suite.
    pub(in crate::jobs) fn of(job: Job) -> Result<StressRun, StressError> {
        Plan::of_job(job).map(StressRun::planned)
    }

    fn planned(plan: Plan) -> StressRun {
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

    /// Returns the number of replicas, and for how long they have load.
    pub(in crate::jobs) fn extent(&self) -> (usize, Duration) {
        (self.job.replicas, self.job.duration)
    }

    pub(in crate::jobs) async fn execute(
        mut self,
        place: &JobContext,
    ) -> Result<StressResult, StressError> {
        if let Some(hosts) = &place.machines.hosts {
            let system = hosts.system(&self.system);
            self.job.system = system.map_err(JobError::in_run(&self.run_id))?;
        }
        execute(Plan::new(self.job, self.on_hosts)?, place).await
    }
}

/// Describes the machines, and makes the run on that of the generator.
pub(super) async fn run(plan: Plan, mut place: JobContext) -> Result<StressResult, StressError> {
    let probed = place.probe(&plan.job.build, plan.job.duration).await?;
    place.record(&probed)?;
    if place.machines.are_hosts() {
        let _ = fs::remove_dir(&place.data_dir);
    }
    let outcome = if place.has_generator() {
        let history = files::history(&plan, &place.results);
        let work = StressRun::planned(plan);
        match place
            .delegate(generator::Delegation::Stress(Box::new(work)), None)
            .await
        {
            Err(_) if place.stop.is_stopped() => Err(StressError::interrupted(history)),
            other => other.map_err(StressError::from),
        }
    } else {
        execute(plan, &place).await
    };
    match (outcome, place.machines.lost()) {
        // A host that is lost after the verdict has cost nothing.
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

async fn execute(plan: Plan, place: &JobContext) -> Result<StressResult, StressError> {
    let (results, stop) = (&place.results, &place.stop);
    files::create_directories(results)?;
    let (run_id, history) = (files::run_id(&plan), files::history(&plan, results));
    let is_in_memory = plan.disk_bytes().is_some() || place.is_in_memory;
    let durability = if is_in_memory {
        LogStorage::Tmpfs
    } else {
        LogStorage::Fsync
    };
    let progress = StressProgress::new(plan.job.quiet, plan.job.duration);
    for line in &plan.notes() {
        progress.note(line);
    }
    let replicas = counted(plan.job.replicas, "replica");
    progress.phase(&format!("starting {replicas}"));
    let journal = Journal::create(&history, plan.job.retain_messages, stop.clone());
    let journal = journal
        .map(Arc::new)
        .map_err(ResultsError::io("write", &history))?;
    let starting = place
        .machines
        .start(files::spec(&plan), None, &place.data_dir);
    let Some(started) = stop.unless_stopped(starting).await else {
        return Err(StressError::Interrupted);
    };
    let mut cluster = started?;
    let pauses =
        Pauses::watch().map_err(|error| JobError::in_run(&run_id)(LoadError::Thread(error)))?;
    let running = Running {
        plan: &plan,
        place,
        journal,
        progress: &progress,
    };
    let (mut loaded, history) = match running.load_and_check(&mut *cluster).await {
        Ok(checked) => checked,
        Err(error) => {
            // The first error matters more than how the replicas end.
            let _ = cluster.stop().await;
            return Err(error);
        }
    };
    let wrong = !loaded.live.wrong().is_empty() || !loaded.state.deaths.is_empty();
    let is_data_wanted = !history.is_consistent() || wrong || !loaded.failures.is_empty();
    let hosts = cluster.hosts();
    let both = |place: &PathBuf| Kept {
        logs: place.clone(),
        data: place.clone(),
    };
    let mut kept = hosts.is_empty().then(|| both(&place.data_dir));
    match is_data_wanted.then(|| cluster.keep_data()) {
        Some(Ok(Some(copies))) => kept.get_or_insert_with(|| both(&copies)).data = copies.clone(),
        Some(Err(error)) => {
            let why = format!("the replicas' data is not kept: {error}");
            loaded.failures.push(why);
        }
        Some(Ok(None)) | None => {}
    }
    if let Err(error) = cluster.stop().await {
        loaded.failures.push(format!("stopping: {error}"));
    }
    let facts = Facts {
        plan: &plan,
        run_id: &run_id,
        durability,
        hosts,
        loaded: &loaded,
    };
    let verdict = facts.verdict(history);
    verdict::write(results, &verdict)?;
    let mut events = [loaded.events.as_slice(), &loaded.leaders].concat();
    events.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
    results.append_events(&events)?;
    results.append_cluster(&loaded.seconds)?;
    let paused = pauses.between(loaded.window.from, loaded.window.to);
    // Write the rows last, so that a run with rows has all its files.
    rows::write(results, &facts, &verdict, paused)?;
    progress.finish();
    if verdict.is_well() {
        // Nothing needs the replicas' data any more.
        let _ = fs::remove_dir_all(&place.data_dir);
    }
    let elections = loaded.leaders.len();
    let pause = Cause::Pause(paused.as_secs_f64());
    let warning = (!paused.is_zero()).then(|| format!("\n⚠ During the load, {pause}."));
    Ok(StressResult {
        directory: results.path().to_owned(),
        summary: summary::text(
            &verdict,
            &plan,
            elections,
            &loaded.live.refused_reads(),
            results.path(),
            kept.as_ref(),
        ) + &warning.unwrap_or_default(),
        verdict,
        lost_host: None,
    })
}

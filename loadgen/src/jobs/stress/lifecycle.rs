//! A stress run: starts a cluster, loads it under faults, waits until it has recovered, reads everything,
//! and checks the history.

use std::fs;
use std::sync::Arc;

use telegraft_cluster::local::{Extras, LinkFault};

use super::files::{RunFiles, options};
use super::journal::Journal;
use super::load::{Checked, Running};
use super::plan::Plan;
use super::progress::StressProgress;
use super::rows::{self, Known};
use super::summary::Kept;
use super::verdict::{self, Facts};
use super::{Outcome, StressError, summary};
use crate::engine::Stop;
use crate::jobs::environment;
use crate::launch::local;
use crate::results::{LogStorage, ResultsError};
use crate::workload::counted;

/// Makes the run.
pub(super) async fn run(plan: Plan, files: RunFiles, stop: Stop) -> Result<Outcome, StressError> {
    let environment = environment(&files.data_dir, &plan.job.build).await?;
    files.results.write_environment(&environment)?;
    let durability = match plan.disk() {
        Some(_) => LogStorage::Tmpfs,
        None if environment.file_system == "tmpfs" => LogStorage::Tmpfs,
        None => LogStorage::Fsync,
    };
    let progress = StressProgress::new(plan.job.quiet, plan.job.duration);
    for line in &plan.notes() {
        progress.note(line);
    }
    progress.stage(&format!(
        "starting {}",
        counted(plan.job.replicas, "replica")
    ));
    let journal = Journal::create(&files.history, plan.retain_messages, stop.clone());
    let journal = journal
        .map(Arc::new)
        .map_err(ResultsError::io("write", &files.history))?;
    let options = options(&plan, &files.data_dir);
    let starting = local::start(options, Extras::default(), LinkFault::default());
    let Some(started) = stop.unless_stopped(starting).await else {
        return Err(StressError::Interrupted);
    };
    let mut cluster = started?;
    let running = Running {
        plan: &plan,
        files: &files,
        journal,
        stop: &stop,
        progress: &progress,
    };
    let Checked {
        mut loaded,
        interrupted,
        history,
    } = match running.load_and_check(&mut *cluster).await {
        Ok(checked) => checked,
        Err(error) => {
            // The first error matters more than how the replicas end.
            let _ = cluster.stop().await;
            return Err(error);
        }
    };
    let wrong = !loaded.live.wrong().is_empty() || !loaded.state.deaths.is_empty();
    let is_data_wanted = !history.is_consistent() || wrong || !loaded.failures.is_empty();
    let mut kept = Kept {
        logs: files.data_dir.clone(),
        data: files.data_dir.clone(),
    };
    match is_data_wanted.then(|| cluster.keep_data()) {
        Some(Ok(Some(copies))) => kept.data = copies,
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
        run_id: &files.run_id,
        durability,
        interrupted,
        state: &loaded.state,
        links: loaded.links,
        cuts_counted: loaded.cuts_counted,
        live: &loaded.live,
        heal: loaded.heal,
        checkpoints_received: loaded.live.checkpoints_received(),
        failures: &loaded.failures,
        window: loaded.window,
    };
    let verdict = facts.verdict(history);
    verdict::write(&files.results, &verdict)?;
    let mut events = [loaded.events.as_slice(), &loaded.leaders].concat();
    events.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
    files.results.append_events(&events)?;
    let known = Known {
        plan: &plan,
        run_id: &files.run_id,
        durability,
        collected: &loaded.collected,
        window: loaded.window,
        began: loaded.began,
        generator_cpu_s: loaded.generator_cpu_s,
        cluster_cpu_s: loaded.cluster_cpu_s,
        audit: verdict.audit(),
        verdict: verdict.run_verdict(),
    };
    // Write the rows last, so that a run with rows has all its files.
    rows::write(&files.results, &known)?;
    progress.finish();
    if verdict.is_well() {
        // Nothing needs the replicas' data any more.
        let _ = fs::remove_dir_all(&files.data_dir);
    }
    let elections = loaded.leaders.len();
    Ok(Outcome {
        directory: files.results.path().to_owned(),
        summary: summary::text(&verdict, &plan, elections, files.results.path(), &kept),
        verdict,
    })
}

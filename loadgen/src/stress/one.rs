//! A stress run: starts a cluster, loads it under faults, waits until it has recovered, reads everything,
//! and checks the history.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::sync::Arc;

use telegraft_cluster::local::LocalCluster;
use telegraft_cluster::node::CHECKPOINT_RECEIVED;

use super::journal::Journal;
use super::keep::keep;
use super::load::{Checked, Running, unless_stopped};
use super::place::{Place, options};
use super::plan::Plan;
use super::progress::Progress;
use super::rows::{self, Known};
use super::verdict::{self, Facts};
use super::{Outcome, StressError, summary};
use crate::engine::Stop;
use crate::job::environment;
use crate::results::{LogStorage, ResultsError};

/// Makes the run.
pub(super) async fn run(plan: Plan, place: Place, stop: Stop) -> Result<Outcome, StressError> {
    let environment = environment(&place.data_dir, &plan.job.build).await?;
    place.results.write_environment(&environment)?;
    let durability = match plan.disk() {
        Some(_) => LogStorage::Tmpfs,
        None if environment.file_system == "tmpfs" => LogStorage::Tmpfs,
        None => LogStorage::Fsync,
    };
    let progress = Progress::new(plan.job.quiet, plan.job.duration);
    for line in &plan.notes() {
        progress.note(line);
    }
    progress.stage(&format!("starting {} replicas", plan.job.replicas));
    let journal = Journal::create(&place.history, plan.retain_messages, stop.clone());
    let journal = journal
        .map(Arc::new)
        .map_err(ResultsError::io("write", &place.history))?;
    let options = options(&plan, &place.data_dir);
    let Some(started) = unless_stopped(&stop, LocalCluster::start(options)).await else {
        return Err(StressError::Interrupted);
    };
    let mut cluster = started?;
    let running = Running {
        plan: &plan,
        place: &place,
        journal,
        stop: &stop,
        progress: &progress,
    };
    let Checked {
        mut loaded,
        interrupted,
        history,
    } = match running.load_and_check(&mut cluster).await {
        Ok(checked) => checked,
        Err(error) => {
            // The first error matters more than how the replicas end.
            let _ = cluster.stop().await;
            return Err(error);
        }
    };
    let wrong = !loaded.board.wrong().is_empty() || !loaded.state.deaths.is_empty();
    let is_data_wanted = !history.is_consistent() || wrong || !loaded.failures.is_empty();
    if is_data_wanted
        && plan.disk().is_some()
        && let Err(error) = keep(&place.data_dir, plan.job.replicas)
    {
        let why = format!("the replicas' data is not kept: {error}");
        loaded.failures.push(why);
    }
    let checkpoints_received = checkpoints_received(&place.data_dir, plan.job.replicas)
        .unwrap_or_else(|error| {
            loaded.failures.push(error.to_string());
            0
        });
    if let Err(error) = cluster.stop().await {
        loaded.failures.push(format!("stopping: {error}"));
    }
    let facts = Facts {
        plan: &plan,
        run_id: &place.run_id,
        durability,
        interrupted,
        state: &loaded.state,
        links: loaded.links,
        cuts_counted: loaded.cuts_counted,
        board: &loaded.board,
        heal: loaded.heal,
        checkpoints_received,
        failures: &loaded.failures,
        window: loaded.window,
    };
    let verdict = facts.verdict(history);
    verdict::write(&place.results, &verdict)?;
    let mut events = [loaded.state.events.as_slice(), &loaded.leaders].concat();
    events.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
    place.results.append_events(&events)?;
    let known = Known {
        plan: &plan,
        run_id: &place.run_id,
        durability,
        collected: &loaded.collected,
        window: loaded.window,
        began: loaded.began,
        generator_cpu_s: loaded.generator_cpu_s,
        cluster_cpu_s: loaded.state.usage.total_s(),
        audit: verdict.audit(),
        verdict: verdict.run_verdict(),
    };
    // Write the rows last, so that a run with rows has all its files.
    rows::write(&place.results, &known)?;
    progress.finish();
    if verdict.is_well() {
        // Nothing needs the replicas' data any more.
        let _ = fs::remove_dir_all(&place.data_dir);
    }
    Ok(Outcome {
        directory: place.results.path().to_owned(),
        summary: summary::text(&verdict, place.results.path()),
        verdict,
    })
}

/// Counts the checkpoints that replicas have received. It reads their output, because their metrics do not
/// survive a restart.
fn checkpoints_received(data_dir: &Path, replicas: usize) -> Result<u64, ResultsError> {
    let mut count = 0;
    for id in 1..=replicas {
        let log = data_dir.join(format!("node-{id}.log"));
        let failed = || ResultsError::io("read", &log);
        let file = File::open(&log).map_err(failed())?;
        for line in BufReader::new(file).split(b'\n') {
            let line = line.map_err(failed())?;
            count += u64::from(String::from_utf8_lossy(&line).contains(CHECKPOINT_RECEIVED));
        }
    }
    Ok(count)
}

//! The stress runs of a suite, and the situations that follow them for a user's own program.

use telegraft_formats::results::stress::Judgement;
use telegraft_formats::results::{FailureKind, FailureRow};
use telegraft_formats::suite::{JobOptions, Suite, SuiteError};
use telegraft_formats::systems::System;
use telegraft_generator::engine::Stop;
use telegraft_types::say;
use tokio::runtime::Builder;

use super::{Job, SuiteTotals};
use crate::jobs::program_files::Builds;
use crate::jobs::stress::StressError;
use crate::jobs::stress::situations::{self, Outcome, Request};
use crate::jobs::{JobContext, JobError, Progress, stress};
use crate::threads::blocking;

/// The clients and the rooms, which are the defaults of `telegraft stress`.
const CLIENTS: usize = 30;
const ROOMS: usize = 8;
/// The situations of a draft. Its stress run begins with five others.
const DRAFT_SITUATIONS: [&str; 3] = ["outdated-candidate", "old-leader", "late-entries"];

/// Returns the systems that get a stress run: the user's programs, or else Telegraft. A suite
/// without a stress run has none.
pub(super) fn systems(suite: &Suite) -> Vec<System> {
    if suite.stress.is_none() {
        return Vec::new();
    }
    let mut systems = suite.systems.clone();
    systems.retain(|system| system.file().is_some());
    if systems.is_empty() {
        systems.push(System::Telegraft);
    }
    systems
}

/// Returns a job for each system that gets a stress run.
pub(super) fn jobs(suite: &Suite, bench: &Job) -> Vec<stress::Job> {
    let Some(settings) = &suite.stress else {
        return Vec::new();
    };
    let job = |system| stress::Job {
        system,
        replicas: settings.replicas,
        duration: settings.duration,
        seed: Some(suite.seed),
        faults: settings.faults.clone(),
        clients: CLIENTS,
        rooms: ROOMS,
        mailbox: suite.mailbox,
        extra_settings: suite.sweep.for_stress(),
        retain_messages: None,
        namespaces: false,
        out: None,
        binary: bench.binary.clone(),
        build: bench.build.clone(),
        hosts: bench.hosts.clone(),
        quiet: bench.quiet,
    };
    systems(suite).into_iter().map(job).collect()
}

/// Plans the suite's stress runs.
pub(super) fn plan(suite: &Suite, bench: &Job) -> Result<Vec<stress::StressRun>, SuiteError> {
    let runs = jobs(suite, bench)
        .into_iter()
        .map(stress::StressRun::from_job);
    let suite_error = |error| SuiteError::Override(format!("[stress] of the suite: {error}"));
    runs.collect::<Result<_, _>>().map_err(suite_error)
}

/// Runs `work` on a multi-threaded runtime, because the proxies must keep forwarding while fault
/// injection blocks a thread.
async fn on_own_runtime<T: Send + 'static>(
    id: &str,
    work: impl AsyncFnOnce() -> T + Send + 'static,
) -> Result<T, JobError> {
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let result = blocking(move || {
        let mut runtime = Builder::new_multi_thread();
        let runtime = runtime.worker_threads(threads.max(2)).enable_all().build();
        runtime.map(|runtime| runtime.block_on(work()))
    });
    result
        .await
        .map_err(|error| JobError::in_run(id)(error.to_string()))
}

/// Returns the names of the situations that follow the stress run of a user's program.
pub(super) fn situation_names(options: &JobOptions) -> Vec<String> {
    let names = situations::names().filter(|name| *name != situations::ALL_SITUATIONS_NAME);
    let names = names.filter(|name| !options.draft || DRAFT_SITUATIONS.contains(name));
    names.map(str::to_owned).collect()
}

/// Runs the named situations that have no results in the suite's directory yet. Together they
/// count as one run of the suite.
pub(super) async fn run_situations(
    job: stress::Job,
    names: &[String],
    builds: &Builds,
    stop: &Stop,
    totals: &mut SuiteTotals,
) -> Result<(), JobError> {
    let id = format!("situations-{}", job.system);
    let quiet = job.quiet;
    let request = Request::resuming(names, totals.directory.join(&id), job, builds.clone());
    let task_stop = stop.clone();
    let running = on_own_runtime(&id, async move || {
        let mut has_run = false;
        let mut show = |line: &str| {
            has_run = true;
            if !quiet {
                say!("{}", line.trim_end());
            }
        };
        let report = situations::run(&request, Box::pin(task_stop.stopped()), &mut show).await;
        report.map(|report| (report, has_run))
    });
    match running.await? {
        Ok((report, has_run)) => {
            let outcome = report.outcome();
            totals.runs += usize::from(has_run);
            totals.violated += usize::from(outcome == Outcome::Violated);
            if outcome != Outcome::Passed {
                totals.has_failed_check = true;
                totals.notes.push(report.text());
            }
            if let Some(reason) = report.changed_program() {
                totals.stop_for_changed_program(reason);
            }
        }
        Err(_) if stop.is_stopped() => {}
        Err(StressError::Job(JobError::ProgramChanged(error))) => {
            totals.stop_for_changed_program(error)
        }
        Err(error) => {
            totals.failed += 1;
            totals.notes.push(format!("{id}: {error}"));
        }
    }
    totals.interrupted |= stop.is_stopped();
    Ok(())
}

/// Executes a stress run, and adds it to the totals.
pub(super) async fn execute(
    run: stress::StressRun,
    context: &JobContext,
    progress: &Progress,
    totals: &mut SuiteTotals,
) -> Result<(), JobError> {
    let id = run.run_id.clone();
    let system = run.system.clone();
    let run_context = JobContext {
        data_dir: context.data_dir.join(&id),
        ..context.clone()
    };
    let result = on_own_runtime(&id, async move || run.execute(&run_context).await).await?;
    context.send_results()?;
    totals.interrupted |= context.stop.is_stopped();
    match result {
        Ok(result) => {
            totals.runs += 1;
            if let Some(reason) = &result.changed_program {
                totals.stop_for_changed_program(reason);
            }
            match result.verdict.judgement {
                Judgement::Consistent | Judgement::Interrupted => {
                    let skipped = result.verdict.skipped.iter();
                    totals
                        .notes
                        .extend(skipped.map(|note| format!("{id}: {note}")));
                    return Ok(());
                }
                Judgement::Violated => totals.violated += 1,
                Judgement::Failed | Judgement::Inconclusive => totals.failed += 1,
            }
            totals.notes.push(format!("{id}:\n{}", result.summary));
        }
        Err(StressError::Interrupted) => {}
        Err(StressError::Job(JobError::ProgramChanged(error))) => {
            totals.stop_for_changed_program(error)
        }
        Err(error) => {
            let failure = FailureRow::new(&id, &system, FailureKind::Error, &error.to_string());
            totals.add_failure(failure, context, progress)?;
            totals.notes.push(format!("{id}: {error}"));
        }
    }
    Ok(())
}

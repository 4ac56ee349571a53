//! Begins a new suite: plans its runs, makes its pilot runs, and stores it in a new result
//! directory.

use std::collections::BTreeSet;

use telegraft_formats::settings::Setting;
use telegraft_formats::suite::{self, OpenedSuite, RunSettings, Suite, SuiteError};
use telegraft_formats::systems::{Promise, System};
use telegraft_generator::engine::Stop;
use telegraft_types::say;

use super::plan::Plan;
use super::prepared::PreparedSuite;
use super::{Job, baseline, checks, lengths, pilots, programs};
use crate::jobs::program_files::Builds;
use crate::jobs::{JobContext, JobError, system_files};

pub(super) async fn new_suite(job: &Job, stop: &Stop) -> Result<PreparedSuite, JobError> {
    let mut plan = Plan::new(job, open_suite(job)?)?;
    let baseline = baseline::find(job, &plan.runs).await?;
    checks::validate_runs(job, &plan.runs)?;
    lengths::fit_to_recordings(&mut plan, &job.overrides)?;
    // Prepare the machines first, so that a missing host or program leaves no empty result
    // directory.
    let builds = Builds::default();
    let (machines, mut installed) = programs::prepare(job, &mut plan, &builds, stop).await?;
    installed.extend(baseline);

    let mut context = JobContext::create(
        machines,
        job.out.as_deref(),
        &plan.suite.name,
        stop.clone(),
        job.quiet,
    )?;
    context.builds = builds;
    let probed = context.probe(&job.build, plan.measured_time()).await?;
    pilots::calibrate(&mut plan, &context, &installed).await?;
    checks::warn_of_fault_schedules(&plan.runs);

    system_files::record(&plan.suite.systems, &context.builds, &context.results)?;
    plan.replayed().write(&context.results)?;
    plan.store_suite(&context.nonce, &context.results)?;
    context.record(&probed)?;
    Ok(PreparedSuite {
        plan,
        context,
        installed,
    })
}

/// Opens the suite, and tells the user at once which parts of it are changed or left out.
pub(super) fn open_suite(job: &Job) -> Result<OpenedSuite, SuiteError> {
    let mut opened = suite::open(&job.suite, &job.overrides)?;
    opened.options.apply(&job.options);
    let suite = &mut opened.suite;
    if job.options.draft {
        suite.shorten_to_draft(job.overrides.trials.unwrap_or(1));
    }
    let cpu_notes = suite.fit_cpus(job.hosts.is_some(), job.has_built_in_suite())?;
    let room_notes = suite.fill_rooms();
    for note in opened.notes.iter().chain(&cpu_notes).chain(&room_notes) {
        say!("{note}");
    }
    for system in &suite.systems {
        for note in skipped_workload_notes(*system, suite) {
            say!("{note}");
        }
    }
    adapt_to_hosts(job, suite);
    let configurations = suite.resolve()?;
    checks::slow_replica_has_slow_disk(&configurations)?;
    warn_of_timing(&configurations);
    Ok(opened)
}

fn adapt_to_hosts(job: &Job, suite: &mut Suite) {
    // A user's program has no TLS. `Plan::new` reports that as an error.
    if job.needs_tls() && suite.systems.iter().all(|system| system.file().is_none()) {
        suite.use_tls_by_default();
    }
    let why = "real hosts cannot have simulated sites or disks";
    if job.hosts.is_some()
        && let Some(note) = suite.leave_out_parts(Setting::is_place, why)
    {
        say!("{note}");
    }
}

/// Warns once about each doubtful round trip, election timeout and heartbeat. Runs with elections
/// experiment with the timeout and the heartbeat, so they get no warning about these.
fn warn_of_timing(configurations: &[RunSettings]) {
    let mut warnings = BTreeSet::new();
    for settings in configurations {
        let extra_settings = &settings.extra_settings;
        let mut round_trip = settings.conditions.cluster.network.round_trip;
        if let Some(placement) = settings.places() {
            round_trip += placement.longest_round_trip();
            warnings.extend(placement.warnings());
        }
        let has_custom_timing =
            extra_settings.election_timeout().is_some() || extra_settings.heartbeat().is_some();
        if let Ok(timing) = extra_settings.timing()
            && has_custom_timing
            && extra_settings.elections() == 0
        {
            warnings.extend(timing.warnings(round_trip));
        }
    }
    for warning in warnings {
        say!("warning: {warning}");
    }
}

/// Names the workloads of the suite that a system cannot run, and why.
fn skipped_workload_notes(system: System, suite: &Suite) -> impl Iterator<Item = String> {
    // A system that stores nothing cannot have faults. That is expected, and needs no note.
    let reasons = [
        (
            Promise::Accounts,
            "it only sends generated messages and reads rooms",
        ),
        (Promise::Inbox, "it has no inboxes"),
        (
            Promise::Subscriptions,
            "delivery latency is measured only for Telegraft",
        ),
        (Promise::Members, "Telegraft cannot add replicas to it"),
    ];
    reasons.into_iter().filter_map(move |(promise, why)| {
        let workloads = suite.workloads.iter();
        let skipped =
            workloads.filter(|workload| system.promises().missing_for(workload) == Some(promise));
        let names: Vec<&str> = skipped.map(|workload| workload.name.as_str()).collect();
        let why = match system.file() {
            Some(file) if matches!(promise, Promise::Accounts | Promise::Inbox) => {
                format!("{why}, because {}", file.lacks(promise))
            }
            _ => why.to_owned(),
        };
        if names.is_empty() {
            return None;
        }
        Some(format!("{system} skips {}: {why}", names.join(" and ")))
    })
}

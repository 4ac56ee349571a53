//! Resumes an interrupted suite in its result directory.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use telegraft_formats::results::{
    AuditResult, Environment, FailureKind, FailureRow, LaterEnvironment, Recorded, ResultDir,
    ResultsError, RunRow, RunVerdict,
};
use telegraft_formats::suite::{self, HostList, Overrides};
use telegraft_formats::systems::System;
use telegraft_formats::workload::printable;
use telegraft_generator::driver::Installed;
use telegraft_generator::engine::Stop;
use telegraft_types::say;

use super::leftovers::Leftovers;
use super::plan::Plan;
use super::prepared::PreparedSuite;
use super::{Job, SUITE_FILE, baseline, checks, failures, lengths, programs, reuse};
use crate::jobs::program_files::{Builds, Step};
use crate::jobs::{JobContext, JobError, Machines, ResumeError, system_files};

/// Plans the suite that `directory` has stored, and clears the leftovers of its missing runs. The
/// stored times need no pilot run.
pub(super) async fn interrupted_suite(
    job: &Job,
    directory: &Path,
    stop: &Stop,
) -> Result<PreparedSuite, JobError> {
    let resume_error = |reason| JobError::Resume {
        directory: directory.to_owned(),
        reason,
    };
    let mut user_systems = job.overrides.systems.clone().unwrap_or_default();
    user_systems.retain(|system| system.file().is_some());
    let (nonce, overrides) =
        read_stored_suite(directory, &user_systems, job.hosts.as_ref()).map_err(resume_error)?;
    let mut opened = suite::open(&directory.join(SUITE_FILE).to_string_lossy(), &overrides)?;
    let is_built_in = false;
    opened.suite.fit_cpus(job.hosts.is_some(), is_built_in)?;
    for workload in opened.suite.all_workloads_mut() {
        workload.selection.trusts_names = true;
    }
    let mut plan = Plan::new(job, opened)?;
    plan.replayed().check(directory).map_err(resume_error)?;
    let baseline = baseline::find(job, &plan.runs).await?;
    checks::validate_runs(job, &plan.runs)?;
    lengths::fit_to_recordings(&mut plan, &job.overrides)?;

    let stored = StoredRuns::read(directory, &mut plan, job).map_err(resume_error)?;
    let builds =
        system_files::recorded_builds(&stored.results, &user_systems, &plan.finished).await?;
    check_comparability(&plan, job, &stored.results, &builds)
        .await
        .map_err(resume_error)?;
    // This includes the runs that `programs::prepare` skips.
    let missing = plan.ids_left();
    let mut machines = Arc::new(Machines::new(None));
    let mut installed = Vec::new();
    // Only the runs that are left need their hosts and programs.
    if !missing.is_empty() {
        (machines, installed) = programs::prepare(job, &mut plan, &builds, stop).await?;
        if machines.are_remote() {
            // No later check covers an edit before the end of the upload.
            check_user_builds(&plan, &builds)
                .await
                .map_err(resume_error)?;
        }
        check_versions(directory, &installed, &plan).map_err(resume_error)?;
    }
    let results = stored
        .make_room(&plan, &missing, job)
        .map_err(resume_error)?;
    let mut context = JobContext::new(machines, results, nonce, stop.clone(), job.quiet);
    context.builds = builds;
    if !missing.is_empty() {
        system_files::record(&user_systems, &context.builds, &context.results)?;
        installed.extend(baseline);
        let probed = context.probe(&job.build, plan.measured_time()).await?;
        record_environment(&context.results, &probed, &plan)?;
        record_hosts(&context, &plan)?;
    }
    Ok(PreparedSuite {
        plan,
        context,
        installed,
    })
}

/// Reads the nonce of the suite that was begun in `directory`, and the overrides with which to load
/// it. `user_systems` are the systems of the user's system files.
fn read_stored_suite(
    directory: &Path,
    user_systems: &[System],
    hosts: Option<&HostList>,
) -> Result<(String, Overrides), ResumeError> {
    let results = ResultDir::open(directory)?;
    let text = results.read_suite()?;
    match (results.read_testbed()?, hosts) {
        (Some(testbed), None) => {
            let names: Vec<_> = testbed
                .hosts
                .iter()
                .map(|host| printable(&host.name))
                .collect();
            return Err(ResumeError::NoHosts(names.join(", ")));
        }
        (Some(testbed), Some(list)) => {
            let extra_generators = testbed.further_generators.iter().map(|host| &*host.name);
            let names: Vec<_> = testbed
                .generator
                .as_deref()
                .into_iter()
                .chain(extra_generators)
                .collect();
            if names.len() != list.generators() {
                let before = match names[..] {
                    [] => "the local machine".to_owned(),
                    _ => printable(&names.join(", ")),
                };
                return Err(ResumeError::OtherTestbed(before));
            }
        }
        (None, Some(_)) => return Err(ResumeError::OtherMachines),
        (None, None) => {}
    }
    let table: toml::Table = toml::from_str(&text).unwrap_or_default();
    let nonce = table.get("nonce").and_then(|nonce| nonce.as_str());
    let nonce = nonce.ok_or(ResumeError::NoNonce)?.to_owned();
    let listed = table.get("systems").and_then(|list| list.as_array());
    let names = listed
        .into_iter()
        .flatten()
        .filter_map(|name| name.as_str());
    let systems = system_files::resumed(&results, &names.collect::<Vec<_>>(), user_systems)?;
    let overrides = Overrides {
        systems: if user_systems.is_empty() {
            None
        } else {
            Some(systems)
        },
        ..Overrides::default()
    };
    Ok((nonce, overrides))
}

/// Refuses to add runs on another machine or build, which would not be trials of the finished ones.
async fn check_comparability(
    plan: &Plan,
    job: &Job,
    results: &ResultDir,
    builds: &Builds,
) -> Result<(), ResumeError> {
    if plan.finished.is_empty() || plan.ids_left().is_empty() {
        return Ok(());
    }
    let checked = check_environment(job, results).and(check_user_builds(plan, builds).await);
    // With a precision, the plan also has runs that may never be needed.
    if checked.is_err()
        && let Some(rounds) = plan.rounds
        && rounds
            .are_finished(plan, results.path(), job.measure_width)
            .await
    {
        return Ok(());
    }
    checked
}

/// Refuses another build of a user's program that has runs left.
async fn check_user_builds(plan: &Plan, builds: &Builds) -> Result<(), ResumeError> {
    for &system in &plan.suite.systems {
        let has_runs_left = plan.runs_left().any(|run| run.settings.system == system)
            || plan.stress_left().any(|run| run.system == system.name());
        if has_runs_left && let Err(change) = builds.step(system, Step::Verify).await {
            return Err(ResumeError::ProgramChanged(change.to_string()));
        }
    }
    Ok(())
}

/// Refuses another version of etcd or NATS than the finished runs had.
fn check_versions(
    directory: &Path,
    installed: &[Installed],
    plan: &Plan,
) -> Result<(), ResumeError> {
    let is_finished = |run_id: &str| plan.finished.contains(run_id);
    for program in installed {
        if let Some(earlier) = baseline::conflicting_version(directory, program, is_finished) {
            let earlier = printable(&earlier);
            let change = format!("{}: {earlier} → {}", program.system, program.version);
            return Err(ResumeError::OtherEnvironment(vec![change]));
        }
    }
    Ok(())
}

/// Refuses another build, and another machine unless a host generates the load. Hosts may be
/// replaced, because a lost one may never return.
fn check_environment(job: &Job, results: &ResultDir) -> Result<(), ResumeError> {
    // `record_environment` reports an unreadable file.
    let Ok(previous) = latest_environment(results) else {
        return Ok(());
    };
    let current = Environment::describe(results.path(), &job.build)?;
    let mut differences = previous.build_differences(&current);
    if job
        .hosts
        .as_ref()
        .is_none_or(|hosts| hosts.generators() == 0)
    {
        differences.extend(previous.machine_differences(&current));
    }
    if differences.is_empty() {
        return Ok(());
    }
    let differences = differences.iter().map(|text| printable(text));
    Err(ResumeError::OtherEnvironment(differences.collect()))
}

/// Reads the machine and the build of the last start or resume.
fn latest_environment(results: &ResultDir) -> Result<Environment, ResultsError> {
    let first = results.read_environment()?;
    let later = results.read_later_environments()?.pop();
    Ok(later.map_or(first, |later| later.environment))
}

/// The runs in a locked result directory. Reading them changes nothing, so a resume can still be
/// refused.
struct StoredRuns {
    results: ResultDir,
    recorded: Recorded,
    /// The runs without an audit that the user wants to repeat.
    unaudited: Vec<FailureRow>,
}

impl StoredRuns {
    /// Reads the runs, and marks the finished ones in the `plan`.
    fn read(directory: &Path, plan: &mut Plan, job: &Job) -> Result<StoredRuns, ResumeError> {
        let results = ResultDir::open_to_write(directory)?;
        let planned = &plan.ids_left();
        let unaudited = if job.repeat_unaudited {
            failures::unaudited(&results)?
        } else {
            Vec::new()
        };
        let repeated = unaudited.iter().map(|row| row.run_id.clone()).collect();
        let recorded = Recorded::read(&results, planned, &repeated);
        let recorded = recorded.map_err(|problems| ResumeError::Rows {
            problems,
            suite: directory.join(SUITE_FILE),
        })?;
        plan.finished.clone_from(recorded.whole());
        let violations = failures::recorded(&results, FailureKind::Violation)?;
        plan.finished
            .extend(violations.into_iter().map(|row| row.run_id));
        Ok(StoredRuns {
            results,
            recorded,
            unaudited,
        })
    }

    /// Removes what is in the way of the `missing` runs, and returns the directory. Nothing
    /// is changed until everything is checked.
    fn make_room(
        self,
        plan: &Plan,
        missing: &BTreeSet<String>,
        job: &Job,
    ) -> Result<ResultDir, ResumeError> {
        let StoredRuns {
            results,
            recorded,
            unaudited,
        } = self;
        if missing.is_empty() {
            return Ok(results);
        }
        let mut repeated: BTreeSet<String> =
            unaudited.iter().map(|row| row.run_id.clone()).collect();
        let errors = failures::recorded(&results, FailureKind::Error)?;
        let failed = errors.into_iter().map(|row| row.run_id);
        repeated.extend(failed.filter(|run| missing.contains(run)));
        let mut killed = missing.clone();
        if plan.options.preheat.is_some() && !plan.finished.is_empty() {
            let shared =
                reuse::runs_on_killed_clusters(&plan.runs, missing, &failed_audits(&results)?);
            killed.extend(shared.iter().map(|run| run.id.clone()));
        }
        let leftovers = Leftovers::find(&results, &(&killed - &repeated))?;
        // Record the attempts before their rows are removed, so that a crash cannot hide them.
        results.append_if_any(&unaudited)?;
        let mut backup = recorded.make_room(missing)?;
        if backup.is_none() && repeated.iter().any(|run| leftovers.has_data(run)) {
            backup = Some(recorded.create_backup_directory()?);
        }
        if let Some(backup_dir) = backup {
            leftovers.move_data(&repeated, &backup_dir)?;
            if !job.quiet {
                let backup_dir = backup_dir.display();
                say!("Files replaced on resume are kept in {backup_dir}.");
            }
        }
        leftovers.clear()?;
        Ok(results)
    }
}

/// Returns the ids of the runs whose audit found an error or was not possible. Their data is kept.
fn failed_audits(results: &ResultDir) -> Result<BTreeSet<String>, ResultsError> {
    let mut failed = BTreeSet::new();
    results.for_each(|_, row: RunRow| {
        // An interrupted run has another verdict.
        let was_impossible = row.audit.as_str().starts_with(AuditResult::IMPOSSIBLE);
        if was_impossible || row.verdict == RunVerdict::AuditFailed {
            failed.insert(row.run_id);
        }
    })?;
    Ok(failed)
}

/// Records the machine and the build that measure the missing runs. After [`check_environment`],
/// only a machine's name or the generator's host can differ from those of the finished runs.
fn record_environment(
    results: &ResultDir,
    current: &Environment,
    plan: &Plan,
) -> Result<(), ResultsError> {
    // Without finished runs, no result depends on the earlier machine.
    if plan.finished.is_empty() {
        return results.write_environment(current);
    }
    match latest_environment(results) {
        Ok(previous) if previous.differences(current).is_empty() => return Ok(()),
        Ok(previous) => {
            let changes = previous.machine_differences(current);
            if !changes.is_empty() {
                say!(
                    "The load now comes from another host. Do not compare the earlier runs with the new ones:\n  {}",
                    changes.join("\n  ")
                );
            }
        }
        Err(error) => say!("The machine and build of the finished runs are unknown: {error}"),
    }
    results.add_environment(&LaterEnvironment {
        environment: current.clone(),
        runs: plan.ids_left().into_iter().collect(),
    })
}

/// Records the hosts that run the replicas of the missing runs. Warns the user if they differ from
/// those of the finished runs.
fn record_hosts(context: &JobContext, plan: &Plan) -> Result<(), ResultsError> {
    let JobContext {
        results, machines, ..
    } = context;
    let first = results.read_testbed()?;
    // Without finished runs, no result depends on the earlier hosts.
    if plan.finished.is_empty() {
        return machines.record(results);
    }
    let (Some(first), Some(mut current)) = (first, machines.testbed().cloned()) else {
        return machines.record(results);
    };
    let previous = results.read_later("hosts")?.pop().unwrap_or(first);
    let mut changes = previous.differences(&current);
    let advice = match changes[..] {
        [] => "Their hardware and RTTs are similar",
        _ => "Do not compare the earlier runs with the new ones",
    };
    for (old, new) in previous.hosts.iter().zip(&current.hosts) {
        let [old, new] = [old, new].map(|host| format!("{} at {}", host.name, host.address));
        if old != new {
            changes.push(format!("{new} replaces {old}"));
        }
    }
    if changes.is_empty() {
        return Ok(());
    }
    let lines: String = changes
        .iter()
        .map(|change| format!("\n  {}", printable(change)))
        .collect();
    say!("The suite is resumed on other hosts. {advice}:{lines}");
    current.runs = plan.ids_left().into_iter().collect();
    results.write_testbed(&current)
}

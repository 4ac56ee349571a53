//! Refuses runs that the job or this machine cannot make.

use std::collections::BTreeSet;

use telegraft_formats::places::Places;
use telegraft_formats::settings::Setting;
use telegraft_formats::suite::{NO_SLOW_DISK, RunSettings, SuiteError};
use telegraft_formats::systems::Promise;
use telegraft_formats::workload::Tls;
use telegraft_types::say;

use super::Job;
use crate::faults::quorum;
use crate::jobs::descriptors::forwarding;
use crate::jobs::descriptors::{self, SERVER_RESERVE};
use crate::jobs::run::PlannedRun;
use crate::jobs::{JobError, recordings};

/// Refuses a slow replica that no run makes slow.
pub(super) fn slow_replica_has_slow_disk(configurations: &[RunSettings]) -> Result<(), SuiteError> {
    let is_given = |setting| {
        configurations
            .iter()
            .any(|settings| settings.extra_settings.text(setting).is_some())
    };
    if is_given(Setting::SlowReplica) && !is_given(Setting::SlowSyncTime) {
        return Err(SuiteError::Override(NO_SLOW_DISK.to_owned()));
    }
    Ok(())
}

/// Warns of each fault that would end after its run, or that the loss of the quorum strands. The
/// lengths of the runs must be final.
pub(super) fn warn_of_fault_schedules(runs: &[PlannedRun]) {
    let mut warnings = BTreeSet::new();
    for PlannedRun { settings, .. } in runs {
        let duration = settings.duration;
        let replicas = settings.replicas;
        if let Some(loss) = quorum::unintended_loss(&settings.workload.faults, replicas, duration) {
            let consequence = match loss.stranded_fault_at {
                Some(at) => format!("The run fails if the fault at {at:?} finds no target"),
                None => "A `replace` cannot finish without a quorum".to_owned(),
            };
            warnings.insert(format!(
                "from {:?} on, the faults leave the cluster of {replicas} replicas without a quorum, so no leader can be elected. \
                 {consequence}: {}",
                loss.at, loss.remedy
            ));
        }
        for fault in &settings.workload.faults {
            if let Some(lasts) = fault.lasts
                && fault.at + lasts > duration
            {
                warnings.insert(format!(
                    "the {} at {:?} is shortened from {lasts:?} to {:?}, because the run measures only {duration:?}: \
                     use a --duration above {:?} to see the recovery",
                    fault.action,
                    fault.at,
                    duration.saturating_sub(fault.at),
                    fault.at + lasts
                ));
            }
        }
    }
    for warning in warnings {
        say!("warning: {warning}");
    }
}

/// Checks the recording, the hosts and the limit of open files for all `runs`.
pub(super) fn validate_runs(job: &Job, runs: &[PlannedRun]) -> Result<(), JobError> {
    let workloads = runs.iter().map(|run| &run.settings.workload);
    recordings::check_record(job.record.as_deref(), workloads)?;
    check_hosts(job, runs)?;
    let mut warnings = BTreeSet::new();
    for PlannedRun { id, settings, .. } in runs {
        // The replicas have the same limit of open files, and the leader has the connections of all
        // clients.
        let has_socket = settings.system.promises().has(Promise::Socket);
        let file_limit_check =
            descriptors::check(settings.workload.open_files(has_socket), SERVER_RESERVE);
        file_limit_check.map_err(JobError::in_run(id))?;
        if job.hosts.is_none() {
            warnings.extend(forwarding::warning(settings));
        }
    }
    if job.record.is_some() && runs.len() != 1 {
        return Err(JobError::Record { runs: runs.len() });
    }
    for warning in warnings {
        say!("warning: {warning}");
    }
    Ok(())
}

/// Refuses what the job's hosts cannot run. The check needs no login, so `--explain` runs it too.
pub(super) fn check_hosts(job: &Job, runs: &[PlannedRun]) -> Result<(), SuiteError> {
    if job.hosts.is_some() && job.baseline.is_some() {
        let why = "--baseline-bin cannot be used with --hosts: only this build is copied to them";
        return Err(SuiteError::Override(why.to_owned()));
    }
    check_simulated_sites(job, runs)?;
    check_tls(job, runs)
}

/// Refuses runs on hosts without TLS, unless the user accepts that.
fn check_tls(job: &Job, runs: &[PlannedRun]) -> Result<(), SuiteError> {
    if !job.needs_tls() {
        return Ok(());
    }
    let unencrypted = runs.iter().find(|run| run.settings.tls == Tls::Off);
    let Some(system) = unencrypted.map(|run| run.settings.system) else {
        return Ok(());
    };
    let why = if system.promises().has(Promise::Socket) {
        "the suite has runs without TLS".to_owned()
    } else {
        format!("{system} runs without TLS")
    };
    Err(SuiteError::Override(format!(
        "{why}, so anyone who reaches the hosts could use its cluster: add --insecure to accept that"
    )))
}

/// Refuses simulated sites and disks if the replicas run on real hosts.
fn check_simulated_sites(job: &Job, runs: &[PlannedRun]) -> Result<(), SuiteError> {
    if job.hosts.is_none() {
        return Ok(());
    }
    let setting = runs
        .iter()
        .find_map(|run| Places::first_setting(&run.settings.extra_settings));
    match setting {
        None => Ok(()),
        Some(setting) => Err(SuiteError::Override(format!(
            "--hosts cannot be used with {}, because real hosts cannot have simulated sites or disks: omit one of them",
            setting.key()
        ))),
    }
}

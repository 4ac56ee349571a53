//! Prepares a suite's machines, finds the installed systems, and checks the user's programs.

use std::collections::BTreeSet;
use std::sync::Arc;

use telegraft_formats::systems::System;
use telegraft_formats::workload::Tls;
use telegraft_generator::driver::{Installed, Programs};
use telegraft_generator::engine::Stop;
use telegraft_testbed::Links;
use telegraft_types::say;

use super::Job;
use super::plan::Plan;
use crate::check::interface::PeerLinks;
use crate::hosts::overview::{PlannedCluster, warn_of_timeouts};
use crate::jobs::machines::ClusterNeeds;
use crate::jobs::program_files::{Builds, Step};
use crate::jobs::run::RunError;
use crate::jobs::{JobError, Machines, system_files};

/// Returns the machines and the programs for the runs that are left. Runs that these programs
/// cannot execute are removed from the plan.
pub(super) async fn prepare(
    job: &Job,
    plan: &mut Plan,
    builds: &Builds,
    stop: &Stop,
) -> Result<(Arc<Machines>, Vec<Installed>), JobError> {
    check_user_programs(job, plan, builds, stop).await?;
    for upload in &plan.uploads {
        // Only a resumed suite can have another build here, and it checks that after the upload.
        let _ = builds
            .step(System::File(upload.file), Step::BeforeUpload)
            .await;
    }
    let runs: Vec<_> = plan.runs_left().map(|run| &run.settings).collect();
    let stress_replicas = plan.stress_left().next().map_or(1, |run| run.replicas());
    let replicas = runs
        .iter()
        .map(|run| run.replicas)
        .fold(stress_replicas, usize::max);
    let tls = job.needs_tls() || runs.iter().any(|run| run.tls == Tls::On);
    let machines = Machines::prepare(
        &job.binary,
        job.hosts.as_ref(),
        &plan.uploads,
        ClusterNeeds { replicas, tls },
        stop,
        job.quiet,
    )
    .await?;
    let clusters: Vec<_> = runs
        .iter()
        .map(|run| PlannedCluster {
            system: run.system,
            replicas: run.replicas,
            settings: &run.extra_settings,
        })
        .collect();
    warn_of_timeouts(machines.testbed(), &clusters);
    let installed = find_programs(plan, &job.programs, &machines)?;
    Ok((machines, installed))
}

/// Checks the program of each system file once for each number of replicas, from the lowest. Many
/// Rafts count votes only when a peer answers, and so never lead alone. The suite then goes on
/// without that size, if it has another.
async fn check_user_programs(
    job: &Job,
    plan: &mut Plan,
    builds: &Builds,
    stop: &Stop,
) -> Result<(), JobError> {
    let runs = plan.runs_left().map(|run| &run.settings);
    let clusters: BTreeSet<_> = runs.map(|run| (run.system, run.replicas)).collect();
    let mut warned = Vec::new();
    for (system, size) in clusters {
        // Situations follow every stress run, and need proxies even if its own faults do not.
        let needs_proxies = plan.stress_left().any(|run| run.replicas() > 1)
            || plan
                .runs_left()
                .any(|run| run.settings.system == system && run.needs_proxies());
        let links = PeerLinks::proxied_if(needs_proxies, Links::Direct);
        let checked =
            system_files::check(system, size, links, &job.binary, builds, stop, job.quiet).await;
        if plan.suite.replicas != [1]
            && let Err(JobError::Run { reason, .. }) = &checked
            && let RunError::Interface(error) = &**reason
            && let Some(data_dir) = error.data_dir_if_single_replica_is_leaderless()
        {
            let _ = std::fs::remove_dir_all(data_dir);
            say!(
                "runs with 1 replica are skipped, because a single replica of {system} elects no leader. --replicas 1 shows its log"
            );
            let finished = &plan.finished;
            plan.runs
                .retain(|run| run.settings.replicas != 1 || finished.contains(&run.id));
            plan.suite.replicas.retain(|replicas| *replicas != 1);
            plan.suite.also.retain_mut(|part| {
                part.replicas.retain(|replicas| *replicas != 1);
                !part.replicas.is_empty()
            });
        } else if let Some(warning) = checked?
            && !warned.contains(&system)
        {
            say!("{warning}");
            warned.push(system);
        }
    }
    Ok(())
}

/// Finds the programs of other systems that the runs need, and tells the user which are missing.
///
/// # Errors
/// When a program that the user named cannot be used, or no run is left.
fn find_programs(
    plan: &mut Plan,
    programs: &Programs,
    machines: &Machines,
) -> Result<Vec<Installed>, JobError> {
    let mut found = Vec::new();
    for system in System::ALL {
        let runs = plan.runs_left().filter(|run| run.settings.system == system);
        let durabilities: Vec<_> = runs.map(|run| run.settings.durability).collect();
        if durabilities.is_empty() {
            continue;
        }
        match machines.find(system, programs, &durabilities) {
            None => {}
            Some(Ok(installed)) => {
                if let Some(warning) = &installed.warning {
                    say!(
                        "warning: {system} has version {}: {warning}",
                        installed.version
                    );
                }
                found.push(installed);
            }
            Some(Err(why)) => {
                plan.uninstalled.push(system);
                if programs.named(system).is_some() || plan.runs_left().next().is_none() {
                    return Err(JobError::NotInstalled(why));
                }
                say!("{system} is skipped: {why}");
            }
        }
    }
    Ok(found)
}

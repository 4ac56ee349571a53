//! Resumes an interrupted suite in its result directory.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use telegraft_cluster::say;
use telegraft_formats::results::{
    LaterEnvironment, Probed, Recorded, ResultDir, ResultsError, RunLine,
};
use telegraft_formats::suite::Overrides;
use telegraft_formats::systems::System;
use telegraft_formats::workload::{AS_NEEDED, Arrival, printable};

use super::fresh::Planned;
use super::leftovers::Leftovers;
use super::{Prepared, SUITE_FILE};
use crate::jobs::{ResumeError, system_files};

/// Reads the nonce of the suite that was begun in `directory`, and the overrides with which to load it. `given` are the
/// systems of the user's system files.
pub(super) fn read(
    directory: &Path,
    given: &[System],
    has_hosts: bool,
) -> Result<(String, Overrides), ResumeError> {
    let results = ResultDir::open(directory)?;
    let text = results.read_suite()?;
    match (results.read_testbed()?, has_hosts) {
        (Some(testbed), false) => {
            let names: Vec<String> = testbed
                .hosts
                .iter()
                .map(|host| printable(&host.name))
                .collect();
            return Err(ResumeError::NoHosts(names.join(", ")));
        }
        (None, true) => return Err(ResumeError::OtherMachines),
        _ => {}
    }
    let table: toml::Table = toml::from_str(&text).unwrap_or_default();
    let nonce = table.get("nonce").and_then(|nonce| nonce.as_str());
    let nonce = nonce.ok_or(ResumeError::NoNonce)?.to_owned();
    let listed = table.get("systems").and_then(|list| list.as_array());
    let names = listed.into_iter().flatten().filter_map(|it| it.as_str());
    let systems = system_files::resumed(directory, &names.collect::<Vec<_>>(), given)?;
    let overrides = Overrides {
        systems: Some(systems).filter(|_| !given.is_empty()),
        ..Overrides::default()
    };
    Ok((nonce, overrides))
}

/// Locks `directory`, and removes what is in the way of the `planned` runs that it lacks. Nothing is
/// changed until everything is checked.
pub(super) fn prepare(
    directory: &Path,
    planned: &BTreeSet<String>,
    quiet: bool,
) -> Result<Prepared, ResumeError> {
    let results = ResultDir::open_to_write(directory)?;
    let recorded = Recorded::read(&results, planned).map_err(|problems| ResumeError::Rows {
        problems,
        suite: directory.join(SUITE_FILE),
    })?;
    let finished = recorded.whole().clone();
    let missing = planned - &finished;
    let data_dir = if missing.is_empty() {
        None
    } else {
        let leftovers = Leftovers::find(&results, &missing)?;
        if let Some(kept) = recorded.make_room(&missing)?
            && !quiet
        {
            say!(
                "The files that the resume replaces are kept in {}.",
                kept.display()
            );
        }
        Some(leftovers.clear()?)
    };
    Ok(Prepared {
        results,
        finished,
        data_dir,
    })
}

/// Gives each missing run the connections of its finished trials. Earlier versions fixed their number also where the suite's file
/// names none: in a closed workload of 64 clients to which the suite gives a rate.
pub(super) fn keep_connections(
    results: &ResultDir,
    runs: &mut [Planned],
) -> Result<(), ResultsError> {
    let mut fixed = BTreeMap::new();
    results.for_each(|_, line: RunLine| {
        fixed.insert(line.configuration_name().to_owned(), line.connections);
    })?;
    for run in runs {
        if let Arrival::Open { connections, .. } = &mut run.workload.arrival
            && *connections == AS_NEEDED
        {
            *connections = fixed.get(&run.configuration).copied().unwrap_or(AS_NEEDED);
        }
    }
    Ok(())
}

/// Records the machine and the build that measure the `missing` runs. Warns the user if they differ
/// from those of the finished runs.
pub(super) fn record_environment(
    results: &ResultDir,
    probed: &Probed,
    missing: &BTreeSet<String>,
    finished: &BTreeSet<String>,
) -> Result<(), ResultsError> {
    if finished.is_empty() {
        // No result depends on the earlier hosts. Most directories have none.
        let _ = std::fs::remove_file(results.path().join("hosts.json"));
    }
    if finished.is_empty() && !results.path().join("environment.json").exists() {
        return results.write_probed(probed);
    }
    let now = &probed.environment;
    let before = results.read_environment().and_then(|first| {
        let later = results.read_later_environments()?.pop();
        Ok(later.map_or(first, |later| later.environment))
    });
    match before.map(|before| before.differences(now)) {
        Ok(differences) if differences.is_empty() => return Ok(()),
        Ok(differences) => say!(
            "The suite is resumed on another machine or with another build. Do not compare the runs \
             that are there with those that follow:\n  {}",
            differences.join("\n  ")
        ),
        Err(error) => say!("The machine and build of the finished runs are unknown: {error}"),
    }
    results.add_environment(&LaterEnvironment {
        environment: now.clone(),
        runs: missing.iter().cloned().collect(),
    })
}

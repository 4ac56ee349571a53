//! What the jobs do with system files: they check the program before any load, and keep a copy of
//! the file.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use telegraft_cluster::say;
use telegraft_formats::results::cause::{DELAYED_ACK, DELAYED_ACK_ADVICE};
use telegraft_formats::results::{Measurement, ResultDir, ResultsError, RunLine};
use telegraft_formats::systems::{System, SystemFile};
use telegraft_formats::workload::counted;
use telegraft_generator::engine::Stop;

use super::program_files::{Build, ProgramFiles};
use super::run::RunError;
use super::{JobContext, JobError, ResumeError};
use crate::check::interface::{self, PeerLinks};
use crate::hosts::programs::file_newer_than;
use crate::threads::{blocking, lock};

/// Checks the responses of a cluster of this size, if the system has a file. Returns a warning if
/// they wait for a delayed ACK.
pub(super) async fn check(
    system: System,
    replicas: usize,
    links: PeerLinks,
    binary: &Path,
    stop: &Stop,
    quiet: bool,
) -> Result<Option<String>, JobError> {
    let Some(file) = system.file() else {
        return Ok(None);
    };
    let cluster = format!("{system} with {}", counted(replicas, "replica"));
    if !quiet {
        say!("checking the responses of {cluster}");
    }
    let checking = interface::check(file, replicas, links, binary);
    let Some(checked) = stop.unless_stopped(checking).await else {
        return Err(JobError::in_run(&cluster)(RunError::Interrupted));
    };
    let waits_for_ack = checked.map_err(JobError::in_run(&cluster))?;
    if !waits_for_ack {
        return Ok(None);
    }
    Ok(Some(format!(
        "warning: {system} {DELAYED_ACK}. {DELAYED_ACK_ADVICE}"
    )))
}

/// Copies the files of these systems into the result directory.
pub(super) fn copy(systems: &[System], results: &ResultDir) -> Result<(), ResultsError> {
    for file in systems.iter().filter_map(|system| system.file()) {
        results.write(&SystemFile::copy_name(&file.name), file.text.as_bytes())?;
    }
    Ok(())
}

/// Returns the `program_hash` of each system's `finished` runs, by the name of the system.
pub(super) fn recorded_hashes(
    results: &ResultDir,
    finished: &BTreeSet<String>,
) -> Result<BTreeMap<String, u32>, ResultsError> {
    let mut hashes = BTreeMap::new();
    results.for_each(|_, line: RunLine| {
        if finished.contains(&line.run_id)
            && let Some(hash) = line.measures.value(Measurement::ProgramHash)
        {
            hashes.insert(line.system.to_string(), hash as u32);
        }
    })?;
    Ok(hashes)
}

/// Whether a user's program is no longer the build with this `hash`. It does not start the program.
pub(super) async fn has_changed(system: System, hash: u32) -> bool {
    let Some(file) = system.file() else {
        return false;
    };
    let files = ProgramFiles::find(file);
    !blocking(move || files.may_have_hash(hash)).await
}

/// Makes a resumed suite expect the builds that its finished runs have measured. Warns of a modified
/// file that their hash does not cover.
pub(super) fn expect_recorded_builds(
    context: &JobContext,
    systems: &[System],
    finished: &BTreeSet<String>,
) -> Result<(), ResultsError> {
    let hashes = recorded_hashes(&context.results, finished)?;
    for &system in systems {
        let Some(file) = system.file() else {
            continue;
        };
        let hash = hashes.get(&file.name);
        if let Some(&hash) = hash {
            lock(&context.builds).insert(system, Build::recorded(hash));
        }
        let hashed_files = ProgramFiles::find(file);
        let is_hashed = |path: &Path| hash.is_some() && hashed_files.contains(path);
        let copy = context
            .results
            .path()
            .join(SystemFile::copy_name(&file.name));
        if let Some(path) = file_newer_than(file, &copy, is_hashed) {
            say!(
                "warning: {path} was modified after the suite began. The report pools the earlier runs with the new ones, \
                 so start a new suite if the change affects performance."
            );
        }
    }
    Ok(())
}

/// Returns the systems with the `names` that the suite in `directory` lists. Each that is not built
/// in must be among the `given` ones, and its system file must be unchanged.
pub(super) fn resumed(
    directory: &Path,
    names: &[&str],
    given: &[System],
) -> Result<Vec<System>, ResumeError> {
    if let Some(other) = given.iter().find(|system| !names.contains(&system.name())) {
        return Err(ResumeError::OtherSystem(other.name().to_owned()));
    }
    let resolve_system = |name: &&str| {
        if let Ok(built_in) = name.parse() {
            return Ok(built_in);
        }
        let mut files = given.iter().filter_map(|system| system.file());
        let file = files.find(|file| file.name == *name);
        let file = file.ok_or_else(|| ResumeError::NoSystemFile((*name).to_owned()))?;
        let copy = directory.join(SystemFile::copy_name(name));
        let before = fs::read_to_string(&copy).map_err(ResultsError::io("read", &copy))?;
        if before != file.text {
            let given = file.path.clone();
            return Err(ResumeError::SystemFileChanged { given, copy });
        }
        Ok(System::File(file))
    };
    names.iter().map(resolve_system).collect()
}

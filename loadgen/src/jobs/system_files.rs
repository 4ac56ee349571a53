//! What the jobs do with system files: they check the program before any load, and keep a copy of
//! the file.

use std::fs;
use std::path::Path;

use telegraft_cluster::say;
use telegraft_formats::results::cause::{DELAYED_ACK, DELAYED_ACK_ADVICE};
use telegraft_formats::results::{ResultDir, ResultsError};
use telegraft_formats::systems::{System, SystemFile};
use telegraft_formats::workload::counted;
use telegraft_generator::engine::Stop;

use super::run::RunError;
use super::{JobError, ResumeError};
use crate::check::interface::{self, PeerLinks};
use crate::hosts::programs::file_newer_than;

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

/// Warns of each program that was modified after the suite in `directory` began.
pub(super) fn warn_of_changes(directory: &Path, systems: &[System]) {
    for file in systems.iter().filter_map(|system| system.file()) {
        let copy = directory.join(SystemFile::copy_name(&file.name));
        if let Some(path) = file_newer_than(file, &copy) {
            say!(
                "warning: {path} was modified after the suite began. The report pools the earlier runs with the new ones, \
                 so start a new suite if the change affects performance."
            );
        }
    }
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

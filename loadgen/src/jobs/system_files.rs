//! What the jobs do with system files: they check the program before any load, and record which
//! file and build they measure.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::Path;

use telegraft_formats::results::cause::{DELAYED_ACK, DELAYED_ACK_ADVICE};
use telegraft_formats::results::{Measurement, ResultDir, ResultsError, RunLine, SystemRecord};
use telegraft_formats::systems::System;
use telegraft_formats::workload::counted;
use telegraft_generator::engine::Stop;
use telegraft_types::say;

use super::program_files::{Build, Change};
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

/// Identifies the files of these systems in the result directory.
pub(super) fn record(systems: &[System], results: &ResultDir) -> Result<(), ResultsError> {
    for file in systems.iter().filter_map(|system| system.file()) {
        results.write_system(&SystemRecord::new(file))?;
    }
    Ok(())
}

/// Adds the files of a program's first cluster to the record of its system.
pub(super) fn record_build(
    system: System,
    build: &Build,
    results: &ResultDir,
) -> Result<(), ResultsError> {
    let Some(file) = system.file() else {
        return Ok(());
    };
    let mut record = SystemRecord::new(file);
    record.program_files = Some(build.record(file));
    results.write_system(&record)
}

/// Returns the `program_hash` of each system's `finished` runs, by the name of the system.
fn recorded_hashes(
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

/// The build that the finished runs of each user's program have measured, or what has changed since.
pub(super) type RecordedBuilds = BTreeMap<System, Result<Build, Change>>;

/// Compares the programs with those of the `finished` runs, without starting them.
pub(super) async fn recorded_builds(
    results: &ResultDir,
    systems: &[System],
    finished: &BTreeSet<String>,
) -> Result<RecordedBuilds, ResultsError> {
    let hashes = recorded_hashes(results, finished)?;
    let mut builds = BTreeMap::new();
    for &system in systems {
        let (Some(file), Some(&hash)) = (system.file(), hashes.get(system.name())) else {
            continue;
        };
        let record = results.read_system(&file.name)?;
        let build = blocking(
            move || match record.and_then(|record| record.program_files) {
                Some(files) => Build::recorded(file, &files, hash),
                // Only another version of Telegraft records no files, and a resume refuses that first.
                None => Err(Change::Unknown),
            },
        );
        builds.insert(system, build.await);
    }
    Ok(builds)
}

/// Makes a resumed suite expect the builds that its finished runs have measured. Warns of a modified
/// file that these do not cover.
pub(super) fn expect_builds(context: &JobContext, systems: &[System], mut builds: RecordedBuilds) {
    for &system in systems {
        let Some(file) = system.file() else {
            continue;
        };
        let build = builds.remove(&system).and_then(Result::ok);
        let is_hashed = |path: &Path| build.as_ref().is_some_and(|build| build.contains(path));
        let record = context.results.system_path(&file.name);
        if let Some(path) = file_newer_than(file, &record, is_hashed) {
            say!(
                "warning: {path} was modified after the suite began. The report pools the earlier runs with the new ones, \
                 so start a new suite if the change affects performance."
            );
        }
        if let Some(build) = build {
            lock(&context.builds).insert(system, build);
        }
    }
}

/// Returns the systems with the `names` that the suite in `results` lists. Each that is not built
/// in must be among the `given` ones, and its system file must be unchanged.
pub(super) fn resumed(
    results: &ResultDir,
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
        let record = results.read_system(name)?.ok_or_else(|| {
            ResultsError::io("read", &results.system_path(name))(ErrorKind::NotFound.into())
        })?;
        if record.xxh3 != SystemRecord::new(file).xxh3 {
            return Err(ResumeError::SystemFileChanged(file.path.clone()));
        }
        Ok(System::File(file))
    };
    names.iter().map(resolve_system).collect()
}

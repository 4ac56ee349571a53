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

use super::program_files::{Build, Builds, Step};
use super::run::RunError;
use super::{JobError, ResumeError};
use crate::check::interface::{self, PeerLinks};
use crate::threads::blocking;

/// Checks the responses of a cluster of this size, if the system has a file. Returns a warning if
/// they wait for a delayed ACK.
pub(super) async fn check(
    system: System,
    replicas: usize,
    links: PeerLinks,
    binary: &Path,
    builds: &Builds,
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
    let _ = builds.step(system, Step::BeforeStart { replicas }).await;
    let checking = interface::check(file, replicas, links, binary);
    let Some(checked) = stop.unless_stopped(checking).await else {
        return Err(JobError::in_run(&cluster)(RunError::Interrupted));
    };
    let _ = builds.step(system, Step::AfterCheck).await;
    let waits_for_ack = checked.map_err(JobError::in_run(&cluster))?;
    if !waits_for_ack {
        return Ok(None);
    }
    Ok(Some(format!(
        "warning: {system} {DELAYED_ACK}. {DELAYED_ACK_ADVICE}"
    )))
}

/// Identifies the system files and the builds of these systems in the result directory.
pub(super) fn record(
    systems: &[System],
    builds: &Builds,
    results: &ResultDir,
) -> Result<(), ResultsError> {
    for &system in systems {
        let Some(file) = system.file() else {
            continue;
        };
        let mut record = SystemRecord::new(file);
        record.program_files = builds.record(system);
        // An unchanged record is not written again, because each run would add an fsync.
        if results.read_system(&file.name).ok().flatten().as_ref() != Some(&record) {
            results.write_system(&record)?;
        }
    }
    Ok(())
}

/// Returns the builds that the `finished` runs of these systems have measured.
pub(super) async fn recorded_builds(
    results: &ResultDir,
    systems: &[System],
    finished: &BTreeSet<String>,
) -> Result<Builds, ResultsError> {
    // Stress runs and runs on hosts have no hash.
    let mut hashes = BTreeMap::<String, Option<u32>>::new();
    results.for_each(|_, line: RunLine| {
        if finished.contains(&line.run_id) {
            let hash = line.measures.value(Measurement::ProgramHash);
            let known = hashes.entry(line.system.to_string()).or_default();
            *known = hash.map(|hash| hash as u32).or(*known);
        }
    })?;
    let builds = Builds::default();
    for &system in systems {
        let (Some(file), Some(&hash)) = (system.file(), hashes.get(system.name())) else {
            continue;
        };
        let record = results.read_system(&file.name)?;
        let files = record.and_then(|record| record.program_files);
        let build = blocking(move || Build::recorded(file, files.as_ref(), hash));
        builds.insert(system, build.await);
    }
    Ok(builds)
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

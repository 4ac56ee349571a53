//! Guards the recordings of a job: `--record` must destroy nothing, and a resumed suite must replay
//! the same files.

use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use telegraft_cluster::say;
use telegraft_formats::results::{ResultDir, ResultsError};
use telegraft_formats::suite::SuiteError;
use telegraft_formats::workload::{Arrival, Workload};
use telegraft_generator::plan::Replay;

use super::ResumeError;

/// The file in a result directory that has the hashes of the replayed files.
const FILE: &str = "recordings.json";

fn replayed_file(workload: &Workload) -> Option<&Path> {
    match &workload.arrival {
        Arrival::Trace { file, .. } => Some(file),
        _ => None,
    }
}

/// Refuses to record over a file that one of the workloads replays, over a workload, suite or
/// system file, and over anything but a regular file.
pub(super) fn check_record<'a>(
    record: Option<&Path>,
    workloads: impl IntoIterator<Item = &'a Workload>,
) -> Result<(), SuiteError> {
    let Some(record) = record else {
        return Ok(());
    };
    let Ok(existing) = fs::metadata(record) else {
        return Ok(());
    };
    let is_same = |file: &&Path| {
        fs::metadata(file)
            .is_ok_and(|other| (other.dev(), other.ino()) == (existing.dev(), existing.ino()))
    };
    let mut replayed = workloads.into_iter().filter_map(replayed_file);
    let why = match replayed.find(is_same) {
        Some(file) => format!("{}, which this run replays", file.display()),
        None if record
            .extension()
            .is_some_and(|extension| extension == "toml") =>
        {
            "a configuration file".to_owned()
        }
        None if existing.is_file() => return Ok(()),
        None => "something that is not a regular file".to_owned(),
    };
    Err(SuiteError::Override(format!(
        "--record {} would replace {why}: name another file",
        record.display()
    )))
}

/// The files that a suite replays.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Replayed(Vec<HashedFile>);

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct HashedFile {
    file: String,
    xxh3: String,
}

impl Replayed {
    pub(super) fn from_runs<'a>(
        runs: impl Iterator<Item = (&'a Workload, Option<&'a Replay>)>,
    ) -> Self {
        let mut files = Vec::new();
        for (workload, replay) in runs {
            let (Some(file), Some(replay)) = (replayed_file(workload), replay) else {
                continue;
            };
            let hashed = HashedFile {
                file: file.display().to_string(),
                xxh3: format!("{:016x}", replay.trace.hash),
            };
            if !files.contains(&hashed) {
                files.push(hashed);
            }
        }
        Replayed(files)
    }

    /// Writes the hashes, if there are any.
    pub(super) fn write(&self, results: &ResultDir) -> Result<(), ResultsError> {
        if self.0.is_empty() {
            return Ok(());
        }
        results.write_json(FILE, self)
    }

    /// Checks that the suite in `directory` was begun with the same contents. The files may have
    /// moved.
    pub(super) fn check(&self, directory: &Path) -> Result<(), ResumeError> {
        if fs::metadata(directory.join(FILE))
            .is_err_and(|error| error.kind() == ErrorKind::NotFound)
        {
            for HashedFile { file, .. } in &self.0 {
                say!(
                    "warning: the results do not say whether {file} has changed since the suite began"
                );
            }
            return Ok(());
        }
        let Replayed(before) = ResultDir::open(directory)?.read_json(FILE)?;
        let is_new =
            |current: &&HashedFile| before.iter().all(|earlier| earlier.xxh3 != current.xxh3);
        match self.0.iter().find(is_new) {
            Some(changed) => Err(ResumeError::RecordingChanged(PathBuf::from(&changed.file))),
            None => Ok(()),
        }
    }
}

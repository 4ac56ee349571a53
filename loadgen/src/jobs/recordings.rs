//! Guards the recordings of a job: `--record` must destroy nothing, and a resumed suite must replay
//! the same files.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use telegraft_formats::home;
use telegraft_formats::results::{ResultDir, ResultsError};
use telegraft_formats::suite::SuiteError;
use telegraft_formats::workload::trace::{SetUp, is_recording};
use telegraft_formats::workload::{Arrival, Workload};
use telegraft_generator::plan::Replay;
use telegraft_types::say;

use super::ResumeError;

/// The file in a result directory that has the hashes of the replayed files.
const FILE: &str = "recordings.json";

fn replayed_file(workload: &Workload) -> Option<&Path> {
    match &workload.arrival {
        Arrival::Trace { file, .. } => Some(file),
        _ => None,
    }
}

/// Refuses to write a recording or its set-up over a file that one of the workloads replays, and over
/// anything but an earlier recording or an empty file.
pub(super) fn check_record<'a>(
    record: Option<&Path>,
    workloads: impl IntoIterator<Item = &'a Workload>,
) -> Result<(), SuiteError> {
    let Some(record) = record else {
        return Ok(());
    };
    let recordings: BTreeSet<&Path> = workloads.into_iter().filter_map(replayed_file).collect();
    let replayed: Vec<PathBuf> = recordings.into_iter().flat_map(with_set_up).collect();
    // A recording's set-up is replaced with it, even if it is damaged.
    let is_set_up = || record.is_file() && is_recording(record) || SetUp::read_for(record).is_ok();
    let protected = protected_content(record, &replayed, "recording", || is_recording(record))
        .or_else(|| protected_content(&SetUp::path_for(record), &replayed, "set-up", is_set_up));
    match protected {
        None => Ok(()),
        Some(what) => Err(SuiteError::Override(format!(
            "--record {} would replace {what}: name another file",
            record.display()
        ))),
    }
}

fn with_set_up(recording: &Path) -> [PathBuf; 2] {
    [recording.to_owned(), SetUp::path_for(recording)]
}

/// Describes what is at `path`, if `--record` must not replace it by a file of this `kind`.
fn protected_content(
    path: &Path,
    replayed: &[PathBuf],
    kind: &str,
    is_of_kind: impl FnOnce() -> bool,
) -> Option<String> {
    let existing = fs::metadata(path).ok()?;
    let is_same = |file: &&PathBuf| {
        fs::metadata(file)
            .is_ok_and(|other| (other.dev(), other.ino()) == (existing.dev(), existing.ino()))
    };
    if let Some(file) = replayed.iter().find(is_same) {
        Some(format!("{}, which this run replays", file.display()))
    } else if !existing.is_file() {
        Some(format!("{}, which is not a regular file", path.display()))
    } else if existing.len() > 0 && !is_of_kind() {
        Some(format!("{}, which is not a {kind}", path.display()))
    } else {
        None
    }
}

/// The files that a suite replays.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Replayed(Vec<HashedFile>);

#[derive(Debug, Serialize, Deserialize)]
struct HashedFile {
    file: PathBuf,
    xxh3: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    set_up_xxh3: Option<String>,
    /// The workloads in which the file's times were spread. Each has its own columns and window.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    spread_in: BTreeSet<String>,
    /// The time that a whole replay takes, by workload. Reports say if a run was shorter.
    #[serde(default)]
    replay_s: BTreeMap<String, f64>,
}

impl Replayed {
    pub(super) fn from_runs<'a>(
        runs: impl Iterator<Item = (&'a Workload, Option<&'a Replay>)>,
    ) -> Self {
        let mut files: Vec<HashedFile> = Vec::new();
        for (workload, replay) in runs {
            let (Arrival::Trace { file, speed, .. }, Some(replay)) = (&workload.arrival, replay)
            else {
                continue;
            };
            let known = files.iter().position(|known| known.file == *file);
            let index = known.unwrap_or(files.len());
            if known.is_none() {
                files.push(HashedFile {
                    file: file.clone(),
                    xxh3: format!("{:016x}", replay.trace.hash),
                    set_up_xxh3: replay.set_up_hash().map(|hash| format!("{hash:016x}")),
                    spread_in: BTreeSet::new(),
                    replay_s: BTreeMap::new(),
                });
            }
            if let Some(length) = replay.length(*speed) {
                let name = workload.name.clone();
                files[index].replay_s.insert(name, length.as_secs_f64());
            }
            if replay.is_spread() {
                files[index].spread_in.insert(workload.name.clone());
            }
        }
        Replayed(files)
    }

    /// Writes the hashes, if there are any.
    pub(super) fn write(mut self, results: &ResultDir) -> Result<(), ResultsError> {
        if self.0.is_empty() {
            return Ok(());
        }
        for hashed in &mut self.0 {
            hashed.file = home::stored_path(&hashed.file, results.path());
        }
        results.write_json(FILE, &self)
    }

    /// Checks that the suite in `directory` was begun with the same contents and set-ups. The files
    /// may have moved.
    pub(super) fn check(&self, directory: &Path) -> Result<(), ResumeError> {
        let before = Replayed::read(directory)?;
        for current in &self.0 {
            let file = current.file.display();
            if before.is_empty() {
                say!(
                    "warning: the results do not say whether {file} has changed since the suite began"
                );
            }
            if let Some(changed) = current.changed_path(&before) {
                return Err(ResumeError::RecordingChanged(changed));
            }
        }
        Ok(())
    }

    /// Returns no files if the results are older than their list.
    fn read(directory: &Path) -> Result<Vec<HashedFile>, ResultsError> {
        match fs::metadata(directory.join(FILE)) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
            _ => ResultDir::open(directory)?.read_json(FILE),
        }
    }
}

impl HashedFile {
    /// Returns the path of the recording or of its set-up, if it differs from those `before`.
    /// Results that list no files had no set-up.
    fn changed_path(&self, before: &[HashedFile]) -> Option<PathBuf> {
        let path = self.file.clone();
        let mut set_ups: Vec<Option<&String>> = before
            .iter()
            .filter(|earlier| earlier.xxh3 == self.xxh3)
            .map(|earlier| earlier.set_up_xxh3.as_ref())
            .collect();
        if before.is_empty() {
            set_ups.push(None);
        }
        if set_ups.is_empty() {
            Some(path)
        } else if set_ups.contains(&self.set_up_xxh3.as_ref()) {
            None
        } else {
            Some(SetUp::path_for(&path))
        }
    }
}

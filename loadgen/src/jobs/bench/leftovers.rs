//! The replicas' data that killed runs of a suite have left behind.
//!
//! A log that `failures.csv` cites as `data/…` is in `before-resume/<n>/data/…` after a resume,
//! unless its run reused an earlier run's cluster.

use std::collections::BTreeSet;
use std::fs::{self, DirEntry};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use telegraft_formats::results::{PROBE_FILE, ResultDir, ResultsError, is_mac_companion};

use crate::jobs::{DATA, ResumeError};

/// What killed runs have left in the data directory of a suite that is resumed.
#[derive(Debug)]
pub(super) struct Leftovers {
    data_dir: PathBuf,
    /// The directories of the killed runs.
    run_dirs: Vec<PathBuf>,
    /// The files with which the disk was measured.
    probe_files: Vec<PathBuf>,
}

impl Leftovers {
    /// Finds the data of the clusters that are named after the `killed` runs. The data of other
    /// runs stays: a finished run keeps its data if the audit found something.
    ///
    /// # Errors
    /// When something that no run has made is in the way, or a directory cannot be read.
    pub(super) fn find(
        results: &ResultDir,
        killed: &BTreeSet<String>,
    ) -> Result<Leftovers, ResumeError> {
        let data_dir = results.path().join(DATA);
        let mut run_dirs = Vec::new();
        let mut probe_files = Vec::new();
        // Do not follow symbolic links: a run makes none.
        if is_directory(&data_dir)? {
            for entry in fs::read_dir(&data_dir).map_err(ResultsError::io("read", &data_dir))? {
                let entry = entry.map_err(ResultsError::io("read", &data_dir))?;
                if is_probe(&entry).map_err(ResultsError::io("inspect", &entry.path()))? {
                    probe_files.push(entry.path());
                }
            }
            for run in killed {
                let path = data_dir.join(run);
                if is_directory(&path)? {
                    check_run(&path)?;
                    run_dirs.push(path);
                }
            }
        }
        Ok(Leftovers {
            data_dir,
            run_dirs,
            probe_files,
        })
    }

    pub(super) fn has_data(&self, run: &str) -> bool {
        self.data_dir.join(run).exists()
    }

    /// Moves the replicas' data and logs of the `repeated` runs into `backup`. They may show why a
    /// run or its audit failed.
    pub(super) fn move_data(
        &self,
        repeated: &BTreeSet<String>,
        backup: &Path,
    ) -> Result<(), ResultsError> {
        let backup = backup.join(DATA);
        for run in repeated.iter().filter(|run| self.has_data(run)) {
            let from = self.data_dir.join(run);
            fs::create_dir_all(&backup).map_err(ResultsError::io("make", &backup))?;
            fs::rename(&from, backup.join(run)).map_err(ResultsError::io("move", &from))?;
        }
        Ok(())
    }

    /// Removes what was found, and creates the data directory if it is absent.
    ///
    /// # Errors
    /// When a directory cannot be removed or created.
    pub(super) fn clear(self) -> Result<(), ResultsError> {
        for run in &self.run_dirs {
            fs::remove_dir_all(run).map_err(ResultsError::io("remove", run))?;
        }
        for probe in &self.probe_files {
            fs::remove_file(probe).map_err(ResultsError::io("remove", probe))?;
        }
        fs::create_dir_all(&self.data_dir).map_err(ResultsError::io("make", &self.data_dir))
    }
}

/// Checks that a run's directory has nothing but the data of a local cluster.
fn check_run(path: &Path) -> Result<(), ResumeError> {
    for entry in fs::read_dir(path).map_err(ResultsError::io("read", path))? {
        let entry = entry.map_err(ResultsError::io("read", path))?;
        let is_ours =
            is_cluster_entry(&entry).map_err(ResultsError::io("inspect", &entry.path()))?;
        if !is_ours && !is_mac_companion(&entry.file_name()) {
            return Err(ResumeError::NotOurs(entry.path()));
        }
    }
    Ok(())
}

/// Whether there is a directory at `path`. Anything else there, a symbolic link too, is an error.
fn is_directory(path: &Path) -> Result<bool, ResumeError> {
    match fs::symlink_metadata(path) {
        Ok(found) if found.is_dir() => Ok(true),
        Ok(_) => Err(ResumeError::NotOurs(path.to_owned())),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        Err(error) => Err(ResultsError::io("inspect", path)(error).into()),
    }
}

/// Whether the entry is a file with which a killed job measured the disk.
fn is_probe(entry: &DirEntry) -> io::Result<bool> {
    let name = entry.file_name();
    let pid = name.to_str().and_then(|name| name.strip_prefix(PROBE_FILE));
    let has_probe_name = pid.is_some_and(|id| id.parse::<u32>().is_ok());
    Ok(has_probe_name && entry.file_type()?.is_file())
}

/// Whether a local cluster makes an entry of this name and type in its directory: `cluster.json`,
/// and `node-1` and `node-1.log` for each replica.
fn is_cluster_entry(entry: &DirEntry) -> io::Result<bool> {
    let kind = entry.file_type()?;
    let name = entry.file_name();
    let Some(name) = name.to_str() else {
        return Ok(false);
    };
    let is_number = |text: &str| text.parse::<u64>().is_ok();
    Ok(match name.strip_prefix("node-") {
        Some(node) if kind.is_dir() => is_number(node),
        Some(node) => kind.is_file() && node.strip_suffix(".log").is_some_and(is_number),
        None => kind.is_file() && matches!(name, "cluster.json" | "cluster.json.new"),
    })
}

//! Clears the result directory of a job that ended during its pilot runs, so that the same command
//! works again.

use std::fs;
use std::path::Path;

use telegraft_formats::results::{ResultDir, ResultsError};

use crate::jobs::{DATA, SCRATCH};

/// The directory of a pilot run's replicas, inside [`DATA`].
pub(crate) const DIRECTORY: &str = "pilot";

/// Empties `path` if it contains only what a job creates before it writes `suite.toml`.
///
/// # Errors
/// When that job still runs, or a directory cannot be removed.
pub(crate) fn clear_leftovers(path: &Path) -> Result<(), ResultsError> {
    let is_leftover = |name: &str| match name {
        DATA => has_only(&path.join(DATA), |name| name == DIRECTORY),
        _ => matches!(name, "in-use" | "latency") || name.starts_with(SCRATCH),
    };
    let has_empty_latency_dir = has_only(&path.join("latency"), |_| false);
    if has_empty_latency_dir && has_only(path, is_leftover) {
        // The lock removes its own file.
        let _locked = ResultDir::open_to_write(path)?;
        let entries = fs::read_dir(path).map_err(ResultsError::io("read", path))?;
        for entry in entries.flatten() {
            let leftover = entry.path();
            if leftover.is_dir() {
                fs::remove_dir_all(&leftover).map_err(ResultsError::io("remove", &leftover))?;
            }
        }
    }
    Ok(())
}

/// Whether `directory` is readable, and `is_allowed` accepts the name of each entry.
fn has_only(directory: &Path, is_allowed: impl Fn(&str) -> bool) -> bool {
    let Ok(mut entries) = fs::read_dir(directory) else {
        return false;
    };
    entries.all(|entry| entry.is_ok_and(|entry| is_allowed(&entry.file_name().to_string_lossy())))
}

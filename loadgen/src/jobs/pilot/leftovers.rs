//! Clears the result directory of a job that ended during its pilot runs, so that the same command works again.

use std::fs;
use std::path::Path;

use telegraft_formats::results::{ResultDir, ResultsError};

use crate::jobs::{DATA, SCRATCH};

/// The directory of a pilot run's replicas, inside [`DATA`].
pub(crate) const DIRECTORY: &str = "pilot";

/// Empties `path` if it has nothing but what a job makes before it stores its suite.
///
/// # Errors
/// When that job still runs, or a directory cannot be removed.
pub(crate) fn clear_leftovers(path: &Path) -> Result<(), ResultsError> {
    let is_leftover = |name: &str| match name {
        DATA => has_only(&path.join(DATA), |name| name == DIRECTORY),
        _ => matches!(name, "in-use" | "latency") || name.starts_with(SCRATCH),
    };
    if has_only(&path.join("latency"), |_| false) && has_only(path, is_leftover) {
        // The lock removes its own file.
        let _locked = ResultDir::open_to_write(path)?;
        let entries = fs::read_dir(path).map_err(ResultsError::io("read", path))?;
        for left in entries
            .flatten()
            .map(|it| it.path())
            .filter(|it| it.is_dir())
        {
            fs::remove_dir_all(&left).map_err(ResultsError::io("remove", &left))?;
        }
    }
    Ok(())
}

fn has_only(directory: &Path, is_such: impl Fn(&str) -> bool) -> bool {
    let is_such = |entry: fs::DirEntry| is_such(&entry.file_name().to_string_lossy());
    fs::read_dir(directory).is_ok_and(|mut all| all.all(|it| it.is_ok_and(is_such)))
}

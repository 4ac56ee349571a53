//! `bench.unfinished`: the runs that `bench` has set out to make, until it has made them all.
//!
//! `suite.toml` cannot show an early end: a system may have been skipped, and a user may have
//! removed rows.

use std::fs;
use std::io::ErrorKind;

use super::directory::ResultDir;
use super::error::ResultsError;

impl ResultDir {
    /// The name of the file, which has one run id in each line.
    pub const UNFINISHED_RUNS: &'static str = "bench.unfinished";

    /// Records the runs that the suite is about to make.
    pub fn write_unfinished_runs(&self, ids: &[&str]) -> Result<(), ResultsError> {
        let text: String = ids.iter().flat_map(|id| [*id, "\n"]).collect();
        self.write(Self::UNFINISHED_RUNS, text.as_bytes())
    }

    /// Reads the runs that an unfinished suite set out to make.
    pub fn read_unfinished_runs(&self) -> Result<Vec<String>, ResultsError> {
        let text = self.read(Self::UNFINISHED_RUNS)?;
        Ok(text.split_whitespace().map(str::to_owned).collect())
    }

    /// Records that the suite has finished.
    pub fn remove_unfinished_runs(&self) -> Result<(), ResultsError> {
        let path = self.path().join(Self::UNFINISHED_RUNS);
        match fs::remove_file(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            removed => removed.map_err(ResultsError::io("remove", &path)),
        }
    }
}

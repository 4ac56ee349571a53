//! Notices that the log's newest segments may be missing.

use std::fmt;
use std::path::{Path, PathBuf};

use super::sealed;
use super::segment::{file_name, parse_file_name};
use crate::env::Disk;

/// The segment after the newest one in a directory. It has probably existed, because a segment gets
/// its index file only when the next one begins. A crash can leave the same files, so this is no
/// error.
#[derive(Debug)]
pub struct MissingSegment(PathBuf);

impl MissingSegment {
    /// Checks the log in `data_dir`. ⚠ Call it before the log is opened for writing, which removes
    /// the index file. Opening also reports a directory that cannot be listed.
    pub fn find(disk: &dyn Disk, data_dir: &Path) -> Option<MissingSegment> {
        let dir = data_dir.join("log");
        let names = disk.list(&dir).ok()?;
        let sequences = names.iter().filter_map(|name| parse_file_name(name));
        let newest = sequences.max()?;
        let index_file = sealed::path(&dir, newest);
        let is_sealed = names.iter().any(|name| index_file.ends_with(name));
        is_sealed.then(|| MissingSegment(dir.join(file_name(newest.saturating_add(1)))))
    }
}

impl fmt::Display for MissingSegment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "the log segment {} and later ones may be missing, with acknowledged messages: the \
             segment before it has an index file. A crash can leave the same files. If this \
             directory is a copy, stop the replica, move the directory away, and copy the original \
             again. The moved directory holds any messages that were sent meanwhile",
            self.0.display()
        )
    }
}

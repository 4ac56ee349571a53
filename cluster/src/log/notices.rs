//! Small files that keep what peers have told a replica about its own data directory.

use std::path::Path;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::files;
use super::identity::{IdentityError, load_file, store_file};
use crate::env::Disk;
use crate::raft::{LogIndex, Term};

/// A file that records what a peer has reported about this data directory. Most data directories have no such file.
pub trait Notice: Serialize + DeserializeOwned {
    /// The name of the file.
    const FILE: &str;

    /// Reads the file; none if it does not exist.
    fn load(disk: &dyn Disk, dir: &Path) -> Result<Option<Self>, IdentityError> {
        load_file(disk, dir, Self::FILE)
    }

    /// Writes the file durably.
    fn store(&self, disk: &dyn Disk, dir: &Path) -> Result<(), IdentityError> {
        store_file(disk, dir, Self::FILE, self)
    }

    /// Removes the file, if it exists.
    fn remove(disk: &dyn Disk, dir: &Path) -> Result<(), IdentityError> {
        let path = dir.join(Self::FILE);
        files::remove_if_there(disk, &path).map_err(IdentityError::io("remove", &path))
    }
}

/// Marks the directory as a stale copy, such as a restored backup. The replica must not vote for a log that ends before this
/// entry. Marks are ordered as Raft compares logs: by term, then by index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct StaleCopy {
    pub(crate) term: Term,
    pub(crate) index: LogIndex,
}

impl Notice for StaleCopy {
    const FILE: &str = "refill.json";
}

/// The cluster knows this replica with another data directory, so the replica must not start.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Lost {
    /// What happened and what to do, for the operator.
    pub reason: String,
}

impl Notice for Lost {
    const FILE: &str = "lost.json";
}

/// A leader has another entry in the place of one that is committed here. The replica must not start, because it would have
/// forgotten the commit, and the leader would overwrite the entry.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct LastCopy {
    pub(crate) index: LogIndex,
}

impl Notice for LastCopy {
    const FILE: &str = "last-copy.json";
}

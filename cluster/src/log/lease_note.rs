//! `lease.json` tells a restarted replica how long to refuse votes. Without it, the replica waits the longest time.

use std::io;
use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::files;
use crate::env::Disk;
use crate::raft::Term;

const FILE: &str = "lease.json";

/// Records that the lease of the leader of `term` relies on followers refusing votes for the time `promise`.
///
/// ⚠ A term has one leader, and the promise that it needs never changes. So the note stays true, whichever version runs in the
/// directory later. Without the note, a replica only waits longer. So the file needs no sync, and may be old, damaged or missing.
///
/// ⚠ An older copy of the directory has forgotten later leaders, which may need the longest promise. So a replica must
/// not start from the copy within 600 ms after the original has stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LeaseNote {
    pub(crate) term: Term,
    pub(crate) promise: Duration,
}

impl LeaseNote {
    /// Reads the note; none if the file is missing or damaged.
    pub(crate) fn load(disk: &dyn Disk, dir: &Path) -> Option<Self> {
        let bytes = files::read_whole(disk, &dir.join(FILE)).ok()??;
        files::decode_fields(&bytes).ok()
    }

    pub(crate) fn store(self, disk: &dyn Disk, dir: &Path) -> io::Result<()> {
        LeaseNote::remove(disk, dir)?;
        let file = disk.create(&dir.join(FILE))?;
        file.write_at(0, &files::encode_fields(&self))
    }

    pub(crate) fn remove(disk: &dyn Disk, dir: &Path) -> io::Result<()> {
        files::remove_if_there(disk, &dir.join(FILE))
    }
}

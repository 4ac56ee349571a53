//! A file that reserves disk space, so that retention can free a full disk.
//!
//! Before a replica can remove a segment, it must store the command that drops the messages, a checkpoint, and the header of
//! another segment. It removes the ballast to get space for these, and makes it again before its next usual segment.
//!
//! The ballast has two parts. Clients' entries may use the first part, because some are always in flight when the disk
//! fills, and the drop command follows them. A leader keeps its uncommitted entries within that part
//! (`node/consensus/admission.rs`). The second part is only for writes that free the disk.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::checkpoint;
use super::files::remove_if_there;
use super::segment::MAX_SEGMENT_BYTES;
use crate::env::{Disk, Space};

const FILE: &str = "ballast";
/// The least space to reserve for a checkpoint, in bytes. A checkpoint's digests alone grow to this size.
const LEAST_CHECKPOINT_BYTES: u64 = 1 << 20;
/// The most bytes for entries that precede the command that drops messages. A leader has no more bytes uncommitted.
const MOST_ENTRY_BYTES: u64 = 16 << 20;
/// `LEAST_CHECKPOINT_BYTES` and `MOST_ENTRY_BYTES` are each capped at the disk's size divided by this number.
const ESTIMATE_DIVISOR: u64 = 32;
/// The whole ballast takes at most the disk's size divided by this number.
const BALLAST_DIVISOR: u64 = 4;

/// The space for entries on a disk, in bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FreeSpace {
    /// The bytes that stay free after the whole ballast and one more segment; none if these two do not fit.
    pub(crate) beside_ballast: Option<u64>,
    /// The size of the ballast's part for clients' entries; the maximum if the disk's size is unknown.
    pub(crate) in_ballast: u64,
}

/// The ballast of a data directory. All its state is on the disk, so several actors may have a clone. Its calls block.
#[derive(Clone, Debug)]
pub(crate) struct Ballast {
    disk: Arc<dyn Disk>,
    directory: PathBuf,
    /// The usual length of a segment.
    segment_bytes: u64,
}

impl Ballast {
    pub(crate) fn new(disk: Arc<dyn Disk>, directory: &Path, segment_bytes: u64) -> Self {
        Ballast {
            disk,
            directory: directory.to_owned(),
            segment_bytes: segment_bytes.min(MAX_SEGMENT_BYTES),
        }
    }

    pub(crate) fn measure_free_space(&self) -> FreeSpace {
        let space = self.disk.space(&self.directory);
        FreeSpace {
            beside_ballast: space.map_or(Some(u64::MAX), |space| self.free_bytes_in(space)),
            in_ballast: space.map_or(MOST_ENTRY_BYTES, entry_bytes),
        }
    }

    /// Grows the ballast to its full size, if that leaves space for one more segment. Returns whether both fit.
    pub(super) fn fill(&self) -> bool {
        let Some(space) = self.disk.space(&self.directory) else {
            return true;
        };
        let fits = self.free_bytes_in(space).is_some();
        let wanted = self.wanted_bytes(space);
        if fits && self.length(FILE) < wanted {
            let path = self.directory.join(FILE);
            let file = self.disk.open(&path).or_else(|_| self.disk.create(&path));
            // The replica works without a ballast, too.
            if let Err(error) = file.and_then(|file| file.allocate(wanted)) {
                tracing::warn!("cannot allocate {}: {error}", path.display());
            }
        }
        fits
    }

    /// Removes the ballast.
    pub(crate) fn release(&self) {
        let path = self.directory.join(FILE);
        if let Err(error) = remove_if_there(self.disk.as_ref(), &path) {
            tracing::warn!("cannot remove {}: {error}", path.display());
        }
    }

    /// Whether entries may use `bytes` of the released ballast. ⚠ They never get the checkpoint's space: without a
    /// checkpoint, no segment can be removed. Unless they `help_free_space`, they get only the ballast's first part.
    pub(super) fn can_spare(&self, bytes: u64, help_free_space: bool) -> bool {
        self.disk.space(&self.directory).is_some_and(|space| {
            let mut kept = self.checkpoint_bytes(space);
            if !help_free_space {
                kept = kept.max(self.wanted_bytes(space) - entry_bytes(space));
            }
            space.free_bytes >= bytes + kept
        })
    }

    fn free_bytes_in(&self, space: Space) -> Option<u64> {
        let needed = self.wanted_bytes(space) + self.segment_bytes;
        (space.free_bytes + self.length(FILE)).checked_sub(needed)
    }

    fn wanted_bytes(&self, space: Space) -> u64 {
        // Reserve twice the checkpoint's size, because the state may grow before the ballast is needed.
        (2 * self.checkpoint_bytes(space) + entry_bytes(space))
            .min(space.total_bytes / BALLAST_DIVISOR)
    }

    /// The space for a new checkpoint next to the old one.
    fn checkpoint_bytes(&self, space: Space) -> u64 {
        let least = LEAST_CHECKPOINT_BYTES.min(space.total_bytes / ESTIMATE_DIVISOR);
        self.length(checkpoint::FILE).max(least)
    }

    /// The length of a file in the data directory; 0 if it is missing.
    fn length(&self, name: &str) -> u64 {
        let file = self.disk.open(&self.directory.join(name));
        file.and_then(|file| file.len()).unwrap_or(0)
    }
}

/// The length of the ballast's first part.
fn entry_bytes(space: Space) -> u64 {
    MOST_ENTRY_BYTES.min(space.total_bytes / ESTIMATE_DIVISOR)
}

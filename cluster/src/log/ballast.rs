//! A file that keeps disk space back, so that retention can free a full disk.
//!
//! Before a replica can remove a segment, it must store the command that drops the messages, a checkpoint, and the header of
//! another segment. It removes the ballast to get room for these, and makes it again before its next usual segment.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::checkpoint;
use super::files::remove_if_there;
use super::segment::MAX_SEGMENT_BYTES;
use crate::env::{Disk, Space};

const FILE: &str = "ballast";
/// The assumed length of a checkpoint that is shorter or does not exist yet, in bytes. Its digests alone grow to this.
const LEAST_CHECKPOINT_BYTES: u64 = 1 << 20;
/// The most room for entries that wait before the command that drops messages, in bytes. A leader has no more open.
const MOST_ENTRY_BYTES: u64 = 16 << 20;
/// Each of these two guesses takes at most this fraction of the disk.
const GUESS_PART: u64 = 32;
/// The whole ballast takes at most this fraction of the disk.
const MOST_PART: u64 = 4;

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

    /// Whether the disk has room for the whole ballast and one more segment.
    pub(crate) fn leaves_room_for_segment(&self) -> bool {
        let space = self.disk.space(&self.directory);
        space.is_none_or(|space| self.fits(space))
    }

    /// Brings the ballast to its size, if that leaves room for one more segment. Returns whether it does.
    pub(super) fn fill(&self) -> bool {
        let Some(space) = self.disk.space(&self.directory) else {
            return true;
        };
        let fits = self.fits(space);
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

    /// Whether a checkpoint still fits if the log takes so many more bytes.
    pub(super) fn leaves_room_for_checkpoint(&self, bytes: u64) -> bool {
        let space = self.disk.space(&self.directory);
        space.is_some_and(|space| space.free_bytes >= bytes + self.checkpoint_bytes(space))
    }

    fn fits(&self, space: Space) -> bool {
        space.free_bytes + self.length(FILE) >= self.wanted_bytes(space) + self.segment_bytes
    }

    fn wanted_bytes(&self, space: Space) -> u64 {
        let entries = MOST_ENTRY_BYTES.min(space.total_bytes / GUESS_PART);
        // The state grows until the ballast is needed.
        (2 * self.checkpoint_bytes(space) + entries).min(space.total_bytes / MOST_PART)
    }

    /// Room for a new checkpoint next to the old one.
    fn checkpoint_bytes(&self, space: Space) -> u64 {
        let least = LEAST_CHECKPOINT_BYTES.min(space.total_bytes / GUESS_PART);
        self.length(checkpoint::FILE).max(least)
    }

    /// The length of a file in the data directory; 0 if it is missing.
    fn length(&self, name: &str) -> u64 {
        let file = self.disk.open(&self.directory.join(name));
        file.and_then(|file| file.len()).unwrap_or(0)
    }
}

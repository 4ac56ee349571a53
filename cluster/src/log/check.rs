//! Checks the sealed segments that recovery has not read.

use super::recovery::{Recovery, SegmentFile};
use super::sealed::Sealed;
use super::{LogError, LogReader};
use crate::codec::DecodeError;
use crate::raft::Payload;

/// A check of sealed segments, one after the other. It reads the same bytes as recovery would, and reports the same
/// errors.
#[derive(Debug)]
pub struct Check {
    reader: LogReader,
    understands: fn(&[u8]) -> Result<(), DecodeError>,
    /// The next segment.
    next: u64,
    /// The last segment to check.
    through: u64,
    recovery: Option<Recovery>,
    /// The summary of the segment that was checked last.
    read: Option<Sealed>,
}

impl Check {
    pub(super) fn new(
        reader: LogReader,
        oldest: u64,
        through: u64,
        understands: fn(&[u8]) -> Result<(), DecodeError>,
    ) -> Self {
        Check {
            reader,
            understands,
            next: oldest,
            through,
            recovery: None,
            read: None,
        }
    }

    /// Checks the next segment. Returns false once all are checked. It blocks.
    ///
    /// # Errors
    /// [`LogError::Corrupt`] if durable bytes have changed since they were written; [`LogError::Later`] if a later
    /// version wrote them; or an error of the system.
    pub fn check_next(&mut self) -> Result<bool, LogError> {
        self.skip_removed();
        if self.through < self.next && self.read.is_none() {
            return Ok(false);
        }
        let shared = &self.reader.shared;
        let (disk, dir) = (shared.disk.as_ref(), &shared.dir);
        let segment = match SegmentFile::open(disk, dir, self.next) {
            Err(error) => {
                // Retention may have removed the segment during the check.
                return if self.skip_removed() {
                    Ok(true)
                } else {
                    Err(error)
                };
            }
            segment => segment?,
        };
        let recovery = self
            .recovery
            .get_or_insert_with(|| Recovery::new(&segment, self.understands));
        recovery.begin(&segment)?;
        // The header of this segment has shown that the previous segment is complete.
        if let Some(read) = self.read.take()
            && let Some(sealed) = Sealed::read(disk, dir, read.id)
        {
            debug_assert_eq!(sealed, read, "the index file describes its segment");
        }
        if self.next > self.through {
            let later = recovery.later.take();
            return self.is_understood(later).map(|()| false);
        }
        self.read = Some(recovery.read_sealed(&segment)?);
        recovery.clear_index();
        self.next += 1;
        Ok(true)
    }

    /// Skips to the log's first segment if retention has removed the next segment to check. Returns whether it skipped.
    fn skip_removed(&mut self) -> bool {
        let oldest = self.reader.shared.index().oldest;
        let removed = self.next < oldest;
        if removed {
            (self.next, self.recovery, self.read) = (oldest, None, None);
        }
        removed
    }

    /// Fails if the log still holds the entry that a later version wrote. Another entry may have superseded it.
    fn is_understood(&self, later: Option<(u64, LogError)>) -> Result<(), LogError> {
        let Some((index, error)) = later else {
            return Ok(());
        };
        match self.reader.read(index, index, 0)?.first() {
            Some(entry) if matches!(&entry.payload, Payload::Command(command) if (self.understands)(command).is_err()) => {
                Err(error)
            }
            _ => Ok(()),
        }
    }
}

//! Begins the next segment.
//!
//! If a usual one does not fit, the log may make short ones. The header of a short segment lets it remove the segments that
//! it has dropped. With retention, short segments also take the entries that lead to such a drop.

use super::{Log, Segment};
use crate::log::ballast::Ballast;
use crate::log::create::{header, make_segment};
use crate::log::sealed::Sealed;
use crate::log::segment::Header;
use crate::log::{LogError, LogOptions};

/// The length of a short segment, in bytes, unless its first batch needs more.
const SHORT_BYTES: u64 = 64 << 10;

impl Log {
    /// Lets the log keep a ballast. With `can_be_freed`, entries get its room when the disk is full.
    pub(crate) fn keep_ballast(&mut self, ballast: Ballast, can_be_freed: bool) {
        self.ballast = Some(ballast);
        self.can_be_freed = can_be_freed;
    }

    /// Makes room for a batch of `bytes` that does not fit into the current segment. Returns false if the disk is full.
    pub(super) fn make_room(&mut self, bytes: u64) -> Result<bool, LogError> {
        if self.next_usual_segment(bytes)? || bytes <= self.room() {
            return Ok(true);
        }
        let Some(ballast) = self.ballast.as_ref().filter(|_| self.can_be_freed) else {
            return Ok(false);
        };
        ballast.release();
        // ⚠ Entries must not take the room of the checkpoint: without it, nothing can be removed.
        if !ballast.leaves_room_for_checkpoint(bytes.max(SHORT_BYTES)) {
            return Ok(false);
        }
        let segment = self.make_short(&self.next_header(), bytes)?;
        Ok(segment.map(|segment| self.go_on_in(segment)).is_some())
    }

    /// Begins a usual segment with room for a batch of `bytes`. If the disk is full, it first removes the dropped segments.
    /// Returns false if that does not help.
    pub(super) fn next_usual_segment(&mut self, bytes: u64) -> Result<bool, LogError> {
        let mut segment = self.make_usual(&self.next_header(), bytes)?;
        if segment.is_none()
            && self.oldest_file < self.oldest
            && let Some(short) = self.make_short(&self.next_header(), 0)?
        {
            self.go_on_in(short);
            segment = self.make_usual(&self.next_header(), bytes)?;
        }
        Ok(segment.map(|segment| self.go_on_in(segment)).is_some())
    }

    /// Makes a usual segment; none if it does not fit next to the ballast.
    pub(super) fn make_usual(
        &mut self,
        header: &Header,
        bytes: u64,
    ) -> Result<Option<Segment>, LogError> {
        if !self.allocator.is_preparing() && !self.ballast.as_ref().is_none_or(Ballast::fill) {
            return Ok(None);
        }
        let made = self.make(header, bytes, self.options.segment_bytes)?;
        self.is_short &= made.is_none();
        Ok(made)
    }

    /// Makes a short segment in the room of the ballast; none if the disk is full all the same.
    pub(super) fn make_short(
        &mut self,
        header: &Header,
        bytes: u64,
    ) -> Result<Option<Segment>, LogError> {
        if let Some(ballast) = &self.ballast {
            ballast.release();
        }
        let made = self.make(header, bytes, SHORT_BYTES.min(self.options.segment_bytes))?;
        self.is_short |= made.is_some();
        Ok(made)
    }

    fn make(
        &mut self,
        header: &Header,
        bytes: u64,
        segment_bytes: u64,
    ) -> Result<Option<Segment>, LogError> {
        let options = LogOptions {
            segment_bytes,
            ..self.options
        };
        let allocator = &mut self.allocator;
        make_segment(&self.disk, &self.dir, header, bytes, &options, allocator)
    }

    /// The header of the next segment.
    fn next_header(&self) -> Header {
        header(
            self.segment.id.sequence + 1,
            self.oldest,
            self.next_batch,
            &self.contents,
            self.options.seed,
        )
    }

    /// Seals the current segment, and appends to a new one from now on.
    fn go_on_in(&mut self, segment: Segment) {
        let id = self.segment.id;
        let sealed = Sealed {
            id,
            next_batch: self.next_batch,
            end: self.segment.end,
            changes: self.contents.changes(),
            index: self.shared.index().segment(id).cloned(),
        };
        self.sealed_files.write(vec![sealed]);
        self.contents.next_segment();
        self.stage.next_segment(segment.id);
        self.zeros.next_segment();
        self.segment = segment;
        self.remove_old_segments();
    }
}

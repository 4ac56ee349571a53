//! Begins the next segment.
//!
//! A header names the log's oldest segment, so the log can remove dropped segments only after it has written a new header. If a
//! usual segment does not fit, a short one carries that header. With retention, short segments also take the entries that lead to a drop.

use super::{DropsMessages, Log, Segment};
use crate::log::ballast::Ballast;
use crate::log::create::{header, make_segment};
use crate::log::sealed::Sealed;
use crate::log::segment::Header;
use crate::log::{LogError, LogOptions};
use crate::raft::Payload;

/// The longest short segment, in bytes, unless its first batch needs more.
const SHORT_BYTES: u64 = 64 << 10;
/// A short segment is also at most 1/8 of a usual one. On a small disk, its unused end would otherwise take the space that
/// dropping messages needs.
const SHORT_DIVISOR: u64 = 8;

impl Log {
    /// Gives the log a ballast file. Entries may use the ballast's space only if `drops_messages` is set. That function
    /// recognises the commands that free disk space.
    pub(crate) fn keep_ballast(&mut self, ballast: Ballast, drops_messages: Option<DropsMessages>) {
        self.ballast = Some(ballast);
        self.drops_messages = drops_messages;
    }

    /// Makes space for a batch of `bytes` that does not fit into the current segment. Returns false if the disk is full.
    pub(super) fn make_space(&mut self, bytes: u64) -> Result<bool, LogError> {
        if self.next_usual_segment(bytes)? || bytes <= self.space_left() {
            return Ok(true);
        }
        let (Some(ballast), Some(drops_messages)) = (&self.ballast, self.drops_messages) else {
            return Ok(false);
        };
        // Dropping messages needs a leader, so votes and a leader's no-op may use the ballast too.
        let mut entries = self.waiting.iter().flat_map(|w| w.entries.as_slice());
        let helps_free_space = self.waiting.is_empty()
            || entries.any(|entry| match &entry.payload {
                Payload::Command(command) => drops_messages(command),
                Payload::Noop | Payload::Configuration(_) | Payload::Joint(_) => true,
            });
        ballast.release();
        if !ballast.can_spare(bytes.max(self.short_bytes()), helps_free_space) {
            return Ok(false);
        }
        let segment = self.make_short(&self.next_header(), bytes)?;
        Ok(segment.map(|segment| self.switch_to(segment)).is_some())
    }

    /// Begins a usual segment with space for a batch of `bytes`. If the disk is full, it first removes the dropped segments.
    /// Returns false if that does not help.
    pub(super) fn next_usual_segment(&mut self, bytes: u64) -> Result<bool, LogError> {
        let mut segment = self.make_usual(&self.next_header(), bytes)?;
        if segment.is_none()
            && self.oldest_file < self.oldest
            && let Some(short) = self.make_short(&self.next_header(), 0)?
        {
            self.switch_to(short);
            segment = self.make_usual(&self.next_header(), bytes)?;
        }
        Ok(segment.map(|segment| self.switch_to(segment)).is_some())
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

    /// Makes a short segment in the space of the ballast; none if the disk is full all the same.
    pub(super) fn make_short(
        &mut self,
        header: &Header,
        bytes: u64,
    ) -> Result<Option<Segment>, LogError> {
        if let Some(ballast) = &self.ballast {
            ballast.release();
        }
        let made = self.make(header, bytes, self.short_bytes())?;
        self.is_short |= made.is_some();
        Ok(made)
    }

    fn short_bytes(&self) -> u64 {
        SHORT_BYTES.min(self.options.segment_bytes / SHORT_DIVISOR)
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
    fn switch_to(&mut self, segment: Segment) {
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

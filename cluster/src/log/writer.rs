//! Appending to the log.

mod next_segment;
mod open;
mod truncate_prefix;

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;

use super::allocate::{Allocator, is_out_of_space};
use super::ballast::Ballast;
use super::contents::Contents;
use super::index::{SegmentId, Stage};
use super::reader::Shared;
use super::sealed::SealedFiles;
use super::segment::{
    BATCH_HEADER_BYTES, BatchBuffer, HARD_STATE_BYTES, Header, MAX_BATCH_BYTES, entry_record_bytes,
    reserve_bytes,
};
use super::zeros::Zeros;
use super::{Durability, LogError, LogOptions, LogReader};
use crate::env::{Disk, DiskFile};
use crate::raft::{Append, Completion, Entry, HardState, LogIndex, Payload, Term};

/// The log prepares the next segment once 1 / `AHEAD_DIVISOR` of the current one is used.
const AHEAD_DIVISOR: u64 = 2;
/// The log starts to write zeros ahead of its end once it has appended this many bytes since it was opened.
const BUSY_BYTES: u64 = 64 << 10;
/// The log writes no zeros after an append of more than this many bytes. The zeros would then cost the disk more time
/// than they save.
const SMALL_BYTES: u64 = 64 << 10;

/// Tells whether a command drops old messages.
type DropsMessages = fn(&[u8]) -> bool;

/// The segment that the log appends to.
#[derive(Debug)]
pub(super) struct Segment {
    file: Box<dyn DiskFile>,
    path: PathBuf,
    pub(super) id: SegmentId,
    header_bytes: u64,
    length: u64,
    /// The offset of the next batch.
    end: u64,
    /// How many bytes after `end` may hold parts of a batch whose write failed on a full disk.
    unfinished: u64,
}

impl Segment {
    pub(super) fn new(
        file: Box<dyn DiskFile>,
        path: PathBuf,
        header: &Header,
        header_bytes: u64,
        length: u64,
        end: u64,
    ) -> Self {
        let id = SegmentId {
            sequence: header.sequence,
            salt: header.salt,
        };
        Segment {
            file,
            path,
            id,
            header_bytes,
            length,
            end,
            unfinished: 0,
        }
    }
}

/// The unwritten entries of one append.
#[derive(Debug)]
struct Waiting {
    batch: u64,
    entries: std::vec::IntoIter<Entry>,
}

/// How much the log has written since it was opened. Preparing segments does not count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Written {
    /// Bytes of all batches, headers included.
    pub bytes: u64,
    /// How often the log has called fdatasync for them.
    pub syncs: u64,
}

/// Appends to the log. Its calls block, so a dedicated thread owns it.
#[derive(Debug)]
pub struct Log {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    options: LogOptions,
    shared: Arc<Shared>,
    allocator: Allocator,
    ballast: Option<Ballast>,
    /// Set if the cluster drops old messages. Only then do entries get the ballast's space.
    drops_messages: Option<DropsMessages>,
    /// Whether the current segment is a short one, because a usual one did not fit.
    is_short: bool,
    zeros: Zeros,
    sealed_files: SealedFiles,
    /// The last segment that recovery has not read; 0 if it has read all.
    unread_through: u64,
    segment: Segment,
    /// The first segment of the log.
    oldest: u64,
    /// The oldest segment whose file is still there.
    oldest_file: u64,
    next_batch: u64,
    /// The state after the last written entry.
    contents: Contents,
    stage: Stage,
    buffer: BatchBuffer,
    /// The most entries in a batch.
    batch_entries: usize,
    /// Unwritten entries, in order. Between calls there are some only while the disk is full. Their
    /// number is bounded, because the core bounds the open proposals.
    waiting: VecDeque<Waiting>,
    /// The newest term and vote if they are unwritten, with the number of the first append that
    /// waits for them.
    waiting_hard_state: Option<(u64, HardState)>,
    /// Term and index of the last entry of the last append that is written whole. The disk may become
    /// full in the middle of an append.
    whole: (Term, LogIndex),
    /// The number of the last append that the core has handed over.
    accepted: u64,
    out_of_space: bool,
    written: Written,
    poisoned: Option<String>,
}

impl Log {
    /// Writes all `appends`, and entries that have waited for space, as one batch. Syncs the batch
    /// once and returns what is durable. An empty vector only retries the waiting entries.
    ///
    /// # Errors
    /// A write or sync failed, or an entry is of a later version. Every later call fails too, and the
    /// process must stop.
    ///
    /// # Panics
    /// If the appends do not continue the earlier ones, or their entries do not continue the log.
    pub fn append(&mut self, appends: Vec<Append>) -> Result<Completion, LogError> {
        if let Some(reason) = &self.poisoned {
            return Err(LogError::Poisoned(reason.clone()));
        }
        let written = self.check_commands(&appends).and_then(|()| {
            for append in appends {
                self.accept(append);
            }
            self.write_waiting()
        });
        match written {
            Ok(()) => Ok(self.completion()),
            Err(error) => {
                // It is unknown what the disk holds now. A second sync could succeed without writing
                // anything, because the kernel marks pages that it could not write as clean.
                self.poisoned = Some(error.to_string());
                Err(error)
            }
        }
    }

    /// Limits the entries in each batch, and so in each sync. One append may then need several.
    pub(crate) fn limit_batches(&mut self, entries: usize) {
        assert!(entries > 0, "a batch has space for an entry");
        self.batch_entries = entries;
    }

    /// Whether the disk is full: entries wait, or they go into short segments.
    pub fn out_of_space(&self) -> bool {
        self.out_of_space
    }

    /// How much the log has written since it was opened.
    pub fn written(&self) -> Written {
        self.written
    }

    /// The number of the segment that the log appends to.
    pub(crate) fn current_segment(&self) -> u64 {
        self.segment.id.sequence
    }

    /// A reader of the durable entries.
    pub fn reader(&self) -> LogReader {
        LogReader {
            shared: Arc::clone(&self.shared),
        }
    }

    /// Refuses commands that the state machine cannot apply, before any entry is acknowledged.
    fn check_commands(&self, appends: &[Append]) -> Result<(), LogError> {
        for entry in appends.iter().flat_map(|append| &append.entries) {
            if let Payload::Command(command) = &entry.payload {
                (self.options.understands)(command).map_err(|source| LogError::LaterEntry {
                    index: entry.index,
                    source,
                })?;
            }
        }
        Ok(())
    }

    fn accept(&mut self, append: Append) {
        let Append {
            batch,
            hard_state,
            entries,
        } = append;
        assert!(
            batch > self.accepted,
            "append {batch} after {}",
            self.accepted
        );
        self.accepted = batch;
        if let Some(hard_state) = hard_state {
            let first = self.waiting_hard_state.map_or(batch, |(first, _)| first);
            self.waiting_hard_state = Some((first, hard_state));
        }
        if let Some(first) = entries.first() {
            if first.index <= self.contents.last.1 {
                self.shared.index_mut().hide_after(first.index - 1);
            }
            self.waiting.push_back(Waiting {
                batch,
                entries: entries.into_iter(),
            });
        }
    }

    fn completion(&self) -> Completion {
        Completion {
            entries_through: match self.waiting.front() {
                Some(waiting) => waiting.batch - 1,
                None => self.accepted,
            },
            hard_state_through: match self.waiting_hard_state {
                Some((first, _)) => first - 1,
                None => self.accepted,
            },
            last: self.whole,
        }
    }

    /// Writes the waiting entries, term and vote, as far as there is space.
    fn write_waiting(&mut self) -> Result<(), LogError> {
        let before = self.written.bytes;
        while !self.waiting.is_empty() || self.waiting_hard_state.is_some() {
            if !self.clear_unfinished()? {
                self.out_of_space = true;
                return Ok(());
            }
            let (entries, bytes) = self.next_batch_size();
            if bytes > self.space_left() && !self.make_space(bytes)? {
                self.out_of_space = true;
                let hard_state_fits = self.segment.end
                    + (BATCH_HEADER_BYTES + HARD_STATE_BYTES) as u64
                    <= self.segment.length;
                if self.waiting_hard_state.is_some() && hard_state_fits {
                    self.write_batch(0)?;
                }
                return Ok(());
            }
            if !self.write_batch(entries)? {
                self.out_of_space = true;
                return Ok(());
            }
        }
        if self.is_short {
            self.next_usual_segment(0)?;
        }
        self.out_of_space = self.is_short;
        if self.written.bytes - before <= SMALL_BYTES {
            self.zero_ahead();
        }
        if self.segment.end > self.segment.length / AHEAD_DIVISOR {
            let has_space = || self.ballast.as_ref().is_none_or(Ballast::fill);
            self.allocator.prepare_ahead(has_space);
        }
        Ok(())
    }

    /// How many more bytes of entries fit into the current segment.
    fn space_left(&self) -> u64 {
        let reserve = reserve_bytes(self.segment.length);
        (self.segment.length - self.segment.end).saturating_sub(reserve)
    }

    /// Lets a thread write more zeros ahead of the log's end, if few are left. An idle log needs none.
    fn zero_ahead(&mut self) {
        if self.written.bytes >= BUSY_BYTES {
            let segment = &self.segment;
            let limit = segment.length - reserve_bytes(segment.length);
            self.zeros.keep_ahead(&segment.path, segment.end, limit);
        }
    }

    /// The number of entries in the next batch, and its length in bytes.
    fn next_batch_size(&self) -> (usize, u64) {
        let mut bytes = BATCH_HEADER_BYTES;
        if self.waiting_hard_state.is_some() {
            bytes += HARD_STATE_BYTES;
        }
        let most = MAX_BATCH_BYTES.min(self.usual_space());
        let mut count = 0;
        for entry in self.waiting.iter().flat_map(|w| w.entries.as_slice()) {
            let entry_bytes = entry_record_bytes(entry);
            if count == self.batch_entries || count > 0 && bytes + entry_bytes > most {
                break;
            }
            bytes += entry_bytes;
            count += 1;
        }
        (count, bytes as u64)
    }

    /// How many bytes of entries fit into a segment of the usual length.
    fn usual_space(&self) -> usize {
        let length = self.options.segment_bytes;
        let space = length.saturating_sub(reserve_bytes(length) + self.segment.header_bytes);
        usize::try_from(space).unwrap_or(usize::MAX)
    }

    /// Writes and syncs one batch with the waiting term and vote and the given number of waiting entries. Returns false
    /// if the disk is full; the term, the vote and the entries then keep waiting.
    fn write_batch(&mut self, entries: usize) -> Result<bool, LogError> {
        self.buffer.begin(self.segment.id.salt);
        if let Some((_, hard_state)) = self.waiting_hard_state {
            self.buffer.put_hard_state(hard_state);
        }
        let mut offset = self.segment.end + self.buffer.len() as u64;
        let waiting = self.waiting.iter().flat_map(|w| w.entries.as_slice());
        for entry in waiting.take(entries) {
            self.buffer.put_entry(entry);
        }
        let bytes = self.buffer.finish(self.next_batch);
        let length = bytes.len() as u64;
        let segment = &mut self.segment;
        self.zeros.wait_until_clear(segment.end + length);
        match segment.file.write_at(segment.end, bytes) {
            // Some file systems write to new blocks even in an allocated file.
            Err(error) if is_out_of_space(&error) => {
                segment.unfinished = length;
                return Ok(false);
            }
            written => written.map_err(LogError::io("cannot write", &segment.path))?,
        }
        if self.options.durability == Durability::Fsync {
            segment
                .file
                .sync_data()
                .map_err(LogError::io("cannot sync", &segment.path))?;
            self.written.syncs += 1;
        }
        segment.end += length;
        self.written.bytes += length;
        self.next_batch += 1;

        if let Some((_, hard_state)) = self.waiting_hard_state.take() {
            self.contents.hard_state = hard_state;
        }
        for _ in 0..entries {
            let entry = self.next_entry();
            self.stage.entry(entry.index, offset);
            offset += entry_record_bytes(&entry) as u64;
            self.contents
                .push(&entry)
                .expect("the core appends to its own log");
        }
        let mut index = self.shared.index_mut();
        index.publish(&mut self.stage, self.segment.end);
        // Entries that still wait supersede earlier ones too.
        for waiting in &self.waiting {
            if let Some(first) = waiting.entries.as_slice().first() {
                index.hide_after(first.index - 1);
            }
        }
        Ok(true)
    }

    /// Zeroes the bytes that a failed write on a full disk has left after the last whole batch. Recovery would take
    /// them for corruption if another segment followed. Returns false if there is no space for the zeros either.
    fn clear_unfinished(&mut self) -> Result<bool, LogError> {
        let Segment {
            file,
            path,
            end,
            unfinished,
            ..
        } = &mut self.segment;
        if *unfinished == 0 {
            return Ok(true);
        }
        let length = usize::try_from(*unfinished).expect("a batch was in memory");
        match file.write_at(*end, &vec![0; length]) {
            Err(error) if is_out_of_space(&error) => return Ok(false),
            written => written.map_err(LogError::io("cannot write", path))?,
        }
        if self.options.durability == Durability::Fsync {
            file.sync_data()
                .map_err(LogError::io("cannot sync", path))?;
        }
        *unfinished = 0;
        Ok(true)
    }

    /// Takes the next of the waiting entries.
    fn next_entry(&mut self) -> Entry {
        let waiting = self.waiting.front_mut().expect("the entries were counted");
        let entry = waiting.entries.next().expect("empty appends are removed");
        if waiting.entries.as_slice().is_empty() {
            self.waiting.pop_front();
            self.whole = (entry.term, entry.index);
        }
        entry
    }
}

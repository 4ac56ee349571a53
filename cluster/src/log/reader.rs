//! Reading entries from the log while the writer appends to it.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, RwLock, RwLockReadGuard, RwLockWriteGuard};

use super::LogError;
use super::files::Window;
use super::index::{Beginning, Index, ReadStart, SPACING_BYTES};
use super::segment::{self, BATCH_HEADER_BYTES, BatchHeader, Record, RecordHeader, starts_batch};
use crate::env::{Disk, DiskFile};
use crate::raft::{Entry, LogIndex, Term};

/// The most segment files that stay open between reads, so that a long log does not use up the file
/// descriptors.
const OPEN_FILES: usize = 32;
/// The fewest bytes to read at once. An entry begins less than [`SPACING_BYTES`] after the position that the index
/// returns for it, so one read usually covers a whole entry.
const MIN_READ_BYTES: usize = 2 * SPACING_BYTES as usize;
/// The most bytes to read at once, unless a single entry is larger.
const MAX_READ_BYTES: usize = 1 << 20;

/// Reads entries from the log. It is cheap to clone. Its calls block.
#[derive(Clone, Debug)]
pub struct LogReader {
    pub(super) shared: Arc<Shared>,
}

/// The state that the writer and its readers share.
#[derive(Debug)]
pub(super) struct Shared {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) dir: PathBuf,
    /// Locked for a look-up or for the additions of one batch, never during I/O.
    index: RwLock<Index>,
    /// The segment files that were read last, by sequence number. The most recent one is first.
    files: Mutex<Vec<(u64, Arc<dyn DiskFile>)>>,
}

impl Shared {
    pub(super) fn new(disk: Arc<dyn Disk>, dir: &Path, index: Index) -> Self {
        Shared {
            disk,
            dir: dir.to_owned(),
            index: RwLock::new(index),
            files: Mutex::default(),
        }
    }

    pub(super) fn index(&self) -> RwLockReadGuard<'_, Index> {
        self.index.read().expect("no holder of this lock panics")
    }

    pub(super) fn index_mut(&self) -> RwLockWriteGuard<'_, Index> {
        self.index.write().expect("no holder of this lock panics")
    }

    /// Closes the files of removed segments. An open file would keep its disk space.
    pub(super) fn close_before(&self, oldest: u64) {
        let mut files = self.files.lock().expect("no holder of this lock panics");
        files.retain(|(sequence, _)| *sequence >= oldest);
    }

    /// Returns the file of a segment, and opens it if necessary.
    fn file(&self, sequence: u64, path: &Path) -> Result<Arc<dyn DiskFile>, LogError> {
        let mut files = self.files.lock().expect("no holder of this lock panics");
        let position = files.iter().position(|(open, _)| *open == sequence);
        let (_, file) = match position {
            Some(position) => files.remove(position),
            None => {
                let file = self
                    .disk
                    .open(path)
                    .map_err(LogError::io("cannot open", path))?;
                (sequence, Arc::from(file))
            }
        };
        files.insert(0, (sequence, Arc::clone(&file)));
        files.truncate(OPEN_FILES);
        Ok(file)
    }
}

impl LogReader {
    /// Reads entries from `first` to at most `last`. Always returns entry `first`, and later ones only
    /// while all of them fit into `max_bytes` encoded bytes. It may return fewer than would fit. It
    /// verifies the checksum of each entry. All returned entries were in the log at the same moment
    /// during the call.
    ///
    /// # Errors
    /// [`LogError::NotThere`] if `first` is not durable yet, is about to be superseded, or is no
    /// longer in the log; [`LogError::Corrupt`] if durable bytes have changed since they were written;
    /// [`LogError::Later`] if a later version wrote an entry; or an error of the system.
    pub fn read(
        &self,
        first: LogIndex,
        last: LogIndex,
        max_bytes: usize,
    ) -> Result<Vec<Entry>, LogError> {
        let mut walk = RangeRead {
            next: first,
            last,
            bytes_left: max_bytes,
            entries: Vec::new(),
            full: false,
        };
        let mut epoch = None;
        while walk.next <= last && !walk.full {
            // This is a separate statement, so that the lock is released before the file is read.
            let start = self.shared.index().find(walk.next);
            let Some(start) = start else {
                if walk.entries.is_empty() {
                    return Err(LogError::NotThere(first));
                }
                break;
            };
            // Entries were superseded since the last look-up, so the next ones may not continue those
            // that were already read.
            if *epoch.get_or_insert(start.epoch) != start.epoch && !walk.entries.is_empty() {
                break;
            }
            epoch = Some(start.epoch);
            let path = self
                .shared
                .dir
                .join(segment::file_name(start.segment.sequence));
            let file = match self.shared.file(start.segment.sequence, &path) {
                // The segment was removed since the look-up.
                Err(LogError::Io { source, .. })
                    if source.kind() == ErrorKind::NotFound
                        && self.shared.index().find(walk.next).is_none() =>
                {
                    continue;
                }
                file => file?,
            };
            walk.read_segment(file.as_ref(), &path, &start)?;
        }
        Ok(walk.entries)
    }
}

impl LogReader {
    /// The last entry that is durable and not about to be superseded.
    pub fn last(&self) -> LogIndex {
        self.shared.index().last_found()
    }

    /// Whether the entry with this index and term is durable in the log.
    pub(crate) fn holds(&self, (index, term): (LogIndex, Term)) -> Result<bool, LogError> {
        Ok(self.entry(index)?.is_some_and(|entry| entry.term == term))
    }

    /// Reads one entry; none if the log does not hold it.
    ///
    /// # Errors
    /// The other errors of [`read`](Self::read).
    pub fn entry(&self, index: LogIndex) -> Result<Option<Entry>, LogError> {
        match self.read(index, index, 0) {
            Ok(mut entries) => Ok(entries.pop()),
            Err(LogError::NotThere(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// The newest segment with which the log can begin and still hold entry `first`; none if the log lacks that entry.
    pub fn beginning(&self, first: LogIndex) -> Option<Beginning> {
        self.shared.index().beginning(first)
    }

    /// About how many bytes the log frees if it begins with entry `later` instead of `earlier`.
    pub(crate) fn bytes_between(&self, earlier: LogIndex, later: LogIndex) -> u64 {
        self.shared.index().bytes_between(earlier, later)
    }

    /// The first index of a suffix of the log that takes at most `bytes`.
    pub(crate) fn newest(&self, bytes: u64) -> Option<LogIndex> {
        self.shared.index().newest(bytes)
    }
}

/// A read in progress.
struct RangeRead {
    /// The next entry to return.
    next: LogIndex,
    last: LogIndex,
    bytes_left: usize,
    entries: Vec<Entry>,
    /// Whether no more entries fit.
    full: bool,
}

impl RangeRead {
    /// Reads a segment's entries from `start` on, until `last` is read or no more fit. Skips the entries between
    /// `start` and the first wanted one.
    fn read_segment(
        &mut self,
        file: &dyn DiskFile,
        path: &Path,
        start: &ReadStart,
    ) -> Result<(), LogError> {
        let corrupt = |offset: u64, what: String| LogError::Corrupt {
            path: path.to_owned(),
            offset,
            what,
        };
        let salt = start.segment.salt;
        let unit = self
            .bytes_left
            .saturating_add(MIN_READ_BYTES)
            .min(MAX_READ_BYTES);
        let mut window = Window::new(file, path, start.end, unit);
        let mut offset = start.offset;
        let mut expected = start.index;
        let last = self.last.min(start.until);
        while expected <= last {
            let too_short = || corrupt(offset, format!("entry {expected} is cut off"));
            let bytes = window.peek(offset, RecordHeader::BYTES)?;
            let bytes = bytes.ok_or_else(too_short)?;
            if starts_batch(bytes) {
                let header = window.peek(offset, BATCH_HEADER_BYTES)?;
                if BatchHeader::parse(salt, header.ok_or_else(too_short)?).is_none() {
                    let what = format!("the batch before entry {expected} has a bad header");
                    return Err(corrupt(offset, what));
                }
                offset += BATCH_HEADER_BYTES as u64;
                continue;
            }
            let header = RecordHeader::parse(bytes);
            let record = window.get(offset, header.record_bytes())?;
            let content = record.ok_or_else(too_short)?.split_off(RecordHeader::BYTES);
            if !header.verifies(salt, &content) {
                let what = format!("the checksum of entry {expected} is wrong");
                return Err(corrupt(offset, what));
            }
            let record = Record::decode(content).map_err(|source| LogError::Later {
                path: path.to_owned(),
                offset,
                source,
            })?;
            if let Record::Entry(entry) = record {
                if entry.index != expected {
                    let what = format!("there is entry {} instead of {expected}", entry.index);
                    return Err(corrupt(offset, what));
                }
                if expected == self.next && !self.take(entry) {
                    return Ok(());
                }
                expected += 1;
            }
            offset += header.record_bytes() as u64;
        }
        Ok(())
    }

    /// Adds an entry if it fits or is the first one. Returns whether more may fit.
    fn take(&mut self, entry: Entry) -> bool {
        match self.bytes_left.checked_sub(entry.encoded_len()) {
            Some(left) => self.bytes_left = left,
            None if self.entries.is_empty() => self.full = true,
            None => {
                self.full = true;
                return false;
            }
        }
        self.next += 1;
        self.entries.push(entry);
        !self.full
    }
}

//! Counts the entries that only one of several logs has. It reads the whole logs, so only a refusal calls it.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use telegraft_cluster::env::ReadOnlyDisk;
use telegraft_cluster::log::{Log, LogError, LogReader};
use telegraft_cluster::raft::{Entry, LogIndex};

/// How much of each log to read at once, in bytes.
const CHUNK_BYTES: usize = 1 << 20;

/// For the log in each of these replicas' `directories`, returns the number of entries that no other one has.
pub(super) fn count(directories: &[PathBuf]) -> Result<Vec<u64>, LogError> {
    let cursors = directories.iter().map(|directory| Cursor::open(directory));
    let mut cursors = cursors.collect::<Result<Vec<_>, _>>()?;
    let mut counts = vec![0; cursors.len()];
    while let Some(index) = cursors.iter().filter_map(Cursor::next_index).min() {
        let entries = cursors.iter_mut().map(|cursor| cursor.take(index));
        let entries = entries.collect::<Result<Vec<_>, _>>()?;
        for (entry, count) in entries.iter().zip(&mut counts) {
            let copies = entries.iter().filter(|other| *other == entry).count();
            *count += u64::from(entry.is_some() && copies == 1);
        }
    }
    Ok(counts)
}

/// Reads a log from its first entry to its last.
struct Cursor {
    reader: LogReader,
    next: LogIndex,
    last: LogIndex,
    /// The entries from `next` on that were read already.
    chunk: VecDeque<Entry>,
}

impl Cursor {
    fn open(directory: &Path) -> Result<Cursor, LogError> {
        let (restored, reader) = Log::read_state(Arc::new(ReadOnlyDisk), &directory.join("log"))?;
        let (base_index, _) = restored.base;
        Ok(Cursor {
            reader,
            next: base_index + 1,
            last: restored.last_index,
            chunk: VecDeque::new(),
        })
    }

    fn next_index(&self) -> Option<LogIndex> {
        (self.next <= self.last).then_some(self.next)
    }

    /// Returns the next entry if it has this index.
    fn take(&mut self, index: LogIndex) -> Result<Option<Entry>, LogError> {
        if self.next_index() != Some(index) {
            return Ok(None);
        }
        if self.chunk.is_empty() {
            self.chunk = self.reader.read(index, self.last, CHUNK_BYTES)?.into();
        }
        self.next += 1;
        Ok(self.chunk.pop_front())
    }
}

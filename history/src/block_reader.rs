//! Reads a history in blocks and parses its lines, ahead of the thread that loads them.

use std::io::{self, Read};
use std::sync::atomic::{AtomicBool, Ordering};

use crate::compact_line::{Entry, Value, any_line};
use crate::error::LineError;
use crate::fast_parser::plain_line;
use crate::limits::MAX_LINE_BYTES;
use crate::line::is_torn;

/// The size of a block in bytes: so large that the cost of handing it over does not matter.
const BLOCK_BYTES: usize = 1 << 20;

/// The number of batches that may wait for the loader: enough that neither thread waits for the
/// other long.
pub(crate) const MAX_BATCHES: usize = 4;

/// The parsed lines of a block.
#[derive(Debug, Default)]
pub(crate) struct Batch {
    /// The byte of the file at which the first line begins.
    pub(crate) offset: u64,
    pub(crate) entries: Vec<Entry>,
    /// The values of all pages, in the order of the entries.
    pub(crate) values: Vec<Value>,
    /// The reason why no further batch follows; none if one does.
    pub(crate) end: Option<End>,
}

/// How the reading ended.
#[derive(Debug)]
pub(crate) enum End {
    /// At the end of the file.
    Whole,
    /// At the end of the file, in the middle of a line.
    Torn,
    /// At a line that cannot be parsed.
    Malformed(LineError),
    /// At a line longer than [`MAX_LINE_BYTES`].
    TooLong,
    /// The file could not be read.
    Unreadable(io::Error),
    /// The caller stopped the check.
    Stopped,
}

/// Parses all lines and passes them to the callback `to` in batches. Stops early if the callback returns false.
pub(crate) fn read_blocks(
    mut from: impl Read,
    stop: Option<&AtomicBool>,
    mut to: impl FnMut(Batch) -> bool,
) {
    let mut block = Block::default();
    loop {
        let batch = if stop.is_some_and(|stop| stop.load(Ordering::Relaxed)) {
            Batch {
                offset: block.offset,
                end: Some(End::Stopped),
                ..Batch::default()
            }
        } else {
            block.next(&mut from)
        };
        let is_last = batch.end.is_some();
        if !to(batch) || is_last {
            return;
        }
    }
}

/// The bytes that have been read but not parsed. Between two blocks, that is less than one line.
#[derive(Default)]
struct Block {
    bytes: Vec<u8>,
    /// The byte of the file at which `bytes` begin.
    offset: u64,
    /// Whether an empty line was read. Only empty lines may follow it.
    ended: bool,
}

impl Block {
    fn next(&mut self, from: &mut impl Read) -> Batch {
        let had = self.bytes.len();
        let read = from
            .by_ref()
            .take(BLOCK_BYTES as u64)
            .read_to_end(&mut self.bytes);
        let mut batch = Batch {
            offset: self.offset,
            ..Batch::default()
        };
        if let Err(error) = read {
            batch.end = Some(End::Unreadable(error));
            return batch;
        }
        let is_end = self.bytes.len() - had < BLOCK_BYTES;
        let mut at = 0;
        while at < self.bytes.len() {
            let rest = &self.bytes[at..];
            if !self.ended
                && let Some((entry, length)) = plain_line(rest, &mut batch.values)
            {
                batch.entries.push(entry);
                at += length;
                continue;
            }
            // A line that spans blocks is searched again with each block; MAX_LINE_BYTES bounds the
            // work.
            let end = rest.iter().position(|&byte| byte == b'\n');
            if end.unwrap_or(rest.len()) > MAX_LINE_BYTES {
                batch.end = Some(End::TooLong);
                return batch;
            }
            let line = match end {
                Some(end) => &rest[..end],
                None if is_end => rest,
                None => break,
            };
            let length = line.len() + usize::from(end.is_some());
            if line.trim_ascii().is_empty() {
                self.ended = true;
                at += length;
                continue;
            }
            if self.ended {
                batch.end = Some(End::Malformed(LineError::Empty));
                return batch;
            }
            match any_line(line, &mut batch.values) {
                Ok(entry) => batch.entries.push(entry),
                Err(_) if end.is_none() && is_torn(line) => {
                    batch.end = Some(End::Torn);
                    return batch;
                }
                Err(error) => {
                    batch.end = Some(End::Malformed(error));
                    return batch;
                }
            }
            at += length;
        }
        self.bytes.drain(..at);
        self.offset += at as u64;
        if is_end {
            batch.end = Some(End::Whole);
        }
        batch
    }
}

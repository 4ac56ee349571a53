//! Writes zeros ahead of the log's end.
//!
//! Blocks that are only allocated have no content on the disk yet. The first sync after a write into such a block
//! must also commit the file system's journal, which takes about as long as the write. So a thread writes zeros into
//! the blocks before the log needs them. Nothing depends on these zeros: the blocks read as zeros in any case.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{Builder, JoinHandle};

use crate::env::Disk;

/// The number of bytes that one thread fills with zeros. The log's own syncs are slower meanwhile, so a long fill shows
/// as a dip in throughput.
const FILL_BYTES: u64 = 512 << 10;
/// The log starts the next thread once fewer than this many bytes of zeros lie ahead of its end.
const MIN_AHEAD: u64 = 2 << 20;
/// The thread skips this many bytes directly after the log's end, so that the log rarely has to wait for it.
const GAP: u64 = 64 << 10;
/// How much is written and synced at a time. A batch may have to wait for this much.
const BYTES_PER_SYNC: usize = 256 << 10;
/// Zeros begin at a multiple of this, so that they never share a block with a batch.
const BLOCK: u64 = 4 << 10;

/// The state of the zero-filling ahead of one log's end.
#[derive(Debug)]
pub(super) struct Zeros {
    disk: Arc<dyn Disk>,
    enabled: bool,
    /// There are zeros up to this offset of the current segment, or will be once the thread is done.
    end: u64,
    filling: Option<Filling>,
}

#[derive(Debug)]
struct Filling {
    /// The first offset that the thread writes.
    start: u64,
    /// Tells the thread to begin no further piece.
    stop: Arc<AtomicBool>,
    /// Returns the offset at which the next fill continues.
    thread: JoinHandle<u64>,
}

impl Zeros {
    pub(super) fn new(disk: Arc<dyn Disk>, enabled: bool) -> Self {
        Zeros {
            disk,
            enabled,
            end: 0,
            filling: None,
        }
    }

    /// Stops a thread that may write before the offset `end`. The log calls this before it writes there.
    pub(super) fn wait_until_clear(&mut self, end: u64) {
        if self.filling.as_ref().is_some_and(|it| it.start < end) {
            self.stop();
        }
    }

    /// Zeroes more of the segment at `path` if few zeros are left ahead of the log. `log_end` is the end of the log,
    /// and entries end before `limit`.
    pub(super) fn keep_ahead(&mut self, path: &Path, log_end: u64, limit: u64) {
        if !self.enabled || self.end >= limit || self.end > log_end + MIN_AHEAD {
            return;
        }
        if self
            .filling
            .as_ref()
            .is_some_and(|it| !it.thread.is_finished())
        {
            return;
        }
        self.stop();
        let start = self.end.max(log_end + GAP).next_multiple_of(BLOCK);
        let end = limit.min(start + FILL_BYTES);
        self.end = end;
        if start >= end {
            return;
        }
        let (disk, path) = (Arc::clone(&self.disk), path.to_owned());
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = Arc::clone(&stop);
        let thread = Builder::new().name("log-zeros".to_owned()).spawn(move || {
            // Ignore errors: without zeros, the log is only slower. If the disk is broken, the log finds out itself.
            fill(disk.as_ref(), &path, start, end, &stopped).unwrap_or(end)
        });
        // If the thread cannot be started, this stretch is not filled, which only makes the log slower.
        self.filling = thread.ok().map(|thread| Filling {
            start,
            stop,
            thread,
        });
    }

    /// Resets the state for a new segment.
    pub(super) fn next_segment(&mut self) {
        self.stop();
        self.end = 0;
    }

    /// Ends the thread after its current piece. ⚠ This must wait for that piece, which could otherwise overwrite a batch.
    fn stop(&mut self) {
        if let Some(filling) = self.filling.take() {
            filling.stop.store(true, Ordering::Relaxed);
            self.end = filling.thread.join().expect("writing zeros does not panic");
        }
    }
}

impl Drop for Zeros {
    fn drop(&mut self) {
        // The thread must not write into a log that another process has opened.
        self.stop();
    }
}

/// Writes and syncs zeros from `start` to `end`, or until `stop` is set. Returns the offset that it has reached.
///
/// ⚠ This opens the file again. Linux reports a failed write once to each open file, so a sync on the log's own
/// descriptor could hide an error from the log.
fn fill(disk: &dyn Disk, path: &Path, start: u64, end: u64, stop: &AtomicBool) -> io::Result<u64> {
    let file = disk.open(path)?;
    let zeros = vec![0; BYTES_PER_SYNC];
    let mut at = start;
    while at < end && !stop.load(Ordering::Relaxed) {
        let length = usize::try_from(end - at)
            .unwrap_or(BYTES_PER_SYNC)
            .min(BYTES_PER_SYNC);
        file.write_at(at, &zeros[..length])?;
        file.sync_data()?;
        at += length as u64;
    }
    Ok(at)
}

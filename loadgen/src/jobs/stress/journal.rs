//! Writes the history while the run goes on.
//!
//! The time of a line is taken while the file is locked, so the lines are in the order of their
//! times. An operation's invocation is written before its request is sent, and its completion after
//! the response has arrived. So its recorded interval may be longer than the real one, by the waits
//! for the lock, but never shorter.

use std::fs::File;
use std::io::{self, BufWriter};
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use telegraft_generator::driver::Trouble;
use telegraft_generator::engine::Stop;
use telegraft_history::{Completion, Op, Writer};

use crate::threads::lock;

/// The size of the write buffer, in bytes.
const BUFFER_BYTES: usize = 256 << 10;
/// How long a line may stay in the buffer. A crash of this process loses no more than that.
const FLUSH_INTERVAL: Duration = Duration::from_secs(1);

/// The file of the history.
#[derive(Debug)]
pub(super) struct Journal {
    began: Instant,
    file: Mutex<HistoryLines>,
    next_process: AtomicU64,
    /// Ends the run when the file cannot be written.
    stop: Stop,
}

#[derive(Debug)]
struct HistoryLines {
    /// None after the end, and after an error.
    writer: Option<Writer<BufWriter<File>>>,
    first_error: Option<io::Error>,
    flushed_at: Instant,
}

impl Journal {
    /// Creates the file, which must not exist.
    pub(super) fn create(
        path: &Path,
        retain_messages: Option<u64>,
        stop: Stop,
    ) -> io::Result<Self> {
        let began = Instant::now();
        let buffer = BufWriter::with_capacity(BUFFER_BYTES, File::create_new(path)?);
        Ok(Journal {
            began,
            file: Mutex::new(HistoryLines {
                writer: Some(Writer::with_retention(buffer, retain_messages)),
                first_error: None,
                flushed_at: began,
            }),
            next_process: AtomicU64::new(0),
            stop,
        })
    }

    /// Returns a new process number.
    pub(super) fn new_process(&self) -> u64 {
        self.next_process.fetch_add(1, Ordering::Relaxed)
    }

    /// Writes that an operation begins.
    pub(super) fn invoke(&self, process: u64, op: &Op) {
        self.write(|writer, now| writer.invoke(now, process, op));
    }

    /// Writes the outcome of a read.
    pub(super) fn complete(&self, process: u64, op: &Op, completion: &Completion) {
        self.write(|writer, now| writer.complete(now, process, op, completion));
    }

    /// Writes the outcome of a send, with the replica that was asked last and the reason of a
    /// failure.
    pub(super) fn complete_send(
        &self,
        process: u64,
        op: &Op,
        completion: &Completion,
        replica: u64,
        error_kind: Option<Trouble>,
    ) {
        let detail = match error_kind {
            None => String::new(),
            Some(Trouble::Status(status)) => format!("status {status}"),
            Some(Trouble::Refused) => "no connection".to_owned(),
            Some(other) => other.to_string(),
        };
        self.write(|writer, now| {
            writer.complete_at(now, process, op, completion, (replica, &detail))
        });
    }

    /// Writes that a read was refused, because the messages up to a seq or cursor are dropped.
    pub(super) fn dropped(&self, process: u64, op: &Op, through: u64) {
        self.write(|writer, now| writer.dropped(now, process, op, through));
    }

    /// Writes that a fault begins or ends.
    pub(super) fn nemesis(&self, what: &str, replica: Option<u64>, detail: &str) {
        self.write(|writer, now| writer.nemesis(now, what, replica, detail));
    }

    /// Writes that a user is a member of a room when the load begins.
    pub(super) fn member(&self, room: u64, user: u64) {
        self.write(|writer, now| writer.member(now, room, user));
    }

    /// Writes a replica's digest at a log index.
    pub(super) fn digest(&self, replica: u64, index: u64, digest: &str) {
        self.write(|writer, now| writer.digest(now, replica, index, digest));
    }

    /// Writes the buffered lines into the file.
    ///
    /// # Errors
    /// The first error of any write.
    pub(super) fn flush(&self) -> io::Result<()> {
        self.write(|writer, _| writer.flush());
        match lock(&self.file).first_error.take() {
            Some(error) => Err(error),
            None => Ok(()),
        }
    }

    /// Syncs the file to disk and closes it.
    ///
    /// # Errors
    /// The first error of any write.
    pub(super) fn finish(&self) -> io::Result<()> {
        let mut lines = lock(&self.file);
        if let Some(error) = lines.first_error.take() {
            return Err(error);
        }
        match lines.writer.take() {
            Some(writer) => writer.finish()?.get_ref().sync_all(),
            None => Ok(()),
        }
    }

    fn write(&self, write_line: impl FnOnce(&mut Writer<BufWriter<File>>, u64) -> io::Result<()>) {
        let mut lines = lock(&self.file);
        let now = u64::try_from(self.began.elapsed().as_nanos()).expect("runs are bounded");
        let needs_flush = lines.flushed_at.elapsed() >= FLUSH_INTERVAL;
        let Some(writer) = &mut lines.writer else {
            return;
        };
        let mut written = write_line(writer, now);
        if needs_flush {
            written = written.and_then(|()| writer.flush());
            lines.flushed_at = Instant::now();
        }
        if let Err(error) = written {
            lines.first_error = Some(error);
            lines.writer = None;
            self.stop.stop();
        }
    }
}

//! Recording of a load. The load threads never wait for the disk.
//!
//! Each load thread has a [`RecordingPart`], which collects steps in a buffer and sends full
//! buffers to one writer thread. The writer appends them to a temporary file for each part. When
//! the load is over, [`Recording::finish`] merges these files.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, SyncSender, TrySendError, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};

use tempfile::TempPath;

use super::spool::Spool;
use super::{MAX_LINES, RecordError, merge};
use crate::workload::Step;

/// The bounds of a recording. Tests use smaller ones.
#[derive(Clone, Copy, Debug)]
struct RecordingLimits {
    /// The steps in a full buffer.
    buffer_steps: usize,
    /// The full buffers that may wait for the writer, of all parts together.
    channel_buffers: usize,
    /// The most full buffers that each part holds back while the channel to the writer is full.
    backlog_buffers: usize,
    /// The most steps in the whole recording.
    steps: u64,
}

const LIMITS: RecordingLimits = RecordingLimits {
    // A buffer has about 100 KB, a good size for a write.
    buffer_steps: 4_096,
    channel_buffers: 64,
    // 256 buffers take about 25 MB. At 100,000 operations per second they bridge a disk stall of
    // ten seconds.
    backlog_buffers: 256,
    steps: MAX_LINES,
};

/// A buffer with steps of one part, for the writer.
#[derive(Debug)]
struct Buffer {
    part: usize,
    steps: Vec<Step>,
}

/// The steps that the parts had not sent to the writer when they were dropped.
#[derive(Debug, Default)]
struct UnsentSteps {
    buffers: Vec<Buffer>,
    /// The number of lost steps.
    lost: u64,
}

/// A recording in progress. If it is dropped before it is finished, it leaves no files.
#[derive(Debug)]
pub struct Recording {
    path: PathBuf,
    limits: RecordingLimits,
    writer: JoinHandle<Result<Vec<Spool>, RecordError>>,
    unsent: Arc<Mutex<UnsentSteps>>,
}

/// A finished recording.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordingSummary {
    /// The file.
    pub path: PathBuf,
    /// The number of operations.
    pub steps: u64,
}

impl Recording {
    /// Starts a recording of a load, and returns a part for each of its `threads`.
    ///
    /// Temporary files are created next to `path`. An existing file at `path` stays until the
    /// recording is finished.
    ///
    /// # Errors
    /// The temporary files cannot be created.
    pub fn begin(
        path: &Path,
        threads: usize,
    ) -> Result<(Recording, Vec<RecordingPart>), RecordError> {
        Self::begin_with(path, threads, LIMITS)
    }

    fn begin_with(
        path: &Path,
        threads: usize,
        limits: RecordingLimits,
    ) -> Result<(Recording, Vec<RecordingPart>), RecordError> {
        let spools: Result<Vec<Spool>, RecordError> = (0..threads)
            .map(|index| {
                Spool::create(path, index).map_err(RecordError::io("write parts of", path))
            })
            .collect();
        let (sender, receiver) = sync_channel(limits.channel_buffers);
        let spools = spools?;
        let target = path.to_owned();
        let writer = thread::Builder::new()
            .name("recording".to_owned())
            .spawn(move || write_parts(&target, spools, &receiver, limits.steps))
            .map_err(RecordError::io("start the thread that writes", path))?;
        let unsent = Arc::new(Mutex::new(UnsentSteps::default()));
        let parts = (0..threads)
            .map(|part| RecordingPart {
                part,
                limits,
                steps: Vec::with_capacity(limits.buffer_steps),
                backlog: VecDeque::new(),
                lost: 0,
                sender: sender.clone(),
                unsent: Arc::clone(&unsent),
            })
            .collect();
        let recording = Recording {
            path: path.to_owned(),
            limits,
            writer,
            unsent,
        };
        Ok((recording, parts))
    }

    /// Merges the parts in order of time and writes the file, completely or not at all. Blocks the
    /// thread until the file is on the disk. `user` and `room` return the names for the numbers in
    /// the steps.
    ///
    /// Steps of the same microsecond are sorted by the names of users, operations and rooms, and by
    /// size. A recording that is replayed and recorded again therefore has the same bytes, no
    /// matter how its steps were distributed over threads.
    ///
    /// # Panics
    /// When a part still exists. The load must be over.
    ///
    /// # Errors
    /// Writing failed, operations are missing because the disk was too slow, or there are no
    /// operations or too many.
    pub fn finish<'n>(
        self,
        user: &dyn Fn(u32) -> Cow<'n, str>,
        room: &dyn Fn(u32) -> Cow<'n, str>,
    ) -> Result<RecordingSummary, RecordError> {
        assert_eq!(
            Arc::strong_count(&self.unsent),
            1,
            "a recording is finished when all of its parts are dropped"
        );
        let mut spools = self
            .writer
            .join()
            .expect("the writer thread does not panic")?;
        let unsent = std::mem::take(&mut *lock(&self.unsent));
        for Buffer { part, steps } in unsent.buffers {
            spools[part].append(&steps)?;
        }
        let steps: u64 = spools.iter().map(Spool::len).sum();
        let path = self.path;
        if unsent.lost > 0 {
            let lost = unsent.lost;
            let steps = steps + lost;
            return Err(RecordError::Lost { path, lost, steps });
        }
        if steps == 0 {
            return Err(RecordError::Nothing { path });
        }
        if steps > self.limits.steps {
            return Err(RecordError::TooMany { path });
        }
        replace_file(&path, |file, temporary_path| {
            merge::write(spools, file, temporary_path, user, room)
        })?;
        Ok(RecordingSummary { path, steps })
    }
}

fn lock(unsent: &Mutex<UnsentSteps>) -> std::sync::MutexGuard<'_, UnsentSteps> {
    // The value is consistent even if a thread panicked while it held the lock.
    unsent.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs the writer thread: appends buffers to the temporary files until all parts are dropped.
fn write_parts(
    path: &Path,
    mut spools: Vec<Spool>,
    buffers: &Receiver<Buffer>,
    max_steps: u64,
) -> Result<Vec<Spool>, RecordError> {
    let mut total = 0;
    // An error drops the receiver. The parts notice this and continue without recording.
    for Buffer { part, steps } in buffers {
        total += steps.len() as u64;
        if total > max_steps {
            let path = path.to_owned();
            return Err(RecordError::TooMany { path });
        }
        spools[part].append(&steps)?;
    }
    Ok(spools)
}

/// One load thread's part of a recording.
#[derive(Debug)]
pub struct RecordingPart {
    part: usize,
    limits: RecordingLimits,
    /// The buffer that is being filled.
    steps: Vec<Step>,
    /// Full buffers that the channel had no room for, the oldest first.
    backlog: VecDeque<Vec<Step>>,
    lost: u64,
    // Must be dropped before `unsent`, because `finish` counts the owners of `unsent` and
    // then waits for the channel to close.
    sender: SyncSender<Buffer>,
    unsent: Arc<Mutex<UnsentSteps>>,
}

impl RecordingPart {
    /// Records a step. Never waits: while the disk is too slow, steps are kept in memory up to a
    /// bound, and lost beyond it.
    pub fn push(&mut self, step: &Step) {
        if self.steps.len() == self.limits.buffer_steps {
            self.send_backlog();
            if self.backlog.len() < self.limits.backlog_buffers {
                let next = Vec::with_capacity(self.limits.buffer_steps);
                let full = std::mem::replace(&mut self.steps, next);
                self.backlog.push_back(full);
                self.send_backlog();
            } else {
                self.lost += 1;
                return;
            }
        }
        self.steps.push(*step);
    }

    /// Sends as many buffers of the backlog as the channel has room for.
    fn send_backlog(&mut self) {
        while let Some(steps) = self.backlog.pop_front() {
            let part = self.part;
            match self.sender.try_send(Buffer { part, steps }) {
                Ok(()) => {}
                Err(TrySendError::Full(buffer)) => return self.backlog.push_front(buffer.steps),
                // The writer has failed. `finish` returns its error.
                Err(TrySendError::Disconnected(buffer)) => self.lost += buffer.steps.len() as u64,
            }
        }
    }
}

impl Drop for RecordingPart {
    fn drop(&mut self) {
        let last = std::mem::take(&mut self.steps);
        let part = self.part;
        let all = self.backlog.drain(..).chain([last]);
        let mut unsent = lock(&self.unsent);
        unsent.lost += self.lost;
        let buffers = all.map(|steps| Buffer { part, steps });
        unsent.buffers.extend(buffers);
    }
}

/// Replaces the file at `path`, completely or not at all. `write` gets a temporary file and its
/// path.
pub(super) fn replace_file(
    path: &Path,
    write: impl FnOnce(&File, &Path) -> Result<(), RecordError>,
) -> Result<(), RecordError> {
    // Resolve a symbolic link first, or the rename would replace the link instead of the file that
    // it points to.
    let target = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let temporary_path = target.with_added_extension(format!("new-{}", std::process::id()));
    let file =
        File::create_new(&temporary_path).map_err(RecordError::io("write", &temporary_path))?;
    // After an error, this removes the incomplete file.
    let temporary = TempPath::try_from_path(&temporary_path)
        .map_err(RecordError::io("write", &temporary_path))?;
    write(&file, &temporary_path)?;
    publish(&file, temporary, &target)
}

/// Fsyncs a complete file, renames it to `target`, and fsyncs the directory.
fn publish(file: &File, temporary: TempPath, target: &Path) -> Result<(), RecordError> {
    let failed = || RecordError::io("write", target);
    file.sync_all().map_err(failed())?;
    temporary
        .persist(target)
        .map_err(|failure| failed()(failure.error))?;
    let directory = match target.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    };
    File::open(directory)
        .and_then(|directory| directory.sync_all())
        .map_err(RecordError::io("sync", directory))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::Kind;

    fn step(index: u32) -> Step {
        Step {
            due_ns: u64::from(index) * 1_000,
            kind: Kind::Send,
            user: index,
            room: 0,
            size: 32,
            latest: false,
        }
    }

    fn name<'n>(number: u32) -> Cow<'n, str> {
        format!("name-{number}").into()
    }

    /// Returns the names of the files in a directory.
    fn files(dir: &Path) -> Vec<String> {
        let entries = fs::read_dir(dir).expect("a directory");
        entries
            .map(|entry| entry.expect("an entry").file_name().into_string())
            .map(|name| name.expect("ASCII"))
            .collect()
    }

    #[test]
    fn a_part_neither_waits_nor_loses_a_step_before_its_bound() {
        let limits = RecordingLimits {
            buffer_steps: 4,
            channel_buffers: 1,
            backlog_buffers: 2,
            steps: MAX_LINES,
        };
        // The writer does nothing at first.
        let (sender, writer) = sync_channel(limits.channel_buffers);
        let unsent = Arc::new(Mutex::new(UnsentSteps::default()));
        let mut part = RecordingPart {
            part: 0,
            limits,
            steps: Vec::new(),
            backlog: VecDeque::new(),
            lost: 0,
            sender,
            unsent: Arc::clone(&unsent),
        };
        // One full buffer waits, two are kept, and a fourth one is being filled.
        for index in 0..16 {
            part.push(&step(index));
            assert_eq!(part.lost, 0, "step {index}");
        }
        part.push(&step(16));
        part.push(&step(17));
        assert_eq!(part.lost, 2);
        // As soon as the writer takes a buffer, the part can record again.
        let mut recorded = writer.recv().expect("a buffer").steps;
        part.push(&step(18));
        assert_eq!(part.lost, 2);
        drop(part);
        let unsent = std::mem::take(&mut *lock(&unsent));
        assert_eq!(unsent.lost, 2);
        let buffers = writer.iter().chain(unsent.buffers);
        recorded.extend(buffers.flat_map(|buffer| buffer.steps));
        let expected: Vec<Step> = (0..16).chain([18]).map(step).collect();
        assert_eq!(recorded, expected);
    }

    #[test]
    fn a_recording_with_missing_steps_is_not_written() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("chat.csv");
        let (recording, mut parts) = Recording::begin(&path, 2).expect("a recording");
        parts[0].push(&step(1));
        parts[1].push(&step(2));
        parts[1].lost = 3;
        drop(parts);
        let error = recording.finish(&name, &name).expect_err("missing steps");
        assert!(
            error.to_string().starts_with("3 of 5 operations"),
            "{error}"
        );
        assert!(files(dir.path()).is_empty());
    }

    #[test]
    fn more_steps_than_can_be_read_are_not_recorded() {
        for buffer_steps in [2, 100] {
            let limits = RecordingLimits {
                buffer_steps,
                steps: 10,
                ..LIMITS
            };
            let dir = tempfile::tempdir().expect("a directory");
            let path = dir.path().join("chat.csv");
            let begun = Recording::begin_with(&path, 1, limits);
            let (recording, mut parts) = begun.expect("a recording");
            for index in 0..11 {
                parts[0].push(&step(index));
            }
            drop(parts);
            let error = recording.finish(&name, &name).expect_err("eleven");
            assert!(matches!(error, RecordError::TooMany { .. }), "{error}");
            assert!(files(dir.path()).is_empty());
        }
    }

    #[test]
    fn a_disk_error_does_not_stop_the_load_and_is_returned_at_the_end() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("chat.csv");
        let (mut recording, mut parts) = Recording::begin(&path, 1).expect("a recording");
        // The writer has ended with an error.
        let full = std::io::Error::from(std::io::ErrorKind::StorageFull);
        let failed = RecordError::io("write", &path)(full);
        let (sender, receiver) = sync_channel(1);
        drop(receiver);
        parts[0].sender = sender;
        recording.writer = thread::spawn(|| Err(failed));
        for index in 0..20_000 {
            parts[0].push(&step(index));
        }
        assert!(parts[0].lost > 0);
        drop(parts);
        let error = recording.finish(&name, &name).expect_err("a full disk");
        assert!(matches!(error, RecordError::Io { .. }), "{error}");
        assert!(files(dir.path()).is_empty());
    }
}

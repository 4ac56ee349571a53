//! Temporary files with the steps of each load thread, as records of a fixed size.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write as _};
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use super::RecordError;
use crate::workload::{Kind, Step};

/// The size of a step: scheduled time, user, room, size, kind and `latest`.
const RECORD_BYTES: usize = 8 + 3 * 4 + 2;

/// The steps of one load thread.
#[derive(Debug)]
pub(super) struct Spool {
    file: File,
    /// The path at which the file was created, for error messages.
    path: PathBuf,
    steps: u64,
    /// A buffer for writing, to avoid allocations.
    bytes: Vec<u8>,
}

impl Spool {
    /// Creates the file `<target>.part-<process>-<index>` and removes its name at once. The system
    /// then deletes the file when the process ends, even after a crash.
    pub(super) fn create(target: &Path, index: usize) -> io::Result<Spool> {
        let mut path = target.as_os_str().to_owned();
        path.push(format!(".part-{}-{index}", std::process::id()));
        let path = PathBuf::from(path);
        remove(&path)?;
        let file = OpenOptions::new()
            .read(true)
            .write(true)
            .create_new(true)
            .open(&path)?;
        remove(&path)?;
        Ok(Spool {
            file,
            path,
            steps: 0,
            bytes: Vec::new(),
        })
    }

    /// Returns the number of steps in it.
    pub(super) fn len(&self) -> u64 {
        self.steps
    }

    /// Appends steps.
    pub(super) fn append(&mut self, steps: &[Step]) -> Result<(), RecordError> {
        encode(steps, &mut self.bytes);
        let written = self.file.write_all(&self.bytes);
        written.map_err(RecordError::io("write", &self.path))?;
        self.steps += steps.len() as u64;
        Ok(())
    }

    /// Reads the first `max` steps of `range`, or all if there are fewer.
    pub(super) fn read(&self, range: &Range<u64>, max: usize) -> Result<Vec<Step>, RecordError> {
        let count = usize::try_from(range.end - range.start).map_or(max, |count| count.min(max));
        let mut bytes = vec![0; count * RECORD_BYTES];
        self.file
            .read_exact_at(&mut bytes, range.start * RECORD_BYTES as u64)
            .map_err(RecordError::io("read", &self.path))?;
        Ok(bytes.as_chunks().0.iter().map(decode).collect())
    }

    /// Overwrites the steps that start at the index `first`.
    pub(super) fn overwrite(&mut self, first: u64, steps: &[Step]) -> Result<(), RecordError> {
        encode(steps, &mut self.bytes);
        self.file
            .write_all_at(&self.bytes, first * RECORD_BYTES as u64)
            .map_err(RecordError::io("write", &self.path))
    }
}

/// Removes a file, if it exists.
fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

fn encode(steps: &[Step], out: &mut Vec<u8>) {
    out.clear();
    for step in steps {
        out.extend_from_slice(&step.due_ns.to_le_bytes());
        for number in [step.user, step.room, step.size] {
            out.extend_from_slice(&number.to_le_bytes());
        }
        out.push(u8::try_from(step.kind.index()).expect("there are fewer than 256 kinds"));
        out.push(u8::from(step.latest));
    }
}

fn decode(record: &[u8; RECORD_BYTES]) -> Step {
    let u32_at = |at: usize| {
        let bytes = record[at..at + 4].try_into().expect("four bytes");
        u32::from_le_bytes(bytes)
    };
    Step {
        due_ns: u64::from_le_bytes(record[..8].try_into().expect("eight bytes")),
        user: u32_at(8),
        room: u32_at(12),
        size: u32_at(16),
        kind: Kind::ALL[usize::from(record[20])],
        latest: record[21] == 1,
    }
}

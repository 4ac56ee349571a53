//! Errors of recordings.

use std::io;
use std::path::{Path, PathBuf};

use super::columns::UnknownOperation;
use super::layout::LayoutError;
use super::other_format::OtherFormat;
use super::time::TimeError;
use super::{MAX_LINES, MAX_NAME_BYTES, MAX_NAMES};
use crate::csv_reader::{Cause, Failure};
use crate::workload::printable;

/// An error in reading a recording.
#[derive(Debug, thiserror::Error)]
pub enum TraceError {
    /// The file cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// A line is wrong.
    #[error("{}:{line}: {reason}", path.display())]
    Line {
        /// The file.
        path: PathBuf,
        /// The number of the line at which the record starts, from 1.
        line: u64,
        /// What is wrong, in which column, and what is allowed.
        reason: String,
    },
}

/// A [`TraceError`] without the file's path.
#[derive(Debug)]
pub(super) enum ParseError {
    Io(io::Error),
    /// The line with this number is wrong.
    Line(u64, LineError),
}

impl From<Failure> for ParseError {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Io(error) => ParseError::Io(error),
            Failure::Line(line, cause) => ParseError::Line(line, cause.into()),
        }
    }
}

impl ParseError {
    pub(super) fn in_file(self, path: &Path) -> TraceError {
        let path = path.to_owned();
        match self {
            ParseError::Io(source) => TraceError::Io { path, source },
            ParseError::Line(line, error) => {
                let reason = error.to_string();
                TraceError::Line { path, line, reason }
            }
        }
    }
}

/// What is wrong with a line.
#[derive(Debug, thiserror::Error)]
pub(super) enum LineError {
    #[error(transparent)]
    Csv(#[from] Cause),
    #[error(transparent)]
    Layout(#[from] LayoutError),
    #[error(transparent)]
    OtherFormat(#[from] OtherFormat),
    /// A value in the column with this name is wrong.
    #[error("column {name}: {1}", name = printable(.0))]
    Field(String, FieldError),
    #[error("a recording has at most {0} lines")]
    TooManyLines(u64),
    #[error("there are no lines below the header")]
    NoLines,
    #[error("no row has a user: name another column with --columns user=NAME")]
    NoUsers,
}

/// A field whose value a recording does not allow.
#[derive(Debug, PartialEq, thiserror::Error)]
pub(super) enum FieldError {
    #[error(transparent)]
    Number(#[from] Cause),
    #[error(transparent)]
    Time(#[from] TimeError),
    #[error(transparent)]
    Operation(#[from] UnknownOperation),
    #[error("it is empty: sends, reads and joins need a room")]
    NoRoom,
    #[error("it has {0} bytes, and a name has at most {MAX_NAME_BYTES} (is a quote left open?)")]
    LongName(usize),
    #[error("it has more than {MAX_NAMES} different names")]
    TooManyNames,
    #[error("{size} is out of range: give {min} to {max} {what}, or leave it empty")]
    SizeOutOfRange {
        size: u64,
        /// What the size measures, in the words of the error message, such as "bytes per send".
        what: &'static str,
        min: u32,
        max: u32,
    },
}

/// An error in recording a load.
#[derive(Debug, thiserror::Error)]
pub enum RecordError {
    /// A file operation failed.
    #[error("cannot {action} {}: {source}", path.display())]
    Io {
        /// The operation, as `write`.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// The disk was too slow for the load, so operations are missing.
    #[error(
        "{lost} of {steps} operations were not recorded, because the disk was slower than the \
         load; the recording would have gaps, so {} was not written",
        path.display()
    )]
    Lost {
        /// The recording.
        path: PathBuf,
        /// The number of missing operations.
        lost: u64,
        /// The number of all operations.
        steps: u64,
    },
    /// There are more operations than [`Trace::read`](super::Trace::read) accepts.
    #[error("a recording holds at most {MAX_LINES} operations, so {} was not written", path.display())]
    TooMany {
        /// The recording.
        path: PathBuf,
    },
    /// There is no operation to record. [`Trace::read`](super::Trace::read) refuses a file without
    /// lines.
    #[error("no operation was recorded, so {} was not written", path.display())]
    Nothing {
        /// The recording.
        path: PathBuf,
    },
}

impl RecordError {
    /// Returns a function that adds the failed action and the path to an I/O error.
    pub(super) fn io<'a>(
        action: &'static str,
        path: &'a Path,
    ) -> impl FnOnce(io::Error) -> RecordError + 'a {
        move |source| RecordError::Io {
            action,
            path: path.to_owned(),
            source,
        }
    }
}

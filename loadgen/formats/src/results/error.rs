//! Errors of result files.

use std::path::{Path, PathBuf};
use std::{fmt, io};

use super::SCHEMA_VERSION;
use crate::csv_reader::{Cause, CsvError};

/// Why a result file could not be written, or not be read at all.
#[derive(Debug, thiserror::Error)]
pub enum ResultsError {
    /// The operating system reported an error.
    #[error("cannot {action} {}: {source}", path.display())]
    Io {
        /// The verb for the action that failed, such as `write`.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// A later version of this program wrote the file.
    #[error("{file}:{line}: {}", newer_version_message(found))]
    Newer {
        /// The file's name in its directory.
        file: String,
        /// The line's number, from 1.
        line: u64,
        /// The format version in the file.
        found: String,
    },
    /// The whole file is unusable.
    #[error("{0}")]
    Unreadable(Problem),
    /// A run's name has characters that must not be in a file's name.
    #[error("{0:?} is not a valid run name: use only letters, digits, '.', '_' and '-'")]
    Name(String),
}

/// Returns the error message for a format version that is newer than this binary supports.
fn newer_version_message(found: &str) -> String {
    format!(
        "this is format version {found}, but this binary supports versions up \
         to {SCHEMA_VERSION}: a later telegraft wrote it"
    )
}

impl ResultsError {
    /// Returns a function that adds the action and the path to an I/O error.
    pub fn io<'a>(
        action: &'static str,
        path: &'a Path,
    ) -> impl FnOnce(io::Error) -> ResultsError + 'a {
        move |source| ResultsError::Io {
            action,
            path: path.to_owned(),
            source,
        }
    }

    pub(crate) fn unreadable(file: &str, line: Option<u64>, reason: impl Into<Reason>) -> Self {
        ResultsError::Unreadable(Problem::new(file, line, reason))
    }

    /// Returns the error for a failed read of `path`, which messages call `file`.
    pub(super) fn reading(file: &str, path: &Path, error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::NotFound => Self::unreadable(file, None, "there is no such file"),
            _ => Self::io("read", path)(error),
        }
    }
}

/// A part of a result file that was left out. The rest of the file was still read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The file's name in its result directory.
    pub file: String,
    /// The line's number, from 1; none for the whole file.
    pub line: Option<u64>,
    /// What is wrong.
    pub reason: Reason,
}

/// Why a part of a result file was left out.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Reason {
    /// The writer was interrupted in the middle of this line, as by a crash. No complete row is
    /// lost.
    #[error("{}", Cause::HalfWritten)]
    HalfWrittenLine,
    /// A spreadsheet has probably changed a value. The text says which.
    #[error("{0}")]
    SpreadsheetDamage(String),
    /// Another reason, as a text for the user.
    #[error("{0}")]
    Other(String),
}

impl From<String> for Reason {
    fn from(text: String) -> Self {
        Reason::Other(text)
    }
}

impl From<&str> for Reason {
    fn from(text: &str) -> Self {
        Reason::Other(text.to_owned())
    }
}

impl From<CsvError> for Reason {
    fn from(error: CsvError) -> Self {
        match error.cause {
            Cause::HalfWritten => Reason::HalfWrittenLine,
            Cause::Contradiction | Cause::CutOff => Reason::SpreadsheetDamage(error.to_string()),
            _ => Reason::Other(error.to_string()),
        }
    }
}

impl Problem {
    pub(super) fn new(file: &str, line: Option<u64>, reason: impl Into<Reason>) -> Problem {
        Problem {
            file: file.to_owned(),
            line,
            reason: reason.into(),
        }
    }

    /// Returns a problem of a whole file.
    pub fn of_file(file: impl fmt::Display, reason: impl Into<Reason>) -> Problem {
        Problem::new(&file.to_string(), None, reason)
    }

    /// Whether a spreadsheet has probably changed the file.
    pub fn is_spreadsheet_damage(&self) -> bool {
        matches!(self.reason, Reason::SpreadsheetDamage(_))
    }
}

impl From<ResultsError> for Problem {
    fn from(error: ResultsError) -> Self {
        match error {
            ResultsError::Unreadable(problem) => problem,
            ResultsError::Newer { file, line, found } => {
                Problem::new(&file, Some(line), newer_version_message(&found))
            }
            ResultsError::Io {
                action,
                path,
                source,
            } => {
                let file = path.file_name().unwrap_or_default().to_string_lossy();
                Problem::of_file(file, format!("cannot {action} it: {source}"))
            }
            ResultsError::Name(name) => {
                Problem::of_file("latency", format!("{name:?} is not a valid run name"))
            }
        }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.file)?;
        if let Some(line) = self.line {
            write!(f, ":{line}")?;
        }
        write!(f, ": {}", self.reason)
    }
}

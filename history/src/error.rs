//! The reasons for which a history cannot be judged.

use std::io;
use std::path::PathBuf;

use crate::limits::MAX_LINE_BYTES;
use crate::op::Kind;

/// The reason for which a history cannot be judged.
#[derive(Debug, thiserror::Error)]
pub enum HistoryError {
    /// The file cannot be opened or read.
    #[error("cannot read {}: {error}", .path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The cause.
        error: io::Error,
    },
    /// A line cannot be parsed, or contradicts the lines before it.
    #[error("{}: line {line}: {cause}", .path.display())]
    Malformed {
        /// The file.
        path: PathBuf,
        /// The line, from 1.
        line: usize,
        /// The cause.
        cause: LineError,
    },
    /// A line is too long.
    #[error("{}: line {line} has more than {MAX_LINE_BYTES} bytes", .path.display())]
    LineTooLong {
        /// The file.
        path: PathBuf,
        /// The line, from 1.
        line: usize,
    },
    /// The file is too large.
    #[error("{} has more than {} GiB, the limit for {of}", .path.display(), most >> 30)]
    TooLarge {
        /// The file.
        path: PathBuf,
        /// The largest permitted size, in bytes.
        most: u64,
        /// The kind of input that the size limit applies to, such as "a history".
        of: &'static str,
    },
    /// The file is compressed.
    #[error("{} is compressed: unpack it first, as with `{tool}`", .path.display())]
    Compressed {
        /// The file.
        path: PathBuf,
        /// The name of a tool that unpacks the file.
        tool: &'static str,
    },
    /// The caller stopped the check.
    #[error("interrupted")]
    Interrupted,
}

/// An error in a line.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LineError {
    /// The line is not UTF-8.
    #[error("this is not UTF-8 (column {column}): save the file as UTF-8")]
    NotUtf8 {
        /// The first byte that is wrong, from 1.
        column: usize,
    },
    /// The line is not a JSON object.
    #[error("this is not one JSON object on one line: {0}")]
    NotAnObject(JsonError),
    /// A field has a value of the wrong type.
    #[error(transparent)]
    WrongValue(#[from] JsonError),
    /// A required field is missing.
    #[error("{field:?} is missing")]
    MissingField {
        /// The field.
        field: &'static str,
    },
    /// A field is spelt in another way than the format demands.
    #[error("the field {found:?} must be written {field:?}")]
    MisspeltField {
        /// The name in the line.
        found: String,
        /// The correct name.
        field: &'static str,
    },
    /// The field `f` names no operation.
    #[error("unknown operation {0:?}")]
    UnknownOperation(String),
    /// The field `type` has an unknown value.
    #[error("unknown type {0:?}")]
    UnknownType(String),
    /// A process with a name records an unknown event.
    #[error("process {process:?} has an unknown event: {kind:?} {f:?}")]
    UnknownEvent {
        /// The process.
        process: String,
        /// The field `type`.
        kind: String,
        /// The field `f`.
        f: String,
    },
    /// The values of a page have the wrong number of elements.
    #[error("the values of {kind} responses must be {form}")]
    WrongPage {
        /// The operation that was answered.
        kind: Kind,
        /// The correct form of a value.
        form: &'static str,
    },
    /// The limit of a page is out of range.
    #[error("a limit must be at least 1 and below 2^32, not {0}")]
    WrongLimit(u64),
    /// A number is so large that sums could overflow.
    #[error("{0} is too large: numbers must be below 2^62")]
    NumberTooLarge(u64),
    /// The line is empty, but not at the end of the file.
    #[error("this line is empty, and others follow it")]
    Empty,
    /// The line contradicts the lines before it.
    #[error(transparent)]
    Conflict(#[from] Conflict),
}

/// An error in a line's JSON.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{problem} (column {column})")]
pub struct JsonError {
    /// A description, which names the field or the value.
    pub problem: String,
    /// The column at which parsing stopped, from 1.
    pub column: usize,
}

/// A contradiction between a line and the lines before it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Conflict {
    /// There are more lines or operations than the check can number.
    #[error("a history has at most {most} {of}")]
    TooMany {
        /// The limit.
        most: usize,
        /// The kind of item that the limit applies to, such as "lines".
        of: &'static str,
    },
    /// The indexes of the lines have a gap.
    #[error("its index is {index} after {last}: lines are missing")]
    MissingLines {
        /// The line's index.
        index: u64,
        /// The index of the line before it.
        last: u64,
    },
    /// An earlier event of the process has a later time.
    #[error("process {process} goes back in time, from {from_ns} ns")]
    BackInTime {
        /// The process.
        process: u64,
        /// The time of its last event, in nanoseconds.
        from_ns: u64,
    },
    /// The process should have ended with an unknown outcome.
    #[error("process {process} continues after an operation with an unknown outcome")]
    ProcessEnded {
        /// The process.
        process: u64,
    },
    /// The process has an operation open already.
    #[error("process {process} invokes an operation while another is in flight")]
    Busy {
        /// The process.
        process: u64,
    },
    /// The process has no operation that could be answered.
    #[error("process {process} has no operation in flight")]
    NothingOpen {
        /// The process.
        process: u64,
    },
    /// An id was sent twice.
    #[error("its id was sent before, in line {line}")]
    IdSentBefore {
        /// The number of the line that first sent the id.
        line: u32,
    },
    /// The answer belongs to another kind of operation.
    #[error("{answered} response to a pending {open}")]
    WrongKind {
        /// The kind of the answer.
        answered: Kind,
        /// The kind of the open operation.
        open: Kind,
    },
    /// The answer has another id than the send.
    #[error("the response's id differs from the request's")]
    WrongId,
    /// The answer has another room than the request.
    #[error("the response is not for room {room}")]
    WrongRoom {
        /// The room of the request.
        room: u64,
    },
    /// A seq or log index is 0.
    #[error("seqs and log indexes count from 1")]
    ZeroIndex,
}

//! Errors in a tool's output.

use super::tool::Tool;
use crate::number::all_digits;

/// What `compare` can read, for error messages.
const SUPPORTED_INPUTS: &str = "compare reads result directories, and the text output of YCSB, hey, oha and \
     etcd's benchmark";

/// An error in a tool's output.
#[derive(Debug, thiserror::Error)]
#[error("{reason}")]
pub(super) struct ParseError {
    /// The line, if the error belongs to one.
    pub(super) line: Option<u64>,
    pub(super) reason: Reason,
}

/// Why a tool's output cannot be read.
#[derive(Debug, thiserror::Error)]
pub(super) enum Reason {
    #[error("it has no results in a known format: {SUPPORTED_INPUTS}")]
    UnknownFormat,
    #[error("it looks like {0}, which is not supported: {SUPPORTED_INPUTS}")]
    Unsupported(&'static str),
    #[error("no supported tool prints a total time such as {0:?}: {SUPPORTED_INPUTS}")]
    UnknownTotal(String),
    #[error("this is output of {found}, but the results before it are from {expected}")]
    OtherTool { found: Tool, expected: Tool },
    #[error("this line has no line break, so it may be truncated: add one if it is complete")]
    CutOffLine,
    #[error("this summary of {0} has no status codes: it is truncated")]
    NoStatusCodes(Tool),
    #[error(
        "the rate and the time of this summary amount to {} requests, but it lists {} responses and \
         errors: it is truncated or edited",
        all_digits(stated.round()), all_digits(*listed)
    )]
    CountMismatch { stated: f64, listed: f64 },
    #[error(
        "the success rate of this summary does not match its responses and errors: it is truncated or edited"
    )]
    SuccessRateMismatch,
    #[error("this metric appears twice in one run: outputs are mixed, or a run's start is missing")]
    DuplicateMetric,
    #[error(
        "this run has a different operation mix than the one in line {0}, so they are not trials of one \
         workload: save each workload in a file of its own"
    )]
    OtherWorkload(u64),
    #[error("a file may have at most {max} {items}")]
    TooMany { max: usize, items: &'static str },
    #[error("{0:?} is not a number{hint}", hint = comma_hint(.0))]
    InvalidNumber(String),
    #[error("{0:?} is not a latency{hint}", hint = comma_hint(.0))]
    InvalidLatency(String),
}

impl Reason {
    /// Turns the reason into an error at this line number.
    pub(super) fn at(self, line: u64) -> ParseError {
        ParseError {
            line: Some(line),
            reason: self,
        }
    }
}

impl From<Reason> for ParseError {
    fn from(reason: Reason) -> ParseError {
        ParseError { line: None, reason }
    }
}

fn comma_hint(text: &str) -> &'static str {
    if text.contains(',') {
        ": write it without commas"
    } else {
        ""
    }
}

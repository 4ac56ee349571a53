//! The columns that Telegraft writes, and the text of their values.

use std::fmt::Write as _;

use super::error::FieldError;
use crate::csv_reader::truncated;
use crate::workload::{Kind, Step, nearest};

/// The columns in the order in which they are written.
pub(super) const COLUMNS: [&str; 5] = ["offset", "user", "operation", "room", "size"];

/// The name of a read with [`Step::latest`]. Every other operation has the name of its [`Kind`].
const READ_LATEST: &str = "read-latest";

/// The values of the column `operation`.
pub(super) const OPERATIONS: [&str; 6] =
    ["send", "read", READ_LATEST, "inbox", "join", "create-room"];

pub(super) fn suggest_operation(text: &str) -> String {
    match nearest(text, OPERATIONS) {
        Some(name) => format!(" (did you mean {name:?}?)"),
        None => String::new(),
    }
}

/// Reads the name of an operation, in any case. Returns its kind and [`Step::latest`].
pub(super) fn operation(text: &str) -> Result<(Kind, bool), FieldError> {
    let text = text.trim();
    let is_named = |kind: &Kind| kind.name().eq_ignore_ascii_case(text);
    match Kind::ALL.into_iter().find(is_named) {
        Some(kind) => Ok((kind, false)),
        None if text.eq_ignore_ascii_case(READ_LATEST) => Ok((Kind::Read, true)),
        None => Err(FieldError::UnknownOperation(truncated(text))),
    }
}

/// Returns the name of a step's operation.
pub(super) fn operation_name(step: &Step) -> &'static str {
    match step.kind {
        Kind::Read if step.latest => READ_LATEST,
        kind => kind.name(),
    }
}

/// Writes a time as seconds with six decimals, rounded down.
pub(super) fn write_offset(out: &mut String, due_ns: u64) {
    let micros = due_ns / 1_000;
    write!(out, "{}.{:06}", micros / 1_000_000, micros % 1_000_000)
        .expect("writing to a string cannot fail");
}

/// Writes the size of an operation, if its kind has one.
pub(super) fn write_size(out: &mut String, step: &Step) {
    match step.kind {
        Kind::Send | Kind::Read | Kind::Inbox => {
            write!(out, "{}", step.size).expect("writing to a string cannot fail");
        }
        Kind::Join | Kind::CreateRoom => {}
    }
}

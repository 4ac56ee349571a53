//! The columns that Telegraft writes, and the text of their values.

use std::fmt::Write as _;

use crate::csv_reader::truncated;
use crate::workload::{Kind, Step, nearest};

/// The columns in the order in which they are written.
pub(super) const COLUMNS: [&str; 5] = ["offset", "user", "operation", "room", "size"];

/// An operation, as the column `operation` names it.
#[derive(Clone, Copy)]
pub(super) struct NamedOperation {
    name: &'static str,
    pub(super) kind: Kind,
    /// See [`Step::latest`].
    pub(super) latest: bool,
}

impl NamedOperation {
    pub(super) const SEND: NamedOperation = NamedOperation::new("send", Kind::Send);

    const fn new(name: &'static str, kind: Kind) -> NamedOperation {
        NamedOperation {
            name,
            kind,
            latest: false,
        }
    }
}

const OPERATIONS: [NamedOperation; 6] = [
    NamedOperation::SEND,
    NamedOperation::new("read", Kind::Read),
    NamedOperation {
        name: "read-latest",
        kind: Kind::Read,
        latest: true,
    },
    NamedOperation::new("inbox", Kind::Inbox),
    NamedOperation::new("join", Kind::Join),
    NamedOperation::new("create-room", Kind::CreateRoom),
];

/// A text that names no operation.
#[derive(Debug, PartialEq, thiserror::Error)]
#[error("{text:?} is not an operation{}: there are {}", suggestion(text), operation_names().join(", "))]
pub(super) struct UnknownOperation {
    text: String,
}

fn operation_names() -> [&'static str; 6] {
    OPERATIONS.map(|operation| operation.name)
}

fn suggestion(text: &str) -> String {
    match nearest(text, operation_names()) {
        Some(name) => format!(" (did you mean {name:?}?)"),
        None => String::new(),
    }
}

/// Reads the name of an operation, in any case.
pub(super) fn operation(text: &str) -> Result<NamedOperation, UnknownOperation> {
    let text = text.trim();
    let known = OPERATIONS
        .iter()
        .find(|operation| operation.name.eq_ignore_ascii_case(text));
    known.copied().ok_or_else(|| UnknownOperation {
        text: truncated(text),
    })
}

/// Returns the name of a step's operation.
pub(super) fn operation_name(step: &Step) -> &'static str {
    let latest = step.kind == Kind::Read && step.latest;
    let operation = OPERATIONS
        .iter()
        .find(|operation| operation.kind == step.kind && operation.latest == latest);
    operation.expect("every kind has a name").name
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

//! Rejects numbers and counts that are too large for the check.

use crate::compact_line::{EntryEvent, Outcome, Value};
use crate::error::{Conflict, LineError};
use crate::store::MAX_OPERATIONS;
use crate::typed_index::{IndexVec, TypedIndex};

/// All numbers in a history are below this bound, so that sums of them do not overflow.
const NUMBER_BOUND: u64 = 1 << 62;

/// Checks that all numbers of a line are below [`NUMBER_BOUND`].
pub(crate) fn check_numbers(event: &EntryEvent, values: &[Value]) -> Result<(), LineError> {
    let (numbers, shown) = match event {
        EntryEvent::Page { request, .. } => ([request.after, request.min_index], 0),
        EntryEvent::Complete { outcome, .. } => match *outcome {
            Outcome::Sent { seq, log_index, .. } => ([seq, log_index], 0),
            Outcome::Page {
                values,
                applied_index,
                cursor,
            } => ([applied_index, cursor], values),
            Outcome::Dropped { through } => ([through, 0], 0),
            Outcome::Fail | Outcome::Unknown => ([0, 0], 0),
        },
        EntryEvent::Digest { log_index, .. } => ([*log_index, 0], 0),
        EntryEvent::Send { .. } | EntryEvent::Fault(_) | EntryEvent::Member { .. } => ([0, 0], 0),
    };
    let seqs = values[..shown].iter().map(|value| value.seq);
    match numbers.into_iter().chain(seqs).max() {
        Some(greatest) if greatest >= NUMBER_BOUND => Err(LineError::NumberTooLarge(greatest)),
        _ => Ok(()),
    }
}

/// Returns the index of the next item, unless there are too many.
pub(crate) fn checked_next_index<I: TypedIndex, T>(items: &IndexVec<I, T>) -> Result<I, Conflict> {
    if items.len() >= MAX_OPERATIONS {
        return Err(Conflict::TooMany {
            most: MAX_OPERATIONS,
            of: "operations of a kind",
        });
    }
    Ok(items.next_index())
}

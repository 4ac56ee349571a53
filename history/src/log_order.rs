//! Judges the log indexes of acknowledged messages. Each index has one message, and log indexes
//! rise with the seqs of a room, leaving enough indexes for the messages between them.

use std::collections::HashMap;

use crate::rule::Rule;
use crate::seq_table::SeqTable;
use crate::store::Store;
use crate::typed_index::{DigestIndex, LineNumber, SendIndex};
use crate::violations::Violations;

pub(crate) fn judge(store: &Store, seq_table: &SeqTable, found: &mut Violations) {
    for (room, &name) in seq_table.rooms.iter().zip(&store.rooms) {
        let mut last: Option<(u64, u64, LineNumber)> = None;
        for (seq, slot) in room.acknowledged_above(0) {
            if let Some((before, index, line)) = last {
                let lines = [line, slot.line];
                if slot.log_index <= index {
                    found.add(Rule::OrderConflict, &lines, || {
                        format!(
                            "In room {name}, seq {before} is at log index {index}, but seq {seq} \
                             at {}.",
                            slot.log_index
                        )
                    });
                } else if slot.log_index - index < seq - before {
                    found.add(Rule::OrderConflict, &lines, || {
                        format!(
                            "In room {name}, seq {before} is at log index {index} and seq {seq} at {}: the \
                             messages between them do not fit in the log.",
                            slot.log_index
                        )
                    });
                }
            }
            last = Some((seq, slot.log_index, slot.line));
        }
    }
    // Sends are acknowledged nearly in the order of the log, so the sort is fast.
    let mut indexes: Vec<(u64, SendIndex)> = store
        .sends
        .enumerate()
        .filter(|(_, send)| send.log_index > 0)
        .map(|(number, send)| (send.log_index, number))
        .collect();
    indexes.sort();
    for pair in indexes.windows(2) {
        let [(index, a), (other, b)] = pair else {
            continue;
        };
        if index == other {
            let lines = [*a, *b].map(|send| store.sends[send].ack_line());
            found.add(Rule::OrderConflict, &lines, || {
                format!("Two messages were acknowledged at log index {index}.")
            });
        }
    }
}

/// Checks that digests at the same index are equal. Returns the number of comparisons between
/// different replicas. A replica that agrees with itself proves little and does not count, but a
/// difference is reported.
pub(crate) fn digests(store: &Store, found: &mut Violations) -> u64 {
    let mut first: HashMap<u64, DigestIndex> = HashMap::new();
    let mut compared = 0;
    for (number, digest) in store.digests.enumerate() {
        let first = &store.digests[*first.entry(digest.log_index).or_insert(number)];
        if first.line == digest.line {
            continue;
        }
        compared += u64::from(first.replica != digest.replica);
        if first.value != digest.value {
            found.add(Rule::Digest, &[first.line, digest.line], || {
                format!(
                    "At log index {}, replicas {} and {} have different digests.",
                    digest.log_index, first.replica, digest.replica
                )
            });
        }
    }
    compared
}

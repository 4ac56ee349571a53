//! The messages of a page have consecutive seqs, beginning after the requested one, and there are
//! at most as many as requested.
//!
//! Source: http.md, sending and reading a room's messages.

use telegraft_cluster::raft::NodeId;

use super::{Event, Invariant, ensure};
use crate::facts::Facts;
use crate::operation::{Call, Reply};
use crate::rule::{Broken, Rule};

const RULE: Rule = Rule::SeqWithoutGaps;

#[derive(Debug)]
pub(super) struct SeqWithoutGaps;

impl Invariant for SeqWithoutGaps {
    fn judge(&mut self, _facts: &Facts, node: NodeId, event: &Event) -> Result<(), Broken> {
        if let Event::Completed(operation) = event
            && let (
                Call::Page {
                    room, after, limit, ..
                },
                Some(Reply::Page { messages, .. }),
            ) = (&operation.call, &operation.reply)
        {
            ensure!(
                messages.len() <= *limit,
                "node {node} answers {} messages of room {room}, asked for {limit}",
                messages.len()
            );
            // A page from the beginning starts with the first message that is kept.
            let first = match messages.first() {
                Some((seq, _)) if *after == 0 => *seq,
                _ => after + 1,
            };
            for ((seq, id), expected) in messages.iter().zip(first..) {
                ensure!(
                    *seq == expected,
                    "node {node} answers {id} as number {seq} of room {room} where {expected} is due"
                );
            }
        }
        Ok(())
    }
}

//! The answer to a write agrees with the log: an acknowledged message has the room, seq, index and
//! term in its answer, and a write with a key has an outcome that the log has for this key.
//!
//! Source: http.md, Writes; faults.md, row 2.

use telegraft_cluster::chat::Outcome;
use telegraft_cluster::raft::NodeId;

use super::{Event, Invariant, ensure};
use crate::facts::Facts;
use crate::operation::{Call, Reply, Write};
use crate::rule::{Broken, Rule};

const RULE: Rule = Rule::AnswersAreTheLogs;

#[derive(Debug)]
pub(super) struct AnswersAreTheLogs;

impl Invariant for AnswersAreTheLogs {
    fn judge(&mut self, facts: &Facts, node: NodeId, event: &Event) -> Result<(), Broken> {
        let Event::Completed(operation) = event else {
            return Ok(());
        };
        if let Some(Reply::Garbled(why)) = &operation.reply {
            return Err(RULE.broken(format!("node {node} answers {}: {why}", operation.call)));
        }
        let (Call::Write { write, key }, Some(Reply::Done(outcome))) =
            (&operation.call, &operation.reply)
        else {
            return Ok(());
        };
        if let Outcome::SessionRegistered { session_id, .. } = outcome {
            ensure!(
                facts.model.opened.contains(session_id),
                "node {node} tells of session {session_id}; entry {session_id} opened none"
            );
        }
        if let (
            Write::Send { room, id, .. },
            Outcome::Sent {
                room_id,
                seq,
                index,
                term,
            },
        ) = (write, outcome)
        {
            let placed = facts.model.room(*room).and_then(|room| {
                room.messages
                    .get(usize::try_from(*seq).ok()?.checked_sub(1)?)
            });
            ensure!(
                room == room_id
                    && placed.is_some_and(|placed| {
                        (placed.id, placed.index, placed.term) == (*id, *index, *term)
                    }),
                "node {node} says that {id} is number {seq} of room {room_id}, entry {index} of term \
                 {term}; there is {placed:?}"
            );
        }
        if let Some(key) = key {
            let outcomes = facts.model.keys.get(&(key.session_id, key.sequence));
            ensure!(
                outcomes.is_some_and(|all| all.iter().any(|(_, of_log)| of_log == outcome)),
                "node {node} answers {} with {outcome:?}; in the log it came to {outcomes:?}",
                operation.call
            );
        }
        Ok(())
    }
}

//! A write that was refused as not proposed is in no log. A write with several tries is in the log
//! at most as often as tries may have been proposed.
//!
//! Source: http.md, Errors (503); faults.md, row 3.

use std::collections::HashMap;

use telegraft_cluster::raft::NodeId;

use super::{Event, Invariant, ensure};
use crate::facts::Facts;
use crate::operation::{Call, MessageId, Write};
use crate::rule::{Broken, Rule};

const RULE: Rule = Rule::RefusedNeverAppears;

#[derive(Debug, Default)]
pub(super) struct RefusedNeverAppears {
    /// The number of tries of each message that may have been proposed.
    possible: HashMap<MessageId, usize>,
}

impl Invariant for RefusedNeverAppears {
    fn judge(&mut self, facts: &Facts, _node: NodeId, event: &Event) -> Result<(), Broken> {
        match event {
            Event::Invoked(operation) | Event::Completed(operation) => {
                let Call::Write {
                    write: Write::Send { id, .. },
                    ..
                } = operation.call
                else {
                    return Ok(());
                };
                let possible = self.possible.entry(id).or_default();
                match (&operation.reply, event) {
                    (_, Event::Invoked(_)) => *possible += 1,
                    (Some(reply), _) if crate::operation::surely_not_proposed(reply) => {
                        *possible -= 1;
                    }
                    _ => {}
                }
            }
            Event::End => {
                for (id, appearances) in &facts.model.sends {
                    let possible = self.possible.get(id).copied().unwrap_or(0);
                    ensure!(
                        appearances.len() <= possible,
                        "{id} stands {} times in the log (last as entry {}); of the tries to send it \
                         {possible} were not refused",
                        appearances.len(),
                        appearances.last().map_or(0, |(index, _)| *index)
                    );
                }
            }
            _ => {}
        }
        Ok(())
    }
}

//! Once a client was told that its session has expired, or that a key is below the session's
//! window, no write with that key takes effect.
//!
//! Source: HTTP interface, 410 and 409; faults.md, row 2.

use std::collections::HashMap;

use telegraft_cluster::chat::{Outcome, WriteError};
use telegraft_cluster::raft::{LogIndex, NodeId};

use super::{Event, Invariant, ensure};
use crate::facts::Facts;
use crate::operation::{Call, Reply};
use crate::rule::{Broken, Rule};

const RULE: Rule = Rule::ExpiredNeverApplied;

#[derive(Debug, Default)]
pub(super) struct ExpiredNeverApplied {
    /// For each session and sequence number, the last applied entry when the client was told.
    refused: HashMap<(u64, u64), LogIndex>,
}

impl Invariant for ExpiredNeverApplied {
    fn judge(&mut self, facts: &Facts, _node: NodeId, event: &Event) -> Result<(), Broken> {
        let refused = |outcome: &Outcome| {
            matches!(
                outcome,
                Outcome::Refused(WriteError::SessionExpired(_) | WriteError::OutcomeUnknown(_))
            )
        };
        match event {
            Event::Completed(operation) => {
                if let (Call::Write { key: Some(key), .. }, Some(Reply::Done(outcome))) =
                    (&operation.call, &operation.reply)
                    && refused(outcome)
                {
                    let key = (key.session_id, key.sequence);
                    // The refusal came through the log, so it holds from the current end of the log
                    // on.
                    self.refused.entry(key).or_insert(facts.model.applied());
                }
            }
            Event::End => {
                for (key, since) in &self.refused {
                    let outcomes = facts.model.keys.get(key).into_iter().flatten();
                    for (index, outcome) in outcomes.filter(|(index, _)| index > since) {
                        ensure!(
                            refused(outcome),
                            "key {}/{} was refused for good at entry {since}, and entry {index} with \
                             it came to {outcome:?}",
                            key.0,
                            key.1
                        );
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }
}

//! Every read shows exactly the state at the applied index that it reports. So local reads show a
//! prefix of the log too.
//!
//! Source: HTTP interface, consistency.

use telegraft_cluster::raft::NodeId;

use super::{Event, Invariant, ensure};
use crate::facts::Facts;
use crate::operation::{Call, Reply};
use crate::rule::{Broken, Rule};

const RULE: Rule = Rule::ReadsArePrefixes;

#[derive(Debug)]
pub(super) struct ReadsArePrefixes;

impl Invariant for ReadsArePrefixes {
    fn judge(&mut self, facts: &Facts, node: NodeId, event: &Event) -> Result<(), Broken> {
        let Event::Completed(operation) = event else {
            return Ok(());
        };
        let Some(reply) = &operation.reply else {
            return Ok(());
        };
        let Some(applied) = reply.applied() else {
            return Ok(());
        };
        ensure!(
            applied <= facts.model.applied(),
            "node {node} answers from entry {applied}, and only {} are committed",
            facts.model.applied()
        );
        match &operation.call {
            Call::Page {
                room, after, limit, ..
            } => {
                let due = facts.model.page(*room, *after, *limit, applied);
                let shown = match reply {
                    Reply::Page { messages, .. } => Ok(messages),
                    Reply::NotFound { error, .. } => Err(error),
                    _ => return Ok(()),
                };
                ensure!(
                    due.as_ref() == shown,
                    "node {node} answers a {} with {reply}; at that entry it is {due:?}, it shows \
                     {shown:?}",
                    operation.call
                );
            }
            Call::Inbox {
                user, after, limit, ..
            } => {
                let due = facts.model.inbox(*user, *after, *limit, applied);
                let due = due.map(|all| all.into_iter().map(|(_, one)| one).collect::<Vec<_>>());
                let shown = match reply {
                    Reply::Inbox { messages, .. } => Ok(messages),
                    Reply::NotFound { error, .. } => Err(error),
                    _ => return Ok(()),
                };
                ensure!(
                    due.as_ref() == shown,
                    "node {node} answers a {} with {reply}; at that entry it is {due:?}, it shows \
                     {shown:?}",
                    operation.call
                );
            }
            Call::Write { .. } => {}
        }
        Ok(())
    }
}

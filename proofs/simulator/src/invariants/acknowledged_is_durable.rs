//! A message is acknowledged to a client only once it is on a majority of the disks.
//!
//! Source: faults.md, introduction and rows 4 and 10.

use telegraft_cluster::chat::Outcome;
use telegraft_cluster::raft::NodeId;

use super::{Event, Invariant, ensure};
use crate::facts::Facts;
use crate::operation::Reply;
use crate::rule::{Broken, Rule};

const RULE: Rule = Rule::AcknowledgedIsDurable;

#[derive(Debug)]
pub(super) struct AcknowledgedIsDurable;

impl Invariant for AcknowledgedIsDurable {
    fn judge(&mut self, facts: &Facts, node: NodeId, event: &Event) -> Result<(), Broken> {
        if let Event::Completed(operation) = event
            && let Some(Reply::Done(Outcome::Sent { index, term, .. })) = &operation.reply
        {
            // The node may have passed the message on to a leader that knows newer members.
            let is_majority = |knows: &NodeId| {
                let has_it = |id| facts.is_on_disk(id, *index, *term);
                facts.agree(*knows, has_it)
            };
            ensure!(
                facts.nodes.keys().any(is_majority),
                "node {node} acknowledges entry {index} of term {term} to a client; only nodes {:?} \
                 have it on their disks",
                facts.holders(*index, *term)
            );
        }
        Ok(())
    }
}

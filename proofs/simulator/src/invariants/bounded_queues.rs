//! The queues of a node are bounded by its mailbox and by the limits of the core.
//!
//! Source: ARCHITECTURE, the actors; faults.md, row 20.

use telegraft_cluster::raft::NodeId;

use super::{Event, Invariant, ensure};
use crate::facts::Facts;
use crate::rule::{Broken, Rule};

const RULE: Rule = Rule::BoundedQueues;

/// The most reads and proposals that may wait. All clients of a run together have far fewer open,
/// even with the calls that they gave up.
const MAX_WAITING: usize = 2_000;
/// The most inputs of one wake-up.
const MAX_INPUTS: usize = telegraft_types::MAX_BATCH;

#[derive(Debug)]
pub(super) struct BoundedQueues;

impl Invariant for BoundedQueues {
    fn judge(&mut self, _facts: &Facts, node: NodeId, event: &Event) -> Result<(), Broken> {
        if let Event::Woke { queues, .. } = event {
            ensure!(
                queues.writes <= MAX_WAITING
                    && queues.reads <= MAX_WAITING
                    && queues.appends <= MAX_WAITING
                    && queues.inputs <= MAX_INPUTS,
                "inside node {node} waits too much: {queues:?}"
            );
        }
        Ok(())
    }
}

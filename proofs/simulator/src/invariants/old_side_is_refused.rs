//! After `recover`, the survivor accepts no connection with a replica of the old cluster. The old replicas may have a later
//! term, and would overwrite its log.
//!
//! Source: faults.md, row 31.

use telegraft_cluster::raft::NodeId;

use super::{Event, Invariant, ensure};
use crate::facts::Facts;
use crate::rule::{Broken, Rule};

const RULE: Rule = Rule::OldSideIsRefused;

#[derive(Debug)]
pub(super) struct OldSideIsRefused;

impl Invariant for OldSideIsRefused {
    fn judge(&mut self, facts: &Facts, node: NodeId, event: &Event) -> Result<(), Broken> {
        if let Event::Accepted { peer, .. } | Event::Received { from: peer, .. } = event {
            ensure!(
                !facts.nodes[peer].left_behind,
                "node {node} was recovered, and listens to node {peer} of the old cluster"
            );
        }
        Ok(())
    }
}

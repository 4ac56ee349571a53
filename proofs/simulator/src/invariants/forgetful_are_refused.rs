//! A voter that comes back with an empty data directory has forgotten its votes, so no other voter accepts a connection
//! with it. Messages that it sent before may still arrive much later. While one of the two has no vote, the other may not
//! have heard of the first directory yet.
//!
//! Source: faults.md, row 25.

use std::collections::BTreeMap;

use telegraft_cluster::raft::NodeId;

use super::{Event, Invariant, ensure};
use crate::facts::Facts;
use crate::rule::{Broken, Rule};

const RULE: Rule = Rule::ForgetfulAreRefused;

#[derive(Debug, Default)]
pub(super) struct ForgetfulAreRefused {
    /// The data directory with which a voter first accepted each other voter.
    first: BTreeMap<NodeId, String>,
}

impl Invariant for ForgetfulAreRefused {
    fn judge(&mut self, facts: &Facts, node: NodeId, event: &Event) -> Result<(), Broken> {
        if let Event::Accepted { peer, directory_id } = event
            && facts.nodes[&node].members().is_voter(node)
            && facts.nodes[&node].members().is_voter(*peer)
        {
            let first = self.first.entry(*peer);
            let first = first.or_insert_with(|| (*directory_id).to_owned());
            ensure!(
                first == directory_id,
                "node {node} accepts node {peer} with data directory {directory_id}, though it \
                 first had {first}"
            );
        }
        Ok(())
    }
}

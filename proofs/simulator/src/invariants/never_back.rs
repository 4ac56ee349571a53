//! From one start to the next, a node's term, commit index and applied index never fall. Over
//! restarts, its term does not fall below one in which it has sent a message.
//!
//! Source: paper, Figure 2 (persistent state) and §5.1.

use std::collections::HashMap;

use telegraft_cluster::raft::{NodeId, Term};

use super::{Event, Invariant, ensure};
use crate::facts::Facts;
use crate::rule::{Broken, Rule};

const RULE: Rule = Rule::NeverBack;

#[derive(Debug, Default)]
pub(super) struct NeverBack {
    /// The highest term in which each node has sent a message.
    spoken: HashMap<NodeId, Term>,
    applied: HashMap<NodeId, u64>,
}

impl Invariant for NeverBack {
    fn judge(&mut self, facts: &Facts, node: NodeId, event: &Event) -> Result<(), Broken> {
        let Some(observed) = facts.nodes.get(&node) else {
            return Ok(());
        };
        match event {
            Event::Started { restored, .. } => {
                let spoken = self.spoken.get(&node).copied().unwrap_or(0);
                ensure!(
                    restored.hard_state.term >= spoken || observed.lost_durable_data,
                    "node {node} starts in term {} and has spoken in term {spoken} before",
                    restored.hard_state.term
                );
                self.applied.remove(&node);
            }
            Event::Woke {
                status,
                effects,
                wake,
                ..
            } => {
                ensure!(
                    status.term >= wake.term_before,
                    "node {node} goes back from term {} to {}",
                    wake.term_before,
                    status.term
                );
                ensure!(
                    status.commit_index >= wake.commit_before,
                    "node {node}'s commit index goes back from {} to {}",
                    wake.commit_before,
                    status.commit_index
                );
                // The term of a pre-vote, whether requested or granted, has not begun.
                let terms = effects.messages.iter().map(|envelope| &envelope.message);
                let spoken = terms.filter(|message| !super::is_pre_vote(message));
                if let Some(term) = spoken.map(|message| message.term).max() {
                    let most = self.spoken.entry(node).or_default();
                    *most = term.max(*most);
                }
            }
            // The operator has taken the term back, not the node.
            Event::OlderCopy => {
                self.spoken.remove(&node);
            }
            Event::Loaded { index, .. } => {
                self.applied.insert(node, *index);
            }
            Event::Applied { entry, .. } => {
                let last = self.applied.insert(node, entry.index).unwrap_or(0);
                ensure!(
                    entry.index == last + 1,
                    "node {node} applies entry {} after {last}",
                    entry.index
                );
            }
            _ => {}
        }
        Ok(())
    }
}

//! A leader drops no entry that a follower still needs, as long as the follower answers. Otherwise it would need one checkpoint
//! after another.
//!
//! Source: faults.md, row 17.

use std::collections::HashMap;
use std::time::Duration;

use telegraft_cluster::raft::{Body, LogIndex, NodeId, Role};
use telegraft_cluster::time::Time;

use super::{Event, Invariant, ensure};
use crate::facts::Facts;
use crate::rule::{Broken, Rule};

const RULE: Rule = Rule::EntriesAreKept;

/// An answer is received some time before the core handles it.
const SLACK: Duration = Duration::from_millis(20);

#[derive(Debug, Default)]
pub(super) struct EntriesAreKept {
    /// When each leader last had an answer of each follower, by the leader's clock.
    answers: HashMap<(NodeId, NodeId), Time>,
    /// The first entry of each node's log.
    first: HashMap<NodeId, LogIndex>,
}

impl Invariant for EntriesAreKept {
    fn judge(&mut self, facts: &Facts, node: NodeId, event: &Event) -> Result<(), Broken> {
        match event {
            Event::Started { .. } => {
                self.answers.retain(|(leader, _), _| *leader != node);
                self.first.remove(&node);
            }
            Event::Received { now, from, message }
                if matches!(message.body, Body::AppendReply { .. })
                    && message.term == facts.nodes[&node].term =>
            {
                self.answers.insert((node, *from), *now);
            }
            Event::Woke { now, status, .. } => {
                let before = self.first.insert(node, status.first_index);
                let has_dropped = before.is_some_and(|before| before < status.first_index);
                if status.role != Role::Leader || !has_dropped {
                    return Ok(());
                }
                let patience = facts.follower_patience.saturating_sub(SLACK);
                for follower in facts.nodes[&node].members().all().into_keys() {
                    // The judge does not follow the disk that has replaced a lost one.
                    if facts.nodes[&follower].directory_lost {
                        continue;
                    }
                    let answered = self.answers.get(&(node, follower));
                    let answers = answered.is_some_and(|at| now.since(*at) < patience);
                    let has = facts.nodes[&follower].disk.len() as LogIndex;
                    ensure!(
                        !answers || has + 1 >= status.first_index,
                        "node {node} drops the entries before {}, and node {follower}, which answers, has \
                         only {has}",
                        status.first_index
                    );
                }
            }
            _ => {}
        }
        Ok(())
    }
}

//! Two logs with the same term at an index are equal up to it: index and term identify an entry and
//! the entry before it. A follower acknowledges only entries that are durable on its disk.
//!
//! Source: paper, Figure 3, Log Matching (§5.3), and Figure 2; thesis, §10.2.1.

use std::collections::HashMap;

use telegraft_cluster::raft::{AppendResult, Body, LogIndex, NodeId, Term};

use super::{Event, Invariant, ensure};
use crate::facts::Facts;
use crate::rule::{Broken, Rule};

const RULE: Rule = Rule::LogMatching;

#[derive(Debug, Default)]
pub(super) struct LogMatching {
    /// The payload hash of each entry, and the term of the entry before it.
    entries: HashMap<(LogIndex, Term), (u64, Term)>,
    /// The only node that has had entries of each term; none once a second one has.
    only_at: HashMap<Term, Option<NodeId>>,
}

impl Invariant for LogMatching {
    fn judge(&mut self, facts: &Facts, node: NodeId, event: &Event) -> Result<(), Broken> {
        if let Event::Started { restored, .. } = event {
            // The only voter leads before its term is durable. A crash undoes that term if no entry of it has left the node.
            let is_undone =
                |term| term > restored.hard_state.term && self.only_at[&term] == Some(node);
            if facts.is_only_voter(node) {
                self.entries.retain(|(_, term), _| !is_undone(*term));
            }
        }
        let Event::Woke { effects, .. } = event else {
            return Ok(());
        };
        let observed = &facts.nodes[&node];
        let entries = effects.append.iter().flat_map(|append| &append.entries);
        for entry in entries {
            let only_at = self.only_at.entry(entry.term).or_insert(Some(node));
            only_at.take_if(|only| *only != node);
            let before = observed.log_term(entry.index - 1).unwrap_or(0);
            let seen = (crate::judge::hash_of(entry), before);
            let first = *self
                .entries
                .entry((entry.index, entry.term))
                .or_insert(seen);
            ensure!(
                first == seen,
                "entry {} of term {} is not the same everywhere: on node {node} it follows term \
                 {before}, elsewhere term {} (payloads {:x} and {:x})",
                entry.index,
                entry.term,
                first.1,
                seen.0,
                first.0
            );
        }
        for envelope in &effects.messages {
            if let Body::AppendReply {
                result: AppendResult::Matched { durable },
                ..
            } = envelope.message.body
                && durable > 0
            {
                ensure!(
                    observed.disk_term(durable).is_some()
                        && observed.disk_term(durable) == observed.log_term(durable),
                    "node {node} acknowledges entry {durable} (term {:?}), its disk has term {:?}",
                    observed.log_term(durable),
                    observed.disk_term(durable)
                );
            }
        }
        Ok(())
    }
}

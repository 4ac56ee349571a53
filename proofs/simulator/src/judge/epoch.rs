//! After `recover`, the survivor's log is the truth: entries that it lacks never happened. The judge closes the old epoch,
//! and judges the new one by the same rules.

use telegraft_cluster::chat::{Digest, Outcome};
use telegraft_cluster::raft::{Entry, LogIndex, NodeId};

use super::{State, hash_of};
use crate::facts::ObservedNode;
use crate::invariants::{self, Event};
use crate::operation::{Call, surely_not_proposed};
use crate::sometimes::Situation;

/// An entry as the first node applied it.
#[derive(Debug)]
pub(super) struct AppliedEntry {
    pub(super) entry: Entry,
    pub(super) outcome: Option<Outcome>,
    pub(super) digest: Option<Digest>,
}

impl State {
    /// Begins a new epoch from the log with which `survivor` has just started.
    pub(super) fn begin_epoch(&mut self, survivor: NodeId) {
        self.judge(0, &Event::End);
        let facts = &mut self.facts;
        // The last entry is that of `recover`. The old cluster may have another one with the same index and term.
        let log = &facts.nodes[&survivor].log;
        let shared = facts.committed.iter().zip(&log[..log.len() - 1]);
        let kept = shared.take_while(|(old, own)| old == own).count();
        if kept < facts.committed.len() {
            self.sometimes.saw(Situation::RecoverLostEntries);
        }
        facts.committed.truncate(kept);
        facts.committed_in.truncate(kept);
        facts.changes.retain(|(at, _)| *at <= kept as LogIndex);
        facts.floor = facts.floor.min(kept as LogIndex);
        facts.model.reset();
        for (_, node) in facts.nodes.iter_mut().filter(|(id, _)| **id != survivor) {
            *node = ObservedNode::left_behind();
        }
        self.applied.truncate(kept);
        self.invariants = invariants::all();
        self.repeat_entries(survivor);
        self.repeat_writes();
    }

    /// Shows the new rules the entries that stay.
    fn repeat_entries(&mut self, survivor: NodeId) {
        let applied = std::mem::take(&mut self.applied);
        for each in &applied {
            let expected = self.facts.model.apply(&each.entry);
            let event = Event::Applied {
                entry: &each.entry,
                hash: hash_of(&each.entry),
                outcome: each.outcome.as_ref(),
                digest: each.digest,
                expected: Some(&expected),
            };
            self.judge(survivor, &event);
        }
        self.applied = applied;
    }

    /// Shows the new rules the earlier writes. Each has an unknown outcome now, unless it was never proposed.
    fn repeat_writes(&mut self) {
        let operations = std::mem::take(&mut self.operations);
        for operation in &operations {
            let refused = operation.reply.as_ref().is_some_and(surely_not_proposed);
            if matches!(operation.call, Call::Write { .. }) && !refused {
                self.judge(operation.node, &Event::Invoked(operation));
            }
        }
        self.operations = operations;
    }
}

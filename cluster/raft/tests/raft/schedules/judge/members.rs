//! The members that a node follows, and the changes of members.

use std::mem;

use telegraft_raft::time::Time;
use telegraft_raft::{ChangeRefusal, LogIndex, Members, NodeId, Term};

use super::{Judge, Terms, Verdict, at, rule};
use crate::schedules::tally::Sight;

impl Judge {
    /// The members by the last change in a log.
    pub(super) fn members_in(&self, log: &Terms) -> Members {
        let mut changes = self.changes.iter().rev();
        let last = changes.find(|((index, term), _)| at(log, *index) == Some(*term));
        last.map_or(&self.first_members, |(_, members)| members)
            .clone()
    }

    /// Whether a majority agrees, by the members that a node has followed since its last effects.
    pub(super) fn agree(&self, node: NodeId, has_agreed: impl Fn(NodeId) -> bool) -> bool {
        let w = &self.nodes[&node];
        let mut followed = w.earlier_members.iter().chain([&w.members]);
        followed.any(|members| members.agree(&has_agreed))
    }

    /// Whether a node needs nobody else for a majority.
    pub(super) fn alone(&self, node: NodeId) -> bool {
        self.agree(node, |voter| voter == node)
    }

    /// Whether a node is a member by the log of another one.
    pub(crate) fn is_member(&self, node: NodeId, by: NodeId) -> bool {
        self.nodes[&by].members.all().contains_key(&node)
    }

    /// Notices the members by a node's log, which has changed.
    pub(super) fn follow_log(&mut self, node: NodeId, now: Time) {
        let members = self.members_in(&self.nodes[&node].log);
        let w = self.node(node);
        if members == w.members {
            return;
        }
        // A leader waits for a new member from now on.
        let old = w.members.all().into_keys().collect::<Vec<_>>();
        let new = members.all().into_keys().filter(|id| !old.contains(id));
        w.heard_from.extend(new.map(|id| (id, now)));
        let before = mem::replace(&mut w.members, members);
        w.earlier_members.push(before);
    }

    /// Checks the response to a change of members.
    pub(crate) fn changed(
        &mut self,
        node: NodeId,
        answer: Result<(Term, LogIndex), ChangeRefusal>,
    ) -> Verdict {
        match answer {
            Ok((term, index)) => {
                rule!(
                    !self.entries.contains_key(&(index, term)),
                    "n{node} gave a change index {index} in term {term}, which has an entry already"
                );
                self.node(node).claims.push(term);
            }
            Err(_) => self.tally.saw(Sight::ChangeRefused),
        }
        Ok(())
    }

    /// Records that a node forgets the entries up to `index`.
    pub(crate) fn forgot(&mut self, node: NodeId, index: LogIndex) -> Verdict {
        let committed = self.committed();
        let w = self.node(node);
        rule!(
            index <= committed && index <= w.handed_out && at(&w.durable_log, index).is_some(),
            "n{node} forgets the entries up to {index}, which it still needs"
        );
        w.forgotten = index;
        self.tally.saw(Sight::Forgot);
        Ok(())
    }
}

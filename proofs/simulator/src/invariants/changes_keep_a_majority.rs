//! A leader begins a change of voters only if a majority of the new voters has answered it within two election timeouts.
//! Otherwise the cluster would stop, and no further change could undo that.
//!
//! Source: faults.md, row 32.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use telegraft_cluster::raft::{Body, Members, NodeId, Payload, Role};
use telegraft_cluster::time::Time;
use telegraft_types::ELECTION_TIMEOUT;

use super::check_quorum::{SLACK, STOPPED};
use super::{Event, Invariant, ensure};
use crate::facts::Facts;
use crate::rule::{Broken, Rule};

const RULE: Rule = Rule::ChangesKeepAMajority;

/// What a node has heard since its start.
#[derive(Debug, Default)]
struct Answers {
    /// The time of the last wake-up.
    awake: Time,
    /// How long the node has run. The time for which it was stopped does not count.
    ran: Duration,
    /// How long it had run at each peer's last answer.
    heard: BTreeMap<NodeId, Duration>,
}

#[derive(Debug, Default)]
pub(super) struct ChangesKeepAMajority {
    answers: HashMap<NodeId, Answers>,
}

impl Invariant for ChangesKeepAMajority {
    fn judge(&mut self, _facts: &Facts, node: NodeId, event: &Event) -> Result<(), Broken> {
        match event {
            Event::Started { .. } => {
                self.answers.remove(&node);
            }
            Event::Received { from, message, .. }
                if matches!(message.body, Body::AppendReply { .. }) =>
            {
                let answers = self.answers.entry(node).or_default();
                answers.heard.insert(*from, answers.ran);
            }
            Event::Woke {
                now,
                status,
                effects,
                ..
            } if status.role == Role::Leader => {
                let answers = self.answers.entry(node).or_default();
                answers.ran += now.since(answers.awake).min(STOPPED);
                answers.awake = *now;
                let is_recent = |at: &Duration| answers.ran - *at <= 2 * ELECTION_TIMEOUT + SLACK;
                let lives = |id| id == node || answers.heard.get(&id).is_some_and(is_recent);
                for entry in effects.append.iter().flat_map(|append| &append.entries) {
                    if let Payload::Joint(members) = &entry.payload
                        && entry.term == status.term
                    {
                        let voters = members.configuration.voters.keys();
                        ensure!(
                            Members::from(members.configuration.clone()).agree(lives),
                            "node {node} makes {voters:?} the voters with entry {}, and {:?} of them are silent",
                            entry.index,
                            voters.clone().filter(|id| !lives(**id)).collect::<Vec<_>>()
                        );
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }
}

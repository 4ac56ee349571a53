//! A leader steps down if no majority has answered it for an election timeout (CheckQuorum, thesis
//! §6.2). For the first answers, it may also wait as long as its votes took.
//!
//! Source: faults.md, row 13.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use telegraft_cluster::raft::{Body, NodeId, Role, Term};
use telegraft_cluster::time::Time;

use super::{Event, Invariant, ensure};
use crate::facts::Facts;
use crate::rule::{Broken, Rule};

const RULE: Rule = Rule::CheckQuorum;

/// A leader wakes up every 100 ms at least. A longer pause shows that it was stopped.
pub(super) const STOPPED: Duration = Duration::from_millis(110);
/// How much longer than the timeout it may take: one more wake-up.
pub(super) const SLACK: Duration = Duration::from_millis(150);

/// A node's time as the leader of a term.
#[derive(Debug)]
struct Leadership {
    term: Term,
    /// When each peer last answered, by the leader's clock.
    heard: BTreeMap<NodeId, Time>,
    /// When the first answers are due.
    answers_due: Time,
    /// The time of the last wake-up, and of the last one after a stop.
    awake: Time,
    back: Time,
}

#[derive(Debug, Default)]
pub(super) struct CheckQuorum {
    leaderships: HashMap<NodeId, Leadership>,
    /// When each candidate got the message that let it begin its election.
    stood_at: HashMap<NodeId, Time>,
}

impl Invariant for CheckQuorum {
    fn judge(&mut self, facts: &Facts, node: NodeId, event: &Event) -> Result<(), Broken> {
        match event {
            Event::Received { now, from, message } => {
                let lets_stand = match message.body {
                    Body::Vote { pre_vote, granted } => pre_vote && granted,
                    _ => matches!(message.body, Body::TimeoutNow),
                };
                if lets_stand {
                    self.stood_at.entry(node).or_insert(*now);
                }
                if let Some(leadership) = self.leaderships.get_mut(&node)
                    && leadership.term == message.term
                    && matches!(message.body, Body::AppendReply { .. })
                {
                    leadership.heard.insert(*from, *now);
                }
            }
            Event::Woke { now, status, .. } if status.role == Role::Leader => {
                let leadership = self.leaderships.entry(node).or_insert_with(|| Leadership {
                    term: 0,
                    heard: BTreeMap::new(),
                    answers_due: *now,
                    awake: *now,
                    back: *now,
                });
                if leadership.term != status.term {
                    leadership.term = status.term;
                    let stood_at = self.stood_at.remove(&node).unwrap_or(*now);
                    leadership.answers_due = *now + now.since(stood_at);
                    leadership.heard = facts.nodes.keys().map(|id| (*id, *now)).collect();
                    leadership.awake = *now;
                }
                if now.since(leadership.awake) > STOPPED {
                    leadership.back = *now;
                }
                leadership.awake = *now;
                leadership.heard.insert(node, *now);
                let majority = facts.reached(node, |id| leadership.heard[&id]);
                ensure!(
                    now.since(majority.max(leadership.answers_due)) <= facts.timeout(node) + SLACK
                        || now.since(leadership.back) <= SLACK,
                    "node {node} leads term {} at {now}, and a majority has last answered at \
                     {majority}",
                    status.term
                );
            }
            Event::Woke { status, .. } if status.role == Role::Candidate => {
                self.leaderships.remove(&node);
            }
            Event::Woke { .. } | Event::Started { .. } => {
                self.stood_at.remove(&node);
                self.leaderships.remove(&node);
            }
            _ => {}
        }
        Ok(())
    }
}

//! A leader answers a read only if it has committed an entry in its own term, and
//! - a majority has answered a round of heartbeats that began after the read arrived (thesis,
//!   §6.4), or,
//! - for a lease read, a majority has answered a round that began less than the length of the lease
//!   ago, and the leader has asked no node to take over (§6.4.1, §3.10).
//!
//! Source: faults.md, rows 1 and 26.

use std::collections::{BTreeMap, HashMap};

use telegraft_cluster::raft::{Body, NodeId, ReadContext, ReadMode, Role, Term};
use telegraft_cluster::time::Time;

use super::{Event, Invariant, ensure};
use crate::facts::Facts;
use crate::rule::{Broken, Rule};

const RULE: Rule = Rule::ReadRounds;

/// The origin of a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Asker {
    Here(ReadContext),
    Peer(NodeId, u64),
}

/// A read without an answer.
#[derive(Clone, Copy, Debug)]
struct Open {
    /// The wake-up in which it arrived.
    wake: u64,
    /// The core's time when it arrived, if the lease may answer it at once.
    lease: Option<Time>,
}

/// A node's rounds of heartbeats, as observed.
#[derive(Debug, Default)]
struct Seen {
    wake: u64,
    term: Term,
    /// The wake-up and the time at which each round was first sent.
    sent: HashMap<u64, (u64, Time)>,
    /// The newest round that each peer has answered.
    answered: BTreeMap<NodeId, (u64, Time)>,
    open: HashMap<Asker, Open>,
    /// The wake-up in which each question of a peer arrived first.
    first_asked: HashMap<Asker, u64>,
    /// Whether it has asked another node to take over in this term.
    hands_over: bool,
}

impl Seen {
    /// Returns the value that a majority has reached. The node itself counts as one of it.
    fn majority<T: Ord + Copy>(
        &self,
        facts: &Facts,
        node: NodeId,
        of: impl Fn(&(u64, Time)) -> T,
    ) -> Reached<T> {
        facts.reached(node, |id| {
            if id == node {
                Reached::Always
            } else {
                let answered = self.answered.get(&id);
                answered.map_or(Reached::Never, |round| Reached::In(of(round)))
            }
        })
    }
}

/// When a node has answered last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Reached<T> {
    Never,
    In(T),
    /// It is the leader itself.
    Always,
}

impl<T> Reached<T> {
    fn is(self, enough: impl FnOnce(T) -> bool) -> bool {
        match self {
            Reached::Never => false,
            Reached::In(value) => enough(value),
            Reached::Always => true,
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct ReadRounds {
    nodes: HashMap<NodeId, Seen>,
}

impl Invariant for ReadRounds {
    fn judge(&mut self, facts: &Facts, node: NodeId, event: &Event) -> Result<(), Broken> {
        match event {
            Event::Started { .. } => {
                self.nodes.remove(&node);
            }
            Event::ReadTaken { now, context, mode } => {
                let seen = self.nodes.entry(node).or_default();
                let open = Open {
                    wake: seen.wake,
                    lease: (*mode == ReadMode::Lease).then_some(*now),
                };
                seen.open.insert(Asker::Here(*context), open);
            }
            Event::Received { from, message, .. } => {
                let seen = self.nodes.entry(node).or_default();
                match message.body {
                    Body::AppendReply { round, .. } if message.term == seen.term => {
                        if let Some(sent) = seen.sent.get(&round) {
                            let newest = seen.answered.entry(*from).or_insert(*sent);
                            *newest = (*newest).max(*sent);
                        }
                    }
                    Body::ReadIndex { context } => {
                        // A question may arrive again and again. Its reads are older than its first arrival.
                        let asker = Asker::Peer(*from, context);
                        let wake = *seen.first_asked.entry(asker).or_insert(seen.wake);
                        seen.open.insert(asker, Open { wake, lease: None });
                    }
                    _ => {}
                }
            }
            Event::Woke {
                now,
                status,
                effects,
                ..
            } => {
                let seen = self.nodes.entry(node).or_default();
                if seen.term != status.term || status.role != Role::Leader {
                    *seen = Seen {
                        wake: seen.wake,
                        term: status.term,
                        ..Seen::default()
                    };
                }
                if status.role == Role::Leader {
                    judge_answers(facts, node, event, seen)?;
                }
                for envelope in &effects.messages {
                    match envelope.message.body {
                        Body::AppendEntries { round, .. } => {
                            seen.sent.entry(round).or_insert((seen.wake, *now));
                        }
                        Body::TimeoutNow => seen.hands_over = true,
                        _ => {}
                    }
                }
                for open in seen.open.values_mut() {
                    open.lease = None;
                }
                seen.wake += 1;
            }
            _ => {}
        }
        Ok(())
    }
}

fn judge_answers(
    facts: &Facts,
    node: NodeId,
    event: &Event,
    seen: &mut Seen,
) -> Result<(), Broken> {
    let Event::Woke {
        status, effects, ..
    } = event
    else {
        return Ok(());
    };
    let here = effects
        .reads
        .iter()
        .filter(|(_, outcome)| outcome.is_ok())
        .map(|(context, _)| Asker::Here(*context));
    let peers = effects.messages.iter().filter_map(|envelope| {
        if let Body::ReadIndexReply {
            context,
            index: Some(_),
        } = envelope.message.body
        {
            Some(Asker::Peer(envelope.to, context))
        } else {
            None
        }
    });
    let answered: Vec<Asker> = here.chain(peers).collect();
    for asker in answered {
        // This read arrived before the node led. Such reads are refused, or confirmed by the former
        // leader.
        let Some(open) = seen.open.remove(&asker) else {
            continue;
        };
        ensure!(
            facts.nodes[&node].log_term(status.commit_index) == Some(status.term),
            "node {node} answers a read in term {} and has committed nothing in it",
            status.term
        );
        let round = seen.majority(facts, node, |(wake, _)| *wake);
        if round.is(|wake| wake >= open.wake) {
            continue;
        }
        let lease = seen.majority(facts, node, |(_, at)| *at);
        // A lease is a tenth shorter than the promise, because clocks may run at different speeds.
        let length = facts.promise_for_lease(node) * 9 / 10;
        let by_lease = open
            .lease
            .is_some_and(|at| !seen.hands_over && lease.is(|sent_at| at < sent_at + length));
        ensure!(
            by_lease,
            "node {node} answers a read in term {} of which no majority has shown that it still \
             leads: taken in wake-up {}{}, the newest round of a majority began in wake-up {round:?} \
             at {lease:?}{}",
            status.term,
            open.wake,
            open.lease
                .map_or_default(|at| format!(" (at {at}, by lease)")),
            if seen.hands_over {
                ", and it has asked another to take over"
            } else {
                ""
            }
        );
    }
    Ok(())
}

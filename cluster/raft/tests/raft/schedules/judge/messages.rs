//! The rules for outgoing messages.

use std::collections::BTreeMap;

use telegraft_raft::time::Time;
use telegraft_raft::{AppendResult, Body, Entry, Envelope, LogIndex, Message, NodeId, Term};

use super::{Judge, Verdict, at, len, rule};
use crate::schedules::disk::Disk;
use crate::schedules::tally::Sight;

impl Judge {
    pub(super) fn message(
        &mut self,
        node: NodeId,
        envelope: &Envelope,
        disks: &BTreeMap<NodeId, Disk>,
        now: Time,
    ) -> Verdict {
        let Envelope { to, message } = envelope;
        let term = message.term;
        rule!(
            *to != node && self.nodes.contains_key(to),
            "n{node} speaks to n{to}"
        );
        let w = self.nodes.get_mut(&node).expect("it was started");
        let durable = term <= w.durable_state.term;
        match &message.body {
            Body::RequestVote {
                pre_vote,
                transfer,
                last_index,
                last_term,
            } => {
                rule!(
                    *transfer || w.may_campaign || now >= w.promise.0 || term <= w.promise.1,
                    "n{node} campaigns within its promise to its leader"
                );
                // A request that waited for the disk may name an entry that a leader has replaced since.
                if w.hard_state.term + u64::from(*pre_vote) == term
                    && w.promise.1 < term
                    && w.appends_taken == 0
                {
                    rule!(
                        *last_index == len(&w.log)
                            && *last_term == at(&w.log, *last_index).unwrap_or(0),
                        "n{node} names a last entry that it does not have"
                    );
                }
                if *pre_vote {
                    return Ok(());
                }
                rule!(
                    w.bound_to(node, term),
                    "n{node} asks for votes before its own is durable"
                );
                rule!(
                    !*transfer || w.asked_to_campaign_in == Some(term - 1),
                    "n{node} campaigns for a transfer, and no leader asked it to"
                );
                let asked = w.pre_votes.get(&term).cloned().unwrap_or_default();
                rule!(
                    *transfer || self.agree(node, |voter| voter == node || asked.contains(&voter)),
                    "n{node} campaigns with pre-votes of {asked:?} only"
                );
                self.vote(node, term, node)?;
                let candidates = self.candidates.entry(term).or_default();
                if candidates.insert(node) && candidates.len() == 2 {
                    self.tally.saw(Sight::SplitVote);
                }
            }
            Body::Vote { pre_vote, granted } => {
                rule!(
                    durable || (*pre_vote && *granted),
                    "n{node} answers in term {term}, which is not durable"
                );
                if !granted {
                    return Ok(());
                }
                rule!(
                    w.may_grant.contains(&(*to, term, *pre_vote)),
                    "n{node} gives n{to} its vote for term {term} within its promise, or unasked"
                );
                if !pre_vote {
                    rule!(
                        w.bound_to(*to, term),
                        "n{node} gives n{to} a vote for term {term} that is not durable"
                    );
                    self.vote(node, term, *to)?;
                }
            }
            Body::AppendEntries { .. } => self.append_entries(node, message, disks, now)?,
            Body::AppendReply { round, result } => {
                rule!(
                    durable,
                    "n{node} answers in term {term}, which is not durable"
                );
                rule!(
                    *round == 0 || (term, *round) <= w.heard_round,
                    "n{node} answers round {round} of term {term}, which it did not hear"
                );
                match result {
                    AppendResult::Conflict { .. } => self.tally.saw(Sight::Conflict),
                    AppendResult::Matched { durable } => {
                        self.acknowledged(node, *to, term, *durable)?;
                    }
                }
            }
            Body::ReadIndex { context } => {
                let life = w.life;
                let first = *self.questions.entry((node, *context)).or_insert(life);
                rule!(
                    first == life,
                    "n{node} uses the number of a question from before its restart again"
                );
            }
            Body::ReadIndexReply { index, .. } => {
                if let Some(index) = index {
                    self.claim(node, *index, disks)?;
                }
            }
            Body::TimeoutNow => {
                rule!(
                    w.led == term,
                    "n{node} transfers the leadership of term {term}, which it did not lead"
                );
                self.handed_over.insert((*to, term), (node, term));
            }
        }
        Ok(())
    }

    fn vote(&mut self, node: NodeId, term: Term, candidate: NodeId) -> Verdict {
        let given = *self.votes.entry((node, term)).or_insert(candidate);
        rule!(
            given == candidate,
            "n{node} votes twice in term {term}: for n{given} and n{candidate}"
        );
        Ok(())
    }

    fn append_entries(
        &mut self,
        node: NodeId,
        message: &Message,
        disks: &BTreeMap<NodeId, Disk>,
        now: Time,
    ) -> Verdict {
        let Body::AppendEntries {
            prev_index,
            prev_term,
            entries,
            commit,
            round,
        } = &message.body
        else {
            return Ok(());
        };
        let term = message.term;
        self.leader(node, term, now)?;
        let mut previous = *prev_term;
        for (index, entry) in (prev_index + 1..).zip(entries) {
            rule!(entry.index == index, "n{node} sends entries with a gap");
            self.record(node, entry, previous)?;
            previous = entry.term;
        }
        // The last entry may exceed the limit.
        let before_last = entries.len().saturating_sub(1);
        let bytes: usize = entries[..before_last].iter().map(Entry::encoded_len).sum();
        rule!(
            bytes <= self.max_append_bytes,
            "n{node} sends {bytes} bytes of entries at once, and another"
        );
        self.claim(node, *commit, disks)?;
        let silence = self.election_timeout * 2;
        let w = &self.nodes[&node];
        let timed = w.timed.unwrap_or(Time::ZERO);
        let silent = w.heard_from.iter();
        let silent = silent.filter(|(id, last)| **id != node && timed.since(**last) > silence);
        let silent: Vec<NodeId> = silent.map(|(id, _)| *id).collect();
        rule!(
            !entries.is_empty() || self.agree(node, |voter| !silent.contains(&voter)),
            "n{node} still leads term {term}, though {silent:?} have been silent for too long"
        );
        let w = self.node(node);
        rule!(
            w.round.0 != term || w.round.1 <= *round,
            "n{node}'s rounds go back, from {} to {round}",
            w.round.1
        );
        w.round = (term, *round);
        // It may have lost its term in the same wake-up, and its log may have changed.
        if w.hard_state.term == term {
            let before = at(&w.log, *prev_index).unwrap_or(0);
            rule!(
                *prev_index >= w.base && before == *prev_term,
                "n{node} sends what follows {prev_index} t{prev_term}, and has t{before} there"
            );
            for entry in entries {
                rule!(
                    at(&w.log, entry.index) == Some(entry.term),
                    "n{node} sends {} t{}, which it has not",
                    entry.index,
                    entry.term
                );
            }
        }
        Ok(())
    }

    /// Checks that a follower's log is durable and equal to the leader's up to `through`.
    fn acknowledged(&mut self, node: NodeId, to: NodeId, term: Term, through: LogIndex) -> Verdict {
        let w = &self.nodes[&node];
        let leader = self.leaders.get(&term);
        rule!(
            leader.is_some_and(|leader| leader.node == to),
            "n{node} acknowledges to n{to}, which does not lead term {term}"
        );
        let Some(log) = leader.and_then(|leader| leader.log.as_ref()) else {
            return Ok(());
        };
        if through == 0 {
            return Ok(());
        }
        let held = at(&w.durable_log, through);
        rule!(
            held.is_some() && held == at(log, through),
            "n{node} acknowledges {through} to the leader of term {term}: \
             it has {held:?} durable there, the leader {:?}",
            at(log, through)
        );
        Ok(())
    }
}

//! Checks the outputs of a core.

use std::collections::BTreeMap;

use telegraft_raft::time::Time;
use telegraft_raft::{
    Append, Body, Committed, Effects, Entry, Envelope, LogIndex, NodeId, Payload, ReadContext,
    ReadRefusal, Term,
};

use super::{Judge, Leader, OpenBatch, Verdict, Violation, at, len, put, rule};
use crate::schedules::disk::Disk;
use crate::schedules::tally::Sight;

impl Judge {
    /// Checks the effects of a core before they are carried out.
    pub(crate) fn effects(
        &mut self,
        node: NodeId,
        effects: &Effects,
        disks: &BTreeMap<NodeId, Disk>,
        now: Time,
    ) -> Verdict {
        if let Some(append) = &effects.append {
            self.append(node, append, now)?;
        }
        for term in std::mem::take(&mut self.node(node).claims) {
            self.leader(node, term, now)?;
        }
        let w = self.node(node);
        w.moved_to = w.hard_state.term;
        if let Some(committed) = &effects.committed {
            self.hand_out(node, committed, disks)?;
        }
        for envelope in &effects.messages {
            self.message(node, envelope, disks, now)
                .map_err(|violation| Violation(format!("{violation}\n  in {envelope:?}")))?;
        }
        self.answered_heartbeat(node, &effects.messages)?;
        for (context, outcome) in &effects.reads {
            self.answered(node, *context, outcome, disks)?;
        }
        let w = self.node(node);
        w.base = w.forgotten;
        w.earlier_members.clear();
        w.appends_taken = 0;
        w.may_campaign = false;
        w.timed = None;
        let asked = std::mem::take(&mut w.lease_reads);
        if w.leads() && asked.iter().any(|context| w.reads.contains_key(context)) {
            self.tally.saw(Sight::LeaseFellBack);
        }
        for fetch in &effects.fetches {
            let w = self.node(node);
            rule!(w.led > 0, "n{node} does not lead and fetches {fetch:?}");
            rule!(
                w.fetching.insert(fetch.peer, w.led) != Some(w.led),
                "n{node} has two fetches open for n{}",
                fetch.peer
            );
            rule!(
                w.base < fetch.first && fetch.first <= fetch.last,
                "n{node} fetches nonsense: {fetch:?}"
            );
            for index in fetch.first..=fetch.last {
                let durable = at(&w.durable_log, index);
                rule!(
                    durable.is_some() && durable == at(&w.log, index),
                    "n{node} fetches {index}, which is not durable: {fetch:?}"
                );
            }
        }
        Ok(())
    }

    /// Checks that a node responds to a heartbeat at once if its term is durable.
    fn answered_heartbeat(&mut self, node: NodeId, messages: &[Envelope]) -> Verdict {
        let w = self.node(node);
        let Some((leader, term, round)) = w.heartbeat.take() else {
            return Ok(());
        };
        let answered = messages.iter().any(|envelope| {
            let answer = &envelope.message;
            envelope.to == leader
                && matches!(answer.body, Body::AppendReply { round: of, .. } if of >= round)
        });
        rule!(
            answered || w.hard_state.term != term || w.durable_state != w.hard_state,
            "n{node} keeps n{leader} waiting for the answer to a heartbeat of round {round}"
        );
        Ok(())
    }

    fn append(&mut self, node: NodeId, append: &Append, now: Time) -> Verdict {
        let committed = self.committed();
        let w = self.nodes.get_mut(&node).expect("it was started");
        w.batch += 1;
        rule!(
            append.batch == w.batch,
            "n{node} numbers batch {} as {}",
            w.batch,
            append.batch
        );
        rule!(
            append.hard_state.is_some() || !append.entries.is_empty(),
            "n{node} writes an empty batch"
        );
        let before = w.hard_state.term;
        if let Some(new) = append.hard_state {
            let old = w.hard_state;
            rule!(
                new.term > old.term
                    || (new.term == old.term && old.vote.is_none() && new.vote.is_some()),
                "n{node} goes from {old:?} to {new:?}"
            );
            w.hard_state = new;
            w.states.push_back((append.batch, new));
        }
        let Some(first) = append.entries.first() else {
            return Ok(());
        };
        let first = first.index;
        rule!(
            w.base < first && first <= len(&w.log) + 1,
            "n{node} writes {first} into a log of {}..={}",
            w.base + 1,
            len(&w.log)
        );
        let terms: Vec<Term> = append.entries.iter().map(|entry| entry.term).collect();
        let superseding = first <= len(&w.log);
        rule!(
            !(superseding && w.leads()),
            "n{node} leads term {} and overwrites {first}",
            w.led
        );
        let mut log = w.log.clone();
        put(&mut log, first, &terms);
        if superseding {
            // Several messages in one wake-up may have changed the log and changed it back.
            let kept = log.len() < w.log.len() && w.log.starts_with(&log);
            rule!(
                !(kept && w.appends_taken == 1),
                "n{node} removes entries that match, after {}",
                len(&log)
            );
            // The leader of an earlier term may still remove an entry that a later term has committed.
            let by = if w.appends_taken == 1 {
                w.hard_state.term
            } else {
                before
            };
            for index in first..=committed.min(len(&w.log)) {
                let (entry, in_term) = self.committed[usize::try_from(index - 1).expect("few")];
                let removed = at(&w.log, index) == Some(entry) && at(&log, index) != Some(entry);
                rule!(
                    in_term > by || !removed,
                    "n{node} removes {index} t{entry} in term {by}, committed in term {in_term}"
                );
            }
            self.tally.saw(Sight::SupersededSuffix);
        }
        w.log = log;
        w.batches.push_back(OpenBatch {
            batch: append.batch,
            first,
            terms,
        });
        let mut previous = at(&w.log, first - 1).unwrap_or(0);
        let (term, life) = (w.hard_state.term, w.life);
        let mut created = Vec::new();
        for (index, entry) in (first..).zip(&append.entries) {
            rule!(
                entry.index == index && previous <= entry.term && entry.term <= term,
                "n{node} writes {index} t{} after an entry of term {previous}, in term {term}",
                entry.term
            );
            if self.record(node, entry, previous)? {
                created.push(entry.term);
            }
            previous = entry.term;
            if let Some(leader) = self.leaders.get_mut(&entry.term)
                && (leader.node, leader.life) == (node, life)
                && let Some(log) = &mut leader.log
                && len(log) + 1 == index
            {
                log.push(entry.term);
            }
        }
        self.follow_log(node, now);
        created.dedup();
        for term in created {
            self.leader(node, term, now)?;
        }
        Ok(())
    }

    /// Checks an entry against all earlier ones with its index and term. Returns whether it is new. If entries with
    /// the same index and term always have the same content, and entries of the same term before them, the logs
    /// match by induction.
    pub(super) fn record(
        &mut self,
        node: NodeId,
        entry: &Entry,
        previous: Term,
    ) -> Result<bool, Violation> {
        let place = (entry.index, entry.term);
        if let Some((payload, before)) = self.entries.get(&place) {
            rule!(
                *payload == entry.payload,
                "log matching: n{node} has another entry {} of term {}",
                entry.index,
                entry.term
            );
            rule!(
                *before == previous,
                "log matching: n{node} has {} t{} after term {previous}, others after {before}",
                entry.index,
                entry.term
            );
            return Ok(false);
        }
        if let Payload::Command(command) = &entry.payload {
            rule!(
                !self.refused.contains(command),
                "n{node} has a refused proposal at {}",
                entry.index
            );
            rule!(
                self.proposed.get(&place) == Some(command),
                "n{node} has a command at {} t{} that was not proposed there",
                entry.index,
                entry.term
            );
            rule!(
                self.places.insert(command.clone(), place).is_none(),
                "n{node} has a proposal at a second place, {} t{}",
                entry.index,
                entry.term
            );
        }
        if let Some(members) = entry.payload.members() {
            self.changes.insert(place, members);
        }
        self.entries
            .insert(place, (entry.payload.clone(), previous));
        Ok(true)
    }

    /// Checks and records that a node acts as the leader of a term.
    pub(super) fn leader(&mut self, node: NodeId, term: Term, now: Time) -> Verdict {
        let w = &self.nodes[&node];
        if let Some(leader) = self.leaders.get(&term) {
            rule!(
                (leader.node, leader.life) == (node, w.life),
                "election safety: n{node} leads term {term}, and n{} led it",
                leader.node
            );
            return Ok(());
        }
        rule!(
            term <= w.hard_state.term,
            "n{node} leads term {term}, which it has not written"
        );
        if !self.alone(node) {
            rule!(
                w.bound_to(node, term),
                "n{node} leads term {term} without a durable vote for itself"
            );
            let votes_for = |voter| self.votes.get(&(voter, term)) == Some(&node);
            rule!(
                self.agree(node, votes_for),
                "n{node} leads term {term} without the votes of a majority"
            );
        }
        let heard_from = self.nodes.keys().map(|peer| (*peer, now)).collect();
        let w = self.nodes.get_mut(&node).expect("it was started");
        if w.members.is_joint() {
            self.tally.saw(Sight::ElectedDuringChange);
        }
        w.led = w.led.max(term);
        w.heard_from = heard_from;
        let known = w.hard_state.term == term;
        if known {
            for (index, (entry, in_term)) in (1..).zip(&self.committed) {
                rule!(
                    *in_term >= term || at(&w.log, index) == Some(*entry),
                    "leader completeness: n{node} leads term {term} without {index} t{entry}, \
                     committed in term {in_term}"
                );
            }
        }
        let leader = Leader {
            node,
            life: w.life,
            log: known.then(|| w.log.clone()),
        };
        let before = self.leaders.range(..term).next_back();
        if let Some((before, old)) = before
            && old.node != node
        {
            self.tally.saw(Sight::LeaderChange);
            if self.handed_over.contains_key(&(node, *before)) {
                self.tally.saw(Sight::TransferCompleted);
            }
        }
        self.leaders.insert(term, leader);
        Ok(())
    }

    /// Checks and records that a node treats all entries up to `through` as committed.
    pub(super) fn claim(
        &mut self,
        node: NodeId,
        through: LogIndex,
        disks: &BTreeMap<NodeId, Disk>,
    ) -> Verdict {
        if through <= self.committed() {
            return Ok(());
        }
        let w = &self.nodes[&node];
        let term = w.led;
        rule!(
            term > 0,
            "n{node} never led and commits {through}, which no leader has committed"
        );
        rule!(
            at(&w.log, through) == Some(term),
            "n{node} commits {through} by counting in term {term}, an entry of term {:?}",
            at(&w.log, through)
        );
        let holders = disks.iter();
        let holders = holders.filter(|(_, disk)| disk.term_at(through) == term);
        let holders: Vec<NodeId> = holders.map(|(id, _)| *id).collect();
        rule!(
            self.agree(node, |voter| holders.contains(&voter)),
            "n{node} commits {through} of term {term}, durable on {holders:?} only"
        );
        if disks[&node].term_at(through) != term {
            self.tally.saw(Sight::OwnDiskBehindCommit);
        }
        for index in self.committed() + 1..=through {
            let entry = at(&w.log, index).expect("the log reaches further");
            if entry < term {
                self.tally.saw(Sight::OldTermCommitted);
            }
            self.committed.push((entry, term));
            if let Some(members) = self.changes.get(&(index, entry)) {
                self.tally.saw(if members.is_joint() {
                    Sight::ChangeBegun
                } else {
                    Sight::ChangeDone
                });
            }
            for (later, leader) in self.leaders.range(term + 1..) {
                if let Some(log) = &leader.log {
                    rule!(
                        at(log, index) == Some(entry),
                        "leader completeness: n{node} commits {index} t{entry} in term {term}, \
                         which n{} lacks, leader of term {later}",
                        leader.node
                    );
                }
            }
        }
        Ok(())
    }

    fn hand_out(
        &mut self,
        node: NodeId,
        committed: &Committed,
        disks: &BTreeMap<NodeId, Disk>,
    ) -> Verdict {
        let Committed { through, entries } = committed;
        self.claim(node, *through, disks)?;
        let w = &self.nodes[&node];
        rule!(
            *through > w.handed_out,
            "n{node} hands out up to {through} again, after {}",
            w.handed_out
        );
        let count = entries.len() as LogIndex;
        rule!(
            count <= through - w.handed_out,
            "n{node} hands out {count} entries up to {through} again, after {}",
            w.handed_out
        );
        let first = through + 1 - count;
        for index in w.handed_out + 1..=*through {
            let expected = self.committed[usize::try_from(index - 1).expect("few")].0;
            if index < first {
                rule!(
                    at(&w.durable_log, index) == Some(expected),
                    "n{node} hands out {index} t{expected} to be read from its log, \
                     where it is not durable"
                );
                rule!(
                    index <= w.started_with,
                    "n{node} wants {index} read from its log, but has written it since its start"
                );
                continue;
            }
            let entry = &entries[usize::try_from(index - first).expect("few")];
            let content = self.entries.get(&(index, expected));
            rule!(
                entry.index == index
                    && entry.term == expected
                    && content.is_some_and(|(payload, _)| *payload == entry.payload),
                "state machine safety: n{node} hands out {entry:?}, \
                 where {index} t{expected} was committed"
            );
        }
        if first > w.handed_out + 1 {
            self.tally.saw(Sight::HandOutWithGap);
        }
        self.node(node).handed_out = *through;
        Ok(())
    }

    fn answered(
        &mut self,
        node: NodeId,
        context: ReadContext,
        outcome: &Result<LogIndex, ReadRefusal>,
        disks: &BTreeMap<NodeId, Disk>,
    ) -> Verdict {
        let w = self.node(node);
        let leads = w.leads();
        let at_once = w.lease_reads.contains(&context);
        let Some(read) = w.reads.remove(&context) else {
            let text = format!("n{node} answers {context:?} twice");
            return Err(Violation(text));
        };
        let index = match outcome {
            Ok(index) => *index,
            Err(_) => {
                self.tally.saw(Sight::ReadRefused);
                return Ok(());
            }
        };
        self.claim(node, index, disks)?;
        rule!(
            index >= read.floor,
            "stale read: n{node} answers a {:?} read with {index}, \
             and {} was committed before it began",
            read.mode,
            read.floor
        );
        if !leads {
            self.tally.saw(Sight::FollowerRead);
        } else if at_once && !self.alone(node) {
            rule!(
                self.agree(node, |voter| read.bound.contains(&voter)),
                "n{node} answers a read by its lease, and only {:?} were bound to it",
                read.bound
            );
            rule!(
                !read.handed_over,
                "n{node} answers a read by its lease after it sent TimeoutNow"
            );
            self.tally.saw(Sight::LeaseRead);
        }
        Ok(())
    }
}

//! A follower: appends the leader's entries and acknowledges those that are durable.

use std::{iter, mem};

use super::common::Common;
use super::contradiction::Contradiction;
use super::explore::Fingerprint;
use super::io::{ReadContext, ReadRefusal};
use super::message::{AppendResult, Body};
use super::reads::FollowerReads;
use super::types::{Entry, LogIndex, NodeId, Term};
use crate::time::Time;

/// The content of an AppendEntries message.
#[derive(Debug)]
pub(super) struct AppendEntries {
    pub(super) prev_index: LogIndex,
    pub(super) prev_term: Term,
    pub(super) entries: Vec<Entry>,
    pub(super) commit: LogIndex,
    pub(super) round: u64,
}

impl AppendEntries {
    /// The first index at which the message has another term than a committed entry of this replica.
    fn differs_from_committed(&self, common: &Common) -> Option<LogIndex> {
        let entries = self.entries.iter().map(|entry| (entry.index, entry.term));
        iter::once((self.prev_index, self.prev_term))
            .chain(entries)
            .take_while(|(index, _)| *index <= common.commit)
            .find(|(index, term)| common.log.term(*index).is_some_and(|own| own != *term))
            .map(|(index, _)| index)
    }

    /// Drops the entries that are committed here: the leader's log holds the same ones.
    fn drop_committed_entries(&mut self, common: &Common) {
        if self.prev_index < common.commit {
            let known = usize::try_from(common.commit - self.prev_index).unwrap_or(usize::MAX);
            self.entries.drain(..known.min(self.entries.len()));
            self.prev_index = common.commit;
            self.prev_term = common
                .log
                .term(common.commit)
                .expect("the last committed entry is in the log");
        }
    }
}

/// The state of a follower, which is a voter or a learner.
#[derive(Clone, Debug)]
pub(super) struct Follower {
    /// The leader of this term, once this replica has heard from it.
    pub(super) leader: Option<NodeId>,
    /// The log is known to equal the leader's up to this index.
    matched: LogIndex,
    /// The highest commit index that the leader's messages named.
    pub(super) leader_commit: LogIndex,
    /// The last index that this follower has acknowledged.
    acknowledged: LogIndex,
    /// The newest round that the leader's messages named.
    round: u64,
    /// Whether `flush` must respond to the leader.
    reply_due: bool,
    reads: FollowerReads,
}

impl Follower {
    pub(super) fn new(common: &Common, leader: Option<NodeId>) -> Self {
        Follower {
            leader,
            // Every leader has all committed entries.
            matched: common.commit,
            leader_commit: 0,
            acknowledged: 0,
            round: 0,
            reply_due: false,
            reads: FollowerReads::default(),
        }
    }

    /// Handles an AppendEntries (Figure 2, AppendEntries, rules 2 to 5).
    pub(super) fn append(
        &mut self,
        common: &mut Common,
        now: Time,
        leader: NodeId,
        mut message: AppendEntries,
    ) -> Result<(), Contradiction> {
        if let Some(index) = message.differs_from_committed(common) {
            common.forked_in = Some(common.term());
            return Err(Contradiction::LostCommit(index));
        }
        self.round = self.round.max(message.round);
        self.leader_commit = self.leader_commit.max(message.commit);
        self.reads.ask_again(common, now, leader);
        let end = message.prev_index + message.entries.len() as LogIndex;
        let is_heartbeat = message.entries.is_empty();
        message.drop_committed_entries(common);
        if common.log.term(message.prev_index) != Some(message.prev_term) {
            let reply = conflict(common, self.round, message.prev_index, message.prev_term);
            common.send(leader, reply);
            return Ok(());
        }
        let verified = message.prev_index + message.entries.len() as LogIndex;
        for entry in message.entries {
            match common.log.term(entry.index) {
                // Keep a matching entry and all that follow it: this message may be an old one.
                Some(term) if term == entry.term => continue,
                Some(_) => {
                    if entry.index <= self.matched {
                        return Err(Contradiction::ChangedEntry(entry.index));
                    }
                    common.supersede(entry.index);
                }
                None => {}
            }
            common.push(entry);
        }
        self.matched = self.matched.max(verified);
        common.commit_to(message.commit.min(self.matched));
        // ⚠ Acknowledge entries only once they are durable. Respond to a heartbeat at once.
        if is_heartbeat || end <= common.log.durable() {
            self.reply_due = true;
        }
        Ok(())
    }

    /// Acknowledges entries that have become durable.
    pub(super) fn durable_advanced(&mut self, common: &Common) {
        if self.leader.is_some() && self.durable_match(common) > self.acknowledged {
            self.reply_due = true;
        }
    }

    fn durable_match(&self, common: &Common) -> LogIndex {
        self.matched.min(common.log.durable())
    }

    /// Queues a read, for which the leader must give a read index.
    pub(super) fn read(&mut self, common: &mut Common, read: ReadContext) {
        match self.leader {
            Some(_) => self.reads.push(common, read),
            None => common.refuse_reads([read], ReadRefusal::NoLeader),
        }
    }

    pub(super) fn read_answered(
        &mut self,
        common: &mut Common,
        context: u64,
        index: Option<LogIndex>,
    ) {
        self.reads.answered(common, context, index);
    }

    /// Sends one response for all AppendEntries since the last call, and one ReadIndex request for all new reads.
    pub(super) fn flush(&mut self, common: &mut Common, now: Time) {
        let Some(leader) = self.leader else {
            return;
        };
        // ⚠ An acknowledgement covers all committed entries, so send none to a leader whose log conflicts with them.
        if mem::take(&mut self.reply_due) && common.forked_in != Some(common.term()) {
            let durable = self.durable_match(common);
            self.acknowledged = durable;
            let reply = Body::AppendReply {
                round: self.round,
                result: AppendResult::Matched { durable },
            };
            common.send(leader, reply);
        }
        self.reads.ask(common, now, leader);
    }

    /// Refuses the pending reads, because this replica changes its role.
    pub(super) fn abort_reads(self, common: &mut Common) {
        self.reads.abort_reads(common);
    }

    pub(super) fn followed(&self) -> Option<(NodeId, LogIndex, LogIndex)> {
        let leader = self.leader?;
        Some((leader, self.matched, self.acknowledged))
    }

    pub(super) fn fingerprint(&self, common: &Common, now: Time, out: &mut Fingerprint) {
        let Follower {
            leader,
            matched,
            // The core decides nothing by this field, so it is not part of the fingerprint.
            leader_commit: _,
            acknowledged,
            round,
            reply_due,
            reads,
        } = self;
        out.id_or_none(*leader);
        out.number(*matched);
        out.number(*acknowledged);
        out.flag(*reply_due);
        if out.reads {
            out.number(*round);
            reads.fingerprint(common, now, out);
        }
    }
}

/// Refuses the entries after (`prev_index`, `prev_term`), and hints where the logs may agree. That
/// is the last earlier entry whose term is at most `prev_term`, but at least the last committed one.
fn conflict(common: &Common, round: u64, prev_index: LogIndex, prev_term: Term) -> Body {
    let below = prev_index.saturating_sub(1).min(common.log.last());
    let hint_index = common
        .log
        .last_with_term_up_to(below, prev_term)
        .max(common.commit);
    Body::AppendReply {
        round,
        result: AppendResult::Conflict {
            prev_index,
            hint_index,
            hint_term: common.log.term(hint_index).unwrap_or(0),
        },
    }
}

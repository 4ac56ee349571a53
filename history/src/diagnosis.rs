//! Guesses which mistake of a Raft implementation is behind the violations of a history.
//!
//! One mistake breaks many rules. So the first violation of the most informative rule decides the guess for all
//! violations. Only a loss and a wrong refusal can have a cause of their own. A guess never changes a verdict.

use std::collections::{BTreeMap, HashSet};

use crate::rule::Rule;
use crate::seq_table::SeqTable;
use crate::store::{Owner, Read, Send, SendOutcome, Store};
use crate::typed_index::{LineNumber, MessageIndex, Rank, ReplicaIndex, TypedIndex};
use crate::violations::Finding;

/// A message acknowledged within this many nanoseconds before a fault may not have reached the followers.
const JUST_BEFORE_NS: u64 = 250_000_000;
/// The number of acknowledgements just before a fault that are examined to find the leader at that time.
const LAST_ACKNOWLEDGEMENTS: usize = 10;

/// A usual mistake in an implementation of Raft.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mistake {
    CutOffLeaderReads,
    FollowerReads,
    NewLeaderReads,
    ReadBeforeApply,
    /// One of the four kinds of stale read above; the history does not show which, because the leader is unknown.
    UnconfirmedRead,
    EarlyAcknowledgement,
    OutdatedLeader,
    NotStored,
    Replayed,
    AppliedTwice,
    Diverged,
    WrongRefusal,
    WrongIndex,
}

impl Mistake {
    /// Describes the mistake and its remedy, with the section of the extended Raft paper.
    pub(crate) fn sentence(self) -> &'static str {
        match self {
            Mistake::CutOffLeaderReads => {
                "A partitioned leader served a read. It must hear from a majority first (Raft paper, §8)."
            }
            Mistake::FollowerReads => {
                "A follower served a read from its own state. It must reject the read, or ask the leader (Raft paper, §8)."
            }
            Mistake::NewLeaderReads => {
                "A new leader served a read too soon. It must apply an entry of its own term first (Raft paper, §8)."
            }
            Mistake::ReadBeforeApply => {
                "A replica served a read before it had applied all committed entries. It must wait for them (Raft paper, §8)."
            }
            Mistake::UnconfirmedRead => {
                "A replica served a read from stale state. A leader must hear from a majority first (Raft paper, §8)."
            }
            Mistake::EarlyAcknowledgement => {
                "A leader acknowledged a send before a majority had it: it did not wait for the commit, or its matchIndex was wrong. Or a later leader or an old message removed the entry (Raft paper, §5.3 and §5.4)."
            }
            Mistake::OutdatedLeader => {
                "A replica that lacked committed entries became leader. Voters did not compare the logs by their last terms, a term or vote was not persisted, too few votes counted, or a follower accepted an old term (Raft paper, §5.1, §5.2 and §5.4.1)."
            }
            Mistake::NotStored => {
                "Replicas lost entries in a restart. They must persist term, vote and log before they respond (Raft paper, Figure 2)."
            }
            Mistake::Replayed => {
                "A restarted replica applied its log on top of a saved state. It must save the applied index with that state (Raft paper, §7)."
            }
            Mistake::AppliedTwice => {
                "One send was applied twice. A replica may retry a write only with an idempotency key that it remembers (Raft paper, §8)."
            }
            Mistake::Diverged => {
                "Replicas applied different entries. One skipped an entry, applied it differently, or applied an uncommitted one. Or committed entries were overwritten, after a wrong vote or a wrong check of prevLogTerm (Raft paper, §5.3 and §5.4)."
            }
            Mistake::WrongRefusal => {
                "A leader rejected a send whose entry was in its log. The next leader may commit it, so the outcome is unknown: return 500 (Raft paper, §5.4.2)."
            }
            Mistake::WrongIndex => {
                "A response has a guessed index. It must come from the state machine, with the entry or the page (Raft paper, §5.3)."
            }
        }
    }
}

/// Ranks a rule by how much its violation reveals about the cause; 0 reveals most. None if it points to no part of Raft.
fn rank(rule: Rule) -> Option<u8> {
    match rule {
        Rule::Lost | Rule::Duplicate => Some(0),
        Rule::FailedAppeared => Some(1),
        Rule::StaleRead | Rule::AppliedIndex => Some(2),
        Rule::OrderConflict | Rule::RealTimeOrder | Rule::Digest => Some(3),
        Rule::BackwardsRead | Rule::FutureRead | Rule::PageShort => Some(4),
        Rule::Gap => Some(5),
        Rule::NotAPrefix
        | Rule::Phantom
        | Rule::PageLong
        | Rule::InboxOrder
        | Rule::InboxMissing => None,
    }
}

/// Returns the usual cause of each violation in `found`, which is sorted by time.
pub(crate) fn guess(
    store: &Store,
    seq_table: &SeqTable,
    found: &[Finding],
) -> Vec<Option<Mistake>> {
    let last_fault = |raw: &Finding| store.faults_begun_before(*raw.lines.last()?).next_back();
    let telling = found.iter().filter_map(|raw| Some((rank(raw.rule)?, raw)));
    // After the same fault, prefer a message whose seq changed to a missing one: a changed seq reveals a skipped entry.
    let first = telling.min_by_key(|(rank, raw)| {
        let fault = last_fault(raw).map(|line| store.clock.rank(line));
        (*rank, fault, raw.rule != Rule::Duplicate)
    });
    let own = |raw: &Finding| {
        Evidence {
            store,
            seq_table,
            raw,
        }
        .mistake()
    };
    let main = first.and_then(|(_, raw)| own(raw));
    // An earlier duplicate does not explain why a majority forgets its log in a restart.
    let first_loss = found.iter().find(|raw| raw.rule == Rule::Lost);
    let forgets = first_loss.and_then(own) == Some(Mistake::NotStored);
    let of = |raw: &Finding| match raw.rule {
        Rule::FailedAppeared => Some(Mistake::WrongRefusal),
        Rule::Lost if forgets => Some(Mistake::NotStored),
        rule => rank(rule).and(main),
    };
    found.iter().map(of).collect()
}

/// A violation together with the history in which it was found.
struct Evidence<'a> {
    store: &'a Store,
    seq_table: &'a SeqTable,
    raw: &'a Finding,
}

impl Evidence<'_> {
    fn mistake(&self) -> Option<Mistake> {
        match self.raw.rule {
            // The cluster may have dropped the message too early, which is not a mistake in Raft.
            Rule::Lost if self.store.retain_messages.is_some() => None,
            Rule::Lost | Rule::OrderConflict | Rule::RealTimeOrder => self.cause_of_loss(),
            Rule::Duplicate => self.cause_of_duplicate(),
            Rule::FailedAppeared => Some(Mistake::WrongRefusal),
            // The message may as well be lost, which has other causes.
            Rule::StaleRead if self.store.is_interrupted => None,
            Rule::StaleRead | Rule::BackwardsRead => self.cause_of_old_read(),
            Rule::AppliedIndex => self.cause_of_old_read().or(Some(Mistake::WrongIndex)),
            Rule::FutureRead | Rule::PageShort => Some(Mistake::WrongIndex),
            Rule::Digest => Some(Mistake::Diverged),
            _ => None,
        }
    }

    /// Guesses why an acknowledged message is gone, or why another message has its seq.
    fn cause_of_loss(&self) -> Option<Mistake> {
        let lost = self
            .acknowledged()
            .min_by_key(|send| self.at(send.ack_line()))?;
        let last = *self.raw.lines.last()?;
        let later = self.sent_soon_after(lost, last);
        let is_later = |message: &MessageIndex| later.contains(message);
        let fresh = || {
            self.store
                .reads
                .iter()
                .filter(|read| read.consistency.is_fresh())
        };
        // A Raft log loses only a suffix. If later messages survive, the entry is still in the log, so the states diverged.
        let mut afterwards = fresh().filter(|read| self.store.clock.before(last, read.invoke));
        if afterwards.any(|read| self.store.shown(read).iter().any(is_later)) {
            return Some(Mistake::Diverged);
        }
        let restarted = self.restarted(lost.ack_line(), last);
        let replicas = self.store.replicas.iter().filter(|name| **name != 0);
        if 2 * restarted.len() > replicas.count() {
            return Some(Mistake::NotStored);
        }
        let time = |line| self.store.clock.time(line);
        let fault = self.store.faults_begun_before(last).next_back()?;
        let is_old = time(fault) > time(lost.ack_line()) + JUST_BEFORE_NS;
        // A read that shows the message, or a later one, suggests that it was committed.
        let mut shown = fresh().flat_map(|read| self.store.shown(read));
        let was_read = shown.any(|message| *message == lost.message || is_later(message));
        Some(if is_old && was_read {
            Mistake::OutdatedLeader
        } else {
            Mistake::EarlyAcknowledgement
        })
    }

    /// Returns the messages that the same replica has acknowledged after the lost one, until the next fault or the line `last`.
    fn sent_soon_after(&self, lost: &Send, last: LineNumber) -> HashSet<MessageIndex> {
        let store = self.store;
        let mut faults = store.faults.iter().map(|(line, _)| self.at(*line));
        let next_fault = faults.find(|at| *at > self.at(lost.ack_line()));
        let soon = self.at(lost.ack_line())..next_fault.unwrap_or(self.at(last));
        (store.sends.iter())
            .filter(|send| send.log_index > lost.log_index && send.replica == lost.replica)
            .filter(|send| soon.contains(&self.at(send.ack_line())))
            .map(|send| send.message)
            .collect()
    }

    /// Guesses why a message appears at two seqs.
    fn cause_of_duplicate(&self) -> Option<Mistake> {
        let send = self.sends().next()?;
        let first = u64::from(self.seq_table.seq_of[send.message]);
        let (second, page) = self.reads().find_map(|read| {
            let other = self.seqs(read, send.message).find(|seq| *seq != first)?;
            Some((other, read))
        })?;
        // The message may only have changed its seq: to a lower one if an earlier message is missing, or to a higher
        // one if an extra message precedes it.
        let room = self.room_as_shown(page);
        let has_moved = if second < first {
            room.get(&first) != Some(&send.message)
        } else {
            let distinct: HashSet<MessageIndex> =
                room.range(..=second).map(|(_, id)| *id).collect();
            distinct.len() as u64 == second
        };
        if has_moved {
            return Some(Mistake::Diverged);
        }
        // A replay of the log repeats old messages after a restart. A write that is applied twice needs no restart.
        let first_shown = self.seq_table.rooms[send.room].slot(first)?.line;
        let has_restarted = |since| !self.restarted(since, page.complete).is_empty();
        // The restart may come before any client has seen the message, and either copy may then be read first. A replay
        // repeats the whole room, so one seq is at least twice the other.
        let follows_whole_room = first.max(second) / 2 >= first.min(second);
        let is_replay = second > first && has_restarted(first_shown)
            || follows_whole_room && has_restarted(send.invoke);
        Some(if is_replay {
            Mistake::Replayed
        } else {
            Mistake::AppliedTwice
        })
    }

    /// Returns the message at each seq of `page`'s room, according to the same replica's reads with no restart in between.
    fn room_as_shown(&self, page: &Read) -> BTreeMap<u64, MessageIndex> {
        let store = self.store;
        let replica = store.replicas[page.replica];
        let restarts_between = |from: &Read, to: &Read| {
            (self.restarted(from.complete, to.complete)).contains(&replica)
        };
        let mut reads: Vec<&Read> = (store.reads.iter())
            .filter(|read| (read.replica, read.room) == (page.replica, page.room))
            .filter(|read| !restarts_between(page, read) && !restarts_between(read, page))
            .collect();
        let page_position = self.at(page.complete).position();
        // A snapshot can repair a running replica, so prefer the read that is nearest in time to the page.
        reads.sort_by_key(|read| self.at(read.complete).position().abs_diff(page_position));
        let mut room = BTreeMap::new();
        for (seq, message) in reads.into_iter().flat_map(|read| self.numbered(read)) {
            room.entry(seq).or_insert(message);
        }
        room
    }

    /// Guesses why a linearizable or lease read lacks what an earlier answer has shown.
    fn cause_of_old_read(&self) -> Option<Mistake> {
        let store = self.store;
        let read = self.reads().max_by_key(|read| self.at(read.invoke))?;
        if !read.consistency.is_fresh() {
            return None;
        }
        let Some(missed) = self.acknowledged().next() else {
            return Some(Mistake::UnconfirmedRead);
        };
        if store.shown(read).contains(&missed.message) {
            return None;
        }
        if [read.replica, missed.ack_replica()]
            .map(|of| store.replicas[of])
            .contains(&0)
        {
            return Some(Mistake::UnconfirmedRead);
        }
        if read.replica == missed.ack_replica() {
            return Some(Mistake::ReadBeforeApply);
        }
        let Some(fault) = store.faults_begun_before(read.invoke).next_back() else {
            return Some(Mistake::FollowerReads);
        };
        let all = store.sends.iter();
        let mut all = all.filter(|send| send.ending == SendOutcome::Acknowledged);
        let before = all
            .clone()
            .filter(|send| store.clock.before(send.ack_line(), fault));
        let last = before.rev().take(LAST_ACKNOWLEDGEMENTS);
        let old_leaders: HashSet<ReplicaIndex> = last.map(|send| send.ack_replica()).collect();
        let next = all.find(|send| store.clock.before(read.invoke, send.invoke));
        let leads_next = next.is_some_and(|send| send.ack_replica() == read.replica);
        Some(if old_leaders.len() > 1 {
            // Followers forward sends, so the acknowledgements do not show who led.
            Mistake::UnconfirmedRead
        } else if old_leaders.contains(&read.replica)
            && store.clock.before(fault, missed.ack_line())
        {
            Mistake::CutOffLeaderReads
        } else if leads_next && store.clock.before(missed.invoke, fault) {
            Mistake::NewLeaderReads
        } else {
            Mistake::FollowerReads
        })
    }

    /// Returns the replicas that were restarted between two lines.
    fn restarted(&self, from: LineNumber, to: LineNumber) -> HashSet<u64> {
        let between = self.at(from)..self.at(to);
        let faults = self.store.faults.iter();
        faults
            .filter(|(line, fault)| fault.restarts() && between.contains(&self.at(*line)))
            .flat_map(|(_, fault)| match fault.replica {
                Some(replica) => vec![replica],
                None => self.store.replicas.iter().copied().collect(),
            })
            .collect()
    }

    /// Returns the seqs at which a page shows a message.
    fn seqs(&self, read: &Read, message: MessageIndex) -> impl Iterator<Item = u64> {
        let shown = self.numbered(read);
        shown.filter_map(move |(seq, id)| (id == message).then_some(seq))
    }

    /// Returns the messages of a page with their seqs.
    fn numbered(&self, read: &Read) -> impl Iterator<Item = (u64, MessageIndex)> {
        (read.after.saturating_add(1)..=read.last()).zip(self.store.shown(read).iter().copied())
    }

    fn sends(&self) -> impl Iterator<Item = &Send> {
        self.owners().filter_map(|owner| match owner {
            Owner::Send(number) => Some(&self.store.sends[number]),
            _ => None,
        })
    }

    fn acknowledged(&self) -> impl Iterator<Item = &Send> {
        self.sends()
            .filter(|send| send.ending == SendOutcome::Acknowledged)
    }

    fn reads(&self) -> impl Iterator<Item = &Read> {
        self.owners().filter_map(|owner| match owner {
            Owner::Read(number) => Some(&self.store.reads[number]),
            _ => None,
        })
    }

    fn owners(&self) -> impl Iterator<Item = Owner> {
        self.raw.lines.iter().map(|line| self.store.owner(*line))
    }

    /// Returns a line's position in the order of events.
    fn at(&self, line: LineNumber) -> Rank {
        self.store.clock.rank(line)
    }
}

//! Reads that do not go through the log (thesis §6.4). A round of heartbeats confirms the leader.

use std::collections::VecDeque;
use std::mem;
use std::time::Duration;

use super::common::Common;
use super::explore::Fingerprint;
use super::io::{ReadContext, ReadRefusal};
use super::message::Body;
use super::types::{LogIndex, NodeId};
use super::window::{UNDELAYED_MESSAGES, earliest_next_send};
use crate::time::Time;

/// A follower's ReadIndex request counts as lost after this many heartbeat intervals.
const ASK_AGAIN_AFTER: u32 = 2;

/// The origin of a request for a read index.
#[derive(Clone, Copy, Debug)]
pub(super) enum Asker {
    /// A client of this replica.
    Here(ReadContext),
    /// A follower, with the number of its ReadIndex request.
    Peer(NodeId, u64),
}

impl Asker {
    /// Answers with a read index.
    pub(super) fn answer(self, common: &mut Common, index: LogIndex) {
        match self {
            Asker::Here(read) => common.answered_reads.push((read, Ok(index))),
            Asker::Peer(peer, context) => common.send(
                peer,
                Body::ReadIndexReply {
                    context,
                    index: Some(index),
                },
            ),
        }
    }

    /// Answers without a read index.
    pub(super) fn refuse(self, common: &mut Common, why: ReadRefusal) {
        match self {
            Asker::Here(read) => common.refuse_reads([read], why),
            Asker::Peer(peer, context) => common.send(
                peer,
                Body::ReadIndexReply {
                    context,
                    index: None,
                },
            ),
        }
    }

    fn fingerprint(self, out: &mut Fingerprint) {
        match self {
            Asker::Here(ReadContext(context)) => out.numbers([context]),
            Asker::Peer(peer, context) => {
                out.numbers([context, 0]);
                out.id(peer);
            }
        }
    }
}

/// Hashes askers without regard to their order: they all get their answer at the same time.
fn fingerprint_of_askers(askers: &[Asker], out: &mut Fingerprint) {
    let mut askers: Vec<Asker> = askers.to_vec();
    askers.sort_by_key(|asker| match asker {
        Asker::Here(ReadContext(context)) => (0, *context),
        Asker::Peer(peer, context) => ((out.name)(*peer), *context),
    });
    for asker in askers {
        asker.fingerprint(out);
    }
    out.number(0);
}

/// The leader's numbered rounds of heartbeats. An answer to a round shows that the follower heard
/// from the leader after the round began.
#[derive(Clone, Debug, Default)]
pub(super) struct Rounds {
    /// The number of the newest round; 0 before the first.
    newest: u64,
    /// When the newest rounds were sent, in order. The last one belongs to `newest`.
    sent: VecDeque<Time>,
}

impl Rounds {
    pub(super) fn newest(&self) -> u64 {
        self.newest
    }

    /// Begins a round and returns its number. Forgets rounds that are too old for a lease.
    pub(super) fn begin(&mut self, now: Time, useful_for: Duration) -> u64 {
        while self
            .sent
            .pop_front_if(|sent| now.since(*sent) > useful_for)
            .is_some()
        {}
        self.newest += 1;
        self.sent.push_back(now);
        self.newest
    }

    /// When a round was sent; none if it is forgotten.
    pub(super) fn sent_at(&self, round: u64) -> Option<Time> {
        let back = usize::try_from(self.newest.checked_sub(round)?).ok()?;
        let position = self.sent.len().checked_sub(back + 1)?;
        self.sent.get(position).copied()
    }
}

/// Reads that wait for the same round.
#[derive(Clone, Debug)]
struct ReadRound {
    round: u64,
    sent_at: Time,
    index: LogIndex,
    askers: Vec<Asker>,
}

/// The pending reads of a leader.
#[derive(Clone, Debug, Default)]
pub(super) struct LeaderReads {
    /// Reads that have joined no round yet.
    waiting: Vec<Asker>,
    /// When the round for the waiting reads begins, unless an answer lets it begin earlier.
    pub(super) round_at: Option<Time>,
    rounds: VecDeque<ReadRound>,
    pending: usize,
}

impl LeaderReads {
    pub(super) fn push(&mut self, common: &mut Common, asker: Asker) {
        if self.pending >= common.config.max_pending_reads {
            return asker.refuse(common, ReadRefusal::Overloaded);
        }
        self.pending += 1;
        self.waiting.push(asker);
    }

    /// Whether a new round should begin for the waiting reads. Otherwise they share a later one.
    pub(super) fn want_round(&mut self, common: &Common, now: Time) -> bool {
        if self.waiting.is_empty() || self.rounds.len() < UNDELAYED_MESSAGES {
            return !self.waiting.is_empty();
        }
        let (oldest, newest) = (&self.rounds[0], &self.rounds[self.rounds.len() - 1]);
        let adapts = common.options.max_window_bytes.is_some();
        self.round_at = adapts.then(|| earliest_next_send(oldest.sent_at, newest.sent_at));
        self.round_at.is_some_and(|at| now >= at)
    }

    /// Lets all waiting reads join `round`. Their read index is the current commit index.
    pub(super) fn join(&mut self, now: Time, round: u64, commit: LogIndex) {
        self.round_at = None;
        if !self.waiting.is_empty() {
            self.rounds.push_back(ReadRound {
                round,
                sent_at: now,
                index: commit,
                askers: mem::take(&mut self.waiting),
            });
        }
    }

    /// Answers the reads of all rounds up to `round`, which a majority has answered.
    pub(super) fn confirmed(&mut self, common: &mut Common, round: u64) {
        while let Some(done) = self.rounds.pop_front_if(|open| open.round <= round) {
            self.pending -= done.askers.len();
            for asker in done.askers {
                asker.answer(common, done.index);
            }
        }
    }

    /// Refuses the reads of this replica's clients, because it no longer leads. Followers refuse
    /// their own clients' reads when they lose their leader.
    pub(super) fn dismiss(self, common: &mut Common) {
        let in_rounds = self.rounds.into_iter().flat_map(|round| round.askers);
        for asker in self.waiting.into_iter().chain(in_rounds) {
            if let Asker::Here(read) = asker {
                common.refuse_reads([read], ReadRefusal::NoLeader);
            }
        }
    }

    pub(super) fn fingerprint(&self, out: &mut Fingerprint) {
        let LeaderReads {
            waiting,
            round_at: _,
            rounds,
            pending: _,
        } = self;
        fingerprint_of_askers(waiting, out);
        for open in rounds {
            out.numbers([open.round, open.index]);
            fingerprint_of_askers(&open.askers, out);
        }
        out.numbers([]);
    }
}

/// The pending reads of a follower, which asks its leader for read indexes.
#[derive(Clone, Debug, Default)]
pub(super) struct FollowerReads {
    /// Reads that arrived after the last ReadIndex request was sent.
    waiting: Vec<ReadContext>,
    /// The numbers of the unanswered ReadIndex requests, each with its reads, the oldest first.
    asked: Vec<(u64, Vec<ReadContext>)>,
    /// When the last ReadIndex request was sent.
    asked_at: Time,
    pending: usize,
}

impl FollowerReads {
    pub(super) fn push(&mut self, common: &mut Common, read: ReadContext) {
        if self.pending >= common.config.max_pending_reads {
            return common.refuse_reads([read], ReadRefusal::Overloaded);
        }
        self.pending += 1;
        self.waiting.push(read);
    }

    /// Sends the leader one ReadIndex request for all waiting reads.
    pub(super) fn ask(&mut self, common: &mut Common, now: Time, leader: NodeId) {
        if self.waiting.is_empty() {
            return;
        }
        let context = common.new_question();
        self.asked.push((context, mem::take(&mut self.waiting)));
        self.asked_at = now;
        common.send(leader, Body::ReadIndex { context });
    }

    /// Repeats the newest ReadIndex request, if the leader has not answered for too long. The follower calls this when it
    /// hears from the leader. The request keeps its number, so a distant leader's late first answer is still accepted.
    pub(super) fn ask_again(&mut self, common: &mut Common, now: Time, leader: NodeId) {
        if now.since(self.asked_at) >= Self::retry_timeout(common)
            && let Some(&(context, _)) = self.asked.last()
        {
            self.asked_at = now;
            common.send(leader, Body::ReadIndex { context });
        }
    }

    /// How long a ReadIndex request may stay unanswered before it counts as lost.
    fn retry_timeout(common: &Common) -> Duration {
        common.config.heartbeat_interval * ASK_AGAIN_AFTER
    }

    /// Handles the leader's answer to a ReadIndex request. The index also serves the earlier requests, which may be lost.
    /// ⚠ It serves no later request: those reads may have arrived after the leader's round began.
    pub(super) fn answered(&mut self, common: &mut Common, context: u64, index: Option<LogIndex>) {
        let Some(at) = self.asked.iter().position(|(asked, _)| *asked == context) else {
            return;
        };
        // An overloaded leader refuses a request at once and still answers earlier ones, so a refusal ends only this request.
        let first = if index.is_some() { 0 } else { at };
        let reads: Vec<_> = self
            .asked
            .drain(first..=at)
            .flat_map(|(_, reads)| reads)
            .collect();
        self.pending -= reads.len();
        match index {
            Some(index) => common
                .answered_reads
                .extend(reads.into_iter().map(|read| (read, Ok(index)))),
            None => common.refuse_reads(reads, ReadRefusal::NoLeader),
        }
    }

    /// Refuses all pending reads, because this replica has lost its leader.
    pub(super) fn dismiss(self, common: &mut Common) {
        let asked = self.asked.into_iter().flat_map(|(_, reads)| reads);
        common.refuse_reads(self.waiting.into_iter().chain(asked), ReadRefusal::NoLeader);
    }

    pub(super) fn fingerprint(&self, common: &Common, now: Time, out: &mut Fingerprint) {
        let FollowerReads {
            waiting,
            asked,
            asked_at,
            pending: _,
        } = self;
        out.numbers(waiting.iter().map(|ReadContext(read)| *read));
        for (context, reads) in asked {
            out.number(1);
            out.number(*context);
            out.numbers(reads.iter().map(|ReadContext(read)| *read));
        }
        out.number(0);
        out.flag(!asked.is_empty() && now.since(*asked_at) >= Self::retry_timeout(common));
    }
}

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
pub(super) enum ReadOrigin {
    /// A client of this replica.
    Here(ReadContext),
    /// A follower, with the number of its ReadIndex request.
    Peer(NodeId, u64),
}

impl ReadOrigin {
    /// Responds with a read index.
    pub(super) fn answer(self, common: &mut Common, index: LogIndex) {
        match self {
            ReadOrigin::Here(read) => common.answered_reads.push((read, Ok(index))),
            ReadOrigin::Peer(peer, context) => common.send(
                peer,
                Body::ReadIndexReply {
                    context,
                    index: Some(index),
                },
            ),
        }
    }

    /// Responds without a read index.
    pub(super) fn refuse(self, common: &mut Common, why: ReadRefusal) {
        match self {
            ReadOrigin::Here(read) => common.refuse_reads([read], why),
            ReadOrigin::Peer(peer, context) => common.send(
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
            ReadOrigin::Here(ReadContext(context)) => out.numbers([context]),
            ReadOrigin::Peer(peer, context) => {
                out.numbers([context, 0]);
                out.id(peer);
            }
        }
    }
}

/// Hashes the origins of reads in any order, because they all get their response at the same time.
fn fingerprint_of_origins(origins: &[ReadOrigin], out: &mut Fingerprint) {
    let mut origins: Vec<ReadOrigin> = origins.to_vec();
    origins.sort_by_key(|origin| match origin {
        ReadOrigin::Here(ReadContext(context)) => (0, *context),
        ReadOrigin::Peer(peer, context) => ((out.name)(*peer), *context),
    });
    for origin in origins {
        origin.fingerprint(out);
    }
    out.number(0);
}

/// The leader's numbered rounds of heartbeats. A response to a round shows that the follower heard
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
    origins: Vec<ReadOrigin>,
}

/// The pending reads of a leader.
#[derive(Clone, Debug, Default)]
pub(super) struct LeaderReads {
    /// Reads that have joined no round yet.
    waiting: Vec<ReadOrigin>,
    /// When the round for the waiting reads begins, unless a response lets it begin earlier.
    pub(super) round_at: Option<Time>,
    rounds: VecDeque<ReadRound>,
    pending: usize,
}

impl LeaderReads {
    pub(super) fn push(&mut self, common: &mut Common, origin: ReadOrigin) {
        if self.pending >= common.config.max_pending_reads {
            return origin.refuse(common, ReadRefusal::Overloaded);
        }
        self.pending += 1;
        self.waiting.push(origin);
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
                origins: mem::take(&mut self.waiting),
            });
        }
    }

    /// Serves the reads of all rounds up to `round`, to which a majority has responded.
    pub(super) fn confirmed(&mut self, common: &mut Common, round: u64) {
        while let Some(done) = self.rounds.pop_front_if(|open| open.round <= round) {
            self.pending -= done.origins.len();
            for origin in done.origins {
                origin.answer(common, done.index);
            }
        }
    }

    /// Refuses the reads of this replica's clients, because it no longer leads. Followers refuse
    /// their own clients' reads when they lose their leader.
    pub(super) fn abort_reads(self, common: &mut Common) {
        let in_rounds = self.rounds.into_iter().flat_map(|round| round.origins);
        for origin in self.waiting.into_iter().chain(in_rounds) {
            if let ReadOrigin::Here(read) = origin {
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
        fingerprint_of_origins(waiting, out);
        for open in rounds {
            out.numbers([open.round, open.index]);
            fingerprint_of_origins(&open.origins, out);
        }
        out.numbers([]);
    }
}

/// The pending reads of a follower, which asks its leader for read indexes.
#[derive(Clone, Debug, Default)]
pub(super) struct FollowerReads {
    /// Reads that arrived after the last ReadIndex request was sent.
    waiting: Vec<ReadContext>,
    /// The numbers of the pending ReadIndex requests, each with its reads, the oldest first.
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
        let context = common.next_read_context();
        self.asked.push((context, mem::take(&mut self.waiting)));
        self.asked_at = now;
        common.send(leader, Body::ReadIndex { context });
    }

    /// Repeats the newest ReadIndex request, if the leader has not responded for too long. The follower calls this when it
    /// hears from the leader. The request keeps its number, so a distant leader's late first response is still accepted.
    pub(super) fn ask_again(&mut self, common: &mut Common, now: Time, leader: NodeId) {
        if now.since(self.asked_at) >= Self::retry_timeout(common)
            && let Some(&(context, _)) = self.asked.last()
        {
            self.asked_at = now;
            common.send(leader, Body::ReadIndex { context });
        }
    }

    /// How long a ReadIndex request may wait for its response before it counts as lost.
    fn retry_timeout(common: &Common) -> Duration {
        common.config.heartbeat_interval * ASK_AGAIN_AFTER
    }

    /// Handles the leader's response to a ReadIndex request. The index also serves the earlier requests, which may be lost.
    /// ⚠ It serves no later request: those reads may have arrived after the leader's round began.
    pub(super) fn answered(&mut self, common: &mut Common, context: u64, index: Option<LogIndex>) {
        let Some(at) = self.asked.iter().position(|(asked, _)| *asked == context) else {
            return;
        };
        // An overloaded leader refuses a request at once and still serves earlier ones, so a refusal ends only this request.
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
    pub(super) fn abort_reads(self, common: &mut Common) {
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

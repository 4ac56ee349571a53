//! How a leader treats *spare* followers, which it does not need for a majority. They get their entries in fewer messages. A
//! follower that joins or returns catches up at a limited rate, so that it does not disturb the others.

use std::cmp::Reverse;
use std::num::NonZeroU32;
use std::time::Duration;

use super::Raft;
use super::common::Common;
use super::leader::Leader;
use super::progress::Progress;
use super::types::{LogIndex, NodeId};
use super::window::UNDELAYED_MESSAGES;
use crate::time::Time;

/// How fast a leader sends entries to a follower that no majority needs.
#[derive(Clone, Copy, Debug, Default)]
pub struct SparePace {
    /// How long new entries may wait. The follower then gets them in fewer messages.
    pub delay: Duration,
    /// The limit for a follower that lacks many entries, in encoded bytes. In addition, it gets twice as much as clients send
    /// meanwhile, so that it catches up under load too.
    pub bytes_per_second: Option<NonZeroU32>,
}

/// ⚠ Each proposed byte adds this many bytes to a follower's token bucket. Below 1, a follower could never catch up with a busy
/// leader.
const PER_PROPOSED_BYTE: i64 = 2;
/// A limited follower waits until its balance reaches 1/200 of `bytes_per_second`, because each message costs it a sync.
const MIN_SEND_DIVISOR: u32 = 200;

/// A token bucket for the bytes of entries that a follower may get now. One message may use the whole balance.
#[derive(Clone, Copy, Debug)]
pub(super) struct TokenBucket {
    /// The balance; none if the follower is not limited. It is negative after an entry that was larger than the balance.
    bytes: Option<i64>,
    /// When the bucket was last refilled.
    at: Time,
}

impl TokenBucket {
    pub(super) fn unlimited(now: Time) -> Self {
        TokenBucket {
            bytes: None,
            at: now,
        }
    }

    /// Adds the bytes earned since the last call. A follower that was not limited before begins with a full bucket, which holds
    /// two messages. A large window does not enlarge the bucket, because a burst would disturb the other followers.
    pub(super) fn refill(&mut self, common: &Common, now: Time) {
        let Some(rate) = common.options.spare.bytes_per_second else {
            return;
        };
        let full = signed(common.config.max_append_bytes * UNDELAYED_MESSAGES);
        let earned = (now.since(self.at).as_secs_f64() * f64::from(rate.get())) as i64;
        self.bytes = Some(self.bytes.map_or(full, |bytes| full.min(bytes + earned)));
        // If less than a byte was earned, let the time accumulate until the next call.
        if earned > 0 {
            self.at = now;
        }
    }

    pub(super) fn proposed(&mut self, bytes: usize) {
        self.bytes = self
            .bytes
            .map(|left| left + PER_PROPOSED_BYTE * signed(bytes));
    }

    pub(super) fn sent(&mut self, bytes: usize) {
        self.bytes = self.bytes.map(|left| left - signed(bytes));
    }

    /// The most bytes for the next message; none if the follower must wait.
    pub(super) fn next_message(&self, common: &Common) -> Option<usize> {
        let most = common.config.max_append_bytes;
        let (Some(bytes), Some(rate)) = (self.bytes, common.options.spare.bytes_per_second) else {
            return Some(most);
        };
        let bytes = usize::try_from(bytes).ok()?;
        let least = most.min((rate.get() / MIN_SEND_DIVISOR) as usize);
        (bytes >= least).then_some(bytes.min(most))
    }
}

fn signed(bytes: usize) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}

/// How long a follower takes to store new entries, including the network's round trip.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct StoreTime {
    /// A moving average. None if the follower is behind, or has not been timed yet.
    average: Option<Duration>,
    /// The last entry of the message that is being timed, and when it was sent.
    timed: Option<(LogIndex, Time)>,
}

impl StoreTime {
    /// Records that the follower has stored the log up to `durable`.
    pub(super) fn stored(&mut self, durable: LogIndex, now: Time) {
        if let Some((_, sent_at)) = self.timed.take_if(|(last, _)| *last <= durable) {
            let time = now.since(sent_at);
            self.average = Some(self.average.map_or(time, |old| (old * 3 + time) / 4));
        }
    }

    /// Returns the time to expect. An overdue response raises it, because the follower's disk may hang.
    fn expected(&self, now: Time) -> Option<Duration> {
        let open = self.timed.map(|(_, sent_at)| now.since(sent_at));
        Some(self.average?.max(open.unwrap_or_default()))
    }
}

/// Whether one store time is shorter than another by more than the noise of a busy machine.
fn is_clearly_shorter(one: Duration, other: Duration) -> bool {
    one + one / 16 + Duration::from_millis(1) < other
}

impl Raft {
    /// Sets the index below which a follower counts as behind. [`SparePace::bytes_per_second`] then limits only the followers
    /// that are behind because they were unreachable.
    #[inline]
    pub fn set_fresh_from(&mut self, index: LogIndex) {
        self.common.fresh_from = index;
    }
}

impl Progress {
    /// Updates whether this follower is behind because it was unreachable. A follower that keeps storing entries is never
    /// limited, however much the clients send at once.
    pub(super) fn update_is_returning(&mut self, common: &Common, now: Time) {
        let is_away = self.is_probing() || now >= self.progressed_at + common.follower_timeout();
        self.is_returning = (self.is_returning || is_away) && self.match_index < common.fresh_from;
    }

    /// Starts to time the follower's storing, if it was just sent entries from `first` on. The log ends with `last`.
    pub(super) fn start_store_timer(&mut self, first: LogIndex, last: LogIndex, now: Time) {
        let has_sent = self.next_index > first;
        if self.is_probing() || has_sent && self.next_index <= last {
            // A follower that catches up cannot complete a majority, however fast it responds.
            self.store_time = StoreTime::default();
        } else if has_sent {
            self.store_time.timed.get_or_insert((last, now));
        }
    }

    /// Whether this follower is far behind and may get a message of the maximum size. Waiting could not make that message any
    /// larger.
    pub(super) fn has_full_message(&self, common: &Common) -> bool {
        self.next_index < common.log.tail_first()
            && self.token_bucket.next_message(common) == Some(common.config.max_append_bytes)
    }
}

impl Leader {
    /// Returns the followers that are not needed for a majority, because enough others respond, and store entries clearly
    /// faster or have more of the log. If one of the others fails or slows down, a spare follower soon takes its place.
    ///
    /// Match indexes alone cannot decide: a nearby follower lags while it is spare, and in a quiet cluster all are equal.
    pub(super) fn spare_followers(&self, common: &Common, now: Time) -> Vec<NodeId> {
        if now >= self.committed.1 + common.config.election_timeout {
            // Nothing has been committed for an election timeout, so a follower in the chosen majority has a full or hanging
            // disk. Treat none as spare.
            return Vec::new();
        }
        let mut peers: Vec<(&NodeId, &Progress)> = self.peers.iter().collect();
        let next_leader = self.transfer.as_ref().map(|transfer| transfer.to);
        let helps = |id: NodeId, peer: &Progress| {
            let answers = now < peer.heard_at + common.config.election_timeout;
            common.members.is_voter(id) && answers && !peer.is_probing()
        };
        let needed = if common.members.is_joint() {
            // Two majorities are needed. This is rare, so send to all.
            peers.len()
        } else {
            common.members.configuration.quorum() - 1
        };
        let is_outrun = |peer: &Progress| {
            peer.store_time.expected(now).is_some_and(|own| {
                let helpers = self.peers.iter().filter(|(id, it)| helps(**id, it));
                let times = helpers.filter_map(|(_, it)| it.store_time.expected(now));
                times.filter(|it| is_clearly_shorter(*it, own)).count() >= needed
            })
        };
        peers.sort_by_key(|(id, peer)| {
            let is_next = next_leader == Some(**id);
            Reverse((
                is_next,
                helps(**id, peer),
                !is_outrun(peer),
                peer.match_index,
            ))
        });
        peers.into_iter().skip(needed).map(|(id, _)| *id).collect()
    }
}

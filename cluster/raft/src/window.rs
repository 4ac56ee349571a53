//! How much a leader sends to a follower before it has an answer, and in how many messages.
//!
//! A distant follower needs many bytes in flight, or new entries wait for a round trip. On a slow link, as many bytes
//! would delay the heartbeats. So the window's size follows the rate at which the follower has stored entries.
//!
//! Each message costs the follower a wake-up and a sync. So the leader batches entries between two messages, but only for a
//! small fraction of a round trip. Reads are batched into rounds by the same rule.

use std::collections::VecDeque;
use std::time::Duration;

use crate::time::Time;

/// This many messages may be in flight without any delay between them. The follower writes one while the next one is on its
/// way.
pub(super) const UNDELAYED_MESSAGES: usize = 2;
/// The minimum gap between messages beyond [`UNDELAYED_MESSAGES`]. Timers are no finer, and a near follower answers sooner.
const SHORTEST_GAP: Duration = Duration::from_millis(1);
/// The most messages per round trip, roughly. An operation then waits for 0.4 % of a round trip on average.
const MESSAGES_PER_ROUND_TRIP: u32 = 128;
/// A window grows to at most this multiple of the bytes that were in flight. One fast answer says little about a link.
const MAX_GROWTH: f64 = 2.0;

/// Returns the earliest time for the next message, given when the oldest and the newest unanswered message were sent. The gap
/// grows while no answer comes, so a follower that hangs gets only a few hundred messages.
pub(super) fn earliest_next_send(oldest: Time, newest: Time) -> Time {
    newest + SHORTEST_GAP.max(newest.since(oldest) / MESSAGES_PER_ROUND_TRIP)
}

/// An unanswered message.
#[derive(Clone, Copy, Debug)]
struct Sent {
    /// Where the message ends: a log index, or a byte offset in a checkpoint.
    last: u64,
    bytes: usize,
    /// The bytes in flight right after this message was sent.
    in_flight: usize,
    at: Time,
}

/// The unanswered messages to one receiver, and how many bytes they may have.
#[derive(Clone, Debug, Default)]
#[doc(hidden)]
pub struct Window {
    sent: VecDeque<Sent>,
    /// The bytes in flight.
    pub bytes: usize,
    /// The bytes that may be in flight, judged by the last answer; 0 before the first one.
    pub limit: usize,
}

impl Window {
    /// Records a message that ends at the position `last`.
    pub fn sent(&mut self, now: Time, last: u64, bytes: usize) {
        self.bytes += bytes;
        self.sent.push_back(Sent {
            last,
            bytes,
            in_flight: self.bytes,
            at: now,
        });
    }

    /// Records the answer to all messages up to the position `through`. The limit becomes what the receiver would take
    /// within `longest_wait`, at the rate that this answer shows.
    pub fn answered(&mut self, now: Time, through: u64, longest_wait: Duration) {
        while let Some(sent) = self.sent.pop_front_if(|sent| sent.last <= through) {
            self.bytes -= sent.bytes;
            let growth = MAX_GROWTH.min(longest_wait.div_duration_f64(now.since(sent.at)));
            self.limit = (sent.in_flight as f64 * growth) as usize;
        }
    }

    /// The position at which each unanswered message ends.
    pub(super) fn ends(&self) -> impl ExactSizeIterator<Item = u64> {
        self.sent.iter().map(|sent| sent.last)
    }

    /// When the next message may leave; none if it need not wait for the earlier ones.
    pub(super) fn earliest_next_send(&self) -> Option<Time> {
        let (oldest, newest) = (self.sent.front()?, self.sent.back()?);
        (self.sent.len() >= UNDELAYED_MESSAGES).then(|| earliest_next_send(oldest.at, newest.at))
    }
}

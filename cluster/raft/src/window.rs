//! How much a leader sends to a follower before it has a response, and in how many messages.
//!
//! A distant follower needs many bytes in flight, or new entries wait for a round trip. On a full link, further bytes only
//! form a queue, in which heartbeats and reads wait. So the window holds twice what the link carries in its shortest round
//! trip, as in BBR. A round trip includes the follower's sync.
//!
//! Each message costs the follower a wake-up and a sync. So the leader batches entries between two messages, but only for a
//! small fraction of a round trip. Reads are batched into rounds by the same rule.

use std::collections::VecDeque;
use std::time::Duration;

use crate::time::Time;

/// This many messages may be in flight without any delay between them. The follower writes one while the next one is on its
/// way.
pub(super) const UNDELAYED_MESSAGES: usize = 2;
/// The minimum gap between messages beyond [`UNDELAYED_MESSAGES`]. Timers are no finer, and a near follower responds sooner.
const SHORTEST_GAP: Duration = Duration::from_millis(1);
/// The most messages per round trip, roughly. An operation then waits for 0.4 % of a round trip on average.
const MESSAGES_PER_ROUND_TRIP: u32 = 128;
/// A window holds at least what the link carries in this time. Shorter delays may be the noise of a busy machine.
const SHORTEST_TARGET: Duration = Duration::from_millis(20);
/// A window holds at least this many times the bytes whose responses arrive together. A full link spreads its responses evenly.
/// Groups of them come from a slow disk or a busy processor, which would take more in the same time.
const GROUPS_PER_WINDOW: usize = 3;
/// A window holds at least this many messages. ⚠ With no more than [`GROUPS_PER_WINDOW`], it could never shrink.
const MESSAGES_PER_WINDOW: usize = 8;
/// The longest message is this many times as long as the shortest one into which entries are split.
const MESSAGE_RANGE: usize = 64;
/// A window that stays full for this many target times drains once. That leaves the link idle for under 2 % of the time.
const TARGETS_UNTIL_DRAIN: u32 = 32;

/// Returns the earliest time for the next message, given when the oldest and the newest in-flight message were sent. The gap
/// grows while no response comes, so a follower that hangs gets only a few hundred messages.
pub(super) fn earliest_next_send(oldest: Time, newest: Time) -> Time {
    newest + SHORTEST_GAP.max(newest.since(oldest) / MESSAGES_PER_ROUND_TRIP)
}

/// The length of the shortest message into which entries are split.
pub(super) fn min_message_bytes(max_message_bytes: usize) -> usize {
    max_message_bytes.div_ceil(MESSAGE_RANGE)
}

/// A message in flight: it has no response yet.
#[derive(Clone, Copy, Debug)]
struct Sent {
    /// Where the message ends: a log index, or a byte offset in a checkpoint.
    last: u64,
    bytes: usize,
    /// The bytes in flight right after this message was sent.
    in_flight: usize,
    at: Time,
}

/// The in-flight messages to one receiver, and how many bytes they may have.
#[derive(Clone, Debug)]
pub struct Window {
    sent: VecDeque<Sent>,
    /// The bytes in flight.
    pub bytes: usize,
    /// The bytes that may be in flight.
    limit: usize,
    max_message_bytes: usize,
    /// The shortest round trip since the link was last empty.
    round_trip: Option<Duration>,
    /// When the latest group of responses began to arrive, and the bytes that it covers.
    group: (Time, usize),
    /// Since when every response has taken longer than the target time, and the highest limit that fitted one of them.
    late: Option<(Time, usize)>,
    /// Since when every response has shown a full window.
    full_since: Option<Time>,
    /// Whether nothing is sent until all messages have a response. Only an empty link shows whether its round trip has changed.
    is_draining: bool,
}

impl Window {
    /// Returns an empty window, with room for two of the longest messages.
    pub fn new(max_message_bytes: usize) -> Self {
        Window {
            sent: VecDeque::new(),
            bytes: 0,
            limit: max_message_bytes.saturating_mul(UNDELAYED_MESSAGES),
            max_message_bytes,
            round_trip: None,
            group: (Time::ZERO, 0),
            late: None,
            full_since: None,
            is_draining: false,
        }
    }

    /// Whether another message may be sent. Beyond the first two messages, `max_bytes` bounds the window.
    pub fn has_room(&self, max_bytes: usize) -> bool {
        let fits = self.bytes < self.limit.min(max_bytes);
        !self.is_draining && (fits || self.sent.len() < UNDELAYED_MESSAGES)
    }

    /// The most bytes for the next message.
    pub(super) fn next_message_bytes(&self) -> usize {
        let least = min_message_bytes(self.max_message_bytes);
        if self.round_trip.is_none() && self.sent.is_empty() {
            // This message measures the round trip, so its own length must add little.
            return least;
        }
        let room = self.limit.saturating_sub(self.bytes);
        let bytes = room.min(self.limit / MESSAGES_PER_WINDOW);
        bytes.clamp(least, self.max_message_bytes)
    }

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

    /// Records the response to all messages up to the position `through`, and fits the limit to the rate that it shows. The
    /// window grows beyond its first size only as far as the receiver takes it within `longest_wait`, or within
    /// three round trips if those are longer.
    pub fn answered(&mut self, now: Time, through: u64, longest_wait: Duration) {
        let (before, mut newest) = (self.bytes, None);
        while let Some(sent) = self.sent.pop_front_if(|sent| sent.last <= through) {
            self.bytes -= sent.bytes;
            newest = Some(sent);
        }
        let Some(Sent { in_flight, at, .. }) = newest else {
            return;
        };
        if now.since(self.group.0) >= SHORTEST_GAP {
            self.group = (now, 0);
        }
        self.group.1 += before - self.bytes;
        let took = now.since(at).max(SHORTEST_GAP);
        let short = min_message_bytes(self.max_message_bytes);
        // So few bytes form no queue. If they took longer than before, the link or the disk has changed.
        let known = self.round_trip.filter(|_| in_flight > short);
        let round_trip = known.map_or(took, |known| known.min(took));
        self.round_trip = Some(round_trip);
        let target = SHORTEST_TARGET.max(2 * round_trip);

        let carried_in = |time: Duration| (in_flight as f64 * time.div_duration_f64(took)) as usize;
        let least = short * UNDELAYED_MESSAGES;
        let first = self.max_message_bytes.saturating_mul(UNDELAYED_MESSAGES);
        // With slow syncs a response takes up to two round trips, because a message waits for the sync before its own.
        let longest_wait = longest_wait.max(3 * round_trip);
        let fitting = carried_in(target)
            .max(GROUPS_PER_WINDOW * self.group.1)
            .min(carried_in(longest_wait).max(first))
            .max(least);
        self.resize(now, at, fitting, took > target && in_flight > least);
        self.drain_if_due(now, in_flight >= self.limit / 4 * 3, target);
    }

    /// Raises the limit at once, and lowers it only for a queue. Without one, the rate is that of the clients, and the link may
    /// carry much more. One slow sync or lost packet is not a queue: a message that left after its end must be late too.
    fn resize(&mut self, now: Time, sent_at: Time, fitting: usize, is_late: bool) {
        let (since, highest) = self.late.unwrap_or((now, 0));
        let highest = highest.max(fitting);
        if is_late && sent_at >= since {
            (self.limit, self.late) = (highest, Some((now, fitting)));
        } else {
            self.limit = self.limit.max(fitting);
            self.late = is_late.then_some((since, highest));
        }
    }

    /// Starts to drain a window that has long been full, and forgets the round trip once it is empty.
    fn drain_if_due(&mut self, now: Time, is_full: bool, target: Duration) {
        let since = self.full_since.unwrap_or(now);
        self.full_since = is_full.then_some(since);
        self.is_draining |= is_full && now.since(since) > TARGETS_UNTIL_DRAIN * target;
        if self.is_draining && self.sent.is_empty() {
            (self.is_draining, self.round_trip, self.full_since) = (false, None, None);
        }
    }

    /// The position at which each in-flight message ends.
    pub(super) fn ends(&self) -> impl ExactSizeIterator<Item = u64> {
        self.sent.iter().map(|sent| sent.last)
    }

    /// When the next message may leave; none if it need not wait for the earlier ones.
    pub(super) fn earliest_next_send(&self) -> Option<Time> {
        let (oldest, newest) = (self.sent.front()?, self.sent.back()?);
        (self.sent.len() >= UNDELAYED_MESSAGES).then(|| earliest_next_send(oldest.at, newest.at))
    }
}

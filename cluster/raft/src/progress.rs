//! What a leader knows about each follower, and how it sends entries to it.

use std::time::Duration;

use super::announce::Announced;
use super::common::Common;
use super::explore::Fingerprint;
use super::leader::lost_entries::History;
use super::log::RaftLog;
use super::spare::{StoreTime, TokenBucket};
use super::types::{LogIndex, Term};
use super::window::{Window, min_message_bytes};
use crate::time::Time;

/// How the leader sends entries to a follower.
#[derive(Clone, Debug)]
enum Pace {
    /// The leader does not know where the logs agree, or messages may have been lost. It sends one
    /// message at a time.
    Probe {
        /// Whether a message is in flight. The response triggers the next one; heartbeats probe too.
        waiting: bool,
    },
    /// The logs agree. The leader streams entries without waiting for responses.
    Replicate(Window),
}

/// What the leader knows about one follower.
#[derive(Clone, Debug)]
pub(super) struct Progress {
    /// The follower's log equals the leader's up to this index, and is durable there.
    pub(super) match_index: LogIndex,
    /// The next entry to send; greater than `match_index`.
    pub(super) next_index: LogIndex,
    /// The last entry that a message to the follower has carried or named.
    pub(super) offered: LogIndex,
    /// The first entry of the leader's log. The leader cannot send earlier ones.
    first_index: LogIndex,
    /// Whether the follower lacks an entry before `first_index`.
    pub(super) needs_checkpoint: bool,
    pace: Pace,
    /// When to send the entries that are held back for a larger batch; none if no entries are held back.
    pub(super) send_by: Option<Time>,
    pub(super) announced: Announced,
    /// Whether the follower has joined or come back, and is still behind.
    pub(super) is_returning: bool,
    /// Limits the bytes that a returning follower gets while no majority needs it.
    pub(super) token_bucket: TokenBucket,
    pub(super) store_time: StoreTime,
    /// The newest round that the follower responded to.
    pub(super) round: u64,
    /// When the leader sent `round`. ⚠ The lease starts at this time, not at the follower's response.
    pub(super) round_sent_at: Option<Time>,
    /// When the follower last responded, for CheckQuorum.
    pub(super) heard_at: Time,
    /// When the follower last stored more of the log or of a checkpoint, or showed that it has the whole log.
    pub(super) progressed_at: Time,
    /// The most bytes of a checkpoint that the follower has got since it last stored an entry.
    checkpoint_bytes: u64,
    /// Whether the leader has dropped entries since it last sent the follower a piece of a checkpoint.
    dropped_since_piece: bool,
    pub(super) history: History,
    /// Whether reading the log for this follower failed. The leader tries again at the next
    /// heartbeat.
    pub(super) fetch_failed: bool,
}

impl Progress {
    pub(super) fn new(next_index: LogIndex, first_index: LogIndex, now: Time) -> Self {
        Progress {
            match_index: 0,
            next_index,
            offered: next_index - 1,
            first_index,
            needs_checkpoint: false,
            pace: Pace::Probe { waiting: false },
            send_by: None,
            announced: Announced::default(),
            is_returning: true,
            token_bucket: TokenBucket::unlimited(now),
            store_time: StoreTime::default(),
            round: 0,
            round_sent_at: None,
            heard_at: now,
            progressed_at: now,
            checkpoint_bytes: 0,
            dropped_since_piece: false,
            history: History::default(),
            fetch_failed: false,
        }
    }

    pub(super) fn is_probing(&self) -> bool {
        matches!(self.pace, Pace::Probe { .. })
    }

    /// Whether a message with entries may be sent now.
    pub(super) fn may_send(&self, common: &Common) -> bool {
        let window = match &self.pace {
            Pace::Probe { waiting } => return !waiting,
            Pace::Replicate(window) => window,
        };
        let max_bytes = common.options.max_window_bytes;
        window.ends().len() < common.config.max_inflight_appends
            && max_bytes.is_none_or(|most| window.has_room(most))
    }

    /// The most bytes for the next message; none if the follower must wait for its token bucket to refill.
    pub(super) fn next_message_bytes(&self, common: &Common) -> Option<usize> {
        let allowed = self.token_bucket.next_message(common)?;
        Some(match (&self.pace, common.options.max_window_bytes) {
            (Pace::Replicate(window), Some(_)) => allowed.min(window.next_message_bytes()),
            // A long probe may be in vain, and would delay the message that measures the round trip.
            (Pace::Probe { .. }, Some(_)) => {
                min_message_bytes(common.config.max_append_bytes).min(allowed)
            }
            (_, None) => allowed,
        })
    }

    /// How much longer to hold new entries back for batching, because the last message was sent only just now.
    pub(super) fn batching_delay(&self, common: &Common, now: Time) -> Duration {
        match (&self.pace, common.options.max_window_bytes) {
            (Pace::Replicate(window), Some(_)) => {
                window.earliest_next_send().unwrap_or(now).since(now)
            }
            _ => Duration::ZERO,
        }
    }

    /// Whether to hold the entries up to `last` back for a larger batch. No entry is held back longer than `delay`.
    pub(super) fn holds_for_batch(&mut self, last: LogIndex, now: Time, delay: Duration) -> bool {
        let longest = now + delay;
        let send_by = self.send_by.map_or(longest, |by| by.min(longest));
        let holds = now < send_by && self.next_index <= last && !self.is_probing();
        self.send_by = holds.then_some(send_by);
        holds
    }

    /// When the leader must send something, even without new input.
    pub(super) fn next_send(&self) -> Option<Time> {
        self.send_by.into_iter().chain(self.announced.due_at).min()
    }

    /// Records that entries from `next_index` to `last` were sent.
    pub(super) fn sent(&mut self, now: Time, last: LogIndex, bytes: usize) {
        self.token_bucket.sent(bytes);
        match &mut self.pace {
            Pace::Probe { waiting } => *waiting = true,
            Pace::Replicate(window) => {
                window.sent(now, last, bytes);
                self.next_index = last + 1;
            }
        }
    }

    /// Records that the follower's log equals the leader's and is durable up to `durable`.
    pub(super) fn matched(&mut self, common: &Common, now: Time, durable: LogIndex) {
        if durable > self.match_index || durable == common.log.last() {
            self.progressed_at = now;
            self.checkpoint_bytes = 0;
        }
        self.match_index = self.match_index.max(durable);
        self.store_time.stored(durable, now);
        self.needs_checkpoint = false;
        match &mut self.pace {
            Pace::Probe { .. } => {
                // Entries that the follower has but that are not durable there are sent again.
                // There are rarely many.
                self.next_index = self.lowest_next();
                self.pace = Pace::Replicate(Window::new(common.config.max_append_bytes));
            }
            Pace::Replicate(window) => {
                window.answered(now, durable, common.options.longest_wait);
                self.next_index = self.next_index.max(self.lowest_next());
            }
        }
    }

    /// Records how many bytes of a checkpoint the follower has received. A transfer that always fails at the same offset does
    /// not count as progress.
    pub(super) fn got_checkpoint_bytes(&mut self, now: Time, bytes: u64) {
        self.dropped_since_piece = false;
        if bytes > self.checkpoint_bytes {
            (self.checkpoint_bytes, self.progressed_at) = (bytes, now);
        }
    }

    /// Resets the match index, and probes from `hint_index` for the index where the logs agree.
    pub(super) fn restart_probing(&mut self, hint_index: LogIndex) {
        self.match_index = 0;
        self.next_index = self.first_index.max(hint_index + 1);
        self.pace = Pace::Probe { waiting: false };
    }

    /// Handles a refusal: the follower has no entry at `prev_index`, or one of another term. The
    /// logs may agree up to `hint_index`, where the follower's term is `hint_term`.
    pub(super) fn refused(
        &mut self,
        log: &RaftLog,
        prev_index: LogIndex,
        hint_index: LogIndex,
        hint_term: Term,
    ) {
        // The index tells whether the refusal responds to an older message: a probe has only one
        // in-flight message, and a follower never refuses what has matched.
        let stale = match self.pace {
            Pace::Probe { .. } => prev_index + 1 != self.next_index,
            Pace::Replicate(_) => prev_index >= self.next_index,
        };
        if stale || prev_index <= self.match_index {
            return;
        }
        let agree = log.last_with_term_up_to(hint_index, hint_term);
        let next_index = (agree + 1).min(prev_index).max(self.lowest_next());
        // If no earlier index is left to try, wait for the next heartbeat.
        let waiting = next_index > prev_index;
        self.needs_checkpoint = waiting && next_index == self.first_index;
        self.next_index = next_index;
        self.pace = Pace::Probe { waiting };
    }

    /// Assumes that in-flight messages are lost. The next heartbeat probes the follower.
    pub(super) fn unreachable(&mut self) {
        // A probed follower keeps its next index: no streamed entries were lost. A new leader knows of
        // no match, and would otherwise send the whole log again.
        if !self.is_probing() {
            self.next_index = self.lowest_next();
        }
        self.pace = Pace::Probe { waiting: true };
    }

    /// Records that the leader's log begins with `first` now.
    pub(super) fn log_begins_with(&mut self, first: LogIndex) {
        self.first_index = first;
        self.dropped_since_piece = true;
        if self.next_index < first {
            self.next_index = first;
            self.pace = Pace::Probe { waiting: true };
        }
    }

    /// Whether the leader's oldest entries are of no use to the follower, because it will go on from a newer checkpoint.
    pub(super) fn is_left_behind(&self) -> bool {
        self.dropped_since_piece && self.match_index + 1 < self.first_index
    }

    fn lowest_next(&self) -> LogIndex {
        self.first_index.max(self.match_index + 1)
    }

    pub(super) fn fingerprint(&self, out: &mut Fingerprint) {
        let Progress {
            match_index,
            next_index,
            first_index,
            needs_checkpoint,
            pace,
            // Times are not part of the fingerprint.
            send_by: _,
            announced: _,
            is_returning: _,
            token_bucket: _,
            store_time: _,
            round,
            round_sent_at: _,
            heard_at: _,
            progressed_at: _,
            checkpoint_bytes: _,
            dropped_since_piece: _,
            // These fields matter only if a disk loses acknowledged entries, so they are not part of the fingerprint.
            offered: _,
            history: _,
            fetch_failed,
        } = self;
        out.numbers([*match_index, *next_index, *first_index]);
        out.flag(*fetch_failed);
        out.flag(*needs_checkpoint);
        match pace {
            Pace::Probe { waiting } => out.numbers([u64::from(*waiting)]),
            Pace::Replicate(window) => {
                out.numbers([2]);
                out.numbers(window.ends());
            }
        }
        if out.reads {
            out.number(*round);
        }
    }
}

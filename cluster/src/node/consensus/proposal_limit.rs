//! How much a leader may have proposed and not committed: about what it commits in a second.
//!
//! A proposal cannot be taken back. If it waits in the log beyond its deadline, its client repeats it, and the cluster spends
//! its capacity on writes for which nobody waits. So further writes wait in front of the log, where they can still be refused.
//!
//! A large limit absorbs a burst. Once writes keep waiting, the leader is *saturated*, and proposes only enough to keep its
//! bottleneck busy. That moves the queue out of the log, and neither delays nor refuses a write.

use std::mem::take;
use std::time::Duration;

use bytes::Bytes;

use crate::raft::Entry;
use crate::time::Time;

/// The limit is what the leader commits in this time, or in [`COMMITS_PER_TARGET`] shortest commits if those take longer.
const TARGET: Duration = Duration::from_secs(1);
/// The [`TARGET`] of a saturated leader.
const SATURATED_TARGET: Duration = Duration::from_millis(200);
/// A write may wait for the fsync before its own. The third commit time lets the limit grow.
const COMMITS_PER_TARGET: u32 = 3;
/// The cap on the shortest commit time, because a stall may have distorted its measurement.
const MAX_SHORTEST_COMMIT: Duration = Duration::from_millis(500);
/// A saturated leader drains its log after this many target times, to measure the shortest commit again. That costs about 1 %.
const TARGETS_UNTIL_DRAIN: u32 = 32;
/// The least limit, unless the leader is saturated. It proposes this much at once, however far its followers are.
const FLOOR: usize = 1 << 20;
/// With a small batch, the fsyncs are the bottleneck and not the bytes. [`FLOOR`] then holds this many batches.
const BATCHES_PER_FLOOR: usize = 64;
/// A leader is saturated once writes have kept waiting for this long, and until none has waited for this long.
const SATURATED_AFTER: Duration = Duration::from_secs(2);

/// The limit of a leader's uncommitted proposals. All sizes are [costs](Self::cost).
#[derive(Debug, Default)]
pub(super) struct ProposalLimit {
    least_cost: usize,
    uncommitted: usize,
    /// The recent commits. They fade so that a steady rate gives what it commits in the target time.
    committed: f64,
    /// The time to which `committed` has faded.
    now: Time,
    /// How long a commit takes without a queue: the minimum since `drained_at`.
    shortest_commit: Duration,
    /// When a proposal last found no other one open.
    drained_at: Time,
    /// Whether the next commit is that of this proposal.
    is_measuring: bool,
    /// The first and the last time at which writes waited, in the current busy period.
    busy_period: Option<(Time, Time)>,
    /// When a write last waited, or at least half the limit was open.
    busy_at: Time,
}

impl ProposalLimit {
    /// Returns the limit for a log that syncs `batch` entries at once.
    pub(super) fn new(batch: usize) -> Self {
        ProposalLimit {
            least_cost: FLOOR / BATCHES_PER_FLOOR / batch,
            ..ProposalLimit::default()
        }
    }

    /// The bytes of a command's entry, or the bytes that stand for its share of an fsync if those are more.
    pub(super) fn cost(&self, command: &Bytes) -> usize {
        self.least_cost.max(Entry::OVERHEAD_BYTES + command.len())
    }

    /// Updates the busy period, and lets the commits before `now` fade. Commits count twice and fade within half the target
    /// time, so the limit of a burst at least doubles with each round trip.
    pub(super) fn advance(&mut self, now: Time, has_waiting_writes: bool) {
        if has_waiting_writes {
            self.busy_period.get_or_insert((now, now)).1 = now;
        }
        if has_waiting_writes || 2 * self.uncommitted > self.limit() {
            self.busy_at = now;
        }
        // A lull ends the period too. Otherwise regular bursts would keep the limit small, and wait because of that.
        let is_lull = now >= self.busy_at + SATURATED_TARGET;
        self.busy_period
            .take_if(|(_, last)| is_lull || now >= *last + SATURATED_AFTER);
        self.committed /= 1.0 + 2.0 * now.since(self.now).div_duration_f64(self.target());
        self.now = now;
    }

    fn is_saturated(&self) -> bool {
        self.busy_period
            .is_some_and(|(first, last)| last >= first + SATURATED_AFTER)
    }

    fn target(&self) -> Duration {
        let least = if self.is_saturated() {
            SATURATED_TARGET
        } else {
            TARGET
        };
        least.max(COMMITS_PER_TARGET * self.shortest_commit)
    }

    fn limit(&self) -> usize {
        if !self.is_saturated() {
            FLOOR.max(self.committed as usize)
        } else if self.now < self.drained_at + TARGETS_UNTIL_DRAIN * self.target() {
            self.committed as usize
        } else {
            0
        }
    }

    /// How many of these commands may be proposed now. A lone one always may.
    pub(super) fn count_fitting(&self, commands: &[Bytes]) -> usize {
        let (mut open, limit) = (self.uncommitted, self.limit());
        let fits = |command: &&Bytes| {
            let is_first = open == 0;
            open += self.cost(command);
            is_first || open <= limit
        };
        commands.iter().take_while(fits).count()
    }

    /// Estimates the commit time of a new proposal. The recent rate says how long the open ones will take. That rate is too
    /// low after an idle time, so the age of the oldest open proposal caps the wait.
    pub(super) fn expected_commit_time(&self, oldest_age: Duration) -> Duration {
        let targets = self.uncommitted as f64 / self.committed.max(1.0);
        self.target().mul_f64(targets).min(oldest_age) + self.shortest_commit
    }

    /// Records proposals.
    pub(super) fn proposed(&mut self, cost: usize) {
        if self.uncommitted == 0 {
            (self.drained_at, self.is_measuring) = (self.now, true);
        }
        self.uncommitted += cost;
    }

    /// Records that proposals were committed after the time `took`.
    pub(super) fn committed(&mut self, cost: usize, took: Duration) {
        self.uncommitted -= cost;
        self.committed += 2.0 * cost as f64;
        if take(&mut self.is_measuring) || took < self.shortest_commit {
            self.shortest_commit = took.min(MAX_SHORTEST_COMMIT);
        }
    }

    /// Forgets proposals whose leadership has ended.
    pub(super) fn lost(&mut self, cost: usize) {
        self.uncommitted -= cost;
    }
}

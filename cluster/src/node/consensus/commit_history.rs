//! What a leader has recently committed while writes were waiting.

use std::collections::VecDeque;
use std::time::Duration;

use crate::node::mailboxes::WriteReply;
use crate::time::Time;

/// The default deadline of a request. The leader measures its capacity over this time.
pub(super) const CAPACITY_WINDOW: Duration = Duration::from_secs(5);
/// A share of fewer writes would be too noisy.
const MIN_WRITES: u64 = 32;

/// Sums over all commits.
#[derive(Clone, Copy, Debug, Default)]
struct Totals {
    /// The size of the committed entries, as the proposal limit counts it: a small entry has a minimum cost.
    cost_bytes: u64,
    writes: u64,
    /// The writes whose client had left before their commit.
    abandoned: u64,
}

#[derive(Debug, Default)]
pub(super) struct CommitHistory {
    totals: Totals,
    /// Earlier totals. They go back one [`CAPACITY_WINDOW`], or to when the queue was last empty.
    samples: VecDeque<(Time, Totals)>,
}

impl CommitHistory {
    pub(super) fn record(&mut self, cost_bytes: usize, reply: &WriteReply) {
        self.totals.cost_bytes += cost_bytes as u64;
        self.totals.writes += reply.count() as u64;
        if reply.departure.has_happened() {
            self.totals.abandoned += reply.count() as u64;
        }
    }

    pub(super) fn restart(&mut self) {
        self.samples.clear();
    }

    pub(super) fn sample(&mut self, now: Time) {
        self.samples.push_back((now, self.totals));
        while let Some((second_oldest, _)) = self.samples.get(1)
            && now >= *second_oldest + CAPACITY_WINDOW
        {
            self.samples.pop_front();
        }
    }

    /// The cost in bytes that was committed in the last [`CAPACITY_WINDOW`], if the samples go back so far.
    pub(super) fn capacity(&self, now: Time) -> Option<u64> {
        let (at, earlier) = self.samples.front()?;
        (now >= *at + CAPACITY_WINDOW).then(|| self.totals.cost_bytes - earlier.cost_bytes)
    }

    /// The share of abandoned writes among the commits of the last `period`. The period is extended
    /// to [`MIN_WRITES`], and capped at [`CAPACITY_WINDOW`].
    pub(super) fn abandoned_share(&self, now: Time, period: Duration) -> Option<f64> {
        let (_, earlier) = self.samples.iter().rfind(|(at, earlier)| {
            let has_enough_writes = self.totals.writes - earlier.writes >= MIN_WRITES;
            (has_enough_writes && now >= *at + period) || now >= *at + CAPACITY_WINDOW
        })?;
        let writes = self.totals.writes - earlier.writes;
        let abandoned = self.totals.abandoned - earlier.abandoned;
        (writes > 0).then(|| abandoned as f64 / writes as f64)
    }
}

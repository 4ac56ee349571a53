//! The queue in front of the log. Writes wait here in their order of arrival, until they fit the leader's
//! [`ProposalLimit`](super::proposal_limit::ProposalLimit).
//!
//! A write waits for as long as it can still be committed before its deadline. The leader is *overloaded* only if more writes
//! wait than it commits within a deadline, so that some must fail. It then sheds the oldest ones, whose clients are the most
//! likely to have given up. Retries do not lengthen the queue of a closed loop, so they cannot keep an overload going.
//!
//! A client may also give up before its deadline. If the queue is longer than that timeout, the
//! leader commits *abandoned* writes, and their retries keep the queue long: a metastable failure.
//! So a leader that has committed too many of them keeps its queue short for a while.
//!
//! ⚠ No write in this queue has been proposed, so each may still get a 503.

use std::collections::VecDeque;
use std::mem::take;
use std::time::Duration;

use super::commit_history::{CAPACITY_WINDOW, CommitHistory};
use super::{Consensus, HOUSEKEEPING};
use crate::http::Refusal;
use crate::node::mailboxes::consensus::Writes;
use crate::time::Time;

/// A write is refused this long before it would be late, so that a check falls into that time and the client gets 503, not 504.
/// The margin is at most half the deadline, so a very short deadline can still expire between two checks.
const MARGIN: Duration = HOUSEKEEPING.saturating_mul(2);
/// The cap on deadlines during an overload, so that it leaves no long queue behind.
const OVERLOAD_DEADLINE: Duration = Duration::from_millis(2500);
/// The longest wait in a short queue. With the time in the log, a timeout of 0.8 s is enough.
const SHORT_QUEUE_WAIT: Duration = Duration::from_millis(300);
/// How long the queue stays short. Nobody abandons a short queue, so only letting it grow again
/// shows whether the impatient clients are still there.
const SHORT_QUEUE_PERIOD: Duration = Duration::from_secs(5);
/// The tolerated share of abandoned writes. A minority must not cause refusals for the others.
const MAX_ABANDONED: f64 = 0.5;
/// The tolerated share while patient clients get refusals anyway. More would use up the spare
/// capacity with which a cluster at 0.7 of its capacity drains its queue.
const MAX_ABANDONED_WHILE_REFUSING: f64 = 0.25;

/// The writes that wait. Their bytes count towards the bound on open proposals.
#[derive(Debug, Default)]
pub(super) struct WaitingWrites {
    queue: VecDeque<Writes>,
    bytes: usize,
    pub(super) history: CommitHistory,
    /// Writes that arrive before this time belong to an overload.
    overloaded_until: Time,
    short_queue_until: Time,
    /// Whether a write with the default deadline was shed since the last check.
    has_shed_patient_write: bool,
}

impl WaitingWrites {
    pub(super) fn count(&self) -> usize {
        self.queue.iter().map(|writes| writes.commands.len()).sum()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    fn push(&mut self, writes: Writes) {
        self.bytes += writes.entry_bytes();
        self.queue.push_back(writes);
    }

    /// Takes the first `count` writes of the oldest message.
    fn pop(&mut self, count: usize) -> Writes {
        let mut writes = self.queue.pop_front().expect("a message waits");
        if let Some(rest) = writes.split_off(count) {
            self.queue.push_front(rest);
        }
        self.bytes -= writes.entry_bytes();
        writes
    }
}

impl Consensus {
    /// Proposes a client's writes, or lets them wait. ⚠ They never overtake waiting ones: a socket's sends keep their order.
    pub(super) fn propose_or_queue(&mut self, now: Time, writes: Writes) {
        if self.waiting.queue.is_empty()
            && self.limit.count_fitting(&writes.commands) == writes.commands.len()
        {
            self.admit(now, writes);
        } else if let Some(writes) = self.refuse_surplus(writes, self.waiting.bytes) {
            if self.waiting.queue.is_empty() {
                self.waiting.history.restart();
            }
            self.waiting.push(writes);
        }
    }

    /// Proposes the waiting writes that fit now, but at most one batch, because they will share an fsync. Returns whether there were any.
    pub(super) fn propose_waiting(&mut self, now: Time) -> bool {
        let mut room = self.mailbox.batch;
        while room > 0
            && let Some(first) = self.waiting.queue.front()
        {
            let count = first.commands.len();
            let fitting = self.limit.count_fitting(&first.commands[..count.min(room)]);
            if self.core.open_bytes().is_none() {
                // This replica leads no more. `NotLeader` would forward the writes, out of order and with a new deadline.
                self.waiting.pop(count).reply.refuse(Refusal::NoLeader);
            } else if first.reply.is_closed() {
                self.waiting.pop(count);
            } else if self.context.shared.refuses_writes() {
                self.waiting.pop(count).reply.refuse(Refusal::DiskFull);
            } else if fitting == 0 && !self.would_be_late(first, now) {
                break;
            } else if self.would_be_late(first, now + self.expected_commit_time(now)) {
                let writes = self.waiting.pop(count);
                self.shed(writes);
            } else {
                let writes = self.waiting.pop(fitting);
                self.admit(now, writes);
                room -= fitting;
            }
        }
        room < self.mailbox.batch
    }

    /// Refuses the writes that are about to miss their deadline, and the oldest ones if the queue
    /// exceeds the capacity or must stay short.
    pub(super) fn check_waits(&mut self, now: Time) {
        self.waiting.history.sample(now);
        self.check_abandoned(now);
        let capacity = self.waiting.history.capacity(now);
        let keeps_queue_short = now < self.waiting.short_queue_until;
        let mut queue = take(&mut self.waiting.queue);
        queue.retain(|writes| !writes.reply.is_closed());
        let demand: u64 = queue.iter().map(|writes| self.demand(writes)).sum();
        let mut surplus = capacity.map_or(0, |capacity| demand.saturating_sub(capacity));
        self.waiting.bytes = 0;
        for writes in queue {
            let demand = self.demand(&writes);
            let is_surplus = (1..=surplus).contains(&demand);
            surplus = surplus.saturating_sub(demand);
            if is_surplus {
                self.waiting.overloaded_until = now + MARGIN;
            }
            let is_stale = keeps_queue_short && now >= writes.queued_at + SHORT_QUEUE_WAIT;
            if is_surplus || is_stale || self.would_be_late(&writes, now) {
                self.shed(writes);
            } else {
                self.waiting.push(writes);
            }
        }
        if keeps_queue_short {
            // Otherwise these refusals would let a minority renew the period forever.
            self.waiting.has_shed_patient_write = false;
        }
    }

    /// Begins a period with a short queue if too many recent commits were abandoned.
    fn check_abandoned(&mut self, now: Time) {
        let tolerated = if take(&mut self.waiting.has_shed_patient_write) {
            MAX_ABANDONED_WHILE_REFUSING
        } else {
            MAX_ABANDONED
        };
        let Some(oldest) = self.waiting.queue.front() else {
            return;
        };
        // Each client of a closed loop commits once in this time. In a shorter one, a minority
        // that sends together would look like a majority.
        let latency = now.since(oldest.queued_at) + self.expected_commit_time(now);
        let abandoned = self.waiting.history.abandoned_share(now, latency);
        if now >= self.waiting.short_queue_until && abandoned.is_some_and(|share| share > tolerated)
        {
            self.waiting.short_queue_until = now + SHORT_QUEUE_PERIOD;
        }
    }

    /// The cost that these writes need of one [`CAPACITY_WINDOW`]. Writes with a shorter deadline leave a long queue by
    /// themselves, so they never start an overload.
    fn demand(&self, writes: &Writes) -> u64 {
        if writes.deadline < CAPACITY_WINDOW {
            return 0;
        }
        let costs = writes
            .commands
            .iter()
            .map(|command| self.limit.cost(command));
        (costs.sum::<usize>() as f64 * CAPACITY_WINDOW.div_duration_f64(writes.deadline)) as u64
    }

    fn expected_commit_time(&self, now: Time) -> Duration {
        let oldest = self.writes.front().map_or(now, |write| write.proposed_at);
        self.limit.expected_commit_time(now.since(oldest))
    }

    /// Whether a commit at this time is too late.
    fn would_be_late(&self, writes: &Writes, committed_at: Time) -> bool {
        let is_overloaded = writes.queued_at < self.waiting.overloaded_until;
        let deadline = if is_overloaded {
            writes.deadline.min(OVERLOAD_DEADLINE)
        } else {
            writes.deadline
        };
        committed_at.since(writes.queued_at) + MARGIN.min(deadline / 2) >= deadline
    }

    fn shed(&mut self, writes: Writes) {
        self.waiting.has_shed_patient_write |= writes.deadline >= CAPACITY_WINDOW;
        let refusal = self.refuse_as_overloaded(writes.commands.len());
        writes.reply.refuse(refusal);
    }
}

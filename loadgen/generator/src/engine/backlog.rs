//! Counts the operations of a load over time, for each kind. The counts give the throughput, and
//! show whether an open loop kept up.
//!
//! The load's time is divided into short steps, which count the operations that became due and
//! those that succeeded. If N operations have succeeded by some moment, the *lag* is the time since
//! the Nth operation was due. At a rate that the cluster sustains, the lag stays near the mean
//! service time, and it shrinks again after a stall. It keeps growing if operations queue up, are
//! refused or time out.
//!
//! No rule depends on a single operation. `property_tests/` tests the rules on randomly generated servers.

use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use telegraft_formats::workload::Kind;
use tokio::time::Instant;

use super::recorder::{ByKind, Counts, Times, Window};
use crate::driver::ATTEMPT_LIMIT;

/// The number of steps in the measured time. The same number of steps covers the time after it.
const STEPS: usize = 200;
/// The most steps of the warm-up. The first step also has all earlier operations.
const MAX_WARMUP_STEPS: usize = 10 * STEPS;
/// The operations are divided into about this many consecutive groups. The lowest mean of a group
/// is the baseline service time.
const SERVICE_TIME_GROUPS: u64 = 40;
/// The bounds on the number of operations that complete such a group.
const MIN_GROUP_SIZE: u64 = 4;
const MAX_GROUP_SIZE: u64 = 64;
/// A lag matters if it exceeds this fraction of the measured time.
const LAG_MARGIN: f64 = 0.02;
/// To find an overload, the measured time is divided into fifths.
const OVERLOAD_SEGMENTS: usize = 5;
/// The number of steps from which [`Backlog::rates`] computes one rate.
const STEPS_PER_SLICE: usize = 5;

/// The operations of a load over time.
#[derive(Clone, Debug)]
pub struct Backlog {
    /// The number of clients of a closed loop; none for an open loop.
    clients: Option<usize>,
    warmup: Duration,
    /// The beginning of the first step. The measured time begins exactly with a step.
    origin: Instant,
    step: Duration,
    kinds: [Steps; Kind::ALL.len()],
}

/// The operations of one kind in one step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
struct StepCounts {
    /// The operations that became due, except those whose failure is no sign of overload.
    due: u64,
    /// How many of these succeeded, at any time.
    ok: u64,
    /// The sum of the service times of these successes, in seconds.
    service: f64,
    /// The sum of the squares of these service times.
    squares: f64,
    /// The operations that succeeded in this step, whenever they were due.
    done: u64,
}

impl StepCounts {
    fn plus(self, other: &StepCounts) -> StepCounts {
        StepCounts {
            due: self.due + other.due,
            ok: self.ok + other.ok,
            service: self.service + other.service,
            squares: self.squares + other.squares,
            done: self.done + other.done,
        }
    }

    fn mean_service(&self) -> Option<Duration> {
        if self.ok == 0 {
            return None;
        }
        Some(Duration::from_secs_f64(self.service / self.ok as f64))
    }

    /// Returns the mean service time plus two standard errors, so that a group that was fast by
    /// chance does not set the minimum.
    fn mean_service_upper_bound(&self) -> Option<Duration> {
        let mean = self.mean_service()?;
        let count = self.ok as f64;
        let variance = (self.squares / count - mean.as_secs_f64().powi(2)).max(0.0);
        Some(mean + Duration::from_secs_f64(2.0 * (variance / count).sqrt()))
    }
}

/// The counts of one kind of operation, for each time step.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Steps(#[serde(with = "super::wire::run_length")] Vec<StepCounts>);

/// A generator's [`Backlog`] without its local `Instant`, so that it can be sent to another
/// generator.
#[derive(Debug, Serialize, Deserialize)]
pub struct ShardBacklog {
    clients: Option<usize>,
    kinds: [Steps; Kind::ALL.len()],
}

impl Steps {
    fn sum(&self, steps: Range<usize>) -> StepCounts {
        self.0[steps]
            .iter()
            .fold(StepCounts::default(), StepCounts::plus)
    }

    /// Returns the lag at the beginning of a step, in steps.
    fn lag(&self, at: usize) -> f64 {
        let mut done: u64 = self.0[..at].iter().map(|step| step.done).sum();
        for (nth, step) in self.0[..at].iter().enumerate() {
            if done < step.due {
                return (at - nth) as f64 - done as f64 / step.due as f64;
            }
            done -= step.due;
        }
        0.0
    }

    /// Returns the three longest times without a success before the step `to`, in steps. The
    /// `baseline_lag` at the start is not a gap.
    fn longest_gaps(&self, baseline_lag: f64, to: usize) -> [usize; 3] {
        let steps = &self.0[to.min(baseline_lag as usize)..to];
        let mut gaps: Vec<usize> = steps
            .split(|step| step.done > 0)
            .map(<[StepCounts]>::len)
            .collect();
        gaps.sort_unstable();
        std::array::from_fn(|_| gaps.pop().unwrap_or(0))
    }

    /// Returns the lowest lag from the step `from` to the step `to`, inclusive.
    fn min_lag(&self, from: usize, to: usize) -> f64 {
        (from..=to)
            .map(|at| self.lag(at))
            .fold(f64::INFINITY, f64::min)
    }
}

impl Backlog {
    /// Returns empty steps for a load that begins at `start`. Only a closed loop has a number of
    /// `clients`.
    pub fn new(start: Instant, window: Window, clients: Option<usize>) -> Self {
        let step = (window.length() / STEPS as u32).max(Duration::from_micros(1));
        let warmup = window.from - start;
        let warmup_steps = MAX_WARMUP_STEPS.min(warmup.div_duration_f64(step).ceil() as usize);
        Backlog {
            clients,
            warmup,
            origin: window.from - step * warmup_steps as u32,
            step,
            kinds: Kind::ALL
                .map(|_| Steps(vec![StepCounts::default(); warmup_steps + 2 * STEPS + 1])),
        }
    }

    /// Whether the load is an open loop.
    pub fn is_open(&self) -> bool {
        self.clients.is_none()
    }

    pub(super) fn warmup(&self) -> Duration {
        self.warmup
    }

    /// Returns the number of a moment's step. The last step also has all later moments.
    fn step_of(&self, moment: Instant) -> usize {
        let step = (moment - self.origin).as_nanos() as u64 / self.step.as_nanos() as u64;
        (step as usize).min(self.kinds[0].0.len() - 1)
    }

    fn step_bounds(&self, window: Window) -> [usize; 2] {
        [window.from, window.to.max(window.from)].map(|moment| self.step_of(moment))
    }

    /// Returns the sum over all kinds.
    fn sum(&self, steps: Range<usize>) -> StepCounts {
        let sums = self.kinds.iter().map(|kind| kind.sum(steps.clone()));
        sums.fold(StepCounts::default(), |total, sum| total.plus(&sum))
    }

    /// Counts an operation that the cluster refused because of overload, or that timed out.
    pub(super) fn record_shed(&mut self, kind: Kind, due: Instant) {
        let due = self.step_of(due);
        self.kinds[kind.index()].0[due].due += 1;
    }

    /// Counts a success.
    pub(super) fn succeeded(&mut self, kind: Kind, times: Times) {
        let due = self.step_of(times.due);
        let done = self.step_of(times.done);
        let steps = &mut self.kinds[kind.index()].0;
        steps[due].due += 1;
        steps[due].ok += 1;
        let service = (times.done - times.taken).as_secs_f64();
        steps[due].service += service;
        steps[due].squares += service * service;
        steps[done].done += 1;
    }

    /// Adds the operations of another thread, which has the same window.
    pub fn add(&mut self, other: &Backlog) {
        self.add_steps(&other.kinds);
    }

    /// Returns what another generator needs to add this backlog to its own.
    pub fn into_shard(self) -> ShardBacklog {
        let Backlog { clients, kinds, .. } = self;
        ShardBacklog { clients, kinds }
    }

    /// Adds the operations and the clients of another generator, which has the same warm-up and
    /// measured time.
    pub fn add_shard(&mut self, part: &ShardBacklog) {
        self.clients = match (self.clients, part.clients) {
            (Some(own), Some(other)) => Some(own + other),
            _ => None,
        };
        self.add_steps(&part.kinds);
    }

    fn add_steps(&mut self, kinds: &[Steps]) {
        for (own, other) in self.kinds.iter_mut().zip(kinds) {
            for (own, other) in own.0.iter_mut().zip(&other.0) {
                *own = own.plus(other);
            }
        }
    }

    /// Returns the mean service time of a kind's fastest group of operations; none if nothing
    /// succeeded.
    pub fn fastest(&self, kind: Kind) -> Option<Duration> {
        let steps = &self.kinds[kind.index()];
        let all = steps.sum(0..steps.0.len());
        let group_size = (all.ok / SERVICE_TIME_GROUPS).clamp(MIN_GROUP_SIZE, MAX_GROUP_SIZE);
        let mut group = StepCounts::default();
        let mut lowest = all.mean_service();
        for step in &steps.0 {
            group = group.plus(step);
            if group.ok >= group_size {
                lowest = lowest.min(group.mean_service_upper_bound());
                group = StepCounts::default();
            }
        }
        lowest
    }

    /// Returns the lag that a kind has even when the cluster keeps up, in steps.
    fn baseline_lag_steps(&self, kind: Kind) -> f64 {
        let service_time = self.fastest(kind).unwrap_or_default();
        service_time.div_duration_f64(self.step)
    }

    /// Returns the mean service time of the median step, which one stall does not raise.
    pub(super) fn median_service_time(&self, window: Window) -> Option<Duration> {
        let [from, to] = self.step_bounds(window);
        let mut means: Vec<Duration> = (from..to)
            .filter_map(|at| self.sum(at..at + 1).mean_service())
            .collect();
        if means.is_empty() {
            // In a very short window, no operation may have begun, so include the warm-up.
            return self.sum(0..to).mean_service();
        }
        means.sort_unstable();
        Some(means[means.len() / 2])
    }

    /// Returns the successes per second in equal slices of the window.
    pub(super) fn rates(&self, window: Window) -> Vec<f64> {
        let [from, to] = self.step_bounds(window);
        let seconds = self.step.as_secs_f64() * STEPS_PER_SLICE as f64;
        let ends = (from + STEPS_PER_SLICE..=to).step_by(STEPS_PER_SLICE);
        ends.map(|end| self.sum(end - STEPS_PER_SLICE..end).done as f64 / seconds)
            .collect()
    }

    /// Corrects the recorders' [`Counts::completed`] at the edges of the window, now that the whole
    /// load is known.
    pub fn settle(&self, total: &mut ByKind, window: Window) {
        let counted: f64 = total.iter().map(|counts| counts.completed).sum();
        let cap = self.closed_loop_cap(window);
        for (kind, counts) in Kind::ALL.into_iter().zip(total) {
            if self.is_open() {
                counts.completed = self.open_loop_completed(kind, counts, window);
            } else if let Some(cap) = cap
                && cap < counted
            {
                counts.completed *= cap / counted;
            }
        }
    }

    /// Returns an upper bound for a closed loop's completed operations, if its queue formed only
    /// within the window. The first operations then waited less than in the steady state, so the
    /// fractions that the recorders count add up to more than the cluster can do.
    fn closed_loop_cap(&self, window: Window) -> Option<f64> {
        let [from, to] = self.step_bounds(window);
        let second_half = self.sum(from.midpoint(to)..to);
        let response = second_half.mean_service()?;
        if response <= self.warmup {
            return None;
        }
        let by_littles_law = self.clients? as f64 * window.length().div_duration_f64(response);
        Some(by_littles_law.max(self.sum(from..to + 1).done as f64))
    }

    /// Returns the completed operations of an open loop. The recorders have counted the responses
    /// within the window.
    fn open_loop_completed(&self, kind: Kind, counts: &Counts, window: Window) -> f64 {
        if !self.ends_behind(kind, window) {
            // A load that keeps up completes what it offers. Which responses fall into the window
            // is then a matter of chance.
            return counts.ok as f64;
        }
        // If the warm-up ended while the first responses were still in flight, shift the window by
        // the steps that passed until they arrived.
        let [from, to] = self.step_bounds(window);
        let steps = &self.kinds[kind.index()];
        let lag_after_warmup =
            self.baseline_lag_steps(kind) - self.warmup.div_duration_f64(self.step);
        let max_shift = STEPS.min(lag_after_warmup as usize);
        let shift = (1..=max_shift)
            .take_while(|shift| steps.sum(0..from + shift).done < MIN_GROUP_SIZE)
            .count();
        let gained = steps.sum(to..to + shift).done;
        let lost = steps.sum(from..from + shift).done;
        let completed = counts.completed + gained as f64 - lost as f64;
        completed.clamp(0.0, counts.due() as f64)
    }

    /// Whether a kind was behind at the end of the window, by more than a recurring gap explains.
    /// Such gaps come from a server that responds only at periodic ticks.
    pub(crate) fn ends_behind(&self, kind: Kind, window: Window) -> bool {
        let [from, to] = self.step_bounds(window);
        let steps = &self.kinds[kind.index()];
        let baseline_lag = self.baseline_lag_steps(kind);
        let [_, recurring_gap, _] = steps.longest_gaps(baseline_lag, to);
        // Add one step, which is the resolution of a gap.
        let excess = steps.lag(to) - baseline_lag - (recurring_gap + 1) as f64;
        let is_random = false;
        excess > LAG_MARGIN * (to - from) as f64 || self.is_overloaded(kind, window, is_random)
    }

    /// Whether an open loop kept completing less of some kind than it offered. If its arrivals are
    /// random, a queue may grow for a while by chance.
    pub fn has_overload(&self, window: Window, is_random: bool) -> bool {
        let is_overloaded = |kind| self.is_overloaded(kind, window, is_random);
        self.is_open() && Kind::ALL.into_iter().any(is_overloaded)
    }

    /// Whether the lag of a kind is higher than its longest stall explains, and still grows.
    pub fn is_overloaded(&self, kind: Kind, window: Window, is_random: bool) -> bool {
        let [mut from, mut to] = self.step_bounds(window);
        let steps = &self.kinds[kind.index()];
        let baseline_lag = self.baseline_lag_steps(kind);
        // A queue may grow so long that all operations time out. Only the time before the last
        // success distinguishes this from a cluster that hangs.
        let last_success = steps.0[..to]
            .iter()
            .rposition(|step| step.done > 0)
            .unwrap_or(0);
        let ends_without_successes = last_success + (to - from) / OVERLOAD_SEGMENTS < to;
        if ends_without_successes {
            let after_last_success = steps.sum(last_success..to);
            let was_near_timeout =
                self.step.mul_f64(steps.lag(last_success + 1)) > ATTEMPT_LIMIT / 2;
            let all_failed_since =
                after_last_success.ok == 0 && after_last_success.due >= MIN_GROUP_SIZE;
            if last_success > 0 && was_near_timeout && all_failed_since {
                return true;
            }
            from = 0;
            to = last_success;
        }
        let StepCounts { due, done, .. } = steps.sum(from..to);
        let margin = if is_random {
            // The relative standard deviation of a Poisson count.
            LAG_MARGIN.max(1.0 / (due as f64).sqrt())
        } else {
            LAG_MARGIN
        };
        if done as f64 >= due as f64 * (1.0 - margin) || due == 0 {
            return false;
        }
        let segment_len = (to - from) / OVERLOAD_SEGMENTS;
        let middle_lag = steps.min_lag(to - 3 * segment_len, to - 2 * segment_len);
        let final_lag = steps.min_lag(to - segment_len, to);
        // A short gap that recurs comes from a server that responds at periodic ticks. The minimum
        // lag occurs right after a tick, so only the rest of the longest gap counts as a stall.
        let [longest, _, third_longest] = steps.longest_gaps(baseline_lag, to);
        let tick = if third_longest < segment_len {
            third_longest
        } else {
            0
        };
        let stall = longest - tick;
        let unexplained_lag = final_lag - baseline_lag - stall as f64;
        let tolerance = 1_f64.max(margin * (to - from) as f64);
        final_lag > middle_lag && unexplained_lag > tolerance
    }
}

#[cfg(test)]
mod tests;

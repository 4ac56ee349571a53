//! Finds out whether an open loop kept up, for each kind of operation.
//!
//! The load is divided into short steps, which count the operations that became due and those that succeeded. The *lag* at a moment
//! says how long ago as many operations were due as have succeeded by now. It stays the same at any rate that the cluster sustains,
//! and it shrinks again after a stall. It keeps growing if operations queue up, are refused or expire.
//!
//! Each success counts earlier by the shortest service time of its kind. So a far cluster looks like a near one. If only some replicas
//! are far, a lag remains that is usual. The first operations show it, because later ones overtake them. In a queue, none do.

use std::time::Duration;

use telegraft_formats::workload::Kind;
use tokio::time::Instant;

use super::recorder::{Times, Window};
use crate::plan::Timeline;

/// The number of steps in the measured time. A long warm-up has at most ten times as many.
const STEPS: u32 = 200;
/// To estimate the usual lag, the slowest of the first 16 operations is compared with the quickest of the next 16.
const FIRST_OPERATIONS: usize = 16;
/// A lag matters if it is this share of the measured time.
const MARGIN: f64 = 0.02;
/// In an overload, the lag stays high during the last fifth of the measured time.
const PARTS: usize = 5;

/// The operations of an open loop over time.
#[derive(Clone, Debug)]
pub struct Backlog {
    start: Instant,
    step: Duration,
    /// When the first batch of [`FIRST_OPERATIONS`] has become due, and when the second one has.
    first_until: [Instant; 2],
    kinds: [Steps; Kind::ALL.len()],
}

/// The operations of one kind. `Duration::MAX` means that none has succeeded.
#[derive(Clone, Debug)]
struct Steps {
    /// The operations that became due in each step, and those that succeeded.
    due: Vec<u64>,
    done: Vec<u64>,
    /// The shortest service time.
    fastest: Duration,
    /// The longest lag of the first operations, and the shortest one of the next ones.
    first_lag: Duration,
    next_lag: Duration,
}

impl Steps {
    /// Returns the lag at the beginning of a step, in steps.
    fn lag(&self, at: usize) -> f64 {
        let mut done: u64 = self.done[..at].iter().sum();
        for (step, due) in self.due[..at].iter().enumerate() {
            if done < *due {
                return (at - step) as f64 - done as f64 / *due as f64;
            }
            done -= due;
        }
        0.0
    }

    /// Returns the three longest times without a success before a step, in steps.
    fn gaps(&self, to: usize) -> [usize; 3] {
        let mut gaps = Vec::from_iter(self.done[..to].split(|it| *it > 0).map(<[u64]>::len));
        gaps.sort_unstable();
        std::array::from_fn(|_| gaps.pop().unwrap_or(0))
    }
}

impl Backlog {
    /// Returns empty steps for a load that begins at `start`.
    pub fn new(timeline: &Timeline, start: Instant, window: Window) -> Self {
        let step = window.length().max((window.from - start) / 10) / STEPS;
        let step = step.max(Duration::from_micros(1));
        let empty = vec![0; (window.to - start).div_duration_f64(step) as usize + 1];
        let first = Vec::from_iter(timeline.clone().take(2 * FIRST_OPERATIONS));
        let until = |count: usize| first[..count].last().map_or(0, |step| step.due_ns);
        let first_until = [first.len() / 2, first.len()].map(until);
        Backlog {
            start,
            step,
            first_until: first_until.map(|ns| start + Duration::from_nanos(ns)),
            kinds: Kind::ALL.map(|_| Steps {
                due: empty.clone(),
                done: empty.clone(),
                fastest: Duration::MAX,
                first_lag: Duration::ZERO,
                next_lag: Duration::MAX,
            }),
        }
    }

    fn step_of(&self, moment: Instant) -> usize {
        (moment - self.start).div_duration_f64(self.step) as usize
    }

    /// Counts an operation that the cluster should complete.
    pub(super) fn was_due(&mut self, kind: Kind, due: Instant) {
        let step = self.step_of(due);
        if let Some(count) = self.kinds[kind.index()].due.get_mut(step) {
            *count += 1;
        }
    }

    /// Counts a success, and returns the moment at which it counts.
    pub(super) fn succeeded(&mut self, kind: Kind, Times { due, taken, done }: Times) -> Instant {
        let fastest = self.kinds[kind.index()].fastest.min(done - taken);
        let (moment, step) = (done - fastest, self.step_of(done - fastest));
        let steps = &mut self.kinds[kind.index()];
        steps.fastest = fastest;
        if due <= self.first_until[0] {
            steps.first_lag = steps.first_lag.max(moment - due);
        } else if due <= self.first_until[1] {
            steps.next_lag = steps.next_lag.min(moment - due);
        }
        if let Some(count) = steps.done.get_mut(step) {
            *count += 1;
        }
        moment
    }

    /// Adds the operations of another thread.
    pub(super) fn add(&mut self, other: &Backlog) {
        for (own, other) in self.kinds.iter_mut().zip(&other.kinds) {
            for step in 0..own.due.len() {
                own.due[step] += other.due[step];
                own.done[step] += other.done[step];
            }
            own.fastest = own.fastest.min(other.fastest);
            own.first_lag = own.first_lag.max(other.first_lag);
            own.next_lag = own.next_lag.min(other.next_lag);
        }
    }

    /// Returns the shortest service time of a kind; none if none succeeded.
    pub fn fastest(&self, kind: Kind) -> Option<Duration> {
        Some(self.kinds[kind.index()].fastest).filter(|it| *it < Duration::MAX)
    }

    /// Returns the lag that a load has although it keeps up, in steps. It includes a step, because gaps are known only that well.
    fn usual_lag(&self) -> f64 {
        let overtaken = |it: &Steps| it.first_lag.saturating_sub(it.next_lag);
        let longest = self.kinds.iter().map(overtaken).max().unwrap_or_default();
        longest.div_duration_f64(self.step) + 1.0
    }

    /// Whether a kind was behind at the end of the window, by more than a gap that recurs, such as a server's tick.
    pub fn ends_behind(&self, kind: Kind, window: Window) -> bool {
        let [from, to] = [window.from, window.to].map(|it| self.step_of(it));
        let steps = &self.kinds[kind.index()];
        let excess = steps.lag(to) - self.usual_lag() - steps.gaps(to)[1] as f64;
        excess > MARGIN * (to - from) as f64 || self.is_overloaded(kind, window, false)
    }

    /// Whether a kind kept completing less than was offered, by more than its longest stall explains. If its arrivals are random, a
    /// queue may grow for a while by chance.
    pub fn is_overloaded(&self, kind: Kind, window: Window, is_random: bool) -> bool {
        let [from, to] = [window.from, window.to.max(window.from)].map(|it| self.step_of(it));
        let (steps, part) = (&self.kinds[kind.index()], (to - from) / PARTS);
        let [due, done] = [&steps.due, &steps.done].map(|it| it[from..to].iter().sum::<u64>());
        let margin = MARGIN.max(f64::from(is_random) / (due as f64).sqrt());
        let lags = (to - part..=to).map(|at| steps.lag(at));
        let lasting = lags.fold(f64::INFINITY, f64::min) - self.usual_lag();
        // A short gap that recurs is a server's tick. The lowest lag is that after a tick, so it does not include the gap.
        let [longest, _, third] = steps.gaps(to);
        let stall = longest - if third < part { third } else { 0 };
        lasting - stall as f64 > margin * (to - from) as f64
            && (done as f64) < due as f64 * (1.0 - margin)
    }
}

#[cfg(test)]
mod tests;

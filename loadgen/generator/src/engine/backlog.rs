//! The operations of a load over time, for each kind. They give the rate, and show whether an open loop kept up.
//!
//! The load is divided into short steps, which count the operations that became due and those that succeeded. The *lag* at a moment
//! says how long ago as many operations were due as have succeeded by now. At a rate that the cluster sustains, the lag stays near
//! the mean service time, and it shrinks again after a stall. It keeps growing if operations queue up, are refused or expire.
//!
//! No rule rests on a single operation. `drawn/` tries the rules on servers that it draws at random.

use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use telegraft_formats::workload::Kind;
use tokio::time::Instant;

use super::recorder::{ByKind, Counts, Times, Window};
use crate::driver::ATTEMPT_LIMIT;

/// The number of steps in the measured time. As many follow it.
const STEPS: usize = 200;
/// The most steps of the warm-up. The first step also has all earlier operations.
const MOST_WARMUP_STEPS: usize = 10 * STEPS;
/// The usual service time is the lowest mean of about so many groups of consecutive operations.
const GROUPS: u64 = 40;
/// The bounds of the number of operations that such a group needs.
const LEAST_GROUP: u64 = 4;
const MOST_GROUP: u64 = 64;
/// A lag matters if it is this share of the measured time.
const MARGIN: f64 = 0.02;
/// To find an overload, the measured time is divided into fifths.
const PARTS: usize = 5;
/// [`Backlog::rates`] has one rate for so many steps.
const SLICE: usize = 5;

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
struct Step {
    /// The operations that became due, without those that failed for another reason than the load.
    due: u64,
    /// How many of these succeeded at any time, and the sums of their service times in seconds and of the squares.
    ok: u64,
    service: f64,
    squares: f64,
    /// The operations that succeeded in this step, whenever they were due.
    done: u64,
}

impl Step {
    fn plus(self, other: &Step) -> Step {
        Step {
            due: self.due + other.due,
            ok: self.ok + other.ok,
            service: self.service + other.service,
            squares: self.squares + other.squares,
            done: self.done + other.done,
        }
    }

    fn mean_service(&self) -> Option<Duration> {
        (self.ok > 0).then(|| Duration::from_secs_f64(self.service / self.ok as f64))
    }

    /// Returns the mean service time plus two standard errors. So a group that was quick by chance does not count as quick.
    fn mean_service_at_most(&self) -> Option<Duration> {
        let (mean, count) = (self.mean_service()?, self.ok as f64);
        let variance = (self.squares / count - mean.as_secs_f64().powi(2)).max(0.0);
        Some(mean + Duration::from_secs_f64(2.0 * (variance / count).sqrt()))
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Steps(#[serde(with = "super::wire::runs")] Vec<Step>);

/// A generator's [`Backlog`] without its clock, so that it can travel to another generator.
#[doc(hidden)]
#[derive(Debug, Serialize, Deserialize)]
pub struct BacklogPart {
    clients: Option<usize>,
    kinds: [Steps; Kind::ALL.len()],
}

impl Steps {
    fn sum(&self, steps: Range<usize>) -> Step {
        self.0[steps].iter().fold(Step::default(), Step::plus)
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

    /// Returns the three longest times without a success before the step `to`, in steps. The `usual` lag at the start is not a gap.
    fn gaps(&self, usual: f64, to: usize) -> [usize; 3] {
        let steps = &self.0[to.min(usual as usize)..to];
        let mut gaps = Vec::from_iter(steps.split(|it| it.done > 0).map(<[Step]>::len));
        gaps.sort_unstable();
        std::array::from_fn(|_| gaps.pop().unwrap_or(0))
    }
}

impl Backlog {
    /// Returns empty steps for a load that begins at `start`. Only a closed loop has a number of `clients`.
    #[doc(hidden)]
    pub fn of(start: Instant, window: Window, clients: Option<usize>) -> Self {
        let step = (window.length() / STEPS as u32).max(Duration::from_micros(1));
        let warmup = window.from - start;
        let before = MOST_WARMUP_STEPS.min(warmup.div_duration_f64(step).ceil() as usize);
        Backlog {
            clients,
            warmup,
            origin: window.from - step * before as u32,
            step,
            kinds: Kind::ALL.map(|_| Steps(vec![Step::default(); before + 2 * STEPS + 1])),
        }
    }

    /// Whether the load is an open loop.
    #[doc(hidden)]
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

    fn steps_of(&self, window: Window) -> [usize; 2] {
        [window.from, window.to.max(window.from)].map(|it| self.step_of(it))
    }

    /// Returns the sum over all kinds.
    fn sum(&self, steps: Range<usize>) -> Step {
        let sums = self.kinds.iter().map(|it| it.sum(steps.clone()));
        sums.fold(Step::default(), |all, own| all.plus(&own))
    }

    /// Counts an operation that the cluster refused as too much, or did not answer in time.
    pub(super) fn shed(&mut self, kind: Kind, due: Instant) {
        let due = self.step_of(due);
        self.kinds[kind.index()].0[due].due += 1;
    }

    /// Counts a success.
    pub(super) fn succeeded(&mut self, kind: Kind, times: Times) {
        let (due, done) = (self.step_of(times.due), self.step_of(times.done));
        let steps = &mut self.kinds[kind.index()].0;
        steps[due].due += 1;
        steps[due].ok += 1;
        let service = (times.done - times.taken).as_secs_f64();
        steps[due].service += service;
        steps[due].squares += service * service;
        steps[done].done += 1;
    }

    /// Adds the operations of another thread, which has the same window.
    #[doc(hidden)]
    pub fn add(&mut self, other: &Backlog) {
        self.add_steps(&other.kinds);
    }

    /// Returns what another generator needs to add this backlog to its own.
    #[doc(hidden)]
    pub fn into_part(self) -> BacklogPart {
        let Backlog { clients, kinds, .. } = self;
        BacklogPart { clients, kinds }
    }

    /// Adds the operations and the clients of another generator, which has the same warm-up and measured time.
    #[doc(hidden)]
    pub fn add_part(&mut self, part: &BacklogPart) {
        self.clients = self.clients.zip(part.clients).map(|(own, more)| own + more);
        self.add_steps(&part.kinds);
    }

    fn add_steps(&mut self, kinds: &[Steps]) {
        for (own, other) in self.kinds.iter_mut().zip(kinds) {
            for (own, other) in own.0.iter_mut().zip(&other.0) {
                *own = own.plus(other);
            }
        }
    }

    /// Returns the mean service time of a kind while the cluster was quickest; none if nothing succeeded.
    pub fn fastest(&self, kind: Kind) -> Option<Duration> {
        let steps = &self.kinds[kind.index()];
        let all = steps.sum(0..steps.0.len());
        let (mut group, mut lowest) = (Step::default(), all.mean_service());
        for step in &steps.0 {
            group = group.plus(step);
            if group.ok >= (all.ok / GROUPS).clamp(LEAST_GROUP, MOST_GROUP) {
                lowest = lowest.min(std::mem::take(&mut group).mean_service_at_most());
            }
        }
        lowest
    }

    /// Returns the lag that a kind has although it keeps up, in steps.
    fn usual_lag(&self, kind: Kind) -> f64 {
        let usual = self.fastest(kind).unwrap_or_default();
        usual.div_duration_f64(self.step)
    }

    /// Returns the mean service time of the median step, which one stall does not raise.
    pub(super) fn typical_service(&self, window: Window) -> Option<Duration> {
        let [from, to] = self.steps_of(window);
        let mut means =
            Vec::from_iter((from..to).filter_map(|at| self.sum(at..at + 1).mean_service()));
        means.sort_unstable();
        // In a very short window, no operation may have begun.
        (means.get(means.len() / 2).copied()).or_else(|| self.sum(0..to).mean_service())
    }

    /// Returns the successes per second in equal slices of the window.
    pub(super) fn rates(&self, window: Window) -> Vec<f64> {
        let [from, to] = self.steps_of(window);
        let seconds = self.step.as_secs_f64() * SLICE as f64;
        let ends = (from + SLICE..=to).step_by(SLICE);
        Vec::from_iter(ends.map(|end| self.sum(end - SLICE..end).done as f64 / seconds))
    }

    /// Corrects the recorders' [`Counts::completed`] at the edges of the window, now that the whole load is known.
    #[doc(hidden)]
    pub fn settle(&self, total: &mut ByKind, window: Window) {
        let counted: f64 = total.iter().map(|it| it.completed).sum();
        let most = self.most_completed(window).filter(|most| *most < counted);
        for (kind, counts) in Kind::ALL.into_iter().zip(total) {
            if self.is_open() {
                counts.completed = self.completed_open(kind, counts, window);
            } else if let Some(most) = most {
                counts.completed *= most / counted;
            }
        }
    }

    /// Returns the most operations that a closed loop has completed, if its queue formed only within the window. The first
    /// operations then waited less than usual, so their parts add up to more than the cluster can do.
    fn most_completed(&self, window: Window) -> Option<f64> {
        let [from, to] = self.steps_of(window);
        let late = self.sum(from.midpoint(to)..to);
        let response = late.mean_service().filter(|it| *it > self.warmup)?;
        let by_littles_law = self.clients? as f64 * window.length().div_duration_f64(response);
        Some(by_littles_law.max(self.sum(from..to + 1).done as f64))
    }

    /// Returns the completed operations of an open loop. The recorders have counted the answers within the window.
    fn completed_open(&self, kind: Kind, counts: &Counts, window: Window) -> f64 {
        if !self.ends_behind(kind, window) {
            // A load that keeps up completes what it offers. Which answers fall into the window is then a matter of chance.
            return counts.ok as f64;
        }
        // If the warm-up ended while the first answers were on their way, count as much later.
        let ([from, to], steps) = (self.steps_of(window), &self.kinds[kind.index()]);
        let on_the_way = self.usual_lag(kind) - self.warmup.div_duration_f64(self.step);
        let is_silent = |later: &usize| steps.sum(0..from + later).done < LEAST_GROUP;
        let later = (1..=STEPS.min(on_the_way as usize))
            .take_while(is_silent)
            .count();
        let after = |at| steps.sum(at..at + later);
        let completed = counts.completed + after(to).done as f64 - after(from).done as f64;
        completed.clamp(0.0, counts.due() as f64)
    }

    /// Whether a kind was behind at the end of the window, by more than a gap that recurs, such as a server's tick.
    pub fn ends_behind(&self, kind: Kind, window: Window) -> bool {
        let [from, to] = self.steps_of(window);
        let (steps, usual) = (&self.kinds[kind.index()], self.usual_lag(kind));
        // Gaps are known only to a step.
        let excess = steps.lag(to) - usual - (steps.gaps(usual, to)[1] + 1) as f64;
        excess > MARGIN * (to - from) as f64 || self.is_overloaded(kind, window, false)
    }

    /// Whether an open loop kept completing less of some kind than it offered. If its arrivals are random, a queue may grow for a
    /// while by chance.
    #[doc(hidden)]
    pub fn has_overload(&self, window: Window, is_random: bool) -> bool {
        let is_overloaded = |kind| self.is_overloaded(kind, window, is_random);
        self.is_open() && Kind::ALL.into_iter().any(is_overloaded)
    }

    /// Whether the lag of a kind is higher than its longest stall explains, and still grows.
    pub fn is_overloaded(&self, kind: Kind, window: Window, is_random: bool) -> bool {
        let [mut from, mut to] = self.steps_of(window);
        let (steps, usual) = (&self.kinds[kind.index()], self.usual_lag(kind));
        // In the end, a queue may be so long that all operations expire. Only the time before tells this from a cluster that hangs.
        let last_success = steps.0[..to]
            .iter()
            .rposition(|it| it.done > 0)
            .unwrap_or(0);
        if last_success + (to - from) / PARTS < to {
            let rest = steps.sum(last_success..to);
            let was_near_limit = self.step.mul_f64(steps.lag(last_success + 1)) > ATTEMPT_LIMIT / 2;
            if last_success > 0 && was_near_limit && rest.ok == 0 && rest.due >= LEAST_GROUP {
                return true;
            }
            (from, to) = (0, last_success);
        }
        let (Step { due, done, .. }, part) = (steps.sum(from..to), (to - from) / PARTS);
        let margin = MARGIN.max(f64::from(is_random) / (due as f64).sqrt());
        if done as f64 >= due as f64 * (1.0 - margin) || due == 0 {
            return false;
        }
        let [middle, last] = [to - 2 * part, to].map(|end| {
            let lags = (end - part..=end).map(|at| steps.lag(at));
            lags.fold(f64::INFINITY, f64::min)
        });
        // A short gap that recurs is a server's tick. The lowest lag is that after a tick, so it does not include the gap.
        let [longest, _, third] = steps.gaps(usual, to);
        let stall = longest - if third < part { third } else { 0 };
        last > middle && last - usual - stall as f64 > 1_f64.max(margin * (to - from) as f64)
    }
}

#[cfg(test)]
mod tests;

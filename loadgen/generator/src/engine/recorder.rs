//! Records the operations of a run: counts and latencies of each second, failures by kind, and the
//! generator's own scheduling delays. Every runtime thread has its own recorder, and passes on each
//! second when it is over.
//!
//! An operation counts if it was due within the window, no matter when it completes. So every
//! operation that was due ends as ok, failed, unknown or unfinished, and a stall at the end of the
//! window is not cut off. The operation counts in the second in which it completed.
//!
//! Throughput is based on a different set: the operations that completed in the window, whenever
//! they were due. A closed loop counts an operation at an edge of the window with the fraction of
//! its time that lies inside. `backlog.rs` corrects the count after the load.
//!
//! In a closed loop, nothing becomes due during a stall. If a stall begins in the warm-up, only the
//! operations that wait into the window show it. Adding one such operation for each client would
//! inflate the count. So the operation replaces its client's next success of the same kind, if it
//! was much slower (`Recorder::record_closed_loop`).

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};
use telegraft_formats::results;
use telegraft_formats::results::{Operation, RunRow, SCHEMA_VERSION, Tenths};
use telegraft_formats::workload::Kind;
use tokio::time::Instant;

use super::backlog::Backlog;
use super::samples::{Sample, Sampler};
use super::wire;
use super::writes::WARMUP_SPAN;
pub use super::writes::Writes;
pub use super::writes::{Gaps, OpenGap, WarmupGaps};
use crate::driver::{Tries, Trouble};
use crate::engine::client::Ending;
use crate::stop::Stop;

/// Significant digits of a latency, as in the result files.
const SIGNIFICANT_DIGITS: u8 = 3;

/// An operation from the warm-up has stalled if it took more than this many times as long as its
/// client's next one.
const STALL_FACTOR: u32 = 2;

/// The measured part of a run.
#[derive(Clone, Copy, Debug)]
pub struct Window {
    /// The start of the measured time.
    pub from: Instant,
    /// The end of the measured time.
    pub to: Instant,
}

impl Window {
    /// Whether an operation that is due at `moment` belongs to the measured time.
    pub fn contains(&self, moment: Instant) -> bool {
        self.from <= moment && moment < self.to
    }

    /// Whether the time from `due` to `done` overlaps the window.
    fn overlaps(&self, due: Instant, done: Instant) -> bool {
        self.contains(due.max(self.from)) && done >= self.from
    }

    /// Returns the fraction of the time from `due` to `done` that lies in the window.
    fn fraction_inside(&self, due: Instant, done: Instant) -> f64 {
        if self.from <= due && done < self.to {
            1.0
        } else {
            (done.min(self.to) - due.max(self.from))
                .div_duration_f64((done - due).max(Duration::from_nanos(1)))
        }
    }

    /// Returns the length in seconds, rounded up; at least 1.
    pub fn seconds(&self) -> usize {
        let length = self.length();
        let whole = usize::try_from(length.as_secs()).expect("runs are bounded");
        (whole + usize::from(length.subsec_nanos() > 0)).max(1)
    }

    /// Returns the number of the second that contains the time `since` the window's start.
    /// Operations that complete while the run drains belong to the last second.
    fn second_at(&self, since: Duration) -> usize {
        let last = self.seconds() - 1;
        usize::try_from(since.as_secs()).map_or(last, |second| second.min(last))
    }

    /// The length of the window.
    pub fn length(&self) -> Duration {
        self.to.saturating_duration_since(self.from)
    }

    /// Returns the same window, but ended at the moment of `stop` if that was earlier.
    pub fn until(self, stop: &Stop) -> Window {
        let to = stop.at().map_or(self.to, |at| at.clamp(self.from, self.to));
        Window { to, ..self }
    }
}

/// Operations of one kind, in one second or in the whole run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Counts {
    /// Requests sent, including retries.
    pub attempts: u64,
    /// Retries.
    pub retries: u64,
    /// Operations that succeeded.
    pub ok: u64,
    /// Operations that certainly had no effect.
    pub failed: u64,
    /// Operations that may have had an effect.
    pub unknown: u64,
    /// Operations that had not completed when the run had drained.
    pub unfinished: u64,
    /// The number of operations from which the throughput is computed.
    pub completed: f64,
    /// Successes in each tenth of one second, whenever they were due. Successes while the run
    /// drained are not counted.
    pub ok_per_100ms: Tenths,
    /// Failed attempts by kind, including those of operations that succeeded in the end.
    #[serde(with = "wire::pairs")]
    pub troubles: BTreeMap<Trouble, u64>,
    /// Response times of successful operations in microseconds, since they were due.
    #[serde(with = "wire::histogram")]
    pub response: Histogram<u64>,
    /// Service times of successful operations in microseconds, since a connection was assigned.
    /// None in a closed loop, where they equal the response times.
    #[serde(with = "wire::optional_histogram")]
    pub service: Option<Histogram<u64>>,
}

/// Returns an empty histogram that grows with its values. There is one for every second, so it
/// starts small.
fn histogram() -> Histogram<u64> {
    Histogram::new(SIGNIFICANT_DIGITS).expect("a histogram may have three digits")
}

impl Default for Counts {
    fn default() -> Self {
        Counts {
            attempts: 0,
            retries: 0,
            ok: 0,
            failed: 0,
            unknown: 0,
            unfinished: 0,
            completed: 0.0,
            ok_per_100ms: Tenths::default(),
            troubles: BTreeMap::new(),
            response: histogram(),
            service: None,
        }
    }
}

impl Counts {
    /// The sum of [`ok_per_100ms`](Self::ok_per_100ms).
    pub fn answered(&self) -> u64 {
        self.ok_per_100ms.0.into_iter().map(u64::from).sum()
    }

    /// The number of operations that were due.
    pub fn due(&self) -> u64 {
        self.ok + self.missed()
    }

    /// The number of operations that were due and did not succeed.
    pub fn missed(&self) -> u64 {
        self.failed + self.unknown + self.unfinished
    }

    /// Service times in microseconds. In a closed loop they are the response times.
    pub fn service(&self) -> &Histogram<u64> {
        self.service.as_ref().unwrap_or(&self.response)
    }

    /// Returns a row of `runs.csv` with the columns that follow from these counts, measured over
    /// `seconds`. The other columns are empty or 0.
    pub fn run_row(&self, op: Operation, seconds: f64) -> RunRow {
        let mut ok_per_s = self.completed / seconds;
        if self.completed.fract() > 0.0 {
            // With fractions of operations the rate is an estimate, so round it to six digits.
            ok_per_s = format!("{ok_per_s:.5e}").parse().expect("it is a number");
        }
        let response_mean_us = if self.response.is_empty() {
            None
        } else {
            Some(self.response.mean())
        };
        RunRow {
            schema_version: SCHEMA_VERSION,
            duration_s: seconds,
            op: op.into(),
            attempts: self.attempts,
            retries: self.retries,
            ok: self.ok,
            failed: self.failed,
            unknown: self.unknown,
            unfinished: self.unfinished,
            ok_per_s,
            response_mean_us,
            ..RunRow::default()
        }
        .with_percentiles(&self.response, self.service())
    }

    fn add_attempts(&mut self, tries: &Tries) {
        self.attempts += tries.attempts;
        self.retries += tries.attempts.saturating_sub(1);
        for error in &tries.troubles {
            *self.troubles.entry(*error).or_default() += 1;
        }
    }

    /// Adds the counts of `other`.
    pub fn add(&mut self, other: &Counts) {
        self.attempts += other.attempts;
        self.retries += other.retries;
        self.ok += other.ok;
        self.failed += other.failed;
        self.unknown += other.unknown;
        self.unfinished += other.unfinished;
        self.completed += other.completed;
        self.ok_per_100ms.add(&other.ok_per_100ms);
        for (error, count) in &other.troubles {
            *self.troubles.entry(*error).or_default() += count;
        }
        results::add(&mut self.response, &other.response);
        if let Some(service) = &other.service {
            results::add(self.service.get_or_insert_with(histogram), service);
        }
    }
}

/// The counts of each kind of operation.
pub type ByKind = [Counts; Kind::ALL.len()];

/// Adds the counts of each kind to `sum`.
pub fn add(sum: &mut ByKind, other: &ByKind) {
    for (counts, other) in sum.iter_mut().zip(other) {
        counts.add(other);
    }
}

/// The times of one operation.
#[derive(Clone, Copy, Debug)]
pub struct Times {
    /// When the operation was due.
    pub due: Instant,
    /// When a connection was assigned.
    pub taken: Instant,
    /// When its outcome was known.
    pub done: Instant,
}

/// A successful operation of a closed loop that began in the warm-up and ended after it. Its client
/// holds it back until it is known whether the results include it.
#[derive(Debug)]
pub(super) struct WarmupOperation {
    kind: Kind,
    times: Times,
    tries: Tries,
    endpoint: Option<usize>,
}

/// The measurements of one thread in one second.
#[derive(Debug, Serialize, Deserialize)]
pub struct Second {
    /// The number of the second in the window, from 0.
    pub second: usize,
    /// The operations that completed in this second.
    pub counts: Box<ByKind>,
    /// Operations that were due and waited for a connection at the end of this second.
    pub queued: u64,
}

/// The generator's scheduling delays and the waits for a connection, in microseconds.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Timing {
    /// How late operations started although a connection was free.
    #[serde(with = "wire::histogram")]
    pub lag: Histogram<u64>,
    /// How long operations that were due waited for a connection.
    #[serde(with = "wire::histogram")]
    pub queue: Histogram<u64>,
    /// How late the runtime's timers fired.
    #[serde(with = "wire::histogram")]
    pub delay: Histogram<u64>,
    /// The CPU utilisation of the busiest thread, from 0 to 1.
    pub busy: f64,
    /// The peak number of operations in flight in an open loop, summed over the threads.
    pub most_open: usize,
}

impl Default for Timing {
    fn default() -> Self {
        Timing {
            lag: histogram(),
            queue: histogram(),
            delay: histogram(),
            busy: 0.0,
            most_open: 0,
        }
    }
}

impl Timing {
    /// Adds the timing of another thread.
    pub fn add(&mut self, other: &Timing) {
        results::add(&mut self.lag, &other.lag);
        results::add(&mut self.queue, &other.queue);
        results::add(&mut self.delay, &other.delay);
        self.busy = self.busy.max(other.busy);
        self.most_open += other.most_open;
    }
}

/// Records the operations of one thread.
#[derive(Debug)]
pub struct Recorder {
    window: Window,
    stop: Stop,
    /// The operations over time; none in a stress run.
    pub(super) backlog: Option<Backlog>,
    /// The current second.
    second: usize,
    counts: Box<ByKind>,
    /// Operations that were due and waited for a connection at the last report.
    queued: u64,
    /// The operations of an open loop that have started and have no outcome yet.
    in_flight: usize,
    /// Seconds that are over and not passed on yet.
    finished: VecDeque<Second>,
    /// Receives each measured operation, if the run writes samples.
    pub(super) sampler: Option<Sampler>,
    /// The endpoint of the operation that is being recorded, for its sample.
    pub(super) endpoint: Option<usize>,
    /// When writes waited and succeeded.
    pub writes: Writes,
    /// The scheduling delays, and the waits for a connection.
    pub timing: Timing,
}

impl Recorder {
    /// Returns an empty recorder. Without a `backlog`, the load is a closed loop.
    pub fn new(window: Window, stop: Stop, backlog: Option<Backlog>) -> Self {
        Recorder {
            window,
            stop,
            backlog,
            second: 0,
            counts: Box::default(),
            queued: 0,
            in_flight: 0,
            finished: VecDeque::new(),
            sampler: None,
            endpoint: None,
            writes: Writes::default(),
            timing: Timing::default(),
        }
    }

    /// Returns the window, shortened if the load was stopped early.
    pub fn window(&self) -> Window {
        self.window.until(&self.stop)
    }

    fn is_open_loop(&self) -> bool {
        self.backlog.as_ref().is_some_and(Backlog::is_open)
    }

    /// Ends all seconds before `second`.
    fn advance_to(&mut self, second: usize) {
        while self.second < second {
            let counts = std::mem::take(&mut self.counts);
            self.finished.push_back(Second {
                second: self.second,
                counts,
                queued: self.queued,
            });
            self.second += 1;
        }
    }

    /// Ends all seconds before `now`, when `queued` operations wait for a connection. Only
    /// [`Recorder::finish`] ends the last second of the window.
    pub fn pass(&mut self, now: Instant, queued: u64) {
        self.queued = queued;
        self.advance_to(self.window().second_at(now - self.window.from));
    }

    /// Ends the last second, once the run has drained.
    pub fn finish(&mut self) {
        let end = self.window().seconds();
        self.advance_to(end.max(self.second + 1));
    }

    /// Removes and returns the next second that is over.
    pub fn pop_finished(&mut self) -> Option<Second> {
        self.finished.pop_front()
    }

    /// Records the outcome of an operation.
    pub fn record(&mut self, kind: Kind, times: Times, outcome: Ending, tries: &Tries) {
        self.in_flight = self.in_flight.saturating_sub(1);
        // Other errors, such as 404, 500 or a broken connection, are not a sign of overload.
        let is_overload_error = matches!(
            tries.troubles.last(),
            Some(Trouble::Timeout | Trouble::Status(429 | 503 | 504))
        );
        if is_overload_error
            && outcome != Ending::Ok
            && let Some(backlog) = &mut self.backlog
        {
            backlog.record_shed(kind, times.due);
        }
        let window = self.window();
        self.record_completion(window, kind, times, outcome);
        if window.contains(times.due) {
            self.count_outcome(kind, times, outcome, tries);
        }
    }

    /// Records the outcome of an operation of a closed loop. Each client has its own `held_back`.
    /// If `held_back` holds an operation when the client ends, the client passes it to
    /// [`Recorder::count_warmup_operation`].
    pub(super) fn record_closed_loop(
        &mut self,
        held_back: &mut Option<WarmupOperation>,
        kind: Kind,
        times: Times,
        outcome: Ending,
        tries: &Tries,
    ) {
        let window = self.window();
        self.record_completion(window, kind, times, outcome);
        if !window.overlaps(times.due, times.done) {
            return;
        }
        let response_time = |times: Times| times.done - times.due;
        if outcome != Ending::Ok {
            self.count_outcome(kind, times, outcome, tries);
        } else if times.due < self.window.from {
            let tries = tries.clone();
            *held_back = Some(WarmupOperation {
                kind,
                times,
                tries,
                endpoint: self.endpoint,
            });
        } else {
            let same_kind = held_back.take_if(|operation| operation.kind == kind);
            if let Some(warmup_operation) = same_kind
                && response_time(warmup_operation.times) > response_time(times) * STALL_FACTOR
            {
                self.count_warmup_operation(&warmup_operation);
            } else {
                self.count_outcome(kind, times, outcome, tries);
            }
        }
    }

    /// Counts an operation from the warm-up.
    pub(super) fn count_warmup_operation(&mut self, held_back: &WarmupOperation) {
        self.endpoint = held_back.endpoint;
        self.count_outcome(
            held_back.kind,
            held_back.times,
            Ending::Ok,
            &held_back.tries,
        );
    }

    /// Notes an operation for the search for outages.
    fn record_wait(&mut self, kind: Kind, due: Instant, done: Instant, outcome: Ending) {
        let insert = match kind {
            Kind::Send => Writes::insert,
            _ if self.is_open_loop() => return,
            _ => Writes::insert_other,
        };
        let from = self.window.from;
        if done >= from {
            insert(&mut self.writes, due - from, done - from, outcome);
        }
        if due < from && done + WARMUP_SPAN >= from {
            let [due, done] = [due, done].map(|moment| moment + WARMUP_SPAN - from);
            insert(self.writes.warmup_mut(), due, done, outcome);
        }
    }

    /// Advances to the second in which an operation ended, and adds a success to the throughput.
    fn record_completion(&mut self, window: Window, kind: Kind, times: Times, outcome: Ending) {
        let done_offset = times.done - window.from;
        if done_offset.as_secs() > self.second as u64 {
            self.advance_to(window.second_at(done_offset));
        }
        self.record_wait(kind, times.due, times.done, outcome);
        if outcome != Ending::Ok {
            return;
        }
        if let Some(backlog) = &mut self.backlog {
            backlog.succeeded(kind, times);
        }
        let completed = if self.is_open_loop() {
            f64::from(window.contains(times.done))
        } else {
            window.fraction_inside(times.due, times.done)
        };
        let counts = &mut self.counts[kind.index()];
        counts.completed += completed;
        if window.contains(times.done) {
            // If the operation's second was already passed on, the operation is counted at the
            // start of the current one.
            let in_second = done_offset.saturating_sub(Duration::from_secs(self.second as u64));
            let tenth = in_second.subsec_millis() as usize / 100;
            counts.ok_per_100ms.0[tenth] += 1;
        }
    }

    fn sample(&mut self, kind: Kind, times: Times, outcome: Option<Ending>) {
        if let Some(sampler) = &mut self.sampler {
            sampler.push(Sample {
                kind,
                endpoint: self.endpoint,
                outcome,
                times,
            });
        }
    }

    /// Counts an operation with its times, in the current second.
    fn count_outcome(&mut self, kind: Kind, times: Times, outcome: Ending, tries: &Tries) {
        self.sample(kind, times, Some(outcome));
        let Times { due, taken, done } = times;
        let is_open = self.is_open_loop();
        let counts = &mut self.counts[kind.index()];
        counts.add_attempts(tries);
        match outcome {
            Ending::Ok => {
                counts.ok += 1;
                record_time(&mut counts.response, done - due);
                if is_open {
                    record_time(counts.service.get_or_insert_with(histogram), done - taken);
                }
            }
            Ending::Failed => counts.failed += 1,
            Ending::Unknown => counts.unknown += 1,
        }
    }

    /// Records that an operation started at `taken` on a connection that was free since `free`. The
    /// operation was due at `due`, and `queued` others wait.
    pub fn taken(&mut self, due: Instant, free: Instant, taken: Instant, queued: u64) {
        self.queued = queued;
        self.in_flight += 1;
        if taken >= self.window.from {
            self.timing.most_open = self.timing.most_open.max(self.in_flight);
        }
        if self.window().contains(due) {
            record_time(
                &mut self.timing.lag,
                taken.saturating_duration_since(due.max(free)),
            );
            record_time(&mut self.timing.queue, free.saturating_duration_since(due));
        }
    }

    /// Records that a timer for `due` fired `late`.
    pub fn delayed(&mut self, due: Instant, late: Duration) {
        if self.window().contains(due) {
            record_time(&mut self.timing.delay, late);
        }
    }

    /// Records that an operation was given up at `now`, or that no client has taken it.
    pub fn unfinished(&mut self, kind: Kind, due: Instant, now: Instant, tries: &Tries) {
        let window = self.window();
        if let Some(backlog) = &mut self.backlog {
            backlog.record_shed(kind, due);
        }
        // Skip the waiting time of an operation that no client took: the operations ahead of it
        // cover the same period, and there may be millions of such operations.
        let until = if tries.attempts == 0 { due } else { now };
        self.record_wait(kind, due, until, Ending::Unknown);
        let waited_into_window = !self.is_open_loop() && window.overlaps(due, now);
        if window.contains(due) || waited_into_window {
            self.advance_to(window.second_at(now - window.from));
            let counts = &mut self.counts[kind.index()];
            counts.add_attempts(tries);
            counts.unfinished += 1;
            self.sample(
                kind,
                Times {
                    due,
                    taken: due,
                    done: now,
                },
                None,
            );
        }
    }
}

/// Records a time, but at most [`results::MAX_LATENCY_US`].
pub(super) fn record_time(histogram: &mut Histogram<u64>, time: Duration) {
    let micros = u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
    histogram
        .record(micros.min(results::MAX_LATENCY_US))
        .expect("the histogram grows up to the bound");
}

#[cfg(test)]
mod tests;

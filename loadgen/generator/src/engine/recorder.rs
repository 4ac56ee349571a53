//! Records the operations of a run: counts and latencies of each second, failures by kind, and how
//! punctual the generator was. Every runtime thread has its own recorder, and passes on each second when
//! it is over.
//!
//! An operation counts if it was due within the window, no matter when it completes. So every
//! operation that was due ends as ok, failed, unknown or unfinished, and a stall at the end of the
//! window is not cut off. The operation counts in the second in which it completed.
//!
//! In a closed loop nothing is due during a stall, so the operation that waits from the warm-up into the window is the only
//! witness of it. To add it for each client would raise the rate. So it takes the place of the client's next success of its kind, if it
//! was much slower (`Recorder::record_closed`).

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use hdrhistogram::Histogram;
use telegraft_formats::results;
use telegraft_formats::results::{LatencyUs, Operation, RunRow, SCHEMA_VERSION, Tenths};
use telegraft_formats::workload::Kind;
use tokio::time::Instant;

use crate::driver::{Tries, Trouble};
use crate::engine::client::Ending;
use crate::stop::Stop;

/// Significant digits of a latency, as in the result files.
const DIGITS: u8 = 3;

/// An operation from the warm-up has stalled if it took more than this many times as long as its client's next one.
const STALL_FACTOR: u32 = 2;

/// The measured part of a run.
#[derive(Clone, Copy, Debug)]
pub struct Window {
    /// When it begins.
    pub from: Instant,
    /// When it ends.
    pub to: Instant,
}

impl Window {
    /// Whether an operation that is due at `moment` counts.
    pub fn contains(&self, moment: Instant) -> bool {
        self.from <= moment && moment < self.to
    }

    /// Whether a time of waiting overlaps the window.
    fn overlaps(&self, due: Instant, done: Instant) -> bool {
        self.contains(due.max(self.from)) && done >= self.from
    }

    /// Returns the length in seconds, rounded up; at least 1.
    pub fn seconds(&self) -> usize {
        let length = self.length();
        let whole = usize::try_from(length.as_secs()).expect("runs are bounded");
        (whole + usize::from(length.subsec_nanos() > 0)).max(1)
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
#[derive(Clone, Debug)]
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
    /// Successes in each tenth of one second. Successes while the run drained are not counted.
    pub ok_per_100ms: Tenths,
    /// Failed attempts by kind, including those of operations that succeeded in the end.
    pub troubles: BTreeMap<Trouble, u64>,
    /// Response times of successful operations in microseconds, since they were due.
    pub response: Histogram<u64>,
    /// Service times of successful operations in microseconds, since a connection was assigned.
    /// None in a closed loop, where they equal the response times.
    pub service: Option<Histogram<u64>>,
}

/// Returns an empty histogram that grows with its values. There is one for every second, so it
/// starts small.
fn histogram() -> Histogram<u64> {
    Histogram::new(DIGITS).expect("a histogram may have three digits")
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
            ok_per_100ms: Tenths::default(),
            troubles: BTreeMap::new(),
            response: histogram(),
            service: None,
        }
    }
}

impl Counts {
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
        let service = self.service();
        let response_at = |per_mille| LatencyUs::at(&self.response, per_mille, self.missed());
        let service_at = |per_mille| LatencyUs::at(service, per_mille, self.missed());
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
            ok_per_s: self.ok as f64 / seconds,
            response_mean_us: (!self.response.is_empty()).then(|| self.response.mean()),
            response_p50_us: response_at(500),
            response_p90_us: response_at(900),
            response_p95_us: response_at(950),
            response_p99_us: response_at(990),
            response_p999_us: response_at(999),
            response_max_us: response_at(1000),
            service_p50_us: service_at(500),
            service_p99_us: service_at(990),
            service_p999_us: service_at(999),
            ..RunRow::default()
        }
    }

    fn add_attempts(&mut self, tries: &Tries) {
        self.attempts += tries.attempts;
        self.retries += tries.attempts.saturating_sub(1);
        for trouble in &tries.troubles {
            *self.troubles.entry(*trouble).or_default() += 1;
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
        self.ok_per_100ms.add(&other.ok_per_100ms);
        for (trouble, count) in &other.troubles {
            *self.troubles.entry(*trouble).or_default() += count;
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
pub fn add(sum: &mut ByKind, more: &ByKind) {
    for (counts, more) in sum.iter_mut().zip(more) {
        counts.add(more);
    }
}

/// The times of one operation.
#[derive(Clone, Copy, Debug)]
pub struct Times {
    /// When it was due.
    pub due: Instant,
    /// When a connection was assigned.
    pub taken: Instant,
    /// When its outcome was known.
    pub done: Instant,
}

/// A successful operation of a closed loop that began in the warm-up and ended after it. Its client keeps it until it is known
/// whether it counts.
#[derive(Debug)]
pub(super) struct Carried {
    kind: Kind,
    times: Times,
    tries: Tries,
}

/// One second of one thread.
#[derive(Debug)]
pub struct Second {
    /// The number of the second in the window, from 0.
    pub second: usize,
    /// The operations that completed in it.
    pub counts: Box<ByKind>,
    /// Operations that were due and waited for a connection at its end.
    pub queued: u64,
}

/// How punctual the generator was, in microseconds.
#[derive(Clone, Debug)]
pub struct Timing {
    /// How late operations started although a connection was free.
    pub lag: Histogram<u64>,
    /// How long operations that were due waited for a connection.
    pub queue: Histogram<u64>,
    /// How late the runtime's timers fired.
    pub delay: Histogram<u64>,
    /// The share of the time in which the busiest thread had a processor.
    pub busy: f64,
    /// The most operations of an open loop that were open at a time. It is the sum over the threads.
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

/// The milliseconds since the start of the window in which a write succeeded, as a bitmap.
#[derive(Clone, Debug, Default)]
pub struct Writes(Vec<u64>);

impl Writes {
    fn insert(&mut self, since: Duration) {
        let milli = usize::try_from(since.as_millis()).expect("runs are bounded");
        let word = milli / 64;
        if self.0.len() <= word {
            self.0.resize(word + 1, 0);
        }
        self.0[word] |= 1 << (milli % 64);
    }

    /// Adds the writes of another thread.
    pub fn add(&mut self, other: &Writes) {
        let words = self.0.len().max(other.0.len());
        self.0.resize(words, 0);
        for (word, more) in self.0.iter_mut().zip(&other.0) {
            *word |= more;
        }
    }

    /// Returns the last millisecond in which a write succeeded.
    pub fn last(&self) -> Option<u64> {
        let word = self.0.iter().rposition(|bits| *bits != 0)?;
        Some(word as u64 * 64 + u64::from(self.0[word].ilog2()))
    }

    /// Returns the longest time without a successful write that begins between `lost` and `until`. It lasts until the next
    /// write, or until `until` if none follows. All times are in milliseconds.
    pub fn longest_gap(&self, lost: u64, until: u64) -> u64 {
        let written = |at: &u64| {
            let word = usize::try_from(at / 64).expect("runs are bounded");
            self.0
                .get(word)
                .is_some_and(|bits| bits >> (at % 64) & 1 == 1)
        };
        let (mut last, mut longest) = (lost, 0);
        let next = (until..self.0.len() as u64 * 64).find(written);
        for at in (lost..until).filter(written).chain([next.unwrap_or(until)]) {
            longest = longest.max(at.saturating_sub(last));
            last = at;
        }
        longest
    }
}

/// Records the operations of one thread.
#[derive(Debug)]
pub struct Recorder {
    window: Window,
    stop: Stop,
    /// Whether response and service times differ.
    open: bool,
    /// The current second.
    second: usize,
    counts: Box<ByKind>,
    /// Operations that were due and waited for a connection at the last report.
    queued: u64,
    /// The operations of an open loop that have started and have no outcome yet.
    started: usize,
    /// Seconds that are over and not passed on yet.
    over: VecDeque<Second>,
    /// When writes succeeded.
    pub writes: Writes,
    /// How punctual the generator was.
    pub timing: Timing,
}

impl Recorder {
    /// Returns an empty recorder. In an `open` loop, operations are due on a schedule.
    pub fn new(window: Window, stop: Stop, open: bool) -> Self {
        Recorder {
            window,
            stop,
            open,
            second: 0,
            counts: Box::default(),
            queued: 0,
            started: 0,
            over: VecDeque::new(),
            writes: Writes::default(),
            timing: Timing::default(),
        }
    }

    /// The window, which a stop has ended early.
    pub fn window(&self) -> Window {
        self.window.until(&self.stop)
    }

    /// Returns the counts of the second of `moment`.
    fn at(&mut self, moment: Instant, kind: Kind) -> &mut Counts {
        self.reach(self.second_of(moment));
        &mut self.counts[kind.index()]
    }

    /// Ends all seconds before `second`.
    fn reach(&mut self, second: usize) {
        while self.second < second {
            let counts = std::mem::take(&mut self.counts);
            self.over.push_back(Second {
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
        self.reach(self.second_of(now));
    }

    /// Ends the last second, once the run has drained.
    pub fn finish(&mut self) {
        let end = self.window().seconds();
        self.reach(end.max(self.second + 1));
    }

    /// Removes and returns the next second that is over.
    pub fn take_over(&mut self) -> Option<Second> {
        self.over.pop_front()
    }

    /// Returns the number of the second of `moment`. Operations that complete while the run drains
    /// were due within the window, and count in its last second.
    fn second_of(&self, moment: Instant) -> usize {
        let since = moment.saturating_duration_since(self.window.from);
        let last = self.window().seconds() - 1;
        usize::try_from(since.as_secs()).map_or(last, |second| second.min(last))
    }

    /// Returns the tenth of its second that `moment` is in; none after the window.
    fn tenth_of(&self, moment: Instant) -> Option<usize> {
        let since = moment.saturating_duration_since(self.window.from);
        if moment >= self.window().to {
            None
        } else if since.as_secs() < self.second as u64 {
            // That second was passed on already, so the operation counts at the start of the next one.
            Some(0)
        } else {
            Some(since.subsec_millis() as usize / 100)
        }
    }

    /// Records the outcome of an operation.
    pub fn record(&mut self, kind: Kind, times: Times, outcome: Ending, tries: &Tries) {
        self.started = self.started.saturating_sub(1);
        self.note_write(kind, times.done, outcome);
        if self.window().contains(times.due) {
            self.count(kind, times, outcome, tries);
        }
    }

    /// Records the outcome of an operation of a closed loop. `carried` belongs to its client, who passes what is left in it to
    /// [`Recorder::count_carried`] at its end.
    pub(super) fn record_closed(
        &mut self,
        carried: &mut Option<Carried>,
        kind: Kind,
        times: Times,
        outcome: Ending,
        tries: &Tries,
    ) {
        self.note_write(kind, times.done, outcome);
        if !self.window().overlaps(times.due, times.done) {
            return;
        }
        let took = |times: Times| times.done - times.due;
        if outcome != Ending::Ok {
            self.count(kind, times, outcome, tries);
        } else if times.due < self.window.from {
            let tries = tries.clone();
            *carried = Some(Carried { kind, times, tries });
        } else {
            match carried.take_if(|early| early.kind == kind) {
                Some(early) if took(early.times) > took(times) * STALL_FACTOR => {
                    self.count_carried(&early)
                }
                _ => self.count(kind, times, outcome, tries),
            }
        }
    }

    /// Counts an operation from the warm-up.
    pub(super) fn count_carried(&mut self, carried: &Carried) {
        self.count(carried.kind, carried.times, Ending::Ok, &carried.tries);
    }

    fn note_write(&mut self, kind: Kind, done: Instant, outcome: Ending) {
        if kind == Kind::Send && outcome == Ending::Ok && done >= self.window.from {
            self.writes.insert(done - self.window.from);
        }
    }

    fn count(&mut self, kind: Kind, times: Times, outcome: Ending, tries: &Tries) {
        let Times { due, taken, done } = times;
        let open = self.open;
        let tenth = self.tenth_of(done);
        let counts = self.at(done, kind);
        counts.add_attempts(tries);
        match outcome {
            Ending::Ok => {
                counts.ok += 1;
                if let Some(tenth) = tenth {
                    counts.ok_per_100ms.0[tenth] += 1;
                }
                put(&mut counts.response, done - due);
                if open {
                    put(counts.service.get_or_insert_with(histogram), done - taken);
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
        self.started += 1;
        if self.window().contains(due) {
            self.timing.most_open = self.timing.most_open.max(self.started);
            put(
                &mut self.timing.lag,
                taken.saturating_duration_since(due.max(free)),
            );
            put(&mut self.timing.queue, free.saturating_duration_since(due));
        }
    }

    /// Records that a timer for `due` fired `late`.
    pub fn delayed(&mut self, due: Instant, late: Duration) {
        if self.window().contains(due) {
            put(&mut self.timing.delay, late);
        }
    }

    /// Records that an operation was given up at `now`.
    pub fn unfinished(&mut self, kind: Kind, due: Instant, now: Instant, tries: &Tries) {
        let window = self.window();
        if window.contains(due) || !self.open && window.overlaps(due, now) {
            let counts = self.at(now, kind);
            counts.add_attempts(tries);
            counts.unfinished += 1;
        }
    }

    /// Records, by kind, how many operations were due within the window and never started.
    pub fn never_taken(&mut self, left: &[u64; Kind::ALL.len()], now: Instant) {
        for (kind, count) in Kind::ALL.into_iter().zip(left) {
            self.at(now, kind).unfinished += count;
        }
    }
}

/// Records a time, but at most [`results::MAX_LATENCY_US`].
pub(super) fn put(histogram: &mut Histogram<u64>, time: Duration) {
    let micros = u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
    histogram
        .record(micros.min(results::MAX_LATENCY_US))
        .expect("the histogram grows up to the bound");
}

#[cfg(test)]
mod tests {
    use super::*;

    fn millis(count: u64) -> Duration {
        Duration::from_millis(count)
    }

    fn times(due: Instant, done: Instant) -> Times {
        Times {
            due,
            taken: due,
            done,
        }
    }

    fn all(recorder: &mut Recorder) -> Vec<Second> {
        std::iter::from_fn(|| recorder.take_over()).collect()
    }

    fn total(seconds: &[Second]) -> ByKind {
        let mut total = ByKind::default();
        for second in seconds {
            add(&mut total, &second.counts);
        }
        total
    }

    #[test]
    fn an_operation_counts_when_it_was_due_in_the_window() {
        let from = Instant::now();
        let window = Window {
            from,
            to: from + millis(1_500),
        };
        let mut recorder = Recorder::new(window, Stop::default(), false);
        let once = Tries {
            attempts: 1,
            troubles: Vec::new(),
        };
        let thrice = Tries {
            attempts: 3,
            troubles: vec![Trouble::Refused, Trouble::Status(503)],
        };
        let mut done = |kind, due, at, outcome, tries: &Tries| {
            recorder.record(kind, times(due, from + millis(at)), outcome, tries);
        };
        done(Kind::Send, from - millis(5), 10, Ending::Ok, &once);
        done(Kind::Send, from, 20, Ending::Ok, &once);
        done(Kind::Send, from, 1_100, Ending::Ok, &thrice);
        let late = from + millis(1_499);
        done(Kind::Send, late, 1_499, Ending::Unknown, &once);
        done(Kind::Read, window.to, 1_600, Ending::Ok, &once);
        done(Kind::Read, late, 9_000, Ending::Ok, &once);
        recorder.unfinished(Kind::Inbox, late, from + millis(9_000), &thrice);
        recorder.finish();
        let seconds = all(&mut recorder);

        assert_eq!(seconds.len(), 2);
        let send = &seconds[0].counts[0];
        assert_eq!((send.ok, send.attempts), (1, 1));
        let [send, read, inbox, ..] = total(&seconds);
        assert_eq!((send.ok, send.unknown, send.due()), (2, 1, 3));
        assert_eq!((send.attempts, send.retries), (5, 2));
        let troubles: Vec<(Trouble, u64)> = send.troubles.into_iter().collect();
        assert_eq!(troubles, [(Trouble::Refused, 1), (Trouble::Status(503), 1)]);
        assert_eq!(read.ok, 1);
        assert!(read.response.max() >= 7_500_000, "a stall is not cut off");
        assert_eq!(
            (inbox.unfinished, inbox.retries, inbox.response.len()),
            (1, 2, 0)
        );
    }

    /// Records one client of a closed loop, whose window is from 100 to 450 ms. Its operations take 10 ms, but for those that
    /// begin at the given times and take the given times. Returns the number of successes, and the times of the slow ones.
    fn closed_loop(stalls: &[(u64, u64)]) -> (u64, Vec<u64>) {
        let start = Instant::now();
        let (from, to) = (start + millis(100), start + millis(450));
        let mut recorder = Recorder::new(Window { from, to }, Stop::default(), false);
        let (mut carried, mut at) = (None, 5);
        while at < 450 {
            let stall = stalls.iter().find(|(begin, _)| *begin == at);
            let done = at + stall.map_or(10, |(_, length)| *length);
            let times = times(start + millis(at), start + millis(done));
            recorder.record_closed(
                &mut carried,
                Kind::Send,
                times,
                Ending::Ok,
                &Tries::default(),
            );
            at = done;
        }
        if let Some(carried) = carried {
            recorder.count_carried(&carried);
        }
        recorder.finish();
        let [send, ..] = total(&all(&mut recorder));
        assert_eq!(send.response.len(), send.ok);
        let all_ms = send
            .response
            .iter_recorded()
            .map(|it| it.value_iterated_to() / 1_000);
        (send.ok, all_ms.filter(|ms| *ms > 10).collect())
    }

    #[test]
    fn a_closed_loop_counts_stalls_at_both_ends_and_keeps_its_rate() {
        assert_eq!(closed_loop(&[]), (35, vec![]));
        assert_eq!(
            closed_loop(&[(5, 80)]),
            (35, vec![]),
            "it ends in the warm-up"
        );
        assert_eq!(closed_loop(&[(55, 250)]), (15, vec![250]));
        assert_eq!(closed_loop(&[(405, 900)]), (31, vec![900]));
        assert_eq!(closed_loop(&[(55, 250), (405, 900)]), (11, vec![250, 900]));
        assert_eq!(
            closed_loop(&[(55, 1_000)]),
            (1, vec![1_000]),
            "it spans the window"
        );
    }

    #[test]
    fn a_slow_send_from_the_warm_up_does_not_replace_a_fast_read() {
        let start = Instant::now();
        let (from, to) = (start + millis(100), start + millis(450));
        let mut recorder = Recorder::new(Window { from, to }, Stop::default(), false);
        let mut carried = None;
        for (kind, due, done) in [
            (Kind::Send, 80, 120),
            (Kind::Read, 120, 121),
            (Kind::Send, 121, 161),
        ] {
            let times = times(start + millis(due), start + millis(done));
            recorder.record_closed(&mut carried, kind, times, Ending::Ok, &Tries::default());
        }
        recorder.finish();
        let counts = total(&all(&mut recorder));
        assert_eq!(
            [Kind::Send, Kind::Read].map(|kind| counts[kind.index()].ok),
            [1, 1]
        );
        assert!(carried.is_none());
    }

    #[test]
    fn a_closed_loop_counts_what_fails_after_waiting_from_the_warm_up() {
        let due = Instant::now();
        let (from, to) = (due + millis(100), due + millis(450));
        let mut recorder = Recorder::new(Window { from, to }, Stop::default(), false);
        let (late, once) = (due + millis(9_000), Tries::default());
        for done in [due + millis(50), late] {
            recorder.record_closed(
                &mut None,
                Kind::Send,
                times(due, done),
                Ending::Unknown,
                &once,
            );
        }
        recorder.unfinished(Kind::Send, due, late, &once);
        recorder.finish();
        let [send, ..] = total(&all(&mut recorder));
        assert_eq!((send.ok, send.unknown, send.unfinished), (0, 1, 1));
    }

    #[test]
    fn response_times_count_from_the_due_time_and_service_times_from_the_start() {
        let from = Instant::now();
        let to = from + millis(1_000);
        let mut recorder = Recorder::new(Window { from, to }, Stop::default(), true);
        let (due, taken, done) = (from + millis(10), from + millis(700), from + millis(702));
        recorder.taken(due, from + millis(699), taken, 0);
        let times = Times { due, taken, done };
        recorder.record(Kind::Send, times, Ending::Ok, &Tries::default());
        recorder.finish();
        let seconds = all(&mut recorder);
        let send = &seconds[0].counts[0];
        let near = |histogram: &Histogram<u64>, us: u64| {
            assert!(histogram.equivalent(histogram.max(), us), "{us}");
        };
        near(&send.response, 692_000);
        near(send.service(), 2_000);
        near(&recorder.timing.lag, 1_000);
        near(&recorder.timing.queue, 689_000);
    }

    #[test]
    fn seconds_are_passed_on_and_a_stop_ends_the_window() {
        let from = Instant::now();
        let window = Window {
            from,
            to: from + millis(9_000),
        };
        let once = Tries::default();
        let stop = Stop::default();
        let mut recorder = Recorder::new(window, stop.clone(), false);
        recorder.record(
            Kind::Read,
            times(from, from + millis(500)),
            Ending::Ok,
            &once,
        );
        recorder.pass(from + millis(999), 7);
        assert!(all(&mut recorder).is_empty());
        recorder.record(
            Kind::Read,
            times(from, from + millis(2_500)),
            Ending::Ok,
            &once,
        );
        recorder.pass(from + millis(3_000), 7);
        let over = all(&mut recorder);
        let ok: Vec<(usize, u64)> = over.iter().map(|s| (s.second, s.counts[1].ok)).collect();
        assert_eq!(ok, [(0, 1), (1, 0), (2, 1)]);
        assert_eq!(over[2].queued, 7);
        // The stop ends the window almost at its start. Later operations count in the last second.
        stop.stop();
        recorder.record(
            Kind::Read,
            times(from, from + millis(8_500)),
            Ending::Ok,
            &once,
        );
        recorder.finish();
        let rest = all(&mut recorder);
        let ok: Vec<(usize, u64)> = rest.iter().map(|s| (s.second, s.counts[1].ok)).collect();
        assert_eq!(
            ok,
            [(3, 1)],
            "nothing is lost, although second 0 was passed on"
        );
    }

    #[test]
    fn the_tenths_show_an_outage_that_the_rest_of_the_second_makes_up_for() {
        let from = Instant::now();
        let to = from + millis(2_000);
        let mut recorder = Recorder::new(Window { from, to }, Stop::default(), true);
        // An operation is due every 10 ms. The answers from 110 to 950 ms all come at 950 ms.
        for due in (0..2_000).step_by(10) {
            let done = if (110..950).contains(&due) { 950 } else { due };
            let times = times(from + millis(due), from + millis(done));
            recorder.record(Kind::Send, times, Ending::Ok, &Tries::default());
        }
        let late = times(from + millis(1_990), from + millis(2_300));
        recorder.record(Kind::Send, late, Ending::Ok, &Tries::default());
        recorder.finish();
        let seconds = all(&mut recorder);
        let send = |second: usize| &seconds[second].counts[0];
        assert_eq!((send(0).ok, send(1).ok), (100, 101));
        assert_eq!(send(0).ok_per_100ms.0, [10, 1, 0, 0, 0, 0, 0, 0, 0, 89]);
        assert_eq!(
            send(1).ok_per_100ms.0,
            [10; 10],
            "a success while the run drains is in no tenth"
        );
    }

    #[test]
    fn the_longest_gap_counts_from_the_loss_of_the_leader() {
        let (mut one, mut other) = (Writes::default(), Writes::default());
        // The gap before 500 ms is no fail-over. The leader is killed at 1000, and writes succeed again
        // from 1740.
        for at in (500..1_000).step_by(2).chain((1_740..4_000).step_by(2)) {
            one.insert(millis(at));
            other.insert(millis(at + 1));
        }
        one.add(&other);
        assert_eq!((one.last(), Writes::default().last()), (Some(3_999), None));
        assert_eq!(one.longest_gap(1_000, 4_000), 740);
        assert_eq!(
            one.longest_gap(1_000, 1_100),
            740,
            "the window ends before the next write"
        );
        assert_eq!(one.longest_gap(3_000, 4_000), 1);
        assert_eq!(one.longest_gap(3_000, 9_000), 5_001);
        assert_eq!(Writes::default().longest_gap(1_000, 4_000), 3_000);
    }
}

//! A simulated process and its machine: clocks, stops, and the latency of writes to the log.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::Waker;
use std::time::Duration;

use rand::SeedableRng;
use rand::rngs::StdRng;
use tokio::task::AbortHandle;
use tokio::time::Instant;

use super::draw::between;
use crate::env::Clock;
use crate::time::Time;

/// The wall clock of a new machine, in milliseconds since 1970.
const WALL_MS: u64 = 1_700_000_000_000;
/// The default for the shortest and the longest time that a write to the log takes.
const WRITE_LATENCY: (Duration, Duration) = (Duration::from_micros(100), Duration::from_millis(5));

/// A simulated process and its machine. Clones share their state. The clocks continue when the
/// process crashes.
#[derive(Clone, Debug)]
pub struct SimNode(Arc<Mutex<State>>);

#[derive(Debug)]
struct State {
    rng: StdRng,
    /// The clock showed `shown` at `base` and has been `ppm` millionths too fast since then.
    base: Instant,
    shown: Time,
    ppm: i64,
    origin: Time,
    wall_step_ms: i64,
    paused: bool,
    /// A planned stop: the number of clock readings before it begins, and its length.
    stop: Option<(u32, Duration)>,
    /// The end of the current stop inside a poll.
    stopped_until: Option<Instant>,
    /// Wakers of tasks that were polled while the process was stopped.
    parked: BTreeMap<u64, Waker>,
    next_key: u64,
    tasks: Vec<AbortHandle>,
    /// The number of crashes.
    incarnation: u64,
    /// Wakers of futures that run inside the process, for its next crash. They are woken in the
    /// order of their keys, because tokio's `watch` would wake them in a random order.
    inside: BTreeMap<u64, Waker>,
    write_latency: (Duration, Duration),
    hang: Option<Duration>,
}

impl State {
    fn reading(&self, at: Instant) -> Time {
        let elapsed = at.saturating_duration_since(self.base).as_nanos();
        let elapsed = i128::try_from(elapsed).expect("a simulation is short");
        let ahead = elapsed * i128::from(self.ppm) / 1_000_000;
        let elapsed = u64::try_from(elapsed + ahead).expect("a clock does not run backwards");
        self.shown + Duration::from_nanos(elapsed)
    }

    /// The current time as the process sees it: during a stop inside a poll, the end of that stop.
    fn moment(&self) -> Instant {
        let now = Instant::now();
        self.stopped_until.map_or(now, |until| until.max(now))
    }

    fn is_stopped(&self) -> bool {
        self.paused
            || self
                .stopped_until
                .is_some_and(|until| Instant::now() < until)
    }

    fn wake_all(&mut self) {
        for waker in std::mem::take(&mut self.parked).into_values() {
            waker.wake();
        }
    }
}

impl SimNode {
    /// Creates a machine whose monotonic clock shows `origin` now.
    pub fn new(seed: u64, origin: Time) -> Self {
        SimNode(Arc::new(Mutex::new(State {
            rng: StdRng::seed_from_u64(seed),
            base: Instant::now(),
            shown: origin,
            ppm: 0,
            origin,
            wall_step_ms: 0,
            paused: false,
            stop: None,
            stopped_until: None,
            parked: BTreeMap::new(),
            next_key: 0,
            tasks: Vec::new(),
            write_latency: WRITE_LATENCY,
            hang: None,
            incarnation: 0,
            inside: BTreeMap::new(),
        })))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("no holder of this lock panics")
    }

    /// The machine's clocks.
    pub fn clock(&self) -> Arc<dyn Clock> {
        Arc::new(self.clone())
    }

    /// Stops the process as SIGSTOP does: none of its tasks is polled. Time continues, and data
    /// sent to the process waits.
    pub fn pause(&self) {
        self.lock().paused = true;
    }

    /// Resumes the process as SIGCONT does, unless it is also stopped inside a poll.
    pub fn resume(&self) {
        self.lock().paused = false;
        self.wake_if_running();
    }

    /// Whether the process is stopped by [`SimNode::pause`] or [`SimNode::stop_inside`].
    pub fn is_paused(&self) -> bool {
        self.lock().is_stopped()
    }

    /// Stops the process for `length`, in the middle of a poll: at the `reads`-th reading of its
    /// monotonic clock from now, where 1 is the next one.
    ///
    /// That reading and later ones in the same poll already show the time after the stop. None of
    /// the process's tasks is polled before the stop ends, so messages to its other tasks wait
    /// until then. For data that the poll itself writes, see
    /// [`SimNetwork::attach`](super::SimNetwork::attach).
    ///
    /// # Panics
    /// If `reads` is 0.
    pub fn stop_inside(&self, reads: u32, length: Duration) {
        assert!(reads > 0, "the process can only stop at a later reading");
        self.lock().stop = Some((reads, length));
    }

    /// Whether a stop requested by [`SimNode::stop_inside`] has yet to begin.
    pub fn stop_is_ahead(&self) -> bool {
        self.lock().stop.is_some()
    }

    /// The end of the current stop inside a poll, if there is one.
    pub(super) fn stopped_until(&self) -> Option<Instant> {
        self.lock().stopped_until
    }

    /// Makes the clocks run `ppm` millionths too fast from now on.
    ///
    /// # Panics
    /// If the clocks would run backwards.
    pub fn set_drift(&self, ppm: i64) {
        assert!(ppm > -1_000_000, "a clock does not run backwards");
        let mut state = self.lock();
        let now = state.moment();
        state.shown = state.reading(now);
        state.base = now;
        state.ppm = ppm;
    }

    /// Moves the wall clock by this many milliseconds.
    pub fn step_wall_clock(&self, ms: i64) {
        let mut state = self.lock();
        state.wall_step_ms = state.wall_step_ms.saturating_add(ms);
    }

    /// Sets the shortest and the longest time that a write to the log takes.
    pub fn set_write_latency(&self, latency: (Duration, Duration)) {
        self.lock().write_latency = latency;
    }

    /// Makes the next write to the log take this long, once.
    pub fn hang_next_write(&self, length: Duration) {
        self.lock().hang = Some(length);
    }

    /// Whether a write requested by [`SimNode::hang_next_write`] has yet to begin.
    pub fn hang_is_ahead(&self) -> bool {
        self.lock().hang.is_some()
    }

    /// Cancels [`SimNode::hang_next_write`] if that write has not begun.
    pub fn disarm_hang(&self) {
        self.lock().hang = None;
    }

    /// Draws how long a write takes that begins now.
    pub(super) fn draw_write_latency(&self) -> Duration {
        let mut state = self.lock();
        let latency = state.write_latency;
        let drawn = between(&mut state.rng, latency);
        state.hang.take().unwrap_or(drawn)
    }

    /// The number of crashes so far.
    pub(super) fn incarnation(&self) -> u64 {
        self.lock().incarnation
    }

    /// Ends the process: its tasks are never polled again, and its connections close before time
    /// advances. It can be restarted at once.
    pub fn crash(&self) {
        let mut state = self.lock();
        for task in state.tasks.drain(..) {
            task.abort();
        }
        state.paused = false;
        state.stop = None;
        state.stopped_until = None;
        state.hang = None;
        state.wake_all();
        state.incarnation += 1;
        for waker in std::mem::take(&mut state.inside).into_values() {
            waker.wake();
        }
    }

    /// Returns whether the process has not crashed since `incarnation` began. If so, the next crash
    /// wakes `waker`.
    pub(super) fn is_alive_and_watch(&self, incarnation: u64, key: u64, waker: &Waker) -> bool {
        let mut state = self.lock();
        let alive = state.incarnation == incarnation;
        if alive {
            state.inside.insert(key, waker.clone());
        }
        alive
    }

    pub(super) fn register_task(&self, task: AbortHandle) {
        let mut state = self.lock();
        state.tasks.retain(|task| !task.is_finished());
        state.tasks.push(task);
    }

    pub(super) fn next_key(&self) -> u64 {
        let mut state = self.lock();
        state.next_key += 1;
        state.next_key
    }

    /// Returns whether the process is stopped. If so, `waker` is woken when it continues.
    pub(super) fn park(&self, key: u64, waker: &Waker) -> bool {
        let mut state = self.lock();
        let is_stopped = state.is_stopped();
        if is_stopped {
            state.parked.insert(key, waker.clone());
        }
        is_stopped
    }

    pub(super) fn unpark(&self, key: u64) {
        // A poisoned lock means that the test has already failed.
        if let Ok(mut state) = self.0.lock() {
            state.parked.remove(&key);
            state.inside.remove(&key);
        }
    }

    fn wake_if_running(&self) {
        let mut state = self.lock();
        if !state.is_stopped() {
            state.wake_all();
        }
    }

    /// The time on the monotonic clock. Unlike the process's own readings, this never begins a
    /// stop.
    pub fn shows(&self) -> Time {
        let state = self.lock();
        state.reading(state.moment())
    }
}

impl Clock for SimNode {
    /// Reads the monotonic clock. A planned stop begins here.
    fn now(&self) -> Time {
        let mut state = self.lock();
        if let Some((reads, length)) = state.stop {
            state.stop = (reads > 1).then(|| (reads - 1, length));
            if reads == 1 {
                let until = state.moment() + length;
                state.stopped_until = Some(until);
                let node = self.clone();
                tokio::spawn(async move {
                    tokio::time::sleep_until(until).await;
                    node.wake_if_running();
                });
            }
        }
        state.reading(state.moment())
    }

    fn wall_ms(&self) -> u64 {
        let state = self.lock();
        let since = state.reading(state.moment()).since(state.origin);
        let elapsed = u64::try_from(since.as_millis()).unwrap_or(u64::MAX);
        WALL_MS
            .saturating_add(elapsed)
            .saturating_add_signed(state.wall_step_ms)
    }
}

//! Detects when this process is suspended: after Ctrl-Z, or in a paused virtual machine. The clock
//! keeps running meanwhile, which inflates all measured times.

use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use std::{io, thread};

/// How often the watching thread reads the clock.
const TICK: Duration = Duration::from_millis(50);
/// The shortest pause. A busy machine delays a thread that mostly sleeps by far less.
const MIN_PAUSE: Duration = Duration::from_millis(500);

/// Watches this process until it is dropped.
#[derive(Debug)]
pub(crate) struct Pauses(Arc<Mutex<PauseLog>>);

#[derive(Debug)]
struct PauseLog {
    /// When the process was last seen running.
    last_tick: Instant,
    /// There is at most one for each [`MIN_PAUSE`] of a run, whose length is bounded.
    pauses: Vec<Range<Instant>>,
}

impl Pauses {
    /// # Errors
    /// The watching thread cannot be started.
    pub(crate) fn watch() -> io::Result<Self> {
        let shared = Arc::new(Mutex::new(PauseLog {
            last_tick: Instant::now(),
            pauses: Vec::new(),
        }));
        let weak = Arc::downgrade(&shared);
        thread::Builder::new()
            .name("pauses".into())
            .spawn(move || {
                while let Some(shared) = weak.upgrade() {
                    drop(lock_and_tick(&shared));
                    thread::sleep(TICK);
                }
            })?;
        Ok(Pauses(shared))
    }

    /// Returns how long the process has been suspended since `from`.
    pub(crate) fn since(&self, from: tokio::time::Instant) -> Duration {
        self.between(from, tokio::time::Instant::now())
    }

    /// Returns how long the process was suspended between two moments.
    pub(crate) fn between(&self, from: tokio::time::Instant, to: tokio::time::Instant) -> Duration {
        // After a pause, the caller may run before the watching thread does.
        lock_and_tick(&self.0).within(from.into_std()..to.into_std())
    }
}

fn lock_and_tick(shared: &Mutex<PauseLog>) -> MutexGuard<'_, PauseLog> {
    let mut log = shared.lock().unwrap_or_else(PoisonError::into_inner);
    log.tick(Instant::now());
    log
}

impl PauseLog {
    fn tick(&mut self, now: Instant) {
        if now - self.last_tick >= MIN_PAUSE {
            self.pauses.push(self.last_tick..now);
        }
        self.last_tick = now;
    }

    fn within(&self, time: Range<Instant>) -> Duration {
        let overlap = |pause: &Range<Instant>| {
            let start = pause.start.max(time.start);
            let end = pause.end.min(time.end);
            end.saturating_duration_since(start)
        };
        self.pauses.iter().map(overlap).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_gaps_are_pauses_and_are_clipped_to_the_queried_range() {
        let last_tick = Instant::now();
        let at = |ms| last_tick + Duration::from_millis(ms);
        let mut log = PauseLog {
            last_tick,
            pauses: Vec::new(),
        };
        for ms in [50, 400, 3_400, 3_450, 4_450] {
            log.tick(at(ms));
        }
        let within = |from, to| log.within(at(from)..at(to)).as_millis();
        assert_eq!(
            [within(0, 400), within(0, 9_000), within(3_000, 3_550)],
            [0, 4_000, 500]
        );
    }
}

//! Measures how long the machine pauses, so that a test can tell such a delay from a fault of the product.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};

/// A pause may be measured too short by this much.
const INTERVAL: Duration = Duration::from_millis(2);

/// A sleeping thread on each CPU, because a hypervisor may take away a single one.
#[derive(Debug)]
pub struct PauseWatch {
    /// Dropping a sender ends its thread.
    threads: Vec<(mpsc::Sender<()>, JoinHandle<Duration>)>,
}

impl PauseWatch {
    /// Starts to measure.
    #[must_use]
    pub fn start() -> PauseWatch {
        let allowed = sched_getaffinity(None).expect("Linux has it");
        let cpus = (0..CpuSet::MAX_CPU).filter(|cpu| allowed.is_set(*cpu));
        let watch = |cpu| {
            let (sender, stop) = mpsc::channel();
            (sender, thread::spawn(move || longest_delay(cpu, &stop)))
        };
        PauseWatch {
            threads: cpus.map(watch).collect(),
        }
    }

    /// Returns the longest time by which a thread has woken up late.
    #[must_use]
    pub fn longest(self) -> Duration {
        let delays = self.threads.into_iter().map(|(sender, thread)| {
            drop(sender);
            thread.join().expect("it does not panic")
        });
        delays.max().expect("there is a CPU")
    }
}

fn longest_delay(cpu: usize, stop: &mpsc::Receiver<()>) -> Duration {
    let mut only = CpuSet::new();
    only.set(cpu);
    sched_setaffinity(None, &only).expect("the CPU is allowed");
    let mut longest = Duration::ZERO;
    let mut previous = Instant::now();
    while stop.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
        let now = Instant::now();
        longest = longest.max((now - previous).saturating_sub(INTERVAL));
        previous = now;
    }
    longest
}

//! Ends a closed loop after a fixed number of operations, instead of after a fixed time.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use tokio::time::Instant;

use super::client::Ending;
use super::recorder::Times;
use crate::driver::ATTEMPT_LIMIT;

/// The operations that the clients of all threads may do. A free client takes the next one, so none
/// idles while some are left.
#[derive(Debug)]
pub(super) struct Quota {
    count: u64,
    taken: AtomicU64,
    ended: AtomicU64,
    created: Instant,
    /// When an operation last succeeded, in milliseconds since `created`.
    last_success_ms: AtomicU64,
}

impl Quota {
    pub(super) fn new(count: u64) -> Self {
        Quota {
            count,
            taken: AtomicU64::new(0),
            ended: AtomicU64::new(0),
            created: Instant::now(),
            last_success_ms: AtomicU64::new(0),
        }
    }

    /// Takes an operation. Returns false if none is left.
    pub(super) fn try_take(&self) -> bool {
        self.taken.fetch_add(1, Relaxed) < self.count
    }

    /// Counts an outcome, and returns whether the load is over. The load ends early if the cluster
    /// seems dead: the operation has failed after a long time without any success. Each further
    /// operation would also wait until its deadline.
    pub(super) fn record_outcome(&self, times: Times, outcome: Ending) -> bool {
        let is_last = self.ended.fetch_add(1, Relaxed) + 1 == self.count;
        if outcome == Ending::Ok {
            let ms = (times.done - self.created).as_millis() as u64;
            self.last_success_ms.store(ms, Relaxed);
            return is_last;
        }
        let last_success = self.created + Duration::from_millis(self.last_success_ms.load(Relaxed));
        let without_success = times.done - times.due.max(last_success);
        is_last || without_success > ATTEMPT_LIMIT
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_long_failure_without_any_success_ends_the_load_early() {
        let quota = Quota::new(100);
        let ends_load = |due, done, outcome| {
            let [due, done] = [due, done].map(|s| quota.created + Duration::from_secs(s));
            let taken = due;
            quota.record_outcome(Times { due, taken, done }, outcome)
        };
        assert!(!ends_load(0, 9, Ending::Ok), "a slow success");
        assert!(
            !ends_load(0, 10, Ending::Unknown),
            "another one has succeeded"
        );
        assert!(
            !ends_load(30, 31, Ending::Failed),
            "the clients were thinking"
        );
        assert!(ends_load(31, 41, Ending::Failed));
    }
}

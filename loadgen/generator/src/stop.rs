//! The signal that ends a load early.

use std::pin::pin;
use std::sync::{Arc, OnceLock};

use tokio::sync::Notify;
use tokio::time::Instant;

/// Ends a load early. All clones share one state.
#[derive(Clone, Debug, Default)]
pub struct Stop(Arc<Signal>);

#[derive(Debug, Default)]
struct Signal {
    /// When the load was stopped: the same time for all threads.
    at: OnceLock<Instant>,
    waiters: Notify,
}

impl Stop {
    /// Stops the load: no client begins another operation.
    pub fn stop(&self) {
        self.0.at.get_or_init(Instant::now);
        self.0.waiters.notify_waiters();
    }

    /// Whether the load is stopped.
    pub fn is_stopped(&self) -> bool {
        self.at().is_some()
    }

    /// Returns when the load was stopped.
    pub fn at(&self) -> Option<Instant> {
        self.0.at.get().copied()
    }

    /// Runs `work` and returns its output. When `interrupt` completes first, stops the load; `work`
    /// then has to end by itself.
    pub async fn on<T>(
        &self,
        interrupt: impl Future<Output = ()>,
        work: impl Future<Output = T>,
    ) -> T {
        let mut work = pin!(work);
        tokio::select! {
            output = &mut work => return output,
            () = interrupt => self.stop(),
        }
        work.await
    }

    /// Returns the output of `work`, or `None` if the load is stopped first.
    pub async fn unless_stopped<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            done = work => Some(done),
            () = self.stopped() => None,
        }
    }

    /// Completes once the load is stopped.
    pub async fn stopped(&self) {
        let mut notified = pin!(self.0.waiters.notified());
        // Register before the check, so that no stop is missed between the two.
        notified.as_mut().enable();
        if !self.is_stopped() {
            notified.await;
        }
    }
}

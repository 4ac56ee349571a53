//! Helpers for code that runs on several threads.

use std::sync::{Mutex, MutexGuard, PoisonError};

/// Runs blocking work on another thread. The work starts at once, even before the future is
/// polled.
pub(crate) fn blocking<R: Send + 'static>(
    work: impl FnOnce() -> R + Send + 'static,
) -> impl Future<Output = R> + Send {
    let working = tokio::task::spawn_blocking(work);
    async { working.await.expect("the work does not panic") }
}

/// Locks `mutex`, even if a thread has panicked while it held the lock.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

//! Tells the leader that the client of a write has probably given up.
//!
//! A client that times out closes its connection. But a client may also close only its sending
//! side, and wait. Both arrive as a FIN. ⚠ So a departure is only a hint for admission control: it
//! cancels no write, and the response is still sent.

use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::SetOnce;
use tokio::time::Instant;

/// An earlier FIN counts as a half-close. Load shedding could not meet so short a timeout anyway.
const MIN_TIMEOUT: Duration = Duration::from_millis(100);

/// Watches a connection for its client's FIN while a write is open.
#[derive(Debug, Default)]
pub(super) struct FinWatch {
    has_open_write: AtomicBool,
    closed_at: SetOnce<Instant>,
}

impl FinWatch {
    /// Begins to watch. ⚠ Read the request's body first, or it would arrive byte by byte.
    pub(super) fn begin(self: &Arc<Self>) -> Departure {
        self.has_open_write.store(true, Ordering::Relaxed);
        Departure(Some(Watched {
            received_at: Instant::now(),
            fin: Arc::clone(self),
        }))
    }

    pub(super) fn end(&self) {
        self.has_open_write.store(false, Ordering::Relaxed);
    }

    pub(super) fn is_waiting(&self) -> bool {
        self.has_open_write.load(Ordering::Relaxed) && !self.closed_at.initialized()
    }

    pub(super) fn record(&self) {
        // Only the first time counts.
        let _ = self.closed_at.set(Instant::now());
    }
}

/// Whether the client of one request has left. By default, it never does.
#[derive(Clone, Debug, Default)]
pub struct Departure(Option<Watched>);

#[derive(Clone, Debug)]
struct Watched {
    received_at: Instant,
    fin: Arc<FinWatch>,
}

impl Departure {
    pub(crate) fn has_happened(&self) -> bool {
        let Some(watched) = &self.0 else { return false };
        let closed_at = watched.fin.closed_at.get();
        closed_at.is_some_and(|time| *time >= watched.received_at + MIN_TIMEOUT)
    }

    /// Waits until the client has left.
    pub(super) async fn happened(&self) {
        if let Some(watched) = &self.0 {
            watched.fin.closed_at.wait().await;
        }
        if !self.has_happened() {
            pending().await
        }
    }
}

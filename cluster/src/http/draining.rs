//! Tells connections that the server is stopping.

use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::Notify;

/// Whether the server is stopping. Each connection is then closed after its open requests.
#[derive(Debug, Default)]
pub(super) struct Draining {
    has_begun: AtomicBool,
    changed: Notify,
}

impl Draining {
    pub(super) fn begin(&self) {
        self.has_begun.store(true, Ordering::SeqCst);
        self.changed.notify_waiters();
    }

    pub(super) fn has_begun(&self) -> bool {
        self.has_begun.load(Ordering::SeqCst)
    }

    pub(super) async fn begun(&self) {
        // Subscribe before reading the flag, so that no change is missed.
        let changed = self.changed.notified();
        if !self.has_begun() {
            changed.await;
        }
    }
}

//! Which leader a request goes to, and when it stops waiting for a former leader.
//!
//! A frozen leader would hold the descriptors of its requests until their deadlines. So a replica
//! that is short of descriptors evicts those requests. Otherwise they may still get a response.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

/// How long a request waits before it can be evicted. A leader that has handed over still responds.
const MIN_WAIT: Duration = Duration::from_secs(1);

/// The leaders that requests wait for. Dropping a leader's sender evicts its requests.
#[derive(Debug, Default)]
pub(super) struct Leaders {
    address: Arc<str>,
    current: watch::Sender<()>,
    former: Vec<watch::Sender<()>>,
}

impl Leaders {
    pub(super) fn is_current(&self, address: &str) -> bool {
        *self.address == *address
    }

    /// Makes the replica at `address` the current leader.
    pub(super) fn follow(&mut self, address: &str) -> Destination {
        if !self.is_current(address) {
            self.address = address.into();
            self.former.push(std::mem::take(&mut self.current));
            self.former.retain(|leader| leader.receiver_count() > 0);
        }
        Destination {
            address: Arc::clone(&self.address),
            eviction: self.current.subscribe(),
        }
    }

    pub(super) fn evict_former(&mut self) {
        self.former.clear();
    }
}

/// The leader that one request goes to.
#[derive(Clone, Debug)]
pub(super) struct Destination {
    address: Arc<str>,
    eviction: watch::Receiver<()>,
}

impl Destination {
    pub(super) fn address(&self) -> &str {
        &self.address
    }

    /// Returns the output of `work`; none if this leader's requests are evicted first.
    pub(super) async fn unless_evicted<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let earliest = Instant::now() + MIN_WAIT;
        let evicted = async {
            // No value is ever sent, so this ends when the sender is dropped.
            let _ = self.eviction.clone().changed().await;
            sleep_until(earliest).await;
        };
        tokio::select! {
            biased;
            output = work => Some(output),
            () = evicted => None,
        }
    }
}

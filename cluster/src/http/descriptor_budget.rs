//! One budget for the file descriptors that clients cause: their own connections, and those that
//! forward their writes. Neither kind can take all of it, so neither starves the other.
//!
//! ⚠ The descriptors outside the budget belong to the log, the checkpoints and the peers. A replica
//! exits if its log cannot open a file.

use std::sync::Arc;

use tokio::sync::Semaphore;

use crate::descriptors::SERVER_RESERVE;
use crate::env::DescriptorPermit;

/// The reserve under a low limit. It covers the log's 32 open segments and a few peers.
const MIN_RESERVE: usize = 96;
/// A server accepts this many clients even if its limit does not cover the reserve.
const MIN_CLIENTS: usize = 8;
/// This fraction of the reserve belongs to the budget, so a follower that is full can still forward.
const FORWARDING_DIVISOR: usize = 8;
/// A server is crowded once this many eighths of a bound are in use.
const CROWDED_EIGHTHS: usize = 7;
/// Higher limits count as this one, so that no sum overflows.
const MAX_FILE_LIMIT: u64 = 1 << 24;

#[derive(Debug)]
pub(super) struct DescriptorBudget {
    total: Bound,
    clients: Bound,
    forwarding: Bound,
}

#[derive(Debug)]
struct Bound {
    size: usize,
    free: Arc<Semaphore>,
}

impl Bound {
    fn new(size: usize) -> Self {
        let free = Arc::new(Semaphore::new(size));
        Bound { size, free }
    }

    fn is_crowded(&self) -> bool {
        (self.size - self.free.available_permits()) * 8 >= self.size * CROWDED_EIGHTHS
    }
}

impl DescriptorBudget {
    /// Returns the budget of a process that may open `file_limit` files.
    pub(super) fn new(file_limit: u64, max_clients: usize) -> Self {
        let limit = file_limit.min(MAX_FILE_LIMIT) as usize;
        let reserve = (limit / 2).clamp(MIN_RESERVE, SERVER_RESERVE as usize);
        let left = limit.saturating_sub(reserve).max(MIN_CLIENTS);
        if limit < MIN_RESERVE + MIN_CLIENTS {
            tracing::warn!(
                "the limit of {limit} descriptors is too low for the log and the peers, so this replica may exit: raise ulimit -Hn to 256 or more"
            );
        } else if left < max_clients {
            tracing::warn!("the limit of {limit} descriptors leaves {left} connections");
        }
        let total = left + reserve / FORWARDING_DIVISOR;
        DescriptorBudget {
            total: Bound::new(total),
            clients: Bound::new(left.min(max_clients)),
            forwarding: Bound::new(total / 2),
        }
    }

    /// Takes the descriptor of a client's connection, if one is free.
    pub(super) fn admit_client(&self) -> Option<DescriptorPermit> {
        let mut permits = Vec::new();
        for bound in [&self.clients, &self.total] {
            permits.push(Arc::clone(&bound.free).try_acquire_owned().ok()?);
        }
        Some(DescriptorPermit::new(permits))
    }

    /// Waits for the `count` descriptors of a connection to the leader. The caller limits the time.
    pub(super) async fn admit_link(&self, count: u32) -> DescriptorPermit {
        let mut permits = Vec::new();
        for bound in [&self.forwarding, &self.total] {
            let permit = Arc::clone(&bound.free).acquire_many_owned(count).await;
            permits.push(permit.expect("this semaphore is never closed"));
        }
        DescriptorPermit::new(permits)
    }

    /// Whether only a few more clients fit.
    pub(super) fn is_crowded(&self) -> bool {
        self.clients.is_crowded() || self.total.is_crowded()
    }
}

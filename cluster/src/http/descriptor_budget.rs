//! Counts the file descriptors of clients and of forwarding, and keeps them within the server's
//! [`Budget`].
//!
//! ⚠ The descriptors outside the budget belong to the log, the checkpoints and the peers. A replica
//! exits if its log cannot open a file.

use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

use crate::descriptors::Budget;
use crate::env::DescriptorPermit;

/// A server is crowded once this many eighths of a bound are in use.
const CROWDED_EIGHTHS: usize = 7;

#[derive(Debug)]
pub(super) struct DescriptorBudget {
    usage: Mutex<Usage>,
    /// Wakes one of the tasks that wait for the descriptors of a link.
    released: Notify,
}

#[derive(Debug)]
struct Usage {
    budget: Budget,
    /// The accepted connections. At a leader, they include the links of its followers.
    clients: usize,
    /// The descriptors of this replica's links to a leader.
    forwarding: usize,
    /// Those of them that links have yielded, but not yet returned.
    yielded: usize,
}

impl Usage {
    /// Returns how many more connections the server can accept.
    fn free_places(&self) -> usize {
        let left = self.budget.total().saturating_sub(self.forwarding);
        left.min(self.budget.max_clients())
            .saturating_sub(self.clients)
    }
}

/// The descriptors of one connection. Dropping this returns them.
#[derive(Debug)]
struct Taken {
    from: Arc<DescriptorBudget>,
    clients: usize,
    forwarding: usize,
}

impl Drop for Taken {
    fn drop(&mut self) {
        let mut usage = self.from.lock();
        usage.clients -= self.clients;
        usage.forwarding -= self.forwarding;
        usage.yielded = usage.yielded.saturating_sub(self.forwarding);
        drop(usage);
        self.from.released.notify_one();
    }
}

impl DescriptorBudget {
    pub(super) fn new(budget: Budget) -> Arc<Self> {
        Arc::new(DescriptorBudget {
            usage: Mutex::new(Usage {
                budget,
                clients: 0,
                forwarding: 0,
                yielded: 0,
            }),
            released: Notify::new(),
        })
    }

    /// Adapts the budget to the number of peers. Open connections stay open.
    pub(super) fn set_peers(&self, peers: usize) {
        let mut usage = self.lock();
        usage.budget = usage.budget.with_peers(peers);
    }

    /// Takes the descriptor of a client's connection, if one is free.
    pub(super) fn admit_client(self: &Arc<Self>) -> Option<DescriptorPermit> {
        let mut usage = self.lock();
        if usage.free_places() == 0 {
            return None;
        }
        usage.clients += 1;
        Some(DescriptorPermit::new(Taken {
            from: Arc::clone(self),
            clients: 1,
            forwarding: 0,
        }))
    }

    /// Waits for the descriptors of a link to the leader. The caller limits the time.
    pub(super) async fn admit_link(self: &Arc<Self>) -> DescriptorPermit {
        loop {
            // Register first, so that descriptors that another thread returns meanwhile are not missed.
            let mut released = pin!(self.released.notified());
            released.as_mut().enable();
            if let Some(permit) = self.try_admit_link() {
                // There may be room for the next waiting task too.
                self.released.notify_one();
                return permit;
            }
            released.await;
        }
    }

    fn try_admit_link(self: &Arc<Self>) -> Option<DescriptorPermit> {
        let mut usage = self.lock();
        let count = usage.budget.files_per_link();
        if usage.forwarding + count > usage.budget.for_forwarding(usage.clients) {
            return None;
        }
        usage.forwarding += count;
        Some(DescriptorPermit::new(Taken {
            from: Arc::clone(self),
            clients: 0,
            forwarding: count,
        }))
    }

    /// Returns whether the caller must close its link, because new clients have taken half of the
    /// last places. With a lower threshold, each health check would close a link.
    pub(super) fn yield_link(&self) -> bool {
        let mut usage = self.lock();
        let budget = usage.budget;
        let tolerated = budget.for_forwarding(usage.clients) + budget.last_places() / 2;
        let must_yield =
            usage.forwarding - usage.yielded > tolerated.max(budget.protected_forwarding());
        if must_yield {
            usage.yielded = usage
                .forwarding
                .min(usage.yielded + budget.files_per_link());
        }
        must_yield
    }

    /// Whether the accepted connections leave the last places free.
    pub(super) fn has_last_places(&self) -> bool {
        let usage = self.lock();
        usage.free_places() >= usage.budget.last_places()
    }

    /// Whether only a few more clients fit.
    pub(super) fn is_crowded(&self) -> bool {
        let usage = self.lock();
        let is_nearly_all = |used: usize, bound: usize| used * 8 >= bound * CROWDED_EIGHTHS;
        is_nearly_all(usage.clients, usage.budget.max_clients())
            || is_nearly_all(usage.clients + usage.forwarding, usage.budget.total())
    }

    fn lock(&self) -> MutexGuard<'_, Usage> {
        self.usage.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::iter;

    use super::*;

    fn budget_of_1024_files() -> Arc<DescriptorBudget> {
        DescriptorBudget::new(Budget::new(1024, usize::MAX, 1).with_peers(2))
    }

    #[test]
    fn links_leave_the_last_places_and_yield_to_new_clients() {
        let descriptors = budget_of_1024_files();
        let links: Vec<_> = iter::from_fn(|| descriptors.try_admit_link()).collect();
        assert_eq!(links.len(), 880);
        let health_check = descriptors.admit_client();
        assert!(health_check.is_some() && !descriptors.yield_link());
        let clients: Vec<_> = iter::from_fn(|| descriptors.admit_client()).collect();
        assert_eq!(clients.len(), 15);
        let yielding = links.iter().filter(|_| descriptors.yield_link()).count();
        assert_eq!(yielding, 8);
    }

    #[test]
    fn a_flood_of_clients_leaves_busy_links_their_share() {
        let descriptors = budget_of_1024_files();
        let mut links: Vec<_> = iter::from_fn(|| descriptors.try_admit_link()).collect();
        let mut clients = Vec::new();
        for _ in 0..1024 {
            clients.extend(descriptors.admit_client());
            if descriptors.yield_link() {
                links.pop();
            }
        }
        assert_eq!((clients.len(), links.len()), (608, 288));
    }

    #[test]
    fn clients_leave_descriptors_for_forwarding() {
        let descriptors = budget_of_1024_files();
        let clients: Vec<_> = iter::from_fn(|| descriptors.admit_client()).collect();
        let links: Vec<_> = iter::from_fn(|| descriptors.try_admit_link()).collect();
        assert_eq!((clients.len(), links.len()), (832, 64));
        assert!(!descriptors.yield_link());
    }

    #[test]
    fn new_peers_take_their_descriptors_from_the_budget() {
        let descriptors = budget_of_1024_files();
        descriptors.set_peers(98);
        let clients: Vec<_> = iter::from_fn(|| descriptors.admit_client()).collect();
        assert_eq!(clients.len(), 1024 - 80 - 2 * 98 - 64);
    }
}

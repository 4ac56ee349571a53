//! Bounds the bytes that a socket holds, so that no socket takes the memory that another socket needs.
//!
//! A socket always has [`OWN_BYTES`]. It gets more only while all sockets together are below their bound. So a socket
//! at its limit has unwritten answers, and regains capacity by writing them. It never waits for another socket's bytes.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::Context;

use futures_util::task::AtomicWaker;

/// The bytes that a socket may always hold, however many bytes the other sockets hold.
const OWN_BYTES: usize = 64 << 10;

/// The bytes that all sockets hold for one purpose, and their bounds.
#[derive(Debug)]
pub(super) struct Pool {
    used_bytes: AtomicUsize,
    max_bytes: usize,
    max_bytes_per_socket: usize,
}

impl Pool {
    pub(super) fn new(max_bytes: usize, max_bytes_per_socket: usize) -> Arc<Self> {
        Arc::new(Pool {
            used_bytes: AtomicUsize::new(0),
            max_bytes,
            max_bytes_per_socket,
        })
    }
}

/// One socket's part of a [`Pool`]. Clones are handles to the same part.
#[derive(Clone, Debug)]
pub(super) struct Budget(Arc<Account>);

#[derive(Debug)]
struct Account {
    pool: Arc<Pool>,
    used_bytes: AtomicUsize,
    /// The socket's task, while it waits for capacity.
    waiting: AtomicWaker,
}

impl Budget {
    pub(super) fn new(pool: &Arc<Pool>) -> Self {
        Budget(Arc::new(Account {
            pool: Arc::clone(pool),
            used_bytes: AtomicUsize::new(0),
            waiting: AtomicWaker::new(),
        }))
    }

    /// Whether the socket may take one more request or page, of any size.
    pub(super) fn has_capacity(&self) -> bool {
        let (used, pool) = (self.0.used_bytes.load(Ordering::Relaxed), &self.0.pool);
        used < OWN_BYTES
            || (used < pool.max_bytes_per_socket
                && pool.used_bytes.load(Ordering::Relaxed) < pool.max_bytes)
    }

    /// Like [`Budget::has_capacity`]. If the result is false, the task is woken when the socket releases bytes.
    pub(super) fn has_capacity_or_wake(&self, context: &Context<'_>) -> bool {
        self.has_capacity() || {
            self.0.waiting.register(context.waker());
            self.has_capacity()
        }
    }

    /// Counts `bytes` until the permit is dropped.
    pub(super) fn charge(&self, bytes: usize) -> MemoryPermit {
        self.0.used_bytes.fetch_add(bytes, Ordering::Relaxed);
        self.0.pool.used_bytes.fetch_add(bytes, Ordering::Relaxed);
        let account = Arc::clone(&self.0);
        MemoryPermit { account, bytes }
    }
}

/// Bytes that a socket holds.
#[derive(Debug)]
pub(super) struct MemoryPermit {
    account: Arc<Account>,
    bytes: usize,
}

impl MemoryPermit {
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }
}

impl Drop for MemoryPermit {
    fn drop(&mut self) {
        let MemoryPermit { account, bytes } = self;
        account.pool.used_bytes.fetch_sub(*bytes, Ordering::Relaxed);
        account.used_bytes.fetch_sub(*bytes, Ordering::Relaxed);
        account.waiting.wake();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes KiB after KiB, as long as there is room.
    fn fill(budget: &Budget) -> Vec<MemoryPermit> {
        std::iter::from_fn(|| budget.has_capacity().then(|| budget.charge(1 << 10))).collect()
    }

    #[test]
    fn a_socket_keeps_its_own_room_when_others_have_emptied_the_pool() {
        let pool = Pool::new(1000 << 10, 600 << 10);
        let sockets = [(); 3].map(|()| Budget::new(&pool));
        let [first, second, third] = sockets.each_ref().map(fill);
        assert_eq!([first.len(), second.len(), third.len()], [600, 400, 64]);
        drop((first, second));
        assert_eq!(fill(&sockets[2]).len(), 600 - 64);
    }
}

//! Bounds the work of all sockets in one round of their thread. Between two rounds the runtime looks at its timers and
//! connections, so that heartbeats do not wait behind the turns of thousands of sockets.

use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::Mutex;
use tokio::task::yield_now;

/// The most work in one round. Work is measured in bytes parsed or encoded, and this much takes a few milliseconds.
const ROUND_WORK: usize = 1 << 20;
/// The work charged for the system calls of one turn.
pub(super) const TURN_WORK: usize = 4 << 10;
/// The work charged per request, besides its bytes. So a round's sends fit into one wake-up of the consensus actor.
pub(super) const REQUEST_WORK: usize = 1 << 10;

#[derive(Debug, Default)]
pub(super) struct Rounds {
    /// The work of this round so far.
    spent: AtomicUsize,
    /// Sockets wait here for the next round, in the order of their arrival.
    queue: Mutex<()>,
}

impl Rounds {
    /// Waits until a socket may take a turn.
    pub(super) async fn admit(&self) {
        // A server with threads of its own does not delay the actors, and a queue would keep all but one thread idle.
        if Handle::current().runtime_flavor() != RuntimeFlavor::CurrentThread {
            return;
        }
        let _first = self.queue.lock().await;
        if self.spent.load(Ordering::Relaxed) >= ROUND_WORK {
            yield_now().await;
            self.spent.store(0, Ordering::Relaxed);
        }
    }

    /// Records the work of a turn.
    pub(super) fn spend(&self, work: usize) {
        self.spent.fetch_add(work, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[tokio::test]
    async fn another_task_waits_for_one_round_and_not_for_all_sockets() {
        let (rounds, turns) = (Arc::new(Rounds::default()), Arc::new(AtomicUsize::new(0)));
        let sockets = [(); 50].map(|()| {
            let (rounds, turns) = (Arc::clone(&rounds), Arc::clone(&turns));
            tokio::spawn(async move {
                rounds.admit().await;
                rounds.spend(ROUND_WORK / 4);
                turns.fetch_add(1, Ordering::Relaxed);
            })
        });
        let counted = Arc::clone(&turns);
        let other = tokio::spawn(async move { counted.load(Ordering::Relaxed) });
        assert_eq!(other.await.unwrap(), 4);
        for socket in sockets {
            socket.await.unwrap();
        }
        assert_eq!(turns.load(Ordering::Relaxed), 50);
    }
}

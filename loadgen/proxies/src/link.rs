//! The link from one replica to another: its fault, its random numbers and its counters.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use telegraft_cluster::raft::NodeId;
use telegraft_types::LinkCounts;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use crate::{Hold, LinkCut, LinkFault};

/// The most time that a throttled link makes up for if the proxy's task runs late.
const CATCH_UP: Duration = Duration::from_millis(20);

/// A piece that takes this long to send counts as throttled. A program that waits for each answer never queues pieces.
const LONG_TURN: Duration = Duration::from_millis(10);

const NO_PANIC: &str = "no holder of this lock panics";

/// The links by sender and receiver.
pub(crate) type LinkMap = BTreeMap<(NodeId, NodeId), Arc<Link>>;

/// The counters of all links together.
#[derive(Debug, Default)]
pub(crate) struct Counters {
    counts: Mutex<LinkCounts>,
    /// The bytes that proxies which pass bytes have written to their receivers.
    pub(crate) carried_bytes: AtomicU64,
}

impl Counters {
    pub(crate) fn lock(&self) -> MutexGuard<'_, LinkCounts> {
        self.counts.lock().expect(NO_PANIC)
    }
}

/// The random decisions about one frame.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FaultDecision {
    pub(crate) lost: bool,
    pub(crate) duplicated: bool,
    /// How the frame travels, and how its duplicate travels.
    pub(crate) ways: [Way; 2],
}

/// How a frame or its copy travels.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Way {
    /// The fraction of the jitter that applies, from 0 to 1.
    pub(crate) jitter: f64,
    /// Whether the next frame overtakes this one.
    pub(crate) overtaken: bool,
}

/// The link from one replica to another. All connections in this direction share it.
#[derive(Debug)]
pub(crate) struct Link {
    fault: watch::Sender<LinkFault>,
    pub(crate) hold: watch::Sender<Hold>,
    rng: Mutex<StdRng>,
    /// When the last [turn](Self::take_turn) ends.
    busy_until: Mutex<Option<Instant>>,
    pub(crate) counters: Arc<Counters>,
}

impl Link {
    pub(crate) fn new(seed: u64, from: NodeId, to: NodeId, counters: Arc<Counters>) -> Self {
        // Two odd numbers with very different bits give each link between a few replicas its own
        // seed.
        let mixed = seed
            ^ from.wrapping_mul(0x9e37_79b9_7f4a_7c15)
            ^ to.wrapping_mul(0xc2b2_ae3d_27d4_eb4f);
        Link {
            fault: watch::Sender::new(LinkFault::default()),
            hold: watch::Sender::default(),
            rng: Mutex::new(StdRng::seed_from_u64(mixed)),
            busy_until: Mutex::default(),
            counters,
        }
    }

    pub(crate) fn set(&self, fault: LinkFault) {
        // Waiting pieces take new turns under the new fault.
        let mut busy_until = self.busy_until.lock().expect(NO_PANIC);
        *busy_until = None;
        self.fault.send_replace(fault);
    }

    pub(crate) fn fault(&self) -> LinkFault {
        *self.fault.borrow()
    }

    pub(crate) fn is_silent(&self) -> bool {
        self.fault().cut == Some(LinkCut::Silent)
    }

    /// Reserves the throttled link for `length`, starting at `ready` or after all earlier turns. Returns the turn's end.
    pub(crate) fn take_turn(&self, ready: Instant, length: Duration) -> Instant {
        let mut busy_until = self.busy_until.lock().expect(NO_PANIC);
        let free = busy_until.unwrap_or(ready);
        let is_held_up = free > ready || length >= LONG_TURN;
        self.counters.lock().throttled += u64::from(is_held_up);
        let earliest = Instant::now().checked_sub(CATCH_UP).unwrap_or(ready);
        *busy_until.insert(free.max(ready).max(earliest) + length)
    }

    /// Returns the fault and notifies of its changes.
    pub(crate) fn watch(&self) -> watch::Receiver<LinkFault> {
        self.fault.subscribe()
    }

    /// Draws the decisions about the next frame. Every frame draws the same number of random
    /// numbers, so the decision for the n-th frame does not depend on earlier faults.
    pub(crate) fn draw(&self, fault: &LinkFault) -> FaultDecision {
        let mut rng = self.rng.lock().expect(NO_PANIC);
        let mut way = || Way {
            jitter: rng.random(),
            overtaken: rng.random::<f64>() < fault.reorder,
        };
        let ways = [way(), way()];
        FaultDecision {
            lost: rng.random::<f64>() < fault.loss,
            duplicated: rng.random::<f64>() < fault.duplicate,
            ways,
        }
    }

    /// Waits until the link resets its connections.
    pub(crate) async fn until_reset(&self) {
        self.until(|fault| fault.cut == Some(LinkCut::Reset)).await;
    }

    /// Waits until the link is not cut silently.
    pub(crate) async fn until_not_silent(&self) {
        self.until(|fault| fault.cut != Some(LinkCut::Silent)).await;
    }

    async fn until(&self, holds: impl FnMut(&LinkFault) -> bool) {
        let mut fault = self.watch();
        // The channel cannot close, because `self` holds its sender.
        let _ = fault.wait_for(holds).await;
    }

    /// Waits as long as a hello or a welcome takes on this link.
    pub(crate) async fn pass(&self) {
        let mut faults = self.watch();
        let arrived = Instant::now();
        let jitter = self.draw(&LinkFault::default()).ways[0].jitter;
        loop {
            let fault = *faults.borrow_and_update();
            if fault.cut != Some(LinkCut::Silent) {
                let due = arrived + fault.delay + fault.jitter.mul_f64(jitter);
                if Instant::now() >= due {
                    return;
                }
                tokio::select! {
                    () = sleep_until(due) => {}
                    _ = faults.changed() => {}
                }
            } else {
                let _ = faults.changed().await;
            }
        }
    }
}

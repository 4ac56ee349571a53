//! What all actors of a node share.

use std::sync::Arc;

use super::health::ReadFor;
use super::metrics::{LastingCounters, Metrics};
use super::state::{Fatal, Lifecycle, Shared};
use crate::env::{Env, blocking};
use crate::node::mailboxes::consensus::Lanes;
use crate::raft::NodeId;
use crate::time::Time;

/// The parts of a node that each of its actors uses. Clones are handles to the same parts.
#[derive(Clone, Debug)]
pub(crate) struct Context {
    /// This replica.
    pub(crate) id: NodeId,
    pub(crate) env: Env,
    /// The sending side of the consensus actor's mailbox.
    pub(crate) lanes: Lanes,
    pub(crate) shared: Arc<Shared>,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) lifecycle: Lifecycle,
    pub(crate) fatal: Fatal,
}

impl Context {
    /// Runs an actor's blocking work on another thread. It never returns if the node stops first, which ends the actor too.
    pub(crate) async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> T {
        match blocking(self.env.spawner.as_ref(), work).await {
            Some(done) => done,
            None => std::future::pending().await,
        }
    }

    pub(crate) fn new(id: NodeId, env: Env, lanes: Lanes, lasting: LastingCounters) -> Self {
        Context {
            id,
            env,
            lanes,
            shared: Arc::default(),
            metrics: Arc::new(Metrics::new(lasting)),
            lifecycle: Lifecycle::default(),
            fatal: Fatal::default(),
        }
    }

    /// Reads the disk on another thread; none if the node is stopping. If the read hangs, this replica counts as stalled.
    pub(crate) async fn read_disk<T: Send + 'static>(
        &self,
        purpose: ReadFor,
        read: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let _open = self.shared.health.begin_read(self.now(), purpose);
        blocking(self.env.spawner.as_ref(), read).await
    }

    /// Reads the node's monotonic clock.
    pub(crate) fn now(&self) -> Time {
        self.env.clock.now()
    }
}

//! Opens and accepts the connections of the links.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::BytesMut;
use rand::RngExt;
use tokio::sync::Semaphore;
use tokio::task::AbortHandle;

use super::{Link, receive_frames};
use crate::env::{Listener, Stream};
use crate::http::MAX_MEMBERS;
use crate::node::mailboxes::consensus::Input;
use crate::node::peers::addresses;
use crate::node::peers::handshake::{self, ConnectError, Connection};
use crate::node::peers::local::Local;
use crate::node::peers::outbox::LinkState;
use crate::raft::NodeId;

/// The pauses before connecting again: the first one and the longest one.
const REDIAL: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(500));
/// The most connections of peers at once, including those in their handshake. Each member may open a new one before its
/// old one has ended.
const MAX_CONNECTIONS: usize = 2 * MAX_MEMBERS;

impl Link {
    /// Connects to the peer and sends frames. Connects again after each error.
    pub(super) async fn stay_connected(&mut self) {
        // A restarted peer should hear from its leader within about one election timeout.
        let timeout = self.local.timing.election_timeout().shortest();
        let longest_pause = timeout.clamp(REDIAL.0, REDIAL.1);
        let mut pause = REDIAL.0;
        loop {
            let link_state = match self.connect_anywhere().await {
                Ok(connection) => {
                    tracing::debug!(peer = self.peer, "connected");
                    pause = REDIAL.0;
                    let Err(error) = self.send_frames(connection).await else {
                        return;
                    };
                    // If the lane is full, the core notices the broken link later by itself.
                    let broken = Input::Unreachable(self.peer);
                    let _ = self.local.context.lanes.peers.try_send(broken);
                    LinkState::NoAnswer(format!("{}: {error}", self.address))
                }
                Err(link_state) => link_state,
            };
            if self.frames.disconnected(&link_state) {
                let error = link_state.error().unwrap_or_default();
                tracing::warn!(peer = self.peer, "link to {error}");
            }
            tokio::time::sleep(pause.mul_f64(self.rng.random_range(0.5..1.0))).await;
            pause = (pause * 2).min(longest_pause);
            if self.frames.is_closed() {
                return;
            }
        }
    }

    /// Connects to the peer at the first of its addresses that works. The handshake makes sure that it is the right replica.
    async fn connect_anywhere(&mut self) -> Result<Connection, LinkState> {
        let (mut reasons, mut is_refused) = (Vec::new(), false);
        let mut is_of_other_cluster = false;
        for address in &addresses::to_try(&self.local, self.peer, &self.address) {
            match handshake::connect(&self.local, self.peer, address, self.is_unknown).await {
                Ok(connection) => {
                    self.is_unknown = false;
                    self.frames.connected(address, connection.newest_kind);
                    return Ok(connection);
                }
                Err(error) => {
                    is_refused |= error.is_refusal();
                    is_of_other_cluster |= matches!(error, ConnectError::OtherCluster(_));
                    reasons.push(format!("{address}: {error}"));
                }
            }
        }
        self.is_unknown = is_refused;
        let reason = reasons.join("; ");
        Err(if is_of_other_cluster {
            LinkState::OtherCluster(reason)
        } else if is_refused {
            LinkState::Refused(reason)
        } else {
            LinkState::NoAnswer(reason)
        })
    }
}

/// Accepts peers' connections until the node stops.
pub(crate) async fn accept(local: Arc<Local>, listener: Box<dyn Listener>) {
    let context = &local.context;
    let lifecycle = context.lifecycle.clone();
    let permits = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    let latest: NewestConnections = Arc::default();
    let accepting = async {
        loop {
            let stream = match listener.accept().await {
                Ok(stream) => stream,
                Err(error) => {
                    tracing::warn!("cannot accept a peer's connection: {error}");
                    // The process probably has no file descriptors left. Wait until some are closed.
                    tokio::time::sleep(REDIAL.1).await;
                    continue;
                }
            };
            let Ok(permit) = Arc::clone(&permits).try_acquire_owned() else {
                context.metrics.reject_peer("too-many-connections");
                continue;
            };
            let (local, securing) = (Arc::clone(&local), listener.secure(stream));
            let latest = Arc::clone(&latest);
            let (ours, theirs) = tokio::sync::oneshot::channel();
            let task = context.env.spawner.spawn(Box::pin(async move {
                match (theirs.await, securing.await) {
                    (Ok(abort), Ok(stream)) => listen(local, stream, &latest, abort).await,
                    (_, Err(error)) => handshake::note_failed_tls(&local, &error),
                    (Err(_), Ok(_)) => {}
                }
                drop(permit);
            }));
            // The task registers its handle, so that a newer connection of the same peer can end it.
            let _ = ours.send(task.abort_handle());
        }
    };
    lifecycle.until_stopped(accepting).await;
    let mut latest = latest.lock().expect("no holder of this lock panics");
    for (_, task) in std::mem::take(&mut *latest) {
        task.abort();
    }
}

/// The task of each peer's newest connection. A new connection replaces the earlier one, which may be half open.
type NewestConnections = Arc<Mutex<BTreeMap<NodeId, AbortHandle>>>;

/// Makes the handshake on an accepted connection, and reads its frames.
async fn listen(
    local: Arc<Local>,
    mut stream: Box<dyn Stream>,
    latest: &NewestConnections,
    myself: AbortHandle,
) {
    let mut input = BytesMut::new();
    let Some(peer) = handshake::welcome(&local, &mut stream, &mut input).await else {
        return;
    };
    {
        let mut latest = latest.lock().expect("no holder of this lock panics");
        if let Some(older) = latest.insert(peer, myself) {
            older.abort();
        }
    }
    receive_frames(&local, peer, stream, input).await;
}

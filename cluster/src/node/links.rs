//! Connections to and from peers.
//!
//! Each replica connects to each other one, and sends only on the connections that it opened. Frames
//! for a peer wait in its [`Outbox`].

use std::collections::BTreeMap;
use std::io;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::BytesMut;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::Semaphore;
use tokio::task::{AbortHandle, JoinHandle};
use tokio::time::timeout;

use super::applier::Ask;
use super::directories;
use super::handshake::{self, ConnectError};
use super::local::Local;
use super::mailbox::Input;
use super::outbox::{Outbox, Outgoing, outbox};
use super::wire::{Frame, ReadError, WireError, read_frame};
use crate::codec::DecodeError;
use crate::env::{Listener, Stream};
use crate::http::MAX_MEMBERS;
use crate::log::USE_LATER;
use crate::raft::NodeId;

/// About how much to write to a connection at once, in bytes.
const WRITE_BYTES: usize = 512 << 10;
/// How long a peer may take to accept a connection, or to take bytes from it.
const IO_TIMEOUT: Duration = Duration::from_secs(3);
/// The pauses before connecting again: the first one and the longest one.
const REDIAL: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(500));
/// The most connections of peers at once, including those in their handshake. Each member may open a new one before its
/// old one has ended.
const MAX_CONNECTIONS: usize = 2 * MAX_MEMBERS;

/// Starts the link to `peer` and returns its outbox and its task.
pub(crate) fn dial(local: &Arc<Local>, peer: NodeId, address: String) -> (Outbox, JoinHandle<()>) {
    let context = &local.context;
    let (outbox, frames) = outbox(Arc::clone(&context.metrics));
    let seed = context.env.seed ^ peer.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let link = Link {
        local: Arc::clone(local),
        peer,
        address,
        frames,
        is_unknown: false,
        rng: StdRng::seed_from_u64(seed),
    };
    let task = context.env.spawner.spawn(Box::pin(link.run()));
    (outbox, task)
}

/// Stops the node when a link panics: the peer would never hear of this replica again.
impl Drop for Link {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let reason = format!("the link to replica {} has panicked", self.peer);
            self.local.context.fatal.raise(reason);
        }
    }
}

/// The link to one peer.
#[derive(Debug)]
struct Link {
    local: Arc<Local>,
    peer: NodeId,
    address: String,
    frames: Outgoing,
    /// Whether the peer may not know this replica, because it has refused it.
    is_unknown: bool,
    rng: StdRng,
}

impl Link {
    async fn run(mut self) {
        let life = self.local.context.life.clone();
        life.until_stopped(self.stay_connected()).await;
    }

    /// Connects to the peer and sends frames. Connects again after each error.
    async fn stay_connected(&mut self) {
        let mut pause = REDIAL.0;
        let mut last_error = String::new();
        loop {
            let error = match self.connect().await {
                Ok(stream) => {
                    tracing::debug!(peer = self.peer, "connected");
                    pause = REDIAL.0;
                    last_error.clear();
                    self.frames.connected();
                    let error = self.send_frames(stream).await;
                    self.frames.disconnected();
                    // If the lane is full, the core notices the broken link later by itself.
                    let broken = Input::Unreachable(self.peer);
                    let _ = self.local.context.lanes.peers.try_send(broken);
                    error.to_string()
                }
                Err(error) => error.to_string(),
            };
            if error != last_error {
                tracing::warn!(peer = self.peer, address = self.address, "link: {error}");
                last_error = error;
            }
            tokio::time::sleep(pause.mul_f64(self.rng.random_range(0.5..1.0))).await;
            pause = (pause * 2).min(REDIAL.1);
        }
    }

    async fn connect(&mut self) -> Result<Box<dyn Stream>, ConnectError> {
        let transport = &self.local.context.env.transport;
        let mut stream = timeout(IO_TIMEOUT, transport.connect(self.address.clone()))
            .await
            .map_err(|_| ConnectError::ConnectTimeout)?
            .map_err(ConnectError::Connect)?;
        let shared = &self.local.context.shared;
        let own_id = self.local.context.id;
        let own_address = if self.is_unknown {
            shared.members().all().get(&own_id).map(ToString::to_string)
        } else {
            None
        };
        let introduced = handshake::introduce(&self.local, self.peer, own_address, &mut stream);
        let introduced = introduced.await;
        self.is_unknown = matches!(introduced, Err(ConnectError::Refused(_)));
        introduced?;
        Ok(stream)
    }

    /// Sends frames until the connection breaks. Frames that wait at the same time are sent together.
    async fn send_frames(&mut self, mut stream: Box<dyn Stream>) -> io::Error {
        let mut buffer = Vec::new();
        let mut more_peers = pin!(directories::news(&self.local, 0));
        let mut nothing = [0; 1];
        loop {
            let first = tokio::select! {
                biased;
                // ⚠ This comes first, so the peer knows a replica's directory before the entry that lets it vote.
                known = &mut more_peers => {
                    more_peers.set(directories::news(&self.local, known.len()));
                    Frame::Directories(known)
                }
                Some(frame) = self.frames.next() => frame,
                // The peer sends nothing on this connection, so reading only detects its end.
                read = stream.read(&mut nothing) => {
                    return match read {
                        Err(error) => error,
                        Ok(0) => io::Error::new(io::ErrorKind::UnexpectedEof, "closed by the peer"),
                        Ok(_) => io::Error::new(io::ErrorKind::InvalidData, "unexpected bytes"),
                    };
                }
            };
            let mut next = Some(first);
            while let Some(frame) = next {
                frame.encode(&mut buffer);
                if buffer.len() >= WRITE_BYTES {
                    break;
                }
                next = self.frames.try_next();
            }
            match timeout(IO_TIMEOUT, stream.write_all(&buffer)).await {
                Ok(Ok(())) => {}
                Ok(Err(error)) => return error,
                Err(_) => {
                    return io::Error::new(io::ErrorKind::TimedOut, "the peer takes no bytes");
                }
            }
            buffer.clear();
            buffer.shrink_to(2 * WRITE_BYTES);
        }
    }
}

/// Accepts peers' connections until the node stops.
pub(crate) async fn accept(local: Arc<Local>, listener: Box<dyn Listener>) {
    let context = &local.context;
    let life = context.life.clone();
    let permits = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    let latest: Latest = Arc::default();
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
            let local_clone = Arc::clone(&local);
            let latest = Arc::clone(&latest);
            let (ours, theirs) = tokio::sync::oneshot::channel();
            let task = context.env.spawner.spawn(Box::pin(async move {
                if let Ok(abort) = theirs.await {
                    listen(local_clone, stream, &latest, abort).await;
                }
                drop(permit);
            }));
            // The task registers its handle, so that a newer connection of the same peer can end it.
            let _ = ours.send(task.abort_handle());
        }
    };
    life.until_stopped(accepting).await;
    let mut latest = latest.lock().expect("no holder of this lock panics");
    for (_, task) in std::mem::take(&mut *latest) {
        task.abort();
    }
}

/// The newest connection of each peer. It replaces the earlier one, which may be half open.
type Latest = Arc<Mutex<BTreeMap<NodeId, AbortHandle>>>;

/// Reads from one connection until it breaks or sends something wrong.
async fn listen(
    local: Arc<Local>,
    mut stream: Box<dyn Stream>,
    latest: &Latest,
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
    let mut goes_on = true;
    while goes_on {
        match read_frame(&mut stream, &mut input, Frame::decode).await {
            Ok(frame) => goes_on = deliver(&local, peer, frame),
            Err(ReadError::Io(error)) => {
                tracing::debug!(peer, "a peer's connection ended: {error}");
                return;
            }
            Err(ReadError::Wire(WireError::Decode(error @ DecodeError::Later { .. }))) => {
                return local.context.fatal.raise(format!(
                    "a later telegraft wrote this: an entry from replica {peer} ({error}). \
                     {USE_LATER}"
                ));
            }
            Err(error) => {
                local.context.metrics.reject_peer(error.reason());
                tracing::warn!(peer, "a peer's connection was dropped: {error}");
                return;
            }
        }
    }
}

/// Passes a peer's frame to the actor that handles it. Drops the frame if a lane is full, because Raft
/// sends it again. Returns whether the connection may go on.
fn deliver(local: &Local, from: NodeId, frame: Frame) -> bool {
    let context = &local.context;
    let dropped = match frame {
        Frame::Raft(message) => {
            let input = Input::Peer { from, message };
            context.lanes.peers.try_send(input).is_err()
        }
        Frame::Applied { index, digest } => local
            .asks
            .try_send(Ask::Report {
                from,
                index,
                digest,
            })
            .is_err(),
        Frame::Diverged { index } => {
            context.shared.set_diverged(index);
            false
        }
        Frame::Transfer(message) => local.transfers.try_send((from, message)).is_err(),
        Frame::Directories(theirs) => {
            return directories::learn(local, from, theirs);
        }
    };
    if dropped {
        context.metrics.drop_frame("mailbox");
    }
    true
}

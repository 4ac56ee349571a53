//! Connections to and from peers.
//!
//! Each replica connects to each other one, and sends only on the connections that it opened. Frames
//! for a peer wait in its [`Outbox`].

mod connect;
mod heartbeat;

use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use rand::SeedableRng;
use rand::rngs::StdRng;
use telegraft_types::LONGEST_PROMISE;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::handshake::Connection;
use super::local::Local;
use super::loss::LinkLoss;
use super::outbox::{Outbox, Outgoing, outbox};
use super::wire::{Frame, ReadError, WireError, read_more};
use super::{directories, member_status};
use crate::codec::DecodeError;
use crate::env::Stream;
use crate::log::USE_LATER;
use crate::node::mailboxes::applier::ApplierRequest;
use crate::node::mailboxes::consensus::Input;
use crate::node::shared::metrics::Metrics;
use crate::raft::{Body, NodeId};
pub(crate) use connect::accept;
use heartbeat::LastHeartbeat;

/// About how much to write to a connection at once, in bytes.
const WRITE_BYTES: usize = 512 << 10;
/// How long a write to a connection may wait for the peer to accept any bytes.
const IO_TIMEOUT: Duration = Duration::from_secs(3);

/// Starts the link to `peer` and returns its outbox and its task. The link ends when the outbox is dropped and empty.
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
        loss: local.loss.on_link(context.id, peer),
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
    /// The peer's address in the log.
    address: String,
    frames: Outgoing,
    /// Whether the peer has refused the last connection, and so may not know that this replica is a member.
    is_unknown: bool,
    rng: StdRng,
    loss: LinkLoss,
}

impl Link {
    async fn run(mut self) {
        let lifecycle = self.local.context.lifecycle.clone();
        lifecycle.until_stopped(self.stay_connected()).await;
    }

    /// Sends frames until the outbox is dropped or the connection breaks. Frames that wait at the same time are sent together.
    async fn send_frames(&mut self, connection: Connection) -> io::Result<()> {
        let mut stream = connection.stream;
        let mut buffer = Vec::new();
        let metrics = &self.local.context.metrics;
        let shortest = self.local.timing.election_timeout().shortest();
        let announcement = Frame::Timeout(shortest);
        if shortest < LONGEST_PROMISE && announcement.is_understood(connection.newest_kind) {
            // The announcement is sent together with the first frame.
            announcement.encode(&mut buffer);
        }
        let mut more_peers = pin!(directories::wait_for_more(&self.local, 0));
        let mut nothing = [0; 1];
        loop {
            let first = tokio::select! {
                biased;
                // ⚠ Send directories first, so that the peer knows a replica's directory before the entry that lets it vote.
                known = &mut more_peers => {
                    more_peers.set(directories::wait_for_more(&self.local, known.len()));
                    Frame::Directories(known)
                }
                frame = self.frames.next() => match frame {
                    Some(frame) => frame,
                    None => return Ok(()),
                },
                // The peer sends nothing on this connection, so reading only detects its end.
                read = stream.read(&mut nothing) => {
                    return Err(match read? {
                        0 => io::Error::new(io::ErrorKind::UnexpectedEof, "closed by the peer"),
                        _ => io::Error::new(io::ErrorKind::InvalidData, "unexpected bytes"),
                    });
                }
            };
            let mut next = Some(first);
            while let Some(frame) = next {
                transmit(&frame, &mut self.loss, metrics, &mut buffer);
                if buffer.len() >= WRITE_BYTES {
                    break;
                }
                next = self.frames.try_next();
            }
            let mut rest = buffer.as_slice();
            while !rest.is_empty() {
                if unless_stuck(stream.write_buf(&mut rest)).await? == 0 {
                    return Err(io::ErrorKind::WriteZero.into());
                }
            }
            // TLS keeps the last bytes if the socket is full, until they are flushed.
            unless_stuck(stream.flush()).await?;
            buffer.clear();
            buffer.shrink_to(2 * WRITE_BYTES);
        }
    }
}

/// Appends a frame to a connection's buffer, unless it is lost. A lost message counts as sent.
fn transmit(frame: &Frame, loss: &mut LinkLoss, metrics: &Metrics, buffer: &mut Vec<u8>) {
    // ⚠ Only Raft's messages may be lost. Other frames rely on the connection to deliver them.
    if matches!(frame, Frame::Raft(_)) {
        metrics.raft_messages_sent.inc();
        if loss.drops_next() {
            return metrics.drop_frame("loss");
        }
    }
    frame.encode(buffer);
}

/// Gives a write up after [`IO_TIMEOUT`].
async fn unless_stuck<T>(write: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    let written = timeout(IO_TIMEOUT, write).await;
    written.map_err(|_| io::Error::new(io::ErrorKind::TimedOut, "the peer takes no bytes"))?
}

/// Reads from one connection until it breaks or sends something wrong.
async fn receive_frames(
    local: &Local,
    peer: NodeId,
    mut stream: Box<dyn Stream>,
    mut input: BytesMut,
) {
    // ⚠ Each connection begins with the longest promise: the peer may have restarted with another timeout or version.
    let mut promise = LONGEST_PROMISE;
    let mut heartbeat = LastHeartbeat::default();
    loop {
        match Frame::decode(&mut input) {
            Ok(Some(frame)) => {
                heartbeat.note(local.context.now(), &frame);
                if !deliver(local, peer, frame, &mut promise).await {
                    return;
                }
            }
            Ok(None) => {
                if !input.is_empty()
                    && let Some(message) =
                        heartbeat.repeat(local.context.now(), promise, input.len())
                {
                    let repeat = Input::Peer {
                        from: peer,
                        message,
                        promise,
                        is_repeat: true,
                    };
                    // Sending fails if the node has stopped.
                    let _ = local.context.lanes.peers.send(repeat).await;
                }
                if let Err(error) = read_more(&mut stream, &mut input).await {
                    tracing::debug!(peer, "a peer's connection ended: {error}");
                    return;
                }
            }
            Err(WireError::Decode(error @ DecodeError::Later { .. })) => {
                return local.context.fatal.raise(format!(
                    "a later telegraft wrote this: an entry from replica {peer} ({error}). \
                     {USE_LATER}"
                ));
            }
            Err(error) => {
                tracing::warn!(peer, "a peer's connection was dropped: {error}");
                return local
                    .context
                    .metrics
                    .reject_peer(ReadError::Wire(error).reason());
            }
        }
    }
}

/// Passes a peer's frame to the actor that handles it. `promise` is how long the peer's lease needs this replica to grant
/// no vote. Returns whether the connection may stay open.
///
/// Waits for space in the mailbox of the consensus actor, which never blocks. The other actors may wait for a disk, so
/// their frames are dropped if their mailboxes are full.
async fn deliver(local: &Local, from: NodeId, frame: Frame, promise: &mut Duration) -> bool {
    let context = &local.context;
    let delivered = match frame {
        Frame::Raft(message) => {
            let campaigns = matches!(message.body, Body::RequestVote { pre_vote: true, .. });
            if campaigns && context.shared.is_stranger(from) {
                // The sender does not know that it was removed. Close the connection, so that its next handshake tells it.
                return false;
            }
            let input = Input::Peer {
                from,
                message,
                promise: *promise,
                is_repeat: false,
            };
            to_consensus(local, input).await
        }
        Frame::Applied { index, digest } => local
            .applier_requests
            .try_send(ApplierRequest::Report {
                from,
                index,
                digest,
            })
            .or(Err(Dropped)),
        Frame::Diverged { index } => {
            context.shared.set_diverged(index);
            Ok(())
        }
        Frame::Transfer(message) => local.transfers.try_send((from, message)).or(Err(Dropped)),
        Frame::StaleCopy(to) => {
            member_status::mark_stale_copy(local, from, to);
            to_consensus(local, Input::StaleCopy(to)).await
        }
        Frame::Disk { is_full } => to_consensus(local, Input::Disk { from, is_full }).await,
        Frame::ReadHangs => to_consensus(local, Input::ReadHangs(from)).await,
        Frame::Timeout(shortest) => {
            *promise = shortest.min(LONGEST_PROMISE);
            Ok(())
        }
        Frame::Directories(theirs) => {
            return directories::learn(local, from, theirs);
        }
    };
    if delivered.is_err() {
        context.metrics.drop_frame("mailbox");
    }
    true
}

/// A frame has not reached its actor, whose mailbox is full or closed.
struct Dropped;

async fn to_consensus(local: &Local, input: Input) -> Result<(), Dropped> {
    local.context.lanes.peers.send(input).await.or(Err(Dropped))
}

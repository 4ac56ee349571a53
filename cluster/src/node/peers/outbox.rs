//! The mailbox of a link: frames that wait for the connection to a peer.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU8, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use tokio::sync::mpsc;

use super::wire::{Frame, Transfer};
use crate::node::settings::bounds::MAX_WINDOW_BYTES;
use crate::node::shared::metrics::Metrics;
use crate::raft::{Body, Message, NodeId};

/// The most waiting frames for one peer in each lane. While a slow link carries one window of entries, a nearby majority
/// can answer thousands of rounds of heartbeats, and each round queues a frame for this peer too.
const MAX_FRAMES: usize = 16 << 10;
/// The most waiting entries for one peer, in bytes: a window of AppendEntries, and room for its last message and for pieces
/// of a checkpoint.
const MAX_BYTES: usize = MAX_WINDOW_BYTES + (8 << 20);

/// The sending side of a link. Votes, answers and reads overtake entries. AppendEntries never overtake
/// each other: a heartbeat names the last entry sent before it, and the follower would refuse the
/// heartbeat if it arrived first. Frames with entries count as heartbeats, so a long queue of them
/// does not depose the leader.
#[derive(Clone, Debug)]
pub(crate) struct Outbox {
    urgent: mpsc::Sender<Frame>,
    entries: mpsc::Sender<Frame>,
    state: Arc<State>,
    metrics: Arc<Metrics>,
}

/// The state of the connection to a peer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum LinkState {
    /// The link has not tried yet.
    #[default]
    Unknown,
    /// The link is connected to this address.
    At(String),
    /// Nothing answers at the peer's address, for this reason. The peer may be starting.
    NoAnswer(String),
    /// A program other than a replica answers at the address, or the two replicas refuse each other, for this reason.
    Refused(String),
    /// The peer refuses for this reason, because its cluster id is unrelated to this replica's.
    OtherCluster(String),
}

impl LinkState {
    /// Why the link is down, if it has failed.
    pub(crate) fn error(&self) -> Option<&str> {
        match self {
            LinkState::Unknown | LinkState::At(_) => None,
            LinkState::NoAnswer(reason)
            | LinkState::Refused(reason)
            | LinkState::OtherCluster(reason) => Some(reason),
        }
    }
}

/// What both sides of a link share.
#[derive(Debug, Default)]
struct State {
    /// The length of the waiting entries, in bytes.
    bytes: AtomicUsize,
    /// The newest kind of frame that the peer understands; 0 while the link is down.
    newest_kind: AtomicU8,
    link_state: Mutex<LinkState>,
}

impl State {
    fn link_state(&self) -> MutexGuard<'_, LinkState> {
        self.link_state
            .lock()
            .expect("no holder of this lock panics")
    }
}

/// The outboxes of the links, by peer.
pub(crate) type Outboxes = Arc<BTreeMap<NodeId, Outbox>>;

/// The receiving side of an [`Outbox`], from which the link takes the frames to send.
#[derive(Debug)]
pub(super) struct Outgoing {
    urgent: mpsc::Receiver<Frame>,
    entries: mpsc::Receiver<Frame>,
    state: Arc<State>,
}

/// Makes both sides of a link.
pub(super) fn outbox(metrics: Arc<Metrics>) -> (Outbox, Outgoing) {
    let (urgent, urgent_rx) = mpsc::channel(MAX_FRAMES);
    let (entries, entries_rx) = mpsc::channel(MAX_FRAMES);
    let state = Arc::default();
    let outgoing = Outgoing {
        urgent: urgent_rx,
        entries: entries_rx,
        state: Arc::clone(&state),
    };
    let outbox = Outbox {
        urgent,
        entries,
        state,
        metrics,
    };
    (outbox, outgoing)
}

impl Outbox {
    /// Queues a frame. Returns false if the frame was dropped, because the link is down, the peer would not
    /// understand it, or a bound was reached.
    pub(crate) fn send(&self, frame: Frame) -> bool {
        if !frame.is_understood(self.state.newest_kind.load(Ordering::Relaxed)) {
            return false;
        }
        let weight = weight(&frame);
        if self.state.bytes.load(Ordering::Relaxed) + weight > MAX_BYTES {
            self.metrics.drop_frame("outbox-bytes");
            return false;
        }
        let in_order = matches!(
            frame,
            // A long piece of a checkpoint must not overtake a vote.
            Frame::Transfer(_)
                | Frame::Raft(Message {
                    body: Body::AppendEntries { .. },
                    ..
                })
        );
        let lane = if in_order {
            &self.entries
        } else {
            &self.urgent
        };
        self.state.bytes.fetch_add(weight, Ordering::Relaxed);
        let sent = lane.try_send(frame).is_ok();
        if !sent {
            self.state.bytes.fetch_sub(weight, Ordering::Relaxed);
            self.metrics.drop_frame("outbox-frames");
        }
        sent
    }

    /// Whether the link reaches its peer.
    pub(crate) fn link_state(&self) -> LinkState {
        self.state.link_state().clone()
    }
}

impl Outgoing {
    /// Waits for the next frame. Returns none once the outbox is dropped and all frames are taken.
    pub(super) async fn next(&mut self) -> Option<Frame> {
        let frame = tokio::select! {
            biased;
            Some(frame) = self.urgent.recv() => frame,
            Some(frame) = self.entries.recv() => frame,
            else => return None,
        };
        self.taken(&frame);
        Some(frame)
    }

    /// Returns the next frame, if one is waiting.
    pub(super) fn try_next(&mut self) -> Option<Frame> {
        let frame = self.urgent.try_recv().or_else(|_| self.entries.try_recv());
        let frame = frame.ok()?;
        self.taken(&frame);
        Some(frame)
    }

    fn taken(&self, frame: &Frame) {
        self.state.bytes.fetch_sub(weight(frame), Ordering::Relaxed);
    }

    /// Whether the outbox was dropped.
    pub(super) fn is_closed(&self) -> bool {
        self.urgent.is_closed()
    }

    /// Records that the link is up, and which kinds of frames the peer understands. Only then does the outbox accept frames.
    pub(super) fn connected(&self, address: &str, newest_kind: u8) {
        self.state.newest_kind.store(newest_kind, Ordering::Relaxed);
        *self.state.link_state() = LinkState::At(address.to_owned());
    }

    /// Records why the link is down, and drops the waiting frames. Returns whether the reason is new.
    pub(super) fn disconnected(&mut self, link_state: &LinkState) -> bool {
        self.state.newest_kind.store(0, Ordering::Relaxed);
        while self.try_next().is_some() {}
        std::mem::replace(&mut *self.state.link_state(), link_state.clone()) != *link_state
    }
}

/// The length of a frame's entries or of its piece of a checkpoint, in bytes.
fn weight(frame: &Frame) -> usize {
    match frame {
        Frame::Raft(Message {
            body: Body::AppendEntries { entries, .. },
            ..
        }) => entries.iter().map(|entry| entry.encoded_len()).sum(),
        Frame::Transfer(Transfer::Piece(piece)) => piece.bytes.len(),
        _ => 0,
    }
}

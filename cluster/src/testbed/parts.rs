//! Private parts of a replica, opened for the benchmarks in `cluster/benches/`.

use bytes::BytesMut;
use tokio::sync::oneshot;

use crate::node::mailboxes::consensus::{ClientInput, Input, Lanes, Mailbox, mailbox};
use crate::node::peers::wire;
use crate::node::{Bounds, Mailbox as Kind};
use crate::raft::{Message, Status};

/// A message as replicas send it to each other.
#[derive(Debug)]
pub struct Frame(wire::Frame);

impl Frame {
    /// Returns the frame that carries a message of the Raft core.
    pub fn new(message: Message) -> Self {
        Frame(wire::Frame::Raft(message))
    }

    /// Appends the encoded frame to `out`.
    pub fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
    }

    /// Takes a frame from the front of `input`, or returns none if it is incomplete or damaged.
    pub fn decode(input: &mut BytesMut) -> Option<Self> {
        wire::Frame::decode(input).ok().flatten().map(Frame)
    }
}

/// The mailbox of a replica's consensus actor.
#[derive(Debug)]
pub struct ConsensusMailbox {
    lanes: Lanes,
    mailbox: Mailbox,
    inputs: Vec<Input>,
}

impl ConsensusMailbox {
    /// Returns an empty mailbox.
    pub fn new(kind: Kind) -> Self {
        let (lanes, mailbox) = mailbox(kind, Bounds::default());
        ConsensusMailbox {
            lanes,
            mailbox,
            inputs: Vec::new(),
        }
    }
    /// Puts a client's request into the mailbox. Returns false if the mailbox is full.
    pub fn put(&self, reply: oneshot::Sender<Status>) -> bool {
        let input = Input::Client(ClientInput::Status(reply));
        self.lanes.ask(input).is_ok()
    }

    /// Waits for messages, and drops those that the actor would take at one wake-up. Returns their number.
    pub async fn take(&mut self) -> usize {
        self.mailbox.receive(&mut self.inputs).await;
        self.inputs.drain(..).count()
    }
}

//! Private parts of a replica, opened for the benchmarks in `cluster/benches/`.

use tokio::sync::oneshot;

use crate::node::mailboxes::consensus::{ClientInput, Input, Lanes, Mailbox, mailbox};
use crate::node::{Bounds, Mailbox as Kind};
use crate::raft::Status;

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

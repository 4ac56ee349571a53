//! Outgoing messages. Some must wait until the term and vote that they depend on are durable.

use std::mem;

use super::explore::{self, Fingerprint};
use super::message::{Envelope, Message};
use super::types::NodeId;

/// Messages that may leave, and messages that wait for the newest term and vote to be durable.
#[derive(Clone, Debug, Default)]
pub(super) struct Outbox {
    ready: Vec<Envelope>,
    held: Vec<Envelope>,
    /// The batch that carries the newest term and vote; 0 if they were durable at the start.
    needs: u64,
    /// Terms and votes of the batches up to this one are durable.
    through: u64,
}

impl Outbox {
    /// Sends a message as soon as the newest term and vote are durable.
    ///
    /// Of the waiting messages, only the newest of each kind is kept for each peer. The others count as lost, so memory
    /// does not grow while the disk hangs.
    pub(super) fn send(&mut self, to: NodeId, message: Message) {
        if !self.has_unsynced_hard_state() {
            return self.send_at_once(to, message);
        }
        let kind = mem::discriminant(&message.body);
        self.held
            .retain(|held| held.to != to || mem::discriminant(&held.message.body) != kind);
        self.held.push(Envelope { to, message });
    }

    /// Sends a message that does not depend on the durable term and vote.
    pub(super) fn send_at_once(&mut self, to: NodeId, message: Message) {
        self.ready.push(Envelope { to, message });
    }

    /// Records that the term or vote has changed and that `batch` will carry it.
    pub(super) fn wait_for(&mut self, batch: u64) {
        self.needs = batch;
    }

    /// Whether the newest term and vote are not durable yet.
    pub(super) fn has_unsynced_hard_state(&self) -> bool {
        self.through < self.needs
    }

    /// Releases waiting messages: the terms and votes of the batches up to `through` are durable.
    pub(super) fn completed(&mut self, through: u64) {
        self.through = self.through.max(through);
        if !self.has_unsynced_hard_state() {
            self.ready.append(&mut self.held);
        }
    }

    /// Drops the waiting messages, because they belong to an earlier term.
    pub(super) fn forget_held(&mut self) {
        self.held.clear();
    }

    pub(super) fn take(&mut self) -> Vec<Envelope> {
        mem::take(&mut self.ready)
    }

    /// Hashes the waiting messages. Batch numbers are hashed as their distance from `next_batch`.
    pub(super) fn fingerprint(&self, next_batch: u64, out: &mut Fingerprint) {
        let Outbox {
            ready,
            held,
            needs,
            through,
        } = self;
        debug_assert!(ready.is_empty(), "the effects have been taken");
        // Once the needed batch is durable, both numbers no longer matter.
        out.number(if through >= needs {
            0
        } else {
            1 + next_batch - needs
        });
        // At most one message of each kind waits for each peer.
        let mut held: Vec<_> = held
            .iter()
            .filter(|held| (out.matters)(&held.message))
            .map(|held| ((out.name)(held.to), &held.message))
            .collect();
        held.sort_by_key(|(to, message)| (*to, explore::kind(&message.body)));
        for (to, message) in held {
            out.number(to);
            out.message(message);
        }
        out.number(0);
    }
}

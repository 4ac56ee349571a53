//! Measures how full the mailbox is, and how long heartbeats take.

use std::collections::VecDeque;

use crate::node::mailboxes::consensus::Mailbox;
use crate::node::shared::metrics::Metrics;
use crate::raft::{Body, Message, Term};
use crate::time::Time;

/// The most heartbeats that wait for an answer. Further ones are not measured.
const MAX_OPEN: usize = 64;

/// The heartbeats that no follower has answered yet.
#[derive(Debug, Default)]
pub(super) struct Heartbeats {
    /// The term and the round of the last heartbeat that was sent.
    newest: (Term, u64),
    open: VecDeque<((Term, u64), Time)>,
}

impl Heartbeats {
    /// Records a message that this replica sends.
    pub(super) fn sent(&mut self, message: &Message, now: Time) {
        let Heartbeats { newest, open } = self;
        if let Body::AppendEntries { round, .. } = message.body
            && (message.term, round) > *newest
        {
            *newest = (message.term, round);
            open.retain(|((term, _), _)| *term == message.term);
            if open.len() < MAX_OPEN {
                open.push_back((*newest, now));
            }
        }
    }

    /// Records a message that this replica has received.
    pub(super) fn received(&mut self, message: &Message, now: Time, metrics: &Metrics) {
        let Body::AppendReply { round, .. } = message.body else {
            return;
        };
        let is_answered =
            |((term, sent), _): &mut ((Term, u64), Time)| *term == message.term && *sent <= round;
        while let Some((_, at)) = self.open.pop_front_if(is_answered) {
            metrics.heartbeat.observe(now.since(at).as_secs_f64());
        }
    }
}

/// Records the batch size and the mailbox's depth at a wake-up at which the actor took `taken` messages.
pub(super) fn wake_up(taken: usize, mailbox: &Mailbox, metrics: &Metrics) {
    if taken > 0 {
        metrics.batch.observe(taken as f64);
        metrics
            .mailbox_depth
            .observe((taken + mailbox.len()) as f64);
    }
}

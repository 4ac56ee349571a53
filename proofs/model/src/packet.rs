//! Messages between replicas.

use std::hash::Hasher;

use telegraft_raft::{AppendResult, Body, Fingerprint, Message, NodeId};

use crate::bounds::Bounds;
use crate::names::{Fingerprints, Namings, identity};

/// A message with its sender and receiver.
#[derive(Debug)]
pub(crate) struct Packet {
    pub(crate) from: NodeId,
    pub(crate) to: NodeId,
    pub(crate) message: Message,
    pub(crate) fingerprints: Fingerprints,
}

impl Packet {
    /// A hash that identifies a packet, and its hash under each naming of the replicas.
    pub(crate) fn hashes(
        from: NodeId,
        to: NodeId,
        message: &Message,
        bounds: &Bounds,
        namings: &Namings,
    ) -> (u128, Fingerprints) {
        let content = |hasher: &mut dyn Hasher, name: &dyn Fn(NodeId) -> NodeId| {
            hasher.write_u64(name(from));
            hasher.write_u64(name(to));
            let mut out = Fingerprint {
                hasher,
                name,
                reads: bounds.reads > 0,
                matters: &|_| true,
            };
            out.message(message);
        };
        (identity(content), namings.fingerprints(content))
    }
}

/// Removes the round from a message.
pub(crate) fn forget_round(message: &mut Message) {
    if let Body::AppendEntries { round, .. } | Body::AppendReply { round, .. } = &mut message.body {
        *round = 0;
    }
}

/// Whether the search delivers a message by itself. Otherwise [`Learn`](crate::input::Input::Learn) or the
/// immediate grant of all pre-votes replaces it.
pub(crate) fn is_explored(message: &Message, bounds: &Bounds) -> bool {
    match &message.body {
        _ if bounds.every_message => true,
        Body::RequestVote { pre_vote, .. } => !pre_vote,
        Body::Vote { pre_vote, granted } => *granted && !pre_vote,
        // The answer to a message of an earlier term.
        Body::AppendReply {
            result: AppendResult::Conflict { prev_index: 0, .. },
            ..
        } => bounds.reads > 0,
        _ => true,
    }
}

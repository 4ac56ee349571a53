//! Checks that all replicas give a message the same timestamp. The history has only the messages'
//! ids.

use std::collections::BTreeMap;

use telegraft_cluster::http::api::Message;
use telegraft_cluster::raft::NodeId;
use xxhash_rust::xxh3::xxh3_64;

use crate::check::Reason;

/// The number of messages whose time is remembered: those with the highest seqs.
const MAX_REMEMBERED: usize = 1 << 14;

/// The `sent_at` of the messages that pages have shown.
#[derive(Debug, Default)]
pub(super) struct Timestamps {
    /// The first timestamp seen for each message.
    first: BTreeMap<MessageKey, Timestamp>,
    has_differed: bool,
}

/// Sorts by `seq` first, so that the lowest seqs are evicted first.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct MessageKey {
    seq: u64,
    room: u64,
}

#[derive(Clone, Copy, Debug)]
struct Timestamp {
    body_hash: u64,
    sent_at: u64,
    replica: NodeId,
}

impl Timestamps {
    /// Records a page's timestamps, and describes a mismatch with earlier ones. Only the first
    /// mismatch of a run is reported, because later ones would have the same cause.
    pub(super) fn record_page(
        &mut self,
        room: u64,
        replica: NodeId,
        page: &[Message<'_>],
    ) -> Option<Reason> {
        if self.has_differed {
            return None;
        }
        for message in page {
            let current = Timestamp {
                body_hash: xxh3_64(message.body.as_bytes()),
                sent_at: message.sent_at,
                replica,
            };
            let key = MessageKey {
                seq: message.seq,
                room,
            };
            let first = *self.first.entry(key).or_insert(current);
            // A different message at this seq is left to the history checker.
            if first.body_hash == current.body_hash && first.sent_at != current.sent_at {
                self.has_differed = true;
                return Some(describe_mismatch(room, message.seq, first, current));
            }
            if self.first.len() > MAX_REMEMBERED {
                self.first.pop_first();
            }
        }
        None
    }
}

fn describe_mismatch(room: u64, seq: u64, first: Timestamp, second: Timestamp) -> Reason {
    let text = format!(
        "Seq {seq} of room {room} has sent_at {} at replica {}, and later {} at replica {}.\n  \
         The rule: All replicas have the same state after the same log entry.",
        first.sent_at, first.replica, second.sent_at, second.replica
    );
    let cause = "The state machine reads the clock. The leader must put the time into the entry (Raft paper, §2).";
    Reason::new(text, cause)
}

//! The messages without a known log index, their bounds and their order.

use std::ops::Range;

use crate::seq_table::SeqTable;
use crate::store::Store;
use crate::typed_index::{IndexVec, LineNumber, RoomIndex, SendIndex};

/// The source of a bound.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
pub(super) enum Cause {
    /// There is no evidence: the bound is the least or greatest index of all.
    #[strum(to_string = "the start of the log")]
    Free,
    /// An acknowledged message of the same room.
    #[strum(to_string = "given the acknowledged messages of its room")]
    Neighbour,
    /// A page of the room that shows the message.
    #[strum(to_string = "as a read shows it or a later message")]
    Shown,
    /// A page of the room that ends before the message.
    #[strum(to_string = "as a read ends before it")]
    NotShown,
    /// An event before the message was sent.
    #[strum(to_string = "as it was sent after the preceding index was observed")]
    RealTime,
    /// An inbox that shows the message.
    #[strum(to_string = "as an inbox shows it")]
    Inbox,
    /// An inbox that does not show the message.
    #[strum(to_string = "as an inbox does not show it")]
    NotInInbox,
}

/// The least or greatest log index that a message may have.
#[derive(Clone, Copy, Debug)]
pub(super) struct IndexBound {
    pub(super) index: u64,
    /// The evidence; none if the cause is [`Cause::Free`].
    pub(super) line: Option<LineNumber>,
    pub(super) cause: Cause,
}

impl IndexBound {
    pub(super) fn new(index: u64, line: LineNumber, cause: Cause) -> Self {
        IndexBound {
            index,
            line: Some(line),
            cause,
        }
    }

    /// Creates a bound that holds without evidence.
    pub(super) fn free(index: u64) -> Self {
        IndexBound {
            index,
            line: None,
            cause: Cause::Free,
        }
    }

    pub(super) fn raise(&mut self, other: IndexBound) {
        if other.index > self.index {
            *self = other;
        }
    }

    pub(super) fn lower(&mut self, other: IndexBound) {
        if other.index < self.index {
            *self = other;
        }
    }
}

/// A message without a known log index.
#[derive(Debug)]
pub(super) struct Node {
    pub(super) room: RoomIndex,
    pub(super) seq: u64,
    pub(super) send: SendIndex,
    /// Whether no page that a client read shows this message.
    pub(super) unseen: bool,
    pub(super) least: IndexBound,
    pub(super) greatest: IndexBound,
}

/// The node `from` precedes the node `to` in the log.
#[derive(Clone, Copy, Debug)]
pub(super) struct Edge {
    pub(super) from: usize,
    pub(super) to: usize,
    /// The line of the inbox that shows this order; none if it follows from the seqs of a room.
    pub(super) line: Option<LineNumber>,
}

/// All messages without a known log index.
pub(super) struct Graph<'a> {
    pub(super) store: &'a Store,
    pub(super) seq_table: &'a SeqTable,
    pub(super) nodes: Vec<Node>,
    /// For each room, the range of `nodes` that holds its messages, sorted by seq.
    pub(super) of_room: IndexVec<RoomIndex, Range<usize>>,
    /// The edges that inboxes show.
    pub(super) edges: Vec<Edge>,
}

impl Graph<'_> {
    /// Returns the first node of a room above a seq.
    pub(super) fn above(&self, room: RoomIndex, seq: u64) -> Option<usize> {
        let range = self.of_room[room].clone();
        let at = range.start + self.nodes[range.clone()].partition_point(|node| node.seq <= seq);
        (at < range.end).then_some(at)
    }

    /// Returns the last node of a room up to a seq.
    pub(super) fn up_to(&self, room: RoomIndex, seq: u64) -> Option<usize> {
        let range = self.of_room[room].clone();
        let at = range.start + self.nodes[range.clone()].partition_point(|node| node.seq <= seq);
        (at > range.start).then(|| at - 1)
    }
}

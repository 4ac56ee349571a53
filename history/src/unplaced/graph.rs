//! The messages without a known log index, their bounds and their order.

use std::ops::Range;

use crate::places::Places;
use crate::store::Store;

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
    pub(super) line: u32,
    pub(super) cause: Cause,
}

impl IndexBound {
    pub(super) fn new(index: u64, line: u32, cause: Cause) -> Self {
        IndexBound { index, line, cause }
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
    pub(super) room: u32,
    pub(super) seq: u64,
    /// The index of the message's send in `Store::sends`.
    pub(super) send: u32,
    /// Whether no page that a client read shows this message.
    pub(super) unseen: bool,
    pub(super) least: IndexBound,
    pub(super) greatest: IndexBound,
}

/// All messages without a known log index.
pub(super) struct Unplaced<'a> {
    pub(super) store: &'a Store,
    pub(super) places: &'a Places,
    pub(super) nodes: Vec<Node>,
    /// For each room, the range of `nodes` that holds its messages, sorted by seq.
    pub(super) of_room: Vec<Range<usize>>,
    /// Pairs of an earlier and a later node, with the line of the inbox that shows their order.
    pub(super) edges: Vec<(usize, usize, u32)>,
}

impl Unplaced<'_> {
    /// Returns the first node of a room above a seq.
    pub(super) fn above(&self, room: u32, seq: u64) -> Option<usize> {
        let range = self.of_room[room as usize].clone();
        let at = range.start + self.nodes[range.clone()].partition_point(|node| node.seq <= seq);
        (at < range.end).then_some(at)
    }

    /// Returns the last node of a room up to a seq.
    pub(super) fn up_to(&self, room: u32, seq: u64) -> Option<usize> {
        let range = self.of_room[room as usize].clone();
        let at = range.start + self.nodes[range.clone()].partition_point(|node| node.seq <= seq);
        (at > range.start).then(|| at - 1)
    }
}

//! Finds the least and greatest possible index of each message, from its room, from pages and from
//! inboxes.

use std::collections::HashSet;

use super::graph::{Cause, Edge, Graph, IndexBound};
use crate::inboxes::Sections;
use crate::store::InboxValue;
use crate::typed_index::{InboxIndex, RoomIndex};

impl Graph<'_> {
    /// Applies the bounds that acknowledged messages of the same room give.
    pub(super) fn apply_rooms(&mut self) {
        for (room, range) in self.seq_table.rooms.iter().zip(&self.of_room) {
            let nodes = &mut self.nodes[range.clone()];
            let mut at = 0;
            let mut last = None;
            for (seq, slot) in room.acknowledged_above(0) {
                while nodes.get(at).is_some_and(|node| node.seq < seq) {
                    let (node, index) = (&mut nodes[at], slot.log_index - 1);
                    node.greatest
                        .lower(IndexBound::new(index, slot.line, Cause::Neighbour));
                    if let Some((index, line)) = last {
                        node.least
                            .raise(IndexBound::new(index, line, Cause::Neighbour));
                    }
                    at += 1;
                }
                last = Some((slot.log_index.saturating_add(1), slot.line));
            }
            for node in nodes.get_mut(at..).unwrap_or(&mut []) {
                if let Some((index, line)) = last {
                    node.least
                        .raise(IndexBound::new(index, line, Cause::Neighbour));
                }
            }
        }
    }

    /// Applies the bounds that pages of rooms give: the messages they show are at or below their
    /// applied index, and the ones they lack are above it.
    pub(super) fn apply_pages(&mut self) {
        for read in &self.store.reads {
            if read.irregular || self.of_room[read.room].is_empty() {
                continue;
            }
            let (last, index) = (read.last(), read.applied_index);
            if read.count > 0
                && let Some(at) = self.up_to(read.room, last)
            {
                let bound = IndexBound::new(index, read.complete, Cause::Shown);
                self.nodes[at].greatest.lower(bound);
            }
            if read.is_short()
                && let Some(at) = self.above(read.room, last)
            {
                let bound =
                    IndexBound::new(index.saturating_add(1), read.complete, Cause::NotShown);
                self.nodes[at].least.raise(bound);
            }
        }
    }

    pub(super) fn apply_inboxes(&mut self) {
        let store = self.store;
        for inbox in &store.inboxes {
            let shown = store.shown_in_inbox(inbox);
            let line = inbox.complete;
            let mut last: Option<(Option<usize>, u64)> = None;
            for value in shown {
                let slot = self.seq_table.rooms[value.room].slot(value.seq);
                let node = self
                    .up_to(value.room, value.seq)
                    .filter(|&at| self.nodes[at].seq == value.seq);
                let index = slot.map_or(0, |slot| slot.log_index);
                if let Some(at) = node {
                    let end = inbox.cursor.min(inbox.applied_index);
                    let node = &mut self.nodes[at];
                    let above = inbox.after.saturating_add(1);
                    node.least.raise(IndexBound::new(above, line, Cause::Inbox));
                    node.greatest
                        .lower(IndexBound::new(end, line, Cause::Inbox));
                }
                match (last, node) {
                    (Some((Some(before), _)), Some(at)) if before != at => {
                        self.edges.push(Edge {
                            from: before,
                            to: at,
                            line: Some(line),
                        });
                    }
                    (Some((None, index)), Some(at)) if index > 0 => {
                        let above = index.saturating_add(1);
                        let bound = IndexBound::new(above, line, Cause::Inbox);
                        self.nodes[at].least.raise(bound);
                    }
                    (Some((Some(before), _)), None) if index > 0 => {
                        let bound = IndexBound::new(index - 1, line, Cause::Inbox);
                        self.nodes[before].greatest.lower(bound);
                    }
                    _ => {}
                }
                last = Some((node, index));
            }
        }
        // Draw conclusions from the messages that an inbox lacks only after the bounds from all shown messages are
        // applied.
        self.apply_missing_below();
        self.spread_greatest();
        self.apply_missing_above();
    }

    /// Lowers each message's greatest possible index to below that of the next message in its room.
    fn spread_greatest(&mut self) {
        for range in &self.of_room {
            for at in range.clone().rev().skip(1) {
                let mut bound = self.nodes[at + 1].greatest;
                bound.index = bound.index.saturating_sub(1);
                self.nodes[at].greatest.lower(bound);
            }
        }
    }

    /// If an inbox shows part of a room, the messages below that part are at or below the cursor
    /// that the inbox was read from.
    fn apply_missing_below(&mut self) {
        let store = self.store;
        let mut sections = Sections::new();
        for inbox in &store.inboxes {
            bound_sections(store.shown_in_inbox(inbox), &mut sections);
            for (&room, &(first, _)) in &sections {
                if let Some(at) = self.up_to(room, first.saturating_sub(1)) {
                    let bound = IndexBound::new(inbox.after, inbox.complete, Cause::NotInInbox);
                    self.nodes[at].greatest.lower(bound);
                }
            }
        }
    }

    /// Bounds the messages that an inbox lacks. Those after the last one that it shows of a room are above the inbox's
    /// end. If it shows nothing of a room, the same holds for all messages not known to be at or below its starting
    /// cursor. That is known only of messages shown by a chain of inboxes that leads from the log's beginning to this
    /// cursor without going beyond. Without such a chain, nothing is concluded.
    fn apply_missing_above(&mut self) {
        let store = self.store;
        let mut by_user: Vec<InboxIndex> = store.inboxes.indexes().collect();
        by_user.sort_by_key(|&number| {
            let inbox = &store.inboxes[number];
            (inbox.user, inbox.after, number)
        });
        let mut user = None;
        let mut reached = HashSet::new();
        let mut sections = Sections::new();
        for number in by_user {
            let inbox = &store.inboxes[number];
            if user.replace(inbox.user) != Some(inbox.user) {
                reached.clear();
                reached.insert(0);
            }
            let is_reached = reached.contains(&inbox.after);
            if is_reached {
                reached.extend([inbox.cursor, inbox.end()]);
            }
            bound_sections(store.shown_in_inbox(inbox), &mut sections);
            for &room in &store.users[inbox.user].rooms {
                let above = match sections.get(&room) {
                    Some(&(_, last)) => self.above(room, last),
                    None if is_reached => self.first_after(room, inbox.after),
                    None => None,
                };
                if let Some(at) = above {
                    let index = inbox.end().saturating_add(1);
                    let bound = IndexBound::new(index, inbox.complete, Cause::NotInInbox);
                    self.nodes[at].least.raise(bound);
                }
            }
        }
    }

    /// Returns the first node of a room that is not known to be at or below a log index.
    fn first_after(&self, room: RoomIndex, log_index: u64) -> Option<usize> {
        let range = self.of_room[room].clone();
        let nodes = &self.nodes[range.clone()];
        // Greatest indexes rise with the seq, because `spread_greatest` has run.
        let at = range.start + nodes.partition_point(|node| node.greatest.index <= log_index);
        (at < range.end).then_some(at)
    }
}

/// Finds the first and last seq that an inbox shows of each room.
fn bound_sections(shown: &[InboxValue], to: &mut Sections) {
    to.clear();
    for value in shown {
        let section = to.entry(value.room).or_insert((value.seq, value.seq));
        *section = (section.0.min(value.seq), section.1.max(value.seq));
    }
}

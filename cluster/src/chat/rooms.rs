//! Rooms: their names, members, and the log indexes of their messages. Ids count from 1.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::ops::Bound;
use std::sync::Arc;

use super::digest::{Change, Changes};
use super::messages::Messages;
use super::types::{MessageRef, Page, QueryError};
use super::users::position;
use crate::codec::{self, DecodeError, Reader};
use crate::raft::LogIndex;

/// One room. No query returns a room's description, so the description stays in the log.
#[derive(Clone, Debug)]
pub(super) struct Room {
    id: u64,
    name: Arc<str>,
    members: Arc<BTreeSet<u64>>,
    messages: Messages,
}

impl Room {
    pub(super) fn is_member(&self, user_id: u64) -> bool {
        self.members.contains(&user_id)
    }

    pub(super) fn member_count(&self) -> usize {
        self.members.len()
    }

    /// How many of the oldest messages were dropped.
    pub(super) fn dropped_messages(&self) -> u64 {
        self.messages.first() as u64
    }

    /// The `seq` of the newest message, even if it was dropped; 0 if there was none.
    pub(super) fn last_seq(&self) -> u64 {
        self.messages.end() as u64
    }

    /// The members whose ids are above `after`, in order.
    pub(super) fn members_after(&self, after: u64) -> impl Iterator<Item = u64> {
        self.members
            .range((Bound::Excluded(after), Bound::Unbounded))
            .copied()
    }

    /// A page of the messages, oldest first. With `after` 0, it begins with the first message that is kept.
    ///
    /// # Errors
    /// Messages that belong to the page were dropped.
    pub(super) fn page(&self, page: Page, limit: usize) -> Result<Vec<MessageRef>, QueryError> {
        let (first, end) = (self.messages.first(), self.messages.end());
        let range = match page {
            Page::After(seq) => {
                // The page starts after the first `seq` messages.
                let start = usize::try_from(seq).unwrap_or(usize::MAX).min(end);
                if seq > 0 && start < first {
                    let first_seq = first as u64 + 1;
                    return Err(QueryError::MessagesDropped { first_seq });
                }
                let start = start.max(first);
                start..start.saturating_add(limit).min(end)
            }
            Page::Before(seq) => {
                let end = usize::try_from(seq.saturating_sub(1))
                    .unwrap_or(usize::MAX)
                    .min(end);
                end.saturating_sub(limit).max(first)..end
            }
            Page::Latest => end.saturating_sub(limit).max(first)..end,
        };
        Ok(range.filter_map(|at| self.reference(at)).collect())
    }

    fn reference(&self, at: usize) -> Option<MessageRef> {
        Some(MessageRef {
            room_id: self.id,
            seq: at as u64 + 1,
            index: self.messages.get(at)?,
        })
    }

    /// The number of messages whose log index is `index` or higher.
    pub(super) fn messages_from(&self, index: LogIndex) -> u64 {
        let first = self.messages.position_after(index.saturating_sub(1));
        (self.messages.end() - first) as u64
    }

    /// Appends the binary form to `out`.
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        codec::put_bytes(out, self.name.as_bytes());
        codec::put_varint(out, self.members.len() as u64);
        for member in self.members.iter() {
            codec::put_varint(out, *member);
        }
        self.messages.encode(out);
    }

    fn decode(id: u64, reader: &mut Reader) -> Result<Self, DecodeError> {
        let name = reader.string("room name")?.into();
        let members = (0..reader.count(1, "number of members")?)
            .map(|_| reader.varint("member"))
            .collect::<Result<BTreeSet<u64>, DecodeError>>()?;
        Ok(Room {
            id,
            name,
            members: Arc::new(members),
            messages: Messages::decode(reader)?,
        })
    }
}

/// All rooms.
#[derive(Debug, Default)]
pub(super) struct Rooms {
    /// The rooms in the order of their ids. Images of the chat share them until they change.
    by_id: Vec<Arc<Room>>,
    /// The log index of each room's newest message; 0 if it has none. An inbox skips rooms without
    /// new messages by looking only here.
    newest: Vec<LogIndex>,
    by_name: BTreeMap<Arc<str>, u64>,
    messages: u64,
}

impl Rooms {
    /// Creates a room and returns its id; none if the name is taken.
    pub(super) fn create(&mut self, name: &str, changes: &mut Changes) -> Option<u64> {
        if self.by_name.contains_key(name) {
            return None;
        }
        let id = self.by_id.len() as u64 + 1;
        self.add(Room {
            id,
            name: name.into(),
            members: Arc::default(),
            messages: Messages::default(),
        });
        changes.note(Change::Room(id));
        Some(id)
    }

    fn add(&mut self, room: Room) {
        let (first, end) = (room.messages.first(), room.messages.end());
        let newest = end.checked_sub(1).and_then(|last| room.messages.get(last));
        self.newest.push(newest.unwrap_or(0));
        self.messages += (end - first) as u64;
        self.by_name.insert(Arc::clone(&room.name), room.id);
        self.by_id.push(Arc::new(room));
    }

    /// All rooms, in the order of their ids.
    pub(super) fn all(&self) -> &[Arc<Room>] {
        &self.by_id
    }

    /// Decodes all rooms.
    pub(super) fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let mut rooms = Rooms::default();
        for id in 1..=reader.count(1, "number of rooms")? as u64 {
            rooms.add(Room::decode(id, reader)?);
        }
        Ok(rooms)
    }

    pub(super) fn get(&self, id: u64) -> Option<&Room> {
        Some(self.by_id.get(position(id)?)?)
    }

    /// The room of that name.
    pub(super) fn named(&self, name: &str) -> Option<u64> {
        self.by_name.get(name).copied()
    }

    /// Adds a member. Returns false if the user was one already, and none if the room does not
    /// exist.
    pub(super) fn join(&mut self, id: u64, user_id: u64, changes: &mut Changes) -> Option<bool> {
        let room = self.by_id.get_mut(position(id)?)?;
        if room.members.contains(&user_id) {
            return Some(false);
        }
        Arc::make_mut(&mut Arc::make_mut(room).members).insert(user_id);
        changes.note(Change::Member(id, user_id));
        Some(true)
    }

    /// Adds the message at log index `index` and returns its number in the room; none if the room
    /// does not exist.
    pub(super) fn add_message(
        &mut self,
        id: u64,
        index: LogIndex,
        changes: &mut Changes,
    ) -> Option<u64> {
        let at = position(id)?;
        let room = Arc::make_mut(self.by_id.get_mut(at)?);
        room.messages.push(index);
        self.newest[at] = index;
        self.messages += 1;
        let seq = room.messages.end() as u64;
        changes.note(Change::Message(id, seq));
        Some(seq)
    }

    /// Drops all messages whose log index is below `index`.
    pub(super) fn drop_before(&mut self, index: LogIndex) {
        for room in &mut self.by_id {
            let oldest = room.messages.get(room.messages.first());
            if oldest.is_some_and(|oldest| oldest < index) {
                let dropped = Arc::make_mut(room).messages.drop_before(index);
                self.messages -= dropped as u64;
            }
        }
    }

    /// The number of messages in all rooms, without those that were dropped.
    pub(super) fn messages(&self) -> u64 {
        self.messages
    }

    /// Returns the first `limit` messages of the given rooms whose log index is above `after`, in log
    /// order. All rooms must exist.
    pub(super) fn merged_after(
        &self,
        rooms: &[u64],
        after: LogIndex,
        limit: usize,
    ) -> Vec<MessageRef> {
        // The next message of each room that has one: (log index, position of the room, position in
        // the room).
        let mut next = Vec::new();
        for id in rooms {
            let at = position(*id).expect("ids count from 1");
            if self.newest[at] > after {
                let messages = &self.by_id[at].messages;
                let place = messages.position_after(after);
                next.extend(messages.get(place).map(|index| Reverse((index, at, place))));
            }
        }
        let mut next = BinaryHeap::from(next);
        let mut found = Vec::new();
        while found.len() < limit
            && let Some(mut top) = next.peek_mut()
        {
            let Reverse((_, at, place)) = *top;
            let room = &self.by_id[at];
            found.extend(room.reference(place));
            match room.messages.get(place + 1) {
                Some(index) => *top = Reverse((index, at, place + 1)),
                None => drop(std::collections::binary_heap::PeekMut::pop(top)),
            }
        }
        found
    }
}

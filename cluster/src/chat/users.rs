//! Users: their names and rooms. Ids count from 1.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::digest::{Change, Changes};
use crate::codec::{self, DecodeError, Reader};

/// One user.
#[derive(Clone, Debug)]
pub(super) struct User {
    name: Arc<str>,
    /// The rooms that the user has joined, in the order of joining.
    rooms: Vec<u64>,
}

impl User {
    /// Appends the binary form to `out`.
    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        codec::put_bytes(out, self.name.as_bytes());
        codec::put_varint(out, self.rooms.len() as u64);
        for room in &self.rooms {
            codec::put_varint(out, *room);
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let name = reader.string("user name")?.into();
        let rooms = (0..reader.count(1, "number of rooms")?)
            .map(|_| reader.varint("room"))
            .collect::<Result<Vec<u64>, DecodeError>>()?;
        Ok(User { name, rooms })
    }
}

/// All users.
#[derive(Debug, Default)]
pub(super) struct Users {
    /// The users in the order of their ids. Images of the chat share them until they change.
    by_id: Vec<Arc<User>>,
    by_name: BTreeMap<Arc<str>, u64>,
}

impl Users {
    /// Creates a user and returns its id; none if the name is taken.
    pub(super) fn create(&mut self, name: &str, changes: &mut Changes) -> Option<u64> {
        if self.by_name.contains_key(name) {
            return None;
        }
        let id = self.add(User {
            name: name.into(),
            rooms: Vec::new(),
        });
        changes.note(Change::User(id));
        Some(id)
    }

    fn add(&mut self, user: User) -> u64 {
        let id = self.by_id.len() as u64 + 1;
        self.by_name.insert(Arc::clone(&user.name), id);
        self.by_id.push(Arc::new(user));
        id
    }

    /// All users, in the order of their ids.
    pub(super) fn all(&self) -> &[Arc<User>] {
        &self.by_id
    }

    /// Decodes all users.
    pub(super) fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let mut users = Users::default();
        for _ in 0..reader.count(1, "number of users")? {
            users.add(User::decode(reader)?);
        }
        Ok(users)
    }

    pub(super) fn exists(&self, id: u64) -> bool {
        position(id).is_some_and(|at| at < self.by_id.len())
    }

    pub(super) fn name(&self, id: u64) -> Option<&str> {
        Some(&self.by_id.get(position(id)?)?.name)
    }

    /// The user of that name.
    pub(super) fn named(&self, name: &str) -> Option<u64> {
        self.by_name.get(name).copied()
    }

    /// The rooms of a user; none if the user does not exist.
    pub(super) fn rooms(&self, id: u64) -> Option<&[u64]> {
        Some(&self.by_id.get(position(id)?)?.rooms)
    }

    /// Records that an existing user has joined a room.
    pub(super) fn joined(&mut self, id: u64, room_id: u64) {
        let at = position(id).expect("a member is a user");
        Arc::make_mut(&mut self.by_id[at]).rooms.push(room_id);
    }
}

/// The position of an id in a list: ids count from 1.
pub(super) fn position(id: u64) -> Option<usize> {
    usize::try_from(id.checked_sub(1)?).ok()
}

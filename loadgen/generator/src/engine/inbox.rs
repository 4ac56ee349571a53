//! Checks that an inbox has the messages of its user's rooms in order, each once, and without gaps.

use std::collections::BTreeMap;

use super::world::World;
use crate::body::MessageId;
use crate::driver::Delivered;

/// A user's inbox, as far as it has been read.
#[derive(Debug)]
pub(super) struct InboxSoFar<'a> {
    pub(super) world: &'a World,
    pub(super) user: u32,
    /// The last `seq` that the inbox has had of each room, by room id.
    pub(super) lasts: BTreeMap<u64, u64>,
}

impl InboxSoFar<'_> {
    /// Checks the next page. Returns its messages in the rooms that the user was in from the start.
    ///
    /// # Errors
    /// What is wrong with the first message that cannot come next.
    pub(super) fn next(&mut self, page: &[Delivered]) -> Result<Vec<MessageId>, String> {
        let (world, user_id) = (self.world, self.world.users[self.user as usize]);
        let rooms = world.people.rooms_of(self.user);
        let mut ids = Vec::new();
        for &Delivered { room_id, seq, id } in page {
            let is_own = rooms.iter().any(|it| world.rooms[*it as usize] == room_id);
            // Look this up only now: another of the user's clients may have joined the room while the page was read.
            let has_joined = || world.state(self.user).joined.contains(&room_id);
            let next = match self.lasts.insert(room_id, seq) {
                Some(before) => before.saturating_add(1),
                None if is_own => 1,
                // In a room that the user has joined during the run, maybe by a client of another machine,
                // the inbox may begin with any message.
                None if world.users_are_shared || has_joined() => seq,
                None => {
                    return Err(format!(
                        "the inbox of user {user_id} has a message of room {room_id}, which the user has not joined"
                    ));
                }
            };
            if seq != next {
                return Err(format!(
                    "the inbox of user {user_id} has seq {seq} of room {room_id}, but seq {next} should come next"
                ));
            }
            ids.extend(id.filter(|_| is_own));
        }
        Ok(ids)
    }
}

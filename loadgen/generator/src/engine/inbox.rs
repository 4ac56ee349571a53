//! Checks that an inbox has the messages of its user's rooms in order, each once, and without gaps.

use std::collections::BTreeMap;

use super::world::World;
use crate::driver::Delivered;

/// Checks the pages of a user's inbox, one after the other.
#[derive(Debug)]
pub(super) struct InboxChecker<'a> {
    pub(super) world: &'a World,
    pub(super) user: u32,
    /// The last `seq` that the inbox has returned for each room, by room id.
    pub(super) last_seqs: BTreeMap<u64, u64>,
}

impl InboxChecker<'_> {
    /// Checks the next page. Returns its messages in the rooms that the user was in from the start.
    ///
    /// # Errors
    /// A description of the first message that is out of order, or from a room that the user has
    /// not joined.
    pub(super) fn check_page(&mut self, page: &[Delivered]) -> Result<Vec<Delivered>, String> {
        let world = self.world;
        let user_id = world.users[self.user as usize];
        let rooms = world.people.rooms_of(self.user);
        let mut in_initial_rooms = Vec::new();
        for &message in page {
            let Delivered { room_id, seq, .. } = message;
            let is_initial_room = rooms
                .iter()
                .any(|room| world.rooms[*room as usize] == room_id);
            // Look this up only now: another of the user's clients may have joined the room while
            // the page was read.
            let has_joined = || world.state(self.user).joined.contains(&room_id);
            let expected_seq = match self.last_seqs.insert(room_id, seq) {
                Some(previous) => previous.saturating_add(1),
                None if is_initial_room => 1,
                // In a room that the user has joined during the run, maybe by a client of another
                // machine, the inbox may begin with any message.
                None if world.users_are_shared || has_joined() => seq,
                None => {
                    return Err(format!(
                        "the inbox of user {user_id} has a message of room {room_id}, which the user has not joined"
                    ));
                }
            };
            if seq != expected_seq {
                return Err(format!(
                    "the inbox of user {user_id} has seq {seq} of room {room_id}, but seq {expected_seq} should come next"
                ));
            }
            if is_initial_room {
                in_initial_rooms.push(message);
            }
        }
        Ok(in_initial_rooms)
    }
}

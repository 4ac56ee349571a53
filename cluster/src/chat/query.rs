//! Reads from the applied state.

use super::Chat;
use super::types::{Found, Query, QueryError};

impl Chat {
    /// Answers a query from the applied state.
    ///
    /// An inbox's next cursor skips no message. After a full page it is the log index of the last
    /// message; otherwise it is the applied index, because every later message has a higher one. The
    /// cursor never goes back, even if the given one comes from a replica that has applied more.
    ///
    /// An inbox also shows messages that were sent before the reader joined the room, if they are
    /// above the cursor. The room's pages show them in any case.
    pub fn query(&self, query: &Query) -> Result<Found, QueryError> {
        match *query {
            Query::UserNamed { ref name } => {
                let user_id = self.users.named(name).ok_or(QueryError::NoUserNamed)?;
                Ok(Found::User(user_id))
            }
            Query::RoomNamed { ref name } => {
                let room_id = self.rooms.named(name).ok_or(QueryError::NoRoomNamed)?;
                Ok(Found::Room(room_id))
            }
            Query::Members {
                room_id,
                after,
                limit,
            } => {
                let room = self
                    .rooms
                    .get(room_id)
                    .ok_or(QueryError::NoSuchRoom(room_id))?;
                let members = room.members_after(after).take(limit).map(|id| {
                    let name = self.users.name(id).expect("a member is a user");
                    (id, name.to_owned())
                });
                Ok(Found::Members(members.collect()))
            }
            Query::Messages {
                room_id,
                page,
                limit,
            } => {
                let room = self
                    .rooms
                    .get(room_id)
                    .ok_or(QueryError::NoSuchRoom(room_id))?;
                Ok(Found::Messages(room.page(page, limit)?))
            }
            Query::Inbox {
                user_id,
                after,
                limit,
            } => {
                let rooms = self
                    .users
                    .rooms(user_id)
                    .ok_or(QueryError::NoSuchUser(user_id))?;
                // Cursor 0 starts at the oldest kept message. Any other cursor must not skip dropped messages.
                if after > 0 && after < self.kept_from.saturating_sub(1) {
                    let cursor = self.kept_from - 1;
                    return Err(QueryError::InboxDropped { cursor });
                }
                let messages = self.rooms.merged_after(rooms, after, limit);
                let all = messages.len() < limit;
                let cursor = if all {
                    after.max(self.applied().0)
                } else {
                    messages.last().map_or(after, |message| message.index)
                };
                Ok(Found::Inbox { messages, cursor })
            }
        }
    }
}

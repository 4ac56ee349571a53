//! Reads for subscriptions: each page says where the next one begins.

use std::collections::BTreeMap;

use super::Chat;
use super::rooms::Room;
use super::types::{Found, Page, Query, QueryError};
use crate::raft::LogIndex;

/// The error for a query whose `after` lies beyond the end of the room or of the applied log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`after` is {after}, but the end is at {end}")]
pub struct BeyondEnd {
    after: u64,
    end: u64,
}

impl Chat {
    /// Checks that a query's `after` is a `seq` or a cursor that exists. If this state has all committed entries, no
    /// replica can have given out a later position, unless the cluster has lost its newest entries since.
    pub(crate) fn check_position(&self, query: &Query) -> Result<(), BeyondEnd> {
        let (after, end) = match *query {
            Query::Messages {
                room_id,
                page: Page::After(after),
                ..
            } => (after, self.rooms.get(room_id).map(Room::last_seq)),
            Query::Inbox { after, .. } => (after, Some(self.applied().0)),
            _ => return Ok(()),
        };
        match end {
            Some(end) if after > end => Err(BeyondEnd { after, end }),
            _ => Ok(()),
        }
    }

    /// Answers a query for a room or an inbox, and also returns the query for the next page.
    ///
    /// # Errors
    /// Those of [`Chat::query`]. ⚠ Only the first page may begin with the first message that is kept. A later one would skip
    /// the dropped messages silently.
    pub(crate) fn follow(
        &self,
        query: &Query,
        is_first: bool,
    ) -> Result<(Found, Query), QueryError> {
        let found = self.query(query)?;
        let mut next = query.clone();
        match (&mut next, &found) {
            (Query::Messages { room_id, page, .. }, Found::Messages(messages)) => {
                let room = self
                    .rooms
                    .get(*room_id)
                    .expect("the query has found the room");
                let dropped = room.dropped_messages();
                let after = match *page {
                    Page::After(seq) => seq,
                    Page::Before(_) | Page::Latest => 0,
                };
                if !is_first && after < dropped {
                    return Err(QueryError::MessagesDropped {
                        first_seq: dropped + 1,
                    });
                }
                *page = Page::After(messages.last().map_or(after.max(dropped), |last| last.seq));
            }
            (Query::Inbox { after, .. }, Found::Inbox { cursor, .. }) => *after = *cursor,
            _ => unreachable!("only rooms and inboxes have subscriptions"),
        }
        Ok((found, next))
    }

    /// Advances an inbox's cursor past dropped entries, but only to `quiet_through`, up to which the inbox has no new
    /// message. Otherwise a quiet inbox would fail when the messages of other rooms are dropped.
    pub(crate) fn skip_dropped(&self, query: &mut Query, quiet_through: LogIndex) {
        if let Query::Inbox { after, .. } = query {
            *after = (*after).max(quiet_through.min(self.kept_from.saturating_sub(1)));
        }
    }

    /// Returns the keys of `users` that are members of a room. Goes through the shorter of the two lists.
    pub(crate) fn members_among<T>(&self, room_id: u64, users: &BTreeMap<u64, T>) -> Vec<u64> {
        let Some(room) = self.rooms.get(room_id) else {
            return Vec::new();
        };
        if room.member_count() < users.len() {
            room.members_after(0)
                .filter(|id| users.contains_key(id))
                .collect()
        } else {
            users
                .keys()
                .copied()
                .filter(|id| room.is_member(*id))
                .collect()
        }
    }
}

impl Found {
    pub(crate) fn has_messages(&self) -> bool {
        matches!(self, Found::Messages(messages) | Found::Inbox { messages, .. } if !messages.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chat::{Action, Command};
    use crate::raft::{Entry, Payload};

    fn apply(chat: &mut Chat, action: Action) {
        let command = Command {
            key: None,
            sent_at_ms: 0,
            action,
        };
        let entry = Entry {
            index: chat.applied().0 + 1,
            term: 1,
            payload: Payload::Command(command.encode()),
        };
        chat.apply(&entry).unwrap();
    }

    #[test]
    fn a_subscription_to_an_empty_room_does_not_skip_what_is_dropped_later() {
        let mut chat = Chat::new();
        let name = || "a".to_owned();
        apply(&mut chat, Action::CreateUser { name: name() });
        apply(
            &mut chat,
            Action::CreateRoom {
                name: name(),
                description: name(),
                creator: 1,
            },
        );
        let from_start = Query::Messages {
            room_id: 1,
            page: Page::After(0),
            limit: 10,
        };
        let (_, next) = chat.follow(&from_start, true).unwrap();
        apply(
            &mut chat,
            Action::SendMessage {
                room_id: 1,
                author: 1,
                body: "x".into(),
            },
        );
        apply(&mut chat, Action::DropBefore { index: 4 });
        assert_eq!(
            chat.follow(&next, false),
            Err(QueryError::MessagesDropped { first_seq: 2 })
        );
        assert!(chat.follow(&from_start, true).is_ok());
    }
}

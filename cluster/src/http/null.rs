//! The null system: a backend that does nothing. A benchmark of it measures the client, the network and
//! the HTTP server alone.
//!
//! The server parses and checks requests as usual. The answers have the shape and size of a cluster's,
//! but there is no consensus and no log. Rooms and users exist once they were created. The null system
//! does not check memberships, and finds the newest user or room for every name.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use bytes::Bytes;
use telegraft_types::Consistency;

use super::api::{LeaderInfo, MemberStatus, NodeStatus};
use super::backend::{Backend, NewSend};
use super::limits::MAX_MESSAGE_BYTES;
use super::read_answer::ReadResult;
use super::refusal::Refusal;
use crate::chat::{
    Action, Answer, ChatMessage, Digest, DigestAt, Outcome, Page, Query, QueryError, SessionKey,
    WriteError,
};
use crate::env::{Clock, SystemClock};
use crate::raft::LogIndex;

/// The id of the only replica.
const ID: u64 = 1;
/// The only term.
const TERM: u64 = 1;
/// The window in the answer to a new session. The null system remembers no writes.
const WINDOW: u64 = 1024;
/// The length of messages in a room before the first one was sent, in bytes.
const DEFAULT_TEXT_BYTES: usize = 128;
/// The number of shards in a table. Each has its own lock, so that creating a room delays few readers.
const SHARDS: usize = 64;
/// The text of every message is a prefix of these bytes.
static TEXT: [u8; MAX_MESSAGE_BYTES] = [b'x'; MAX_MESSAGE_BYTES];

/// The null system.
#[derive(Debug, Default)]
pub struct Null {
    url: String,
    sessions: AtomicU64,
    users: AtomicU64,
    rooms: AtomicU64,
    index: AtomicU64,
    known_rooms: Table<Room>,
    known_users: Table<User>,
}

/// The counters of a room.
#[derive(Debug)]
struct Room {
    /// The number of messages.
    messages: AtomicU64,
    /// The length of the last message, in bytes.
    text_bytes: AtomicUsize,
    /// The number of members.
    members: AtomicU64,
}

impl Default for Room {
    fn default() -> Self {
        Room {
            messages: AtomicU64::new(0),
            text_bytes: AtomicUsize::new(DEFAULT_TEXT_BYTES),
            members: AtomicU64::new(0),
        }
    }
}

impl Room {
    fn text(&self) -> Bytes {
        Bytes::from_static(&TEXT[..self.text_bytes.load(Ordering::Relaxed).min(TEXT.len())])
    }
}

/// The rooms of a user, for the inbox.
#[derive(Debug, Default)]
struct User {
    rooms: RwLock<Vec<(u64, Arc<Room>)>>,
}

/// Values by id.
#[derive(Debug)]
struct Table<T> {
    shards: [RwLock<HashMap<u64, Arc<T>>>; SHARDS],
}

impl<T> Default for Table<T> {
    fn default() -> Self {
        Table {
            shards: std::array::from_fn(|_| RwLock::default()),
        }
    }
}

impl<T: Default> Table<T> {
    fn get(&self, id: u64) -> Option<Arc<T>> {
        let known = self
            .shard(id)
            .read()
            .unwrap_or_else(PoisonError::into_inner);
        known.get(&id).map(Arc::clone)
    }

    fn create(&self, id: u64) {
        self.shard(id)
            .write()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(id, Arc::default());
    }

    fn shard(&self, id: u64) -> &RwLock<HashMap<u64, Arc<T>>> {
        &self.shards[usize::try_from(id).unwrap_or(0) % SHARDS]
    }
}

impl Null {
    /// The cluster id in `/v1/status`.
    pub const CLUSTER_ID: &'static str = "null";

    /// Makes a null system that claims to be the leader, at `url`.
    pub fn new(url: impl Into<String>) -> Self {
        Null {
            url: url.into(),
            ..Null::default()
        }
    }

    fn applied(&self) -> LogIndex {
        self.index.load(Ordering::Relaxed)
    }

    fn room(&self, room_id: u64) -> Result<Arc<Room>, QueryError> {
        self.known_rooms
            .get(room_id)
            .ok_or(QueryError::NoSuchRoom(room_id))
    }

    fn user(&self, user_id: u64) -> Result<Arc<User>, QueryError> {
        self.known_users
            .get(user_id)
            .ok_or(QueryError::NoSuchUser(user_id))
    }

    fn join(&self, room_id: u64, user_id: u64) -> Result<(), QueryError> {
        let room = self.room(room_id)?;
        let user = self.user(user_id)?;
        let mut rooms = user.rooms.write().unwrap_or_else(PoisonError::into_inner);
        if rooms.iter().all(|(id, _)| *id != room_id) {
            room.members.fetch_add(1, Ordering::Relaxed);
            rooms.push((room_id, room));
        }
        Ok(())
    }

    fn act(&self, action: Action) -> Result<Outcome, QueryError> {
        let index = next(&self.index);
        Ok(match action {
            Action::RegisterSession => Outcome::SessionRegistered {
                session_id: next(&self.sessions),
                window: WINDOW,
            },
            Action::CreateUser { .. } => {
                let user_id = next(&self.users);
                self.known_users.create(user_id);
                Outcome::UserCreated { user_id }
            }
            Action::CreateRoom { creator, .. } => {
                self.user(creator)?;
                let room_id = next(&self.rooms);
                self.known_rooms.create(room_id);
                self.join(room_id, creator)?;
                Outcome::RoomCreated { room_id }
            }
            Action::JoinRoom { room_id, user_id } => {
                self.join(room_id, user_id)?;
                Outcome::Joined
            }
            Action::SendMessage { room_id, body, .. } => {
                let room = self.room(room_id)?;
                room.text_bytes.store(body.len(), Ordering::Relaxed);
                Outcome::Sent {
                    room_id,
                    seq: next(&room.messages),
                    index,
                    term: TERM,
                }
            }
            Action::DropBefore { .. } => Outcome::Dropped,
        })
    }

    fn find(&self, query: &Query) -> Result<Answer, QueryError> {
        match *query {
            Query::UserNamed { .. } => match self.users.load(Ordering::Relaxed) {
                0 => Err(QueryError::NoUserNamed),
                newest => Ok(Answer::User(newest)),
            },
            Query::RoomNamed { .. } => match self.rooms.load(Ordering::Relaxed) {
                0 => Err(QueryError::NoRoomNamed),
                newest => Ok(Answer::Room(newest)),
            },
            Query::Members {
                room_id,
                after,
                limit,
            } => self.members(room_id, after, limit),
            Query::Messages {
                room_id,
                page,
                limit,
            } => self.messages(room_id, page, limit),
            Query::Inbox {
                user_id,
                after,
                limit,
            } => self.inbox(user_id, after, limit),
        }
    }

    fn members(&self, room_id: u64, after: u64, limit: usize) -> Result<Answer, QueryError> {
        let last = self.room(room_id)?.members.load(Ordering::Relaxed);
        let end = after.saturating_add(limit as u64).min(last);
        Ok(Answer::Members(
            (after + 1..=end)
                .map(|id| (id, format!("user-{id}")))
                .collect(),
        ))
    }

    fn messages(&self, room_id: u64, page: Page, limit: usize) -> Result<Answer, QueryError> {
        let room = self.room(room_id)?;
        let last = room.messages.load(Ordering::Relaxed);
        let many = limit as u64;
        let (first, end) = match page {
            Page::After(seq) => (seq + 1, seq.saturating_add(many).min(last)),
            Page::Before(seq) => {
                let end = seq.saturating_sub(1).min(last);
                ((end + 1).saturating_sub(many).max(1), end)
            }
            Page::Latest => ((last + 1).saturating_sub(many).max(1), last),
        };
        let text = room.text();
        let sent_at_ms = SystemClock.wall_ms();
        Ok(Answer::Messages(
            (first..=end)
                .map(|seq| ChatMessage {
                    room_id,
                    seq,
                    author: ID,
                    sent_at_ms,
                    body: text.clone(),
                })
                .collect(),
        ))
    }

    /// Returns a page of an inbox. The cursor counts the messages in the user's rooms.
    fn inbox(&self, user_id: u64, after: LogIndex, limit: usize) -> Result<Answer, QueryError> {
        let user = self.user(user_id)?;
        let rooms = user.rooms.read().unwrap_or_else(PoisonError::into_inner);
        let last: u64 = rooms
            .iter()
            .map(|(_, room)| room.messages.load(Ordering::Relaxed))
            .sum();
        let end = after.saturating_add(limit as u64).min(last);
        let sent_at_ms = SystemClock.wall_ms();
        let mut turns = rooms.iter().cycle();
        let messages = (after..end)
            .filter_map(|seq| {
                let (room_id, room) = turns.next()?;
                Some(ChatMessage {
                    room_id: *room_id,
                    seq: seq + 1,
                    author: ID,
                    sent_at_ms,
                    body: room.text(),
                })
            })
            .collect();
        Ok(Answer::Inbox {
            messages,
            cursor: end.max(after),
        })
    }
}

fn next(counter: &AtomicU64) -> u64 {
    counter.fetch_add(1, Ordering::Relaxed) + 1
}

impl Backend for Null {
    async fn write(
        &self,
        action: Action,
        _key: Option<SessionKey>,
        _deadline: Duration,
    ) -> Result<Outcome, Refusal> {
        Ok(self.act(action).unwrap_or_else(|unknown| {
            Outcome::Refused(match unknown {
                QueryError::NoSuchUser(id) => WriteError::NoSuchUser(id),
                QueryError::NoSuchRoom(id) => WriteError::NoSuchRoom(id),
                QueryError::NoUserNamed
                | QueryError::NoRoomNamed
                | QueryError::MessagesDropped { .. }
                | QueryError::InboxDropped { .. } => {
                    unreachable!("writes refer to users and rooms by id")
                }
            })
        }))
    }

    async fn send_all(
        &self,
        sends: &[NewSend],
        deadline: Duration,
    ) -> Vec<Result<Outcome, Refusal>> {
        // No write waits here, so the writes need not run concurrently.
        let mut results = Vec::with_capacity(sends.len());
        for send in sends {
            results.push(self.write(send.action(), send.key, deadline).await);
        }
        results
    }

    async fn read(
        &self,
        query: Query,
        _consistency: Consistency,
        _min_index: LogIndex,
        _deadline: Duration,
    ) -> ReadResult {
        Ok((self.find(&query).map(Into::into), self.applied()))
    }

    async fn status(&self) -> Result<NodeStatus, Refusal> {
        let index = self.applied();
        Ok(NodeStatus {
            id: ID,
            cluster_id: Null::CLUSTER_ID.to_owned(),
            role: "leader".to_owned(),
            term: TERM,
            leader: self.leader(),
            commit_index: index,
            applied_index: index,
            last_index: index,
            first_index: 1,
            members: vec![MemberStatus {
                id: ID,
                peer: String::new(),
                voter: true,
                url: Some(self.url.clone()),
            }],
            digest: Digest::default().to_string(),
            ..NodeStatus::default()
        })
    }

    async fn digest(&self, index: Option<LogIndex>) -> Result<(LogIndex, DigestAt), Refusal> {
        let applied = self.applied();
        let index = index.unwrap_or(applied);
        let digest = if index <= applied {
            DigestAt::Known(Digest::default())
        } else {
            DigestAt::NotYet
        };
        Ok((index, digest))
    }

    fn leader(&self) -> Option<LeaderInfo> {
        Some(LeaderInfo {
            id: ID,
            url: Some(self.url.clone()),
        })
    }

    fn leads(&self) -> bool {
        true
    }

    fn ready(&self) -> Result<(), String> {
        Ok(())
    }

    fn metrics(&self) -> String {
        String::new()
    }
}

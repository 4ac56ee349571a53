//! The chat's commands and queries, with their results.

use bytes::Bytes;

use crate::raft::LogIndex;

/// Identifies a write of one client, so that a retry is recognised.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionKey {
    /// The session, from [`Outcome::SessionRegistered`].
    pub session_id: u64,
    /// The client's number for this write. The client uses each number once, in any order within the
    /// window.
    pub sequence: u64,
}

/// A write as the log stores it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command {
    /// The write's idempotency key, if the client gave one.
    pub key: Option<SessionKey>,
    /// The leader's wall clock, in milliseconds since the epoch.
    pub sent_at_ms: u64,
    /// The change that the write makes.
    pub action: Action,
}

/// What a write does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Opens a session.
    RegisterSession,
    /// Creates a user.
    CreateUser {
        /// Unique; 1 to 64 characters.
        name: String,
    },
    /// Creates a room; its creator is a member.
    CreateRoom {
        /// Unique; 1 to 64 characters.
        name: String,
        /// At most 1024 characters.
        description: String,
        /// The id of the user who creates the room.
        creator: u64,
    },
    /// Makes a user a member of a room. Joining twice does no harm.
    JoinRoom {
        /// The room.
        room_id: u64,
        /// The user.
        user_id: u64,
    },
    /// Sends a message.
    SendMessage {
        /// The room.
        room_id: u64,
        /// The author, who must be a member of the room.
        author: u64,
        /// The text, UTF-8.
        body: Bytes,
    },
    /// Drops old messages. Only the leader proposes this.
    DropBefore {
        /// Messages with a lower log index are dropped.
        index: LogIndex,
    },
}

/// The outcome of a write. It depends only on the log, and the session remembers it with the key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// A session is open.
    SessionRegistered {
        /// The id of the new session.
        session_id: u64,
        /// How many of its newest writes the session remembers.
        window: u64,
    },
    /// A user exists now.
    UserCreated {
        /// The id of the new user.
        user_id: u64,
    },
    /// A room exists now.
    RoomCreated {
        /// The id of the new room.
        room_id: u64,
    },
    /// The user is a member.
    Joined,
    /// The message is in its room.
    Sent {
        /// The room.
        room_id: u64,
        /// The message's number in the room: 1, 2, 3… without gaps.
        seq: u64,
        /// The index of the message's log entry.
        index: u64,
        /// The term of the message's log entry.
        term: u64,
    },
    /// Old messages were dropped.
    Dropped,
    /// The state machine refused the write.
    Refused(WriteError),
}

/// Why the state machine refused a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WriteError {
    /// Another user or room has that name.
    #[error("that name is taken")]
    NameTaken,
    /// No such user.
    #[error("there is no user {0}")]
    NoSuchUser(u64),
    /// No such room.
    #[error("there is no room {0}")]
    NoSuchRoom(u64),
    /// The author is not a member of the room.
    #[error("user {user_id} is not a member of room {room_id}")]
    NotMember {
        /// The author.
        user_id: u64,
        /// The room.
        room_id: u64,
    },
    /// The session was never opened, or has expired. Nothing was applied.
    #[error("session {0} is unknown or has expired")]
    SessionExpired(u64),
    /// The sequence number is below the session's window, so its outcome is forgotten. This attempt applied nothing.
    #[error("sequence {0} is below the session's window: its outcome is unknown")]
    OutcomeUnknown(u64),
    /// The key was used for another request. Nothing was applied.
    #[error("that idempotency key was used for another request")]
    KeyReused,
}

/// A read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Query {
    /// Looks up a user's id by name.
    UserNamed {
        /// The name that was requested.
        name: String,
    },
    /// Looks up a room's id by name.
    RoomNamed {
        /// The name that was requested.
        name: String,
    },
    /// A room's members, in order of their ids.
    Members {
        /// The room.
        room_id: u64,
        /// The answer lists only members with a higher id than this.
        after: u64,
        /// The most members to return.
        limit: usize,
    },
    /// A page of a room's messages, oldest first.
    Messages {
        /// The room.
        room_id: u64,
        /// Which page of the room's messages to return.
        page: Page,
        /// The most messages to return.
        limit: usize,
    },
    /// Messages in all rooms of a user, in log order.
    Inbox {
        /// The user.
        user_id: u64,
        /// The cursor: the answer has only messages with a higher log index.
        after: LogIndex,
        /// The most messages to return.
        limit: usize,
    },
}

/// Which page of a room's messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Page {
    /// The first messages with a higher seq.
    After(u64),
    /// The last messages with a lower seq.
    Before(u64),
    /// The last messages.
    Latest,
}

/// A reference to a message, whose body stays in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageRef {
    /// The message's room.
    pub room_id: u64,
    /// The message's number in its room.
    pub seq: u64,
    /// The index of the message's log entry.
    pub index: LogIndex,
}

/// A query's answer without message bodies, which the replica reads from the log by their indexes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Found {
    /// A user's id.
    User(u64),
    /// A room's id.
    Room(u64),
    /// User ids and names.
    Members(Vec<(u64, String)>),
    /// Messages in the order of the answer.
    Messages(Vec<MessageRef>),
    /// Messages and the next cursor.
    Inbox {
        /// The messages, in log order.
        messages: Vec<MessageRef>,
        /// The `after` for the query of the next page.
        cursor: LogIndex,
    },
}

/// Why a query has no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum QueryError {
    /// No such user.
    #[error("there is no user {0}")]
    NoSuchUser(u64),
    /// No such room.
    #[error("there is no room {0}")]
    NoSuchRoom(u64),
    /// No user has that name.
    #[error("there is no user of that name")]
    NoUserNamed,
    /// No room has that name.
    #[error("there is no room of that name")]
    NoRoomNamed,
    /// The page would begin with messages that were dropped.
    #[error("the messages before {first_seq} were dropped")]
    MessagesDropped {
        /// The `seq` of the room's oldest kept message, or of its next message if none is kept.
        first_seq: u64,
    },
    /// Messages after an inbox's cursor were dropped.
    #[error("messages after this cursor were dropped: go on after {cursor}")]
    InboxDropped {
        /// The cursor before the first message that is kept.
        cursor: LogIndex,
    },
}

/// A message with its body, as an answer carries it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChatMessage {
    /// The message's room.
    pub room_id: u64,
    /// The message's number in its room.
    pub seq: u64,
    /// The id of the message's author.
    pub author: u64,
    /// The leader's clock when the message was sent, in milliseconds since the epoch.
    pub sent_at_ms: u64,
    /// The text, UTF-8.
    pub body: Bytes,
}

/// A complete answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// A user's id.
    User(u64),
    /// A room's id.
    Room(u64),
    /// User ids and names.
    Members(Vec<(u64, String)>),
    /// Messages, oldest first.
    Messages(Vec<ChatMessage>),
    /// Messages in log order, and the next cursor.
    Inbox {
        /// The messages.
        messages: Vec<ChatMessage>,
        /// The `after` for the query of the next page.
        cursor: LogIndex,
    },
}

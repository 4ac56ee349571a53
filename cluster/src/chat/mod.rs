//! The chat: a deterministic state machine over the log.
//!
//! [`Chat::apply`] applies the log's entries in order and returns the outcome of each. The outcome
//! depends only on the entries: the code reads no clock, draws no random numbers and uses the order of no
//! hash map. For each message it stores the log index (8 bytes); the body stays in
//! the log.
//!
//! - `command`: the binary form of commands;
//! - `session`: makes sure that a retried write is applied once;
//! - `users`, `rooms`: users with their rooms, rooms with their members and messages;
//! - `query`, `follow`: reads, and the pages of subscriptions;
//! - `digest`: the hash by which replicas compare their states;
//! - `image`: a copy of the state, and its binary form for checkpoints.

mod command;
mod digest;
mod follow;
mod image;
mod messages;
#[cfg(test)]
mod model_test;
mod query;
mod rooms;
mod session;
mod types;
mod users;

pub use digest::{DIGEST_WINDOW, Digest, DigestAt};
pub use follow::BeyondEnd;
pub use image::Image;
pub use session::{SESSION_WINDOW, SessionLimits};
pub use types::{
    Action, Answer, ChatMessage, Command, Found, MessageRef, Outcome, Page, Query, QueryError,
    SessionKey, WriteError,
};

use command::RequestHash;
use digest::{Change, Changes, Digests};
use rooms::Rooms;
use session::{Admission, Kept, Sessions};
use users::Users;

use crate::codec::DecodeError;
use crate::raft::{Entry, LogIndex, Members, Payload, Term};

/// The state machine.
#[derive(Debug)]
pub struct Chat {
    users: Users,
    rooms: Rooms,
    sessions: Sessions,
    /// Messages with a lower log index were dropped; 0 if none were.
    kept_from: LogIndex,
    /// The first index of each term, from which the term of any applied entry follows.
    terms: Vec<(LogIndex, Term)>,
    /// Each applied change of members, with its log index. A log whose first entries were dropped needs the last change
    /// before its start.
    members: Vec<(LogIndex, Members)>,
    digests: Digests,
    /// The changes of the current entry. Kept here to reuse the allocation.
    changes: Changes,
}

impl Default for Chat {
    fn default() -> Self {
        Chat::new()
    }
}

impl Chat {
    /// The empty state, before index 1.
    pub fn new() -> Self {
        Chat::with_limits(SessionLimits::REPLICATED)
    }

    /// Creates the empty state with other session limits. All replicas must use the same limits.
    pub fn with_limits(limits: SessionLimits) -> Self {
        Chat {
            users: Users::default(),
            rooms: Rooms::default(),
            sessions: Sessions::new(limits),
            kept_from: 0,
            terms: Vec::new(),
            members: Vec::new(),
            digests: Digests::new(DIGEST_WINDOW),
            changes: Changes::default(),
        }
    }

    /// Applies the next entry; the outcome is none for entries that are not commands.
    ///
    /// # Errors
    /// The entry holds a command of another version. Nothing has changed, and the replica must stop:
    /// without this command its state would differ from that of replicas that understand it.
    ///
    /// # Panics
    /// If the entry is not the next one.
    pub fn apply(&mut self, entry: &Entry) -> Result<Option<Outcome>, DecodeError> {
        let expected = self.digests.applied().0 + 1;
        assert_eq!(
            entry.index, expected,
            "entries are applied in the order of the log, each once"
        );
        let command = match &entry.payload {
            Payload::Noop | Payload::Configuration(_) | Payload::Joint(_) => None,
            Payload::Command(payload) => Some(command::decode(payload)?),
        };
        if let Some(members) = entry.payload.members() {
            self.members.push((entry.index, members));
        }
        if self
            .terms
            .last()
            .is_none_or(|(_, term)| *term != entry.term)
        {
            self.terms.push((entry.index, entry.term));
        }
        self.changes.clear();
        self.sessions.expire_idle(entry.index, &mut self.changes);
        let outcome =
            command.map(|(command, request)| self.carry_out(entry.index, &command, request));
        self.digests.chain(entry, outcome.as_ref(), &self.changes);
        Ok(outcome)
    }

    /// Carries out a write, or returns the first outcome if its key was used before.
    fn carry_out(&mut self, index: LogIndex, command: &Command, request: RequestHash) -> Outcome {
        let Some(key) = command.key else {
            let kept = self.act(index, &command.action);
            return self.outcome(&command.action, kept);
        };
        let kept = match self.sessions.admit(key, request, index) {
            Admission::Refused(error) => return Outcome::Refused(error),
            Admission::Again(kept) => kept,
            Admission::New => {
                let kept = self.act(index, &command.action);
                self.sessions
                    .remember(key, request, kept, &mut self.changes);
                kept
            }
        };
        self.outcome(&command.action, kept)
    }

    /// Carries out an action.
    fn act(&mut self, index: LogIndex, action: &Action) -> Kept {
        let changes = &mut self.changes;
        match *action {
            Action::RegisterSession => {
                Kept::SessionRegistered(self.sessions.register(index, changes))
            }
            Action::CreateUser { ref name } => match self.users.create(name, changes) {
                Some(user_id) => Kept::UserCreated(user_id),
                None => Kept::NameTaken,
            },
            Action::CreateRoom {
                ref name, creator, ..
            } => {
                if !self.users.exists(creator) {
                    return Kept::NoSuchUser;
                }
                let Some(room_id) = self.rooms.create(name, changes) else {
                    return Kept::NameTaken;
                };
                self.rooms.join(room_id, creator, changes);
                self.users.joined(creator, room_id);
                Kept::RoomCreated(room_id)
            }
            Action::JoinRoom { room_id, user_id } => {
                if self.rooms.get(room_id).is_none() {
                    return Kept::NoSuchRoom;
                }
                if !self.users.exists(user_id) {
                    return Kept::NoSuchUser;
                }
                if self.rooms.join(room_id, user_id, changes) == Some(true) {
                    self.users.joined(user_id, room_id);
                }
                Kept::Joined
            }
            Action::SendMessage {
                room_id, author, ..
            } => {
                let Some(room) = self.rooms.get(room_id) else {
                    return Kept::NoSuchRoom;
                };
                if !room.is_member(author) {
                    return if self.users.exists(author) {
                        Kept::NotMember
                    } else {
                        Kept::NoSuchUser
                    };
                }
                match self.rooms.add_message(room_id, index, changes) {
                    Some(seq) => Kept::Sent(seq, index),
                    None => Kept::NoSuchRoom,
                }
            }
            Action::DropBefore { index: first } => {
                // A command cannot drop entries that come after it, so cap the index at its own.
                self.kept_from = self.kept_from.max(first.min(index));
                self.rooms.drop_before(self.kept_from);
                changes.note(Change::Dropped(self.kept_from));
                Kept::Dropped
            }
        }
    }

    /// Builds the full outcome from its short form and the request. A retry repeats the request, so
    /// the session need not store it.
    fn outcome(&self, action: &Action, kept: Kept) -> Outcome {
        let refusal = match (kept, action) {
            (Kept::SessionRegistered(session_id), _) => {
                return Outcome::SessionRegistered {
                    session_id,
                    window: self.sessions.window(),
                };
            }
            (Kept::UserCreated(user_id), _) => return Outcome::UserCreated { user_id },
            (Kept::RoomCreated(room_id), _) => return Outcome::RoomCreated { room_id },
            (Kept::Joined, _) => return Outcome::Joined,
            (Kept::Dropped, _) => return Outcome::Dropped,
            (Kept::Sent(seq, index), Action::SendMessage { room_id, .. }) => {
                return Outcome::Sent {
                    room_id: *room_id,
                    seq,
                    index,
                    term: self.term_at(index),
                };
            }
            (Kept::NameTaken, _) => WriteError::NameTaken,
            (
                Kept::NoSuchUser,
                Action::CreateRoom { creator: user, .. }
                | Action::JoinRoom { user_id: user, .. }
                | Action::SendMessage { author: user, .. },
            ) => WriteError::NoSuchUser(*user),
            (
                Kept::NoSuchRoom,
                Action::JoinRoom { room_id, .. } | Action::SendMessage { room_id, .. },
            ) => WriteError::NoSuchRoom(*room_id),
            (
                Kept::NotMember,
                Action::SendMessage {
                    room_id, author, ..
                },
            ) => WriteError::NotMember {
                user_id: *author,
                room_id: *room_id,
            },
            // A different request whose hash equals that of the first one.
            (Kept::Sent(..) | Kept::NoSuchUser | Kept::NoSuchRoom | Kept::NotMember, _) => {
                WriteError::KeyReused
            }
        };
        Outcome::Refused(refusal)
    }

    /// The term of an applied entry.
    pub(crate) fn term_at(&self, index: LogIndex) -> Term {
        let later = self.terms.partition_point(|(first, _)| *first <= index);
        let (_, term) = self.terms[later - 1];
        term
    }

    /// The last applied index and the digest there.
    pub fn applied(&self) -> (LogIndex, Digest) {
        self.digests.applied()
    }

    /// The digest at an index.
    pub fn digest_at(&self, index: LogIndex) -> DigestAt {
        self.digests.at(index)
    }

    /// Returns the log index below which messages were dropped; 0 if none were.
    pub fn kept_from(&self) -> LogIndex {
        self.kept_from
    }

    /// The number of outcomes that all sessions remember.
    pub(crate) fn remembered_outcomes(&self) -> u64 {
        self.sessions.outcomes() as u64
    }

    /// The number of messages in all rooms, without those that were dropped.
    pub fn kept_messages(&self) -> u64 {
        self.rooms.messages()
    }
}

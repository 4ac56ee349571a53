//! A reference implementation of the chat's state machine, to which the committed entries are
//! applied. It is written for clarity, not for speed, and shares only the decoding of commands with
//! the real one.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use telegraft_cluster::chat::{
    Action, Command, Outcome, QueryError, SessionKey, SessionLimits, WriteError,
};
use telegraft_cluster::raft::{Entry, LogIndex, Payload, Term};

use crate::operation::MessageId;

/// A message of a room, and the log entry that sent it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Placed {
    /// The message.
    pub id: MessageId,
    /// The index of the entry.
    pub index: LogIndex,
    /// The term of the entry.
    pub term: Term,
}

/// A message in an inbox: `(log index, (room, seq in the room, message id))`.
pub(crate) type InInbox = (LogIndex, (u64, u64, MessageId));

/// A room.
#[derive(Clone, Debug, Default)]
pub struct Room {
    /// The log index at which the room was created.
    pub since: LogIndex,
    /// The messages. The first one has seq 1.
    pub messages: Vec<Placed>,
    /// The members, and the log index at which each joined.
    pub members: BTreeMap<u64, LogIndex>,
}

impl Room {
    /// Returns the number of messages at an applied index.
    pub fn count_at(&self, applied: LogIndex) -> usize {
        self.messages.partition_point(|m| m.index <= applied)
    }
}

/// What the state machine remembers of a session.
#[derive(Clone, Debug, Default)]
struct Session {
    /// The index of the last entry that used the session.
    last_used: LogIndex,
    /// The remembered writes by sequence number.
    outcomes: BTreeMap<u64, (Action, Outcome)>,
    /// The highest sequence number so far.
    highest: Option<u64>,
}

/// The state that the committed entries lead to.
#[derive(Debug)]
pub struct ReferenceModel {
    limits: SessionLimits,
    /// The users in the order of their ids: the name and the log index of the creation.
    pub users: Vec<(String, LogIndex)>,
    /// The rooms in the order of their ids.
    pub rooms: Vec<Room>,
    room_names: BTreeSet<String>,
    sessions: BTreeMap<u64, Session>,
    /// The number of outcomes that all sessions remember together.
    remembered: usize,
    applied: LogIndex,
    /// The entries that dropped messages, each with the first log index that is kept after it.
    drops: Vec<(LogIndex, LogIndex)>,
    /// For each message, the log index and the outcome of every command that sends it.
    pub sends: HashMap<MessageId, Vec<(LogIndex, Outcome)>>,
    /// For each idempotency key (session id and sequence number), the log index and the outcome of
    /// every command with it.
    pub keys: HashMap<(u64, u64), Vec<(LogIndex, Outcome)>>,
    /// The sessions that were opened. The log index of the command is the session's id.
    pub opened: BTreeSet<LogIndex>,
}

impl ReferenceModel {
    /// Creates the state before the first entry.
    pub fn new(limits: SessionLimits) -> Self {
        ReferenceModel {
            limits,
            users: Vec::new(),
            rooms: Vec::new(),
            room_names: BTreeSet::new(),
            sessions: BTreeMap::new(),
            remembered: 0,
            applied: 0,
            drops: Vec::new(),
            sends: HashMap::new(),
            keys: HashMap::new(),
            opened: BTreeSet::new(),
        }
    }

    /// Goes back to the state before the first entry.
    pub(crate) fn reset(&mut self) {
        *self = ReferenceModel::new(self.limits);
    }

    /// Returns the index of the last applied entry.
    pub fn applied(&self) -> LogIndex {
        self.applied
    }

    /// Returns a room by its id.
    pub fn room(&self, id: u64) -> Option<&Room> {
        self.rooms.get(usize::try_from(id.checked_sub(1)?).ok()?)
    }

    /// Applies the next entry. Returns the outcome of its command; none if it has no command that can be
    /// decoded.
    pub fn apply(&mut self, entry: &Entry) -> Option<Outcome> {
        self.applied = entry.index;
        let idle = self.limits.idle_entries;
        while let Some((id, session)) = self.next_to_expire()
            && entry.index - session.last_used > idle
        {
            self.expire(id);
        }
        let Payload::Command(bytes) = &entry.payload else {
            return None;
        };
        let command = Command::decode(bytes.clone()).ok()?;
        let outcome = self.carry_out(entry, &command);
        if let Some(key) = command.key {
            self.keys
                .entry((key.session_id, key.sequence))
                .or_default()
                .push((entry.index, outcome.clone()));
        }
        if let Action::SendMessage { body, .. } = &command.action
            && let Some(id) = MessageId::from_body(body)
        {
            self.sends
                .entry(id)
                .or_default()
                .push((entry.index, outcome.clone()));
        }
        Some(outcome)
    }

    /// Returns the least recently used session, which expires first.
    fn next_to_expire(&self) -> Option<(u64, &Session)> {
        let oldest = self
            .sessions
            .iter()
            .min_by_key(|(id, session)| (session.last_used, **id))?;
        Some((*oldest.0, oldest.1))
    }

    fn expire(&mut self, id: u64) {
        if let Some(session) = self.sessions.remove(&id) {
            self.remembered -= session.outcomes.len();
        }
    }

    /// Carries out a command, unless its idempotency key already determines the outcome.
    fn carry_out(&mut self, entry: &Entry, command: &Command) -> Outcome {
        let Some(key) = command.key else {
            return self.act(entry, &command.action);
        };
        if let Some(answer) = self.answer_from_memory(entry.index, key, &command.action) {
            return answer;
        }
        let outcome = self.act(entry, &command.action);
        if let Some(session) = self.sessions.get_mut(&key.session_id) {
            if session.highest.is_none_or(|highest| highest < key.sequence) {
                session.highest = Some(key.sequence);
                // Forget the outcomes that are below the window now.
                let keep = (key.sequence + 1).saturating_sub(self.limits.window);
                let kept = session.outcomes.split_off(&keep);
                self.remembered -= session.outcomes.len();
                session.outcomes = kept;
            }
            let memory = (command.action.clone(), outcome.clone());
            session.outcomes.insert(key.sequence, memory);
            self.remembered += 1;
        }
        while self.remembered > self.limits.outcomes {
            let (id, _) = self.next_to_expire().expect("a session remembers them");
            self.expire(id);
        }
        outcome
    }

    /// Returns the outcome if the session has expired, or the key was used before or is below the
    /// window. Returns none if the write is new.
    fn answer_from_memory(
        &mut self,
        index: LogIndex,
        key: SessionKey,
        action: &Action,
    ) -> Option<Outcome> {
        let Some(session) = self.sessions.get_mut(&key.session_id) else {
            let expired = WriteError::SessionExpired(key.session_id);
            return Some(Outcome::Refused(expired));
        };
        session.last_used = index;
        if let Some(highest) = session.highest
            && key.sequence + self.limits.window <= highest
        {
            let unknown = WriteError::OutcomeUnknown(key.sequence);
            return Some(Outcome::Refused(unknown));
        }
        let (first, outcome) = session.outcomes.get(&key.sequence)?;
        Some(if first == action {
            outcome.clone()
        } else {
            Outcome::Refused(WriteError::KeyReused)
        })
    }

    /// Carries out an action without regard to idempotency keys.
    fn act(&mut self, entry: &Entry, action: &Action) -> Outcome {
        let index = entry.index;
        match action {
            Action::RegisterSession => {
                let session = Session {
                    last_used: index,
                    ..Session::default()
                };
                self.sessions.insert(index, session);
                self.opened.insert(index);
                while self.sessions.len() > self.limits.sessions {
                    let (id, _) = self.next_to_expire().expect("there are sessions");
                    self.expire(id);
                }
                Outcome::SessionRegistered {
                    session_id: index,
                    window: self.limits.window,
                }
            }
            Action::CreateUser { name } => {
                if self.users.iter().any(|(taken, _)| taken == name) {
                    return Outcome::Refused(WriteError::NameTaken);
                }
                self.users.push((name.clone(), index));
                Outcome::UserCreated {
                    user_id: self.users.len() as u64,
                }
            }
            Action::CreateRoom { name, creator, .. } => {
                if !self.is_user(*creator) {
                    return Outcome::Refused(WriteError::NoSuchUser(*creator));
                }
                if !self.room_names.insert(name.clone()) {
                    return Outcome::Refused(WriteError::NameTaken);
                }
                self.rooms.push(Room {
                    since: index,
                    messages: Vec::new(),
                    members: BTreeMap::from([(*creator, index)]),
                });
                Outcome::RoomCreated {
                    room_id: self.rooms.len() as u64,
                }
            }
            Action::JoinRoom { room_id, user_id } => {
                if self.room(*room_id).is_none() {
                    return Outcome::Refused(WriteError::NoSuchRoom(*room_id));
                }
                if !self.is_user(*user_id) {
                    return Outcome::Refused(WriteError::NoSuchUser(*user_id));
                }
                let room = self.room_mut(*room_id).expect("the room was found above");
                room.members.entry(*user_id).or_insert(index);
                Outcome::Joined
            }
            Action::SendMessage {
                room_id,
                author,
                body,
            } => {
                let is_user = self.is_user(*author);
                let Some(room) = self.room_mut(*room_id) else {
                    return Outcome::Refused(WriteError::NoSuchRoom(*room_id));
                };
                if !room.members.contains_key(author) {
                    return Outcome::Refused(if is_user {
                        WriteError::NotMember {
                            user_id: *author,
                            room_id: *room_id,
                        }
                    } else {
                        WriteError::NoSuchUser(*author)
                    });
                }
                room.messages.push(Placed {
                    // A body without an id does not come from a client of the simulator.
                    id: MessageId::from_body(body).unwrap_or(MessageId(u64::MAX)),
                    index,
                    term: entry.term,
                });
                Outcome::Sent {
                    room_id: *room_id,
                    seq: room.messages.len() as u64,
                    index,
                    term: entry.term,
                }
            }
            Action::DropBefore { index: first } => {
                let first = self.kept_from(index).max(*first.min(&index));
                self.drops.push((index, first));
                Outcome::Dropped
            }
        }
    }

    /// Returns the first log index whose messages are kept after the entries up to `applied`; 0 if none were dropped.
    pub fn kept_from(&self, applied: LogIndex) -> LogIndex {
        let before = self.drops.partition_point(|(at, _)| *at <= applied);
        before.checked_sub(1).map_or(0, |last| self.drops[last].1)
    }

    fn is_user(&self, id: u64) -> bool {
        id >= 1 && id <= self.users.len() as u64
    }

    fn room_mut(&mut self, id: u64) -> Option<&mut Room> {
        self.rooms
            .get_mut(usize::try_from(id.checked_sub(1)?).ok()?)
    }

    /// Returns the page of a room that a replica must show once it has applied the entries up to
    /// `applied`: at most `limit` messages after seq `after`, each with its seq.
    ///
    /// # Errors
    /// The room does not exist then, or the messages were dropped.
    pub fn page(
        &self,
        room: u64,
        after: u64,
        limit: usize,
        applied: LogIndex,
    ) -> Result<Vec<(u64, MessageId)>, QueryError> {
        let known = self.room(room).filter(|room| room.since <= applied);
        let room = known.ok_or(QueryError::NoSuchRoom(room))?;
        let count = room.count_at(applied);
        let kept_from = self.kept_from(applied);
        let first = room.messages.partition_point(|m| m.index < kept_from);
        let mut start = usize::try_from(after).unwrap_or(usize::MAX).min(count);
        if start < first {
            if after > 0 {
                let first_seq = first as u64 + 1;
                return Err(QueryError::MessagesDropped { first_seq });
            }
            start = first;
        }
        let end = start.saturating_add(limit).min(count);
        let page = room.messages[start..end].iter().zip(start as u64 + 1..);
        Ok(page.map(|(placed, seq)| (seq, placed.id)).collect())
    }

    /// Returns the inbox page that a replica must show once it has applied the entries up to
    /// `applied`: at most `limit` messages after the log index `after`.
    ///
    /// # Errors
    /// The user does not exist then, or messages were dropped.
    pub fn inbox(
        &self,
        user: u64,
        after: LogIndex,
        limit: usize,
        applied: LogIndex,
    ) -> Result<Vec<InInbox>, QueryError> {
        let place = usize::try_from(user).unwrap_or(0).checked_sub(1);
        let known = place.and_then(|place| self.users.get(place));
        if known.is_none_or(|(_, since)| *since > applied) {
            return Err(QueryError::NoSuchUser(user));
        }
        let last_dropped = self.kept_from(applied).saturating_sub(1);
        if after > 0 && after < last_dropped {
            let cursor = last_dropped;
            return Err(QueryError::InboxDropped { cursor });
        }
        let after = after.max(last_dropped);
        let mut found = Vec::new();
        for (room, id) in self.rooms.iter().zip(1..) {
            if room.members.get(&user).is_none_or(|since| *since > applied) {
                continue;
            }
            // No room contributes more than `limit` messages to the page.
            let first = room.count_at(after);
            let last = room
                .count_at(applied)
                .max(first)
                .min(first.saturating_add(limit));
            for (placed, seq) in room.messages[first..last].iter().zip(first as u64 + 1..) {
                found.push((placed.index, (id, seq, placed.id)));
            }
        }
        found.sort_unstable();
        found.truncate(limit);
        Ok(found)
    }
}

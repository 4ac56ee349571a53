//! The binary form of commands in the log.
//!
//! A command consists of a version byte, a byte that says whether a key follows, the key, the leader's clock, the
//! kind of the action and its fields. Each command has exactly one form, so equal bytes of the action identify a
//! retry. The HTTP server checks lengths and characters. Decoding only refuses bytes that are not a command.

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64;

use super::types::{Action, ChatMessage, Command, MessageRef, SessionKey};
use crate::codec::{self, DecodeError, Reader};

/// The only version that this program writes and reads.
const VERSION: u8 = 1;

const REGISTER_SESSION: u8 = 1;
const CREATE_USER: u8 = 2;
const CREATE_ROOM: u8 = 3;
const JOIN_ROOM: u8 = 4;
const SEND_MESSAGE: u8 = 5;
const DROP_BEFORE: u8 = 6;
const NEWEST_ACTION: u8 = DROP_BEFORE;

/// The most bytes of an encoded command without the strings of its action: version, key, clock, kind, two integers
/// and a length.
const MAX_FIXED_BYTES: usize = 1 + (1 + 16) + 8 + 1 + 16 + 4;

impl Command {
    /// Encodes the command for the log.
    pub fn encode(&self) -> Bytes {
        let mut out = Vec::with_capacity(self.max_encoded_bytes());
        self.put(&mut out);
        out.into()
    }

    /// Encodes commands into one buffer, which they share.
    pub(crate) fn encode_all(commands: &[Command]) -> Vec<Bytes> {
        let mut out = Vec::with_capacity(commands.iter().map(Command::max_encoded_bytes).sum());
        let put = |command: &Command| {
            let start = out.len();
            command.put(&mut out);
            start..out.len()
        };
        let ranges: Vec<_> = commands.iter().map(put).collect();
        let all = Bytes::from(out);
        ranges.into_iter().map(|range| all.slice(range)).collect()
    }

    fn max_encoded_bytes(&self) -> usize {
        let strings = match &self.action {
            Action::RegisterSession | Action::JoinRoom { .. } | Action::DropBefore { .. } => 0,
            Action::CreateUser { name } => name.len(),
            Action::CreateRoom {
                name, description, ..
            } => name.len() + 4 + description.len(),
            Action::SendMessage { body, .. } => body.len(),
        };
        MAX_FIXED_BYTES + strings
    }

    fn put(&self, out: &mut Vec<u8>) {
        out.push(VERSION);
        match self.key {
            None => out.push(0),
            Some(key) => {
                out.push(1);
                codec::put_u64(out, key.session_id);
                codec::put_u64(out, key.sequence);
            }
        }
        codec::put_u64(out, self.sent_at_ms);
        self.action.encode(out);
    }

    /// Decodes the payload of a log entry. The body of a message is a slice of the payload, and valid UTF-8.
    pub fn decode(bytes: Bytes) -> Result<Command, DecodeError> {
        decode_parts(bytes).map(|(command, _)| command)
    }

    /// Checks that this program knows the version and the action of a payload. It skips the rest, so that it can
    /// check a long log quickly.
    pub fn check_version(payload: &[u8]) -> Result<(), DecodeError> {
        check_known(
            "command version",
            byte(payload, 0, "command version")?,
            VERSION,
        )?;
        check_known("action", action_byte(payload)?, NEWEST_ACTION)
    }

    /// Whether a payload holds a `DropBefore` command. Decodes the payload only as far as the kind of the action.
    pub(crate) fn drops_messages(payload: &[u8]) -> bool {
        action_byte(payload) == Ok(DROP_BEFORE)
    }
}

fn byte(payload: &[u8], at: usize, field: &'static str) -> Result<u8, DecodeError> {
    payload
        .get(at)
        .copied()
        .ok_or(DecodeError::Truncated(field))
}

/// The kind of the action in a payload.
fn action_byte(payload: &[u8]) -> Result<u8, DecodeError> {
    let key_bytes = if byte(payload, 1, "command key")? == 0 {
        0
    } else {
        16
    };
    // The clock takes 8 bytes.
    byte(payload, 2 + key_bytes + 8, "action")
}

/// Checks a version or an action. Both are numbered from 1.
fn check_known(field: &'static str, value: u8, newest: u8) -> Result<(), DecodeError> {
    if (1..=newest).contains(&value) {
        Ok(())
    } else {
        Err(DecodeError::unknown(field, value.into(), newest.into()))
    }
}

/// A hash of the action of a command. A retry has the same hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RequestHash(pub(super) u64);

/// Returns the command in a payload, and the hash of its action.
pub(super) fn decode(bytes: &Bytes) -> Result<(Command, RequestHash), DecodeError> {
    let (command, action_start) = decode_parts(bytes.clone())?;
    Ok((command, RequestHash(xxh3_64(&bytes[action_start..]))))
}

/// Returns the command in a payload, and the position of its action.
fn decode_parts(bytes: Bytes) -> Result<(Command, usize), DecodeError> {
    let length = bytes.len();
    let mut reader = Reader::new(bytes);
    check_known("command version", reader.u8("command version")?, VERSION)?;
    let key = if reader.bool("command key")? {
        Some(SessionKey {
            session_id: reader.u64("session id")?,
            sequence: reader.u64("sequence")?,
        })
    } else {
        None
    };
    let sent_at_ms = reader.u64("command clock")?;
    let action_start = length - reader.remaining();
    let action = Action::decode(&mut reader)?;
    reader.finish()?;
    let command = Command {
        key,
        sent_at_ms,
        action,
    };
    Ok((command, action_start))
}

impl Action {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Action::RegisterSession => out.push(REGISTER_SESSION),
            Action::CreateUser { name } => {
                out.push(CREATE_USER);
                codec::put_bytes(out, name.as_bytes());
            }
            Action::CreateRoom {
                name,
                description,
                creator,
            } => {
                out.push(CREATE_ROOM);
                codec::put_bytes(out, name.as_bytes());
                codec::put_bytes(out, description.as_bytes());
                codec::put_u64(out, *creator);
            }
            Action::JoinRoom { room_id, user_id } => {
                out.push(JOIN_ROOM);
                codec::put_u64(out, *room_id);
                codec::put_u64(out, *user_id);
            }
            Action::SendMessage {
                room_id,
                author,
                body,
            } => {
                out.push(SEND_MESSAGE);
                codec::put_u64(out, *room_id);
                codec::put_u64(out, *author);
                codec::put_bytes(out, body);
            }
            Action::DropBefore { index } => {
                out.push(DROP_BEFORE);
                codec::put_u64(out, *index);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Action, DecodeError> {
        Ok(match reader.u8("action")? {
            REGISTER_SESSION => Action::RegisterSession,
            CREATE_USER => Action::CreateUser {
                name: reader.string("user name")?,
            },
            CREATE_ROOM => Action::CreateRoom {
                name: reader.string("room name")?,
                description: reader.string("room description")?,
                creator: reader.u64("creator")?,
            },
            JOIN_ROOM => Action::JoinRoom {
                room_id: reader.u64("room id")?,
                user_id: reader.u64("user id")?,
            },
            SEND_MESSAGE => Action::SendMessage {
                room_id: reader.u64("room id")?,
                author: reader.u64("author")?,
                body: {
                    let body = reader.bytes("message body")?;
                    // The check for ASCII is several times faster.
                    if !body.is_ascii() && std::str::from_utf8(&body).is_err() {
                        return Err(DecodeError::NotUtf8("message body"));
                    }
                    body
                },
            },
            DROP_BEFORE => Action::DropBefore {
                index: reader.u64("first kept index")?,
            },
            other => {
                let newest = NEWEST_ACTION.into();
                return Err(DecodeError::unknown("action", other.into(), newest));
            }
        })
    }
}

impl ChatMessage {
    /// Decodes the message that `reference` names from the payload of its log entry.
    pub fn from_payload(reference: MessageRef, payload: Bytes) -> Result<ChatMessage, DecodeError> {
        let command = Command::decode(payload)?;
        match command.action {
            Action::SendMessage {
                room_id,
                author,
                body,
            } if room_id == reference.room_id => Ok(ChatMessage {
                room_id,
                seq: reference.seq,
                author,
                sent_at_ms: command.sent_at_ms,
                body,
            }),
            Action::SendMessage { room_id, .. } => Err(DecodeError::Invalid {
                field: "room id of the message",
                value: room_id,
            }),
            _ => Err(DecodeError::Invalid {
                field: "log index of the message",
                value: reference.index,
            }),
        }
    }
}

//! Parses a frame into the operation that it asks for.

use std::borrow::Cow;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use telegraft_types::Consistency;
use tokio_tungstenite::tungstenite::Utf8Bytes;

use crate::http::action::{check_id, check_object, message_body};
use crate::http::backend::NewSend;
use crate::http::headers::session_key;
use crate::http::number;
use crate::http::parameters::{Parameters, ReadRequest};
use crate::http::problem::Failure;
use crate::http::route::Read;

/// The longest id, in bytes. Each answer repeats it.
const MAX_ID_BYTES: usize = 64;

/// The client's name for a request or a subscription.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(untagged, expecting = "id must be a whole number from 0, or a string")]
pub(super) enum RequestId {
    Number(u64),
    Text(String),
}

/// What a frame asks for.
#[derive(Debug)]
pub(super) enum Operation {
    /// Authenticates the socket with a token.
    Auth(String),
    Send(NewSend),
    Read(ReadRequest),
    Subscribe(ReadRequest),
    Unsubscribe,
}

/// Why a frame is invalid, and its id if it has one.
#[derive(Debug)]
pub(super) struct InvalidFrame {
    pub(super) id: Option<RequestId>,
    pub(super) failure: Box<Failure>,
}

impl InvalidFrame {
    fn new(id: Option<RequestId>, failure: Failure) -> Self {
        let failure = Box::new(failure);
        InvalidFrame { id, failure }
    }
}

pub(super) type Parsed = Result<(RequestId, Operation), InvalidFrame>;

#[derive(Clone, Copy, Deserialize, strum::Display)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
enum Op {
    Auth,
    Send,
    Read,
    Inbox,
    Subscribe,
    Unsubscribe,
}

/// Serde borrows a `Cow` only if it is a field by itself, and not inside an `Option`.
#[derive(Deserialize)]
struct Text<'a>(#[serde(borrow)] Cow<'a, str>);

/// The cursor of an inbox is a string, and a client gives it back as it is.
#[derive(Deserialize)]
#[serde(
    untagged,
    expecting = "after must be a whole number from 0, or a cursor"
)]
enum After {
    Number(u64),
    Cursor(String),
}

/// The fields of all operations. Serde would copy the whole frame to parse an enum with the tag `op`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Fields<'a> {
    id: RequestId,
    op: Op,
    room_id: Option<u64>,
    user_id: Option<u64>,
    author: Option<u64>,
    #[serde(borrow)]
    body: Option<Text<'a>>,
    #[serde(borrow)]
    key: Option<Text<'a>>,
    after: Option<After>,
    before: Option<u64>,
    limit: Option<u64>,
    consistency: Option<Consistency>,
    min_index: Option<u64>,
    token: Option<String>,
}

/// Parses and checks a frame.
pub(super) fn parse(frame: &Utf8Bytes) -> Parsed {
    check_object("a frame", frame).map_err(|failure| InvalidFrame::new(None, failure))?;
    let mut fields: Fields = serde_json::from_str(frame).map_err(|error| {
        // The error quotes the client's text, which may be long.
        let detail = format!("the frame does not fit: {:.400}", error.to_string());
        InvalidFrame::new(id_of(frame), Failure::bad_request(detail))
    })?;
    if !fields.id.is_short() {
        let detail = format!("the id is longer than {MAX_ID_BYTES} bytes");
        return Err(InvalidFrame::new(None, Failure::bad_request(detail)));
    }
    match fields.take_operation(frame.as_ref()) {
        Ok(operation) => Ok((fields.id, operation)),
        Err(failure) => Err(InvalidFrame::new(Some(fields.id), failure)),
    }
}

/// Finds the id of a frame whose other fields are invalid.
fn id_of(frame: &str) -> Option<RequestId> {
    #[derive(Deserialize)]
    struct OnlyId {
        id: RequestId,
    }
    let OnlyId { id } = serde_json::from_str(frame).ok()?;
    id.is_short().then_some(id)
}

impl RequestId {
    fn is_short(&self) -> bool {
        match self {
            RequestId::Number(_) => true,
            RequestId::Text(text) => text.len() <= MAX_ID_BYTES,
        }
    }
}

impl Fields<'_> {
    /// Takes the fields of the operation, and refuses any others.
    fn take_operation(&mut self, frame: &Bytes) -> Result<Operation, Failure> {
        let operation = match self.op {
            Op::Auth => Operation::Auth(self.token.take().ok_or_else(|| missing("token"))?),
            Op::Send => Operation::Send(self.take_send(frame)?),
            Op::Read => {
                let (room, before) = (self.take_room()?, self.before.take());
                Operation::Read(self.take_read(room, before)?)
            }
            Op::Inbox => {
                let inbox = self.take_inbox()?;
                Operation::Read(self.take_read(inbox, None)?)
            }
            Op::Subscribe => {
                let read = match (self.room_id, self.user_id) {
                    (Some(_), None) => self.take_room()?,
                    (None, Some(_)) => self.take_inbox()?,
                    _ => {
                        return Err(Failure::bad_request(
                            "subscribe takes either room_id or user_id",
                        ));
                    }
                };
                Operation::Subscribe(self.take_read(read, None)?)
            }
            Op::Unsubscribe => Operation::Unsubscribe,
        };
        match self.left_over() {
            None => Ok(operation),
            Some(field) => Err(Failure::bad_request(format!(
                "{} does not take the field {field}",
                self.op
            ))),
        }
    }

    fn take_send(&mut self, frame: &Bytes) -> Result<NewSend, Failure> {
        let Text(body) = self.body.take().ok_or_else(|| missing("body"))?;
        let key = self.key.take().map(|Text(key)| session_key("key", &key));
        Ok(NewSend {
            room_id: required("room_id", self.room_id.take())?,
            author: required("author", self.author.take())?,
            body: message_body(body, frame)?,
            key: key.transpose()?,
        })
    }

    fn take_room(&mut self) -> Result<Read, Failure> {
        let room_id = required("room_id", self.room_id.take())?;
        Ok(Read::Messages { room_id })
    }

    fn take_inbox(&mut self) -> Result<Read, Failure> {
        let user_id = required("user_id", self.user_id.take())?;
        Ok(Read::Inbox { user_id })
    }

    fn take_read(&mut self, read: Read, before: Option<u64>) -> Result<ReadRequest, Failure> {
        let optional =
            |name, value: Option<u64>| value.map(|value| check_id(name, value)).transpose();
        let after = self.after.take().map(|after| match after {
            After::Number(after) => check_id("after", after),
            After::Cursor(after) => number::id("after", &after),
        });
        let parameters = Parameters {
            after: after.transpose()?,
            before: optional("before", before)?,
            limit: self.limit.take(),
            consistency: self.consistency.take(),
            min_index: optional("min_index", self.min_index.take())?,
            ..Parameters::default()
        };
        parameters.request(read)
    }

    /// Names a field that the operation has not taken.
    fn left_over(&self) -> Option<&'static str> {
        [
            ("room_id", self.room_id.is_some()),
            ("user_id", self.user_id.is_some()),
            ("author", self.author.is_some()),
            ("body", self.body.is_some()),
            ("key", self.key.is_some()),
            ("after", self.after.is_some()),
            ("before", self.before.is_some()),
            ("limit", self.limit.is_some()),
            ("consistency", self.consistency.is_some()),
            ("min_index", self.min_index.is_some()),
            ("token", self.token.is_some()),
        ]
        .into_iter()
        .find_map(|(name, is_left)| is_left.then_some(name))
    }
}

fn required(name: &str, id: Option<u64>) -> Result<u64, Failure> {
    check_id(name, id.ok_or_else(|| missing(name))?)
}

fn missing(name: &str) -> Failure {
    Failure::bad_request(format!("the field {name} is missing"))
}

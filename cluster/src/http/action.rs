//! Parses a request's body into the action that the request asks for.

use std::borrow::Cow;

use bytes::Bytes;
use serde::Deserialize;
use tokio::task::spawn_blocking;

use super::api::{NewMessage, NewRoom, NewUser};
use super::limits::MAX_MESSAGE_BYTES;
use super::memory::UNCOUNTED_BYTES;
use super::number::ID_BOUND;
use super::problem::{self, Failure};
use super::refusal::Refusal;
use super::route::Write;
use crate::chat::Action;

/// The longest name of a user or room, in characters.
const MAX_NAME_CHARS: usize = 64;
/// The longest description of a room, in characters.
const MAX_DESCRIPTION_CHARS: usize = 1024;

/// Parses and checks the body of a write.
pub(super) async fn parse(write: Write, body: &Bytes) -> Result<Action, Failure> {
    if body.len() <= UNCOUNTED_BYTES {
        return parse_now(write, body);
    }
    // Parsing a long body takes a millisecond, and this thread serves all clients.
    let body = body.clone();
    spawn_blocking(move || parse_now(write, &body))
        .await
        .map_err(|_| Refusal::Stopping)?
}

fn parse_now(write: Write, body: &Bytes) -> Result<Action, Failure> {
    let text = text(body)?;
    Ok(match write {
        Write::RegisterSession => {
            check_no_body(text)?;
            Action::RegisterSession
        }
        Write::JoinRoom { room_id, user_id } => {
            check_no_body(text)?;
            Action::JoinRoom { room_id, user_id }
        }
        Write::CreateUser => {
            let NewUser { name } = from_json(text)?;
            check_name(&name)?;
            Action::CreateUser { name }
        }
        Write::CreateRoom => {
            let NewRoom {
                name,
                description,
                creator,
            } = from_json(text)?;
            check_name(&name)?;
            let chars = description.chars().count();
            if chars > MAX_DESCRIPTION_CHARS {
                return Err(Failure::bad_request(format!(
                    "the description has {chars} characters: {MAX_DESCRIPTION_CHARS} are allowed"
                )));
            }
            Action::CreateRoom {
                name,
                description,
                creator: check_id("creator", creator)?,
            }
        }
        Write::SendMessage { room_id } => {
            let NewMessage {
                author,
                body: message,
            } = from_json(text)?;
            Action::SendMessage {
                room_id,
                body: message_body(message, body)?,
                author: check_id("author", author)?,
            }
        }
    })
}

/// The text of a body.
pub(super) fn text(body: &Bytes) -> Result<&str, Failure> {
    std::str::from_utf8(body).map_err(|error| {
        Failure::bad_request(format!(
            "the body is not UTF-8 from its byte {}",
            error.valid_up_to()
        ))
    })
}

pub(super) fn from_json<'a, T: Deserialize<'a>>(text: &'a str) -> Result<T, Failure> {
    check_object("the body", text)?;
    serde_json::from_str(text)
        .map_err(|error| Failure::bad_request(format!("the body does not fit: {error}")))
}

/// Refuses a text that is no JSON object. Serde would also take an array for a struct.
pub(super) fn check_object(what: &str, text: &str) -> Result<(), Failure> {
    if text.trim_ascii_start().starts_with('{') {
        Ok(())
    } else {
        Err(Failure::bad_request(format!(
            "{what} must be a JSON object"
        )))
    }
}

pub(super) fn check_no_body(text: &str) -> Result<(), Failure> {
    match text.trim_ascii() {
        "" | "{}" => Ok(()),
        _ => Err(Failure::bad_request("this takes no body")),
    }
}

pub(super) fn check_id(what: &str, id: u64) -> Result<u64, Failure> {
    if id < ID_BOUND {
        Ok(id)
    } else {
        Err(Failure::bad_request(format!(
            "{what} is {id}: it must be below 2^53"
        )))
    }
}

/// Checks the text of a message that was parsed from `source`.
pub(super) fn message_body(text: Cow<str>, source: &Bytes) -> Result<Bytes, Failure> {
    if text.is_empty() {
        return Err(Failure::bad_request(
            "the message's body is empty: it must have a character at least",
        ));
    }
    if text.len() > MAX_MESSAGE_BYTES {
        return Err(Failure::new(
            problem::BODY_TOO_LARGE,
            format!(
                "the message has {} bytes of UTF-8: {MAX_MESSAGE_BYTES} are allowed",
                text.len()
            ),
        ));
    }
    Ok(match text {
        // Text without escapes is a slice of the source, not a copy.
        Cow::Borrowed(text) => source.slice_ref(text.as_bytes()),
        Cow::Owned(text) => Bytes::from(text),
    })
}

/// Checks the name of a user or room.
pub(super) fn check_name(name: &str) -> Result<(), Failure> {
    let chars = name.chars().count();
    if !(1..=MAX_NAME_CHARS).contains(&chars) {
        return Err(Failure::bad_request(format!(
            "the name has {chars} characters: it must have 1 to {MAX_NAME_CHARS}"
        )));
    }
    if let Some(control) = name.chars().find(|char| char.is_control()) {
        return Err(Failure::bad_request(format!(
            "the name has the control character {control:?}"
        )));
    }
    Ok(())
}

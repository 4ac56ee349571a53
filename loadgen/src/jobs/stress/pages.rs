//! Builds the clients' requests, and converts the responses into completions for the history.

use bytes::Bytes;
use telegraft_cluster::http::api::{InboxPage, MessagePage, MessageSent, NewMessage, Problem};
use telegraft_formats::systems::{Promise, Promises};
use telegraft_generator::body;
use telegraft_generator::body::MessageId;
use telegraft_generator::driver::telegraft::call::FailedTry;
use telegraft_generator::driver::{Failed, Trouble};
use telegraft_history::{Completion, Consistency, Op};

use super::ReadError;
use super::live::LiveState;

/// The length to which an altered body is cut in the history, in characters.
const MAX_ALTERED_CHARS: usize = 64;

/// Returns the id of a message in the history. The message's body begins with it.
fn id(nonce: &str, message: MessageId) -> String {
    format!("{nonce}-{}-{}", message.client, message.number)
}

/// Returns the operation that sends `message` with a text of `bytes` bytes, and the body of its
/// request.
pub(super) fn build_send(
    nonce: &str,
    message: MessageId,
    room: u64,
    author: u64,
    bytes: usize,
) -> (Op, Bytes) {
    let mut text = Vec::with_capacity(bytes);
    body::write(&mut text, nonce, message, bytes);
    let body = String::from_utf8(text).expect("ASCII").into();
    let json = serde_json::to_vec(&NewMessage { author, body });
    let json = json.expect("numbers and text have a JSON form");
    let id = id(nonce, message);
    (Op::Send { room, id }, json.into())
}

/// Returns the outcome of a send to `room`, and records an invalid response as a violation.
pub(super) fn send_completion(
    response: &Result<Bytes, Failed>,
    room: u64,
    live: &LiveState,
) -> Completion {
    match response
        .as_deref()
        .map(serde_json::from_slice::<MessageSent>)
    {
        Ok(Ok(sent)) => {
            if sent.room_id != room {
                let other = sent.room_id;
                live.add_violation(|| {
                    format!("a message for room {room} was acknowledged for room {other}")
                });
            }
            Completion::Sent {
                seq: sent.seq,
                log_index: sent.index,
                term: sent.term,
            }
        }
        Ok(Err(error)) => {
            live.add_violation(|| format!("invalid response to a send: {error}"));
            Completion::Unknown
        }
        Err(failed) if failed.maybe => Completion::Unknown,
        Err(_) => Completion::Fail,
    }
}

/// Returns the id of the message with the body `text`. A body that differs from the sent one
/// anywhere gets an id of its own, which the check of the history reports as a message that nobody
/// has sent.
fn id_from_body(text: &str, nonce: &str) -> String {
    if let Some((message, bytes)) = body::id(text, nonce)
        && bytes == text.len()
    {
        let mut expected = Vec::with_capacity(bytes);
        body::write(&mut expected, nonce, message, bytes);
        if expected == text.as_bytes() {
            return id(nonce, message);
        }
    }
    let shown: String = text.chars().take(MAX_ALTERED_CHARS).collect();
    format!("altered: {shown}")
}

/// Whether a system has reads with this consistency.
pub(super) fn supports_consistency(promises: Promises, consistency: Consistency) -> bool {
    promises.has(match consistency {
        Consistency::Linearizable => Promise::FreshReads,
        Consistency::Lease => Promise::Lease,
        Consistency::Local => Promise::LocalReads,
    })
}

/// Returns the path and query for a page of a room.
pub(super) fn read_path(
    room: u64,
    after: u64,
    limit: u32,
    consistency: Consistency,
    min_index: u64,
) -> String {
    let consistency = consistency.name();
    let mut path =
        format!("/v1/rooms/{room}/messages?after={after}&limit={limit}&consistency={consistency}");
    if min_index > 0 {
        path.push_str(&format!("&min_index={min_index}"));
    }
    path
}

/// Returns the path and query for a page of an inbox.
pub(super) fn inbox_path(user: u64, after: u64, limit: u32, consistency: Consistency) -> String {
    let consistency = consistency.name();
    format!("/v1/users/{user}/inbox?after={after}&limit={limit}&consistency={consistency}")
}

/// The outcome of a read.
pub(super) enum ReadOutcome {
    Completed(Completion),
    /// The messages up to this seq or cursor are dropped. The client can go on from there.
    Dropped {
        through: u64,
    },
}

/// Returns the last dropped seq or cursor, if a read was refused because of dropped messages.
pub(super) fn dropped_through(attempt: &FailedTry) -> Option<u64> {
    if attempt.failed.trouble != Trouble::Status(410) {
        return None;
    }
    let problem: Problem = serde_json::from_slice(&attempt.body).ok()?;
    match problem.first_seq {
        Some(first) => first.checked_sub(1),
        None => problem.cursor?.parse().ok(),
    }
}

/// Parses the page that a read has returned.
pub(super) fn parse(
    op: &Op,
    page: &Bytes,
    nonce: &str,
    live: &LiveState,
) -> Result<Completion, ReadError> {
    match *op {
        Op::Read { room, replica, .. } => parse_room_page(page, nonce, live, room, replica),
        _ => parse_inbox_page(page, nonce),
    }
}

/// Parses a page of a room, and compares its timestamps with those of earlier pages.
pub(super) fn parse_room_page(
    bytes: &Bytes,
    nonce: &str,
    live: &LiveState,
    room: u64,
    replica: u64,
) -> Result<Completion, ReadError> {
    let page: MessagePage<'_> = serde_json::from_slice(bytes)?;
    live.compare_timestamps(room, replica, &page.messages);
    let values = page.messages.iter();
    let values = values.map(|message| (message.seq, id_from_body(&message.body, nonce)));
    Ok(Completion::Read {
        values: values.collect(),
        applied_index: page.applied_index,
    })
}

/// Parses a page of an inbox.
fn parse_inbox_page(bytes: &Bytes, nonce: &str) -> Result<Completion, ReadError> {
    let page: InboxPage<'_> = serde_json::from_slice(bytes)?;
    let cursor = page.cursor.parse();
    let cursor = cursor.map_err(|_| ReadError::Cursor(page.cursor.clone()))?;
    let values = page.messages.iter();
    let values = values.map(|message| {
        (
            message.room_id,
            message.seq,
            id_from_body(&message.body, nonce),
        )
    });
    Ok(Completion::Inbox {
        values: values.collect(),
        applied_index: page.applied_index,
        cursor,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unaltered_body_has_the_id_of_its_message() {
        let message = MessageId {
            client: 3,
            number: 14,
        };
        let mut body = Vec::new();
        body::write(&mut body, "5f3a9c21", message, 80);
        let body = String::from_utf8(body).expect("ASCII");
        assert_eq!(id_from_body(&body, "5f3a9c21"), "5f3a9c21-3-14");
        let mut altered = body.clone();
        altered.replace_range(70..71, "~");
        for other in [&altered, &body[..79], "hello"] {
            assert!(
                id_from_body(other, "5f3a9c21").starts_with("altered: "),
                "{other}"
            );
        }
    }
}

//! Encodes requests as WebSocket text frames, and parses the responses.

use bytes::{BufMut as _, Bytes, BytesMut};
use hyper::Method;
use serde::Deserialize;
use telegraft_cluster::http::api::MessageSent;
use tokio_tungstenite::tungstenite::{Error, Message};

use super::call::{Action, Request};
use crate::body::put_field;
use crate::driver::Trouble;

/// A frame from a replica. Its `body` can be read like that of the same route over HTTP.
#[derive(Debug)]
pub(super) struct Response {
    pub(super) id: u64,
    pub(super) status: u16,
    /// The leader's URL, if the response is from a follower.
    pub(super) leader: Option<String>,
    pub(super) body: Bytes,
}

/// The fields that all response frames have in common.
#[derive(Deserialize)]
struct Head {
    id: u64,
    status: u16,
    leader: Option<String>,
}

impl Response {
    /// Parses a frame. Returns `None` for a ping or a pong.
    pub(super) fn parse(
        frame: Option<Result<Message, Error>>,
    ) -> Result<Option<Response>, Trouble> {
        let text = match frame {
            Some(Ok(Message::Text(text))) => text,
            Some(Ok(Message::Ping(_) | Message::Pong(_))) => return Ok(None),
            _ => return Err(Trouble::Reset),
        };
        let Head { id, status, leader } = match take_success_head(&mut text.as_bytes()) {
            Some(head) => head,
            None => serde_json::from_str(&text).map_err(|_| Trouble::Malformed)?,
        };
        Ok(Some(Response {
            id,
            status,
            leader,
            body: text.into(),
        }))
    }
}

/// Takes `field` and the number after it from the front of `text`.
fn take_number(text: &mut &[u8], field: &str) -> Option<u64> {
    let rest = text.strip_prefix(field.as_bytes())?;
    let length = rest.iter().position(|byte| !byte.is_ascii_digit())?;
    let (digits, rest) = rest.split_at(length);
    *text = rest;
    // A number of more than 19 digits may overflow a `u64`.
    if !(1..=19).contains(&length) {
        return None;
    }
    let number = digits
        .iter()
        .fold(0, |sum, digit| sum * 10 + u64::from(digit - b'0'));
    Some(number)
}

/// The fast path for a leader's response to a successful request: takes the id and the status from
/// the front of the text. The client parses the rest.
fn take_success_head(text: &mut &[u8]) -> Option<Head> {
    let id = take_number(text, r#"{"id":"#)?;
    let status = take_number(text, r#","status":"#)?.try_into().ok()?;
    let is_leader_success = (200..300).contains(&status)
        && text.starts_with(b",")
        && !text.starts_with(br#","leader""#);
    if is_leader_success {
        Some(Head {
            id,
            status,
            leader: None,
        })
    } else {
        None
    }
}

/// Parses the response to a send, if it is exactly what a leader writes on a socket. Other
/// responses need the slower JSON parser.
pub(super) fn parse_sent_fast(mut text: &[u8]) -> Option<MessageSent> {
    take_success_head(&mut text)?;
    let sent = MessageSent {
        room_id: take_number(&mut text, r#","room_id":"#)?,
        seq: take_number(&mut text, r#","seq":"#)?,
        index: take_number(&mut text, r#","index":"#)?,
        term: take_number(&mut text, r#","term":"#)?,
    };
    if text == b"}" { Some(sent) } else { None }
}

/// Parses a path that consists of `prefix`, an id and `suffix`.
fn id_between(path: &str, prefix: &str, suffix: &str) -> Option<u64> {
    path.strip_prefix(prefix)?
        .strip_suffix(suffix)?
        .parse()
        .ok()
}

/// A request that can also be sent on a WebSocket.
#[derive(Debug)]
pub(super) struct Operation<'a> {
    /// The JSON fragment that precedes `subject_id`, such as `,"op":"send","room_id":`.
    op_fragment: &'static str,
    /// The id of the room or user.
    subject_id: u64,
    query: &'a str,
    request: &'a Request<'a>,
}

impl<'a> Operation<'a> {
    /// Returns `None` for a route that only HTTP has.
    pub(super) fn from_request(request: &'a Request<'a>) -> Option<Self> {
        let (op_fragment, subject_id, query) = match request.action {
            Action::Send(room_id) => (r#","op":"send","room_id":"#, room_id, ""),
            Action::Other(method, path) if method == Method::GET => {
                let (path, query) = path.split_once('?').unwrap_or((path, ""));
                if let Some(room_id) = id_between(path, "/v1/rooms/", "/messages") {
                    (r#","op":"read","room_id":"#, room_id, query)
                } else {
                    let user_id = id_between(path, "/v1/users/", "/inbox")?;
                    (r#","op":"inbox","user_id":"#, user_id, query)
                }
            }
            Action::Other(..) => return None,
        };
        Some(Operation {
            op_fragment,
            subject_id,
            query,
            request,
        })
    }

    /// Appends the text of the frame. Nothing in our own paths and keys needs escaping.
    pub(super) fn write(&self, id: u64, frame: &mut BytesMut) {
        put_field(frame, r#"{"id":"#, id);
        put_field(frame, self.op_fragment, self.subject_id);
        if !self.query.is_empty() {
            for (name, value) in self
                .query
                .split('&')
                .filter_map(|pair| pair.split_once('='))
            {
                let is_number = value.bytes().all(|byte| byte.is_ascii_digit());
                let quote = if is_number { "" } else { "\"" };
                frame.extend(
                    [",\"", name, "\":", quote, value, quote]
                        .iter()
                        .flat_map(|fragment| fragment.bytes()),
                );
            }
        }
        if let Some(key) = self.request.key {
            put_field(frame, r#","key":""#, key.session_id);
            put_field(frame, "/", key.sequence);
            frame.put_u8(b'"');
        }
        // The body is a JSON object. Its fields and its closing brace complete the frame.
        match self.request.body.as_deref() {
            Some([b'{', fields @ ..]) => {
                frame.put_u8(b',');
                frame.extend_from_slice(fields);
            }
            _ => frame.put_u8(b'}'),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::driver::telegraft::call::key;

    #[test]
    fn a_frame_has_the_fields_and_parameters_of_its_route() {
        let frame = |request: Request<'_>| {
            let mut frame = BytesMut::new();
            Operation::from_request(&request)?.write(7, &mut frame);
            Some(String::from_utf8(frame.to_vec()).unwrap())
        };
        let body = r#"{"author":1,"body":"hi"}"#.into();
        let send = r#"{"id":7,"op":"send","room_id":5,"key":"2/3","author":1,"body":"hi"}"#;
        assert_eq!(
            frame(Request::send(5, body, Some(key(2, 3)))).unwrap(),
            send
        );
        let read = Request::get("/v1/rooms/5/messages?limit=9&consistency=local");
        let expected = r#"{"id":7,"op":"read","room_id":5,"limit":9,"consistency":"local"}"#;
        assert_eq!(frame(read).unwrap(), expected);
        let inbox = frame(Request::get("/v1/users/4/inbox")).unwrap();
        assert_eq!(inbox, r#"{"id":7,"op":"inbox","user_id":4}"#);
        assert_eq!(
            frame(Request::new(&Method::POST, "/v1/rooms", None, None)),
            None
        );
    }

    #[test]
    fn a_response_gives_its_id_its_status_and_the_leader() {
        let head = |text: &str| {
            let response = Response::parse(Some(Ok(Message::text(text))))?.unwrap();
            Ok((response.id, response.status, response.leader))
        };
        assert_eq!(head(r#"{"id":7,"status":201,"seq":1}"#), Ok((7, 201, None)));
        assert_eq!(head(r#"{"id":7,"status":204}"#), Ok((7, 204, None)));
        assert_eq!(head(r#"{ "status": 201, "id": 7 }"#), Ok((7, 201, None)));
        let with_leader = |status| Ok((7, status, Some("x".to_owned())));
        assert_eq!(
            head(r#"{"id":7,"status":201,"leader":"x","seq":1}"#),
            with_leader(201)
        );
        assert_eq!(
            head(r#"{"id":7,"leader":"x","status":503}"#),
            with_leader(503)
        );
        assert_eq!(
            head(r#"{"id":null,"status":201,"seq":1}"#),
            Err(Trouble::Malformed)
        );
    }

    #[test]
    fn the_fast_path_parses_a_send_correctly_or_declines() {
        let canonical = r#"{"id":7,"status":201,"room_id":5,"seq":60,"index":700,"term":8}"#;
        let fields = |sent: MessageSent| [sent.room_id, sent.seq, sent.index, sent.term];
        assert_eq!(
            parse_sent_fast(canonical.as_bytes()).map(fields),
            Some([5, 60, 700, 8])
        );
        for (fragment, replacement) in [
            ("60", "-60"),
            ("60", "6.0"),
            ("60", ""),
            ("700", &"9".repeat(20)),
            ("}", "}x"),
            ("}", ""),
            ("201", "503"),
        ] {
            let text = canonical.replace(fragment, replacement);
            assert!(parse_sent_fast(text.as_bytes()).is_none(), "{text}");
        }
    }
}

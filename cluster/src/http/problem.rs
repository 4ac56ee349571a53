//! The errors of the interface, and the problem documents (RFC 9457) that describe them to clients.

use std::borrow::Cow;
use std::time::Duration;

use hyper::header::{ALLOW, HeaderValue, RETRY_AFTER, SEC_WEBSOCKET_VERSION, WWW_AUTHENTICATE};

use super::api::{PROBLEM_PREFIX, Problem};
use super::listen::ListenError;
use super::refusal::Refusal;
use super::reply::{self, Reply};
use crate::chat::{QueryError, WriteError};
use crate::raft::LogIndex;

/// A kind of problem: its status, a name that does not change, and its meaning in words.
#[derive(Clone, Copy, Debug)]
pub(super) struct Kind {
    status: u16,
    name: &'static str,
    title: &'static str,
}

const fn kind(status: u16, name: &'static str, title: &'static str) -> Kind {
    Kind {
        status,
        name,
        title,
    }
}

/// After how many seconds to try again. Every 503 has this header. An election takes about as long.
const RETRY_AFTER_SECONDS: HeaderValue = HeaderValue::from_static("1");

pub(super) const BAD_REQUEST: Kind = kind(400, "bad-request", "The request is invalid");
pub(super) const TLS_REQUIRED: Kind = kind(400, "tls-required", "This port takes only HTTPS");
pub(super) const UNAUTHORIZED: Kind = kind(
    401,
    "unauthorized",
    "The token is missing or wrong; nothing was done",
);
pub(super) const ADMIN_ONLY: Kind = kind(
    403,
    "admin-only",
    "The token does not allow this; nothing was done",
);
const NOT_A_MEMBER: Kind = kind(
    403,
    "not-a-member",
    "The author is not a member of the room",
);
pub(super) const FOREIGN_ORIGIN: Kind = kind(
    403,
    "foreign-origin",
    "Pages from this origin may not open a socket or change anything",
);
pub(super) const FOREIGN_HOST: Kind = kind(
    403,
    "foreign-host",
    "This replica does not serve this host name",
);
pub(super) const NOT_FOUND: Kind = kind(404, "not-found", "This path does not exist");
const NO_SUCH_USER: Kind = kind(404, "no-such-user", "There is no such user");
const NO_SUCH_ROOM: Kind = kind(404, "no-such-room", "There is no such room");
const METHOD_NOT_ALLOWED: Kind = kind(
    405,
    "method-not-allowed",
    "This path does not support this method",
);
pub(super) const REQUEST_TIMEOUT: Kind = kind(
    408,
    "request-timeout",
    "The request did not arrive in time; nothing was done",
);
pub(super) const NO_SUCH_NODE: Kind = kind(404, "no-such-node", "There is no such node");
const NAME_TAKEN: Kind = kind(409, "name-taken", "That name is taken");
pub(super) const WRONG_PEER: Kind = kind(409, "wrong-peer", "The new member is not at its address");
pub(super) const ID_TAKEN: Kind = kind(
    409,
    "id-taken",
    "Another member has this id; nothing was done",
);
pub(super) const CHANGE_REFUSED: Kind = kind(
    409,
    "change-refused",
    "This change of members is not possible; nothing was done",
);
pub(super) const NOT_CAUGHT_UP: Kind = kind(
    409,
    "not-caught-up",
    "This node lacks too much of the log to vote; nothing was done",
);
const OUTCOME_UNKNOWN: Kind = kind(
    409,
    "outcome-unknown",
    "The sequence number is below the session's window; nothing was done now",
);
const BEYOND_END: Kind = kind(
    409,
    "beyond-end",
    "This position lies beyond the end; the cluster may have been restored",
);
const SESSION_EXPIRED: Kind = kind(
    410,
    "session-expired",
    "The session is unknown or has expired; nothing was done",
);
const MESSAGES_DROPPED: Kind = kind(410, "messages-dropped", "These messages are no longer kept");
pub(super) const DIGEST_FORGOTTEN: Kind = kind(
    410,
    "digest-forgotten",
    "The digest at this index is no longer kept",
);
pub(super) const BODY_TOO_LARGE: Kind = kind(413, "body-too-large", "The body is too large");
pub(super) const URI_TOO_LONG: Kind = kind(414, "uri-too-long", "The request's URI is too long");
pub(super) const UNSUPPORTED_MEDIA_TYPE: Kind = kind(
    415,
    "unsupported-media-type",
    "The body must be application/json",
);
const KEY_REUSED: Kind = kind(
    422,
    "key-reused",
    "That idempotency key was used for another request",
);
pub(super) const NOT_YET_APPLIED: Kind =
    kind(425, "not-yet-applied", "That index is not applied here yet");
pub(super) const HEADERS_TOO_LARGE: Kind = kind(
    431,
    "headers-too-large",
    "The request's head is too large, or has too many fields",
);
const STORAGE: Kind = kind(500, "storage", "Stored messages cannot be read");
const NO_LEADER: Kind = kind(503, "no-leader", "No leader is known; nothing was done");
pub(super) const NOT_LEADER: Kind = kind(
    503,
    "not-leader",
    "This replica does not lead; nothing was done",
);
pub(super) const LEADER_UNREACHABLE: Kind = kind(
    503,
    "leader-unreachable",
    "The leader cannot be reached from here; nothing was done",
);
const OVERLOADED: Kind = kind(
    503,
    "overloaded",
    "This replica is overloaded; nothing was done",
);
pub(super) const MEMBERS_BUSY: Kind = kind(
    503,
    "members-busy",
    "The members cannot be changed just now; nothing was done",
);
const DISK_FULL: Kind = kind(503, "disk-full", "The log's disk is full; nothing was done");
const DEADLINE_EXCEEDED: Kind = kind(
    503,
    "deadline-exceeded",
    "There was no answer in time; nothing was done",
);
const DIVERGED: Kind = kind(
    503,
    "diverged",
    "This replica's state differs from its leader's, so it does not serve",
);
const BEHIND: Kind = kind(
    503,
    "behind",
    "This replica does not keep up with its leader; use another one",
);
const STOPPING: Kind = kind(
    503,
    "stopping",
    "This replica is stopping; nothing was done",
);
pub(super) const NOT_READY: Kind = kind(503, "not-ready", "This replica cannot serve requests yet");
pub(super) const UNANSWERED: Kind = kind(
    504,
    "unanswered",
    "The outcome is unknown; a retry with the same idempotency key returns it",
);
pub(super) const CHANGE_UNANSWERED: Kind = kind(
    504,
    "change-unanswered",
    "The outcome is unknown; /v1/status shows the members",
);

/// An error that ends a request: a kind of problem, and what was wrong with this request.
#[derive(Clone, Debug)]
pub(super) struct Failure {
    kind: Kind,
    detail: Cow<'static, str>,
    acceptable: Option<Acceptable>,
    first_seq: Option<u64>,
    cursor: Option<LogIndex>,
}

/// A header of an error response that tells the client what the server would accept.
#[derive(Clone, Debug)]
enum Acceptable {
    Methods(&'static str),
    /// The supported WebSocket version. RFC 6455 requires this header, in section 4.4.
    SocketVersion,
}

impl Failure {
    pub(super) fn new(kind: Kind, detail: impl Into<Cow<'static, str>>) -> Self {
        Failure {
            kind,
            detail: detail.into(),
            acceptable: None,
            first_seq: None,
            cursor: None,
        }
    }

    pub(super) fn bad_request(detail: impl Into<Cow<'static, str>>) -> Self {
        Failure::new(BAD_REQUEST, detail)
    }

    pub(super) fn method_not_allowed(method: &hyper::Method, allow: &'static str) -> Self {
        let detail = format!(
            "{} is not supported here; these methods are: {allow}",
            quote(method.as_str())
        );
        Failure {
            acceptable: Some(Acceptable::Methods(allow)),
            ..Failure::new(METHOD_NOT_ALLOWED, detail)
        }
    }

    pub(super) fn bad_handshake(why: impl std::fmt::Display) -> Self {
        let detail = format!("this path takes only the handshake of a WebSocket: {why}");
        Failure {
            acceptable: Some(Acceptable::SocketVersion),
            ..Failure::bad_request(detail)
        }
    }

    pub(super) fn no_leader(detail: &'static str) -> Self {
        Failure::new(NO_LEADER, detail)
    }

    pub(super) fn forwarded_to_follower() -> Self {
        let detail = "the request was forwarded to this replica, which does not lead";
        Failure::new(NOT_LEADER, detail)
    }

    pub(super) fn overloaded(detail: &'static str) -> Self {
        Failure::new(OVERLOADED, detail)
    }

    pub(super) fn detail(&self) -> &str {
        &self.detail
    }

    /// Returns the status and the problem document.
    pub(super) fn document(&self) -> (u16, Vec<u8>) {
        let problem = Problem {
            kind: format!("{PROBLEM_PREFIX}{}", self.kind.name),
            title: self.kind.title.to_owned(),
            status: self.kind.status,
            detail: self.detail.clone().into_owned(),
            first_seq: self.first_seq,
            cursor: self.cursor.map(|cursor| cursor.to_string()),
        };
        (self.kind.status, reply::to_json(&problem))
    }

    pub(super) fn into_response(self) -> Reply {
        let (status, body) = self.document();
        let mut response = reply::with_body(status, reply::PROBLEM_JSON, body);
        let headers = response.headers_mut();
        if status == 503 {
            headers.insert(RETRY_AFTER, RETRY_AFTER_SECONDS);
        }
        if status == 401 {
            headers.insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        if let Some(acceptable) = self.acceptable {
            let (name, value) = match acceptable {
                Acceptable::Methods(methods) => (ALLOW, methods),
                Acceptable::SocketVersion => (SEC_WEBSOCKET_VERSION, "13"),
            };
            headers.insert(name, HeaderValue::from_static(value));
        }
        response
    }
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        let kind = match refusal {
            Refusal::NotLeader => NOT_LEADER,
            Refusal::NoLeader => NO_LEADER,
            Refusal::Overloaded(_) => OVERLOADED,
            Refusal::DiskFull => DISK_FULL,
            Refusal::Unknown => UNANSWERED,
            Refusal::DeadlineExceeded => DEADLINE_EXCEEDED,
            Refusal::Diverged { .. } => DIVERGED,
            Refusal::Stopping => STOPPING,
            Refusal::Storage(_) => STORAGE,
        };
        Failure::new(kind, refusal.to_string())
    }
}

impl From<WriteError> for Failure {
    fn from(error: WriteError) -> Self {
        let kind = match error {
            WriteError::NameTaken => NAME_TAKEN,
            WriteError::NoSuchUser(_) => NO_SUCH_USER,
            WriteError::NoSuchRoom(_) => NO_SUCH_ROOM,
            WriteError::NotMember { .. } => NOT_A_MEMBER,
            WriteError::SessionExpired(_) => SESSION_EXPIRED,
            WriteError::OutcomeUnknown(_) => OUTCOME_UNKNOWN,
            WriteError::KeyReused => KEY_REUSED,
        };
        Failure::new(kind, error.to_string())
    }
}

impl From<QueryError> for Failure {
    fn from(error: QueryError) -> Self {
        let kind = match error {
            QueryError::NoSuchUser(_) | QueryError::NoUserNamed => NO_SUCH_USER,
            QueryError::NoSuchRoom(_) | QueryError::NoRoomNamed => NO_SUCH_ROOM,
            QueryError::MessagesDropped { .. } | QueryError::InboxDropped { .. } => {
                MESSAGES_DROPPED
            }
        };
        let (first_seq, cursor) = match error {
            QueryError::MessagesDropped { first_seq } => (Some(first_seq), None),
            QueryError::InboxDropped { cursor } => (None, Some(cursor)),
            _ => (None, None),
        };
        Failure {
            first_seq,
            cursor,
            ..Failure::new(kind, error.to_string())
        }
    }
}

impl From<ListenError> for Failure {
    fn from(error: ListenError) -> Self {
        match error {
            ListenError::Refused(refusal) => refusal.into(),
            ListenError::Query(error) => error.into(),
            ListenError::Behind(why) => Failure::new(BEHIND, why.to_string()),
            ListenError::BeyondEnd(why) => Failure::new(BEYOND_END, why.to_string()),
            ListenError::Unsupported => Failure::bad_request(error.to_string()),
        }
    }
}

/// Quotes a client's text in an error: escaped, and cut if it is long.
pub(super) fn quote(text: &str) -> String {
    /// The longest quotation, in characters.
    const MAX_SHOWN: usize = 64;
    match text.char_indices().nth(MAX_SHOWN) {
        Some((end, _)) => format!("{:?}…", &text[..end]),
        None => format!("{text:?}"),
    }
}

/// Formats a duration for an error.
pub(super) fn seconds(duration: Duration) -> String {
    format!("{} s", duration.as_secs_f64())
}

//! Short answers, which wait until the socket can write them.

use hyper::StatusCode;

use super::request::RequestId;
use crate::chat::Outcome;
use crate::http::answer;
use crate::http::api::MessageSent;
use crate::http::budget::MemoryPermit;
use crate::http::problem::Failure;
use crate::http::reply::Reply;

/// A request whose response has not begun.
#[derive(Debug)]
pub(super) struct PendingRequest {
    pub(super) id: RequestId,
    pub(super) permit: MemoryPermit,
}

impl PendingRequest {
    pub(super) fn answer(self, content: impl Into<Content>) -> Answer {
        Answer {
            id: Some(self.id),
            content: content.into(),
            _memory_permit: self.permit,
        }
    }
}

pub(super) struct Answer {
    /// The id of the request; none if its frame had no valid id.
    pub(super) id: Option<RequestId>,
    pub(super) content: Content,
    pub(super) _memory_permit: MemoryPermit,
}

/// What an answer says.
pub(super) enum Content {
    /// The answer to a successful send, the most common case. It needs no HTTP response, which would take several allocations.
    Sent(MessageSent),
    Reply(Box<Reply>),
}

impl Content {
    pub(super) fn status(&self) -> StatusCode {
        match self {
            Content::Sent(_) => StatusCode::CREATED,
            Content::Reply(reply) => reply.status(),
        }
    }
}

impl From<Reply> for Content {
    fn from(reply: Reply) -> Self {
        Content::Reply(Box::new(reply))
    }
}

impl From<Failure> for Content {
    fn from(failure: Failure) -> Self {
        failure.into_response().into()
    }
}

impl From<Outcome> for Content {
    fn from(outcome: Outcome) -> Self {
        match outcome {
            Outcome::Sent {
                room_id,
                seq,
                index,
                term,
            } => Content::Sent(MessageSent {
                room_id,
                seq,
                index,
                term,
            }),
            other => answer::outcome(other).into(),
        }
    }
}

impl<T: Into<Content>, E: Into<Failure>> From<Result<T, E>> for Content {
    fn from(result: Result<T, E>) -> Self {
        result.map_or_else(|error| error.into().into(), Into::into)
    }
}

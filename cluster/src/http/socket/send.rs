//! Carries out a send from a socket. A follower forwards it to the leader over HTTP.

use std::time::Duration;

use hyper::Request;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE};
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};

use super::request::NewSend;
use crate::chat::{Action, SessionKey};
use crate::http::api::{IDEMPOTENCY_HEADER, NewMessage, TIMEOUT_HEADER};
use crate::http::handler::Handler;
use crate::http::headers::RequestHeaders;
use crate::http::problem::Failure;
use crate::http::reply::{self, Reply};

/// The most sends of one socket that a follower forwards at once. So a busy socket leaves connections for the others.
pub(super) const MAX_FORWARDS_PER_SOCKET: usize = 64;

/// Carries out a send. A leader has it in its mailbox after the first poll. `forwards` belongs to the socket.
pub(super) async fn carry_out(
    handler: &Handler,
    forwards: &Semaphore,
    send: NewSend,
) -> Result<Reply, Failure> {
    let action = Action::SendMessage {
        room_id: send.room_id,
        author: send.author,
        body: send.body.clone(),
    };
    match handler
        .propose(action, send.key, handler.options.deadline)
        .await
    {
        Some(answer) => answer,
        // The box keeps this large future out of the leader's requests.
        None => Box::pin(forward(handler, forwards, send)).await,
    }
}

async fn forward(handler: &Handler, forwards: &Semaphore, send: NewSend) -> Result<Reply, Failure> {
    let until = Instant::now() + handler.options.deadline;
    let permits = async {
        (
            forwards.acquire().await,
            handler.sockets.forwards.acquire().await,
        )
    };
    let permits = timeout_at(until, permits).await;
    let left = until.saturating_duration_since(Instant::now());
    if permits.is_err() || left < Duration::from_millis(1) {
        return Err(Failure::overloaded(
            "too many sends wait to be forwarded to the leader",
        ));
    }
    let mut request = Request::post(format!("/v1/rooms/{}/messages", send.room_id))
        .header(CONTENT_TYPE, reply::JSON)
        .header(TIMEOUT_HEADER, left.as_millis().to_string());
    if let Some(SessionKey {
        session_id,
        sequence,
    }) = send.key
    {
        request = request.header(IDEMPOTENCY_HEADER, format!("{session_id}/{sequence}"));
    }
    if let Some(authorization) = handler.guard.for_sends() {
        request = request.header(AUTHORIZATION, authorization);
    }
    let (head, ()) = request
        .body(())
        .expect("numbers are valid in paths and headers")
        .into_parts();
    let body = reply::to_json(&NewMessage {
        author: send.author,
        body: String::from_utf8_lossy(&send.body),
    });
    let headers = RequestHeaders::default();
    handler
        .pass_to_leader(&head, &headers, body.into(), left)
        .await
}

//! Requests on a WebSocket that the clients of a thread share. One task writes all requests that wait with one flush, and
//! hands each answer to its client.

use std::borrow::Cow;
use std::collections::HashMap;
use std::fmt::Write as _;
use std::future::poll_fn;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};

use bytes::Bytes;
use futures_util::{SinkExt as _, StreamExt as _};
use hyper::Method;
use hyper::header::AUTHORIZATION;
use serde::Deserialize;
use telegraft_cluster::client::MAX_ANSWER_BYTES;
use telegraft_cluster::env;
use tokio::sync::{OnceCell, mpsc, oneshot};
use tokio_tungstenite::tungstenite::client::IntoClientRequest as _;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::{Error, Message};
use tokio_tungstenite::{WebSocketStream, client_async_with_config};

use super::call::Request;
use super::routes::{ReplicaIndex, Routes};
use crate::driver::Trouble;

/// The most requests that wait to be written. Further clients wait for room.
const QUEUE: usize = 1024;
/// The most clients that share a socket. A replica serves each socket on one thread.
const CLIENTS_PER_SOCKET: usize = 1024;
/// How much of the answers is read at once, in bytes.
const READ_BYTES: usize = 64 << 10;
/// The number of open requests from which those that their clients have given up are forgotten.
const FIRST_SWEEP: usize = 4096;

pub(super) type Stream = WebSocketStream<Box<dyn env::Stream>>;

/// Opens a WebSocket to a replica, with a buffer of `read_bytes`.
pub(super) async fn open(
    routes: &Routes,
    to: ReplicaIndex,
    read_bytes: usize,
) -> Result<Stream, Trouble> {
    let (address, plain) = (routes.address(to), routes.request(to, "/v1/socket"));
    let request = format!("ws://{address}{}", plain.uri()).into_client_request();
    let mut request = request.map_err(|_| Trouble::Refused)?;
    let authorization = plain.headers().get(AUTHORIZATION).cloned();
    let headers = request.headers_mut();
    headers.extend(authorization.map(|value| (AUTHORIZATION, value)));
    let config = WebSocketConfig::default()
        .read_buffer_size(read_bytes)
        .max_frame_size(Some(MAX_ANSWER_BYTES))
        .max_message_size(Some(MAX_ANSWER_BYTES));
    let stream = routes
        .server(to)
        .dial()
        .await
        .map_err(|_| Trouble::Refused)?;
    match client_async_with_config(request, stream, Some(config)).await {
        Ok((stream, _)) => Ok(stream),
        // No request was sent, so a 5xx must not look like an unknown outcome.
        Err(Error::Http(answer)) if answer.status().is_client_error() => {
            Err(Trouble::Status(answer.status().as_u16()))
        }
        Err(_) => Err(Trouble::Refused),
    }
}

/// A frame from a replica. Its `body` can be read like that of the same route over HTTP.
#[derive(Debug)]
pub(super) struct Answer {
    id: u64,
    pub(super) status: u16,
    /// The leader's URL, if a follower has answered.
    pub(super) leader: Option<String>,
    pub(super) body: Bytes,
}

impl Answer {
    /// Returns `None` for a frame of the WebSocket protocol itself.
    pub(super) fn of(frame: Option<Result<Message, Error>>) -> Result<Option<Answer>, Trouble> {
        #[derive(Deserialize)]
        struct Head {
            id: u64,
            status: u16,
            leader: Option<String>,
        }
        let text = match frame {
            Some(Ok(Message::Text(text))) => text,
            Some(Ok(Message::Ping(_) | Message::Pong(_))) => return Ok(None),
            _ => return Err(Trouble::Reset),
        };
        let Head { id, status, leader } =
            serde_json::from_str(&text).map_err(|_| Trouble::Malformed)?;
        Ok(Some(Answer {
            id,
            status,
            leader,
            body: text.into(),
        }))
    }
}

/// A request of a route that sockets have too.
#[derive(Debug)]
pub(super) struct Operation<'a> {
    op: &'static str,
    /// The field with the id in the path, and that id.
    subject: (&'static str, &'a str),
    query: &'a str,
    request: &'a Request<'a>,
}

impl<'a> Operation<'a> {
    /// Returns `None` for a route that only HTTP has.
    pub(super) fn of(request: &'a Request<'a>) -> Option<Self> {
        let (path, query) = request.path.split_once('?').unwrap_or((request.path, ""));
        let between = |start, end| path.strip_prefix(start)?.strip_suffix(end);
        let (op, subject) = match between("/v1/rooms/", "/messages") {
            Some(room) if request.method == Method::POST => ("send", ("room_id", room)),
            Some(room) => ("read", ("room_id", room)),
            None => ("inbox", ("user_id", between("/v1/users/", "/inbox")?)),
        };
        Some(Operation {
            op,
            subject,
            query,
            request,
        })
    }

    /// Returns the frame. Nothing in our own paths and keys needs escaping.
    fn frame(&self, id: u64) -> String {
        let body = self.request.body.as_deref().unwrap_or_default();
        let body = str::from_utf8(body).map_or_else(|_| String::from_utf8_lossy(body), Cow::from);
        let mut frame = String::with_capacity(body.len() + self.query.len() + 96);
        let (op, (field, subject)) = (self.op, self.subject);
        write!(frame, r#"{{"id":{id},"op":"{op}","{field}":{subject}"#).expect("a string takes it");
        for (name, value) in self.query.split('&').filter_map(|it| it.split_once('=')) {
            let is_number = value.bytes().all(|byte| byte.is_ascii_digit());
            let quote = if is_number { "" } else { "\"" };
            frame.extend([",\"", name, "\":", quote, value, quote]);
        }
        if let Some(key) = self.request.key.as_ref().and_then(|key| key.to_str().ok()) {
            frame.extend([",\"key\":\"", key, "\""]);
        }
        match body.strip_prefix('{') {
            Some(fields) => frame.extend([",", fields]),
            None => frame.push('}'),
        }
        frame
    }
}

/// A request on its way to the socket's task.
#[derive(Debug)]
struct Call {
    id: u64,
    frame: String,
    reply: oneshot::Sender<Answer>,
}

/// A socket that the first client to need it opens.
#[derive(Debug, Default)]
struct Slot {
    /// The replica's address.
    address: String,
    /// Which of the sockets to that replica it is.
    number: usize,
    calls: OnceCell<mpsc::Sender<Call>>,
    next_id: AtomicU64,
}

/// The sockets of a thread. Clones share them. A socket closes with the last clone.
#[derive(Clone, Debug, Default)]
pub(super) struct Sockets(Arc<Mutex<Vec<Arc<Slot>>>>);

impl Sockets {
    /// Sends a request, and waits for its answer. If this future is dropped, the request may still take effect.
    pub(super) async fn exchange(
        &self,
        routes: &Routes,
        to: ReplicaIndex,
        client: usize,
        operation: &Operation<'_>,
    ) -> Result<Answer, Trouble> {
        let slot = self.slot(routes.address(to), client / CLIENTS_PER_SOCKET);
        let calls = match slot.calls.get() {
            Some(calls) => calls,
            // This future is large. Without the box, every operation would copy it.
            None => Box::pin(slot.calls.get_or_try_init(|| start(routes, to))).await?,
        };
        let id = slot.next_id.fetch_add(1, Ordering::Relaxed);
        let (reply, answer) = oneshot::channel();
        let frame = operation.frame(id);
        let queued = calls.send(Call { id, frame, reply }).await;
        queued.map_err(|_| Trouble::Refused)?;
        answer.await.map_err(|_| Trouble::Reset)
    }

    /// Returns the slot of a replica; a new one if its socket has ended.
    fn slot(&self, address: &str, number: usize) -> Arc<Slot> {
        let mut slots = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        slots.retain(|slot| !slot.calls.get().is_some_and(mpsc::Sender::is_closed));
        if let Some(slot) = slots
            .iter()
            .find(|slot| slot.number == number && slot.address == address)
        {
            return Arc::clone(slot);
        }
        let slot = Arc::new(Slot {
            address: address.to_owned(),
            number,
            ..Slot::default()
        });
        slots.push(Arc::clone(&slot));
        slot
    }
}

/// Opens a socket, and starts its task.
async fn start(routes: &Routes, to: ReplicaIndex) -> Result<mpsc::Sender<Call>, Trouble> {
    let (sender, calls) = mpsc::channel(QUEUE);
    let mut carrier = Carrier {
        calls,
        stream: open(routes, to, READ_BYTES).await?,
        taken: Vec::new(),
        open: HashMap::new(),
        sweep_at: FIRST_SWEEP,
    };
    tokio::spawn(poll_fn(move |context| match carrier.turn(context) {
        Some(()) => Poll::Pending,
        None => Poll::Ready(()),
    }));
    Ok(sender)
}

/// The task of a socket. When it ends, all open requests learn of that.
struct Carrier {
    /// Declared first, so that the slot is closed before a client tries again.
    calls: mpsc::Receiver<Call>,
    stream: Stream,
    /// The calls that are not written yet, the next one last.
    taken: Vec<Call>,
    open: HashMap<u64, oneshot::Sender<Answer>>,
    sweep_at: usize,
}

impl Carrier {
    /// Reads and writes as far as that is possible without waiting. Returns `None` if the socket ends.
    fn turn(&mut self, context: &mut Context<'_>) -> Option<()> {
        while let Poll::Ready(frame) = self.stream.poll_next_unpin(context) {
            if let Some(answer) = Answer::of(frame).ok()?
                && let Some(reply) = self.open.remove(&answer.id)
            {
                // The client may have given up; ignore the error.
                let _ = reply.send(answer);
            }
        }
        while let Poll::Ready(ready) = self.stream.poll_ready_unpin(context) {
            ready.ok()?;
            if let Some(Call { id, frame, reply }) = self.taken.pop() {
                self.open.insert(id, reply);
                self.stream.start_send_unpin(Message::text(frame)).ok()?;
                continue;
            }
            match self.calls.poll_recv_many(context, &mut self.taken, QUEUE) {
                Poll::Ready(0) => return None,
                Poll::Ready(_) => self.taken.reverse(),
                Poll::Pending => break,
            }
        }
        if self.open.len() >= self.sweep_at {
            self.open.retain(|_, reply| !reply.is_closed());
            self.sweep_at = FIRST_SWEEP.max(2 * self.open.len());
        }
        let flushed = self.stream.poll_flush_unpin(context);
        (!matches!(flushed, Poll::Ready(Err(_)))).then_some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::driver::telegraft::call::key;

    #[test]
    fn a_frame_has_the_fields_and_parameters_of_its_route() {
        let frame = |request: Request<'_>| Some(Operation::of(&request)?.frame(7));
        let post = |path| Request {
            method: Method::POST,
            path,
            body: Some(r#"{"author":1,"body":"hi"}"#.into()),
            key: Some(key(2, 3)),
        };
        let send = r#"{"id":7,"op":"send","room_id":5,"key":"2/3","author":1,"body":"hi"}"#;
        assert_eq!(frame(post("/v1/rooms/5/messages")).unwrap(), send);
        let read = Request::get("/v1/rooms/5/messages?limit=9&consistency=local");
        let expected = r#"{"id":7,"op":"read","room_id":5,"limit":9,"consistency":"local"}"#;
        assert_eq!(frame(read).unwrap(), expected);
        let inbox = frame(Request::get("/v1/users/4/inbox")).unwrap();
        assert_eq!(inbox, r#"{"id":7,"op":"inbox","user_id":4}"#);
        assert_eq!(frame(post("/v1/rooms")), None);
    }
}

//! Requests on a WebSocket that the clients of a thread share.
//!
//! A client writes its request into the socket's buffer. One task sends all requests that wait,
//! hands each response to its client, and keeps one timer for the request that times out first.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};

use bytes::BytesMut;
use futures_util::{SinkExt as _, StreamExt as _};
use hyper::header::AUTHORIZATION;
use slab::Slab;
use telegraft_cluster::client::MAX_ANSWER_BYTES;
use telegraft_cluster::env;
use tokio::sync::OnceCell;
use tokio::task::AbortHandle;
use tokio::time::{Instant, Sleep, sleep_until, timeout_at};
use tokio_tungstenite::tungstenite::client::IntoClientRequest as _;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::protocol::frame::Frame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};
use tokio_tungstenite::tungstenite::{Error, Message};
use tokio_tungstenite::{WebSocketStream, client_async_with_config};

use super::frame::{Operation, Response};
use super::routes::{ReplicaIndex, Routes};
use crate::driver::{OPERATION_DEADLINE, Trouble};
use crate::locked;

/// The most clients that share a socket. A replica serves each socket on one thread.
const CLIENTS_PER_SOCKET: usize = 1024;
/// The most bytes that wait to be written: the longest request of each client. Further requests are
/// refused.
const MAX_UNWRITTEN_BYTES: usize = CLIENTS_PER_SOCKET * (64 << 10);
/// How much of the responses is read at once, in bytes. The WebSocket crate zeroes this many bytes
/// before each read.
const READ_BYTES: usize = 16 << 10;
/// A request's id modulo this number is its key in [`Socket::pending`]. Each client has only a few
/// requests in flight, so keys stay below this number.
const KEY_MODULUS: u64 = 100_000;

pub(super) type Stream = WebSocketStream<Box<dyn env::Stream>>;

/// Opens a WebSocket to a replica, with a buffer of `read_bytes`.
pub(super) async fn open(
    routes: &Routes,
    to: ReplicaIndex,
    read_bytes: usize,
) -> Result<Stream, Trouble> {
    let address = routes.address(to);
    let http_request = routes.request(to, "/v1/socket");
    let request = format!("ws://{address}{}", http_request.uri()).into_client_request();
    let mut request = request.map_err(|_| Trouble::Refused)?;
    if let Some(authorization) = http_request.headers().get(AUTHORIZATION) {
        request
            .headers_mut()
            .append(AUTHORIZATION, authorization.clone());
    }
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
        Err(Error::Http(response)) if response.status().is_client_error() => {
            Err(Trouble::Status(response.status().as_u16()))
        }
        Err(_) => Err(Trouble::Refused),
    }
}

fn wake(waker: &mut Option<Waker>) {
    if let Some(waker) = waker.take() {
        waker.wake();
    }
}

/// A lazily opened socket.
#[derive(Debug)]
struct Slot {
    /// The replica's address.
    address: String,
    /// The number of this socket among those to the same replica.
    number: usize,
    socket: OnceCell<RunningSocket>,
}

/// An open socket, and the task that drives it.
#[derive(Debug)]
struct RunningSocket {
    socket: Arc<Mutex<Socket>>,
    task: AbortHandle,
}

impl Drop for Slot {
    fn drop(&mut self) {
        if let Some(RunningSocket { task, .. }) = self.socket.get() {
            task.abort();
        }
    }
}

/// The result of [`Sockets::find`].
enum Lookup {
    Open(Arc<Mutex<Socket>>),
    Unopened(Arc<Slot>),
}

/// The sockets of a thread. Clones share them. A socket closes with the last clone.
#[derive(Clone, Debug, Default)]
pub(super) struct Sockets(Arc<Mutex<Vec<Arc<Slot>>>>);

impl Sockets {
    /// Sends a request that times out at `deadline`. If the result is dropped, the request may
    /// still take effect.
    pub(super) async fn send(
        &self,
        routes: &Routes,
        to: ReplicaIndex,
        client: usize,
        operation: Operation<'_>,
        deadline: Instant,
    ) -> Result<PendingResponse, Trouble> {
        let socket = match self.find(routes.address(to), client / CLIENTS_PER_SOCKET) {
            Lookup::Open(socket) => socket,
            Lookup::Unopened(slot) => {
                // This future is large. Without the box, every operation would copy it.
                let opening = Box::pin(timeout_at(
                    deadline,
                    slot.socket.get_or_try_init(|| open_and_spawn(routes, to)),
                ));
                let RunningSocket { socket, .. } =
                    opening.await.unwrap_or(Err(Trouble::Timeout))?;
                Arc::clone(socket)
            }
        };
        let key = locked(&socket).send(&operation, deadline)?;
        Ok(PendingResponse { socket, key })
    }

    /// Opens the socket of a client to a replica, unless it is open.
    pub(super) async fn open(&self, routes: &Routes, to: ReplicaIndex, client: usize) {
        if let Lookup::Unopened(slot) = self.find(routes.address(to), client / CLIENTS_PER_SOCKET) {
            // Ignore a failure: the first request connects again.
            let _ = slot
                .socket
                .get_or_try_init(|| open_and_spawn(routes, to))
                .await;
        }
    }

    /// Returns the socket to a replica, or the slot in which to open one.
    fn find(&self, address: &str, number: usize) -> Lookup {
        let mut slots = locked(&self.0);
        if let Some(index) = slots
            .iter()
            .position(|slot| slot.number == number && slot.address == address)
        {
            match slots[index].socket.get() {
                None => return Lookup::Unopened(Arc::clone(&slots[index])),
                Some(RunningSocket { socket, .. }) if !locked(socket).is_closed => {
                    return Lookup::Open(Arc::clone(socket));
                }
                Some(_) => drop(slots.swap_remove(index)),
            }
        }
        let slot = Arc::new(Slot {
            address: address.to_owned(),
            number,
            socket: OnceCell::new(),
        });
        slots.push(Arc::clone(&slot));
        Lookup::Unopened(slot)
    }
}

/// Opens a socket, and starts its task.
async fn open_and_spawn(routes: &Routes, to: ReplicaIndex) -> Result<RunningSocket, Trouble> {
    let mut stream = open(routes, to, READ_BYTES).await?;
    let socket = Arc::new(Mutex::new(Socket {
        is_closed: false,
        unwritten: BytesMut::new(),
        unwritten_lengths: VecDeque::new(),
        pending: Slab::new(),
        request_count: 0,
        next_timeout: Instant::now(),
        task_waker: None,
    }));
    let guard = CloseGuard(Arc::clone(&socket));
    let task = tokio::spawn(async move {
        let mut timer = pin!(sleep_until(Instant::now()));
        poll_fn(|context| {
            let mut socket = locked(&guard.0);
            match socket.drive(context, &mut stream, timer.as_mut()) {
                Some(()) => Poll::Pending,
                None => Poll::Ready(()),
            }
        })
        .await;
        drop(guard);
    });
    Ok(RunningSocket {
        socket,
        task: task.abort_handle(),
    })
}

/// Closes a socket when its task ends for any reason, and fails its pending requests.
struct CloseGuard(Arc<Mutex<Socket>>);

impl Drop for CloseGuard {
    fn drop(&mut self) {
        let mut socket = locked(&self.0);
        socket.is_closed = true;
        for (_, request) in &mut socket.pending {
            request.end(Err(Trouble::Reset));
        }
    }
}

/// A request whose client has not taken the response yet.
#[derive(Debug)]
struct OpenRequest {
    id: u64,
    deadline: Instant,
    response: Option<Result<Response, Trouble>>,
    client_waker: Option<Waker>,
}

impl OpenRequest {
    /// Ends the request, unless it has ended already.
    fn end(&mut self, response: Result<Response, Trouble>) {
        self.response.get_or_insert(response);
        wake(&mut self.client_waker);
    }
}

/// The future of a request's response. Dropping it frees the request's key.
pub(super) struct PendingResponse {
    socket: Arc<Mutex<Socket>>,
    key: usize,
}

impl Future for PendingResponse {
    type Output = Result<Response, Trouble>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let request = &mut locked(&self.socket).pending[self.key];
        match request.response.take() {
            Some(response) => Poll::Ready(response),
            None => {
                request.client_waker = Some(context.waker().clone());
                Poll::Pending
            }
        }
    }
}

impl Drop for PendingResponse {
    fn drop(&mut self) {
        locked(&self.socket).pending.remove(self.key);
    }
}

/// What the clients of a socket share with its task.
#[derive(Debug)]
struct Socket {
    is_closed: bool,
    /// The texts of the requests that the WebSocket has not taken yet, and the length of each.
    unwritten: BytesMut,
    unwritten_lengths: VecDeque<usize>,
    pending: Slab<OpenRequest>,
    /// The number of requests so far. It is part of each id, so that a late response cannot match a
    /// later request.
    request_count: u64,
    /// A lower bound for the deadlines of all open requests.
    next_timeout: Instant,
    /// Wakes the task; none if it is woken already.
    task_waker: Option<Waker>,
}

impl Socket {
    /// Writes a request into the buffer, and returns its key in `pending`.
    fn send(&mut self, operation: &Operation<'_>, deadline: Instant) -> Result<usize, Trouble> {
        let start_offset = self.unwritten.len();
        if self.is_closed || start_offset >= MAX_UNWRITTEN_BYTES {
            return Err(Trouble::Refused);
        }
        self.request_count += 1;
        let id = self.request_count * KEY_MODULUS + self.pending.vacant_key() as u64;
        operation.write(id, &mut self.unwritten);
        self.unwritten_lengths
            .push_back(self.unwritten.len() - start_offset);
        wake(&mut self.task_waker);
        self.next_timeout = self.next_timeout.min(deadline);
        Ok(self.pending.insert(OpenRequest {
            id,
            deadline,
            response: None,
            client_waker: None,
        }))
    }

    /// Reads and writes as far as that is possible without waiting. Returns `None` if the socket
    /// ends.
    fn drive(
        &mut self,
        context: &mut Context<'_>,
        stream: &mut Stream,
        mut timer: Pin<&mut Sleep>,
    ) -> Option<()> {
        while let Poll::Ready(frame) = stream.poll_next_unpin(context) {
            // The client may have given up.
            if let Some(response) = Response::parse(frame).ok()?
                && let Some(request) = self.pending.get_mut((response.id % KEY_MODULUS) as usize)
                && request.id == response.id
            {
                request.end(Ok(response));
            }
        }
        while let Poll::Ready(ready) = stream.poll_ready_unpin(context)
            && let Some(length) = self.unwritten_lengths.pop_front()
        {
            ready.ok()?;
            let text = self.unwritten.split_to(length).freeze();
            let frame = Frame::message(text, OpCode::Data(Data::Text), true);
            stream.start_send_unpin(Message::Frame(frame)).ok()?;
        }
        if let Poll::Ready(Err(_)) = stream.poll_flush_unpin(context) {
            return None;
        }
        loop {
            if timer.deadline() != self.next_timeout {
                timer.as_mut().reset(self.next_timeout);
            }
            if timer.as_mut().poll(context).is_pending() {
                self.task_waker = Some(context.waker().clone());
                return Some(());
            }
            self.expire_requests();
        }
    }

    /// Ends the requests whose deadline has passed, and finds the next timeout.
    fn expire_requests(&mut self) {
        let now = Instant::now();
        self.next_timeout = now + OPERATION_DEADLINE;
        for (_, request) in &mut self.pending {
            if request.deadline <= now {
                request.end(Err(Trouble::Timeout));
            } else {
                self.next_timeout = self.next_timeout.min(request.deadline);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::{Value, json};
    use telegraft_formats::workload::Targets;
    use tokio::net::{TcpListener, TcpStream};
    use tokio_tungstenite::accept_async;

    use super::*;
    use crate::driver::telegraft::call::Request;

    type Replica = WebSocketStream<TcpStream>;

    async fn accept(listener: &TcpListener) -> Replica {
        let (stream, _) = listener.accept().await.unwrap();
        accept_async(stream).await.unwrap()
    }

    async fn next_id(replica: &mut Replica) -> Value {
        let text = replica.next().await.unwrap().unwrap().into_text().unwrap();
        serde_json::from_str::<Value>(&text).unwrap()["id"].take()
    }

    async fn respond(replica: &mut Replica, id: Value, status: u16) {
        let text = json!({"id": id, "status": status}).to_string();
        replica.send(Message::text(text)).await.unwrap();
    }

    #[tokio::test]
    async fn each_request_ends_with_its_response_a_timeout_or_a_reset() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let routes = Routes::new(&[url], Targets::Leader).unwrap();
        let sockets = Sockets::default();
        let request = Request::get("/v1/users/1/inbox");
        let send = async |limit_ms| {
            let deadline = Instant::now() + Duration::from_millis(limit_ms);
            let operation = Operation::from_request(&request).unwrap();
            sockets.send(&routes, 0, 0, operation, deadline).await
        };
        let status = async |sent: Result<PendingResponse, _>| {
            sent.unwrap().await.map(|response| response.status)
        };

        let (long_lived, mut replica) = tokio::join!(send(600_000), accept(&listener));
        let long_lived_id = next_id(&mut replica).await;
        assert_eq!(status(send(5).await).await, Err(Trouble::Timeout));
        let late_id = next_id(&mut replica).await;

        // This request reuses the key of the one that has timed out.
        let next = send(600_000).await;
        let id = next_id(&mut replica).await;
        respond(&mut replica, late_id, 500).await;
        respond(&mut replica, id, 200).await;
        respond(&mut replica, long_lived_id, 404).await;
        assert_eq!(status(next).await, Ok(200));
        assert_eq!(status(long_lived).await, Ok(404));

        let broken = send(600_000).await;
        drop(replica);
        assert_eq!(status(broken).await, Err(Trouble::Reset));

        let (again, mut replica) = tokio::join!(send(600_000), accept(&listener));
        let id = next_id(&mut replica).await;
        respond(&mut replica, id, 200).await;
        assert_eq!(status(again).await, Ok(200));

        drop(sockets);
        assert!(!matches!(replica.next().await, Some(Ok(_))));
    }
}

//! The chat's HTTP interface, version 1.
//!
//! A request passes through these files:
//!
//! | file | subject |
//! |---|---|
//! | `handler` | handles a request: checks it, then passes it to the backend or forwards it |
//! | `route` | what a method and path ask for |
//! | `guard`, `origin` | access control: TLS, tokens and web pages |
//! | `headers`, `parameters`, `body`, `action` | the parts of a request, parsed and checked |
//! | `members` | changes of the cluster's members |
//! | `backend`, `refusal` | the interface to the system behind the server, and why it refuses a request |
//! | `answer`, `problem` | the chat's answers in JSON, and errors with their status |
//!
//! The rest:
//!
//! | file | subject |
//! |---|---|
//! | `api` | the bodies and header names, for clients too |
//! | `limits` | the bounds of requests and of the server |
//! | `reply` | builds an HTTP response |
//! | `number` | whole numbers in requests |
//! | `forward` | forwards writes to the leader |
//! | `departure` | tells the leader that a client has given up |
//! | `connections`, `phase`, `io` | connections: their number, timeouts and sockets, and how they end when the server stops |
//! | `descriptor_budget` | bounds the file descriptors of clients and of forwarding |
//! | `read_answer`, `pages`, `outgoing` | long pages, which are read while they are sent |
//! | `memory` | bounds the memory of long requests and answers |
//! | `budget` | bounds the memory of each socket's requests and pages |
//! | `metrics` | `/metrics` |
//! | `socket` | many requests on one WebSocket |
//! | `listen` | how a subscription asks the backend for its next page |
//! | `null` | the null system: a backend that does nothing |
//! | `simulated` | the server on in-memory connections, for tests on virtual time |
//!
//! Each connection is a task and carries one request at a time, so the number of connections bounds the
//! number of open requests. A WebSocket carries many, and has bounds of its own.

mod action;
mod answer;
pub mod api;
mod backend;
mod body;
mod budget;
mod connection_rounds;
mod connections;
mod departure;
mod descriptor_budget;
mod forward;
mod guard;
mod handler;
mod headers;
mod io;
mod limits;
mod listen;
mod members;
mod memory;
mod metrics;
mod null;
mod number;
mod origin;
mod outgoing;
mod pages;
mod parameters;
mod phase;
mod problem;
mod read_answer;
mod refusal;
mod reply;
mod route;
#[cfg(feature = "simulation")]
mod simulated;
mod socket;

pub use api::{LeaderInfo, MemberStatus, NodeStatus, PeerError, PeerStatus};
pub use backend::NewSend;
pub(crate) use backend::WriteResult;
pub use backend::{Backend, ChangeRefused, MAX_MEMBERS, MemberChange};
pub use departure::Departure;
pub use guard::Access;
pub use limits::{
    DEFAULT_LIMIT, HttpOptions, MAX_BODY_BYTES, MAX_HEAD_BYTES, MAX_MESSAGE_BYTES, MAX_URI_BYTES,
};
pub use listen::{Behind, Delivery, Listen, ListenError};
pub(crate) use listen::{MAX_SILENCE, MAX_SUBSCRIPTIONS};
pub use null::Null;
pub use origin::{InvalidOrigin, Origin};
pub(crate) use read_answer::MAX_READY_BYTES;
pub use read_answer::{MessageStream, ReadAnswer, ReadResult};
pub use refusal::Refusal;
#[cfg(feature = "simulation")]
pub use simulated::SimServer;
pub use telegraft_types::Consistency;

use std::future::Future;
use std::io::Result;
use std::net::Ipv4Addr;
use std::sync::Arc;

use tokio::net::TcpListener;

use crate::descriptors;
use crate::env::{BoxFuture, TcpTransport, Transport};
use guard::Guard;
use handler::Handler;

/// Serves `backend` to clients until `shutdown` completes and the open requests are answered.
///
/// # Errors
/// This never fails today. If the process cannot accept a connection, the server tries again.
pub fn serve<B: Backend>(
    listener: TcpListener,
    backend: Arc<B>,
    options: HttpOptions,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> BoxFuture<'static, Result<()>> {
    serve_over(
        Arc::new(TcpTransport),
        Access::default(),
        None,
        listener,
        backend,
        options,
        shutdown,
    )
}

/// Like [`serve`], but forwards requests to the leader over `transport`, and `access` says who may use it.
/// `advertised` is the URL that its clients are told.
pub fn serve_over<B: Backend>(
    transport: Arc<dyn Transport>,
    access: Access,
    advertised: Option<&str>,
    listener: TcpListener,
    backend: Arc<B>,
    options: HttpOptions,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> BoxFuture<'static, Result<()>> {
    let listening = listener
        .local_addr()
        .map_or(Ipv4Addr::LOCALHOST.into(), |address| address.ip());
    let guard = Guard::new(access, listening, advertised);
    let handler = Handler::new(backend, options, transport, guard, descriptors::raise());
    connections::serve(listener, handler, Box::pin(shutdown))
}

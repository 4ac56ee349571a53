//! The chat's HTTP interface, version 1.
//!
//! The way of a request:
//!
//! | file | subject |
//! |---|---|
//! | `handler` | handles a request: checks it, then passes it to the backend or forwards it |
//! | `route` | what a method and path ask for |
//! | `headers`, `parameters`, `body`, `action` | the parts of a request, parsed and checked |
//! | `members` | changes of the cluster's members |
//! | `backend` | the interface to the system behind the server |
//! | `answer`, `problem` | answers in JSON, and errors with their status |
//!
//! The rest:
//!
//! | file | subject |
//! |---|---|
//! | `api` | the bodies and header names, for clients too |
//! | `number` | whole numbers in requests |
//! | `forward` | forwards writes to the leader |
//! | `connections`, `phase`, `io` | connections: their number, timeouts and sockets |
//! | `read_answer`, `pages`, `outgoing` | long pages, which are read while they are sent |
//! | `memory` | bounds the memory of long requests and answers |
//! | `metrics`, `process` | `/metrics` |
//! | `null` | the null system: a backend that does nothing |
//!
//! Each connection is a task and carries one request at a time, so the number of connections bounds the
//! number of open requests.

mod action;
mod answer;
pub mod api;
mod backend;
mod body;
mod connections;
mod forward;
mod handler;
mod headers;
mod io;
mod members;
mod memory;
mod metrics;
mod null;
mod number;
mod outgoing;
mod pages;
mod parameters;
mod phase;
mod problem;
mod process;
mod read_answer;
mod route;

pub use api::{LeaderInfo, MemberStatus, NodeStatus, PeerError, PeerStatus, StatusDetails};
pub use backend::{Backend, ChangeRefused, Consistency, MAX_MEMBERS, MemberChange, Refusal};
pub use null::Null;
pub use read_answer::{MAX_READY_BYTES, MessageStream, ReadAnswer, ReadResult};

use std::future::Future;
use std::io::Result;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpListener;

use crate::env::{BoxFuture, TcpTransport, Transport};
use handler::Handler;

/// The most items in a page if the request has no `limit`.
pub const DEFAULT_LIMIT: usize = 100;
/// The highest `limit` of a page, in items.
pub const MAX_LIMIT: usize = 1000;
/// The longest text of a message, in bytes of UTF-8.
pub const MAX_MESSAGE_BYTES: usize = 64 << 10;
/// The longest body of a request, in bytes. The longest message fits even if each of its bytes is escaped
/// (`\u0001`).
pub const MAX_BODY_BYTES: usize = 6 * MAX_MESSAGE_BYTES + (4 << 10);
/// The longest path and query of a request, in bytes. All valid ones are far shorter.
pub const MAX_URI_BYTES: usize = 4 << 10;
/// The longest head of a request, in bytes. This is also how much is read from a connection at once.
pub const MAX_HEAD_BYTES: usize = 16 << 10;

/// The bounds of the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HttpOptions {
    /// How long the backend may take for a request, unless the client asks for less. This is longer than
    /// a failover takes, so that most requests survive one.
    pub deadline: Duration,
    /// How long a client may take to send the head of a request, from its first byte.
    pub head_timeout: Duration,
    /// How long a client may take to send the body of a request.
    pub body_timeout: Duration,
    /// How long a connection may be idle. A client may take as long to read an answer, or each piece of a
    /// long answer.
    pub idle_timeout: Duration,
    /// How long a connection may be idle when there are nearly `max_connections`. Only connections in use
    /// then stay open.
    pub crowded_idle_timeout: Duration,
    /// The most open connections. Further ones get 503 and are closed. The process's limit of open files
    /// can lower this bound. The default leaves room for ten thousand idle connections.
    pub max_connections: usize,
    /// How long a connection to the leader may take, when a request is forwarded.
    pub connect_timeout: Duration,
    /// How long stopping may take. This is a bit longer than `deadline`, so that open requests are
    /// answered.
    pub drain_timeout: Duration,
}

impl Default for HttpOptions {
    fn default() -> Self {
        HttpOptions {
            deadline: Duration::from_secs(5),
            head_timeout: Duration::from_secs(10),
            body_timeout: Duration::from_secs(10),
            idle_timeout: Duration::from_secs(60),
            crowded_idle_timeout: Duration::from_secs(2),
            max_connections: 16 << 10,
            connect_timeout: Duration::from_secs(1),
            drain_timeout: Duration::from_secs(6),
        }
    }
}

/// Serves `backend` to clients until `shutdown` completes and the open requests are answered.
///
/// # Errors
/// There are none today. If the process cannot accept a connection, the server tries again.
pub fn serve<B: Backend>(
    listener: TcpListener,
    backend: Arc<B>,
    options: HttpOptions,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> BoxFuture<'static, Result<()>> {
    serve_over(Arc::new(TcpTransport), listener, backend, options, shutdown)
}

/// Like [`serve`], but forwards requests to the leader over `transport`.
pub(crate) fn serve_over<B: Backend>(
    transport: Arc<dyn Transport>,
    listener: TcpListener,
    backend: Arc<B>,
    options: HttpOptions,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> BoxFuture<'static, Result<()>> {
    let handler = Handler::new(backend, options, transport);
    connections::serve(listener, handler, Box::pin(shutdown))
}

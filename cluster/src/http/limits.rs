//! The bounds of requests and of the server.

use std::time::Duration;

/// The most items in a page if the request has no `limit`.
pub const DEFAULT_LIMIT: usize = 100;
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
    /// then stay open, and those of followers, which close their own.
    pub crowded_idle_timeout: Duration,
    /// The most open connections. Further ones get 503 and are closed. The process's limit of open files can lower this
    /// bound. The default allows for ten thousand idle connections.
    pub max_connections: usize,
    /// How long connecting to the leader may take, when a request is forwarded. TLS doubles it, for
    /// its own handshake.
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

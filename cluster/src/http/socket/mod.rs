//! `GET /v1/socket`: many requests and subscriptions on one WebSocket.
//!
//! | file | subject |
//! |---|---|
//! | `request` | parses and checks a frame |
//! | `turns` | the task of a socket: reads all frames that have arrived, and writes all finished answers |
//! | `rounds` | bounds the work of all sockets between two polls of timers and connections |
//! | `send` | proposes the sends of a turn together, or forwards them |
//! | `relay` | a follower's socket to its leader, which keeps the order of forwarded sends |
//! | `link_window` | bounds the bytes that a relay has on its link |
//! | `reads` | fetches the pages of reads and subscriptions within the socket's budget, and encodes them |
//! | `subscription` | asks the backend for one page after the other |
//! | `tasks` | polls the futures of `send`, `reads` and `subscription` |
//! | `answer`, `wire` | short answers; the frames of all answers, and closing |
//! | `metered` | bounds the memory of frames that are still arriving |
//!
//! After parsing, a request takes the same path through the [`Handler`](super::handler::Handler) as one over HTTP.

mod answer;
mod link_window;
mod metered;
mod reads;
mod relay;
mod request;
mod rounds;
mod send;
mod subscription;
mod tasks;
mod turns;
mod wire;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use hyper::Request;
use hyper::http::request::Parts;
use tokio::sync::Semaphore;
use tokio_tungstenite::tungstenite::handshake::server::create_response_with_body;

use super::budget::Pool;
use super::listen::MAX_SUBSCRIPTIONS;
use super::memory::Memory;
use super::outgoing::Outgoing;
use super::problem::Failure;
use super::reply::Reply;
use relay::Relays;
use rounds::Rounds;
pub(super) use turns::serve;

/// The bytes charged for a request, in addition to the length of its frame.
const REQUEST_OVERHEAD_BYTES: usize = 2 << 10;
/// The most bytes charged for the open requests of all sockets, and of one socket. A socket at its limit is not read.
/// The limit for one socket is no higher than a leader's limit for uncommitted proposals.
const MAX_REQUEST_BYTES: usize = 256 << 20;
const MAX_REQUEST_BYTES_PER_SOCKET: usize = 16 << 20;
/// The most bytes of one socket's requests in relays. All sockets share a relay, whose window is the leader's limit for one
/// socket. Further sends wait, so that other clients still get through.
const MAX_FORWARDED_BYTES_PER_SOCKET: usize = MAX_REQUEST_BYTES_PER_SOCKET / 4;
/// The most bytes of unwritten pages, in total and per socket (about 900 pages). A socket at its limit fetches no page.
const MAX_PAGE_BYTES: usize = 256 << 20;
const MAX_PAGE_BYTES_PER_SOCKET: usize = 64 << 20;
/// The most sockets that write a long page at once, unless that is more than a quarter of the allowed connections. Each holds
/// a piece of up to 1 MiB. Further ones wait.
const MAX_LONG_PAGES: usize = 256;
/// The most bytes that all sockets may take for long frames. A further socket with such a frame is closed.
const MAX_LONG_FRAME_BYTES: usize = 256 << 20;

/// Shrinks an empty queue, because no budget counts its spare capacity.
fn trim<T>(queue: &mut VecDeque<T>) {
    /// The capacity that stays. It costs little, and a socket with few requests then never allocates again.
    const KEPT_ITEMS: usize = 32;
    if queue.is_empty() {
        queue.shrink_to(KEPT_ITEMS);
    }
}

/// What a socket keeps of its handshake.
#[derive(Clone, Copy, Debug)]
pub(super) struct Handshake {
    /// Whether the first frame must have the token, because the handshake had none.
    pub(super) needs_token: bool,
    pub(super) send_deadline: Duration,
    /// Whether the client is a follower that forwards sends. They are not forwarded again.
    pub(super) is_relay: bool,
}

/// What all sockets of a server share.
#[derive(Debug)]
pub(super) struct Sockets {
    rounds: Rounds,
    requests: Arc<Pool>,
    forwarded: Arc<Pool>,
    pages: Arc<Pool>,
    long_pages: Semaphore,
    long_frames: Memory,
    relays: Relays,
    subscriptions: Arc<Semaphore>,
}

impl Sockets {
    pub(super) fn new(max_connections: usize) -> Self {
        Sockets {
            rounds: Rounds::default(),
            requests: Pool::new(MAX_REQUEST_BYTES, MAX_REQUEST_BYTES_PER_SOCKET),
            forwarded: Pool::new(MAX_REQUEST_BYTES, MAX_FORWARDED_BYTES_PER_SOCKET),
            pages: Pool::new(MAX_PAGE_BYTES, MAX_PAGE_BYTES_PER_SOCKET),
            long_pages: Semaphore::new((max_connections / 4).clamp(1, MAX_LONG_PAGES)),
            long_frames: Memory::new(MAX_LONG_FRAME_BYTES, "too many sockets send long frames"),
            relays: Relays::default(),
            subscriptions: Arc::new(Semaphore::new(MAX_SUBSCRIPTIONS)),
        }
    }

    /// Whether a further long page would have to wait.
    pub(super) fn are_long_pages_crowded(&self) -> bool {
        self.long_pages.available_permits() == 0
    }

    /// Answers a request for a socket with 101. The response carries `handshake` as an extension.
    pub(super) fn accept(&self, head: &Parts, handshake: Handshake) -> Result<Reply, Failure> {
        let request = Request::from_parts(head.clone(), ());
        let mut reply = create_response_with_body(&request, Outgoing::default)
            .map_err(Failure::bad_handshake)?;
        reply.extensions_mut().insert(handshake);
        Ok(reply)
    }
}

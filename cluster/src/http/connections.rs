//! Accepts connections, bounds their number and closes them.
//!
//! Each connection stores its current stage and when the stage began. A regular sweep closes the connections that have
//! been in their stage for too long. This costs a request a few stores and no timer.

use std::collections::HashMap;
use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::upgrade::OnUpgrade;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::AbortHandle;
use tokio::time::{MissedTickBehavior, interval, sleep};

use super::connection_rounds::ConnectionRounds;
use super::departure::FinWatch;
use super::forward::MIN_LINK_TIMEOUT;
use super::handler::Handler;
use super::io::{ClientIo, refusal};
use super::limits::MAX_HEAD_BYTES;
use super::phase::{Phase, Progress, Stage};
use super::problem::Failure;
use super::reply::Reply;
use super::socket::{self, Handshake};
use crate::env::{BoxFuture, DescriptorPermit, Stream};

/// How long to wait before accepting again when the process has no file descriptors left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(20);
/// How often a stopping server checks whether connections have ended.
const DRAIN_INTERVAL: Duration = Duration::from_millis(5);
/// The number of sweeps within the shortest timeout.
const SWEEPS_PER_TIMEOUT: u32 = 4;
/// The shortest time between two sweeps.
const MIN_SWEEP_INTERVAL: Duration = Duration::from_millis(5);

/// Serves until `shutdown` completes, then finishes the open requests. The future is boxed, so that only
/// this crate compiles it.
pub(super) fn serve(
    listener: TcpListener,
    handler: Handler,
    shutdown: BoxFuture<'static, ()>,
) -> BoxFuture<'static, io::Result<()>> {
    Box::pin(run(listener, handler, shutdown))
}

async fn run(
    listener: TcpListener,
    handler: Handler,
    mut shutdown: BoxFuture<'static, ()>,
) -> io::Result<()> {
    let options = handler.options;
    let server = Server::new(handler);
    let shortest = options
        .head_timeout
        .min(options.idle_timeout)
        .min(options.crowded_idle_timeout);
    let pause = (shortest / SWEEPS_PER_TIMEOUT).max(MIN_SWEEP_INTERVAL);
    let mut clock = Clock::new(2 * pause);
    let mut sweeps = interval(pause);
    sweeps.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            biased;
            () = &mut shutdown => break,
            _ = sweeps.tick() => server.sweep(&mut clock, false),
            accepted = listener.accept() => match accepted {
                Ok((stream, _)) => server.take(stream),
                Err(error) if is_out_of_resources(&error) => {
                    tracing::warn!(%error, "cannot accept connections");
                    server.sweep(&mut clock, true);
                    sleep(ACCEPT_PAUSE).await;
                }
                // The client closed the connection before it was accepted.
                Err(error) => tracing::debug!(%error, "a connection was not accepted"),
            },
        }
    }
    drop(listener);
    server.drain(&mut clock).await;
    Ok(())
}

/// Whether the process or the system has no file descriptors or no memory left.
fn is_out_of_resources(error: &io::Error) -> bool {
    use rustix::io::Errno;
    [Errno::MFILE, Errno::NFILE, Errno::NOBUFS, Errno::NOMEM]
        .iter()
        .any(|errno| error.raw_os_error() == Some(errno.raw_os_error()))
}

/// The clock for the timeouts of connections. It stops while the process is stopped: the process could
/// not read what clients sent meanwhile, so that time must not count against them.
struct Clock {
    now: Duration,
    last: Instant,
    /// The most that one `advance` adds to the clock. It is longer than the usual time between two sweeps.
    max_step: Duration,
}

impl Clock {
    fn new(max_step: Duration) -> Self {
        Clock {
            now: Duration::ZERO,
            last: Instant::now(),
            max_step,
        }
    }

    /// Returns the milliseconds since the server started.
    fn advance(&mut self) -> u64 {
        let now = Instant::now();
        self.now += now.duration_since(self.last).min(self.max_step);
        self.last = now;
        u64::try_from(self.now.as_millis()).unwrap_or(u64::MAX)
    }
}

/// The open connections by number. Each has the handle that ends its task, once the task is spawned.
type Open = HashMap<u64, (Arc<Phase>, Option<AbortHandle>)>;

pub(super) struct Server {
    http: http1::Builder,
    handler: Arc<Handler>,
    /// The time of the last sweep. This is precise enough for the timeouts.
    now_ms: Arc<AtomicU64>,
    open: Mutex<Open>,
    rounds: ConnectionRounds,
}

impl Server {
    pub(super) fn new(handler: Handler) -> Arc<Self> {
        let mut http = http1::Builder::new();
        http.header_read_timeout(None)
            // A client may close its sending side after the request and wait for the answer.
            .half_close(true)
            .max_buf_size(MAX_HEAD_BYTES)
            .writev(false);
        Arc::new(Server {
            http,
            handler: Arc::new(handler),
            now_ms: Arc::default(),
            open: Mutex::default(),
            rounds: ConnectionRounds::new(),
        })
    }

    /// Serves a simulated connection, which no sweep closes.
    #[cfg(feature = "simulation")]
    pub(super) fn take_simulated(self: &Arc<Self>, stream: Box<dyn Stream>) {
        let number = self
            .handler
            .counters
            .accepted
            .fetch_add(1, Ordering::Relaxed);
        let local = SocketAddr::from(([127, 0, 0, 1], 0));
        let connection = Connection::new(self, Arc::new(Phase::new(0)), number, local);
        tokio::spawn(connection.serve(stream));
    }

    /// Serves a new connection, or turns it away if there are too many.
    fn take(self: &Arc<Self>, stream: TcpStream) {
        let counters = &self.handler.counters;
        let local = match stream.set_nodelay(true).and_then(|()| stream.local_addr()) {
            Ok(local) => local,
            Err(error) => return tracing::debug!(%error, "a new connection has already ended"),
        };
        let number = counters.accepted.fetch_add(1, Ordering::Relaxed);
        let Some(permit) = self.handler.descriptors.admit_client() else {
            counters.refused.fetch_add(1, Ordering::Relaxed);
            return self.turn_away(&stream);
        };
        let phase = Arc::new(Phase::new(self.now_ms.load(Ordering::Relaxed)));
        self.lock().insert(number, (Arc::clone(&phase), None));
        let connection = Connection::new(self, phase, number, local);
        let task = tokio::spawn(connection.secure_and_serve(stream, permit));
        // The entry is missing if the task has already ended.
        if let Some((_, entry)) = self.lock().get_mut(&number) {
            *entry = Some(task.abort_handle());
        }
    }

    /// Answers with 503 before closing the connection, if that is possible without waiting.
    fn turn_away(&self, stream: &TcpStream) {
        if self.handler.guard.is_on() {
            // With TLS, sending the 503 would need a handshake first.
            return;
        }
        // Closing a socket with unread bytes resets the connection, and the client may lose the answer.
        let mut ignored = [0; 4096];
        let _ = stream.try_read(&mut ignored);
        let failure = Failure::overloaded("there are too many connections");
        let _ = stream.try_write(&refusal(&failure, self.handler.leader_url()));
    }

    /// Closes connections that have been in their stage for too long. `out_of_resources` means that the process
    /// has run out of file descriptors.
    fn sweep(&self, clock: &mut Clock, out_of_resources: bool) {
        let now = clock.advance();
        self.now_ms.store(now, Ordering::Relaxed);
        let options = &self.handler.options;
        self.handler
            .descriptors
            .set_peers(self.handler.backend.peer_count());
        let mut open = self.lock();
        let crowded = out_of_resources || self.handler.descriptors.is_crowded();
        let idle_timeout = |is_crowded| {
            if is_crowded {
                options.crowded_idle_timeout.min(options.idle_timeout)
            } else {
                options.idle_timeout
            }
        };
        let idle = idle_timeout(crowded);
        let idle_link = idle.max(MIN_LINK_TIMEOUT).min(options.idle_timeout);
        // A client that does not read its long page holds a permit that other sockets may be waiting for.
        let paging = idle_timeout(self.handler.sockets.are_long_pages_crowded());
        let over = |limit: Duration, since: u64| {
            u128::from(now.saturating_sub(since)) >= limit.as_millis()
        };
        let closed = close(&open, |phase, stage, since| match stage {
            Stage::Idle | Stage::Resting if phase.is_link() => over(idle_link, since),
            Stage::Idle | Stage::Resting => over(idle, since),
            Stage::Head => over(options.head_timeout, since),
            Stage::Answering | Stage::Streaming => over(options.idle_timeout, since),
            Stage::Paging => over(paging, since),
            Stage::Busy | Stage::Closing => false,
        });
        // The time to iterate over a map grows with its capacity.
        if open.len() * 8 < open.capacity() {
            open.shrink_to_fit();
        }
        drop(open);
        self.handler.forwarder.sweep(idle);
        if crowded {
            self.handler.close_links_to_former_leaders();
        }
        self.handler
            .counters
            .timed_out
            .fetch_add(closed.len() as u64, Ordering::Relaxed);
        abort(closed);
    }

    /// Closes all connections: idle ones at once, others after their answer, and the rest at the
    /// deadline. WebSockets close themselves.
    async fn drain(&self, clock: &mut Clock) {
        self.handler.draining.set(()).expect("a server stops once");
        let deadline = Instant::now() + self.handler.options.drain_timeout;
        loop {
            self.sweep(clock, false);
            let late = Instant::now() >= deadline;
            let closed = {
                let open = self.lock();
                if open.is_empty() {
                    return;
                }
                if late {
                    tracing::warn!("{} connections are cut off", open.len());
                }
                close(&open, |_, stage, _| late || stage == Stage::Idle)
            };
            abort(closed);
            if late {
                return;
            }
            sleep(DRAIN_INTERVAL).await;
        }
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Open> {
        // A panic cannot leave this map in a wrong state.
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Marks the connections that meet `condition` as closing, and returns the handles of their tasks.
fn close(open: &Open, condition: impl Fn(&Phase, Stage, u64) -> bool) -> Vec<AbortHandle> {
    open.values()
        .filter_map(|(phase, task)| {
            let task = task.as_ref()?;
            let is_closing = phase.close_if(|stage, since| condition(phase, stage, since));
            is_closing.then(|| task.clone())
        })
        .collect()
}

/// Ends the tasks. ⚠ Do not call this with [`Server::open`] locked: a connection locks it when it ends.
fn abort(closed: Vec<AbortHandle>) {
    for task in closed {
        task.abort();
    }
}

/// The state of one client connection, which all its requests share.
struct Connection {
    server: Arc<Server>,
    phase: Arc<Phase>,
    number: u64,
    /// The server's end of the connection.
    local: SocketAddr,
    fin: Arc<FinWatch>,
    /// Set once the server has accepted the handshake of a WebSocket.
    upgrade: Mutex<Option<Upgrade>>,
}

/// The accepted handshake of a WebSocket.
struct Upgrade {
    stream: OnUpgrade,
    handshake: Handshake,
}

impl Connection {
    fn new(server: &Arc<Server>, phase: Arc<Phase>, number: u64, local: SocketAddr) -> Arc<Self> {
        server.handler.counters.open.fetch_add(1, Ordering::Relaxed);
        Arc::new(Connection {
            server: Arc::clone(server),
            phase,
            number,
            local,
            fin: Arc::default(),
            upgrade: Mutex::default(),
        })
    }

    async fn secure_and_serve(self: Arc<Self>, stream: TcpStream, permit: DescriptorPermit) {
        // The boxes keep large futures out of the connections that do not need them.
        let secured = Box::pin(self.server.handler.guard.secure(stream, permit)).await;
        match secured {
            Ok(stream) => self.serve(stream).await,
            Err(error) => tracing::debug!(%error, "a connection was refused"),
        }
    }

    async fn serve(self: Arc<Self>, stream: Box<dyn Stream>) {
        let Server {
            handler,
            now_ms,
            http,
            ..
        } = &*self.server;
        let io = ClientIo::new(
            stream,
            Arc::clone(&self.phase),
            Arc::clone(now_ms),
            Arc::clone(handler),
            Arc::clone(&self.fin),
        );
        let answering = Arc::clone(&self);
        let service = service_fn(move |request| {
            let connection = Arc::clone(&answering);
            async move { connection.answer(request).await }
        });
        let served = {
            let serving = pin!(http.serve_connection(io, service).with_upgrades());
            self.server.rounds.run(serving).await
        };
        match served {
            Ok(()) => Box::pin(self.serve_socket()).await,
            Err(error) => tracing::debug!(%error, "a connection broke"),
        }
    }

    async fn answer(&self, mut request: Request<Incoming>) -> Result<Reply, Infallible> {
        if !self.phase.enter(Stage::Busy, self.now_ms()) {
            // This task is about to be aborted, so no request may begin.
            return std::future::pending().await;
        }
        let upgrade = request.extensions_mut().remove::<OnUpgrade>();
        let handler = &self.server.handler;
        let mut reply = handler
            .answer(request, self.local, &self.fin, &self.phase)
            .await;
        if let Some(stream) = upgrade
            && let Some(handshake) = reply.extensions_mut().remove()
        {
            let upgrade = Upgrade { stream, handshake };
            *self.upgrade.lock().unwrap_or_else(PoisonError::into_inner) = Some(upgrade);
        }
        let stage = if reply.body().is_long() {
            reply.body_mut().report_to(Progress {
                phase: Arc::clone(&self.phase),
                now_ms: Arc::clone(&self.server.now_ms),
            });
            Stage::Streaming
        } else {
            Stage::Answering
        };
        self.phase.advance(Stage::Busy, stage, self.now_ms());
        Ok(reply)
    }

    /// Continues the connection as a WebSocket, if its last request asked for the upgrade. The socket stays in this task, so
    /// the limit on connections and the timeouts still apply to it.
    async fn serve_socket(&self) {
        let upgrade = self
            .upgrade
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take();
        let Some(upgrade) = upgrade else { return };
        let Ok(upgraded) = upgrade.stream.await else {
            return;
        };
        let parts = upgraded
            .downcast::<ClientIo>()
            .expect("hyper returns the connection that it was given");
        let Server {
            handler, now_ms, ..
        } = &*self.server;
        let (stream, unparsed) = parts.io.into_stream(&parts.read_buf);
        socket::serve(
            handler,
            stream,
            unparsed,
            upgrade.handshake,
            &self.phase,
            now_ms,
        )
        .await;
    }

    fn now_ms(&self) -> u64 {
        self.server.now_ms.load(Ordering::Relaxed)
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        let counters = &self.server.handler.counters;
        counters.open.fetch_sub(1, Ordering::Relaxed);
        self.server.lock().remove(&self.number);
    }
}

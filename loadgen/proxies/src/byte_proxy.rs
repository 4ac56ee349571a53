//! Passes a connection through a proxy without knowing its protocol.
//!
//! The bytes of each direction, and its close, travel in pieces along the link of that direction. A piece is what one read
//! returns. As in TCP, a connection opens only if neither of its links is cut, and a reset of either breaks it. Opening takes
//! no round trip.

use std::future::pending;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use telegraft_cluster::testbed::timer::Timer;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::net::tcp::WriteHalf;
use tokio::sync::{Semaphore, SemaphorePermit, mpsc, watch};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout, timeout_at};

use crate::dialers::Dialers;
use crate::hold::{self, Hold};
use crate::link::{Link, LinkMap};
use crate::{LinkFault, Route};

/// The most bytes in flight in one direction of a connection. The sender waits if there are more. This allows 100 MB/s
/// with a delay of 300 ms.
const MAX_QUEUED_BYTES: usize = 32 << 20;
/// The most pieces on their way. Small pieces need more memory than their bytes.
const MAX_QUEUED_PIECES: usize = 64 << 10;
/// The largest piece, in bytes, and the size of the buffers that pieces share.
const MAX_PIECE_BYTES: usize = 64 << 10;
/// The least number of bytes that a read asks for: about one packet.
const MIN_READ_BYTES: usize = 1500;
/// On a throttled link a piece has the bytes of a millisecond, so that the link's connections take turns often.
const THROTTLED_PIECES_PER_S: u64 = 1000;
/// The time limit for connecting to the replica, which is on this machine.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a connection that is to be held collects more bytes. A program may write a message in several parts.
const REST_OF_MESSAGE: Duration = Duration::from_millis(10);

/// Bounds the threads of this process that search for dialers. Without it, a program that dials often would overload the machine.
static SEARCHES: Semaphore = Semaphore::const_new(4);

/// Why a connection is no longer carried.
enum Halt {
    /// Both sides need a reset.
    Broken,
    /// The proxy must hold these bytes back. They were going to the dialer if `is_back`, and otherwise from it.
    Held { bytes: Vec<u8>, is_back: bool },
}

impl From<io::Error> for Halt {
    fn from(_: io::Error) -> Self {
        Halt::Broken
    }
}

/// Handles one connection from its beginning to its end. ⚠ It resets a connection whose dialer it cannot find, because
/// such a connection could bypass a cut.
pub(crate) async fn connect(
    mut dialer: TcpStream,
    route: Route,
    links: &LinkMap,
    dialers: Arc<Dialers>,
) -> io::Result<()> {
    dialer.set_nodelay(true)?;
    // The search may take milliseconds, which must not delay other connections.
    let turn = SEARCHES.acquire().await.map_err(io::Error::other)?;
    // `peer_addr` fails if the connection was reset while it waited, which saves the search.
    let (source, proxy) = (dialer.peer_addr()?, dialer.local_addr()?);
    let found = spawn_blocking(move || dialers.find(source, proxy)).await?;
    drop(turn);
    let Some(from) = found else {
        return dialer.set_zero_linger();
    };
    // Some programs dial their own address too. That is not a link between replicas: it has no faults, and is not counted.
    let own = Link::new(0, from, from, Arc::default());
    let link = |from, to| links.get(&(from, to)).map_or(&own, Arc::as_ref);
    let (there, back) = (link(from, route.id), link(route.id, from));

    let mut replica = None;
    let passing = connect_and_relay(there, back, &mut dialer, route.replica, &mut replica);
    let broken_by = |link: &Link| {
        link.counters.lock().broken += 1;
        Err(Halt::Broken)
    };
    let passed = tokio::select! {
        biased;
        () = there.until_reset() => broken_by(there),
        () = back.until_reset() => broken_by(back),
        passed = passing => passed,
    };
    match (passed, replica) {
        (Ok(()), _) => Ok(()),
        (Err(Halt::Held { bytes, is_back }), Some(replica)) => {
            if is_back {
                hold::keep(&back.hold, &bytes, replica, dialer).await
            } else {
                hold::keep(&there.hold, &bytes, dialer, replica).await
            }
        }
        (Err(_), replica) => {
            // Without a linger time, closing sends a reset.
            dialer.set_zero_linger()?;
            replica.map_or(Ok(()), |replica| replica.set_zero_linger())
        }
    }
}

/// Connects to the replica at `address`, and carries both directions to their ends.
async fn connect_and_relay(
    there: &Link,
    back: &Link,
    dialer: &mut TcpStream,
    address: SocketAddr,
    replica: &mut Option<TcpStream>,
) -> Result<(), Halt> {
    let early = wait_for_links(there, back, dialer).await?;
    let connected = timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await;
    let replica = replica.insert(connected.map_err(io::Error::from)??);
    replica.set_nodelay(true)?;
    let (from_dialer, to_dialer) = dialer.split();
    let (from_replica, to_replica) = replica.split();
    let from_dialer = AsyncReadExt::chain(early.as_slice(), from_dialer);
    tokio::try_join!(
        carry(there, from_dialer, to_replica, false),
        carry(back, from_replica, to_dialer, true)
    )?;
    Ok(())
}

/// Waits until neither link is cut silently, and returns what the dialer has sent meanwhile. Fails if the dialer closes first:
/// otherwise its attempts during a long cut would take all of the proxy's connections.
async fn wait_for_links(there: &Link, back: &Link, dialer: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut early = Vec::new();
    while let Some(cut) = [there, back].into_iter().find(|link| link.is_silent()) {
        tokio::select! {
            biased;
            () = cut.until_not_silent() => {}
            read = dialer.read_buf(&mut early), if early.len() < MAX_PIECE_BYTES => {
                if read? == 0 {
                    return Err(io::ErrorKind::UnexpectedEof.into());
                }
                cut.counters.lock().dropped_by_cuts += 1;
            }
        }
    }
    Ok(early)
}

/// The result of one read, on its way.
struct Piece<'a> {
    /// No bytes mean that the sender has closed, and an error that its connection is broken.
    read: io::Result<Bytes>,
    sent: Instant,
    /// Whether the piece was counted as held back by a cut.
    is_held: bool,
    /// The piece's share of [`MAX_QUEUED_BYTES`].
    _room: SemaphorePermit<'a>,
}

/// Carries one direction of a connection until its close has arrived, or its receiver is gone. Fails when a read error
/// from the sender's connection is due at the receiver.
async fn carry(
    link: &Link,
    from: impl AsyncRead + Unpin,
    to: WriteHalf<'_>,
    is_back: bool,
) -> Result<(), Halt> {
    let room = Semaphore::new(MAX_QUEUED_BYTES);
    let (queue, queued) = mpsc::channel(MAX_QUEUED_PIECES);
    tokio::select! {
        biased;
        delivered = deliver(link, queued, to, is_back) => delivered,
        () = take(link, from, &room, queue) => Ok(()),
    }
}

/// Queues the sender's pieces. Returns only if the queue's receiver is gone.
async fn take<'a>(
    link: &Link,
    mut from: impl AsyncRead + Unpin,
    room: &'a Semaphore,
    queue: mpsc::Sender<Piece<'a>>,
) {
    let mut input = BytesMut::new();
    loop {
        if input.capacity() < MIN_READ_BYTES {
            input.reserve(MAX_PIECE_BYTES);
        }
        let rate = link.fault().bytes_per_s.unwrap_or(u64::MAX);
        let most = usize::try_from(rate / THROTTLED_PIECES_PER_S).unwrap_or(usize::MAX);
        let mut limited = (&mut input).limit(most.clamp(MIN_READ_BYTES, MAX_PIECE_BYTES));
        let read = from.read_buf(&mut limited).await;
        let bytes = u32::try_from(input.len()).expect("a piece is short");
        let Ok(room) = room.acquire_many(bytes).await else {
            return;
        };
        let is_held = link.is_silent();
        {
            let mut counts = link.counters.lock();
            counts.frames += u64::from(bytes > 0);
            counts.dropped_by_cuts += u64::from(is_held);
        }
        let piece = Piece {
            read: read.map(|_| input.split().freeze()),
            sent: Instant::now(),
            is_held,
            _room: room,
        };
        if queue.send(piece).await.is_err() {
            return;
        }
        if bytes == 0 {
            return pending().await;
        }
    }
}

/// Passes the pieces to the receiver in their order, each when it is due.
async fn deliver(
    link: &Link,
    mut queued: mpsc::Receiver<Piece<'_>>,
    mut to: WriteHalf<'_>,
    is_back: bool,
) -> Result<(), Halt> {
    let mut schedule = Schedule {
        link,
        faults: link.watch(),
        timer: Timer::new()?,
        mended: None,
    };
    while let Some(mut piece) = queued.recv().await {
        schedule.until_due(&mut piece).await?;
        let bytes = piece.read?;
        // If the receiver is gone, the opposite direction tells the sender, when its link allows.
        if bytes.is_empty() {
            let _ = to.shutdown().await;
            break;
        }
        if hold::advance(&link.hold, Hold::Wanted, Hold::Collecting) {
            let (mut bytes, until) = (bytes.to_vec(), Instant::now() + REST_OF_MESSAGE);
            while bytes.len() < MAX_QUEUED_BYTES
                && let Ok(Some(Piece { read: Ok(more), .. })) =
                    timeout_at(until, queued.recv()).await
            {
                bytes.extend(more);
            }
            return Err(Halt::Held { bytes, is_back });
        }
        if to.write_all(&bytes).await.is_err() {
            break;
        }
        let carried_bytes = &link.counters.carried_bytes;
        carried_bytes.fetch_add(bytes.len() as u64, Ordering::Relaxed);
    }
    Ok(())
}

/// Decides when the pieces of one direction are due. The current fault decides, not the one when a piece was sent.
struct Schedule<'a> {
    link: &'a Link,
    faults: watch::Receiver<LinkFault>,
    timer: Timer,
    /// When the last cut that held a piece back has ended. The delay of held pieces starts at that time.
    mended: Option<Instant>,
}

impl Schedule<'_> {
    async fn until_due(&mut self, piece: &mut Piece<'_>) -> io::Result<()> {
        let bytes = piece.read.as_ref().map_or(0, Bytes::len);
        loop {
            let fault = *self.faults.borrow_and_update();
            if fault.cut.is_some() {
                if !std::mem::replace(&mut piece.is_held, true) {
                    self.link.counters.lock().dropped_by_cuts += 1;
                }
                self.faults.changed().await.map_err(io::Error::other)?;
                self.mended = Some(Instant::now());
                continue;
            }
            let sent = piece.sent.max(self.mended.unwrap_or(piece.sent));
            tokio::select! {
                biased;
                changed = self.faults.changed() => changed.map_err(io::Error::other)?,
                arrived = travel(self.link, &mut self.timer, &fault, sent, bytes) => return arrived,
            }
        }
    }
}

/// Waits for the time that `bytes` bytes take on a link with this fault. The delay comes before the throttle, so that
/// no connection of the link reserves the throttle for a time in the future.
async fn travel(
    link: &Link,
    timer: &mut Timer,
    fault: &LinkFault,
    sent: Instant,
    bytes: usize,
) -> io::Result<()> {
    let mut due = sent + fault.delay;
    if !fault.jitter.is_zero() {
        due += fault.jitter.mul_f64(link.draw(fault).ways[0].jitter);
    }
    timer.until(due).await?;
    if let Some(bytes_per_s) = fault.bytes_per_s {
        let length = Duration::from_secs_f64(bytes as f64 / bytes_per_s as f64);
        timer.until(link.take_turn(due, length)).await?;
    }
    link.counters.lock().delayed += u64::from(due > sent);
    Ok(())
}

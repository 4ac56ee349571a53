//! Forwards one connection through a proxy.

use std::io;
use std::time::Duration;

use bytes::BytesMut;
use telegraft_cluster::node::wire::{self, MAX_FRAME_BYTES, MAX_HANDSHAKE_BYTES};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::time::{Instant, sleep_until, timeout};

use crate::link::Link;
use crate::queue::{Next, Queue};

/// The time limit for a replica to accept bytes. It is longer than the dialer's own limit.
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
/// The size of the buffers for the dialer's bytes.
const READ_BYTES: usize = 128 << 10;
/// If a buffer has less space than this, the next read uses a new one.
const MIN_READ_BYTES: usize = 8 << 10;
/// The largest number of bytes that a dialer may send before it receives the welcome. The protocol
/// allows none.
const MAX_EARLY_BYTES: usize = MAX_FRAME_BYTES;

/// The two links of a connection: `there` carries the dialer's frames, `back` the replica's answer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LinkPair<'a> {
    pub(crate) there: &'a Link,
    pub(crate) back: &'a Link,
}

/// Reads one complete frame of the handshake.
pub(crate) async fn read_handshake(
    read: &mut (impl AsyncRead + Unpin),
    input: &mut BytesMut,
) -> io::Result<BytesMut> {
    loop {
        if let Some(frame) = wire::take_raw_frame(input, MAX_HANDSHAKE_BYTES).map_err(invalid)? {
            return Ok(frame);
        }
        if read.read_buf(input).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
}

fn invalid(error: wire::WireError) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}

/// Passes `hello` to the replica and its answer to the dialer. Afterwards `input` holds the bytes
/// that the dialer sent too early.
///
/// # Errors
/// If one of the connections breaks, including the dialer's while it waits.
pub(crate) async fn shake_hands(
    ways: LinkPair<'_>,
    dialer: &mut TcpStream,
    replica: &mut TcpStream,
    hello: &[u8],
    input: &mut BytesMut,
) -> io::Result<()> {
    let (mut dialer_read, mut dialer_write) = dialer.split();
    let (mut replica_read, mut replica_write) = replica.split();
    let handshake = async {
        replica_write.write_all(hello).await?;
        let welcome = read_handshake(&mut replica_read, &mut BytesMut::new()).await?;
        ways.back.pass().await;
        dialer_write.write_all(&welcome).await
    };
    tokio::select! {
        done = handshake => done,
        error = wait_for_end(&mut dialer_read, input) => Err(error),
    }
}

/// Waits until the stream ends or has sent far too many bytes.
pub(crate) async fn wait_for_end(read: &mut ReadHalf<'_>, input: &mut BytesMut) -> io::Error {
    while input.len() <= MAX_EARLY_BYTES {
        match read.read_buf(input).await {
            Ok(0) => return io::ErrorKind::UnexpectedEof.into(),
            Ok(_) => {}
            Err(error) => return error,
        }
    }
    invalid(wire::WireError::TooLong(input.len()))
}

/// Forwards the dialer's frames to the replica until one of the two closes its connection. If the
/// dialer closes, its last frames still arrive.
///
/// # Errors
/// If a connection breaks, or if the dialer sends invalid frames.
pub(crate) async fn forward(
    ways: LinkPair<'_>,
    dialer: &mut TcpStream,
    replica: &mut TcpStream,
    input: &mut BytesMut,
    queue: &mut Queue,
) -> io::Result<()> {
    let (mut dialer_read, _) = dialer.split();
    let (mut replica_read, mut replica_write) = replica.split();
    let replica_ends = async {
        // The replica sends nothing after its welcome, so any result of this read is an end.
        let _ = replica_read.read(&mut [0; 1]).await;
        ways.back.until_not_silent().await;
    };
    let forwarded = tokio::select! {
        biased;
        forwarded = forward_frames(ways.there, &mut dialer_read, &mut replica_write, input, queue) => {
            forwarded
        }
        () = replica_ends => return Ok(()),
    };
    if forwarded.is_err() {
        // Perhaps the replica has closed. A silent cut hides that from the dialer.
        discard_while_silent(ways.back, &mut dialer_read).await;
    }
    forwarded
}

/// Discards the dialer's bytes until the link back is not cut silently or the dialer closes.
pub(crate) async fn discard_while_silent(back: &Link, dialer: &mut ReadHalf<'_>) {
    let mut discarded = BytesMut::new();
    let discard = async {
        while matches!(dialer.read_buf(&mut discarded).await, Ok(1..)) {
            discarded.clear();
        }
    };
    tokio::select! {
        () = back.until_not_silent() => {}
        () = discard => {}
    }
}

async fn forward_frames(
    link: &Link,
    dialer: &mut ReadHalf<'_>,
    replica: &mut WriteHalf<'_>,
    input: &mut BytesMut,
    queue: &mut Queue,
) -> io::Result<()> {
    let mut faults = link.watch();
    let mut out = BytesMut::new();
    let mut ended = false;
    loop {
        let fault = *faults.borrow_and_update();
        let now = Instant::now();
        while queue.has_room() {
            let Some(frame) = wire::take_raw_frame(input, MAX_FRAME_BYTES).map_err(invalid)? else {
                break;
            };
            queue.push(frame, now, &fault, link);
        }
        let next = queue.take_due(now, &fault, link, &mut out);
        if !out.is_empty() {
            timeout(WRITE_TIMEOUT, replica.write_all(&out)).await??;
            out.clear();
            continue;
        }
        if next == Next::Now {
            continue;
        }
        if ended && queue.is_empty() {
            // A silent cut also hides that the dialer has closed.
            link.until_not_silent().await;
            return Ok(());
        }
        let due = match next {
            Next::At(due) => Some(due),
            Next::Now | Next::Nothing => None,
        };
        if input.capacity() - input.len() < MIN_READ_BYTES {
            input.reserve(READ_BYTES);
        }
        tokio::select! {
            changed = faults.changed() => {
                changed.expect("the link outlives its connections");
            }
            () = sleep_until(due.unwrap_or(now)), if due.is_some() => {}
            read = dialer.read_buf(input), if !ended && queue.has_room() => {
                ended = read? == 0;
            }
        }
    }
}

//! Connections with a delay, jitter and a limited bandwidth.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use telegraft_types::Network;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, duplex, split};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep};

use super::TIMERS_PER_CONNECTION;
use crate::env::{BoxFuture, DescriptorPermit, Stream, Transport, guarded};
use crate::testbed::timer::Timer;

/// The most bytes on the way in one direction. The sender waits if there are more, as it would for a TCP window.
const MAX_BYTES_IN_FLIGHT: usize = 16 << 20;
/// The largest piece that is taken from the sender at once.
const PIECE_BYTES: usize = 64 << 10;

/// With a limited bandwidth, a piece has the bytes of a millisecond, so that a long frame arrives bit by bit as on a real link.
const NARROW_PIECES_PER_S: u64 = 1000;

/// Connects to peers over a slow network.
#[derive(Debug)]
pub(super) struct SlowTransport {
    network: Network,
    /// Extra round-trip time, by destination address.
    round_trips: BTreeMap<String, Duration>,
    transport: Arc<dyn Transport>,
    /// The seed of the next connection's random numbers.
    seed: AtomicU64,
}

impl SlowTransport {
    pub(super) fn new(
        network: Network,
        round_trips: BTreeMap<String, Duration>,
        seed: u64,
        transport: Arc<dyn Transport>,
    ) -> Self {
        SlowTransport {
            network,
            round_trips,
            transport,
            seed: AtomicU64::new(seed),
        }
    }

    /// Adds the conditions of the network to a new connection to `address`.
    async fn emulate(&self, address: &str, far: Box<dyn Stream>) -> io::Result<Box<dyn Stream>> {
        let mut network = self.network;
        network.round_trip += self.round_trips.get(address).copied().unwrap_or_default();
        if network == Network::default() {
            return Ok(far);
        }
        // TCP opens a connection with one round trip.
        sleep(network.round_trip).await;
        let seed = self.seed.fetch_add(2, Ordering::Relaxed);
        slow_down(network, seed, far)
    }
}

impl Transport for SlowTransport {
    fn connect(&self, address: String) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let far = self.transport.connect(address.clone()).await?;
            self.emulate(&address, far).await
        })
    }

    fn connect_counted(
        &self,
        address: String,
        permit: DescriptorPermit,
    ) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let connecting = self.transport.connect_counted(address.clone(), permit);
            self.emulate(&address, connecting.await?).await
        })
    }

    fn descriptors_per_connection(&self) -> u32 {
        self.transport.descriptors_per_connection() + TIMERS_PER_CONNECTION
    }
}

/// Wraps `far` in a connection that is as slow as `network`. A task on the current runtime carries its bytes.
fn slow_down(network: Network, seed: u64, far: Box<dyn Stream>) -> io::Result<Box<dyn Stream>> {
    let (near, between) = duplex(PIECE_BYTES);
    let (from_near, to_near) = split(between);
    let (from_far, to_far) = split(far);
    let there = Direction::new(network, seed)?.carry(from_near, to_far);
    let back = Direction::new(network, seed.wrapping_add(1))?.carry(from_far, to_near);
    let (near_is_open, near_dropped) = oneshot::channel::<()>();
    tokio::spawn(async move {
        // Once this task ends, both sides notice, because their ends are dropped.
        let there = async {
            there.await?;
            // A response may follow a half-close, as long as somebody can read it.
            let _ = near_dropped.await;
            Ok(())
        };
        let ended = tokio::select! {
            ended = there => ended,
            ended = back => ended,
        };
        if let Err(error) = ended {
            tracing::debug!(%error, "a slow connection broke");
        }
    });
    Ok(guarded(near, near_is_open))
}

/// One direction of a connection.
struct Direction {
    network: Network,
    random: StdRng,
    timer: Timer,
    /// The pieces in flight, each with its arrival time.
    pieces: VecDeque<(Instant, Bytes)>,
    bytes: usize,
    /// When the link will have transmitted all queued pieces, at its bandwidth.
    free: Instant,
}

impl Direction {
    fn new(network: Network, seed: u64) -> io::Result<Self> {
        Ok(Direction {
            network,
            random: StdRng::seed_from_u64(seed),
            timer: Timer::new()?,
            pieces: VecDeque::new(),
            bytes: 0,
            free: Instant::now(),
        })
    }

    /// Sends a piece on its way.
    fn push(&mut self, piece: Bytes) {
        let now = Instant::now();
        self.free = self.free.max(now) + self.transfer_time(piece.len());
        let jitter = self.network.jitter.mul_f64(self.random.random());
        let due = self.free + self.network.round_trip / 2 + jitter;
        let last = self.pieces.back().map_or(due, |(last, _)| *last);
        self.bytes += piece.len();
        self.pieces.push_back((due.max(last), piece));
    }

    fn transfer_time(&self, bytes: usize) -> Duration {
        self.network.bytes_per_s.map_or(Duration::ZERO, |rate| {
            Duration::from_secs_f64(bytes as f64 / rate.get() as f64)
        })
    }

    /// Carries bytes until `from` has ended and everything has arrived.
    async fn carry(
        mut self,
        mut from: impl AsyncRead + Unpin,
        mut to: impl AsyncWrite + Unpin,
    ) -> io::Result<()> {
        let mut input = BytesMut::new();
        let rate = self.network.bytes_per_s.map_or(u64::MAX, u64::from);
        let piece_bytes = usize::try_from(rate.div_ceil(NARROW_PIECES_PER_S)).unwrap_or(usize::MAX);
        let mut ended = false;
        loop {
            let next = self.pieces.front().map(|(due, _)| *due);
            if ended && next.is_none() {
                return to.shutdown().await;
            }
            let has_room = self.bytes < MAX_BYTES_IN_FLIGHT;
            tokio::select! {
                biased;
                arrived = self.timer.until(next.unwrap_or(self.free)), if next.is_some() => {
                    arrived?;
                    let (_, piece) = self.pieces.pop_front().expect("it was the next one");
                    self.bytes -= piece.len();
                    to.write_all(&piece).await?;
                }
                read = from.read_buf(&mut input), if !ended && has_room => {
                    ended = read? == 0;
                    while !input.is_empty() {
                        self.push(input.split_to(input.len().min(piece_bytes)).freeze());
                    }
                    input.reserve(PIECE_BYTES);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU64;

    use super::*;

    /// Both ends of a connection over `network`.
    fn connection(network: Network) -> (Box<dyn Stream>, Box<dyn Stream>) {
        let (near, far) = duplex(PIECE_BYTES);
        let near = slow_down(network, 1, Box::new(near)).expect("the kernel has timers");
        (near, Box::new(far))
    }

    #[tokio::test]
    async fn an_answer_comes_after_a_round_trip_at_the_earliest() {
        let round_trip = Duration::from_millis(10);
        let (mut near, mut far) = connection(Network {
            round_trip,
            jitter: Duration::from_millis(3),
            bytes_per_s: None,
        });
        for number in 0..20 {
            let begun = Instant::now();
            near.write_u32(number).await.expect("it is open");
            assert_eq!(far.read_u32().await.expect("it arrives"), number);
            far.write_u32(number + 1).await.expect("it is open");
            assert_eq!(near.read_u32().await.expect("it arrives"), number + 1);
            assert!(begun.elapsed() >= round_trip);
        }
    }

    #[tokio::test]
    async fn pieces_arrive_in_order_and_the_last_ones_before_the_end() {
        let (mut near, mut far) = connection(Network {
            round_trip: Duration::from_millis(2),
            jitter: Duration::from_millis(5),
            bytes_per_s: None,
        });
        for number in 0..500 {
            near.write_u32(number).await.expect("it is open");
            tokio::task::yield_now().await;
        }
        drop(near);
        let mut bytes = Vec::new();
        far.read_to_end(&mut bytes).await.expect("it ends");
        let sent: Vec<u8> = (0..500_u32).flat_map(u32::to_be_bytes).collect();
        assert_eq!(bytes, sent);
    }

    #[tokio::test]
    async fn a_response_can_follow_a_half_close() {
        let (mut near, mut far) = connection(Network::default());
        near.shutdown().await.expect("it is open");
        far.read_to_end(&mut Vec::new()).await.expect("it ends");
        far.write_u32(7).await.expect("it is half open");
        assert_eq!(near.read_u32().await.expect("it arrives"), 7);
    }

    #[tokio::test]
    async fn a_dropped_connection_closes_although_the_other_side_is_silent() {
        let (socket, _far) = duplex(PIECE_BYTES);
        let (is_open, closed) = oneshot::channel::<()>();
        drop(slow_down(Network::default(), 1, guarded(socket, is_open)));
        let closing = tokio::time::timeout(Duration::from_secs(5), closed);
        assert!(closing.await.is_ok());
    }

    #[tokio::test]
    async fn a_narrow_connection_takes_its_time() {
        let (mut near, mut far) = connection(Network {
            bytes_per_s: NonZeroU64::new(2_000_000),
            ..Network::default()
        });
        let begun = Instant::now();
        let sent = tokio::spawn(async move {
            let sent = near.write_all(&[7; 200_000]).await;
            (near, sent)
        });
        let mut bytes = vec![0; 200_000];
        far.read_exact(&mut bytes).await.expect("it arrives");
        assert!(begun.elapsed() >= Duration::from_millis(100));
        assert_eq!(bytes, [7; 200_000]);
        sent.await.expect("it is sent").1.expect("it is open");
    }
}

//! One direction of a simulated connection: the frames on their way, and the effects of faults.

use std::collections::VecDeque;
use std::task::Waker;
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use rand::RngExt;
use rand::rngs::StdRng;
use tokio::time::Instant;

use super::draw::{between, chance};
use super::faults::{FaultDecision, LinkFaults};
use crate::raft::NodeId;

/// The number of bytes in one direction at which its writer must wait: the size of a socket's two
/// buffers. An incomplete frame does not count.
pub(super) const PIPE_BYTES: usize = 256 << 10;
/// The size of a frame's header, which holds its length and checksum.
const HEADER_BYTES: usize = 8;
/// The longest valid frame. After a header with a greater length, the pipe passes plain bytes.
const MAX_FRAME_BYTES: usize = 1 << 20;
/// The largest number of later frames that overtake a frame that is held back.
const MAX_OVERTAKERS: u32 = 4;
/// The longest time that a frame is held back beyond its latency.
const MAX_HOLD: Duration = Duration::from_millis(50);
/// The longest time until held data arrives after a silent cut is mended. A real sender retransmits
/// at intervals.
const MAX_RETRANSMISSION: Duration = Duration::from_millis(200);
/// The time without an acknowledgement after which a sender breaks the connection.
const GIVE_UP: Duration = Duration::from_secs(10);

/// A frame that later frames may overtake.
#[derive(Debug)]
struct Held {
    frame: Bytes,
    /// The number of frames that may still overtake it.
    overtakers: u32,
    until: Instant,
}

/// One direction of a connection.
#[derive(Debug)]
pub(super) struct Pipe {
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    /// The bytes of an incomplete frame.
    partial: BytesMut,
    /// Whether every length so far was valid.
    framed: bool,
    /// Whether the first frame, the handshake, has been sent.
    handshaken: bool,
    /// Frames on their way, in the order of their arrival.
    queue: VecDeque<(Instant, Bytes)>,
    held: Vec<Held>,
    /// The unread rest of a frame that was read in part.
    current: Bytes,
    /// Bytes of complete frames that are unread or whose reading was not acknowledged.
    unacknowledged: usize,
    /// The part of `unacknowledged` that was read while acknowledgements could not pass.
    read_in_silence: usize,
    /// The arrival time of the newest frame in `queue`.
    last_arrival: Instant,
    /// The earliest arrival after a mended cut, because retransmission takes time.
    not_before: Instant,
    /// On a thin link, the time at which the next bytes can be read.
    pub(super) busy_until: Instant,
    /// The time at which the end of the stream arrives.
    pub(super) end: Option<Instant>,
    /// Whether this direction is cut silently.
    pub(super) silent: bool,
    /// Whether the opposite direction, which carries the acknowledgements, is cut silently.
    pub(super) silent_back: bool,
    /// The time since which an acknowledgement is missing.
    stuck_since: Option<Instant>,
    /// The time to which a waiting reader has set its timer.
    pub(super) armed: Option<Instant>,
    pub(super) reader: Option<Waker>,
    pub(super) writer: Option<Waker>,
}

impl Pipe {
    pub(super) fn new(from: NodeId, to: NodeId, now: Instant) -> Self {
        Pipe {
            from,
            to,
            partial: BytesMut::new(),
            framed: true,
            handshaken: false,
            queue: VecDeque::new(),
            held: Vec::new(),
            current: Bytes::new(),
            unacknowledged: 0,
            read_in_silence: 0,
            last_arrival: now,
            not_before: now,
            busy_until: now,
            end: None,
            silent: false,
            silent_back: false,
            stuck_since: None,
            armed: None,
            reader: None,
            writer: None,
        }
    }

    /// Whether the writer must wait.
    pub(super) fn is_full(&self) -> bool {
        self.unacknowledged >= PIPE_BYTES
    }

    /// Accepts bytes. [`Pipe::next_frame`] then returns the frames that they complete.
    pub(super) fn take_in(&mut self, bytes: &[u8]) {
        self.partial.extend_from_slice(bytes);
    }

    /// Takes the next complete frame. After an invalid length, takes all accepted bytes instead.
    pub(super) fn next_frame(&mut self) -> Option<Bytes> {
        if self.framed && self.partial.len() >= HEADER_BYTES {
            let length = self.partial[..4].try_into().expect("four bytes");
            let length = u32::from_le_bytes(length) as usize;
            self.framed = (1..=MAX_FRAME_BYTES).contains(&length);
            if self.framed {
                let whole = HEADER_BYTES + length;
                if self.partial.len() < whole {
                    self.partial.reserve(whole - self.partial.len());
                    return None;
                }
                return Some(self.partial.split_to(whole).freeze());
            }
        }
        if self.framed || self.partial.is_empty() {
            return None;
        }
        Some(self.partial.split().freeze())
    }

    /// Sends a frame that leaves at `sent`, and decides which fault hits it.
    pub(super) fn send(
        &mut self,
        frame: Bytes,
        sent: Instant,
        latency: (Duration, Duration),
        faults: &LinkFaults,
        rng: &mut StdRng,
    ) -> FaultDecision {
        let arrival = sent + between(rng, latency) + between(rng, faults.delay);
        let exempt = !self.handshaken || !self.framed;
        self.handshaken = true;
        if exempt {
            self.enqueue(frame, arrival);
            return self.passing();
        }
        if chance(rng, faults.loss) {
            return FaultDecision::Lost;
        }
        if chance(rng, faults.reorder) {
            self.count_overtaker();
            self.hold(frame, arrival, rng);
            return FaultDecision::HeldBack;
        }
        self.enqueue(frame.clone(), arrival);
        self.count_overtaker();
        if chance(rng, faults.duplicate) {
            // The copy follows directly or after later frames.
            if rng.random() {
                self.enqueue(frame, arrival);
            } else {
                self.hold(frame, arrival, rng);
            }
            return FaultDecision::Duplicated;
        }
        self.passing()
    }

    fn passing(&self) -> FaultDecision {
        if self.silent {
            FaultDecision::Stuck
        } else {
            FaultDecision::Passes
        }
    }

    /// Queues a frame behind all earlier ones. As in a real connection, only faults change the
    /// order.
    fn enqueue(&mut self, frame: Bytes, arrival: Instant) {
        self.last_arrival = self.last_arrival.max(arrival);
        self.unacknowledged += frame.len();
        self.queue.push_back((self.last_arrival, frame));
    }

    fn hold(&mut self, frame: Bytes, arrival: Instant, rng: &mut StdRng) {
        self.unacknowledged += frame.len();
        self.held.push(Held {
            frame,
            overtakers: rng.random_range(1..=MAX_OVERTAKERS),
            until: arrival + between(rng, (Duration::ZERO, MAX_HOLD)),
        });
    }

    /// Counts one frame that overtakes all held ones, and releases those that have been overtaken
    /// often enough.
    fn count_overtaker(&mut self) {
        let is_due = |held: &mut Held| {
            held.overtakers -= 1;
            held.overtakers == 0
        };
        for held in self.held.extract_if(.., is_due) {
            self.queue.push_back((self.last_arrival, held.frame));
        }
    }

    /// Closes this direction: the rest of an incomplete frame leaves first, then the end of the
    /// stream.
    pub(super) fn finish(&mut self, arrival: Instant) {
        if self.end.is_some() {
            return;
        }
        let rest = self.partial.split().freeze();
        if !rest.is_empty() {
            self.enqueue(rest, arrival);
        }
        let held = self.held.iter().map(|held| held.until);
        let last = held.fold(self.last_arrival.max(arrival), Instant::max);
        self.end = Some(last);
    }

    /// The time of the next arrival, if anything can arrive.
    pub(super) fn next_arrival(&self) -> Option<Instant> {
        if !self.current.is_empty() {
            return Some(self.busy_until);
        }
        if self.silent {
            return None;
        }
        let queued = self.queue.front().map(|(arrival, _)| *arrival);
        let held = self.held.iter().map(|held| held.until).min();
        let next = queued.into_iter().chain(held).min().or(self.end);
        next.map(|next| next.max(self.not_before).max(self.busy_until))
    }

    /// Whether the end of the stream has arrived.
    pub(super) fn has_ended(&self, now: Instant) -> bool {
        self.queue.is_empty()
            && self.held.is_empty()
            && self.current.is_empty()
            && !self.silent
            && self.end.is_some_and(|end| end.max(self.not_before) <= now)
    }

    /// Passes at most `limit` bytes that have arrived to `sink`, and returns their number.
    pub(super) fn read(
        &mut self,
        now: Instant,
        limit: usize,
        mut sink: impl FnMut(&[u8]),
    ) -> usize {
        let mut read = 0;
        while read < limit && now >= self.busy_until {
            if self.current.is_empty() {
                match self.arrived(now) {
                    Some(frame) => self.current = frame,
                    None => break,
                }
            }
            let length = self.current.len().min(limit - read);
            sink(&self.current[..length]);
            self.current.advance(length);
            read += length;
        }
        if self.silent_back {
            self.read_in_silence += read;
        } else {
            self.unacknowledged -= read;
        }
        read
    }

    fn arrived(&mut self, now: Instant) -> Option<Bytes> {
        if self.silent || now < self.not_before {
            return None;
        }
        let queued = self.queue.front().map(|(arrival, _)| *arrival);
        let held = (0..self.held.len()).min_by_key(|position| self.held[*position].until);
        if let Some(position) = held {
            let until = self.held[position].until;
            if until <= now && queued.is_none_or(|queued| until < queued) {
                return Some(self.held.remove(position).frame);
            }
        }
        if queued? > now {
            return None;
        }
        self.queue.pop_front().map(|(_, frame)| frame)
    }

    /// Drops all data, because the reader is gone.
    pub(super) fn discard(&mut self) {
        self.partial.clear();
        self.queue.clear();
        self.held.clear();
        self.current.clear();
        self.unacknowledged = 0;
        self.read_in_silence = 0;
        self.end = None;
    }

    /// Starts the time without an acknowledgement if a silent cut holds the acknowledgement back.
    pub(super) fn expect_acknowledgement(&mut self, now: Instant) {
        if self.silent || self.silent_back {
            self.stuck_since.get_or_insert(now);
        }
    }

    /// The time at which the sender gives up, unless an acknowledgement arrives.
    pub(super) fn gives_up_at(&self) -> Option<Instant> {
        self.stuck_since.map(|since| since + GIVE_UP)
    }

    /// Sets whether this direction (`forth`) and the opposite one (`back`) are cut silently.
    pub(super) fn set_silent(&mut self, forth: bool, back: bool, now: Instant, rng: &mut StdRng) {
        if self.silent && !forth {
            self.not_before = now + between(rng, (Duration::ZERO, MAX_RETRANSMISSION));
        }
        if self.silent_back && !back {
            self.unacknowledged -= std::mem::take(&mut self.read_in_silence);
        }
        (self.silent, self.silent_back) = (forth, back);
        if forth || back {
            if self.unacknowledged > 0 || self.end.is_some() {
                self.expect_acknowledgement(now);
            }
        } else {
            self.stuck_since = None;
        }
        self.wake();
    }

    /// Wakes the reader and the writer, so that both look at the new state.
    pub(super) fn wake(&mut self) {
        let waiting = [self.reader.take(), self.writer.take()];
        for waker in waiting.into_iter().flatten() {
            waker.wake();
        }
        self.armed = None;
    }
}

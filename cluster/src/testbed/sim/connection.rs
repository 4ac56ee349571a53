//! A simulated connection: one pipe for each direction, and the state that each end knows of.

use std::io;
use std::num::NonZeroUsize;
use std::task::Waker;
use std::time::Duration;

use bytes::Bytes;
use rand::rngs::StdRng;
use tokio::io::ReadBuf;
use tokio::time::Instant;

use super::faults::{FaultDecision, LinkFaults};
use super::pipe::{PIPE_BYTES, Pipe};
use crate::raft::NodeId;

/// An index into the two ends of a connection: [`DIALER`] or [`LISTENER`].
pub(super) type Side = usize;
/// The end that opened the connection.
pub(super) const DIALER: Side = 0;
/// The end that accepted the connection.
pub(super) const LISTENER: Side = 1;

/// One end of a connection.
#[derive(Debug, Default)]
struct End {
    /// Whether this end has dropped its stream.
    gone: bool,
    /// Why the connection is broken, once this end has noticed it.
    error: Option<io::ErrorKind>,
}

/// The result of one attempt to read or write.
#[derive(Debug)]
pub(super) enum Step {
    /// The operation is finished, with this number of bytes or this error.
    Done(io::Result<usize>),
    /// The operation must wait for the waker or, if there is one, for this deadline.
    Wait(Option<Instant>),
}

/// A connection between two simulated nodes.
#[derive(Debug)]
pub(super) struct Connection {
    /// The pipe at index `side` carries what that side writes.
    pipes: [Pipe; 2],
    ends: [End; 2],
    /// Whether [`Connection::has_newly_broken`] has already reported the break.
    counted: bool,
}

/// How the frames of one write travel: when they leave, and what delays and damages them.
pub(super) struct Travel<'a> {
    pub(super) sent: Instant,
    pub(super) latency: (Duration, Duration),
    pub(super) faults: &'a LinkFaults,
    pub(super) rng: &'a mut StdRng,
}

impl Connection {
    pub(super) fn new(dialer: NodeId, listener: NodeId, now: Instant) -> Self {
        Connection {
            pipes: [
                Pipe::new(dialer, listener, now),
                Pipe::new(listener, dialer, now),
            ],
            ends: Default::default(),
            counted: false,
        }
    }

    /// The node that writes at `side` and the node that reads it.
    pub(super) fn link(&self, side: Side) -> (NodeId, NodeId) {
        (self.pipes[side].from, self.pipes[side].to)
    }

    /// Whether both ends have dropped their streams.
    pub(super) fn is_over(&self) -> bool {
        self.ends.iter().all(|end| end.gone)
    }

    /// Returns true once, at the first call after the connection has broken.
    pub(super) fn has_newly_broken(&mut self) -> bool {
        let broken = self.ends.iter().any(|end| end.error.is_some());
        broken && !std::mem::replace(&mut self.counted, broken)
    }

    /// Reads the bytes that have arrived at `side`. A thin link passes at most `bytes_per_ms`.
    pub(super) fn read(
        &mut self,
        side: Side,
        now: Instant,
        bytes_per_ms: Option<NonZeroUsize>,
        buffer: &mut ReadBuf<'_>,
        waker: &Waker,
    ) -> Step {
        self.expire(now);
        if let Some(kind) = self.ends[side].error {
            return Step::Done(Err(kind.into()));
        }
        let gives_up = self.pipes[side].gives_up_at();
        let pipe = &mut self.pipes[1 - side];
        let max_bytes = buffer
            .remaining()
            .min(bytes_per_ms.map_or(usize::MAX, usize::from));
        let was_full = pipe.is_full();
        let read = pipe.read(now, max_bytes, |bytes| buffer.put_slice(bytes));
        if bytes_per_ms.is_some() && read > 0 {
            pipe.busy_until = now + Duration::from_millis(1);
        }
        if was_full
            && !pipe.is_full()
            && let Some(writer) = pipe.writer.take()
        {
            writer.wake();
        }
        if read > 0 || max_bytes == 0 || pipe.has_ended(now) {
            return Step::Done(Ok(read));
        }
        pipe.reader = Some(waker.clone());
        pipe.armed = earlier(pipe.next_arrival(), gives_up);
        Step::Wait(pipe.armed)
    }

    /// Accepts bytes that `side` writes, and calls `report` with every complete frame and its fault decision.
    pub(super) fn write(
        &mut self,
        side: Side,
        now: Instant,
        bytes: &[u8],
        travel: &mut Travel<'_>,
        waker: &Waker,
        mut report: impl FnMut(&Bytes, FaultDecision),
    ) -> Step {
        self.expire(now);
        if let Some(kind) = self.ends[side].error {
            return Step::Done(Err(kind.into()));
        }
        let far = 1 - side;
        if self.pipes[side].end.is_some() || self.pipes[far].has_ended(now) && self.ends[far].gone {
            return Step::Done(Err(io::ErrorKind::BrokenPipe.into()));
        }
        let silent = self.pipes[side].silent || self.pipes[side].silent_back;
        if self.ends[far].error.is_some() && !silent {
            // The far end gave up earlier. Its reset only gets through now.
            self.ends[side].error = Some(io::ErrorKind::ConnectionReset);
            return Step::Done(Err(io::ErrorKind::ConnectionReset.into()));
        }
        let unread = self.ends[far].gone || self.ends[far].error.is_some();
        let pipe = &mut self.pipes[side];
        if pipe.is_full() {
            pipe.writer = Some(waker.clone());
            return Step::Wait(pipe.gives_up_at());
        }
        let taken = &bytes[..bytes.len().min(PIPE_BYTES)];
        pipe.take_in(taken);
        while let Some(frame) = pipe.next_frame() {
            let decision = pipe.send(
                frame.clone(),
                travel.sent,
                travel.latency,
                travel.faults,
                travel.rng,
            );
            report(&frame, decision);
        }
        pipe.expect_acknowledgement(now);
        if unread {
            pipe.discard();
        }
        self.wake_reader_earlier(far);
        if silent {
            self.wake_reader_earlier(side);
        }
        Step::Done(Ok(taken.len()))
    }

    /// Wakes the reader at `side` if something will happen before the time its timer is set to.
    fn wake_reader_earlier(&mut self, side: Side) {
        let gives_up = self.pipes[side].gives_up_at();
        let pipe = &mut self.pipes[1 - side];
        let Some(next) = earlier(pipe.next_arrival(), gives_up) else {
            return;
        };
        if pipe.armed.is_none_or(|armed| next < armed)
            && let Some(reader) = pipe.reader.take()
        {
            reader.wake();
        }
    }

    /// Closes the writing half of `side`. The far end sees it at `arrival`.
    pub(super) fn finish(&mut self, side: Side, now: Instant, arrival: Instant) {
        self.expire(now);
        if self.ends[side].error.is_none() {
            self.pipes[side].finish(arrival);
            self.pipes[side].expect_acknowledgement(now);
            self.wake_reader_earlier(1 - side);
        }
    }

    /// Records that `side` has dropped its stream.
    pub(super) fn leave(&mut self, side: Side, now: Instant, arrival: Instant) {
        self.finish(side, now, arrival);
        self.ends[side].gone = true;
        self.pipes[1 - side].discard();
        self.pipes[1 - side].wake();
    }

    /// Breaks the connection at once, and both ends notice.
    pub(super) fn break_now(&mut self, kind: io::ErrorKind) {
        for end in &mut self.ends {
            end.error.get_or_insert(kind);
        }
        for pipe in &mut self.pipes {
            pipe.discard();
            pipe.wake();
        }
    }

    /// Sets for each side whether what it writes is lost in a silent cut.
    pub(super) fn set_silent(&mut self, silent: [bool; 2], now: Instant, rng: &mut StdRng) {
        self.expire(now);
        for side in [DIALER, LISTENER] {
            self.pipes[side].set_silent(silent[side], silent[1 - side], now, rng);
        }
    }

    /// Breaks the connection for each side whose time without an acknowledgement has run out.
    fn expire(&mut self, now: Instant) {
        for side in [DIALER, LISTENER] {
            let pipe = &mut self.pipes[side];
            if self.ends[side].error.is_some()
                || pipe.gives_up_at().is_none_or(|deadline| now < deadline)
            {
                continue;
            }
            self.ends[side].error = Some(io::ErrorKind::TimedOut);
            pipe.discard();
            pipe.wake();
            // The far end learns of it only if this direction works. Otherwise it keeps waiting for
            // data that never comes.
            if !pipe.silent {
                self.ends[1 - side]
                    .error
                    .get_or_insert(io::ErrorKind::ConnectionReset);
            }
            self.pipes[1 - side].discard();
            self.pipes[1 - side].wake();
        }
    }
}

fn earlier(one: Option<Instant>, other: Option<Instant>) -> Option<Instant> {
    one.into_iter().chain(other).min()
}

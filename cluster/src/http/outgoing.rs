//! The body of an answer, which hyper takes in frames.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use hyper::body::{Body, Frame, SizeHint};

use super::memory::Held;
use super::phase::Progress;
use super::refusal::Refusal;

/// The largest frame, in bytes. hyper copies each frame, and keeps a buffer of this size.
const FRAME_BYTES: usize = 64 << 10;

/// Makes the next piece of an answer.
pub(super) type NextPiece = Pin<Box<dyn Future<Output = Result<Piece, Refusal>> + Send>>;

/// One chunk of a streamed answer, with the state that produces the next chunk.
pub(super) struct Piece {
    pub(super) bytes: Bytes,
    pub(super) next: Option<NextPiece>,
}

/// The rest of an answer cannot be read. hyper then closes the connection in the middle of the answer, so
/// that the client does not take it for complete.
#[derive(Debug, thiserror::Error)]
#[error("an answer was broken off: {0}")]
pub(super) struct BrokenOff(Refusal);

/// The body of an answer. The next piece is made when hyper has taken the current one.
#[derive(Default)]
pub(super) struct Outgoing {
    bytes: Bytes,
    next: Option<NextPiece>,
    /// The share of the server's memory budget that a long answer takes.
    held: Option<Held>,
    /// Reports to the connection that the client reads the answer.
    progress: Option<Progress>,
}

impl Outgoing {
    /// Makes a long answer that begins with `piece`.
    pub(super) fn long(piece: Piece) -> Self {
        Outgoing {
            bytes: piece.bytes,
            next: piece.next,
            ..Outgoing::default()
        }
    }

    /// The length of the current piece, in bytes.
    pub(super) fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Takes the next frame of the current piece.
    pub(super) fn next_frame(&mut self) -> Bytes {
        self.bytes.split_to(self.bytes.len().min(FRAME_BYTES))
    }

    /// Keeps a share of the server's memory budget until the answer is sent.
    pub(super) fn hold(&mut self, held: Held) {
        self.held = Some(held);
    }

    /// Whether further pieces follow the current one.
    pub(super) fn has_more_pieces(&self) -> bool {
        self.next.is_some()
    }

    /// Whether the answer has several frames.
    pub(super) fn is_long(&self) -> bool {
        self.next.is_some() || self.bytes.len() > FRAME_BYTES
    }

    /// Reports each further piece to `progress`.
    pub(super) fn report_to(&mut self, progress: Progress) {
        self.progress = Some(progress);
    }
}

impl From<Vec<u8>> for Outgoing {
    fn from(bytes: Vec<u8>) -> Self {
        Bytes::from(bytes).into()
    }
}

impl From<Bytes> for Outgoing {
    fn from(bytes: Bytes) -> Self {
        Outgoing {
            bytes,
            ..Outgoing::default()
        }
    }
}

impl Body for Outgoing {
    type Data = Bytes;
    type Error = BrokenOff;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BrokenOff>>> {
        let this = &mut *self;
        while this.bytes.is_empty() {
            let Some(next) = &mut this.next else {
                return Poll::Ready(None);
            };
            match ready!(next.as_mut().poll(context)) {
                Ok(piece) => {
                    this.bytes = piece.bytes;
                    this.next = piece.next;
                    if let Some(progress) = &this.progress {
                        progress.restart_timeout();
                    }
                }
                Err(refusal) => {
                    this.next = None;
                    tracing::error!("an answer was broken off: {refusal}");
                    return Poll::Ready(Some(Err(BrokenOff(refusal))));
                }
            }
        }
        Poll::Ready(Some(Ok(Frame::data(this.next_frame()))))
    }

    fn is_end_stream(&self) -> bool {
        self.bytes.is_empty() && self.next.is_none()
    }

    fn size_hint(&self) -> SizeHint {
        let length = self.bytes.len() as u64;
        if self.next.is_none() {
            SizeHint::with_exact(length)
        } else {
            let mut hint = SizeHint::new();
            hint.set_lower(length);
            hint
        }
    }
}

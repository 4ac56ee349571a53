//! Bounds the memory of frames that are still arriving. The WebSocket crate bounds only each frame by itself.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::env::Stream;
use crate::http::limits::{MAX_BODY_BYTES, MAX_MESSAGE_BYTES};
use crate::http::memory::{Held, Memory};

/// Frames up to this length are not counted: the number of connections bounds them. The longest message fits, unless much
/// of it is escaped.
const UNCOUNTED_FRAME_BYTES: usize = MAX_MESSAGE_BYTES + (16 << 10);

/// A connection that counts the bytes of its unfinished frame. Reading fails with [`io::ErrorKind::OutOfMemory`] if the shared
/// memory budget cannot cover a long frame.
pub(super) struct Metered {
    pub(super) stream: Box<dyn Stream>,
    /// Bytes that the client sent after its handshake, and that the HTTP server had already read.
    early: Bytes,
    /// The bytes that were read since the last complete frame.
    unfinished_bytes: usize,
    memory: Memory,
    /// The socket keeps its share, because the WebSocket crate's buffer never shrinks.
    held: Option<Held>,
}

impl Metered {
    pub(super) fn new(stream: Box<dyn Stream>, early: Bytes, memory: Memory) -> Self {
        Metered {
            stream,
            early,
            unfinished_bytes: 0,
            memory,
            held: None,
        }
    }

    pub(super) fn frame_completed(&mut self) {
        self.unfinished_bytes = 0;
    }

    /// Counts a ping or pong as complete. It may arrive between the fragments of a frame, whose bytes stay counted.
    pub(super) fn control_completed(&mut self, payload_bytes: usize) {
        /// The header of a short frame, with the client's mask.
        const HEADER_BYTES: usize = 6;
        self.unfinished_bytes = self
            .unfinished_bytes
            .saturating_sub(HEADER_BYTES + payload_bytes);
    }
}

impl AsyncRead for Metered {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.unfinished_bytes > UNCOUNTED_FRAME_BYTES && self.held.is_none() {
            let held = self.memory.take(MAX_BODY_BYTES);
            self.held = Some(held.map_err(|_| io::ErrorKind::OutOfMemory)?);
        }
        let before = buffer.filled().len();
        if self.early.is_empty() {
            ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
        } else {
            let length = self.early.len().min(buffer.remaining());
            buffer.put_slice(&self.early.split_to(length));
        }
        self.unfinished_bytes += buffer.filled().len() - before;
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Metered {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

//! A client's socket. It advances the connection's stage when bytes are received or sent, and
//! notices a FIN during a write.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, ready};
use std::time::SystemTime;

use bytes::{Buf, Bytes};
use hyper::header::HeaderValue;
use hyper::rt::{Read, ReadBufCursor, Write};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, ReadBuf};

use super::departure::FinWatch;
use super::handler::Handler;
use super::limits::{MAX_HEAD_BYTES, MAX_URI_BYTES};
use super::phase::{Phase, Stage};
use super::problem::{self, Failure};
use crate::env::Stream;

pub(super) struct ClientIo {
    socket: TokioIo<Box<dyn Stream>>,
    phase: Arc<Phase>,
    /// The server's time, as of its last sweep.
    now_ms: Arc<AtomicU64>,
    handler: Arc<Handler>,
    /// The unsent bytes of a problem document that replaces an error response of hyper.
    replacement: Option<Bytes>,
    fin: Arc<FinWatch>,
    /// A byte that [`ClientIo::watch_for_fin`] has read instead of a FIN.
    read_ahead: Option<u8>,
}

impl ClientIo {
    pub(super) fn new(
        socket: Box<dyn Stream>,
        phase: Arc<Phase>,
        now_ms: Arc<AtomicU64>,
        handler: Arc<Handler>,
        fin: Arc<FinWatch>,
    ) -> Self {
        ClientIo {
            socket: TokioIo::new(socket),
            phase,
            now_ms,
            handler,
            replacement: None,
            fin,
            read_ahead: None,
        }
    }

    /// Returns the stream, and all bytes that were read but not parsed. hyper has `buffered` some.
    pub(super) fn into_stream(self, buffered: &[u8]) -> (Box<dyn Stream>, Bytes) {
        let unparsed = [buffered, self.read_ahead.as_slice()].concat();
        (self.socket.into_inner(), unparsed.into())
    }

    /// Records a FIN, or lets it wake this task. That takes no timer, and no system call while the
    /// socket is not readable. A pipelined request hides the FIN behind it.
    fn watch_for_fin(&mut self, context: &mut Context<'_>) {
        let mut byte = [0];
        let mut buffer = ReadBuf::new(&mut byte);
        let stream = Pin::new(self.socket.inner_mut());
        if stream.poll_read(context, &mut buffer).is_pending() {
            return;
        }
        self.read_ahead = buffer.filled().first().copied();
        if self.read_ahead.is_none() {
            // An error counts too: a reset, or the end of TLS without `close_notify`.
            self.fin.record();
        }
    }

    fn advance(&self, from: Stage, to: Stage) {
        self.phase
            .advance(from, to, self.now_ms.load(Ordering::Relaxed));
    }
}

impl Read for ClientIo {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        mut buffer: ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        if buffer.remaining() > 0
            && let Some(byte) = self.read_ahead.take()
        {
            buffer.put_slice(&[byte]);
        } else {
            ready!(Pin::new(&mut self.socket).poll_read(context, buffer))?;
        }
        self.advance(Stage::Idle, Stage::Head);
        Poll::Ready(Ok(()))
    }
}

impl Write for ClientIo {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let this = &mut *self;
        if this.replacement.is_none()
            && let Some(failure) = failure_for_bad_head(bytes)
        {
            this.replacement = Some(refusal(&failure, this.handler.leader_url()).into());
        }
        let Some(replacement) = &mut this.replacement else {
            return Pin::new(&mut this.socket).poll_write(context, bytes);
        };
        while replacement.has_remaining() {
            let sent = ready!(Pin::new(&mut this.socket).poll_write(context, replacement))?;
            if sent == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            replacement.advance(sent);
        }
        this.replacement = None;
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(Pin::new(&mut self.socket).poll_flush(context))?;
        self.advance(Stage::Answering, Stage::Idle);
        // hyper does not read while it waits for a response, but flushes whenever its task wakes.
        if self.fin.is_waiting() && self.read_ahead.is_none() {
            self.watch_for_fin(context);
        }
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(context)
    }
}

/// Recognises an answer with which hyper refuses a request's head, so that a problem document can replace
/// it. hyper's answer has no body; all errors of this server have one.
fn failure_for_bad_head(bytes: &[u8]) -> Option<Failure> {
    let status = bytes.strip_prefix(b"HTTP/1.1 4")?;
    let text = std::str::from_utf8(status).ok()?;
    let (head, rest) = text.split_once("\r\n\r\n")?;
    if !rest.is_empty() || !head.contains("\r\ncontent-length: 0") {
        return None;
    }
    Some(match head.get(..2) {
        Some("31") => Failure::new(
            problem::HEADERS_TOO_LARGE,
            format!("a request's head has {MAX_HEAD_BYTES} bytes and 100 fields at most"),
        ),
        Some("14") => Failure::new(
            problem::URI_TOO_LONG,
            format!("path and query have {MAX_URI_BYTES} bytes at most"),
        ),
        _ => Failure::bad_request("this is not a request of HTTP/1.1"),
    })
}

/// Encodes a complete answer for a connection that is closed after it.
pub(super) fn refusal(failure: &Failure, leader: Option<HeaderValue>) -> Vec<u8> {
    let (status, body) = failure.document();
    let mut bytes = format!(
        "HTTP/1.1 {status} {}\r\ndate: {}\r\ncontent-type: application/problem+json\r\n\
         connection: close\r\ncontent-length: {}\r\n",
        hyper::StatusCode::from_u16(status)
            .ok()
            .and_then(|status| status.canonical_reason())
            .unwrap_or_default(),
        httpdate::fmt_http_date(SystemTime::now()),
        body.len()
    )
    .into_bytes();
    if status == 503 {
        bytes.extend_from_slice(b"retry-after: 1\r\n");
    }
    if let Some(leader) = leader {
        bytes.extend_from_slice(super::api::LEADER_HEADER.as_bytes());
        bytes.extend_from_slice(b": ");
        bytes.extend_from_slice(leader.as_bytes());
        bytes.extend_from_slice(b"\r\n");
    }
    bytes.extend_from_slice(b"\r\n");
    bytes.extend_from_slice(&body);
    bytes
}

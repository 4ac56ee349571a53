//! Ties a value to the lifetime of a connection, such as its share of a budget of file descriptors.

use std::fmt::Debug;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::Stream;

/// The right to open one connection. Dropping it returns the descriptors to their budget.
#[derive(Debug)]
pub struct DescriptorPermit {
    _share: Box<dyn Debug + Send + Sync>,
}

impl DescriptorPermit {
    /// Wraps a `share` that returns the descriptors when it is dropped.
    pub(crate) fn new(share: impl Debug + Send + Sync + 'static) -> Self {
        DescriptorPermit {
            _share: Box::new(share),
        }
    }

    /// Keeps the permit until `socket` is closed. ⚠ Attach it to the innermost stream: a TLS
    /// handshake or an emulated delay keeps the socket open after its user has dropped it.
    pub(crate) fn attach(self, socket: impl Stream + 'static) -> Box<dyn Stream> {
        guarded(socket, self)
    }
}

/// Returns a stream that drops `guard` right after `socket`.
pub(crate) fn guarded(
    socket: impl Stream + 'static,
    guard: impl Debug + Send + Unpin + 'static,
) -> Box<dyn Stream> {
    Box::new(Guarded {
        socket,
        _guard: guard,
    })
}

/// The fields are dropped in this order.
#[derive(Debug)]
struct Guarded<S, G> {
    socket: S,
    _guard: G,
}

impl<S: Stream, G: Unpin> AsyncRead for Guarded<S, G> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_read(context, buffer)
    }
}

impl<S: Stream, G: Unpin> AsyncWrite for Guarded<S, G> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.socket.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(context)
    }
}

//! Ties a connection to its share of a budget of file descriptors.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::OwnedSemaphorePermit;

use super::Stream;

/// The right to open one connection. Dropping it returns the descriptors to their budget.
#[derive(Debug)]
pub struct DescriptorPermit {
    _permits: Vec<OwnedSemaphorePermit>,
}

impl DescriptorPermit {
    pub(crate) fn new(permits: Vec<OwnedSemaphorePermit>) -> Self {
        DescriptorPermit { _permits: permits }
    }

    /// Keeps the permit until `socket` is closed. ⚠ Attach it to the innermost stream: a TLS
    /// handshake or an emulated delay keeps the socket open after its user has dropped it.
    pub(crate) fn attach(self, socket: impl Stream + 'static) -> Box<dyn Stream> {
        Box::new(Counted {
            socket,
            _permit: self,
        })
    }
}

/// A socket and its permit. The fields are dropped in this order.
#[derive(Debug)]
struct Counted<S> {
    socket: S,
    _permit: DescriptorPermit,
}

impl<S: Stream> AsyncRead for Counted<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_read(context, buffer)
    }
}

impl<S: Stream> AsyncWrite for Counted<S> {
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

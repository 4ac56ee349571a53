//! Closes the sending side of a connection that hyper owns.
//!
//! A follower passes its client's departure on as a FIN. Leaders of all versions still respond.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures_util::FutureExt;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::oneshot;

use crate::env::Stream;

/// A connection to the leader that half-closes on a signal.
pub(super) struct HalfClosable {
    stream: Box<dyn Stream>,
    state: State,
    /// Whether a request has been written since the last response.
    awaits_response: bool,
}

enum State {
    AwaitingSignal(oneshot::Receiver<()>),
    Closing,
    Done,
}

impl HalfClosable {
    pub(super) fn new(stream: Box<dyn Stream>, signal: oneshot::Receiver<()>) -> Self {
        HalfClosable {
            stream,
            state: State::AwaitingSignal(signal),
            awaits_response: false,
        }
    }

    fn poll_half_close(&mut self, context: &mut Context<'_>) -> Poll<()> {
        loop {
            self.state = match &mut self.state {
                State::AwaitingSignal(signal) => match ready!(signal.poll_unpin(context)) {
                    Ok(()) => State::Closing,
                    Err(_) => State::Done,
                },
                State::Closing => {
                    // If the connection is broken, reading the response reports that.
                    let _ = ready!(Pin::new(&mut self.stream).poll_shutdown(context));
                    State::Done
                }
                State::Done => return Poll::Ready(()),
            };
        }
    }
}

impl AsyncRead for HalfClosable {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
        self.awaits_response = false;
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for HalfClosable {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.awaits_response = true;
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    /// hyper flushes whenever its task wakes and its buffer is empty. ⚠ Only then may the FIN
    /// follow, or it would cut the request off.
    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(Pin::new(&mut self.stream).poll_flush(context))?;
        if self.awaits_response {
            let _ = self.poll_half_close(context);
        }
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

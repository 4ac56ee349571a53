//! One HTTP/1.1 connection, which the task of the current request drives.
//!
//! hyper passes requests, responses and bodies through channels to a future that does the I/O. If that future has a task of
//! its own, each request switches tasks twice. Here one task polls both ends, and only the socket needs to wake it.

use std::error::Error;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker};
use std::{io, mem};

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::Request;
use hyper::body::{Body as _, Incoming};
use hyper::client::conn::http1::{self, SendRequest};
use hyper::http::response;
use hyper_util::rt::TokioIo;
use tokio::task::coop::unconstrained;

use super::{MAX_ANSWER_BYTES, Server};
use crate::env::Stream;

type Io = http1::Connection<TokioIo<Box<dyn Stream>>, Full<Bytes>>;

/// Why a request got no whole response.
pub(super) struct Failure {
    /// The request, if no byte of it was sent.
    pub(super) unsent: Option<Box<Request<Full<Bytes>>>>,
    pub(super) cause: Box<dyn Error + Send + Sync>,
}

/// A connection to a server. Dropping it closes the socket.
#[derive(Debug)]
pub(super) struct Connection {
    sender: SendRequest<Full<Bytes>>,
    /// None once the connection has ended.
    io: Option<Box<Io>>,
}

impl Connection {
    pub(super) async fn open(server: &Server) -> io::Result<Self> {
        let stream = TokioIo::new(server.dial().await?);
        let (sender, io) = http1::handshake(stream).await.map_err(io::Error::other)?;
        let io = Some(Box::new(io));
        Ok(Connection { sender, io })
    }

    /// Sends a request, and returns the head and the whole body of the response.
    pub(super) async fn exchange(
        &mut self,
        request: Request<Full<Bytes>>,
    ) -> Result<(response::Parts, Bytes), Failure> {
        let sent = self.sender.try_send_request(request);
        let response = async {
            let response = sent.await.map_err(|mut error| Failure {
                unsent: error.take_message().map(Box::new),
                cause: error.into_error().into(),
            })?;
            let (head, body) = response.into_parts();
            match read_body(body).await {
                Ok(body) => Ok((head, body)),
                Err(cause) => Err(Failure {
                    unsent: None,
                    cause,
                }),
            }
        };
        // ⚠ When a task's budget is spent, tokio returns `Pending` and wakes the given waker. The response is polled
        // without a waker, so it must not depend on the budget.
        let mut response = pin!(unconstrained(response));
        let mut is_first_poll = true;
        let io = &mut self.io;
        poll_fn(|context| {
            // Usually the response has arrived. Reading it without a waker leaves none in the channels, where it would
            // wake this task again in vain.
            let no_waker = &mut Context::from_waker(Waker::noop());
            if !mem::take(&mut is_first_poll) {
                drive(io, no_waker);
                if let Poll::Ready(result) = response.as_mut().poll(no_waker) {
                    return Poll::Ready(result);
                }
            }
            // Only the connection advances the response, so only the connection needs the waker.
            drive(io, context);
            response.as_mut().poll(no_waker)
        })
        .await
    }

    /// Whether the connection is known to have ended.
    pub(super) fn has_ended(&self) -> bool {
        self.io.is_none()
    }

    /// Whether the server has closed this idle connection. False while the task's budget is spent.
    pub(super) fn is_closed(&mut self) -> bool {
        drive(&mut self.io, &mut Context::from_waker(Waker::noop()));
        self.has_ended()
    }
}

/// Lets the connection read and write. If it ends, it is dropped, which fails the current request.
fn drive(io: &mut Option<Box<Io>>, context: &mut Context<'_>) {
    io.take_if(|io| Pin::new(io).poll(context).is_ready());
}

/// Reads a whole body. Most arrive in one frame, for which `collect` would allocate a list.
async fn read_body(body: Incoming) -> Result<Bytes, Box<dyn Error + Send + Sync>> {
    let mut body = Limited::new(body, MAX_ANSWER_BYTES);
    let mut parts = Vec::new();
    while let Some(frame) = body.frame().await {
        // Trailers have no data.
        let data = frame?.into_data().unwrap_or_default();
        if parts.is_empty() && body.is_end_stream() {
            return Ok(data);
        }
        parts.push(data);
    }
    Ok(parts.concat().into())
}

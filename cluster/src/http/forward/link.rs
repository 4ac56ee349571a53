//! One HTTP connection to the leader.

use std::pin::pin;

use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::client::conn::TrySendError;
use hyper::client::conn::http1::{self, SendRequest};
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use super::half_close::HalfClosable;
use crate::env::Stream;
use crate::http::departure::Departure;

#[derive(Debug)]
pub(super) struct Link {
    sender: SendRequest<Full<Bytes>>,
    /// The signal that closes the sending side. None once it is used.
    half_close: Option<oneshot::Sender<()>>,
    /// The task that owns the connection, and ends with it. Its errors reach the request that uses the link.
    connection: JoinHandle<hyper::Result<()>>,
}

impl Link {
    pub(super) async fn over(stream: Box<dyn Stream>) -> hyper::Result<Self> {
        let (half_close, signal) = oneshot::channel();
        let stream = HalfClosable::new(stream, signal);
        let (sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
        Ok(Link {
            sender,
            half_close: Some(half_close),
            connection: tokio::spawn(connection),
        })
    }

    /// Closes an idle link, and waits until its connection is dropped.
    pub(super) async fn close(self) {
        drop(self.sender);
        let _ = self.connection.await;
    }

    /// Waits until the link can take a request. Returns false if it is closed.
    pub(super) async fn becomes_ready(&mut self) -> bool {
        self.sender.ready().await.is_ok()
    }

    /// Sends a request, and passes its client's departure on while it waits for the response.
    pub(super) async fn send(
        &mut self,
        request: Request<Full<Bytes>>,
        departure: &Departure,
        on_half_close: impl FnOnce(),
    ) -> Result<Response<Incoming>, Box<TrySendError<Request<Full<Bytes>>>>> {
        let mut response = pin!(self.sender.try_send_request(request));
        tokio::select! {
            biased;
            response = &mut response => return Ok(response?),
            () = departure.happened() => {}
        }
        if let Some(signal) = self.half_close.take() {
            // If the connection has ended, the response says why.
            let _ = signal.send(());
            on_half_close();
        }
        Ok(response.await?)
    }

    pub(super) fn is_reusable(&self) -> bool {
        self.half_close.is_some() && !self.sender.is_closed()
    }
}

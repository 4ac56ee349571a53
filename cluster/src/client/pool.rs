//! HTTP/1.1 connections to replicas, without redirects and proxies. With them, a load would take as much processor time as
//! the replica that answers.

use std::io;
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::Request;
use hyper::body::{Body as _, Incoming};
use hyper::client::conn::http1::{self, SendRequest};
use hyper::http::response;
use hyper_util::rt::TokioIo;
use telegraft_types::MAX_LIMIT;

use super::Server;
use crate::http::MAX_BODY_BYTES;

/// The longest answer, in bytes. A full page of the longest messages fits.
pub const MAX_ANSWER_BYTES: usize = MAX_LIMIT * MAX_BODY_BYTES;

type Sender = SendRequest<Full<Bytes>>;
/// Idle connections by the address of their replica. There are only a few replicas.
type Idle = Vec<(String, Vec<Sender>)>;

/// Why a request got no whole answer.
#[derive(Debug)]
pub enum ExchangeError {
    /// There was no connection, so the request had no effect.
    NotSent(io::Error),
    /// The connection broke, or the answer is too long.
    Broken(Box<dyn std::error::Error + Send + Sync>),
}

/// Connections that wait for a request. Clones share them. A connection lives on the runtime that has opened it.
///
/// A request opens a connection only if none is idle.
#[derive(Clone, Debug, Default)]
pub struct Pool {
    idle: Arc<Mutex<Idle>>,
}

impl Pool {
    /// Sends a request once. Returns the head and the whole body of the answer. If this future is dropped, its connection is
    /// closed.
    ///
    /// # Errors
    /// No whole answer came.
    pub async fn exchange(
        &self,
        server: &Server,
        mut request: Request<Full<Bytes>>,
    ) -> Result<(response::Parts, Bytes), ExchangeError> {
        loop {
            let idle = self.take(server.address());
            let is_new = idle.is_none();
            let mut sender = match idle {
                Some(sender) => sender,
                None => Box::pin(connect(server))
                    .await
                    .map_err(ExchangeError::NotSent)?,
            };
            // The server may have closed an idle connection.
            if sender.ready().await.is_err() && !is_new {
                continue;
            }
            match sender.try_send_request(request).await {
                Ok(answer) => {
                    let (head, body) = answer.into_parts();
                    let body = read_body(body).await.map_err(ExchangeError::Broken)?;
                    self.put(server.address(), sender);
                    return Ok((head, body));
                }
                Err(mut error) => match error.take_message() {
                    // The server closed the idle connection before the request was sent, so a retry is safe.
                    Some(unsent) if !is_new => request = unsent,
                    _ => return Err(ExchangeError::Broken(error.into_error().into())),
                },
            }
        }
    }

    /// Opens a further connection, so that a later request need not wait for one.
    pub async fn open(&self, server: &Server) -> io::Result<()> {
        self.put(server.address(), connect(server).await?);
        Ok(())
    }

    fn take(&self, address: &str) -> Option<Sender> {
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let (_, waiting) = idle.iter_mut().find(|(to, _)| to == address)?;
        waiting.pop()
    }

    fn put(&self, address: &str, sender: Sender) {
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        match idle.iter_mut().find(|(to, _)| to == address) {
            Some((_, waiting)) => waiting.push(sender),
            None => idle.push((address.to_owned(), vec![sender])),
        }
    }
}

/// Reads a whole body. Most arrive in one frame, for which `collect` would allocate a list.
async fn read_body(body: Incoming) -> Result<Bytes, Box<dyn std::error::Error + Send + Sync>> {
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

async fn connect(server: &Server) -> io::Result<Sender> {
    let shaken = http1::handshake(TokioIo::new(server.dial().await?)).await;
    let (sender, connection) = shaken.map_err(io::Error::other)?;
    // The task ends with the connection. The sender learns of an error, too.
    tokio::spawn(async { drop(connection.await) });
    Ok(sender)
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;
    use tokio::task::yield_now;

    use super::*;

    /// Answers one request on each of two connections, and closes it without saying so. The second
    /// body has several frames.
    async fn serve_two(listener: TcpListener) {
        for answer in [
            "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok",
            "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n1\r\no\r\n1\r\nk\r\n0\r\na: b\r\n\r\n",
        ] {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut request = Vec::new();
            while !request.ends_with(b"\r\n\r\n") {
                request.push(stream.read_u8().await.unwrap());
            }
            stream.write_all(answer.as_bytes()).await.unwrap();
        }
    }

    #[tokio::test]
    async fn a_connection_that_the_server_has_closed_is_replaced() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = Server::at(&format!("http://{}", listener.local_addr().unwrap())).unwrap();
        let server = tokio::spawn(serve_two(listener));
        let connections = Pool::default();
        for _ in 0..2 {
            let sent = connections.exchange(&address, Request::default());
            let (head, body) = sent.await.unwrap();
            assert_eq!((head.status.as_u16(), body), (200, Bytes::from("ok")));
            let closed = || connections.idle.lock().unwrap()[0].1[0].is_closed();
            while !closed() {
                yield_now().await;
            }
        }
        server.await.unwrap();
        let refused = connections.exchange(&address, Request::default()).await;
        assert_matches!(refused, Err(ExchangeError::NotSent(_)));
    }
}

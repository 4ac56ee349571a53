//! HTTP/1.1 connections to replicas, without redirects and proxies. With them, a load would take as much processor time as
//! the replica that answers.

use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use http_body_util::Full;
use hyper::Request;
use hyper::http::response;

use super::Server;
use super::connection::{Connection, Failure};
use crate::http::{MAX_BODY_BYTES, MAX_LIMIT};

/// The longest answer, in bytes. A full page of the longest messages fits.
pub const MAX_ANSWER_BYTES: usize = MAX_LIMIT * MAX_BODY_BYTES;

/// Idle connections by the address of their replica, with the longest idle first. There are only a few replicas.
type Idle = Vec<(String, VecDeque<Connection>)>;

/// Why a request got no whole answer.
#[derive(Debug)]
#[non_exhaustive]
pub enum ExchangeError {
    /// There was no connection, so the request had no effect.
    NotSent(io::Error),
    /// The connection broke, or the answer is too long.
    Broken(Box<dyn std::error::Error + Send + Sync>),
}

/// Connections that wait for a request. Clones share them. A connection lives on the runtime that has opened it.
///
/// A request opens a connection only if none is idle. No task watches an idle connection, so the pool notices its end only
/// when it uses it or opens another.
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
            let mut connection = match idle {
                Some(connection) => connection,
                None => Box::pin(self.connect(server))
                    .await
                    .map_err(ExchangeError::NotSent)?,
            };
            match connection.exchange(request).await {
                Ok(response) => {
                    self.put(server.address(), connection);
                    return Ok(response);
                }
                Err(Failure { unsent, cause }) => match unsent {
                    // The server closed the idle connection before the request was sent, so a retry is safe.
                    Some(unsent) if !is_new => request = *unsent,
                    _ => return Err(ExchangeError::Broken(cause)),
                },
            }
        }
    }

    /// Opens a further connection, so that a later request need not wait for one.
    #[doc(hidden)]
    pub async fn open(&self, server: &Server) -> io::Result<()> {
        self.put(server.address(), self.connect(server).await?);
        Ok(())
    }

    async fn connect(&self, server: &Server) -> io::Result<Connection> {
        self.drop_closed();
        Connection::open(server).await
    }

    /// Frees the file descriptors of connections that their servers have closed. A server closes the longest idle ones
    /// first, so the search ends at the first open one.
    fn drop_closed(&self) {
        self.idle().retain_mut(|(_, waiting)| {
            while waiting.pop_front_if(Connection::is_closed).is_some() {}
            !waiting.is_empty()
        });
    }

    fn take(&self, address: &str) -> Option<Connection> {
        let mut idle = self.idle();
        let (_, waiting) = idle.iter_mut().find(|(to, _)| to == address)?;
        waiting.pop_back()
    }

    fn put(&self, address: &str, connection: Connection) {
        if connection.has_ended() {
            return;
        }
        let mut idle = self.idle();
        match idle.iter_mut().find(|(to, _)| to == address) {
            Some((_, waiting)) => waiting.push_back(connection),
            None => idle.push((address.to_owned(), VecDeque::from([connection]))),
        }
    }

    fn idle(&self) -> MutexGuard<'_, Idle> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::{TcpListener, TcpStream};
    use tokio::task::yield_now;
    use tokio::time::timeout;

    use super::*;

    const OK: &str = "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok";

    async fn listen() -> (TcpListener, Server) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let server = Server::at(&format!("http://{}", listener.local_addr().unwrap())).unwrap();
        (listener, server)
    }

    /// Reads a request without a body, and writes the response in `pieces`.
    async fn respond(stream: &mut TcpStream, pieces: &[&str]) {
        let mut request = Vec::new();
        while !request.ends_with(b"\r\n\r\n") {
            request.push(stream.read_u8().await.unwrap());
        }
        for piece in pieces {
            stream.write_all(piece.as_bytes()).await.unwrap();
            yield_now().await;
        }
    }

    /// Opens idle connections, lets the server close them, and waits until the runtime knows of that.
    async fn fill_with_closed(pool: &Pool, listener: &TcpListener, server: &Server, count: usize) {
        let mut accepted = Vec::new();
        for _ in 0..count {
            pool.open(server).await.unwrap();
            accepted.push(listener.accept().await.unwrap());
        }
        // This connection is closed last, so its end proves that the others have ended.
        let mut last = TcpStream::connect(server.address()).await.unwrap();
        accepted.push(listener.accept().await.unwrap());
        drop(accepted);
        assert_eq!(last.read(&mut [0]).await.unwrap(), 0);
    }

    #[tokio::test]
    async fn one_connection_carries_responses_of_every_framing() {
        let (listener, server) = listen().await;
        let chunked = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n";
        let many_chunks = format!("{chunked}{}0\r\n\r\n", "1\r\nx\r\n".repeat(300));
        let responses: [(&[&str], &str); 5] = [
            (&[OK], "ok"),
            (&[&OK[..9], &OK[9..OK.len() - 1], "k"], "ok"),
            (
                &[chunked, "1\r\no\r\n1\r\nk\r\n", "0\r\na: b\r\n\r\n"],
                "ok",
            ),
            (&[&many_chunks], &"x".repeat(300)),
            (
                &["HTTP/1.1 200 OK\r\n\r\n", "until the ", "end"],
                "until the end",
            ),
        ];
        let serving = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            stream.set_nodelay(true).unwrap();
            for (pieces, _) in responses {
                respond(&mut stream, pieces).await;
            }
        };
        // In a task of its own, the client gets no wake-up that was meant for the server.
        let asking = tokio::spawn(async move {
            let pool = Pool::default();
            let mut bodies = Vec::new();
            for _ in 0..5 {
                bodies.push(pool.exchange(&server, Request::default()).await.unwrap().1);
            }
            bodies
        });
        let both = async { tokio::join!(serving, asking) };
        let ((), bodies) = timeout(Duration::from_secs(60), both).await.unwrap();
        assert_eq!(bodies.unwrap(), responses.map(|(_, body)| body));
    }

    #[tokio::test]
    async fn connections_that_the_server_has_closed_are_replaced() {
        let (listener, server) = listen().await;
        let pool = Pool::default();
        // Tokio lets a task poll only 128 sockets in one turn.
        fill_with_closed(&pool, &listener, &server, 150).await;
        let serving = async { respond(&mut listener.accept().await.unwrap().0, &[OK]).await };
        let asking = async { pool.exchange(&server, Request::default()).await.unwrap() };
        let ((), (head, body)) = tokio::join!(serving, asking);
        assert_eq!((head.status.as_u16(), body), (200, Bytes::from("ok")));
    }

    #[tokio::test]
    async fn a_request_to_a_stopped_server_is_not_sent() {
        let (listener, server) = listen().await;
        let pool = Pool::default();
        fill_with_closed(&pool, &listener, &server, 1).await;
        drop(listener);
        let refused = pool.exchange(&server, Request::default()).await;
        assert!(matches!(refused, Err(ExchangeError::NotSent(_))));
    }

    #[tokio::test]
    async fn a_request_without_a_whole_response_is_not_repeated() {
        let (listener, server) = listen().await;
        let pool = Pool::default();
        for pieces in [&[][..], &[&OK[..OK.len() - 1]]] {
            pool.open(&server).await.unwrap();
            let serving = async { respond(&mut listener.accept().await.unwrap().0, pieces).await };
            let ((), broken) = tokio::join!(serving, pool.exchange(&server, Request::default()));
            assert!(matches!(broken, Err(ExchangeError::Broken(_))));
        }
    }

    #[tokio::test]
    async fn a_new_connection_frees_the_closed_ones_to_other_servers() {
        let (listener, server) = listen().await;
        let (_other_listener, other) = listen().await;
        let pool = Pool::default();
        fill_with_closed(&pool, &listener, &server, 3).await;
        pool.open(&other).await.unwrap();
        assert!(pool.take(server.address()).is_none());
        assert!(pool.take(other.address()).is_some());
    }
}

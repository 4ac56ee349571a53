//! Connections between replicas.

use std::fmt::Debug;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::pin::Pin;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpSocket, TcpStream};

use super::DescriptorPermit;

/// A boxed future, for trait objects.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// A reliable, ordered stream of bytes in both directions, like a TCP connection.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin + Debug {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin + Debug> Stream for T {}

/// Connects to peers.
pub trait Transport: Debug + Send + Sync {
    /// Opens a connection to `address`, a host and port.
    fn connect(&self, address: String) -> BoxFuture<'_, io::Result<Box<dyn Stream>>>;

    /// The URL scheme of the replicas that this transport reaches, such as `http://`.
    fn scheme(&self) -> &'static str {
        "http://"
    }

    /// The most file descriptors that one connection takes.
    fn descriptors_per_connection(&self) -> u32 {
        1
    }

    /// Like [`connect`](Self::connect), and keeps `permit` until the socket is closed. A transport
    /// that wraps another one passes the permit on.
    fn connect_counted(
        &self,
        address: String,
        permit: DescriptorPermit,
    ) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move { Ok(permit.attach(self.connect(address).await?)) })
    }
}

/// Accepts connections of peers.
pub trait Listener: Debug + Send + Sync {
    /// Accepts the next connection.
    fn accept(&self) -> BoxFuture<'_, io::Result<Box<dyn Stream>>>;

    /// Makes the TLS handshake on an accepted connection, if the listener has one. It is a step of its own, so that a slow
    /// peer does not keep others from connecting.
    fn secure(&self, stream: Box<dyn Stream>) -> BoxFuture<'static, io::Result<Box<dyn Stream>>> {
        Box::pin(std::future::ready(Ok(stream)))
    }
}

/// Connects over TCP.
#[derive(Clone, Copy, Debug, Default)]
pub struct TcpTransport;

impl Transport for TcpTransport {
    fn connect(&self, address: String) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let stream = TcpStream::connect(address).await?;
            stream.set_nodelay(true)?;
            Ok(Box::new(stream) as Box<dyn Stream>)
        })
    }
}

/// Registers a listening socket with the current runtime, and makes its backlog as long as the system allows.
///
/// The usual backlog holds 128 connections. Further clients would wait a second for TCP to try again.
///
/// # Errors
/// The system refuses a change of the socket.
pub fn with_long_queue(listener: std::net::TcpListener) -> io::Result<TcpListener> {
    /// The requested backlog, in connections. Linux lowers it to `net.core.somaxconn`.
    const BACKLOG: u32 = 65_535;
    listener.set_nonblocking(true)?;
    TcpSocket::from_std_stream(OwnedFd::from(listener).into()).listen(BACKLOG)
}

/// Accepts TCP connections.
#[derive(Debug)]
pub struct TcpAccept(TcpListener);

impl TcpAccept {
    /// Accepts the connections of a socket that listens already.
    pub fn new(listener: TcpListener) -> Self {
        TcpAccept(listener)
    }

    /// Listens on `address`.
    ///
    /// # Errors
    /// The system cannot listen on this address.
    pub async fn bind(address: SocketAddr) -> io::Result<Self> {
        with_long_queue(TcpListener::bind(address).await?.into_std()?).map(TcpAccept)
    }
}

impl Listener for TcpAccept {
    fn accept(&self) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let (stream, _) = self.0.accept().await?;
            stream.set_nodelay(true)?;
            Ok(Box::new(stream) as Box<dyn Stream>)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn more_than_128_connections_can_wait() {
        let listener = TcpAccept::bind(([127, 0, 0, 1], 0).into()).await.unwrap();
        let address = listener.0.local_addr().unwrap();
        let connect = |_| std::net::TcpStream::connect_timeout(&address, Duration::from_secs(5));
        (0..200)
            .map(connect)
            .collect::<io::Result<Vec<_>>>()
            .unwrap();
    }
}

//! Connections between replicas.

use std::fmt::Debug;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};

/// A boxed future, for trait objects.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// A reliable, ordered stream of bytes in both directions, like a TCP connection.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin + Debug {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin + Debug> Stream for T {}

/// Connects to peers.
pub trait Transport: Debug + Send + Sync {
    /// Opens a connection to `address`, a host and port.
    fn connect(&self, address: String) -> BoxFuture<'_, io::Result<Box<dyn Stream>>>;

    /// How the URLs of the replicas that it reaches begin.
    fn scheme(&self) -> &'static str {
        "http://"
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
        TcpListener::bind(address).await.map(TcpAccept)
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

//! Simulated connections as the nodes use them.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::mpsc;
use tokio::time::{Instant, Sleep};

use super::connection::{DIALER, LISTENER, Side, Step};
use super::network::{Dialed, SimNetwork};
use crate::env::{BoxFuture, Listener, Stream, Transport};
use crate::raft::NodeId;

/// The interval between attempts to connect while there is no answer.
const CONNECT_AGAIN: Duration = Duration::from_secs(1);
/// The number of connections that can wait to be accepted. Further ones get no answer.
const BACKLOG: usize = 16;

impl SimNetwork {
    /// The transport that opens connections from `node`.
    pub fn transport(&self, node: NodeId) -> SimTransport {
        SimTransport {
            node,
            network: self.clone(),
        }
    }

    /// Makes `node` listen on `address`, in place of any earlier listener.
    pub fn listen(&self, node: NodeId, address: &str) -> SimListener {
        let (backlog, incoming) = mpsc::channel(BACKLOG);
        self.add_listener(node, address, backlog);
        SimListener(tokio::sync::Mutex::new(incoming))
    }
}

/// One end of a simulated connection.
#[derive(Debug)]
pub struct SimStream {
    network: SimNetwork,
    id: u64,
    side: Side,
    /// The deadlines of a waiting read and of a waiting write.
    read_timer: Option<Pin<Box<Sleep>>>,
    write_timer: Option<Pin<Box<Sleep>>>,
}

impl SimStream {
    fn new(network: SimNetwork, id: u64, side: Side) -> Self {
        SimStream {
            network,
            id,
            side,
            read_timer: None,
            write_timer: None,
        }
    }
}

impl Drop for SimStream {
    fn drop(&mut self) {
        self.network.end(self.id, self.side, true);
    }
}

/// Is ready when `deadline` has passed. Without a deadline, only a waker ends the wait.
fn wait(
    timer: &mut Option<Pin<Box<Sleep>>>,
    deadline: Option<Instant>,
    context: &mut Context<'_>,
) -> Poll<()> {
    let Some(deadline) = deadline else {
        *timer = None;
        return Poll::Pending;
    };
    let timer = timer.get_or_insert_with(|| Box::pin(tokio::time::sleep_until(deadline)));
    if timer.deadline() != deadline {
        timer.as_mut().reset(deadline);
    }
    timer.as_mut().poll(context)
}

impl AsyncRead for SimStream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        loop {
            match this
                .network
                .read(this.id, this.side, buffer, context.waker())
            {
                Step::Done(result) => return Poll::Ready(result.map(drop)),
                Step::Wait(deadline) => ready!(wait(&mut this.read_timer, deadline, context)),
            }
        }
    }
}

impl AsyncWrite for SimStream {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        loop {
            match this
                .network
                .write(this.id, this.side, bytes, context.waker())
            {
                Step::Done(result) => return Poll::Ready(result),
                Step::Wait(deadline) => ready!(wait(&mut this.write_timer, deadline, context)),
            }
        }
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.network.end(self.id, self.side, false);
        Poll::Ready(Ok(()))
    }
}

/// Opens simulated connections for one node.
#[derive(Clone, Debug)]
pub struct SimTransport {
    node: NodeId,
    network: SimNetwork,
}

impl Transport for SimTransport {
    fn connect(&self, address: String) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            loop {
                // Connecting takes one round trip: a packet in each direction.
                let round_trip = self.network.packet_time() + self.network.packet_time();
                tokio::time::sleep(round_trip).await;
                match self.network.dial(self.node, &address) {
                    Dialed::Open(id, backlog) => {
                        let end = |side| SimStream::new(self.network.clone(), id, side);
                        let (ours, theirs) = (end(DIALER), end(LISTENER));
                        let refused = |_| io::Error::from(io::ErrorKind::ConnectionRefused);
                        backlog.try_send(Box::new(theirs)).map_err(refused)?;
                        return Ok(Box::new(ours) as Box<dyn Stream>);
                    }
                    Dialed::Silence => tokio::time::sleep(CONNECT_AGAIN).await,
                    Dialed::Refused(kind) => return Err(kind.into()),
                }
            }
        })
    }
}

/// Accepts simulated connections.
#[derive(Debug)]
pub struct SimListener(tokio::sync::Mutex<mpsc::Receiver<Box<dyn Stream>>>);

impl Listener for SimListener {
    fn accept(&self) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            match self.0.lock().await.recv().await {
                Some(stream) => Ok(stream),
                // A later listener has taken over this address.
                None => std::future::pending().await,
            }
        })
    }
}

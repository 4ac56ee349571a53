//! Passes a connection between replicas through a proxy, frame by frame. Its hello names the dialer.

use std::io;
use std::time::Duration;

use bytes::BytesMut;
use telegraft_cluster::node::wire::Hello;
use telegraft_cluster::raft::NodeId;
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::Route;
use crate::forward::{
    LinkPair, discard_while_silent, forward, read_handshake, shake_hands, wait_for_end,
};
use crate::link::LinkMap;
use crate::queue::Queue;

/// The time limit for a dialer's hello. A replica has the same limit.
const HELLO_TIMEOUT: Duration = Duration::from_secs(2);
/// The time limit for connecting to the replica. Its peers have the same limit.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// Handles one connection from its hello to its end.
pub(crate) async fn connect(
    mut dialer: TcpStream,
    route: Route,
    links: &LinkMap,
) -> io::Result<()> {
    dialer.set_nodelay(true)?;
    let mut input = BytesMut::new();
    let hello = timeout(HELLO_TIMEOUT, read_handshake(&mut dialer, &mut input)).await??;
    let from = sender(&hello)?;
    let link = |from, to| {
        links.get(&(from, to)).ok_or_else(|| {
            io::Error::new(
                io::ErrorKind::InvalidData,
                "the hello names an unknown replica",
            )
        })
    };
    let (there, back) = (link(from, route.id)?, link(route.id, from)?);
    let ways = LinkPair { there, back };

    let reached = tokio::select! {
        biased;
        () = there.until_reset() => None,
        () = back.until_reset() => None,
        reached = connect_to_replica(ways, &mut dialer, route, &hello, &mut input) => Some(reached?),
    };
    let Some(mut replica) = reached else {
        there.counters.lock().broken += 1;
        return dialer.set_zero_linger();
    };
    let mut queue = Queue::default();
    tokio::select! {
        biased;
        () = there.until_reset() => {}
        ended = forward(ways, &mut dialer, &mut replica, &mut input, &mut queue) => return ended,
    }
    there.counters.lock().broken += 1;
    queue.drop_all(there);
    // Without a linger time, closing sends a reset.
    dialer.set_zero_linger()?;
    replica.set_zero_linger()
}

/// The replica that sent this hello.
fn sender(hello: &BytesMut) -> io::Result<NodeId> {
    match Hello::decode(&mut hello.clone()) {
        Ok(Some(hello)) => Ok(hello.from),
        Ok(None) => Err(io::ErrorKind::UnexpectedEof.into()),
        Err(error) => Err(io::Error::new(io::ErrorKind::InvalidData, error)),
    }
}

/// Connects to the replica and completes the handshake.
async fn connect_to_replica(
    ways: LinkPair<'_>,
    dialer: &mut TcpStream,
    route: Route,
    hello: &[u8],
    input: &mut BytesMut,
) -> io::Result<TcpStream> {
    let connecting = async {
        ways.there.pass().await;
        timeout(CONNECT_TIMEOUT, TcpStream::connect(route.replica)).await?
    };
    let connected = {
        let (mut dialer, _) = dialer.split();
        let connected = tokio::select! {
            connected = connecting => connected,
            error = wait_for_end(&mut dialer, input) => return Err(error),
        };
        if connected.is_err() {
            discard_while_silent(ways.back, &mut dialer).await;
        }
        connected
    };
    let mut replica = connected?;
    replica.set_nodelay(true)?;
    shake_hands(ways, dialer, &mut replica, hello, input).await?;
    Ok(replica)
}

//! A follower's WebSocket to its leader, on virtual time: slow links, the handshake, and closing.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::{SinkExt, StreamExt};
use telegraft_cluster::env::{BoxFuture, Stream, TcpTransport, Transport};
use telegraft_cluster::http::SimServer;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, copy, duplex, split};
use tokio::sync::mpsc;
use tokio::time::sleep;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{WebSocketStream, accept_async};

use crate::http_support::{Fake, Socket, assert_problem, soon};
use crate::socket_requests::{leader, send};

const LONG_BYTES: usize = 60_000;

fn follower(to_leader: Arc<dyn Transport>) -> SimServer {
    SimServer::new(
        Fake::follower_of(Some("http://leader".to_owned())),
        to_leader,
    )
}

/// A link to the leader with a limited bandwidth, whose buffer takes all that a relay may write.
#[derive(Debug)]
struct SlowLink {
    leader: SimServer,
    bytes_per_ms: usize,
    dials: AtomicUsize,
}

impl SlowLink {
    fn new(leader: &Arc<Fake>, bytes_per_ms: usize) -> Arc<SlowLink> {
        Arc::new(SlowLink {
            leader: SimServer::new(Arc::clone(leader), Arc::new(TcpTransport)),
            bytes_per_ms,
            dials: AtomicUsize::new(0),
        })
    }
}

impl Transport for SlowLink {
    fn connect(&self, address: String) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            self.dials.fetch_add(1, Ordering::Relaxed);
            let (mut from_leader, mut to_leader) = split(self.leader.connect(address).await?);
            let (stream, far_end) = duplex(32 << 20);
            let (mut from_follower, mut to_follower) = split(far_end);
            let mut piece = vec![0; 10 * self.bytes_per_ms];
            tokio::spawn(async move { copy(&mut from_leader, &mut to_follower).await });
            tokio::spawn(async move {
                while let length @ 1.. = from_follower.read(&mut piece).await? {
                    sleep(Duration::from_millis(10)).await;
                    to_leader.write_all(&piece[..length]).await?;
                }
                to_leader.shutdown().await
            });
            Ok(Box::new(stream) as Box<dyn Stream>)
        })
    }
}

/// Opens a socket, and sends `count` long messages.
async fn send_long(follower: &SimServer, count: usize) -> Socket<Box<dyn Stream>> {
    let mut socket = Socket::open_simulated(follower).await;
    let body = "x".repeat(LONG_BYTES);
    socket.send_all((0..count).map(|id| send(id, &body))).await;
    socket
}

/// Receives `count` responses, and returns how many of them are 201. All others must be 503.
async fn count_acknowledged(socket: &mut Socket<impl Stream>, count: usize) -> usize {
    let mut acknowledged = 0;
    for _ in 0..count {
        let response = socket.receive().await;
        if response["status"] == 201 {
            acknowledged += 1;
        } else {
            assert_problem(&response, 503, "overloaded");
        }
    }
    acknowledged
}

#[tokio::test(start_paused = true)]
async fn long_messages_on_a_slow_link_leave_no_outcome_unknown() {
    for bytes_per_ms in [64, 250, 1000] {
        let fake = leader();
        let follower = follower(SlowLink::new(&fake, bytes_per_ms));
        let mut bulk = [
            send_long(&follower, 70).await,
            send_long(&follower, 70).await,
        ];
        let mut other = Socket::open_simulated(&follower).await;
        for id in 0..40 {
            sleep(Duration::from_millis(100)).await;
            other.send_all([send(id, "short")]).await;
        }
        let short = count_acknowledged(&mut other, 40).await;
        let mut long = 0;
        for socket in &mut bulk {
            long += count_acknowledged(socket, 70).await;
        }
        assert_eq!(fake.take_writes().len(), short + long);
        assert!(short >= 30, "{short} at {bytes_per_ms} kB/s");
        // The link is busy for at least the 2.5 s that a send may wait.
        assert!(
            long * LONG_BYTES >= 2500 * bytes_per_ms,
            "{long} at {bytes_per_ms} kB/s"
        );
    }
}

/// The third message takes 11 s to arrive, which is beyond its deadline.
#[tokio::test(start_paused = true)]
async fn a_link_that_makes_progress_is_not_silent() {
    let link = SlowLink::new(&leader(), 16);
    let follower = follower(Arc::clone(&link) as Arc<dyn Transport>);
    let mut socket = send_long(&follower, 3).await;
    for status in [201, 504, 504] {
        assert_eq!(socket.receive().await["status"], status);
    }
    sleep(Duration::from_secs(4)).await;
    assert_eq!(socket.ask(send(3, "short")).await["status"], 201);
    assert_eq!(link.dials.load(Ordering::Relaxed), 1);
}

/// Hands each connection to the test, which plays the leader.
#[derive(Debug)]
struct MockLeader(mpsc::Sender<DuplexStream>);

impl Transport for MockLeader {
    fn connect(&self, _address: String) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let (stream, far_end) = duplex(64 << 10);
            self.0.send(far_end).await.map_err(io::Error::other)?;
            Ok(Box::new(stream) as Box<dyn Stream>)
        })
    }
}

/// A follower with one open send. `relay` is the leader's end of the connection, before the handshake.
struct Forwarding {
    client: Socket<Box<dyn Stream>>,
    relay: DuplexStream,
    follower: SimServer,
}

async fn forward_one_send() -> Forwarding {
    let (sender, mut connections) = mpsc::channel(1);
    let follower = follower(Arc::new(MockLeader(sender)));
    let mut client = Socket::open_simulated(&follower).await;
    client.send_all([send(0, "x")]).await;
    let relay = soon("the follower connects", connections.recv())
        .await
        .unwrap();
    Forwarding {
        client,
        relay,
        follower,
    }
}

/// Accepts a relay, and reads its first send.
async fn accept(relay: DuplexStream) -> WebSocketStream<DuplexStream> {
    let mut relay = accept_async(relay).await.unwrap();
    assert!(next_frame(&mut relay).await.is_text());
    relay
}

async fn next_frame(relay: &mut WebSocketStream<DuplexStream>) -> Message {
    soon("a frame arrives", relay.next())
        .await
        .unwrap()
        .unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_wrong_accept_key_gets_no_send() {
    let Forwarding {
        mut client,
        mut relay,
        follower: _follower,
    } = forward_one_send().await;
    let response = "HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
                    sec-websocket-accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n";
    relay.write_all(response.as_bytes()).await.unwrap();
    assert_problem(&client.receive().await, 503, "leader-unreachable");
    let mut received = Vec::new();
    relay.read_to_end(&mut received).await.unwrap();
    assert!(
        received.ends_with(b"\r\n\r\n"),
        "only the request has arrived"
    );
}

#[tokio::test(start_paused = true)]
async fn a_relay_echoes_the_closing_frame() {
    let Forwarding {
        mut client,
        relay,
        follower: _follower,
    } = forward_one_send().await;
    let mut relay = accept(relay).await;
    relay.close(None).await.unwrap();
    assert!(next_frame(&mut relay).await.is_close());
    assert_problem(&client.receive().await, 504, "unanswered");
}

#[tokio::test(start_paused = true)]
async fn a_relay_sends_a_closing_frame_when_it_is_idle_or_its_leader_is_silent() {
    let sent = r#"{"id":0,"status":201,"room_id":1,"seq":1,"index":7,"term":1}"#;
    for (response, status) in [(Some(sent), 201), (None, 504)] {
        let Forwarding {
            mut client,
            relay,
            follower: _follower,
        } = forward_one_send().await;
        let mut relay = accept(relay).await;
        if let Some(response) = response {
            relay.send(Message::text(response)).await.unwrap();
        }
        assert_eq!(client.receive().await["status"], status);
        assert!(next_frame(&mut relay).await.is_close());
    }
}

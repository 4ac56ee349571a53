//! A follower forwards the sends of its sockets: in order, without waiting for responses, and at most once.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use serde_json::json;
use telegraft_cluster::chat::{Action, SessionKey};
use telegraft_cluster::env::{BoxFuture, Stream, TcpTransport, Transport};
use telegraft_cluster::http::{HttpOptions, LeaderInfo, MAX_MESSAGE_BYTES, Refusal, SimServer};
use tokio::io::{copy_bidirectional, duplex};
use tokio::net::TcpListener;
use tokio::time::{Instant, sleep};

use crate::http_support::{Cluster, Fake, Server, Socket, assert_problem, soon};
use crate::socket_requests::{leader, patient, send, slow_leader, writes_arrived};

/// Returns the bodies of the sends that have reached a backend, in their order.
fn take_bodies(fake: &Fake) -> Vec<Bytes> {
    let writes = fake.take_writes().into_iter();
    let bodies = writes.map(|(action, ..)| match action {
        Action::SendMessage { body, .. } => body,
        other => panic!("{other:?}"),
    });
    bodies.collect()
}

/// Returns the statuses of the next answers, by their ids.
async fn statuses(socket: &mut Socket<impl Stream>, count: usize) -> Vec<u64> {
    let mut answers = Vec::new();
    for _ in 0..count {
        answers.push(socket.receive().await);
    }
    answers.sort_by_key(|answer| answer["id"].as_u64());
    answers
        .iter()
        .map(|answer| answer["status"].as_u64().unwrap())
        .collect()
}

/// Waits until the server has read all earlier frames, and checks that it has answered none of them.
async fn assert_all_open(socket: &mut Socket<impl Stream>) {
    let answer = socket.ask(r#"{"id":"read","op":"read","room_id":1}"#).await;
    assert_eq!(answer["id"], "read");
}

#[tokio::test]
async fn all_sends_reach_the_leader_in_order_before_the_first_response() {
    let fake = slow_leader();
    let leader = Server::with(&fake, patient()).await;
    let follower = Server::with(&Fake::follower_of(Some(leader.url())), patient()).await;
    let mut socket = Socket::open(&follower).await;
    let mut bodies: Vec<String> = (0..1000).map(|nth| nth.to_string()).collect();
    bodies[500] = "\u{1}".repeat(MAX_MESSAGE_BYTES);
    socket
        .send_all(bodies.iter().enumerate().map(|(id, body)| send(id, body)))
        .await;
    writes_arrived(&fake, 1000).await;
    assert_eq!(take_bodies(&fake), bodies);
    fake.gate.add_permits(1000);
    assert_eq!(statuses(&mut socket, 1000).await, [201; 1000]);
}

#[tokio::test]
async fn keys_reach_the_leader_and_its_answers_reach_the_client() {
    let fake = leader();
    let leader = Server::start(&fake).await;
    let follower = Server::with(&Fake::follower_of(Some(leader.url())), patient()).await;
    let mut socket = Socket::open(&follower).await;
    let keyed =
        json!({"id": "a", "op": "send", "room_id": 3, "author": 4, "body": "\"ä\"", "key": "2/1"});
    let sent = json!({"id": "a", "status": 201, "leader": leader.url(), "room_id": 1, "seq": 1, "index": 7, "term": 1});
    assert_eq!(socket.ask(keyed).await, sent);
    let action = Action::SendMessage {
        room_id: 3,
        author: 4,
        body: "\"ä\"".into(),
    };
    let key = SessionKey {
        session_id: 2,
        sequence: 1,
    };
    let writes = fake.take_writes();
    assert_eq!((&writes[0].0, writes[0].1), (&action, Some(key)));
    fake.writes(Err(Refusal::DiskFull));
    assert_problem(&socket.ask(send(1, "x")).await, 503, "disk-full");
}

/// Together the sockets have more open bytes than the leader reads from one socket.
#[tokio::test]
async fn sockets_keep_their_order_under_backpressure() {
    const SENDS: usize = 2500;
    const NAMES: [&str; 5] = ["a", "b", "c", "d", "e"];
    let fake = slow_leader();
    let leader = Server::with(&fake, patient()).await;
    let follower = Server::with(&Fake::follower_of(Some(leader.url())), patient()).await;
    let bodies = |name: &'static str| (0..SENDS).map(move |nth| format!("{name}{nth}"));
    let mut sockets = Vec::new();
    for name in NAMES {
        let mut socket = Socket::open(&follower).await;
        socket
            .send_all(bodies(name).enumerate().map(|(id, body)| send(id, &body)))
            .await;
        assert_all_open(&mut socket).await;
        sockets.push(socket);
    }
    let mut arrived = take_bodies(&fake);
    assert!(arrived.len() < NAMES.len() * SENDS);
    fake.gate.add_permits(NAMES.len() * SENDS);
    for socket in &mut sockets {
        assert_eq!(statuses(socket, SENDS).await, [201; SENDS]);
    }
    arrived.extend(take_bodies(&fake));
    for name in NAMES {
        let own = arrived
            .iter()
            .filter(|body| body.starts_with(name.as_bytes()));
        assert!(own.cloned().eq(bodies(name)), "{name}");
    }
}

#[tokio::test]
async fn one_socket_takes_only_a_quarter_of_the_relay() {
    const SENDS: usize = 5000;
    let fake = slow_leader();
    let leader = Server::with(&fake, patient()).await;
    let follower = Server::with(&Fake::follower_of(Some(leader.url())), patient()).await;
    // All frames have the same length, and each is charged 2 KiB more.
    let ids = 10_000..10_000 + SENDS;
    let frame = |id: usize| send(id, &id.to_string());
    let quarter = (4_usize << 20).div_ceil(frame(ids.start).to_string().len() + 2048);
    let mut busy = Socket::open(&follower).await;
    busy.send_all(ids.clone().map(frame)).await;
    assert_all_open(&mut busy).await;
    let mut other = Socket::open(&follower).await;
    other.send_all([send(0, "other")]).await;
    writes_arrived(&fake, quarter + 1).await;
    let mut arrived = take_bodies(&fake);
    assert_eq!(arrived.pop().unwrap(), "other");
    assert_eq!(arrived.len(), quarter);

    fake.gate.add_permits(SENDS + 1);
    assert_eq!(statuses(&mut other, 1).await, [201]);
    assert_eq!(statuses(&mut busy, SENDS).await, [201; SENDS]);
    arrived.extend(take_bodies(&fake));
    assert!(arrived.into_iter().eq(ids.map(|id| id.to_string())));
}

/// More than half of the default deadline.
const OPENING_TIME: Duration = Duration::from_millis(2700);

/// A leader that accepts a connection at once, and serves it only after [`OPENING_TIME`].
#[derive(Debug)]
struct LateLeader(SimServer);

impl Transport for LateLeader {
    fn connect(&self, address: String) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let mut to_leader = self.0.connect(address).await?;
            let (stream, mut to_follower) = duplex(64 << 10);
            tokio::spawn(async move {
                sleep(OPENING_TIME).await;
                copy_bidirectional(&mut to_follower, &mut to_leader).await
            });
            Ok(Box::new(stream) as Box<dyn Stream>)
        })
    }
}

/// Opens a socket to the follower of a [`LateLeader`]. All connections are in memory, so a test can use virtual time.
async fn socket_with_late_relay(leader: &Arc<Fake>) -> Socket<Box<dyn Stream>> {
    let leader = LateLeader(SimServer::new(Arc::clone(leader), Arc::new(TcpTransport)));
    let follower = Fake::follower_of(Some("http://leader".to_owned()));
    Socket::open_simulated(&SimServer::new(follower, Arc::new(leader))).await
}

#[tokio::test(start_paused = true)]
async fn opening_the_relay_does_not_count_as_queueing() {
    let mut socket = socket_with_late_relay(&leader()).await;
    let began = Instant::now();
    socket.send_all([send(0, "x")]).await;
    assert_all_open(&mut socket).await;
    assert_eq!(statuses(&mut socket, 1).await, [201]);
    assert!(began.elapsed() > HttpOptions::default().deadline / 2);
}

#[tokio::test]
async fn a_send_whose_deadline_passes_while_the_relay_opens_is_not_written() {
    // The relay opens only once a leader serves on this port.
    let port = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", port.local_addr().unwrap());
    let options = HttpOptions {
        deadline: Duration::from_secs(1),
        ..patient()
    };
    let follower = Server::with(&Fake::follower_of(Some(url)), options).await;
    let mut socket = Socket::open(&follower).await;
    assert_problem(
        &socket.ask(send(0, "late")).await,
        503,
        "leader-unreachable",
    );
    let fake = leader();
    let _leader = Server::on(port, &fake, patient());
    let retrying = async { while socket.ask(send(1, "next")).await["status"] != 201 {} };
    soon("a send succeeds", retrying).await;
    assert_eq!(take_bodies(&fake)[0], "next");
}

#[tokio::test(start_paused = true)]
async fn the_wait_at_the_follower_counts_against_the_deadline() {
    let fake = slow_leader();
    let mut socket = socket_with_late_relay(&fake).await;
    let began = Instant::now();
    assert_problem(&socket.ask(send(0, "overdue")).await, 504, "unanswered");
    let due = HttpOptions::default().deadline + Duration::from_secs(1);
    assert_eq!(began.elapsed(), due);

    // The leader's late answer is dropped, and the socket goes on.
    fake.gate.add_permits(2);
    let answer = socket.ask(send(1, "next")).await;
    assert_eq!((&answer["id"], &answer["status"]), (&json!(1), &json!(201)));
    assert_eq!(take_bodies(&fake), ["overdue", "next"]);
}

#[tokio::test]
async fn later_sends_go_to_a_new_leader_once_those_to_a_frozen_one_are_unknown() {
    let (frozen, next) = (slow_leader(), leader());
    let (former, successor) = (Server::start(&frozen).await, Server::start(&next).await);
    let fake = Fake::follower_of(Some(former.url()));
    let follower = Server::with(&fake, patient()).await;
    let mut socket = Socket::open(&follower).await;
    socket.send_all((0..100).map(|id| send(id, "early"))).await;
    writes_arrived(&frozen, 100).await;
    let url = Some(successor.url());
    *fake.leader.lock().unwrap() = Some(LeaderInfo { id: 3, url });
    socket
        .send_all([send(100, "late"), send(101, "last")])
        .await;
    assert_eq!(statuses(&mut socket, 100).await, [504; 100]);
    assert_eq!(statuses(&mut socket, 2).await, [201; 2]);
    assert_eq!(take_bodies(&next), ["late", "last"]);
}

#[tokio::test]
async fn a_deposed_leader_forwards_only_after_its_own_sends_are_answered() {
    let (deposed, next) = (slow_leader(), leader());
    let successor = Server::start(&next).await;
    let server = Server::with(&deposed, patient()).await;
    let mut socket = Socket::open(&server).await;
    deposed.writes(Err(Refusal::NotLeader));
    socket.send_all([send(0, "first")]).await;
    deposed.write_arrived().await;
    deposed.leads.store(false, Ordering::Relaxed);
    let url = Some(successor.url());
    *deposed.leader.lock().unwrap() = Some(LeaderInfo { id: 3, url });
    socket.send_all([send(1, "second")]).await;
    assert_all_open(&mut socket).await;
    // Another socket need not wait, and uses the same relay.
    let mut other = Socket::open(&server).await;
    assert_eq!(other.ask(send(0, "other")).await["status"], 201);
    assert_eq!(take_bodies(&next), ["other"]);

    deposed.gate.add_permits(1);
    assert_eq!(statuses(&mut socket, 2).await, [503, 201]);
    assert_eq!(take_bodies(&next), ["second"]);
}

#[tokio::test]
async fn a_send_is_forwarded_only_once() {
    let fake = leader();
    let leader = Server::start(&fake).await;
    let former = Server::start(&Fake::follower_of(Some(leader.url()))).await;
    let follower = Server::with(&Fake::follower_of(Some(former.url())), patient()).await;
    let mut socket = Socket::open(&follower).await;
    assert_problem(&socket.ask(send(1, "x")).await, 503, "not-leader");
    assert_eq!(fake.take_writes(), []);
}

#[tokio::test]
async fn only_a_send_that_was_written_has_an_unknown_outcome() {
    let impatient = HttpOptions {
        deadline: Duration::from_secs(2),
        ..HttpOptions::default()
    };
    let silent = slow_leader();
    let leader = Server::start(&silent).await;
    // This port accepts connections, and never answers a handshake.
    let mute = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mute_url = format!("http://{}", mute.local_addr().unwrap());
    let ask = async |url| {
        let follower = Server::with(&Fake::follower_of(Some(url)), impatient).await;
        Socket::open(&follower).await.ask(send(1, "x")).await
    };
    let (written, unwritten) = tokio::join!(ask(leader.url()), ask(mute_url));
    assert_problem(&written, 504, "unanswered");
    assert_eq!(take_bodies(&silent), ["x"]);
    assert_problem(&unwritten, 503, "leader-unreachable");
}

#[tokio::test]
async fn a_follower_reconnects_after_its_leader_has_restarted() {
    let fake = leader();
    let port = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    port.set_nonblocking(true).unwrap();
    let start_leader = || {
        let listener = TcpListener::from_std(port.try_clone().unwrap()).unwrap();
        Server::on(listener, &fake, HttpOptions::default())
    };
    let mut leader = start_leader();
    let leader_of = Fake::follower_of(Some(leader.url()));
    let follower = Server::with(&leader_of, patient()).await;
    let mut socket = Socket::open(&follower).await;
    assert_eq!(socket.ask(send(1, "x")).await["status"], 201);
    leader.stop();
    leader.stopped().await;
    let _leader = start_leader();
    assert_eq!(socket.ask(send(2, "x")).await["status"], 201);
}

#[tokio::test]
async fn a_real_follower_stores_a_burst_in_the_order_of_its_frames() {
    let cluster = Cluster::start().await;
    let follower = &cluster.servers[1];
    follower.post("/v1/users", r#"{"name":"ada"}"#).await;
    follower
        .post("/v1/rooms", r#"{"name":"lobby","creator":1}"#)
        .await;
    let mut socket = Socket::open(follower).await;
    socket.send_all((1..=200).map(|id| send(id, "x"))).await;
    for _ in 0..200 {
        let answer = socket.receive().await;
        assert_eq!(answer["seq"], answer["id"], "{answer}");
    }
    cluster.stop();
}

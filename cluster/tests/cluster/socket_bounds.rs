//! The bounds that all sockets of a replica share, and what a send costs.

use std::collections::BTreeSet;
use std::io::{Read, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, mpsc};
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use telegraft_cluster::chat::{Action, Answer, ChatMessage};
use telegraft_cluster::http::{Backend, HttpOptions, MessageStream, Refusal};
use tokio::io::AsyncReadExt;
use tokio::runtime::Builder;
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Message, WebSocket};

use crate::http_support::{Server, Socket, TIMEOUT, assert_problem, soon};
use crate::socket_requests::{leader, slow_leader, writes_arrived};
use crate::socket_subscriptions::{chat, say};

/// A request counts as its frame and so many bytes more.
const REQUEST_OVERHEAD_BYTES: usize = 2 << 10;
/// What a socket may hold even if the others have taken all the rest.
const OWN_BYTES: usize = 64 << 10;
const SEND: &str = r#"{"id":1,"op":"send","room_id":1,"author":1,"body":"x"}"#;
const READ: &str = r#"{"id":2,"op":"read","room_id":1}"#;

/// How many short sends a socket reads until they count for `bytes`.
fn sends_in(bytes: usize) -> usize {
    bytes.div_ceil(SEND.len() + REQUEST_OVERHEAD_BYTES)
}

fn message(seq: u64, body: &Bytes) -> ChatMessage {
    ChatMessage {
        room_id: 1,
        seq,
        author: 1,
        sent_at_ms: 0,
        body: body.clone(),
    }
}

fn long_text() -> Bytes {
    "x".repeat(60_000).into()
}

fn long_page(messages: u64) -> MessageStream {
    let text = long_text();
    let messages = (1..=messages).map(move |seq| Ok(message(seq, &text)));
    MessageStream::new(messages, None)
}

/// Opens a socket that asks for a page and does not read it. Returns when the page has begun.
async fn stall_on_page(server: &Server) -> Socket {
    let mut socket = Socket::open_with_small_buffer(server).await;
    socket.send_all([READ]).await;
    let begun = soon("the page begins", socket.0.get_ref().peek(&mut [0])).await;
    assert_eq!(begun.unwrap(), 1);
    socket
}

fn subscribe(id: usize) -> String {
    format!(r#"{{"id":{id},"op":"subscribe","room_id":1,"consistency":"local"}}"#)
}

#[tokio::test]
async fn a_full_socket_is_read_again_when_its_requests_are_answered() {
    let fake = slow_leader();
    let server = Server::start(&fake).await;
    let mut socket = Socket::open(&server).await;
    let sends = sends_in(16 << 20);
    socket.send_all(vec![SEND; sends]).await;
    // The server answers this frame as soon as it reads it.
    socket
        .send_all([r#"{"id":"last","op":"unsubscribe"}"#])
        .await;
    writes_arrived(&fake, sends).await;
    assert_eq!(server.get("/healthz").await.status, 200);
    // The sends of a turn are answered together, and a turn has up to 256.
    fake.gate.add_permits(256);
    assert_eq!(socket.receive().await["status"], 201);
    while socket.receive().await["id"] != "last" {}
}

#[tokio::test]
async fn when_the_requests_of_others_fill_the_replica_a_socket_has_its_own_room() {
    let fake = slow_leader();
    let server = Server::start(&fake).await;
    let (mut sockets, mut left_bytes) = (Vec::new(), 256_usize << 20);
    while left_bytes > 0 {
        let sends = sends_in(left_bytes.min(16 << 20));
        left_bytes = left_bytes.saturating_sub(sends * (SEND.len() + REQUEST_OVERHEAD_BYTES));
        let mut socket = Socket::open(&server).await;
        socket.send_all(vec![SEND; sends]).await;
        writes_arrived(&fake, sends).await;
        sockets.push(socket);
    }
    fake.take_writes();
    let mut late = Socket::open(&server).await;
    assert_eq!(late.ask(READ).await["status"], 200);
    late.send_all([SEND; 100]).await;
    writes_arrived(&fake, sends_in(OWN_BYTES)).await;
    assert_eq!(server.get("/healthz").await.status, 200);
    assert_eq!(fake.take_writes().len(), sends_in(OWN_BYTES));
}

#[tokio::test]
async fn sockets_that_do_not_read_hold_few_pages_and_delay_nobody() {
    const SOCKETS: usize = 6;
    let (fake, text) = (leader(), long_text());
    fake.reads(Ok((Ok(Answer::Messages(vec![message(1, &text)])), 5)));
    let server = Server::start(&fake).await;
    let mut stalled = Vec::new();
    for _ in 0..SOCKETS {
        let mut socket = Socket::open_with_small_buffer(&server).await;
        socket.send_all(vec![READ; 2000]).await;
        // Once this has arrived, the server has read all frames.
        socket.send_all([SEND]).await;
        fake.write_arrived().await;
        stalled.push(socket);
    }
    let mut other = Socket::open(&server).await;
    assert_eq!(other.ask(READ).await["status"], 200);
    assert_eq!(other.ask(SEND).await["status"], 201);
    assert_eq!(server.get("/v1/rooms/1/messages").await.status, 200);
    // The kernel takes up to 4 MiB for each socket.
    let most = ((256 << 20) + SOCKETS * (5 << 20)) / text.len();
    let fetched = fake.reads.lock().unwrap().len();
    assert!(fetched <= most, "{fetched} pages");
}

#[tokio::test]
async fn a_long_page_gets_the_place_of_one_that_is_not_read() {
    let fake = leader();
    *fake.page.lock().unwrap() = Some(Box::new(|| long_page(1000)));
    // Two sockets may write long pages at once.
    let options = HttpOptions {
        max_connections: 11,
        crowded_idle_timeout: Duration::from_millis(500),
        ..HttpOptions::default()
    };
    let server = Server::with(&fake, options).await;
    let _stalled = [stall_on_page(&server).await, stall_on_page(&server).await];
    *fake.page.lock().unwrap() = Some(Box::new(|| long_page(5)));
    let mut waiting = Socket::open(&server).await;
    assert_eq!(waiting.ask(READ).await["messages"][4]["seq"], 5);
    let metrics = server.get("/metrics").await;
    assert!(!metrics.text().contains("connections_timed_out_total 0\n"));
}

#[tokio::test]
async fn a_page_that_has_left_the_log_while_it_waited_is_asked_for_again() {
    let (fake, is_gone) = (leader(), AtomicBool::new(true));
    let gone = || Err(Refusal::Storage("the log begins later".to_owned()));
    *fake.page.lock().unwrap() = Some(Box::new(move || {
        let messages = is_gone.swap(false, Ordering::Relaxed).then(gone);
        MessageStream::new(messages.into_iter(), None)
    }));
    let server = Server::start(&fake).await;
    let mut socket = Socket::open(&server).await;
    assert_eq!(socket.ask(READ).await["status"], 200);
    let broken = move || MessageStream::new([gone()].into_iter(), None);
    *fake.page.lock().unwrap() = Some(Box::new(broken));
    assert_problem(&socket.ask(READ).await, 500, "storage");
    assert_eq!(fake.reads.lock().unwrap().len(), 4);
}

#[tokio::test]
async fn subscriptions_that_found_no_room_get_their_message_later() {
    /// Their pages have 72 MB, and a socket has room for 67 MB.
    const SUBSCRIPTIONS: usize = 1200;
    let cluster = chat().await;
    let mut socket = Socket::open_with_small_buffer(&cluster.servers[0]).await;
    socket.send_all((0..SUBSCRIPTIONS).map(subscribe)).await;
    for _ in 0..SUBSCRIPTIONS {
        assert_eq!(socket.receive().await["status"], 200);
    }
    // The replica serves the subscriptions of a room in their order.
    let mut last = Socket::open(&cluster.servers[0]).await;
    last.ask(subscribe(0)).await;
    say(&cluster, 1, &"x".repeat(60_000)).await;
    while last.receive().await["messages"][0].is_null() {}
    let mut missing: BTreeSet<_> = (0..SUBSCRIPTIONS).collect();
    while !missing.is_empty() {
        let frame = soon("a page arrives", socket.0.next()).await;
        let page = frame.unwrap().unwrap().into_text().unwrap();
        // Parsing all of it would take seconds.
        let (id, rest) = page[r#"{"id":"#.len()..].split_once(',').unwrap();
        assert!(rest.starts_with(r#""status":200"#), "{page}");
        if page.len() > 60_000 {
            assert!(missing.remove(&id.parse().unwrap()), "{id} got it twice");
        }
    }
    cluster.stop();
}

#[tokio::test]
async fn a_replica_refuses_more_subscriptions_than_it_may_have() {
    let fake = leader();
    *fake.page.lock().unwrap() = Some(Box::new(|| long_page(1000)));
    let server = Server::start(&fake).await;
    let mut sockets = Vec::new();
    for _ in 0..8 {
        // The subscriptions wait behind this page, so they cost the backend nothing.
        let mut socket = stall_on_page(&server).await;
        socket.send_all((0..8192).map(subscribe)).await;
        socket.send_all([SEND]).await;
        fake.write_arrived().await;
        sockets.push(socket);
    }
    let refused = Socket::open(&server).await.ask(subscribe(1)).await;
    assert_problem(&refused, 503, "overloaded");
    assert!(refused["detail"].to_string().contains("this replica"));
}

#[tokio::test]
async fn a_short_page_overtakes_one_from_the_log() {
    let fake = leader();
    let (finish, finished) = mpsc::channel::<()>();
    let finished = Mutex::new(Some(finished));
    *fake.page.lock().unwrap() = Some(Box::new(move || {
        let finished = finished.lock().unwrap().take().unwrap();
        let slow = std::iter::from_fn(move || finished.recv().ok().and(None));
        MessageStream::new(slow, None)
    }));
    let server = Server::start(&fake).await;
    let mut socket = Socket::open(&server).await;
    socket.send_all([READ]).await;
    assert_eq!(socket.ask(SEND).await["status"], 201);
    *fake.page.lock().unwrap() = None;
    let short = socket.ask(r#"{"id":3,"op":"read","room_id":1}"#).await;
    assert_eq!(short["id"], 3);
    drop(finish);
    assert_eq!(socket.receive().await["id"], 2);
}

#[tokio::test]
async fn pages_that_wait_for_their_client_let_go_of_the_backends_buffers() {
    let (fake, buffer) = (leader(), long_text());
    *fake.page.lock().unwrap() = Some(Box::new(|| long_page(1000)));
    let server = Server::start(&fake).await;
    let mut socket = stall_on_page(&server).await;
    *fake.page.lock().unwrap() = None;
    let page = vec![message(1, &buffer.slice(..1))];
    fake.reads(Ok((Ok(Answer::Messages(page)), 5)));
    // The socket fetches the page when its client makes a little room.
    socket.send_all([READ]).await;
    while fake.reads.lock().unwrap().len() < 2 {
        let reading = socket
            .0
            .get_mut()
            .read_buf(&mut Vec::with_capacity(1 << 16))
            .await;
        assert!(reading.unwrap() > 0);
    }
    fake.reads(Err(Refusal::Stopping));
    let released = async {
        while !buffer.is_unique() {
            tokio::task::yield_now().await;
        }
    };
    soon("the page has its own text", released).await;
}

#[tokio::test]
async fn nothing_of_a_new_subscription_overtakes_the_end_of_one_with_its_id() {
    let server = Server::start(&leader()).await;
    let mut socket = Socket::open(&server).await;
    let unsubscribe = |id| format!(r#"{{"id":{id},"op":"unsubscribe"}}"#);
    socket
        .send_all([unsubscribe(7), unsubscribe(1), subscribe(1)])
        .await;
    // This backend has no subscriptions, so a problem takes the place of the first page.
    for status in [204, 204, 400] {
        assert_eq!(socket.receive().await["status"], status);
    }
}

/// The three replicas and their servers share this thread, and the client and the logs have others.
#[test]
fn a_send_among_many_takes_fewer_than_two_allocations() {
    const SENDS: u64 = 2048;
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    let cluster = runtime.block_on(chat());
    let registering = cluster.nodes[0].write(Action::RegisterSession, None, TIMEOUT);
    runtime.block_on(registering).unwrap();
    let session = cluster.nodes[0].applied().0;
    let socket = runtime.block_on(Socket::open(&cluster.servers[0]));
    let stream = socket.0.into_inner().into_std().unwrap();
    stream.set_nonblocking(false).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    let body = "b".repeat(128);
    let sends = (1..=SENDS).map(move |id| {
        format!(
            r#"{{"id":{id},"op":"send","room_id":1,"author":1,"body":"{body}","key":"{session}/{id}"}}"#
        )
    });
    let client = move || send_at_once(stream, sends);
    let sending = async { tokio::task::spawn_blocking(client).await.unwrap() };
    let allocations = allocation_counter::measure(|| runtime.block_on(sending)).count_total;
    println!("{allocations} allocations for {SENDS} sends");
    // Most of them belong to wake-ups, whose number varies with the machine's load.
    assert!(allocations < 2 * SENDS, "{allocations} allocations");
    cluster.stop();
}

/// Writes all frames with one call, and checks that each is answered with 201.
fn send_at_once(stream: impl Read + Write, frames: impl Iterator<Item = String>) {
    let config = Some(WebSocketConfig::default().write_buffer_size(1 << 20));
    let mut socket = WebSocket::from_raw_socket(stream, Role::Client, config);
    let written = frames.map(|frame| socket.write(Message::text(frame)).unwrap());
    let count = written.count();
    socket.flush().unwrap();
    for _ in 0..count {
        let answer = socket.read().unwrap().to_string();
        assert!(answer.contains(r#""status":201"#), "{answer}");
    }
}

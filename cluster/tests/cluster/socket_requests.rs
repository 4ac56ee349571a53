//! Requests on a WebSocket, against a scripted backend: the wire format, forwarding, and how a socket ends.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use telegraft_cluster::chat::{Action, ChatMessage, Outcome, Page, Query, SessionKey};
use telegraft_cluster::http::{
    Consistency, HttpOptions, MAX_BODY_BYTES, MAX_MESSAGE_BYTES, MessageStream, Null, Refusal,
};
use tokio::net::TcpStream;
use tokio_tungstenite::client_async;
use tokio_tungstenite::tungstenite::protocol::CloseFrame;
use tokio_tungstenite::tungstenite::{ClientRequestBuilder, Message};

use crate::http_support::{Client, Fake, Server, Socket, TIMEOUT, assert_problem, soon};

pub(crate) fn send(id: usize, body: &str) -> Value {
    json!({"id": id, "op": "send", "room_id": 1, "author": 1, "body": body})
}

/// A leader whose sends succeed.
pub(crate) fn leader() -> Arc<Fake> {
    let fake = Fake::new();
    fake.writes(Ok(Outcome::Sent {
        room_id: 1,
        seq: 1,
        index: 7,
        term: 1,
    }));
    fake
}

/// A leader whose sends wait for permits of its gate.
pub(crate) fn slow_leader() -> Arc<Fake> {
    let fake = leader();
    fake.gate.forget_permits(usize::MAX);
    fake
}

pub(crate) async fn writes_arrived(fake: &Fake, count: usize) {
    let count = u32::try_from(count).unwrap();
    let arrived = soon("the writes arrive", fake.arrived.acquire_many(count)).await;
    arrived.unwrap().forget();
}

#[tokio::test]
async fn operations_reach_the_backend_as_their_routes_do() {
    let fake = leader();
    let server = Server::start(&fake).await;
    let mut socket = Socket::open(&server).await;
    let frame = r#"{"id":1,"op":"send","room_id":1,"author":1,"body":"hello","key":"2/1"}"#;
    let sent = json!({"id": 1, "status": 201, "room_id": 1, "seq": 1, "index": 7, "term": 1});
    assert_eq!(socket.ask(frame).await, sent);
    let action = Action::SendMessage {
        room_id: 1,
        author: 1,
        body: "hello".into(),
    };
    let key = SessionKey {
        session_id: 2,
        sequence: 1,
    };
    let deadline = HttpOptions::default().deadline;
    assert_eq!(fake.take_writes(), [(action, Some(key), deadline)]);

    let read = r#"{"id":"a","op":"read","room_id":3,"before":9,"limit":2,"consistency":"local","min_index":4}"#;
    let page = json!({"id": "a", "status": 200, "messages": [], "applied_index": 5});
    assert_eq!(socket.ask(read).await, page);
    socket
        .ask(r#"{"id":2,"op":"inbox","user_id":6,"after":"8"}"#)
        .await;
    let messages = Query::Messages {
        room_id: 3,
        page: Page::Before(9),
        limit: 2,
    };
    let inbox = Query::Inbox {
        user_id: 6,
        after: 8,
        limit: 100,
    };
    assert_eq!(
        *fake.reads.lock().unwrap(),
        [
            (messages, Consistency::Local, 4, deadline),
            (inbox, Consistency::Linearizable, 0, deadline)
        ]
    );

    fake.writes(Err(Refusal::Unknown));
    assert_problem(&socket.ask(send(3, "x")).await, 504, "unanswered");
}

#[tokio::test]
async fn a_bad_frame_gets_an_answer_and_the_socket_stays_open() {
    let fake = leader();
    let server = Server::start(&fake).await;
    let mut socket = Socket::open(&server).await;
    let long_id = json!({"id": "x".repeat(65), "op": "unsubscribe"}).to_string();
    for (frame, id, says) in [
        ("hello", None, "JSON object"),
        (r#"[1,"unsubscribe"]"#, None, "JSON object"),
        (r#"{"id":1,"op":"#, None, "EOF"),
        (r#"{"op":"unsubscribe"}"#, None, "missing field `id`"),
        (r#"{"id":-1,"op":"unsubscribe"}"#, None, "whole number"),
        (&long_id, None, "64 bytes"),
        (
            r#"{"id":1,"op":"shout"}"#,
            Some(1),
            "unknown variant `shout`",
        ),
        (
            r#"{"colour":1,"id":2,"op":"read"}"#,
            Some(2),
            "unknown field `colour`",
        ),
        (r#"{"id":3,"op":"read"}"#, Some(3), "room_id is missing"),
        (
            r#"{"id":4,"op":"read","room_id":1,"limit":0}"#,
            Some(4),
            "limit is 0",
        ),
        (
            r#"{"id":5,"op":"inbox","user_id":1,"before":1}"#,
            Some(5),
            "inbox does not take the field before",
        ),
        (
            r#"{"id":6,"op":"subscribe","room_id":1,"user_id":1}"#,
            Some(6),
            "either",
        ),
        (
            r#"{"id":7,"op":"send","room_id":1,"author":1,"body":""}"#,
            Some(7),
            "empty",
        ),
        (
            r#"{"id":8,"op":"send","room_id":1,"author":1,"body":"x","key":"2"}"#,
            Some(8),
            "key is",
        ),
        (
            r#"{"id":9,"op":"read","room_id":9007199254740992}"#,
            Some(9),
            "2^53",
        ),
    ] {
        let answer = socket.ask(frame).await;
        assert_problem(&answer, 400, "bad-request");
        assert_eq!(answer["id"], json!(id), "{frame}");
        assert!(
            answer["detail"].as_str().unwrap().contains(says),
            "{frame}: {answer}"
        );
    }
    socket.0.send(Message::binary("{}")).await.unwrap();
    assert_problem(&socket.receive().await, 400, "bad-request");
    let too_long = send(1, &"x".repeat(MAX_MESSAGE_BYTES + 1));
    assert_problem(&socket.ask(too_long).await, 413, "body-too-large");
    assert_eq!(fake.take_writes(), []);
    assert_eq!(socket.ask(send(1, "x")).await["status"], 201);
}

#[tokio::test]
async fn sends_are_proposed_in_order_also_around_a_long_one() {
    let fake = slow_leader();
    let server = Server::start(&fake).await;
    let mut socket = Socket::open(&server).await;
    let mut bodies: Vec<String> = (0..1000).map(|nth| nth.to_string()).collect();
    bodies[500] = "\u{1}".repeat(MAX_MESSAGE_BYTES);
    socket
        .send_all(bodies.iter().enumerate().map(|(id, body)| send(id, body)))
        .await;
    writes_arrived(&fake, 1000).await;
    let proposed = fake
        .take_writes()
        .into_iter()
        .map(|(action, ..)| match action {
            Action::SendMessage { body, .. } => body,
            other => panic!("{other:?}"),
        });
    assert!(proposed.eq(bodies));
    // A read overtakes the open sends.
    let read = socket.ask(r#"{"id":"read","op":"read","room_id":1}"#).await;
    assert_eq!(read["id"], "read");
}

/// Options with which no forwarded send of a test reaches its deadline.
pub(crate) fn patient() -> HttpOptions {
    HttpOptions {
        deadline: 2 * TIMEOUT,
        connect_timeout: TIMEOUT,
        ..HttpOptions::default()
    }
}

#[tokio::test]
async fn sends_are_carried_out_although_the_client_closes_right_after_them() {
    let fake = leader();
    let leader = Server::start(&fake).await;
    let follower = Server::with(&Fake::follower_of(Some(leader.url())), patient()).await;
    for server in [&leader, &follower] {
        let mut socket = Socket::open(server).await;
        for id in 0..100 {
            let frame = Message::text(send(id, "x").to_string());
            socket.0.feed(frame).await.unwrap();
        }
        socket.0.close(None).await.unwrap();
        soon("the socket closes", socket.0.count()).await;
        assert_eq!(fake.take_writes().len(), 100);
    }
}

#[tokio::test]
async fn the_close_code_tells_whether_the_unanswered_sends_have_succeeded() {
    let fake = leader();
    let leader = Server::start(&fake).await;
    let follower = Server::with(&Fake::follower_of(Some(leader.url())), patient()).await;
    for expected in [1000, 1011] {
        for server in [&leader, &follower] {
            let mut socket = Socket::open(server).await;
            // Both frames leave in one write, so the server reads them in one turn.
            let frame = Message::text(send(1, "x").to_string());
            socket.0.feed(frame).await.unwrap();
            let close = CloseFrame {
                code: 1000.into(),
                reason: "".into(),
            };
            socket.0.close(Some(close)).await.unwrap();
            assert_eq!(socket.closed().await, expected);
        }
        fake.writes(Err(Refusal::DiskFull));
    }
}

#[tokio::test]
async fn the_handshake_declares_the_deadline_of_sends() {
    let fake = leader();
    let leader = Server::with(&fake, patient()).await;
    let follower = Server::with(&Fake::follower_of(Some(leader.url())), patient()).await;
    for server in [&leader, &follower] {
        for (declared, expected) in [(TIMEOUT, TIMEOUT), (9 * TIMEOUT, patient().deadline)] {
            let uri = format!("ws://{}/v1/socket", server.address)
                .parse()
                .unwrap();
            let request = ClientRequestBuilder::new(uri)
                .with_header("telegraft-timeout", declared.as_millis().to_string());
            let stream = TcpStream::connect(server.address).await.unwrap();
            let mut socket = Socket(client_async(request, stream).await.unwrap().0);
            assert_eq!(socket.ask(send(1, "x")).await["status"], 201);
            let (_, _, deadline) = fake.take_writes().remove(0);
            assert_eq!(deadline, expected);
        }
    }
}

/// Makes a page of long messages. The one at `broken` cannot be read.
fn long_page(broken: u64) -> MessageStream {
    let body = Bytes::from("ä".repeat(30_000));
    let messages = (1..=20).map(move |seq| {
        if seq == broken {
            return Err(Refusal::Storage("a wrong checksum".to_owned()));
        }
        Ok(ChatMessage {
            room_id: 1,
            seq,
            author: 1,
            sent_at_ms: 0,
            body: body.clone(),
        })
    });
    MessageStream::new(messages, None)
}

#[tokio::test]
async fn long_pages_arrive_whole_or_close_the_socket() {
    let fake = leader();
    *fake.page.lock().unwrap() = Some(Box::new(|| long_page(0)));
    let server = Server::start(&fake).await;
    let mut socket = Socket::open(&server).await;
    let read = |id| json!({"id": id, "op": "read", "room_id": 1});
    socket.send_all((0..4).map(read)).await;
    for _ in 0..4 {
        let page = socket.receive().await;
        assert_eq!(page["messages"].as_array().unwrap().len(), 20);
        assert_eq!(page["messages"][19]["body"], "ä".repeat(30_000));
    }
    *fake.page.lock().unwrap() = Some(Box::new(|| long_page(15)));
    socket.send_all([read(4)]).await;
    assert_eq!(socket.closed().await, 1011);
}

#[tokio::test]
async fn a_frame_that_is_too_long_closes_the_socket_after_the_open_requests() {
    let server = Server::start(&leader()).await;
    let mut socket = Socket::open(&server).await;
    socket
        .send_all([send(1, "x"), send(2, &"x".repeat(MAX_BODY_BYTES))])
        .await;
    assert_eq!(socket.receive().await["status"], 201);
    assert_eq!(socket.closed().await, 1009);
}

#[tokio::test]
async fn a_foreign_page_changes_nothing_over_http() {
    let server = Server::start(&leader()).await;
    let ask = async |request: &str, origin: &str| {
        let headers = format!("host: localhost\r\n{origin}content-length: 0");
        server
            .send(format!("{request} HTTP/1.1\r\n{headers}\r\n\r\n"))
            .await
    };
    let foreign = "origin: http://foreign.example\r\n";
    for request in [
        "POST /v1/sessions",
        "POST /v1/users",
        "POST /v1/rooms",
        "PUT /v1/rooms/1/members/1",
        "POST /v1/rooms/1/messages",
        "PUT /v1/members/2",
        "DELETE /v1/members/2",
        "POST /v1/leader",
    ] {
        let reply = ask(request, foreign).await;
        reply.assert_problem(request, 403, "foreign-origin", &["--allow-origin"]);
        for origin in ["", &format!("origin: {}\r\n", server.url())] {
            assert_ne!(ask(request, origin).await.status, 403, "{request}");
        }
    }
    assert_eq!(ask("GET /healthz", foreign).await.status, 200);
}

#[tokio::test]
async fn a_page_whose_name_points_at_loopback_reads_nothing() {
    let fake = leader();
    let server = Server::start(&fake).await;
    let host = format!("rebound.example:{}", server.address.port());
    for path in [
        "/v1/rooms/1/messages",
        "/v1/users/1/inbox",
        "/v1/status",
        "/v1/socket",
    ] {
        let reply = server
            .send(format!("GET {path} HTTP/1.1\r\nhost: {host}\r\n\r\n"))
            .await;
        let option = format!("--allow-origin http://{host}");
        reply.assert_problem(path, 403, "foreign-host", &[&option]);
    }
    assert_eq!(*fake.reads.lock().unwrap(), []);
}

#[tokio::test]
async fn probes_take_any_host_and_tell_a_foreign_one_only_their_status() {
    let fake = Fake::follower_of(Some("http://leader".to_owned()));
    let server = Server::start(&fake).await;
    let get = async |path: &str, host: &str| {
        let request = format!("GET {path} HTTP/1.1\r\nhost: {host}\r\n\r\n");
        server.send(request).await
    };
    for (path, status) in [("/healthz", 200), ("/readyz", 200), ("/metrics", 403)] {
        let reply = get(path, "chat_pool").await;
        assert_eq!(reply.status, status, "{path}");
        assert_eq!(reply.header("telegraft-leader"), None, "{path}");
    }
    *fake.ready.lock().unwrap() = Err("a private reason".to_owned());
    for (host, is_own) in [("chat_pool", false), ("chat.localhost", true)] {
        let reply = get("/readyz", host).await;
        reply.assert_problem(host, 503, "not-ready", &[]);
        assert_eq!(reply.text().contains("a private reason"), is_own);
        assert_eq!(reply.header("telegraft-leader").is_some(), is_own);
    }
}

#[tokio::test]
async fn only_programs_and_the_replicas_own_pages_get_a_socket() {
    let server = Server::start(&leader()).await;
    let port = server.address.port();
    let handshake = |host: &str, origin: &str| {
        format!(
            "GET /v1/socket HTTP/1.1\r\nhost: {host}\r\norigin: {origin}\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
             sec-websocket-version: 13\r\nsec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
        )
    };
    for own in [
        server.url(),
        format!("http://localhost:{port}"),
        format!("http://chat.localhost:{port}"),
    ] {
        assert_eq!(
            server.send(handshake("localhost", &own)).await.status,
            101,
            "{own}"
        );
    }
    for foreign in [
        &format!("http://foreign.example:{port}"),
        &format!("https://localhost:{port}"),
        "http://localhost:1",
        "null",
    ] {
        let reply = server.send(handshake("localhost", foreign)).await;
        reply.assert_problem(foreign, 403, "foreign-origin", &["--allow-origin"]);
    }
    let plain = server.get("/v1/socket").await;
    plain.assert_problem("no handshake", 400, "bad-request", &["WebSocket"]);
    let older = handshake("localhost", &server.url()).replace("version: 13", "version: 8");
    let refused = server.send(older).await;
    refused.assert_problem("version 8", 400, "bad-request", &["WebSocket"]);
    assert_eq!(refused.header("sec-websocket-version"), Some("13"));
}

#[tokio::test]
async fn a_frame_may_come_together_with_the_handshake() {
    let fake = leader();
    let server = Server::start(&fake).await;
    let handshake = "GET /v1/socket HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
                     sec-websocket-version: 13\r\nsec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n";
    // A text frame of two reads, with its length in 16 bits and a mask of zeros.
    let frame = send(1, &"x".repeat(6000)).to_string();
    let length = u16::try_from(frame.len()).unwrap().to_be_bytes();
    let head = [0x81, 0xfe, length[0], length[1], 0, 0, 0, 0];
    let mut client = Client::connect(server.address).await;
    client
        .send([handshake.as_bytes(), &head, frame.as_bytes()].concat())
        .await;
    fake.write_arrived().await;
}

#[tokio::test]
async fn a_stopping_server_answers_the_open_requests_and_closes_its_sockets() {
    let fake = slow_leader();
    let mut server = Server::start(&fake).await;
    let (mut busy, mut idle) = (Socket::open(&server).await, Socket::open(&server).await);
    idle.ask(r#"{"id":1,"op":"unsubscribe"}"#).await;
    busy.send_all([send(1, "x")]).await;
    fake.write_arrived().await;
    server.stop();
    assert_eq!(idle.closed().await, 1001);
    fake.gate.add_permits(1);
    assert_eq!(busy.receive().await["status"], 201);
    assert_eq!(busy.closed().await, 1001);
    drop((busy, idle));
    server.stopped().await;
}

#[tokio::test]
async fn a_socket_counts_as_a_connection_and_times_out_only_while_it_is_idle() {
    let fake = slow_leader();
    let options = HttpOptions {
        idle_timeout: Duration::from_secs(1),
        max_connections: 2,
        ..HttpOptions::default()
    };
    let server = Server::with(&fake, options).await;
    let mut idle = Socket::open(&server).await;
    idle.send_all([send(1, "x")]).await;
    fake.write_arrived().await;
    let mut busy = Socket::open(&server).await;
    busy.send_all([send(1, "x")]).await;
    fake.write_arrived().await;
    let refused = TcpStream::connect(server.address).await.unwrap();
    let url = format!("ws://{}/v1/socket", server.address);
    assert!(client_async(url, refused).await.is_err());
    // The gate lets the older send pass.
    fake.gate.add_permits(1);
    assert_eq!(idle.receive().await["status"], 201);
    assert_eq!(idle.closed().await, 1001);
    fake.gate.add_permits(1);
    assert_eq!(busy.receive().await["status"], 201);
}

#[tokio::test]
async fn the_null_system_has_sends_and_reads_but_no_subscriptions() {
    let server = Server::start(&Arc::new(Null::new("http://null"))).await;
    server.post("/v1/users", r#"{"name":"ada"}"#).await;
    server
        .post("/v1/rooms", r#"{"name":"lobby","creator":1}"#)
        .await;
    let mut socket = Socket::open(&server).await;
    assert_eq!(socket.ask(send(1, "x")).await["seq"], 1);
    let inbox = socket.ask(r#"{"id":2,"op":"inbox","user_id":1}"#).await;
    assert_eq!(inbox["messages"][0]["seq"], 1);
    let refused = socket.ask(r#"{"id":3,"op":"subscribe","room_id":1}"#).await;
    assert_problem(&refused, 400, "bad-request");
}

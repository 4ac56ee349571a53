//! Slow, silent and broken clients, too many connections, and a server that stops.

use std::time::Duration;

use telegraft_cluster::chat::{Answer, ChatMessage};
use telegraft_cluster::http::HttpOptions;
use tokio::io::AsyncWriteExt;

use crate::http_support::{Client, Fake, Server, get, post, soon};

const USER: &str = r#"{"name":"Ada"}"#;
const SHORT: Duration = Duration::from_millis(60);
const LONG: Duration = Duration::from_secs(3600);

/// Options with timeouts that no test reaches. Each test shortens the one that it needs.
fn options() -> HttpOptions {
    HttpOptions {
        head_timeout: LONG,
        body_timeout: LONG,
        idle_timeout: LONG,
        crowded_idle_timeout: LONG,
        drain_timeout: LONG,
        ..HttpOptions::default()
    }
}

#[tokio::test]
async fn an_incomplete_head_times_out() {
    let options = HttpOptions {
        head_timeout: SHORT,
        ..options()
    };
    let server = Server::with(&Fake::new(), options).await;
    let mut silent = Client::connect(server.address).await;
    let mut slow = Client::connect(server.address).await;
    slow.send("GET /healthz HTTP/1.1\r\nx: ").await;
    slow.closed().await;
    // The same happens after a complete request.
    let mut second = Client::connect(server.address).await;
    second.send(get("/healthz")).await;
    assert_eq!(second.receive().await.status, 200);
    second.send("GET").await;
    second.closed().await;
    // A client that has sent nothing is idle, and has more time.
    silent.send(get("/healthz")).await;
    assert_eq!(silent.receive().await.status, 200);
}

#[tokio::test]
async fn a_head_that_is_sent_slowly_times_out() {
    let options = HttpOptions {
        head_timeout: SHORT,
        ..options()
    };
    let server = Server::with(&Fake::new(), options).await;
    let mut client = Client::connect(server.address).await;
    client.send("GET /healthz HTTP/1.1\r\nx: ").await;
    let mut pause = tokio::time::interval(Duration::from_millis(2));
    soon("the server closes the connection", async {
        while client.stream().write_all(b"y").await.is_ok() {
            pause.tick().await;
        }
    })
    .await;
}

#[tokio::test]
async fn an_incomplete_body_times_out() {
    let backend = Fake::new();
    let options = HttpOptions {
        body_timeout: SHORT,
        ..options()
    };
    let server = Server::with(&backend, options).await;
    let mut client = Client::connect(server.address).await;
    let request = post("/v1/users", "", USER);
    client.send(&request[..request.len() - 1]).await;
    let reply = client.receive().await;
    reply.assert_problem("slow", 408, "request-timeout", &["0.06 s"]);
    assert_eq!(reply.header("connection"), Some("close"));
    client.closed().await;
    assert!(backend.take_writes().is_empty());
}

#[tokio::test]
async fn idle_connections_are_closed() {
    let options = HttpOptions {
        idle_timeout: SHORT,
        ..options()
    };
    let backend = Fake::new();
    let server = Server::with(&backend, options).await;
    let mut fresh = Client::connect(server.address).await;
    let mut used = Client::connect(server.address).await;
    used.send(get("/healthz")).await;
    assert_eq!(used.receive().await.status, 200);
    fresh.closed().await;
    used.closed().await;

    // A connection with an open request is not idle.
    backend.gate.forget_permits(1 << 20);
    let mut busy = Client::connect(server.address).await;
    busy.send(post("/v1/users", "", USER)).await;
    let mut idle = Client::connect(server.address).await;
    idle.closed().await;
    backend.gate.add_permits(1);
    assert_eq!(busy.receive().await.status, 201);
}

#[tokio::test]
async fn an_unread_answer_times_out() {
    let backend = Fake::new();
    // The answer is far longer than the buffers of two sockets.
    let message = |seq| ChatMessage {
        room_id: 1,
        seq,
        author: 1,
        sent_at_ms: 0,
        body: vec![b'x'; 64 << 10].into(),
    };
    backend.reads(Ok((
        Ok(Answer::Messages((0..500).map(message).collect())),
        1,
    )));
    let options = HttpOptions {
        idle_timeout: SHORT,
        ..options()
    };
    let server = Server::with(&backend, options).await;
    let mut client = Client::connect(server.address).await;
    client.send(get("/v1/rooms/1/messages")).await;
    server
        .until_metrics("connections_timed_out_total 1\n")
        .await;
    drop(client);
}

#[tokio::test]
async fn connections_beyond_the_limit_get_503() {
    let backend = Fake::new();
    let options = HttpOptions {
        max_connections: 3,
        ..options()
    };
    let server = Server::with(&backend, options).await;
    let mut first = Vec::new();
    for _ in 0..3 {
        let mut client = Client::connect(server.address).await;
        client.send(get("/healthz")).await;
        assert_eq!(client.receive().await.status, 200);
        first.push(client);
    }
    for _ in 0..3 {
        let mut client = Client::connect(server.address).await;
        let reply = client.receive().await;
        reply.assert_problem("full", 503, "overloaded", &["too many connections"]);
        client.closed().await;
    }
    // The open connections still work, and a new one is accepted after one of them is closed.
    for client in &mut first {
        client.send(get("/healthz")).await;
        assert_eq!(client.receive().await.status, 200);
    }
    drop(first.pop());
    soon("a connection is accepted", async {
        loop {
            let mut client = Client::connect(server.address).await;
            client.send(get("/healthz")).await;
            if client.receive().await.status == 200 {
                break;
            }
        }
    })
    .await;
}

/// Opens a connection, and returns it with the status of its first request.
async fn connect_and_ask(server: &Server, request: String) -> (Client, u16) {
    let mut client = Client::connect(server.address).await;
    client.send(request).await;
    let status = client.receive().await.status;
    (client, status)
}

fn forwarded_write() -> String {
    post("/v1/users", "telegraft-forwarded: 1\r\n", USER)
}

#[tokio::test]
async fn a_crowded_leader_keeps_the_idle_link_of_a_follower() {
    let options = HttpOptions {
        max_connections: 8,
        crowded_idle_timeout: SHORT,
        ..options()
    };
    let server = Server::with(&Fake::new(), options).await;
    let (mut link, _) = connect_and_ask(&server, forwarded_write()).await;
    let mut idle = Vec::new();
    for _ in 0..6 {
        idle.push(connect_and_ask(&server, get("/healthz")).await.0);
    }
    // The link has been idle for longer than this connection, which the server closes.
    assert!(idle[0].try_receive().await.is_none());
    link.send(forwarded_write()).await;
    assert_eq!(link.receive().await.status, 201);
}

#[tokio::test]
async fn links_of_followers_leave_the_last_places_to_clients() {
    let options = HttpOptions {
        max_connections: 16,
        ..options()
    };
    let server = Server::with(&Fake::new(), options).await;
    let mut links = Vec::new();
    for _ in 0..14 {
        let (link, status) = connect_and_ask(&server, forwarded_write()).await;
        assert_eq!(status, 201);
        links.push(link);
    }
    let (mut refused, status) = connect_and_ask(&server, forwarded_write()).await;
    assert_eq!(status, 503);
    assert!(refused.try_receive().await.is_none());
    let (_client, status) = connect_and_ask(&server, get("/healthz")).await;
    assert_eq!(status, 200);
    links[0].send(forwarded_write()).await;
    assert_eq!(links[0].receive().await.status, 201);
}

#[tokio::test]
async fn idle_connections_are_closed_sooner_near_the_limit() {
    let options = HttpOptions {
        max_connections: 64,
        crowded_idle_timeout: SHORT,
        ..options()
    };
    let server = Server::with(&Fake::new(), options).await;
    let mut idle = Vec::new();
    for _ in 0..64 {
        idle.push(Client::connect(server.address).await);
    }
    soon("a connection is accepted", async {
        let mut served = 0;
        while served < 64 {
            let mut client = Client::connect(server.address).await;
            client.send(get("/healthz")).await;
            if let Some(reply) = client.try_receive().await {
                served += u32::from(reply.status == 200);
            }
        }
    })
    .await;
    // The server has closed some of the idle connections.
    let is_closed = |client: &mut Client| matches!(client.stream().try_read(&mut [0]), Ok(0));
    let closed = idle.iter_mut().map(is_closed).filter(|it| *it).count();
    assert!(closed > 0);
}

#[tokio::test]
async fn requests_are_served_beside_thousands_of_idle_connections() {
    let server = Server::with(&Fake::new(), options()).await;
    let mut idle = Vec::new();
    // Both ends of each connection are in this process, so its limit of open files may end the loop
    // early.
    while idle.len() < 2000 {
        match tokio::net::TcpStream::connect(server.address).await {
            Ok(stream) => idle.push(stream),
            Err(_) => break,
        }
    }
    assert!(idle.len() > 100);
    idle.truncate(idle.len() - 20);
    for _ in 0..10 {
        assert_eq!(server.post("/v1/users", USER).await.status, 201);
    }
}

#[tokio::test]
async fn pipelined_requests_are_answered_in_order() {
    let backend = Fake::new();
    let server = Server::with(&backend, options()).await;
    let mut client = Client::connect(server.address).await;
    let mut requests = String::new();
    for number in 0..50 {
        match number % 3 {
            0 => requests.push_str(&post("/v1/users", "", USER)),
            1 => requests.push_str(&get("/healthz")),
            _ => requests.push_str(&get("/nowhere")),
        }
    }
    // The pieces do not end where the requests do.
    for piece in requests.as_bytes().chunks(997) {
        client.send(piece).await;
    }
    client.finish().await;
    for number in 0..50 {
        let expected = [201, 200, 404][number % 3];
        assert_eq!(client.receive().await.status, expected, "{number}");
    }
    client.closed().await;
    assert_eq!(backend.take_writes().len(), 17);
}

#[tokio::test]
async fn incomplete_requests_of_closed_connections_do_nothing() {
    let backend = Fake::new();
    let server = Server::with(&backend, options()).await;
    let request = post("/v1/users", "", USER);
    for length in 0..request.len() {
        let mut client = Client::connect(server.address).await;
        client.send(&request[..length]).await;
        if length % 2 == 0 {
            client.finish().await;
            while client.try_receive().await.is_some() {}
        }
    }
    assert!(backend.take_writes().is_empty());
    assert_eq!(server.send(&request).await.status, 201);

    // A client may close its sending side after a request and wait for the answer.
    let mut client = Client::connect(server.address).await;
    client.send(&request).await;
    client.finish().await;
    assert_eq!(client.receive().await.status, 201);
    client.closed().await;
}

#[tokio::test]
async fn a_request_and_a_half_close_may_arrive_during_a_write() {
    let backend = Fake::new();
    backend.gate.forget_permits(usize::MAX);
    let server = Server::start(&backend).await;
    let mut client = Client::connect(server.address).await;
    client.send(post("/v1/users", "", USER)).await;
    backend.write_arrived().await;
    client.send(post("/v1/users", "", USER)).await;
    client.finish().await;
    for _ in 0..2 {
        // During this round trip, the server looks for a FIN on the busy connection.
        assert_eq!(server.get("/healthz").await.status, 200);
        backend.gate.add_permits(1);
        assert_eq!(client.receive().await.status, 201);
    }
    client.closed().await;
}

#[tokio::test]
async fn stopping_answers_open_requests() {
    let backend = Fake::new();
    backend.gate.forget_permits(1 << 20);
    let mut server = Server::with(&backend, options()).await;
    let address = server.address;
    let mut idle = Client::connect(address).await;
    idle.send(get("/healthz")).await;
    assert_eq!(idle.receive().await.status, 200);
    let mut busy = Vec::new();
    for _ in 0..3 {
        let mut client = Client::connect(address).await;
        client.send(post("/v1/users", "", USER)).await;
        backend.write_arrived().await;
        busy.push(client);
    }
    server.stop();
    idle.closed().await;
    assert!(
        tokio::net::TcpStream::connect(address).await.is_err(),
        "the server still accepts connections"
    );
    backend.gate.add_permits(3);
    for client in &mut busy {
        let reply = client.receive().await;
        assert_eq!(reply.status, 201);
        assert_eq!(reply.header("connection"), Some("close"));
        client.closed().await;
    }
    server.stopped().await;
}

#[tokio::test]
async fn stopping_ends_at_the_drain_timeout() {
    let backend = Fake::new();
    backend.gate.forget_permits(1 << 20);
    let options = HttpOptions {
        drain_timeout: SHORT,
        ..options()
    };
    let mut server = Server::with(&backend, options).await;
    let mut stuck = Client::connect(server.address).await;
    stuck.send(post("/v1/users", "", USER)).await;
    backend.write_arrived().await;
    let mut half = Client::connect(server.address).await;
    half.send("GET /healthz HT").await;
    server.stop();
    server.stopped().await;
    stuck.closed().await;
    half.closed().await;
}

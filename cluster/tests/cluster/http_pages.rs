//! Long pages: they are complete, have the form of short ones, and do not delay other requests.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;
use std::time::Duration;

use bytes::Bytes;
use serde_json::{Value, json};
use telegraft_cluster::chat::{Answer, ChatMessage};
use telegraft_cluster::http::{HttpOptions, MessageStream, Refusal};

use crate::http_support::{Client, Fake, Server, TIMEOUT, get, soon};

const PATH: &str = "/v1/rooms/7/messages?after=0&limit=1000";
/// The number of messages in a page that does not fit into a connection's buffers.
const LONG: u64 = 1000;

fn message(seq: u64, text: &str) -> ChatMessage {
    ChatMessage {
        room_id: 7,
        seq,
        author: 2,
        sent_at_ms: 1_700_000_000_000,
        body: Bytes::copy_from_slice(text.as_bytes()),
    }
}

/// A page of `count` messages of 60 kB.
fn long_page(count: u64) -> MessageStream {
    let text = "long ".repeat(12_000);
    MessageStream::new((1..=count).map(move |seq| Ok(message(seq, &text))), None)
}

fn shown(seq: u64, text: &str) -> Value {
    json!({"seq": seq, "author": 2, "body": text, "sent_at": 1_700_000_000_000_u64})
}

#[tokio::test]
async fn long_pages_are_complete() {
    let backend = Fake::new();
    let server = Server::start(&backend).await;
    let mut client = Client::connect(server.address).await;
    // Quotes and control characters become longer in JSON.
    let text = "\u{1}\"é\"".repeat(10_000);
    for count in [1, 3, 4, 5, 40, 100] {
        let messages: Vec<_> = (1..=count).map(|seq| message(seq, &text)).collect();
        let shown: Vec<_> = (1..=count).map(|seq| shown(seq, &text)).collect();
        backend.reads(Ok((Ok(Answer::Messages(messages.clone())), 9)));
        client.send(get(PATH)).await;
        let page = client.receive().await;
        assert_eq!(page.status, 200);
        assert_eq!(page.header("content-type"), Some("application/json"));
        assert!(page.text().starts_with("{\"messages\":[{\"seq\":1,"));
        assert!(page.text().ends_with("],\"applied_index\":9}"));
        let whole = json!({"messages": shown, "applied_index": 9});
        assert!(page.json() == whole, "{count} messages");

        let cursor = 77;
        backend.reads(Ok((Ok(Answer::Inbox { messages, cursor }), 9)));
        client.send(get("/v1/users/2/inbox?limit=1000")).await;
        let inbox = client.receive().await.json();
        assert_eq!(inbox["messages"].as_array().unwrap().len() as u64, count);
        assert_eq!(inbox["messages"][0]["room_id"], 7);
        assert_eq!(
            (&inbox["cursor"], &inbox["applied_index"]),
            (&json!("77"), &json!(9))
        );
    }
}

#[tokio::test]
async fn a_short_page_from_the_log_has_a_content_length() {
    let backend = Fake::new();
    let server = Server::start(&backend).await;
    let short = || MessageStream::new((1..=2).map(|seq| Ok(message(seq, "hi"))), None);
    *backend.page.lock().unwrap() = Some(Box::new(short));
    let page = server.get(PATH).await;
    let length = page.body.len().to_string();
    assert_eq!(page.header("content-length"), Some(&*length));
    let messages = [shown(1, "hi"), shown(2, "hi")];
    assert_eq!(
        page.json(),
        json!({"messages": messages, "applied_index": 5})
    );
}

#[tokio::test]
async fn head_of_a_long_page_sends_no_body() {
    let backend = Fake::new();
    let server = Server::start(&backend).await;
    *backend.page.lock().unwrap() = Some(Box::new(|| long_page(LONG)));
    let mut client = Client::connect(server.address).await;
    for _ in 0..2 {
        client.send(get(PATH).replace("GET", "HEAD")).await;
        let head = client.receive_head().await;
        assert_eq!(head.status, 200);
        assert_eq!(head.header("content-type"), Some("application/json"));
    }
    client.send(get("/healthz")).await;
    assert_eq!(client.receive().await.text(), r#"{"status":"ok"}"#);
}

/// The server and this test share one thread, as the parts of a replica do.
#[tokio::test]
async fn reading_a_page_does_not_block_other_requests() {
    let backend = Fake::new();
    let server = Server::start(&backend).await;
    let (finish_read, reads) = mpsc::channel::<()>();
    let reads = Arc::new(std::sync::Mutex::new(reads));
    *backend.page.lock().unwrap() = Some(Box::new(move || {
        let reads = Arc::clone(&reads);
        let read = move |seq| {
            reads.lock().unwrap().recv_timeout(TIMEOUT).unwrap();
            Ok(message(seq, "read"))
        };
        MessageStream::new((1..=2).map(read), None)
    }));
    let mut reader = Client::connect(server.address).await;
    reader.send(get(PATH)).await;
    for _ in 0..2 {
        assert_eq!(server.get("/healthz").await.status, 200);
        finish_read.send(()).unwrap();
    }
    let page = reader.receive().await;
    assert_eq!(page.json()["messages"].as_array().unwrap().len(), 2);
}

#[tokio::test]
async fn storage_error_in_a_page_gives_500_or_truncates_the_response() {
    let backend = Fake::new();
    let server = Server::start(&backend).await;
    let broken_after = |count| {
        let text = "x".repeat(60_000);
        let lost = Err(Refusal::Storage(
            "the checksum of entry 9 is wrong".to_owned(),
        ));
        let read = (1..=count).map(move |seq| Ok(message(seq, &text)));
        MessageStream::new(read.chain([lost]), None)
    };
    // The error occurs in the first piece: the client gets a problem document.
    *backend.page.lock().unwrap() = Some(Box::new(move || broken_after(1)));
    let reply = server.get(PATH).await;
    reply.assert_problem("at once", 500, "storage", &["entry 9"]);

    *backend.page.lock().unwrap() = Some(Box::new(move || broken_after(100)));
    let mut client = Client::connect(server.address).await;
    client.send(get(PATH)).await;
    let received = client.rest().await;
    assert!(received.starts_with(b"HTTP/1.1 200 OK\r\n"));
    assert!(received.len() > 1_000_000, "{} bytes", received.len());
    assert!(
        !received.ends_with(b"0\r\n\r\n"),
        "the answer looks complete"
    );
}

#[tokio::test]
async fn a_client_that_does_not_read_its_page_is_disconnected() {
    let backend = Fake::new();
    let options = HttpOptions {
        idle_timeout: Duration::from_millis(300),
        ..HttpOptions::default()
    };
    let server = Server::with(&backend, options).await;
    let read = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&read);
    *backend.page.lock().unwrap() = Some(Box::new(move || {
        let (count, text) = (Arc::clone(&count), "x".repeat(60_000));
        let read = move |seq| {
            count.fetch_add(1, Ordering::Relaxed);
            Ok(message(seq, &text))
        };
        MessageStream::new((1..=LONG).map(read), None)
    }));
    let mut client = Client::connect(server.address).await;
    client.send(get(PATH)).await;
    server
        .until_metrics("connections_timed_out_total 1\n")
        .await;
    let made = read.load(Ordering::Relaxed) as u64;
    assert!(made < LONG, "all {made} messages were read without need");
    let received = client.rest().await;
    assert!(
        !received.ends_with(b"0\r\n\r\n"),
        "the answer looks complete"
    );
}

#[tokio::test]
async fn unread_pages_take_a_bounded_amount_of_memory() {
    /// The most pages that may be sent at once.
    const MAX_PAGES: usize = 64;
    let backend = Fake::new();
    let server = Server::start(&backend).await;
    *backend.page.lock().unwrap() = Some(Box::new(|| long_page(LONG)));
    let mut open = Vec::new();
    for _ in 0..MAX_PAGES {
        let mut client = Client::connect(server.address).await;
        client.send(get(PATH)).await;
        client.begins().await;
        open.push(client);
    }
    let reply = server.get(PATH).await;
    reply.assert_problem("one more", 503, "overloaded", &["long answers"]);
    // Short pages are still served.
    let short = || MessageStream::new((1..=2).map(|seq| Ok(message(seq, "hi"))), None);
    *backend.page.lock().unwrap() = Some(Box::new(short));
    assert_eq!(server.get(PATH).await.status, 200);

    *backend.page.lock().unwrap() = Some(Box::new(|| long_page(10)));
    drop(open);
    let again = async { while server.get(PATH).await.status == 503 {} };
    soon("long pages are served again", again).await;
}

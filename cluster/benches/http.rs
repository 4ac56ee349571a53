//! How long the HTTP server takes to read, check and answer a request, beside a bare server of hyper that
//! always gives the same answer.
//!
//! `cargo bench --bench http`
//!
//! One connection sends one request after the other, and server and client share a thread. So a time includes
//! the way through the kernel, which is the same for both servers.

#![allow(missing_docs, clippy::unwrap_used, reason = "a benchmark may panic")]

use std::convert::Infallible;
use std::fmt::Write as _;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use criterion::{BenchmarkId, Criterion, criterion_group, criterion_main};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use telegraft_cluster::http::{HttpOptions, Null, serve};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::{Builder, Runtime};

fn runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().unwrap()
}

/// Returns the text of a request.
fn request(method: &str, path: &str, body: &str) -> String {
    let mut text = format!("{method} {path} HTTP/1.1\r\nhost: localhost\r\n");
    if !body.is_empty() {
        let length = body.len();
        write!(
            text,
            "content-type: application/json\r\ncontent-length: {length}\r\n"
        )
        .unwrap();
    }
    text + "\r\n" + body
}

struct Client {
    stream: TcpStream,
    answer: Vec<u8>,
}

impl Client {
    async fn connect(address: SocketAddr) -> Self {
        let stream = TcpStream::connect(address).await.unwrap();
        stream.set_nodelay(true).unwrap();
        let answer = vec![0; 64 << 10];
        Client { stream, answer }
    }

    /// Sends a request, and reads its answer. Returns the length of the answer's body.
    async fn ask(&mut self, request: &str) -> usize {
        self.stream.write_all(request.as_bytes()).await.unwrap();
        let mut end = 0;
        loop {
            let read = self.stream.read(&mut self.answer[end..]).await.unwrap();
            assert!(read > 0, "the server closed the connection");
            end += read;
            if let Some((head, body)) = lengths(&self.answer[..end]) {
                assert!(self.answer.starts_with(b"HTTP/1.1 20"));
                if end == head + body {
                    return body;
                }
            }
        }
    }
}

/// Returns the lengths of an answer's head and body, or none if the head is not complete.
fn lengths(answer: &[u8]) -> Option<(usize, usize)> {
    let end = answer.windows(4).position(|four| four == b"\r\n\r\n")?;
    let head = std::str::from_utf8(&answer[..end]).unwrap();
    let (_, length) = head.split_once("content-length: ").unwrap();
    let length = length.split("\r\n").next().unwrap();
    Some((end + 4, length.parse().unwrap()))
}

/// Starts the chat's server with the null system behind it.
async fn chat() -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let backend = Arc::new(Null::new(format!("http://{address}")));
    let never = std::future::pending();
    tokio::spawn(serve(listener, backend, HttpOptions::default(), never));
    address
}

/// Starts a server that reads each request and answers with `answer`.
async fn bare(answer: Bytes) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        let (stream, _) = listener.accept().await.unwrap();
        stream.set_nodelay(true).unwrap();
        let service = service_fn(move |request: Request<Incoming>| {
            let answer = Full::new(answer.clone());
            async move {
                request.into_body().collect().await.unwrap();
                Ok::<_, Infallible>(Response::new(answer))
            }
        });
        let io = TokioIo::new(stream);
        http1::Builder::new()
            .serve_connection(io, service)
            .await
            .unwrap();
    });
    address
}

fn http(criterion: &mut Criterion) {
    let runtime = runtime();
    let text = "b".repeat(128);
    let send = request(
        "POST",
        "/v1/rooms/1/messages",
        &format!(r#"{{"author":1,"body":"{text}"}}"#),
    );
    let read = request("GET", "/v1/rooms/1/messages?limit=50", "");
    let mut client = runtime.block_on(async {
        let mut client = Client::connect(chat().await).await;
        client
            .ask(&request("POST", "/v1/users", r#"{"name":"user"}"#))
            .await;
        let room = r#"{"name":"room","creator":1}"#;
        client.ask(&request("POST", "/v1/rooms", room)).await;
        for _ in 0..50 {
            client.ask(&send).await;
        }
        client
    });

    let mut group = criterion.benchmark_group("http");
    for (name, request) in [("send", &send), ("read-50", &read)] {
        let length = runtime.block_on(client.ask(request));
        group.bench_function(BenchmarkId::new("telegraft", name), |bencher| {
            bencher.iter(|| runtime.block_on(client.ask(request)));
        });

        let mut client = runtime
            .block_on(async { Client::connect(bare(vec![b'x'; length].into()).await).await });
        group.bench_function(BenchmarkId::new("bare-hyper", name), |bencher| {
            bencher.iter(|| runtime.block_on(client.ask(request)));
        });
    }
    group.finish();
}

criterion_group!(benches, http);
criterion_main!(benches);

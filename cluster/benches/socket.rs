//! How long the server takes for sends on a WebSocket, and for delivering a message to many subscriptions.
//!
//! `cargo bench --bench socket`
//!
//! Server and client share a thread, so a time includes the client and the way through the kernel.

#![allow(missing_docs, clippy::unwrap_used, reason = "a benchmark may panic")]

use std::sync::Arc;
use std::time::Duration;

use criterion::{BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use futures_util::{SinkExt as _, StreamExt as _};
use telegraft_cluster::chat::Action;
use telegraft_cluster::env::{BoxFuture, Env, Listener, Stream};
use telegraft_cluster::http::{Backend, HttpOptions, Null, serve};
use telegraft_cluster::node::{self, Settings};
use telegraft_cluster::raft::Configuration;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::{Builder, Runtime};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{WebSocketStream, client_async};

struct Client(WebSocketStream<TcpStream>);

impl Client {
    /// Serves a backend with one user and one room, and connects to it.
    async fn of(backend: impl Backend) -> Self {
        let name = || "a".to_owned();
        let room = Action::CreateRoom {
            name: name(),
            description: name(),
            creator: 1,
        };
        for action in [Action::CreateUser { name: name() }, room] {
            backend
                .write(action, None, Duration::from_secs(5))
                .await
                .unwrap();
        }
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let never = std::future::pending();
        tokio::spawn(serve(
            listener,
            Arc::new(backend),
            HttpOptions::default(),
            never,
        ));
        let stream = TcpStream::connect(address).await.unwrap();
        stream.set_nodelay(true).unwrap();
        let url = format!("ws://{address}/v1/socket");
        Client(client_async(url, stream).await.unwrap().0)
    }

    /// Sends the frames with one flush, and reads until `count` answers contain `expected`.
    async fn ask(&mut self, frames: &[Message], count: usize, expected: &str) {
        for frame in frames {
            self.0.feed(frame.clone()).await.unwrap();
        }
        self.0.flush().await.unwrap();
        let mut found = 0;
        while found < count {
            let answer = self.0.next().await.unwrap().unwrap();
            let answer = answer.to_text().unwrap();
            assert!(answer.contains(r#""status":20"#), "{answer}");
            found += usize::from(answer.contains(expected));
        }
    }
}

/// The peers of a cluster of one.
#[derive(Debug)]
struct NoPeers;

impl Listener for NoPeers {
    fn accept(&self) -> BoxFuture<'_, std::io::Result<Box<dyn Stream>>> {
        Box::pin(std::future::pending())
    }
}

fn runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().unwrap()
}

fn send(id: usize) -> Message {
    let body = "b".repeat(128);
    format!(r#"{{"id":{id},"op":"send","room_id":1,"author":1,"body":"{body}"}}"#).into()
}

fn sends(criterion: &mut Criterion) {
    let runtime = runtime();
    let mut client = runtime.block_on(Client::of(Null::new("http://bench".to_owned())));
    let mut group = criterion.benchmark_group("socket");
    for count in [1, 64, 1024] {
        let frames: Vec<Message> = (0..count).map(send).collect();
        group.throughput(Throughput::Elements(count as u64));
        group.bench_function(BenchmarkId::new("send", count), |bencher| {
            bencher.iter(|| runtime.block_on(client.ask(&frames, count, "seq")));
        });
    }
    group.finish();
}

/// One replica with a real log: a send, its sync, and a page for each subscription.
fn fan_out(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("socket");
    for count in [1, 100, 5000] {
        let (runtime, data) = (runtime(), tempfile::tempdir().unwrap());
        let mut members = Configuration::default();
        members.voters.insert(1, "127.0.0.1:1".to_owned());
        let settings = Settings {
            bootstrap: true,
            ..Settings::new(1, "bench", members, data.path().join("1"))
        };
        let (node, mut client) = runtime.block_on(async {
            let started = node::start(Env::system().unwrap(), settings, Box::new(NoPeers));
            let node = started.await.unwrap().node;
            while node.ready().is_err() {
                tokio::task::yield_now().await;
            }
            let mut client = Client::of(node.clone()).await;
            let subscribe = |id| format!(r#"{{"id":{id},"op":"subscribe","room_id":1}}"#).into();
            let frames: Vec<Message> = (1..=count).map(subscribe).collect();
            client.ask(&frames, count, "messages").await;
            (node, client)
        });
        let frames = [send(0)];
        group.throughput(Throughput::Elements(count as u64));
        group.bench_function(BenchmarkId::new("fan-out", count), |bencher| {
            bencher.iter(|| runtime.block_on(client.ask(&frames, count, "author")));
        });
        node.stop();
    }
    group.finish();
}

criterion_group!(benches, sends, fan_out);
criterion_main!(benches);

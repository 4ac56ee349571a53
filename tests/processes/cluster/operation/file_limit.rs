//! Replicas with a low hard limit of open files, and more clients than it allows.

use std::fs;
use std::net::TcpStream;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use serde_json::json;
use telegraft_formats::results::{Measurement, Measures, ResultDir, RunLine};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_tungstenite::tungstenite::{self, Message, WebSocket};

use super::replica::{Replica, SHORT_SEGMENTS};
use super::site::Site;
use crate::chat::{Chat, http, post};
use crate::harness::{BINARY, TIMEOUT, slot, until};
use crate::runs::Running;

const FILE_LIMIT: usize = 192;
/// The log keeps up to this many segments open for reads, so clients must leave room for them.
const OPEN_SEGMENTS: usize = 32;
/// More HTTP clients than a replica accepts.
const CLIENTS: usize = 100;
const MESSAGE_BYTES: usize = 2000;
/// These sends fill nine segments, and exceed the retention limit four times.
const SENDS: usize = 600;

/// Opens a WebSocket, and buffers a subscription and as many sends as are forwarded at once.
fn busy_socket(replica: &Replica, chat: &Chat) -> WebSocket<TcpStream> {
    let address = replica.http_port.address();
    let stream = TcpStream::connect(&address).expect("it listens");
    let url = format!("ws://{address}/v1/socket");
    let (mut socket, _) = tungstenite::client(url, stream).expect("a handshake");
    let subscribe = json!({"id": "all", "op": "subscribe", "room_id": chat.room});
    let send = |id| json!({"id": id, "op": "send", "room_id": chat.room, "author": chat.user, "body": "hi"});
    for frame in [subscribe].into_iter().chain((0..64).map(send)) {
        socket
            .write(Message::text(frame.to_string()))
            .expect("it is open");
    }
    socket
}

async fn send_forever(chat: Chat, patience: Duration, acknowledged: Arc<AtomicUsize>) {
    let url = format!("{}{}", chat.urls[0], chat.messages_path());
    let message = chat.message(&"x".repeat(MESSAGE_BYTES));
    let client = http();
    loop {
        match timeout(patience, post(&client, &url, None, &message)).await {
            Ok(Ok(answer)) if answer.status == 201 => {
                acknowledged.fetch_add(1, Ordering::Relaxed);
            }
            _ => sleep(Duration::from_millis(200)).await,
        }
    }
}

fn open_files(replica: &Replica) -> usize {
    fs::read_dir(format!("/proc/{}/fd", replica.pid())).map_or(0, Iterator::count)
}

/// Floods the followers, and then the leader too. `delay` makes a write outlast impatient clients.
async fn survives_a_flood(delay: &str) {
    let site = Site::with_file_limit(FILE_LIMIT).await;
    let options = [SHORT_SEGMENTS, "--retain-bytes=300kB", delay];
    let (mut replicas, mut room) = site.cluster::<3>(&options).await;
    let mut sockets = Vec::new();
    for replica in &replicas {
        sockets.extend((0..3).map(|_| busy_socket(replica, &room.client(&[replica]))));
    }
    for socket in &mut sockets {
        socket.flush().expect("it is open");
    }

    let mut clients = JoinSet::new();
    let acknowledged = Arc::new(AtomicUsize::new(0));
    for targets in [1..3, 0..1] {
        for replica in &replicas[targets] {
            let patiences = [TIMEOUT, TIMEOUT, Duration::from_millis(120)];
            for patience in patiences.into_iter().cycle().take(CLIENTS) {
                let chat = room.client(&[replica]);
                clients.spawn(send_forever(chat, patience, Arc::clone(&acknowledged)));
            }
        }
        acknowledged.store(0, Ordering::Relaxed);
        until("the sends are acknowledged", async || {
            for replica in &mut replicas {
                replica.still_runs();
                let open = open_files(replica);
                assert!(open + OPEN_SEGMENTS <= FILE_LIMIT, "{open} open files");
            }
            (acknowledged.load(Ordering::Relaxed) >= SENDS / 2).then_some(())
        })
        .await;
    }
    for replica in &replicas {
        let checkpoint = replica.data_dir.join("checkpoint");
        until("a checkpoint", async || checkpoint.exists().then_some(())).await;
    }

    clients.shutdown().await;
    drop(sockets);
    for replica in &replicas {
        room.send(replica, "after the flood").await;
        assert!(!replica.log().contains("Too many open files"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_leave_the_log_its_descriptors() {
    survives_a_flood("--sync-time=70ms").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn bench_warns_of_more_clients_than_the_followers_can_forward_for() {
    let load = "send-only --replicas 3 --clients 480 --targets round-robin --rtt 300ms";
    let (stderr, measures) = bench_with_1024_files(load).await;
    for part in [
        "warning: with a limit of 1024 open files",
        "at most 219 clients",
    ] {
        assert!(stderr.contains(part), "{stderr}");
    }
    assert_eq!(measures.value(Measurement::LowFileLimit), Some(1024.0));
}

#[tokio::test(flavor = "multi_thread")]
async fn many_clients_that_seldom_wait_for_a_write_get_no_warning() {
    for load in ["read-heavy --reads 99%", "send-only --rate 300"] {
        let load = format!("{load} --replicas 3 --clients 300 --targets round-robin --rtt 10ms");
        let (stderr, measures) = bench_with_1024_files(&load).await;
        assert!(!stderr.contains("open files"), "{load}: {stderr}");
        assert_eq!(measures.value(Measurement::LowFileLimit), None, "{load}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_estimate_for_forwarding_does_not_cap_an_open_loop() {
    // By the estimate, the follower can forward for only 219 connections.
    let load = "send-only --rate 10 --replicas 3 --network world --placement virginia-tokyo-ohio \
                --leader-site virginia --client-site tokyo --targets any";
    let (_, measures) = bench_with_1024_files(load).await;
    let allowed = measures.value(Measurement::ConnectionsAllowed);
    assert!(allowed > Some(300.0), "{allowed:?} connections");
}

/// Makes one short run under a limit of 1,024 open files. Returns stderr and the measured columns.
async fn bench_with_1024_files(load: &str) -> (String, Measures) {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let bench = format!("bench {load} --trials 1 --warmup 100ms --duration 300ms --out out");
    let _slot = slot().await;
    let mut command = Command::new("sh");
    command.args(["-c", "ulimit -n 1024 && exec \"$@\"", "sh", BINARY]);
    command.args(bench.split(' ')).current_dir(&directory);
    let stderr = Running::start(&mut command).ended().await.stderr;
    let results = ResultDir::open(&directory.path().join("out"));
    let results = results.unwrap_or_else(|error| panic!("{error}: {stderr}"));
    let mut measures = Measures::default();
    let read = results.for_each(|_, line: RunLine| measures = line.measures);
    read.expect("runs.csv exists");
    (stderr, measures)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_timers_of_an_emulated_network_count_too() {
    survives_a_flood("--rtt=70ms").await;
}

//! Tests connections to the peer port that do not come from a proper peer.

use std::{assert_matches, fs};

use bytes::BytesMut;
use telegraft_cluster::node::wire::Welcome;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::chat::{Chat, Load, metric};
use crate::harness::{Cluster, until};

pub(crate) const VERSION: u32 = 1;
pub(crate) const KIND_APPEND_ENTRIES: u8 = 3;
const KIND_TIMEOUT_NOW: u8 = 8;
const KIND_HELLO: u8 = 11;
const KIND_STATUS_HELLO: u8 = 18;
const KIND_READ_HANGS: u8 = 23;
const ROLE_VOTER: u8 = 2;

/// Encodes a frame in the format of the peer protocol.
pub(crate) fn frame(kind: u8, body: &[u8]) -> Vec<u8> {
    let content = [&[kind], body].concat();
    let length = u32::try_from(content.len()).expect("a short frame");
    let crc = crc32c::crc32c(&content);
    [&length.to_le_bytes(), &crc.to_le_bytes(), &content[..]].concat()
}

/// The first message of a voter to another one.
#[derive(Clone)]
pub(crate) struct Hello {
    pub(crate) magic: [u8; 4],
    pub(crate) version: u32,
    pub(crate) cluster: String,
    pub(crate) from: u64,
    pub(crate) to: u64,
    pub(crate) directory: String,
}

impl Hello {
    pub(crate) fn bytes(&self) -> Vec<u8> {
        let text = |body: &mut Vec<u8>, text: &[u8]| {
            let length = u32::try_from(text.len()).expect("a short text");
            body.extend_from_slice(&length.to_le_bytes());
            body.extend_from_slice(text);
        };
        let mut status = vec![KIND_READ_HANGS];
        text(&mut status, self.cluster.as_bytes());
        status.extend_from_slice(&self.from.to_le_bytes());
        text(&mut status, self.directory.as_bytes());
        status.push(ROLE_VOTER);
        // It knows of no committed configuration, no directory of the receiver, and no address.
        status.extend_from_slice(&0_u64.to_le_bytes());
        status.push(ROLE_VOTER);
        text(&mut status, b"");
        status.push(0);

        let mut body = Vec::new();
        text(&mut body, &status);
        body.push(KIND_HELLO);
        body.extend_from_slice(&self.magic);
        body.extend_from_slice(&self.version.to_le_bytes());
        text(&mut body, self.cluster.as_bytes());
        body.extend_from_slice(&self.from.to_le_bytes());
        body.extend_from_slice(&self.to.to_le_bytes());
        text(&mut body, self.directory.as_bytes());
        text(&mut body, b"http://127.0.0.1:1");
        frame(KIND_STATUS_HELLO, &body)
    }

    /// Opens a connection that the receiver has accepted.
    pub(crate) async fn connect(&self, address: &str) -> TcpStream {
        let connect = async || TcpStream::connect(address).await.ok();
        let mut stream = until("the replica listens", connect).await;
        stream.write_all(&self.bytes()).await.expect("it listens");
        let mut input = BytesMut::new();
        loop {
            if let Some(answer) = Welcome::decode(&mut input).expect("an answer") {
                assert_matches!(answer, Welcome::Accepted { .. });
                return stream;
            }
            assert_ne!(stream.read_buf(&mut input).await.expect("it answers"), 0);
        }
    }
}

/// Sends `bytes` on a new connection, closes the sending half, and waits for the end of the connection.
async fn exchange(address: &str, bytes: &[u8]) {
    let mut stream = TcpStream::connect(address).await.expect("it listens");
    // The replica may close the connection before it has read everything.
    let _ = stream.write_all(bytes).await;
    let _ = stream.shutdown().await;
    let _ = stream.read_to_end(&mut Vec::new()).await;
}

fn name(reason: &str) -> String {
    format!("telegraft_peer_rejects_total{{reason=\"{reason}\"}}")
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_peers_are_dropped_and_counted_and_do_no_harm() {
    let mut cluster = Cluster::start(3).await;
    let chat = Chat::new(cluster.urls()).await;
    let load = Load::start(&chat, 4).await;
    load.wait_for_more(20).await;

    // The test uses the identity of a stopped replica, first correctly and then with mistakes.
    let stopped = cluster.follower().await;
    cluster.local.kill(stopped).await.expect("it is killed");
    let identity = cluster.replica(stopped).data_dir.join("identity.json");
    let identity = fs::read_to_string(identity).expect("an identity");
    let identity: serde_json::Value = serde_json::from_str(&identity).expect("it is JSON");
    let leader = cluster.leader().await;
    let term = async || metric(&chat.http, &cluster.replica(leader).url, "telegraft_term").await;
    let term_before = term().await;

    let target = cluster.replica(leader);
    let valid = Hello {
        magic: *b"TGPL",
        version: VERSION,
        cluster: identity["cluster_id"].as_str().expect("a name").to_owned(),
        from: stopped,
        to: target.id,
        directory: identity["directory_id"].as_str().expect("an id").to_owned(),
    };
    let hello = |change: fn(&mut Hello)| {
        let mut hello = valid.clone();
        change(&mut hello);
        hello.bytes()
    };
    drop(valid.connect(&target.peer).await);

    let garbage: Vec<u8> = (0..4096_u32).map(|byte| (byte * 31 % 251) as u8).collect();
    let then = |frame: &[u8]| [&valid.bytes(), frame].concat();
    let append = frame(KIND_APPEND_ENTRIES, &[0xff; 40]);
    let mut bad_sum = frame(KIND_TIMEOUT_NOW, &9_u64.to_le_bytes());
    bad_sum[4] ^= 1;
    let mut too_long = frame(KIND_TIMEOUT_NOW, &[]);
    too_long[..4].copy_from_slice(&u32::MAX.to_le_bytes());
    let cases: Vec<(&str, Vec<u8>, &str)> = vec![
        (
            "an HTTP client",
            b"GET / HTTP/1.1\r\n\r\n".to_vec(),
            "garbage",
        ),
        ("garbage", garbage.clone(), "garbage"),
        ("a long length", too_long.clone(), "garbage"),
        ("half a hello", valid.bytes()[..20].to_vec(), "io"),
        (
            "another magic",
            hello(|hello| hello.magic = *b"RAFT"),
            "not-a-peer",
        ),
        (
            "another version",
            hello(|hello| hello.version = 2),
            "wrong-version",
        ),
        (
            "another cluster",
            hello(|hello| hello.cluster = "another".to_owned()),
            "wrong-cluster",
        ),
        (
            "another receiver",
            hello(|hello| hello.to = 99),
            "wrong-node",
        ),
        ("a stranger", hello(|hello| hello.from = 99), "not-a-member"),
        (
            "another directory",
            hello(|hello| hello.directory = "another".to_owned()),
            "wrong-directory",
        ),
        ("a frame before the hello", append.clone(), "garbage"),
        ("garbage after the hello", then(&garbage), "garbage"),
        ("a long length after the hello", then(&too_long), "garbage"),
        ("a broken checksum", then(&bad_sum), "checksum"),
        ("entries of nonsense", then(&append), "garbage"),
        ("an unknown kind", then(&frame(200, &[0; 8])), "garbage"),
        ("no kind", then(&[0; 8]), "garbage"),
    ];
    for (what, bytes, reason) in cases {
        let name = name(reason);
        let before = metric(&chat.http, &target.url, &name).await;
        // This only returns once the replica has closed the connection.
        exchange(&target.peer, &bytes).await;
        let what = format!("{what} is counted as {reason}");
        until(&what, async || {
            (metric(&chat.http, &target.url, &name).await == before + 1.0).then_some(())
        })
        .await;
    }

    // The cluster is unaffected: leader and term are the same, and the stopped replica is accepted
    // again.
    load.wait_for_more(20).await;
    assert_eq!(cluster.leader().await, leader);
    assert_eq!(term().await, term_before);
    cluster
        .local
        .restart(stopped)
        .await
        .expect("it starts again");
    let sent = load.stop().await;
    chat.holds_exactly(&sent).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn silent_connections_are_closed() {
    let cluster = Cluster::start(1).await;
    let chat = Chat::new(cluster.urls()).await;
    let target = cluster.replica(1);
    let mut idle = Vec::new();
    for _ in 0..8 {
        idle.push(TcpStream::connect(&target.peer).await.expect("it listens"));
    }
    for stream in &mut idle {
        let mut byte = [0; 1];
        assert!(!matches!(stream.read(&mut byte).await, Ok(1..)));
    }
    let counted = metric(&chat.http, &target.url, &name("handshake-timeout")).await;
    assert_eq!(counted, 8.0);
}

//! Tests that data directories of earlier versions can be opened completely. Each directory in `tests/data` holds a cluster
//! of three replicas and the answers that its clients received.
//!
//! | directory | format | what it shows |
//! |---|---|---|
//! | `format-1` | 1 | a log alone, as revision fc826b0 wrote it |
//! | `format-2` | 2 | checkpoints, a log that begins later because messages were dropped, and changes of members |
//! | `changed-members` | 2 | checkpoints, dropped messages, and replica 4 in the place of 3, as revision e9169b5 wrote them |

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use serde::Deserialize;
use serde_json::{Value, json};
use telegraft_cluster::env::{
    BoxFuture, Env, FsDisk, Listener, Stream, SystemClock, TcpTransport, ThreadSpawner, Transport,
};
use telegraft_cluster::http::{self, HttpOptions};
use telegraft_cluster::log::Durability;
use telegraft_cluster::node::{
    Advertise, DEFAULT_SEGMENT_BYTES, Limits, Mailbox, Node, Running, Settings, start,
};
use telegraft_cluster::raft::Configuration;
use tempfile::TempDir;
use tokio::net::TcpListener;

use crate::chat::{Answer, get, http, post};
use crate::harness::{slot, until};

/// The contents of `expected.json`.
#[derive(Deserialize)]
struct Expected {
    users: BTreeMap<String, u64>,
    rooms: BTreeMap<String, u64>,
    messages: BTreeMap<String, Vec<Value>>,
    inbox_bob: usize,
    /// The key, room, author, body and first answer of each write.
    retries: Vec<(String, u64, u64, String, Value)>,
}

/// Connects to the replicas' current addresses. Their logs contain the addresses of the original
/// cluster.
#[derive(Debug)]
struct Redirected(BTreeMap<String, String>);

impl Transport for Redirected {
    fn connect(&self, address: String) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        match self.0.get(&address) {
            Some(current) => TcpTransport.connect(current.clone()),
            // A removed replica does not run.
            None => Box::pin(async { Err(io::ErrorKind::ConnectionRefused.into()) }),
        }
    }
}

#[derive(Debug)]
struct Accept(TcpListener);

impl Listener for Accept {
    fn accept(&self) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let (stream, _) = self.0.accept().await?;
            Ok(Box::new(stream) as Box<dyn Stream>)
        })
    }
}

async fn listen() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("it has one").to_string();
    (listener, address)
}

fn data(sample: &str) -> PathBuf {
    let name = format!("tests/data/{sample}");
    Path::new(env!("CARGO_MANIFEST_DIR")).join(name)
}

fn read_json<T: for<'a> Deserialize<'a>>(path: &Path) -> T {
    let text = std::fs::read_to_string(path).expect("a file");
    serde_json::from_str(&text).expect("it is JSON")
}

/// Starts the members in a data directory in this process, and returns them with their HTTP
/// addresses.
async fn start_all(dir: &Path) -> (Vec<Node>, Vec<String>) {
    let layout: Value = read_json(&dir.join("cluster.json"));
    let list = |name: &str| layout[name].as_array().into_iter().flatten();
    let places: Vec<&Value> = list("replicas")
        .chain(list("joined"))
        .filter(|place| list("removed").all(|id| *id != place["id"]))
        .collect();
    assert_eq!(places.len(), 3);
    let (mut peers, mut routes) = (Vec::new(), BTreeMap::new());
    for place in &places {
        let (listener, address) = listen().await;
        let recorded = place["peer_listen"].as_str().expect("an address");
        routes.insert(recorded.to_owned(), address);
        peers.push(listener);
    }
    let transport = Arc::new(Redirected(routes));
    let (mut nodes, mut urls) = (Vec::new(), Vec::new());
    for (place, listener) in places.iter().zip(peers) {
        let id = place["id"].as_u64().expect("a number");
        let data_dir = dir.join(format!("node-{id}"));
        let identity: Value = read_json(&data_dir.join("identity.json"));
        let (clients, address) = listen().await;
        let url = format!("http://{address}");
        let env = Env {
            clock: Arc::new(SystemClock),
            disk: Arc::new(FsDisk),
            transport: Arc::clone(&transport) as _,
            spawner: Arc::new(ThreadSpawner),
            seed: id,
            observer: None,
        };
        let cluster_id = identity["cluster_id"].as_str().expect("a name");
        let settings = Settings {
            url: Advertise::Url(url.clone()),
            mailbox: Mailbox::Lanes,
            durability: Durability::Fsync,
            segment_bytes: DEFAULT_SEGMENT_BYTES,
            background_allocation: true,
            limits: Limits::default(),
            ..Settings::new(id, cluster_id, Configuration::default(), data_dir)
        };
        let started = start(env, settings, Box::new(Accept(listener))).await;
        let Running { node, .. } = started.expect("it opens a released format");
        let backend = Arc::new(node.clone());
        let server = http::serve(
            clients,
            backend,
            HttpOptions::default(),
            std::future::pending(),
        );
        tokio::spawn(server);
        nodes.push(node);
        urls.push(url);
    }
    (nodes, urls)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_format_opens_completely() {
    opens_completely("format-1", "three-replicas").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_second_format_opens_completely() {
    opens_completely("format-2", "three-replicas").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_with_a_replaced_member_opens_completely() {
    opens_completely("changed-members", "changed-members").await;
}

/// The archive has one directory, of the same name.
async fn opens_completely(sample: &str, archive: &str) {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let unpacked = Command::new("tar")
        .arg("xzf")
        .arg(data(sample).join(format!("{archive}.tar.gz")))
        .arg("-C")
        .arg(dir.path())
        .status();
    assert!(unpacked.expect("tar runs").success());
    let expected: Expected = read_json(&data(sample).join("expected.json"));
    assert_eq!(expected.retries.len(), 10);
    let (nodes, urls) = start_all(&dir.path().join(archive)).await;

    let client = http();
    // Waits until the replica serves linearizable reads.
    let read = async |url: String| -> Answer {
        until(&url, async || {
            let answer = get(&client, &url).await.expect("it answers");
            (answer.status == 200).then_some(answer)
        })
        .await
    };
    let find = async |url: &str, kind: &str, name: &str| -> Answer {
        let mut found = reqwest::Url::parse(&format!("{url}/v1/{kind}")).expect("a URL");
        found.query_pairs_mut().append_pair("name", name);
        read(found.to_string()).await
    };
    // Reads before and after the retries, which must not write anything.
    for round in 0..2 {
        for url in &urls {
            for (name, id) in &expected.users {
                assert_eq!(find(url, "users", name).await.number("user_id"), *id);
            }
            for (name, id) in &expected.rooms {
                assert_eq!(find(url, "rooms", name).await.number("room_id"), *id);
                let page = format!("{url}/v1/rooms/{id}/messages?limit=1000");
                let page = read(page).await;
                let found = page.body["messages"].as_array().expect("messages");
                assert!(*found == expected.messages[name], "{name} in round {round}");
            }
            let bob = expected.users["bob"];
            let inbox = read(format!("{url}/v1/users/{bob}/inbox?limit=1000")).await;
            let inbox = inbox.body["messages"].as_array().expect("messages");
            assert_eq!(inbox.len(), expected.inbox_bob);
        }
        for (key, room, author, body, first_answer) in &expected.retries {
            let url = format!("{}/v1/rooms/{room}/messages", urls[round]);
            let message = json!({"author": author, "body": body});
            let again = post(&client, &url, Some(key), &message).await;
            let again = again.expect("it answers");
            assert_eq!((again.status, &again.body), (201, first_answer), "{key}");
        }
    }
    nodes.iter().for_each(Node::stop);
}

//! Tests a replica with ten thousand idle connections.

use std::time::Duration;

use telegraft_cluster::descriptors;
use telegraft_cluster::usage::anonymous_memory_bytes;
use telegraft_test_support::skip;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use crate::chat::{Chat, Load};
use crate::harness::Cluster;

const CONNECTIONS: usize = 10_000;
/// File descriptors for everything else in this process.
const SPARE: u64 = 2_000;
/// The largest memory per connection in the server, in bytes. Kernel buffers do not count.
const MEMORY_OF_ONE: u64 = 32 << 10;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Half of the connections send nothing, and the others send half a request. The replica must
/// accept all of them and still serve other clients.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn ten_thousand_idle_connections_do_not_stop_other_clients() {
    if descriptors::raise() < CONNECTIONS as u64 + SPARE {
        return skip(format!(
            "{CONNECTIONS} connections need more descriptors than are allowed"
        ));
    }
    let cluster = Cluster::start(1).await;
    let chat = Chat::new(cluster.urls()).await;
    let replica = cluster.replica(1);
    let before = anonymous_memory_bytes(replica.pid).expect("it runs");
    let address = replica.url.trim_start_matches("http://").to_owned();
    let mut idle = Vec::new();
    for number in 0..CONNECTIONS {
        let connecting = tokio::time::timeout(CONNECT_TIMEOUT, TcpStream::connect(&address));
        let mut stream = connecting.await.expect("in time").expect("it accepts");
        if number % 2 == 1 {
            let half = b"POST /v1/users HTTP/1.1\r\nhost: localhost\r\ncontent-le";
            stream.write_all(half).await.expect("it exists");
        }
        idle.push(stream);
    }

    let load = Load::start(&chat, 4).await;
    load.wait_for_more(200).await;
    let sent = load.stop().await;
    chat.holds_exactly(&sent).await;
    let after = anonymous_memory_bytes(replica.pid).expect("it runs");
    let each = after.saturating_sub(before) / CONNECTIONS as u64;
    println!("{each} bytes a connection");
    assert!(each < MEMORY_OF_ONE, "{each} bytes a connection");
    // Connections that sent nothing stay open.
    let open = |stream: &TcpStream| {
        let read = stream.try_read(&mut [0; 1]);
        read.is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock)
    };
    let silent = idle.iter().step_by(2).filter(|stream| open(stream)).count();
    assert_eq!(silent, CONNECTIONS / 2, "none was closed to make room");
}

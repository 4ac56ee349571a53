//! Runs a replica with its HTTP server, as `telegraft node` does. A client creates a user, and then stops the replica.
//!
//! ```sh
//! cargo run -p telegraft-cluster --example run_replica
//! ```

use std::collections::BTreeMap;
use std::error::Error;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::time::Duration;

use telegraft_cluster::log::Durability;
use telegraft_cluster::node::{self, DEFAULT_SEGMENT_BYTES, Mailbox, NodeOptions};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

const DEADLINE: Duration = Duration::from_secs(30);

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let directory = tempfile::tempdir()?;
    let (listen, peer_listen) = free_addresses()?;
    let options = NodeOptions {
        id: 1,
        listen,
        peer_listen,
        peers: BTreeMap::from([(1, peer_listen.to_string())]),
        data_dir: directory.path().to_owned(),
        bootstrap: true,
        advertise_url: None,
        cluster_id: None,
        mailbox: Mailbox::Lanes,
        durability: Durability::Fsync,
        insecure: false,
        segment_bytes: DEFAULT_SEGMENT_BYTES,
    };
    let (stop, stopped) = oneshot::channel::<()>();
    let replica = tokio::spawn(node::run(options, async {
        let _ = stopped.await;
    }));

    let user = timeout(DEADLINE, create_user(listen)).await;
    drop(stop);
    // If the replica has failed, its error explains the client's.
    replica.await??;
    println!("{}", user??);
    Ok(())
}

fn free_addresses() -> io::Result<(SocketAddr, SocketAddr)> {
    let clients = TcpListener::bind("127.0.0.1:0")?;
    let peers = TcpListener::bind("127.0.0.1:0")?;
    Ok((clients.local_addr()?, peers.local_addr()?))
}

/// Waits until the replica is ready, and creates a user.
async fn create_user(replica: SocketAddr) -> reqwest::Result<String> {
    let client = reqwest::Client::builder().no_proxy().build()?;
    loop {
        match client.get(format!("http://{replica}/readyz")).send().await {
            Ok(answer) if answer.status().is_success() => break,
            _ => sleep(Duration::from_millis(10)).await,
        }
    }
    let request = client
        .post(format!("http://{replica}/v1/users"))
        .header("content-type", "application/json")
        .body(r#"{"name":"Ada"}"#);
    request.send().await?.error_for_status()?.text().await
}

//! Impatient clients of a follower that is far from its leader.

use std::net::TcpStream;
use std::time::Duration;

use telegraft_testbed::LocalCluster;
use tempfile::TempDir;

use crate::cluster::tls::{ask, connect, make_certs, read};
use crate::harness::{Cluster, options, slot, until};

const ROUND_TRIP: Duration = Duration::from_millis(250);
/// A forwarded write takes two round trips, and at least three on a new connection.
const CLIENT_TIMEOUT: Duration = Duration::from_millis(720);

fn writes_in_time(url: &str, certs: Option<&str>) -> bool {
    let request = "POST /v1/sessions";
    let limit = |stream: &TcpStream| {
        stream
            .set_read_timeout(Some(CLIENT_TIMEOUT))
            .expect("a socket")
    };
    let response = if let Some(certs) = certs {
        let stream = connect(url, certs, None);
        limit(&stream.sock);
        ask(stream, request, &read(certs, "token"), "")
    } else {
        let stream = TcpStream::connect(url.trim_start_matches("http://")).expect("it listens");
        limit(&stream);
        ask(stream, request, "", "")
    };
    response.is_ok_and(|text| text.starts_with("HTTP/1.1 201"))
}

async fn follower_recovers(cluster: &Cluster, certs: Option<&str>, event: &str) {
    until(&format!("a write succeeds after {event}"), async || {
        let follower = cluster.replica(cluster.follower().await);
        writes_in_time(&follower.url, certs).then_some(())
    })
    .await;
}

async fn check_recovery(certs: Option<&str>) {
    let slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let mut options = options(dir.path(), 3);
    options.conditions.network.round_trip = ROUND_TRIP;
    options.certs = certs.map(Into::into);
    let local = LocalCluster::start(options).await.expect("it starts");
    let mut cluster = Cluster { local, dir, slot };
    follower_recovers(&cluster, certs, "a cold start").await;

    let follower = cluster.replica(cluster.follower().await);
    let leader = cluster.leader().await;
    cluster.local.pause(leader).await.expect("it runs");
    assert!(!writes_in_time(&follower.url, certs));
    cluster.local.resume(leader).await.expect("it is paused");
    follower_recovers(&cluster, certs, "a pause").await;

    let leader = cluster.leader().await;
    cluster.local.kill(leader).await.expect("it runs");
    cluster.wait_for_leader_except(&[leader]).await;
    cluster.local.restart(leader).await.expect("it starts");
    let url = cluster.replica(leader).url;
    let (_, address) = url.split_once("://").expect("a URL");
    until("it listens", async || TcpStream::connect(address).ok()).await;
    follower_recovers(&cluster, certs, "a leader change").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn writes_meet_their_timeout_again() {
    check_recovery(None).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn writes_meet_their_timeout_again_with_tls() {
    let dir = TempDir::new().expect("a directory");
    check_recovery(Some(&make_certs(dir.path(), "certs").await)).await;
}

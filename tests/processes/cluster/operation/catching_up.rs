//! Tests replicas that lack many entries.

use std::time::{Duration, Instant};

use super::replica::SHORT_SEGMENTS;
use super::site::Site;
use crate::chat::{Load, http, metric};
use crate::harness::until;

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_serves_reads_after_a_checkpoint_while_clients_write() {
    let site = Site::new().await;
    // A slow sync would be a pause in the writes, which this test must not have.
    let options = [
        SHORT_SEGMENTS,
        "--retain-messages=1000",
        "--durability=none",
    ];
    let ([first], mut room) = site.cluster(&options).await;
    room.send_long(&first, 3).await;
    let load = Load::start(&room.client(&[&first]), 2).await;
    let has_dropped = |status: &serde_json::Value| status["first_index"] != 1;
    first.status_when("it drops entries", has_dropped).await;

    let new = site.joining(2, &first, &options).await;
    let add = format!("add 2 --peer {}", new.peer());
    first.admin(&add).await.exits_with(0);
    new.logs("a checkpoint of replica").await;
    new.becomes_ready().await;
    // The count outlives the restart inside the process.
    assert!(metric(&http(), &new.url(), "telegraft_checkpoints_received_total").await >= 1.0);
    first.admin("transfer 2").await.exits_with(0);
    let newest = format!("{}?limit=1", room.client(&[]).messages_path());
    until("the new leader serves reads", async || {
        new.get(&newest).await.filter(|page| page.status == 200)
    })
    .await;
    load.wait_for_more(1).await;
    load.stop().await;
}

/// The follower with the hanging disk still answers heartbeats, and has more of the log than the other one.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn a_follower_that_the_majority_needs_is_not_throttled() {
    /// 30 MB. At the 2 MB a second of a spare follower, they take longer than [`LIMIT`].
    const MISSED: usize = 500;
    const LIMIT: Duration = Duration::from_secs(10);
    let site = Site::with_hanging_disks().await;
    let ([first, hanging, mut behind], mut room) = site.cluster(&[]).await;
    behind.kill();
    room.send_long(&first, MISSED).await;
    site.hang(&hanging, ".log");
    behind.start().await;
    let begun = Instant::now();
    room.send(&first, "this needs the follower that is behind")
        .await;
    assert!(begun.elapsed() < LIMIT, "{:?}", begun.elapsed());
}

//! Tests a disk that fails one fdatasync and then reports success again.

use std::fs;

use telegraft_testbed::{LocalCluster, LocalOptions};
use tempfile::TempDir;

use crate::chat::{Chat, Load, post};
use crate::harness::{Cluster, options, slot, until};
use crate::preload::{FAILING_FDATASYNC, Preloaded};

/// Starts a cluster on such disks.
async fn start(replicas: usize, programs: &TempDir) -> (Cluster, Preloaded) {
    let slot = slot().await;
    let program = Preloaded::compile(FAILING_FDATASYNC, programs.path());
    let dir = TempDir::new().expect("a directory for the cluster");
    let options = LocalOptions {
        binary: program.binary.clone(),
        ..options(dir.path(), replicas)
    };
    let local = LocalCluster::start(options).await;
    let local = local.expect("the cluster starts");
    (Cluster { local, dir, slot }, program)
}

/// After a failed sync, the replica stops with a reason and does not acknowledge the write. After a
/// restart, it has all acknowledged messages exactly once.
#[tokio::test(flavor = "multi_thread")]
async fn a_failed_sync_stops_the_process_and_is_never_retried() {
    let programs = TempDir::new().expect("a directory");
    let (mut cluster, program) = start(1, &programs).await;
    let chat = Chat::new(cluster.urls()).await;
    let load = Load::start(&chat, 2).await;
    load.wait_for_more(50).await;
    let mut sent = load.stop().await;
    let mut session = chat.session().await;

    let trigger = program.trigger(1);
    fs::write(&trigger, "").expect("it is written");
    let (key, text) = (session.next_key(), "into the gap");
    let url = format!("{}{}", chat.urls[0], chat.messages_path());
    let answer = post(&chat.http, &url, Some(&key), &chat.message(text)).await;
    assert!(
        !answer.as_ref().is_ok_and(|answer| answer.status < 300),
        "acknowledged without a sync: {answer:?}"
    );
    cluster.wait_for_log(1, "cannot sync").await;
    cluster
        .wait_for_log(1, "the log cannot be written any more")
        .await;
    assert!(!trigger.exists(), "a sync has failed");

    // The write may or may not have reached the disk. A retry settles this without writing twice.
    cluster.local.kill(1).await.expect("it is gone");
    cluster.local.restart(1).await.expect("it starts again");
    sent.push(chat.send(&key, text).await);
    chat.holds_exactly(&sent).await;
}

/// If the sync of the leader fails, the other two replicas continue without it.
#[tokio::test(flavor = "multi_thread")]
async fn a_leader_whose_sync_fails_stops_and_is_replaced() {
    let programs = TempDir::new().expect("a directory");
    let (mut cluster, program) = start(3, &programs).await;
    let chat = Chat::new(cluster.urls()).await;
    let load = Load::start(&chat, 4).await;
    load.wait_for_more(50).await;
    let leader = cluster.leader().await;
    fs::write(program.trigger(leader), "").expect("it is written");
    let ended = until("the leader has stopped", async || {
        cluster.local.ended().into_iter().next()
    });
    let (id, end) = ended.await;
    assert_eq!(id, leader, "{end}");
    assert!(end.contains("exit status: 1"), "{end}");
    assert!(end.contains("cannot sync"), "{end}");

    // This is more than the clients had open, so the new leader has accepted some of these writes.
    load.wait_for_more(50 + 4).await;
    assert_ne!(cluster.leader().await, leader);
    let started = cluster.local.restart(leader).await;
    started.expect("it starts again");
    let sent = load.stop().await;
    chat.holds_exactly(&sent).await;
}

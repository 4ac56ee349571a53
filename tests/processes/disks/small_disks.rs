//! Tests clusters on disks of a set size, which are filled and freed while the replicas run.

use std::fs;

use telegraft_test_support::skip;
use telegraft_testbed::{DiskLimit, can_mount};

use crate::chat::{Chat, post};
use crate::harness::Cluster;

const DISK_BYTES: u64 = 4 << 20;
const SEGMENT_BYTES: u64 = 256 << 10;
const TEXT_BYTES: usize = 10_000;
/// More messages than fit into two segments: the one in use and the one that is allocated in
/// advance.
const MAX_MESSAGES: u64 = 3 * SEGMENT_BYTES / TEXT_BYTES as u64;

#[tokio::test(flavor = "multi_thread")]
async fn filled_disks_refuse_writes_until_they_are_freed_and_are_unmounted_at_the_end() {
    if let Err(missing) = can_mount() {
        return skip(missing);
    }
    let mut cluster = Cluster::start_with(3, |options| {
        options.disk = Some(DiskLimit { bytes: DISK_BYTES });
        options.segment_bytes = Some(SEGMENT_BYTES);
    })
    .await;
    let mounts = || fs::read_to_string("/proc/self/mounts").expect("Linux provides this file");
    let dir = cluster.replica(1).data_dir.display().to_string();
    assert!(mounts().contains(&dir), "{dir} is mounted");

    let chat = Chat::new(cluster.urls()).await;
    let mut session = chat.session().await;
    let mut sent = vec![chat.send(&session.next_key(), "there is room").await];
    for id in 1..=3 {
        cluster.local.fill_disk(id).expect("it is filled");
    }
    let leader = cluster.leader().await;
    let path = format!("{}{}", cluster.replica(leader).url, chat.messages_path());
    let mut tried = 0;
    let mut unknown = Vec::new();
    loop {
        assert!(tried < MAX_MESSAGES, "the disk never runs full");
        tried += 1;
        let (key, text) = (session.next_key(), format!("{tried:<TEXT_BYTES$}"));
        let answer = post(&chat.http, &path, Some(&key), &chat.message(&text)).await;
        let answer = answer.expect("the leader answers");
        match answer.status {
            201 | 504 => unknown.push((key, text)),
            _ => {
                assert_eq!(answer.problem(), "disk-full", "{answer:?}");
                break;
            }
        }
    }
    for id in 1..=3 {
        cluster.local.free_disk(id).expect("it is freed");
        cluster.local.free_disk(id).expect("it can be freed twice");
    }
    // Messages that were acknowledged get the same answer again.
    for (key, text) in unknown {
        sent.push(chat.send(&key, &text).await);
    }
    sent.push(chat.send(&session.next_key(), "there is room again").await);
    chat.holds_exactly(&sent).await;

    // The disk's contents survive the replica's process.
    let follower = cluster.follower().await;
    cluster.local.kill(follower).await.expect("it is killed");
    cluster.local.restart(follower).await.expect("it starts");
    chat.holds_exactly(&sent).await;

    assert!(cluster.local.fill_disk(4).is_err(), "there is no fourth");
    let Cluster {
        local,
        dir: _dir,
        slot: _slot,
    } = cluster;
    local.stop().await.expect("it stops cleanly");
    assert!(!mounts().contains(&dir), "{dir} is still mounted");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_machines_own_disk_is_never_filled() {
    let mut cluster = Cluster::start(1).await;
    let error = cluster
        .local
        .fill_disk(1)
        .expect_err("the replica has no small disk");
    assert!(error.to_string().contains("no disk of its own"), "{error}");
}

//! Tests replicas whose log files were damaged.

use std::assert_matches;
use std::fs::{self, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use telegraft_testbed::LocalCluster;

use crate::chat::{Chat, Load, post};
use crate::harness::{Cluster, options, until};

/// The segments of a replica's log, oldest first.
pub(crate) fn segments(data_dir: &Path) -> Vec<PathBuf> {
    let log = fs::read_dir(data_dir.join("log")).expect("a log");
    let mut segments: Vec<PathBuf> = log.map(|entry| entry.expect("a file").path()).collect();
    segments.sort();
    segments
}

/// Finds the first or the last occurrence of `text` in the first segment that contains it.
pub(crate) fn find(data_dir: &Path, text: &str, last: bool) -> (PathBuf, usize) {
    for path in segments(data_dir) {
        let bytes = fs::read(&path).expect("a segment");
        let mut windows = bytes.windows(text.len()).enumerate();
        let is_it = |(_, window): &(usize, &[u8])| *window == text.as_bytes();
        let found = if last {
            windows.rfind(is_it)
        } else {
            windows.find(is_it)
        };
        if let Some((offset, _)) = found {
            return (path, offset);
        }
    }
    panic!("{text:?} is not in the log in {}", data_dir.display());
}

pub(crate) fn flip_a_bit(path: &Path, offset: usize) {
    let file = OpenOptions::new().read(true).write(true).open(path);
    let file = file.expect("a segment");
    let mut byte = [0; 1];
    let offset = offset as u64;
    file.read_exact_at(&mut byte, offset).expect("a byte");
    file.write_all_at(&[byte[0] ^ 0x10], offset)
        .expect("a byte");
}

const TORN: &str = "a torn batch at the end of the log was cut";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn a_torn_batch_at_the_end_of_a_followers_log_is_cut_and_reported() {
    let mut cluster = Cluster::start(3).await;
    let chat = Chat::new(cluster.urls()).await;
    let load = Load::start(&chat, 4).await;
    load.wait_for_more(100).await;
    let mut sent = load.stop().await;
    let mut session = chat.session().await;
    let last = chat.send(&session.next_key(), "the last message").await;
    sent.push(last);

    let torn = cluster.follower().await;
    let replica = cluster.replica(torn);
    until("it has the last message", async || {
        let texts = chat.try_read(&replica.url, "local").await.ok()?;
        (texts.len() == sent.len()).then_some(())
    })
    .await;
    cluster.local.kill(torn).await.expect("it is killed");
    // A batch ends with the text of its message, and only zeros follow.
    let (path, offset) = find(&replica.data_dir, "the last message", true);
    let end = offset + "the last message".len();
    let bytes = fs::read(&path).expect("a segment");
    assert!(bytes[end..].iter().all(|byte| *byte == 0));
    let file = OpenOptions::new().write(true).open(&path);
    let file = file.expect("a segment");
    file.write_all_at(&[0xa5; 300], end as u64)
        .expect("there is room");
    cluster.local.restart(torn).await.expect("it starts again");

    cluster.wait_for_log(torn, TORN).await;
    let report = format!("{} at offset {end}", path.display());
    assert!(cluster.log(torn).contains(&report), "{}", cluster.log(torn));
    sent.push(chat.send(&session.next_key(), "one more").await);
    chat.holds_exactly(&sent).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn an_unacknowledged_torn_write_can_be_retried() {
    let mut cluster = Cluster::start(3).await;
    let chat = Chat::new(cluster.urls()).await;
    let mut session = chat.session().await;
    let first = chat.send(&session.next_key(), "acknowledged").await;

    // Without its followers, the leader writes an entry that cannot be acknowledged. If it already
    // knows that it is alone, it refuses the write, and the test tries again.
    let key = session.next_key();
    let text = "never acknowledged";
    let leader = until("the leader is left alone with a write", async || {
        let leader = cluster.leader().await;
        let others: Vec<u64> = cluster
            .local
            .replicas()
            .into_iter()
            .map(|replica| replica.id)
            .filter(|id| *id != leader)
            .collect();
        for id in &others {
            cluster.local.kill(*id).await.expect("it is killed");
        }
        let url = format!("{}{}", cluster.replica(leader).url, chat.messages_path());
        let answer = post(&chat.http, &url, Some(&key), &chat.message(text)).await;
        let answer = answer.expect("it answers");
        assert_matches!(answer.status, 503 | 504, "{answer:?}");
        if answer.status == 504 {
            return Some(leader);
        }
        for id in others {
            cluster.local.restart(id).await.expect("it starts again");
        }
        None
    })
    .await;
    cluster.local.kill(leader).await.expect("it is killed");
    let (path, offset) = find(&cluster.replica(leader).data_dir, text, true);
    flip_a_bit(&path, offset);
    for replica in cluster.local.replicas() {
        let id = replica.id;
        cluster.local.restart(id).await.expect("it starts again");
    }
    cluster.wait_for_log(leader, TORN).await;
    chat.holds_exactly(std::slice::from_ref(&first)).await;
    let second = chat.send(&key, text).await;
    chat.holds_exactly(&[first, second]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn batches_torn_on_all_replicas_lose_nothing_before_them() {
    let mut cluster = Cluster::start(3).await;
    let chat = Chat::new(cluster.urls()).await;
    let mut session = chat.session().await;
    let mut sent = Vec::new();
    for number in 0..20 {
        let text = format!("message {number}");
        sent.push(chat.send(&session.next_key(), &text).await);
    }
    // Tearing the last batch on all replicas stands for a write that was in progress everywhere. In
    // reality such a message was never acknowledged; here it was, and it is lost.
    let last = chat.send(&session.next_key(), "the last message").await;
    for replica in cluster.local.replicas() {
        until("every replica has it", async || {
            let texts = chat.try_read(&replica.url, "local").await.ok()?;
            (texts.len() == sent.len() + 1).then_some(())
        })
        .await;
    }
    for replica in cluster.local.replicas() {
        cluster.local.kill(replica.id).await.expect("it is killed");
    }
    for replica in cluster.local.replicas() {
        let (path, offset) = find(&replica.data_dir, &last.text, true);
        flip_a_bit(&path, offset);
    }
    for replica in cluster.local.replicas() {
        let id = replica.id;
        cluster.local.restart(id).await.expect("it starts again");
        cluster
            .wait_for_log(id, "a torn batch at the end of the log was cut")
            .await;
    }
    chat.holds_exactly(&sent).await;
    // The session continues from where the log now ends.
    let again = chat.send(&last.key, &last.text).await;
    assert_eq!(again.seq, last.seq);
    sent.push(again);
    chat.holds_exactly(&sent).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flipped_bit_within_the_log_prevents_the_replica_from_starting() {
    let mut cluster = Cluster::start(3).await;
    let chat = Chat::new(cluster.urls()).await;
    let mut session = chat.session().await;
    let mut sent = vec![chat.send(&session.next_key(), "an early message").await];
    for number in 0..50 {
        let text = format!("message {number}");
        sent.push(chat.send(&session.next_key(), &text).await);
    }
    let damaged = cluster.follower().await;
    let replica = cluster.replica(damaged);
    until("it has all messages", async || {
        let texts = chat.try_read(&replica.url, "local").await.ok()?;
        (texts.len() == sent.len()).then_some(())
    })
    .await;
    cluster.local.kill(damaged).await.expect("it is killed");
    let (path, offset) = find(&replica.data_dir, "an early message", false);
    flip_a_bit(&path, offset);

    cluster
        .local
        .restart(damaged)
        .await
        .expect("the process starts");
    let end = until("it refuses to start", async || {
        cluster.local.ended().into_iter().next()
    });
    let (id, end) = end.await;
    assert_eq!(id, damaged);
    assert!(end.contains("exit status: 1"), "{end}");
    assert!(end.contains("corrupt"), "{end}");
    assert!(end.contains(&path.display().to_string()), "{end}");
    let reported = end
        .split_once("at offset ")
        .and_then(|(_, rest)| rest.split(|c: char| !c.is_ascii_digit()).next())
        .and_then(|digits| digits.parse::<usize>().ok())
        .unwrap_or_else(|| panic!("no offset in: {end}"));
    // The error names the start of the batch, which is a little before the message.
    assert!(
        reported <= offset && offset - reported < 4096,
        "the bit at {offset} is looked for at {reported}"
    );

    // The other replicas continue without it. Once the bit is corrected, it starts again.
    sent.push(chat.send(&session.next_key(), "a late message").await);
    flip_a_bit(&path, offset);
    cluster
        .local
        .restart(damaged)
        .await
        .expect("it starts again");
    chat.holds_exactly(&sent).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn starting_a_cluster_with_a_corrupt_log_reports_the_corruption() {
    let cluster = Cluster::start(1).await;
    let chat = Chat::new(cluster.urls()).await;
    let mut session = chat.session().await;
    for number in 0..5 {
        let text = format!("message {number}");
        chat.send(&session.next_key(), &text).await;
    }
    let data_dir = cluster.replica(1).data_dir;
    let Cluster {
        local,
        dir,
        slot: _slot,
    } = cluster;
    local.stop().await.expect("it stops cleanly");
    let (path, offset) = find(&data_dir, "message 0", false);
    flip_a_bit(&path, offset);
    let error = LocalCluster::start(options(dir.path(), 1)).await;
    let error = error.expect_err("its log is corrupt").to_string();
    for part in ["replica 1", "corrupt", &path.display().to_string()] {
        assert!(error.contains(part), "{part:?} is not in: {error}");
    }
}

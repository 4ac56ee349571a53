//! A replica whose state differs from that of the others.

use std::path::Path;
use std::sync::Arc;

use telegraft_cluster::env::FsDisk;
use telegraft_cluster::log::{Durability, Log, LogOptions};
use telegraft_cluster::raft::{Append, LogIndex, Payload};

use crate::chat::{Chat, get};
use crate::harness::{Cluster, until};

/// Returns a replica's digest at an index, as soon as it has applied the entry there.
async fn digest(chat: &Chat, url: &str, index: LogIndex) -> String {
    let url = format!("{url}/v1/digest?index={index}");
    until("the digest is known", async || {
        let answer = get(&chat.http, &url).await.ok()?;
        (answer.status == 200).then(|| answer.body["digest"].to_string())
    })
    .await
}

/// Replaces the last command in a stopped replica's log by a no-op, and returns its index. The index and
/// term stay the same, so for Raft the log still matches the others.
fn erase_last_command(data_dir: &Path) -> LogIndex {
    let options = LogOptions {
        durability: Durability::Fsync,
        segment_bytes: 1 << 20,
        tail_bytes: usize::MAX,
        seed: 1,
        understands: |_| Ok(()),
        background_allocation: false,
    };
    let opened = Log::open(Arc::new(FsDisk), &data_dir.join("log"), None, options);
    let (mut log, recovered) = opened.expect("the replica has a log");
    let mut entries = recovered.restored.tail;
    let last_command = entries
        .iter()
        .rposition(|entry| matches!(entry.payload, Payload::Command(_)))
        .expect("a message was sent");
    let mut rewritten = entries.split_off(last_command);
    rewritten[0].payload = Payload::Noop;
    let index = rewritten[0].index;
    let append = Append {
        batch: 1,
        hard_state: None,
        entries: rewritten,
    };
    log.append(vec![append]).expect("the log can be written");
    index
}

/// The leader tells the replica that its state differs. The replica then stops serving and names an index
/// at which it differs. The digests at each index show the first entry that differs. The others continue.
#[tokio::test(flavor = "multi_thread")]
async fn a_replica_with_another_state_says_so_and_stops_serving() {
    let mut cluster = Cluster::start(3).await;
    let chat = Chat::new(cluster.urls()).await;
    let mut session = chat.session().await;
    let mut sent = Vec::new();
    for text in ["one", "two", "three"] {
        sent.push(chat.send(&session.next_key(), text).await);
    }

    let wrong = cluster.follower().await;
    let replica = cluster.replica(wrong);
    cluster.local.kill(wrong).await.expect("it is killed");
    let erased = erase_last_command(&replica.data_dir);
    cluster.local.restart(wrong).await.expect("it starts again");

    let message = until("it says that its state differs", async || {
        let url = format!("{}/readyz", replica.url);
        let ready = get(&chat.http, &url).await.ok()?;
        let text = ready.body.to_string();
        (ready.status == 503 && text.contains("differs")).then_some(text)
    })
    .await;
    let named: LogIndex = message
        .split_once("from index ")
        .and_then(|(_, rest)| rest.split(|c: char| !c.is_ascii_digit()).next())
        .and_then(|digits| digits.parse().ok())
        .unwrap_or_else(|| panic!("no index in {message}"));
    let refused = chat.try_read(&replica.url, "local").await;
    assert!(
        refused
            .as_ref()
            .is_err_and(|text| text.contains("diverged")),
        "{refused:?}"
    );

    let others = Chat {
        urls: cluster
            .urls()
            .into_iter()
            .filter(|url| *url != replica.url)
            .collect(),
        ..chat
    };
    sent.push(others.send(&session.next_key(), "four").await);
    others.holds_exactly(&sent).await;
    let mut first = None;
    for index in 1..=named {
        if digest(&others, &replica.url, index).await
            != digest(&others, &others.urls[0], index).await
        {
            first = Some(index);
            break;
        }
    }
    assert_eq!(first, Some(erased), "the replica named index {named}");
}

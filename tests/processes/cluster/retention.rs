//! Tests clusters that drop old messages.

use std::fs;
use std::path::Path;

use telegraft_cluster::node::{MIN_SEGMENT_BYTES, Retention};
use telegraft_formats::workload::with_commas;
use tempfile::TempDir;

use crate::chat::{Chat, Load, get, metric};
use crate::harness::{Cluster, until};
use crate::launched::Launched;
use crate::runs::{Results, path_in, run};

const KEPT: u64 = 500;

/// Whether a replica has removed the first file of its log.
fn has_dropped(data_dir: &Path) -> bool {
    let log = data_dir.join("log");
    fs::exists(&log).is_ok_and(|there| there) && !log.join("0000000001.log").exists()
}

/// One replica is down while the others drop what it lacks. Then another one of them leads, which knows nothing of its
/// needs.
#[tokio::test(flavor = "multi_thread")]
async fn a_replica_that_was_down_for_long_catches_up_with_a_checkpoint() {
    let mut cluster = Cluster::start_with(3, |options| {
        options.segment_bytes = Some(MIN_SEGMENT_BYTES);
        options.retention = Retention {
            messages: Some(KEPT),
            bytes: None,
        };
    })
    .await;
    let chat = Chat::new(cluster.urls()).await;
    let mut session = chat.session().await;
    let key = session.next_key();
    let first = chat.send(&key, "the first message").await;
    let leader = cluster.leader().await;
    let (away, other) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    cluster.local.kill(away).await.expect("it is killed");
    let load = Load::start(&chat, 8).await;
    let data_dir = cluster.replica(other).data_dir;
    until("old messages are removed from the disk", async || {
        has_dropped(&data_dir).then_some(())
    })
    .await;
    let sent = load.stop().await;
    cluster.local.kill(leader).await.expect("it is killed");
    cluster.local.restart(away).await.expect("it starts again");
    cluster.wait_for_log(away, "a checkpoint of replica").await;
    cluster
        .local
        .restart(leader)
        .await
        .expect("it starts again");

    let last = sent.iter().map(|sent| sent.seq).max().expect("messages");
    let texts = sent.iter().map(|sent| (sent.seq, &sent.text));
    let texts: std::collections::BTreeMap<u64, &String> = texts.collect();
    for url in &chat.urls {
        let path = format!("{url}{}", chat.messages_path());
        let refused = until("it serves", async || {
            let page = get(&chat.http, &format!("{path}?after=1")).await.ok()?;
            (page.status != 503).then_some(page)
        })
        .await;
        assert_eq!(
            (refused.status, refused.problem()),
            (410, "messages-dropped")
        );
        let first_seq = refused.number("first_seq");
        assert!(last - first_seq >= KEPT - 1, "{first_seq} to {last}");
        let mut after = 0;
        let mut expected = first_seq;
        while expected <= last {
            let page = format!("{path}?after={after}&limit=1000");
            let page = get(&chat.http, &page).await.expect("it answers");
            for message in page.body["messages"].as_array().expect("messages") {
                assert_eq!(message["seq"].as_u64(), Some(expected));
                assert_eq!(message["body"].as_str(), Some(texts[&expected].as_str()));
                expected += 1;
            }
            after = expected - 1;
        }
        let kept = metric(&chat.http, url, "telegraft_kept_messages ").await;
        assert!((KEPT as f64..20.0 * KEPT as f64).contains(&kept), "{kept}");
    }
    // The message is gone, and a retry still gets its first answer.
    let again = chat.send(&key, "the first message").await;
    assert_eq!(again.seq, first.seq);
}

/// The audit after a run does not take dropped messages for lost ones.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn a_run_against_a_cluster_that_drops_messages_passes_the_audit() {
    let launched = Launched::start(&["--retain-messages", "300"]).await;
    let dir = TempDir::new().expect("a directory");
    let out = path_in(dir.path(), "out");
    let targets = launched.targets();
    let mut load = vec!["load", "send-only", "--target", &targets];
    load.extend(["--warmup", "200ms", "--duration", "3s", "--out", &out]);
    let ended = run(&load).await.exits_with(0);
    let results = Results::open(&out);
    assert_eq!(results.only().audit.as_str(), "ok");
    let http = crate::chat::http();
    for replica in &launched.replicas {
        let dropped = metric(&http, &replica.url, "telegraft_kept_from_index ").await;
        assert!(dropped > 0.0, "nothing was dropped");
    }
    let url = &launched.replicas[0].url;
    let kept = metric(&http, url, "telegraft_kept_messages ").await;
    let checked = format!(
        "The audit could check {} of ",
        with_commas(&kept.to_string())
    );
    ended.says(&["that retention had not dropped", &checked]);
}

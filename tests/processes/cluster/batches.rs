//! Tests `--batch` and `--mailbox-size` on running clusters.

use tempfile::TempDir;

use crate::chat::metric;
use crate::harness::until;
use crate::launched::Launched;
use crate::runs::{Results, file, path_in, run};

/// Many clients share one socket, so its turns have many sends.
const SENDS: &str = r#"
message_bytes = 64
overload = true
arrival = { model = "closed", clients = 32 }
population = { users = 2, rooms = 1, rooms_per_user = 1 }
operations.send = {}
"#;

/// Loads the cluster for a moment. Exit code 0 says that the audit found each acknowledged message once, and in order.
async fn load(cluster: &Launched, dir: &TempDir, transport: &str) -> Results {
    let workload = file(dir.path(), "sends.toml", SENDS);
    let (targets, out) = (cluster.targets(), path_in(dir.path(), transport));
    let what = ["load", &workload, "--target", &targets, "--out", &out];
    let how = [
        "--transport",
        transport,
        "--warmup",
        "0s",
        "--duration",
        "500ms",
    ];
    run(&[&what[..], &how].concat()).await.exits_with(0);
    Results::open(&out)
}

#[tokio::test(flavor = "multi_thread")]
async fn with_a_batch_of_one_each_replica_syncs_each_entry() {
    let cluster = Launched::start(&["--batch", "1"]).await;
    let (dir, http) = (TempDir::new().expect("a directory"), reqwest::Client::new());
    for transport in ["http", "websocket"] {
        load(&cluster, &dir, transport).await;
        for replica in &cluster.replicas {
            let of = async |name: &str| metric(&http, &replica.url, name).await;
            let entries = of("telegraft_last_index").await;
            assert!(entries > 32.0, "{transport}: {entries} entries");
            // A follower may still be writing. With fewer syncs than entries, this never ends.
            let what = format!("replica {} has a sync for each entry", replica.id);
            let has_synced =
                async || (of("telegraft_log_syncs_total").await >= entries).then_some(());
            until(&what, has_synced).await;
            let taken = of("telegraft_mailbox_batch_sum").await;
            let wake_ups = of("telegraft_mailbox_batch_count").await;
            assert!(taken <= wake_ups, "{transport}: {taken} in {wake_ups}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn a_mailbox_of_one_takes_a_part_of_a_turn_and_counts_the_rest() {
    // An election would add refusals with other reasons.
    let cluster = Launched::start(&[
        "--mailbox-size",
        "1",
        "--durability",
        "none",
        "--election-timeout",
        "2s",
    ])
    .await;
    let (dir, http) = (TempDir::new().expect("a directory"), reqwest::Client::new());
    let counts = async || {
        let (mut refused, mut answered) = (0.0, 0.0);
        for replica in &cluster.replicas {
            let name = "telegraft_overloaded_total{reason=\"mailbox\"}";
            refused += metric(&http, &replica.url, name).await;
            let name = "telegraft_http_answers_total{status=\"5xx\"}";
            answered += metric(&http, &replica.url, name).await;
        }
        (refused, answered)
    };
    // Requests before the first election get 503 too, so only a second load counts.
    load(&cluster, &TempDir::new().expect("a directory"), "websocket").await;
    let before = counts().await;
    let results = load(&cluster, &dir, "websocket").await;
    let row = results.row("load-sends-t1", "send");
    assert!(row.ok > 0 && row.retries > 0, "{row:?}");
    let after = counts().await;
    let (refused, answered) = (after.0 - before.0, after.1 - before.1);
    // The clients stay with the leader. A refusal that a follower passes on would be answered twice.
    assert!(
        refused > 0.0 && answered < 1.5 * refused,
        "{answered} answers to {refused} refusals"
    );
}

#[tokio::test]
async fn values_that_cannot_work_are_refused_by_name() {
    for (command, says) in [
        (
            "cluster --batch 1025",
            "--batch: 1025 is out of bounds, 1 to 1024",
        ),
        (
            "node --mailbox-size 65537",
            "65537 is out of bounds, 1 to 65536",
        ),
        ("stress --mailbox-size 0", "at least one is needed"),
        (
            "bench --explain --systems etcd --batch 1,1024",
            "--batch 1 does not apply to etcd",
        ),
        (
            "bench --explain --systems nats --mailbox-size 8",
            "--mailbox-size 8 does not apply to nats",
        ),
    ] {
        let arguments: Vec<&str> = command.split(' ').collect();
        run(&arguments).await.exits_with(2).says(&[says]);
    }
}

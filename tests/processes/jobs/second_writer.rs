//! Tests `telegraft load` on a cluster to which another client writes.

use std::time::Duration;

use crate::chat::{Chat, Load};
use crate::harness::{Cluster, TIMEOUT};
use crate::runs::{Results, Running, file, path_in, run, telegraft};

const WORKLOAD: &str = r#"
message_bytes = 64
arrival = { model = "closed", clients = 2 }
population = { users = 2, rooms = 1, rooms_per_user = 1 }
operations.send = {}
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn another_writer_is_not_blamed_on_the_replicas_and_no_audit_measures_beside_it() {
    // The followers apply the whole log only if the other writer pauses for half of this time.
    let cluster = Cluster::start_with(3, |options| {
        options.conditions.network.round_trip = Duration::from_millis(300);
    })
    .await;
    let other = Load::start(&Chat::new(cluster.urls()).await, 4).await;
    let target = cluster.urls().join(",");
    let workload = file(cluster.dir.path(), "sends.toml", WORKLOAD);
    let load = [
        "load",
        &workload,
        "--warmup=0s",
        "--duration=1s",
        "--target",
        &target,
        "--out",
    ];

    let out = path_in(cluster.dir.path(), "audited");
    let running = Running::start(telegraft(&load).arg(&out));
    let ended = running.ended_within(2 * TIMEOUT).await.exits_with(1);
    for text in [&ended.stderr, &Results::open(&out).text("report.md")] {
        assert!(text.contains("If another client writes"), "{text}");
        assert!(
            text.contains("--no-audit") && !text.contains("stay up"),
            "{text}"
        );
    }

    let out = path_in(cluster.dir.path(), "unaudited");
    let advised = [&load[..], &[&out, "--no-audit"]].concat();
    run(&advised).await.exits_with(0);
    assert_eq!(Results::open(&out).only().audit.as_str(), "skipped");
    other.stop().await;
}

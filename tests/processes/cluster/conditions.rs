//! Tests of clusters with a slower network and disk than the machine has.

use std::process::Command;
use std::time::{Duration, Instant};

use telegraft_formats::results::{AuditResult, ClusterRow, LatencyUs, ReplicaRole};
use telegraft_types::{Conditions, Network};
use tempfile::TempDir;

use crate::chat::Chat;
use crate::harness::{BINARY, Cluster, slot};
use crate::runs::{Results, Running, assert_sound, file, known, path_in, run, telegraft};

const SENDS: &str = r#"
message_bytes = 64

[arrival]
model = "closed"
clients = 3

[population]
users = 3
rooms = 3
rooms_per_user = 1

[operations.send]
"#;

#[tokio::test(flavor = "multi_thread")]
async fn a_send_takes_a_round_trip_and_the_sync_of_a_majority() {
    let round_trip = Duration::from_millis(40);
    let sync_time = Duration::from_millis(20);
    let cluster = Cluster::start_with(3, |options| {
        options.conditions = Conditions {
            network: Network {
                round_trip,
                jitter: Duration::from_millis(1),
                ..Network::default()
            },
            sync_time,
        };
    })
    .await;
    let chat = Chat::new(cluster.urls()).await;
    let mut session = chat.session().await;
    let mut sent = Vec::new();
    for number in 0..5 {
        let begun = Instant::now();
        let text = format!("message {number}");
        sent.push(chat.send(&session.next_key(), &text).await);
        let took = begun.elapsed();
        assert!(took >= round_trip + sync_time, "{took:?}");
    }
    chat.holds_exactly(&sent).await;
}

/// Followers forward sends to the leader, over the same network.
#[tokio::test(flavor = "multi_thread")]
async fn a_benchmark_has_the_conditions_that_it_was_given() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let sends = file(dir.path(), "sends.toml", SENDS);
    let out = path_in(dir.path(), "out");
    let mut command = telegraft(&["bench", &sends, "--out", &out, "--targets", "any"]);
    command.args([
        "--rtt",
        "40ms",
        "--client-rtt",
        "20ms",
        "--sync-time",
        "1ms",
    ]);
    command.args(["--warmup", "0s", "--duration", "1s"]);
    Running::start(&mut command).ended().await.exits_with(0);
    let results = Results::open(out);
    let row = results.only();
    assert_sound(row);
    let conditions = (row.rtt_us, row.sync_time_us, row.client_rtt_us);
    assert_eq!(conditions, (Some(40_000), Some(1_000), Some(20_000)));
    let LatencyUs::Known(p50) = row.response_p50_us else {
        panic!("{row:?}");
    };
    let LatencyUs::Known(p90) = row.response_p90_us else {
        panic!("{row:?}");
    };
    // The client's way and the leader's round trip, and for two clients of three the way from a follower to the leader.
    assert!(p50 >= 61_000 && p90 >= 101_000, "{row:?}");
}

#[test]
fn conditions_without_a_stable_leader_are_refused() {
    for (option, value, reason) in [
        ("--rtt", "1s", "at most 300ms is possible"),
        ("--sync-time", "1s", "at most 300ms is possible"),
        ("--rtt", "2s", "at most 1s is possible"),
        ("--bandwidth", "10kB", "at least 1MB/s is needed"),
    ] {
        let output = Command::new(BINARY)
            .args(["cluster", option, value])
            .output()
            .expect("the program runs");
        let text = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{text}");
        assert!(text.contains(option) && text.contains(reason), "{text}");
    }
}

#[test]
fn a_timeout_that_is_short_for_the_sites_gets_a_warning() {
    for (placement, warns) in [("virginia-ohio-tokyo", true), ("virginia-ohio-ohio", false)] {
        let output = Command::new(BINARY)
            .args(["bench", "send-only", "--explain", "--network", "world"])
            .args(["--election-timeout", "150ms", "--placement", placement])
            .output()
            .expect("the program runs");
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{text}");
        assert_eq!(text.contains("below three round trips"), warns, "{text}");
    }
}

/// The clients send through the follower at their site, and the leader is not the replica that starts the first election.
#[tokio::test(flavor = "multi_thread")]
async fn replicas_leader_and_clients_are_at_their_sites() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    // Otherwise one stall of the machine would keep so short a run out of the report.
    file(
        dir.path(),
        "sends.toml",
        &format!("overload = true\n{SENDS}"),
    );
    let suite = r#"
workloads = ["sends"]
warmup = "0s"
duration = "1s"
leader_site = ["b", "c"]
client_site = "a"
slow_replica = 1
slow_sync_time = "25ms"
round_trips = { a = { b = "10ms", c = "40ms" }, b = { c = "60ms" } }
"#;
    let (suite, out) = (
        file(dir.path(), "far.toml", suite),
        path_in(dir.path(), "out"),
    );
    let mut command = telegraft(&["bench", &suite, "--out", &out, "--targets", "any"]);
    Running::start(&mut command).ended().await.exits_with(0);
    let results = Results::open(out);
    for (site, id, floor_ms) in [("b", 2, 10 + 10 + 25), ("c", 3, 40 + 60)] {
        let run = format!("telegraft-3-sends-leader-site-{site}-t1");
        let row = results.row(&run, "send");
        assert!(known(row.response_p50_us) >= floor_ms * 1_000, "{row:?}");
        assert_eq!(row.failed, 0, "{row:?}");
        let first_second = format!("{run},0,{id},leader,");
        assert!(results.text("cluster.csv").contains(&first_second), "{run}");
    }
    let report = results.text("report.md");
    // The table of placements has the leader, the clients, their replica and the lower bound.
    // The second bound is 100 to 105 ms, depending on the real disk.
    for cells in ["| b | 3 in a | a | 45.0 |", "| c | 3 in a | a | 10"] {
        assert!(report.contains(cells), "{cells} in {report}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_audit_passes_when_a_fifth_of_the_messages_is_lost() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let sends = file(
        dir.path(),
        "sends.toml",
        &format!("overload = true\n{SENDS}"),
    );
    let out = path_in(dir.path(), "out");
    let mut command = telegraft(&["bench", &sends, "--out", &out, "--loss", "20%"]);
    // Frequent heartbeats repair a loss soon, so that a short run has many messages.
    command.args([
        "--heartbeat",
        "10ms",
        "-c",
        "1",
        "--warmup",
        "0s",
        "-d",
        "3s",
    ]);
    Running::start(&mut command).ended().await.exits_with(0);
    let results = Results::open(&out);
    let row = results.only();
    assert!(row.audit == AuditResult::Ok && row.ok > 0, "{row:?}");

    let mut requests = 0.0;
    let mut responses = 0.0;
    let read = results.dir.for_each(|_, line: ClusterRow| {
        let sent = line.raft_messages_per_s.unwrap_or(0.0);
        if line.role == ReplicaRole::Leader {
            requests += sent;
        } else {
            responses += sent;
        }
    });
    assert_eq!(read.expect("cluster.csv exists"), []);
    // Four of five requests arrive. On a busy machine, one response may cover several.
    assert!(
        (0.2..0.92).contains(&(responses / requests)),
        "{responses} of {requests}"
    );

    let table = run(&["table", &out, "--rows", "loss", "--format", "csv"]).await;
    let csv = table.exits_with(0).stdout;
    assert!(
        csv.starts_with("loss_percent,") && csv.contains("\n20,"),
        "{csv}"
    );
}

#[tokio::test]
async fn a_slow_replica_needs_a_slow_disk() {
    for replica in ["--slow-replica=2", "--slow-replica=3"] {
        let explain =
            async |option| run(&["bench", "send-only", "--explain", replica, option]).await;
        let refused = explain("--rtt=50ms").await;
        refused.exits_with(2).says(&["--slow-sync-time 50ms"]);
        explain("--slow-sync-time=50ms").await.exits_with(0);
    }
}

#[tokio::test]
async fn the_fault_option_accepts_a_workload_without_writes() {
    let fault = "--fault=at=1s,action=kill,to=leader";
    let ended = run(&["bench", "read-only", "--explain", fault]).await;
    let text = ended.exits_with(0).stderr;
    assert!(!text.contains("warning"), "{text}");
}

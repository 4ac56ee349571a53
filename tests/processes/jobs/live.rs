//! Loads on WebSockets, and the time until a message is seen.

use std::assert_matches;

use telegraft_formats::results::LatencyUs;
use tempfile::TempDir;

use crate::harness::slot;
use crate::runs::{Ended, Results, file, path_in, run, suite_of_sends};

/// Twenty sends a second into one room with five members.
const ROOM: &str = r#"
message_bytes = 64
arrival = { model = "open", rate = 20, spacing = "constant" }
population = { users = 5, rooms = 1, rooms_per_user = 1 }
operations.send = {}
"#;

/// Runs a suite or a workload. A busy machine may keep a run from counting, so the exit code is 0 or 1.
async fn bench(text: &str, options: &str) -> (TempDir, Ended) {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let (suite, out) = (
        file(dir.path(), "room.toml", text),
        path_in(dir.path(), "results"),
    );
    let mut arguments = vec!["bench", &suite, "--warmup", "0s", "--out", &out];
    arguments.extend(options.split(' '));
    let ended = run(&arguments).await;
    (dir, ended)
}

fn results(dir: &TempDir, ended: &Ended) -> Results {
    assert_matches!(ended.code, Some(0 | 1), "{ended:?}");
    Results::open(dir.path().join("results"))
}

#[tokio::test]
async fn a_sweep_runs_both_transports_on_the_cluster_and_on_null() {
    let options = "--duration 500ms --systems telegraft,null --transport http,websocket";
    let (dir, ended) = bench(&suite_of_sends(""), options).await;
    let results = results(&dir, &ended);
    let mut runs: Vec<String> = Vec::new();
    for run in results.runs() {
        let row = results.row(run, "all");
        assert!(row.ok > 0 && row.failed + row.unknown == 0, "{row:?}");
        let transport = row.transport.as_ref().expect("both speak HTTP");
        runs.push(format!("{} {transport}", row.system));
    }
    runs.sort();
    let expected = [
        "null http",
        "null websocket",
        "telegraft http",
        "telegraft websocket",
    ];
    assert_eq!(runs, expected);
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn listeners_that_read_see_every_message_although_their_replica_is_killed() {
    let more = r#"
transport = "websocket"
listening = { on = "followers", slow = 0.2 }
faults = [{ at = "500ms", action = "kill", to = "follower" }]
"#;
    let (dir, ended) = bench(&format!("{ROOM}{more}"), "--duration 2s").await;
    let results = results(&dir, &ended);
    let run = results.runs()[0];
    let (sends, seen) = (results.row(run, "send"), results.row(run, "seen"));
    assert_eq!((sends.ok, results.row(run, "all").ok), (40, 40));
    assert_eq!((seen.ok, seen.unfinished), (4 * 40, 0));
    assert_eq!(sends.audit.as_str(), "ok");
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn pollers_fall_behind_unless_they_catch_up() {
    for catch_up in [false, true] {
        let polling = format!(
            "polling = {{ every = \"500ms\", limit = 1, seen = true, catch_up = {catch_up} }}"
        );
        let (dir, ended) = bench(&format!("{ROOM}{polling}"), "--replicas 1 --duration 2s").await;
        let results = results(&dir, &ended);
        let seen = results.row(results.runs()[0], "seen");
        // Only the messages of the first second count.
        assert_eq!(seen.ok + seen.unfinished, 5 * 20, "{seen:?}");
        let has_median = matches!(seen.response_p50_us, LatencyUs::Known(_));
        assert_eq!(has_median, catch_up, "{seen:?}");
        assert!(
            catch_up || ended.stdout.contains("did not arrive"),
            "{ended:?}"
        );
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn runs_in_which_nothing_could_be_seen_are_refused() {
    let workload = format!("{ROOM}polling = {{ every = \"2s\", seen = true }}");
    let (_dir, ended) = bench(&workload, "--duration 2s").await;
    ended
        .exits_with(2)
        .says(&["--duration of more than 2500ms"]);
    let workload = format!("{ROOM}listening.on = \"followers\"");
    let (_dir, ended) = bench(&workload, "--replicas 1").await;
    ended.exits_with(2).says(&["1 replica has none"]);
}

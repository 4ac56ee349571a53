//! Known answers for faults on real replicas. The truth comes from the clients' samples and from the
//! bandwidth of the links, which the reports do not use.

use std::path::Path;

use serde_json::Value;
use telegraft_formats::results::EventRow;
use tempfile::TempDir;

use crate::harness::slot;
use crate::runs::{Results, file, run_in};

/// With an RTT of 40 ms, these clients send at most 50 messages a second.
const WORKLOAD: &str = r#"
message_bytes = 8000
arrival = { model = "closed", clients = 2 }
population = { users = 2, rooms = 1, rooms_per_user = 1 }
operations.send = {}
"#;
/// The time of one message on a link of 1 MB/s.
const TRANSFER_MS: f64 = 8.0;
/// The sends of 300 ms: one poll at each end of a fault, and the delays of a busy machine.
const TOLERANCE_ENTRIES: f64 = 15.0;
/// The leader may have 512 KiB in flight, which the socket of a paused replica still receives.
const WINDOW_ENTRIES: f64 = 66.0;

pub(crate) async fn json(dir: &Path, arguments: &str) -> Value {
    let output = run_in(dir, arguments).await.exits_with(0);
    serde_json::from_str(&output.stdout).expect("JSON")
}

/// Returns when each send was acknowledged, in ascending order.
fn acknowledged_ms(results: &Results) -> Vec<f64> {
    let text = results.text(&format!("samples/{}.csv", results.only().run_id));
    let mut times = Vec::new();
    for line in text.lines() {
        let cells: Vec<&str> = line.split(',').collect();
        if let [due_us, _, _, "ok", response_us, ..] = cells[..] {
            let number = |text: &str| text.parse::<f64>().expect("a number");
            times.push((number(due_us) + number(response_us)) / 1e3);
        }
    }
    times.sort_by(f64::total_cmp);
    times
}

async fn check(action: &str, end: &str, target: &str) {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let dir = dir.path();
    file(dir, "sends.toml", WORKLOAD);
    let bench = format!(
        "bench sends.toml --rtt 40ms --bandwidth 1000000 --durability none --samples --warmup 200ms \
         --duration 13s --fault at=1s,action={action},to={target},for=5s --out results"
    );
    run_in(dir, &bench).await.exits_with(0);
    let results = Results::open(dir.join("results"));
    let events = results
        .dir
        .read_rows::<EventRow>()
        .expect("events.csv exists")
        .rows;
    let [from_ms, to_ms] = [action, end].map(|name| {
        let found = events.iter().find(|(_, row)| row.event.as_str() == name);
        found.expect("the fault began and ended").1.at_s * 1e3
    });
    let report = json(dir, "report results --json").await;
    let table = json(
        dir,
        "table results --metric failover,catch-up --format json",
    )
    .await;
    let number = |row: &Value, key: &str| row[key].as_f64().expect(key);
    let outage_ms = number(&table["rows"][0], "failover_ms");
    let catch_up_ms = number(&table["rows"][0], "catch_up_ms");
    let by_fault = &report["tables"]["faults"]["rows"][0];
    assert_eq!(number(by_fault, "outage_ms"), outage_ms);
    assert_eq!(number(by_fault, "catch_up_ms"), catch_up_ms);
    let lag = number(
        &report["tables"]["consistency"]["rows"][0],
        "lag_max_entries",
    );

    let acknowledged = acknowledged_ms(&results);
    let gaps = acknowledged
        .array_windows()
        .map(|[earlier, later]| later - earlier.max(from_ms));
    let longest_gap_ms = gaps.fold(0.0, f64::max);
    if target == "follower" && outage_ms == 0.0 {
        assert!(
            longest_gap_ms < 600.0,
            "{longest_gap_ms} ms is no ordinary gap"
        );
    } else {
        assert!(outage_ms > 100.0, "{outage_ms} ms is an ordinary gap");
        assert!(
            (outage_ms - longest_gap_ms).abs() < 50.0,
            "{outage_ms}, not {longest_gap_ms} ms"
        );
    }

    let sends_until = |until_ms: f64| {
        let since_fault = from_ms..until_ms;
        acknowledged
            .iter()
            .filter(|ms| since_fault.contains(ms))
            .count() as f64
    };
    let missed = sends_until(to_ms);
    assert!(
        lag >= missed - TOLERANCE_ENTRIES,
        "lag {lag}, but it missed {missed}"
    );
    // The link had to carry all sends since the fault. Its buffers may hold some during the fault.
    let buffered = if action == "pause" {
        WINDOW_ENTRIES
    } else {
        TOLERANCE_ENTRIES
    };
    let transfer_ms =
        (sends_until(to_ms + catch_up_ms) - buffered - TOLERANCE_ENTRIES) * TRANSFER_MS;
    assert!(
        catch_up_ms >= transfer_ms,
        "{catch_up_ms} ms, but the link needs {transfer_ms}"
    );
    // The lag grows only until that transfer begins.
    let most_missed = sends_until(to_ms + catch_up_ms - transfer_ms);
    assert!(
        lag <= most_missed + TOLERANCE_ENTRIES,
        "lag {lag}, but it missed at most {most_missed}"
    );
    // No test can keep the hypervisor from taking CPU time, and the values must then be marked.
    let has_steal = results.only().machine_stolen > Some(0.0);
    let flags = table["rows"][0]["flags"].as_str().expect("a text");
    for flag in flags.split_terminator("; ") {
        let is_steal = has_steal && flag.ends_with(": may be distorted by CPU steal");
        assert!(is_steal, "the replica has caught up: {flags}");
    }
}

macro_rules! cases {
    ($($name:ident: $action:literal, $end:literal, $target:literal;)*) => {$(
        #[tokio::test]
        #[ignore = "needs idle CPUs: CI runs it"]
        async fn $name() {
            check($action, $end, $target).await;
        }
    )*};
}

cases! {
    when_idle_a_killed_leader_has_its_true_metrics: "kill", "start", "leader";
    when_idle_a_killed_follower_has_its_true_metrics: "kill", "start", "follower";
    when_idle_a_paused_leader_has_its_true_metrics: "pause", "resume", "leader";
    when_idle_a_paused_follower_has_its_true_metrics: "pause", "resume", "follower";
    when_idle_a_partitioned_leader_has_its_true_metrics: "partition", "mend", "leader";
    when_idle_a_partitioned_follower_has_its_true_metrics: "partition", "mend", "follower";
}

#[tokio::test]
async fn a_fault_that_outlasts_its_run_gets_a_warning() {
    let dir = TempDir::new().expect("a directory");
    for (lasts, is_shortened) in [("2s", false), ("20s", true)] {
        let bench = format!(
            "bench send-only --duration 3s --fault at=1s,action=pause,to=leader,for={lasts} --explain"
        );
        let stderr = run_in(dir.path(), &bench).await.exits_with(0).stderr;
        let warning = format!("the pause at 1s is shortened from {lasts} to 2s");
        assert_eq!(stderr.contains(&warning), is_shortened, "{stderr}");
    }
}

#[tokio::test]
async fn a_replay_accepts_the_faults_within_its_recording() {
    let dir = TempDir::new().expect("a directory");
    let mut export = "timestamp,user,room,text\n".to_owned();
    for second in 0..=20 {
        export += &format!("2026-03-01T12:00:{second:02}Z,a,general,hello\n");
    }
    file(dir.path(), "chat.csv", &export);
    let bench = "bench --replay chat.csv --replicas 3 --explain --fault action=kill,to=leader";
    run_in(dir.path(), &format!("{bench},at=12s"))
        .await
        .exits_with(0);
    let too_late = run_in(dir.path(), &format!("{bench},at=30s")).await;
    too_late.exits_with(2).says(&["has a fault at 30s"]);
}

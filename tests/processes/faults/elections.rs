//! Tests `bench --elections`, and `stress` with a long election timeout.

use std::fs;

use telegraft_formats::results::{ElectionRow, Row as _};

use crate::harness::slot;
use crate::runs::{Results, due, path_in, run};

const ID: &str = "telegraft-3-send-only-t1";

#[tokio::test]
async fn each_kill_of_the_leader_is_timed_and_reported() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().expect("a directory");
    let out = path_in(dir.path(), "results");
    let options = "bench send-only --clients 1 --warmup 0s --duration 200ms --durability none \
                   --election-timeout 250ms --elections 3 --out";
    let arguments: Vec<&str> = options.split_whitespace().chain([&*out]).collect();
    run(&arguments).await.exits_with(0);

    let results = Results::open(&out);
    let text = results.text(ElectionRow::FILE);
    let rows: Vec<Vec<&str>> = text
        .lines()
        .skip(1)
        .map(|it| it.split(',').collect())
        .collect();
    assert_eq!(rows.len(), 3, "{text}");
    for row in rows.iter().filter(|row| !row[3].is_empty()) {
        assert_ne!(row[2], row[3], "another replica leads: {text}");
        assert_ne!(row[7], "0", "in a later term: {text}");
    }
    let all = results.row(ID, "all");
    assert_eq!(all.audit.as_str(), "ok");
    assert_eq!(
        [all.election_min_ms, all.election_max_ms],
        [Some(250), Some(500)]
    );
    for op in ["election", "first-write"] {
        assert_eq!(due(results.row(ID, op)), 3, "{op}");
    }

    // An election without a winner moves the median up, and leaves the mean and the tail unknown.
    let head = ElectionRow::columns().join(",");
    let known = format!(
        "{head}\n1,{ID},1,2,300,1.5,310,1,5000\n1,{ID},2,,,,,9,5000\n1,{ID},2,3,700,1,720,2,5000\n"
    );
    fs::write(dir.path().join("results/elections.csv"), known).expect("it is written");
    // The elections count even if the load before them does not.
    let runs = results
        .text("runs.csv")
        .replace(all.verdict.as_str(), "invalid:errors");
    fs::write(dir.path().join("results/runs.csv"), runs).expect("it is written");
    let printed = run(&["report", "--details", &out]).await.exits_with(0);
    assert!(
        printed
            .stdout
            .contains("Election time after a leader crash")
    );
    let report = results.text("report.md");
    for expected in [
        "The median election takes 700 ms (timeout 250–500 ms) with 3 replicas. 1 of 3 elections had no winner",
        "| 250–500 ms | 3 | 700 | >limit | 300 | >limit | 720 | 1 | 5,000 | 1.50 | 1 |",
        "plots/elections.svg",
    ] {
        assert!(report.contains(expected), "{expected}: {report}");
    }
}

#[tokio::test]
async fn the_faults_of_a_stress_run_outlast_a_long_timeout() {
    let explain = async |options: &str| {
        let fixed = "stress --explain --seed 1 --faults pause --replicas 1".split(' ');
        run(&fixed.chain(options.split(' ')).collect::<Vec<_>>()).await
    };
    let usual = explain("--duration 5s").await.exits_with(0);
    let slow = explain("--duration 50s --election-timeout 6s")
        .await
        .exits_with(0);
    let pause_s = |text: &str| -> f64 {
        let (_, rest) = text.split_once(" s  for ").expect("there is a fault");
        let seconds = rest.split_whitespace().next().expect("it has a length");
        seconds.parse().expect("a number")
    };
    assert!((pause_s(&slow.stdout) - 10.0 * pause_s(&usual.stdout)).abs() < 1e-6);
    let short = explain("--duration 5s --election-timeout 6s").await;
    short
        .exits_with(2)
        .says(&["it needs at least 40s, because the election timeout"]);
}

//! Tests `telegraft find-max` against running processes.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use telegraft_testbed::{LocalCluster, LocalOptions, System};
use tempfile::TempDir;

use crate::harness::{BINARY, all_slots, options, slot, until};
use crate::runs::{Running, telegraft};

async fn null(dir: &Path) -> LocalCluster {
    let started = LocalCluster::start(LocalOptions {
        system: System::Null,
        ..options(dir, 1)
    });
    started.await.expect("it starts")
}

async fn find_max(target: &str, duration: &str, out: &Path, more: &[&str]) -> Output {
    let mut command = Command::new(BINARY);
    command.args(["find-max", "write-heavy", "--system", "null"]);
    command.args(["--target", target, "--clients", "4"]);
    command.args(["--duration", duration, "--warmup", "50ms"]);
    command.args(more).arg("--out").arg(out);
    let waited = tokio::task::spawn_blocking(move || command.output());
    let output = waited.await.expect("the thread does not panic");
    output.expect("the program runs")
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs idle processors: CI runs it"]
async fn when_idle_the_highest_rate_of_a_running_system_is_found() {
    // A probe counts only if the generator keeps its schedule.
    let _slots = all_slots().await;
    let dir = TempDir::new().expect("a directory");
    let null = null(&dir.path().join("null")).await;
    let target = null.replicas()[0].url.clone();

    let out = dir.path().join("met");
    let bounds = ["--slo-p99", "5s", "--start-rate", "40", "--max-rate", "60"];
    let output = find_max(&target, "300ms", &out, &bounds).await;
    let stderr = String::from_utf8_lossy(&output.stderr);
    let answer = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{stderr}");
    assert!(
        answer.contains("at least 60 ops/s meet the SLO"),
        "{answer}"
    );
    assert!(
        answer.contains("median of 3 estimates: 60, 60, 60"),
        "{answer}"
    );
    assert!(answer.contains("p99.9"), "the curve: {answer}");
    assert!(
        stderr.contains("[1] null-write-heavy-p01 at 40 ops/s"),
        "{stderr}"
    );
    assert!(stderr.contains("60 ops/s meets the SLO"), "{stderr}");
    assert!(answer.trim_end().ends_with("report.html"), "{answer}");
    for file in [
        "find-max.csv",
        "runs.csv",
        "suite.toml",
        "environment.json",
        "report.html",
    ] {
        assert!(out.join(file).is_file(), "{file}");
    }

    // No answer arrives within a microsecond. The probes are long enough for one operation per
    // second.
    let out = dir.path().join("missed");
    let bounds = [
        "--slo-p95",
        "1us",
        "--precision",
        "5%",
        "--start-rate",
        "2",
        "--format",
        "json",
    ];
    let output = find_max(&target, "3s", &out, &bounds).await;
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(99), "{stderr}");
    let answer: serde_json::Value =
        serde_json::from_slice(&output.stdout).expect("one JSON object");
    assert_eq!(answer["limited_by"], "min-rate");
    // The report is in the same object.
    assert_eq!(answer["schema_version"], 1);
    assert!(answer["summary"]["rows"].is_array(), "{answer}");
    // One probe for each rate, and another one if a busy machine has slowed the generator.
    let probes = answer["probes"].as_array().map_or(0, Vec::len);
    assert!((2..=4).contains(&probes), "{answer}");
    let rows = fs::read_to_string(out.join("find-max.csv")).expect("the probes");
    assert_eq!(rows.lines().count(), probes + 1, "{rows}");
    null.stop().await.expect("it stops cleanly");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_table_of_probes_has_the_percentile_of_the_goal() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let null = null(&dir.path().join("null")).await;
    let target = null.replicas()[0].url.clone();
    let out = dir.path().join("p95");
    let bounds = ["--slo-p95", "1m", "--max-rate", "20", "--repeats", "1"];
    let output = find_max(&target, "500ms", &out, &bounds).await;
    let stdout = String::from_utf8_lossy(&output.stdout);
    let mut table = stdout
        .lines()
        .skip_while(|line| !line.contains("achieved/s"));
    let [head, row] = [(); 2].map(|()| table.next().expect("a table"));
    assert!(head.contains(" p95 ") && !row.contains(" - "), "{stdout}");
    assert!(!out.join("find-max.unfinished").exists());
    null.stop().await.expect("it stops cleanly");
}

#[tokio::test(flavor = "multi_thread")]
async fn sizes_take_turns_and_an_interruption_keeps_the_finished_searches() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let line = "find-max send-only --replicas 3,1 --slo-p99 1m --max-rate 40 --repeats 10 --duration 500ms --warmup 0s --format json --out";
    let running = Running::start(telegraft(&line.split(' ').collect::<Vec<_>>()).arg(dir.path()));
    let finished = |size: &str| -> Option<usize> {
        fs::read_to_string(dir.path().join(size).join("find-max.unfinished"))
            .ok()?
            .parse()
            .ok()
    };
    until("the larger size has a search", async || {
        finished("replicas-3")
    })
    .await;
    // Without turns, the smaller size would have ended, and would no longer have this file.
    let first = finished("replicas-1").expect("it has searches left");
    until("the smaller size has another search", async || {
        finished("replicas-1").filter(|count| *count > first)
    })
    .await;
    running.signal(rustix::process::Signal::INT);
    let ended = running.ended().await.exits_with(105);
    let json: serde_json::Value = serde_json::from_str(&ended.stdout).expect("one JSON object");
    for (nth, (replicas, least_searches)) in [(1, 2), (3, 1)].into_iter().enumerate() {
        let (answer, row) = (
            &json["searches"][nth],
            &json["tables"]["capacity"]["rows"][nth],
        );
        let searches = answer["estimates_per_s"].as_array().unwrap().len();
        assert!(
            answer["replicas"] == replicas && searches >= least_searches,
            "{answer}"
        );
        assert_eq!(row["searches"], searches);
        assert_eq!(
            row["max_rate_per_s"].as_f64(),
            answer["max_rate_per_s"].as_f64()
        );
    }
    assert!(dir.path().join("plots/capacity.svg").is_file());
}

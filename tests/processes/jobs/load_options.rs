//! Tests `--operations`, `--reads`, `--samples` and `--http-client`.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use telegraft_formats::results::EventRow;

use crate::harness::{Cluster, slot};
use crate::runs::{
    Ended, Results, Running, due, file, known, path_in, run_in, suite_of_sends, telegraft,
};

/// Runs `bench` on a small workload. `tables` are appended to its suite.
async fn bench(dir: &Path, tables: &str, options: &str) -> (Ended, Results) {
    let suite = file(dir, "suite.toml", &(suite_of_sends("") + tables));
    let out = path_in(dir, "out");
    let mut command = telegraft(&["bench", &suite, "--samples", "--out", &out]);
    command.args(options.split_whitespace());
    let ended = Running::start(&mut command).ended().await;
    (ended.exits_by_schedule(), Results::open(&out))
}

/// Returns a column of a run's samples.
fn column(results: &Results, run: &str, name: &str) -> Vec<String> {
    let text = results.text(&format!("samples/{run}.csv"));
    let mut rows = text.lines().map(|line| line.split(','));
    let mut header = rows.next().expect("a header");
    let at = header.position(|it| it == name).expect("a column");
    rows.map(|mut row| row.nth(at).expect("a cell").to_owned())
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_count_is_exact_in_both_loops_and_the_samples_agree_with_the_results() {
    let _slot = slot().await;
    for arrival in ["--clients 1,7,64", "--rate 500"] {
        let dir = tempfile::tempdir().unwrap();
        let options = format!("-n 5,101 --warmup 50ms --durability none {arrival}");
        let (_, results) = bench(dir.path(), "", &options).await;
        assert!(results.runs().len() >= 2);
        for run in results.runs() {
            let count = if run.contains("operations-5-") {
                5
            } else {
                101
            };
            let row = results.row(run, "all");
            assert_eq!((row.ok, due(row), row.audit.as_str()), (count, count, "ok"));
            let times = column(&results, run, "response_us");
            let mut times = Vec::from_iter(times.iter().map(|it| it.parse::<u64>().unwrap()));
            assert_eq!(times.len() as u64, count, "{run}");
            times.sort_unstable();
            let median = known(row.response_p50_us);
            assert!(
                times[times.len() / 2].abs_diff(median) <= median / 500,
                "{run}"
            );
            let reads = column(&results, run, "op")
                .into_iter()
                .filter(|it| it == "read");
            assert_eq!(reads.count() as u64, results.row(run, "read").ok);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_count_cuts_between_recorded_operations_that_are_due_together() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().unwrap();
    let rows = "2026-01-01T10:00:00Z,ann,hall\n".repeat(9);
    let day = file(dir.path(), "day.csv", &format!("time,user,room\n{rows}"));
    let (_, results) = bench(dir.path(), "", &format!("--replay {day} -n 4")).await;
    assert_eq!(due(results.only()), 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sweep_of_reads_has_a_plot_and_the_summary_names_the_limit_that_came_first() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().unwrap();
    let options = "--reads 0%,100% -n 10000000 --warmup 0s --duration 200ms";
    let (ended, results) = bench(dir.path(), "", options).await;
    let summary = Vec::from_iter(ended.stdout.split_whitespace()).join(" ");
    assert!(
        summary.contains("2 runs reached the time limit"),
        "{summary}"
    );
    for (share, op) in [(0, "send"), (100, "read")] {
        let ops = column(
            &results,
            &format!("telegraft-1-sends-reads-{share}-t1"),
            "op",
        );
        assert_eq!(BTreeSet::from_iter(ops), [op.to_owned()].into());
    }
    assert!(
        results
            .text("plots/throughput-reads.svg")
            .contains("reads (%)")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn reqwest_follows_a_new_leader_and_passes_the_audit() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().unwrap();
    let kill = "[[workload.sends.faults]]\nat = '300ms'\naction = 'kill'\nto = 'leader'";
    let options = "--http-client reqwest --replicas 3 --warmup 0s --duration 2s";
    let (_, results) = bench(dir.path(), kill, options).await;
    let row = results.only();
    assert!(row.audit.as_str() == "ok" && row.retries > 0, "{row:?}");
    let replicas = column(&results, &row.run_id, "replica");
    assert_eq!(replicas.len() as u64, due(row));
    let events = results.dir.read_rows::<EventRow>().unwrap().rows;
    let (_, killed) = events
        .iter()
        .find(|(_, it)| it.event.as_str() == "kill")
        .unwrap();
    assert!(replicas.iter().any(|it| *it != killed.replica.to_string()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_count_on_a_running_cluster_names_the_messages_that_came_before_it() {
    let cluster = Cluster::start(1).await;
    let dir = tempfile::tempdir().unwrap();
    let url = &cluster.urls()[0];
    let entries = async || {
        let status = reqwest::get(format!("{url}/v1/status")).await.unwrap();
        let status: serde_json::Value =
            serde_json::from_slice(&status.bytes().await.unwrap()).unwrap();
        status["last_index"].as_u64().unwrap()
    };
    // Returns the entries that the load adds to the log, and the further messages that it names.
    let load = async |name: &str, options: &[&str]| {
        let (before, out) = (entries().await, path_in(dir.path(), name));
        let mut command = telegraft(&["load", "send-only", "-n", "100", "--clients", "2"]);
        command.args(["--target", url, "--out", &out]).args(options);
        let stderr = Running::start(&mut command).ended().await.stderr;
        let note = stderr.lines().find(|it| it.contains("--warmup 0s turns"));
        let count = note.and_then(|it| it.split_once(" sent ")?.1.split(' ').next());
        let count = count.map(|it| it.replace(',', "").parse::<u64>().unwrap());
        (entries().await - before, count)
    };
    let (plain, named) = load("plain", &["--warmup", "0s"]).await;
    assert_eq!(named, None);
    let (added, named) = load("warm", &["--warmup", "200ms"]).await;
    assert_eq!(named, Some(added - plain));
    // A pilot run has a set-up of its own.
    let (added, named) = load("pilot", &[]).await;
    assert_eq!(named, Some(added - plain - (plain - 100)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cdf_agrees_with_the_samples() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().unwrap();
    file(dir.path(), "suite.toml", &suite_of_sends(""));
    let bench = "bench suite.toml -n 300 --clients 4 --trials 2 --warmup 50ms --samples --out r";
    run_in(dir.path(), bench).await.exits_with(0);
    let mut times_us: Vec<f64> = Vec::new();
    for samples in fs::read_dir(dir.path().join("r/samples")).unwrap() {
        let text = fs::read_to_string(samples.unwrap().path()).unwrap();
        let mut rows = text.lines().map(|line| line.split(','));
        let at = rows
            .next()
            .unwrap()
            .position(|name| name == "response_us")
            .unwrap();
        times_us.extend(rows.map(|mut row| row.nth(at).unwrap().parse::<f64>().unwrap()));
    }
    assert_eq!(times_us.len(), 600);

    let plot = run_in(dir.path(), "plot r --cdf --json")
        .await
        .exits_with(0);
    let plot: serde_json::Value = serde_json::from_str(&plot.stdout).unwrap();
    let points = plot["points"].as_array().unwrap();
    for point in points {
        let us = (point["x"].as_f64().unwrap() * 1e3).round();
        let within = times_us.iter().filter(|time| **time <= us).count();
        let percent = 100.0 * within as f64 / 600.0;
        assert!(
            (point["y"].as_f64().unwrap() - percent).abs() < 1e-6,
            "{point}: {percent}"
        );
    }
    assert!(points.len() > 10 && points[points.len() - 1]["y"] == 100.0);
}

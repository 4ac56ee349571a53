//! Tests `telegraft bench --resume` after a suite has ended early.

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::path::Path;

use rustix::process::Signal;
use telegraft_formats::results::{ClusterRow, RunRow, StageRow};
use tempfile::TempDir;

use crate::harness::{slot, until};
use crate::runs::{Ended, Results, Running, file, path_in, run, suite_of_sends, telegraft};

const SETTINGS: &str = r#"
warmup = "0s"
duration = "1s"
trials = 4
durability = "none"
"#;

const RUNS: [&str; 4] = [
    "telegraft-1-sends-t1",
    "telegraft-1-sends-t2",
    "telegraft-1-sends-t3",
    "telegraft-1-sends-t4",
];

/// Runs the suite, and ends it with `signal` during its second run or a later one.
async fn run_until_signal(dir: &Path, signal: Signal) -> Ended {
    let suite = file(dir, "mine.toml", &suite_of_sends(SETTINGS));
    let out = path_in(dir, "results");
    let running = Running::start(&mut telegraft(&["bench", &suite, "--out", &out]));
    let second = dir.join(format!("results/latency/{}.hlog", RUNS[1]));
    until("the second run is loaded", async || {
        second.exists().then_some(())
    })
    .await;
    running.signal(signal);
    running.ended().await
}

fn results(dir: &Path) -> Results {
    Results::open(dir.join("results"))
}

/// The rows of the complete runs, by run.
fn complete_runs(results: &Results) -> BTreeMap<String, Vec<RunRow>> {
    let mut runs: BTreeMap<String, Vec<RunRow>> = BTreeMap::new();
    for row in &results.rows {
        if row.verdict.as_str() != "invalid:interrupted" {
            runs.entry(row.run_id.clone())
                .or_default()
                .push(row.clone());
        }
    }
    runs.retain(|_, rows| rows.iter().any(|row| row.op.as_str() == "all"));
    runs
}

/// Resumes the suite that had the results `before`, and checks that every run then exists exactly
/// once.
async fn resume_and_check(dir: &Path, before: &Results) {
    let kept = complete_runs(before);
    assert!((1..4).contains(&kept.len()), "{:?}", before.rows);
    let suite = before.text("suite.toml");
    let directory = path_in(dir, "results");

    let output = run(&["bench", "--resume", &directory]).await.exits_with(0);
    let missing = 4 - kept.len();
    let runs = telegraft_formats::workload::counted(kept.len(), "finished run");
    let line = format!("The resume kept {runs}, and made {missing} more.");
    assert!(output.stderr.contains(&line), "{}", output.stderr);
    let first_label = format!("[{}/4] ", kept.len() + 1);
    assert!(output.stderr.contains(&first_label), "{}", output.stderr);

    let after = results(dir);
    assert_eq!(after.runs(), RUNS);
    for (nth, id) in (1..).zip(RUNS) {
        let rows: Vec<&RunRow> = after.rows.iter().filter(|r| r.run_id == id).collect();
        let ops: Vec<&str> = rows.iter().map(|row| row.op.as_str()).collect();
        assert_eq!(ops, ["send", "read", "all"], "{id}");
        for row in rows {
            assert_eq!(
                (row.trial, row.seed, row.audit.as_str()),
                (nth, u64::from(nth), "ok")
            );
            assert_ne!(row.verdict.as_str(), "invalid:interrupted", "{row:?}");
        }
        after.check_sums(id);
        let seconds = after
            .dir
            .read_rows::<ClusterRow>()
            .expect("cluster.csv exists")
            .rows;
        assert_eq!(
            seconds.iter().filter(|(_, row)| row.run_id == id).count(),
            1,
            "{id}"
        );
        let stages = after
            .dir
            .read_rows::<StageRow>()
            .expect("stages.csv exists")
            .rows;
        assert_eq!(
            stages.iter().filter(|(_, row)| row.run_id == id).count(),
            5,
            "{id}"
        );
    }
    for (id, rows) in kept {
        let now: Vec<RunRow> = after
            .rows
            .iter()
            .filter(|r| r.run_id == id)
            .cloned()
            .collect();
        assert_eq!(now, rows, "earlier rows stay unchanged");
    }
    assert_eq!(after.text("suite.toml"), suite);
    assert!(!after.text("report.md").contains("did not finish"));
    assert!(!dir.join("results/bench.unfinished").exists());
    assert!(!dir.join("results/data").exists());
    assert!(after.dir.read_environment().is_ok());

    // A second resume has nothing to do.
    let output = run(&["bench", "--resume", &directory, "--quiet"])
        .await
        .exits_with(0);
    assert_eq!(output.stderr, "");
    let output = run(&["bench", "--resume", &directory]).await.exits_with(0);
    let line = "Nothing was missing: the results have 4 finished runs.";
    assert!(output.stderr.contains(line), "{}", output.stderr);
    assert!(
        !output.stderr.contains("telegraft-1-sends"),
        "{}",
        output.stderr
    );
    assert_eq!(results(dir).rows, after.rows);
}

#[tokio::test]
async fn an_interrupted_suite_can_be_resumed() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let output = run_until_signal(dir.path(), Signal::INT)
        .await
        .exits_with(105);
    let hint = format!(
        "telegraft bench --resume {}",
        path_in(dir.path(), "results")
    );
    assert!(output.stderr.contains(&hint), "{}", output.stderr);

    let again = run(&["bench", "--out", &path_in(dir.path(), "results")]).await;
    let refusal = again.exits_with(1).stderr;
    assert!(refusal.contains(&hint), "{refusal}");

    let results = results(dir.path());
    assert_eq!(results.rows[0].run_id, RUNS[0]);
    assert_ne!(results.rows[0].verdict.as_str(), "invalid:interrupted");
    let last = results.rows.last().expect("there are rows");
    assert_eq!(last.verdict.as_str(), "invalid:interrupted", "{last:?}");
    assert!(last.trial < 4);
    let begun = results.rows.iter().filter(|row| row.op.as_str() == "all");
    let missing = RUNS.len() - (begun.count() - 1);
    let count = format!("the results lack {missing} of {} runs.", RUNS.len());
    let summary = output.unwrapped_stdout();
    assert!(summary.contains(&count), "{summary}");
    assert!(results.text("report.md").contains(&count));
    assert!(!output.stderr.contains(&format!("⚠ {}", last.run_id)));
    let marked = results.rows.iter().filter(|row| row.run_id == last.run_id);
    assert_eq!(marked.clone().count(), 3);
    assert!(marked.into_iter().all(|row| row.verdict == last.verdict));
    assert!(results.text("report.md").contains("invalid:interrupted"));
    assert!(!dir.path().join("results/data").exists());

    resume_and_check(dir.path(), &results).await;
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_killed_suite_can_be_resumed_despite_half_written_files() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    assert_eq!(run_until_signal(dir.path(), Signal::KILL).await.code, None);
    let path = dir.path().join("results");
    let before = results(dir.path());

    // Imitates a kill during a write: some complete lines of an incomplete run, followed by half a
    // line.
    let torn = |name: &str, from: &str, to: &str| {
        let text = fs::read_to_string(path.join(name)).expect("the first run's rows");
        let copy: String = text
            .lines()
            .filter(|line| line.contains(from) && !line.contains(",all,"))
            .map(|line| line.replace(from, to) + "\n")
            .collect();
        assert!(!copy.is_empty(), "{text}");
        let half = &copy[..copy.len() - 9];
        let mut file = OpenOptions::new()
            .append(true)
            .open(path.join(name))
            .expect("a file");
        file.write_all(copy.as_bytes()).expect("it is written");
        file.write_all(half.as_bytes()).expect("it is written");
    };
    let last = RUNS[3];
    for name in ["runs.csv", "intervals.csv", "cluster.csv", "stages.csv"] {
        torn(name, RUNS[0], last);
    }
    fs::write(path.join(format!("latency/{last}.total.hlog")), "#[Lat").expect("it is written");
    let runs = fs::read_to_string(path.join("runs.csv")).expect("it exists");
    assert!(!runs.ends_with('\n'));

    // The report mentions the half-written line but does not count it as a run.
    let output = run(&["report", "--details", &path.display().to_string()])
        .await
        .exits_with(0);
    assert!(output.stdout.contains("half-written"), "{}", output.stdout);
    output.says(&["The suite did not finish", "--resume"]);
    resume_and_check(dir.path(), &before).await;
}

#[tokio::test]
async fn only_a_started_result_directory_can_be_resumed() {
    let dir = TempDir::new().expect("a directory");
    let output = run(&["bench", "--resume", "/nonexistent/results"])
        .await
        .exits_with(1);
    assert!(
        output.stderr.contains("/nonexistent/results"),
        "{}",
        output.stderr
    );

    let empty = dir.path().display().to_string();
    let output = run(&["bench", "--resume", &empty]).await.exits_with(1);
    for part in [&*empty, "suite.toml"] {
        assert!(output.stderr.contains(part), "{}", output.stderr);
    }
    // A suite that was never started.
    file(dir.path(), "suite.toml", &suite_of_sends(SETTINGS));
    let output = run(&["bench", "--resume", &empty]).await.exits_with(1);
    assert!(output.stderr.contains("no nonce"), "{}", output.stderr);
    // The directory has its own suite, so `--resume` allows no other one.
    let output = run(&["bench", "chat", "--resume", &empty])
        .await
        .exits_with(2);
    assert!(output.stderr.contains("--resume"), "{}", output.stderr);
    let output = run(&["bench", "--resume", &empty, "--seed", "3"])
        .await
        .exits_with(2);
    assert!(output.stderr.contains("--resume"), "{}", output.stderr);
    let entries = fs::read_dir(dir.path()).expect("it exists").count();
    assert_eq!(entries, 1, "no file was created");
}

#[tokio::test]
async fn a_resumed_suite_remembers_what_its_earlier_runs_found() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let settings = "warmup = \"0s\"\nduration = \"200ms\"\ntrials = 1\ndurability = \"none\"";
    let text = suite_of_sends(settings) + "[workload.sends.slo.send]\nresponse_p99 = \"1us\"\n";
    let (suite, out) = (
        file(dir.path(), "mine.toml", &text),
        path_in(dir.path(), "results"),
    );
    run(&["bench", &suite, "--out", &out]).await;
    // The rows are set here, so that the machine's load decides nothing.
    let resume_after = async |verdict: &str, audit: &str| {
        let Results { dir, mut rows } = Results::open(&out);
        for row in &mut rows {
            (row.verdict, row.audit) = (verdict.into(), audit.into());
        }
        fs::remove_file(dir.path().join("runs.csv")).expect("it exists");
        dir.append_run(&rows).expect("it is written");
        run(&["bench", "--resume", &out]).await
    };
    let resumed = resume_after("valid", "ok").await;
    resumed.exits_with(99).says(&["sends: SLO missed: send"]);
    let resumed = resume_after("invalid:audit", "not possible: replica 1 has ended").await;
    resumed
        .exits_with(1)
        .says(&["before the resume: not possible"]);

    let resolved = results(dir.path()).text("suite.toml");
    file(
        dir.path(),
        "results/suite.toml",
        &resolved.replace("trials = 1", "trials = 2"),
    );
    let resumed = resume_after("invalid:audit", "a message is lost").await;
    resumed
        .exits_with(3)
        .says(&["a message is lost", "and made 1 more"]);
}

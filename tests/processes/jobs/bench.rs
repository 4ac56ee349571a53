//! Tests `telegraft bench` as a whole: its exit code, its output and its result directory.

use std::fs;
use std::path::Path;
use std::process::Command;

use telegraft_test_support::has_program;
use tempfile::TempDir;

use crate::harness::{BINARY, slot};
use crate::runs::{Ended, Results, Running, assert_sound, due, file, path_in, run, telegraft};

const SUITE: &str = r#"
systems = ["telegraft", "null"]
replicas = [3]
workloads = ["mixed"]
warmup = "100ms"
duration = "500ms"
durability = "none"

[workload.mixed]
message_bytes = 64

[workload.mixed.arrival]
model = "closed"
clients = 4

[workload.mixed.population]
users = 6
rooms = 3
rooms_per_user = 2
prefill = 3

[workload.mixed.operations.send]
weight = 2

[workload.mixed.operations.read]
page = "latest"
limit = 5

[workload.mixed.operations.inbox]
limit = 50
"#;

/// Runs `bench` with a suite and writes the results into `results` in `dir`.
async fn bench(dir: &Path, suite: &str, more: &[&str]) -> Ended {
    let suite = file(dir, "mine.toml", suite);
    let out = path_in(dir, "results");
    let mut command = telegraft(&["bench", &suite, "--out", &out]);
    Running::start(command.args(more)).ended().await
}

fn results(dir: &Path) -> Results {
    Results::open(dir.join("results"))
}

#[tokio::test]
async fn a_suite_is_run_audited_and_recorded() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let output = bench(dir.path(), SUITE, &["--seed", "7", "--details"])
        .await
        .exits_with(0);

    let results = results(dir.path());
    assert_eq!(results.runs(), ["telegraft-3-mixed-t1", "null-mixed-t1"]);
    for (id, replicas, audit, durability) in [
        ("telegraft-3-mixed-t1", 3, "ok", "none"),
        ("null-mixed-t1", 0, "skipped", "-"),
    ] {
        let rows = results.rows.iter().filter(|row| row.run_id == id);
        let ops: Vec<&str> = rows.clone().map(|row| row.op.as_str()).collect();
        assert_eq!(ops, ["send", "read", "inbox", "all"]);
        for row in rows {
            assert!(row.ok > 0, "{row:?}");
            assert_eq!(due(row), row.ok, "{row:?}");
            assert_eq!(row.audit.as_str(), audit, "{row:?}");
            assert_eq!(
                (row.replicas, row.durability.as_str()),
                (replicas, durability)
            );
            assert_eq!((row.seed, row.trial, row.clients), (7, 1, 4));
        }
        results.check_sums(id);
    }
    assert_sound(results.row("telegraft-3-mixed-t1", "all"));
    assert!(results.dir.read_suite().is_ok() && results.dir.read_environment().is_ok());
    let stalls = results
        .dir
        .read_environment()
        .expect("it can be read")
        .fdatasync_stalls;
    assert!(stalls.is_some_and(|stalls| stalls.seconds() > 0.0));
    assert!(
        !results.dir.path().join("data").exists(),
        "the replicas' data is gone"
    );
    // Output to a pipe is plain lines, without control characters for a terminal.
    let lines = [
        "[1/2] telegraft-3-mixed-t1",
        "[2/2] null-mixed-t1",
        "Results:",
    ];
    for line in lines {
        assert!(output.stderr.contains(line), "{}", output.stderr);
    }
    assert!(
        !output.stderr.contains(['\r', '\x1b']),
        "{:?}",
        output.stderr
    );

    // The result files alone give the same report.
    let report = results.dir.path().join("report.md");
    let first = fs::read_to_string(&report).expect("a report");
    fs::remove_file(&report).expect("it can be removed");
    let again = run(&["report", "--details", &path_in(dir.path(), "results")])
        .await
        .exits_with(0);
    assert_eq!(again.stdout, output.stdout);
    assert_eq!(fs::read_to_string(&report).expect("a report"), first);
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn lists_in_options_are_swept_and_compared() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let lists = ["--clients", "1,3", "--message-bytes", "64,1KiB"];
    let more = [&lists[..], &["--systems", "telegraft", "--mailbox", "fifo"]].concat();
    let output = bench(dir.path(), SUITE, &more).await.exits_with(0);
    let first = output.stderr.lines().next();
    assert_eq!(
        first,
        Some("Sweeping clients over 1, 3 and message bytes over 64, 1KiB.")
    );
    let results = results(dir.path());
    assert_eq!(results.runs().len(), 4);
    for (clients, bytes, size) in [(1, 64, "64"), (3, 1024, "1KiB")] {
        let id = format!("telegraft-3-mixed-clients-{clients}-message-bytes-{size}-t1");
        let row = results.row(&id, "all");
        assert_eq!((row.clients, row.message_bytes), (clients, bytes));
        assert_eq!((row.mailbox.as_str(), row.audit.as_str()), ("fifo", "ok"));
    }
    // Runs of less than a second have the replicas' figures, too.
    assert!(results.dir.path().join("stages.csv").exists());
    let resumed = run(&["bench", "--resume", &path_in(dir.path(), "results")]).await;
    let stderr = resumed.exits_with(0).stderr;
    assert!(stderr.contains("have 4 finished runs"), "{stderr}");
}

#[tokio::test]
async fn a_comma_between_thousands_is_not_read_as_a_list() {
    let refused = run(&["bench", "--rate", "10,000", "--explain"]).await;
    let stderr = refused.exits_with(2).stderr;
    assert!(stderr.contains("--rate 10,000 is ambiguous"), "{stderr}");
}

#[tokio::test]
async fn stages_and_recordings_run_whole_unless_the_user_gives_a_duration() {
    let dir = TempDir::new().expect("a directory");
    let staged = |name, last| {
        let text = format!(
            "message_bytes = 64\npopulation = {{ users = 2, rooms = 1, rooms_per_user = 1 }}\n\
             operations.send = {{}}\n\
             arrival = {{ model = 'open', stages = [{{ rate = 10, for = '11s' }}, {last}] }}"
        );
        file(dir.path(), name, &text)
    };
    let ramp = staged("ramp.toml", "{ rate = 200, for = '2s' }");
    let endless = staged("endless.toml", "{ rate = 200 }");
    let long = staged("long.toml", "{ rate = 200, for = '1h' }");
    let recording = "time,user,room\n2026-03-01T12:00:00Z,a,r\n2026-03-01T12:00:31Z,b,r\n";
    file(dir.path(), "day.csv", recording);
    let day = "arrival = { model = 'trace', file = 'day.csv' }";
    let day = file(dir.path(), "day.toml", day);
    // A result directory has such a suite.
    let timed = "workloads = ['ramp', 'day']\nduration = '10s'";
    let timed = file(dir.path(), "timed.toml", timed);

    let stages = "cuts off the stages of workload ramp; a whole run takes 13s";
    let recording = "cuts off the recording of workload day";
    let cases: [(&[&str], &str, &[&str]); 8] = [
        (&["bench", &ramp], "1s + 13s", &[]),
        (&["bench", &endless], "1s + 22s", &[]),
        (&["bench", "--workload", &ramp], "300ms + 13s", &[]),
        (&["bench", &day], "1s + 31s", &[]),
        (&["bench", &timed], "1s + 10s", &[stages, recording]),
        (&["load", &ramp], "13s", &[]),
        (&["load", &ramp, "--duration", "5s"], "5s", &[stages]),
        (&["load", &day, "--duration", "5s"], "day", &[recording]),
    ];
    for (words, length, warnings) in cases {
        let ended = run(&[words, &["--explain"]].concat()).await;
        let Ended { stdout, stderr, .. } = ended.exits_with(0).says(warnings);
        assert!(stdout.contains(length), "{words:?}: {stdout}");
        assert_eq!(
            stderr.matches("cuts off").count(),
            warnings.len(),
            "{stderr}"
        );
    }
    let refused = run(&["bench", &long, "--explain"]).await;
    refused.exits_with(2).says(&["may last 1h at most"]);
}

/// A single workload with an SLO. `bench` runs it once.
fn with_slo(slo: &str) -> String {
    let mixed = SUITE.split_once("[workload.mixed]").expect("it exists").1;
    format!(
        "{}\n[slo.send]\n{slo}\n",
        mixed.replace("[workload.mixed.", "[")
    )
}

#[tokio::test]
async fn a_missed_slo_has_its_own_exit_code_and_is_reported_with_its_margin() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let short = ["--replicas", "1", "--warmup", "0s", "--duration", "500ms"];
    let printed = |how: &[&'static str]| [&short[..], how].concat();

    let impossible = with_slo("response_p99 = \"1us\"\nok_per_s = \"1M\"");
    let output = bench(dir.path(), &impossible, &printed(&["--details"])).await;
    // On a busy machine the run may not count. It then decides nothing, and does not pass either.
    let (code, note) = if results(dir.path()).only().counts() {
        (99, "SLO missed: ")
    } else {
        (1, "SLO not evaluated")
    };
    let output = output.exits_with(code);
    let slo = results(dir.path()).only().slo.to_string();
    for part in [
        "send: response_p99 ",
        ", bound 1",
        "off by a factor of ",
        "send: ok_per_s ",
    ] {
        assert!(slo.contains(part), "{slo}");
        let line = output
            .stderr
            .lines()
            .find(|line| line.contains(note) && line.contains(part));
        assert!(line.is_some(), "{part:?} is not in: {}", output.stderr);
    }
    assert!(slo.starts_with("missed: "), "{slo}");
    assert!(
        code == 1 || output.stdout.contains("missed: "),
        "{}",
        output.stdout
    );

    let dir = TempDir::new().expect("a directory");
    let generous = with_slo("response_p99 = \"1m\"\nfailed = 0.5\nok_per_s = 1");
    let output = bench(dir.path(), &generous, &printed(&["--format", "json"])).await;
    let output = output.exits_with(0);
    let document: serde_json::Value = serde_json::from_str(&output.stdout).expect("only JSON");
    assert_eq!(document["runs"][0]["operations"][0]["slo"], "met");
    assert_eq!(document["summary"]["consistent"], true);
    assert_eq!(results(dir.path()).only().slo.as_str(), "met");
    assert!(!output.stderr.contains("SLO missed"), "{}", output.stderr);
}

#[tokio::test]
async fn a_terminal_shows_progress_bars() {
    if !has_program("script") {
        return;
    }
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let suite = file(dir.path(), "mine.toml", SUITE);
    let out = path_in(dir.path(), "results");
    // `script` gives the program a terminal.
    let call = format!("'{BINARY}' bench '{suite}' --systems null --duration 2s --out '{out}'");
    let mut command = Command::new("script");
    command.args(["-qec", &call, "/dev/null"]);
    let ended = Running::start(command.env("TERM", "xterm")).ended().await;
    let output = ended.exits_with(0).stdout;
    assert!(output.contains("0/1 runs, 0:0"), "{output}");
    assert!(output.contains(", null-mixed-t1"), "{output}");
    assert!(output.contains("] warming up"), "{output}");
    assert!(
        output.contains("null-mixed-t1: ") && output.contains("\r"),
        "{output}"
    );
}

#[tokio::test]
async fn a_long_run_without_a_terminal_prints_its_progress() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let out = path_in(dir.path(), "results");
    let call = "bench send-only --systems null --rate 10 --duration 11s --warmup 0s --out";
    let arguments = Vec::from_iter(call.split(' ').chain([out.as_str()]));
    let stderr = run(&arguments).await.stderr;
    let is_progress = |line: &str| line.starts_with("  0:0") && line.contains(" left, ");
    assert!(stderr.lines().any(is_progress), "{stderr}");
}

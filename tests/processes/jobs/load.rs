//! Tests `telegraft load` against a running cluster.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

use rustix::process::Signal;
use telegraft_formats::results::{ClusterRow, EventRow, ReplicaRole, StageRow};
use tempfile::TempDir;

use crate::harness::{BINARY, until};
use crate::launched::{Launched, kill};
use crate::runs::{Ended, Results, Running, due, file, path_in, run, telegraft};

const MIXED: &str = r#"
message_bytes = { uniform = [40, 200] }

[arrival]
model = "closed"
clients = 4
think = "2ms"

[population]
users = 12
rooms = 4
rooms_per_user = 2
prefill = 2

[operations.send]
weight = 4

[operations.read]
weight = 3

[operations.inbox]
weight = 2

[operations.join]
weight = 1
"#;

fn nonce(results: &Results) -> String {
    let text = results.text("suite.toml");
    let line = text.lines().find(|line| line.starts_with("nonce"));
    line.expect("it notes its nonce").to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_cluster_is_loaded_audited_and_recorded() {
    let launched = Launched::start(&[]).await;
    let targets = launched.targets();
    let dir = TempDir::new().expect("a directory");
    let mixed = file(dir.path(), "mixed.toml", MIXED);
    let load = ["load", &mixed, "--target", &targets, "--seed", "7"];
    let with = |more: &[&'static str], out: &str| {
        let out = path_in(dir.path(), out);
        let mut command = telegraft(&load);
        command.args(more).args(["--out", &out]);
        Running::start(&mut command).ended()
    };
    let short = ["--warmup", "300ms", "--duration", "2s"];

    let output = with(&short, "first").await.exits_with(0);
    assert!(
        output.stderr.contains("[1/1] load-mixed-t1") && output.stderr.contains("Results: "),
        "{}",
        output.stderr
    );
    // Output to a pipe is plain lines, without control characters for a terminal.
    assert!(
        !output.stderr.contains(['\r', '\x1b']),
        "{:?}",
        output.stderr
    );
    let first = Results::open(dir.path().join("first"));
    let id = "load-mixed-t1";
    let ops: Vec<&str> = first.rows.iter().map(|row| row.op.as_str()).collect();
    assert_eq!(ops, ["send", "read", "inbox", "join", "all"]);
    for row in &first.rows {
        assert!(row.ok > 0, "{row:?}");
        assert_eq!(due(row), row.ok, "{row:?}");
        assert_eq!((row.audit.as_str(), row.replicas), ("ok", 3), "{row:?}");
        assert_eq!(
            (row.arrival.as_str(), row.clients, row.seed, row.trial),
            ("closed", 4, 7, 1)
        );
    }
    first.check_sums(id);
    assert!(first.text("report.md").contains(id));
    assert!(output.stdout.contains("mixed"), "{}", output.stdout);
    assert!(first.dir.read_environment().is_ok());
    cluster_rows(&first);

    // The plan is the same, but names differ, so no answer comes from the earlier run's data.
    with(&short, "second").await.exits_with(0);
    let second = Results::open(dir.path().join("second"));
    assert_eq!(
        (second.only().audit.as_str(), due(second.only())),
        ("ok", second.only().ok)
    );
    assert_eq!(second.only().config_hash, first.only().config_hash);
    assert_ne!(nonce(&second), nonce(&first));

    let more = [
        "--rate",
        "40",
        "--no-audit",
        "--warmup",
        "0s",
        "--duration",
        "1s",
    ];
    with(&more, "open").await.exits_with(0);
    let open = Results::open(dir.path().join("open"));
    let row = open.only();
    assert_eq!(
        (row.arrival.as_str(), row.audit.as_str()),
        ("open", "skipped")
    );
    // The clients of a closed loop do not limit the connections of an open one.
    assert_eq!((row.target_rate_per_s, row.clients), (Some(40.0), 0));
    assert!((15..=80).contains(&due(row)), "{row:?}");
}

/// Checks that every second has a row for each replica with exactly one leader, and that the commit
/// index grows.
fn cluster_rows(results: &Results) {
    let read = results
        .dir
        .read_rows::<ClusterRow>()
        .expect("cluster.csv exists");
    assert_eq!(read.problems, []);
    let mut leaders: BTreeMap<u32, usize> = BTreeMap::new();
    let mut commits: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
    for (_, row) in &read.rows {
        assert!(
            ["leader", "follower"].contains(&row.role.as_str()),
            "{row:?}"
        );
        *leaders.entry(row.second).or_default() += usize::from(row.role == ReplicaRole::Leader);
        let commit = row.commit_index.expect("it answered");
        commits.entry(row.replica).or_default().push(commit);
    }
    assert_eq!(leaders.into_iter().collect::<Vec<_>>(), [(0, 1), (1, 1)]);
    assert_eq!(commits.keys().copied().collect::<Vec<_>>(), [1, 2, 3]);
    for commits in commits.values() {
        assert!(commits.is_sorted(), "{commits:?}");
        assert!(commits.first() < commits.last(), "{commits:?}");
    }
    let stages = results
        .dir
        .read_rows::<StageRow>()
        .expect("stages.csv exists");
    assert_eq!(stages.problems, []);
    assert_eq!(stages.rows.len(), 3 * 5, "{:?}", stages.rows);
    let events = results
        .dir
        .read_rows::<EventRow>()
        .expect("events.csv exists");
    assert_eq!((events.rows, events.problems), (vec![], vec![]));
}

#[tokio::test]
async fn a_workload_is_explained_without_a_cluster() {
    let output = run(&["load", "chat", "--explain"])
        .await
        .exits_with(0)
        .stdout;
    for part in ["500 users, 50 rooms", "send", "99", "100ms", "200"] {
        assert!(output.contains(part), "{part:?} is not in: {output}");
    }
    let closed = run(&["load", "write-heavy", "--explain", "--clients", "3"]).await;
    let output = closed.exits_with(0).stdout;
    assert!(output.contains("Closed loop: 3 clients"), "{output}");
    assert!(output.contains("90 %"), "{output}");
    let open = run(&["load", "write-heavy", "--explain", "--rate", "70"]).await;
    let output = open.exits_with(0).stdout;
    assert!(
        output.contains("70") && !output.contains("Closed loop"),
        "{output}"
    );
    // Workloads with faults can be explained, though `load` cannot run them.
    let output = run(&["load", "failover", "--explain"])
        .await
        .exits_with(0)
        .stdout;
    assert!(output.contains("leader"), "{output}");
}

#[tokio::test]
async fn invalid_arguments_and_targets_are_refused_with_a_reason() {
    let dir = TempDir::new().expect("a directory");
    let mixed = file(dir.path(), "mixed.toml", MIXED);
    // A free port: nothing listens on it, and the system is unlikely to reuse it soon.
    let taken = TcpListener::bind("127.0.0.1:0").expect("a port");
    let port = taken.local_addr().expect("it has one").port();
    drop(taken);
    let nobody = format!("http://127.0.0.1:{port}");
    let out = path_in(dir.path(), "out");
    let target = ["--target", &nobody, "--out", &out];
    let with = |arguments: Vec<&'static str>| -> Vec<&str> {
        let load = ["load", arguments[0]].into_iter();
        load.chain(target)
            .chain(arguments.into_iter().skip(1))
            .collect()
    };
    let time = "2026-03-01T12:00:00Z";
    let cases: Vec<(Vec<&str>, i32, Vec<&str>)> = vec![
        (vec!["load", &mixed], 2, vec!["--target"]),
        (vec!["load", "--target", &nobody], 2, vec!["WORKLOAD"]),
        (
            with(vec!["write-heavey"]),
            2,
            vec!["write-heavey", "did you mean \"write-heavy\"?", "chat"],
        ),
        (with(vec!["./none.toml"]), 2, vec!["./none.toml"]),
        (with(vec!["default"]), 2, vec!["suite of 3 workloads"]),
        (
            with(vec!["failover"]),
            2,
            vec!["failover has faults", "telegraft bench"],
        ),
        (
            with(vec!["chat", "--start-at", "noon"]),
            2,
            vec!["\"noon\"", time],
        ),
        (
            with(vec!["chat", "--shard", "5/4", "--start-at", time]),
            2,
            vec!["\"5/4\"", "2/4"],
        ),
        (
            with(vec!["chat", "--shard", "0/4", "--start-at", time]),
            2,
            vec!["\"0/4\""],
        ),
        (with(vec!["chat", "--shard", "2/4"]), 2, vec!["--start-at"]),
        (
            with(vec!["chat", "--rate", "0"]),
            2,
            vec!["not a rate above zero"],
        ),
        (
            with(vec!["chat", "--speed", "2"]),
            2,
            vec!["--speed", "--replay"],
        ),
        (with(vec!["chat"]), 1, vec![&nobody, "refused"]),
        (
            vec!["load", &mixed, "--target", "http://"],
            2,
            vec!["\"http://\" is not a URL", "http://127.0.0.1:8351"],
        ),
    ];
    for (arguments, code, parts) in cases {
        let ended = run(&arguments).await;
        assert_eq!(ended.code, Some(code), "{arguments:?}: {}", ended.stderr);
        for part in parts {
            let output = &ended.stderr;
            assert!(
                output.contains(part),
                "{arguments:?}: {part:?} is not in: {output}"
            );
        }
        assert_eq!(ended.stdout, "", "{arguments:?}");
    }
    assert!(
        !Path::new(&out).exists(),
        "nothing was measured, so there are no results"
    );
}

/// A running cluster, and a directory for the results of loading it.
struct Target {
    launched: Launched,
    dir: TempDir,
}

impl Target {
    async fn start() -> Target {
        Target {
            launched: Launched::start(&[]).await,
            dir: TempDir::new().expect("a directory"),
        }
    }

    /// The arguments that load the cluster with [`MIXED`] and write the results into `out`.
    fn arguments(&self, more: &[&str]) -> Vec<String> {
        let mixed = file(self.dir.path(), "mixed.toml", MIXED);
        let out = path_in(self.dir.path(), "out");
        let targets = self.launched.targets();
        let load = ["load", &mixed, "--target", &targets, "--out", &out];
        let arguments = load.iter().chain(more);
        arguments.map(|argument| (*argument).to_owned()).collect()
    }

    fn load(&self, more: &[&str]) -> Running {
        Running::start(telegraft(&[]).args(self.arguments(more)))
    }

    /// Waits until the load has begun.
    async fn wait_for_load(&self) {
        let latencies = self.dir.path().join("out/latency/load-mixed-t1.hlog");
        until("the load begins", async || latencies.exists().then_some(())).await;
    }

    fn results(&self) -> Results {
        Results::open(self.dir.path().join("out"))
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn losing_the_cluster_makes_the_run_invalid() {
    let mut tries = 0;
    let (target, output) = loop {
        let target = Target::start().await;
        // The audit would wait for the killed replicas.
        let short = ["--no-audit", "--warmup", "0s", "--duration", "1s"];
        let load = target.load(&[&short[..], &["--details"]].concat());
        target.wait_for_load().await;
        // One replica stays alive, so that no other cluster can take the ports of the killed ones.
        for replica in &target.launched.replicas[1..] {
            kill(replica.pid, Signal::KILL);
        }
        let output = load.ended().await;
        // On a busy machine the kill can come after the end of the load. Or the generator is too slow, and that reason comes first.
        let verdict = target.results().only().verdict.to_string();
        tries += 1;
        if (output.code != Some(0) && verdict != "invalid:generator-saturated") || tries == 5 {
            break (target, output.exits_with(1));
        }
    };
    let results = target.results();
    let row = results.only();
    assert_eq!(row.verdict.as_str(), "invalid:errors", "{row:?}");
    assert_eq!(due(row) - row.ok, 4, "each client had one open: {row:?}");
    assert!(
        output.stderr.contains("invalid:errors: "),
        "{}",
        output.stderr
    );
    // Tables in the report leave this run out, so the note gives its figures and what to change.
    let note = "⚠ load-mixed-t1 is invalid (errors): ";
    let note = output.stderr.lines().find(|line| line.contains(note));
    let note = note.unwrap_or_else(|| panic!("{}", output.stderr));
    for part in ["It measured", "/s, p50 ", " unsuccessful. ", "max_errors"] {
        assert!(note.contains(part), "{part:?} is not in: {note}");
    }
    assert!(
        output.stdout.contains("invalid:errors"),
        "{}",
        output.stdout
    );
    let report = results.text("report.md");
    let line = report
        .lines()
        .find(|line| line.contains("load-mixed-t1") && line.contains("invalid:errors"));
    assert!(line.is_some_and(|line| line.contains('⚠')), "{report}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_load_without_any_operation_says_so() {
    let target = Target::start().await;
    let load = target.load(&["--rate", "0.001", "--warmup", "0s", "--duration", "500ms"]);
    let output = load.ended().await.exits_with(0);
    assert_eq!(
        target.results().only().verdict.as_str(),
        "invalid:nothing-due"
    );
    for part in [
        "no operation was scheduled in the measured 0.5 s, at 0.001 ops/s",
        "a higher --rate or a longer --duration",
    ] {
        assert!(output.stderr.contains(part), "{}", output.stderr);
    }
}

/// Runs `telegraft` under a limit of open files, written as for `ulimit`.
async fn limited(limit: &str, arguments: &[String]) -> Ended {
    let mut command = Command::new("sh");
    let script = format!("ulimit {limit} && exec \"$@\"");
    command.args(["-c", &script, "sh", BINARY]).args(arguments);
    Running::start(&mut command).ended().await
}

#[tokio::test(flavor = "multi_thread")]
async fn the_limit_of_open_files_is_raised_or_the_load_is_refused() {
    let target = Target::start().await;
    let load = target.arguments(&["--clients", "200", "--warmup", "0s", "--duration", "300ms"]);

    let output = limited("-n 300", &load).await.exits_with(1);
    for part in [
        "200 clients need 328 open files",
        "28 too few",
        "at most 172",
    ] {
        assert!(output.stderr.contains(part), "{}", output.stderr);
    }
    assert!(!target.dir.path().join("out").exists(), "no results");

    // A low soft limit alone does not matter, and the number that the message names is sufficient.
    limited("-Sn 64 && ulimit -Hn 328", &load)
        .await
        .exits_with(0);
    let results = target.results();
    let row = results.only();
    assert_eq!((row.clients, due(row)), (200, row.ok), "{row:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_load_keeps_what_it_measured() {
    let target = Target::start().await;
    let load = target.load(&["--warmup", "0s", "--duration", "10m"]);
    target.wait_for_load().await;
    load.signal(Signal::INT);
    let ended = load.ended().await.exits_with(105);
    assert!(!ended.stdout.contains("Page: "), "{}", ended.stdout);
    assert!(!ended.stderr.contains('⚠'), "{}", ended.stderr);
    ended.says(&["⚠ The only run was interrupted"]);
    let results = target.results();
    let row = results.only();
    assert_eq!(
        (row.verdict.as_str(), row.audit.as_str()),
        ("invalid:interrupted", "ok")
    );
    assert!(row.duration_s < 60.0, "{row:?}");
    assert!(results.text("report.md").contains("invalid:interrupted"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn a_closed_terminal_interrupts_a_load_and_its_second_hangup_loses_nothing() {
    let target = Target::start().await;
    // The tests themselves may run under `nohup`.
    let mut command = Command::new("env");
    command.args(["--default-signal=HUP", BINARY]);
    let load =
        Running::start(command.args(target.arguments(&["--warmup", "0s", "--duration", "20s"])));
    target.wait_for_load().await;
    until("the run is written", async || {
        load.signal(Signal::HUP);
        target
            .dir
            .path()
            .join("out/runs.csv")
            .exists()
            .then_some(())
    })
    .await;
    load.ended().await.exits_with(105);
    assert!(
        target
            .results()
            .text("report.md")
            .contains("invalid:interrupted")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_load_under_nohup_ignores_a_hangup() {
    let target = Target::start().await;
    let arguments = target.arguments(&["--warmup", "0s", "--duration", "500ms"]);
    let load = Running::start(Command::new("nohup").arg(BINARY).args(arguments));
    target.wait_for_load().await;
    load.signal(Signal::HUP);
    load.ended().await.exits_with(0);
}

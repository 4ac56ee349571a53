//! Runs of `telegraft stress`: faults happen, the history is complete, and the verdict is right.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use rustix::process::Signal;
use telegraft_formats::results::EventRow;
use telegraft_formats::results::stress::{FaultKind, Judgement, Situation, StressVerdict};
use telegraft_history::{CheckOptions, check_file};
use telegraft_test_support::has_program;
use telegraft_testbed::can_mount;
use tempfile::TempDir;

use crate::harness::{BINARY, slot, until};
use crate::runs::{Ended, Results, Running, path_in, run, telegraft};

const RUN: &str = "telegraft-3-stress-s5";

/// The command of a short run with few clients. Its results go to `results` in the directory.
fn stress(dir: &Path, more: &[&str]) -> Command {
    let out = path_in(dir, "results");
    let mut command = telegraft(&["stress", "--replicas", "3", "--seed", "5", "--out", &out]);
    command.args(["--clients", "12", "--rooms", "3", "--format", "json"]);
    command.args(more);
    command
}

fn history(dir: &Path) -> PathBuf {
    dir.join(format!("results/history/{RUN}.jsonl"))
}

fn verdict(ended: &Ended) -> StressVerdict {
    let lines: Vec<&str> = ended.stdout.lines().collect();
    assert_eq!(lines.len(), 1, "{}", ended.stdout);
    serde_json::from_str(lines[0]).expect("a verdict")
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_run_with_faults_is_consistent_and_its_changed_history_is_not() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let faults = "kill,pause,partition,loss";
    let mut command = stress(dir.path(), &["--duration", "12s", "--faults", faults]);
    let ended = Running::start(&mut command).ended().await.exits_with(0);

    let verdict = verdict(&ended);
    assert_eq!(verdict.judgement, Judgement::Consistent, "{verdict:?}");
    assert_eq!(
        (verdict.seed, verdict.replicas, verdict.clients),
        (5, 3, 12)
    );
    let happened: Vec<FaultKind> = verdict.faults.keys().copied().collect();
    let asked = [
        FaultKind::Kill,
        FaultKind::Pause,
        FaultKind::Partition,
        FaultKind::Loss,
    ];
    assert_eq!(happened, asked);
    assert!(
        verdict.faults.values().all(|tally| tally.happened >= 1),
        "{verdict:?}"
    );
    assert!(
        verdict.link_totals.lost > 0 && verdict.heal_ms.is_some(),
        "{verdict:?}"
    );
    assert_eq!(verdict.course.len(), 5, "{verdict:?}");
    assert!(verdict.course[&Situation::KilledCluster], "{verdict:?}");
    assert!(verdict.check.acknowledged > 100, "{verdict:?}");
    assert!(verdict.delivered > 0, "{verdict:?}");
    assert!(verdict.check.digests_compared >= 3, "{verdict:?}");
    assert!(verdict.check.longest_outage_ns > 0, "{verdict:?}");
    let arguments = [
        "--seed 5",
        "--replicas 3",
        "--faults kill,pause,partition,loss",
    ];
    assert!(
        arguments.iter().all(|part| verdict.command.contains(part)),
        "{verdict:?}"
    );

    let results = Results::open(dir.path().join("results"));
    assert_eq!(results.runs(), [RUN]);
    let report = results.text("report.md");
    assert!(report.contains(RUN), "{report}");
    results.check_sums(RUN);
    assert_eq!(results.row(RUN, "all").audit.as_str(), "ok");
    let stored: StressVerdict =
        serde_json::from_str(&results.text(&format!("verdict/{RUN}.json"))).expect("a verdict");
    assert_eq!(stored.check, verdict.check);
    let events = results
        .dir
        .read_rows::<EventRow>()
        .expect("events.csv is there")
        .rows;
    let events: BTreeSet<String> = events
        .into_iter()
        .map(|(_, row)| row.event.to_string())
        .collect();
    for event in [
        "kill",
        "start",
        "pause",
        "resume",
        "partition",
        "loss",
        "mend",
    ] {
        assert!(events.contains(event), "{event} is not in {events:?}");
    }
    let suite = results.dir.read_suite().expect("suite.toml is there");
    assert!(
        suite.contains("[[fault]]") && suite.contains("telegraft stress"),
        "{suite}"
    );
    assert!(results.dir.read_environment().is_ok());
    assert!(
        !results.dir.path().join("data").exists(),
        "the replicas' data is gone"
    );

    // A check of the history file gives the same verdict, and another one if an acknowledged message is missing.
    let path = history(dir.path());
    let again = check_file(&path, &CheckOptions::default()).expect("a history");
    assert_eq!(again, verdict.check);
    run(&["check", &path.display().to_string()])
        .await
        .exits_with(0);
    let text = fs::read_to_string(&path).expect("the history is there");
    let changed = dir.path().join("changed.jsonl");
    fs::write(&changed, without_a_message(&text)).expect("it is written");
    let ended = run(&["check", &changed.display().to_string()])
        .await
        .exits_with(3);
    assert!(ended.stdout.contains("gap: "), "{}", ended.stdout);
}

/// Removes an acknowledged message from all reads of a history.
fn without_a_message(text: &str) -> String {
    let acknowledged = text
        .lines()
        .find(|line| line.contains(r#""type":"ok","f":"send""#))
        .expect("a send was acknowledged");
    let line: serde_json::Value = serde_json::from_str(acknowledged).expect("a line of JSON");
    let (id, seq) = (line["value"].as_str().expect("its id"), &line["seq"]);
    let lines = text.lines().map(|line| {
        let line = line.replace(&format!(r#"[{seq},"{id}"],"#), "");
        let line = line.replace(&format!(r#",[{seq},"{id}"]"#), "");
        line.replace(&format!(r#"[{seq},"{id}"]"#), "") + "\n"
    });
    lines.collect()
}

#[tokio::test]
async fn an_interrupted_run_keeps_its_results_and_leaves_no_process() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let more = ["--duration", "5m", "--faults", "kill,pause,partition"];
    let running = Running::start(&mut stress(dir.path(), &more));
    let path = history(dir.path());
    until("some operations and a fault are recorded", async || {
        let text = fs::read_to_string(&path).unwrap_or_default();
        let fault = text.contains("nemesis");
        (fault && text.lines().count() > 200).then_some(())
    })
    .await;
    let layout = dir.path().join("results/data/cluster.json");
    assert!(layout.exists(), "the replicas have data during the run");
    running.signal(Signal::INT);
    let ended = running.ended().await.exits_with(105);
    let verdict = verdict(&ended);
    assert_eq!(verdict.judgement, Judgement::Interrupted, "{verdict:?}");
    assert!(
        verdict.duration_s < 60.0 && verdict.check.acknowledged > 0,
        "{verdict:?}"
    );
    let stored = fs::read_to_string(dir.path().join(format!("results/verdict/{RUN}.json")));
    assert!(stored.expect("the verdict is kept").contains("interrupted"));
    let history = fs::read_to_string(&path).expect("the history is kept");
    assert_eq!(history.matches(r#""f":"interrupt""#).count(), 1);
    assert!(!verdict.check.faults.contains_key("interrupt"));
    let row = Results::open(dir.path().join("results"));
    assert_eq!(row.row(RUN, "all").verdict.as_str(), "invalid:interrupted");
    until("no process uses its directory", async || {
        (!is_used_by_a_process(dir.path())).then_some(())
    })
    .await;
}

/// Whether the command line of any process names the directory.
fn is_used_by_a_process(dir: &Path) -> bool {
    let dir = dir.display().to_string();
    let processes = fs::read_dir("/proc").expect("there is /proc");
    processes.flatten().any(|process| {
        fs::read(process.path().join("cmdline"))
            .is_ok_and(|line| String::from_utf8_lossy(&line).contains(&dir))
    })
}

#[tokio::test]
async fn a_seed_always_gives_the_same_schedule() {
    let explain = async |seed: &str| {
        let faults = "kill,pause,restart,partition,delay";
        let arguments = ["stress", "--explain", "--seed", seed, "--faults", faults];
        run(&arguments).await.exits_with(0).stdout
    };
    let schedule = explain("11").await;
    assert_eq!(schedule, explain("11").await);
    assert_ne!(schedule, explain("12").await);
    for part in [
        "--seed 11",
        "the leader is partitioned",
        "partition: ",
        "kill -9 of ",
        "all faults are healed",
    ] {
        assert!(schedule.contains(part), "{part:?} is not in: {schedule}");
    }
}

#[tokio::test]
async fn a_run_whose_history_may_be_too_large_to_check_has_a_warning() {
    for (duration, warns) in [("3h", false), ("12h", true)] {
        let arguments = [
            "stress",
            "--explain",
            "--faults",
            "kill",
            "--duration",
            duration,
        ];
        let ended = run(&arguments).await.exits_with(0);
        assert_eq!(ended.stdout.contains("only 8 GiB can be checked"), warns);
    }
}

#[tokio::test]
async fn impossible_arguments_are_refused_before_anything_starts() {
    let dir = TempDir::new().expect("a directory");
    for (more, reason) in [
        (
            ["--duration", "3s"],
            "is too short to inject every fault type (kill, pause",
        ),
        (["--duration", "3s"], "it needs at least "),
        (["--faults", "flood"], "possible values: kill, pause"),
        (["--replicas", "0"], "from 1 to 99"),
        (["--clients", "1000000"], "at most 10000 clients"),
        (
            ["--rooms", "1001"],
            "--rooms 1001: a stress run has at most 1000 rooms",
        ),
    ] {
        let faults = ["--faults", "kill,pause,partition"];
        let faults: &[&str] = if more[0] == "--faults" { &[] } else { &faults };
        let mut command = telegraft(&["stress", "--out", &path_in(dir.path(), "results")]);
        let ended = Running::start(command.args(faults).args(more))
            .ended()
            .await
            .exits_with(2);
        assert!(
            ended.stderr.contains(reason),
            "{reason:?}: {}",
            ended.stderr
        );
    }
    let alone = ["stress", "--replicas", "1", "--faults", "partition"];
    let ended = run(&alone).await.exits_with(2);
    assert!(
        ended.stderr.contains("a single replica has no links"),
        "{}",
        ended.stderr
    );
    assert!(
        !dir.path().join("results").exists(),
        "the command creates no results"
    );
}

#[tokio::test]
async fn a_full_disk_needs_the_right_to_mount_one() {
    if !has_program("setpriv") {
        return;
    }
    // Run the command without the right to mount, even if the tests have it.
    let without = |arguments: &[&str]| {
        if can_mount().is_err() {
            return telegraft(arguments);
        }
        let mut command = Command::new("setpriv");
        command.args([
            "--bounding-set",
            "-sys_admin",
            "--inh-caps",
            "-sys_admin",
            BINARY,
        ]);
        command.args(arguments);
        command
    };
    let run = async |arguments: &[&str]| Running::start(&mut without(arguments)).ended().await;
    let ended = run(&["stress", "--faults", "kill,disk-full", "--duration", "1m"]).await;
    let ended = ended.exits_with(2);
    assert!(
        ended.stderr.contains("--faults disk-full: "),
        "{}",
        ended.stderr
    );
    // If the user did not ask for full disks, the command leaves them out and says so.
    let ended = run(&["stress", "--explain", "--seed", "3", "--duration", "1m"]).await;
    let schedule = ended.exits_with(0).stdout;
    assert!(
        schedule.contains("disk-full is skipped: it needs root"),
        "{schedule}"
    );
    assert!(!schedule.contains("full disk of"), "{schedule}");
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn the_summary_fits_a_terminal_and_ends_with_its_verdict() {
    if !has_program("script") {
        return;
    }
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    // `script` gives the program a terminal.
    let call = format!(
        "'{BINARY}' stress --replicas 3 --duration 4s --faults kill --seed 5 --quiet --out results"
    );
    let mut command = Command::new("script");
    command.args(["-qec", &call, "/dev/null"]);
    let output = Running::start(command.current_dir(&dir))
        .ended()
        .await
        .stdout;
    let lines: Vec<&str> = output.lines().collect();
    let [first, .., last] = lines[..] else {
        panic!("{output}");
    };
    assert!(first.starts_with(last) && last.contains(": "), "{output}");
    for line in lines {
        let is_command = line.starts_with("Again") && line.ends_with("--rooms 8");
        assert!(line.chars().count() <= 80 || is_command, "{output}");
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn dropped_messages_are_lost_only_if_the_cluster_had_to_keep_them() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let mut command = stress(dir.path(), &["--duration", "12s", "--faults", "kill"]);
    command.args(["--retain-messages", "20"]);
    let verdict = verdict(&Running::start(&mut command).ended().await.exits_with(0));
    assert!(verdict.refused_as_dropped > 0, "{verdict:?}");
    assert!(
        verdict.command.contains("--retain-messages 20"),
        "{verdict:?}"
    );

    let path = history(dir.path());
    let lines = fs::read_to_string(&path).expect("a history");
    let stricter = lines.replace("\"retain_messages\":20,", "\"retain_messages\":60,");
    fs::write(&path, stricter).expect("it is written");
    let checked = check_file(&path, &CheckOptions::default()).expect("a verdict");
    assert!(checked.violated.contains_key("lost"), "{checked:?}");
}

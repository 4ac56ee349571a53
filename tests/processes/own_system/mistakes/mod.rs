//! The fixed sequence of `stress` finds each kind of classic mistake in a small Raft, and names its cause.

mod links;
mod situations;
mod suites;

use std::fs;
use std::process::Command;
use std::time::Duration;

use rustix::process::Signal;
use serde_json::json;

use crate::harness::{slot, slots, wait_at_most};
use crate::own_system::system_files::{Project, has_python};
use crate::runs::{Ended, file};

pub(crate) const RAFT: &str = include_str!("raft.py");
/// A line of the history that follows the first situation, if the faults are partitions.
const AFTER_ISOLATION: &str = "leader on the larger side";
const AFTER_SEQUENCE: &str = "the situations are over";
/// The fixed sequence may take 24 s for each situation, if the machine is very busy.
const LONGEST_SEQUENCE: Duration = Duration::from_secs(150);

/// How a run ends.
#[derive(Clone, Copy)]
enum End {
    /// It is interrupted once its history has this text. It is long, so that its fixed sequence never lacks time.
    At(&'static str),
    /// It ends by itself, with its final reads. Without them, a stale read near the end looks like a lost message.
    After(&'static str),
}

/// Returns the interpreter itself. `python3` may be a script that takes long to find it, at each start of a replica.
pub(crate) fn python() -> String {
    let output = Command::new("python3")
        .args(["-c", "import sys; print(sys.executable, end='')"])
        .output();
    String::from_utf8(output.expect("there is Python").stdout).expect("a path")
}

/// Returns a directory with `raft.py` and its system file. `mistake` may have several names, with commas between them.
pub(crate) fn project(mistake: &str) -> Project {
    let command = json!([
        python(),
        "raft.py",
        mistake,
        "{id}",
        "{listen}",
        "{peer_listen}",
        "{other_peers}",
        "{data_dir}"
    ]);
    let project = Project::with(&format!("name = 'mine'\ncommand = {command}\n"));
    file(project.path(), "raft.py", RAFT);
    project
}

/// Stresses `raft.py`.
async fn stress(mistake: &str, faults: &str, end: End) -> Ended {
    let project = project(mistake);
    let (duration, end) = match end {
        End::At(text) => ("5m", Some(text)),
        End::After(duration) => (duration, None),
    };
    let running = project.start(&format!(
        "stress --system-file mine.toml --replicas 3 --seed 1 --clients 6 --rooms 2 --duration {duration} --faults {faults} --out results"
    ));
    let Some(end) = end else {
        return running.ended().await;
    };
    let history = project
        .path()
        .join("results/history/mine-3-stress-s1.jsonl");
    wait_at_most(
        LONGEST_SEQUENCE,
        "the fixed sequence has done its job",
        async || {
            let text = fs::read_to_string(&history).unwrap_or_default();
            text.contains(end).then_some(())
        },
    )
    .await;
    running.signal(Signal::INT);
    running.ended().await
}

/// Asserts that the first explanation begins with `first`, and that its usual cause begins with `cause`.
async fn finds(mistake: &str, (faults, end): (&str, End), first: &str, cause: &str) -> Ended {
    let ended = stress(mistake, faults, end).await.exits_with(3);
    let text = &ended.stdout;
    let mut indented = text.lines().filter_map(|line| line.strip_prefix("  "));
    let explanation = indented.next().unwrap_or_default();
    assert!(explanation.starts_with(first), "{mistake}: {text}");
    let unwrapped = ended.unwrapped_stdout();
    let (_, named) = unwrapped
        .split_once("The usual cause: ")
        .unwrap_or_default();
    assert!(named.starts_with(cause), "{mistake}: {text}");
    ended
}

const ISOLATION: (&str, End) = ("partition", End::At(AFTER_ISOLATION));
const KILLS: (&str, End) = ("kill", End::At(AFTER_SEQUENCE));

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_leader_that_is_cut_off_shows_wrong_reads_and_wrong_answers_to_sends() {
    if !has_python() {
        return;
    }
    let _slots = slots(4).await;
    let (_, _, _, refusal) = tokio::join!(
        finds(
            "leader-reads-alone",
            ("partition", End::After("12s")),
            "stale-read",
            "A partitioned leader"
        ),
        finds(
            "followers-read",
            ("partition", End::After("4s")),
            "stale-read",
            "A follower served"
        ),
        finds(
            "acknowledges-early",
            ISOLATION,
            "lost",
            "A leader acknowledged"
        ),
        finds(
            "refuses-open-sends",
            ISOLATION,
            "failed-appeared",
            "A leader rejected"
        ),
    );
    refusal.says(&[": status 503)"]);
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn new_leaders_and_restarts_show_wrong_states() {
    if !has_python() {
        return;
    }
    let _slots = slots(4).await;
    tokio::join!(
        finds(
            "followers-skip",
            ISOLATION,
            "",
            "Replicas applied different"
        ),
        finds(
            "reads-the-clock",
            ISOLATION,
            "Seq ",
            "The state machine reads the clock"
        ),
        finds("stores-nothing", KILLS, "lost", "Replicas lost"),
        finds("replays", KILLS, "duplicate", "A restarted replica applied"),
    );
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_correct_program_goes_through_the_fixed_sequence_and_is_not_accused() {
    if !has_python() {
        return;
    }
    let _slot = slot().await;
    let ended = stress("none", "kill,pause,partition", End::At(AFTER_SEQUENCE)).await;
    ended.exits_with(105).says(&[
        "the recorded history is consistent",
        "Situations  tested      the leader is partitioned",
        "  tested      the leader is paused",
        "  tested      the leader is killed",
        "  tested      all replicas are killed",
        " refused with 503, ",
        "Report      results/report.html\n",
        " of the 25 situations of --situations\n",
        "telegraft stress --system-file mine.toml --situations all",
    ]);
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_majority_with_a_leader_that_serves_nobody_fails_the_run() {
    if !has_python() {
        return;
    }
    let _slot = slot().await;
    let ended = stress("needs-all-copies", "pause", End::After("15s")).await;
    ended.exits_with(1).says(&[
        "FAILED",
        "the cluster stalled: a connected majority had a leader",
    ]);
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_crash_during_the_recovery_is_not_called_a_hang() {
    if !has_python() {
        return;
    }
    let _slot = slot().await;
    let project = project("lags-and-crashes");
    let running = project.start(
        "stress --system-file mine.toml --replicas 3 --seed 1 --clients 2 --duration 8s --faults delay --out results",
    );
    let history = project
        .path()
        .join("results/history/mine-3-stress-s1.jsonl");
    for (text, order) in [("", "lag"), ("all faults are healed", "crash")] {
        wait_at_most(LONGEST_SEQUENCE, order, async || {
            let written = fs::read_to_string(&history).ok()?;
            written.contains(text).then_some(())
        })
        .await;
        file(project.path(), order, "");
    }
    let ended = running
        .ended()
        .await
        .exits_with(1)
        .says(&["panic: planted"]);
    assert!(
        !ended.unwrapped_stdout().contains("did not recover"),
        "{}",
        ended.stdout
    );
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn the_elections_of_a_program_are_timed() {
    if !has_python() {
        return;
    }
    let _slot = slot().await;
    let project = project("none");
    let bench = "bench send-only --system-file mine.toml --replicas 3 --clients 1 --warmup 0s --duration 1s \
                 --elections 2 --out results --details";
    let ended = project.run(bench).await.exits_with(0);
    ended.says(&["Election time after a leader crash"]);
    let rows = fs::read_to_string(project.path().join("results/elections.csv"));
    assert_eq!(rows.expect("it is written").lines().count(), 1 + 2);
}

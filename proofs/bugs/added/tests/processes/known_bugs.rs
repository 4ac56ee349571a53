//! A stress run finds a bug that `TELEGRAFT_KNOWN_BUG` switches on in the replicas:
//! `proofs/bugs/cargo test --test processes known_bugs`.

use tempfile::TempDir;

use crate::harness::slot;
use crate::runs::{Running, path_in, telegraft};

#[tokio::test]
async fn a_stress_run_says_when_it_first_saw_the_bug() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let out = path_in(dir.path(), "results");
    let mut command = telegraft(&["stress", "--replicas", "3", "--seed", "5", "--out", &out]);
    command.args(["--duration", "5s", "--faults", "kill"]);
    // Inboxes skip messages.
    command.env("TELEGRAFT_KNOWN_BUG", "inbox-cursor-skips");
    // The exit code 3 means that a promise was broken.
    let ended = Running::start(&mut command).ended().await.exits_with(3);
    let mut lines = ended.stdout.lines();
    let seen = lines.find(|line| line.starts_with("First seen "));
    let seen = seen.unwrap_or_else(|| panic!("no line \"First seen\" in:\n{}", ended.stdout));
    assert!(
        seen.ends_with(" s after the load began (inbox-missing)"),
        "{seen}"
    );
}

//! `stress --situations` finds the mistakes inside Raft, and names them.

use std::fs;

use rustix::process::Signal;
use serde_json::Value;

use super::project;
use crate::harness::{slot, until};
use crate::own_system::system_files::has_python;
use crate::runs::{Ended, processes_in, run};

const STRESS: &str = "stress --system-file mine.toml --out results --situations";

/// Returns nothing without Python.
async fn play(mistake: &str, situation: &str) -> Option<Ended> {
    has_python().then_some(())?;
    let _slot = slot().await;
    Some(project(mistake).run(&format!("{STRESS} {situation}")).await)
}

async fn finds(mistake: &str, situation: &str, named: &str) {
    let Some(ended) = play(mistake, situation).await else {
        return;
    };
    let ended = ended.exits_with(3).says(&[
        &format!("VIOLATED    {situation} "),
        " ms  connect only ",
        named,
        &format!("--system-file mine.toml --replicas 5 --situations {situation}\n"),
    ]);
    assert!(
        !ended.stdout.contains("The usual cause:"),
        "{}",
        ended.stdout
    );
}

#[tokio::test]
async fn a_vote_by_length_is_found_and_not_blamed_on_the_repair_of_logs() {
    if let Some(ended) = play("votes-by-length", "old-leader").await {
        let ended = ended.exits_with(3).says(&["only the lengths"]);
        assert!(!ended.stdout.contains("prevLogTerm"), "{}", ended.stdout);
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_missing_check_of_the_previous_term_is_found() {
    finds("skips-the-log-check", "two-elections", "prevLogTerm").await;
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_voter_that_forgets_its_snapshot_is_found() {
    finds(
        "votes-without-snapshot",
        "snapshot-restart",
        "treats the log as empty",
    )
    .await;
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn figure_8_is_found_without_a_no_op() {
    // The last mistake only keeps the sends open until their leader is elected again.
    finds(
        "no-no-op,commits-old-terms,answers-by-index",
        "figure-8",
        "by counting replicas",
    )
    .await;
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_correct_program_needs_no_no_op_and_may_be_deposed_during_the_opening_check() {
    if let Some(ended) = play("no-no-op,stalls-once", "figure-8").await {
        ended.exits_with(0).says(&["PASSED (mine): 1 passed\n"]);
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_leader_without_heartbeats_gets_the_requests_that_it_needs() {
    if let Some(ended) = play("quiet-leader", "late-vote,late-refusal").await {
        ended.exits_with(0).says(&["PASSED (mine): 2 passed\n"]);
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_stale_read_is_not_called_a_loss() {
    finds(
        "leader-reads-alone",
        "isolated-leader",
        "The violation:\n    stale-read: ",
    )
    .await;
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_term_that_goes_down_is_a_violation() {
    if let Some(ended) = play("takes-old-terms", "late-vote").await {
        ended
            .exits_with(3)
            .says(&["term-went-down: ", "the term of an old reply"]);
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_late_refusal_that_lowers_the_term_is_found() {
    if let Some(ended) = play("takes-terms-of-refusals", "late-vote-refusal").await {
        ended.exits_with(3).says(&["term-went-down: "]);
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_correct_program_may_give_up_its_calls_soon() {
    if let Some(ended) = play("gives-up-votes", "old-leader").await {
        ended.exits_with(0).says(&["PASSED (mine): 1 passed\n"]);
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn the_situations_on_snapshots_claim_none_for_a_program_without_them() {
    if let Some(ended) = play("none", "snapshot-restart,snapshot-ahead,snapshot-late").await {
        ended.exits_with(0).says(&[
            "passed      snapshot-restart ",
            ", no snapshot seen)",
            " passed with no snapshot seen",
        ]);
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_crash_is_quoted_and_no_mistake_is_blamed() {
    if let Some(ended) = play("crashes-at-restart", "killed-cluster").await {
        let ended = ended
            .exits_with(1)
            .says(&["FAILED      killed-cluster", "    panic: torn record\n"]);
        assert!(!ended.stdout.contains("usual cause"), "{}", ended.stdout);
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_last_index_without_the_open_entries_is_named() {
    if let Some(ended) = play("hides-open-entries,leader-reads-alone", "open-writes").await {
        ended
            .exits_with(1)
            .says(&["NOT REACHED", "a wrong last_index"]);
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_heartbeat_that_commits_nothing_is_named() {
    if let Some(ended) = play("heartbeats-commit-nothing", "killed-leader").await {
        ended
            .exits_with(1)
            .says(&["A heartbeat does not advance commitIndex"]);
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_correct_program_passes_and_a_situation_that_needs_more_replicas_is_skipped() {
    if !has_python() {
        return;
    }
    let _slot = slot().await;
    let project = project("none");
    let options = "leads-twice,old-leader --replicas 3 --format json";
    let ended = project.run(&format!("{STRESS} {options}")).await;
    let printed: Value = serde_json::from_str(&ended.exits_with(0).stdout).expect("it is JSON");
    let file = fs::read(project.path().join("results/situations.json")).expect("it is written");
    assert_eq!(
        printed,
        serde_json::from_slice::<Value>(&file).expect("it is JSON")
    );
    let [passed, skipped] = [0, 1].map(|nth| &printed["situations"][nth]);
    assert_eq!(
        [&passed["name"], &passed["standing"]],
        ["old-leader", "passed"]
    );
    assert_eq!(
        [&skipped["standing"], &skipped["reason"]],
        ["skipped", "it needs --replicas 5"]
    );
    assert!(!project.path().join("results/data").exists());
    project.run("check results").await.exits_with(0);
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn an_interruption_keeps_the_outcomes_so_far_and_leaves_no_replica() {
    if !has_python() {
        return;
    }
    let _slot = slot().await;
    let project = project("none");
    let running = project.start("stress --situations all --out results --election-timeout 300ms");
    let second = project.path().join("results/history/paused-leader-1.jsonl");
    until("the second situation begins", async || {
        second.exists().then_some(())
    })
    .await;
    running.signal(Signal::INT);
    running.ended().await.exits_with(105).says(&[
        "passed      isolated-leader ",
        "INTERRUPTED (telegraft): ",
        " --situations paused-leader,",
    ]);
    assert_eq!(processes_in(project.path()), Vec::<String>::new());
}

#[tokio::test]
async fn situations_are_explained_and_wrong_options_are_refused() {
    let stress = async |options: &str| {
        let arguments = ["stress", "--situations"]
            .into_iter()
            .chain(options.split(' '));
        run(&arguments.collect::<Vec<_>>()).await
    };
    let explained = stress("figure-8 --explain").await.exits_with(0);
    explained.says(&["figure-8: ", "Figure 2, Leaders: ", "a missing fsync"]);
    let misspelt = stress("figure8").await.exits_with(2);
    misspelt.says(&["figure-8"]);
    let timed = stress("all --duration 5s").await.exits_with(2);
    timed.says(&["cannot be used with"]);
}

//! `stress --situations` finds the mistakes inside Raft, and names them.

use std::fs;

use rustix::process::Signal;
use serde_json::Value;

use super::project;
use crate::harness::{slot, until};
use crate::runs::{processes_in, run};
use crate::system_files::has_python;

const STRESS: &str = "stress --system-file mine.toml --out results --situations";

async fn finds(mistake: &str, situation: &str, named: &str) {
    if !has_python() {
        return;
    }
    let _slot = slot().await;
    let project = project(mistake);
    let ended = project.run(&format!("{STRESS} {situation}")).await;
    let ended = ended.exits_with(3).says(&[
        &format!("VIOLATED    {situation} "),
        " ms  link only ",
        named,
        &format!("--system-file mine.toml --replicas 5 --situations {situation}\n"),
    ]);
    assert!(
        !ended.stdout.contains("The usual cause"),
        "{}",
        ended.stdout
    );
}

#[tokio::test]
async fn a_vote_by_length_is_found() {
    finds("votes-by-length", "old-leader", "only the lengths").await;
}

#[tokio::test]
async fn a_missing_check_of_the_previous_term_is_found() {
    finds("skips-the-log-check", "two-elections", "prevLogTerm").await;
}

#[tokio::test]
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
    running
        .ended()
        .await
        .exits_with(105)
        .says(&["passed      isolated-leader ", "INTERRUPTED (telegraft): "]);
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

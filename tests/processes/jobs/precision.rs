//! Tests `telegraft bench --precision`.

use std::fs;

use rustix::process::Signal;
use tempfile::TempDir;

use crate::harness::{slot, until};
use crate::runs::{Results, Running, file, path_in, run, suite_of_sends, telegraft};

const SETTINGS: &str = "warmup = '0s'\nduration = '100ms'\ndurability = 'none'";

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn rounds_are_added_until_the_intervals_are_narrow_also_after_a_resume() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let suite = file(dir.path(), "mine.toml", &suite_of_sends(SETTINGS));
    let out = path_in(dir.path(), "results");
    // No machine is this steady.
    let bench = ["bench", &suite, "--precision", "0.0001%", "--out", &out];
    let running = Running::start(&mut telegraft(&bench));
    let twelfth = dir
        .path()
        .join("results/latency/telegraft-1-sends-t12.hlog");
    until("rounds are added", async || twelfth.exists().then_some(())).await;
    running.signal(Signal::INT);
    let words = [
        "% so far, telegraft-1-sends-t11",
        "instead of ±0.0001 %",
        "--resume",
    ];
    running.ended().await.exits_with(105).says(&words);

    // Every machine is this steady, so the resume finishes the round that was begun, and then stops.
    let begun = Results::open(&out).runs().len();
    let text = Results::open(&out).text("suite.toml");
    let (goal, rest) = text.split_once('\n').expect("it has several lines");
    assert!(
        goal.starts_with("precision = ") && rest.contains("\ntrials = 10\n"),
        "{text}"
    );
    fs::write(
        dir.path().join("results/suite.toml"),
        format!("precision = 1.0\n{rest}"),
    )
    .expect("it is written");
    let resumed = run(&["bench", "--resume", &out]).await.exits_with(0);
    resumed.says(&["The 95 % CIs are within ±"]);
    assert!((11..=begun).contains(&Results::open(&out).runs().len()));
}

#[tokio::test]
async fn the_plan_has_at_least_ten_rounds_and_a_bound() {
    let explain =
        async |more: &[&str]| run(&[&["bench", "write-heavy", "--explain"], more].concat()).await;
    let plan = explain(&["--precision", "5%"]).await.exits_with(0);
    plan.says(&[
        "10 trials",
        "total time: from about",
        "within ±5 %, up to 200 trials",
    ]);
    let planned = explain(&["--precision", "5%", "--trials", "30"])
        .await
        .exits_with(0);
    planned.says(&["After 30 trials"]);
    explain(&["--precision", "0%"])
        .await
        .exits_with(2)
        .says(&["try 5%"]);
}

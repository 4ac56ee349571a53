//! Tests a small suite like `exam`, with an overload and a stress run, and the paper of its results.

use std::fs;

use rustix::process::Signal;
use telegraft_formats::results::{ResultDir, utc};

use crate::harness::{slot, until};
use crate::runs::{Results, Running, file, path_in, run, telegraft};

const SUITE: &str = r#"
workloads = ["much"]
mailbox = ["lanes", "fifo"]
warmup = "200ms"
duration = "2s"
durability = "none"

[stress]
replicas = 3
duration = "8s"
faults = ["kill"]

[workload.much]
message_bytes = 64
transport = "websocket"
overload = true
arrival = { model = "closed", clients = 100 }
population = { users = 4, rooms = 2, rooms_per_user = 1 }
operations.send = {}
"#;

const STRESS: &str = "telegraft-3-stress-s1";

async fn estimated_minutes(suite: &str) -> f64 {
    let plan = run(&["bench", suite, "--explain"]).await;
    let plan = plan.exits_with(0).stdout;
    let (_, time) = plan.split_once("total time: about ").expect(&plan);
    let (minutes, _) = time.split_once(" minutes").expect(&plan);
    minutes.parse().expect(&plan)
}

/// The manual promises about 20 minutes.
#[tokio::test]
async fn the_exam_is_estimated_at_about_twenty_minutes() {
    let minutes = estimated_minutes("exam").await;
    assert!((17.0..=23.0).contains(&minutes), "{minutes}");
}

/// On two cores of a 2 GHz Xeon, `growth` took 29 minutes, of which its loads took 12.
#[tokio::test]
async fn the_estimate_includes_the_prefill() {
    let minutes = estimated_minutes("growth").await;
    assert!((26.0..=32.0).contains(&minutes), "{minutes}");
}

#[tokio::test]
async fn the_estimate_of_a_replay_includes_the_prefill_of_its_set_up() {
    let dir = tempfile::tempdir().expect("a directory");
    let day = file(
        dir.path(),
        "day.csv",
        "offset,user,operation,room,size\n0,ada,read,a,50\n",
    );
    let set_up = r#"{"prefill": 6000, "prefill_bytes": 32, "users": ["ada"], "rooms": [{"name": "a", "members": [0]}]}"#;
    file(dir.path(), "day.csv.setup.json", set_up);
    let text = format!(
        "systems = ['telegraft']\nreplicas = [3]\nworkloads = ['day']\ntrials = 1\nrtt = '100ms'\n\
         warmup = '0s'\nduration = '1s'\n[workload.day]\narrival = {{ model = 'trace', file = '{day}' }}\n"
    );
    // One room is filled sequentially, and 6,000 round trips take ten minutes.
    assert_eq!(
        estimated_minutes(&file(dir.path(), "mine.toml", &text)).await,
        10.0
    );
}

/// A stored suite has no pilot runs, so the measured time begins with the first run.
#[tokio::test]
async fn the_estimate_is_within_a_fifth_of_a_measured_exam() {
    // The fixture has the first and the last run of the exam, and its whole suite.
    let exam = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/analysis/tests/data/measured/exam"
    );
    let dir = ResultDir::open(exam.as_ref()).expect("it is committed");
    let rows = dir.read_runs().expect("it has runs").rows;
    let (_, first) = rows.first().expect("a run");
    let (_, last) = rows.last().expect("a run");
    let [from, to] = [first, last].map(|row| utc::parse(&row.started_at).expect("a time"));
    let between = to.duration_since(from);
    let measured = (between.expect("runs are in order").as_secs_f64() + last.duration_s) / 60.0;
    let estimated = estimated_minutes(&format!("{exam}/suite.toml")).await;
    assert!(
        (estimated / measured - 1.0).abs() <= 0.2,
        "estimated {estimated} minutes, measured {measured}"
    );
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_suite_ends_with_its_stress_run_and_becomes_a_paper() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().expect("a directory");
    let (suite, out) = (
        file(dir.path(), "small.toml", SUITE),
        path_in(dir.path(), "results"),
    );
    let running = Running::start(&mut telegraft(&["bench", &suite, "--out", &out]));
    let loaded = dir.path().join(format!("results/latency/{STRESS}.hlog"));
    until("the stress run has load", async || {
        loaded.exists().then_some(())
    })
    .await;
    running.signal(Signal::INT);
    running.ended().await.exits_with(105);
    run(&["bench", "--resume", &out]).await.exits_with(0);

    let results = Results::open(&out);
    assert_eq!(results.runs().len(), 3);
    assert_eq!(results.row(STRESS, "all").verdict.as_str(), "valid");
    let report = results.text("report.md");
    assert!(
        report.contains("no acknowledged message was lost"),
        "{report}"
    );
    assert!(!report.contains("What is missing"), "{report}");
    assert!(
        results
            .text(&format!("plots/stress-{STRESS}.svg"))
            .contains(">replica 3<")
    );
    assert!(
        results
            .text("tables/values.tex")
            .contains("\\newcommand{\\StressViolations}{\\num{0}}")
    );
    let cluster = results.text("cluster.csv");
    let has_heartbeats =
        |line: &str| line.contains("-much-") && line.contains(",leader,") && !line.ends_with(',');
    assert!(cluster.lines().any(has_heartbeats), "{cluster}");

    let paper = dir.path().join("paper");
    let write = async || run(&["report", &out, "--paper", &paper.to_string_lossy()]).await;
    write().await.exits_with(0).says(&[
        &format!("Experiment results: {out}"),
        "do not cover:",
        "replicas",
    ]);
    let (main, answer) = (
        paper.join("main.tex"),
        paper.join("generated/consistency-answer.tex"),
    );
    let text = fs::read_to_string(&main).expect("it is written");
    for line in text
        .lines()
        .filter_map(|line| line.strip_prefix("\\input{"))
    {
        assert!(paper.join(line.replace('}', ".tex")).exists(), "{line}");
    }
    fs::write(&main, "my words").expect("it is changed");
    fs::remove_file(&answer).expect("it was there");
    write().await.exits_with(0);
    assert_eq!(fs::read_to_string(&main).expect("it stays"), "my words");
    assert!(
        fs::read_to_string(&answer)
            .expect("it is back")
            .contains("Consistent")
    );
    fs::write(&answer, "my answer").expect("it is changed");
    write()
        .await
        .exits_with(1)
        .says(&["consistency-answer.tex", "was not overwritten"]);
}

//! Tests a small suite like `exam`, with an overload and a stress run, and the paper of its results.

use std::fs;

use rustix::process::Signal;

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

/// The starts and audits of the clusters take at least a further third of this time, and the manual promises 15 to 20 minutes.
#[tokio::test]
async fn the_exam_plans_for_at_most_eleven_minutes() {
    let plan = run(&["bench", "exam", "--explain"]).await;
    let plan = plan.exits_with(0).stdout;
    let before = |words: &str| -> u32 {
        let (head, _) = plan.split_once(words).expect(words);
        let number = head.rsplit(' ').next().and_then(|it| it.parse().ok());
        number.expect(words)
    };
    // An election of the exam takes less than a second, with its restart.
    let seconds = 60 * (before(" min of load") + before("m on 5 replicas")) + before(" elections,");
    assert!(seconds <= 11 * 60, "{plan}");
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
        "come from the directory results (",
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

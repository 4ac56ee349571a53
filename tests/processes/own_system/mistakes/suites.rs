//! A suite stresses a user's own program, and plays the situations.

use std::fs;

use rustix::process::Signal;
use serde_json::Value;

use super::{RAFT, project};
use crate::harness::{slot, until};
use crate::own_system::system_files::has_python;
use crate::runs::{file, processes_in};

const SUITE: &str = r#"
workloads = ["send-only"]
replicas = [1, 3]
clients = 1
warmup = "0s"
duration = "300ms"
stress = { replicas = 3, duration = "4s", faults = ["delay"] }
"#;

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_suite_skips_a_lone_replica_and_a_resume_keeps_the_violated_situations() {
    if !has_python() {
        return;
    }
    let _slot = slot().await;
    let project = project("leader-reads-alone");
    file(project.path(), "small.toml", SUITE);
    let directory = project.path().join("results/situations-mine");
    let finished = || {
        let json: Value =
            serde_json::from_slice(&fs::read(directory.join("situations.json")).ok()?).ok()?;
        json["situations"].as_array().cloned()
    };
    let interrupt_after = async |arguments: &str, count: usize| {
        let running = project.start(&format!("bench {arguments} --system-file mine.toml"));
        for path in [&project.path().join("results/history"), &directory] {
            until("the suite goes on", async || path.exists().then_some(())).await;
        }
        until("a situation ends", async || {
            finished().filter(|it| it.len() > count)
        })
        .await;
        running.signal(Signal::INT);
        let ended = running.ended().await.exits_with(3);
        assert_eq!(processes_in(project.path()), Vec::<String>::new());
        ended.says(&["isolated-leader: ", "bench --resume results"])
    };
    let ended = interrupt_after("small.toml --out results", 0).await;
    ended.says(&["a single replica of mine elects no leader"]);
    assert!(
        project
            .path()
            .join("results/verdict/mine-3-stress-s1.json")
            .exists()
    );
    let before = finished().expect("it is written");
    interrupt_after("--resume results", before.len()).await;
    let after = finished().expect("it is written");
    for field in ["standing", "steps", "causes"] {
        assert_eq!(after[0][field], before[0][field]);
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn wrong_answers_count_even_if_the_run_fails_afterwards() {
    if !has_python() {
        return;
    }
    let _slot = slot().await;
    let project = project("none");
    // After the first check, each send gets the same seq. The replicas also fail to stop cleanly.
    let program = RAFT
        .replace(r#"len(room), "index""#, r#"1 if "-t1/" in DATA_DIR else len(room), "index""#)
        .replace("\nMAJORITY =", "\nimport os, signal; signal.signal(signal.SIGTERM, lambda *_: os._exit(9))\nMAJORITY =");
    file(project.path(), "raft.py", &program);
    let workload = r#"
message_bytes = 64
arrival = { model = "closed", clients = 1, think = "10ms" }
population = { users = 1, rooms = 1, rooms_per_user = 1 }
operations.send = {}
faults = [{ at = "1s", action = "restart", to = "follower" }]
"#;
    file(project.path(), "restart.toml", workload);
    let bench =
        "bench ./restart.toml --system-file mine.toml --warmup 0s --duration 2s --out results";
    project.run(bench).await.exits_with(3);
    let failures = fs::read_to_string(project.path().join("results/failures.csv"));
    assert!(failures.expect("the run failed").contains(",violation,"));
}

//! Link faults and a correct Raft.

use telegraft_formats::results::{Measurement, RunLine};

use super::{RAFT, project};
use crate::harness::slot;
use crate::own_system::system_files::has_python;
use crate::runs::file;

const PARTITION: &str = r#"
message_bytes = 64
arrival = { model = "closed", clients = 2, think = "20ms" }
population = { users = 2, rooms = 1, rooms_per_user = 1 }
operations.send = {}
faults = [{ at = "1s", action = "partition", to = "leader", for = "3s" }]
"#;

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn only_jobs_that_need_the_proxies_refuse_a_program_that_bypasses_them() {
    if !has_python() {
        return;
    }
    let _slot = slot().await;
    let project = project("none");
    // The replicas find each other in a registry, as distributed Erlang does.
    let program = RAFT
        .replace("\nMAJORITY =", "\nPath(DATA_DIR, 'address').symlink_to(PEER_LISTEN)\nMAJORITY =")
        .replace(
            "open_connection(host, int(port))",
            "open_connection(*str(Path(DATA_DIR, f'../node-{peer}/address').readlink()).split(':'))",
        );
    file(project.path(), "raft.py", &program);
    file(project.path(), "partition.toml", PARTITION);
    let options = "--system-file mine.toml --replicas 3 --out results";
    for job in [
        "bench send-only --rtt 0ms,10ms",
        "bench ./partition.toml",
        "find-max send-only --slo-p99 1s --rtt 10ms",
        "stress",
        "stress --situations isolated-leader",
    ] {
        let ended = project.run(&format!("{job} {options}")).await;
        ended.exits_with(1).says(&["{peers}"]);
        assert!(!project.path().join("results").exists(), "{job}");
    }
    let plain = format!("bench send-only --clients 1 --warmup 0s --duration 300ms {options}");
    project.run(&plain).await.exits_with(0);
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_new_leader_is_seen_while_the_clients_wait_at_the_old_one() {
    if !has_python() {
        return;
    }
    let _slot = slot().await;
    // This leader does not step down when it is cut off. Its bug affects only reads.
    let project = project("leader-reads-alone");
    file(project.path(), "partition.toml", PARTITION);
    let bench = "bench ./partition.toml --system-file mine.toml --warmup 0s --duration 4500ms --out results";
    project.run(bench).await;
    let mut lines: Vec<RunLine> = Vec::new();
    let read = project.results().dir.for_each(|_, line| lines.push(line));
    assert_eq!(read.expect("there are results"), []);
    let line = &lines[0];
    assert!(line.failover_ms > Some(2_800.0), "{line:?}");
    // The election timeout is 300 to 600 ms, and counts from the last heartbeat.
    let new_leader = line.measures.value(Measurement::NewLeaderMs);
    assert!(
        new_leader.is_some_and(|ms| (100.0..2_500.0).contains(&ms)),
        "{line:?}"
    );
}

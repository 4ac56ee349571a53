//! Tests `--cpus`. `scripts/check-known-answers.py` checks the rates that a share allows.

use std::path::Path;

use rustix::process::Signal;

use crate::harness::{slot, until};
use crate::runs::{
    Results, Running, assert_sound, file, path_in, processes_in, run, suite_of_sends, telegraft,
};

#[tokio::test(flavor = "multi_thread")]
async fn replicas_keep_to_their_share_and_the_answer_gives_both_costs() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().unwrap();
    let part = "[[also]]\nname = 'shares'\ncpus = 0.05";
    let suite = suite_of_sends(&format!(
        "built_in = 'replicas'\nwarmup = '200ms'\nduration = '1s'\n{part}"
    ));
    // Only a built-in experiment is interpreted, so this is a small version of `replicas`.
    let suite = file(dir.path(), "replicas.toml", &suite.replace("[1]", "[1, 3]"));
    let out = path_in(dir.path(), "out");
    let ended = run(&["bench", &suite, "--quiet", "--out", &out]).await;
    ended.exits_with(0);
    let results = Results::open(&out);
    for replicas in [1, 3] {
        let row = results.row(&format!("telegraft-{replicas}-sends-shares-t1"), "all");
        assert_sound(row);
        // Each process may be a clock tick of 10 ms ahead, and the window may end late.
        assert!(
            row.cluster_cpu_cores <= 0.1 * f64::from(replicas),
            "{row:?}"
        );
    }
    let report = results.text("report.md");
    for text in [
        "a limit of 0.05 CPU per replica",
        "Compared with 1 replica, throughput is",
        "plots/cost-replicas",
    ] {
        assert!(report.contains(text), "{text}: {report}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_count_that_is_too_low_for_its_share_or_its_clients_gets_a_warning() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().unwrap();
    let keys =
        "warmup = '0s'\ndurability = 'none'\ncpus = 0.2\nclients = [1, 2]\nclient_rtt = '40ms'";
    let suite = file(dir.path(), "suite.toml", &suite_of_sends(keys));
    let out = path_in(dir.path(), "out");
    let ended = run(&["bench", &suite, "-n", "3", "--out", &out]).await;
    ended.exits_with(0).says(&["steady state"]);
    let results = Results::open(&out);
    for (clients, why) in [(1, "--cpus"), (2, "the number of clients")] {
        let row = results.row(&format!("telegraft-1-sends-clients-{clients}-t1"), "all");
        assert_eq!(
            row.steady.as_str(),
            format!("the operation count is too low for {why}")
        );
        // The replica is scraped although the count ends the run in its first second.
        assert!(results.text("cluster.csv").contains(&row.run_id));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_warm_up_covers_the_catch_up_on_a_prefill_unless_it_is_given() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().unwrap();
    // One client makes at most 10 reads a second, so 15 readers need over 1.5 s for their first.
    let suite = "replicas = [1]
        workloads = ['readers']
        duration = '1s'
        durability = 'none'
        cpus = 0.2
        client_rtt = '100ms'
        [workload.readers]
        message_bytes = 128
        arrival = { model = 'closed', clients = 1 }
        population = { users = 15, rooms = 1, rooms_per_user = 1, prefill = 5 }
        operations.read = { page = 'since-last-seen' }";
    let suite = file(dir.path(), "suite.toml", suite);
    let times_s = async |name: &str, options: &[&str]| {
        let out = path_in(dir.path(), name);
        let command = [&["bench", &suite, "--quiet", "--out", &out], options].concat();
        run(&command).await.exits_with(0);
        let results = Results::open(&out);
        let row = results.row("telegraft-1-readers-t1", "all");
        (row.warmup_s, row.duration_s)
    };
    let (warmup_s, duration_s) = times_s("piloted", &[]).await;
    assert!(warmup_s > 1.5, "{warmup_s}");
    assert_eq!(duration_s, 1.0);
    assert_eq!(times_s("given", &["--warmup", "500ms"]).await, (0.5, 1.0));
}

#[tokio::test(flavor = "multi_thread")]
async fn no_replica_stays_stopped_after_the_command_is_killed() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().unwrap();
    let out = path_in(dir.path(), "out");
    let mut command = telegraft(&["bench", "send-only", "--cpus", "0.05", "--duration", "10m"]);
    let running = Running::start(command.args(["--quiet", "--out", &out]));
    until("a replica is stopped", async || {
        has_stopped_process(dir.path()).then_some(())
    })
    .await;
    running.signal(Signal::KILL);
    running.ended().await;
    until("the replicas are gone", async || {
        processes_in(dir.path()).is_empty().then_some(())
    })
    .await;
}

/// Whether a process that mentions the directory is stopped.
fn has_stopped_process(dir: &Path) -> bool {
    let processes = std::fs::read_dir("/proc").expect("/proc exists");
    processes.flatten().any(|process| {
        let read = |name| std::fs::read_to_string(process.path().join(name)).unwrap_or_default();
        read("cmdline").contains(&*dir.to_string_lossy()) && read("status").contains("T (stopped)")
    })
}

#[tokio::test]
async fn only_a_share_that_the_user_gave_is_refused() {
    for (arguments, cause) in [
        ("failover --cpus 0.1", "cannot be used with the faults of"),
        (
            "send-only --cpus 0.1 --hosts a,b",
            "cannot be used with --hosts",
        ),
        (
            "send-only --cpus 0.1 --elections 2",
            "cannot be used with timed elections",
        ),
        (
            "send-only --cpus 1000",
            "for each of 3 replicas on this machine",
        ),
        (
            "send-only --cpus 0.01",
            "0.01 is out of bounds, 0.05 to 1024",
        ),
        ("send-only --cpus 10%", "write a number such as 0.1"),
    ] {
        let command = format!("bench --explain {arguments}");
        let ended = run(&Vec::from_iter(command.split(' '))).await;
        ended.exits_with(2).says(&[cause]);
    }
    for option in [
        ["--hosts", "a,b"],
        ["--election-timeout", "150ms"],
        ["--cpus", "0.05"],
    ] {
        let ended = run(&["bench", "--explain", option[0], option[1]]).await;
        let ended = ended.exits_with(0).says(&["these parts are left out"]);
        assert!(!ended.stdout.contains("-shares"), "{}", ended.stdout);
    }
}

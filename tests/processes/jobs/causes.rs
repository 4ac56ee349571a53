//! A delay of the generator or of its machine is not given as the cluster's.

use std::path::Path;
use std::time::Duration;

use rustix::process::Signal;
use telegraft_formats::results::{Measurement, ResultDir, RunLine};
use telegraft_test_support::PauseWatch;
use tempfile::TempDir;

use crate::harness::{slot, until};
use crate::runs::{Ended, Results, Running, due, known, path_in, processes_in, run, telegraft};

/// One replica, 200 ms from its clients.
const FAR: &str = "send-only --replicas 1 --durability none --client-rtt 200ms --warmup 300ms";

fn start(options: &str, out: &str) -> Running {
    Running::start(
        telegraft(&[])
            .args(options.split_whitespace())
            .args(["--out", out]),
    )
}

/// Returns the last line of `runs.csv`.
fn last_line(out: &str) -> RunLine {
    let mut last = None;
    let results = ResultDir::open(Path::new(out)).expect("it exists");
    results
        .for_each(|_, line| last = Some(line))
        .expect("it is read");
    last.expect("there is a run")
}

/// Returns the output as one line, because the summary wraps its sentences.
fn unwrapped(ended: &Ended) -> String {
    let words = ended
        .stdout
        .split_whitespace()
        .chain(ended.stderr.split_whitespace());
    words.collect::<Vec<_>>().join(" ")
}

/// Stops the command for longer than the shortest pause, as Ctrl-Z and `fg` do.
async fn suspend(command: &Running) {
    command.signal(Signal::STOP);
    tokio::time::sleep(Duration::from_secs(2)).await;
    command.signal(Signal::CONT);
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn an_open_loop_takes_the_connections_that_it_needs_unless_their_number_is_fixed() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let [needed, fixed] = ["needed", "fixed"].map(|name| path_in(dir.path(), name));
    let options = format!("bench {FAR} --rate 500 --duration 1s");
    let pauses = PauseWatch::start();
    let ended = start(&options, &needed).ended().await.exits_by_schedule();
    let pause = pauses.longest();
    let line = last_line(&needed);
    // 500 operations a second for 200 ms each are 100 at a time.
    assert!(
        line.measures.value(Measurement::ConnectionsUsed) > Some(90.0),
        "{line:?}"
    );
    assert_eq!((line.connections, line.audit.as_str()), (0, "ok"));
    assert!(
        known(line.response_p50_us) < known(line.service_p50_us) * 3 / 2,
        "{line:?}"
    );
    assert!(
        !unwrapped(&ended).contains("generator's connections"),
        "{ended:?}"
    );
    // After a pause of the machine, many operations are due at once, and wait about as long again.
    if unwrapped(&ended).contains("connection pool waits") {
        let wait = Duration::from_micros(line.queue_p99_us.expect("the loop is open"));
        assert!(wait <= 2 * pause, "a pause of {pause:?}: {ended:?}");
    }

    let ended = start(&format!("{options} --clients 40"), &fixed)
        .ended()
        .await;
    let warning = "for the load generator's connections (40), which counts as latency";
    assert!(unwrapped(&ended).contains(warning), "{ended:?}");
    let line = last_line(&fixed);
    assert_eq!(
        (
            line.connections,
            line.measures.value(Measurement::ConnectionsUsed)
        ),
        (40, Some(40.0))
    );

    let compared = unwrapped(&run(&["compare", &needed, &fixed]).await);
    for part in ["as many as needed (A), 40 (B)", warning] {
        assert!(compared.contains(part), "{part}: {compared}");
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_search_names_a_fixed_number_of_connections_as_its_limit() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    // Twenty connections carry 100 operations a second.
    let options = format!(
        "find-max {FAR} --duration 1s --clients 20 --slo-p99 700ms --start-rate 90 --precision 0.5 --repeats 1 --format json"
    );
    let ended = start(&options, &path_in(dir.path(), "out")).ended().await;
    ended.exits_with(0).says(&[
        r#""limited_by":"connections""#,
        "Allow more connections with --clients",
    ]);
}

#[tokio::test]
async fn a_pause_during_the_load_is_named() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let out = path_in(dir.path(), "out");
    let bench = start(
        "bench send-only --replicas 1 --clients 1 --warmup 0s --duration 3s",
        &out,
    );
    let latencies = Path::new(&out).join("latency/telegraft-1-send-only-t1.hlog");
    until("the load begins", async || latencies.exists().then_some(())).await;
    suspend(&bench).await;
    let ended = bench.ended().await.exits_with(0);
    let warning = "In the only run, this command was suspended for up to";
    assert!(unwrapped(&ended).contains(warning), "{ended:?}");
    assert!(last_line(&out).measures.value(Measurement::PausedMs) > Some(1_500.0));
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn an_election_that_the_command_slept_through_is_held_again() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let out = path_in(dir.path(), "out");
    let bench = start(
        "bench send-only --clients 1 --warmup 0s --duration 200ms --election-timeout 1s --elections 1",
        &out,
    );
    let data = Path::new(&out).join("data");
    for (what, replicas) in [("all replicas run", 3), ("the leader is killed", 2)] {
        until(what, async || {
            (processes_in(&data).len() == replicas).then_some(())
        })
        .await;
    }
    suspend(&bench).await;
    bench
        .ended()
        .await
        .exits_with(0)
        .says(&["stalled during 1 election; each was repeated"]);
    let results = Results::open(&out);
    assert_eq!(due(results.row("telegraft-3-send-only-t1", "election")), 1);
}

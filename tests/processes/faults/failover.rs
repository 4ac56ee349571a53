//! Tests `telegraft bench` with faults: the results show the outage, and no acknowledged message is
//! lost.

use std::path::Path;

use telegraft_formats::results::{
    ClusterRow, EventKind, EventRow, IntervalRow, OrOther, ReplicaRole, StageRow,
};
use tempfile::TempDir;

use crate::harness::slot;
use crate::runs::{Ended, Results, Running, assert_sound, due, file, known, path_in, telegraft};

const ID: &str = "telegraft-3-sends-t1";
const CLOSED: &str = "model = \"closed\"\nclients = 8";
const OPEN: &str = "model = \"open\"\nrate = 100\nspacing = \"constant\"\nconnections = 32";

/// A suite that sends for five seconds without a warm-up, with a fault after two seconds.
fn suite(arrival: &str, fault: &str) -> String {
    format!(
        r#"
replicas = [3]
workloads = ["sends"]
warmup = "0s"
duration = "5s"

[workload.sends]
message_bytes = 64

[workload.sends.arrival]
{arrival}

[workload.sends.population]
users = 16
rooms = 4
rooms_per_user = 1

[workload.sends.operations.send]

[[workload.sends.faults]]
at = "2s"
{fault}
"#
    )
}

async fn bench(dir: &Path, suite: &str) -> (Ended, Results) {
    let suite = file(dir, "failover.toml", suite);
    let out = path_in(dir, "results");
    let mut command = telegraft(&["bench", &suite, "--out", &out]);
    let ended = Running::start(&mut command)
        .ended()
        .await
        .exits_by_schedule();
    let results = Results::open(dir.join("results"));
    assert_eq!(results.runs(), [ID]);
    results.check_sums(ID);
    assert_sound(results.only());
    (ended, results)
}

/// The number of successful sends in each second.
fn by_second(results: &Results) -> Vec<u64> {
    let intervals = results
        .dir
        .read_rows::<IntervalRow>()
        .expect("intervals.csv exists");
    let mut sends: Vec<(u32, u64)> = intervals
        .rows
        .iter()
        .filter(|(_, row)| row.op.as_str() == "send")
        .map(|(_, row)| (row.second, row.ok))
        .collect();
    sends.sort_unstable();
    assert!(
        sends.iter().map(|(second, _)| *second).eq(0..5),
        "{sends:?}"
    );
    sends.into_iter().map(|(_, ok)| ok).collect()
}

/// The longest time without a successful send, in tenths of a second.
fn longest_gap(results: &Results) -> u64 {
    let read = results.dir.read_rows::<IntervalRow>();
    let mut sends = read.expect("intervals.csv exists").rows;
    sends.retain(|(_, row)| row.op.as_str() == "send");
    sends.sort_by_key(|(_, row)| row.second);
    let tenths = sends.iter().flat_map(|(_, row)| {
        let tenths = row.ok_per_100ms.expect("new files have them");
        tenths.0
    });
    let (mut longest, mut gap) = (0, 0);
    for ok in tenths {
        gap = if ok == 0 { gap + 1 } else { 0 };
        longest = longest.max(gap);
    }
    longest
}

/// The time without a successful write, in milliseconds.
fn outage(results: &Results) -> u64 {
    let ms = results.only().failover_ms.expect("there was a fault");
    assert!(ms > 0.0 && ms < 5_000.0, "{ms}");
    format!("{ms:.0}").parse().expect("it is a number")
}

/// The rows of `events.csv`: second, event, replica and detail.
fn events(results: &Results) -> Vec<(f64, OrOther<EventKind>, u64, String)> {
    let read = results
        .dir
        .read_rows::<EventRow>()
        .expect("events.csv exists");
    assert_eq!(read.problems, []);
    let rows = read.rows.into_iter().map(|(_, row)| {
        assert_eq!(row.run_id, ID);
        (row.at_s, row.event, row.replica, row.detail)
    });
    let events: Vec<_> = rows.collect();
    assert!(events.is_sorted_by_key(|event| event.0), "{events:?}");
    events
}

/// How often each replica passed a stage.
fn passed(results: &Results, stage: &str) -> Vec<(u64, u64)> {
    let read = results
        .dir
        .read_rows::<StageRow>()
        .expect("stages.csv exists");
    assert_eq!(read.problems, []);
    let rows = read.rows.iter().map(|(_, row)| row);
    let of_stage = rows.filter(|row| row.stage == stage);
    of_stage.map(|row| (row.replica, row.count)).collect()
}

#[tokio::test]
async fn killing_the_leader_loses_no_acknowledged_message() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let kill = "action = \"kill\"\nto = \"leader\"";
    let (output, results) = bench(dir.path(), &suite(CLOSED, kill)).await;

    let ms = outage(&results);
    let row = results.only();
    assert!(row.retries > 0, "the load met the fault: {row:?}");
    // Some write was open during the whole outage. The values are rounded to milliseconds.
    let longest = known(row.response_max_us) / 1000;
    assert!(
        longest + 20 >= ms,
        "{longest} ms and {ms} ms without a write: {row:?}"
    );
    let ok = by_second(&results);
    // The outage covers part of some seconds, and at least one of them has clearly fewer sends.
    let usual = ok[0].max(ok[1]);
    let least = ok[2..].iter().min().expect("there are five");
    assert!(*least < usual, "{ok:?}");
    if ms >= 2_000 {
        assert_eq!(*least, 0, "{ok:?}");
    }
    let output = output.stderr;
    assert!(output.contains("kill -9 of replica"), "{output}");
    assert!(
        output.contains("longest write stall after a fault"),
        "{output}"
    );
    assert!(
        results
            .text("report.md")
            .contains("How does a fault affect writes?")
    );
    // The leader before the fault and the one after it.
    let cluster = results
        .dir
        .read_rows::<ClusterRow>()
        .expect("cluster.csv exists")
        .rows;
    let leader = |second: u32| {
        let mut rows = cluster.iter().map(|(_, row)| row);
        rows.find(|row| row.second == second && row.role == ReplicaRole::Leader)
    };
    let (before, after) = (leader(0).expect("one led"), leader(4).expect("one leads"));
    assert!(before.replica != after.replica && before.term < after.term);
    let gone = cluster
        .iter()
        .any(|(_, row)| row.replica == before.replica && row.role == ReplicaRole::Unreachable);
    assert!(gone, "{cluster:?}");

    let events = events(&results);
    let [(at, kill, killed, target), (seen_at, leads, new, term), ..] = &events[..] else {
        panic!("a kill and another leader: {events:?}");
    };
    assert_eq!((kill.as_str(), target.as_str()), ("kill", "leader"));
    assert_eq!(*killed, before.replica, "{events:?}");
    // The fault happens after two seconds, once the leader is known.
    assert!((2.0..2.5).contains(at), "{events:?}");
    assert_eq!(*leads, EventKind::Leader);
    assert!(term.starts_with("term ") && new != killed, "{events:?}");
    assert!(at < seen_at && *seen_at < 5.1, "{events:?}");
    let (_, _, last, term) = events.last().expect("there are two");
    let leads = (after.replica, after.term.map(|term| format!("term {term}")));
    assert_eq!((*last, Some(term.clone())), leads, "{events:?}");

    // All replicas' commits between the first and the last scrape. Those of the killed leader after
    // its last answer are missing, which are fewer than one or two seconds' worth.
    let passed = passed(&results, "commit");
    assert_eq!(
        passed
            .iter()
            .map(|(replica, _)| *replica)
            .collect::<Vec<_>>(),
        [1, 2, 3]
    );
    let commits: u64 = passed.iter().map(|(_, count)| count).sum();
    let (acknowledged, around) = (row.ok, ok[1].max(ok[2]) + ok[0]);
    assert!(
        commits + around >= acknowledged,
        "{passed:?} of {acknowledged}"
    );
    // Some commits were never acknowledged, and each leader commits an entry of its own.
    assert!(commits <= acknowledged + 50, "{passed:?} of {acknowledged}");
    assert!(
        passed
            .iter()
            .any(|(replica, count)| replica == new && *count > 0)
    );
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn in_an_open_loop_operations_during_the_outage_wait_for_its_end() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let kill = "action = \"kill\"\nto = \"leader\"";
    let (_, results) = bench(dir.path(), &suite(OPEN, kill)).await;

    let row = results.row(ID, "send");
    // Slow answers do not change the number of due operations: 100 per second for five seconds.
    assert_eq!(due(row), 500, "{row:?}");
    assert_eq!(row.target_rate_per_s, Some(100.0));
    let ms = outage(&results);
    // During the outage, 100 operations per second became due and waited for its end. So one in a
    // hundred of the 500 waited for nearly the whole outage.
    let (p50, p99) = (
        known(row.response_p50_us),
        known(row.response_p99_us) / 1000,
    );
    let last_five = 50;
    assert!(
        p99 + last_five + 50 >= ms,
        "p99 {p99} ms, {ms} ms without a write: {row:?}"
    );
    assert!(p99 >= 100, "{row:?}");
    assert!(known(row.service_p50_us) <= p50, "{row:?}");
    assert!(row.response_mean_us.is_some_and(|mean| mean > 0.0));

    // A whole second can hide the outage if later sends make up for it, but its tenths show it.
    let longest = longest_gap(&results);
    assert!(
        longest + 1 >= ms / 100,
        "{longest} tenths of a second without a success, {ms} ms without a write"
    );
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_paused_leader_is_replaced_and_catches_up() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let pause = "action = \"pause\"\nto = \"leader\"\nfor = \"2s\"";
    let (output, results) = bench(dir.path(), &suite(OPEN, pause)).await;
    let row = results.row(ID, "send");
    assert_eq!(due(row), 500, "{row:?}");
    outage(&results);
    assert!(
        output.stderr.contains("SIGSTOP of replica"),
        "{}",
        output.stderr
    );
    let events = events(&results);
    let only = |event: EventKind| {
        let mut found = events.iter().filter(|(_, name, ..)| *name == event);
        let first = found.next().expect("there is one");
        assert!(found.next().is_none(), "{events:?}");
        (first.0, first.2)
    };
    let ((paused, who), (resumed, same)) = (only(EventKind::Pause), only(EventKind::Resume));
    assert_eq!(who, same, "{events:?}");
    assert!((2.0..2.5).contains(&paused), "{events:?}");
    assert!((4.0..4.5).contains(&resumed), "{events:?}");
    let mut changes = events
        .iter()
        .filter(|(_, name, ..)| *name == EventKind::Leader);
    assert!(
        changes.any(|(at, _, new, _)| *at > paused && *new != who),
        "{events:?}"
    );
    let cluster = results
        .dir
        .read_rows::<ClusterRow>()
        .expect("cluster.csv exists")
        .rows;
    let terms: Vec<u64> = cluster.iter().filter_map(|(_, row)| row.term).collect();
    assert!(
        terms.iter().max() > terms.first(),
        "another one was elected: {terms:?}"
    );
    // The replica resumed before the end, and its log is complete, because the audit read all
    // replicas.
    let end = cluster.iter().filter(|(_, row)| row.second == 4);
    assert!(
        end.clone()
            .all(|(_, row)| row.role != ReplicaRole::Unreachable),
        "{cluster:?}"
    );
    assert_eq!(end.count(), 3);
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn replacing_the_leader_is_an_outage_and_not_the_cost_of_a_new_replica() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let replace = "action = \"replace\"\nto = \"leader\"";
    let (_, results) = bench(dir.path(), &suite(CLOSED, replace)).await;
    assert!(outage(&results) >= 100);
    let report = results.text("report.md");
    assert!(!report.contains("times its baseline"), "{report}");
    // Reports leave out a run that a busy machine has made invalid.
    if results.only().verdict.as_str() == "valid" {
        assert!(report.contains("also had a write outage"), "{report}");
    }
}

#[tokio::test]
async fn a_leader_that_is_cut_off_is_replaced_and_catches_up() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    // Without `for`, the partition ends with the load. The audit then reads all replicas.
    let partition = "action = \"partition\"\nto = \"leader\"";
    let (_, results) = bench(dir.path(), &suite(OPEN, partition)).await;
    assert_eq!(results.only().audited_replicas, Some(3));
    // Nobody is elected before the shortest election timeout, less the time since the last heartbeat.
    assert!(outage(&results) >= 400);
    let events = events(&results);
    let replica_of = |kind: EventKind| {
        let found = events.iter().find(|(_, event, ..)| *event == kind);
        found.unwrap_or_else(|| panic!("no {kind:?}: {events:?}")).2
    };
    let cut_off = replica_of(EventKind::Partition);
    assert_eq!(replica_of(EventKind::Mend), cut_off);
    assert_ne!(replica_of(EventKind::Leader), cut_off);
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_fault_that_waits_for_a_leader_says_when_it_began() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let faults = "action = \"kill\"\nto = \"leader\"\nfor = \"200ms\"\n\n[[workload.sends.faults]]\n\
                  at = \"2050ms\"\naction = \"pause\"\nto = \"leader\"\nfor = \"500ms\"";
    let (output, results) = bench(dir.path(), &suite(OPEN, faults)).await;
    assert!(
        output.stderr.contains("s instead of 2.05s"),
        "{}",
        output.stderr
    );
    let events = events(&results);
    let at = |kind: EventKind| {
        let found = events.iter().find(|(_, event, ..)| *event == kind);
        found.unwrap_or_else(|| panic!("no {kind:?}: {events:?}")).0
    };
    // An election takes longer than the killed replica stays down.
    assert!(at(EventKind::Start) < at(EventKind::Pause), "{events:?}");
    assert!(
        at(EventKind::Resume) >= (at(EventKind::Pause) + 0.49).min(5.0),
        "{events:?}"
    );
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn simultaneous_faults_do_not_wait_for_an_election() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let faults = "action = \"kill\"\nto = \"leader\"\nfor = \"200ms\"\n\n[[workload.sends.faults]]\n\
                  at = \"2s\"\naction = \"pause\"\nto = \"follower\"\nfor = \"1s\"";
    let (_, results) = bench(dir.path(), &suite(OPEN, faults)).await;
    let events = events(&results);
    let position = |kind: EventKind| {
        let found = events.iter().position(|(_, event, ..)| *event == kind);
        found.unwrap_or_else(|| panic!("no {kind:?}: {events:?}"))
    };
    assert!(
        position(EventKind::Pause) < position(EventKind::Start),
        "{events:?}"
    );
    assert!(
        position(EventKind::Kill) < position(EventKind::Resume),
        "{events:?}"
    );
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn restarting_a_follower_fails_no_operation() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let restart = "action = \"restart\"\nto = \"follower\"";
    let (output, results) = bench(dir.path(), &suite(CLOSED, restart)).await;
    assert!(
        output.stderr.contains("restart of replica"),
        "{}",
        output.stderr
    );
    let row = results.only();
    assert_eq!(due(row), row.ok, "{row:?}");
    let events = events(&results);
    let [
        (stopped, restart, who, target),
        (started, start, same, none),
        (serves, ready, also, _),
    ] = &events[..]
    else {
        panic!("an end and a beginning: {events:?}");
    };
    assert_eq!((restart.as_str(), target.as_str()), ("restart", "follower"));
    assert_eq!((start.as_str(), none.as_str()), ("start", ""));
    assert_eq!(ready.as_str(), "ready");
    assert!(who == same && who == also, "{events:?}");
    assert!(stopped < started && started < serves, "{events:?}");
    assert!((2.0..2.5).contains(stopped), "{events:?}");
    // A follower commits nothing, and it writes to its log before and after the restart.
    let count = |stage| {
        passed(&results, stage)
            .into_iter()
            .find(|(id, _)| id == who)
    };
    assert_eq!(count("commit"), Some((*who, 0)));
    let written = count("log_write").expect("it has a row").1;
    let ok = by_second(&results);
    // Each append to its log holds at least one of the leader's entries.
    assert!((1..=row.ok + 50).contains(&written), "{written} {row:?}");
    assert!(
        ok.iter().all(|ok| *ok > 0),
        "a quorum was always there: {ok:?}"
    );
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn the_report_shows_what_a_new_replica_costs() {
    let _slot = slot().await;
    for (fault, meanwhile) in [
        ("action = \"add\"", "a replica joins"),
        (
            "action = \"replace\"\nto = \"follower\"",
            "a replica is replaced",
        ),
    ] {
        let dir = TempDir::new().expect("a directory");
        let (_, results) = bench(dir.path(), &suite(CLOSED, fault)).await;
        assert!(events(&results).iter().any(|event| event.2 == 4));
        // Reports leave out a run that a busy machine has made invalid.
        if results.only().verdict.as_str() != "valid" {
            continue;
        }
        let report = std::fs::read_to_string(dir.path().join("results/report.md"));
        let report = report.expect("there is a report");
        for words in ["Cost of maintenance", "s to join.", meanwhile] {
            assert!(report.contains(words), "{words}: {report}");
        }
    }
}

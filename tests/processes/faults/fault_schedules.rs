//! Schedules that change the members or lose the quorum, on real replicas. The truth comes from the
//! clients' samples and the polled positions.

use std::fs;
use std::path::Path;

use telegraft_formats::results::{EventKind, EventRow, FaultRow, PositionRow, ReplicaRole, Row};
use tempfile::TempDir;

use crate::harness::{all_slots, slot};
use crate::jobs::hosts::{hosts_file, start};
use crate::runs::{Results, due, file, path_in, run_in};

/// Replaces all three replicas, and then kills a follower, which can only be a new one. Each
/// replacement must end before the next fault, so it waits for no disk, and no other cluster may run.
const REPLACE_ALL: &str = "--fault at=200ms,action=replace,to=follower \
    --fault at=3s,action=replace,to=follower --fault at=6s,action=replace,to=leader \
    --fault at=11s,action=kill,to=follower --warmup 200ms --duration 12s --durability none";

const LISTENING: &str = r#"
message_bytes = 64
arrival = { model = "open", rate = 50 }
population = { users = 6, rooms = 2, rooms_per_user = 1 }
operations.send = {}
listening = {}
"#;

fn rows<T: Row>(results: &Results) -> Vec<T> {
    let mut rows = Vec::new();
    let problems = results.dir.for_each(|_, row| rows.push(row));
    assert_eq!(problems.expect("the file exists"), []);
    rows
}

async fn bench(dir: &Path, arguments: &str) -> Results {
    let ended = run_in(dir, &format!("bench {arguments} --out results")).await;
    ended.exits_by_schedule();
    Results::open(dir.join("results"))
}

fn assert_clients_followed(results: &Results) {
    let run = &results.runs()[0].to_owned();
    let sends = results.row(run, "send");
    assert_eq!(sends.ok, due(sends), "{sends:?}");
    let faults: Vec<FaultRow> = rows(results);
    assert!(faults.iter().all(|fault| fault.resumed != Some(false)));
    assert!(faults[3].replica > 3, "{faults:?}");
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn clients_and_listeners_follow_a_cluster_whose_replicas_are_all_replaced() {
    let _slots = all_slots().await;
    for targets in ["leader", "any"] {
        let dir = TempDir::new().expect("a directory");
        file(dir.path(), "listening.toml", LISTENING);
        let arguments = format!("./listening.toml --targets {targets} {REPLACE_ALL}");
        let results = bench(dir.path(), &arguments).await;
        assert_clients_followed(&results);
        let seen = results.row(results.runs()[0], "seen");
        assert!(seen.ok > 0 && seen.unfinished == 0, "{seen:?}");
        assert_eq!(seen.targets.as_str(), targets);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn a_second_generator_follows_the_new_replicas_too() {
    let _slots = all_slots().await;
    let dir = TempDir::new().expect("a directory");
    let generators =
        "[[host]]\nname = 'g1'\ngenerator = true\n[[host]]\nname = 'g2'\ngenerator = true\n";
    let hosts = hosts_file(dir.path(), generators);
    let out = path_in(dir.path(), "results");
    let command = format!("bench send-only --rate 50 {REPLACE_ALL}");
    start(&command, &hosts, &out)
        .ended()
        .await
        .exits_by_schedule();
    assert_clients_followed(&Results::open(out));
}

#[tokio::test]
#[ignore = "needs idle processors: CI runs it"]
async fn when_idle_an_almost_empty_log_joins_without_our_pauses() {
    // The clusters of other tests would delay the new replica.
    let _slots = all_slots().await;
    // A paused replica does not respond to the search for the leader.
    for pause in ["", "--fault at=100ms,action=pause,to=follower"] {
        let dir = TempDir::new().expect("a directory");
        let arguments = format!(
            "send-only --rate 50 --warmup 0s --duration 1500ms --trials 3 {pause} --fault at=200ms,action=add"
        );
        let results = bench(dir.path(), &arguments).await;
        let events: Vec<EventRow> = rows(&results);
        let positions: Vec<PositionRow> = rows(&results);
        let mut times_s = Vec::new();
        for run in results.runs() {
            let at_s = |kind: EventKind| {
                let mut events = events.iter();
                let event = events.find(|event| event.run_id == run && event.event == kind);
                event.expect("the replica has joined").at_s
            };
            let as_voter = positions.iter().find(|row| {
                row.run_id == run && row.replica == 4 && row.role == ReplicaRole::Follower
            });
            let polled_s = as_voter.expect("it is a voter").at_ms as f64 / 1e3;
            let vote_s = at_s(EventKind::Vote);
            assert!(vote_s < polled_s + 0.05, "{vote_s} {polled_s}");
            times_s.push(vote_s - at_s(EventKind::Add));
        }
        assert!(times_s.iter().any(|took_s| *took_s < 0.1), "{times_s:?}");
    }
}

#[tokio::test]
async fn a_fault_after_the_loss_of_the_quorum_names_that_cause() {
    let _slot = slot().await;
    // The third fault comes before the leader steps down, or after that. The first two come while
    // the first leader is known, so that none depends on an election.
    for (third, duration) in [("100ms", "1s"), ("2s", "3s")] {
        let dir = TempDir::new().expect("a directory");
        let bench = format!(
            "bench send-only --clients 2 --durability none --warmup 0s --duration {duration} \
             --fault at=100ms,action=kill,to=follower --fault at=100ms,action=kill,to=follower \
             --fault at={third},action=kill,to=follower"
        );
        let explained = run_in(dir.path(), &format!("{bench} --explain")).await;
        explained
            .exits_with(0)
            .says(&["from 100ms on, the faults leave the cluster of 3 replicas without a quorum"]);
        let ended = run_in(dir.path(), &format!("{bench} --out results")).await;
        let ended = ended.exits_with(1).says(&[
            "the earlier faults left no quorum",
            "use more --replicas, or give the earlier faults a `for`",
        ]);
        assert!(!ended.stderr.contains("longer --duration"));
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_fault_without_a_follower_waits_until_an_earlier_one_ends() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let kills = "--fault at=200ms,action=kill,to=follower,for=1s ".repeat(3);
    let arguments = format!("send-only --clients 2 --warmup 0s --duration 6s {kills}");
    let faults: Vec<FaultRow> = rows(&bench(dir.path(), &arguments).await);
    assert!(Some(faults[2].start_ms) >= faults[0].end_ms, "{faults:?}");
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn overlapping_replacements_that_lose_the_quorum_are_told_to_leave_more_time() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    // The round trips keep the first join from ending before the second kill.
    let replacements = "--fault at=200ms,action=replace,to=follower ".repeat(3);
    let bench = format!(
        "bench send-only --clients 2 --rtt 100ms --warmup 0s --duration 1s {replacements} --out results"
    );
    let ended = run_in(dir.path(), &bench).await.exits_with(1);
    ended.says(&["left no quorum", "more time between a `replace`"]);
}

#[tokio::test]
#[ignore = "needs idle CPUs: CI runs it"]
async fn when_idle_replacements_that_lose_the_quorum_for_good_get_a_remedy_and_no_advice_to_repeat()
{
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    // The round trips keep the first join from ending before the second kill.
    let replacements = "--fault at=200ms,action=replace,to=follower ".repeat(2);
    let bench = format!(
        "bench send-only --rate 50 --rtt 100ms --warmup 0s --duration 500ms {replacements}"
    );
    let remedy = "more time between a `replace`";
    let explained = run_in(dir.path(), &format!("{bench} --explain")).await;
    explained.exits_with(0).says(&["without a quorum", remedy]);
    for command in [&format!("{bench} --out results"), "bench --resume results"] {
        let ended = run_in(dir.path(), command).await.exits_with(1);
        let ended = ended.says(&["the replacements left no quorum"]);
        let report = fs::read_to_string(dir.path().join("results/report.md")).expect("a report");
        assert!(report.contains("Use more --replicas"), "{report}");
        for text in [&ended.stderr, &report] {
            assert!(!text.contains("--repeat-unaudited"), "{text}");
            assert!(!text.contains("must stay up"), "{text}");
        }
    }
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn an_outage_under_rare_writes_says_that_it_is_too_short() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    // Sends are scheduled at 0, 2 and 4 s, and no election can end before 2.6 s.
    let rare = LISTENING
        .replace("rate = 50", "rate = 0.5, spacing = 'constant'")
        .replace("listening = {}", "");
    file(dir.path(), "rare.toml", &rare);
    let arguments = "./rare.toml --fault at=1200ms,action=kill,to=leader --election-timeout 1500ms-2s \
                     --heartbeat 50ms --warmup 0s --duration 6s --durability none";
    bench(dir.path(), arguments).await;
    let table = run_in(dir.path(), "table results --metric failover").await;
    let table = table.exits_with(0).unwrapped_stdout();
    assert!(table.contains("writes were too rare"), "{table}");
}

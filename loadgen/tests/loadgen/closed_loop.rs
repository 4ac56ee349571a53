//! Tests how closed loops count operations, against the null system and scripted servers.

use std::time::Duration;

use telegraft_formats::results::ResultDir;
use telegraft_formats::suite::{Overrides, load_alone};
use telegraft_formats::systems::System;
use telegraft_formats::workload::{Kind, Targets, Workload};
use telegraft_generator::audit;
use telegraft_generator::driver::{Endpoint, Trouble};
use telegraft_generator::engine::Stop;
use telegraft_generator::plan::Scenario;
use telegraft_loadgen::jobs::run::{Cluster, PlannedRun, Run, RunOptions};
use tokio::time::Instant;

use crate::support::{
    Reply, ScriptedServer, TestLoad, client, set_up_clients, start_null, total, workload,
};

fn scenario(workload: Workload) -> Scenario {
    Scenario::new(workload, 7, None).unwrap()
}

/// Returns a workload of one client that only sends.
fn send_only_workload() -> Workload {
    let mut workload = workload(1);
    workload.operations.read = None;
    workload.operations.inbox = None;
    workload
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_operation_in_the_window_is_counted_once() {
    let scenario = scenario(workload(5));
    let clients = set_up_clients(&scenario, &start_null().await).await;
    assert_eq!(clients.len(), 5);
    let prefilled: u64 = clients
        .iter()
        .map(|client| client.ledger.acknowledged.len())
        .sum();
    assert_eq!(
        prefilled,
        3 * 4,
        "the rooms' first messages are in the ledgers"
    );
    assert_eq!(clients[0].world().users.len(), 6);

    let mut load = TestLoad::new(&scenario, 7, Duration::from_millis(1_200));
    load.warmup = Duration::from_millis(100);
    load.threads = 2;
    let (loaded, seconds) = load.run(clients).await;

    assert_eq!(loaded.clients.len(), 5);
    let sum = total(&seconds);
    for kind in [Kind::Send, Kind::Read, Kind::Inbox] {
        let counts = &sum[kind.index()];
        assert!(counts.ok > 0, "{kind:?}");
        assert_eq!(counts.missed(), 0, "{kind:?}: {:?}", counts.troubles);
        assert_eq!(
            (counts.attempts, counts.retries),
            (counts.ok, 0),
            "{kind:?}"
        );
        assert_eq!(
            counts.response.len(),
            counts.ok,
            "every success has a latency"
        );
        assert!(counts.response.min() >= 1);
        assert!(
            counts.service.is_none(),
            "in a closed loop it equals the response time"
        );
    }
    let unused_kinds = [Kind::Join, Kind::CreateRoom];
    assert!(unused_kinds.iter().all(|kind| sum[kind.index()].due() == 0));
    // Each of the two threads reports each of the two seconds.
    let mut reported: Vec<usize> = seconds.iter().map(|second| second.second).collect();
    reported.sort_unstable();
    assert_eq!(reported, [0, 0, 1, 1]);
    assert!(seconds.iter().all(|second| second.queued == 0));
    // The ledgers also have the messages of the warm-up.
    let sent: u64 = loaded
        .clients
        .iter()
        .map(|client| u64::from(client.ledger.sent))
        .sum();
    let acknowledged = loaded
        .clients
        .iter()
        .map(|client| client.ledger.acknowledged.len());
    assert_eq!(acknowledged.sum::<u64>(), sent);
    assert!(sent - prefilled >= sum[Kind::Send.index()].ok);
    assert!(
        loaded
            .clients
            .iter()
            .all(|client| client.findings.is_empty())
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stop_ends_a_load_early() {
    let scenario = scenario(workload(2));
    let clients = set_up_clients(&scenario, &start_null().await).await;
    let mut load = TestLoad::new(&scenario, 7, Duration::from_secs(3_600));
    load.threads = 2;
    load.stop_after_a_second = true;
    let (_, seconds) = load.run(clients).await;
    assert!(seconds.len() < 600);
    let [send, read, inbox, ..] = total(&seconds);
    assert!(send.ok > 0 && read.ok > 0 && inbox.ok > 0);
    assert_eq!(send.missed() + read.missed() + inbox.missed(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_a_stop_before_the_window_nothing_is_counted() {
    let scenario = scenario(workload(2));
    let clients = set_up_clients(&scenario, &start_null().await).await;
    let mut load = TestLoad::new(&scenario, 7, Duration::from_secs(3_600));
    load.warmup = Duration::from_secs(3_600);
    load.stop = Stop::default();
    load.stop.stop();
    let (loaded, seconds) = load.run(clients).await;
    assert_eq!(loaded.clients.len(), 2);
    assert!(total(&seconds).iter().all(|counts| counts.due() == 0));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operation_in_flight_at_the_end_is_unfinished_and_its_message_unknown() {
    let server = ScriptedServer::start(|_| Reply::Hang).await;
    let scenario = scenario(send_only_workload());
    let clients = vec![client(&[&server.url], scenario.workload(), |_| {})];
    let mut load = TestLoad::new(&scenario, 7, Duration::from_secs(3_600));
    load.stop_after_a_second = true;
    let (loaded, seconds) = load.run(clients).await;
    let [send, ..] = total(&seconds);
    assert_eq!((send.ok, send.unfinished, send.attempts), (0, 1, 1));
    let ledger = &loaded.clients[0].ledger;
    assert_eq!(ledger.sent, 1);
    assert!(ledger.unknown.contains(0) && ledger.acknowledged.is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operation_that_waits_from_the_warm_up_on_is_counted() {
    let server = ScriptedServer::start(|_| Reply::Hang).await;
    let scenario = scenario(send_only_workload());
    let clients = vec![client(&[&server.url], scenario.workload(), |_| {})];
    let mut load = TestLoad::new(&scenario, 7, Duration::from_secs(3_600));
    load.warmup = Duration::from_millis(200);
    load.stop_after_a_second = true;
    let (_, seconds) = load.run(clients).await;
    let [send, ..] = total(&seconds);
    assert_eq!((send.ok, send.unfinished), (0, 1));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failures_are_counted_by_reason() {
    let mut request_count = 0_u64;
    let server = ScriptedServer::start(move |request| {
        request_count += 1;
        if request_count.is_multiple_of(3) {
            return Reply::Response(503, String::new());
        }
        // One room refuses all messages.
        if request.path.contains("/11/") {
            return Reply::Response(404, String::new());
        }
        let room = request.path.split('/').nth(3).unwrap();
        let body = format!(
            r#"{{"room_id":{room},"seq":{request_count},"index":{request_count},"term":1}}"#
        );
        Reply::Response(201, body)
    })
    .await;
    let scenario = scenario(send_only_workload());
    let clients = vec![client(&[&server.url], scenario.workload(), |_| {})];
    let load = TestLoad::new(&scenario, 7, Duration::from_millis(500));
    let (_, seconds) = load.run(clients).await;
    let [send, ..] = total(&seconds);
    assert!(send.ok > 0 && send.failed > 0);
    assert_eq!(send.troubles[&Trouble::Status(404)], send.failed);
    assert_eq!(send.troubles[&Trouble::Status(503)], send.retries);
    assert_eq!(send.attempts, send.due() + send.retries);
    assert_eq!(server.requests().len() as u64, send.attempts);
}

/// Clients cannot talk to a leader that is not a target. The targets forward writes to it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_is_no_target_shows_in_the_results() {
    let url = start_null().await;
    let scenario = scenario(workload(2));
    let dir = tempfile::tempdir().unwrap();
    let results = ResultDir::create_at(&dir.path().join("results")).unwrap();
    let mut suite = load_alone("send-only", &Overrides::default()).unwrap();
    suite.workloads = vec![scenario.workload().clone()];
    suite.seed = 7;
    suite.warmup = Duration::ZERO;
    suite.duration = Duration::from_millis(200);
    let mut run = Run {
        planned: PlannedRun::single("telegraft-3-small-t1", &suite, System::Telegraft, 3),
        scenario: scenario.clone(),
        cluster: Cluster::running(Vec::new(), None),
        options: RunOptions {
            scrapes: false,
            ..RunOptions::new(&suite.name, crate::support::NONCE)
        },
        results: results.clone(),
        stop: Stop::default(),
    };
    let mut recorded = Vec::new();
    // The server reports `url` as the leader's address.
    for advertised in [url.clone(), "http://another:8351".to_owned()] {
        let endpoint = Endpoint {
            url: url.clone(),
            advertised,
        };
        run.cluster.endpoints = vec![endpoint];
        let clients = run.set_up().await.unwrap();
        let clients = run.connect(clients, None).await.unwrap();
        let loaded = run.generate(clients, Instant::now(), |_, _| {}).await;
        let audited = run.with_verdict(loaded.unwrap(), audit::Verdict::Skipped);
        let notes = run.conclude(audited).unwrap().audited.notes;
        let (_, row) = results.read_runs().unwrap().rows.pop().unwrap();
        let is_noted = notes.iter().any(|note| note.contains(&url));
        recorded.push((row.targets, is_noted));
    }
    let expected = [(Targets::Leader, false), (Targets::Any, true)];
    assert_eq!(
        recorded,
        expected.map(|(targets, is_noted)| (targets.into(), is_noted))
    );
}

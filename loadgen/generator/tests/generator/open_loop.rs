//! Tests how the engine runs and counts the operations of an open loop.

use std::time::Duration;

use telegraft_formats::workload::{Arrival, Kind, Spacing, Stage};
use telegraft_generator::engine::Threads;
use telegraft_generator::plan::Scenario;
use tokio::time::Instant;

use crate::support::{
    Reply, ScriptedServer, TestLoad, client, set_up_clients, start_null, total, workload,
};

/// Returns an open loop of sends at a constant rate per second, with even gaps.
fn send_scenario(connections: usize, rate: f64) -> Scenario {
    let mut workload = workload(1);
    workload.operations.read = None;
    workload.operations.inbox = None;
    workload.arrival = Arrival::Open {
        connections,
        spacing: Spacing::Constant,
        stages: vec![Stage {
            rate,
            to: None,
            length: None,
        }],
    };
    Scenario::new(workload, 7, None).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_due_operation_is_done_and_counted() {
    let scenario = send_scenario(4, 500.0);
    let clients = set_up_clients(&scenario, &start_null().await).await;
    let mut load = TestLoad::new(&scenario, 7, Duration::from_millis(400));
    load.warmup = Duration::from_millis(100);
    load.threads = 2;
    let (loaded, seconds) = load.run(clients).await;
    let [send, ..] = total(&seconds);
    assert_eq!((send.ok, send.missed(), send.attempts), (200, 0, 200));
    assert_eq!((send.response.len(), send.service().len()), (200, 200));
    assert!(send.response.max() >= send.service().max());
    assert_eq!(loaded.timing.lag.len(), 200);
    assert_eq!(loaded.timing.queue.len(), 200);
    let sent: u64 = loaded
        .clients
        .iter()
        .map(|client| client.ledger.acknowledged.len())
        .sum();
    assert_eq!(
        sent,
        250 + 3 * 4,
        "including the warm-up and the rooms' first messages"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn operations_that_wait_for_a_hanging_server_are_unfinished() {
    let server = ScriptedServer::start(|_| Reply::Hang).await;
    let scenario = send_scenario(1, 100.0);
    let clients = vec![client(&[&server.url], scenario.workload(), |_| {})];
    let mut load = TestLoad::new(&scenario, 7, Duration::from_secs(3_600));
    load.stop_after_a_second = true;
    let (loaded, seconds) = load.run(clients).await;
    // One operation was begun, and the others waited for the client.
    let [send, ..] = total(&seconds);
    assert_eq!((send.ok, send.failed, send.unknown), (0, 0, 0));
    assert!(send.unfinished >= 100, "{}", send.unfinished);
    assert_eq!(send.attempts, 1);
    assert!(seconds[0].queued >= 90, "{}", seconds[0].queued);
    let ledger = &loaded.clients[0].ledger;
    assert_eq!(ledger.sent, 1);
    assert!(ledger.unknown.contains(0));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn connections_are_open_before_the_load() {
    let server = ScriptedServer::start(|_| Reply::Hang).await;
    let scenario = send_scenario(3, 100.0);
    let clients = (0..3).map(|_| client(&[&server.url], scenario.workload(), |_| {}));
    let until = Instant::now() + Duration::from_secs(60);
    let _threads = Threads::connect(clients.collect(), usize::MAX, 2, until)
        .await
        .unwrap();
    while server.connections() < 3 {
        assert!(Instant::now() < until, "{}", server.connections());
        tokio::task::yield_now().await;
    }
    assert!(server.requests().is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: CI runs it"]
async fn a_stop_in_the_warm_up_ends_the_load() {
    let scenario = send_scenario(2, 2_000.0);
    let clients = set_up_clients(&scenario, &start_null().await).await;
    let mut load = TestLoad::new(&scenario, 7, Duration::from_secs(3_600));
    load.warmup = Duration::from_secs(3_600);
    load.stop.stop();
    let (loaded, seconds) = load.run(clients).await;
    let sent: u32 = loaded.clients.iter().map(|client| client.ledger.sent).sum();
    assert_eq!(sent, 3 * 4, "only the rooms' first messages");
    assert_eq!(total(&seconds)[Kind::Send.index()].due(), 0);
}

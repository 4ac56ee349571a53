//! A follower's connections to the leader, on virtual time: they stay warm, and within their budget.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use telegraft_cluster::env::{BoxFuture, Stream, TcpTransport, Transport};
use telegraft_cluster::http::{LeaderInfo, SimServer};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, sleep, timeout};

use crate::http_support::{Fake, Socket, post};
use crate::socket_requests::{leader, send};

const MS: Duration = Duration::from_millis(1);
/// The latency of a write on a warm connection.
const LATENCY: Duration = Duration::from_millis(400);

/// The way to a leader, on which each new connection takes a handshake.
#[derive(Debug)]
struct Network {
    leader: SimServer,
    handshake: Duration,
    scheme: &'static str,
    dials: AtomicUsize,
}

impl Transport for Network {
    fn scheme(&self) -> &'static str {
        self.scheme
    }

    fn connect(&self, address: String) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            self.dials.fetch_add(1, Ordering::Relaxed);
            sleep(self.handshake).await;
            self.leader.connect(address).await
        })
    }
}

struct Rig {
    leader: Arc<Fake>,
    follower: Arc<Fake>,
    network: Arc<Network>,
    server: SimServer,
}

impl Rig {
    fn new(handshake: Duration, file_limit: u64) -> Rig {
        Rig::with_scheme("http://", handshake, file_limit)
    }

    fn with_scheme(scheme: &'static str, handshake: Duration, file_limit: u64) -> Rig {
        let leader = Fake::new();
        let network = Arc::new(Network {
            leader: SimServer::new(Arc::clone(&leader), Arc::new(TcpTransport)),
            handshake,
            scheme,
            dials: AtomicUsize::new(0),
        });
        let follower = Fake::follower_of(Some(format!("{scheme}first")));
        let to_leader = Arc::clone(&network);
        let server = SimServer::with_file_limit(Arc::clone(&follower), to_leader, file_limit);
        Rig {
            leader,
            follower,
            network,
            server,
        }
    }

    fn set_latency(&self, latency: Duration) {
        *self.leader.write_time.lock().unwrap() = latency;
    }

    fn change_leader(&self) {
        let url = Some(format!("{}second", self.network.scheme));
        *self.follower.leader.lock().unwrap() = Some(LeaderInfo { id: 3, url });
    }

    fn dials(&self) -> usize {
        self.network.dials.load(Ordering::Relaxed)
    }

    /// Writes through the follower, and returns the status. Dropping this closes the connection.
    async fn write(&self, headers: &str) -> u16 {
        let mut stream = self.server.connect(String::new()).await.unwrap();
        let request = post("/v1/users", headers, r#"{"name":"Ada"}"#);
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut line = *b"HTTP/1.1 000";
        stream.read_exact(&mut line).await.unwrap();
        str::from_utf8(&line[9..]).unwrap().parse().unwrap()
    }

    /// Lets each client write `count` times, and returns the number of failures.
    async fn failures(&self, clients: Clients, count: usize) -> usize {
        let client = async |_| {
            let mut failures = 0;
            for _ in 0..count {
                failures += usize::from(timeout(clients.timeout, self.write("")).await != Ok(201));
                sleep(clients.think_time).await;
            }
            failures
        };
        join_all((0..clients.count).map(client)).await.iter().sum()
    }
}

#[derive(Clone, Copy, Debug)]
struct Clients {
    count: usize,
    timeout: Duration,
    think_time: Duration,
}

async fn check_recovery(handshake: Duration, clients: Clients) {
    let rig = Rig::new(handshake, 1024);
    let recovers_from = async |event: &str| {
        rig.set_latency(LATENCY);
        rig.failures(clients, 5).await;
        let failures = rig.failures(clients, 5).await;
        assert_eq!(failures, 0, "{event}, handshake {handshake:?}, {clients:?}");
    };
    recovers_from("cold start").await;
    rig.set_latency(3000 * MS);
    assert_eq!(rig.failures(clients, 3).await, 3 * clients.count);
    recovers_from("pause").await;
    rig.change_leader();
    recovers_from("leader change").await;
}

#[tokio::test(start_paused = true)]
async fn any_timeout_above_the_warm_latency_is_met_again() {
    // TCP takes one round trip, and TLS another. The last handshake outlasts most timeouts.
    for handshake in [200 * MS, 400 * MS, 900 * MS] {
        for timeout in [405 * MS, 500 * MS, 700 * MS, 1500 * MS] {
            for think_time in [Duration::ZERO, 500 * MS, 9000 * MS] {
                for count in [1, 8] {
                    check_recovery(
                        handshake,
                        Clients {
                            count,
                            timeout,
                            think_time,
                        },
                    )
                    .await;
                }
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_late_response_of_the_former_leader_closes_no_link_to_the_new_one() {
    let rig = Rig::new(200 * MS, 1024);
    rig.set_latency(3000 * MS);
    let to_new_leader = async {
        rig.leader.write_arrived().await;
        rig.set_latency(LATENCY);
        rig.change_leader();
        rig.write("").await
    };
    assert_eq!(tokio::join!(rig.write(""), to_new_leader), (201, 201));
    assert_eq!(rig.write("").await, 201);
    assert_eq!(rig.dials(), 2);
}

/// A limit of open files, and the connections to the leader that `docs/reference/limits.md` gives for it.
const FILE_LIMIT: u64 = 1024;
const MAX_LINKS: usize = 880;

#[tokio::test(start_paused = true)]
async fn writes_beyond_the_budget_share_its_links() {
    let rig = Rig::new(MS, FILE_LIMIT);
    rig.set_latency(50 * MS);
    let statuses = join_all((0..3 * MAX_LINKS).map(|_| rig.write(""))).await;
    assert_eq!(statuses, [201; 3 * MAX_LINKS]);
    assert!(rig.dials() < 2 * MAX_LINKS, "{}", rig.dials());
}

#[tokio::test(start_paused = true)]
async fn a_relay_gets_the_descriptors_of_an_idle_link() {
    const CLIENTS: usize = 200;
    // This limit allows 144 links, and all of them stay in the pool.
    let rig = Rig::new(MS, 256);
    rig.set_latency(50 * MS);
    let statuses = join_all((0..CLIENTS).map(|_| rig.write(""))).await;
    assert_eq!(statuses, [201; CLIENTS]);
    assert_eq!(rig.dials(), 144);
    rig.leader.writes(leader().written.lock().unwrap().clone());
    let mut socket = Socket::open_simulated(&rig.server).await;
    assert_eq!(socket.ask(send(1, "x")).await["status"], 201);
}

#[tokio::test(start_paused = true)]
async fn a_full_budget_delays_replacements_and_refuses_writes_within_their_deadline() {
    let rig = Rig::new(200 * MS, FILE_LIMIT);
    rig.set_latency(3000 * MS);
    let clients = Clients {
        count: MAX_LINKS,
        timeout: 500 * MS,
        think_time: Duration::ZERO,
    };
    assert_eq!(rig.failures(clients, 1).await, MAX_LINKS);
    for deadline_ms in [20, 500, 5000] {
        let began = Instant::now();
        let header = format!("telegraft-timeout: {deadline_ms}\r\n");
        assert_eq!(rig.write(&header).await, 503);
        assert!(began.elapsed() < deadline_ms * MS);
    }
    assert_eq!(rig.dials(), MAX_LINKS);

    // The leader responds, which frees the descriptors for the replacements.
    sleep(3000 * MS).await;
    assert_eq!(rig.leader.take_writes().len(), MAX_LINKS);
    rig.set_latency(LATENCY);
    assert_eq!(timeout(clients.timeout, rig.write("")).await, Ok(201));
}

#[tokio::test(start_paused = true)]
async fn a_frozen_leader_with_all_links_does_not_block_the_next_one() {
    let rig = Rig::new(MS, FILE_LIMIT);
    rig.set_latency(60_000 * MS);
    let began = Instant::now();
    let to_frozen_leader = join_all((0..MAX_LINKS).map(|_| rig.write("")));
    let to_new_leader = async {
        sleep(1500 * MS).await;
        rig.set_latency(LATENCY);
        rig.change_leader();
        rig.write("").await
    };
    let (former, new) = tokio::join!(to_frozen_leader, to_new_leader);
    assert_eq!((former, new), (vec![504; MAX_LINKS], 201));
    assert!(began.elapsed() < 2000 * MS);
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_hands_over_has_time_for_its_responses() {
    let rig = Rig::new(MS, FILE_LIMIT);
    rig.set_latency(LATENCY);
    let to_former_leader = join_all((0..MAX_LINKS).map(|_| rig.write("")));
    let to_new_leader = async {
        sleep(LATENCY / 2).await;
        rig.change_leader();
        rig.write("").await
    };
    let (former, new) = tokio::join!(to_former_leader, to_new_leader);
    assert_eq!((former, new), (vec![201; MAX_LINKS], 201));
}

#[tokio::test(start_paused = true)]
async fn a_write_that_was_never_sent_has_a_known_outcome() {
    let rig = Rig::with_scheme("https://", 60_000 * MS, FILE_LIMIT);
    assert_eq!(rig.write("telegraft-timeout: 500\r\n").await, 503);
}

#[tokio::test(start_paused = true)]
async fn a_connection_with_tls_has_time_for_both_handshakes() {
    for (scheme, status) in [("http://", 503), ("https://", 201)] {
        let rig = Rig::with_scheme(scheme, 1_800 * MS, 1024);
        assert_eq!(rig.write("").await, status, "{scheme}");
    }
}

//! A simulated cluster with a known capacity, and HTTP clients that record each attempt.

use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use telegraft_cluster::chat::{Answer, Page, Query};
use telegraft_cluster::env::Transport;
use telegraft_cluster::http::{Backend, Consistency, SimServer};
use telegraft_cluster::node::{Limits, Mailbox, Node};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, sleep, timeout};

use crate::http_support::post;
use crate::node_sim::distance::MS;
use crate::node_sim::{Cluster, DEADLINE};

/// The sends per second that each bottleneck allows.
pub(super) const CAPACITY: u32 = 25;
pub(super) const SECOND: Duration = Duration::from_secs(1);
/// The length of the attempt's number, with which each message begins.
const NUMBER_DIGITS: usize = 6;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Bottleneck {
    Link,
    Disk,
}

/// The replica to which the clients connect.
#[derive(Clone, Copy, Debug)]
pub(super) enum Target {
    Leader,
    Follower,
}

/// How a client sends.
#[derive(Clone, Copy, Debug)]
pub(super) struct Client {
    /// The client closes its connection after this time.
    pub(super) timeout: Duration,
    /// Whether it sends its timeout as `Telegraft-Timeout`.
    pub(super) declares: bool,
    pub(super) tries: u32,
    /// When it closes its sending side, and goes on waiting.
    pub(super) half_closes_after: Option<Duration>,
}

pub(super) const PATIENT: Client = Client {
    timeout: Duration::from_secs(7),
    declares: false,
    tries: 1,
    half_closes_after: None,
};

/// A send with all its attempts. Times count from the start of the load.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sent {
    pub(super) began: Duration,
    pub(super) ended: Duration,
    pub(super) succeeded: bool,
}

pub(super) struct Rig {
    leader: Node,
    server: Arc<SimServer>,
    padding: String,
    started: Instant,
    /// The status of each attempt, if it got a response.
    statuses: Mutex<Vec<Option<u16>>>,
}

impl Rig {
    /// Starts two replicas. A third one would only double the cost of replication.
    pub(super) async fn start(bottleneck: Bottleneck, target: Target) -> (Cluster, Arc<Rig>) {
        let mut cluster = Cluster::unstarted(1, 2, Mailbox::Lanes, Limits::default());
        cluster.network.keep_text(false);
        for id in [1, 2] {
            if bottleneck == Bottleneck::Disk {
                cluster.slow_disks.insert(id, SECOND / CAPACITY);
                cluster
                    .boot_with(id, true, |settings| settings.bounds.batch = 1)
                    .await;
            } else {
                cluster.boot(id, true).await;
            }
        }
        cluster.create_lobby().await;
        cluster.settled().await;
        let mut padding = String::new();
        if bottleneck == Bottleneck::Link {
            padding = "x".repeat(15_800);
            cluster
                .network
                .set_bandwidth(NonZeroUsize::new(16 * CAPACITY as usize));
        }
        let leader = cluster.leader().await;
        let node = |id| cluster.nodes[&id].0.clone();
        let network = Arc::new(cluster.network.transport(leader));
        let at_leader = Arc::new(SimServer::new(Arc::new(node(leader)), network));
        let server = match target {
            Target::Leader => at_leader,
            Target::Follower => Arc::new(SimServer::new(Arc::new(node(3 - leader)), at_leader)),
        };
        let rig = Rig {
            leader: node(leader),
            server,
            padding,
            started: Instant::now(),
            statuses: Mutex::default(),
        };
        (cluster, Arc::new(rig))
    }

    pub(super) fn now(&self) -> Duration {
        self.started.elapsed()
    }

    /// Sends a message at the time `began`. A retry follows a pause of a second. It has no key,
    /// because it takes the same capacity either way.
    pub(super) async fn send_at(self: Arc<Self>, began: Duration, client: Client) -> Sent {
        sleep(began.saturating_sub(self.now())).await;
        let mut succeeded = self.attempt(client).await;
        for _ in 1..client.tries {
            if !succeeded {
                sleep(SECOND).await;
                succeeded = self.attempt(client).await;
            }
        }
        Sent {
            began,
            ended: self.now(),
            succeeded,
        }
    }

    /// Sends one message after the other, and returns when the last one failed.
    pub(super) async fn send_until(
        self: Arc<Self>,
        end: Duration,
        client: Client,
    ) -> Option<Duration> {
        let mut last_failure = None;
        while self.now() < end {
            if !self.attempt(client).await {
                last_failure = Some(self.now());
                sleep(500 * MS).await;
            }
        }
        last_failure
    }

    async fn attempt(&self, client: Client) -> bool {
        let number = {
            let mut statuses = self.statuses.lock().unwrap();
            statuses.push(None);
            statuses.len() - 1
        };
        let status = timeout(client.timeout, self.exchange(number, client))
            .await
            .ok();
        assert!(
            status.is_some() || client.timeout < DEADLINE,
            "{client:?} got no response"
        );
        self.statuses.lock().unwrap()[number] = status;
        status == Some(201)
    }

    async fn exchange(&self, number: usize, client: Client) -> u16 {
        let mut headers = String::new();
        if client.declares {
            headers = format!("telegraft-timeout: {}\r\n", client.timeout.as_millis());
        }
        let body = format!(
            r#"{{"author":1,"body":"{number:0NUMBER_DIGITS$}{}"}}"#,
            self.padding
        );
        let request = post("/v1/rooms/1/messages", &headers, &body);
        let mut stream = self.server.connect(String::new()).await.unwrap();
        stream.write_all(request.as_bytes()).await.unwrap();
        if let Some(delay) = client.half_closes_after {
            sleep(delay).await;
            stream.shutdown().await.unwrap();
        }
        let mut line = *b"HTTP/1.1 000";
        stream.read_exact(&mut line).await.expect("a response");
        str::from_utf8(&line[9..]).unwrap().parse().unwrap()
    }

    /// Checks that each attempt with a 201 is stored once, and none with a 503.
    pub(super) async fn audit(&self) {
        sleep(DEADLINE).await;
        let statuses = self.statuses.lock().unwrap().clone();
        let query = Query::Messages {
            room_id: 1,
            page: Page::After(0),
            limit: statuses.len(),
        };
        let read = self
            .leader
            .read(query, Consistency::Linearizable, 0, DEADLINE);
        let Answer::Messages(messages) = read.await.unwrap().0.unwrap().read().unwrap() else {
            panic!("a room has messages");
        };
        let mut copies = vec![0; statuses.len()];
        for message in messages {
            let number = str::from_utf8(&message.body[..NUMBER_DIGITS]).unwrap();
            copies[number.parse::<usize>().unwrap()] += 1;
        }
        for (status, copies) in statuses.into_iter().zip(copies) {
            let is_right = matches!(
                (status, copies),
                (Some(201), 1) | (Some(503), 0) | (Some(504) | None, 0 | 1)
            );
            assert!(
                is_right,
                "an attempt with {status:?} is stored {copies} times"
            );
        }
    }
}

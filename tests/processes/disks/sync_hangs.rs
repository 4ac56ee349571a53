//! Tests disks that hang: fdatasync does not return until the test allows it.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use telegraft_testbed::{LocalCluster, LocalOptions};
use tempfile::TempDir;

use crate::chat::{Chat, Load, metric};
use crate::harness::{Cluster, options, slot, until};
use crate::preload::{HANGING_FDATASYNC, HANGING_READS, Preloaded};

/// The time limit that the clients here give the server.
const DEADLINE: Duration = Duration::from_secs(2);
/// How much later than [`DEADLINE`] an answer may arrive.
const MARGIN: Duration = Duration::from_secs(1);
/// The shortest time for which a disk hangs. It covers several election timeouts, which are 1.2 s
/// at most.
const HANG: Duration = Duration::from_secs(4);

/// A cluster whose disks can hang.
struct Hanging {
    cluster: Cluster,
    program: Preloaded,
}

impl Hanging {
    async fn start(replicas: usize, programs: &Path) -> Hanging {
        Hanging::with(HANGING_FDATASYNC, replicas, programs).await
    }

    async fn with(library: &str, replicas: usize, programs: &Path) -> Hanging {
        let slot = slot().await;
        let program = Preloaded::compile(library, programs);
        let dir = TempDir::new().expect("a directory for the cluster");
        let options = LocalOptions {
            binary: program.binary.clone(),
            ..options(dir.path(), replicas)
        };
        let local = LocalCluster::start(options).await;
        let local = local.expect("the cluster starts");
        Hanging {
            cluster: Cluster { local, dir, slot },
            program,
        }
    }

    /// Makes the replica's next fdatasync hang.
    fn hang(&self, id: u64) {
        fs::write(self.program.trigger(id), "").expect("it is written");
    }

    /// Waits until a thread of the replica hangs. Something must be written in the meantime.
    async fn wait_for_hang(&self, id: u64) {
        let sign = self.program.trigger(id).with_extension("hangs");
        let what = format!("replica {id} hangs in fdatasync");
        until(&what, async || sign.exists().then_some(())).await;
    }

    /// Lets the replica's disk work again.
    fn mend(&self, id: u64) {
        let trigger = self.program.trigger(id);
        fs::remove_file(&trigger).expect("it hung until now");
        // The library creates this file before it checks the trigger. A file that is created late
        // does no harm.
        let _ = fs::remove_file(trigger.with_extension("hangs"));
    }

    async fn term(&self, chat: &Chat, id: u64) -> f64 {
        metric(&chat.http, &self.cluster.replica(id).url, "telegraft_term").await
    }
}

/// Sends a message to one replica with the time limit [`DEADLINE`], and returns the status.
///
/// # Panics
/// If there is no answer within the deadline and the margin.
async fn send_in_time(chat: &Chat, url: &str, key: &str, text: &str) -> u16 {
    let request = chat
        .http
        .post(format!("{url}{}", chat.messages_path()))
        .header("content-type", "application/json")
        .header("idempotency-key", key)
        .body(chat.message(text).to_string());
    answer_in_time(request).await
}

/// Reads the newest message from one replica with the time limit [`DEADLINE`], and returns the
/// status.
///
/// # Panics
/// If there is no answer within the deadline and the margin.
async fn read_in_time(chat: &Chat, url: &str, consistency: &str) -> u16 {
    let path = chat.messages_path();
    let url = format!("{url}{path}?limit=1&consistency={consistency}");
    answer_in_time(chat.http.get(url)).await
}

/// Sends a request with the time limit [`DEADLINE`], and returns the status of the answer.
///
/// # Panics
/// If there is no answer within the deadline and the margin.
async fn answer_in_time(request: reqwest::RequestBuilder) -> u16 {
    let begun = Instant::now();
    let request = request.header("telegraft-timeout", DEADLINE.as_millis().to_string());
    let answer = request.send().await.expect("it answers");
    assert!(
        begun.elapsed() < DEADLINE + MARGIN,
        "{} after {:?}",
        answer.status(),
        begun.elapsed()
    );
    answer.status().as_u16()
}

const CONSISTENCIES: [&str; 3] = ["linearizable", "lease", "local"];

/// Only one of three disks hangs, first a follower's and then the leader's. A majority remains, so
/// all replicas acknowledge writes in the same term and serve reads. The only exception is the
/// follower with the hanging disk: once its window is full, it receives no more entries, so it may
/// refuse a read in time. When the leader is told to stop, it hands over and ends, although its log
/// writer still hangs.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn one_hanging_disk_of_three_delays_neither_requests_nor_a_stop() {
    let programs = TempDir::new().expect("a directory");
    let mut hanging = Hanging::start(3, programs.path()).await;
    let chat = Chat::new(hanging.cluster.urls()).await;
    let load = Load::start(&chat, 4).await;
    load.wait_for_more(20).await;
    let leader = hanging.cluster.leader().await;
    let follower = hanging.cluster.follower().await;
    let lagging = hanging.cluster.replica(follower).url;
    let term = hanging.term(&chat, leader).await;
    let mut session = chat.session().await;
    let mut sent = Vec::new();
    for id in [follower, leader] {
        hanging.hang(id);
        hanging.wait_for_hang(id).await;
        let begun = Instant::now();
        while begun.elapsed() < HANG {
            for url in &chat.urls {
                let (key, text) = (session.next_key(), format!("{id} hangs, {}", sent.len()));
                assert_eq!(send_in_time(&chat, url, &key, &text).await, 201);
                sent.push(chat.send(&key, &text).await);
                for consistency in CONSISTENCIES {
                    let status = read_in_time(&chat, url, consistency).await;
                    let may_lag = id == follower && *url == lagging && consistency != "local";
                    assert!(
                        status == 200 || may_lag && status == 503,
                        "{status} by {url}"
                    );
                }
            }
            load.wait_for_more(1).await;
        }
        assert_eq!(hanging.cluster.leader().await, leader, "while {id} hangs");
        assert_eq!(hanging.term(&chat, leader).await, term, "while {id} hangs");
        if id != leader {
            hanging.mend(id);
        }
    }
    sent.extend(load.stop().await);

    // Requests may be open for five seconds by default. The stop takes less, and the disk would
    // hang much longer.
    let begun = Instant::now();
    let stopped = hanging.cluster.local.terminate(leader).await;
    stopped.expect("it ends, and cleanly");
    assert!(
        begun.elapsed() < Duration::from_secs(5),
        "{:?}",
        begun.elapsed()
    );
    assert_ne!(hanging.cluster.leader().await, leader);
    hanging.mend(leader);
    let started = hanging.cluster.local.restart(leader).await;
    started.expect("it starts again");
    chat.holds_exactly(&sent).await;
}

/// Two of three disks hang, so no write can be acknowledged, and all clients get an answer in time.
/// The leader still receives a majority's answers, so it keeps leading in the same term and serves
/// reads.
#[tokio::test(flavor = "multi_thread")]
async fn hanging_disks_of_a_majority_block_writes_but_neither_reads_nor_heartbeats() {
    let programs = TempDir::new().expect("a directory");
    let hanging = Hanging::start(3, programs.path()).await;
    let chat = Chat::new(hanging.cluster.urls()).await;
    let mut session = chat.session().await;
    let mut sent = vec![chat.send(&session.next_key(), "before").await];
    let leader = hanging.cluster.leader().await;
    let term = hanging.term(&chat, leader).await;
    let followers: Vec<u64> = (1..=3).filter(|id| *id != leader).collect();
    for id in &followers {
        hanging.hang(*id);
    }
    let mut unknown = Vec::new();
    let begun = Instant::now();
    while begun.elapsed() < HANG {
        // One write through each replica at the same time, and reads in between.
        let mut writes = tokio::task::JoinSet::new();
        for url in &chat.urls {
            let (key, text) = (session.next_key(), format!("stuck {}", unknown.len()));
            unknown.push((key.clone(), text.clone()));
            let (chat, url) = (chat.clone(), url.clone());
            writes.spawn(async move { send_in_time(&chat, &url, &key, &text).await });
        }
        for url in &chat.urls {
            for consistency in CONSISTENCIES {
                assert_eq!(read_in_time(&chat, url, consistency).await, 200, "by {url}");
            }
        }
        while let Some(status) = writes.join_next().await {
            assert_eq!(status.expect("it is answered in time"), 504);
        }
    }
    for id in &followers {
        hanging.wait_for_hang(*id).await;
    }
    assert_eq!(hanging.cluster.leader().await, leader);
    assert_eq!(hanging.term(&chat, leader).await, term);

    for id in followers {
        hanging.mend(id);
    }
    for (key, text) in unknown {
        sent.push(chat.send(&key, &text).await);
    }
    chat.holds_exactly(&sent).await;
}

/// A single replica with a hanging disk answers its clients in time and stops when told to. After a
/// restart, it has all acknowledged messages, and the unanswered write happens once.
#[tokio::test(flavor = "multi_thread")]
async fn a_single_replica_with_a_hanging_disk_answers_in_time_and_stops() {
    let programs = TempDir::new().expect("a directory");
    let mut hanging = Hanging::start(1, programs.path()).await;
    let chat = Chat::new(hanging.cluster.urls()).await;
    let mut session = chat.session().await;
    let mut sent = vec![chat.send(&session.next_key(), "before").await];
    hanging.hang(1);
    let (key, text) = (session.next_key(), "stuck");
    let status = send_in_time(&chat, &chat.urls[0], &key, text).await;
    assert_eq!(status, 504);
    hanging.wait_for_hang(1).await;
    let status = read_in_time(&chat, &chat.urls[0], "linearizable").await;
    assert_eq!(status, 200);

    let begun = Instant::now();
    let stopped = hanging.cluster.local.terminate(1).await;
    stopped.expect("it ends, and cleanly");
    assert!(
        begun.elapsed() < Duration::from_secs(5),
        "{:?}",
        begun.elapsed()
    );
    hanging.mend(1);
    let started = hanging.cluster.local.restart(1).await;
    started.expect("it starts again");
    sent.push(chat.send(&key, text).await);
    chat.holds_exactly(&sent).await;
}

/// The leader's syncs and reads hang, and a follower returns that lacks more than the leader keeps in memory. No write can be
/// committed until the other follower leads.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn a_leader_whose_reads_hang_gives_way_to_a_sound_majority() {
    let programs = TempDir::new().expect("a directory");
    let library = format!("{HANGING_FDATASYNC}{HANGING_READS}");
    let mut hanging = Hanging::with(&library, 3, programs.path()).await;
    let chat = Chat::new(hanging.cluster.urls()).await;
    let mut session = chat.session().await;
    let away = hanging.cluster.follower().await;
    hanging
        .cluster
        .local
        .terminate(away)
        .await
        .expect("it ends");
    let (mut sent, padding) = (Vec::new(), "m".repeat(60_000));
    for nth in 0..350 {
        sent.push(
            chat.send(&session.next_key(), &format!("{nth} {padding}"))
                .await,
        );
    }
    let leader = hanging.cluster.leader().await;
    let steady = (1..=3).find(|id| ![leader, away].contains(id));
    let url = hanging
        .cluster
        .replica(steady.expect("there are three"))
        .url;
    hanging.hang(leader);
    hanging
        .cluster
        .local
        .restart(away)
        .await
        .expect("it starts again");

    let key = session.next_key();
    let is_stored = async || (send_in_time(&chat, &url, &key, "later").await == 201).then_some(());
    until("the sound replicas store a message", is_stored).await;
    hanging.mend(leader);
    sent.push(chat.send(&key, "later").await);
    chat.holds_exactly(&sent).await;
}

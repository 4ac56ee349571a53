//! Clusters of complete nodes in one thread, with a virtual clock, network and disk.

mod client_timeouts;
mod details;
mod disk_space;
mod distance;
mod full_links;
mod member_status;
mod messages;
mod operation;
mod overload;
mod readiness;
mod slow_reads;
mod timeouts;
mod transfer;
mod trickle;

use std::assert_matches;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use telegraft_cluster::chat::{Action, Answer, Outcome, Page, Query, SessionKey};
use telegraft_cluster::env::Env;
use telegraft_cluster::http::{
    Backend, ChangeRefused, Consistency, MemberChange, NewSend, Refusal,
};
use telegraft_cluster::log::Durability;
use telegraft_cluster::node::{self, Advertise, Mailbox, Node, Settings};
use telegraft_cluster::raft::{Configuration, NodeId};
use telegraft_cluster::testbed::sim::{LinkFaults, SimDisk, SimNetwork, SimNode};
use telegraft_cluster::time::Time;

const DEADLINE: Duration = Duration::from_secs(5);

/// A simulated cluster.
struct Cluster {
    seed: u64,
    network: SimNetwork,
    members: Configuration,
    mailbox: Mailbox,
    limits: node::Limits,
    disks: BTreeMap<NodeId, Arc<SimDisk>>,
    /// How long each write takes on the slow disks, from the next start on.
    slow_disks: BTreeMap<NodeId, Duration>,
    read_times: slow_reads::ReadTimes,
    nodes: BTreeMap<NodeId, (Node, SimNode)>,
}

impl Cluster {
    async fn start(seed: u64, replicas: u64, mailbox: Mailbox) -> Cluster {
        Cluster::start_with(seed, replicas, mailbox, node::Limits::default()).await
    }

    async fn start_with(
        seed: u64,
        replicas: u64,
        mailbox: Mailbox,
        limits: node::Limits,
    ) -> Cluster {
        let mut cluster = Cluster::unstarted(seed, replicas, mailbox, limits);
        for id in 1..=replicas {
            cluster.boot(id, true).await;
        }
        cluster
    }

    fn unstarted(seed: u64, replicas: u64, mailbox: Mailbox, limits: node::Limits) -> Cluster {
        let latency = (Duration::from_micros(50), Duration::from_millis(2));
        let network = SimNetwork::new(seed, latency);
        network.keep_text(true);
        let members = Configuration {
            voters: (1..=replicas)
                .map(|id| (id, format!("node{id}:1")))
                .collect(),
            learners: BTreeMap::new(),
        };
        Cluster {
            seed,
            network,
            members,
            mailbox,
            limits,
            disks: (1..=replicas)
                .map(|id| (id, Arc::new(SimDisk::new())))
                .collect(),
            slow_disks: BTreeMap::new(),
            read_times: slow_reads::ReadTimes::default(),
            nodes: BTreeMap::new(),
        }
    }

    async fn boot(&mut self, id: NodeId, bootstrap: bool) {
        self.boot_with(id, bootstrap, |_| {}).await;
    }

    async fn boot_with(&mut self, id: NodeId, bootstrap: bool, adjust: impl FnOnce(&mut Settings)) {
        self.try_boot_with(id, bootstrap, adjust).await.unwrap();
    }

    async fn try_boot_with(
        &mut self,
        id: NodeId,
        bootstrap: bool,
        adjust: impl FnOnce(&mut Settings),
    ) -> Result<(), node::NodeError> {
        let seed = self.seed.wrapping_mul(1_000_003).wrapping_add(id);
        let usual = (Duration::from_micros(100), Duration::from_millis(5));
        let latency = self
            .slow_disks
            .get(&id)
            .map_or(usual, |slow| (*slow, *slow));
        let process = SimNode::new(seed, Time::ZERO);
        process.set_write_latency(latency);
        let env = Env {
            clock: SimNode::new(0, Time::from_millis(1_000_000 * id)).clock(),
            disk: Arc::clone(&self.disks[&id]) as _,
            transport: Arc::new(self.network.transport(id)),
            spawner: self.read_times.spawner(id, &process),
            seed,
            observer: None,
        };
        let mut settings = Settings {
            bootstrap,
            url: Advertise::Url(format!("http://node{id}")),
            mailbox: self.mailbox,
            segment_bytes: 1 << 20,
            background_allocation: false,
            limits: self.limits,
            ..Settings::new(id, "sim", self.members.clone(), PathBuf::from("/data"))
        };
        adjust(&mut settings);
        let listener = self.network.listen(id, &format!("node{id}:1"));
        let running = node::start(env, settings, Box::new(listener)).await?;
        self.nodes.insert(id, (running.node, process));
        Ok(())
    }

    /// Ends a node and cuts its power. Data that was not synced may be lost.
    fn crash(&mut self, id: NodeId) {
        let (_, process) = self.nodes.remove(&id).unwrap();
        process.crash();
        self.network.note(&format!("node {id} crashes"));
        self.disks[&id].crash(self.seed);
    }

    async fn leader(&self) -> NodeId {
        for _ in 0..1000 {
            for (id, (node, _)) in &self.nodes {
                if node.leads() && node.ready().is_ok() {
                    return *id;
                }
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        panic!("no leader within 20 virtual seconds");
    }

    /// Sends a write to the current leader until it succeeds. Adds each answer to the trace.
    async fn write(&self, action: Action, key: Option<SessionKey>) -> Outcome {
        for _ in 0..100 {
            let leader = self.leader().await;
            let answer = self.nodes[&leader]
                .0
                .write(action.clone(), key, DEADLINE)
                .await;
            self.network.note(&format!("{action:?}: {answer:?}"));
            match answer {
                Ok(outcome) => return outcome,
                Err(
                    Refusal::NotLeader | Refusal::NoLeader | Refusal::Unknown | Refusal::Stopping,
                ) => tokio::time::sleep(Duration::from_millis(50)).await,
                Err(refusal) => panic!("{refusal:?}"),
            }
        }
        panic!("no answer to {action:?}");
    }

    async fn change(&self, change: MemberChange) {
        let leader = &self.nodes[&self.leader().await].0;
        leader.change_members(change, DEADLINE).await.unwrap();
    }

    /// Creates a user and a room.
    async fn create_lobby(&self) {
        self.write(Action::CreateUser { name: "ada".into() }, None)
            .await;
        let room = Action::CreateRoom {
            name: "lobby".into(),
            description: String::new(),
            creator: 1,
        };
        self.write(room, None).await;
    }

    async fn session(&self) -> u64 {
        match self.write(Action::RegisterSession, None).await {
            Outcome::SessionRegistered { session_id, .. } => session_id,
            other => panic!("{other:?}"),
        }
    }

    /// Reads all messages of room 1 from replica `id`.
    async fn bodies(&self, id: NodeId, consistency: Consistency, min_index: u64) -> Vec<Bytes> {
        let query = Query::Messages {
            room_id: 1,
            page: Page::After(0),
            limit: 1000,
        };
        let read = self.nodes[&id]
            .0
            .read(query, consistency, min_index, DEADLINE);
        match read.await.unwrap().0.unwrap().read().unwrap() {
            Answer::Messages(messages) => messages.into_iter().map(|m| m.body).collect(),
            other => panic!("{other:?}"),
        }
    }

    /// Waits until every node is ready. No node may be ready before it has applied the entry at
    /// `committed`.
    async fn ready_after_replaying(&self, committed: u64) {
        let mut waiting: Vec<_> = self.nodes.values().map(|(node, _)| node).collect();
        for _ in 0..100_000 {
            waiting.retain(|node| {
                let ready = node.ready();
                let applied = node.applied().0;
                assert!(ready.is_err() || applied >= committed, "ready at {applied}");
                ready.is_err()
            });
            if waiting.is_empty() {
                return;
            }
            tokio::time::sleep(Duration::from_micros(100)).await;
        }
        panic!("{} nodes are not ready", waiting.len());
    }

    /// Waits until all nodes have applied the leader's committed entries, and returns the last one's
    /// index.
    async fn settled(&self) -> u64 {
        let leader = self.leader().await;
        let target = self.nodes[&leader].0.status().await.unwrap().commit_index;
        for _ in 0..1000 {
            if self
                .nodes
                .values()
                .all(|(node, _)| node.applied().0 >= target)
            {
                return target;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        panic!("the replicas do not catch up");
    }
}

fn send(body: &str) -> Action {
    Action::SendMessage {
        room_id: 1,
        author: 1,
        body: Bytes::copy_from_slice(body.as_bytes()),
    }
}

/// Runs a simulation on virtual time.
fn simulate<T>(simulation: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build()
        .unwrap()
        .block_on(simulation)
}

/// Runs a cluster through a crash of the leader, a network partition and retried writes. Returns the
/// trace.
async fn run(seed: u64, mailbox: Mailbox) -> String {
    run_with(seed, mailbox, LinkFaults::default()).await
}

/// Does the same as [`run`] while all links have these faults.
async fn run_with(seed: u64, mailbox: Mailbox, faults: LinkFaults) -> String {
    let mut cluster = Cluster::start(seed, 3, mailbox).await;
    for link in (1..=3).flat_map(|from| (1..=3).map(move |to| (from, to))) {
        cluster.network.set_faults(link.0, link.1, faults);
    }
    let session = cluster.session().await;
    cluster.create_lobby().await;
    let mut sequence = 0;
    let mut acknowledged = Vec::new();
    for step in 0..30 {
        if step == 10 {
            let leader = cluster.leader().await;
            cluster.crash(leader);
            let sent = cluster.leader().await;
            assert_ne!(sent, leader);
            cluster.boot(leader, false).await;
        }
        if step == 20 {
            let leader = cluster.leader().await;
            for other in 1..=3 {
                cluster.network.cut(leader, other);
            }
        }
        if step == 25 {
            cluster.network.mend();
        }
        sequence += 1;
        let key = SessionKey {
            session_id: session,
            sequence,
        };
        let body = format!("message {step}");
        let outcome = cluster.write(send(&body), Some(key)).await;
        let again = cluster.write(send(&body), Some(key)).await;
        assert_eq!(outcome, again, "a retry gets the first answer");
        assert_matches!(outcome, Outcome::Sent { seq, .. } if seq == sequence);
        acknowledged.push(Bytes::from(body));
        let leader = cluster.leader().await;
        let seen = cluster.bodies(leader, Consistency::Linearizable, 0).await;
        assert_eq!(seen, acknowledged);
    }
    let target = cluster.settled().await;
    for id in 1..=3 {
        for consistency in [
            Consistency::Local,
            Consistency::Lease,
            Consistency::Linearizable,
        ] {
            assert_eq!(cluster.bodies(id, consistency, target).await, acknowledged);
        }
        let digest = cluster.nodes[&id].0.digest(Some(target)).await.unwrap();
        cluster.network.note(&format!("digest of {id}: {digest:?}"));
    }
    let digests: Vec<_> = {
        let mut digests = Vec::new();
        for (node, _) in cluster.nodes.values() {
            digests.push(node.digest(Some(target)).await.unwrap());
        }
        digests
    };
    assert!(digests.array_windows().all(|[one, next]| one == next));
    cluster.network.trace()
}

#[test]
fn a_seed_always_gives_the_same_trace() {
    for mailbox in [Mailbox::Lanes, Mailbox::Fifo] {
        let first = simulate(run(7, mailbox));
        let second = simulate(run(7, mailbox));
        assert!(
            first.lines().count() > 200,
            "the trace is long enough to compare"
        );
        if first != second {
            let differs = first.lines().zip(second.lines()).position(|(a, b)| a != b);
            panic!("the traces differ from line {differs:?} on");
        }
        assert_ne!(
            first,
            simulate(run(8, mailbox)),
            "another seed gives another trace"
        );
    }
}

#[test]
fn clusters_recover_from_crashes_and_partitions() {
    for seed in 100..130 {
        println!("seed {seed}");
        simulate(run(seed, Mailbox::Lanes));
    }
}

#[test]
fn clusters_work_despite_lost_duplicated_and_reordered_frames() {
    let faults = LinkFaults {
        loss: 0.1,
        duplicate: 0.1,
        reorder: 0.1,
        delay: (Duration::ZERO, Duration::from_millis(5)),
    };
    for seed in 200..220 {
        println!("seed {seed}");
        let trace = simulate(run_with(seed, Mailbox::Lanes, faults));
        for fate in ["is lost", "is doubled", "is held back"] {
            assert!(trace.contains(fate), "{fate}");
        }
    }
}

#[test]
fn a_restart_of_all_nodes_loses_no_messages() {
    simulate(async {
        let mut cluster = Cluster::start(3, 3, Mailbox::Lanes).await;
        cluster.create_lobby().await;
        let mut sent = Vec::new();
        for step in 0..20 {
            let body = format!("message {step}");
            cluster.write(send(&body), None).await;
            sent.push(Bytes::from(body));
        }
        let committed = cluster.settled().await;
        for id in 1..=3 {
            cluster.crash(id);
        }
        for id in 1..=3 {
            cluster.boot(id, false).await;
        }
        cluster.ready_after_replaying(committed).await;
        let leader = cluster.leader().await;
        let seen = cluster.bodies(leader, Consistency::Linearizable, 0).await;
        assert_eq!(seen, sent);
    });
}

/// All replicas lose power and start again, with whole checkpoints or with damaged ones.
#[test]
fn a_restart_from_a_checkpoint_has_the_same_state_as_one_without() {
    for damaged in [false, true] {
        simulate(restart_from_checkpoints(damaged));
    }
}

async fn restart_from_checkpoints(damaged: bool) {
    const MESSAGES: u64 = 100;
    let limits = node::Limits {
        checkpoint_entries: 30,
        applier_tail_bytes: 1_000,
        ..node::Limits::default()
    };
    let mut cluster = Cluster::start_with(4, 3, Mailbox::Lanes, limits).await;
    let session = cluster.session().await;
    let key = |sequence| SessionKey {
        session_id: session,
        sequence,
    };
    cluster.create_lobby().await;
    let mut outcomes = Vec::new();
    for sequence in 1..=MESSAGES {
        let message = send(&format!("message {sequence}"));
        outcomes.push(cluster.write(message, Some(key(sequence))).await);
    }
    let committed = cluster.settled().await;
    let digest = cluster.nodes[&1].0.digest(Some(10)).await.unwrap();
    // The last checkpoints may still be on their way to the disk.
    tokio::time::sleep(Duration::from_secs(1)).await;
    for id in 1..=3 {
        cluster.crash(id);
        if damaged {
            cluster.disks[&id].flip(Path::new("/data/checkpoint"), 100, 3);
        }
    }
    for id in 1..=3 {
        cluster.boot(id, false).await;
        let applied = cluster.nodes[&id].0.applied().0;
        if damaged {
            assert_eq!(applied, 0);
        } else {
            assert!((committed - 40..=committed).contains(&applied), "{applied}");
        }
    }
    cluster.ready_after_replaying(committed).await;
    for id in 1..=3 {
        let node = &cluster.nodes[&id].0;
        assert_eq!(node.digest(Some(10)).await.unwrap(), digest);
        let seen = cluster.bodies(id, Consistency::Linearizable, 0).await;
        let sent = (1..=MESSAGES).map(|number| Bytes::from(format!("message {number}")));
        assert_eq!(seen, sent.collect::<Vec<_>>());
    }
    for (sequence, outcome) in (1..).zip(&outcomes) {
        let message = send(&format!("message {sequence}"));
        let again = cluster.write(message, Some(key(sequence))).await;
        assert_eq!(again, *outcome, "a retry gets the first answer");
    }
}

/// A replica is down while the others drop the entries that it lacks.
#[test]
fn a_replica_that_lacks_dropped_entries_gets_a_checkpoint() {
    simulate(async {
        const MESSAGES: u64 = 400;
        let limits = node::Limits {
            checkpoint_entries: 30,
            retention: node::Retention {
                messages: Some(50),
                bytes: None,
            },
            follower_patience: Duration::from_secs(1),
            ..node::Limits::default()
        };
        let mut cluster = Cluster::start_with(8, 3, Mailbox::Lanes, limits).await;
        let session = cluster.session().await;
        let key = |sequence| SessionKey {
            session_id: session,
            sequence,
        };
        cluster.create_lobby().await;
        let first = cluster.write(send("message 1"), Some(key(1))).await;
        let away = cluster.leader().await % 3 + 1;
        cluster.crash(away);
        let text = |number: u64| format!("message {number} {}", "x".repeat(20_000));
        for number in 2..=MESSAGES {
            cluster.write(send(&text(number)), Some(key(number))).await;
        }
        cluster.boot(away, false).await;
        let reason = cluster.nodes[&away].0.failed().await;
        assert!(cluster.nodes[&away].0.starts_again(), "{reason}");
        let metrics = cluster.nodes[&away].0.metrics();
        assert!(metrics.contains("\ntelegraft_checkpoints_received_total 1\n"));
        cluster.crash(away);
        cluster.boot(away, false).await;
        let committed = cluster.settled().await;
        cluster.ready_after_replaying(committed).await;
        let mut shown = Vec::new();
        for id in 1..=3 {
            let bodies = cluster
                .bodies(id, Consistency::Linearizable, committed)
                .await;
            assert!((50..200).contains(&bodies.len()), "{}", bodies.len());
            let newest = MESSAGES + 1 - bodies.len() as u64..=MESSAGES;
            let due: Vec<Bytes> = newest.map(|number| Bytes::from(text(number))).collect();
            assert!(bodies == due, "replica {id} shows other messages");
            shown.push(bodies.len());
        }
        assert!(
            shown.array_windows().all(|[one, next]| one == next),
            "{shown:?}"
        );
        // The message is gone, and its session still knows it.
        let again = cluster.write(send("message 1"), Some(key(1))).await;
        assert_eq!(again, first);
    });
}

/// Starts a cluster, and a follower that lacks `messages` messages with this text. Returns that follower too.
async fn with_a_follower_behind(
    messages: u64,
    text: &str,
    checkpoint_entries: u64,
) -> (Cluster, NodeId) {
    let limits = node::Limits {
        raft_tail_bytes: 1 << 20,
        checkpoint_entries,
        ..node::Limits::default()
    };
    let mut cluster = Cluster::start_with(10, 3, Mailbox::Lanes, limits).await;
    cluster.create_lobby().await;
    let behind = cluster.leader().await % 3 + 1;
    cluster.crash(behind);
    for _ in 0..messages {
        cluster.write(send(text), None).await;
    }
    cluster.boot(behind, false).await;
    (cluster, behind)
}

/// The client sends several times as much as a follower gets from an idle leader.
#[test]
#[ignore = "slow: CI runs it"]
fn a_follower_catches_up_with_a_busy_leader() {
    simulate(async {
        let text = "x".repeat(60_000);
        let (cluster, behind) = with_a_follower_behind(100, &text, 100_000).await;
        for _ in 0..500 {
            cluster.write(send(&text), None).await;
        }
        let applied = |id| cluster.nodes[&id].0.applied().0;
        let lag = applied(cluster.leader().await) - applied(behind);
        assert!(lag < 10, "the follower lacks {lag} entries");
    });
}

#[test]
#[ignore = "slow: CI runs it"]
fn a_follower_writes_few_checkpoints_while_it_catches_up() {
    simulate(async {
        const MESSAGES: u64 = 6_000;
        let (cluster, behind) = with_a_follower_behind(MESSAGES, &"x".repeat(900), 200).await;
        let mut checkpoints: Vec<u64> = Vec::new();
        for _ in 0..500 {
            tokio::time::sleep(Duration::from_millis(20)).await;
            let metrics = cluster.nodes[&behind].0.metrics();
            let index = metrics
                .lines()
                .find_map(|line| line.strip_prefix("telegraft_checkpoint_index "));
            checkpoints.push(index.unwrap().parse().unwrap());
        }
        checkpoints.dedup();
        // The others have written 30.
        assert!(checkpoints.len() < 10, "{checkpoints:?}");
        assert!(
            checkpoints.last() > Some(&(MESSAGES - 200)),
            "{checkpoints:?}"
        );
    });
}

#[test]
fn metrics_count_log_writes_and_stages() {
    simulate(async {
        let cluster = Cluster::start(9, 1, Mailbox::Lanes).await;
        let value = |name: &str| {
            let text = cluster.nodes[&1].0.metrics();
            let mut lines = text.lines();
            let value = lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
            let value = value.unwrap_or_else(|| panic!("{name}: {text}"));
            value.parse::<f64>().unwrap()
        };
        cluster
            .write(Action::CreateUser { name: "ada".into() }, None)
            .await;
        let (bytes, syncs) = (
            "telegraft_log_written_bytes_total",
            "telegraft_log_syncs_total",
        );
        let before = (value(bytes), value(syncs));
        let room = Action::CreateRoom {
            name: "lobby".into(),
            description: "x".repeat(500),
            creator: 1,
        };
        cluster.write(room, None).await;
        let written = value(bytes) - before.0;
        assert!((500.0..1000.0).contains(&written), "{written} bytes");
        assert_eq!(value(syncs) - before.1, 1.0);
        for stage in ["queue", "replication", "apply"] {
            let count = format!("telegraft_stage_seconds_count{{stage=\"{stage}\"}}");
            assert_eq!(value(&count), 2.0, "{stage}");
        }
        // The leader's first entry and its term are writes too.
        let count = "telegraft_stage_seconds_count{stage=\"log_write\"}";
        assert!(value(count) >= 3.0);
        assert!(value("telegraft_log_sync_seconds_count") >= 3.0);
    });
}

/// They have more than a leader may have open, and far more than one AppendEntries takes.
#[test]
fn sends_that_go_together_are_committed_in_parts_and_refused_from_the_first_that_does_not_fit() {
    simulate(async {
        let cluster = Cluster::start(5, 3, Mailbox::Lanes).await;
        cluster.create_lobby().await;
        let leader = &cluster.nodes[&cluster.leader().await].0;
        let send = |bytes| NewSend {
            room_id: 1,
            author: 1,
            body: "x".repeat(bytes).into(),
            key: None,
        };
        let lengths = [&[100_000; 8][..], &[16 << 20, 1]].concat();
        let sends: Vec<_> = lengths.into_iter().map(send).collect();
        let results = leader.send_all(&sends, DEADLINE).await;
        let seqs = results.into_iter().map(|result| match result? {
            Outcome::Sent { seq, .. } => Ok(seq),
            other => panic!("{other:?}"),
        });
        let refused = vec![Err(Refusal::Overloaded("open proposals")); 2];
        let expected: Vec<_> = (1..=8).map(Ok).chain(refused).collect();
        assert_eq!(seqs.collect::<Vec<_>>(), expected);
    });
}

#[test]
fn a_failed_sync_stops_the_node_without_an_acknowledgement() {
    simulate(async {
        let cluster = Cluster::start(5, 1, Mailbox::Lanes).await;
        cluster
            .write(Action::CreateUser { name: "ada".into() }, None)
            .await;
        cluster.disks[&1].fail_next_sync();
        let node = &cluster.nodes[&1].0;
        let create = Action::CreateUser { name: "bob".into() };
        let answer = node.write(create, None, Duration::from_secs(1)).await;
        assert_eq!(answer, Err(Refusal::Unknown));
        let reason = node.failed().await;
        assert!(reason.contains("log"), "{reason}");
    });
}

/// A leader that stayed the leader here could never bring the follower up to date. With a third replica
/// down, the cluster would commit nothing any more.
#[test]
fn a_leader_that_cannot_read_its_log_for_a_follower_hands_over() {
    simulate(async {
        let limits = node::Limits {
            // A follower is soon so far behind that the leader must read its log.
            raft_tail_bytes: 1_000,
            ..node::Limits::default()
        };
        let mut cluster = Cluster::start_with(11, 3, Mailbox::Lanes, limits).await;
        let leader = cluster.leader().await;
        let behind = leader % 3 + 1;
        cluster.crash(behind);
        for number in 0..50 {
            let name = format!("user {number} {}", "x".repeat(40));
            cluster.write(Action::CreateUser { name }, None).await;
        }
        // Damage the middle of the written part.
        let segment = PathBuf::from("/data/log/0000000001.log");
        cluster.disks[&leader].flip(&segment, 3_000, 3);
        cluster.boot(behind, false).await;
        cluster.settled().await;
        assert_ne!(cluster.leader().await, leader);
    });
}

#[test]
fn an_open_change_of_members_blocks_other_changes_and_its_own_retry() {
    simulate(async {
        let mut cluster = Cluster::start(3, 3, Mailbox::Lanes).await;
        let leader = cluster.leader().await;
        for follower in (1..=3).filter(|id| *id != leader) {
            cluster.crash(follower);
        }
        let node = &cluster.nodes[&leader].0;
        let add = |id| {
            let change = MemberChange::Put {
                id,
                peer: format!("node{id}:1"),
                voter: false,
                replaces: None,
                is_new: false,
            };
            node.change_members(change, Duration::from_millis(50))
        };
        assert_eq!(add(4).await, Err(ChangeRefused::Unknown));
        assert_eq!(add(4).await, Err(ChangeRefused::InProgress));
        assert_eq!(add(5).await, Err(ChangeRefused::InProgress));
        assert_eq!(node.status().await.unwrap().members.len(), 4);
    });
}

/// Replica 4 joins while another one is down. That one then catches up through older members, which lack replica 4.
#[test]
fn a_replica_answers_a_member_that_it_does_not_know_of() {
    for leads_already in [true, false] {
        simulate(meet_an_unknown_member(leads_already));
    }
}

async fn meet_an_unknown_member(leads_already: bool) {
    let mut cluster = Cluster::start(11, 3, Mailbox::Lanes).await;
    cluster.create_lobby().await;
    let leader = cluster.leader().await;
    let (away, replaced) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    let put = |id, replaces: Option<NodeId>| MemberChange::Put {
        id,
        peer: format!("node{id}:1"),
        voter: replaces.is_some(),
        replaces,
        is_new: false,
    };
    let text = "x".repeat(60_000);
    cluster.crash(away);
    for change in [put(9, None), put(4, None)] {
        // These take a second to catch up with.
        for _ in 0..40 {
            cluster.write(send(&text), None).await;
        }
        cluster.change(change).await;
    }
    cluster.disks.insert(4, Arc::new(SimDisk::new()));
    cluster.boot(4, true).await;
    cluster.settled().await;
    cluster.change(put(4, Some(replaced))).await;
    cluster.crash(replaced);
    if leads_already {
        cluster.change(MemberChange::Lead { id: 4 }).await;
    }
    cluster.boot(away, false).await;
    if !leads_already {
        // Replica 4 connects first: a replica that has a leader refuses strangers.
        cluster.network.cut(leader, away);
        tokio::time::sleep(Duration::from_secs(2)).await;
        cluster.network.mend();
        for _ in 0..1000 {
            if cluster.nodes[&away].0.applied().0 > 50 {
                break;
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        let members = cluster.nodes[&away].0.status().await.unwrap().members;
        let ids: Vec<NodeId> = members.iter().map(|member| member.id).collect();
        assert_eq!(ids, [1, 2, 3, 9]);
        // Only replica 4 can win now, and it needs this replica's vote.
        cluster.crash(leader);
    }
    cluster.settled().await;
    assert_eq!(cluster.leader().await, 4);
}

#[test]
fn the_replica_that_leads_first_does_not_wait_for_an_election_timeout() {
    simulate(async {
        let mut cluster = Cluster::unstarted(1, 3, Mailbox::Lanes, node::Limits::default());
        let started = tokio::time::Instant::now();
        for id in 1..=3 {
            cluster
                .boot_with(id, true, |settings| settings.leads_first = id == 2)
                .await;
        }
        assert_eq!(cluster.leader().await, 2);
        assert!(started.elapsed() < telegraft_types::ELECTION_TIMEOUT);
        // It has asked two voters in one election.
        let metrics = cluster.nodes[&2].0.metrics();
        assert!(
            metrics.contains("\ntelegraft_elections_total 1\n"),
            "{metrics}"
        );
    });
}

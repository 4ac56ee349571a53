//! Replicas whose reads of the disk are slow or hang, while their writes work.

use std::sync::Mutex;

use telegraft_cluster::env::{BlockingActor, BlockingWork, BoxFuture, Spawner};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use super::*;

const SECOND: Duration = Duration::from_secs(1);
const HANGS: Duration = Duration::from_secs(3600);

/// How long the blocking work of some replicas takes. That includes their reads, but not the log writer.
#[derive(Clone, Debug, Default)]
pub(super) struct ReadTimes(Arc<Mutex<BTreeMap<NodeId, Duration>>>);

impl ReadTimes {
    pub(super) fn spawner(&self, id: NodeId, process: &SimNode) -> Arc<dyn Spawner> {
        Arc::new(SlowReader {
            times: self.clone(),
            id,
            inner: process.spawner(),
        })
    }

    fn set(&self, id: NodeId, time: Duration) {
        self.0.lock().unwrap().insert(id, time);
    }
}

#[derive(Debug)]
struct SlowReader {
    times: ReadTimes,
    id: NodeId,
    inner: Arc<dyn Spawner>,
}

impl Spawner for SlowReader {
    fn spawn(&self, actor: BoxFuture<'static, ()>) -> JoinHandle<()> {
        self.inner.spawn(actor)
    }

    fn spawn_blocking_actor(
        &self,
        name: &str,
        actor: Box<dyn BlockingActor>,
    ) -> std::io::Result<()> {
        self.inner.spawn_blocking_actor(name, actor)
    }

    fn run_blocking(&self, work: BlockingWork) {
        let ReadTimes(times) = &self.times;
        let Some(time) = times.lock().unwrap().get(&self.id).copied() else {
            return self.inner.run_blocking(work);
        };
        drop(self.inner.spawn(Box::pin(async move {
            sleep(time).await;
            work();
        })));
    }
}

impl Cluster {
    /// Starts replicas that keep hardly any entries in memory. Returns the leader too.
    async fn with_short_tail(replicas: u64) -> (Cluster, NodeId) {
        let limits = node::Limits {
            raft_tail_bytes: 1_000,
            ..node::Limits::default()
        };
        let cluster = Cluster::start_with(1, replicas, Mailbox::Lanes, limits).await;
        cluster.create_lobby().await;
        let leader = cluster.leader().await;
        (cluster, leader)
    }

    async fn fill(&self, leader: NodeId) {
        for _ in 0..5 {
            assert!(self.burst(leader, 20).await.iter().all(Result::is_ok));
        }
        self.settled().await;
    }

    /// Starts all three replicas again, so that they replay their logs. The reads of replica 1 hang, and it has this
    /// election timeout.
    async fn with_hung_applier(timeout: &str) -> Cluster {
        let (mut cluster, leader) = Cluster::with_short_tail(3).await;
        cluster.fill(leader).await;
        (1..=3).for_each(|id| cluster.crash(id));
        cluster.boot_with_timeout(1, timeout).await;
        cluster.read_times.set(1, HANGS);
        cluster.boot_with_timeout(2, "1s-10s").await;
        cluster.boot_with_timeout(3, "1s-10s").await;
        cluster
    }
}

#[test]
fn equally_slow_reads_for_a_spare_follower_do_not_pass_the_lead_around() {
    simulate(async {
        let (mut cluster, leader) = Cluster::with_short_tail(5).await;
        let away = leader % 5 + 1;
        cluster.crash(away);
        cluster.fill(leader).await;
        for id in cluster.nodes.keys() {
            cluster.read_times.set(*id, SECOND * 3 / 2);
        }
        cluster.boot(away, false).await;
        let node = &cluster.nodes[&leader].0;
        for _ in 0..200 {
            node.write(send("later"), None, DEADLINE).await.unwrap();
            sleep(SECOND / 10).await;
        }
        assert!(cluster.nodes[&away].0.applied().0 < node.applied().0);
    });
}

#[test]
fn a_leader_gives_way_if_its_read_hangs_for_a_follower_that_the_majority_needs() {
    simulate(async {
        let (mut cluster, leader) = Cluster::with_short_tail(5).await;
        let [away, sound, dead, also_dead] = [0, 1, 2, 3].map(|nth| (leader + nth) % 5 + 1);
        cluster.crash(away);
        cluster.fill(leader).await;
        cluster.read_times.set(leader, HANGS);
        cluster.crash(dead);
        cluster.crash(also_dead);
        cluster.boot(away, false).await;
        cluster.write(send("later"), None).await;
        assert!(cluster.nodes[&sound].0.leads());
    });
}

#[test]
fn a_leader_whose_applier_hangs_gives_way_once_a_follower_can_take_over() {
    simulate(async {
        let cluster = Cluster::with_hung_applier("600ms-600ms").await;
        let begun = Instant::now();
        while !cluster.nodes[&1].0.leads() {
            assert!(begun.elapsed() < 2 * SECOND, "replica 1 is not elected");
            sleep(SECOND / 100).await;
        }
        sleep(2 * SECOND).await;
        assert!(!cluster.nodes[&1].0.leads());
        cluster.write(send("later"), None).await;
    });
}

#[test]
fn a_follower_whose_applier_hangs_gets_no_leadership() {
    simulate(async {
        let cluster = Cluster::with_hung_applier("20s").await;
        let leader = &cluster.nodes[&cluster.leader().await].0;
        sleep(2 * SECOND).await;
        let transfer = leader.change_members(MemberChange::Lead { id: 1 }, DEADLINE);
        assert_eq!(transfer.await, Err(ChangeRefused::CannotLead(1)));
        leader.write(send("later"), None, DEADLINE).await.unwrap();
    });
}

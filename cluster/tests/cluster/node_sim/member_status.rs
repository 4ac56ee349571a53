//! Replicas that are foreign, diverged or restored. Their trouble must stay their own.

use std::assert_matches;

use telegraft_cluster::env::Disk;
use telegraft_cluster::log::{Log, LogOptions};
use telegraft_cluster::node::{NodeError, Survivor};
use telegraft_cluster::raft::{Append, Payload};
use tokio::time::{sleep, timeout};

use super::*;

/// Long enough for an election, several handshakes and the reports of all digests.
const A_WHILE: Duration = Duration::from_secs(5);

fn put(id: NodeId, voter: bool) -> MemberChange {
    MemberChange::Put {
        id,
        peer: format!("node{id}:1"),
        voter,
        replaces: None,
        is_new: false,
    }
}

impl Cluster {
    /// Why a replica has ended; none if it still runs after a while.
    async fn end_of(&self, id: NodeId) -> Option<String> {
        timeout(A_WHILE, self.nodes[&id].0.failed()).await.ok()
    }

    /// The running replicas that say that their state differs.
    fn diverged(&self) -> Vec<NodeId> {
        let differs = |node: &Node| node.ready().is_err_and(|why| why.contains("differs"));
        let nodes = self.nodes.iter();
        let diverged = nodes.filter(|(_, (node, _))| differs(node));
        diverged.map(|(id, _)| *id).collect()
    }

    /// Restarts a replica, and returns a copy of its disk.
    async fn back_up(&mut self, id: NodeId) -> Arc<SimDisk> {
        self.crash(id);
        let copy = Arc::new(self.disks[&id].fork());
        self.boot(id, false).await;
        copy
    }

    /// Starts three replicas, and stops one whose last message is then a no-op of the same index and term. Returns the
    /// leader and that replica.
    async fn with_a_changed_log() -> (Cluster, NodeId, NodeId) {
        let mut cluster = Cluster::start(1, 3, Mailbox::Lanes).await;
        cluster.create_lobby().await;
        cluster.write(send("erased"), None).await;
        sleep(A_WHILE).await;
        let leader = cluster.leader().await;
        let wrong = leader % 3 + 1;
        cluster.crash(wrong);
        let options = LogOptions {
            durability: Durability::Fsync,
            segment_bytes: 1 << 20,
            tail_bytes: usize::MAX,
            seed: 1,
            understands: |_| Ok(()),
            background_allocation: false,
        };
        let disk = Arc::clone(&cluster.disks[&wrong]);
        let (mut log, mut found) = Log::open(disk, Path::new("/data/log"), None, options).unwrap();
        let mut last = found.restored.tail.pop().unwrap();
        last.payload = Payload::Noop;
        let append = Append {
            batch: 1,
            hard_state: None,
            entries: vec![last],
        };
        log.append(vec![append]).unwrap();
        (cluster, leader, wrong)
    }
}

#[test]
fn a_voter_of_another_cluster_with_the_same_id_stops_nobody() {
    simulate(async {
        let mut other = Cluster::start(2, 4, Mailbox::Lanes).await;
        sleep(A_WHILE).await;
        other.crash(4);
        let mut cluster = Cluster::start(1, 3, Mailbox::Lanes).await;
        cluster.create_lobby().await;
        cluster.disks.insert(4, Arc::clone(&other.disks[&4]));
        cluster.change(put(4, false)).await;
        // It has the others' addresses too, so both sides dial.
        cluster.boot(4, false).await;
        for id in 1..=4 {
            assert_eq!(cluster.end_of(id).await, None);
        }
        let leader = &cluster.nodes[&cluster.leader().await].0;
        let promoted = leader.change_members(put(4, true), DEADLINE).await;
        assert_matches!(promoted, Err(ChangeRefused::WrongPeer { .. }));
    });
}

#[test]
fn a_replica_without_a_leader_refuses_another_cluster_that_adds_it() {
    simulate(async {
        let mut other = Cluster::unstarted(2, 6, Mailbox::Lanes, node::Limits::default());
        other.members.voters.retain(|id, _| *id >= 4);
        for id in 4..=6 {
            other.boot(id, true).await;
        }
        sleep(A_WHILE).await;
        other.crash(4);
        let mut cluster = Cluster::start(1, 1, Mailbox::Lanes).await;
        cluster.create_lobby().await;
        cluster.disks.insert(4, Arc::clone(&other.disks[&4]));
        cluster.change(put(4, false)).await;
        cluster.boot(4, false).await;
        assert_eq!(cluster.end_of(1).await, None);
        assert_eq!(cluster.nodes[&4].0.status().await.unwrap().leader, None);
        let errors = cluster.nodes[&1].0.status().await.unwrap().peer_errors;
        assert!(errors[0].error.contains("1 is not a member"), "{errors:?}");
    });
}

#[test]
fn a_restarted_peer_without_a_leader_stops_a_copy_of_the_sole_voter() {
    simulate(async {
        let mut cluster = Cluster::start(1, 1, Mailbox::Lanes).await;
        cluster.create_lobby().await;
        let copy = cluster.back_up(1).await;
        cluster.disks.insert(2, Arc::new(SimDisk::new()));
        cluster.boot(2, true).await;
        cluster.change(put(2, false)).await;
        cluster.settled().await;
        sleep(A_WHILE).await;
        cluster.change(put(2, true)).await;
        cluster.write(send("after the copy"), None).await;
        cluster.crash(1);
        cluster.crash(2);
        cluster.boot(2, false).await;
        cluster.disks.insert(1, copy);
        cluster.boot(1, false).await;
        let reason = cluster.end_of(1).await.unwrap();
        assert!(reason.contains("only voter"), "{reason}");
    });
}

#[test]
fn a_diverged_follower_is_not_handed_the_leadership_and_does_not_campaign() {
    simulate(async {
        let (mut cluster, leader, wrong) = Cluster::with_a_changed_log().await;
        cluster.boot(wrong, false).await;
        sleep(A_WHILE).await;
        assert_eq!(cluster.diverged(), [wrong]);
        let node = &cluster.nodes[&leader].0;
        let asked = node.change_members(MemberChange::Lead { id: wrong }, DEADLINE);
        assert_eq!(asked.await, Err(ChangeRefused::CannotLead(wrong)));

        // Only the diverged replica could win an election now.
        let lagging = wrong % 3 + 1;
        cluster.crash(lagging);
        cluster.write(send("two have this"), None).await;
        cluster.crash(leader);
        cluster.boot(lagging, false).await;
        sleep(A_WHILE).await;
        assert!(cluster.nodes.values().all(|(node, _)| !node.leads()));
        cluster.boot(leader, false).await;
        cluster.write(send("the others go on"), None).await;
        assert_eq!(cluster.diverged(), [wrong]);
    });
}

#[test]
fn a_leader_that_has_diverged_unnoticed_blames_nobody_and_is_outvoted() {
    simulate(async {
        let (mut cluster, away, wrong) = Cluster::with_a_changed_log().await;
        cluster.crash(away);
        cluster.boot(wrong, false).await;
        cluster.change(MemberChange::Lead { id: wrong }).await;
        sleep(A_WHILE).await;
        // One replica stands against one.
        assert!(cluster.nodes[&wrong].0.leads() && cluster.diverged().is_empty());
        let errors = cluster.nodes[&wrong].0.status().await.unwrap().peer_errors;
        assert!(
            errors.iter().any(|peer| peer.error.contains("differs")),
            "{errors:?}"
        );

        cluster.boot(away, false).await;
        sleep(A_WHILE).await;
        assert_eq!(cluster.diverged(), [wrong]);
        let leader = cluster.leader().await;
        let bodies = cluster.bodies(leader, Consistency::Linearizable, 0).await;
        assert_eq!(bodies, ["erased"]);
    });
}

/// Returns a cluster whose majority was restored from backups, and the stopped follower with the last copy of ten messages.
async fn with_last_copy() -> (Cluster, NodeId) {
    let mut cluster = Cluster::start(1, 3, Mailbox::Lanes).await;
    cluster.create_lobby().await;
    sleep(A_WHILE).await;
    let leader = cluster.leader().await;
    let (restored, kept) = ([leader, leader % 3 + 1], (leader + 1) % 3 + 1);
    let copies = restored.map(|id| Arc::new(cluster.disks[&id].fork()));
    for _ in 0..10 {
        cluster.write(send("lost"), None).await;
    }
    cluster.settled().await;
    for (id, copy) in restored.into_iter().zip(copies) {
        cluster.crash(id);
        cluster.network.cut(kept, id);
        cluster.disks.insert(id, copy);
    }
    for id in restored {
        cluster.boot(id, false).await;
    }
    sleep(A_WHILE).await;
    cluster.network.mend();
    cluster.write(send("new"), None).await;
    sleep(A_WHILE).await;
    assert_eq!(cluster.diverged(), [kept]);
    cluster.crash(kept);
    let refused = cluster.try_boot_with(kept, false, |_| {}).await;
    assert_matches!(refused, Err(NodeError::LastCopy { .. }));
    (cluster, kept)
}

#[test]
fn a_follower_with_the_last_copy_of_committed_entries_keeps_them_through_recover() {
    simulate(async {
        let (mut cluster, kept) = with_last_copy().await;
        let env = Env {
            disk: Arc::clone(&cluster.disks[&kept]) as _,
            ..Env::system().unwrap()
        };
        let survivor = Survivor::open_in(env, "/data".as_ref(), 1 << 20).unwrap();
        survivor.go_on_alone().unwrap();
        cluster.boot(kept, false).await;
        sleep(A_WHILE).await;
        let bodies = cluster.bodies(kept, Consistency::Linearizable, 0).await;
        assert_eq!(bodies, ["lost"; 10]);
    });
}

#[test]
fn a_follower_with_the_last_copy_follows_the_others_once_its_notice_is_deleted() {
    simulate(async {
        let (mut cluster, kept) = with_last_copy().await;
        let notice = "/data/last-copy.json".as_ref();
        cluster.disks[&kept].remove(notice).unwrap();
        cluster.boot(kept, false).await;
        sleep(A_WHILE).await;
        let bodies = cluster.bodies(kept, Consistency::Linearizable, 0).await;
        assert_eq!(bodies, ["new"]);
    });
}

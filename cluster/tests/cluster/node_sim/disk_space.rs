//! Followers whose disks are slow or full, and what that does to the free space on the other disks.

use telegraft_cluster::env::Disk;
use telegraft_cluster::http::NewSend;
use tokio::time::sleep;

use super::operation::{long, retaining};
use super::*;

const MIB: u64 = 1 << 20;

impl Cluster {
    /// Starts three replicas with a lobby. Returns the leader and its followers too.
    pub(super) async fn of_three(limits: node::Limits) -> (Cluster, NodeId, [NodeId; 2]) {
        let cluster = Cluster::start_with(1, 3, Mailbox::Lanes, limits).await;
        cluster.create_lobby().await;
        cluster.settled().await;
        let leader = cluster.leader().await;
        (cluster, leader, [leader % 3 + 1, (leader + 1) % 3 + 1])
    }

    /// Sends so many messages of 60 kB to a replica in one turn.
    pub(super) async fn burst(&self, id: NodeId, messages: usize) -> Vec<Result<Outcome, Refusal>> {
        let send = |_| NewSend {
            room_id: 1,
            author: 1,
            body: vec![b'x'; 60_000].into(),
            key: None,
        };
        let sends: Vec<_> = (0..messages).map(send).collect();
        self.nodes[&id].0.send_all(&sends, DEADLINE).await
    }

    /// Gives a replica a disk of 128 MiB, on which another file leaves so many bytes free.
    fn leave_free(&self, id: NodeId, free: u64) {
        let disk = &self.disks[&id];
        disk.set_capacity(128 * MIB);
        let other = disk.create(Path::new("/other")).expect("it can be made");
        let bytes = 128 * MIB - disk.used() - free;
        other.allocate(bytes).expect("it fits");
    }

    /// Starts each replica again that has received a checkpoint. Returns how many there were.
    pub(super) async fn install_checkpoints(&mut self) -> usize {
        let ids = self.nodes.keys().copied();
        let ids: Vec<_> = ids.filter(|id| self.nodes[id].0.starts_again()).collect();
        for id in &ids {
            self.crash(*id);
            self.boot(*id, false).await;
        }
        ids.len()
    }

    /// Sends long messages to a leader, one at a time, until it refuses one for lack of room.
    async fn send_until_refused(&self, leader: NodeId) {
        let node = &self.nodes[&leader].0;
        let mut unanswered = 0;
        for number in 0..200 {
            match node.write(long(number), None, DEADLINE).await {
                Ok(_) => {}
                Err(Refusal::DiskFull) => return assert!(!node.disk_full() && unanswered <= 1),
                Err(_) => unanswered += 1,
            }
        }
        panic!("the leader takes writes that no majority can store");
    }

    /// Starts all replicas again with a limit of five messages, and checks that they then take more than their disks hold.
    async fn restart_frees_disks(&mut self) {
        let ids: Vec<_> = self.nodes.keys().copied().collect();
        ids.iter().for_each(|id| self.crash(*id));
        self.limits = retaining(5);
        for id in ids {
            self.boot(id, false).await;
        }
        // Clients do not wait for the drop.
        for number in 0..20 {
            let leader = &self.nodes[&self.leader().await].0;
            let _ = leader.write(long(number), None, DEADLINE).await;
            sleep(Duration::from_millis(100)).await;
        }
        for number in 0..100 {
            self.write(long(number), None).await;
        }
    }
}

#[test]
fn a_slow_follower_does_not_fill_the_leaders_disk() {
    simulate(async {
        let (mut cluster, leader, [slow, _]) = Cluster::of_three(retaining(20)).await;
        cluster.disks[&leader].set_capacity(10 * MIB);
        cluster.crash(slow);
        cluster.slow_disks.insert(slow, Duration::from_millis(500));
        cluster.boot(slow, false).await;
        let mut checkpoints = 0;
        for number in 0..300 {
            cluster.write(long(number), None).await;
            checkpoints += cluster.install_checkpoints().await;
        }
        let metrics = cluster.nodes[&leader].0.metrics();
        assert!(metrics.contains("\ntelegraft_disk_fulls_total 0\n"));
        assert!(checkpoints > 0);
    });
}

#[test]
fn a_leader_with_free_space_lets_a_follower_catch_up_from_one_checkpoint_under_load() {
    simulate(async {
        let (mut cluster, leader, [away, _]) = Cluster::of_three(retaining(20)).await;
        cluster.disks[&leader].set_capacity(16 * MIB);
        cluster.crash(away);
        for number in 0..180 {
            cluster.write(long(number), None).await;
        }
        assert!(cluster.first_index(leader).await > 50);
        cluster.boot(away, false).await;
        let mut checkpoints = 0;
        for number in 0..200 {
            cluster.write(long(number), None).await;
            sleep(Duration::from_millis(10)).await;
            checkpoints += cluster.install_checkpoints().await;
        }
        assert_eq!(checkpoints, 1);
        let applied = |id| cluster.nodes[&id].0.applied().0;
        assert!(applied(leader) - applied(away) < 10);
    });
}

#[test]
fn a_restart_with_a_lower_limit_frees_the_full_disks_of_followers() {
    // Without retention, the followers keep their ballast. With a high limit, they release it.
    for limits in [node::Limits::default(), retaining(1_000_000)] {
        simulate(async {
            let (mut cluster, leader, followers) = Cluster::of_three(limits).await;
            for id in followers {
                cluster.disks[&id].set_capacity(6 * MIB);
            }
            cluster.send_until_refused(leader).await;
            cluster.restart_frees_disks().await;
        });
    }
}

#[test]
fn a_leader_refuses_writes_only_while_it_needs_a_full_follower() {
    simulate(async {
        let (mut cluster, leader, [full, other]) = Cluster::of_three(retaining(1_000)).await;
        cluster.disks[&full].set_capacity(3 * MIB);
        for number in 0..60 {
            cluster.write(long(number), None).await;
        }
        assert!(cluster.nodes[&full].0.disk_full());
        // The writes have taken at most a third of its ballast of 288 KiB.
        assert!(3 * MIB - cluster.disks[&full].used() >= 180 << 10);
        cluster.crash(other);
        cluster.send_until_refused(leader).await;
        cluster.disks[&full].set_capacity(None);
        sleep(Duration::from_millis(300)).await;
        cluster.write(long(0), None).await;
    });
}

#[test]
fn a_full_leader_hands_over_only_to_a_majority_with_free_space() {
    simulate(async {
        let (cluster, leader, [follower, _]) = Cluster::of_three(node::Limits::default()).await;
        for id in [leader, follower] {
            cluster.disks[&id].set_capacity(cluster.disks[&id].used());
        }
        let node = &cluster.nodes[&leader].0;
        while node.write(long(0), None, DEADLINE).await != Err(Refusal::DiskFull) {}
        sleep(Duration::from_secs(10)).await;
        assert!(node.leads());
        cluster.disks[&follower].set_capacity(None);
        sleep(Duration::from_secs(1)).await;
        assert!(!node.leads());
        cluster.write(long(0), None).await;
    });
}

#[test]
fn a_full_leader_keeps_serving_reads_if_its_successor_could_commit_nothing() {
    let limits = [node::Limits::default(), retaining(1_000_000)];
    for (limits, follower_dies) in limits.iter().flat_map(|it| [(it, false), (it, true)]) {
        simulate(async {
            let (mut cluster, leader, [follower, _]) = Cluster::of_three(*limits).await;
            cluster.leave_free(leader, 0);
            if follower_dies {
                // The leader's disk is full before the follower counts as stalled.
                cluster.crash(follower);
            } else {
                // It stores more than the leader, but not all.
                cluster.leave_free(follower, 3 * MIB / 2);
            }
            for _ in 0..2 {
                assert!(cluster.burst(leader, 80).await.iter().any(Result::is_err));
            }
            sleep(Duration::from_secs(10)).await;
            for (id, (node, _)) in &cluster.nodes {
                assert_eq!(node.ready(), Ok(()), "replica {id}, {follower_dies}");
            }
        });
    }
}

#[test]
#[ignore = "slow: CI runs it"]
fn a_full_leader_does_not_pace_the_follower_that_its_successor_needs() {
    simulate(async {
        let (mut cluster, leader, [away, _]) = Cluster::of_three(retaining(1_000_000)).await;
        // With a ballast, the leader stores and commits all open writes. So it does not need the follower itself.
        cluster.disks[&leader].set_capacity(128 * MIB);
        cluster.crash(away);
        for number in 0..600 {
            cluster.write(long(number), None).await;
        }
        sleep(Duration::from_secs(4)).await;
        cluster.boot(away, false).await;
        cluster.leave_free(leader, 0);
        let node = &cluster.nodes[&leader].0;
        while node.leads() && !node.disk_full() {
            let _ = node.write(long(0), None, DEADLINE).await;
        }
        // At its usual pace, the follower would take more than ten seconds.
        sleep(Duration::from_secs(2)).await;
        assert!(!node.leads());
        cluster.write(long(0), None).await;
    });
}

#[test]
fn a_follower_with_a_full_disk_gets_a_checkpoint_once_it_lacks_a_dropped_message() {
    simulate(async {
        let (mut cluster, _, [full, _]) = Cluster::of_three(retaining(60)).await;
        cluster.disks[&full].set_capacity(3 * MIB);
        let mut checkpoints = 0;
        // This takes far less time than the leader waits for a follower.
        for number in 0..200 {
            cluster.write(long(number), None).await;
            sleep(Duration::from_millis(10)).await;
            checkpoints += cluster.install_checkpoints().await;
        }
        assert!(checkpoints > 0);
    });
}

#[test]
fn a_leader_whose_slow_disk_lets_all_disks_fill_hands_over() {
    simulate(async {
        let (mut cluster, _, [slow, _]) = Cluster::of_three(retaining(5)).await;
        cluster.crash(slow);
        cluster.slow_disks.insert(slow, Duration::from_secs(1));
        cluster.boot(slow, false).await;
        sleep(Duration::from_secs(3)).await;
        cluster.change(MemberChange::Lead { id: slow }).await;
        sleep(Duration::from_secs(3)).await;
        assert_eq!(cluster.leader().await, slow);
        for disk in cluster.disks.values() {
            disk.set_capacity(6 * MIB);
        }
        let mut written = 0;
        for number in 0..300 {
            let leader = &cluster.nodes[&cluster.leader().await].0;
            written += usize::from(leader.write(long(number), None, DEADLINE).await.is_ok());
            sleep(Duration::from_millis(10)).await;
            cluster.install_checkpoints().await;
        }
        assert_ne!(cluster.leader().await, slow);
        assert!(written > 150, "{written}");
    });
}

/// Starts three replicas whose leader takes 1 MiB of open proposals. Returns that leader too.
async fn with_few_open_proposals() -> (Cluster, NodeId) {
    let mut cluster = Cluster::unstarted(1, 3, Mailbox::Lanes, node::Limits::default());
    for id in 1..=3 {
        cluster
            .boot_with(id, true, |settings| settings.bounds.open_bytes = 1 << 20)
            .await;
    }
    cluster.create_lobby().await;
    let leader = cluster.leader().await;
    (cluster, leader)
}

#[test]
fn a_leader_whose_disk_hangs_gives_way_once_it_refuses_writes() {
    simulate(async {
        let (cluster, leader) = with_few_open_proposals().await;
        let (node, process) = &cluster.nodes[&leader];
        process.hang_next_write(Duration::from_secs(600));
        assert!(cluster.burst(leader, 10).await.iter().all(Result::is_ok));
        sleep(Duration::from_secs(10)).await;
        assert!(node.leads());
        assert!(cluster.burst(leader, 10).await.iter().any(Result::is_err));
        sleep(Duration::from_secs(2)).await;
        let next = cluster.leader().await;
        assert_ne!(next, leader);
        assert!(cluster.burst(next, 10).await.iter().all(Result::is_ok));
    });
}

#[test]
fn equally_slow_disks_do_not_pass_the_lead_around() {
    for ms in [20, 300, 1_000, 2_000] {
        simulate(async {
            let (cluster, leader) = with_few_open_proposals().await;
            let write = Duration::from_millis(ms);
            for (_, process) in cluster.nodes.values() {
                process.set_write_latency((write / 2, write));
            }
            for _ in 0..8 {
                assert!(cluster.burst(leader, 20).await.iter().any(Result::is_err));
                assert!(cluster.nodes[&leader].0.leads(), "{ms} ms");
            }
        });
    }
}

#[test]
fn a_burst_leaves_a_nearly_full_disk_the_space_to_free_itself() {
    simulate(async {
        let cluster = Cluster::start_with(1, 1, Mailbox::Lanes, retaining(60)).await;
        cluster.disks[&1].set_capacity(8 * MIB);
        cluster.create_lobby().await;
        for number in 0..80 {
            cluster.write(long(number), None).await;
        }
        // These are more than the disk has left.
        let results = cluster.burst(1, 100).await;
        assert!(!results.contains(&Err(Refusal::Unknown)));
        assert!(results.contains(&Err(Refusal::Overloaded("open proposals"))));
        for number in 0..20 {
            sleep(Duration::from_secs(1)).await;
            cluster.write(long(number), None).await;
        }
    });
}

#[test]
fn a_burst_leaves_followers_the_space_to_free_their_disks_although_their_leader_has_more() {
    simulate(async {
        let (mut cluster, leader, followers) = Cluster::of_three(retaining(60)).await;
        cluster.leave_free(leader, 60 * MIB);
        for id in followers {
            // This holds the kept messages, two segments and the ballast of 6 MiB.
            cluster.leave_free(id, 13 * MIB);
        }
        for number in 0..80 {
            cluster.write(long(number), None).await;
        }
        // These are more than the followers have left.
        let results = cluster.burst(leader, 200).await;
        assert!(!results.contains(&Err(Refusal::Unknown)));
        for number in 0..20 {
            sleep(Duration::from_secs(1)).await;
            cluster.install_checkpoints().await;
            cluster.write(long(number), None).await;
        }
    });
}

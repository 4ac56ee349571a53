//! Full disks and restored directories, which take a minute or a power cut to show.

use telegraft_cluster::env::Disk;
use tokio::time::sleep;

use super::*;

/// The length of a message. Some 17 of them fill a segment.
const LONG: usize = 60_000;

pub(super) fn retaining(messages: u64) -> node::Limits {
    let mut limits = node::Limits::default();
    limits.retention.messages = Some(messages);
    limits
}

/// A long message that begins with its number.
pub(super) fn long(number: usize) -> Action {
    send(&format!("{number:<LONG$}"))
}

impl Cluster {
    pub(super) async fn first_index(&self, id: NodeId) -> u64 {
        self.nodes[&id].0.status().await.unwrap().first_index
    }

    async fn error_of(&self, id: NodeId) -> String {
        self.nodes[&id]
            .0
            .status()
            .await
            .unwrap()
            .error
            .unwrap_or_default()
    }

    /// Sends long messages to the only replica until its disk is full. Returns how many were acknowledged.
    async fn fill_disk(&self) -> usize {
        let node = &self.nodes[&1].0;
        for number in 0.. {
            if node.write(long(number), None, DEADLINE).await.is_err() {
                assert!(node.disk_full());
                assert!(node.metrics().contains("\ntelegraft_disk_fulls_total 1\n"));
                return number;
            }
        }
        unreachable!("the disk has a limit")
    }
}

#[test]
fn a_follower_that_stores_nothing_keeps_the_leaders_log_for_a_minute_at_most() {
    simulate(async {
        let (mut cluster, leader, [stuck, _]) = Cluster::of_three(retaining(10)).await;
        cluster.crash(stuck);
        cluster.slow_disks.insert(stuck, Duration::from_secs(3_600));
        cluster.boot(stuck, false).await;
        for number in 0..80 {
            cluster.write(long(number), None).await;
        }
        sleep(Duration::from_secs(50)).await;
        assert_eq!(cluster.first_index(leader).await, 1);
        let seen = cluster.nodes[&leader].0.status().await.unwrap().peer_errors;
        assert!(seen[0].id == stuck && seen[0].error.contains("stored nothing"));
        sleep(Duration::from_secs(15)).await;
        assert!(cluster.first_index(leader).await > 50);
    });
}

#[test]
#[ignore = "slow: CI runs it"]
fn a_power_cut_while_retention_frees_a_full_disk_loses_no_kept_message() {
    let mut cuts = 0;
    for effects in 1.. {
        let was_cut = simulate(async {
            let mut cluster = Cluster::start(effects, 1, Mailbox::Lanes).await;
            let disk = Arc::clone(&cluster.disks[&1]);
            disk.set_capacity(4 << 20);
            cluster.create_lobby().await;
            let sent = cluster.fill_disk().await;
            // Something else takes the rest.
            disk.set_capacity(disk.used());
            cluster.crash(1);
            cluster.limits = retaining(5);
            cluster.boot(1, false).await;
            disk.cut_power_after(effects);
            sleep(Duration::from_secs(2)).await;
            let _ = cluster.nodes[&1].0.write(long(sent), None, DEADLINE).await;
            let was_cut = !disk.has_power();
            disk.disarm();
            cluster.crash(1);
            cluster.boot(1, false).await;
            sleep(Duration::from_secs(2)).await;

            let kept = cluster.bodies(1, Consistency::Linearizable, 0).await;
            let last = format!("{} ", sent - 1);
            let has_last = kept.iter().any(|body| body.starts_with(last.as_bytes()));
            assert!(has_last && kept.len() >= 5, "after {effects} effects");
            cluster.write(long(0), None).await;
            let segments = disk.list(Path::new("/data/log")).unwrap();
            let has_first = segments.contains(&"0000000001.log".to_owned());
            assert!(!has_first, "after {effects} effects: {segments:?}");
            was_cut
        });
        if !was_cut {
            break;
        }
        cuts += 1;
    }
    assert!(cuts > 20, "{cuts}");
}

#[test]
fn a_replica_that_leads_again_still_notices_an_older_copy() {
    simulate(async {
        let mut cluster = Cluster::start(1, 3, Mailbox::Lanes).await;
        cluster.create_lobby().await;
        cluster.settled().await;
        let leader = cluster.leader().await;
        let (restored, away) = (leader % 3 + 1, (leader + 1) % 3 + 1);
        cluster.crash(restored);
        let copy = Arc::new(cluster.disks[&restored].fork());
        cluster.boot(restored, false).await;
        cluster.crash(away);
        for number in 0..40 {
            cluster.write(long(number), None).await;
        }
        cluster.crash(restored);
        sleep(Duration::from_secs(3)).await;
        assert!(!cluster.nodes[&leader].0.leads());

        // The copy has room for a notice, but not for its refill.
        copy.set_capacity(copy.used() + 10_000);
        cluster.disks.insert(restored, Arc::clone(&copy));
        cluster.boot(restored, false).await;
        sleep(Duration::from_secs(3)).await;
        assert!(cluster.error_of(restored).await.contains("older copy"));

        // Together, the two replicas that lack messages would be a majority.
        cluster.crash(leader);
        cluster.crash(restored);
        copy.set_capacity(None);
        cluster.boot(restored, false).await;
        cluster.boot(away, false).await;
        sleep(Duration::from_secs(10)).await;
        assert!(cluster.nodes.values().all(|(node, _)| !node.leads()));

        cluster.boot(leader, false).await;
        cluster.settled().await;
        let bodies = cluster.bodies(restored, Consistency::Linearizable, 0).await;
        assert_eq!(bodies.len(), 40);
        sleep(Duration::from_secs(1)).await;
        assert_eq!(cluster.error_of(restored).await, "");
        cluster.crash(cluster.leader().await);
        cluster.write(send("it votes again"), None).await;
    });
}

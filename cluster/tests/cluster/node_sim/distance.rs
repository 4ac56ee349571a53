//! Replicas that are far apart, under load.

use telegraft_cluster::env::Disk;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::operation::{long, retaining};
use super::*;

pub(super) const MS: Duration = Duration::from_millis(1);

fn one_way(delay: Duration) -> LinkFaults {
    LinkFaults {
        delay: (delay, delay),
        ..LinkFaults::default()
    }
}

impl Cluster {
    pub(super) fn set_round_trip(&self, round_trip: Duration) {
        for (from, to) in (1..=3).flat_map(|from| (1..=3).map(move |to| (from, to))) {
            self.network.set_faults(from, to, one_way(round_trip / 2));
        }
    }

    /// Crashes `away`, and writes until it needs a checkpoint of 4 MB.
    pub(super) async fn leave_behind_a_long_checkpoint(&mut self, away: NodeId) {
        self.crash(away);
        // Only the HTTP interface limits the length of names.
        for number in 0..100 {
            let name = format!("{number} {}", "x".repeat(40_000));
            self.write(Action::CreateUser { name }, None).await;
        }
        sleep(self.limits.follower_patience).await;
        for number in 0..100 {
            self.write(long(number), None).await;
        }
    }
}

#[test]
fn a_thousand_sends_and_reads_a_second_each_take_one_round_trip() {
    simulate(async {
        let (cluster, leader, _) = Cluster::of_three(node::Limits::default()).await;
        cluster.set_round_trip(200 * MS);
        let mut operations = JoinSet::new();
        for number in 0..2000 {
            let node = cluster.nodes[&leader].0.clone();
            operations.spawn(async move {
                sleep(number / 2 * MS).await;
                let begun = Instant::now();
                if number % 2 == 0 {
                    node.write(send("far"), None, DEADLINE).await.unwrap();
                } else {
                    let query = Query::Messages {
                        room_id: 1,
                        page: Page::After(0),
                        limit: 1,
                    };
                    let read = node.read(query, Consistency::Linearizable, 0, DEADLINE);
                    assert!(read.await.is_ok());
                }
                begun.elapsed()
            });
        }
        // The simulated network adds up to 4 ms, and a write may wait 5 ms for the one before it and take 5 ms itself.
        let slowest = operations.join_all().await.into_iter().max().unwrap();
        assert!((200 * MS..230 * MS).contains(&slowest), "{slowest:?}");
        for (node, _) in cluster.nodes.values() {
            assert!(!node.metrics().contains("frames_dropped_total{"));
        }
    });
}

#[test]
#[ignore = "slow: CI runs it"]
fn a_checkpoint_of_many_pieces_arrives_although_frames_are_lost_doubled_and_reordered() {
    simulate(async {
        let (mut cluster, leader, [away, _]) = Cluster::of_three(retaining(5)).await;
        cluster.leave_behind_a_long_checkpoint(away).await;
        let faults = LinkFaults {
            loss: 0.05,
            duplicate: 0.1,
            reorder: 0.1,
            ..one_way(20 * MS)
        };
        cluster.network.set_faults(leader, away, faults);
        cluster.network.set_faults(away, leader, faults);
        cluster.boot(away, false).await;
        let begun = Instant::now();
        while cluster.install_checkpoints().await == 0 {
            assert!(begun.elapsed() < 30_000 * MS, "no checkpoint arrives");
            sleep(10 * MS).await;
        }
        cluster.network.clear_faults();
        let received = cluster.disks[&away].open(Path::new("/data/checkpoint"));
        assert!(received.unwrap().len().unwrap() > 4_000_000);
        cluster.settled().await;
        let applied = |id| cluster.nodes[&id].0.applied();
        assert_eq!(applied(away), applied(leader));
    });
}

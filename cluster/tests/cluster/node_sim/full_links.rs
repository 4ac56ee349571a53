//! Clients send more than the links or the disks take.

use std::num::NonZeroUsize;

use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::distance::MS;
use super::operation::retaining;
use super::*;

/// The length of the clients' messages.
const BYTES: usize = 8000;

/// Starts clients that send one message after another.
fn send_on(leader: &Node, clients: usize) -> JoinSet<()> {
    let client = |_| {
        let node = leader.clone();
        async move {
            loop {
                node.write(send(&"x".repeat(BYTES)), None, DEADLINE)
                    .await
                    .unwrap();
            }
        }
    };
    (0..clients).map(client).collect()
}

/// Reads for four seconds. Returns the kB a second that were committed meanwhile, and the median time of a read.
async fn measure(leader: &Node) -> (usize, Duration) {
    let (begun, before) = (Instant::now(), leader.applied().0);
    let mut times = Vec::new();
    while begun.elapsed() < 4000 * MS {
        let query = Query::Messages {
            room_id: 1,
            page: Page::After(u64::from(u32::MAX)),
            limit: 1,
        };
        let asked = Instant::now();
        assert!(
            leader
                .read(query, Consistency::Linearizable, 0, DEADLINE)
                .await
                .is_ok()
        );
        times.push(asked.elapsed());
        sleep(17 * MS).await;
    }
    times.sort();
    let bytes = (leader.applied().0 - before) as usize * BYTES;
    (
        bytes / begun.elapsed().as_millis() as usize,
        times[times.len() / 2],
    )
}

#[test]
fn sends_fill_a_link_and_reads_wait_little_while_its_round_trip_changes() {
    simulate(async {
        let (cluster, leader, _) = Cluster::of_three(node::Limits::default()).await;
        let leader = &cluster.nodes[&leader].0;
        cluster.network.set_bandwidth(NonZeroUsize::new(1000));
        let mut clients = send_on(leader, 100);
        for round_trip in [0, 200, 30, 80].map(|ms| ms * MS) {
            cluster.set_round_trip(round_trip);
            sleep(5000 * MS).await;
            let (rate, read) = measure(leader).await;
            println!("{round_trip:?}: {rate} kB a second, reads take {read:?}");
            assert!((900..=1010).contains(&rate));
            // One message takes 8 ms on the link, and the simulated network and disk add up to 9 ms.
            assert!(read < 2 * (round_trip + 17 * MS) + 8 * MS);
        }
        assert!(clients.try_join_next().is_none(), "a send has failed");
    });
}

#[test]
fn slow_syncs_do_not_count_as_a_full_link() {
    for sync_ms in [150, 300] {
        simulate(async {
            let (cluster, leader, followers) = Cluster::of_three(node::Limits::default()).await;
            let leader = cluster.nodes[&leader].0.clone();
            // The windows learn the round trip of fast disks first.
            cluster.write(send("fast"), None).await;
            for id in followers {
                cluster.nodes[&id]
                    .1
                    .set_write_latency((sync_ms * MS, sync_ms * MS));
            }
            let _clients = send_on(&leader, 200);
            sleep(14 * sync_ms * MS).await;
            // Each send waits for the sync before its own, at worst.
            let (rate, _) = measure(&leader).await;
            let least = 200 * BYTES / (2 * sync_ms as usize) * 9 / 10;
            assert!(
                rate >= least,
                "{rate} kB a second with syncs of {sync_ms} ms"
            );
        });
    }
}

#[test]
fn a_burst_takes_one_round_trip_although_the_send_before_it_was_late() {
    simulate(async {
        let (cluster, leader, _) = Cluster::of_three(node::Limits::default()).await;
        for (round_trip, bytes) in [(100, 1), (400, 2 * BYTES)] {
            cluster.set_round_trip(round_trip * MS);
            cluster.write(send(&"x".repeat(bytes)), None).await;
        }
        cluster.set_round_trip(100 * MS);
        sleep(1000 * MS).await;
        let leader = &cluster.nodes[&leader].0;
        let before = leader.applied().0;
        let _clients = send_on(leader, 25);
        sleep(150 * MS).await;
        assert_eq!(leader.applied().0 - before, 25);
    });
}

/// Returns how long a checkpoint of 4 MB takes. Its receiver is the only follower, and the leader must stay.
fn time_of_a_checkpoint(round_trip: Duration, bytes_per_ms: Option<NonZeroUsize>) -> Duration {
    simulate(async {
        let (mut cluster, leader, [away, other]) = Cluster::of_three(retaining(5)).await;
        cluster.leave_behind_a_long_checkpoint(away).await;
        cluster.set_round_trip(round_trip);
        cluster.network.set_bandwidth(bytes_per_ms);
        cluster.boot(away, false).await;
        let begun = Instant::now();
        sleep(1500 * MS).await;
        cluster.crash(other);
        while cluster.install_checkpoints().await == 0 {
            assert!(cluster.nodes[&leader].0.leads());
            assert!(begun.elapsed() < 60_000 * MS, "no checkpoint arrives");
            sleep(10 * MS).await;
        }
        println!("{:?}", begun.elapsed());
        begun.elapsed()
    })
}

#[test]
#[ignore = "slow: CI runs it"]
fn a_checkpoint_whose_pieces_outlast_the_election_timeout_fills_the_link() {
    // The link takes 20 s for it.
    assert!(time_of_a_checkpoint(10 * MS, NonZeroUsize::new(200)) < 23_000 * MS);
}

#[test]
#[ignore = "slow: CI runs it"]
fn a_far_replica_gets_several_pieces_of_a_checkpoint_in_a_round_trip() {
    // The checkpoint has 16 pieces.
    assert!(time_of_a_checkpoint(240 * MS, None) < 16 * 240 * MS);
}

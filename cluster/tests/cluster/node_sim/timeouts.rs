//! Replicas with other election timeouts than the default, and with different ones.

use telegraft_cluster::node::ElectionTimeout;
use tokio::time::{Instant, sleep};

use super::*;

const MS: Duration = Duration::from_millis(1);

impl Cluster {
    async fn with_timeout(timeout: &str) -> Cluster {
        let mut cluster = Cluster::unstarted(1, 3, Mailbox::Lanes, node::Limits::default());
        for id in 1..=3 {
            cluster.boot_with_timeout(id, timeout).await;
        }
        cluster
    }

    pub(super) async fn boot_with_timeout(&mut self, id: NodeId, timeout: &str) {
        let timeout: ElectionTimeout = timeout.parse().unwrap();
        self.boot_with(id, true, |settings| settings.timing = timeout.into())
            .await;
    }

    /// Kills the processes of some replicas, and starts them again at once.
    async fn restart_with_timeout(&mut self, ids: &[NodeId], timeout: &str) {
        for id in ids {
            self.nodes.remove(id).unwrap().1.crash();
            self.disks[id].kill();
        }
        sleep(MS).await;
        for id in ids {
            self.boot_with_timeout(*id, timeout).await;
        }
    }

    /// Waits until one of some replicas leads, and returns it with the time that this took.
    async fn election_among(&self, ids: &[NodeId]) -> (NodeId, Duration) {
        let begun = Instant::now();
        loop {
            if let Some(id) = ids.iter().find(|id| self.nodes[id].0.leads()) {
                return (*id, begun.elapsed());
            }
            assert!(begun.elapsed() < Duration::from_secs(60), "nobody leads");
            sleep(MS).await;
        }
    }
}

#[test]
fn a_replica_campaigns_when_its_timeout_ends() {
    for (timeout, ms) in [("150ms-150ms", 150), ("12ms-12ms", 12), ("10s-10s", 10_000)] {
        simulate(async {
            let mut cluster = Cluster::unstarted(1, 3, Mailbox::Lanes, node::Limits::default());
            cluster.boot_with_timeout(1, timeout).await;
            let role = async || cluster.nodes[&1].0.status().await.unwrap().role;
            let first = role().await;
            sleep((ms - 1) * MS).await;
            assert_eq!(role().await, first, "{timeout}");
            sleep(2 * MS).await;
            assert_ne!(role().await, first, "{timeout}");
        });
    }
}

#[test]
fn a_short_timeout_replaces_the_leader_sooner() {
    simulate(async {
        let mut cluster = Cluster::with_timeout("100ms-200ms").await;
        for _ in 0..5 {
            cluster.settled().await;
            let leader = cluster.leader().await;
            let others: Vec<NodeId> = (1..=3).filter(|id| *id != leader).collect();
            cluster.crash(leader);
            let (_, took) = cluster.election_among(&others).await;
            assert!((80 * MS..500 * MS).contains(&took), "{took:?}");
            // The power cut may have lost its note, but the next leader frees it from the longest promise.
            cluster.boot_with_timeout(leader, "100ms-200ms").await;
            sleep(150 * MS).await;
        }
    });
}

#[test]
fn a_timeout_below_the_round_trip_still_elects_a_leader() {
    simulate(async {
        let cluster = Cluster::with_timeout("12ms-24ms").await;
        let faults = LinkFaults {
            delay: (6 * MS, 6 * MS),
            ..LinkFaults::default()
        };
        for (from, to) in [(1, 2), (1, 3), (2, 3)] {
            cluster.network.set_faults(from, to, faults);
            cluster.network.set_faults(to, from, faults);
        }
        cluster.create_lobby().await;
    });
}

#[test]
fn one_replica_with_too_short_a_timeout_blocks_no_election() {
    simulate(async {
        let mut cluster = Cluster::with_timeout("600ms").await;
        let faults = LinkFaults {
            delay: (75 * MS, 75 * MS),
            ..LinkFaults::default()
        };
        for (from, to) in [(1, 2), (1, 3), (2, 3)] {
            cluster.network.set_faults(from, to, faults);
            cluster.network.set_faults(to, from, faults);
        }
        cluster.create_lobby().await;
        let leader = cluster.leader().await;
        let hasty = leader % 3 + 1;
        cluster.restart_with_timeout(&[hasty], "50ms").await;
        sleep(2_000 * MS).await;
        cluster.restart_with_timeout(&[leader], "600ms").await;
        let (next, took) = cluster.election_among(&[1, 2, 3]).await;
        assert!(took < 3_000 * MS, "{took:?}");
        // The winner also waits long enough for the first answers.
        let term = async || cluster.nodes[&next].0.status().await.unwrap().term;
        let won = term().await;
        sleep(3_000 * MS).await;
        assert!(cluster.nodes[&next].0.leads() && term().await == won);
    });
}

#[test]
fn rare_heartbeats_make_no_follower_look_unwell() {
    simulate(async {
        let cluster = Cluster::with_timeout("10s").await;
        let (leader, _) = cluster.election_among(&[1, 2, 3]).await;
        cluster.create_lobby().await;
        for _ in 0..50 {
            sleep(100 * MS).await;
            assert_eq!(
                cluster.nodes[&leader].0.status().await.unwrap().peer_errors,
                []
            );
        }
    });
}

#[test]
fn a_restart_keeps_the_promise_that_the_last_leader_needed() {
    simulate(async {
        let all = [1, 2, 3];
        let mut cluster = Cluster::with_timeout("100ms").await;
        // The note of the short timeout outlasts the run with the default, as it outlasts that of an earlier version.
        for (timeout, expected) in [
            ("100ms", 100 * MS..500 * MS),
            ("600ms", 600 * MS..3_000 * MS),
            ("100ms", 600 * MS..1_200 * MS),
            ("100ms", 100 * MS..500 * MS),
        ] {
            cluster.settled().await;
            cluster.restart_with_timeout(&all, timeout).await;
            let (_, took) = cluster.election_among(&all).await;
            assert!(expected.contains(&took), "{timeout}: {took:?}");
        }
    });
}

/// Cuts off a leader with a long timeout, and writes at its successor. The former leader must not answer from its lease then.
async fn cut_off_a_patient_leader(followers_restart: bool) {
    // The followers first know replica 1 with a short timeout.
    let mut cluster = Cluster::with_timeout("100ms").await;
    cluster.create_lobby().await;
    cluster.restart_with_timeout(&[1], "3s").await;
    sleep(1_000 * MS).await;
    cluster.change(MemberChange::Lead { id: 1 }).await;
    cluster.election_among(&[1]).await;
    cluster.write(send("old"), None).await;
    // This round of heartbeats renews the lease.
    cluster.bodies(1, Consistency::Linearizable, 0).await;
    for follower in [2, 3] {
        cluster.network.cut(1, follower);
        cluster.network.cut(follower, 1);
    }
    if followers_restart {
        cluster.restart_with_timeout(&[2, 3], "50ms").await;
    }
    let (successor, _) = cluster.election_among(&[2, 3]).await;
    let written = cluster.nodes[&successor]
        .0
        .write(send("new"), None, DEADLINE);
    written.await.unwrap();
    let query = Query::UserNamed { name: "ada".into() };
    let former = &cluster.nodes[&1].0;
    assert!(former.leads());
    let read = former.read(query, Consistency::Lease, 0, 100 * MS).await;
    assert!(read.is_err(), "a stale read");
}

#[test]
fn a_lease_ends_before_followers_with_shorter_timeouts_elect_another_leader() {
    for followers_restart in [false, true] {
        simulate(cut_off_a_patient_leader(followers_restart));
    }
}

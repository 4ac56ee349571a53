//! Links that carry a long frame too slowly to be of use.

use std::num::NonZeroUsize;

use tokio::time::{Instant, sleep};

use super::distance::MS;
use super::*;

impl Cluster {
    /// Slows the links from the leader to `followers`, and puts so many messages of 65 kB on them.
    fn clog(&self, leader: NodeId, followers: &[NodeId], bytes_per_ms: usize, messages: usize) {
        for to in followers {
            let bandwidth = NonZeroUsize::new(bytes_per_ms);
            self.network.set_link_bandwidth(leader, *to, bandwidth);
        }
        for _ in 0..messages {
            let (node, message) = (self.nodes[&leader].0.clone(), send(&"x".repeat(65_000)));
            tokio::spawn(async move { node.write(message, None, DEADLINE).await });
        }
    }

    /// Returns how long it takes until one of the `followers` leads.
    async fn time_until_one_leads(&self, followers: [NodeId; 2]) -> Duration {
        let begun = Instant::now();
        while !followers.iter().any(|id| self.nodes[id].0.leads()) {
            assert!(begun.elapsed() < 30_000 * MS, "no follower leads");
            sleep(10 * MS).await;
        }
        begun.elapsed()
    }
}

#[test]
fn a_leader_whose_links_trickle_is_replaced() {
    simulate(async {
        let (cluster, leader, followers) = Cluster::of_three(node::Limits::default()).await;
        cluster.clog(leader, &followers, 3, 1);
        assert!(cluster.time_until_one_leads(followers).await < 2000 * MS);
    });
}

#[test]
fn the_status_blames_a_slow_link_and_no_disk() {
    // The first follower has fallen silent by then, and the second one still answers.
    for bytes_per_ms in [3, 15] {
        simulate(async {
            let (cluster, leader, [slow, _]) = Cluster::of_three(node::Limits::default()).await;
            sleep(200 * MS).await;
            cluster.clog(leader, &[slow], bytes_per_ms, 1);
            sleep(2500 * MS).await;
            let seen = cluster.nodes[&leader].0.status().await.unwrap().peer_errors;
            let error = &seen.iter().find(|peer| peer.id == slow).unwrap().error;
            assert!(
                error.contains("its link is too slow") && !error.contains("disk"),
                "{error}"
            );
        });
    }
}

#[test]
fn a_leader_stays_on_slow_links_but_its_last_bytes_put_no_election_off() {
    simulate(async {
        let (cluster, leader, followers) = Cluster::of_three(node::Limits::default()).await;
        let term = async || cluster.nodes[&followers[0]].0.status().await.unwrap().term;
        let before = term().await;
        // Each message takes two seconds.
        cluster.clog(leader, &followers, 30, 8);
        sleep(4800 * MS).await;
        assert!(cluster.nodes[&leader].0.leads() && term().await == before);
        cluster.nodes[&leader].1.crash();
        assert!(cluster.time_until_one_leads(followers).await < 3000 * MS);
    });
}

#[test]
fn repeated_heartbeats_keep_no_follower_ready() {
    simulate(async {
        let (cluster, leader, [slow, _]) = Cluster::of_three(node::Limits::default()).await;
        // The repeats go on for 4 s. What the follower knows is 3 s old once its election timeout has passed.
        cluster.clog(leader, &[slow], 15, 1);
        sleep(4250 * MS).await;
        let why = cluster.nodes[&slow].0.ready().unwrap_err();
        assert!(cluster.nodes[&slow].0.leader().is_some(), "{why}");
    });
}

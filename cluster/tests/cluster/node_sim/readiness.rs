//! A replica is ready, and keeps its subscribers, only while its reads work.

use std::assert_matches;

use telegraft_cluster::http::{Delivery, Listen, ListenError};
use tokio::time::{Instant, sleep};

use super::operation::long;
use super::*;

/// Waits at a replica for the message after `seq` in the lobby.
async fn listen(node: Node, seq: u64) -> Result<Delivery, ListenError> {
    let query = Query::Messages {
        room_id: 1,
        page: Page::After(seq),
        limit: 1,
    };
    node.listen(Listen::later(query), DEADLINE).await
}

impl Cluster {
    /// Waits until a replica is ready, and checks that it then answers a linearizable read at once.
    async fn reads_once_ready(&self, id: NodeId) {
        let (node, begun) = (&self.nodes[&id].0, Instant::now());
        while let Err(why) = node.ready() {
            assert!(begun.elapsed() < Duration::from_secs(30), "{why}");
            sleep(Duration::from_millis(1)).await;
        }
        let query = Query::UserNamed { name: "ada".into() };
        let soon = Duration::from_millis(100);
        let read = node.read(query, Consistency::Linearizable, 0, soon).await;
        assert!(read.is_ok(), "{read:?}");
    }
}

#[test]
fn a_follower_that_comes_back_is_ready_once_it_has_caught_up() {
    for was_down in [true, false] {
        simulate(async {
            let (mut cluster, leader, [away, other]) =
                Cluster::of_three(node::Limits::default()).await;
            if was_down {
                cluster.crash(away);
            } else {
                cluster.network.cut(leader, away);
                cluster.network.cut(other, away);
            }
            // It takes two seconds to get these.
            for number in 0..80 {
                cluster.write(long(number), None).await;
            }
            sleep(Duration::from_secs(4)).await;
            if was_down {
                cluster.boot(away, false).await;
            }
            cluster.network.mend();
            cluster.reads_once_ready(away).await;
        });
    }
}

#[test]
fn a_follower_that_stores_nothing_sends_its_subscribers_away_until_it_has_caught_up() {
    simulate(async {
        let (cluster, _, [stuck, well]) = Cluster::of_three(node::Limits::default()).await;
        cluster.disks[&stuck].set_capacity(cluster.disks[&stuck].used());
        for number in 0..40 {
            cluster.write(long(number), None).await;
        }
        let node = |id| cluster.nodes[&id].0.clone();
        let (ended, quiet) = tokio::join!(listen(node(stuck), 40), listen(node(well), 40));
        assert_matches!(ended, Err(ListenError::Behind(_)));
        assert!(quiet.is_ok(), "{quiet:?}");
        assert!(node(stuck).ready().is_err() && node(well).ready().is_ok());
        cluster.disks[&stuck].set_capacity(None);
        cluster.reads_once_ready(stuck).await;
    });
}

#[test]
fn a_follower_that_cannot_reach_its_leader_is_not_ready() {
    simulate(async {
        let (cluster, leader, [mute, _]) = Cluster::of_three(node::Limits::default()).await;
        cluster.network.cut(mute, leader);
        sleep(Duration::from_secs(15)).await;
        assert!(cluster.nodes[&mute].0.ready().is_err());
        cluster.network.mend();
        cluster.reads_once_ready(mute).await;
    });
}

#[test]
fn a_subscription_outlasts_an_election() {
    simulate(async {
        let (mut cluster, leader, [follower, _]) = Cluster::of_three(node::Limits::default()).await;
        let listening = tokio::spawn(listen(cluster.nodes[&follower].0.clone(), 0));
        cluster.crash(leader);
        sleep(Duration::from_secs(4)).await;
        assert!(!listening.is_finished());
        cluster.write(send("after the election"), None).await;
        listening.await.unwrap().unwrap();
    });
}

#[test]
fn a_follower_that_was_paused_notices_at_once_how_far_behind_it_is() {
    simulate(async {
        let (cluster, _, [paused, _]) = Cluster::of_three(node::Limits::default()).await;
        cluster.nodes[&paused].1.pause();
        for number in 0..60 {
            cluster.write(long(number), None).await;
        }
        sleep(Duration::from_secs(4)).await;
        cluster.nodes[&paused].1.resume();
        sleep(Duration::from_millis(300)).await;
        assert!(cluster.nodes[&paused].0.ready().is_err());
        cluster.reads_once_ready(paused).await;
    });
}

#[test]
fn a_burst_leaves_both_followers_ready() {
    simulate(async {
        let (cluster, leader, followers) = Cluster::of_three(node::Limits::default()).await;
        assert!(cluster.burst(leader, 160).await.iter().all(Result::is_ok));
        for _ in 0..50 {
            sleep(Duration::from_millis(100)).await;
            for id in followers {
                assert_eq!(cluster.nodes[&id].0.ready(), Ok(()));
            }
        }
    });
}

#[test]
fn a_follower_that_comes_back_gets_what_it_lacks_slowly() {
    simulate(async {
        let (mut cluster, leader, [away, _]) = Cluster::of_three(node::Limits::default()).await;
        cluster.crash(away);
        cluster.burst(leader, 100).await;
        sleep(Duration::from_secs(4)).await;
        cluster.boot(away, false).await;
        let begun = Instant::now();
        cluster.reads_once_ready(away).await;
        assert!(begun.elapsed() > Duration::from_secs(2));
    });
}

//! What the status says about a replica's vote, election timer and log.

use telegraft_cluster::http::NodeStatus;
use tokio::time::sleep;

use super::*;

impl Cluster {
    async fn status_of(&self, id: NodeId) -> NodeStatus {
        self.nodes[&id].0.status().await.unwrap()
    }
}

#[test]
fn a_follower_asks_for_pre_votes_when_its_reported_timer_runs_out() {
    simulate(async {
        let cluster = Cluster::start(1, 3, Mailbox::Lanes).await;
        cluster.create_lobby().await;
        let leader = cluster.leader().await;
        assert_eq!(cluster.status_of(leader).await.election_timer_ms, None);
        let follower = leader % 3 + 1;
        for other in (1..=3).filter(|other| *other != follower) {
            cluster.network.cut(other, follower);
        }
        // A heartbeat may still be on its way.
        sleep(Duration::from_millis(50)).await;

        let left_ms = cluster.status_of(follower).await.election_timer_ms.unwrap();
        sleep(Duration::from_millis(left_ms - 10)).await;
        let before = cluster.status_of(follower).await;
        assert!(!before.pre_vote && before.election_timer_ms.unwrap() <= 10);
        sleep(Duration::from_millis(20)).await;
        let after = cluster.status_of(follower).await;
        assert!(after.pre_vote && after.election_timer_ms.unwrap() > 10);
    });
}

#[test]
fn a_deposed_leader_reports_the_entries_that_it_has_discarded() {
    simulate(async {
        let cluster = Cluster::start(1, 3, Mailbox::Lanes).await;
        cluster.create_lobby().await;
        let (old, shared) = (cluster.leader().await, cluster.settled().await);
        let node = &cluster.nodes[&old].0;
        let old_term = node.status().await.unwrap().term;
        for other in (1..=3).filter(|other| *other != old) {
            cluster.network.cut(old, other);
            cluster.network.cut(other, old);
        }
        let lost = || node.write(send("lost"), None, DEADLINE);
        let (first, second) = tokio::join!(lost(), lost());
        assert!(first.is_err() && second.is_err());
        sleep(Duration::from_secs(5)).await;

        let alone = cluster.status_of(old).await;
        assert!(alone.pre_vote && alone.discarded.is_none());
        assert_eq!(alone.vote.unwrap().term, old_term);
        let own = alone.log_terms.last().unwrap();
        assert_eq!((own.term, own.last_index), (old_term, shared + 2));
        let new = cluster.leader().await;
        let vote = cluster.status_of(6 - old - new).await.vote.unwrap();
        assert!(vote.candidate == new && vote.term > old_term);

        cluster.network.mend();
        cluster.settled().await;
        let back = cluster.status_of(old).await;
        let gone = back.discarded.unwrap();
        assert_eq!(
            (gone.first_index, gone.last_index),
            (shared + 1, shared + 2)
        );
        assert_eq!((gone.first_term, gone.last_term), (old_term, old_term));
        assert_eq!(back.log_terms, cluster.status_of(new).await.log_terms);
        let newest = back.log_terms.last().unwrap();
        assert_eq!((newest.term, newest.first_index), (vote.term, shared + 1));
    });
}

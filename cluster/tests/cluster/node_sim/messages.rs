//! Known answers for the count of Raft messages, and for their emulated loss.

use tokio::time::sleep;

use super::*;

const SENT: &str = "telegraft_raft_messages_sent_total ";
const LOST: &str = "telegraft_frames_dropped_total{reason=\"loss\"} ";

fn counter(node: &Node, name: &str) -> u64 {
    let metrics = node.metrics();
    let value = metrics.lines().find_map(|line| line.strip_prefix(name));
    value.expect(name).parse().unwrap()
}

fn sent_by_all(cluster: &Cluster) -> u64 {
    cluster
        .nodes
        .values()
        .map(|(node, _)| counter(node, SENT))
        .sum()
}

/// A follower of the majority gets the entry and then the new commit index, and acknowledges both.
/// A spare follower gets both later, in one message.
#[test]
fn a_lone_send_takes_four_messages_per_needed_follower_and_two_per_spare_one() {
    for replicas in [1, 3, 5, 7] {
        simulate(async {
            let cluster = Cluster::start(1, replicas, Mailbox::Lanes).await;
            cluster.create_lobby().await;
            let mut counts = Vec::new();
            for _ in 0..21 {
                let before = sent_by_all(&cluster);
                cluster.write(send("hello"), None).await;
                sleep(Duration::from_millis(25)).await;
                counts.push(sent_by_all(&cluster) - before);
            }
            // The higher counts include heartbeats.
            counts.sort_unstable();
            let needed = replicas / 2;
            let spare = replicas - 1 - needed;
            assert_eq!(counts[0], 4 * needed + 2 * spare, "{counts:?}");
        });
    }
}

/// An idle follower sends one response for each heartbeat that arrives. So the responses show the
/// loss independently of its counter.
#[test]
fn the_share_of_lost_messages_is_the_given_one_in_both_directions() {
    simulate(async {
        let mut cluster = Cluster::unstarted(1, 3, Mailbox::Lanes, node::Limits::default());
        for id in 1..=3 {
            cluster
                .boot_with(id, true, |settings| {
                    settings.loss = node::Loss {
                        share: 0.2,
                        seed: 1,
                    }
                })
                .await;
        }
        let leader = cluster.leader().await;
        sleep(Duration::from_secs(200)).await;
        let requests = counter(&cluster.nodes[&leader].0, SENT);
        let responses = sent_by_all(&cluster) - requests;
        let arrived = responses as f64 / requests as f64;
        assert!((0.78..0.82).contains(&arrived), "{responses} of {requests}");
        for (id, (node, _)) in &cluster.nodes {
            let lost = counter(node, LOST) as f64 / counter(node, SENT) as f64;
            assert!((0.17..0.23).contains(&lost), "replica {id}: {lost}");
        }
    });
}

/// Returns the number of the first message that a node loses.
async fn first_loss(node: &Node) -> u64 {
    while !node.metrics().contains(LOST) || counter(node, LOST) == 0 {
        sleep(Duration::from_millis(20)).await;
    }
    counter(node, SENT)
}

#[test]
fn each_start_of_a_replica_loses_other_messages() {
    simulate(async {
        let mut cluster = Cluster::start(1, 3, Mailbox::Lanes).await;
        let follower = cluster.leader().await % 3 + 1;
        let mut first_losses = Vec::new();
        for _ in 0..40 {
            cluster.crash(follower);
            // A new process draws its own seed, but its launcher repeats the seed of the loss.
            cluster.seed += 1;
            let loss = node::Loss {
                share: 0.1,
                seed: 1,
            };
            cluster
                .boot_with(follower, false, |settings| settings.loss = loss)
                .await;
            first_losses.push(first_loss(&cluster.nodes[&follower].0).await);
        }
        // The quartiles of this geometric distribution are 3 and 14.
        first_losses.sort_unstable();
        assert!(first_losses[30] - first_losses[10] >= 5, "{first_losses:?}");
    });
}

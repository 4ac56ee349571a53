//! Transfers of leadership to a follower that must first catch up.

use std::assert_matches;
use std::num::NonZeroUsize;

use tokio::time::{Instant, sleep};

use super::distance::MS;
use super::overload::closed_loop;
use super::*;

/// Transfers the leadership while the links have a backlog of `backlog_ms`. Returns the outcome, and how long it took.
async fn transfer_under_load(
    backlog_ms: u32,
    crash_after: Option<Duration>,
) -> (Result<(), ChangeRefused>, Duration) {
    let (cluster, leader, [id, _]) = Cluster::of_three(node::Limits::default()).await;
    cluster.network.set_bandwidth(NonZeroUsize::new(200));
    let leader = &cluster.nodes[&leader].0;
    // Let the leader's windows adapt to the links.
    closed_loop(leader, 10_000, backlog_ms / 50, 10).await;
    let begun = Instant::now();
    let transfer = async {
        let outcome = leader.change_members(MemberChange::Lead { id }, DEADLINE);
        (outcome.await, begun.elapsed())
    };
    let crash = async {
        if let Some(delay) = crash_after {
            sleep(delay).await;
            cluster.nodes[&id].1.crash();
        }
    };
    let ((outcome, took), ()) = tokio::join!(transfer, crash);
    let next = if outcome.is_ok() {
        &cluster.nodes[&id].0
    } else {
        leader
    };
    next.write(send("after"), None, DEADLINE).await.unwrap();
    (outcome, took)
}

#[test]
fn a_transfer_waits_for_a_target_that_catches_up() {
    simulate(async {
        let (outcome, took) = transfer_under_load(2000, None).await;
        assert_eq!(outcome, Ok(()));
        assert!(took > 1500 * MS, "{took:?}");
    });
}

#[test]
fn a_transfer_fails_after_three_seconds_despite_progress() {
    simulate(async {
        let (outcome, took) = transfer_under_load(4500, None).await;
        assert_matches!(outcome, Err(ChangeRefused::TransferTimedOut(_)));
        assert!((3000 * MS..3300 * MS).contains(&took), "{took:?}");
    });
}

#[test]
fn a_transfer_fails_one_election_timeout_after_its_target_dies() {
    simulate(async {
        let (outcome, took) = transfer_under_load(2000, Some(500 * MS)).await;
        assert_matches!(outcome, Err(ChangeRefused::TransferTimedOut(_)));
        assert!(took < (500 + 650) * MS, "{took:?}");
    });
}

#[test]
fn a_transfer_has_not_failed_while_its_target_may_still_campaign() {
    simulate(async {
        let (cluster, leader, [id, _]) = Cluster::of_three(node::Limits::default()).await;
        sleep(500 * MS).await;
        // The target has the whole log, but takes long to store its vote.
        cluster.nodes[&id]
            .1
            .set_write_latency((1000 * MS, 1000 * MS));
        let (leader, begun) = (&cluster.nodes[&leader].0, Instant::now());
        let outcome = leader.change_members(MemberChange::Lead { id }, DEADLINE);
        assert_eq!(outcome.await, Ok(()));
        assert!(begun.elapsed() > 700 * MS);
    });
}

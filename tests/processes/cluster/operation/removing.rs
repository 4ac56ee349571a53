//! Tests changes that could leave a cluster without a majority or a leader, and what a removed replica does.

use super::replica::{admin, leader};
use super::site::Site;

/// The leader has heard from the dead replica within the last election timeout, so its last answer proves nothing.
#[tokio::test(flavor = "multi_thread")]
async fn a_removal_that_leaves_no_live_majority_is_refused_right_after_a_kill() {
    let site = Site::new().await;
    let ([first, live, mut dead], mut room) = site.cluster(&[]).await;
    dead.kill();
    let refused = first.admin(&format!("remove {}", live.id)).await;
    let name = format!("{} does not answer", dead.id);
    refused.exits_with(1).says(&["majority", &name]);
    assert_eq!(first.row_of(live.id).await["voter"], true);
    room.send(&first, "the cluster goes on").await;

    let remove = format!("remove {}", dead.id);
    first.admin(&remove).await.exits_with(0);
    room.assert_all_messages_at(&[&first, &live]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dead_learner_is_not_promoted() {
    let site = Site::new().await;
    let ([voter], mut room) = site.cluster(&[]).await;
    let mut learner = site.grow("add-learner", 7, &voter).await;
    voter
        .status_when("the learner has caught up", |status| {
            status["peers"][0]["lag"] == 0
        })
        .await;
    learner.kill();
    let refused = voter.admin("promote 7").await;
    refused
        .exits_with(1)
        .says(&["majority", "7 does not answer"]);
    room.send(&voter, "the cluster goes on").await;

    learner.start().await;
    room.assert_all_messages_at(&[&learner]).await;
    voter.admin("promote 7").await.exits_with(0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_replica_knows_it_and_admin_skips_it() {
    let site = Site::new().await;
    let ([first, second, running, mut down], _) = site.cluster(&[]).await;
    down.kill();
    for id in [down.id, running.id] {
        first.admin(&format!("remove {id}")).await.exits_with(0);
    }
    down.start().await;
    for removed in [&running, &down] {
        removed
            .status_when("it knows of its removal", |status| {
                let error = status["error"].as_str().unwrap_or_default();
                error.contains("removed") && status["role"] != "candidate"
            })
            .await;
    }

    let targets = [&running, &down, &first, &second];
    let transfer = format!("transfer {}", second.id);
    admin(&targets, &transfer).await.exits_with(0);
    let status = admin(&targets, "status").await.exits_with(0);
    assert!(!status.stdout.contains(&down.peer()), "{status:?}");
    for removed in [&running, &down] {
        assert_ne!(removed.status().await["role"], "candidate");
    }
}

/// One voter of two wins no election by itself, so only a hand-over can begin a new term. The leader's choice depends on the
/// term, so the test stops two leaders.
#[tokio::test(flavor = "multi_thread")]
async fn a_stopping_leader_hands_over_to_a_voter_and_not_to_a_learner() {
    let site = Site::new().await;
    let ([mut a, mut b], mut room) = site.cluster(&[]).await;
    let learner = site.grow("add-learner", 3, &a).await;
    for _ in 0..2 {
        room.send(&a, "all replicas have this").await;
        room.assert_all_messages_at(&[&a, &b, &learner]).await;
        if leader(&[&a, &b]).await.id != a.id {
            std::mem::swap(&mut a, &mut b);
        }
        let term = a.status().await["term"].as_u64();
        a.stop().await;
        assert!(b.status().await["term"].as_u64() > term, "no hand-over");
        a.start().await;
    }
}

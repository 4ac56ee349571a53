//! Tests replicas that come back from an older copy of their data directory.

use std::time::{Duration, Instant};

use super::replica::{SHORT_SEGMENTS, leader};
use super::site::Site;
use crate::harness::POLL;

/// A candidate asks for votes at least twice in this time, because an election timeout is 1.2 s at most.
const TWO_ELECTIONS: Duration = Duration::from_millis(2500);

/// Only the leader and the restored replica had the last message. With the vote of the restored one, the third replica would
/// lead without that message.
#[tokio::test(flavor = "multi_thread")]
async fn a_restored_replica_does_not_vote_until_it_is_refilled() {
    let site = Site::with_hanging_disks().await;
    let ([mut first, mut restored, mut third], mut room) = site.cluster(&[SHORT_SEGMENTS]).await;
    restored.stop().await;
    let copy = restored.files();
    restored.start().await;
    room.send_long(&first, 10).await;
    room.assert_all_messages_at(&[&restored, &third]).await;
    third.kill();
    room.send(&first, "two replicas have this").await;

    restored.restore(&copy);
    // The copy has one segment. The refill gets stuck in the next one.
    site.hang(&restored, "0000000002.log");
    restored.start().await;
    first.logs("older copy").await;
    restored.logs("older copy").await;
    first.shows_error_of(restored.id, "older copy").await;
    first
        .status_when("it names the restored replica", |status| {
            status["peer_errors"][0]["id"] == restored.id
        })
        .await;
    assert!(!restored.is_ready().await);

    first.kill();
    restored.kill();
    site.mend(&restored);
    restored.start().await;
    third.start().await;
    let term = third.status().await["term"].clone();
    let begun = Instant::now();
    while begun.elapsed() < TWO_ELECTIONS {
        let status = restored.status().await;
        assert!(status["error"].is_string(), "{status}");
        assert_eq!(status["role"], "follower", "{status}");
        let status = third.status().await;
        assert_eq!(status["term"], term, "it has won a pre-vote: {status}");
        tokio::time::sleep(POLL).await;
    }

    first.start().await;
    room.assert_all_messages_at(&[&first, &restored, &third])
        .await;
    first.shows_no_error_of(restored.id).await;
    // No election can succeed now without the vote of the restored replica.
    first.kill();
    let next = leader(&[&restored, &third]).await;
    room.send(next, "it votes again").await;
    room.assert_all_messages_at(&[&restored, &third]).await;
}

/// Such a copy needs no peer to elect itself, so it cannot wait for a refill.
#[tokio::test(flavor = "multi_thread")]
async fn a_copy_from_the_time_of_a_sole_voter_stops() {
    let site = Site::new().await;
    let ([mut first], mut room) = site.cluster(&[SHORT_SEGMENTS]).await;
    first.stop().await;
    let copy = first.files();
    first.start().await;
    let second = site.grow("add", 2, &first).await;
    let third = site.grow("add", 3, &first).await;
    room.send(&first, "after the copy").await;
    room.assert_all_messages_at(&[&second, &third]).await;

    first.restore(&copy);
    for _ in 0..2 {
        first.spawn();
        let ended = first.ended().await;
        ended.exits_with(1).says(&["telegraft admin replace 1"]);
    }
    room.send(&second, "the others go on").await;
    room.assert_all_messages_at(&[&second, &third]).await;
}

//! Tests replicas that move to new addresses, and a `--peers` that differs from the first one.

use super::replica::{Replica, peers};
use super::site::Site;
use crate::harness::Port;

/// Tells the cluster the present address of a replica.
async fn record_address(target: &Replica, moved: &Replica) {
    let command = format!("move {} --peer {}", moved.id, moved.peer());
    target.admin(&command).await.exits_with(0);
    assert_eq!(target.row_of(moved.id).await["peer"], moved.peer());
}

#[tokio::test(flavor = "multi_thread")]
async fn one_replica_moves() {
    let site = Site::new().await;
    let ([first, mut second, mut moved], mut room) = site.cluster(&[]).await;
    moved.stop().await;
    let _old_port = std::mem::replace(&mut moved.peer_port, Port::reserve());
    moved.set_options(&["--peers", &peers(&[&first, &second, &moved])]);
    moved.start().await;
    moved.logs("admin move").await;
    record_address(&first, &moved).await;

    second.kill();
    room.send(&first, "the majority needs the moved one").await;
    room.assert_all_messages_at(&[&first, &moved]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn all_replicas_move_at_once() {
    let site = Site::new().await;
    let (mut replicas, mut room) = site.cluster::<3>(&[]).await;
    room.send(&replicas[0], "before the move").await;
    let status = replicas[0].status().await;
    let cluster_id = status["cluster_id"].as_str().expect("a name");
    let _old_ports = replicas.each_mut().map(|replica| {
        replica.kill();
        std::mem::replace(&mut replica.peer_port, Port::reserve())
    });
    let peers = peers(&replicas.each_ref());

    // Nothing in this command shows that it means the cluster of the directory.
    replicas[0].set_options(&["--peers", &peers]);
    replicas[0].spawn();
    let refused = replicas[0].ended().await;
    refused.exits_with(1).says(&["--cluster-id", cluster_id]);

    for replica in &mut replicas {
        replica.set_options(&["--peers", &peers, "--cluster-id", cluster_id]);
        replica.start().await;
        replica.logs("--peers").await;
        replica.logs("admin move").await;
    }
    room.assert_all_messages_at(&replicas.each_ref()).await;
    for moved in &replicas {
        record_address(&replicas[0], moved).await;
    }
    room.send(&replicas[0], "after the move").await;
    room.assert_all_messages_at(&replicas.each_ref()).await;

    // The log alone has the new addresses now.
    replicas.iter_mut().for_each(Replica::kill);
    for replica in &mut replicas {
        replica.set_options(&["--cluster-id", cluster_id]);
        replica.start().await;
    }
    room.assert_all_messages_at(&replicas.each_ref()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_starts_with_the_present_members_in_peers() {
    let site = Site::new().await;
    let ([mut first], mut room) = site.cluster(&[]).await;
    let second = site.grow("add", 2, &first).await;
    first.kill();
    first.set_options(&["--peers", &peers(&[&first, &second])]);
    first.start().await;
    room.send(&first, "the same cluster").await;
    room.assert_all_messages_at(&[&first, &second]).await;
    assert!(!first.log().contains("admin move"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_that_has_missed_a_move_follows_the_moved_one() {
    let site = Site::new().await;
    let ([mut moved, mut second, mut absent], mut room) = site.cluster(&[]).await;
    absent.kill();
    moved.kill();
    second.kill();
    let _old_port = std::mem::replace(&mut moved.peer_port, Port::reserve());
    let peers = peers(&[&moved, &second, &absent]);
    for replica in [&mut moved, &mut second] {
        replica.set_options(&["--peers", &peers]);
        replica.start().await;
    }
    second.shows_error_of(moved.id, "admin move").await;
    record_address(&second, &moved).await;

    second.kill();
    absent.start().await;
    room.send(&moved, "the majority needs both").await;
    room.assert_all_messages_at(&[&moved, &absent]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replicas_swap_their_addresses() {
    let site = Site::new().await;
    let ([mut first, mut second, mut third], mut room) = site.cluster(&[]).await;
    for replica in [&mut first, &mut second, &mut third] {
        replica.kill();
    }
    std::mem::swap(&mut first.peer_port, &mut second.peer_port);
    let peers = peers(&[&first, &second, &third]);
    for replica in [&mut first, &mut second, &mut third] {
        replica.set_options(&["--peers", &peers]);
        replica.start().await;
    }
    for moved in [&first, &second] {
        third.shows_error_of(moved.id, "admin move").await;
        record_address(&third, moved).await;
        third.shows_no_error_of(moved.id).await;
    }
    room.send(&first, "after the swap").await;
    room.assert_all_messages_at(&[&first, &second, &third])
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sole_voter_at_a_new_address_gets_a_second_replica() {
    let site = Site::new().await;
    let ([mut first], mut room) = site.cluster(&[]).await;
    let status = first.status().await;
    let cluster_id = status["cluster_id"].as_str().expect("a name");
    first.kill();
    let _old_port = std::mem::replace(&mut first.peer_port, Port::reserve());
    first.set_options(&["--peers", &peers(&[&first]), "--cluster-id", cluster_id]);
    first.start().await;
    let second = site.grow("add", 2, &first).await;
    room.send(&second, "without `admin move`").await;
    room.assert_all_messages_at(&[&first, &second]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_move_to_a_wrong_address_shows_in_the_status() {
    let site = Site::new().await;
    let ([first, second, _third], _) = site.cluster(&[]).await;
    let wrong = Port::reserve();
    let command = format!("move {} --peer {}", second.id, wrong.address());
    first.admin(&command).await.exits_with(0);
    let right = format!("admin move {} --peer {}", second.id, second.peer());
    first.shows_error_of(second.id, &right).await;
}

//! Tests that mistakes in a cluster's set-up are named, and that the advice leads to a working
//! cluster.

use std::fs;

use super::replica::{Replica, leader, peers};
use super::room::Room;
use super::site::Site;
use crate::harness::Port;
use crate::runs::run;

const STRANGERS: &str = "may be a separate cluster";
const NEVER_LED: &str = "never had a leader";
const CAUSE: &str = "--peers differed";

async fn bootstrap(replica: &mut Replica, peers: &str) {
    replica.set_options(&["--peers", peers, "--bootstrap"]);
    replica.start().await;
}

async fn restart(replica: &mut Replica, peers: &str) {
    replica.kill();
    replica.set_options(&["--peers", peers]);
    replica.start().await;
}

fn move_away(replica: &mut Replica) {
    replica.kill();
    let aside = replica.data_dir.with_extension("old");
    fs::rename(&replica.data_dir, aside).expect("it exists");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_longer_peers_list_gets_a_warning_whose_advice_grows_the_cluster() {
    let site = Site::new().await;
    let ([mut first], mut room) = site.cluster(&[]).await;
    room.send(&first, "while it was alone").await;
    let mut others = [site.replica(2), site.replica(3)];
    let all = peers(&[&first, &others[0], &others[1]]);
    restart(&mut first, &all).await;
    for other in &mut others {
        bootstrap(other, &all).await;
    }
    for words in ["log: 2, 3.", STRANGERS, "--join", "admin add"] {
        assert!(first.log().contains(words), "no {words:?}");
    }

    others.iter_mut().for_each(move_away);
    let second = site.grow("add", 2, &first).await;
    room.assert_all_messages_at(&[&first, &second]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn past_members_in_peers_get_no_warning() {
    let site = Site::new().await;
    let ([mut first, second, mut third], _) = site.cluster(&[]).await;
    let all = peers(&[&first, &second, &third]);
    third.kill();
    let remove = format!("remove {}", third.id);
    first.admin(&remove).await.exits_with(0);
    restart(&mut first, &all).await;
    assert!(!first.log().contains(STRANGERS));

    first.kill();
    first.recover(&["--yes"]).await.exits_with(0);
    first.start().await;
    assert!(!first.log().contains(STRANGERS));
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_replica_that_never_had_a_leader_is_advised_to_bootstrap_again() {
    let site = Site::new().await;
    let [mut first, mut second, mut third] = [1, 2, 3].map(|id| site.replica(id));
    let right = peers(&[&first, &second, &third]);
    let unused = Port::reserve();
    let typo = right.replace(&second.peer(), &unused.address());
    bootstrap(&mut third, &typo).await;
    // The first replica sees the mismatch before it has a leader.
    bootstrap(&mut first, &right).await;
    first.logs(CAUSE).await;
    third.logs(CAUSE).await;
    first.shows_error_of(3, CAUSE).await;
    assert!(!first.admin("status").await.stdout.contains("admin replace"));
    bootstrap(&mut second, &right).await;
    let mut room = Room::create(&first).await;
    room.send(&first, "without the third replica").await;
    assert!(!first.log().contains(NEVER_LED));

    // A replica with data gets only the advice for a move.
    restart(&mut first, &typo).await;
    assert!(first.log().contains("admin move") && !first.log().contains(NEVER_LED));

    restart(&mut third, &right).await;
    assert!(third.log().contains("admin move") && third.log().contains(NEVER_LED));
    move_away(&mut third);
    bootstrap(&mut third, &right).await;
    room.assert_all_messages_at(&[&first, &second, &third])
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_refusal_after_localhost_keeps_its_advice_and_adds_the_cure() {
    let site = Site::new().await;
    let [mut first, second] = [1, 2].map(|id| site.replica(id));
    let right = peers(&[&first, &second]);
    bootstrap(&mut first, &right.replace("127.0.0.1", "localhost")).await;
    first.kill();
    first.set_options(&["--peers", &right]);
    first.spawn();
    let refused = first.ended().await.exits_with(1);
    refused.says(&[
        "add --cluster-id",
        NEVER_LED,
        "move its data directory away",
    ]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_majority_advises_to_replace_the_one_replica_with_another_cluster_id() {
    let site = Site::new().await;
    let [mut first, mut second, mut third] = [1, 2, 3].map(|id| site.replica(id));
    let right = peers(&[&first, &second, &third]);
    let alone = peers(&[&third]);
    bootstrap(&mut third, &alone).await;
    bootstrap(&mut first, &right).await;
    bootstrap(&mut second, &right).await;
    let mut room = Room::create(&first).await;
    room.send(&first, "without the third replica").await;
    let leader = leader(&[&first, &second]).await;
    leader.shows_error_of(3, "admin replace 3 --with").await;
    leader.shows_error_of(3, "not merged").await;

    third.kill();
    let new = site.joining(4, leader, &[]).await;
    let replace = format!("replace 3 --with 4 --peer {}", new.peer());
    leader.admin(&replace).await.exits_with(0);
    room.assert_all_messages_at(&[&first, &second, &new]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_url_in_peers_is_refused_only_for_another_replica_and_a_new_directory() {
    let site = Site::new().await;
    let [mut first, second] = [1, 2].map(|id| site.replica(id));
    let own_url = format!("1=http://{}", first.peer());
    let both = format!("{own_url},2=http://{}", second.peer());
    first.set_options(&["--peers", &both, "--bootstrap"]);
    first.spawn();
    let right_form = format!("write --peers {}", peers(&[&first, &second]));
    first.ended().await.exits_with(2).says(&[&right_form]);
    assert!(!first.data_dir.exists());

    bootstrap(&mut first, &own_url).await;
    assert!(
        first
            .log()
            .contains(&format!("write --peers 1={}", first.peer()))
    );
    restart(&mut first, &both).await;
    assert!(first.log().contains(&right_form));
    first.becomes_ready().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_port_for_peers_as_a_target_is_named() {
    const HINT: &str = "port for peers";
    let site = Site::new().await;
    let ([only], _) = site.cluster(&[]).await;
    let status = run(&["admin", "status", "--target", &only.peer()]).await;
    status.exits_with(1).says(&[HINT]);

    let mut new = site.replica(2);
    new.set_options(&["--join", &only.peer(), "--join-timeout", "1ms"]);
    new.spawn();
    new.ended().await.exits_with(1).says(&[HINT]);

    let closed = run(&["admin", "status", "--target", &new.peer()]).await;
    assert!(!closed.exits_with(1).stderr.contains(HINT));
}

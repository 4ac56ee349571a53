//! Tests `--join`, `admin add` and `admin replace` with the mistakes that people make.

use super::replica::peers;
use super::site::Site;
use crate::harness::Port;

#[tokio::test(flavor = "multi_thread")]
async fn a_new_replica_replaces_a_lost_one_at_its_address() {
    let site = Site::new().await;
    let ([first, mut second, mut lost], mut room) = site.cluster(&[]).await;
    room.send(&first, "before the loss").await;
    lost.lose_directory();
    let mut new = site.replica(4);
    std::mem::swap(&mut new.http_port, &mut lost.http_port);
    std::mem::swap(&mut new.peer_port, &mut lost.peer_port);
    new.set_options(&["--join", &first.url()]);
    new.start().await;

    let replace = format!("replace {} --with 4 --peer {}", lost.id, new.peer());
    first.admin(&replace).await.exits_with(0);
    assert!(first.row_of(lost.id).await.is_null());
    second.kill();
    room.send(&first, "the majority needs the new one").await;
    room.assert_all_messages_at(&[&first, &new]).await;
}

/// Without `--timeout`, the command would wait for 20 minutes, which is longer than a test waits for a command.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn add_says_why_the_peer_refuses_and_leaves_no_learner() {
    let site = Site::new().await;
    let ([first], _) = site.cluster(&[]).await;
    let new = site.joining(9, &first, &[]).await;
    let mut stranger = site.replica(4);
    stranger.set_options(&["--peers", &peers(&[&stranger]), "--bootstrap"]);
    stranger.start().await;

    for (id, address, why) in [
        (2, new.peer(), "this is 9"),
        (3, new.http_port.address(), "port for peers"),
        (4, stranger.peer(), "cluster"),
    ] {
        let refused = first.admin(&format!("add {id} --peer {address}")).await;
        refused.exits_with(1).says(&[why]);
        assert!(first.row_of(id).await.is_null(), "{id} is still a member");
    }
    let add = format!("add 9 --peer {}", new.peer());
    first.admin(&add).await.exits_with(0);
}

#[tokio::test(flavor = "multi_thread")]
async fn add_says_that_nothing_listens_at_a_wrong_port() {
    let site = Site::new().await;
    let ([first], _) = site.cluster(&[]).await;
    let unused = Port::reserve();
    let add = format!("add 2 --peer {} --timeout 2s", unused.address());
    let failed = first.admin(&add).await.exits_with(1);
    let failed = failed.says(&[&unused.address(), "stays a learner"]);
    assert!(!failed.stderr.contains("lacks"), "{failed:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_id_of_a_removed_replica_is_refused_with_an_empty_directory() {
    let site = Site::new().await;
    let ([first], _) = site.cluster(&[]).await;
    let mut second = site.grow("add", 2, &first).await;
    first.admin("remove 2").await.exits_with(0);
    second.lose_directory();
    second.spawn();
    second.ended().await.exits_with(2).says(&["new --id"]);

    // `--peers` does not ask the cluster, so this replica starts. It ends when a peer answers.
    let status = first.status().await;
    let cluster_id = status["cluster_id"].as_str().expect("a name");
    let peers = peers(&[&first, &second]);
    second.set_options(&["--peers", &peers, "--cluster-id", cluster_id, "--bootstrap"]);
    second.spawn();
    second.ended().await.exits_with(1).says(&["new --id"]);
    let add = format!("add 2 --peer {} --timeout 200ms", second.peer());
    first.admin(&add).await.exits_with(1).says(&["new ID"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn join_waits_for_a_cluster_that_is_not_up_yet() {
    let site = Site::new().await;
    let (mut first, mut new) = (site.replica(1), site.replica(2));
    let address = first.http_port.address();
    new.set_options(&["--join", &address, "--join-timeout", "200ms"]);
    new.spawn();
    new.ended().await.exits_with(1).says(&[&address]);

    new.set_options(&["--join", &address]);
    new.spawn();
    new.logs(&address).await;
    first.set_options(&["--peers", &peers(&[&first]), "--bootstrap"]);
    first.start().await;
    let add = format!("add 2 --peer {}", new.peer());
    first.admin(&add).await.exits_with(0);
    new.becomes_ready().await;
}

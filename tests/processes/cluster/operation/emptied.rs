//! Tests replicas that have lost their data directory, and start with `--bootstrap` as they did the first time.

use super::replica::{Replica, SHORT_SEGMENTS};
use super::room::Room;
use super::site::Site;

/// Waits until the replica ends because it knows of its loss.
async fn ends_as_lost(replica: &mut Replica) {
    let replace = format!("telegraft admin replace {}", replica.id);
    let ended = replica.ended().await.exits_with(1);
    ended.says(&["lost its data directory", &replace]);
}

/// The first command of this replica names no peer, so it starts a second cluster. It cannot know better until a peer dials.
#[tokio::test(flavor = "multi_thread")]
async fn an_emptied_first_replica_stops_for_good_and_deletes_nothing() {
    const STRAY: &str = "written before the first contact";
    let site = Site::new().await;
    let ([mut first], mut room) = site.cluster(&[SHORT_SEGMENTS]).await;
    let mut second = site.grow("add", 2, &first).await;
    let mut third = site.grow("add", 3, &first).await;
    room.send(&first, "before the loss").await;
    room.assert_all_messages_at(&[&second, &third]).await;
    second.kill();
    third.kill();
    first.lose_directory();
    first.start().await;
    Room::create(&first).await.send(&first, STRAY).await;

    second.start().await;
    third.start().await;
    ends_as_lost(&mut first).await;
    room.send(&second, "after the loss").await;
    room.assert_all_messages_at(&[&second, &third]).await;

    // It remembers the loss without a peer that tells it.
    second.kill();
    third.kill();
    let files = first.files();
    first.spawn();
    ends_as_lost(&mut first).await;
    first.has_files(&files);
    let mut windows = files.values().flat_map(|bytes| bytes.windows(STRAY.len()));
    assert!(windows.any(|window| window == STRAY.as_bytes()));
}

#[tokio::test(flavor = "multi_thread")]
async fn one_sound_voter_stops_an_emptied_majority() {
    let site = Site::new().await;
    let ([mut sound, mut b, mut c], mut room) = site.cluster(&[]).await;
    room.send(&sound, "before the loss").await;
    room.assert_all_messages_at(&[&sound, &b, &c]).await;
    sound.kill();
    b.lose_directory();
    c.lose_directory();
    b.start().await;
    c.start().await;
    Room::create(&b).await.send(&b, "a second cluster").await;

    sound.start().await;
    ends_as_lost(&mut b).await;
    ends_as_lost(&mut c).await;
    sound.stop().await;
    sound.recover(&["--yes"]).await.exits_with(0);
    sound.start().await;
    room.assert_all_messages_at(&[&sound]).await;
}

/// All replicas have started without their volumes. So the emptied ones know the first replica by its empty directory when
/// its volume comes back.
#[tokio::test(flavor = "multi_thread")]
async fn emptied_replicas_cannot_stop_a_sound_one() {
    let site = Site::new().await;
    let (mut replicas, mut room) = site.cluster::<3>(&[SHORT_SEGMENTS]).await;
    room.send(&replicas[0], "before the loss").await;
    room.assert_all_messages_at(&replicas.each_ref()).await;
    replicas.iter_mut().for_each(Replica::kill);
    let volume = replicas[0].files();
    for replica in &mut replicas {
        replica.lose_directory();
        replica.spawn();
    }
    Room::create(&replicas[0])
        .await
        .assert_all_messages_at(&replicas.each_ref())
        .await;

    let sound = &mut replicas[0];
    sound.restore(&volume);
    sound.start().await;
    sound.refuses_peers("wrong-directory").await;
    sound.stop().await;
    sound.recover(&["--yes"]).await.exits_with(0);
    sound.start().await;
    room.assert_all_messages_at(&[sound]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_learner_with_a_wrong_record_cannot_stop_a_voter() {
    let site = Site::new().await;
    let ([mut voter], mut room) = site.cluster(&[]).await;
    let mut learner = site.grow("add-learner", 2, &voter).await;
    learner.kill();
    learner.misremember(&voter);
    learner.start().await;
    learner.refuses_peers("wrong-directory").await;

    voter.stop().await;
    voter.start().await;
    room.send(&voter, "it still serves").await;
    room.assert_all_messages_at(&[&voter]).await;
}

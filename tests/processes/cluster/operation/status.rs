//! Tests what `admin status` and `admin digest` say about the members.

use super::site::Site;
use crate::harness::until;

#[tokio::test(flavor = "multi_thread")]
async fn status_shows_the_term_of_each_member() {
    let site = Site::new().await;
    let ([mut only], _) = site.cluster(&[]).await;
    // The restart begins a term that differs from the replica's id.
    only.kill();
    only.start().await;
    only.becomes_ready().await;
    let term = only.status().await["term"].clone();
    assert_eq!(only.row_of(1).await["term"], term);
    let table = only.admin("status").await.exits_with(0).stdout;
    let last_column = table
        .lines()
        .filter_map(|line| line.split_whitespace().last());
    let last_column: Vec<&str> = last_column.take(2).collect();
    assert_eq!(last_column, ["term", &term.to_string()], "{table}");
}

#[tokio::test(flavor = "multi_thread")]
async fn status_shows_a_hanging_disk() {
    let site = Site::with_hanging_disks().await;
    let ([first], mut room) = site.cluster(&[]).await;
    let hanging = site.grow("add-learner", 2, &first).await;
    site.hang(&hanging, ".log");
    room.send(&first, "the learner cannot sync this").await;
    first.shows_error_of(2, "disk hangs").await;
    site.mend(&hanging);
    first.shows_no_error_of(2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn digest_leaves_out_a_member_that_has_applied_nothing() {
    let site = Site::with_hanging_disks().await;
    let ([first], mut room) = site.cluster(&[]).await;
    let second = site.grow("add", 2, &first).await;
    room.send(&first, "something to compare").await;
    room.assert_all_messages_at(&[&first, &second]).await;
    let applied = second.status().await["applied_index"].as_u64();
    let empty = site.joining(3, &first, &[]).await;
    site.hang(&empty, ".log");
    let add = format!("add-learner 3 --peer {}", empty.peer());
    first.admin(&add).await.exits_with(0);
    until("the new member answers", async || {
        (first.row_of(3).await["applied_index"] == 0).then_some(())
    })
    .await;

    let digest = first.admin_json("digest").await;
    assert!(digest["index"].as_u64() >= applied, "{digest}");
    assert_eq!(digest["equal"], true, "{digest}");
    assert_eq!(digest["digests"].as_array().map(Vec::len), Some(2));
    assert_eq!(digest["left_out"][0]["id"], 3, "{digest}");
    let text = first.admin("digest").await;
    text.exits_with(0).says(&["left out"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn status_and_digest_fail_without_a_majority() {
    let site = Site::new().await;
    let ([first, mut second, mut third], mut room) = site.cluster(&[]).await;
    room.send(&first, "something to compare").await;
    room.assert_all_messages_at(&[&first, &second]).await;
    third.kill();
    room.send(&first, "two of three go on").await;
    first.admin("status").await.exits_with(0);
    first.admin("digest").await.exits_with(0);

    second.kill();
    first
        .status_when("it knows no leader", |status| status["leader"].is_null())
        .await;
    let status = first.admin("status").await.exits_with(1);
    status.says(&["No leader is known"]);
    let digest = first.admin("digest").await.exits_with(1);
    digest.says(&["Digests after entry", "1 of 3 voters"]);
}

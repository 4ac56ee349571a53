//! Tests `telegraft recover`.

use std::fs;
use std::os::unix::fs::{MetadataExt, chown};
use std::path::Path;
use std::process::Command;

use telegraft_test_support::skip;

use super::replica::{SHORT_SEGMENTS, leader};
use super::site::Site;
use crate::harness::BINARY;
use crate::runs::Running;

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_whose_log_is_behind_its_received_checkpoint_is_refused() {
    const KEPT: usize = 20;
    let site = Site::with_hanging_disks().await;
    let options = [SHORT_SEGMENTS, &format!("--retain-messages={KEPT}")];
    let ([first], mut room) = site.cluster(&options).await;
    room.send_long(&first, 2 * KEPT).await;
    let has_dropped = |status: &serde_json::Value| status["first_index"] != 1;
    first.status_when("it drops entries", has_dropped).await;
    let mut second = site.joining(2, &first, &[SHORT_SEGMENTS]).await;
    second.kill();
    let add = format!("add-learner 2 --peer {}", second.peer());
    first.admin(&add).await.exits_with(0);
    // These messages cause a checkpoint in which the second replica is a member.
    room.send_long(&first, KEPT / 2).await;
    // The kept messages need ten segments.
    site.hang(&second, "0000000004.log");
    second.start().await;
    second.logs("a checkpoint of replica").await;
    site.wait_for_hang(&second).await;
    second.kill();

    let before = second.files();
    for options in [&[][..], &["--yes"]] {
        let refused = second.recover(options).await;
        refused.exits_with(1).says(&["checkpoint"]);
        second.has_files(&before);
    }

    site.mend(&second);
    second.start().await;
    room.assert_newest_messages_at(&second, KEPT).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn without_yes_no_file_changes() {
    const LAST: &str = "the last message";
    let site = Site::new().await;
    let ([mut only], mut room) = site.cluster(&[SHORT_SEGMENTS]).await;
    room.send(&only, LAST).await;
    only.kill();
    let sound = only.files();

    let mut torn = sound.clone();
    let segment = torn.get_mut(Path::new("log/0000000001.log"));
    let segment = segment.expect("the first segment");
    // A batch ends with the text of its message.
    let mut windows = segment.windows(LAST.len());
    let start = windows.rposition(|window| window == LAST.as_bytes());
    segment[start.expect("the text") + LAST.len()..][..300].fill(0xa5);

    let mut littered = sound.clone();
    for name in ["checkpoint", "received", "next", "peers.json"] {
        for directory in ["", "log/"] {
            littered.insert(format!("{directory}{name}.tmp").into(), b"half".to_vec());
        }
    }

    let mut unlocked = sound.clone();
    unlocked.remove(Path::new("LOCK")).expect("a lock file");

    for files in [sound, torn, littered, unlocked] {
        only.restore(&files);
        let asked = only.recover(&[]).await;
        asked.exits_with(0).says(&["Nothing was changed"]);
        only.has_files(&files);
    }

    only.lose_directory();
    fs::create_dir(&only.data_dir).expect("it is made");
    only.recover(&[]).await.exits_with(1);
    only.has_files(&[].into());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_on_a_read_only_file_system_is_checked() {
    let can_mount = Command::new("unshare").args(["-rm", "true"]).output();
    if !can_mount.is_ok_and(|output| output.status.success()) {
        return skip("a read-only mount needs unshare and user namespaces");
    }
    let site = Site::new().await;
    let ([mut only], mut room) = site.cluster(&[SHORT_SEGMENTS]).await;
    room.send_long(&only, 5).await;
    only.stop().await;
    let writable = only.recover(&[]).await.exits_with(0);
    let script = r#"mount --bind -o ro "$1" "$1" && exec "$0" recover --data-dir "$1""#;
    let mut command = Command::new("unshare");
    command.args(["-rm", "sh", "-c", script, BINARY]);
    let read_only = Running::start(command.arg(&only.data_dir)).ended().await;
    assert_eq!(read_only.exits_with(0).stdout, writable.stdout);
}

#[tokio::test(flavor = "multi_thread")]
async fn root_leaves_all_files_to_their_owner() {
    const OWNER: u32 = 2500;
    let site = Site::new().await;
    let ([mut only], _) = site.cluster(&[SHORT_SEGMENTS]).await;
    only.stop().await;
    fs::remove_file(only.data_dir.join("LOCK")).expect("it exists");
    for name in only.files().into_keys().chain(["log".into()]) {
        if chown(only.data_dir.join(name), Some(OWNER), Some(OWNER)).is_err() {
            return skip("only root can give files away");
        }
    }
    only.recover(&["--yes"]).await.exits_with(0);
    for name in only.files().into_keys() {
        let metadata = only.data_dir.join(&name).metadata().expect("it exists");
        assert_eq!((metadata.uid(), metadata.gid()), (OWNER, OWNER), "{name:?}");
    }
}

/// The old replicas are a majority of the old members. They reach a later term than the survivor, and have a wrong record of
/// its directory too.
#[tokio::test(flavor = "multi_thread")]
async fn the_old_replicas_can_neither_overwrite_nor_stop_the_survivor() {
    let site = Site::new().await;
    let ([mut survivor, mut b, mut c], mut room) = site.cluster(&[]).await;
    room.send(&survivor, "before").await;
    room.assert_all_messages_at(&[&survivor, &b, &c]).await;
    for replica in [&mut survivor, &mut b, &mut c] {
        replica.kill();
    }
    survivor.recover(&["--yes"]).await.exits_with(0);
    survivor.start().await;
    room.send(&survivor, "after").await;
    let term = survivor.status().await["term"].as_u64();
    survivor.kill();

    c.misremember(&survivor);
    b.start().await;
    c.start().await;
    for next in [&b, &c, &b, &c] {
        let transfer = format!("transfer {}", next.id);
        next.admin(&transfer).await.exits_with(0);
    }
    let old = leader(&[&b, &c]).await;
    assert!(old.status().await["term"].as_u64() > term);
    let old_client = room.client(&[old]);
    let key = old_client.session().await.next_key();
    old_client.send(&key, "the old side").await;

    survivor.start().await;
    survivor.refuses_peers("wrong-cluster").await;
    room.send(&survivor, "still alone").await;
    room.assert_all_messages_at(&[&survivor]).await;
    let new = site.grow("add", 4, &survivor).await;
    room.assert_all_messages_at(&[&survivor, &new]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_old_segment_is_refused() {
    let site = Site::new().await;
    let ([mut only], mut room) = site.cluster(&[SHORT_SEGMENTS]).await;
    room.send_long(&only, 8).await;
    only.stop().await;
    let mut damaged = only.files();
    let segment = damaged.get_mut(Path::new("log/0000000001.log"));
    segment.expect("the first segment")[30_000] ^= 1;
    only.restore(&damaged);
    for options in [&[][..], &["--yes"]] {
        let refused = only.recover(options).await;
        refused.exits_with(1).says(&["corrupt log"]);
        only.has_files(&damaged);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_newest_segment_is_named_by_recover_and_at_the_start() {
    const MISSING: &str = "may be missing";
    let site = Site::new().await;
    let ([mut only], mut room) = site.cluster(&[SHORT_SEGMENTS]).await;
    room.send_long(&only, 5).await;
    only.stop().await;
    only.start().await;
    assert!(!only.log().contains(MISSING));
    only.stop().await;
    assert!(!only.recover(&[]).await.stderr.contains(MISSING));

    let mut copy = only.files();
    let segments = copy
        .keys()
        .filter(|name| name.extension() == Some("log".as_ref()));
    let newest = segments.max().expect("a segment").clone();
    copy.remove(&newest);
    let name = newest.to_string_lossy();
    for options in [&[][..], &["--yes"]] {
        only.restore(&copy);
        let recovered = only.recover(options).await;
        recovered.exits_with(0).says(&[&name, MISSING]);
    }
    only.restore(&copy);
    only.start().await;
    assert!(only.log().contains(&*name) && only.log().contains(MISSING));
    only.becomes_ready().await;
}

//! Tests that retention gives disk space back, also when the disk is full.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::process::Command;

use rustix::mount::{UnmountFlags, unmount};
use telegraft_cluster::env::{Disk, FsDisk};
use telegraft_test_support::skip;
use tempfile::TempDir;

use super::replica::{Replica, SHORT_SEGMENTS};
use super::room::LONG_BYTES;
use super::site::Site;
use crate::harness::until;

const DISK_MIB: u64 = 4;
/// More long messages than a disk can hold at once.
const MORE_THAN_FITS: usize = (DISK_MIB << 20) as usize / LONG_BYTES + 1;
/// Keeps five long messages.
const RETAIN: &str = "--retain-bytes=300kB";

/// Lets another file take the last byte of a replica's small disk.
fn fill_disk(replica: &Replica) {
    let mut filler = File::create(replica.data_dir.join("filler")).expect("a file");
    let mut zeros = io::Read::take(io::repeat(0), (DISK_MIB << 20) + 1);
    let error = io::copy(&mut zeros, &mut filler).expect_err("the disk is small");
    assert_eq!(error.kind(), ErrorKind::StorageFull);
}

/// How many removed files of its data directory a replica has open.
fn removed_but_open(replica: &Replica) -> usize {
    let open = fs::read_dir(format!("/proc/{}/fd", replica.pid())).expect("it runs");
    open.filter_map(|entry| fs::read_link(entry.ok()?.path()).ok())
        .filter(|path| path.starts_with(&replica.data_dir))
        .filter(|path| path.to_string_lossy().ends_with("(deleted)"))
        .count()
}

#[tokio::test(flavor = "multi_thread")]
async fn removed_segments_are_closed() {
    let site = Site::new().await;
    let ([only], mut room) = site.cluster(&[SHORT_SEGMENTS, RETAIN]).await;
    room.send_long(&only, 40).await;
    only.status_when("it drops most entries", |status| {
        status["first_index"].as_u64() > Some(20)
    })
    .await;
    until("no removed file is open", async || {
        (removed_but_open(&only) == 0).then_some(())
    })
    .await;
}

/// Fills the disks of `N` replicas with messages, and then to the last byte with another file. Retention must get writes going
/// again.
async fn retention_frees<const N: usize>() {
    let ids: Vec<u64> = (1..=N as u64).collect();
    let Some(site) = Site::with_small_disks(&ids, DISK_MIB).await else {
        return;
    };
    let (mut replicas, mut room) = site.cluster::<N>(&[SHORT_SEGMENTS]).await;
    room.send_until_full(&replicas[0], DISK_MIB).await;
    replicas.iter_mut().for_each(Replica::kill);
    for replica in &mut replicas {
        fill_disk(replica);
        replica.options.push(RETAIN.to_owned());
        replica.start().await;
    }
    for replica in &replicas {
        let what = "it drops entries, although no client writes";
        let has_dropped = |status: &serde_json::Value| status["first_index"] != 1;
        replica.status_when(what, has_dropped).await;
    }
    room.send_long(&replicas[0], MORE_THAN_FITS).await;
    for replica in &replicas {
        room.assert_newest_messages_at(replica, 3).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_with_retention_frees_a_full_disk() {
    retention_frees::<1>().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_with_retention_frees_the_full_disks_of_three_replicas() {
    retention_frees::<3>().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_starts_without_room_for_its_ballast() {
    let Some(site) = Site::with_small_disks(&[1], DISK_MIB).await else {
        return;
    };
    let ([mut only], mut room) = site.cluster(&[SHORT_SEGMENTS]).await;
    room.send_long(&only, 5).await;
    let ballast = only.data_dir.join("ballast");
    until("it has a ballast", async || ballast.exists().then_some(())).await;
    only.kill();
    fs::remove_file(&ballast).expect("it is removed");
    fill_disk(&only);

    only.start().await;
    room.assert_all_messages_at(&[&only]).await;
    fs::remove_file(only.data_dir.join("filler")).expect("it is removed");
    room.send_long(&only, 5).await;
    until("it has one again", async || ballast.exists().then_some(())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn admin_status_shows_a_full_disk() {
    let Some(site) = Site::with_small_disks(&[2], DISK_MIB).await else {
        return;
    };
    let ([first], mut room) = site.cluster(&[]).await;
    let full = site.joining(2, &first, &[SHORT_SEGMENTS]).await;
    let add = format!("add-learner 2 --peer {}", full.peer());
    first.admin(&add).await.exits_with(0);
    full.becomes_ready().await;
    fill_disk(&full);
    room.send_long(&first, 10).await;
    first.shows_error_of(2, "disk is full").await;
    let table = first.admin("status").await;
    table.exits_with(0).says(&["disk is full"]);

    fs::remove_file(full.data_dir.join("filler")).expect("it is removed");
    first.shows_no_error_of(2).await;
    room.assert_all_messages_at(&[&full]).await;
}

/// The ballast relies on the free space. The kernel's allocator is the reference.
#[test]
fn root_can_allocate_the_free_space_of_ext4_which_includes_the_reserved_blocks() {
    // ext4 keeps 2 % of the small disk for its metadata, and 16 MiB of the large one.
    for mib in [64, 1024] {
        let dir = TempDir::new().expect("a directory");
        let (image, disk) = (dir.path().join("image"), dir.path().join("disk"));
        fs::create_dir(&disk).expect("it is made");
        let file = File::create(&image).expect("a file");
        file.set_len(mib << 20).expect("it is sparse");
        let mut mkfs = Command::new("mkfs.ext4");
        let made = mkfs.args(["-q", "-b", "4096"]).arg(&image).status();
        let Ok(made) = made else {
            return skip("an ext4 image needs mkfs.ext4");
        };
        assert!(made.success());
        let mut mount = Command::new("mount");
        let mounted = mount.args(["-o", "loop"]).args([&image, &disk]).output();
        if !mounted.is_ok_and(|output| output.status.success()) {
            return skip("an ext4 image needs root and a loop device");
        }
        let found = rustix::fs::statvfs(&disk);
        let space = FsDisk.space(&disk);
        let filler = FsDisk.create(&disk.join("filler"));
        // The open file keeps the disk, so a failed assertion leaves no mount behind.
        unmount(&disk, UnmountFlags::DETACH).expect("it is mounted");

        let found = found.expect("a file system");
        let free = space.expect("it has a size").free_bytes;
        assert!(free > found.f_bavail * found.f_frsize, "{mib} MiB");
        let filler = filler.expect("a file");
        // The file's own extent tree takes a block.
        filler.allocate(free - 4096).expect("the space is free");
    }
}

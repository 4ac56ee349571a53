//! Tests restarts of a local cluster whose replicas have full disks.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::PathBuf;
use std::time::Duration;

use telegraft_cluster::node::MIN_SEGMENT_BYTES;
use telegraft_testbed::{LocalCluster, LocalOptions};
use tempfile::TempDir;

use super::copy_directory;
use crate::chat::Chat;
use crate::disks::disk_full::SmallDisk;
use crate::harness::{Slots, TIMEOUT, options, slot};

const DISK_MIB: u64 = 16;
const TEXT_BYTES: usize = 50_000;
/// So many messages need several segments.
const MESSAGES: usize = 8;

/// Three stopped replicas, each on a disk of its own. The fields are dropped in this order.
struct Lagging {
    options: LocalOptions,
    _disks: Vec<SmallDisk>,
    dir: TempDir,
    _slot: Slots,
}

impl Lagging {
    /// Returns a cluster in which replica 2 lacks messages of replica 1, and replica 3 lacks more. Returns `None`
    /// without the right to mount.
    async fn new() -> Option<Lagging> {
        let (dir, slot) = (TempDir::new().expect("a directory"), slot().await);
        let replica_dir = |id: u64| dir.path().join(format!("node-{id}"));
        let disks = (1..=3).map(|id| SmallDisk::mount_mib(&replica_dir(id), DISK_MIB));
        let disks = disks.collect::<Option<Vec<_>>>()?;
        let options = LocalOptions {
            segment_bytes: Some(MIN_SEGMENT_BYTES),
            ..options(dir.path(), 3)
        };
        let started = LocalCluster::start(options.clone()).await;
        let mut cluster = started.expect("it starts");
        let chat = Chat::new(vec![cluster.replicas()[0].url.clone()]).await;
        let (mut session, text) = (chat.session().await, "x".repeat(TEXT_BYTES));
        let mut send_many = async || {
            for _ in 0..MESSAGES {
                chat.send(&session.next_key(), &text).await;
            }
        };
        send_many().await;
        cluster.kill(3).await.expect("it ends");
        send_many().await;
        cluster.kill(2).await.expect("it ends");
        let copy = dir.path().join("copy");
        copy_directory(&replica_dir(2), &copy);
        cluster.restart(2).await.expect("it starts");
        send_many().await;
        cluster.kill_all().await.expect("they end");
        fs::remove_dir_all(replica_dir(2).join("log")).expect("it exists");
        copy_directory(&copy.join("."), &replica_dir(2));
        Some(Lagging {
            options: LocalOptions {
                needs_only_majority: true,
                // Only the full disks can end a start.
                ready_timeout: Duration::from_secs(3600),
                ..options
            },
            _disks: disks,
            dir,
            _slot: slot,
        })
    }

    fn replica_dir(&self, id: u64) -> PathBuf {
        self.dir.path().join(format!("node-{id}"))
    }

    fn fill_disk(&self, id: u64) {
        // A start would free the space of a spare segment.
        let _ = fs::remove_file(self.replica_dir(id).join("log/next.tmp"));
        let mut filler = File::create(self.replica_dir(id).join("filler")).expect("a file");
        let mut zeros = io::repeat(0).take(DISK_MIB << 20);
        io::copy(&mut zeros, &mut filler).expect_err("the disk is small");
    }

    async fn start(&self) -> Result<(), String> {
        let starting = LocalCluster::start(self.options.clone());
        let started = tokio::time::timeout(TIMEOUT, starting).await;
        let cluster = started
            .expect("the start ends")
            .map_err(|error| error.to_string())?;
        // A full disk has no space for the record of a clean stop.
        cluster.stop().await.expect("they stop cleanly");
        Ok(())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn one_full_follower_stops_no_start() {
    let Some(lagging) = Lagging::new().await else {
        return;
    };
    lagging.fill_disk(2);
    assert_eq!(lagging.start().await, Ok(()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_names_the_full_disks_of_a_majority_and_retention_frees_them() {
    let Some(mut lagging) = Lagging::new().await else {
        return;
    };
    lagging.fill_disk(2);
    lagging.fill_disk(3);
    let error = lagging.start().await.expect_err("no majority has space");
    let is_named = |id| error.contains(&*lagging.replica_dir(id).to_string_lossy());
    assert_eq!([1, 2, 3].map(is_named), [false, true, true], "{error}");
    assert!(error.contains("--retain-bytes"), "{error}");

    lagging.options.retention.messages = Some(1);
    assert_eq!(lagging.start().await, Ok(()));
}

//! Tests replicas on full file systems: tmpfs with a size that the test sets. This needs the right
//! to mount; without it the tests print `SKIPPED` and check nothing.

use std::ffi::CString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::mount::{MountFlags, UnmountFlags, mount, mount_remount, unmount};
use serde_json::json;
use telegraft_test_support::skip;
use tempfile::TempDir;

use crate::chat::{Chat, Sent, get, post};
use crate::harness::{Cluster, TIMEOUT, slot, until};
use crate::runs::{Results, Running, due, file, path_in, run, telegraft};

/// Room for a log's first segment (32 MiB) and a replica's other files, but not for a second
/// segment.
const SMALL_MIB: u64 = 40;
/// Room for several more segments.
const LARGE_MIB: u64 = 200;
/// The size of a message in bytes. The limit for a request body, including its JSON, is 64 KiB.
const TEXT_BYTES: usize = 60_000;
/// More messages than `SMALL_MIB` has room for.
const MAX_MESSAGES: usize = 1000;

/// A file system in memory. Dropping it unmounts the file system.
pub(crate) struct SmallDisk(PathBuf);

impl SmallDisk {
    /// Mounts a small file system at `path`, or returns `None` if that is not allowed.
    pub(crate) fn mount(path: &Path) -> Option<SmallDisk> {
        SmallDisk::mount_mib(path, SMALL_MIB)
    }

    /// The same, with a size in MiB.
    pub(crate) fn mount_mib(path: &Path, mib: u64) -> Option<SmallDisk> {
        std::fs::create_dir_all(path).expect("a directory to mount on");
        let size = size(mib);
        match mount("tmpfs", path, "tmpfs", MountFlags::empty(), &*size) {
            Ok(()) => Some(SmallDisk(path.to_owned())),
            Err(error) => {
                skip(format!(
                    "a full disk needs the right to mount a tmpfs: {error}"
                ));
                None
            }
        }
    }

    fn make_room(&self) {
        let size = size(LARGE_MIB);
        mount_remount(&self.0, MountFlags::empty(), &*size).expect("it can be made larger");
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // A detached mount disappears even if a replica still uses it.
        if let Err(error) = unmount(&self.0, UnmountFlags::DETACH) {
            eprintln!("{} stays mounted: {error}", self.0.display());
        }
    }
}

fn size(mib: u64) -> CString {
    CString::new(format!("size={mib}m")).expect("a number has no zero byte")
}

/// Three replicas, some of them on a small disk. The fields are dropped in this order.
struct Setup {
    cluster: Cluster,
    disks: Vec<SmallDisk>,
}

async fn start(small: &[u64]) -> Option<Setup> {
    let slot = slot().await;
    let dir = TempDir::new().expect("a directory for the cluster");
    let disks = small
        .iter()
        .map(|id| SmallDisk::mount(&dir.path().join(format!("node-{id}"))))
        .collect::<Option<Vec<_>>>()?;
    let cluster = Cluster::start_in(dir, 3, slot).await;
    Some(Setup { cluster, disks })
}

/// A large text that contains `number`.
fn text(number: usize) -> String {
    format!("{number:<TEXT_BYTES$}")
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn replicas_with_full_disks_refuse_writes_and_serve_reads_until_there_is_room() {
    let Some(Setup { cluster, disks }) = start(&[1, 2, 3]).await else {
        return;
    };
    let chat = Chat::new(cluster.urls()).await;
    let mut session = chat.session().await;
    let leader = cluster.leader().await;
    let path = format!("{}{}", cluster.replica(leader).url, chat.messages_path());

    let mut sent = Vec::new();
    let mut unknown = Vec::new();
    let refused = loop {
        assert!(sent.len() < MAX_MESSAGES, "the disk never runs full");
        let (key, text) = (session.next_key(), text(sent.len()));
        let answer = post(&chat.http, &path, Some(&key), &chat.message(&text)).await;
        let answer = answer.expect("the leader answers");
        match answer.status {
            201 => sent.push(Sent {
                key,
                text,
                seq: answer.number("seq"),
            }),
            // The write was in progress when the disks became full.
            504 => unknown.push((key, text)),
            _ => break answer,
        }
    };
    assert_eq!(refused.status, 503, "{refused:?}");
    assert_eq!(refused.problem(), "disk-full", "{refused:?}");

    // Every replica can still read all acknowledged messages. The leader stays the same, because
    // heartbeats need no disk space.
    for url in cluster.urls() {
        let texts = chat.read(&url).await;
        assert!(texts.len() <= sent.len() + unknown.len());
        for Sent { seq, text, .. } in &sent {
            let found = &texts[*seq as usize - 1];
            assert!(found == text, "message {seq} is lost on {url}");
        }
    }
    let user = json!({"name": "bertha"});
    let url = format!("{}/v1/users", cluster.replica(leader).url);
    let other = post(&chat.http, &url, None, &user).await;
    assert_eq!(other.expect("it answers").problem(), "disk-full");
    assert_eq!(cluster.leader().await, leader);

    disks.iter().for_each(SmallDisk::make_room);
    for (key, text) in unknown {
        sent.push(chat.send(&key, &text).await);
    }
    for number in 0..10 {
        let (key, text) = (session.next_key(), format!("there is room, {number}"));
        sent.push(chat.send(&key, &text).await);
    }
    chat.holds_exactly(&sent).await;
    cluster.local.stop().await.expect("it stops cleanly");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn a_follower_with_a_full_disk_delays_no_write_and_catches_up_later() {
    let Some(Setup { mut cluster, disks }) = start(&[2]).await else {
        return;
    };
    let chat = Chat::new(cluster.urls()).await;
    let mut session = chat.session().await;
    // Makes sure that the replica with the small disk is a follower.
    until("another replica leads", async || {
        if cluster.leader().await != 2 {
            return Some(());
        }
        cluster.local.kill(2).await.expect("it is killed");
        cluster.leader().await;
        cluster.local.restart(2).await.expect("it starts again");
        None
    })
    .await;

    // Slightly more than fits on the small disk.
    let mut sent = Vec::new();
    let messages = (SMALL_MIB << 20) as usize / TEXT_BYTES;
    for number in 0..messages {
        sent.push(chat.send(&session.next_key(), &text(number)).await);
    }
    let url = cluster.replica(2).url;
    let have = async || {
        chat.try_read(&url, "local")
            .await
            .map_or(0, |texts| texts.len())
    };
    // A follower may apply entries before they are durable, so its reads do not show a full disk.
    let has_stored_all = async || {
        let leader = cluster.replica(cluster.leader().await).url;
        let status = get(&chat.http, &format!("{leader}/v1/status")).await.ok()?;
        let peers = status.body["peers"].as_array()?;
        let follower = peers.iter().find(|peer| peer["id"] == 2)?;
        Some(follower["match_index"].as_u64()? >= status.number("last_index"))
    };
    let is_stored = until("the leader reports on the follower", &has_stored_all).await;
    assert!(!is_stored, "its disk is full");

    disks[0].make_room();
    until("the follower has caught up", async || {
        (has_stored_all().await? && have().await == sent.len()).then_some(())
    })
    .await;
    chat.holds_exactly(&sent).await;
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_run_that_fills_the_disk_ends_the_suite_and_a_resume_with_more_space_repeats_it() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let Some(disk) = SmallDisk::mount(&dir.path().join("disk")) else {
        return;
    };
    let out = path_in(dir.path(), "disk/out");
    // The second run writes 49 MB, which needs a second segment.
    let bench = "bench send-only --replicas 1 --message-bytes 64,32KiB,128 --rate 500 --duration 3s --warmup 0s --out";
    let arguments: Vec<&str> = bench.split(' ').chain([out.as_str()]).collect();
    let running = Running::start(&mut telegraft(&arguments));
    let ended = running.ended_within(2 * TIMEOUT).await.exits_with(1);
    let ended = ended.says(&["the disk is full", "bench --resume"]);

    let results = Results::open(&out);
    let [first, second] = results.runs()[..] else {
        panic!("the suite did not end after its second run: {ended:?}");
    };
    assert_eq!(results.row(first, "all").audit.as_str(), "ok");
    let report = results.text("report.md");
    assert!(report.contains("The disk was full"), "{report}");
    for text in [&ended.stdout, &ended.stderr, &report] {
        assert!(
            !text.to_lowercase().contains("overloaded") && !text.contains("more connections"),
            "{text}"
        );
    }
    let data = format!("{out}/data/{second}");
    ended.says(&[&format!("Remove the replicas' data: {data}\n")]);

    std::fs::remove_dir_all(&data).expect("the data was kept");
    disk.make_room();
    run(&["bench", "--resume", &out]).await.exits_by_schedule();
    let resumed = Results::open(&out);
    assert_eq!(resumed.runs().len(), 3);
    assert_eq!(resumed.row(first, "all"), results.row(first, "all"));
    assert_eq!(resumed.row(second, "all").audit.as_str(), "ok");
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_full_disk_ends_find_max_and_the_finished_searches_stay() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    // A probe needs two segments on each replica, so only that of a single replica fits.
    let Some(_disk) = SmallDisk::mount_mib(&dir.path().join("disk"), 90) else {
        return;
    };
    let out = path_in(dir.path(), "disk/out");
    let find_max = "find-max send-only --replicas 1,2 --message-bytes 32KiB --start-rate 250 --max-rate 250 --repeats 1 \
                    --slo-p99 10s --duration 5s --warmup 0s --format json --out";
    let arguments: Vec<&str> = find_max.split(' ').chain([out.as_str()]).collect();
    let running = Running::start(&mut telegraft(&arguments));
    let ended = running.ended_within(4 * TIMEOUT).await.exits_with(1);
    let ended = ended.says(&["the disk is full", "Remove the replicas' data"]);
    assert!(!ended.stderr.contains("resume"), "{ended:?}");

    let output: serde_json::Value = serde_json::from_str(&ended.stdout).expect("JSON");
    let searches = &output["searches"];
    assert!(searches[0]["max_rate_per_s"].is_number(), "{ended:?}");
    assert!(searches[1]["max_rate_per_s"].is_null(), "{ended:?}");
    assert!(Path::new(&out).join("report.md").exists());
}

#[tokio::test]
#[ignore = "slow: CI runs it"]
async fn a_disk_that_has_space_again_does_not_end_a_run_within_its_limit_on_errors() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let Some(disk) = SmallDisk::mount(&dir.path().join("disk")) else {
        return;
    };
    let out = path_in(dir.path(), "disk/out");
    let workload = format!(
        "max_errors = 0.9\n{}",
        include_str!("../../../workloads/send-only.toml")
    );
    let workload = file(dir.path(), "tolerant.toml", &workload);
    // The first segment is full after less than 6 s.
    let options = "--replicas 1 --message-bytes 60000 --rate 100 --duration 24s --warmup 0s";
    let mut arguments = vec!["bench", &workload, "--out", &out];
    arguments.extend(options.split(' '));
    let running = Running::start(&mut telegraft(&arguments));
    until("the disk is full", async || {
        let mut clusters = std::fs::read_dir(format!("{out}/data")).ok()?;
        let log = clusters.next()?.ok()?.path().join("node-1.log");
        let log = std::fs::read_to_string(log).ok()?;
        log.contains("disk is full").then_some(())
    })
    .await;
    // The outage outlasts an operation's time limit of 10 s, so that some operations fail.
    tokio::time::sleep(Duration::from_secs(12)).await;
    disk.make_room();

    let ended = running.ended_within(2 * TIMEOUT).await.exits_by_schedule();
    let results = Results::open(&out);
    let row = results.only();
    assert!(row.ok < due(row), "{row:?}");
    assert!(!row.has_full_disk(), "{ended:?}");
    assert_eq!(row.audit.as_str(), "ok");
}

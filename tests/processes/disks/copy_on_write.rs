//! Tests replicas on a full copy-on-write file system: btrfs in an image that the test mounts. This
//! needs root and `mkfs.btrfs`; without them the test prints `SKIPPED` and checks nothing.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Command;

use rustix::process::geteuid;
use telegraft_test_support::{has_program, skip};
use telegraft_testbed::{LocalCluster, LocalOptions};
use tempfile::TempDir;

use crate::chat::{Chat, post};
use crate::harness::{Cluster, options, slot};

/// btrfs needs at least about 110 MiB.
const IMAGE_BYTES: u64 = 160 << 20;
const SEGMENT_BYTES: u64 = 1 << 20;
const TEXT_BYTES: usize = 10_000;
/// More messages than fit into two segments: the one in use and the one that is allocated in
/// advance.
const MAX_MESSAGES: u64 = 3 * SEGMENT_BYTES / TEXT_BYTES as u64;

/// A mounted image. Dropping it unmounts the image.
struct Image(PathBuf);

fn run(program: &str, arguments: &[&Path]) -> Result<(), String> {
    let output = Command::new(program).args(arguments).output();
    let output = output.map_err(|error| format!("{program}: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    Err(format!("{program}: {}", stderr.trim()))
}

impl Image {
    fn mount(dir: &Path) -> Result<Image, String> {
        let (image, place) = (dir.join("image"), dir.join("mounted"));
        let file = File::create(&image).and_then(|file| file.set_len(IMAGE_BYTES));
        file.expect("a sparse file");
        fs::create_dir(&place).expect("a directory to mount on");
        run("mkfs.btrfs", &[&image]).expect("the image is formatted");
        run("mount", &["-o".as_ref(), "loop".as_ref(), &image, &place])?;
        Ok(Image(place))
    }

    /// Writes a file until nothing more fits, not even a small block.
    fn fill(&self) -> PathBuf {
        let path = self.0.join("filler");
        let mut file = File::create(&path).expect("a file");
        // With compression, zeros would take no space.
        let bytes: Vec<u8> = (0..1_u32 << 18).flat_map(u32::to_le_bytes).collect();
        for piece in [bytes.len(), 4096, 512] {
            loop {
                match file.write(&bytes[..piece]) {
                    Ok(_) => {}
                    Err(error) if error.kind() == io::ErrorKind::StorageFull => break,
                    Err(error) => panic!("{error}"),
                }
            }
            // Delayed writes may need less space than was reserved for them.
            let _ = file.sync_all();
        }
        path
    }
}

impl Drop for Image {
    fn drop(&mut self) {
        if let Err(error) = run("umount", &[&self.0]) {
            println!("{} stays mounted: {error}", self.0.display());
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn replicas_on_a_full_btrfs_keep_running_and_refuse_writes_until_there_is_room() {
    if !geteuid().is_root() {
        return skip("mounting an image needs root");
    }
    if !has_program("mkfs.btrfs") || !has_program("mount") {
        return;
    }
    let slot = slot().await;
    let outer = TempDir::new().expect("a directory for the image");
    let image = match Image::mount(outer.path()) {
        Ok(image) => image,
        Err(missing) => return skip(format!("btrfs cannot be mounted: {missing}")),
    };
    let dir = TempDir::new_in(&image.0).expect("a directory for the cluster");
    let local = LocalCluster::start(LocalOptions {
        segment_bytes: Some(SEGMENT_BYTES),
        ..options(dir.path(), 3)
    });
    let local = local.await.expect("the cluster starts");
    let cluster = Cluster { local, dir, slot };
    let chat = Chat::new(cluster.urls()).await;
    let mut session = chat.session().await;
    let mut sent = vec![chat.send(&session.next_key(), "there is room").await];

    let filler = image.fill();
    let leader = cluster.leader().await;
    let path = format!("{}{}", cluster.replica(leader).url, chat.messages_path());
    let mut open = Vec::new();
    loop {
        assert!(
            open.len() as u64 <= MAX_MESSAGES,
            "the disk never runs full"
        );
        let (key, text) = (session.next_key(), format!("{:<TEXT_BYTES$}", open.len()));
        let answer = post(&chat.http, &path, Some(&key), &chat.message(&text)).await;
        let answer = answer.expect("the leader answers");
        match answer.status {
            201 | 504 => open.push((key, text)),
            _ => {
                assert_eq!(answer.problem(), "disk-full", "{answer:?}");
                break;
            }
        }
    }
    assert!(
        open.len() > 10,
        "what is allocated can be written: {}",
        open.len()
    );
    assert_eq!(cluster.local.ended(), []);
    assert!(!chat.read(&cluster.replica(leader).url).await.is_empty());

    fs::remove_file(filler).expect("it is removed");
    // Messages that were acknowledged get the same answer again.
    for (key, text) in open {
        sent.push(chat.send(&key, &text).await);
    }
    sent.push(chat.send(&session.next_key(), "there is room again").await);
    chat.holds_exactly(&sent).await;
    assert_eq!(cluster.local.ended(), []);
    cluster.local.stop().await.expect("it stops cleanly");
}

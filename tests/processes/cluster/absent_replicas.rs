//! Tests restarts of `telegraft cluster --data-dir` after replicas have lost their data.

mod by_hand;
mod first_start;
mod full_disks;
mod newest_log;
mod restores;

use std::fs::{self, File};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Command;

use rustix::process::Signal;
use telegraft_cluster::node::cluster_in;
use telegraft_testbed::{LocalCluster, LocalError, LocalOptions};
use tempfile::TempDir;

use crate::chat::{Chat, Sent};
use crate::disks::damage::{find, flip_a_bit, segments};
use crate::harness::{BINARY, Slots, TIMEOUT, is_running, options, slot, until};
use crate::launched::Launched;
use crate::runs::{Ended, file, install, path_in, run};

/// A cluster of three founders that has acknowledged some messages.
struct Stored {
    dir: TempDir,
    chat: Chat,
    sent: Vec<Sent>,
    _slot: Slots,
}

impl Stored {
    /// Returns the cluster after a clean stop.
    async fn stopped() -> Stored {
        let (stored, launched) = Stored::running().await;
        stop(launched).await;
        stored
    }

    async fn running() -> (Stored, Launched) {
        let dir = TempDir::new().expect("a directory");
        let launched = Launched::start(&["--data-dir", &path_in(dir.path(), "data")]).await;
        let chat = Chat::new(urls(&launched)).await;
        let mut session = chat.session().await;
        let mut sent = Vec::new();
        for text in ["first message", "second message", "third message"] {
            sent.push(chat.send(&session.next_key(), text).await);
            // Each replica then has the message in a batch of its own, which is no torn end of its log.
            chat.holds_exactly(&sent).await;
        }
        let stored = Stored {
            dir,
            chat,
            sent,
            _slot: slot().await,
        };
        (stored, launched)
    }

    fn data_dir(&self) -> String {
        path_in(self.dir.path(), "data")
    }

    fn replica_dir(&self, id: u64) -> PathBuf {
        self.dir.path().join(format!("data/node-{id}"))
    }

    fn empty(&self, id: u64) {
        fs::remove_dir_all(self.replica_dir(id)).expect("it exists");
    }

    /// Corrupts a replica's log, and returns the segment.
    fn corrupt(&self, id: u64) -> PathBuf {
        let (segment, offset) = find(&self.replica_dir(id), "first message", false);
        flip_a_bit(&segment, offset);
        segment
    }

    /// Moves a replica's directory out of the data directory, and returns its new path.
    fn move_away(&self, id: u64) -> PathBuf {
        let aside = self.dir.path().join(format!("old-{id}"));
        fs::rename(self.replica_dir(id), &aside).expect("it exists");
        aside
    }

    /// Copies the directory of a stopped replica.
    fn back_up(&self, id: u64) {
        copy_directory(&self.replica_dir(id), &self.dir.path().join("backup"));
    }

    /// Restores the backup of replica `id` as the manual says. Returns the replicas that it has
    /// moved away.
    async fn restore(&self, id: u64) -> Vec<u64> {
        let mut moved: Vec<u64> = (1..=9).collect();
        moved.retain(|id| self.replica_dir(*id).exists());
        for id in &moved {
            self.move_away(*id);
        }
        fs::rename(self.dir.path().join("backup"), self.replica_dir(id)).expect("it exists");
        let restored = self.replica_dir(id).display().to_string();
        let recover = ["recover", "--data-dir", &restored, "--yes"];
        run(&recover).await.exits_with(0);
        moved
    }

    /// Puts the directories that were moved away back, in place of the present ones.
    fn put_back(&self, ids: &[u64]) {
        for id in ids {
            if self.replica_dir(*id).exists() {
                self.empty(*id);
            }
            let aside = self.dir.path().join(format!("old-{id}"));
            fs::rename(aside, self.replica_dir(*id)).expect("it exists");
        }
    }

    /// Starts the replicas `ids`, replaces `old`, sends a message, and stops the cluster.
    async fn replace(&mut self, ids: &[u64], old: u64) {
        let launched = self.serves_with(ids).await;
        let (id, targets) = (old.to_string(), launched.targets());
        let replace = ["admin", "replace", &id, "--target", &targets];
        run(&replace).await.exits_with(0);
        self.wait_until_removed(old).await;
        let key = self.chat.session().await.next_key();
        let text = "after the replacement";
        self.sent.push(self.chat.send(&key, text).await);
        // The majority may be the other voters, and a backup of the new replica needs the message.
        let newest = (1..=9).rfind(|id| self.replica_dir(*id).exists());
        let new = self.replica_dir(newest.expect("a replica has joined"));
        until("the new replica has stored the message", async || {
            log_has(&new, text).then_some(())
        })
        .await;
        stop(launched).await;
    }

    /// Lets replicas 1 and 2 lose their data and bootstrap again with the same id, while replica 3 and its directory are away.
    async fn bootstrap_majority_again(&self) {
        let cluster_id = cluster_in(&self.replica_dir(3)).expect("it is readable");
        self.empty(1);
        self.empty(2);
        self.move_away(3);
        // Unlike the command, the library bootstraps every founder.
        let options = LocalOptions {
            binary: self.binary_with_slow_replica("exec sleep 600"),
            cluster_id,
            ..self.options()
        };
        let cluster = LocalCluster::start(options)
            .await
            .expect("two of three serve");
        cluster.kill_all().await.expect("they are killed");
        self.put_back(&[3]);
    }

    /// Returns a binary with which replica 3 first runs the shell command `delay`, as if its log were long.
    fn binary_with_slow_replica(&self, delay: &str) -> PathBuf {
        let text = format!("#!/bin/sh\n[ \"$3\" = 3 ] && {delay}\nexec '{BINARY}' \"$@\"\n");
        let binary = self.dir.path().join("slow");
        install(file(self.dir.path(), "slow.sh", &text), &binary);
        binary
    }

    /// Starts the cluster as the command does, with [`Stored::binary_with_slow_replica`].
    async fn start_with_slow_replica(&self, delay: &str) -> Result<LocalCluster, LocalError> {
        LocalCluster::start(LocalOptions {
            binary: self.binary_with_slow_replica(delay),
            needs_only_majority: true,
            ..self.options()
        })
        .await
    }

    fn options(&self) -> LocalOptions {
        options(Path::new(&self.data_dir()), 3)
    }

    /// Starts the cluster, and checks that exactly the replicas `ids` serve all messages.
    async fn serves_with(&mut self, ids: &[u64]) -> Launched {
        let stderr = File::create(self.dir.path().join("stderr")).expect("it is created");
        let arguments = ["--data-dir", &self.data_dir()];
        let launched = Launched::start_replicas(ids.len(), &arguments, stderr.into()).await;
        let started: Vec<u64> = launched.replicas.iter().map(|replica| replica.id).collect();
        assert_eq!(started, ids);
        self.chat.urls = urls(&launched);
        self.chat.holds_exactly(&self.sent).await;
        launched
    }

    fn stderr(&self) -> String {
        fs::read_to_string(self.dir.path().join("stderr")).expect("it exists")
    }

    /// Runs the command that the cluster has advised.
    async fn follow_advice(&self) {
        let command = until("the advice is printed", async || {
            let stderr = self.stderr();
            let (_, advice) = stderr.split_once("terminal:\n  telegraft ")?;
            Some(advice.split_once('\n')?.0.to_owned())
        })
        .await;
        let arguments: Vec<&str> = command.split(' ').collect();
        run(&arguments).await.exits_with(0);
    }

    /// Waits until the launcher has recorded that a replica is no member any more.
    async fn wait_until_removed(&self, id: u64) {
        until("cluster.json has the removal", async || {
            let text = fs::read(self.dir.path().join("data/cluster.json")).ok()?;
            let layout: serde_json::Value = serde_json::from_slice(&text).ok()?;
            let removed = layout["removed"].as_array()?;
            removed.contains(&id.into()).then_some(())
        })
        .await;
    }

    async fn refuses_to_start(&self) -> Ended {
        let ended = run(&["cluster", "--data-dir", &self.data_dir()]).await;
        assert_eq!(ended.stdout, "");
        ended.exits_with(1)
    }
}

fn urls(launched: &Launched) -> Vec<String> {
    let replicas = launched.replicas.iter();
    replicas.map(|replica| replica.url.clone()).collect()
}

fn copy_directory(from: &Path, to: &Path) {
    let copied = Command::new("cp").arg("-a").args([from, to]).status();
    assert!(copied.expect("it is in coreutils").success());
}

fn log_has(replica_dir: &Path, text: &str) -> bool {
    segments(replica_dir).into_iter().any(|segment| {
        let bytes = fs::read(segment).expect("a segment");
        let mut windows = bytes.windows(text.len());
        windows.any(|window| window == text.as_bytes())
    })
}

async fn stop(mut launched: Launched) {
    launched.signal(Signal::TERM);
    assert_eq!(launched.ended().await, Some(0));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_cluster_starts_without_a_lost_replica_and_its_advice_replaces_it() {
    let mut stored = Stored::stopped().await;
    stored.empty(1);
    stop(stored.serves_with(&[2, 3]).await).await;
    assert!(stored.stderr().contains("there is no data directory"));

    let launched = stored.serves_with(&[2, 3]).await;
    stored.follow_advice().await;
    stored.wait_until_removed(1).await;
    stop(launched).await;
    assert!(!stored.replica_dir(1).exists());
    stop(stored.serves_with(&[2, 3, 4]).await).await;

    // A replica that has joined can be lost too.
    stored.empty(4);
    let launched = stored.serves_with(&[2, 3]).await;
    stored.follow_advice().await;
    stop(launched).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_command_starts_without_a_corrupt_replica_and_its_log_stays() {
    let mut stored = Stored::stopped().await;
    let segment = stored.corrupt(3);
    let before = fs::read(&segment).expect("it exists");

    let started = LocalCluster::start(stored.options()).await;
    let error = started.expect_err("the library needs all replicas");
    assert!(
        error.to_string().contains("replica 3 has stopped"),
        "{error}"
    );

    let launched = stored.serves_with(&[1, 2]).await;
    stored.follow_advice().await;
    stop(launched).await;
    let stderr = stored.stderr();
    assert!(stderr.contains(&*segment.to_string_lossy()), "{stderr}");
    assert!(fs::read(&segment).expect("it exists") == before);
}

#[tokio::test(flavor = "multi_thread")]
async fn two_emptied_replicas_and_a_corrupt_one_never_start() {
    let stored = Stored::stopped().await;
    stored.empty(1);
    stored.empty(2);
    stored.corrupt(3);
    for _ in 0..2 {
        stored.refuses_to_start().await.says(&["No majority"]);
        assert!(!stored.replica_dir(1).exists() && !stored.replica_dir(2).exists());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn emptied_replicas_that_have_bootstrapped_again_are_no_majority_and_the_advice_restores() {
    let mut stored = Stored::stopped().await;
    stored.back_up(3);
    stored.bootstrap_majority_again().await;
    stored.corrupt(3);
    let refused = stored.refuses_to_start().await;
    refused.says(&["cannot be used", "Move all node-<id> directories out"]);

    stored.restore(3).await;
    let launched = stored.serves_with(&[3]).await;
    stored.wait_until_removed(1).await;
    stored.wait_until_removed(2).await;
    stop(launched).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn emptied_replicas_wait_for_a_replica_that_finds_its_corruption_late() {
    let stored = Stored::stopped().await;
    stored.bootstrap_majority_again().await;
    // The launcher would refuse this directory at once, so it appears only after the decision.
    stored.corrupt(3);
    let (aside, place) = (stored.move_away(3), stored.replica_dir(3));
    let delay = format!("sleep 8 && mv '{}' '{}'", aside.display(), place.display());
    let started = stored.start_with_slow_replica(&delay).await;
    let error = started.expect_err("the majority is empty").to_string();
    assert!(error.contains("have not met"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_majority_with_its_data_does_not_wait_for_a_slow_replica() {
    let mut stored = Stored::stopped().await;
    // After a run without it, replica 3 does not have the newest log, for which the start would wait.
    stored.move_away(3);
    stop(stored.serves_with(&[1, 2]).await).await;
    stored.put_back(&[3]);
    let starting = stored.start_with_slow_replica("exec sleep 600");
    // The start's own time limit would end the wait later than this one.
    let started = tokio::time::timeout(TIMEOUT, starting).await;
    let cluster = started.expect("it does not wait").expect("it starts");
    cluster.kill_all().await.expect("they are killed");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unreadable_record_of_peers_lets_no_replica_bootstrap() {
    let stored = Stored::stopped().await;
    stored.empty(1);
    stored.empty(2);
    fs::write(stored.replica_dir(3).join("peers.json"), "{").expect("it is writable");
    stored.refuses_to_start().await.says(&["No majority"]);
    assert!(!stored.replica_dir(1).exists() && !stored.replica_dir(2).exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_majority_the_advice_recovers_from_the_survivor() {
    let mut stored = Stored::stopped().await;
    stored.empty(1);
    stored.corrupt(2);
    let refused = stored.refuses_to_start().await;
    refused.says(&["recover from node-3"]);
    let survivor = stored.replica_dir(3).display().to_string();
    let recover = ["recover", "--data-dir", &survivor, "--yes"];
    let recovered = run(&recover).await.exits_with(0);
    for advice in ["move the other node-<id> directories", "admin add --target"] {
        assert!(recovered.stdout.contains(advice), "{recovered:?}");
    }
    stored.move_away(2);

    let launched = stored.serves_with(&[3]).await;
    stored.follow_advice().await;
    stop(launched).await;
    let stderr = stored.stderr();
    assert!(stderr.contains("not be started again: 1, 2."), "{stderr}");
    assert!(!stderr.contains("admin replace"), "{stderr}");
    stop(stored.serves_with(&[3, 4]).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_only_member_that_joined_later_restarts_but_never_bootstraps() {
    let (mut stored, launched) = Stored::running().await;
    let target = &launched.replicas[2].url;
    run(&["admin", "add", "--target", target])
        .await
        .exits_with(0);
    for founder in &launched.replicas {
        let remove = [
            "admin",
            "remove",
            &founder.id.to_string(),
            "--target",
            target,
        ];
        run(&remove).await.exits_with(0);
        until("the removed replica ends", async || {
            (!is_running(founder.pid)).then_some(())
        })
        .await;
    }
    stop(launched).await;
    stop(stored.serves_with(&[4]).await).await;

    stored.empty(4);
    let refused = stored.refuses_to_start().await;
    refused.says(&["No majority"]);
    assert!(!stored.replica_dir(4).exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_backup_of_a_replaced_replica_is_served_and_the_originals_can_return() {
    let mut stored = Stored::stopped().await;
    stored.back_up(3);
    stored.replace(&[1, 2, 3], 3).await;
    let originals = stored.restore(3).await;
    let after_backup = stored.sent.pop();
    stop(stored.serves_with(&[3]).await).await;

    stored.put_back(&originals);
    stored.sent.extend(after_backup);
    stop(stored.serves_with(&[1, 2, 4]).await).await;
    stored.wait_until_removed(3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_from_before_a_replacement_gets_a_new_replica_with_an_unused_id() {
    let mut stored = Stored::stopped().await;
    stored.back_up(2);
    stored.replace(&[1, 2, 3], 3).await;
    stored.restore(2).await;
    stored.sent.pop();
    let launched = stored.serves_with(&[2]).await;
    stored.follow_advice().await;
    stop(launched).await;
    stop(stored.serves_with(&[2, 5]).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn original_directories_return_after_a_restore_but_not_beside_its_replicas() {
    let mut stored = Stored::stopped().await;
    stored.back_up(2);
    stored.restore(2).await;
    let launched = stored.serves_with(&[2]).await;
    stored.follow_advice().await;
    stop(launched).await;

    stored.put_back(&[1, 3]);
    stop(stored.serves_with(&[2, 4]).await).await;
    stored.put_back(&[2]);
    let refused = stored.refuses_to_start().await;
    refused.says(&["node-4 belongs to cluster", "Choose one cluster"]);
    stored.move_away(4);
    stop(stored.serves_with(&[1, 2, 3]).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn emptied_members_do_not_bootstrap_beside_the_directory_of_a_removed_replica() {
    let mut stored = Stored::stopped().await;
    stored.replace(&[1, 2, 3], 3).await;
    let layout = stored.dir.path().join("data/cluster.json");
    let before = fs::read(&layout).expect("it exists");
    for id in [1, 2, 4] {
        stored.move_away(id);
    }
    stored.refuses_to_start().await.says(&["No majority"]);
    assert!(!stored.replica_dir(1).exists() && !stored.replica_dir(2).exists());
    assert_eq!(fs::read(&layout).expect("it exists"), before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_majority_starts_without_a_returned_member_whose_address_is_unavailable() {
    let mut stored = Stored::stopped().await;
    stored.replace(&[1, 2, 3], 3).await;
    // A restore leaves the file like this: it lists replica 4 as removed, and has no address for it.
    let path = stored.dir.path().join("data/cluster.json");
    let text = fs::read(&path).expect("it exists");
    let mut layout: serde_json::Value = serde_json::from_slice(&text).expect("it is JSON");
    let peer = layout["joined"][0]["peer_listen"].take();
    layout["joined"] = serde_json::json!([]);
    layout["removed"] = serde_json::json!([3, 4]);
    fs::write(&path, layout.to_string()).expect("it is writable");

    let address = peer.as_str().expect("an address");
    let _taken = until("the port is free", async || TcpListener::bind(address).ok()).await;
    stop(stored.serves_with(&[1, 2]).await).await;
    let stderr = stored.stderr();
    assert!(stderr.contains("Replica 4 is a member"), "{stderr}");
}

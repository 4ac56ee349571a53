//! Tests mistakes in a restore. Each test starts the cluster twice, and runs the advised commands as
//! they are printed.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::SystemTime;

use telegraft_cluster::node::cluster_in;
use telegraft_test_support::skip;

use super::{Stored, stop};
use crate::disks::damage::find;
use crate::harness::BINARY;
use crate::launched::Launched;
use crate::runs::{Ended, Running, install, run};

impl Stored {
    async fn recover(&self, id: u64) {
        let directory = self.replica_dir(id).display().to_string();
        let recover = ["recover", "--data-dir", &directory, "--yes"];
        run(&recover).await.exits_with(0);
    }

    fn put_backup_into(&self, id: u64) {
        fs::rename(self.dir.path().join("backup"), self.replica_dir(id)).expect("it exists");
    }

    fn lose_layout(&self) {
        fs::remove_file(self.dir.path().join("data/cluster.json")).expect("it exists");
    }

    pub(super) async fn send(&mut self, text: &str) {
        let key = self.chat.session().await.next_key();
        self.sent.push(self.chat.send(&key, text).await);
    }

    /// Checks that two starts serve all messages with the replicas `ids`, including one that the
    /// first start acknowledges. Returns the first one's stderr.
    async fn serves_twice(&mut self, ids: &[u64]) -> String {
        let launched = self.serves_with(ids).await;
        self.send("between two starts").await;
        stop(launched).await;
        let first = self.stderr();
        stop(self.serves_with(ids).await).await;
        first
    }

    /// Checks that two starts are refused with the same words, and change nothing.
    pub(super) async fn refuses_twice(&self) -> Ended {
        let before = modification_times(self.dir.path());
        let first = self.refuses_to_start().await;
        assert_eq!(self.refuses_to_start().await.stderr, first.stderr);
        assert_eq!(modification_times(self.dir.path()), before);
        first
    }
}

fn modification_times(path: &Path) -> BTreeMap<PathBuf, SystemTime> {
    let modified = fs::metadata(path).and_then(|metadata| metadata.modified());
    let mut times = BTreeMap::from([(path.to_owned(), modified.expect("it exists"))]);
    if path.is_dir() {
        for entry in fs::read_dir(path).expect("it is readable") {
            times.extend(modification_times(&entry.expect("an entry").path()));
        }
    }
    times
}

/// Runs the commands below the line of the refusal that has these `words`, in a shell.
pub(super) async fn follow(refused: &Ended, words: &str) {
    let lines = refused.stderr.lines();
    let lines = lines.skip_while(|line| !line.contains(words)).skip(1);
    let commands: Vec<&str> = lines.take_while(|line| line.starts_with("  ")).collect();
    assert!(!commands.is_empty(), "{words}: {}", refused.stderr);
    let script = format!(
        "telegraft() {{ '{BINARY}' \"$@\"; }}\n{}",
        commands.join("\n")
    );
    let shell = Running::start(Command::new("sh").args(["-ec", &script]));
    shell.ended().await.exits_with(0);
}

#[track_caller]
fn assert_says(stderr: &str, words: &str) {
    assert!(stderr.contains(words), "no {words:?} in:\n{stderr}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_joined_replicas_backup_is_served_after_the_whole_data_directory_is_lost() {
    let mut stored = Stored::stopped().await;
    stored.replace(&[1, 2, 3], 3).await;
    stored.back_up(4);
    stored.lose_layout();
    stored.restore(4).await;
    stored.serves_twice(&[4]).await;
    assert!(!stored.replica_dir(1).exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn all_members_start_after_only_the_layout_is_lost() {
    let mut stored = Stored::stopped().await;
    stored.replace(&[1, 2, 3], 3).await;
    stored.lose_layout();
    let stderr = stored.serves_twice(&[1, 2, 4]).await;
    assert_says(&stderr, "node-3 is not used");
    assert!(!stderr.contains('⚠'), "{stderr}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_under_a_wrong_id_is_refused_and_the_advice_renames_it() {
    let mut stored = Stored::stopped().await;
    stored.back_up(2);
    for id in 1..=3 {
        stored.move_away(id);
    }
    stored.put_backup_into(1);
    stored.recover(1).await;
    // The advice must not move the backup into this directory.
    fs::create_dir(stored.replica_dir(2)).expect("it is created");
    let refused = stored.refuses_twice().await;
    let refused = refused.says(&["replica 2 (its name must be node-2), last index "]);
    follow(&refused, "Serve the messages of node-1").await;
    stored.serves_twice(&[2]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_advice_swaps_directories_even_if_their_path_needs_quotes() {
    let mut stored = Stored::stopped().await;
    let [one, two] = [1, 2].map(|id| stored.move_away(id));
    fs::rename(one, stored.replica_dir(2)).expect("it exists");
    fs::rename(two, stored.replica_dir(1)).expect("it exists");
    let (plain, odd) = (stored.data_dir(), stored.data_dir() + " of $ada's");
    fs::rename(&plain, &odd).expect("it exists");
    let refused = run(&["cluster", "--data-dir", &odd]).await.exits_with(1);
    follow(&refused, "Serve the messages of").await;
    fs::rename(&odd, &plain).expect("it exists");
    stored.serves_twice(&[1, 2, 3]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn two_recovered_survivors_are_refused_and_the_advice_serves_one() {
    let mut stored = Stored::stopped().await;
    stored.empty(3);
    stored.recover(1).await;
    stored.recover(2).await;
    let refused = stored.refuses_twice().await.says(&["Choose one cluster"]);
    follow(&refused, "Serve the messages of node-2").await;
    stored.serves_twice(&[2]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_that_was_not_recovered_is_refused_and_the_advice_recovers_it() {
    let mut stored = Stored::stopped().await;
    stored.empty(1);
    stored.empty(3);
    stored.lose_layout();
    let refused = stored.refuses_twice().await.says(&["No majority"]);
    follow(&refused, "recover from node-2").await;
    stored.serves_twice(&[2]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn without_any_directory_the_start_is_refused_and_a_fresh_one_has_another_id() {
    let stored = Stored::stopped().await;
    let cluster_id = || cluster_in(&stored.replica_dir(1)).expect("it is readable");
    let earlier_id = cluster_id();
    for id in 1..=3 {
        stored.empty(id);
    }
    let refused = stored.refuses_twice().await;
    refused.says(&["It holds: cluster.json, node-1.log, node-2.log, node-3.log."]);

    let data_dir = PathBuf::from(stored.data_dir());
    fs::remove_dir_all(&data_dir).expect("it exists");
    fs::create_dir_all(data_dir.join("lost+found")).expect("it is created");
    fs::write(data_dir.join(".DS_Store"), "").expect("it is writable");
    stop(Launched::start(&["--data-dir", &stored.data_dir()]).await).await;
    assert!(cluster_id().is_some() && cluster_id() != earlier_id);
}

#[tokio::test(flavor = "multi_thread")]
async fn old_replicas_warn_that_a_lost_recovered_clusters_messages_are_missing() {
    let mut stored = Stored::stopped().await;
    stored.recover(3).await;
    let stderr = stored.serves_twice(&[3]).await;
    assert_says(&stderr, "node-1 belongs to cluster");
    stored.empty(3);
    stored.sent.pop();
    let stderr = stored.serves_twice(&[1, 2]).await;
    assert_says(&stderr, "missing, including those of a recovered cluster");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unlisted_directory_is_named_and_neither_displaces_nor_blocks_a_replica() {
    let mut stored = Stored::stopped().await;
    stored.back_up(2);
    stored.put_backup_into(4);
    stored.recover(4).await;
    let before = modification_times(&stored.replica_dir(4));
    let stderr = stored.serves_twice(&[1, 2, 3]).await;
    assert_says(&stderr, "node-4 belongs to cluster");
    stored.replace(&[1, 2, 3], 3).await;
    stop(stored.serves_with(&[1, 2, 5]).await).await;
    assert_eq!(modification_times(&stored.replica_dir(4)), before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_majority_starts_beside_a_backup_under_a_wrong_id_and_the_advice_replaces_it() {
    let mut stored = Stored::stopped().await;
    stored.back_up(2);
    stored.empty(1);
    stored.put_backup_into(1);
    let stderr = stored.serves_twice(&[2, 3]).await;
    assert_says(&stderr, "its name must be node-2");
    let launched = stored.serves_with(&[2, 3]).await;
    stored.follow_advice().await;
    stored.wait_until_removed(1).await;
    stop(launched).await;
    stop(stored.serves_with(&[2, 3, 4]).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn founders_that_have_bootstrapped_again_are_refused_beside_an_original_directory() {
    let mut stored = Stored::stopped().await;
    stored.bootstrap_majority_again().await;
    let refused = stored.refuses_twice().await.says(&["separate clusters"]);
    follow(&refused, "recover from node-3").await;
    stored.serves_twice(&[3]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_in_the_wrong_place_is_refused_and_named() {
    let stored = Stored::stopped().await;
    let [one, two, three] = [1, 2, 3].map(|id| stored.move_away(id));
    fs::remove_dir_all(stored.data_dir()).expect("it exists");
    fs::create_dir_all(stored.replica_dir(1)).expect("it is created");
    fs::rename(one, stored.replica_dir(1).join("node-1")).expect("it exists");
    fs::rename(two, stored.replica_dir(2).with_extension("bak")).expect("it exists");
    let refused = stored.refuses_twice().await;
    refused.says(&[
        "It holds: node-1, node-2.bak.",
        "To start afresh",
        "restore a backup",
    ]);

    fs::remove_dir_all(stored.data_dir()).expect("it exists");
    fs::rename(three, stored.data_dir()).expect("it exists");
    stored.refuses_twice().await.says(&["identity.json"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn directories_of_root_get_only_the_commands_that_give_them_back() {
    const USER: u32 = 2500;
    if !rustix::process::geteuid().is_root() {
        return skip("only root can act as two users");
    }
    let stored = Stored::stopped().await;
    let binary = stored.dir.path().join("telegraft");
    install(BINARY, &binary);
    let open_to_all = fs::Permissions::from_mode(0o755);
    fs::set_permissions(stored.dir.path(), open_to_all).expect("it exists");
    let data_dir = fs::canonicalize(stored.data_dir()).expect("it exists");
    let script = format!(
        "chown -R {USER}:{USER} . && chown -R 0:0 node-1 node-2/log && chmod 0 node-3/identity.json"
    );
    let mut shell = Command::new("sh");
    let shell = Running::start(shell.args(["-ec", &script]).current_dir(&data_dir));
    shell.ended().await.exits_with(0);

    let mut start = Command::new(binary);
    start.args(["cluster", "--data-dir"]).arg(&data_dir);
    let refused = Running::start(start.uid(USER).gid(USER)).ended().await;
    let stderr = refused.exits_with(1).stderr;
    let commands: Vec<&str> = stderr
        .lines()
        .filter_map(|line| line.strip_prefix("  "))
        .collect();
    let data_dir = data_dir.display();
    let expected = [
        format!("sudo chown -R {USER}:{USER} {data_dir}/node-1"),
        format!("sudo chown -R {USER}:{USER} {data_dir}/node-2"),
        format!("chmod -R u+rwX {data_dir}/node-3"),
    ];
    assert_eq!(commands, expected, "{stderr}");
}

#[tokio::test(flavor = "multi_thread")]
async fn recover_refuses_a_log_that_is_cut_short_until_the_advice_has_padded_it() {
    let mut stored = Stored::stopped().await;
    stored.empty(1);
    stored.empty(3);
    let (segment, offset) = find(&stored.replica_dir(2), "third message", false);
    let file = fs::OpenOptions::new().write(true).open(segment);
    file.and_then(|file| file.set_len(offset as u64))
        .expect("it is writable");
    stored.refuses_twice().await.says(&["is cut short"]);

    let before = modification_times(stored.dir.path());
    let directory = stored.replica_dir(2).display().to_string();
    let dry_run = run(&["recover", "--data-dir", &directory])
        .await
        .exits_with(1);
    let refused = run(&["recover", "--data-dir", &directory, "--yes"])
        .await
        .exits_with(1);
    assert_eq!(dry_run.stderr, refused.stderr);
    assert_eq!(modification_times(stored.dir.path()), before);

    follow(&refused, "pad the file with zeros").await;
    stored.recover(2).await;
    stored.sent.pop();
    stored.serves_twice(&[2]).await;
}

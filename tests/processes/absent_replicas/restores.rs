//! Tests mistakes in a restore. Each test starts the cluster twice, and runs the advised commands as
//! they are printed.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::SystemTime;

use super::{Stored, stop, urls};
use crate::chat::{Chat, get, http};
use crate::harness::BINARY;
use crate::launched::Launched;
use crate::runs::{Ended, Running, run};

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

    async fn send(&mut self, text: &str) {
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
    async fn refuses_twice(&self) -> Ended {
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
async fn follow(refused: &Ended, words: &str) {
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
    follow(&refused, "To serve the messages of node-1").await;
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
    follow(&refused, "To serve the messages of").await;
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
    follow(&refused, "To serve the messages of node-2").await;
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
async fn without_any_directory_the_cluster_starts_and_warns_of_its_empty_chat() {
    let mut stored = Stored::stopped().await;
    stored.replace(&[1, 2, 3], 3).await;
    for id in 1..=4 {
        stored.empty(id);
    }
    let stderr = fs::File::create(stored.dir.path().join("stderr")).expect("it is created");
    let arguments = ["--data-dir", &stored.data_dir()];
    let launched = Launched::start_replicas(2, &arguments, stderr.into()).await;
    assert_says(&stored.stderr(), "⚠ The cluster starts with an empty chat");
    let user = format!("{}/v1/users?name=ada", launched.replicas[0].url);
    assert_eq!(get(&http(), &user).await.expect("it responds").status, 404);
    stored.chat = Chat::new(urls(&launched)).await;
    stored.sent.clear();
    stop(launched).await;
    assert_says(&stored.stderr(), "telegraft admin replace 3 --target");
    assert!(!stored.stderr().contains("admin add"));

    // Each start names the removed founder, until it is replaced.
    let launched = stored.serves_with(&[1, 2]).await;
    stored.follow_advice().await;
    assert_says(&stored.stderr(), "⚠ Replica 3 is a voter again");
    assert!(!stored.stderr().contains("empty chat"));
    stop(launched).await;
    assert!(!stored.serves_twice(&[1, 2, 5]).await.contains('⚠'));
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
async fn a_restored_majority_is_refused_beside_a_newer_log_and_the_advice_keeps_all_messages() {
    let mut stored = Stored::stopped().await;
    for id in [1, 2] {
        stored.back_up(id);
        let copy = stored.dir.path().join(format!("old-{id}"));
        fs::rename(stored.dir.path().join("backup"), copy).expect("it exists");
    }
    stored.serves_twice(&[1, 2, 3]).await;
    stored.put_back(&[1, 2]);
    let refused = stored.refuses_twice().await.says(&["older copies"]);
    follow(&refused, "recover from node-3").await;
    stored.serves_twice(&[3]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_empty_chat_names_the_logs_that_lie_in_the_wrong_place() {
    let stored = Stored::stopped().await;
    let [one, two, _] = [1, 2, 3].map(|id| stored.move_away(id));
    fs::create_dir(stored.replica_dir(1)).expect("it is created");
    fs::rename(one, stored.replica_dir(1).join("node-1")).expect("it exists");
    fs::rename(two, stored.replica_dir(2).with_extension("bak")).expect("it exists");
    let stderr = fs::File::create(stored.dir.path().join("stderr")).expect("it is created");
    stop(Launched::start_with(&["--data-dir", &stored.data_dir()], stderr.into()).await).await;
    assert_says(&stored.stderr(), "node-1/node-1 holds a replica's log");
    assert_says(&stored.stderr(), "node-2.bak holds a replica's log");
}

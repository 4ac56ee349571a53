//! Tests that no start lets an older or a conflicting log overwrite acknowledged messages.

use std::fs::{self, File};
use std::path::Path;
use std::time::Duration;

use telegraft_testbed::{LocalCluster, LocalOptions};

use super::restores::follow;
use super::{Stored, log_has, stop};
use crate::harness::until;

const LATER: &str = "after the copies";

impl Stored {
    /// Copies the directories of stopped replicas to where [`Stored::put_back`] takes them from.
    fn copy_aside(&self, ids: &[u64]) {
        for id in ids {
            self.back_up(*id);
            let copy = self.dir.path().join(format!("old-{id}"));
            fs::rename(self.dir.path().join("backup"), copy).expect("it exists");
        }
    }

    /// Runs the cluster until all replicas have stored one more message.
    async fn run_with_later_message(&mut self) {
        let launched = self.serves_with(&[1, 2, 3]).await;
        self.send(LATER).await;
        until("all replicas have stored the message", async || {
            let has_it = |id| log_has(&self.replica_dir(id), LATER);
            (1..=3).all(has_it).then_some(())
        })
        .await;
        // A replica records only what it knows to be committed.
        self.chat.holds_exactly(&self.sent).await;
        stop(launched).await;
    }

    /// Returns a stopped cluster in which these replicas are older copies, which lack the last message.
    async fn with_older_copies(ids: &[u64]) -> Stored {
        let mut stored = Stored::stopped().await;
        stored.copy_aside(ids);
        stored.run_with_later_message().await;
        stored.put_back(ids);
        stored
    }

    /// Returns a stopped cluster in which all but the `intact` replicas are from a backup that lacks the last message, and
    /// has a later term.
    async fn with_started_backup(intact: &[u64]) -> Stored {
        let mut stored = Stored::stopped().await;
        stored.copy_aside(&[1, 2, 3]);
        stored.run_with_later_message().await;
        let original = stored.dir.path().join("original");
        fs::create_dir(&original).expect("it is created");
        let kept = |id: u64| original.join(id.to_string());
        for &id in intact {
            fs::rename(stored.replica_dir(id), kept(id)).expect("it exists");
        }
        stored.put_back(&[1, 2, 3]);
        let later = stored.sent.pop();
        let original_term = intact.iter().map(|id| last_term(&kept(*id))).max();
        while Some(last_term(&stored.replica_dir(3))) <= original_term {
            stop(stored.serves_with(&[1, 2, 3]).await).await;
        }
        stored.sent.extend(later);
        for &id in intact {
            stored.empty(id);
            fs::rename(kept(id), stored.replica_dir(id)).expect("it exists");
        }
        stored
    }

    /// Starts the cluster while replica 3 never responds.
    async fn start_with_hanging_replica(&self) -> Result<LocalCluster, String> {
        let started = LocalCluster::start(LocalOptions {
            binary: self.binary_with_slow_replica("exec sleep 600"),
            needs_only_majority: true,
            ready_timeout: Duration::from_secs(8),
            ..self.options()
        });
        started.await.map_err(|error| error.to_string())
    }
}

fn last_term(directory: &Path) -> u64 {
    let survivor = telegraft_cluster::node::Survivor::open(directory);
    survivor.expect("it is intact").last.1
}

#[tokio::test(flavor = "multi_thread")]
async fn the_newest_log_wins_against_a_majority_of_older_copies() {
    let mut stored = Stored::with_older_copies(&[1, 2]).await;
    // The delay gives the copies the time to elect one of themselves, if both run.
    let started = stored.start_with_slow_replica("sleep 3").await;
    let cluster = started.expect("it starts");
    stored.chat.holds_exactly(&stored.sent).await;
    cluster.stop().await.expect("it stops");
    stop(stored.serves_with(&[1, 2, 3]).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_started_backup_is_refused_and_the_first_choice_serves_the_majority() {
    let mut stored = Stored::with_started_backup(&[1, 2]).await;
    let refused = stored.refuses_twice().await;
    follow(&refused.says(&["telegraft admin replace"]), "Choice 1").await;
    stop(stored.serves_with(&[1, 2]).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_second_choice_serves_a_started_backup() {
    let mut stored = Stored::with_started_backup(&[1, 2]).await;
    follow(&stored.refuses_to_start().await, "Choice 2").await;
    stored.sent.pop();
    stop(stored.serves_with(&[3]).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_majority_from_a_started_backup_does_not_overwrite_the_only_whole_log() {
    let mut stored = Stored::with_started_backup(&[1]).await;
    let refused = stored.refuses_twice().await;
    for choice in ["Choice 1", "Choice 2"] {
        let line = refused.stderr.lines().find(|line| line.starts_with(choice));
        assert!(
            line.is_some_and(|line| line.contains('⚠')),
            "{}",
            refused.stderr
        );
    }
    follow(&refused, "Recover from node-1").await;
    stop(stored.serves_with(&[1]).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_stops_while_the_replica_with_the_newest_log_exits_or_hangs() {
    let mut stored = Stored::with_older_copies(&[1, 2]).await;
    let lock = File::open(stored.replica_dir(3).join("LOCK")).expect("it exists");
    lock.lock().expect("no replica runs");
    let refused = stored.refuses_to_start().await;
    refused.says(&["replica 3 has stopped", "in use by another process"]);
    drop(lock);

    let error = stored.start_with_hanging_replica().await;
    let error = error.expect_err("a timeout chooses no log");
    assert!(error.contains("newest log, which is in node-3"), "{error}");
    stop(stored.serves_with(&[1, 2, 3]).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_advice_goes_on_without_the_newest_log() {
    let mut stored = Stored::with_older_copies(&[1, 2]).await;
    let lock = File::open(stored.replica_dir(3).join("LOCK")).expect("it exists");
    lock.lock().expect("no replica runs");
    follow(&stored.refuses_to_start().await, "go on without").await;
    stored.sent.pop();
    stop(stored.serves_with(&[1, 2]).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn older_logs_start_once_the_newest_has_turned_out_to_be_corrupt() {
    let mut stored = Stored::with_older_copies(&[1, 2]).await;
    // The plan sees an intact log, as it does if an old segment is corrupt.
    stored.back_up(3);
    let segment = stored.corrupt(3);
    let corrupt = stored.move_away(3);
    fs::rename(stored.dir.path().join("backup"), stored.replica_dir(3)).expect("it exists");
    let copy = corrupt
        .join("log")
        .join(segment.file_name().expect("a name"));
    let damage = format!("cp '{}' '{}'", copy.display(), segment.display());
    let started = stored.start_with_slow_replica(&damage).await;
    let cluster = started.expect("it starts");
    stored.sent.pop();
    stored.chat.urls.pop();
    stored.chat.holds_exactly(&stored.sent).await;
    cluster.kill_all().await.expect("they are killed");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_directory_with_the_last_copy_of_committed_entries_stops_the_start() {
    let mut stored = Stored::stopped().await;
    let notice = stored.replica_dir(2).join("last-copy.json");
    fs::write(notice, r#"{"index": 3}"#).expect("it is writable");
    follow(&stored.refuses_twice().await, "To follow the other").await;
    stop(stored.serves_with(&[1, 2, 3]).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_waiting_replica_takes_the_place_of_an_older_one_that_hangs() {
    // Replica 1 gets the newest log. Replica 2 gets the oldest, so it waits.
    let mut stored = Stored::stopped().await;
    stored.copy_aside(&[2]);
    stored.run_with_later_message().await;
    stored.move_away(3);
    stop(stored.serves_with(&[1, 2]).await).await;
    stored.put_back(&[2, 3]);
    stored.chat.urls.truncate(2);

    let cluster = stored
        .start_with_hanging_replica()
        .await
        .expect("it starts");
    stored.chat.holds_exactly(&stored.sent).await;
    cluster.kill_all().await.expect("they are killed");
}

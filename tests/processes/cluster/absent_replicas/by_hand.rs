//! Restarts of a cluster with a voter that the user starts with `telegraft node`.

use std::fs::File;
use std::path::Path;

use super::{Stored, stop, urls};
use crate::cluster::operation::replica::Replica;
use crate::harness::{BINARY, until};
use crate::launched::Launched;
use crate::runs::run;

impl Stored {
    /// Replaces replica 3 by a replica 4 that keeps running, and stops the others.
    async fn with_voter_by_hand() -> (Stored, Replica) {
        let (stored, launched) = Stored::running().await;
        let targets = launched.targets();
        let mut voter = Replica::new(4, Path::new(BINARY), stored.replica_dir(4));
        voter.set_options(&["--join", &launched.replicas[0].url]);
        voter.start().await;
        let replace = format!(
            "admin replace 3 --with 4 --peer {} --target {targets}",
            voter.peer()
        );
        run(&replace.split(' ').collect::<Vec<_>>())
            .await
            .exits_with(0);
        stored.wait_until_removed(3).await;
        // The leader has the newest log, so that it can win the next election too.
        let targets = format!("{targets},{}", voter.url());
        run(&["admin", "transfer", "4", "--target", &targets])
            .await
            .exits_with(0);
        stop(launched).await;
        (stored, voter)
    }

    /// Restarts the replicas `ids` until the `voter` wins their election. Their timeout is mostly
    /// far longer than its own, so it rarely loses.
    async fn follows(&mut self, voter: &Replica, ids: &[u64]) -> Launched {
        const ATTEMPTS: usize = 10;
        let data_dir = self.data_dir();
        let arguments = ["--data-dir", &data_dir, "--election-timeout", "600ms-30s"];
        for _ in 0..ATTEMPTS {
            let stderr = File::create(self.dir.path().join("stderr")).expect("it is created");
            let launched = Launched::start_replicas(ids.len(), &arguments, stderr.into()).await;
            let started: Vec<u64> = launched.replicas.iter().map(|replica| replica.id).collect();
            assert_eq!(started, ids);
            if voter.status().await["role"] == "leader" {
                self.chat.urls = urls(&launched);
                self.chat.holds_exactly(&self.sent).await;
                return launched;
            }
            voter.becomes_ready().await;
            stop(launched).await;
        }
        panic!("the voter has lost {ATTEMPTS} elections");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_leaves_the_voter_to_its_user_and_accepts_it_as_the_leader() {
    let (mut stored, voter) = Stored::with_voter_by_hand().await;
    stop(stored.follows(&voter, &[1, 2]).await).await;
    let stderr = stored.stderr();
    assert!(
        stderr.contains("node-4, is a member that you start yourself"),
        "{stderr}"
    );
    assert!(!stderr.contains('⚠'), "{stderr}");
}

#[tokio::test(flavor = "multi_thread")]
async fn under_such_a_leader_a_lost_replica_is_named_and_the_advice_replaces_it() {
    let (mut stored, voter) = Stored::with_voter_by_hand().await;
    stored.empty(2);
    let launched = stored.follows(&voter, &[1]).await;
    stored.follow_advice().await;
    stored.wait_until_removed(2).await;
    until("the new replica has the messages", async || {
        let new = stored.replica_dir(5);
        (new.join("log").exists() && super::log_has(&new, "third message")).then_some(())
    })
    .await;
    stop(launched).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_leaves_a_stopped_learner_to_its_user() {
    let (mut stored, launched) = Stored::running().await;
    let admin = async |action: &str| {
        let command = format!("admin {action} --target {}", launched.targets());
        run(&command.split(' ').collect::<Vec<_>>())
            .await
            .exits_with(0);
    };
    let mut learner = Replica::new(4, Path::new(BINARY), stored.dir.path().join("own"));
    learner.set_options(&["--join", &launched.replicas[0].url]);
    learner.start().await;
    admin(&format!("add-learner 4 --peer {}", learner.peer())).await;
    learner.becomes_ready().await;
    learner.stop().await;
    // The command has looked at the stopped learner by the time that it has followed this change.
    admin("remove 3").await;
    stored.wait_until_removed(3).await;
    stop(launched).await;
    assert!(!stored.replica_dir(4).with_extension("log").exists());
    stop(stored.serves_with(&[1, 2]).await).await;
}

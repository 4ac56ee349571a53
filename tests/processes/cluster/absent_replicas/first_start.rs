//! Tests first starts of `telegraft cluster` that fail or are killed.

use std::fs;
use std::path::Path;
use std::process::Command;

use rustix::process::Signal;
use telegraft_cluster::node::cluster_in;
use telegraft_testbed::{LocalCluster, LocalOptions};
use tempfile::TempDir;

use super::stop;
use crate::harness::{BINARY, base_port, options, slot, until};
use crate::launched::Launched;
use crate::runs::{Running, file, install, path_in, run};

/// The options of the command, with a binary that first runs a shell `script`. That has the replica's id in `$3`.
fn with_script(dir: &Path, script: &str) -> LocalOptions {
    let text = format!("#!/bin/sh\n{script}\nexec '{BINARY}' \"$@\"\n");
    let binary = dir.join("wrapper");
    install(file(dir, "wrapper.sh", &text), &binary);
    LocalOptions {
        binary,
        needs_only_majority: true,
        ..options(&dir.join("data"), 3)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_first_start_that_fails_removes_what_it_wrote() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let data_dir = dir.path().join("data");
    // The other replicas fail once replica 1 has its directory.
    let log = data_dir.join("node-1/log/0000000001.log");
    let script = format!(
        "[ $3 = 1 ] || {{ until [ -e '{}' ]; do sleep 0.05; done; exit 1; }}",
        log.display()
    );
    let options = with_script(dir.path(), &script);
    LocalCluster::start(options.clone())
        .await
        .expect_err("two replicas fail");
    assert!(!data_dir.exists());

    fs::create_dir_all(data_dir.join("lost+found")).expect("it is created");
    LocalCluster::start(options)
        .await
        .expect_err("two replicas fail");
    let entries = fs::read_dir(&data_dir).expect("it stays");
    let names: Vec<_> = entries
        .map(|entry| entry.expect("an entry").file_name())
        .collect();
    assert_eq!(names, ["lost+found"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_first_start_continues_with_the_id_of_its_one_directory() {
    let dir = TempDir::new().expect("a directory");
    let (data_dir, killed) = (dir.path().join("data"), dir.path().join("killed"));
    let cluster_id = {
        let _slot = slot().await;
        let starting = LocalCluster::start(with_script(dir.path(), "[ $3 = 1 ] || exec sleep 600"));
        let kill = async {
            let read_id = async || cluster_in(&data_dir.join("node-1")).ok()?;
            let cluster_id = until("replica 1 has its log", read_id).await;
            // This hides the files from the cleanup, for which a killed command has no time.
            fs::rename(&data_dir, &killed).expect("it exists");
            cluster_id
        };
        tokio::select! {
            started = starting => panic!("one replica is no majority: {started:?}"),
            cluster_id = kill => cluster_id,
        }
    };
    stop(Launched::start(&["--data-dir", &path_in(dir.path(), "killed")]).await).await;
    for id in 1..=3 {
        let found = cluster_in(&killed.join(format!("node-{id}"))).expect("it is readable");
        assert_eq!(found.as_ref(), Some(&cluster_id));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_first_start_that_was_killed_before_any_log_begins_afresh_unless_other_files_have_appeared()
 {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let (data_dir, killed) = (dir.path().join("data"), dir.path().join("killed"));
    let hanging = with_script(dir.path(), "exec sleep 600");
    let kill = async {
        let has_spawned = async || data_dir.join("node-3.log").exists().then_some(());
        until("all replicas are spawned", has_spawned).await;
        let second = LocalCluster::start(hanging.clone()).await;
        let error = second.expect_err("the first start runs").to_string();
        assert!(error.contains("another cluster is starting"), "{error}");
        fs::rename(&data_dir, &killed).expect("it exists");
    };
    tokio::select! {
        started = LocalCluster::start(hanging.clone()) => panic!("no replica runs: {started:?}"),
        () = kill => {}
    }
    fs::create_dir_all(killed.join("node-1/log")).expect("it is created");
    fs::write(killed.join("node-1/identity.json.tmp"), "{").expect("it is writable");
    let arguments = ["cluster", "--data-dir", &path_in(dir.path(), "killed")];
    for misplaced in [
        "node-1.bak",
        "node-1/backup",
        "node-1/log/0000000001.log.gz",
    ] {
        fs::write(killed.join(misplaced), "messages").expect("it is writable");
        run(&arguments)
            .await
            .exits_with(1)
            .says(&["It holds: cluster.json"]);
        fs::remove_file(killed.join(misplaced)).expect("it is kept");
    }
    stop(Launched::start(&arguments[1..]).await).await;

    for id in 1..=3 {
        fs::remove_dir_all(killed.join(format!("node-{id}"))).expect("it exists");
    }
    run(&arguments)
        .await
        .exits_with(1)
        .says(&["It holds: cluster.json"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_start_without_a_data_directory_says_that_its_messages_are_deleted() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let data_dir = path_in(dir.path(), "data");
    for arguments in [&[][..], &["--data-dir", &data_dir]] {
        let stderr = dir.path().join(format!("stderr-{}", arguments.len()));
        let script = "file=$1; shift; exec \"$@\" 2>\"$file\"";
        let mut command = Command::new("sh");
        command.args(["-c", script, "sh"]).arg(&stderr).arg(BINARY);
        command.args([
            "cluster",
            "--replicas=1",
            &format!("--base-port={}", base_port()),
        ]);
        let running = Running::start(command.args(arguments));
        let printed = until("the start is over", async || {
            let printed = fs::read_to_string(&stderr).ok()?;
            printed.contains("Replica 1 leads").then_some(printed)
        })
        .await;
        running.signal(Signal::TERM);
        running.ended().await.exits_with(0);
        assert_eq!(
            printed.contains("messages are deleted"),
            arguments.is_empty(),
            "{printed}"
        );
    }
}

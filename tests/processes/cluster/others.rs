//! Tests that clusters of other programs start and end like ours.

use std::error::Error;
use std::fs;
use std::io::{self, Read as _};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::thread::sleep;
use std::time::{Duration, Instant};

use telegraft_cluster::env::BoxFuture;
use telegraft_testbed::{LocalCluster, LocalOptions, NotReady, Program, Replica};

use crate::harness::{BINARY, options};

/// Returns the name of a process; none if it is gone.
fn name(pid: u32) -> Option<String> {
    let name = fs::read_to_string(format!("/proc/{pid}/comm")).ok()?;
    Some(name.trim().to_owned())
}

/// Waits until `is_true`, for ten seconds at most.
fn wait_until(what: &str, is_true: impl Fn() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(10);
    while !is_true() {
        assert!(Instant::now() < deadline, "{what}");
        sleep(Duration::from_millis(5));
    }
}

/// A program that writes into its directory, and then serves nothing.
#[derive(Debug)]
struct Sleeper;

impl Program for Sleeper {
    fn command(&self, members: &[Replica], member: &Replica) -> io::Result<Command> {
        assert_eq!(members.len(), 2);
        let mut command = Command::new("/bin/sh");
        command
            .args(["-c", "touch \"$0/started\"; exec sleep 1000"])
            .arg(&member.data_dir);
        Ok(command)
    }

    fn ready<'a>(&'a self, members: &'a [Replica]) -> BoxFuture<'a, Result<(), NotReady>> {
        Box::pin(async move {
            for member in members {
                fs::metadata(member.data_dir.join("started"))?;
            }
            Ok(())
        })
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_of_another_program_is_stopped_with_ours() -> Result<(), Box<dyn Error>> {
    let dir = tempfile::tempdir()?;
    let options = LocalOptions {
        program: Some(Arc::new(Sleeper)),
        ..options(dir.path(), 2)
    };
    let cluster = LocalCluster::start(options).await?;
    let pids = cluster.replicas().into_iter().map(|replica| replica.pid);
    let pids: Vec<u32> = pids.collect();
    wait_until("the shell becomes the program", || {
        pids.iter()
            .all(|pid| name(*pid).as_deref() == Some("sleep"))
    });
    cluster.stop().await?;
    assert!(pids.iter().all(|pid| name(*pid).is_none()));
    Ok(())
}

/// A script that starts its server as a child, and writes the child's process id into its directory.
#[derive(Debug)]
struct Wrapper;

impl Program for Wrapper {
    fn command(&self, _: &[Replica], member: &Replica) -> io::Result<Command> {
        let script = "sleep 1000 & echo $! >\"$0/new\"; mv \"$0/new\" \"$0/started\"; wait";
        let mut command = Command::new("/bin/sh");
        command.args(["-c", script]).arg(&member.data_dir);
        Ok(command)
    }

    fn ready<'a>(&'a self, members: &'a [Replica]) -> BoxFuture<'a, Result<(), NotReady>> {
        Sleeper.ready(members)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_kill_reaches_the_server_behind_a_script() -> Result<(), Box<dyn Error>> {
    let dir = tempfile::tempdir()?;
    let options = LocalOptions {
        program: Some(Arc::new(Wrapper)),
        ..options(dir.path(), 1)
    };
    let mut cluster = LocalCluster::start(options).await?;
    let server = fs::read_to_string(cluster.replicas()[0].data_dir.join("started"))?;
    cluster.kill(1).await?;
    // Whoever adopts it may not have reaped it yet.
    wait_until("the server ends", || {
        let stat = fs::read_to_string(format!("/proc/{}/stat", server.trim()));
        stat.map_or(true, |stat| stat.contains(") Z "))
    });
    Ok(())
}

#[test]
fn a_companion_ends_with_its_launcher() -> Result<(), Box<dyn Error>> {
    let script = "\"$0\" companion --of $$ -- sleep 1000 >&2 & echo $!; exec >&-; wait";
    let mut launcher = Command::new("/bin/sh")
        .args(["-c", script, BINARY])
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()?;
    let mut companion = String::new();
    let mut output = launcher.stdout.take().expect("it is a pipe");
    output.read_to_string(&mut companion)?;
    let companion: u32 = companion.trim().parse()?;
    wait_until("the companion becomes the program", || {
        name(companion).as_deref() == Some("sleep")
    });
    launcher.kill()?;
    launcher.wait()?;
    // Whoever adopts it may not have reaped it yet.
    wait_until("the companion ends", || {
        let stat = fs::read_to_string(format!("/proc/{companion}/stat"));
        stat.map_or(true, |stat| stat.contains(") Z "))
    });
    Ok(())
}

#[test]
fn a_companion_of_an_ended_launcher_does_not_start() -> Result<(), Box<dyn Error>> {
    let started = Command::new(BINARY)
        .args(["companion", "--of", "4294967295", "--", "sleep", "1000"])
        .output()?;
    assert_eq!(started.status.code(), Some(1));
    let error = String::from_utf8(started.stderr)?;
    assert!(error.contains("the launcher has ended"), "{error}");
    Ok(())
}

#[test]
fn a_system_that_cannot_be_used_is_named() -> Result<(), Box<dyn Error>> {
    let ended = Command::new(BINARY)
        .args(["bench", "send-only", "--systems", "telegraft,etcd"])
        .args(["--etcd-bin", "/nonexistent/etcd"])
        .output()?;
    assert_eq!(ended.status.code(), Some(1));
    let error = String::from_utf8(ended.stderr)?;
    assert!(
        error.contains("/nonexistent/etcd cannot be used"),
        "{error}"
    );
    Ok(())
}

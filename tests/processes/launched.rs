//! Runs `telegraft cluster` as a user would.

use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use telegraft_testbed::Replica;

use crate::harness::{BINARY, Slots, TIMEOUT, base_port, is_running, slot, until};

/// A running `telegraft cluster`. Dropping it ends the command and its replicas.
pub(crate) struct Launched {
    child: Child,
    pub(crate) replicas: Vec<Replica>,
    _slot: Slots,
}

impl Launched {
    pub(crate) async fn start(more: &[&str]) -> Launched {
        Launched::start_with(more, Stdio::inherit()).await
    }

    pub(crate) async fn start_with(more: &[&str], stderr: Stdio) -> Launched {
        Launched::start_replicas(3, more, stderr).await
    }

    /// Starts a cluster that began with three replicas, and that prints `count` running ones.
    pub(crate) async fn start_replicas(count: usize, more: &[&str], stderr: Stdio) -> Launched {
        Launched::start_verbose(count, &[&["--quiet"], more].concat(), stderr).await
    }

    /// Like [`Launched::start_replicas`], without `--quiet`.
    pub(crate) async fn start_verbose(count: usize, more: &[&str], stderr: Stdio) -> Launched {
        let slot = slot().await;
        let mut child = Command::new(BINARY)
            .args(["cluster", "--replicas", "3", "--format", "json"])
            .args(["--base-port", &base_port().to_string()])
            .args(more)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(stderr)
            .process_group(0)
            .spawn()
            .expect("the program runs");
        let stdout = child.stdout.take().expect("its output is a pipe");
        let mut launched = Launched {
            child,
            replicas: Vec::new(),
            _slot: slot,
        };
        let reading = tokio::task::spawn_blocking(move || {
            let lines = BufReader::new(stdout).lines().take(count);
            let lines: Result<Vec<String>, _> = lines.collect();
            lines.expect("it prints text")
        });
        let read = tokio::time::timeout(TIMEOUT, reading).await;
        let read = read.expect("it prints its replicas in time");
        for line in read.expect("reading does not fail") {
            let value: serde_json::Value = serde_json::from_str(&line).expect("a line of JSON");
            let names: Vec<&String> = value.as_object().expect("an object").keys().collect();
            assert_eq!(names, ["data_dir", "id", "peer", "pid", "url"]);
            let replica = serde_json::from_value(value).expect("a replica");
            launched.replicas.push(replica);
        }
        assert_eq!(launched.replicas.len(), count);
        launched
    }

    /// The replicas' addresses in the format of `--target`.
    pub(crate) fn targets(&self) -> String {
        let urls: Vec<&str> = self.replicas.iter().map(|r| r.url.as_str()).collect();
        urls.join(",")
    }

    pub(crate) fn signal(&self, signal: Signal) {
        kill(self.child.id(), signal);
    }

    /// Waits until the command ends, and returns its exit code if it has one.
    pub(crate) async fn ended(&mut self) -> Option<i32> {
        let what = "the launcher ends";
        until(what, async || self.child.try_wait().expect("our child"))
            .await
            .code()
    }

    pub(crate) async fn replicas_end(&self) {
        for replica in &self.replicas {
            let what = format!("replica {} (process {}) ends", replica.id, replica.pid);
            until(&what, async || (!is_running(replica.pid)).then_some(())).await;
        }
    }

    pub(crate) fn temporary_dir(&self) -> PathBuf {
        let parent = self.replicas[0].data_dir.parent();
        parent.expect("node-1 is in it").to_owned()
    }
}

impl Drop for Launched {
    fn drop(&mut self) {
        // Ends the command as a user would, so that it removes its files. Then kills replicas that
        // a failed test has left behind.
        if matches!(self.child.try_wait(), Ok(None)) {
            self.signal(Signal::TERM);
        }
        let _ = self.child.wait();
        for replica in self
            .replicas
            .iter()
            .filter(|replica| is_running(replica.pid))
        {
            kill(replica.pid, Signal::KILL);
        }
    }
}

pub(crate) fn kill(pid: u32, signal: Signal) {
    let pid = i32::try_from(pid).ok().and_then(Pid::from_raw);
    // The process may have just ended.
    let _ = kill_process(pid.expect("a process id"), signal);
}

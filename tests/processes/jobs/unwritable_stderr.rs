//! Tests commands whose standard error cannot be written, because its reader has closed or its disk
//! is full. They must end with the usual exit code and leave no process behind.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use rustix::process::Signal;
use telegraft_testbed::Replica;
use tempfile::{NamedTempFile, TempDir};

use crate::harness::{all_slots, base_port, slot, until};
use crate::launched::kill;
use crate::runs::{file, path_in, processes_in, suite_of_sends, telegraft};

const SETTINGS: &str = r#"
systems = ["telegraft"]
trials = 1
warmup = "100ms"
duration = "300ms"
durability = "none"
"#;

#[derive(Clone, Copy, Debug)]
enum Unwritable {
    ClosedPipe,
    FullDisk,
}

const BOTH: [Unwritable; 2] = [Unwritable::ClosedPipe, Unwritable::FullDisk];

impl Unwritable {
    fn stdio(self) -> Stdio {
        match self {
            Unwritable::ClosedPipe => {
                let (reader, writer) = io::pipe().expect("a pipe");
                drop(reader);
                writer.into()
            }
            Unwritable::FullDisk => {
                let full = File::options().write(true).open("/dev/full");
                full.expect("Linux provides this file").into()
            }
        }
    }

    fn start(self, command: &mut Command) -> Started {
        let child = command.stdin(Stdio::null()).stderr(self.stdio()).spawn();
        Started(child.expect("the program runs"))
    }
}

/// A started command. Dropping it kills the process.
struct Started(Child);

impl Started {
    /// Waits until the command ends, and returns its exit code if it has one.
    async fn ended(&mut self) -> Option<i32> {
        let ended = until("the command ends", async || {
            self.0.try_wait().expect("our child")
        });
        ended.await.code()
    }

    /// Waits until the process handles SIGTERM, and sends it.
    async fn terminate(&mut self) {
        let status = format!("/proc/{}/status", self.0.id());
        until("it takes signals", async || {
            let status = fs::read_to_string(&status).expect("it runs");
            let caught = status
                .lines()
                .find_map(|line| line.strip_prefix("SigCgt:"))?;
            let caught = u64::from_str_radix(caught.trim(), 16).expect("a mask");
            (caught >> (Signal::TERM.as_raw() - 1) & 1 == 1).then_some(())
        })
        .await;
        kill(self.0.id(), Signal::TERM);
    }
}

impl Drop for Started {
    fn drop(&mut self) {
        // The process may have ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Runs a command with each kind of unwritable standard error at the same time, and checks its exit
/// code. The results go into a new directory in `dir`.
async fn ends_as_usual(dir: &Path, arguments: &[&str]) {
    let mut running = Vec::new();
    for (number, unwritable) in (1..).zip(BOTH) {
        let out = path_in(dir, &format!("{}-{number}", arguments[0]));
        let stdout = NamedTempFile::new().expect("a file");
        let mut command = telegraft(arguments);
        command.args(["--out", &out]);
        command.stdout(stdout.reopen().expect("our file"));
        running.push((unwritable.start(&mut command), unwritable, stdout));
    }
    for (started, unwritable, stdout) in &mut running {
        let code = started.ended().await;
        let printed = fs::read_to_string(stdout).expect("it prints text");
        assert_eq!(code, Some(0), "{arguments:?}, {unwritable:?}: {printed}");
    }
    assert_eq!(processes_in(dir), Vec::<String>::new());
}

#[tokio::test(flavor = "multi_thread")]
async fn bench_report_and_compare_end_as_usual() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let suite = file(dir.path(), "suite.toml", &suite_of_sends(SETTINGS));
    ends_as_usual(dir.path(), &["bench", &suite]).await;
    let [one, other] = [1, 2].map(|number| path_in(dir.path(), &format!("bench-{number}")));
    ends_as_usual(dir.path(), &["report", &one, &other]).await;
    for unwritable in BOTH {
        let mut compare =
            unwritable.start(telegraft(&["compare", &one, &other]).stdout(Stdio::null()));
        assert_eq!(compare.ended().await, Some(0), "{unwritable:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: CI runs it"]
async fn stress_and_check_end_as_usual() {
    let _slot = slot().await;
    let dir = TempDir::new().expect("a directory");
    let stress = "stress --replicas 3 --duration 4s --faults pause --clients 3 --rooms 1 --seed 1";
    ends_as_usual(dir.path(), &stress.split(' ').collect::<Vec<_>>()).await;
    for unwritable in BOTH {
        let results = path_in(dir.path(), "stress-1");
        let mut check = unwritable.start(telegraft(&["check", &results]).stdout(Stdio::null()));
        assert_eq!(check.ended().await, Some(0), "{unwritable:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs idle processors: CI runs it"]
async fn when_idle_servers_load_and_find_max_end_as_usual() {
    // A probe counts only if the generator keeps its schedule.
    let _slots = all_slots().await;
    let dir = TempDir::new().expect("a directory");
    for unwritable in BOTH {
        let data = path_in(dir.path(), &format!("cluster-{unwritable:?}"));
        let base = base_port().to_string();
        let mut cluster = telegraft(&["cluster", "--replicas", "1", "--format", "json"]);
        cluster.args(["--data-dir", &data, "--base-port", &base]);
        let mut cluster = unwritable.start(cluster.stdout(Stdio::piped()));
        let stdout = cluster.0.stdout.take().expect("its output is a pipe");
        let reading = tokio::task::spawn_blocking(move || {
            let mut line = String::new();
            BufReader::new(stdout).read_line(&mut line).map(|_| line)
        });
        let line = reading.await.expect("no panic").expect("it prints text");
        let replica: Replica = serde_json::from_str(&line).expect("a replica");
        let url = replica.url;

        let out = |what: &str| dir.path().join(format!("{what}-{unwritable:?}"));
        let load = "load write-heavy --clients 2 --warmup 100ms --duration 300ms --target";
        let load: Vec<&str> = load.split(' ').chain([url.as_str()]).collect();
        ends_as_usual(&out("load"), &load).await;
        let search = "find-max write-heavy --clients 2 --warmup 50ms --duration 300ms --slo-p99 5s \
                      --start-rate 40 --max-rate 40 --repeats 1 --target";
        let search: Vec<&str> = search.split_whitespace().chain([url.as_str()]).collect();
        ends_as_usual(&out("search"), &search).await;
        cluster.terminate().await;
        assert_eq!(cluster.ended().await, Some(0), "{unwritable:?}");

        let data = path_in(dir.path(), &format!("node-{unwritable:?}"));
        let mut node = telegraft(&["node", "--id", "1", "--listen", "127.0.0.1:0"]);
        node.args(["--peer-listen", "127.0.0.1:0", "--peers", "1=127.0.0.1:1"]);
        node.args(["--bootstrap", "--data-dir", &data]);
        let null = telegraft(&["null", "--listen", "127.0.0.1:0"]);
        for mut server in [node, null] {
            let mut server = unwritable.start(&mut server);
            server.terminate().await;
            assert_eq!(server.ended().await, Some(0), "{unwritable:?}");
        }
    }
    assert_eq!(processes_in(dir.path()), Vec::<String>::new());
}

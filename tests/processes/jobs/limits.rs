//! The report names what limited a run: the resource that was made scarce.

use std::fs;
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};

use rustix::process::Signal;
use rustix::thread::{CpuSet, sched_getaffinity};
use telegraft_test_support::{has_program, skip};
use tempfile::TempDir;

use crate::harness::{BINARY, Port, all_slots, until};
use crate::runs::{Running, file, path_in, telegraft};

const SENDS: &str = r#"
message_bytes = 64

[arrival]
model = "closed"
clients = 4

[population]
users = 4
rooms = 4
rooms_per_user = 1

[operations.send]
"#;

/// Runs `telegraft bench` for a second, and returns what the report says about the limit.
async fn limit(options: &[&str]) -> String {
    let dir = TempDir::new().expect("a directory");
    let sends = file(dir.path(), "sends.toml", SENDS);
    let out = path_in(dir.path(), "out");
    let mut command = telegraft(&["bench", &sends, "--out", &out, "--quiet"]);
    command.args(["--warmup", "300ms", "--duration", "2s"]);
    command.args(options);
    Running::start(&mut command)
        .ended()
        .await
        .exits_by_schedule();
    limit_in(dir.path())
}

/// Returns what the report in `out` says about the limit of its run.
fn limit_in(dir: &Path) -> String {
    validity_in(dir, "limit")
}

/// Returns a cell of the run's row in the table `validity`.
fn validity_in(dir: &Path, key: &str) -> String {
    let table = dir.join("out/tables/validity.csv");
    let table = fs::read_to_string(table).expect("the table exists");
    let mut lines = table.lines();
    let head = lines.next().expect("it has a head").split(',');
    let column = head.take_while(|name| *name != key).count();
    let mut row = lines.next().expect("it has a run").split(',');
    row.nth(column).expect("it is complete").to_owned()
}

/// A thread for each processor, which never waits.
struct Spinning {
    over: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

impl Spinning {
    fn start() -> Self {
        let over = Arc::new(AtomicBool::new(false));
        let count = thread::available_parallelism().map_or(1, usize::from);
        let spin = |_| {
            let over = Arc::clone(&over);
            thread::spawn(move || while !over.load(Ordering::Relaxed) {})
        };
        let threads = (0..count).map(spin).collect();
        Spinning { over, threads }
    }
}

impl Drop for Spinning {
    fn drop(&mut self) {
        self.over.store(true, Ordering::Relaxed);
        for thread in self.threads.drain(..) {
            let _ = thread.join();
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs idle processors: CI runs it"]
async fn when_idle_the_scarce_resource_is_named() {
    // No other cluster may use the processors meanwhile.
    let _slots = all_slots().await;
    let found = limit(&["--sync-time", "100ms"]).await;
    assert_eq!(found, "disk");
    let found = limit(&["--rtt", "100ms"]).await;
    assert_eq!(found, "network");
    // On a busy machine, the generator may be late. Then the processors have limited the run.
    let found = limit(&["--rate", "20"]).await;
    let busy = ["other programs", "processor"];
    let is_busy = busy.contains(&found.as_str());
    assert!(found == "nothing" || is_busy, "{found}");
    let spinning = Spinning::start();
    // Without syncs, a slow disk does not matter.
    let found = limit(&["--durability", "none"]).await;
    drop(spinning);
    assert_eq!(found, "other programs");
}

/// How often the generator is tried. Other programs may need its only processor, too.
const TRIES: usize = 5;

/// CPU steal from this percentage on can keep the generator from using its whole CPU. Such a try shows nothing.
const DISTURBING_STEAL_PERCENT: f64 = 2.0;

/// How many tries with CPU steal are repeated.
const MAX_DISTURBED_TRIES: usize = 60;

/// Starts a command on this processor alone, ahead of other programs: a generator that shares its processor with a compiler is
/// not the limit. Linux may divide the time among sessions first, so the command gets one of its own. Only root may raise
/// these priorities. Other users need an idle machine.
fn start_on_processor(processor: usize, arguments: &[&str]) -> Running {
    let script = r#"echo -20 >/proc/self/autogroup; exec nice -n -20 taskset -c "$0" "$@""#;
    // Ctrl-C does not reach another session.
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL", "setsid", "sh", "-c", script]);
    command.arg(processor.to_string()).arg(BINARY);
    Running::start(command.args(arguments))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs idle processors: CI runs it"]
async fn when_idle_a_generator_with_too_few_processors_is_named() {
    if thread::available_parallelism().map_or(1, usize::from) == 1 {
        return skip("the generator and its server need a CPU each");
    }
    if !has_program("setpriv") {
        return;
    }
    let all = sched_getaffinity(None).expect("Linux has it");
    let processors: Vec<_> = (0..CpuSet::MAX_CPU).filter(|it| all.is_set(*it)).collect();
    let _slots = all_slots().await;
    let dir = TempDir::new().expect("a directory");
    let port = Port::reserve();
    let target = &port.address();
    let null = start_on_processor(processors[1], &["null", "--listen", target]);
    until("null listens", async || TcpStream::connect(target).ok()).await;
    let sends = file(dir.path(), "sends.toml", SENDS);
    let mut found = Vec::new();
    let mut disturbed = 0;
    while found.len() < TRIES + disturbed {
        if disturbed == MAX_DISTURBED_TRIES {
            return skip("the CPU steal is too high to saturate the generator");
        }
        let out = path_in(dir.path(), "out");
        let load = ["load", &sends, "--system", "null", "--target", target];
        let length = ["--clients", "32", "--warmup", "300ms", "--duration", "1s"];
        let output = ["--out", &out, "--quiet"];
        let arguments = [load.as_slice(), &length, &output].concat();
        start_on_processor(processors[0], &arguments).ended().await;
        found.push(limit_in(dir.path()));
        if found.iter().any(|limit| limit == "generator") {
            null.signal(Signal::TERM);
            assert_eq!(null.ended().await.code, Some(0));
            return;
        }
        let steal = validity_in(dir.path(), "machine_stolen_percent").parse();
        disturbed += usize::from(steal.is_ok_and(|steal: f64| steal >= DISTURBING_STEAL_PERCENT));
        fs::remove_dir_all(&out).expect("it was made");
    }
    panic!("{found:?}, of which {disturbed} had CPU steal");
}

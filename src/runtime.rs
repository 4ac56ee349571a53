//! The tokio runtimes of the subcommands, and the signals that end a command.

use std::{fs, io};

use telegraft_cluster::descriptors;
use tokio::runtime::{Builder, Runtime};
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::exit::{Exit, Failure};

/// Threads for a launcher, which mostly waits. A benchmark's clients have their own threads.
const LAUNCHER_THREADS: usize = 1;

/// The runtime of a replica or of the null system: one thread for actors and links, and for HTTP
/// unless that has a runtime of its own ([`http`]). The log writer and other blocking work have
/// their own threads.
///
/// The actors exchange small messages all the time. Between threads, each message would wake one
/// up. On a single thread, messages gather until the receiver's turn, which makes its batches
/// larger. On two cores, three replicas process a third more messages this way than with two
/// threads each.
pub(crate) fn node() -> Result<Runtime, Failure> {
    or_start_failure(Builder::new_current_thread().enable_all().build())
}

/// A runtime that only serves clients, with `threads` workers; `None` for 0 threads.
pub(crate) fn http(threads: usize) -> Result<Option<Runtime>, Failure> {
    if threads == 0 {
        return Ok(None);
    }
    let mut builder = Builder::new_multi_thread();
    builder.worker_threads(threads).thread_name("http");
    or_start_failure(builder.enable_all().build()).map(Some)
}

/// The runtime of a launcher.
pub(crate) fn launcher() -> Result<Runtime, Failure> {
    build(LAUNCHER_THREADS)
}

/// The runtime of a stress run. It has at least two threads, because clients, links between
/// replicas and observers are its tasks and must not wait for each other.
pub(crate) fn stress() -> Result<Runtime, Failure> {
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    build(threads.max(2))
}

fn build(threads: usize) -> Result<Runtime, Failure> {
    // The usual soft limit of 1,024 files is lower than the number of connections in a benchmark.
    descriptors::raise();
    let mut builder = Builder::new_multi_thread();
    or_start_failure(builder.worker_threads(threads).enable_all().build())
}

fn or_start_failure(runtime: io::Result<Runtime>) -> Result<Runtime, Failure> {
    runtime.map_err(Failure::io("start the runtime"))
}

/// SIGINT, SIGTERM and SIGHUP, caught from the moment this is created.
#[derive(Debug)]
pub(crate) struct Interrupts {
    interrupt: Signal,
    terminate: Signal,
    /// `None` if SIGHUP is ignored, as under `nohup`, and after the first signal. A closing
    /// terminal sends SIGHUP twice, through the shell and through the kernel, and a second signal
    /// would end a command before it has written its results.
    hangup: Option<Signal>,
}

impl Interrupts {
    /// Catches the signals, which would otherwise end the process. Must be called inside a runtime.
    pub(crate) fn catch() -> Result<Self, Failure> {
        let listen = |kind| signal(kind).map_err(Failure::io("handle signals"));
        let hangup = if is_ignored(SignalKind::hangup()) {
            None
        } else {
            Some(listen(SignalKind::hangup())?)
        };
        Ok(Interrupts {
            hangup,
            interrupt: listen(SignalKind::interrupt())?,
            terminate: listen(SignalKind::terminate())?,
        })
    }

    /// Waits for the next signal.
    pub(crate) async fn next(&mut self) {
        let hangup = async { self.hangup.as_mut()?.recv().await };
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
            Some(()) = hangup => {}
        }
        // Tokio keeps its handler, so later hangups have no effect.
        self.hangup = None;
    }
}

/// Whether this process ignores a signal. `sigaction` would need unsafe code, so this reads the
/// mask in `/proc`.
fn is_ignored(kind: SignalKind) -> bool {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|mask| u128::from_str_radix(mask.trim(), 16).ok());
    let signal_bit = 1_u128 << (kind.as_raw_value() - 1);
    mask.is_some_and(|mask| mask & signal_bit != 0)
}

/// Returns a future that completes at the first signal. A second signal ends the process at once,
/// and its replicas with it. Must be called inside a runtime.
pub(crate) fn interrupt() -> Result<impl Future<Output = ()> + Send, Failure> {
    let mut interrupts = Interrupts::catch()?;
    Ok(async move {
        interrupts.next().await;
        tokio::spawn(async move {
            interrupts.next().await;
            std::process::exit(Exit::Interrupted as i32);
        });
    })
}

/// Makes this process end when its launcher ends.
pub(crate) fn exit_with_parent() -> Result<(), Failure> {
    telegraft_testbed::end_with_launcher().map_err(Failure::io("watch the launcher"))
}

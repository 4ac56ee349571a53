//! The process of one replica.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, Command, ExitStatus, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process_group};

use super::group::{Guard, peek_status};
use super::parent_death;
use crate::usage;

/// The size in bytes above which a log file is moved aside at the next start. Replicas log little,
/// and the latest lines matter most.
const MAX_LOG_BYTES: u64 = 8 << 20;
/// The end of a log that is searched for a crash, in bytes. After some crashes, Go prints the stacks of all its goroutines.
const SEARCHED_BYTES: u64 = 1 << 20;
/// The number of lines that an error message quotes from the end of a log, or from a crash.
const QUOTED_LINES: usize = 12;
/// The most characters that an error message quotes of one line.
const QUOTED_CHARS: usize = 1000;
/// The first words of a crash report of Go or Java; the location follows. Python and Rust print the cause last.
const CRASH_PREFIXES: [&str; 3] = ["panic: ", "fatal error: ", "Exception in thread \""];
/// The first words of the warnings that Python prints while it shuts down, after the exception that ended it.
const SHUTDOWN_WARNINGS: [&str; 2] = ["Exception ignored in", "Task was destroyed but"];
/// The interval at which a process's state is checked while waiting for its end.
pub(super) const POLL: Duration = Duration::from_millis(5);
/// The time limit for a killed process to disappear. Only a process that hangs in the kernel takes
/// longer, and nothing can be done about that.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);

/// Whether no process has this id.
pub(super) fn is_gone(pid: u32) -> bool {
    !Path::new(&format!("/proc/{pid}")).exists()
}

/// Which processes belong to a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scope {
    /// A single process, as Telegraft's own replicas are.
    Alone,
    /// A process and all others in its group.
    Group,
}

/// A child process that ends with its parent, as [`parent_death`] describes. Dropping it kills the
/// process, and its group.
#[derive(Debug)]
pub(super) struct Process {
    child: Mutex<Child>,
    pid: u32,
    /// The child's standard input, which is never written to. The standard library closes it in other children.
    _stdin: Option<ChildStdin>,
    /// Only for [`Scope::Group`].
    guard: Option<Guard>,
    log: PathBuf,
    /// The length of the log when this process started.
    log_start: u64,
}

impl Process {
    /// Starts `command` and appends its standard error to `log`, and for a group its standard output too. The process
    /// has its own process group, so a Ctrl-C in the terminal only reaches the launcher, which then stops the replicas.
    pub(super) fn spawn(mut command: Command, log: &Path, extent: Scope) -> io::Result<Process> {
        if fs::metadata(log).is_ok_and(|log| log.len() > MAX_LOG_BYTES) {
            fs::rename(log, log.with_extension("log.old"))?;
        }
        let file = OpenOptions::new().create(true).append(true).open(log)?;
        let log_start = file.metadata()?.len();
        let stdout = match extent {
            Scope::Alone => Stdio::null(),
            Scope::Group => file.try_clone()?.into(),
        };
        command
            .stdin(Stdio::piped())
            .stdout(stdout)
            .stderr(file)
            .process_group(0);
        let mut child = parent_death::spawn(command)?;
        let mut process = Process {
            pid: child.id(),
            _stdin: child.stdin.take(),
            guard: None,
            child: Mutex::new(child),
            log: log.to_owned(),
            log_start,
        };
        if extent == Scope::Group {
            process.guard = Some(Guard::start(process.pid)?);
        }
        Ok(process)
    }

    pub(super) fn pid(&self) -> u32 {
        self.pid
    }

    /// The ids of all the replica's processes that have not ended.
    pub(super) fn alive(&self) -> Vec<u32> {
        let first = self.exited().is_none().then_some(self.pid);
        let others = self.guard.iter().flat_map(|_| usage::group(self.pid));
        let others = others.filter(|pid| *pid != self.pid && !usage::has_ended(*pid));
        first.into_iter().chain(others).collect()
    }

    /// The exit status, if the first process has ended.
    pub(super) fn exited(&self) -> Option<ExitStatus> {
        let mut child = self.child.lock().unwrap_or_else(PoisonError::into_inner);
        match self.guard {
            // This fails only for a process that is not our child.
            None => child.try_wait().ok().flatten(),
            Some(_) => peek_status(Pid::from_child(&child)),
        }
    }

    /// Sends `signal` to all the replica's processes that still exist.
    pub(super) fn signal(&self, signal: Signal) -> io::Result<()> {
        // While the lock is held, nothing else can reap the process, so its id cannot pass to
        // another process.
        let mut child = self.child.lock().unwrap_or_else(PoisonError::into_inner);
        if self.guard.is_some() || matches!(child.try_wait(), Ok(None)) {
            kill_process_group(Pid::from_child(&child), signal)?;
        }
        Ok(())
    }

    /// Waits for all the replica's processes to end, for `timeout` at most.
    pub(super) async fn wait(&self, timeout: Duration) -> Option<ExitStatus> {
        let deadline = Instant::now() + timeout;
        loop {
            let exited = self.exited().filter(|_| self.alive().is_empty());
            if exited.is_some() || Instant::now() >= deadline {
                return exited;
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// Kills the process and waits until it is gone.
    pub(super) async fn kill(&self) -> io::Result<()> {
        self.signal(Signal::KILL)?;
        match self.wait(KILL_TIMEOUT).await {
            Some(_) => Ok(()),
            None => Err(io::Error::new(
                io::ErrorKind::TimedOut,
                "the process hangs in the kernel and does not die",
            )),
        }
    }

    /// The last lines that this process has logged, and the beginning of its crash.
    pub(super) fn last_log_lines(&self) -> String {
        let read = || -> io::Result<String> {
            let mut file = File::open(&self.log)?;
            let from = self
                .log_start
                .max(file.metadata()?.len().saturating_sub(SEARCHED_BYTES));
            file.seek(SeekFrom::Start(from))?;
            let mut text = Vec::new();
            file.take(SEARCHED_BYTES).read_to_end(&mut text)?;
            Ok(String::from_utf8_lossy_owned(text))
        };
        match read() {
            Ok(text) => excerpt(&text),
            Err(error) => format!("cannot read {}: {error}", self.log.display()),
        }
    }
}

/// Returns the end of a log. If a crash report begins earlier, the report's first lines come first.
fn excerpt(log: &str) -> String {
    let mut lines: Vec<&str> = log.lines().collect();
    let end = lines.len().saturating_sub(QUOTED_LINES);
    let is_crash = |line: &&str| CRASH_PREFIXES.iter().any(|start| line.starts_with(start));
    let is_aftermath = |line: &&str| {
        SHUTDOWN_WARNINGS
            .iter()
            .any(|start| line.starts_with(start))
    };
    let aftermath = lines.iter().position(is_aftermath);
    let exception = aftermath.map(|at| at.saturating_sub(QUOTED_LINES));
    let crash = lines.iter().rposition(is_crash).or(exception);
    lines.drain(..crash.unwrap_or(end).min(end));
    if lines.len() > 2 * QUOTED_LINES {
        lines.splice(QUOTED_LINES..lines.len() - QUOTED_LINES, ["[…]"]);
    }
    let cut = |line: &str| line.chars().take(QUOTED_CHARS).collect::<String>();
    Vec::from_iter(lines.into_iter().map(cut)).join("\n")
}

impl Drop for Process {
    fn drop(&mut self) {
        if self.signal(Signal::KILL).is_err() {
            return;
        }
        let deadline = Instant::now() + KILL_TIMEOUT;
        while !self.alive().is_empty() && Instant::now() < deadline {
            std::thread::sleep(POLL);
        }
        // The guard must end before the group's id is free again.
        self.guard = None;
        self.exited();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_excerpt_has_the_end_of_a_log_and_the_beginning_of_a_crash() {
        let (chatter, stacks) = ("tick\n".repeat(50), "goroutine\n".repeat(5000));
        assert_eq!(excerpt(&chatter).lines().count(), QUOTED_LINES);
        let quoted = excerpt(&format!("{chatter}panic: no\n\traft.go:7\n{stacks}end\n"));
        assert!(quoted.starts_with("panic: no\n\traft.go:7\n"), "{quoted}");
        assert!(quoted.ends_with("goroutine\nend"), "{quoted}");
        assert_eq!(quoted.lines().count(), 2 * QUOTED_LINES + 1);
    }

    #[test]
    fn an_exception_is_quoted_despite_the_complaints_of_pythons_shutdown() {
        let before = "a line\n".repeat(50);
        let after = "Task was destroyed but it is pending!\n".repeat(50);
        let quoted = excerpt(&format!("{before}RuntimeError: the crash\n{after}"));
        assert!(quoted.contains("RuntimeError: the crash\n[…]"), "{quoted}");
    }
}

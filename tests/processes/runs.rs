//! Runs commands as a user would, and reads their result directories.

use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::Duration;

use rustix::process::Signal;
use telegraft_formats::results::{IntervalRow, LatencyUs, ResultDir, RunRow};

use crate::harness::{BINARY, TIMEOUT, wait_at_most};
use crate::launched::kill;

/// The exit code and the output of a finished command.
#[derive(Debug)]
pub(crate) struct Ended {
    /// `None` if a signal ended the command.
    pub(crate) code: Option<i32>,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Ended {
    /// # Panics
    /// If the exit code is not `code`.
    pub(crate) fn exits_with(self, code: i32) -> Ended {
        assert_eq!(self.code, Some(code), "{}\n{}", self.stdout, self.stderr);
        self
    }

    /// Checks the end of an open loop. On a busy machine, all its runs may miss their schedule.
    ///
    /// # Panics
    /// If the exit code is not 1 in that case, and 0 otherwise.
    pub(crate) fn exits_by_schedule(self) -> Ended {
        let is_late = self.stderr.contains("is valid: invalid:schedule-missed.");
        self.exits_with(is_late.into())
    }

    /// Returns stdout as one line, without the indentation of its lines.
    pub(crate) fn unwrapped_stdout(&self) -> String {
        let lines: Vec<&str> = self.stdout.lines().map(str::trim_start).collect();
        lines.join(" ")
    }

    /// # Panics
    /// If the command's output lacks one of `words`. The output may wrap them.
    #[track_caller]
    pub(crate) fn says(self, words: &[&str]) -> Ended {
        let texts = [&self.stdout, &self.stderr, &self.unwrapped_stdout()];
        for word in words {
            let found = texts.iter().any(|text| text.contains(word));
            assert!(found, "no {word:?} in:\n{}\n{}", self.stdout, self.stderr);
        }
        self
    }
}

/// A running command. Dropping it kills the process, and prints its output for a failed test.
pub(crate) struct Running {
    child: Child,
    streams: [Option<Receiver<String>>; 2],
}

impl Running {
    pub(crate) fn start(command: &mut Command) -> Running {
        let mut child = command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the program starts");
        let stdout = child.stdout.take().map(read);
        let stderr = child.stderr.take().map(read);
        Running {
            child,
            streams: [stdout, stderr],
        }
    }

    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    pub(crate) fn signal(&self, signal: Signal) {
        kill(self.child.id(), signal);
    }

    pub(crate) async fn ended(self) -> Ended {
        self.ended_within(TIMEOUT).await
    }

    pub(crate) async fn ended_within(mut self, timeout: Duration) -> Ended {
        let ended = wait_at_most(timeout, "the command ends", async || {
            self.child.try_wait().expect("our child")
        });
        let status: ExitStatus = ended.await;
        let mut texts = self.streams.iter_mut().map(|stream| {
            let stream = stream.take().expect("each stream is read once");
            stream.recv().expect("reading does not fail")
        });
        Ended {
            code: status.code(),
            stdout: texts.next().unwrap_or_default(),
            stderr: texts.next().unwrap_or_default(),
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        if matches!(self.child.try_wait(), Ok(None)) {
            let _ = self.child.kill();
            let _ = self.child.wait();
        }
        if thread::panicking() {
            for stream in self.streams.iter().flatten() {
                // A child of the command may keep the pipe open.
                match stream.recv_timeout(Duration::from_secs(1)) {
                    Ok(text) => println!("{text}"),
                    Err(error) => println!("cannot show the command's output: {error}"),
                }
            }
        }
    }
}

fn read(mut stream: impl Read + Send + 'static) -> Receiver<String> {
    let (sender, text) = mpsc::sync_channel(1);
    thread::spawn(move || {
        let mut bytes = Vec::new();
        stream.read_to_end(&mut bytes).expect("a pipe can be read");
        // The test may have dropped the command.
        let _ = sender.send(String::from_utf8(bytes).expect("the output is text"));
    });
    text
}

/// The command `telegraft` with these arguments.
pub(crate) fn telegraft(arguments: &[&str]) -> Command {
    let mut command = Command::new(BINARY);
    command.args(arguments);
    command
}

/// Runs `telegraft` until it ends.
pub(crate) async fn run(arguments: &[&str]) -> Ended {
    Running::start(&mut telegraft(arguments)).ended().await
}

/// Runs `telegraft` in a directory until it ends. Spaces separate the arguments.
pub(crate) async fn run_in(dir: &Path, arguments: &str) -> Ended {
    let arguments: Vec<&str> = arguments.split_whitespace().collect();
    let mut command = telegraft(&arguments);
    Running::start(command.current_dir(dir)).ended().await
}

/// Writes a file and returns its path as an argument.
pub(crate) fn file(dir: &Path, name: &str, text: &str) -> String {
    let path = dir.join(name);
    fs::write(&path, text).expect("the file is written");
    path.display().to_string()
}

/// Copies a file and makes the copy executable. Another process does it: a child that another test forks meanwhile would
/// inherit our open file, and Linux does not run a file that is open for writing.
pub(crate) fn install(from: impl AsRef<Path>, to: &Path) {
    let copied = Command::new("install").args([from.as_ref(), to]).status();
    assert!(copied.expect("it is in coreutils").success());
}

/// Returns a path in a directory as an argument.
pub(crate) fn path_in(dir: &Path, name: &str) -> String {
    dir.join(name).display().to_string()
}

/// A suite for one replica. In its workload `sends`, two clients send and read short messages.
/// `settings` holds more lines for the suite.
pub(crate) fn suite_of_sends(settings: &str) -> String {
    format!(
        r#"
replicas = [1]
workloads = ["sends"]
{settings}

[workload.sends]
message_bytes = 64

[workload.sends.arrival]
model = "closed"
clients = 2

[workload.sends.population]
users = 4
rooms = 2
rooms_per_user = 1

[workload.sends.operations.send]
[workload.sends.operations.read]
"#
    )
}

/// The command lines of the processes that mention a directory.
pub(crate) fn processes_in(dir: &Path) -> Vec<String> {
    let dir = dir.display().to_string();
    let processes = fs::read_dir("/proc").expect("/proc exists").flatten();
    let lines = processes.filter_map(|process| {
        let line = fs::read(process.path().join("cmdline")).ok()?;
        Some(String::from_utf8_lossy(&line).replace('\0', " "))
    });
    lines.filter(|line| line.contains(&dir)).collect()
}

/// The contents of a result directory.
pub(crate) struct Results {
    pub(crate) dir: ResultDir,
    pub(crate) rows: Vec<RunRow>,
}

impl Results {
    pub(crate) fn open(path: impl Into<PathBuf>) -> Results {
        let dir = ResultDir::open(&path.into()).expect("the results exist");
        let read = dir.read_runs().expect("runs.csv exists");
        assert_eq!(read.problems, []);
        let rows = read.rows.into_iter().map(|(_, row)| row).collect();
        Results { dir, rows }
    }

    /// The ids of the runs, in order.
    pub(crate) fn runs(&self) -> Vec<&str> {
        let all = self.rows.iter().filter(|row| row.op.as_str() == "all");
        all.map(|row| row.run_id.as_str()).collect()
    }

    pub(crate) fn row(&self, run: &str, op: &str) -> &RunRow {
        let mut found = self
            .rows
            .iter()
            .filter(|r| r.run_id == run && r.op.as_str() == op);
        match (found.next(), found.next()) {
            (Some(row), None) => row,
            _ => panic!("not one row of {run} and {op}: {:?}", self.rows),
        }
    }

    /// The row for all operations of the only run.
    pub(crate) fn only(&self) -> &RunRow {
        let runs = self.runs();
        assert_eq!(runs.len(), 1, "{runs:?}");
        self.row(runs[0], "all")
    }

    pub(crate) fn text(&self, file: &str) -> String {
        fs::read_to_string(self.dir.path().join(file)).expect("the file exists")
    }

    /// Checks that the histograms and the intervals of a run add up to its rows.
    pub(crate) fn check_sums(&self, run: &str) {
        let latencies = self
            .dir
            .read_total_hlog(run)
            .expect("the run has latencies");
        let seconds = self
            .dir
            .read_interval_hlog(run)
            .expect("the run has latencies by second");
        let intervals = self
            .dir
            .read_rows::<IntervalRow>()
            .expect("intervals.csv exists");
        assert_eq!(latencies.problems.len() + intervals.problems.len(), 0);
        let ops: Vec<&RunRow> = self
            .rows
            .iter()
            .filter(|row| row.run_id == run && row.op.as_str() != "all")
            .collect();
        for row in &ops {
            let count = |hlog: &telegraft_formats::results::Hlog| {
                hlog.merged(row.op.as_str())
                    .map_or(0, |histogram| histogram.len())
            };
            assert_eq!(
                (count(&latencies), count(&seconds)),
                (row.ok, row.ok),
                "{row:?}"
            );
            let own = intervals.rows.iter().map(|(_, second)| second);
            let own = own.filter(|second| second.run_id == run && second.op == row.op);
            let sum = own.fold((0, 0, 0, 0), |sum, second| {
                (
                    sum.0 + second.ok,
                    sum.1 + second.failed,
                    sum.2 + second.unknown,
                    sum.3 + second.unfinished,
                )
            });
            let want = (row.ok, row.failed, row.unknown, row.unfinished);
            assert_eq!(sum, want, "{row:?}");
        }
        let all = self.row(run, "all");
        assert_eq!(ops.iter().map(|row| due(row)).sum::<u64>(), due(all));
    }
}

/// The number of operations that were due.
pub(crate) fn due(row: &RunRow) -> u64 {
    row.ok + row.failed + row.unknown + row.unfinished
}

/// The value of a known percentile, in microseconds.
pub(crate) fn known(latency: LatencyUs) -> u64 {
    match latency {
        LatencyUs::Known(us) => us,
        other => panic!("not known: {other:?}"),
    }
}

/// Checks that a run is valid, except for reasons that a busy machine alone can cause.
pub(crate) fn assert_sound(row: &RunRow) {
    let busy = [
        "valid",
        "invalid:generator-saturated",
        "invalid:schedule-missed",
    ];
    assert!(busy.contains(&row.verdict.as_str()), "{row:?}");
    assert_eq!(row.audit.as_str(), "ok", "{row:?}");
}

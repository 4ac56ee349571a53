//! A replica that is started by hand, with `telegraft node`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use rustix::process::Signal;
use serde_json::Value;

use crate::chat::{Answer, get, http, metric};
use crate::harness::{Port, until};
use crate::launched::kill;
use crate::runs::{Ended, run};

/// The option for the smallest segments.
pub(super) const SHORT_SEGMENTS: &str = "--segment-bytes=131072";

/// The files of a data directory, by their paths within it.
pub(super) type Files = BTreeMap<PathBuf, Vec<u8>>;

/// A replica and its command line. Dropping it kills the process. If the test fails, it prints the replica's log.
pub(crate) struct Replica {
    pub(super) id: u64,
    pub(super) data_dir: PathBuf,
    pub(super) http_port: Port,
    pub(super) peer_port: Port,
    /// The options besides the id, the ports and the directory.
    pub(super) options: Vec<String>,
    program: PathBuf,
    process: Option<Child>,
    /// The length of the log at the last start.
    log_start: usize,
    http: reqwest::Client,
}

impl Replica {
    pub(crate) fn new(id: u64, program: &Path, data_dir: PathBuf) -> Replica {
        Replica {
            id,
            data_dir,
            http_port: Port::reserve(),
            peer_port: Port::reserve(),
            options: Vec::new(),
            program: program.to_owned(),
            process: None,
            log_start: 0,
            http: http(),
        }
    }

    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.http_port.address())
    }

    pub(crate) fn peer(&self) -> String {
        self.peer_port.address()
    }

    pub(crate) fn set_options(&mut self, options: &[&str]) {
        self.options = options.iter().map(ToString::to_string).collect();
    }

    /// Starts the process, and does not wait for it.
    pub(super) fn spawn(&mut self) {
        assert!(self.process.is_none(), "replica {} runs", self.id);
        self.log_start = self.whole_log().len();
        let mut log = File::options();
        let log = log.create(true).append(true).open(self.log_path());
        let process = Command::new(&self.program)
            .args(["node", "--id", &self.id.to_string(), "--exit-with-parent"])
            .args(["--listen", &self.http_port.address()])
            .args(["--peer-listen", &self.peer(), "--data-dir"])
            .arg(&self.data_dir)
            .args(&self.options)
            .stdin(Stdio::piped())
            .stderr(log.expect("a file for the log"))
            .spawn();
        self.process = Some(process.expect("the program runs"));
    }

    /// Starts the process, and waits until it answers.
    pub(crate) async fn start(&mut self) {
        self.spawn();
        until("the replica answers", async || {
            self.still_runs();
            self.get("/healthz").await
        })
        .await;
    }

    pub(super) fn pid(&self) -> u32 {
        self.process.as_ref().expect("it was started").id()
    }

    pub(super) fn signal(&self, signal: Signal) {
        kill(self.pid(), signal);
    }

    pub(super) fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            // The process may have ended already.
            let _ = process.kill();
            let _ = process.wait();
        }
    }

    /// Stops the replica cleanly.
    pub(crate) async fn stop(&mut self) {
        self.signal(Signal::TERM);
        self.ended().await.exits_with(0);
    }

    /// Waits until the process ends.
    pub(super) async fn ended(&mut self) -> Ended {
        let what = format!("replica {} ends", self.id);
        let process = self.process.as_mut().expect("it was started");
        let status = until(&what, async || process.try_wait().expect("our child")).await;
        self.process = None;
        Ended {
            code: status.code(),
            stdout: String::new(),
            stderr: self.log(),
        }
    }

    #[track_caller]
    pub(super) fn still_runs(&mut self) {
        let process = self.process.as_mut().expect("it was started");
        let status = process.try_wait().expect("our child");
        assert_eq!(status, None, "replica {} has ended", self.id);
    }

    fn log_path(&self) -> PathBuf {
        self.data_dir.with_extension("stderr")
    }

    fn whole_log(&self) -> String {
        let bytes = fs::read(self.log_path()).unwrap_or_default();
        String::from_utf8_lossy_owned(bytes)
    }

    /// What the replica has written to its standard error since its last start.
    pub(super) fn log(&self) -> String {
        self.whole_log().split_off(self.log_start)
    }

    /// Waits until the [log](Self::log) contains `text`.
    pub(super) async fn logs(&self, text: &str) {
        let what = format!("replica {} says {text:?}", self.id);
        until(&what, async || self.log().contains(text).then_some(())).await;
    }

    /// Returns `None` if the replica does not answer.
    pub(super) async fn get(&self, path: &str) -> Option<Answer> {
        get(&self.http, &format!("{}{path}", self.url())).await.ok()
    }

    pub(super) async fn is_ready(&self) -> bool {
        let answer = self.get("/readyz").await;
        answer.is_some_and(|answer| answer.status == 200)
    }

    pub(crate) async fn becomes_ready(&self) {
        let what = format!("replica {} is ready", self.id);
        until(&what, async || self.is_ready().await.then_some(())).await;
    }

    pub(crate) async fn status(&self) -> Value {
        self.status_when("it answers", |_| true).await
    }

    /// Waits until the replica's status meets a condition, and returns it.
    pub(super) async fn status_when(&self, what: &str, holds: impl Fn(&Value) -> bool) -> Value {
        until(&format!("replica {}: {what}", self.id), async || {
            let answer = self.get("/v1/status").await?;
            (answer.status == 200 && holds(&answer.body)).then_some(answer.body)
        })
        .await
    }

    /// Waits until the replica has refused so many connections of peers that each side has acted on a refusal.
    pub(super) async fn refuses_peers(&self, reason: &str) {
        let name = format!("telegraft_peer_rejects_total{{reason=\"{reason}\"}}");
        let what = format!("replica {} refuses its peers: {reason}", self.id);
        until(&what, async || {
            // A peer dials again only after it has handled the refusal, and the tests have two such peers at most.
            (metric(&self.http, &self.url(), &name).await > 2.0).then_some(())
        })
        .await;
    }

    /// Runs `telegraft admin` with this replica as the target. Spaces separate the words of `command`.
    pub(super) async fn admin(&self, command: &str) -> Ended {
        admin(&[self], command).await
    }

    /// The answer of `admin COMMAND --format json`.
    pub(super) async fn admin_json(&self, command: &str) -> Value {
        let ended = self.admin(&format!("{command} --format json")).await;
        serde_json::from_str(&ended.exits_with(0).stdout).expect("it is JSON")
    }

    /// The row of member `id` in `admin status`, or null.
    pub(super) async fn row_of(&self, id: u64) -> Value {
        let ended = self.admin("status --format json").await;
        let status: Value =
            serde_json::from_str(&ended.stdout).unwrap_or_else(|_| panic!("{ended:?}"));
        ended.exits_with(i32::from(status["leader"].is_null()));
        let mut rows = status["members"].as_array().expect("members").iter();
        let row = rows.find(|row| row["id"] == id);
        row.cloned().unwrap_or_default()
    }

    /// Waits until `admin status` shows an error with `text` for member `id`.
    pub(super) async fn shows_error_of(&self, id: u64, text: &str) {
        let what = format!("the row of replica {id} says {text:?}");
        until(&what, async || {
            let row = self.row_of(id).await;
            row["error"].as_str()?.contains(text).then_some(())
        })
        .await;
    }

    /// Waits until `admin status` shows member `id` without an error.
    pub(super) async fn shows_no_error_of(&self, id: u64) {
        let what = format!("the row of replica {id} has no error");
        until(&what, async || {
            let row = self.row_of(id).await;
            (row.is_object() && row["error"].is_null()).then_some(())
        })
        .await;
    }

    /// Runs `telegraft recover` on the data directory.
    pub(super) async fn recover(&self, options: &[&str]) -> Ended {
        let data_dir = self.data_dir.display().to_string();
        run(&[&["recover", "--data-dir", &data_dir], options].concat()).await
    }

    /// Copies the files of the stopped replica.
    pub(super) fn files(&self) -> Files {
        let mut files = Files::new();
        let mut directories = vec![PathBuf::new()];
        while let Some(directory) = directories.pop() {
            for entry in fs::read_dir(self.data_dir.join(&directory)).expect("a directory") {
                let entry = entry.expect("an entry");
                let name = directory.join(entry.file_name());
                if entry.path().is_dir() {
                    directories.push(name);
                } else {
                    files.insert(name, fs::read(entry.path()).expect("a file"));
                }
            }
        }
        files
    }

    /// Checks that the data directory has exactly these files.
    #[track_caller]
    pub(super) fn has_files(&self, expected: &Files) {
        let found = self.files();
        let names = expected.keys().chain(found.keys());
        let changed = names.filter(|name| expected.get(*name) != found.get(*name));
        let changed: BTreeSet<&PathBuf> = changed.collect();
        assert!(changed.is_empty(), "these files have changed: {changed:?}");
    }

    /// Kills the replica, and removes its data directory.
    pub(super) fn lose_directory(&mut self) {
        self.kill();
        fs::remove_dir_all(&self.data_dir).expect("it is removed");
    }

    /// Kills the replica, and replaces its data directory by a copy.
    pub(super) fn restore(&mut self, copy: &Files) {
        self.lose_directory();
        for (name, bytes) in copy {
            let path = self.data_dir.join(name);
            fs::create_dir_all(path.parent().expect("a directory")).expect("it is made");
            fs::write(path, bytes).expect("it is written");
        }
    }

    /// Makes the stopped replica believe that `peer` had another data directory.
    pub(super) fn misremember(&self, peer: &Replica) {
        let path = self.data_dir.join("peers.json");
        let records = fs::read(&path).expect("it has met its peers");
        let mut records: BTreeMap<String, String> =
            serde_json::from_slice(&records).expect("it is JSON");
        // A file without a checksum is valid.
        records.remove("crc32c");
        records.insert(peer.id.to_string(), "f".repeat(32));
        fs::write(path, serde_json::to_vec(&records).expect("it is JSON")).expect("it is written");
    }
}

impl Drop for Replica {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            eprintln!("--- replica {}\n{}", self.id, self.whole_log());
        }
    }
}

/// Runs `telegraft admin` with these targets. Spaces separate the words of `command`.
pub(super) async fn admin(targets: &[&Replica], command: &str) -> Ended {
    let targets: Vec<String> = targets.iter().map(|target| target.url()).collect();
    let targets = targets.join(",");
    let mut arguments = vec!["admin", "--target", &targets];
    arguments.extend(command.split(' '));
    run(&arguments).await
}

/// The value of `--peers` for these replicas.
pub(super) fn peers(replicas: &[&Replica]) -> String {
    let entry = |replica: &&Replica| format!("{}={}", replica.id, replica.peer());
    replicas.iter().map(entry).collect::<Vec<_>>().join(",")
}

/// Waits until one of these replicas leads and serves.
pub(super) async fn leader<'a>(replicas: &[&'a Replica]) -> &'a Replica {
    until("a replica leads", async || {
        for replica in replicas {
            if replica.status().await["role"] == "leader" && replica.is_ready().await {
                return Some(*replica);
            }
        }
        None
    })
    .await
}

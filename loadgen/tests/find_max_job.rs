//! Tests the `find-max` job against servers whose capacity is known.
#![allow(clippy::unwrap_used, reason = "tests and their helpers may panic")]

use std::assert_matches;
use std::fs;
use std::future::pending;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use telegraft_cluster::chat::{Action, DigestAt, Outcome as Written, Query, SessionKey};
use telegraft_cluster::http::{
    Backend, Consistency, HttpOptions, LeaderInfo, NodeStatus, Null, ReadResult, Refusal, serve,
};
use telegraft_cluster::raft::LogIndex;
use telegraft_formats::results::{BuildInfo, ProbeRow, ResultDir};
use telegraft_formats::suite::Overrides;
use telegraft_formats::systems::System;
use telegraft_loadgen::jobs::JobError;
use telegraft_loadgen::jobs::find_max::Limit;
use telegraft_loadgen::jobs::find_max::job::{Job, SearchResult, run};
use telegraft_test_support::PauseWatch;
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::time::{Instant, sleep, sleep_until};

/// A null system with a known capacity: it serves one message after the other, each in the same
/// time.
struct FixedCapacity {
    null: Null,
    /// The cluster id that it reports.
    cluster_id: String,
    /// The service time of a message.
    service_time: Duration,
    /// When it will have served all messages so far.
    free_at: Mutex<Instant>,
}

/// The idle time that the server may catch up on. Without it, each pause of a busy machine would
/// lower the server's capacity.
const CATCH_UP: Duration = Duration::from_millis(50);

impl FixedCapacity {
    /// Waits until the message is served. Messages are served in the order of the calls.
    async fn serve_message(&self) {
        let done = {
            let mut free_at = self.free_at.lock().unwrap();
            let from = Instant::now().checked_sub(CATCH_UP).unwrap();
            *free_at = from.max(*free_at) + self.service_time;
            *free_at
        };
        sleep_until(done.max(Instant::now() + self.service_time)).await;
    }
}

impl Backend for FixedCapacity {
    async fn write(
        &self,
        action: Action,
        key: Option<SessionKey>,
        deadline: Duration,
    ) -> Result<Written, Refusal> {
        if matches!(action, Action::SendMessage { .. }) {
            self.serve_message().await;
        }
        self.null.write(action, key, deadline).await
    }

    async fn read(
        &self,
        query: Query,
        consistency: Consistency,
        min_index: LogIndex,
        deadline: Duration,
    ) -> ReadResult {
        self.null
            .read(query, consistency, min_index, deadline)
            .await
    }

    async fn status(&self) -> Result<NodeStatus, Refusal> {
        let status = self.null.status().await?;
        Ok(NodeStatus {
            cluster_id: self.cluster_id.clone(),
            ..status
        })
    }

    async fn digest(&self, index: Option<LogIndex>) -> Result<(LogIndex, DigestAt), Refusal> {
        self.null.digest(index).await
    }

    fn leader(&self) -> Option<LeaderInfo> {
        self.null.leader()
    }

    fn leads(&self) -> bool {
        self.null.leads()
    }

    fn ready(&self) -> Result<(), String> {
        self.null.ready()
    }

    fn metrics(&self) -> String {
        self.null.metrics()
    }
}

/// Starts a null system that serves `per_s` messages a second, and returns its URL. It ends with
/// the test's runtime.
async fn start_server(per_s: f64) -> String {
    start_server_as(Null::CLUSTER_ID, per_s).await
}

/// Like [`start_server`], but the server reports another cluster id.
async fn start_server_as(cluster_id: &str, per_s: f64) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let backend = Arc::new(FixedCapacity {
        null: Null::new(url.clone()),
        cluster_id: cluster_id.to_owned(),
        service_time: Duration::from_secs_f64(1.0 / per_s),
        free_at: Mutex::new(Instant::now()),
    });
    tokio::spawn(serve(listener, backend, HttpOptions::default(), pending()));
    url
}

/// A workload whose messages have even gaps, so that each second has the same number.
const WORKLOAD: &str = r#"
message_bytes = 64

[arrival]
model = "open"
spacing = "constant"
connections = 4
rate = 150

[population]
users = 4
rooms = 2
rooms_per_user = 2

[operations.send]
weight = 1
"#;
const SLO: &str = "[slo.send]\nresponse_p99 = \"50ms\"\n";

fn results(dir: &TempDir) -> PathBuf {
    dir.path().join("results")
}

/// Returns a search on the null system at `url`. Its result directory is [`results`].
fn job(dir: &TempDir, workload: &str, url: &str, duration: Duration) -> Job {
    let file = dir.path().join("steady.toml");
    fs::write(&file, workload).unwrap();
    Job {
        workload: file.to_str().unwrap().to_owned(),
        overrides: Overrides {
            duration: Some(duration),
            warmup: Some(duration / 10),
            ..Overrides::default()
        },
        slo_p99: None,
        slo_p95: None,
        start_per_s: None,
        max_per_s: None,
        precision: 0.03,
        repeats: 1,
        system: System::Null,
        targets: vec![url.to_owned()],
        replicas: 3,
        hosts: None,
        binary: PathBuf::from("/nonexistent/telegraft"),
        out: Some(results(dir)),
        build: BuildInfo {
            version: "0".to_owned(),
            git_revision: None,
            rustc: "rustc".to_owned(),
            profile: "debug".to_owned(),
        },
        quiet: true,
    }
}

/// Asserts that `find-max.csv` has one row for each probe.
fn assert_recorded(outcome: &SearchResult) {
    let results = ResultDir::open(&outcome.directory).unwrap();
    let read = results.read_rows::<ProbeRow>().unwrap();
    assert_eq!(read.problems, []);
    let rows: Vec<ProbeRow> = read.rows.into_iter().map(|(_, row)| row).collect();
    let probes = (1..).zip(&outcome.probes);
    let expected: Vec<ProbeRow> = probes
        .map(|(nth, probe)| ProbeRow {
            nth,
            ..probe.clone()
        })
        .collect();
    assert_eq!(rows, expected);
}

/// Searches the capacity of a server that serves 200 messages a second, with one estimate.
///
/// A pause of the machine must not fail a probe, so the SLO is 250 ms. A probe lasts 10 s, so that
/// the queueing delay still exceeds the SLO from about 205 messages a second on.
async fn search_known_capacity() -> SearchResult {
    let url = start_server(200.0).await;
    let dir = TempDir::new().unwrap();
    let workload = format!("{WORKLOAD}[slo.send]\nresponse_p99 = \"250ms\"\n");
    let job = job(&dir, &workload, &url, Duration::from_secs(10));
    let outcome = run(job, pending()).await.unwrap();
    assert_recorded(&outcome);
    outcome
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs idle CPUs: CI runs it"]
async fn when_idle_three_searches_find_a_known_capacity() {
    // The searches run concurrently, each with its own server: a probe takes time, but little CPU.
    let pauses = PauseWatch::start();
    let outcomes = tokio::join!(
        search_known_capacity(),
        search_known_capacity(),
        search_known_capacity()
    );
    // The server cannot catch up on a longer pause. Near its capacity, the operations then wait for
    // connections without any overload.
    let has_paused = pauses.longest() > CATCH_UP;
    for outcome in <[SearchResult; 3]>::from(outcomes) {
        let text = outcome.text();
        let found = outcome.found.unwrap();
        assert!((190.0..=210.0).contains(&found.max_rate), "{text}");
        let is_due_to_pause = has_paused && found.limited_by == Limit::Connections;
        assert!(found.limited_by == Limit::Slo || is_due_to_pause, "{text}");
        assert!(outcome.probes.iter().any(|probe| !probe.meets), "{text}");
        assert!(text.contains("ops/s meet the SLO"), "{text}");
        assert!(!outcome.interrupted && !outcome.violated);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_slo_that_no_rate_meets_is_reported() {
    let url = start_server(20.0).await;
    let dir = TempDir::new().unwrap();
    let job = Job {
        start_per_s: Some(4.0),
        // One message takes 50 ms.
        slo_p99: Some(Duration::from_millis(20)),
        ..job(&dir, WORKLOAD, &url, Duration::from_secs(1))
    };
    let outcome = run(job, pending()).await.unwrap();
    assert_recorded(&outcome);
    let text = outcome.text();
    let mut rates: Vec<f64> = outcome
        .probes
        .iter()
        .map(|probe| probe.rate_per_s)
        .collect();
    // A probe that the machine has disturbed is repeated.
    rates.dedup();
    assert_eq!(rates, [4.0, 2.0, 1.0], "{text}");
    assert!(outcome.probes.iter().all(|probe| !probe.meets), "{text}");
    let found = outcome.found.unwrap();
    assert_eq!((found.max_rate, found.limited_by), (0.0, Limit::MinRate));
    assert!(text.contains("no rate meets the SLO"), "{text}");
    assert!(text.contains("send: response_p99"), "{text}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs idle CPUs: CI runs it"]
async fn when_idle_each_probe_is_a_run_at_a_rate_up_to_the_highest_allowed() {
    let url = start_server(100_000.0).await;
    let dir = TempDir::new().unwrap();
    let job = Job {
        max_per_s: Some(160.5),
        start_per_s: Some(100.0),
        slo_p99: Some(Duration::from_secs(1)),
        repeats: 2,
        overrides: Overrides {
            seed: Some(7),
            duration: Some(Duration::from_millis(300)),
            warmup: Some(Duration::from_millis(50)),
            ..Overrides::default()
        },
        ..job(&dir, WORKLOAD, &url, Duration::from_secs(1))
    };
    let outcome = run(job, pending()).await.unwrap();
    assert_recorded(&outcome);
    let text = outcome.text();
    assert!(outcome.probes.iter().all(|probe| probe.valid), "{text}");
    let found = outcome.found.as_ref().unwrap();
    assert_eq!(found.limited_by, Limit::MaxRate, "{text}");
    assert_eq!(found.estimates, [160.5, 160.5], "{text}");

    let results = ResultDir::open(&outcome.directory).unwrap();
    let rows = results.read_runs().unwrap().rows.into_iter();
    let runs: Vec<_> = rows
        .map(|(_, row)| row)
        .filter(|row| row.op.as_str() == "all")
        .collect();
    let recorded: Vec<(&str, Option<f64>, u64)> = runs
        .iter()
        .map(|row| (row.run_id.as_str(), row.target_rate_per_s, row.seed))
        .collect();
    let expected = [
        ("null-steady-p01", Some(100.0), 7),
        ("null-steady-p02", Some(160.5), 8),
        ("null-steady-p03", Some(145.9), 9),
        ("null-steady-p04", Some(160.5), 10),
    ];
    assert_eq!(recorded, expected);
    for row in &runs {
        assert_eq!((row.arrival.as_str(), row.slo.as_str()), ("open", "met"));
        assert_eq!(row.suite, "find-max-steady");
    }
    let json: serde_json::Value = serde_json::from_str(&outcome.json()).unwrap();
    assert_eq!(json["max_rate_per_s"], 160.5);
    assert_eq!(json["limited_by"], "max-rate");
    assert_eq!(json["probes"][1]["rate_per_s"], 160.5);
    assert_eq!(json["unstable"], false);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operation_that_was_never_scheduled_does_not_miss_its_slo() {
    let url = start_server(100_000.0).await;
    let dir = TempDir::new().unwrap();
    let sends = "[operations.send]\nweight = 1\n";
    let rare = "[operations.send]\nweight = 999999\n\n[operations.join]\nweight = 1\n";
    let workload = WORKLOAD.replace(sends, rare);
    assert_ne!(workload, WORKLOAD);
    let job = Job {
        max_per_s: Some(100.0),
        slo_p99: Some(Duration::from_secs(1)),
        ..job(&dir, &workload, &url, Duration::from_millis(300))
    };
    let outcome = run(job, pending()).await.unwrap();
    let text = outcome.text();
    assert!(
        text.contains("SLO of join: response p99 at most 1s"),
        "{text}"
    );
    assert_eq!(outcome.found.unwrap().max_rate, 100.0, "{text}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rate_from_too_few_samples_for_the_slo_is_marked() {
    let url = start_server(100_000.0).await;
    // The probe has 50 sends: enough for a p95, but not for a p99.
    let bound = Some(Duration::from_secs(60));
    for (slo_p95, slo_p99) in [(bound, None), (None, bound)] {
        let (json, text) = search_that_finds_50_per_s(&url, slo_p95, slo_p99).await;
        assert_eq!(json["too_few_samples"], slo_p99.is_some(), "{text}");
        let mark = "of send, and a p99 needs 100. Use a longer --duration";
        assert_eq!(text.contains(mark), slo_p99.is_some(), "{text}");
    }
}

/// Returns the JSON and the text of a search whose first probe, of 1 s at 50 ops/s, has passed. A
/// busy machine may make that probe invalid, so the search is repeated.
async fn search_that_finds_50_per_s(
    url: &str,
    slo_p95: Option<Duration>,
    slo_p99: Option<Duration>,
) -> (serde_json::Value, String) {
    const ATTEMPTS: usize = 10;
    let mut text = String::new();
    for _ in 0..ATTEMPTS {
        let dir = TempDir::new().unwrap();
        let job = Job {
            max_per_s: Some(50.0),
            slo_p95,
            slo_p99,
            ..job(&dir, WORKLOAD, url, Duration::from_secs(1))
        };
        let outcome = run(job, pending()).await.unwrap();
        text = outcome.text();
        let json: serde_json::Value = serde_json::from_str(&outcome.json()).unwrap();
        if json["max_rate_per_s"] == 50.0 {
            return (json, text);
        }
    }
    panic!("the first probe failed in {ATTEMPTS} searches. The last one said:\n{text}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_interrupted_search_keeps_its_probes() {
    let url = start_server(100_000.0).await;
    let dir = TempDir::new().unwrap();
    let job = job(
        &dir,
        &format!("{WORKLOAD}{SLO}"),
        &url,
        Duration::from_millis(500),
    );
    let probes_file = results(&dir).join("find-max.csv");
    let outcome = run(job, wait_for(&probes_file)).await.unwrap();
    assert!(outcome.interrupted && outcome.found.is_none());
    assert!(!outcome.probes.is_empty());
    assert_recorded(&outcome);
    assert!(outcome.text().contains("the search stopped before"));
    let json: serde_json::Value = serde_json::from_str(&outcome.json()).unwrap();
    assert_eq!(json["interrupted"], true);
    assert!(json["max_rate_per_s"].is_null());
}

/// Waits until the file exists.
async fn wait_for(path: &Path) {
    while !path.exists() {
        sleep(Duration::from_millis(5)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_message_ends_the_search() {
    // The server claims to be a cluster, and stores no message.
    let url = start_server_as("forgetful", 100_000.0).await;
    let dir = TempDir::new().unwrap();
    let workload =
        format!("{WORKLOAD}\n[operations.read]\nweight = 1\npage = \"latest\"\nlimit = 5\n{SLO}");
    let job = Job {
        system: System::Telegraft,
        ..job(&dir, &workload, &url, Duration::from_millis(300))
    };
    let outcome = run(job, pending()).await.unwrap();
    assert!(outcome.violated && outcome.found.is_none());
    assert_eq!(outcome.probes.len(), 1);
    assert!(!outcome.probes[0].meets);
    assert!(!outcome.notes.is_empty(), "the notes have the findings");
    assert_recorded(&outcome);
}

#[tokio::test]
async fn impossible_searches_are_refused_with_a_reason() {
    let dir = TempDir::new().unwrap();
    let without_slo = job(&dir, WORKLOAD, "http://127.0.0.1:9", Duration::from_secs(1));
    let with_slo = Job {
        slo_p99: Some(Duration::from_millis(20)),
        ..without_slo.clone()
    };
    let throughput = dir.path().join("throughput.toml");
    fs::write(
        &throughput,
        format!("{WORKLOAD}\n[slo.all]\nok_per_s = 100\n"),
    )
    .unwrap();
    let faulty = dir.path().join("faulty.toml");
    let fault = "\n[[faults]]\nat = \"100ms\"\naction = \"kill\"\nto = \"leader\"\n";
    fs::write(&faulty, format!("{WORKLOAD}{fault}{SLO}")).unwrap();
    let cases = [
        (without_slo.clone(), "--slo-p99"),
        (
            Job {
                workload: throughput.to_str().unwrap().to_owned(),
                ..without_slo.clone()
            },
            "--slo-p99",
        ),
        (
            Job {
                workload: faulty.to_str().unwrap().to_owned(),
                ..without_slo
            },
            "has faults",
        ),
        (
            Job {
                precision: 0.0,
                ..with_slo.clone()
            },
            "precision",
        ),
        (
            Job {
                max_per_s: Some(100.0),
                start_per_s: Some(200.0),
                ..with_slo.clone()
            },
            "1 to 100",
        ),
        (
            Job {
                max_per_s: Some(0.5),
                ..with_slo
            },
            "--max-rate is 0.5",
        ),
    ];
    for (job, expected) in cases {
        let error = run(job, pending()).await.unwrap_err();
        assert_matches!(error, JobError::Search(_));
        assert!(error.to_string().contains(expected), "{error}");
    }
    assert!(!results(&dir).exists(), "no search has begun");
}

//! Runs a workload against a server like `telegraft load`, and reads the result files.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use hdrhistogram::Histogram;
use telegraft_cluster::usage::cpu_seconds;
use telegraft_formats::results::{Hlog, IntervalRow, ResultDir, RunRow};
use telegraft_formats::suite::{Overrides, load_alone, load_workload};
use telegraft_formats::systems::System;
use telegraft_formats::workload::Step;
use telegraft_generator::audit;
use telegraft_generator::driver::Endpoint;
use telegraft_generator::engine::Stop;
use telegraft_generator::plan::Scenario;
use telegraft_loadgen::jobs::run::{Cluster, Measured, PlannedRun, Run, RunOptions};
use tokio::runtime::Builder;
use tokio::time::Instant;

use crate::server::Server;

/// The id of every run.
pub const ID: &str = "null-0-accuracy-t1";

/// Locks out the other tests of this binary, which would disturb the measurement.
pub fn lock_machine() -> MutexGuard<'static, ()> {
    static MACHINE: Mutex<()> = Mutex::new(());
    MACHINE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns a scenario of sends. `arrival` is the table of that name in a workload file.
pub fn scenario(arrival: &str, seed: u64) -> Scenario {
    let text = format!(
        "message_bytes = 64\n[arrival]\n{arrival}\n\
         [population]\nusers = 20\nrooms = 8\nrooms_per_user = 2\n[operations.send]\n"
    );
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("accuracy.toml");
    std::fs::write(&file, text).unwrap();
    let workload = load_workload(file.to_str().unwrap(), &Overrides::default()).unwrap();
    Scenario::new(workload, seed, None).unwrap()
}

/// Returns all operations that are scheduled in a run of `seconds`.
pub fn scheduled_steps(scenario: &Scenario, seed: u64, seconds: u64) -> Vec<Step> {
    let length = Duration::from_secs(seconds);
    let timeline = scenario.timeline(seed, Duration::ZERO, length).unwrap();
    timeline.collect()
}

/// When the server stalls, from the start of the load, and for how long.
#[derive(Clone, Copy)]
pub struct PlannedStall {
    pub after: Duration,
    pub length: Duration,
}

/// The options of a run.
#[derive(Clone, Copy)]
pub struct Plan {
    pub seed: u64,
    pub seconds: u64,
    pub drain: Duration,
    pub stall: Option<PlannedStall>,
}

/// The outcome of a run.
pub struct RunOutcome {
    pub measured: Measured,
    /// When the load began.
    pub start: Instant,
    /// The number of the load's messages that the server received.
    pub served: u64,
    /// The row of sends in `runs.csv`.
    pub row: RunRow,
    pub intervals: Vec<IntervalRow>,
    pub total: Hlog,
    pub per_second: Hlog,
}

pub fn run(server: &Server, scenario: &Scenario, plan: Plan) -> RunOutcome {
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(measure(server, scenario, plan))
}

async fn measure(server: &Server, scenario: &Scenario, plan: Plan) -> RunOutcome {
    let directory = tempfile::tempdir().unwrap();
    let results = ResultDir::create_at(&directory.path().join("results")).unwrap();
    let mut suite = load_alone("send-only", &Overrides::default()).unwrap();
    suite.workloads = vec![scenario.workload().clone()];
    suite.seed = plan.seed;
    suite.warmup = Duration::ZERO;
    suite.duration = Duration::from_secs(plan.seconds);
    let run = Run {
        planned: PlannedRun::single(ID, &suite, System::Null, 0),
        scenario: scenario.clone(),
        cluster: Cluster::running(vec![Endpoint::from(server.url.clone())], None),
        options: RunOptions {
            drain: plan.drain,
            scrapes: false,
            ..RunOptions::new(&suite.name, "0badcafe")
        },
        results: results.clone(),
        stop: Stop::default(),
    };
    let clients = run.set_up().await.unwrap();
    let clients = run.connect(clients, None).await.unwrap();
    let before = server.messages();
    let start = Instant::now();
    if let Some(PlannedStall { after, length }) = plan.stall {
        server.stall(start + after, length);
    }
    let loaded = run.generate(clients, start, |_, _| {}).await.unwrap();
    let served = server.messages() - before;
    let done = run.conclude(run.with_verdict(loaded, audit::Verdict::Skipped));
    let measured = done.unwrap().audited.measured;

    let rows = results.read_runs().unwrap();
    let intervals = results.read_rows::<IntervalRow>().unwrap();
    assert!(rows.problems.is_empty() && intervals.problems.is_empty());
    let mut rows = rows.rows.into_iter().map(|(_, row)| row);
    RunOutcome {
        measured,
        start,
        served,
        row: rows.find(|row| row.op.as_str() == "send").unwrap(),
        intervals: intervals.rows.into_iter().map(|(_, row)| row).collect(),
        total: results.read_total_hlog(ID).unwrap(),
        per_second: results.read_interval_hlog(ID).unwrap(),
    }
}

impl RunOutcome {
    /// Asserts that all `scheduled` operations have an outcome, and that all result files agree.
    pub fn assert_adds_up(&self, scheduled: u64) {
        let RunOutcome { row, intervals, .. } = self;
        let total = row.ok + row.failed + row.unknown + row.unfinished;
        assert_eq!(total, scheduled, "{row:?}");
        let sum = |field: fn(&IntervalRow) -> u64| intervals.iter().map(field).sum::<u64>();
        assert_eq!(sum(|second| second.ok), row.ok);
        assert_eq!(sum(|second| second.failed), row.failed);
        assert_eq!(sum(|second| second.unknown), row.unknown);
        assert_eq!(sum(|second| second.unfinished), row.unfinished);
        assert_eq!(sum(|second| second.retries), row.retries);
        let seconds: Vec<u32> = intervals.iter().map(|second| second.second).collect();
        let length = u32::try_from(self.measured.window.seconds()).unwrap();
        assert!(seconds.into_iter().eq(0..length), "each second, in order");
        for tag in ["send", "send-service"] {
            let total = self.total.merged(tag).expect("the tag is there");
            let seconds = self.per_second.merged(tag).expect("the tag is there");
            assert_eq!(total.len(), row.ok, "{tag}: each success has a latency");
            assert_eq!(total, seconds, "{tag}: seconds add up, value for value");
        }
    }
}

/// Measures how late a thread wakes from sleep: the delay that the machine causes for every
/// process.
pub struct SleepProbe {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<Histogram<u64>>,
}

impl SleepProbe {
    /// The gap between operations at 2,000 a second.
    const INTERVAL: Duration = Duration::from_micros(500);

    pub fn start() -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = Arc::clone(&stop);
        let thread = thread::spawn(move || {
            let mut delays = Histogram::new(3).unwrap();
            let mut due = std::time::Instant::now();
            while !stopped.load(Ordering::Relaxed) {
                due += Self::INTERVAL;
                // After a late wake-up the next time may have passed already; then do not sleep.
                thread::sleep(due.saturating_duration_since(std::time::Instant::now()));
                let micros = due.elapsed().as_micros();
                delays.record(u64::try_from(micros).unwrap()).unwrap();
            }
            delays
        });
        SleepProbe { stop, thread }
    }

    /// Stops the thread, and returns its delays in microseconds.
    pub fn finish(self) -> Histogram<u64> {
        self.stop.store(true, Ordering::Relaxed);
        self.thread.join().unwrap()
    }
}

/// Measures the background load: the CPU time of all other processes.
pub struct BackgroundLoad {
    began: Instant,
    used_s: f64,
}

impl BackgroundLoad {
    pub fn start() -> Self {
        BackgroundLoad {
            began: Instant::now(),
            used_s: Self::used_s(),
        }
    }

    /// Returns the mean number of cores that other processes have used since the start.
    pub fn cores(&self) -> f64 {
        let used_s = (Self::used_s() - self.used_s).max(0.0);
        used_s / self.began.elapsed().as_secs_f64()
    }

    /// Returns the CPU time of other processes so far, in seconds.
    fn used_s() -> f64 {
        let text = std::fs::read_to_string("/proc/stat").unwrap();
        let ticks: Vec<f64> = text
            .lines()
            .next()
            .unwrap()
            .split_whitespace()
            .skip(1)
            .map(|ticks| ticks.parse().unwrap())
            .collect();
        // The columns are user, nice, system and steal, which is the time that the hypervisor gave
        // to other machines. Linux counts 100 ticks a second.
        let busy = (ticks[0] + ticks[1] + ticks[2] + ticks[7]) / 100.0;
        busy - cpu_seconds(std::process::id()).unwrap()
    }
}

//! Compares the engine's closed loop with a bare loop over hyper connections. The bare loop has
//! the same threads, connections and requests, but draws nothing, checks nothing and records only a
//! count.
//!
//! `cargo bench -p telegraft-loadgen --bench closed_loop`
//!
//! Both loops load one null system. It is a separate process (this program again), as in a
//! benchmark; inside this process it would share the runtimes' time slices. The loops are
//! interleaved, so that other load on the machine affects both. Criterion records the engine's mean
//! time of an operation in a window. The ratio of the throughputs must reach
//! [`MIN_THROUGHPUT_RATIO`], and the engine may take at most [`MAX_CPU_RATIO`] times the bare
//! loop's CPU time per operation.

#![allow(missing_docs, clippy::unwrap_used, reason = "a benchmark may panic")]

use std::io::{self, BufRead as _, BufReader, Read as _};
use std::process::{Child, Command, ExitCode, Stdio};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use bytes::Bytes;
use criterion::{Criterion, SamplingMode};
use http_body_util::{BodyExt as _, Full};
use hyper::client::conn::http1::handshake;
use hyper::header::{CONTENT_TYPE, HOST, HeaderValue};
use hyper::{Method, Request};
use hyper_util::rt::TokioIo;
use telegraft_cluster::http::api::IDEMPOTENCY_HEADER;
use telegraft_cluster::http::{HttpOptions, Null, serve};
use telegraft_cluster::usage::cpu_seconds;
use telegraft_formats::results::ResultDir;
use telegraft_formats::suite::{Overrides, load_alone, load_workload};
use telegraft_formats::systems::System;
use telegraft_generator::driver::Endpoint;
use telegraft_generator::engine::Stop;
use telegraft_generator::engine::client::Client;
use telegraft_generator::engine::recorder::Window;
use telegraft_generator::plan::Scenario;
use telegraft_loadgen::jobs::run::{Cluster, PlannedRun, Run, RunOptions};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

/// The lowest allowed ratio of the engine's throughput to the bare loop's.
const MIN_THROUGHPUT_RATIO: f64 = 0.75;
/// The highest allowed ratio of the engine's CPU time per operation to the bare loop's.
const MAX_CPU_RATIO: f64 = 1.5;
/// A workload of 64 clients that send messages of 128 bytes.
const WORKLOAD: &str = "send-only";
/// The warm-up, in which the clients connect.
const WARMUP: Duration = Duration::from_millis(200);
/// How long each loop runs at a time. A window has tens of thousands of operations.
const WINDOW: Duration = Duration::from_secs(1);
/// The number of measured pairs of windows. One pair before them is a warm-up.
const SAMPLES: usize = 15;
/// The argument with which this program runs as the null system.
const SERVER_ARGUMENT: &str = "null-server";

/// Runs the null system until standard input ends.
fn server_main() {
    thread::spawn(|| {
        // Standard input ends when the parent does; an error means the same.
        let _ = io::stdin().read_to_end(&mut Vec::new());
        std::process::exit(0);
    });
    // Use one thread, like `telegraft null`.
    runtime().block_on(async {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        println!("{url}");
        let backend = Arc::new(Null::new(url));
        let never = std::future::pending();
        serve(listener, backend, HttpOptions::default(), never)
            .await
            .unwrap();
    });
}

struct Server {
    child: Child,
    url: String,
}

impl Server {
    fn start() -> Self {
        let mut child = Command::new(std::env::current_exe().unwrap())
            .arg(SERVER_ARGUMENT)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut url = String::new();
        let stdout = child.stdout.as_mut().expect("it is piped");
        BufReader::new(stdout).read_line(&mut url).unwrap();
        Server {
            child,
            url: url.trim().to_owned(),
        }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        drop(self.child.stdin.take());
        // The server exits once its standard input is closed. Reap it, and ignore the error.
        let _ = self.child.wait();
    }
}

fn runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().unwrap()
}

/// Returns the number of threads that the engine uses for this number of clients.
fn thread_count(clients: usize) -> usize {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    cores.min(clients)
}

/// The server, the workload and the result files of both loops.
struct Fixture {
    server: Server,
    endpoint: Endpoint,
    scenario: Scenario,
    results: ResultDir,
}

impl Fixture {
    fn new(results: ResultDir) -> Self {
        let workload = load_workload(WORKLOAD, &Overrides::default()).unwrap();
        let server = Server::start();
        Fixture {
            endpoint: server.url.clone().into(),
            server,
            scenario: Scenario::new(workload, 1, None).unwrap(),
            results,
        }
    }

    fn build_run(&self, duration: Duration) -> Run {
        let mut suite = load_alone(WORKLOAD, &Overrides::default()).unwrap();
        suite.seed = 1;
        suite.warmup = WARMUP;
        suite.duration = duration;
        Run {
            planned: PlannedRun::single("null-0-closed-loop-t1", &suite, System::Null, 0),
            scenario: self.scenario.clone(),
            cluster: Cluster::running(vec![self.endpoint.clone()], None),
            options: RunOptions::new(&suite.name, "0badcafe"),
            results: self.results.clone(),
            stop: Stop::default(),
        }
    }

    /// Runs the engine's closed loop with everything that it records.
    fn measure_engine(&self) -> Measurement {
        let run = self.build_run(WINDOW);
        let measured = runtime().block_on(async {
            let clients = run.set_up().await.unwrap();
            let clients = run.connect(clients, None).await.unwrap();
            let loaded = run.generate(clients, Instant::now(), |_, _| {}).await;
            loaded.unwrap().measured
        });
        let send = &measured.collected.total[0];
        assert_eq!(send.missed(), 0, "{:?}", send.troubles);
        Measurement::new(send.ok, measured.totals.cpu_s)
    }

    /// Runs the bare loop.
    fn measure_bare(&self) -> Measurement {
        let run = self.build_run(WINDOW);
        let clients = runtime().block_on(run.set_up()).unwrap();
        let sends = self.send_requests(&clients);
        let window = run.window(Instant::now());
        let threads = thread_count(sends.len());
        thread::scope(|scope| {
            let spawn_thread = |index| {
                let thread_sends: Vec<SendRequest> =
                    sends.iter().skip(index).step_by(threads).cloned().collect();
                scope.spawn(move || runtime().block_on(bare_thread(thread_sends, window)))
            };
            let running: Vec<_> = (0..threads).map(spawn_thread).collect();
            let cpu_at = |moment: Instant| {
                thread::sleep(moment.saturating_duration_since(Instant::now()));
                cpu_seconds(std::process::id()).unwrap()
            };
            let cpu_before = cpu_at(window.from);
            let cpu_s = cpu_at(window.to) - cpu_before;
            let counts = running.into_iter().map(|thread| thread.join().unwrap());
            Measurement::new(counts.sum(), cpu_s)
        })
    }

    /// Returns a request for each task of the bare loop.
    fn send_requests(&self, clients: &[Client]) -> Vec<SendRequest> {
        let world = clients[0].world();
        let text = "b".repeat(128);
        let send = |index: usize| {
            let room = index % world.rooms.len();
            let members = world.people.members_of(u32::try_from(room).unwrap());
            let author = world.users[members[0] as usize];
            let room_id = world.rooms[room];
            SendRequest {
                host: self.server.url.trim_start_matches("http://").to_owned(),
                path: format!("/v1/rooms/{room_id}/messages"),
                body: format!(r#"{{"author":{author},"body":"{text}"}}"#).into(),
                key: HeaderValue::try_from(format!("{}/1", index + 1)).unwrap(),
            }
        };
        (0..clients.len()).map(send).collect()
    }
}

/// The request that one task of the bare loop repeats.
#[derive(Clone)]
struct SendRequest {
    host: String,
    path: String,
    body: Bytes,
    key: HeaderValue,
}

impl SendRequest {
    fn request(&self) -> Request<Full<Bytes>> {
        Request::builder()
            .method(Method::POST)
            .uri(&self.path)
            .header(HOST, &self.host)
            .header(CONTENT_TYPE, "application/json")
            .header(IDEMPOTENCY_HEADER, self.key.clone())
            .body(Full::new(self.body.clone()))
            .unwrap()
    }
}

async fn bare_thread(sends: Vec<SendRequest>, window: Window) -> u64 {
    let mut tasks = JoinSet::new();
    for send in sends {
        tasks.spawn(async move {
            let stream = TcpStream::connect(&send.host).await.unwrap();
            stream.set_nodelay(true).unwrap();
            let (mut sender, connection) = handshake(TokioIo::new(stream)).await.unwrap();
            tokio::spawn(connection);
            let mut count = 0;
            loop {
                let begun = Instant::now();
                if begun >= window.to {
                    return count;
                }
                sender.ready().await.unwrap();
                let response = sender.send_request(send.request()).await.unwrap();
                assert!(response.status().is_success());
                response.into_body().collect().await.unwrap();
                count += u64::from(window.contains(begun));
            }
        });
    }
    sleep_until(window.to).await;
    tasks.join_all().await.iter().sum()
}

/// The throughput and the CPU cost of a loop in one window.
#[derive(Clone, Copy)]
struct Measurement {
    /// Operations per second.
    per_s: f64,
    /// This process's CPU time per operation, in microseconds.
    cpu_us: f64,
}

impl Measurement {
    fn new(operations: u64, cpu_s: f64) -> Self {
        Measurement {
            per_s: operations as f64 / WINDOW.as_secs_f64(),
            cpu_us: cpu_s * 1e6 / operations as f64,
        }
    }
}

/// The measurements of both loops in two consecutive windows.
#[derive(Clone, Copy)]
struct Pair {
    bare: Measurement,
    engine: Measurement,
}

impl Pair {
    fn row(&self) -> Row {
        let Pair { bare, engine } = self;
        Row {
            bare_per_s: bare.per_s,
            engine_per_s: engine.per_s,
            throughput_ratio: engine.per_s / bare.per_s,
            bare_cpu_us: bare.cpu_us,
            engine_cpu_us: engine.cpu_us,
            cpu_ratio: engine.cpu_us / bare.cpu_us,
        }
    }
}

/// A row of the printed table. Each ratio is the engine's value divided by the bare loop's.
struct Row {
    bare_per_s: f64,
    engine_per_s: f64,
    throughput_ratio: f64,
    bare_cpu_us: f64,
    engine_cpu_us: f64,
    cpu_ratio: f64,
}

impl Row {
    /// Returns the median of each column.
    fn medians(rows: &[Row]) -> Row {
        Row {
            bare_per_s: median(rows, |row| row.bare_per_s),
            engine_per_s: median(rows, |row| row.engine_per_s),
            throughput_ratio: median(rows, |row| row.throughput_ratio),
            bare_cpu_us: median(rows, |row| row.bare_cpu_us),
            engine_cpu_us: median(rows, |row| row.engine_cpu_us),
            cpu_ratio: median(rows, |row| row.cpu_ratio),
        }
    }

    fn print(&self) {
        println!(
            "{:8.0} {:8.0} {:6.2}  {:8.1} {:8.1} {:6.2}",
            self.bare_per_s,
            self.engine_per_s,
            self.throughput_ratio,
            self.bare_cpu_us,
            self.engine_cpu_us,
            self.cpu_ratio
        );
    }
}

/// Returns the median of a column. The number of rows must be odd.
fn median(rows: &[Row], column: fn(&Row) -> f64) -> f64 {
    let mut values: Vec<f64> = rows.iter().map(column).collect();
    values.sort_unstable_by(f64::total_cmp);
    values[values.len() / 2]
}

fn main() -> ExitCode {
    if std::env::args().nth(1).as_deref() == Some(SERVER_ARGUMENT) {
        server_main();
        return ExitCode::SUCCESS;
    }
    let directory = tempfile::tempdir().unwrap();
    let results = ResultDir::create_at(&directory.path().join("results")).unwrap();
    let fixture = Fixture::new(results);
    let mut pairs: Vec<Pair> = Vec::new();

    let mut criterion = Criterion::default().configure_from_args();
    let mut group = criterion.benchmark_group("closed-loop");
    group
        .sample_size(SAMPLES)
        .sampling_mode(SamplingMode::Flat)
        .warm_up_time(WINDOW)
        .measurement_time((WINDOW + WARMUP) * 2 * u32::try_from(SAMPLES).unwrap());
    group.bench_function("engine", |bencher| {
        bencher.iter_custom(|operations| {
            // Alternate which loop runs first.
            let pair = if pairs.len().is_multiple_of(2) {
                let bare = fixture.measure_bare();
                let engine = fixture.measure_engine();
                Pair { bare, engine }
            } else {
                let engine = fixture.measure_engine();
                let bare = fixture.measure_bare();
                Pair { bare, engine }
            };
            pairs.push(pair);
            Duration::from_secs_f64(operations as f64 / pair.engine.per_s)
        });
    });
    group.finish();

    // The user may have filtered this benchmark out, or run it in test mode.
    if pairs.len() < SAMPLES {
        return ExitCode::SUCCESS;
    }
    let rows: Vec<_> = pairs[pairs.len() - SAMPLES..]
        .iter()
        .map(Pair::row)
        .collect();
    let medians = Row::medians(&rows);
    println!("   operations a second         µs of processor each");
    println!("    bare   engine  ratio      bare   engine  ratio");
    for row in rows {
        row.print();
    }
    println!("medians:");
    medians.print();
    let ratio = medians.throughput_ratio;
    let cpu_ratio = medians.cpu_ratio;
    println!("The ratio of the throughputs is {ratio:.2}; {MIN_THROUGHPUT_RATIO} is required.");
    println!(
        "The engine takes {cpu_ratio:.2} times the processor time; {MAX_CPU_RATIO} is allowed."
    );
    if ratio < MIN_THROUGHPUT_RATIO || cpu_ratio > MAX_CPU_RATIO {
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

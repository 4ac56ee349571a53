//! Compares the engine's closed loop with a bare loop on connections of hyper. The bare loop has the same
//! threads, connections and requests, but draws nothing, checks nothing and records only a count.
//!
//! `cargo bench -p telegraft-loadgen --bench closed_loop`
//!
//! Both loops load one null system. It is a separate process (this program again), as in a benchmark;
//! inside this process it would share the runtimes' time slices. The loops take turns, so that other
//! load on the machine affects both. Criterion records the engine's mean time of an operation in a window.
//! The ratio of the throughputs must reach [`LEAST_RATIO`], and the engine may take at most [`MOST_TIMES`] the
//! bare loop's processor time for an operation.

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
use telegraft_cluster::local::cpu_seconds;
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
const LEAST_RATIO: f64 = 0.75;
/// The highest allowed ratio of the engine's processor time for an operation to the bare loop's.
const MOST_TIMES: f64 = 1.5;
/// A workload of 64 clients that send messages of 128 bytes.
const WORKLOAD: &str = "send-only";
/// The warm-up, in which the clients connect.
const WARMUP: Duration = Duration::from_millis(200);
/// How long each loop runs at a time. It does tens of thousands of operations.
const WINDOW: Duration = Duration::from_secs(1);
/// The number of pairs of windows that count. One pair before them is a warm-up.
const SAMPLES: usize = 15;
/// The argument with which this program runs as the null system.
const SERVER: &str = "null-server";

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
            .arg(SERVER)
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
        // The server ends because its standard input was closed. If it does not, it ends with this
        // process; ignore the error.
        let _ = self.child.wait();
    }
}

fn runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().unwrap()
}

/// Returns the number of threads that the engine uses for so many clients.
fn threads(clients: usize) -> usize {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    cores.min(clients)
}

/// The server, the workload and the result files of both loops.
struct Setting {
    server: Server,
    endpoint: Endpoint,
    scenario: Scenario,
    results: ResultDir,
}

impl Setting {
    fn new(results: ResultDir) -> Self {
        let workload = load_workload(WORKLOAD, &Overrides::default()).unwrap();
        let server = Server::start();
        Setting {
            endpoint: server.url.clone().into(),
            server,
            scenario: Scenario::new(workload, 1, None).unwrap(),
            results,
        }
    }

    fn run(&self, duration: Duration) -> Run {
        let mut suite = load_alone(WORKLOAD, &Overrides::default()).unwrap();
        (suite.seed, suite.warmup, suite.duration) = (1, WARMUP, duration);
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
    fn engine(&self) -> Speed {
        let run = self.run(WINDOW);
        let measured = runtime().block_on(async {
            let clients = run.set_up().await.unwrap();
            let clients = run.connect(clients, None).await.unwrap();
            let loaded = run.generate(clients, Instant::now(), |_, _| {}).await;
            loaded.unwrap().measured
        });
        let send = &measured.collected.total[0];
        assert_eq!(send.missed(), 0, "{:?}", send.troubles);
        Speed::new(send.ok, measured.totals.cpu_s)
    }

    /// Runs the bare loop.
    fn bare(&self) -> Speed {
        let run = self.run(WINDOW);
        let clients = runtime().block_on(run.set_up()).unwrap();
        let sends = self.sends(&clients);
        let window = run.window(Instant::now());
        let threads = threads(sends.len());
        thread::scope(|scope| {
            let thread = |nth| {
                let own: Vec<Send> = sends.iter().skip(nth).step_by(threads).cloned().collect();
                scope.spawn(move || runtime().block_on(bare_thread(own, window)))
            };
            let running: Vec<_> = (0..threads).map(thread).collect();
            let cpu_at = |moment: Instant| {
                thread::sleep(moment.saturating_duration_since(Instant::now()));
                cpu_seconds(std::process::id()).unwrap()
            };
            let cpu_s = -cpu_at(window.from) + cpu_at(window.to);
            let done = running.into_iter().map(|thread| thread.join().unwrap());
            Speed::new(done.sum(), cpu_s)
        })
    }

    /// Returns a request for each task of the bare loop.
    fn sends(&self, clients: &[Client]) -> Vec<Send> {
        let world = clients[0].world();
        let text = "b".repeat(128);
        let send = |nth: usize| {
            let room = nth % world.rooms.len();
            let members = world.people.members_of(u32::try_from(room).unwrap());
            let author = world.users[members[0] as usize];
            let room_id = world.rooms[room];
            Send {
                host: self.server.url.trim_start_matches("http://").to_owned(),
                path: format!("/v1/rooms/{room_id}/messages"),
                body: format!(r#"{{"author":{author},"body":"{text}"}}"#).into(),
                key: HeaderValue::try_from(format!("{}/1", nth + 1)).unwrap(),
            }
        };
        (0..clients.len()).map(send).collect()
    }
}

/// The request that one task of the bare loop repeats.
#[derive(Clone)]
struct Send {
    host: String,
    path: String,
    body: Bytes,
    key: HeaderValue,
}

impl Send {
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

async fn bare_thread(sends: Vec<Send>, window: Window) -> u64 {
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
                let answer = sender.send_request(send.request()).await.unwrap();
                assert!(answer.status().is_success());
                answer.into_body().collect().await.unwrap();
                count += u64::from(window.contains(begun));
            }
        });
    }
    sleep_until(window.to).await;
    tasks.join_all().await.iter().sum()
}

/// The speed of a loop in one window.
#[derive(Clone, Copy)]
struct Speed {
    /// Operations a second.
    per_s: f64,
    /// This process's processor time for an operation, in microseconds.
    cpu_us: f64,
}

impl Speed {
    fn new(operations: u64, cpu_s: f64) -> Self {
        Speed {
            per_s: operations as f64 / WINDOW.as_secs_f64(),
            cpu_us: cpu_s * 1e6 / operations as f64,
        }
    }
}

/// The speeds of both loops in two consecutive windows.
#[derive(Clone, Copy)]
struct Pair {
    bare: Speed,
    engine: Speed,
}

/// Returns the median of an odd number of values.
fn median(mut values: Vec<f64>) -> f64 {
    values.sort_unstable_by(f64::total_cmp);
    values[values.len() / 2]
}

fn main() -> ExitCode {
    if std::env::args().nth(1).as_deref() == Some(SERVER) {
        server_main();
        return ExitCode::SUCCESS;
    }
    let directory = tempfile::tempdir().unwrap();
    let results = ResultDir::create_at(&directory.path().join("results")).unwrap();
    let setting = Setting::new(results);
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
                let bare = setting.bare();
                let engine = setting.engine();
                Pair { bare, engine }
            } else {
                let engine = setting.engine();
                let bare = setting.bare();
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
    let counted = &pairs[pairs.len() - SAMPLES..];
    let of = |what: fn(&Pair) -> f64| median(counted.iter().map(what).collect());
    let line = |columns: [f64; 6]| {
        let [bare, engine, ratio, bare_us, engine_us, cpu_ratio] = columns;
        println!(
            "{bare:8.0} {engine:8.0} {ratio:6.2}  {bare_us:8.1} {engine_us:8.1} {cpu_ratio:6.2}"
        );
    };
    let columns: [fn(&Pair) -> f64; 6] = [
        |pair| pair.bare.per_s,
        |pair| pair.engine.per_s,
        |pair| pair.engine.per_s / pair.bare.per_s,
        |pair| pair.bare.cpu_us,
        |pair| pair.engine.cpu_us,
        |pair| pair.engine.cpu_us / pair.bare.cpu_us,
    ];
    println!("   operations a second         µs of processor each");
    println!("    bare   engine  ratio      bare   engine  ratio");
    for pair in counted {
        line(columns.map(|column| column(pair)));
    }
    println!("medians:");
    line(columns.map(of));
    let (ratio, times) = (of(columns[2]), of(columns[5]));
    println!("The ratio of the throughputs is {ratio:.2}; {LEAST_RATIO} is required.");
    println!("The engine takes {times:.2} times the processor time; {MOST_TIMES} is allowed.");
    if ratio < LEAST_RATIO || times > MOST_TIMES {
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

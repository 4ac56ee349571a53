//! A scripted HTTP server, and helpers that build a small run.
#![allow(
    dead_code,
    unreachable_pub,
    clippy::unwrap_used,
    reason = "each test file uses a part of this, and tests may panic"
)]

use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use telegraft_cluster::http::{Consistency, HttpOptions, Null, serve as serve_http};
use telegraft_formats::systems::System;
use telegraft_formats::workload::trace::{Recording, Selection};
use telegraft_formats::workload::{
    Arrival, Inbox, Operations, Popularity, Population, Read, ReadPage, Share, Sizes, Targets,
    Think, Weight, Workload,
};
use telegraft_generator::driver;
use telegraft_generator::driver::SetUpParams;
use telegraft_generator::driver::telegraft::call::{Caller, Keys};
use telegraft_generator::driver::telegraft::connections::Connections;
use telegraft_generator::driver::telegraft::routes::Routes;
use telegraft_generator::driver::telegraft::session::HttpSession;
use telegraft_generator::engine::client::Client;
use telegraft_generator::engine::recorder::{ByKind, Second, Window, add};
use telegraft_generator::engine::world::{Checks, World};
use telegraft_generator::engine::{
    Load, LoadPlan, Loaded, SECONDS_CAPACITY, Stop, Threads, set_up,
};
use telegraft_generator::plan::{People, Scenario};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

/// The nonce of every test's run.
pub const NONCE: &str = "0badcafe";

/// A request that the server received.
#[derive(Clone, Debug)]
pub struct ReceivedRequest {
    pub method: String,
    pub path: String,
    pub key: Option<String>,
    pub body: String,
}

/// How the server answers a request.
pub enum Reply {
    /// With a status and a body.
    Response(u16, String),
    /// With a status, a body and the leader's URL.
    Leader(u16, String, String),
    /// It closes the connection.
    Reset,
    /// It never answers.
    Hang,
    /// With the reply that the test sends later.
    Later(oneshot::Receiver<Reply>),
}

/// A server that answers every request as its script says. It ends when it is dropped.
pub struct ScriptedServer {
    pub url: String,
    requests: Arc<Mutex<Vec<ReceivedRequest>>>,
    connections: Arc<AtomicUsize>,
    task: tokio::task::JoinHandle<()>,
}

impl ScriptedServer {
    pub async fn start(script: impl FnMut(&ReceivedRequest) -> Reply + Send + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let requests = Arc::new(Mutex::new(Vec::new()));
        let log = Arc::clone(&requests);
        let connections = Arc::new(AtomicUsize::new(0));
        let accepted = Arc::clone(&connections);
        let script = Arc::new(Mutex::new(script));
        let task = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                accepted.fetch_add(1, Ordering::Relaxed);
                let script = Arc::clone(&script);
                let log = Arc::clone(&log);
                tokio::spawn(async move {
                    // The client may close the connection at any time; ignore the error.
                    let _ = serve(stream, |request| {
                        log.lock().unwrap().push(request.clone());
                        (script.lock().unwrap())(request)
                    })
                    .await;
                });
            }
        });
        ScriptedServer {
            url,
            requests,
            connections,
            task,
        }
    }

    /// The number of connections that were opened.
    pub fn connections(&self) -> usize {
        self.connections.load(Ordering::Relaxed)
    }

    /// Returns all requests so far.
    pub fn requests(&self) -> Vec<ReceivedRequest> {
        self.requests.lock().unwrap().clone()
    }
}

impl Drop for ScriptedServer {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn serve(
    mut stream: TcpStream,
    mut reply: impl FnMut(&ReceivedRequest) -> Reply,
) -> io::Result<()> {
    // Otherwise a body waits for the delayed ACK of its head, while virtual time runs on.
    stream.set_nodelay(true)?;
    let mut bytes = Vec::new();
    loop {
        let head_len = loop {
            if let Some(end) = bytes.windows(4).position(|four| four == b"\r\n\r\n") {
                break end + 4;
            }
            if stream.read_buf(&mut bytes).await? == 0 {
                return Ok(());
            }
        };
        let text = String::from_utf8_lossy(&bytes[..head_len]).into_owned();
        let mut lines = text.lines();
        let mut request_line = lines.next().unwrap_or_default().split(' ');
        let method = request_line.next().unwrap_or_default().to_owned();
        let path = request_line.next().unwrap_or_default().to_owned();
        let header = |name: &str| {
            let mut headers = text.lines().skip(1).filter_map(|line| line.split_once(':'));
            let found = headers.find(|(key, _)| key.eq_ignore_ascii_case(name));
            found.map(|(_, value)| value.trim().to_owned())
        };
        let length: usize = header("content-length").map_or(0, |text| text.parse().unwrap());
        while bytes.len() < head_len + length {
            if stream.read_buf(&mut bytes).await? == 0 {
                return Ok(());
            }
        }
        let request = ReceivedRequest {
            method,
            path,
            key: header("idempotency-key"),
            body: String::from_utf8_lossy(&bytes[head_len..head_len + length]).into_owned(),
        };
        bytes.drain(..head_len + length);
        let mut reply = reply(&request);
        while let Reply::Later(later) = reply {
            reply = later.await.unwrap_or(Reply::Reset);
        }
        let (status, body, leader_header) = match reply {
            Reply::Response(status, body) => (status, body, String::new()),
            Reply::Leader(status, body, leader) => {
                (status, body, format!("telegraft-leader: {leader}\r\n"))
            }
            Reply::Reset => return Ok(()),
            Reply::Hang | Reply::Later(_) => std::future::pending().await,
        };
        let head = format!(
            "HTTP/1.1 {status} Scripted\r\ncontent-length: {}\r\n{leader_header}\r\n",
            body.len()
        );
        stream.write_all(head.as_bytes()).await?;
        stream.write_all(body.as_bytes()).await?;
    }
}

/// Starts the null system and returns its URL. It ends with the test's runtime.
pub async fn start_null() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let backend = Arc::new(Null::new(url.clone()));
    let options = HttpOptions::default();
    tokio::spawn(serve_http(
        listener,
        backend,
        options,
        std::future::pending(),
    ));
    url
}

/// Returns a small closed-loop workload that sends messages, reads rooms and reads inboxes.
pub fn workload(clients: usize) -> Workload {
    Workload {
        transport: Default::default(),
        listening: None,
        name: "small".to_owned(),
        description: String::new(),
        consistency: Consistency::Linearizable,
        targets: Targets::Leader,
        message_bytes: Sizes::Fixed(64),
        max_errors: None,
        overload: false,
        population: Population {
            users: 6,
            rooms: 3,
            rooms_per_user: 2,
            room_sizes: Popularity::Uniform,
            popularity: Popularity::Uniform,
            prefill: 4,
        },
        arrival: Arrival::Closed {
            clients,
            think: Think::None,
        },
        selection: Selection::default(),
        operations: Operations {
            send: Some(Weight { weight: 2 }),
            read: Some(Read {
                weight: 1,
                page: ReadPage::SinceLastSeen,
                limit: 10,
            }),
            inbox: Some(Inbox {
                weight: 1,
                limit: 10,
            }),
            ..Operations::default()
        },
        polling: None,
        slo: std::collections::BTreeMap::new(),
        faults: Vec::new(),
    }
}

/// Returns the shared state for clients of `workload`. The users have the ids 101, 102…, and the
/// rooms 11, 12…
pub fn world(workload: &Workload) -> Arc<World> {
    let people = Arc::new(People::new(&workload.population, 1));
    let ids = |first: u64, count: usize| (first..).take(count).collect::<Vec<u64>>();
    Arc::new(World::new(
        NONCE.to_owned(),
        Checks::Full,
        Arc::clone(&people),
        ids(101, people.users()),
        ids(11, people.rooms()),
    ))
}

/// Returns client `number` in a world. Its session id is `number` + 5. `configure` may change its
/// caller.
pub fn client_in(
    world: &Arc<World>,
    number: u32,
    urls: &[&str],
    targets: Targets,
    configure: impl FnOnce(&mut Caller),
) -> Client {
    let urls: Vec<String> = urls.iter().map(|url| (*url).to_owned()).collect();
    let routes = Arc::new(Routes::new(&urls, targets).unwrap());
    let mut caller = Caller::new(Connections::default(), routes, number as usize);
    configure(&mut caller);
    let keys = Keys::new(5 + u64::from(number));
    let consistency = match world.checks {
        Checks::Full => Consistency::Linearizable,
        _ => Consistency::Local,
    };
    let session = HttpSession::new(caller, Some(keys), consistency);
    Client::new(number, Arc::clone(world), Box::new(session))
}

/// Returns the only client of a new world for `workload`. Its session id is 5.
pub fn client(urls: &[&str], workload: &Workload, configure: impl FnOnce(&mut Caller)) -> Client {
    client_in(&world(workload), 0, urls, workload.targets, configure)
}

/// Sets the scenario up on the null system at `url`, and returns its clients.
pub async fn set_up_clients(scenario: &Scenario, url: &str) -> Vec<Client> {
    let workload = scenario.workload();
    let params = SetUpParams {
        transport: Default::default(),
        nonce: NONCE.to_owned(),
        people: Arc::clone(scenario.people()),
        connections: workload.connections(),
        consistency: workload.consistency,
        targets: workload.targets,
        has_ids: true,
        prefill_bytes: workload.message_bytes.typical(),
        share: Share::WHOLE,
        all_users: true,
        deadline: Instant::now(),
    };
    let endpoints = [url.to_owned().into()];
    let clients = set_up(
        driver::of(System::Null),
        params,
        &endpoints,
        Checks::Shape,
        0,
    );
    clients.await.unwrap()
}

/// A load that is still to be run, with its options.
pub struct TestLoad<'a> {
    scenario: &'a Scenario,
    pub seed: u64,
    pub warmup: Duration,
    pub duration: Duration,
    pub threads: usize,
    /// This machine's shard of an open loop.
    pub share: Share,
    pub stop: Stop,
    /// Whether to stop the load when the first second is over.
    pub stop_after_a_second: bool,
    /// The file that the operations are recorded in.
    pub record: Option<&'a Path>,
}

impl<'a> TestLoad<'a> {
    /// Creates a load without a warm-up, on one thread.
    pub fn new(scenario: &'a Scenario, seed: u64, duration: Duration) -> Self {
        TestLoad {
            scenario,
            seed,
            warmup: Duration::ZERO,
            duration,
            threads: 1,
            share: Share::WHOLE,
            stop: Stop::default(),
            stop_after_a_second: false,
            record: None,
        }
    }

    fn plan(&self, clients: &[Client]) -> LoadPlan {
        let numbers = clients.iter().map(|client| client.number() as usize);
        if let Some(plans) = self.scenario.client_plans(self.seed, numbers) {
            return LoadPlan::Closed(plans);
        }
        let timeline = self
            .scenario
            .timeline(self.seed, self.warmup, self.duration);
        LoadPlan::Open {
            timeline: timeline.unwrap().of_machine(self.share),
            targets: 1,
            growth: None,
        }
    }

    /// Runs the load. Returns its outcome, and the measurements of every thread for every second.
    pub async fn run(self, clients: Vec<Client>) -> (Loaded, Vec<Second>) {
        let work = self.plan(&clients);
        let (recording, parts) = match self.record {
            Some(path) => {
                let (recording, parts) = Recording::begin(path, self.threads).unwrap();
                (Some(recording), parts)
            }
            None => (None, Vec::new()),
        };
        let (seconds, mut measured) = mpsc::channel(SECONDS_CAPACITY);
        let until = Instant::now() + Duration::from_secs(60);
        let threads = Threads::connect(clients, usize::MAX, self.threads, until)
            .await
            .unwrap();
        let start = Instant::now();
        let from = start + self.warmup;
        let load = Load {
            threads,
            work,
            start,
            window: Window {
                from,
                to: from + self.duration,
            },
            // Long enough for any machine. The load ends as soon as all operations have completed.
            drain: Duration::from_secs(60),
            stop: self.stop.clone(),
            seconds,
            recording: parts,
        };
        let collecting = async {
            let mut all = Vec::new();
            while let Some(second) = measured.recv().await {
                if self.stop_after_a_second {
                    self.stop.stop();
                }
                all.push(second);
            }
            all
        };
        let (loaded, seconds) = tokio::join!(load.run(), collecting);
        let mut loaded = loaded.unwrap();
        loaded.recording.clear();
        if let Some(recording) = recording {
            let names = self.scenario.names();
            let user = |user| names.user(user);
            recording.finish(&user, &|room| names.room(room)).unwrap();
        }
        loaded.clients.sort_unstable_by_key(Client::number);
        (loaded, seconds)
    }
}

/// Returns the sum of all seconds.
pub fn total(seconds: &[Second]) -> ByKind {
    let mut total = ByKind::default();
    for second in seconds {
        add(&mut total, &second.counts);
    }
    total
}

/// Returns a client with the number and the world of `client` that talks to the server at `url`.
pub fn redirect_client(client: &Client, workload: &Workload, url: &str) -> Client {
    client_in(
        client.world(),
        client.number(),
        &[url],
        workload.targets,
        |_| {},
    )
}

/// Starts a proxy that delays every response of the server at `url`. Returns the proxy's URL.
pub async fn start_delay_proxy(url: &str, delay: Duration) -> String {
    let address = url.strip_prefix("http://").unwrap().to_owned();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let server = TcpStream::connect(&address).await.unwrap();
            client.set_nodelay(true).unwrap();
            tokio::spawn(async move {
                let (mut from_client, mut to_client) = client.into_split();
                let (mut from_server, mut to_server) = server.into_split();
                let requests = tokio::io::copy(&mut from_client, &mut to_server);
                let responses = async {
                    // The buffer is large enough for a whole response.
                    let mut bytes = Vec::with_capacity(64 << 10);
                    while from_server.read_buf(&mut bytes).await? > 0 {
                        tokio::time::sleep(delay).await;
                        to_client.write_all(&bytes).await?;
                        bytes.clear();
                    }
                    Ok::<_, io::Error>(0)
                };
                // Either side may close the connection at any time; ignore the error.
                let _ = tokio::try_join!(requests, responses);
            });
        }
    });
    url
}

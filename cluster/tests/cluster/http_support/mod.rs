//! A server with a scripted backend, and a client that sends raw bytes.
#![allow(dead_code, reason = "each test uses only a part of this")]
#![allow(clippy::unwrap_used, reason = "tests and their helpers may panic")]

mod cluster;
mod socket;

use std::fmt::Write as _;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use telegraft_cluster::chat::{
    Action, Answer, Digest, DigestAt, Outcome, Query, QueryError, SessionKey,
};
use telegraft_cluster::http::{
    self, Backend, ChangeRefused, Consistency, HttpOptions, LeaderInfo, MemberChange,
    MessageStream, NodeStatus, ReadAnswer, ReadResult, Refusal,
};
use telegraft_cluster::raft::LogIndex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, oneshot};
use tokio::task::JoinHandle;

#[allow(unused_imports, reason = "each test uses only a part of this")]
pub(crate) use {
    cluster::Cluster,
    socket::{Socket, assert_problem},
};

/// After this time a test has hung.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(20);

/// Waits for something that a working server does soon. Panics after [`TIMEOUT`].
pub(crate) async fn soon<T>(what: &str, waiting: impl Future<Output = T>) -> T {
    tokio::time::timeout(TIMEOUT, waiting)
        .await
        .unwrap_or_else(|_| panic!("this did not happen in time: {what}"))
}

pub(crate) type Written = Result<Outcome, Refusal>;
pub(crate) type Read = Result<(Result<Answer, QueryError>, LogIndex), Refusal>;

/// Makes the page that answers a read.
pub(crate) type MakePage = Box<dyn Fn() -> MessageStream + Send>;

/// The arguments of a write.
pub(crate) type Asked = (Action, Option<SessionKey>, Duration);

/// A backend that returns prepared answers and records its calls.
pub(crate) struct Fake {
    pub(crate) leads: AtomicBool,
    pub(crate) leader: Mutex<Option<LeaderInfo>>,
    pub(crate) written: Mutex<Written>,
    pub(crate) read: Mutex<Read>,
    /// Answers reads instead of `read`, if it is set.
    pub(crate) page: Mutex<Option<MakePage>>,
    pub(crate) digest: Mutex<Result<(LogIndex, DigestAt), Refusal>>,
    pub(crate) ready: Mutex<Result<(), String>>,
    pub(crate) change: Mutex<Result<(), ChangeRefused>>,
    pub(crate) writes: Mutex<Vec<Asked>>,
    pub(crate) reads: Mutex<Vec<(Query, Consistency, LogIndex, Duration)>>,
    /// How long each write takes.
    pub(crate) write_time: Mutex<Duration>,
    /// A write waits for one of these permits.
    pub(crate) gate: Semaphore,
    /// Has one permit for each write that has arrived.
    pub(crate) arrived: Semaphore,
}

impl Fake {
    /// Makes a leader whose requests all succeed.
    pub(crate) fn new() -> Arc<Fake> {
        Arc::new(Fake {
            leads: AtomicBool::new(true),
            leader: Mutex::new(None),
            written: Mutex::new(Ok(Outcome::UserCreated { user_id: 7 })),
            read: Mutex::new(Ok((Ok(Answer::Messages(Vec::new())), 5))),
            page: Mutex::new(None),
            digest: Mutex::new(Ok((5, DigestAt::Known(Digest(0xabc))))),
            ready: Mutex::new(Ok(())),
            change: Mutex::new(Ok(())),
            writes: Mutex::default(),
            reads: Mutex::default(),
            write_time: Mutex::default(),
            gate: Semaphore::new(1 << 20),
            arrived: Semaphore::new(0),
        })
    }

    /// Makes a follower of the leader at `url`.
    pub(crate) fn follower_of(url: Option<String>) -> Arc<Fake> {
        let fake = Fake::new();
        fake.leads.store(false, Ordering::Relaxed);
        *fake.leader.lock().unwrap() = Some(LeaderInfo { id: 2, url });
        fake
    }

    pub(crate) fn writes(&self, written: Written) {
        *self.written.lock().unwrap() = written;
    }

    pub(crate) fn reads(&self, read: Read) {
        *self.read.lock().unwrap() = read;
    }

    /// Returns the writes that have arrived, and forgets them.
    pub(crate) fn take_writes(&self) -> Vec<Asked> {
        std::mem::take(&mut self.writes.lock().unwrap())
    }

    /// Waits until a write has arrived.
    pub(crate) async fn write_arrived(&self) {
        let arrived = soon("a write arrives", self.arrived.acquire()).await;
        arrived.unwrap().forget();
    }
}

impl Backend for Fake {
    async fn write(&self, action: Action, key: Option<SessionKey>, deadline: Duration) -> Written {
        self.writes.lock().unwrap().push((action, key, deadline));
        self.arrived.add_permits(1);
        let time = *self.write_time.lock().unwrap();
        if !time.is_zero() {
            tokio::time::sleep(time).await;
        }
        self.gate.acquire().await.unwrap().forget();
        self.written.lock().unwrap().clone()
    }

    async fn read(
        &self,
        query: Query,
        consistency: Consistency,
        min_index: LogIndex,
        deadline: Duration,
    ) -> ReadResult {
        let asked = (query, consistency, min_index, deadline);
        self.reads.lock().unwrap().push(asked);
        if let Some(page) = &*self.page.lock().unwrap() {
            return Ok((Ok(ReadAnswer::Page(page())), 5));
        }
        let (answer, applied) = self.read.lock().unwrap().clone()?;
        Ok((answer.map(Into::into), applied))
    }

    async fn change_members(
        &self,
        _change: MemberChange,
        _deadline: Duration,
    ) -> Result<(), ChangeRefused> {
        self.change.lock().unwrap().clone()
    }

    async fn status(&self) -> Result<NodeStatus, Refusal> {
        Ok(NodeStatus {
            id: 1,
            cluster_id: "test".to_owned(),
            role: "leader".to_owned(),
            term: 3,
            leader: self.leader(),
            commit_index: 5,
            applied_index: 5,
            last_index: 6,
            first_index: 1,
            members: Vec::new(),
            peers: Vec::new(),
            digest: Digest(0xabc).to_string(),
            ..NodeStatus::default()
        })
    }

    async fn digest(&self, _index: Option<LogIndex>) -> Result<(LogIndex, DigestAt), Refusal> {
        self.digest.lock().unwrap().clone()
    }

    fn leader(&self) -> Option<LeaderInfo> {
        self.leader.lock().unwrap().clone()
    }

    fn leads(&self) -> bool {
        self.leads.load(Ordering::Relaxed)
    }

    fn ready(&self) -> Result<(), String> {
        self.ready.lock().unwrap().clone()
    }

    fn metrics(&self) -> String {
        "# TYPE fake gauge\nfake 1\n# EOF\n".to_owned()
    }
}

/// A running server.
pub(crate) struct Server {
    pub(crate) address: SocketAddr,
    stop: Option<oneshot::Sender<()>>,
    task: JoinHandle<std::io::Result<()>>,
}

impl Server {
    pub(crate) async fn start<B: Backend>(backend: &Arc<B>) -> Server {
        Server::with(backend, HttpOptions::default()).await
    }

    pub(crate) async fn with<B: Backend>(backend: &Arc<B>, options: HttpOptions) -> Server {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        Server::on(listener, backend, options)
    }

    pub(crate) fn on<B: Backend>(
        listener: TcpListener,
        backend: &Arc<B>,
        options: HttpOptions,
    ) -> Server {
        let address = listener.local_addr().unwrap();
        let (stop, stopped) = oneshot::channel();
        let task = tokio::spawn(http::serve(
            listener,
            Arc::clone(backend),
            options,
            async move {
                let _ = stopped.await;
            },
        ));
        Server {
            address,
            stop: Some(stop),
            task,
        }
    }

    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Tells the server to stop.
    pub(crate) fn stop(&mut self) {
        self.stop.take().expect("stopped once").send(()).unwrap();
    }

    /// Waits until the server has stopped.
    pub(crate) async fn stopped(self) {
        let ended = soon("the server stops", self.task).await;
        ended.unwrap().unwrap();
    }

    /// Sends a request on a new connection.
    pub(crate) async fn send(&self, request: impl AsRef<[u8]>) -> Reply {
        let mut client = Client::connect(self.address).await;
        client.send(request).await;
        client.receive().await
    }

    pub(crate) async fn get(&self, path: &str) -> Reply {
        self.send(get(path)).await
    }

    /// Waits until the metrics contain `line`.
    pub(crate) async fn until_metrics(&self, line: &str) {
        let asking = async { while !self.get("/metrics").await.text().contains(line) {} };
        soon(line, asking).await;
    }

    pub(crate) async fn post(&self, path: &str, body: &str) -> Reply {
        self.send(post(path, "", body)).await
    }
}

pub(crate) fn get(path: &str) -> String {
    format!("GET {path} HTTP/1.1\r\nhost: localhost\r\n\r\n")
}

/// A POST with a JSON body. Each line in `headers` ends with `\r\n`.
pub(crate) fn post(path: &str, headers: &str, body: &str) -> String {
    let length = body.len();
    format!(
        "POST {path} HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\n\
         content-length: {length}\r\n{headers}\r\n{body}"
    )
}

/// An answer.
#[derive(Debug)]
pub(crate) struct Reply {
    pub(crate) status: u16,
    head: String,
    pub(crate) body: Vec<u8>,
}

impl Reply {
    /// Returns the value of a header.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().skip(1).find_map(|line| {
            let (key, value) = line.split_once(':')?;
            key.eq_ignore_ascii_case(name).then(|| value.trim())
        })
    }

    pub(crate) fn text(&self) -> &str {
        std::str::from_utf8(&self.body).unwrap()
    }

    pub(crate) fn json(&self) -> serde_json::Value {
        serde_json::from_slice(&self.body)
            .unwrap_or_else(|error| panic!("{error}: {:?}", String::from_utf8_lossy(&self.body)))
    }

    /// Checks that this is a problem document with this status and type, and that its detail contains
    /// each text in `says`.
    #[track_caller]
    pub(crate) fn assert_problem(&self, case: &str, status: u16, kind: &str, says: &[&str]) {
        assert_eq!(self.status, status, "{case}: {self:?}");
        assert_eq!(
            self.header("content-type"),
            Some("application/problem+json"),
            "{case}"
        );
        let problem = self.json();
        assert_eq!(
            problem["type"],
            format!("urn:telegraft:problem:{kind}"),
            "{case}: {problem}"
        );
        assert_eq!(problem["status"], status, "{case}");
        assert!(
            problem["title"].as_str().is_some_and(|it| !it.is_empty()),
            "{case}: {problem}"
        );
        let detail = problem["detail"].as_str().unwrap_or_default();
        for part in says {
            assert!(detail.contains(part), "{case}: {detail:?} lacks {part:?}");
        }
        assert!(self.header("date").is_some(), "{case}: {self:?}");
        let retry_after = self.header("retry-after");
        assert_eq!(retry_after.is_some(), status == 503, "{case}");
    }
}

/// A client's connection.
pub(crate) struct Client {
    stream: TcpStream,
    buffer: Vec<u8>,
}

impl Client {
    pub(crate) async fn connect(address: SocketAddr) -> Client {
        let stream = TcpStream::connect(address).await.unwrap();
        stream.set_nodelay(true).unwrap();
        Client {
            stream,
            buffer: Vec::new(),
        }
    }

    pub(crate) async fn send(&mut self, bytes: impl AsRef<[u8]>) {
        self.stream.write_all(bytes.as_ref()).await.unwrap();
    }

    /// Closes the sending side.
    pub(crate) async fn finish(&mut self) {
        self.stream.shutdown().await.unwrap();
    }

    pub(crate) fn stream(&mut self) -> &mut TcpStream {
        &mut self.stream
    }

    async fn more(&mut self) -> bool {
        let mut chunk = vec![0; 64 << 10];
        // A reset ends the connection too.
        let read = soon(
            "the server answers or closes the connection",
            self.stream.read(&mut chunk),
        )
        .await
        .unwrap_or(0);
        self.buffer.extend_from_slice(&chunk[..read]);
        read > 0
    }

    /// Receives the next answer.
    pub(crate) async fn receive(&mut self) -> Reply {
        self.try_receive().await.expect("an answer")
    }

    /// Waits for the first bytes of an answer.
    pub(crate) async fn begins(&mut self) {
        assert!(!self.buffer.is_empty() || self.more().await, "an answer");
    }

    /// Returns everything that the server sends until it closes the connection.
    pub(crate) async fn rest(mut self) -> Vec<u8> {
        while self.more().await {}
        self.buffer
    }

    /// Receives the next answer, or none if the server closes the connection.
    pub(crate) async fn try_receive(&mut self) -> Option<Reply> {
        let mut reply = self.head().await?;
        if reply.header("transfer-encoding") == Some("chunked") {
            while let Some(chunk) = self.chunk().await {
                reply.body.extend(chunk);
            }
            return Some(reply);
        }
        let length: usize = reply
            .header("content-length")
            .map_or(0, |length| length.parse().unwrap());
        while self.buffer.len() < length {
            assert!(self.more().await, "half an answer: {reply:?}");
        }
        reply.body = self.buffer.drain(..length).collect();
        Some(reply)
    }

    /// Receives the answer to a HEAD.
    pub(crate) async fn receive_head(&mut self) -> Reply {
        self.head().await.expect("an answer")
    }

    /// Receives the head of an answer.
    async fn head(&mut self) -> Option<Reply> {
        let end = loop {
            if let Some(at) = self.buffer.windows(4).position(|it| it == b"\r\n\r\n") {
                break at + 4;
            }
            if !self.more().await {
                assert!(self.buffer.is_empty(), "half an answer");
                return None;
            }
        };
        let head = String::from_utf8(self.buffer.drain(..end).collect()).unwrap();
        let status = head[9..12].parse().unwrap();
        Some(Reply {
            status,
            head,
            body: Vec::new(),
        })
    }

    /// Receives the next chunk of a body, or none after the last one.
    async fn chunk(&mut self) -> Option<Vec<u8>> {
        let end = loop {
            if let Some(at) = self.buffer.windows(2).position(|it| it == b"\r\n") {
                break at;
            }
            assert!(self.more().await, "half an answer");
        };
        let length = std::str::from_utf8(&self.buffer[..end]).unwrap();
        let length = usize::from_str_radix(length, 16).unwrap();
        let begin = end + 2;
        while self.buffer.len() < begin + length + 2 {
            assert!(self.more().await, "half an answer");
        }
        let mut chunk = self.buffer.split_off(begin);
        self.buffer = chunk.split_off(length + 2);
        chunk.truncate(length);
        (length > 0).then_some(chunk)
    }

    /// Checks that the server closes the connection without sending anything.
    pub(crate) async fn closed(&mut self) {
        while self.more().await {}
        let rest = String::from_utf8_lossy(&self.buffer);
        assert!(rest.is_empty(), "{rest}");
    }
}

/// A POST whose body has these chunks.
pub(crate) fn chunked(path: &str, chunks: &[&str]) -> String {
    let mut request = format!(
        "POST {path} HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\n\
         transfer-encoding: chunked\r\n\r\n"
    );
    for chunk in chunks {
        let _ = write!(request, "{:x}\r\n{chunk}\r\n", chunk.len());
    }
    request.push_str("0\r\n\r\n");
    request
}

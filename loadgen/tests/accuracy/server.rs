//! A server whose behaviour is known: a null system with a fixed service time. It can stall once,
//! and reports when it did.

use std::future::Future;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use telegraft_cluster::chat::{Action, DigestAt, Outcome, Query, SessionKey};
use telegraft_cluster::http::{
    Backend, Consistency, HttpOptions, LeaderInfo, NodeStatus, Null, ReadResult, Refusal, serve,
};
use telegraft_cluster::raft::LogIndex;
use tokio::net::TcpListener;
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, sleep_until};

/// A period in which the server does not respond.
#[derive(Clone, Copy, Debug)]
pub struct Stall {
    /// When it begins.
    pub began: Instant,
    /// The planned end. After the stall, the time of the first response.
    pub ended: Instant,
    /// The number of messages that it delayed.
    pub held: u64,
}

/// The null system with a service time and a stall.
struct SlowBackend {
    null: Null,
    service: Duration,
    messages: AtomicU64,
    stall: Mutex<Option<Stall>>,
}

impl SlowBackend {
    /// Waits until the end of the current stall, if there is one.
    async fn wait_for_stall(&self) {
        let now = Instant::now();
        let until = {
            let mut stall = self.stall.lock().unwrap();
            let current = stall
                .as_mut()
                .filter(|stall| (stall.began..stall.ended).contains(&now));
            let Some(stall) = current else { return };
            stall.held += 1;
            stall.ended
        };
        sleep_until(until).await;
        let mut stall = self.stall.lock().unwrap();
        let stall = stall.as_mut().expect("it was there");
        if stall.ended == until {
            stall.ended = Instant::now();
        }
    }
}

impl Backend for SlowBackend {
    async fn write(
        &self,
        action: Action,
        key: Option<SessionKey>,
        deadline: Duration,
    ) -> Result<Outcome, Refusal> {
        if matches!(action, Action::SendMessage { .. }) {
            self.messages.fetch_add(1, Ordering::Relaxed);
            if !self.service.is_zero() {
                sleep(self.service).await;
            }
            self.wait_for_stall().await;
        }
        self.null.write(action, key, deadline).await
    }

    fn read(
        &self,
        query: Query,
        consistency: Consistency,
        min_index: LogIndex,
        deadline: Duration,
    ) -> impl Future<Output = ReadResult> + Send {
        self.null.read(query, consistency, min_index, deadline)
    }

    fn status(&self) -> impl Future<Output = Result<NodeStatus, Refusal>> + Send {
        self.null.status()
    }

    fn digest(
        &self,
        index: Option<LogIndex>,
    ) -> impl Future<Output = Result<(LogIndex, DigestAt), Refusal>> + Send {
        self.null.digest(index)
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

/// The server, on its own thread. It ends when it is dropped.
pub struct Server {
    pub url: String,
    backend: Arc<SlowBackend>,
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Server {
    /// Starts a server that takes `service` for each message, rounded up to a millisecond.
    pub fn start(service: Duration) -> Self {
        let (stop, stopped) = oneshot::channel::<()>();
        let (starting, started) = std::sync::mpsc::channel();
        let thread = thread::spawn(move || {
            let runtime = Builder::new_current_thread().enable_all().build().unwrap();
            runtime.block_on(async move {
                let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
                let url = format!("http://{}", listener.local_addr().unwrap());
                let backend = Arc::new(SlowBackend {
                    null: Null::new(url.clone()),
                    service,
                    messages: AtomicU64::new(0),
                    stall: Mutex::new(None),
                });
                starting.send((url, Arc::clone(&backend))).unwrap();
                let served = serve(
                    listener,
                    backend,
                    HttpOptions::default(),
                    std::future::pending(),
                );
                tokio::select! {
                    _ = stopped => {}
                    served = served => served.unwrap(),
                }
            });
        });
        let (url, backend) = started.recv().unwrap();
        Server {
            url,
            backend,
            stop: Some(stop),
            thread: Some(thread),
        }
    }

    /// The number of messages that it has received.
    pub fn messages(&self) -> u64 {
        self.backend.messages.load(Ordering::Relaxed)
    }

    /// Plans a stall.
    pub fn stall(&self, began: Instant, length: Duration) {
        *self.backend.stall.lock().unwrap() = Some(Stall {
            began,
            ended: began + length,
            held: 0,
        });
    }

    /// Returns the stall as it happened.
    pub fn stalled(&self) -> Stall {
        let stall = *self.backend.stall.lock().unwrap();
        stall.expect("a stall was planned")
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        drop(self.stop.take());
        if let Some(thread) = self.thread.take() {
            // If the server has panicked, the test has failed already; ignore the error.
            let _ = thread.join();
        }
    }
}

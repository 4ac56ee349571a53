//! Runs the clients of a load on several threads. Each thread has its own runtime, connections and
//! recorder, so no operation waits for another thread's lock or wakes another thread.
//!
//! In a closed loop, each client has one operation open at a time. When it completes, the client
//! pauses for its think time and begins the next. In an open loop, each operation has a due time. At
//! that time it goes to an idle client; without one it waits (`queue.rs`). The queue stores no
//! operations, because it can compute the due times again.

pub mod client;
pub mod collect;
pub mod deliveries;
pub mod findings;
mod inbox;
pub mod ledger;
pub mod listeners;
mod queue;
pub mod recorder;
mod set_up;
mod thread;
pub mod world;

use std::io;
use std::time::Duration;

pub use set_up::{add_clients, set_up};
use telegraft_formats::workload::Share;
use telegraft_formats::workload::trace::RecordingPart;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinError;
use tokio::time::Instant;

use self::thread::ThreadLoad;
use crate::driver::OPERATION_DEADLINE;
use crate::engine::client::Client;
use crate::engine::recorder::{Second, Timing, Window, Writes};
use crate::plan::{ClientPlan, Timeline};
pub use crate::stop::Stop;

/// How long open operations may take after the window: each has an outcome by its deadline.
pub const DRAIN: Duration = OPERATION_DEADLINE.saturating_add(Duration::from_secs(1));
/// The highest number of seconds, of all threads together, that wait to be collected. Each thread
/// keeps its further ones.
pub const SECONDS_CAPACITY: usize = 64;

/// Why the generator failed.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// The system gives no thread.
    #[error("cannot start a thread: {0}")]
    Thread(io::Error),
    /// A thread's runtime could not be started.
    #[error("cannot start a runtime: {0}")]
    Runtime(io::Error),
    /// The system gives no timer.
    #[error("cannot make a timer: {0}")]
    Timer(io::Error),
    /// A thread has panicked.
    #[error("a thread of clients failed")]
    ThreadPanicked,
    /// A client has panicked.
    #[error("a client failed: {0}")]
    ClientPanicked(#[from] JoinError),
}

/// The operations of a load.
#[derive(Debug)]
pub enum LoadPlan {
    /// A closed loop: one plan for each client, in the order of the clients.
    Closed(Vec<ClientPlan>),
    /// An open loop: operations with due times, for any client.
    Open(Timeline),
}

/// A load, ready to run.
#[derive(Debug)]
pub struct Load {
    /// The clients, one for each connection of the workload. At most so many connections are in use
    /// at a time, and a few more may be open and idle: a connection returns to the pool a moment
    /// after its answer, and a request that comes before that opens another. (To wait for the
    /// connection instead would cost a tenth of a closed loop's throughput.)
    pub clients: Vec<Client>,
    /// The operations.
    pub work: LoadPlan,
    /// The beginning of the warm-up. Due times count from here.
    pub start: Instant,
    /// The time that counts.
    pub window: Window,
    /// How long operations that were due may take after the window.
    pub drain: Duration,
    /// The number of threads; at most one for each client is used.
    pub threads: usize,
    /// Ends the load early.
    pub stop: Stop,
    /// Receives the measurements of each thread for each second of the window, in order.
    pub seconds: mpsc::Sender<Second>,
    /// One recording for each thread; empty if the operations are not recorded.
    pub recording: Vec<RecordingPart>,
}

/// The outcome of a load.
#[derive(Debug)]
pub struct Loaded {
    /// The clients with their ledgers and findings, in any order.
    pub clients: Vec<Client>,
    /// When writes succeeded.
    pub writes: Writes,
    /// How well the generator kept time.
    pub timing: Timing,
    /// The recording of each thread.
    pub recording: Vec<RecordingPart>,
}

impl Load {
    /// The number of threads that the load uses.
    pub fn thread_count(&self) -> usize {
        self.threads.clamp(1, self.clients.len().max(1))
    }

    /// Runs the load until its window and its drain are over, or until it is stopped.
    ///
    /// # Errors
    /// When a thread cannot be started or fails.
    pub async fn run(self) -> Result<Loaded, LoadError> {
        let mut done = Vec::new();
        for (nth, part) in self.parts().into_iter().enumerate() {
            let (answer, answered) = oneshot::channel();
            std::thread::Builder::new()
                .name(format!("load-{nth}"))
                .spawn(move || {
                    // The receiver may have been dropped; ignore the error.
                    let _ = answer.send(part.main());
                })
                .map_err(LoadError::Thread)?;
            done.push(answered);
        }
        let mut loaded = Loaded {
            clients: Vec::new(),
            writes: Writes::default(),
            timing: Timing::default(),
            recording: Vec::new(),
        };
        for answered in done {
            let part = answered.await.map_err(|_| LoadError::ThreadPanicked)??;
            loaded.clients.extend(part.clients);
            loaded.writes.add(&part.writes);
            loaded.timing.add(&part.timing);
            loaded.recording.extend(part.recording);
        }
        Ok(loaded)
    }

    /// Distributes the load over its threads.
    fn parts(self) -> Vec<ThreadLoad> {
        let threads = self.thread_count();
        let of = u32::try_from(threads).expect("threads are few");
        let mut recording = self.recording.into_iter();
        let (mut plans, timeline) = match self.work {
            LoadPlan::Closed(plans) => (plans.into_iter().map(Some).collect(), None),
            LoadPlan::Open(timeline) => (Vec::new(), Some(timeline.among(self.clients.len()))),
        };
        plans.resize_with(self.clients.len(), || None);
        let mut parts: Vec<ThreadLoad> = (0..of)
            .map(|nth| ThreadLoad {
                clients: Vec::new(),
                timeline: timeline
                    .as_ref()
                    .map(|timeline| timeline.of_thread(Share { nth, of })),
                start: self.start,
                window: self.window,
                drain: self.drain,
                stop: self.stop.clone(),
                seconds: self.seconds.clone(),
                recording: recording.next(),
            })
            .collect();
        for (nth, own) in self.clients.into_iter().zip(plans).enumerate() {
            parts[nth % threads].clients.push(own);
        }
        parts
    }
}

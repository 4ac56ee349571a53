//! Runs the clients of a load on several threads. Each thread has its own runtime, connections and
//! recorder, so no operation waits for another thread's lock or wakes another thread.
//!
//! In a closed loop, each client has one operation in flight at a time. When it completes, the
//! client pauses for its think time and begins the next. In an open loop, each operation has a due
//! time. At that time it goes to an idle client; without one it waits (`queue.rs`). The queue
//! stores no operations, because it can compute the due times again. If operations wait,
//! `growth.rs` adds clients.

pub mod backlog;
pub mod client;
pub mod collect;
pub mod deliveries;
pub mod findings;
pub mod growth;
mod inbox;
pub mod ledger;
pub mod listeners;
pub mod message_sizes;
#[cfg(test)]
mod property_tests;
mod queue;
mod quota;
pub mod recorder;
pub mod samples;
mod set_up;
pub mod steady;
mod thread;
mod wire;
pub mod world;
mod writes;

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

pub use set_up::{Ids, create_population, set_up, set_up_with};
use telegraft_formats::workload::Share;
use telegraft_formats::workload::trace::RecordingPart;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinError;
use tokio::time::Instant;

use self::backlog::Backlog;
use self::growth::Growth;
use self::quota::Quota;
use self::samples::{SampleFile, Sampler};
use self::thread::{ConnectPhase, ThreadLoad};
use self::writes::Writes;
use crate::driver::{OPERATION_DEADLINE, Pool};
use crate::engine::client::Client;
use crate::engine::recorder::{Second, Timing, Window};
use crate::locked;
use crate::plan::{ClientPlan, Timeline};
pub use crate::stop::Stop;

/// How long operations in flight may take after the window. By then, each has passed its deadline.
pub const DRAIN: Duration = OPERATION_DEADLINE.saturating_add(Duration::from_secs(1));
/// The capacity of the channel that carries each thread's per-second measurements to the collector.
/// If it is full, a thread keeps its measurements until there is space.
pub const SECONDS_CAPACITY: usize = 64;
/// The most connections that are opened at a time before the load. More could overflow a replica's
/// queue of new connections.
const MAX_CONNECTING: usize = 64;

/// Why the generator failed.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// A thread could not be started.
    #[error("cannot start a thread: {0}")]
    Thread(io::Error),
    /// A thread's runtime could not be started.
    #[error("cannot start a runtime: {0}")]
    Runtime(io::Error),
    /// A timer could not be created.
    #[error("cannot create a timer: {0}")]
    Timer(io::Error),
    /// A thread has panicked.
    #[error("a client thread failed")]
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
    Open {
        /// The operations.
        timeline: Timeline,
        /// The number of replicas if each client is pinned to one by its client number;
        /// otherwise 1.
        targets: usize,
        /// The clients that the load may add; none if their number is fixed.
        growth: Option<Arc<Growth>>,
    },
}

/// A load, ready to run.
#[derive(Debug)]
pub struct Load {
    /// The threads, with their clients.
    pub threads: Threads,
    /// The operations.
    pub work: LoadPlan,
    /// The beginning of the warm-up. Due times count from here.
    pub start: Instant,
    /// The measured time, without the warm-up.
    pub window: Window,
    /// How long operations that were due may take after the window.
    pub drain: Duration,
    /// Ends the load early.
    pub stop: Stop,
    /// Receives the measurements of each thread for each second of the window, in order.
    pub seconds: mpsc::Sender<Second>,
    /// One recording for each thread; empty if the operations are not recorded.
    pub recording: Vec<RecordingPart>,
}

/// The outcome of a load.
#[derive(Debug, Default)]
pub struct Loaded {
    /// The clients with their ledgers and findings, in any order.
    pub clients: Vec<Client>,
    /// When writes succeeded.
    pub writes: Writes,
    /// The generator's own scheduling delays and CPU utilisation.
    pub timing: Timing,
    /// The operations over time; none if no load ran.
    pub backlog: Option<Backlog>,
    /// The recording of each thread.
    pub recording: Vec<RecordingPart>,
}

/// The threads of a load, whose clients are connected and wait for the load to start. Dropping this
/// ends the threads.
#[derive(Debug)]
pub struct Threads {
    client_numbers: Vec<usize>,
    /// The number of clients that have their connections. The others are spare.
    connected: usize,
    threads: Vec<Thread>,
    quota: Option<Arc<Quota>>,
    sampler: Option<Sampler>,
}

/// The clients of one thread, and the connections that they share.
#[derive(Default)]
struct ClientGroup {
    pool: Pool,
    clients: Vec<Client>,
}

#[derive(Debug)]
struct Thread {
    load: oneshot::Sender<ThreadLoad>,
    outcome: oneshot::Receiver<Result<Loaded, LoadError>>,
}

/// Waits for the set-up's connections to close, because the load may need their file descriptors.
/// Their tasks may run on another thread, so this yields until the number of live tasks stops
/// falling.
async fn wait_for_closing_connections() {
    let metrics = tokio::runtime::Handle::current().metrics();
    let mut alive_tasks = usize::MAX;
    while metrics.num_alive_tasks() < alive_tasks {
        alive_tasks = metrics.num_alive_tasks();
        let _ = tokio::spawn(tokio::task::yield_now()).await;
    }
}

impl Threads {
    /// Distributes the clients over `count` threads, and waits until the first `connected` clients
    /// have opened their connections, or until the deadline `until`. The other clients are spares,
    /// which only a load with a [`Growth`] uses.
    ///
    /// # Errors
    /// When a thread cannot be started.
    pub async fn connect(
        clients: Vec<Client>,
        connected: usize,
        count: usize,
        until: Instant,
    ) -> Result<Self, LoadError> {
        let connected = connected.min(clients.len());
        let count = count.clamp(1, connected.max(1));
        let client_numbers = clients
            .iter()
            .map(|client| client.number() as usize)
            .collect();
        let mut groups: Vec<_> = (0..count).map(|_| ClientGroup::default()).collect();
        for (nth, client) in clients.into_iter().enumerate() {
            let group = &mut groups[nth % count];
            group.clients.push(client.moved_to(&group.pool));
        }
        wait_for_closing_connections().await;
        let (connecting, mut all_connected) = mpsc::channel::<()>(1);
        let mut threads = Vec::new();
        for (nth, ClientGroup { pool, clients }) in groups.into_iter().enumerate() {
            let (load, load_receiver) = oneshot::channel();
            let (outcome_sender, outcome) = oneshot::channel();
            let connect = ConnectPhase {
                clients: (nth..connected).step_by(count).len(),
                concurrency: MAX_CONNECTING.div_ceil(count),
                deadline: until,
                in_progress: connecting.clone(),
            };
            let main = move || {
                let result = thread::main(clients, pool, connect, load_receiver);
                // The receiver may have been dropped; ignore the error.
                let _ = outcome_sender.send(result);
            };
            let builder = std::thread::Builder::new().name(format!("load-{nth}"));
            builder.spawn(main).map_err(LoadError::Thread)?;
            threads.push(Thread { load, outcome });
        }
        drop(connecting);
        // This returns once every thread has dropped its sender.
        all_connected.recv().await;
        Ok(Threads {
            client_numbers,
            connected,
            threads,
            quota: None,
            sampler: None,
        })
    }

    /// Lets a closed loop without a warm-up do only `count` operations. The last outcome triggers
    /// the load's [`Stop`].
    pub fn limit_to(&mut self, count: u64) {
        self.quota = Some(Arc::new(Quota::new(count)));
    }

    /// Writes each measured operation to `path`. Due times count from `from`, and the first
    /// endpoint is the replica `first_replica`.
    pub fn sample_into(
        &mut self,
        path: &Path,
        from: Instant,
        first_replica: usize,
    ) -> Result<SampleFile, LoadError> {
        let (file, sampler) =
            SampleFile::begin(path, from, first_replica).map_err(LoadError::Thread)?;
        self.sampler = Some(sampler);
        Ok(file)
    }

    /// The number of threads.
    pub fn count(&self) -> usize {
        self.threads.len()
    }

    /// The numbers of the clients, in their order.
    pub fn clients(&self) -> &[usize] {
        &self.client_numbers
    }
}

impl Load {
    /// Runs the load until its window and its drain are over, or until it is stopped.
    ///
    /// # Errors
    /// When a thread fails.
    pub async fn run(self) -> Result<Loaded, LoadError> {
        let count = self.threads.count();
        let clients = self.threads.connected;
        let threads = u32::try_from(count).expect("threads are few");
        let closed_loop_clients = match self.work {
            LoadPlan::Closed(_) => Some(clients),
            LoadPlan::Open { .. } => None,
        };
        let backlog = Backlog::new(self.start, self.window, closed_loop_clients);
        let plans: Vec<LoadPlan> = match self.work {
            LoadPlan::Closed(plans) => {
                let mut by_thread = vec![Vec::new(); count];
                for (nth, plan) in plans.into_iter().enumerate() {
                    by_thread[nth % count].push(plan);
                }
                by_thread.into_iter().map(LoadPlan::Closed).collect()
            }
            LoadPlan::Open {
                timeline,
                targets,
                growth,
            } => {
                let timeline = timeline.among(clients);
                let thread_plan = |nth| LoadPlan::Open {
                    timeline: timeline.of_thread(Share { nth, of: threads }),
                    targets,
                    growth: growth.clone(),
                };
                (0..threads).map(thread_plan).collect()
            }
        };
        let mut recording = self.recording.into_iter();
        let mut outcomes = Vec::new();
        for (thread, work) in self.threads.threads.into_iter().zip(plans) {
            // If the thread has failed, its outcome says why.
            let _ = thread.load.send(ThreadLoad {
                work,
                start: self.start,
                window: self.window,
                backlog: backlog.clone(),
                drain: self.drain,
                stop: self.stop.clone(),
                seconds: self.seconds.clone(),
                recording: recording.next(),
                quota: self.threads.quota.clone(),
                sampler: self.threads.sampler.clone(),
            });
            outcomes.push(thread.outcome);
        }
        let mut loaded = Loaded {
            backlog: Some(backlog),
            ..Loaded::default()
        };
        for outcome in outcomes {
            let thread_result = outcome.await.map_err(|_| LoadError::ThreadPanicked)??;
            loaded.clients.extend(thread_result.clients);
            loaded.writes.add(&thread_result.writes);
            loaded.timing.add(&thread_result.timing);
            if let (Some(sum), Some(thread_backlog)) = (&mut loaded.backlog, &thread_result.backlog)
            {
                sum.add(thread_backlog);
            }
            loaded.recording.extend(thread_result.recording);
        }
        Ok(loaded)
    }
}

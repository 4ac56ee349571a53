//! One thread of the generator: its clients, and the tasks that dispatch operations to them,
//! forward its measurements and measure its scheduling delay.

use std::ops::Range;
use std::pin::pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use rustix::time::{ClockId, clock_gettime};
use telegraft_cluster::testbed::timer::Timer;
use telegraft_formats::workload::trace::RecordingPart;
use telegraft_formats::workload::{Kind, Step};
use tokio::runtime::Builder;
use tokio::sync::{Notify, mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::backlog::Backlog;
use super::growth::{Growth, MOST_OPENING, RecentProgress};
use super::queue::{NextAction, Queue};
use super::quota::Quota;
use super::samples::Sampler;
use super::{LoadError, LoadPlan, Loaded, Stop, locked};
use crate::driver::{Pool, Tries};
use crate::engine::client::{Client, Ending};
use crate::engine::recorder::{Recorder, Second, Times, WarmupOperation, Window};
use crate::plan::ClientPlan;

/// How long operations in flight may take after an interruption, when the user does not want to
/// wait.
const INTERRUPTED_DRAIN: Duration = Duration::from_secs(1);
/// How often the runtime's delay is measured.
const PROBE_INTERVAL: Duration = Duration::from_millis(10);
/// The highest number of tasks that a runtime runs before it polls its sockets and timers again.
/// With tokio's default, 61, checking responses would take half a millisecond and more between
/// polls.
const EVENT_INTERVAL: u32 = 16;
/// How long a thread watches a queue of operations before it adds clients for them.
const GROWTH_PAUSE: Duration = Duration::from_millis(1);

/// The part of a load that one thread runs.
#[derive(Debug)]
pub(super) struct ThreadLoad {
    pub(super) work: LoadPlan,
    pub(super) backlog: Backlog,
    pub(super) start: Instant,
    pub(super) window: Window,
    pub(super) drain: Duration,
    pub(super) stop: Stop,
    pub(super) seconds: mpsc::Sender<Second>,
    pub(super) recording: Option<RecordingPart>,
    pub(super) quota: Option<Arc<Quota>>,
    pub(super) sampler: Option<Sampler>,
}

/// How a thread connects its clients before the load.
pub(super) struct ConnectPhase {
    /// The number of clients to connect. The thread's remaining clients are spares.
    pub(super) clients: usize,
    /// The most clients that connect at the same time.
    pub(super) concurrency: usize,
    pub(super) deadline: Instant,
    /// The thread drops this sender to signal that it is ready.
    pub(super) in_progress: mpsc::Sender<()>,
}

/// A client's operation that has no outcome yet.
#[derive(Clone, Copy)]
struct InFlight {
    step: Step,
    due: Instant,
}

/// The state that the tasks of a thread share. Tasks hold each lock for a moment only, and no other
/// thread uses it.
struct Shared {
    start: Instant,
    window: Window,
    stop: Stop,
    quota: Option<Arc<Quota>>,
    recorder: Mutex<Recorder>,
    recording: Mutex<Option<RecordingPart>>,
    /// The due operations of an open loop.
    queue: Option<Mutex<Queue>>,
    /// See [`LoadPlan::Open`].
    targets: usize,
    /// Wakes a client when there is an operation for it. Clients that may be added later have an
    /// entry too.
    client_wakeups: Vec<Notify>,
    /// The indexes of the clients that have a session, but connect only when they are first woken.
    spare: Range<usize>,
    /// The number of spare clients that are woken and not yet connected.
    connecting_spares: AtomicUsize,
    /// Wakes the task that adds clients.
    needs_clients: Notify,
    progress: Mutex<RecentProgress>,
    /// Ends all clients when the drain is over.
    give_up: Stop,
}

impl Shared {
    /// Converts a time into nanoseconds since the start of the load; 0 before it.
    fn offset_ns(&self, moment: Instant) -> u64 {
        let since = moment.saturating_duration_since(self.start);
        u64::try_from(since.as_nanos()).expect("runs are bounded")
    }

    /// Converts nanoseconds since the start of the load into a time.
    fn instant_at(&self, offset_ns: u64) -> Instant {
        self.start + Duration::from_nanos(offset_ns)
    }

    /// The number of due operations that wait for a client.
    fn waiting(&self, now: Instant) -> u64 {
        match &self.queue {
            Some(queue) => locked(queue).waiting(self.offset_ns(now)),
            None => 0,
        }
    }

    /// Locks the recorder. If it writes samples, this sets the endpoint that `client` used last.
    fn recorder_for(&self, client: &Client) -> MutexGuard<'_, Recorder> {
        let mut recorder = locked(&self.recorder);
        if recorder.sampler.is_some() {
            recorder.endpoint = client.last_endpoint();
        }
        recorder
    }

    /// Records the size of an acknowledged message that was due in the measured time.
    fn record_size(&self, client: &mut Client, step: &Step, times: Times, outcome: Ending) {
        if step.kind == Kind::Send && outcome == Ending::Ok && self.window.contains(times.due) {
            client.measured_sizes.record(step.size);
        }
    }

    /// Records an operation, if the load is recorded.
    fn record_step(&self, step: &Step) {
        if let Some(recording) = locked(&self.recording).as_mut() {
            recording.push(step);
        }
    }
}

/// Runs a thread: connects its clients, waits for its `load`, and runs the load.
pub(super) fn main(
    mut clients: Vec<Client>,
    pool: Pool,
    connect: ConnectPhase,
    load: oneshot::Receiver<ThreadLoad>,
) -> Result<Loaded, LoadError> {
    let runtime = Builder::new_current_thread()
        .enable_all()
        .event_interval(EVENT_INTERVAL)
        .build()
        .map_err(LoadError::Runtime)?;
    runtime.block_on(async {
        let connected = connect.clients;
        let connect_all = stream::iter(&mut clients[..connected])
            .for_each_concurrent(connect.concurrency, Client::connect);
        let _ = timeout_at(connect.deadline, connect_all).await;
        drop(connect.in_progress);
        match load.await {
            Ok(load) => load.run(clients, connected, pool).await,
            Err(_) => Ok(Loaded::default()),
        }
    })
}

impl ThreadLoad {
    async fn run(
        self,
        clients: Vec<Client>,
        connected: usize,
        pool: Pool,
    ) -> Result<Loaded, LoadError> {
        let timer = || Timer::new().map_err(LoadError::Timer);
        let (plans, queue, targets, growth) = match self.work {
            LoadPlan::Closed(plans) => (plans, None, 1, None),
            LoadPlan::Open {
                timeline,
                targets,
                growth,
            } => (Vec::new(), Some(Queue::new(timeline)), targets, growth),
        };
        let max_clients = match &growth {
            Some(growth) => growth.most_clients(),
            None => clients.len(),
        };
        let shared = Arc::new(Shared {
            start: self.start,
            window: self.window,
            stop: self.stop.clone(),
            quota: self.quota,
            recorder: Mutex::new(Recorder::new(
                self.window,
                self.stop.clone(),
                Some(self.backlog),
            )),
            recording: Mutex::new(self.recording),
            queue: queue.map(Mutex::new),
            targets,
            client_wakeups: (0..max_clients).map(|_| Notify::new()).collect(),
            spare: connected..clients.len(),
            connecting_spares: AtomicUsize::new(0),
            needs_clients: Notify::new(),
            progress: Mutex::new(RecentProgress::new(self.start)),
            give_up: Stop::default(),
        });
        locked(&shared.recorder).sampler = self.sampler;
        let mut background = JoinSet::new();
        background.spawn(send_seconds(Arc::clone(&shared), self.seconds.clone()));
        background.spawn(measure_delay(Arc::clone(&shared), timer()?));
        if shared.queue.is_some() {
            background.spawn(dispatch(Arc::clone(&shared), timer()?));
        }
        let (client_sender, mut new_clients) = mpsc::channel(MOST_OPENING);
        if let Some(growth) = growth {
            background.spawn(add_clients(
                Arc::clone(&shared),
                growth,
                Arc::new(pool),
                client_sender,
            ));
        }
        let mut running = JoinSet::new();
        let mut plans = plans.into_iter();
        for (index, client) in clients.into_iter().enumerate() {
            running.spawn(client_main(
                client,
                plans.next(),
                index,
                Arc::clone(&shared),
            ));
        }

        let mut finished_clients = Vec::new();
        let mut drained = pin!(wait_for_drain(self.window, self.drain, &self.stop));
        loop {
            tokio::select! {
                client = running.join_next() => match client {
                    Some(client) => finished_clients.push(client?),
                    None => break,
                },
                Some(client) = new_clients.recv() => {
                    let index = running.len() + finished_clients.len();
                    running.spawn(client_main(client, None, index, Arc::clone(&shared)));
                }
                () = &mut drained, if !shared.give_up.is_stopped() => shared.give_up.stop(),
            }
        }
        background.shutdown().await;
        let shared = Arc::into_inner(shared).expect("all tasks have ended");
        Ok(shared.finish(finished_clients, &self.seconds).await)
    }
}

/// Returns when the clients must give up: `drain` after the window, or soon after a `stop`.
async fn wait_for_drain(window: Window, drain: Duration, stop: &Stop) {
    tokio::select! {
        () = sleep_until(window.to) => {
            tokio::select! {
                () = sleep_until(window.to + drain) => {}
                () = stop.stopped() => {}
            }
        }
        () = stop.stopped() => sleep(INTERRUPTED_DRAIN).await,
    }
}

impl Shared {
    /// Sends the last seconds, and returns the outcome.
    async fn finish(self, clients: Vec<Client>, seconds: &mpsc::Sender<Second>) -> Loaded {
        let now = Instant::now();
        let end_ns = self.offset_ns(self.window.until(&self.stop).to);
        let mut recorder = self
            .recorder
            .into_inner()
            .unwrap_or_else(PoisonError::into_inner);
        if let Some(queue) = self.queue {
            let mut queue = queue.into_inner().unwrap_or_else(PoisonError::into_inner);
            queue.end_at(end_ns, |_| {});
            recorder.endpoint = None;
            for step in queue.untaken() {
                let due = self.start + Duration::from_nanos(step.due_ns);
                recorder.unfinished(step.kind, due, now, &Tries::default());
            }
        }
        recorder.finish();
        while let Some(second) = recorder.pop_finished() {
            // The receiver may have been dropped; ignore the error.
            let _ = seconds.send(second).await;
        }
        let recording = locked(&self.recording).take();
        Loaded {
            clients,
            writes: recorder.writes,
            timing: recorder.timing,
            backlog: recorder.backlog,
            recording: recording.into_iter().collect(),
        }
    }
}

/// Runs one client until it has nothing more to do, or until the drain is over.
async fn client_main(
    mut client: Client,
    plan: Option<ClientPlan>,
    index: usize,
    shared: Arc<Shared>,
) -> Client {
    let mut in_flight = None;
    let mut held_back = None;
    {
        let operations = async {
            match plan {
                Some(plan) => {
                    closed_loop(&mut client, plan, &shared, &mut in_flight, &mut held_back).await
                }
                None => open_loop(&mut client, index, &shared, &mut in_flight).await,
            }
        };
        tokio::select! {
            biased;
            () = operations => {}
            () = shared.give_up.stopped() => {}
        }
    }
    if let Some(held_back) = held_back {
        locked(&shared.recorder).count_warmup_operation(&held_back);
    }
    if let Some(InFlight { step, due }) = in_flight {
        client.give_up();
        let now = Instant::now();
        shared
            .recorder_for(&client)
            .unfinished(step.kind, due, now, &client.tries);
    }
    client
}

/// Runs a client of a closed loop. The caller owns `in_flight` and `held_back`, so that they
/// survive if this future is dropped.
async fn closed_loop(
    client: &mut Client,
    mut plan: ClientPlan,
    shared: &Shared,
    in_flight: &mut Option<InFlight>,
    held_back: &mut Option<WarmupOperation>,
) {
    let mut free_since = Instant::now().max(shared.start);
    loop {
        let begin = free_since + plan.think();
        // Wait for the think time, or for the start of the load.
        if begin > free_since || free_since == shared.start {
            tokio::select! {
                () = sleep_until(begin.min(shared.window.to)) => {}
                () = shared.stop.stopped() => return,
            }
        }
        let taken = Instant::now();
        if taken >= shared.window.to || shared.stop.is_stopped() {
            return;
        }
        let quota = shared.quota.as_deref();
        if let Some(quota) = quota
            && !quota.try_take()
        {
            // Keep this thread running until the window ends: another thread may still have the
            // last operation in flight.
            let _ = timeout_at(shared.window.to, shared.stop.stopped()).await;
            return;
        }
        let step = plan.next(shared.offset_ns(taken));
        shared.record_step(&step);
        *in_flight = Some(InFlight { step, due: taken });
        client.due = Some(taken);
        let outcome = client.perform(&step).await;
        free_since = Instant::now();
        let times = Times {
            due: taken,
            taken,
            done: free_since,
        };
        shared.record_size(client, &step, times, outcome);
        shared.recorder_for(client).record_closed_loop(
            held_back,
            step.kind,
            times,
            outcome,
            &client.tries,
        );
        if let Some(quota) = quota {
            let is_load_over = quota.record_outcome(times, outcome);
            if is_load_over {
                shared.stop.stop();
            }
        }
        *in_flight = None;
    }
}

/// Runs a client of an open loop, which takes due operations from the queue. The caller owns
/// `in_flight`, so that it survives if this future is dropped.
async fn open_loop(
    client: &mut Client,
    index: usize,
    shared: &Shared,
    in_flight: &mut Option<InFlight>,
) {
    let queue = shared.queue.as_ref().expect("an open load has a queue");
    let target = client.number() as usize % shared.targets;
    if shared.spare.contains(&index) {
        shared.client_wakeups[index].notified().await;
        let is_load_over =
            shared.waiting(Instant::now()) == 0 && locked(queue).next_due_ns().is_none();
        if is_load_over {
            return;
        }
        client.connect().await;
        shared.connecting_spares.fetch_sub(1, Ordering::Relaxed);
    }
    let mut free_since = Instant::now().max(shared.start);
    loop {
        let taken = Instant::now();
        let now_ns = if taken >= shared.start {
            Some(shared.offset_ns(taken))
        } else {
            None
        };
        // The lock is released before the client waits.
        let next = locked(queue).next(index, target, now_ns);
        let (step, waiting) = match next {
            NextAction::Finished => return,
            NextAction::Due { step, waiting } => (step, waiting),
            NextAction::Wait => {
                shared.client_wakeups[index].notified().await;
                continue;
            }
        };
        let due = shared.instant_at(step.due_ns);
        locked(&shared.recorder).taken(due, free_since, taken, waiting);
        locked(&shared.progress).record_start(step.kind);
        shared.record_step(&step);
        *in_flight = Some(InFlight { step, due });
        client.due = Some(due);
        let outcome = client.perform(&step).await;
        free_since = Instant::now();
        let times = Times {
            due,
            taken,
            done: free_since,
        };
        shared.record_size(client, &step, times, outcome);
        shared
            .recorder_for(client)
            .record(step.kind, times, outcome, &client.tries);
        if outcome == Ending::Ok {
            locked(&shared.progress).record_success(step.kind, taken, free_since);
        }
        *in_flight = None;
    }
}

/// Wakes idle clients when operations are due.
async fn dispatch(shared: Arc<Shared>, mut timer: Timer) {
    let queue = shared.queue.as_ref().expect("an open load has a queue");
    loop {
        let Some(due) = locked(queue).next_due_ns() else {
            break;
        };
        tokio::select! {
            waited = timer.until(shared.instant_at(due)) => {
                if let Err(error) = waited {
                    // Fall back to tokio's timer, which is coarse but correct. The recorded lag
                    // will show the difference.
                    tracing::warn!(%error, "the high-resolution timer failed");
                    sleep_until(shared.instant_at(due)).await;
                }
            }
            () = shared.stop.stopped() => break,
        }
        let now = shared.offset_ns(Instant::now());
        let needs_clients =
            locked(queue).wake_clients(now, |index| shared.client_wakeups[index].notify_one());
        if needs_clients {
            shared.needs_clients.notify_one();
        }
    }
    // After a stop no operation begins, not even in the warm-up.
    let end = shared.stop.at().unwrap_or(shared.window.to);
    let end = shared.offset_ns(end.min(shared.window.to));
    locked(queue).end_at(end, |index| shared.client_wakeups[index].notify_one());
    // The woken clients take the last operations first. Then the spare clients take any that still
    // wait, or end.
    sleep(GROWTH_PAUSE).await;
    shared
        .connecting_spares
        .fetch_add(shared.spare.len(), Ordering::Relaxed);
    shared.client_wakeups[shared.spare.clone()]
        .iter()
        .for_each(Notify::notify_one);
}

/// Adds clients while the thread has too few, and passes each to `new_clients_sender` once it is
/// connected.
async fn add_clients(
    shared: Arc<Shared>,
    growth: Arc<Growth>,
    pool: Arc<Pool>,
    new_clients_sender: mpsc::Sender<Client>,
) {
    let queue = shared.queue.as_ref().expect("an open load has a queue");
    // Sessions are opened on separate connections, so that they never occupy a connection that an
    // operation needs.
    let mut session_pool = Pool::default();
    let mut opening = JoinSet::new();
    let mut spare = shared.spare.clone();
    let mut client_count = shared.spare.end;
    while !shared.stop.is_stopped() {
        let waiting_before = shared.waiting(Instant::now());
        sleep(GROWTH_PAUSE).await;
        let now = Instant::now();
        // Remove finished tasks, so that `opening.len()` counts only those in progress.
        while opening.try_join_next().is_some() {}
        let client_shortage = locked(queue).client_shortage(shared.offset_ns(now));
        // Spare clients join even if nothing succeeds, because one replica that hangs may block all
        // of the few active clients.
        while (shared.connecting_spares.load(Ordering::Relaxed) as u64) < client_shortage
            && let Some(index) = spare.next()
        {
            shared.connecting_spares.fetch_add(1, Ordering::Relaxed);
            shared.client_wakeups[index].notify_one();
        }
        // A queue that shrinks, as after a stall, needs no more clients.
        let is_shrinking = shared.waiting(now) < waiting_before;
        let max_useful_clients = locked(&shared.progress).max_useful_clients(now);
        let may_grow = !is_shrinking && spare.is_empty();
        while may_grow
            && (opening.len() as u64) < client_shortage
            && client_count < max_useful_clients
            && let Some(session) = growth.open(&session_pool)
        {
            client_count += 1;
            let pool = Arc::clone(&pool);
            let new_clients_sender = new_clients_sender.clone();
            opening.spawn(async move {
                let mut client = session.await?.moved_to(&pool);
                client.connect().await;
                new_clients_sender.send(client).await.ok()
            });
        }
        if client_shortage == 0 {
            // Replacing the pool closes its connections, which frees their file descriptors.
            session_pool = Pool::default();
            shared.needs_clients.notified().await;
        }
    }
}

/// Sends the measurements of every second when it is over.
async fn send_seconds(shared: Arc<Shared>, seconds: mpsc::Sender<Second>) {
    for nth in 1..=u64::MAX {
        sleep_until(shared.window.from + Duration::from_secs(nth)).await;
        let now = Instant::now();
        let queued = shared.waiting(now);
        locked(&shared.recorder).pass(now, queued);
        // Reserve channel capacity first: if this task is cancelled while it waits, the second is
        // still in the recorder.
        while let Ok(permit) = seconds.reserve().await {
            let Some(second) = locked(&shared.recorder).pop_finished() else {
                break;
            };
            permit.send(second);
        }
    }
}

/// Measures how late the runtime wakes a task, and how busy its thread is.
async fn measure_delay(shared: Arc<Shared>, mut timer: Timer) {
    if timer.until(shared.window.from).await.is_err() {
        return;
    }
    let began = Instant::now();
    let cpu_began = thread_cpu();
    let mut due = began;
    loop {
        due += PROBE_INTERVAL;
        if timer.until(due).await.is_err() {
            return;
        }
        let now = Instant::now();
        if now >= shared.window.to || shared.stop.is_stopped() {
            return;
        }
        let busy = thread_cpu().saturating_sub(cpu_began).as_secs_f64()
            / now.saturating_duration_since(began).as_secs_f64();
        let mut recorder = locked(&shared.recorder);
        recorder.delayed(due, now.saturating_duration_since(due));
        recorder.timing.busy = busy;
    }
}

/// Returns the CPU time of this thread.
fn thread_cpu() -> Duration {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    Duration::try_from(time).unwrap_or_default()
}

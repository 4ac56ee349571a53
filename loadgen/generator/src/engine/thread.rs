//! One thread of the generator: its clients, and the tasks that dispatch operations to them, pass its
//! measurements on and watch how well it keeps time.

use std::ops::Range;
use std::pin::pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use rustix::time::{ClockId, clock_gettime};
use telegraft_cluster::testbed::timer::Timer;
use telegraft_formats::workload::Step;
use telegraft_formats::workload::trace::RecordingPart;
use tokio::runtime::Builder;
use tokio::sync::{Notify, mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::backlog::Backlog;
use super::growth::{Growth, MOST_OPENING, Pace};
use super::queue::{Next, Queue};
use super::quota::Quota;
use super::samples::Sampler;
use super::{LoadError, LoadPlan, Loaded, Stop, locked};
use crate::driver::{Pool, Tries};
use crate::engine::client::{Client, Ending};
use crate::engine::recorder::{Carried, Recorder, Second, Times, Window};
use crate::plan::ClientPlan;

/// How long open operations may take after an interruption, when the user does not want to wait.
const INTERRUPTED_DRAIN: Duration = Duration::from_secs(1);
/// How often the runtime's delay is measured.
const PROBE_INTERVAL: Duration = Duration::from_millis(10);
/// The highest number of tasks that a runtime runs before it polls its sockets and timers again. With
/// tokio's default, 61, checking answers would take half a millisecond and more between polls.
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
    /// For each client that the thread may get, wakes it when there is an operation for it.
    wake: Vec<Notify>,
    /// The places of the clients that have a session, but connect only when they are first woken.
    spare: Range<usize>,
    /// The number of spare clients that are woken and not yet connected.
    connecting: AtomicUsize,
    /// Wakes the task that adds clients.
    lack: Notify,
    pace: Mutex<Pace>,
    /// Ends all clients when the drain is over.
    give_up: Stop,
}

impl Shared {
    /// Converts a time into nanoseconds since the start of the load; 0 before it.
    fn nanos(&self, moment: Instant) -> u64 {
        let since = moment.saturating_duration_since(self.start);
        u64::try_from(since.as_nanos()).expect("runs are bounded")
    }

    /// Converts nanoseconds since the start of the load into a time.
    fn moment(&self, nanos: u64) -> Instant {
        self.start + Duration::from_nanos(nanos)
    }

    /// The number of due operations that wait for a client.
    fn waiting(&self, now: Instant) -> u64 {
        let queue = self.queue.as_ref();
        queue.map_or(0, |queue| locked(queue).waiting(self.nanos(now)))
    }

    /// Returns the recorder, ready for the last operation of `client`.
    fn recorder_for(&self, client: &Client) -> MutexGuard<'_, Recorder> {
        let mut recorder = locked(&self.recorder);
        if recorder.sampler.is_some() {
            recorder.endpoint = client.last_endpoint();
        }
        recorder
    }

    /// Records an operation, if the load is recorded.
    fn record_step(&self, step: &Step) {
        if let Some(recording) = locked(&self.recording).as_mut() {
            recording.push(step);
        }
    }
}

/// Runs a thread. It connects the first `connected` clients, `together` at a time, but not beyond `until`. Then it drops
/// `connecting` to signal that it is ready, and waits for its `load`.
pub(super) fn main(
    mut clients: Vec<Client>,
    connected: usize,
    pool: Pool,
    (together, until): (usize, Instant),
    connecting: mpsc::Sender<()>,
    load: oneshot::Receiver<ThreadLoad>,
) -> Result<Loaded, LoadError> {
    let runtime = Builder::new_current_thread()
        .enable_all()
        .event_interval(EVENT_INTERVAL)
        .build()
        .map_err(LoadError::Runtime)?;
    runtime.block_on(async {
        let all =
            stream::iter(&mut clients[..connected]).for_each_concurrent(together, Client::connect);
        let _ = timeout_at(until, all).await;
        drop(connecting);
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
        let most = growth
            .as_ref()
            .map_or(clients.len(), |it| it.most_clients());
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
            wake: (0..most).map(|_| Notify::new()).collect(),
            spare: connected..clients.len(),
            connecting: AtomicUsize::new(0),
            lack: Notify::new(),
            pace: Mutex::new(Pace::new(self.start)),
            give_up: Stop::default(),
        });
        locked(&shared.recorder).sampler = self.sampler;
        let mut background = JoinSet::new();
        background.spawn(send_seconds(Arc::clone(&shared), self.seconds.clone()));
        background.spawn(measure_delay(Arc::clone(&shared), timer()?));
        if shared.queue.is_some() {
            background.spawn(dispatch(Arc::clone(&shared), timer()?));
        }
        let (add, mut added) = mpsc::channel(MOST_OPENING);
        if let Some(growth) = growth {
            background.spawn(add_clients(
                Arc::clone(&shared),
                growth,
                Arc::new(pool),
                add,
            ));
        }
        let (mut running, mut plans) = (JoinSet::new(), plans.into_iter());
        for (place, client) in clients.into_iter().enumerate() {
            running.spawn(client_main(
                client,
                plans.next(),
                place,
                Arc::clone(&shared),
            ));
        }

        let mut clients = Vec::new();
        let (window, stop) = (self.window, self.stop);
        let drained = async {
            tokio::select! {
                () = sleep_until(window.to) => {
                    tokio::select! {
                        () = sleep_until(window.to + self.drain) => {}
                        () = stop.stopped() => {}
                    }
                }
                () = stop.stopped() => sleep(INTERRUPTED_DRAIN).await,
            }
        };
        let mut drained = pin!(drained);
        loop {
            tokio::select! {
                client = running.join_next() => match client {
                    Some(client) => clients.push(client?),
                    None => break,
                },
                Some(client) = added.recv() => {
                    let place = running.len() + clients.len();
                    running.spawn(client_main(client, None, place, Arc::clone(&shared)));
                }
                () = &mut drained, if !shared.give_up.is_stopped() => shared.give_up.stop(),
            }
        }
        background.shutdown().await;
        let shared = Arc::into_inner(shared).expect("all tasks have ended");
        Ok(shared.finish(clients, &self.seconds).await)
    }
}

impl Shared {
    /// Sends the last seconds, and returns the outcome.
    async fn finish(self, clients: Vec<Client>, seconds: &mpsc::Sender<Second>) -> Loaded {
        let now = Instant::now();
        let end_ns = self.nanos(self.window.until(&self.stop).to);
        let mut recorder = self
            .recorder
            .into_inner()
            .unwrap_or_else(PoisonError::into_inner);
        if let Some(queue) = self.queue {
            let mut queue = queue.into_inner().unwrap_or_else(PoisonError::into_inner);
            queue.end_at(end_ns, |_| {});
            recorder.endpoint = None;
            for step in queue.left() {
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
    place: usize,
    shared: Arc<Shared>,
) -> Client {
    let mut open: Option<(Step, Instant)> = None;
    let mut carried = None;
    {
        let operations = async {
            match plan {
                Some(plan) => {
                    closed_loop(&mut client, plan, &shared, &mut open, &mut carried).await
                }
                None => open_loop(&mut client, place, &shared, &mut open).await,
            }
        };
        tokio::select! {
            biased;
            () = operations => {}
            () = shared.give_up.stopped() => {}
        }
    }
    if let Some(carried) = carried {
        locked(&shared.recorder).count_carried(&carried);
    }
    if let Some((step, due)) = open {
        client.give_up();
        let now = Instant::now();
        shared
            .recorder_for(&client)
            .unfinished(step.kind, due, now, &client.tries);
    }
    client
}

/// Runs a client of a closed loop. `open` always has the operation that has no outcome yet.
async fn closed_loop(
    client: &mut Client,
    mut plan: ClientPlan,
    shared: &Shared,
    open: &mut Option<(Step, Instant)>,
    carried: &mut Option<Carried>,
) {
    let mut free = Instant::now().max(shared.start);
    loop {
        let begin = free + plan.think();
        if begin > free || free == shared.start {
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
        if quota.is_some_and(|it| !it.take()) {
            // The thread must not end before the window, whose last operation may be on another thread.
            let _ = timeout_at(shared.window.to, shared.stop.stopped()).await;
            return;
        }
        let step = plan.next(shared.nanos(taken));
        shared.record_step(&step);
        *open = Some((step, taken));
        client.due = Some(taken);
        let outcome = client.perform(&step).await;
        free = Instant::now();
        let times = Times {
            due: taken,
            taken,
            done: free,
        };
        shared.recorder_for(client).record_closed(
            carried,
            step.kind,
            times,
            outcome,
            &client.tries,
        );
        if quota.is_some_and(|it| it.ends_with(times, outcome)) {
            shared.stop.stop();
        }
        *open = None;
    }
}

/// Runs a client of an open loop, which takes due operations from the queue. `open` always has the
/// operation that has no outcome yet.
async fn open_loop(
    client: &mut Client,
    place: usize,
    shared: &Shared,
    open: &mut Option<(Step, Instant)>,
) {
    let queue = shared.queue.as_ref().expect("an open load has a queue");
    let target = client.number() as usize % shared.targets;
    if shared.spare.contains(&place) {
        shared.wake[place].notified().await;
        if shared.waiting(Instant::now()) == 0 && locked(queue).next_due_ns().is_none() {
            return;
        }
        client.connect().await;
        shared.connecting.fetch_sub(1, Ordering::Relaxed);
    }
    let mut free = Instant::now().max(shared.start);
    loop {
        let taken = Instant::now();
        let since = taken.checked_duration_since(shared.start);
        // The lock is released before the client waits.
        let next = locked(queue).next((place, target), since.map(|_| shared.nanos(taken)));
        let (step, waiting) = match next {
            Next::Over => return,
            Next::Due(step, waiting) => (step, waiting),
            Next::Later => {
                shared.wake[place].notified().await;
                continue;
            }
        };
        let due = shared.moment(step.due_ns);
        locked(&shared.recorder).taken(due, free, taken, waiting);
        locked(&shared.pace).begun(step.kind);
        shared.record_step(&step);
        *open = Some((step, due));
        client.due = Some(due);
        let outcome = client.perform(&step).await;
        free = Instant::now();
        let times = Times {
            due,
            taken,
            done: free,
        };
        shared
            .recorder_for(client)
            .record(step.kind, times, outcome, &client.tries);
        if outcome == Ending::Ok {
            locked(&shared.pace).succeeded(step.kind, taken, free);
        }
        *open = None;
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
            waited = timer.until(shared.moment(due)) => {
                if let Err(error) = waited {
                    // Fall back to tokio's timer, which is coarse but correct. The recorded lag will show the difference.
                    tracing::warn!(%error, "the high-resolution timer failed");
                    sleep_until(shared.moment(due)).await;
                }
            }
            () = shared.stop.stopped() => break,
        }
        let now = shared.nanos(Instant::now());
        if locked(queue).release(now, |place| shared.wake[place].notify_one()) {
            shared.lack.notify_one();
        }
    }
    // After a stop no operation begins, not even in the warm-up.
    let end = shared.stop.at().unwrap_or(shared.window.to);
    let end = shared.nanos(end.min(shared.window.to));
    locked(queue).end_at(end, |place| shared.wake[place].notify_one());
    // The woken clients take the last operations first. Then the spare clients help with what still waits, or end.
    sleep(GROWTH_PAUSE).await;
    shared
        .connecting
        .fetch_add(shared.spare.len(), Ordering::Relaxed);
    shared.wake[shared.spare.clone()]
        .iter()
        .for_each(Notify::notify_one);
}

/// Adds clients while the thread has too few, and passes each to `added` once it is connected.
async fn add_clients(
    shared: Arc<Shared>,
    growth: Arc<Growth>,
    pool: Arc<Pool>,
    added: mpsc::Sender<Client>,
) {
    let queue = shared.queue.as_ref().expect("an open load has a queue");
    // Sessions are opened on separate connections, so that they never occupy a connection that an operation needs.
    let (mut for_sessions, mut opening) = (Pool::default(), JoinSet::new());
    let (mut spare, mut clients) = (shared.spare.clone(), shared.spare.end);
    while !shared.stop.is_stopped() {
        let before = shared.waiting(Instant::now());
        sleep(GROWTH_PAUSE).await;
        let now = Instant::now();
        while opening.try_join_next().is_some() {}
        let lacking = locked(queue).lacking(shared.nanos(now));
        // Spare clients join even if nothing succeeds, because one replica that hangs may hold the few others.
        while (shared.connecting.load(Ordering::Relaxed) as u64) < lacking
            && let Some(place) = spare.next()
        {
            shared.connecting.fetch_add(1, Ordering::Relaxed);
            shared.wake[place].notify_one();
        }
        // A queue that shrinks, as after a stall, needs no more clients.
        let is_shrinking = shared.waiting(now) < before;
        let useful = locked(&shared.pace).useful_clients(now);
        while !is_shrinking
            && spare.is_empty()
            && (opening.len() as u64) < lacking
            && clients < useful
            && let Some(session) = growth.open(&for_sessions)
        {
            clients += 1;
            let (pool, added) = (Arc::clone(&pool), added.clone());
            opening.spawn(async move {
                let mut client = session.await?.moved_to(&pool);
                client.connect().await;
                added.send(client).await.ok()
            });
        }
        if lacking == 0 {
            // Replacing the pool closes its connections, which frees their file descriptors.
            for_sessions = Pool::default();
            shared.lack.notified().await;
        }
    }
}

/// Sends the measurements of every second when it is over.
async fn send_seconds(shared: Arc<Shared>, seconds: mpsc::Sender<Second>) {
    for nth in 1.. {
        sleep_until(shared.window.from + Duration::from_secs(nth)).await;
        let now = Instant::now();
        let queued = shared.waiting(now);
        locked(&shared.recorder).pass(now, queued);
        // Reserve room first: if this task is cancelled while it waits, the second is still in the
        // recorder.
        while let Ok(place) = seconds.reserve().await {
            let Some(second) = locked(&shared.recorder).pop_finished() else {
                break;
            };
            place.send(second);
        }
    }
}

/// Measures how late the runtime wakes a task, and how busy its thread is.
async fn measure_delay(shared: Arc<Shared>, mut timer: Timer) {
    if timer.until(shared.window.from).await.is_err() {
        return;
    }
    let (began, cpu_began) = (Instant::now(), thread_cpu());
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

/// Returns the processor time of this thread.
fn thread_cpu() -> Duration {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    Duration::try_from(time).unwrap_or_default()
}

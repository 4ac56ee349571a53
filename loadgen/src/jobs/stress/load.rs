//! Loads a cluster while the nemesis carries out the schedule, and reads everything afterwards.

use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use telegraft_cluster::local::{LinkCounts, cpu_seconds};
use telegraft_formats::results::{ClusterRow, EventKind, EventRow, ResultsError, Word as _};
use telegraft_formats::systems::Promise;
use telegraft_formats::workload::{Targets, counted};
use telegraft_generator::driver::telegraft::call::{Caller, Keys};
use telegraft_generator::driver::telegraft::connections::Connections;
use telegraft_generator::driver::telegraft::inspector::Inspector;
use telegraft_generator::driver::telegraft::routes::{Routes, RoutesError};
use telegraft_generator::engine::collect::{Collected, Collector};
use telegraft_generator::engine::recorder::{Recorder, Window};
use telegraft_generator::engine::{SECONDS_CAPACITY, Stop};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::client::{Probe, StressClient};
use super::files::RunFiles;
use super::journal::Journal;
use super::listener::Listener;
use super::live::LiveState;
use super::monitor::{count_checkpoints, watch};
use super::nemesis::{Nemesis, NemesisState};
use super::plan::Plan;
use super::progress::StressProgress;
use super::rows::{self, pass_seconds};
use super::settle::{HEAL, Readers};
use super::world::{Room, StressWorld, set_up};
use super::{RunFailure, StressError, reread, verdict};
use crate::faults::Injector;
use crate::launch::Launcher;

/// How long clients may take to end after the load: a little longer than the longest operation.
const LAST_OPERATIONS: Duration = Duration::from_secs(15);

/// How long the listeners may take to reach the end of their rooms once the cluster has healed.
const LAST_PAGES: Duration = Duration::from_secs(30);
/// The number of clients for each listener.
const CLIENTS_PER_LISTENER: usize = 4;

/// The outcome of the load.
pub(super) struct StressOutput {
    pub(super) state: NemesisState,
    /// The faults and their ends, in order.
    pub(super) events: Vec<EventRow>,
    /// The processor time of the replicas in the window, in seconds. Of a killed replica, the time since
    /// the last poll is missing, which is at most 0.2 s.
    pub(super) cluster_cpu_s: f64,
    pub(super) collected: Collected,
    pub(super) window: Window,
    pub(super) began: SystemTime,
    /// The processor time of this process in the window, in seconds.
    pub(super) generator_cpu_s: f64,
    pub(super) links: LinkCounts,
    pub(super) cuts_counted: bool,
    pub(super) live: Arc<LiveState>,
    /// The changes of the leader.
    pub(super) leaders: Vec<EventRow>,
    /// The state of each replica in each second.
    pub(super) seconds: Vec<ClusterRow>,
    /// How long the replicas took to recover after the faults.
    pub(super) heal: Option<Duration>,
    /// What failed, apart from promises that the cluster broke.
    pub(super) failures: Vec<String>,
}

/// The outcome of the load, and the check of its history.
pub(super) struct Checked {
    pub(super) loaded: StressOutput,
    /// Whether the run was interrupted before the check.
    pub(super) interrupted: bool,
    pub(super) history: telegraft_history::Verdict,
}

/// A run that has begun, with the handles that all its steps use.
pub(super) struct Running<'a> {
    pub(super) plan: &'a Plan,
    pub(super) files: &'a RunFiles,
    pub(super) journal: Arc<Journal>,
    pub(super) stop: &'a Stop,
    pub(super) progress: &'a StressProgress,
}

impl Running<'_> {
    /// Loads the cluster, and checks the history.
    pub(super) async fn load_and_check(
        &self,
        cluster: &mut dyn Launcher,
    ) -> Result<Checked, StressError> {
        let Some(loaded) = self.load(cluster).await? else {
            return Err(StressError::Interrupted);
        };
        let path = &self.files.history;
        self.journal
            .finish()
            .map_err(ResultsError::io("write", path))?;
        self.progress.phase("checking the history");
        let interrupted = self.stop.is_stopped();
        let check = verdict::check(path);
        let history = if interrupted {
            check.await?
        } else {
            // An interruption during the check ends the run without a verdict.
            let checked = self.stop.unless_stopped(check).await;
            checked.unwrap_or_else(|| Err(StressError::Unchecked(path.clone())))?
        };
        Ok(Checked {
            loaded,
            interrupted,
            history,
        })
    }

    /// Loads the cluster while the nemesis carries out the schedule. Then waits until the replicas have
    /// recovered, and reads everything. Returns `None` if the run was interrupted before the load.
    async fn load(&self, cluster: &mut dyn Launcher) -> Result<Option<StressOutput>, RunFailure> {
        let Running {
            plan,
            files,
            journal,
            stop,
            progress,
        } = self;
        let job = &plan.job;
        let promises = job.system.promises();
        let urls = cluster.urls();
        progress.phase("setting up users, rooms and sessions");
        let setting_up = set_up(
            &urls,
            &files.nonce,
            promises,
            (job.rooms, job.clients),
            journal,
        );
        let Some(people) = stop.unless_stopped(setting_up).await else {
            return Ok(None);
        };
        let people = people?;
        let from = Instant::now();
        let window = Window {
            from,
            to: from + job.duration,
        };
        let (began, cpu_before) = (SystemTime::now(), own_cpu_s());
        let recorder = Recorder::new(window, Stop::clone(stop), None);
        let recorder = Arc::new(Mutex::new(recorder));
        let hlog = files.results.create_interval_hlog(&files.run_id, began)?;
        let collector = Collector::new(&files.run_id, rows::kinds(plan), 1, window, hlog);
        let (seconds, passed) = mpsc::channel(SECONDS_CAPACITY);
        let live = Arc::new(LiveState::default());
        let inspector = Inspector::new(&urls);
        let connections = Connections::default();
        let readers = Readers {
            promises,
            connections: connections.clone(),
            routes: Arc::new(Routes::new(&urls, Targets::Any)?),
            journal: Arc::clone(journal),
            live: Arc::clone(&live),
            nonce: files.nonce.clone(),
            rooms: people.rooms.clone(),
            ballast: people.ballast.0,
            users: people.users.iter().map(|user| user.id).collect(),
        };
        let (ballast, filler) = people.ballast;
        let world = Arc::new(StressWorld {
            drops_messages: plan.job.retain_messages.is_some(),
            promises,
            nonce: files.nonce.clone(),
            seed: plan.seed,
            rooms: people.rooms.into_iter().map(Room::new).collect(),
            users: people.users,
            ballast: (Room::new(ballast), filler),
            journal: Arc::clone(journal),
            live: Arc::clone(&live),
            recorder: Arc::clone(&recorder),
            stop: Stop::clone(stop),
            load_ends: Stop::default(),
        });
        let mut clients = start_clients(&world, &connections, &urls, &people.sessions)?;
        start_probes(&world, &readers, job.clients, &mut clients);
        let no_more_messages = Stop::default();
        let listeners = start_listeners(&world, &readers, job.clients, &no_more_messages);
        progress.phase(&format!("{} under faults", counted(job.clients, "client")));

        // Ends the tasks that watch the load, once the clients have ended.
        let over = Stop::default();
        let witness = |event: EventKind, id, detail: &str| {
            journal.nemesis(event.name(), (id > 0).then_some(id), detail);
            if event == EventKind::Start {
                live.replica_starts(id);
            }
        };
        let mut nemesis = Nemesis {
            injector: Injector::new(cluster, &files.run_id, window.from).witnessed_by(witness),
            inspector: inspector.clone(),
            journal: Arc::clone(journal),
            live: Arc::clone(&live),
            readers: readers.clone(),
            stop: Stop::clone(stop),
            from: window.from,
            over: window.to,
            slowness: plan.job.added.slowness(),
            state: NemesisState::default(),
        };
        let faults = async {
            let mut failures = Vec::new();
            if let Err(failure) = nemesis.carry_out(plan).await {
                failures.push(failure.to_string());
            }
            world.load_ends.stop();
            if let Err(failure) = nemesis.heal().await {
                failures.push(failure.to_string());
            }
            let cluster_cpu_s = nemesis.injector.cluster.cpu_s();
            let recovery = start_recovery(readers.clone(), inspector.clone(), plan);
            // A client that waits for a replica that was down gets its answer soon.
            let last = async { while clients.join_next().await.is_some() {} };
            if timeout(LAST_OPERATIONS, last).await.is_err() {
                failures.push(RunFailure::ClientsHang.to_string());
                clients.shutdown().await;
            }
            over.stop();
            (failures, recovery, cluster_cpu_s)
        };
        // It is a task of its own, because the nemesis blocks this one while it asks hosts.
        let mut watching = JoinSet::new();
        watching.spawn(watch(
            inspector.clone(),
            promises,
            Arc::clone(&live),
            Arc::clone(journal),
            files.run_id.clone(),
            window.from,
            over.clone(),
        ));
        let showing = progress.show(Arc::clone(&live), window.from, window.to, over.clone());
        let passing = pass_seconds(&recorder, seconds, over.clone());
        let collecting = collector.run(passed, |_| {});
        let ((mut failures, recovery, cluster_cpu_s), mut watched, (), (), collected) =
            tokio::join!(faults, watching.join_all(), showing, passing, collecting);
        let (leaders, seconds) = watched.pop().expect("it has one task");
        let collected = collected?;
        let generator_cpu_s = own_cpu_s() - cpu_before;
        let mut heal = None;
        if !stop.is_stopped() {
            let reading = async {
                self.read_everything(recovery, &inspector, &readers, &mut heal)
                    .await?;
                nemesis.state.note_final_reads();
                no_more_messages.stop();
                let ended = timeout(LAST_PAGES, listeners.join_all()).await;
                ended
                    .map(drop)
                    .map_err(|_| RunFailure::ListenersBehind(LAST_PAGES))
            };
            if let Some(Err(failure)) = stop.unless_stopped(reading).await {
                failures.push(failure.to_string());
            }
        }
        if promises.has(Promise::Metrics) {
            count_checkpoints(&inspector, &live, (1..=job.replicas as u64).collect()).await;
        }
        let Nemesis {
            injector, state, ..
        } = nemesis;
        let Injector {
            cluster, events, ..
        } = injector;
        let died = cluster.ended().into_iter().map(|(_, message)| message);
        failures.extend(died);
        let links = cluster.link_counts().unwrap_or_else(|error| {
            failures.push(error.to_string());
            LinkCounts::default()
        });
        Ok(Some(StressOutput {
            links,
            cuts_counted: cluster.counts_cuts(),
            state,
            events,
            cluster_cpu_s,
            collected,
            window: window.until(stop),
            began,
            generator_cpu_s,
            live: Arc::clone(&live),
            leaders,
            seconds,
            heal,
            failures,
        }))
    }

    /// Waits until the replicas have recovered, sets `heal` to the time that it took, and reads every room
    /// and every inbox.
    async fn read_everything(
        &self,
        mut recovery: JoinSet<Result<Duration, RunFailure>>,
        inspector: &Inspector,
        readers: &Readers,
        heal: &mut Option<Duration>,
    ) -> Result<(), RunFailure> {
        self.progress.phase("waiting until everyone has caught up");
        let recovered = recovery.join_next().await.expect("it has one task");
        *heal = Some(recovered.map_err(|source| RunFailure::Task {
            task: "waiting for the replicas",
            source,
        })??);
        // The clients' last operations may have come after the recovery, so wait for these, too.
        let slowness = self.plan.job.added.slowness();
        let index = readers.settled(inspector, HEAL * slowness).await?;
        self.progress.phase("reading all messages");
        readers.read_all(inspector, index, slowness).await
    }
}

/// Starts a task that waits until the replicas have recovered, and returns how long that took. The task
/// ends when the set is dropped.
fn start_recovery(
    readers: Readers,
    inspector: Inspector,
    plan: &Plan,
) -> JoinSet<Result<Duration, RunFailure>> {
    let (stall_timeout, ended) = (HEAL * plan.job.added.slowness(), Instant::now());
    let mut recovery = JoinSet::new();
    recovery.spawn(async move {
        readers.settled(&inspector, stall_timeout).await?;
        Ok(ended.elapsed())
    });
    recovery
}

/// Starts the clients. One third follows the leader, one third stays with one replica each, and one third
/// goes from replica to replica. Each third has its own numbers, so that with any number of replicas each
/// has clients that stay with it.
fn start_clients(
    world: &Arc<StressWorld>,
    connections: &Connections,
    urls: &[String],
    sessions: &[Option<Keys>],
) -> Result<JoinSet<()>, RoutesError> {
    let routes = [
        Arc::new(Routes::new(urls, Targets::Leader)?),
        Arc::new(Routes::new(urls, Targets::Any)?),
        Arc::new(Routes::new(urls, Targets::RoundRobin)?),
    ];
    let mut clients = JoinSet::new();
    for (number, session) in (0_u32..).zip(sessions) {
        let third = number as usize % routes.len();
        let nth = number as usize / routes.len();
        let client = StressClient::new(
            Arc::clone(world),
            number,
            nth,
            connections.clone(),
            Arc::clone(&routes[third]),
            *session,
        );
        clients.spawn(client.run());
    }
    Ok(clients)
}

/// Starts each replica's reader and writer, and the task that reads each new leader. Their numbers follow those of the
/// `clients`.
fn start_probes(
    world: &Arc<StressWorld>,
    readers: &Readers,
    clients: usize,
    tasks: &mut JoinSet<()>,
) {
    let replicas = 0..readers.routes.count();
    let probes = replicas.flat_map(|replica| [(replica, Probe::Reader), (replica, Probe::Writer)]);
    let first = u32::try_from(clients).expect("the clients are bounded");
    for (number, (replica, probe)) in (first..).zip(probes) {
        let (connections, routes) = (readers.connections.clone(), Arc::clone(&readers.routes));
        let client = StressClient::new(
            Arc::clone(world),
            number,
            replica,
            connections,
            routes,
            None,
        );
        tasks.spawn(client.probe(probe));
    }
    tasks.spawn(reread::after_each_election(
        Arc::clone(world),
        readers.clone(),
    ));
}

/// Starts the listeners, if the system has subscriptions. After `end`, each runs until it has the last message of its room.
fn start_listeners(
    world: &Arc<StressWorld>,
    readers: &Readers,
    clients: usize,
    end: &Stop,
) -> JoinSet<()> {
    let mut listeners = JoinSet::new();
    if world.promises.has(Promise::Subscriptions) {
        for number in 0..clients.div_ceil(CLIENTS_PER_LISTENER) {
            let caller = Caller::new(
                readers.connections.clone(),
                Arc::clone(&readers.routes),
                number,
            );
            listeners.spawn(Listener::new(Arc::clone(world), number, caller, end.clone()).run());
        }
    }
    listeners
}

/// Returns the processor time of this process, in seconds.
fn own_cpu_s() -> f64 {
    cpu_seconds(std::process::id()).unwrap_or(0.0)
}

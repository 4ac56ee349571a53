//! Loads a cluster while the nemesis injects faults, and reads all messages afterwards.

use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use telegraft_cluster::usage::cpu_seconds;
use telegraft_formats::results::{ClusterRow, EventKind, EventRow, ResultsError, Word as _};
use telegraft_formats::systems::Promise;
use telegraft_formats::workload::{Targets, counted};
use telegraft_generator::driver::telegraft::call::{Caller, Keys};
use telegraft_generator::driver::telegraft::connections::Connections;
use telegraft_generator::driver::telegraft::routes::Routes;
use telegraft_generator::engine::collect::{Collected, Collector};
use telegraft_generator::engine::recorder::{Recorder, Window};
use telegraft_generator::engine::{SECONDS_CAPACITY, Stop};
use telegraft_history::Verdict;
use telegraft_types::LinkCounts;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::client::{Probe, StressClient};
use super::journal::Journal;
use super::listener::Listener;
use super::live::LiveState;
use super::monitor::{count_checkpoints, watch};
use super::nemesis::{Nemesis, NemesisState};
use super::plan::Plan;
use super::progress::StressProgress;
use super::rows::{self, forward_seconds};
use super::settle::{RECOVERY_TIMEOUT, Readers};
use super::world::{Accounts, Room, StressWorld, set_up};
use super::{RunFailure, StressError, files, reread, verdict};
use crate::check::Reason;
use crate::faults::Injector;
use crate::jobs::program_files::{Change, Step};
use crate::jobs::{JobContext, JobError};
use crate::launch::Launcher;

/// The longest time after its planned end for which a load is measured.
const MAX_OVERTIME: Duration = Duration::from_secs(3600);

/// How long clients may take to end after the load: a little longer than the longest operation.
const CLIENT_DRAIN_TIMEOUT: Duration = Duration::from_secs(15);

/// How long the listeners may take to reach the end of their rooms once the cluster has healed.
const LISTENER_DRAIN_TIMEOUT: Duration = Duration::from_secs(30);
/// How often the run looks for a crashed replica after the load.
const CRASH_POLL: Duration = Duration::from_secs(1);
/// How often the run looks for a change of a user's program.
const BUILD_POLL: Duration = Duration::from_secs(1);
/// The number of clients for each listener.
const CLIENTS_PER_LISTENER: usize = 4;

/// The outcome of the load.
pub(super) struct StressOutput {
    pub(super) nemesis: NemesisState,
    /// Whether the run was interrupted before the check of its history.
    pub(super) is_interrupted: bool,
    /// The change of a user's program that has interrupted the run.
    pub(super) change: Option<Change>,
    /// The faults and their ends, in order.
    pub(super) events: Vec<EventRow>,
    pub(super) observed: Observed,
    pub(super) recovery: Recovery,
    pub(super) window: Window,
    pub(super) began: SystemTime,
    pub(super) links: LinkCounts,
    pub(super) cuts_counted: bool,
    pub(super) live: Arc<LiveState>,
}

/// The clocks when the load begins.
struct LoadStart {
    window: Window,
    planned_end: Instant,
    began: SystemTime,
    cluster_cpu_s: f64,
    generator_cpu_s: f64,
}

impl LoadStart {
    fn now(cluster: &mut dyn Launcher, duration: Duration) -> LoadStart {
        let cluster_cpu_s = cluster.cpu_s();
        let from = Instant::now();
        let planned_end = from + duration;
        LoadStart {
            // A fault may prolong the load, so only `load_ended` ends the measured time.
            window: Window {
                from,
                to: planned_end + MAX_OVERTIME,
            },
            planned_end,
            began: SystemTime::now(),
            cluster_cpu_s,
            generator_cpu_s: own_cpu_s(),
        }
    }
}

/// A load whose clients have started.
struct Load {
    run_id: String,
    start: LoadStart,
    world: Arc<StressWorld>,
    readers: Readers,
    /// Ends the tasks that watch the load, once the clients have ended.
    clients_done: Stop,
}

/// What the collector and the monitor have recorded during the load.
pub(super) struct Observed {
    pub(super) collected: Collected,
    /// The changes of the leader.
    pub(super) leader_changes: Vec<EventRow>,
    /// The state of each replica in each second.
    pub(super) cluster_rows: Vec<ClusterRow>,
}

/// What is known once the faults are healed and the clients have ended.
pub(super) struct Recovery {
    /// What failed, apart from consistency violations. The later steps of the run add theirs.
    pub(super) failures: Vec<Reason>,
    /// How long the replicas took to catch up, if they did.
    pub(super) time: Option<Duration>,
    /// The CPU time of the replicas in the window, in seconds. For a killed replica, the time since
    /// the last poll is missing, which is at most 0.2 s.
    pub(super) cluster_cpu_s: f64,
    /// The CPU time of this process in the window, in seconds.
    pub(super) generator_cpu_s: f64,
}

/// A run that has begun, with the handles that all its steps use.
pub(super) struct ActiveRun<'a> {
    pub(super) plan: &'a Plan,
    pub(super) context: &'a JobContext,
    pub(super) journal: Arc<Journal>,
    pub(super) progress: &'a StressProgress,
}

impl ActiveRun<'_> {
    /// Loads the cluster, and checks the history.
    pub(super) async fn load_and_check(
        &self,
        cluster: &mut dyn Launcher,
    ) -> Result<(StressOutput, Verdict), StressError> {
        let output = self.load_one_build(cluster).await?;
        let path = &files::history(self.plan, &self.context.results);
        let finished = self.journal.finish();
        finished.map_err(ResultsError::io("write", path))?;
        self.progress.phase("checking the history");
        let check = verdict::check(path);
        // ⚠ Wrong responses must reach the verdict, or a resume would repeat the run.
        let history_verdict = if output.is_interrupted || !output.live.violations().is_empty() {
            check.await?
        } else {
            // An interruption during the check ends the run without a verdict.
            let checked = self.context.stop.unless_stopped(check).await;
            checked.unwrap_or_else(|| Err(StressError::Unchecked(path.clone())))?
        };
        Ok((output, history_verdict))
    }

    /// Interrupts the load if a user's program changes, because a replica that starts again would
    /// run the new build.
    async fn load_one_build(
        &self,
        cluster: &mut dyn Launcher,
    ) -> Result<StressOutput, StressError> {
        let stop = &self.context.stop;
        let check = |step| self.context.check_build(self.plan.job.system, step);
        let changed = async {
            // Each half counts as a load, so that the program's output can change in both.
            let mut half_time = Some(Instant::now() + self.plan.job.duration / 2);
            loop {
                sleep(BUILD_POLL).await;
                let step = match half_time.take_if(|at| *at <= Instant::now()) {
                    Some(_) => Step::AfterLoad,
                    None => Step::Verify,
                };
                if check(step).await.is_err() {
                    break;
                }
            }
        };
        let loaded = stop.on(changed, Box::pin(self.load(cluster))).await;
        if !stop.is_stopped() {
            let _ = check(Step::AfterLoad).await;
        }
        let Err(change) = check(Step::Verify).await else {
            return loaded;
        };
        let Ok(mut output) = loaded else {
            return Err(JobError::from(change.during(&files::run_id(self.plan))).into());
        };
        let reason = format!("{change} changed during the run");
        output.recovery.failures.push(reason.into());
        output.is_interrupted = true;
        output.change = Some(change);
        Ok(output)
    }

    /// Loads the cluster while the nemesis carries out the schedule. Then waits until the replicas
    /// have recovered, and reads everything.
    async fn load(&self, cluster: &mut dyn Launcher) -> Result<StressOutput, StressError> {
        let job = &self.plan.job;
        let run_id = files::run_id(self.plan);
        let urls = cluster.urls();
        let mut accounts = self.set_up_accounts(&urls).await?;
        let start = LoadStart::now(cluster, job.duration);
        let hlog = self
            .context
            .results
            .create_interval_hlog(&run_id, start.began)?;
        let collector = Collector::new(&run_id, rows::kinds(self.plan), 1, start.window, hlog);
        let promises = job.system.promises();
        let readers = Readers::new(
            &urls,
            promises,
            &self.context.nonce,
            &self.journal,
            &accounts,
        )?;
        let sessions = std::mem::take(&mut accounts.sessions);
        let world = Arc::new(self.new_world(accounts, &readers.live, start.window));
        let mut clients = start_clients(&world, &readers.connections, &urls, &sessions)?;
        start_probes(&world, &readers, job.clients, &mut clients);
        let no_more_messages = Stop::default();
        let listeners = start_listeners(&world, &readers, job.clients, &no_more_messages);
        self.progress
            .phase(&format!("{} under faults", counted(job.clients, "client")));

        let load = Load {
            run_id,
            start,
            world,
            readers,
            clients_done: Stop::default(),
        };
        let mut nemesis = self.new_nemesis(cluster, &load);
        let injecting = self.inject_and_recover(&load, &mut nemesis, &mut clients);
        let (mut recovery, observed) = self.observe(&load, collector, injecting).await?;
        if self.context.stop.is_stopped() {
            recovery.time = None;
        }
        if recovery.time.is_some() {
            let reading = self.read_everything(&load, &mut nemesis, listeners, &no_more_messages);
            if let Err(failure) = reading.await {
                recovery.failures.push(failure.into());
            }
        }
        if self.context.stop.is_stopped() {
            self.journal.nemesis(telegraft_history::INTERRUPT, None, "");
        }
        Ok(self.gather_output(&load, nemesis, recovery, observed).await)
    }

    /// Creates the users, rooms and sessions.
    async fn set_up_accounts(&self, urls: &[String]) -> Result<Accounts, StressError> {
        let job = &self.plan.job;
        self.progress.phase("setting up users, rooms and sessions");
        let setting_up = set_up(
            urls,
            &self.context.nonce,
            job.system.promises(),
            job.rooms,
            job.clients,
            &self.journal,
        );
        let accounts = self.context.stop.unless_stopped(setting_up).await;
        let accounts = accounts.ok_or(StressError::Interrupted)?;
        Ok(accounts.map_err(RunFailure::SetUp)?)
    }

    fn new_world(&self, accounts: Accounts, live: &Arc<LiveState>, window: Window) -> StressWorld {
        let load_ended = Stop::default();
        let recorder = Recorder::new(window, load_ended.clone(), None);
        StressWorld {
            drops_messages: self.plan.job.retain_messages.is_some(),
            promises: self.plan.job.system.promises(),
            nonce: self.context.nonce.clone(),
            seed: self.plan.seed,
            rooms: accounts.rooms.into_iter().map(Room::new).collect(),
            users: accounts.users,
            ballast_room: Room::new(accounts.ballast_room),
            ballast_author: accounts.ballast_author,
            journal: Arc::clone(&self.journal),
            live: Arc::clone(live),
            recorder: Arc::new(Mutex::new(recorder)),
            stop: Stop::clone(&self.context.stop),
            load_ended,
        }
    }

    /// Returns a nemesis that records its faults in the history.
    fn new_nemesis<'a>(&self, cluster: &'a mut dyn Launcher, load: &'a Load) -> Nemesis<'a> {
        let world = &load.world;
        let observer = move |event: EventKind, id, detail: &str| {
            let replica = if id > 0 { Some(id) } else { None };
            world.journal.nemesis(event.name(), replica, detail);
            if event == EventKind::Start {
                world.live.replica_starts(id);
            }
        };
        let from = load.start.window.from;
        Nemesis {
            injector: Injector::new(cluster, &load.run_id, from).with_observer(observer),
            inspector: load.readers.inspector.clone(),
            live: Arc::clone(&world.live),
            readers: load.readers.clone(),
            stop: Stop::clone(&self.context.stop),
            load_start: from,
            load_end: load.start.planned_end,
            slowness: self.plan.job.extra_settings.slowness(),
            state: NemesisState::default(),
        }
    }

    /// Injects the faults, ends the load, heals the cluster, and waits for the clients and the
    /// replicas.
    async fn inject_and_recover(
        &self,
        load: &Load,
        nemesis: &mut Nemesis<'_>,
        clients: &mut JoinSet<()>,
    ) -> Recovery {
        let mut failures = Vec::new();
        if let Err(failure) = nemesis.execute(self.plan).await {
            failures.push(failure);
        }
        failures.append(&mut nemesis.state.stalls);
        load.world.load_ended.stop();
        let generator_cpu_s = own_cpu_s() - load.start.generator_cpu_s;
        let cluster_cpu_s = nemesis.injector.cluster.cpu_s() - load.start.cluster_cpu_s;
        if let Err(failure) = nemesis.heal().await {
            failures.push(failure);
        }
        // A client that waits for a replica that was down gets its response soon.
        let last_operations = async {
            let all_ended = async { while clients.join_next().await.is_some() {} };
            if timeout(CLIENT_DRAIN_TIMEOUT, all_ended).await.is_err() {
                failures.push(RunFailure::ClientsHang);
                clients.shutdown().await;
            }
            load.clients_done.stop();
        };
        let reporting = self
            .progress
            .in_background(|progress| progress.phase("waiting for the replicas to catch up"));
        let faults_ended = Instant::now();
        let limit = RECOVERY_TIMEOUT * nemesis.slowness;
        let healing = async {
            load.readers.wait_until_settled(limit).await?;
            Ok(faults_ended.elapsed())
        };
        let healing = self.unless_crashed(&*nemesis.injector.cluster, healing);
        let ((), (), healed) = tokio::join!(reporting, last_operations, healing);
        let time = healed.unwrap_or_else(|failure| {
            failures.push(failure);
            None
        });
        Recovery {
            failures: failures.into_iter().map(Reason::from).collect(),
            time,
            cluster_cpu_s,
            generator_cpu_s,
        }
    }

    /// Runs `injecting`. Meanwhile, polls the replicas, shows the progress, and collects the
    /// clients' measurements.
    async fn observe(
        &self,
        load: &Load,
        collector: Collector,
        injecting: impl Future<Output = Recovery>,
    ) -> Result<(Recovery, Observed), ResultsError> {
        let from = load.start.window.from;
        // The monitor needs its own task, because the nemesis blocks this one during requests to
        // hosts.
        let mut watching = JoinSet::new();
        watching.spawn(watch(
            load.readers.clone(),
            load.run_id.clone(),
            from,
            load.clients_done.clone(),
        ));
        let showing = self.progress.show(
            Arc::clone(&load.world.live),
            from,
            load.start.planned_end,
            load.clients_done.clone(),
        );
        let (second_sender, second_receiver) = mpsc::channel(SECONDS_CAPACITY);
        let forwarding = forward_seconds(
            &load.world.recorder,
            second_sender,
            load.clients_done.clone(),
        );
        let collecting = collector.run(second_receiver, |_| {});
        let (recovery, mut watched, (), (), collected) = tokio::join!(
            injecting,
            watching.join_all(),
            showing,
            forwarding,
            collecting
        );
        let (leader_changes, cluster_rows) = watched.pop().expect("it has one task");
        let observed = Observed {
            collected: collected?,
            leader_changes,
            cluster_rows,
        };
        Ok((recovery, observed))
    }

    /// Reads all messages from the recovered cluster, and waits until the listeners have them too.
    async fn read_everything(
        &self,
        load: &Load,
        nemesis: &mut Nemesis<'_>,
        listeners: JoinSet<()>,
        no_more_messages: &Stop,
    ) -> Result<(), RunFailure> {
        let readers = &load.readers;
        let slowness = nemesis.slowness;
        let reading = async {
            // The clients' last operations may have come after the recovery, so wait for these,
            // too.
            let index = readers
                .wait_until_settled(RECOVERY_TIMEOUT * slowness)
                .await?;
            self.progress.phase("reading all messages");
            readers.read_all(index, slowness).await?;
            nemesis.state.note_final_reads();
            no_more_messages.stop();
            let ended = timeout(LISTENER_DRAIN_TIMEOUT, listeners.join_all()).await;
            ended.map_err(|_| RunFailure::ListenersBehind(LISTENER_DRAIN_TIMEOUT))
        };
        self.unless_crashed(&*nemesis.injector.cluster, reading)
            .await?;
        Ok(())
    }

    /// Adds the cluster's final counters and its crashes to the results of the load.
    async fn gather_output(
        &self,
        load: &Load,
        nemesis: Nemesis<'_>,
        mut recovery: Recovery,
        observed: Observed,
    ) -> StressOutput {
        let world = &load.world;
        if world.promises.has(Promise::Metrics) {
            let replicas = (1..=self.plan.job.replicas as u64).collect();
            count_checkpoints(&nemesis.inspector, &world.live, replicas).await;
        }
        let cluster = nemesis.injector.cluster;
        for (_, message) in cluster.exited_replicas() {
            recovery.failures.push(message.into());
        }
        let links = cluster.link_counts().unwrap_or_else(|error| {
            recovery.failures.push(error.to_string().into());
            LinkCounts::default()
        });
        StressOutput {
            is_interrupted: self.context.stop.is_stopped(),
            change: None,
            links,
            cuts_counted: cluster.counts_cuts(),
            nemesis: nemesis.state,
            events: nemesis.injector.events,
            observed,
            recovery,
            window: load.start.window.until(&world.load_ended),
            began: load.start.began,
            live: Arc::clone(&world.live),
        }
    }

    /// Runs `work`. Returns `None` if the run is stopped or a replica crashes first, because a
    /// crashed replica would never catch up.
    async fn unless_crashed<T>(
        &self,
        cluster: &dyn Launcher,
        work: impl Future<Output = Result<T, RunFailure>>,
    ) -> Result<Option<T>, RunFailure> {
        let mut work = pin!(self.context.stop.unless_stopped(work));
        loop {
            match timeout(CRASH_POLL, &mut work).await {
                Ok(done) => return done.transpose(),
                Err(_) if cluster.exited_replicas().is_empty() => {}
                Err(_) => return Ok(None),
            }
        }
    }
}

/// Starts the clients. One third follows the leader, one third stays with one replica each, and one
/// third uses round-robin. Each group numbers its clients from 0, so that every replica gets pinned
/// clients, whatever the cluster size.
fn start_clients(
    world: &Arc<StressWorld>,
    connections: &Connections,
    urls: &[String],
    sessions: &[Option<Keys>],
) -> Result<JoinSet<()>, RunFailure> {
    let routes = [Targets::Leader, Targets::Any, Targets::RoundRobin];
    let routes = routes.map(|targets| Routes::new(urls, targets).map(Arc::new));
    let routes = routes.into_iter().collect::<Result<Vec<_>, _>>()?;
    let mut clients = JoinSet::new();
    for (number, session) in (0_u32..).zip(sessions) {
        let group = number as usize % routes.len();
        let index_in_group = number as usize / routes.len();
        let caller = Caller::new(
            connections.clone(),
            Arc::clone(&routes[group]),
            index_in_group,
        );
        let client = StressClient::new(Arc::clone(world), number, caller, *session);
        clients.spawn(client.run());
    }
    Ok(clients)
}

/// Starts each replica's reader and writer, and the task that reads each new leader. Their numbers
/// follow those of the `clients`.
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
        let caller = readers.caller(replica);
        let client = StressClient::new(Arc::clone(world), number, caller, None);
        tasks.spawn(client.probe(probe));
    }
    tasks.spawn(reread::after_each_election(
        Arc::clone(world),
        readers.clone(),
    ));
}

/// Starts the listeners, if the system has subscriptions. After `end`, each runs until it has the
/// last message of its room.
fn start_listeners(
    world: &Arc<StressWorld>,
    readers: &Readers,
    clients: usize,
    end: &Stop,
) -> JoinSet<()> {
    let mut listeners = JoinSet::new();
    if world.promises.has(Promise::Subscriptions) {
        for number in 0..clients.div_ceil(CLIENTS_PER_LISTENER) {
            let caller = readers.caller(number);
            listeners.spawn(Listener::new(Arc::clone(world), number, caller, end.clone()).run());
        }
    }
    listeners
}

/// Returns the CPU time of this process, in seconds.
fn own_cpu_s() -> f64 {
    cpu_seconds(std::process::id()).unwrap_or(0.0)
}

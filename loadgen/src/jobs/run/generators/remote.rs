//! A remote generator, in its host's agent. It takes the steps of a [`Run`] for its shard of the
//! clients, and writes no file.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use serde::Deserialize as _;
use serde_json::Value;
use telegraft_formats::results::ResultDir;
use telegraft_formats::workload::{Arrival, Workload};
use telegraft_generator::driver::Endpoint;
use telegraft_generator::driver::telegraft::routes::Routes;
use telegraft_generator::engine::client::Client;
use telegraft_generator::engine::recorder::Second;
use telegraft_generator::engine::{LoadError, SECONDS_CAPACITY, Stop};
use telegraft_generator::plan::{Replay, Scenario, ScenarioError};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::orders::{Assignment, Order, Outcome};
use crate::hosts::Hosts;
use crate::hosts::protocol::json;
use crate::hosts::survey::register_round_trips;
use crate::jobs::run::send::{CpuUse, cpu_use_in};
use crate::jobs::run::{ClientRecord, Cluster, Connected, PlannedRun, Run, RunError, RunOptions};
use crate::launch::pauses::Pauses;
use crate::threads::lock;

/// The limit for per-second measurements in one response. They queue up only if the RTT to the
/// first generator exceeds a second.
const MAX_SECONDS_PER_RESPONSE: usize = 8;

/// Carries out the orders of the first generator.
pub(crate) struct GeneratorWorker {
    /// The zero point of its clock.
    created: Instant,
    /// An order takes the stage out while it works, so an order that fails ends the run.
    stage: Mutex<Stage>,
    /// Ends the current load. It is not in `stage`, because `Stop` arrives while `Seconds` waits.
    stop: Mutex<Stop>,
    /// The routes of the current load. `Follow` arrives while `Seconds` waits, too.
    routes: Mutex<Option<Arc<Routes>>>,
}

/// The generator's state between orders. `run` is the run that was set up.
#[derive(Default)]
enum Stage {
    #[default]
    Idle,
    SetUp {
        run: Box<Run>,
        clients: Vec<Client>,
    },
    Connected {
        run: Box<Run>,
        /// The next load. A pilot run or a preheat differs from `run` in workload or seed.
        load: Box<Run>,
        clients: Connected,
    },
    Loading(ActiveLoad),
}

/// A load in progress, and the run that was set up.
struct ActiveLoad {
    run: Box<Run>,
    measurements: mpsc::Receiver<Second>,
    task: JoinHandle<Result<(Vec<Client>, Outcome), RunError>>,
}

impl GeneratorWorker {
    pub(crate) fn new() -> Self {
        GeneratorWorker {
            created: Instant::now(),
            stage: Mutex::default(),
            stop: Mutex::default(),
            routes: Mutex::default(),
        }
    }

    /// Carries out an [`Order`], and returns its response. `directory` is the agent's.
    pub(crate) fn execute_order(
        &self,
        hosts: &Hosts,
        directory: &Path,
        order: Value,
    ) -> Result<Value, String> {
        match Order::deserialize(order).map_err(|error| error.to_string())? {
            Order::NoteDistances(testbed) => register_round_trips(&testbed),
            Order::ReadClock => return Ok(json(self.created.elapsed())),
            Order::Stop => lock(&self.stop).stop(),
            Order::Follow(event) => {
                if let Some(routes) = &*lock(&self.routes) {
                    routes.follow(&event);
                }
            }
            order => {
                let stage = std::mem::take(&mut *lock(&self.stage));
                let stepping = Box::pin(self.step(stage, order, hosts, directory));
                let stepped = Handle::current().block_on(stepping);
                let (stage, response) = stepped.map_err(|error| error.to_string())?;
                *lock(&self.stage) = stage;
                return Ok(response);
            }
        }
        Ok(Value::Null)
    }

    /// Returns the next stage, and the order's response.
    async fn step(
        &self,
        stage: Stage,
        order: Order,
        hosts: &Hosts,
        directory: &Path,
    ) -> Result<(Stage, Value), RunError> {
        Ok(match (stage, order) {
            (_, Order::SetUp(assignment)) => {
                lock(&self.stop).stop();
                let run = Box::new(build_run(&assignment, hosts, directory)?);
                let clients = run.set_up_local_clients(assignment.ids).await?;
                (Stage::SetUp { run, clients }, Value::Null)
            }
            (Stage::SetUp { run, clients }, Order::Connect(workload, seed)) => {
                let mut load = run.clone();
                if *workload != *run.workload() {
                    load.scenario = Scenario::new(*workload, run.planned.seed, None)?;
                }
                load.planned.seed = seed;
                load.stop = Stop::default();
                *lock(&self.stop) = load.stop.clone();
                let clients = load.connect_local_clients(clients, None).await?;
                lock(&self.routes).clone_from(&clients.routes);
                (Stage::Connected { run, load, clients }, Value::Null)
            }
            (
                Stage::Connected {
                    run,
                    load,
                    mut clients,
                },
                Order::Start(start),
            ) => {
                clients.operation_limit = start.operation_limit;
                let (sender, measurements) = mpsc::channel(SECONDS_CAPACITY);
                let load = load.with_lengths(start.lengths);
                let task = tokio::spawn(send(load, clients, self.created + start.at, sender));
                let active = ActiveLoad {
                    run,
                    measurements,
                    task,
                };
                (Stage::Loading(active), Value::Null)
            }
            (Stage::Loading(mut active), Order::Seconds) => {
                let mut batch = Vec::new();
                active
                    .measurements
                    .recv_many(&mut batch, MAX_SECONDS_PER_RESPONSE)
                    .await;
                (Stage::Loading(active), json(batch))
            }
            (Stage::Loading(ActiveLoad { run, task, .. }), Order::Finish) => {
                let (clients, outcome) = task.await.map_err(LoadError::from)??;
                (Stage::SetUp { run, clients }, json(outcome))
            }
            _ => return Err("it received an unexpected command".to_owned().into()),
        })
    }
}

fn build_run(assignment: &Assignment, hosts: &Hosts, directory: &Path) -> Result<Run, RunError> {
    let mut settings = assignment.settings.clone();
    settings.system = hosts.system(&assignment.system)?;
    let planned = PlannedRun {
        id: String::new(),
        replay: read_recording(&settings.workload, directory)?,
        settings,
        trial: 1,
        seed: assignment.seed,
        uses_proxies: false,
        shared_cluster: None,
    };
    let endpoints = assignment.urls.iter().cloned().map(Endpoint::from);
    Ok(Run {
        scenario: planned.scenario()?,
        planned,
        cluster: Cluster::running(endpoints.collect(), None),
        options: RunOptions {
            drain: assignment.drain,
            preheat: assignment.preheat,
            share: assignment.share,
            ..RunOptions::new("", &assignment.nonce)
        },
        results: ResultDir::open(directory)?,
        stop: Stop::default(),
    })
}

/// Reads this host's copy of the recording that a workload replays. Each agent has it in
/// `recordings/<number>/<name>`.
fn read_recording(workload: &Workload, directory: &Path) -> Result<Option<Replay>, ScenarioError> {
    let mut workload = workload.clone();
    if let Arrival::Trace { file, .. } = &mut workload.arrival {
        let depth = file.components().count();
        let relative: PathBuf = file.components().skip(depth - 3).collect();
        *file = directory.join(relative);
    }
    Ok(Scenario::read_and_describe(&workload)?.map(|(replay, _)| replay))
}

/// Runs the load from `start` on. Returns the clients for the next load, and the outcome.
async fn send(
    run: Run,
    clients: Connected,
    start: Instant,
    measurements: mpsc::Sender<Second>,
) -> Result<(Vec<Client>, Outcome), RunError> {
    let window = run.window(start);
    let pauses = Pauses::watch().map_err(LoadError::Thread)?;
    let late_start = window.from.elapsed();
    let (sent, CpuUse { cpu_s, machine }) = tokio::join!(
        run.send(clients, start, Vec::new(), measurements),
        cpu_use_in(window, &run.stop)
    );
    let mut sent = sent?;
    sent.totals.cpu_s = cpu_s;
    sent.totals.paused = pauses.since(start);
    let generator = &mut sent.totals.generators[0];
    generator.machine = machine;
    generator.late_start = late_start;
    let outcome = Outcome {
        clients: sent.clients.iter().map(ClientRecord::new).collect(),
        backlog: sent.backlog.into_shard(),
        totals: sent.totals,
    };
    Ok((sent.clients, outcome))
}

//! Opens the connections with which a load begins, and says how many more an open loop may add.
//!
//! By Little's law, an open loop needs as many connections as its rate times the response time.
//! Opening a session takes as long as a write, so the loop begins with enough for responses that
//! are several times slower than a write to the idle cluster. Spare sessions have no connection
//! yet, because an idle connection may hold one of a server's few threads.

use std::sync::Arc;
use std::thread::available_parallelism;
use std::time::Duration;

use telegraft_cluster::client::distance::margin;
use telegraft_formats::systems::Promise;
use telegraft_formats::workload::bounds::NEEDED_CONNECTIONS;
use telegraft_formats::workload::{Targets, Workload};
use telegraft_generator::driver;
use telegraft_generator::driver::telegraft::routes::Routes;
use telegraft_generator::engine::Threads;
use telegraft_generator::engine::client::Client;
use telegraft_generator::engine::growth::{Growth, LEAST_SLOW, MOST_OPENING, SLOW};
use telegraft_generator::engine::world::World;
use tokio::time::{Instant, sleep_until};

use super::generators::Clock;
use super::{Measured, Run, RunError, START_DELAY};
use crate::jobs::descriptors::{self, forwarding};

/// How long the first connections may take to open. They are not opened earlier either, because a
/// server may close idle ones.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The minimum response time for which an open loop's first connections are sized.
const MIN_RESPONSE: Duration = Duration::from_millis(10);
/// Extra connections at the start of an open loop, because random arrivals come in bursts.
const SPARE_CONNECTIONS: usize = 3;

/// The replica that the placement assigns to all clients.
struct EntryReplica {
    id: u64,
    client_rtt: Duration,
}

/// The clients of a run, ready for its load.
#[derive(Debug)]
pub struct Connected {
    pub(super) threads: Threads,
    pub(super) growth: Option<Arc<Growth>>,
    pub(super) world: Arc<World>,
    /// The routes of the clients, if they follow membership changes.
    pub(super) routes: Option<Arc<Routes>>,
    /// The limit on an open loop's operations after its warm-up, summed over all generators.
    pub(super) operation_limit: Option<u64>,
    /// The clock of each remote generator, whose clients are connected too.
    pub(super) clocks: Vec<Clock>,
    /// The leader's term before the clients connected, if the run has asked for it.
    pub(super) term_before_load: Option<u64>,
}

impl Connected {
    /// Returns the first moment at which all generators can start.
    pub(super) fn earliest_start(&self) -> Instant {
        let lead_time = self.clocks.iter().map(Clock::lead_time).max();
        Instant::now() + START_DELAY + lead_time.unwrap_or_default()
    }

    /// Returns the most clients that the load may have.
    pub(super) fn max_clients(&self) -> usize {
        match &self.growth {
            Some(growth) => growth.most_clients(),
            None => self.threads.clients().len(),
        }
    }
}

impl Run {
    /// Adds the clients with which an open loop begins, and opens all connections. The load begins
    /// at `start_at`, if that is set.
    ///
    /// # Errors
    /// A session cannot be opened, or a thread cannot be started.
    pub async fn connect(
        &self,
        clients: Vec<Client>,
        start_at: Option<Instant>,
    ) -> Result<Connected, RunError> {
        let (local, clocks) = tokio::join!(
            self.connect_local_clients(clients, start_at),
            self.connect_remote_generators()
        );
        Ok(Connected {
            clocks: clocks?,
            ..local?
        })
    }

    /// Connects the clients of this process.
    pub(super) async fn connect_local_clients(
        &self,
        mut clients: Vec<Client>,
        start_at: Option<Instant>,
    ) -> Result<Connected, RunError> {
        let scenario = &self.scenario;
        let workload = self.workload();
        let extra_settings = &self.settings().extra_settings;
        let shard = self.local_share();
        // A running cluster shows only now whether it has TLS.
        extra_settings
            .check_http_client(workload, self.tls())
            .map_err(|why| why.to_string())?;
        let round_trip = self.client_round_trip();
        for client in &mut clients {
            client.set_round_trip(round_trip);
            if extra_settings.uses_reqwest() {
                client.use_reqwest();
            }
            client.catches_up = workload.polling.is_some_and(|polling| polling.catch_up);
        }
        let listeners = workload.listeners();
        let shares_sockets = self.shares_sockets(workload);
        let files = listeners + if shares_sockets { 0 } else { clients.len() };
        let threads = available_parallelism()
            .map_or(1, usize::from)
            .min(descriptors::max_threads(files));
        let mut growth = None;
        let mut connected = clients.len();
        if workload.fixed_connections().is_none() {
            let mut max_connections = *NEEDED_CONNECTIONS.end();
            if !shares_sockets {
                let other_files = listeners + MOST_OPENING;
                max_connections = max_connections.min(descriptors::max_clients(
                    other_files,
                    threads,
                    !round_trip.is_zero(),
                ));
            }
            let client_numbers =
                (workload.connections()..).filter(|number| shard.has(*number as u64));
            let client_numbers = client_numbers
                .take(max_connections.saturating_sub(clients.len()))
                .collect();
            let mut pool = Growth::new(&clients, client_numbers).await?;
            pool.margin = margin(self.cluster.endpoints.iter().map(|endpoint| &endpoint.url));
            let slow_response = (pool.idle_write() + round_trip) * SLOW;
            pool.add_until(
                scenario.most_due_within(slow_response.max(LEAST_SLOW)),
                &mut clients,
            )
            .await?;
            let needed = scenario.most_due_within(slow_response.max(MIN_RESPONSE));
            connected = (needed.div_ceil(shard.of as usize) + SPARE_CONNECTIONS)
                .next_multiple_of(self.target_count());
            growth = Some(Arc::new(pool));
        }
        let deadline = match start_at {
            Some(at) => at - START_DELAY,
            None => Instant::now() + CONNECT_TIMEOUT,
        };
        sleep_until(deadline - CONNECT_TIMEOUT).await;
        let world = Arc::clone(clients[0].world());
        // The emulated RTT holds only for the one replica that a placement allows.
        let routes = match self.only_replica() {
            Some(_) => None,
            None => clients[0].routes(),
        };
        let threads = Threads::connect(clients, connected, threads, deadline).await?;
        Ok(Connected {
            threads,
            growth,
            world,
            routes,
            operation_limit: None,
            clocks: Vec::new(),
            term_before_load: None,
        })
    }

    /// Returns the limit of open files, if it may be too low for the followers on this machine to
    /// forward the writes of the run's connections.
    pub(super) fn low_file_limit(&self, measured: &Measured) -> Option<u64> {
        if !self.cluster.is_fresh() || !self.cluster.hosts().is_empty() {
            return None;
        }
        let peak = measured.totals.timing.most_open;
        let connections = self.workload().fixed_connections().unwrap_or(peak);
        Some(forwarding::Shortage::of(self.settings(), connections)?.file_limit)
    }

    /// Whether the run's clients share connections, so that they do not need an open file each.
    fn shares_sockets(&self, workload: &Workload) -> bool {
        let files = workload.open_files(self.promises().has(Promise::Socket));
        files == workload.listeners() || driver::of(self.settings().system).package().is_some()
    }

    fn entry_replica(&self) -> Option<EntryReplica> {
        let (id, client_rtt) = self.settings().places()?.entry(self.workload().targets)?;
        Some(EntryReplica { id, client_rtt })
    }

    /// Returns the id of the only replica that the clients know, if the placement allows no other.
    pub(super) fn only_replica(&self) -> Option<usize> {
        let id = self.entry_replica()?.id;
        if self.workload().targets == Targets::Leader {
            None
        } else {
            Some(id as usize)
        }
    }

    /// Returns the emulated RTT between clients and replicas.
    pub(super) fn client_round_trip(&self) -> Duration {
        let placement_rtt = match self.entry_replica() {
            Some(replica) => replica.client_rtt,
            None => Duration::ZERO,
        };
        self.settings().conditions.client_rtt + placement_rtt
    }

    /// Returns the number of replicas if each client keeps to one of them; otherwise 1.
    pub(super) fn target_count(&self) -> usize {
        if self.workload().targets == Targets::Any && self.entry_replica().is_none() {
            self.cluster.endpoints.len()
        } else {
            1
        }
    }
}

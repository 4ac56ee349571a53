//! The step before the load: creates users and rooms, and connects the clients.

use std::sync::Arc;
use std::time::Duration;

use telegraft_formats::systems::Promise;
use telegraft_formats::workload::Kind;
use telegraft_generator::driver::{self, Endpoint, SetUpError, SetUpParams};
use telegraft_generator::engine::client::Client;
use telegraft_generator::engine::listeners::Listeners;
use telegraft_generator::engine::world::Checks;
use telegraft_generator::engine::{Ids, create_population, set_up, set_up_with};
use tokio::time::Instant;

use super::{Connected, Run, RunError, acknowledged, as_closed_loop};
use crate::check::flushes::Disk;
use crate::jobs::{Progress, RunDurations};

/// The time that a set-up may plan with under message loss. Elections then fail so often that a
/// correct cluster can lack a leader for longer than an operation's deadline.
const LOSSY_SET_UP_TIME: Duration = Duration::from_secs(3600);

/// A run that is ready for its load.
pub(super) struct Prepared {
    pub(super) clients: Connected,
    pub(super) listeners: Option<Listeners>,
    /// The warm-up and duration of the load. With `--operations`, they differ from the planned
    /// ones.
    pub(super) lengths: RunDurations,
    /// When the load must begin, if that is fixed.
    pub(super) start_at: Option<Instant>,
    /// The number of messages with which the rooms were filled.
    pub(super) prefilled: u64,
    /// The replicas' disk, if the job checks their syncs and the disk counts its flushes.
    pub(super) disk: Option<Disk>,
    pub(super) flushes_per_write: Option<f64>,
}

impl Run {
    pub(super) async fn prepare(&self, progress: &mut Progress) -> Result<Prepared, RunError> {
        progress.stage("setting up users, rooms and sessions");
        let lengths = self.lengths_for_count().await?;
        let mut start_at = self.options.start_at;
        let scraper = self.scraper()?;
        // The clients may take all connections of a replica, so it is asked before they have.
        let asking = async { scraper?.leader_term().await };
        let (term, clients) = tokio::join!(asking, self.set_up());
        let mut clients = clients?;
        let prefilled = acknowledged(&clients);
        let disk = self.disk().await;
        let flushes_per_write = match (self.planned.shared_cluster, &disk) {
            // The check takes seconds, so a cluster gets only one.
            (Some(shared_cluster), _) if shared_cluster.nth > 1 => shared_cluster.flushes_per_write,
            (_, Some(disk)) => {
                let user = self.scenario.people().creator(0);
                disk.flushes_per_write(&mut clients[0], user).await
            }
            (_, None) => None,
        };
        if let Some(length) = self.options.preheat {
            let workload = as_closed_loop(self.workload());
            clients = self.preheat(workload, clients, length).await?;
        }
        let listeners = self.start_listeners(&clients[0]).await?;
        // A closed loop with a count has its warm-up before the load, and not as a part of it.
        if lengths.warmup < self.settings().warmup {
            progress.stage("warming up");
            clients = self.warm_up_separately(clients, start_at.take()).await?;
        }
        let mut clients = self.connect(clients, start_at).await?;
        clients.term_before_load = term;
        Ok(Prepared {
            clients,
            listeners,
            lengths,
            start_at,
            prefilled,
            disk,
            flushes_per_write,
        })
    }

    /// Creates the users, the rooms and the first messages. If several machines share the load,
    /// they must all be ready by its start.
    ///
    /// # Errors
    /// Something could not be created.
    pub async fn set_up(&self) -> Result<Vec<Client>, RunError> {
        let system = self.settings().system;
        let params = self.set_up_params();
        let driver = driver::of(system);
        let endpoints = self.known_endpoints();
        let used_rooms = self
            .planned
            .shared_cluster
            .map_or(0, |shared_cluster| shared_cluster.used_rooms);
        if self.remote_generators().is_empty() {
            let checks = Checks::of(system.promises(), params.consistency);
            return Ok(set_up(driver, params, endpoints, checks, used_rooms).await?);
        }
        let ids = create_population(driver, params, endpoints, used_rooms).await?;
        let (local, remote) = tokio::join!(
            self.set_up_local_clients(ids.clone()),
            self.set_up_remote_generators(&ids)
        );
        remote?;
        Ok(local?)
    }

    /// Returns this generator's clients, for users and rooms that the first generator has created.
    pub(super) async fn set_up_local_clients(&self, ids: Ids) -> Result<Vec<Client>, SetUpError> {
        let system = self.settings().system;
        let mut params = self.set_up_params();
        // Here `all_users` only allows an inbox to list rooms that another generator's client has
        // joined. A preheat is a closed loop too.
        let is_closed = params.all_users || self.options.preheat.is_some();
        params.all_users = is_closed && self.scenario.kinds().contains(&Kind::Join);
        let driver = (driver::of(system), system.promises());
        set_up_with(ids, driver, params, self.known_endpoints()).await
    }

    fn set_up_params(&self) -> SetUpParams {
        let workload = self.workload();
        let time = match self.settings().extra_settings.loss() {
            Some(_) => LOSSY_SET_UP_TIME,
            None => Duration::ZERO,
        };
        SetUpParams {
            nonce: self.options.nonce.clone(),
            people: Arc::clone(self.scenario.people()),
            connections: workload.connections(),
            consistency: workload.consistency,
            targets: workload.targets,
            transport: workload.transport,
            has_ids: self.settings().extra_settings.has_ids(),
            prefill_bytes: self.scenario.prefill_bytes(),
            share: self.local_share(),
            all_users: workload.is_closed(),
            deadline: self.options.start_at.unwrap_or(Instant::now() + time),
        }
    }

    /// Returns the replicas that the clients know.
    fn known_endpoints(&self) -> &[Endpoint] {
        match self.only_replica() {
            Some(id) => &self.cluster.endpoints[id - 1..id],
            None => &self.cluster.endpoints[..],
        }
    }

    /// Returns the disk whose flushes are counted, if the job asks for that and the replicas use
    /// this machine's disk.
    async fn disk(&self) -> Option<Disk> {
        let has_disk = self.promises().has(Promise::Stores) && self.cluster.hosts().is_empty();
        if !has_disk {
            return None;
        }
        let directory = self.options.sync_check.as_ref()?;
        Disk::find(directory).await
    }

    async fn start_listeners(&self, client: &Client) -> Result<Option<Listeners>, RunError> {
        let Some(listening) = self.workload().listening else {
            return Ok(None);
        };
        let driver = driver::of(self.settings().system);
        let endpoints = &self.cluster.endpoints;
        let round_trip = self.client_round_trip();
        let starting = Listeners::start(
            listening,
            client.world(),
            driver,
            endpoints,
            round_trip,
            self.set_up_params().limits(),
        );
        Ok(Some(starting.await?))
    }
}

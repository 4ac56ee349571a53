//! Local clusters: one process for each replica, on this machine. Jobs measure them, and `telegraft cluster` serves one.
//!
//! It may use `telegraft-proxies`, `telegraft-cluster` and `telegraft-types`. No replica runs any of its code, except [`end_with_launcher`].
//! Begin with [`LocalOptions`] and [`LocalCluster`].
//!
//! | files | subject |
//! |---|---|
//! | `command.rs`, `program.rs`, `process.rs`, `control.rs` | starting, signalling and stopping a process |
//! | `ports.rs`, `reservation.rs`, `layout.rs` | addresses and data directories |
//! | `first_start.rs`, `restart/`, `first_leader.rs`, `ready.rs` | which replicas start, and when a cluster is ready |
//! | `namespaces/`, `faults.rs` | faults of the links, through proxies or in the kernel |
//! | `limiter.rs`, `disks.rs` | limits of CPU time and disk space |
//!
//! This crate is internal: any release may change its items.

mod absent;
mod command;
mod control;
mod disks;
mod error;
mod faults;
mod first_leader;
mod first_start;
mod group;
mod grow;
mod layout;
mod limiter;
mod lock;
mod namespaces;
mod options;
mod parent_death;
mod part;
mod ports;
mod probe;
mod process;
mod program;
mod ready;
mod reservation;
mod restart;
mod usage;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::{Command, ExitStatus};
use std::sync::Arc;
use std::time::Duration;

use telegraft_cluster::client::ReplicaClient;
use telegraft_cluster::env::{BoxFuture, FsDisk};
use telegraft_cluster::log::MissingSegment;
use telegraft_cluster::raft::NodeId;
use telegraft_cluster::tls::{ClientCerts, Right};
use telegraft_cluster::usage::cpu_seconds;
use telegraft_proxies::{Dialers, FaultLinks, Proxy};
use tokio::task::JoinSet;

pub use disks::{DiskLimit, can_mount};
pub use error::LocalError;
pub use grow::Followed;
pub use limiter::CpuLimiter;
pub use lock::MachineLock;
pub use namespaces::{ToolError, can_count_cuts, can_use_namespaces};
pub use options::{Links, LocalOptions, System, this_program};
pub use parent_death::end_with_launcher;
pub use part::{FreeAddresses, free_addresses, with_ip};
pub use program::{NotReady, Program, become_companion};
pub use telegraft_proxies::{FindDialer, Hold, LinkCut, LinkFault};

use control::{kill, stop_process};
use disks::SmallDisk;
use first_start::FirstStart;
use layout::KnownReplicas;
use namespaces::Network;
use process::{Process, Scope};
use reservation::{Assigned, Reservation};
use restart::{Plan, StartOrder};

/// The time limit for a replica's answer. A stopped process does not answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// The number of replicas that can join a running cluster with proxies.
const SPARE_IDS: NodeId = 32;

/// One replica of a local cluster.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Replica {
    /// The replica's id.
    pub id: NodeId,
    /// The HTTP address, for example `http://127.0.0.1:8351`.
    pub url: String,
    /// The address that its peers use: its own, or that of its proxy.
    pub peer: String,
    /// The process id.
    pub pid: u32,
    /// The data directory.
    pub data_dir: PathBuf,
}

/// A running local cluster. Dropping it kills every process.
#[derive(Debug)]
pub struct LocalCluster {
    options: LocalOptions,
    /// Declared first, so that the processes are dropped before their links and networks.
    members: Vec<Member>,
    fault_links: Option<FaultLinks>,
    network: Option<Network>,
    client: ReplicaClient,
    /// What `cluster.json` records.
    known: KnownReplicas,
    /// The replicas on other machines, if this is a part of a cluster.
    elsewhere: Vec<Replica>,
    retired_at_start: Vec<NodeId>,
    /// The members that the start has left stopped, because they cannot use their directories.
    withheld_at_start: Vec<NodeId>,
    order: StartOrder,
    /// The replicas that the start holds back until a leader serves.
    deferred: BTreeSet<NodeId>,
    /// The numbers of directories that no replica uses. A new replica must not get one as its id.
    unused_ids: Vec<NodeId>,
}

/// A replica, whether or not it runs.
#[derive(Debug)]
struct Member {
    replica: Replica,
    process: Option<Process>,
    /// Declared after `process`, which writes to this disk, so that it is dropped later.
    disk: Option<SmallDisk>,
    reservation: Reservation,
    log: PathBuf,
    /// Whether a log or a leader's status has ever listed this replica as a member.
    was_member: bool,
    /// Whether a founder may create its data directory.
    may_bootstrap: bool,
}

impl LocalCluster {
    /// Starts all replicas and waits until a leader serves. Each replica's standard error goes to
    /// `<data_dir>/node-<id>.log`.
    ///
    /// # Errors
    /// If the data directory or the ports are not available, if a replica ends at once, or if no
    /// leader serves in time.
    pub fn start(options: LocalOptions) -> BoxFuture<'static, Result<Self, LocalError>> {
        // A boxed future is compiled here, and not again in each crate that starts a cluster.
        Box::pin(Self::start_replicas(options))
    }

    async fn start_replicas(options: LocalOptions) -> Result<Self, LocalError> {
        let is_new_dir = !options.data_dir.exists();
        let elects_early =
            options.elects_early && options.system == System::Telegraft && is_new_dir;
        let mut options = options::absolute(options)?;
        // Declared before the cluster, so that it is dropped after the replicas have ended.
        let first_start = if options.needs_only_majority {
            FirstStart::claim(&mut options, is_new_dir)?
        } else {
            None
        };
        // A new chat needs all its founders.
        options.needs_only_majority &= first_start.is_none();
        let assigned = reservation::assign(&options)?;
        if let Some(plan) = &assigned.plan {
            options.cluster_id = Some(plan.cluster_id.clone());
        }
        let is_corrected = assigned.is_corrected;
        let mut cluster = LocalCluster::new(options, assigned, None)?;
        if cluster.options.needs_only_majority {
            cluster.warn_of_missing_segments();
        }
        cluster.spawn_all(elects_early)?;
        match &first_start {
            Some(first_start) => tokio::select! {
                ready = cluster.wait_until_ready() => ready?,
                Err(error) = first_start.watch_for_log() => return Err(error),
            },
            None => cluster.wait_until_ready().await?,
        }
        if let Some(first_start) = first_start {
            first_start.succeed()?;
            // ⚠ A founder that loses its directory from now on would begin an empty chat with the same id.
            for member in &mut cluster.members {
                member.may_bootstrap = false;
            }
        }
        // Only a start that has succeeded confirms the corrections.
        if is_corrected {
            layout::store(&cluster.options.data_dir, &cluster.known)?;
        }
        Ok(cluster)
    }

    /// Starts the proxies, and no replica yet.
    fn new(
        options: LocalOptions,
        assigned: Assigned,
        find_dialer: Option<FindDialer>,
    ) -> Result<Self, LocalError> {
        let Assigned {
            reservations,
            network,
            known,
            plan,
            ..
        } = assigned;
        let is_planned = plan.is_some();
        let plan: Plan = plan.unwrap_or_default();
        // A directory with a far higher number, such as a date, is in no new replica's way.
        let last_known_id = known
            .ids()
            .into_iter()
            .fold(options.replicas as NodeId, NodeId::max);
        let unused_ids = plan.unused.range(..=last_known_id + SPARE_IDS);
        let unused_ids: Vec<NodeId> = unused_ids.copied().collect();
        let fault_links = match options.links {
            Links::Faulty { seed } => {
                let routes = reservations
                    .iter()
                    .map(|(id, reservation)| reservation.route(*id));
                let routes: Vec<_> = routes.collect();
                let proxy =
                    if options.byte_proxies || options.certs.is_some() || options.program.is_some()
                    {
                        Proxy::Bytes(Arc::new(Dialers::new(usage::group, find_dialer)))
                    } else {
                        Proxy::Frames
                    };
                let last_id = unused_ids.iter().copied().fold(last_known_id, NodeId::max);
                Some(FaultLinks::start(
                    seed,
                    last_id + SPARE_IDS,
                    &routes,
                    proxy,
                )?)
            }
            Links::Direct | Links::Namespaces => None,
        };
        if options.disk.is_some() {
            disks::remove_stale();
        }
        let mut members = Vec::with_capacity(reservations.len());
        for (id, reservation) in reservations {
            let mut member = Member::new(&options, id, reservation)?;
            member.was_member =
                plan.logged_addresses.contains_key(&id) || plan.withheld.contains(&id);
            member.may_bootstrap = !is_planned || plan.bootstrapped.contains(&id);
            members.push(member);
        }
        let certs = options
            .certs
            .as_deref()
            .map(|directory| ClientCerts::load(directory, Right::Chat));
        Ok(LocalCluster {
            // A kept connection would tie the cluster to one runtime, and count among a replica's clients.
            client: ReplicaClient::alone(
                ANSWER_TIMEOUT,
                certs.transpose().map_err(LocalError::HttpClient)?,
            ),
            known,
            options,
            members,
            fault_links,
            network,
            elsewhere: Vec::new(),
            retired_at_start: plan.retired.into_iter().collect(),
            withheld_at_start: plan.withheld.into_iter().collect(),
            deferred: plan.order.deferred(),
            order: plan.order,
            unused_ids,
        })
    }

    /// Each replica warns too, but only in its log file.
    fn warn_of_missing_segments(&self) {
        for Member { replica, .. } in &self.members {
            if let Some(missing) = MissingSegment::find(&FsDisk, &replica.data_dir) {
                telegraft_types::say!("⚠ Replica {}: {missing}.", replica.id);
            }
        }
    }

    fn spawn_all(&mut self, elects_early: bool) -> Result<(), LocalError> {
        for index in 0..self.members.len() {
            let id = self.members[index].replica.id;
            if !self.withheld_at_start.contains(&id) && !self.deferred.contains(&id) {
                self.spawn_as(index, elects_early && id == 1)?;
            }
        }
        Ok(())
    }

    /// Starts the deferred replicas, except those that must `still_wait`.
    fn spawn_deferred(&mut self, still_wait: &BTreeSet<NodeId>) -> Result<(), LocalError> {
        for id in &self.deferred - still_wait {
            self.deferred.remove(&id);
            // A replica whose address is unavailable is left out.
            if let Ok(index) = self.index(id) {
                self.spawn(index)?;
            }
        }
        Ok(())
    }

    /// All replicas in the order of their ids. A replica that does not run keeps its last process
    /// id.
    pub fn replicas(&self) -> Vec<Replica> {
        let replicas = self.members.iter().map(|member| member.replica.clone());
        replicas.collect()
    }

    /// The replicas that have ended without being stopped, with their exit status and the last
    /// lines of their logs.
    pub fn ended(&self) -> Vec<(NodeId, String)> {
        let ended = self.members.iter().filter_map(|member| {
            let process = member.process.as_ref()?;
            let status = process.exited()?;
            let id = member.replica.id;
            let log = member.log.display();
            let words = process.last_log_lines();
            let text = format!("replica {id} has stopped ({status}); the end of {log}:\n{words}");
            Some((id, text))
        });
        ended.collect()
    }

    /// The replicas that have ended without being stopped, with their exit status.
    pub fn exits(&self) -> Vec<(NodeId, ExitStatus)> {
        let exit = |member: &Member| Some((member.replica.id, member.process.as_ref()?.exited()?));
        self.members.iter().filter_map(exit).collect()
    }

    /// The last lines that a replica has logged since its start; empty if it was stopped.
    pub fn last_log_lines(&self, id: NodeId) -> String {
        let mut members = self.members.iter();
        let member = members.find(|member| member.replica.id == id);
        let process = member.and_then(|member| member.process.as_ref());
        process.map_or_default(Process::last_log_lines)
    }

    /// The processor time of each replica since its last start, in seconds, by the id of its first process.
    pub fn cpu_seconds(&self) -> Vec<(u32, f64)> {
        let processes = self.members.iter().filter_map(|it| it.process.as_ref());
        let groups = self.options.program.as_ref();
        let groups = groups.map(|_| usage::cpu_seconds_by_group());
        let seconds = |pid| match &groups {
            Some(groups) => groups.get(&pid).copied(),
            None => cpu_seconds(pid).ok(),
        };
        let times = processes.filter_map(|it| Some((it.pid(), seconds(it.pid())?)));
        times.collect()
    }

    /// Sends SIGTERM to all replicas and waits. Replicas that do not stop in time are killed.
    ///
    /// # Errors
    /// If a replica had to be killed or did not end cleanly. No process is left even then.
    pub fn stop(self) -> BoxFuture<'static, Result<(), LocalError>> {
        // Nobody needs the data of another program, so its replicas need not stop cleanly.
        let cleanly = self.options.program.is_none();
        Box::pin(self.stop_replicas(cleanly))
    }

    /// Kills all replicas and waits. This is quicker than [`stop`](Self::stop), where the leader looks for a successor.
    ///
    /// # Errors
    /// If a process cannot be killed.
    pub fn kill_all(self) -> BoxFuture<'static, Result<(), LocalError>> {
        Box::pin(self.stop_replicas(false))
    }

    async fn stop_replicas(mut self, cleanly: bool) -> Result<(), LocalError> {
        let mut ends = JoinSet::new();
        for member in &mut self.members {
            if let Some(process) = member.process.take() {
                let replica = member.replica.clone();
                ends.spawn(async move {
                    if cleanly {
                        stop_process(&replica, &process).await
                    } else {
                        kill(replica.id, &process).await
                    }
                });
            }
        }
        let ends = ends.join_all().await;
        let errors: Vec<LocalError> = ends.into_iter().filter_map(Result::err).collect();
        if errors.is_empty() {
            Ok(())
        } else {
            Err(LocalError::Several(errors))
        }
    }

    fn index(&self, id: NodeId) -> Result<usize, LocalError> {
        self.members
            .iter()
            .position(|member| member.replica.id == id)
            .ok_or(LocalError::UnknownReplica(id))
    }

    fn spawn(&mut self, index: usize) -> Result<(), LocalError> {
        self.spawn_as(index, false)
    }

    fn command(&self, member: &Member, leads_first: bool) -> Result<Command, LocalError> {
        let Some(program) = &self.options.program else {
            let mut command = command::command(self, member);
            command.args(leads_first.then_some("--lead-first"));
            return Ok(command);
        };
        let action = format!("prepare {}", member.replica.data_dir.display());
        self.program_command(program.as_ref(), member)
            .map_err(LocalError::io(action))
    }

    fn spawn_as(&mut self, index: usize, leads_first: bool) -> Result<(), LocalError> {
        // The children of a process that has ended by itself may still hold its ports.
        self.members[index].process = None;
        let command = self.command(&self.members[index], leads_first)?;
        let extent = match self.options.program {
            None => Scope::Alone,
            Some(_) => Scope::Group,
        };
        let dialers = self.fault_links.as_ref().and_then(FaultLinks::dialers);
        let pids = dialers.map(|dialers| dialers.pids());
        let member = &mut self.members[index];
        let process = Process::spawn(command, &member.log, extent).map_err(|error| {
            LocalError::io(format!(
                "start replica {} ({}, log {})",
                member.replica.id,
                self.options.binary.display(),
                member.log.display()
            ))(error)
        })?;
        if let Some(mut pids) = pids {
            pids.insert(member.replica.id, process.pid());
        }
        member.replica.pid = process.pid();
        member.process = Some(process);
        // ⚠ The plan holds only for the first start. The replica may vote from now on.
        member.may_bootstrap &= !self.options.needs_only_majority;
        Ok(())
    }
}

impl Member {
    fn new(
        options: &LocalOptions,
        id: NodeId,
        reservation: Reservation,
    ) -> Result<Self, LocalError> {
        let data_dir = layout::replica_dir(&options.data_dir, id);
        let disk = options.disk.map(|limit| SmallDisk::mount(&data_dir, limit));
        Ok(Member {
            replica: Replica {
                id,
                url: options.url(with_ip(reservation.listen, options.public_address)),
                peer: with_ip(reservation.peer, options.public_address).to_string(),
                pid: 0,
                data_dir,
            },
            process: None,
            disk: disk.transpose()?,
            reservation,
            log: layout::stderr_file(&options.data_dir, id),
            was_member: false,
            may_bootstrap: true,
        })
    }

    fn is_running(&self) -> bool {
        self.process
            .as_ref()
            .is_some_and(|process| process.exited().is_none())
    }
}

//! The [`Launcher`] for a cluster on remote hosts. It forwards each step to the agents that run the
//! affected replicas.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use telegraft_cluster::env::BoxFuture;
use telegraft_cluster::raft::NodeId;
use telegraft_formats::systems::Promise;
use telegraft_generator::driver;
use telegraft_generator::stop::Stop;
use telegraft_testbed::{LinkFault, Links, LocalError, Replica};
use telegraft_types::LinkCounts;
use tokio::time::{Instant, sleep, timeout};

use super::protocol::{HostState, Request, Reservation, Reserved, Step};
use super::{HostError, HostIndex, Hosts, in_parallel, programs};
use crate::launch::{
    Launcher, Launching, ProcessCommand, ResourceUsage, Spec, combine_faults, delay_links,
};
use crate::threads::blocking;

/// How often to check whether a new cluster is ready.
const READY_POLL: Duration = Duration::from_millis(20);
/// How long the hosts may take to report their usage after a load has ended early.
const MEASUREMENT_END_TIMEOUT: Duration = Duration::from_secs(2);

impl From<HostError> for LocalError {
    fn from(error: HostError) -> Self {
        LocalError::Unavailable(error.to_string())
    }
}

/// Starts a cluster whose replicas are assigned to the hosts in round-robin order, and waits until
/// it serves.
pub(crate) async fn start(
    hosts: Arc<Hosts>,
    spec: Spec,
    cluster_id: String,
) -> Result<Box<dyn Launcher>, LocalError> {
    let replica_hosts = hosts.roster.replica_hosts();
    let round_robin = replica_hosts.iter().copied().cycle();
    let mut cluster = RemoteCluster {
        placement: round_robin.take(spec.replicas).collect(),
        hosts,
        replica_hosts,
        spec,
        replicas: Vec::new(),
        clocks: BTreeMap::new(),
        kept_dir: String::new(),
        keeps_data: false,
        cpu_s: 0.0,
        is_torn_down: false,
    };
    let mut cluster = blocking(move || cluster.start(cluster_id).map(|()| cluster)).await?;
    cluster.wait_until_ready().await?;
    let delay = cluster.spec.delay;
    delay_links(&mut cluster, delay)?;
    Ok(Box::new(cluster))
}

struct RemoteCluster {
    hosts: Arc<Hosts>,
    /// The hosts that may get replicas.
    replica_hosts: Vec<HostIndex>,
    spec: Spec,
    /// The host of each replica, from id 1.
    placement: Vec<HostIndex>,
    replicas: Vec<Replica>,
    clocks: BTreeMap<HostIndex, AgentClock>,
    /// The directory on the hosts to which the replicas' data is moved if it is kept.
    kept_dir: String,
    keeps_data: bool,
    /// The replicas' CPU time at the last successful poll, in seconds.
    cpu_s: f64,
    is_torn_down: bool,
}

/// The signal that ends the replicas.
#[derive(Clone, Copy, PartialEq)]
enum StopSignal {
    Terminate,
    Kill,
}

/// One moment on both the local clock and an agent's clock, to convert times between them.
#[derive(Clone, Copy)]
struct AgentClock {
    local: Instant,
    remote: Duration,
}

impl AgentClock {
    fn remote_time(self, local: Instant) -> Duration {
        self.remote + (local - self.local)
    }
}

impl RemoteCluster {
    fn start(&mut self, cluster_id: String) -> Result<(), HostError> {
        let reservation = Box::new(Reservation {
            spec: self.spec.clone(),
            system: self.spec.system.name().to_owned(),
            cluster_id,
            placement: self.placement.clone(),
        });
        let results = in_parallel(&self.replica_hosts, |host| {
            let sent_at = Instant::now();
            let request = Request::Reserve(reservation.clone());
            let reserved: Reserved = self.hosts.ask(*host, request)?;
            // Assume that the agent read its clock halfway through the round trip.
            let clock = AgentClock {
                local: sent_at + sent_at.elapsed() / 2,
                remote: reserved.now,
            };
            Ok::<_, HostError>((reserved, clock))
        });
        for (host, result) in self.replica_hosts.iter().zip(results) {
            let (reserved, clock) = result?;
            self.replicas.extend(reserved.replicas);
            self.clocks.insert(*host, clock);
            self.kept_dir = reserved.kept_dir;
        }
        self.replicas.sort_by_key(|replica| replica.id);
        // Start replica 1 last: it begins the first election, which needs the other replicas.
        let (first, others) = self.replica_hosts.split_at(1);
        for hosts in [others, first] {
            self.hosts.ask_all::<()>(hosts, |_| {
                Request::Control(Step::Start(self.replicas.clone()))
            })?;
        }
        Ok(())
    }

    async fn wait_until_ready(&self) -> Result<(), LocalError> {
        if self.spec.system.file().is_some() {
            return programs::start::wait_until_ready(&self.hosts, &self.replica_hosts).await;
        }
        // Only the readiness check and its timeout are used from these options, so the paths can be
        // empty.
        let options = self
            .spec
            .options(Path::new(""), Some(Path::new("")), Path::new(""));
        let deadline = Instant::now() + options.ready_timeout;
        let driver = driver::of(self.spec.system);
        let urls = self.urls();
        loop {
            let why = match &options.program {
                Some(program) => {
                    let ready = program.ready(&self.replicas).await;
                    ready.err().map(|why| why.to_string())
                }
                None => {
                    let probes: Vec<_> = urls.iter().map(|url| driver.serves(url)).collect();
                    let is_serving = join_all(probes).await;
                    let has_leader = !self.spec.system.promises().has(Promise::Stores)
                        || driver.leader(&urls).await.is_some();
                    let mut replicas = self.replicas.iter().zip(is_serving);
                    let not_ready = replicas.find(|(_, serves)| !serves || !has_leader);
                    not_ready.map(|(replica, _)| {
                        format!("replica {} at {} is not ready", replica.id, replica.url)
                    })
                }
            };
            let Some(why) = why else {
                return Ok(());
            };
            if let Some((_, description)) =
                self.exited_replicas(self.host_states()?).into_iter().next()
            {
                return Err(LocalError::NotServing(description));
            }
            if Instant::now() >= deadline {
                let limit = options.ready_timeout;
                return Err(LocalError::NotServing(format!(
                    "the cluster is not ready after {limit:?}: {why}"
                )));
            }
            sleep(READY_POLL).await;
        }
    }

    fn host_of(&self, id: NodeId) -> Result<HostIndex, LocalError> {
        let index = self.replicas.iter().position(|replica| replica.id == id);
        index
            .map(|index| self.placement[index])
            .ok_or(LocalError::UnknownReplica(id))
    }

    fn host_states(&self) -> Result<Vec<HostState>, HostError> {
        self.hosts
            .ask_all(&self.replica_hosts, |_| Request::Control(Step::ReportState))
    }

    fn exited_replicas(&self, states: Vec<HostState>) -> Vec<(NodeId, String)> {
        let mut ended = Vec::new();
        for (host, state) in self.replica_hosts.iter().zip(states) {
            for (id, text) in state.ended {
                ended.push((id, format!("{}: {text}", self.hosts.roster.names[*host])));
            }
        }
        ended
    }

    fn tear_down(&mut self, signal: StopSignal) -> Result<(), LocalError> {
        if self.is_torn_down {
            return Ok(());
        }
        self.is_torn_down = true;
        let keep_data = |host| self.keeps_data && self.placement.contains(&host);
        self.hosts
            .ask_all::<()>(&self.replica_hosts, |host| Request::TearDown {
                cleanly: signal == StopSignal::Terminate,
                keep_data: keep_data(host),
            })?;
        Ok(())
    }
}

/// Sends each host one step with all its items, in parallel, so that a fault on distant hosts
/// begins within one round trip.
fn control_all<T: Clone + Sync>(
    hosts: &Hosts,
    items_with_host: Vec<(HostIndex, T)>,
    step: fn(Vec<T>) -> Step,
) -> Result<(), LocalError> {
    let mut by_host = BTreeMap::<_, Vec<T>>::new();
    for (host, item) in items_with_host {
        by_host.entry(host).or_default().push(item);
    }
    let target_hosts: Vec<_> = by_host.keys().copied().collect();
    hosts.ask_all::<()>(&target_hosts, |host| {
        Request::Control(step(by_host[&host].clone()))
    })?;
    Ok(())
}

impl Drop for RemoteCluster {
    fn drop(&mut self) {
        // An agent that cannot be reached ends its replicas by itself.
        drop(self.tear_down(StopSignal::Kill));
    }
}

/// Methods that cannot return an error ignore a lost host. The loss ends the job anyway.
impl Launcher for RemoteCluster {
    fn replicas(&self) -> Vec<Replica> {
        self.replicas.clone()
    }

    fn hosts(&self) -> Vec<String> {
        self.placement
            .iter()
            .map(|host| self.hosts.roster.names[*host].clone())
            .collect()
    }

    fn measure_hosts(
        &self,
        from: Instant,
        to: Instant,
        stop: Stop,
    ) -> Option<BoxFuture<'static, Option<ResourceUsage>>> {
        let hosts = Arc::clone(&self.hosts);
        let replica_hosts = self.replica_hosts.clone();
        let clocks = self.clocks.clone();
        let placement = self.placement.clone();
        let measuring = blocking(move || {
            let request = |host: HostIndex| {
                let clock = clocks[&host];
                Request::Measure(clock.remote_time(from), clock.remote_time(to))
            };
            let mut sum = ResourceUsage::default();
            let responses = hosts.ask_all::<ResourceUsage>(&replica_hosts, request);
            for (host, usage) in replica_hosts.iter().zip(responses.ok()?) {
                sum.cpu_s += usage.cpu_s;
                // Leave out hosts without a replica, because they cannot be the bottleneck.
                if placement.contains(host) {
                    sum.hosts.extend(usage.hosts);
                }
            }
            Some(sum)
        });
        let hosts = Arc::clone(&self.hosts);
        let replica_hosts = self.replica_hosts.clone();
        Some(Box::pin(async move {
            let mut measuring = pin!(measuring);
            if let Some(usage) = stop.unless_stopped(&mut measuring).await {
                return usage;
            }
            let ending = move || hosts.ask_all::<()>(&replica_hosts, |_| Request::EndMeasurement);
            let ended = async {
                blocking(ending).await.ok()?;
                measuring.await
            };
            timeout(MEASUREMENT_END_TIMEOUT, ended).await.ok()?
        }))
    }

    fn has_lost_host(&self) -> bool {
        self.hosts.lost().is_some()
    }

    fn kill<'a>(&'a mut self, ids: &'a [NodeId]) -> Launching<'a> {
        let hosts = Arc::clone(&self.hosts);
        let items_with_host = ids
            .iter()
            .map(|id| self.host_of(*id).map(|host| (host, *id)));
        let items_with_host: Result<Vec<_>, _> = items_with_host.collect();
        Box::pin(blocking(move || {
            control_all(&hosts, items_with_host?, Step::Kill)
        }))
    }

    fn control(&mut self, id: NodeId, command: ProcessCommand) -> Launching<'_> {
        let hosts = Arc::clone(&self.hosts);
        let host = self.host_of(id);
        let request = Request::Control(Step::Process(id, command));
        Box::pin(blocking(move || Ok(hosts.ask(host?, request)?)))
    }

    fn add(&mut self) -> Result<Replica, LocalError> {
        let host = self.replica_hosts[self.placement.len() % self.replica_hosts.len()];
        let replica: Replica = self
            .hosts
            .ask(host, Request::Control(Step::Add(self.replicas.clone())))?;
        self.placement.push(host);
        self.replicas.push(replica.clone());
        Ok(replica)
    }

    fn set_links(&mut self, links: &[(NodeId, NodeId, LinkFault)]) -> Result<(), LocalError> {
        let mut items_with_host = Vec::new();
        for &(from, to, fault) in links {
            // Either replica may have opened the connection, so the proxies on both hosts get the
            // fault.
            let link = (from, to, combine_faults(self.spec.delay, fault));
            items_with_host.extend([(self.host_of(from)?, link), (self.host_of(to)?, link)]);
        }
        control_all(&self.hosts, items_with_host, Step::SetLinks)
    }

    fn link_counts(&self) -> Result<LinkCounts, LocalError> {
        Ok(self.host_states()?.iter().map(|state| state.links).sum())
    }

    fn counts_cuts(&self) -> bool {
        self.spec.links != Links::Direct
    }

    fn carried_bytes(&self) -> u64 {
        let states = self.host_states().unwrap_or_default();
        states.iter().map(|state| state.carried_bytes).sum()
    }

    fn set_disk_full(&mut self, _: NodeId, _: bool) -> Result<(), LocalError> {
        Err(LocalError::Invalid(
            "an agent cannot fill a disk".to_owned(),
        ))
    }

    fn exited_replicas(&self) -> Vec<(NodeId, String)> {
        self.exited_replicas(self.host_states().unwrap_or_default())
    }

    fn cpu_s(&mut self) -> f64 {
        if let Ok(states) = self.host_states() {
            self.cpu_s = states.iter().map(|state| state.cpu_s).sum();
        }
        self.cpu_s
    }

    fn keep_data(&mut self) -> io::Result<Option<PathBuf>> {
        // ⚠ If a host was lost, the run is invalid, and no data may be left on the hosts.
        self.host_states().map_err(io::Error::other)?;
        self.keeps_data = true;
        let names = self.hosts();
        let names = &names[..names.len().min(self.replica_hosts.len())];
        Ok(Some(
            format!("{}:{}", names.join(","), self.kept_dir).into(),
        ))
    }

    fn stop(mut self: Box<Self>) -> Launching<'static> {
        Box::pin(blocking(move || self.tear_down(StopSignal::Terminate)))
    }

    fn kill_all(mut self: Box<Self>) -> Launching<'static> {
        Box::pin(blocking(move || self.tear_down(StopSignal::Kill)))
    }
}

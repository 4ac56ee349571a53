//! Injects faults into a cluster, tracks the active ones, and records them as events. A workload's
//! planned faults and the nemesis of `stress` use it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use telegraft_cluster::client::distance::margin;
use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::{EventKind, EventRow, SCHEMA_VERSION};
use telegraft_generator::driver::START_LIMIT;
use telegraft_testbed::{LinkFault, LocalError, Replica};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};

use super::targets::Link;
use crate::launch::{Launcher, ProcessCommand, combine_faults};

/// How often to check whether a replica listens.
const LISTEN_POLL: Duration = Duration::from_millis(50);

/// Why a fault cannot be injected or healed.
#[derive(Debug, thiserror::Error)]
pub enum FaultError {
    /// The launcher failed.
    #[error("cannot {action} replica {id}: {source}")]
    Replica {
        /// What was tried, as `kill`.
        action: &'static str,
        /// The replica.
        id: NodeId,
        /// Why it failed.
        source: LocalError,
    },
    /// No replica can be added.
    #[error("cannot add a replica: {0}")]
    Add(#[source] LocalError),
    /// The system's driver cannot make a new replica a voter.
    #[error("cannot add a replica: the system does not support membership changes")]
    FixedMembers,
    /// The links cannot be changed or counted.
    #[error("cannot control the links: {0}")]
    Links(#[source] LocalError),
    /// The fault that was scheduled for this time needs a leader, and none was found in that long.
    #[error(
        "the fault at {0:?} could not choose its target, because no status poll found a leader in {waited} s", waited = .1.as_secs()
    )]
    NoLeader(Duration, Duration),
    /// The fault that was scheduled for this time has no target, because no majority is left. The
    /// text is the remedy.
    #[error("the earlier faults left no quorum, so the fault at {0:?} found no target: {1}")]
    NoQuorum(Duration, &'static str),
    /// The fault targets a follower, and none is running.
    #[error("a fault targets a follower, but no follower is running")]
    NoFollower,
}

pub(crate) fn replica_error(
    action: &'static str,
    id: NodeId,
) -> impl FnOnce(LocalError) -> FaultError {
    move |source| FaultError::Replica { action, id, source }
}

/// Carries out a command on one replica's process, and names both in the error.
pub(crate) async fn control(
    cluster: &mut dyn Launcher,
    id: NodeId,
    command: ProcessCommand,
) -> Result<(), FaultError> {
    let done = cluster.control(id, command).await;
    done.map_err(replica_error(command.into(), id))
}

/// A callback that gets each event as it is recorded.
type Observer<'a> = Box<dyn Fn(EventKind, NodeId, &str) + Send + Sync + 'a>;

/// A cluster with its active faults. The caller records the start of a fault, and the injector
/// records its end.
pub(crate) struct Injector<'a> {
    /// Added to timeouts, to allow for the network latency of a distant cluster.
    pub(crate) margin: Duration,
    pub(crate) cluster: &'a mut dyn Launcher,
    run_id: String,
    /// Event times are relative to this instant.
    from: Instant,
    observer: Option<Observer<'a>>,
    down: BTreeSet<NodeId>,
    paused: BTreeSet<NodeId>,
    full_disks: BTreeSet<NodeId>,
    /// The faults of all links that are not healthy.
    links: BTreeMap<Link, LinkFault>,
    pub(crate) events: Vec<EventRow>,
}

impl<'a> Injector<'a> {
    pub(crate) fn new(cluster: &'a mut dyn Launcher, run_id: &str, from: Instant) -> Self {
        Injector {
            margin: margin(cluster.urls()),
            cluster,
            run_id: run_id.to_owned(),
            from,
            observer: None,
            down: BTreeSet::new(),
            paused: BTreeSet::new(),
            full_disks: BTreeSet::new(),
            links: BTreeMap::new(),
            events: Vec::new(),
        }
    }

    /// Passes each event to `observer`. `Start` is passed before the new process can respond.
    pub(crate) fn with_observer(
        mut self,
        observer: impl Fn(EventKind, NodeId, &str) + Send + Sync + 'a,
    ) -> Self {
        self.observer = Some(Box::new(observer));
        self
    }

    /// Records an event. `id` is the replica, or 0 for links.
    pub(crate) fn record(&mut self, kind: EventKind, id: NodeId, detail: &str) {
        self.record_at(Instant::now(), kind, id, detail);
    }

    /// Records an event that has happened earlier.
    pub(crate) fn record_at(&mut self, at: Instant, kind: EventKind, id: NodeId, detail: &str) {
        if let Some(observer) = &self.observer {
            observer(kind, id, detail);
        }
        let row = event_row(&self.run_id, self.from, at, kind, id, detail);
        self.events.push(row);
    }

    /// Returns the replicas that no fault has killed or paused.
    pub(crate) fn running(&self) -> Vec<Replica> {
        let mut replicas = self.cluster.replicas();
        replicas.retain(|replica| {
            !self.down.contains(&replica.id) && !self.paused.contains(&replica.id)
        });
        replicas
    }

    /// Whether a fault has killed the replica, and it was not started since.
    pub(crate) fn is_down(&self, id: NodeId) -> bool {
        self.down.contains(&id)
    }

    /// Whether any disk is full.
    pub(crate) fn has_full_disk(&self) -> bool {
        !self.full_disks.is_empty()
    }

    /// Kills replicas in the same moment, so that none of them goes on serving. An error names the
    /// first.
    pub(crate) async fn kill(&mut self, ids: &[NodeId]) -> Result<(), FaultError> {
        let killed = self.cluster.kill(ids).await;
        killed.map_err(replica_error(
            "kill",
            ids.first().copied().unwrap_or_default(),
        ))?;
        self.down.extend(ids);
        Ok(())
    }

    /// Waits until these replicas listen for clients, or have ended. A runtime may drop SIGTERM
    /// while it boots, as Erlang's does.
    pub(crate) async fn wait_until_listening(&self, ids: &[NodeId]) {
        let has_ended = |id| {
            self.cluster
                .exited_replicas()
                .iter()
                .any(|(ended, _)| *ended == id)
        };
        let mut replicas = self.running();
        replicas.retain(|replica| ids.contains(&replica.id));
        let waiting = async {
            for Replica { id, url, .. } in replicas {
                let (_, address) = url.split_once("://").expect("the launcher made the URL");
                while TcpStream::connect(address).await.is_err() && !has_ended(id) {
                    sleep(LISTEN_POLL).await;
                }
            }
        };
        // A replica that exceeds the limit for a start gets the signal anyway.
        let _ = timeout(START_LIMIT + self.margin, waiting).await;
    }

    /// Ends a replica with SIGTERM. It is down afterwards, also if it did not end cleanly.
    pub(crate) async fn terminate(&mut self, id: NodeId) -> Result<(), FaultError> {
        self.down.insert(id);
        control(self.cluster, id, ProcessCommand::Terminate).await
    }

    /// Starts a replica that does not run.
    pub(crate) async fn start(&mut self, id: NodeId) -> Result<(), FaultError> {
        self.down.remove(&id);
        self.paused.remove(&id);
        self.record(EventKind::Start, id, "");
        control(self.cluster, id, ProcessCommand::Restart).await
    }

    pub(crate) async fn pause(&mut self, id: NodeId) -> Result<(), FaultError> {
        control(self.cluster, id, ProcessCommand::Pause).await?;
        self.paused.insert(id);
        Ok(())
    }

    /// Resumes a replica, if it is still paused.
    pub(crate) async fn resume(&mut self, id: NodeId) -> Result<(), FaultError> {
        let was_paused = self.paused.remove(&id);
        if was_paused {
            control(self.cluster, id, ProcessCommand::Resume).await?;
            self.record(EventKind::Resume, id, "");
        }
        Ok(())
    }

    pub(crate) fn fill_disk(&mut self, id: NodeId) -> Result<(), FaultError> {
        let filled = self.cluster.set_disk_full(id, true);
        filled.map_err(replica_error("fill the disk of", id))?;
        self.full_disks.insert(id);
        Ok(())
    }

    /// Frees a replica's disk, if it is still full.
    pub(crate) fn free_disk(&mut self, id: NodeId) -> Result<(), FaultError> {
        let was_full = self.full_disks.remove(&id);
        if was_full {
            let freed = self.cluster.set_disk_full(id, false);
            freed.map_err(replica_error("free the disk of", id))?;
            self.record(EventKind::Free, id, "");
        }
        Ok(())
    }

    /// Sets each link to the sum of the faults that hit it, and heals all others. If one link
    /// fails, it sets the rest and returns the first error, so that the cluster can still heal.
    pub(crate) fn set_links(
        &mut self,
        faults: impl IntoIterator<Item = (Link, LinkFault)>,
    ) -> Result<(), FaultError> {
        let healthy = self.links.keys().map(|link| (*link, LinkFault::default()));
        let mut wanted: BTreeMap<Link, LinkFault> = healthy.collect();
        for (link, fault) in faults {
            let sum = wanted.entry(link).or_default();
            *sum = combine_faults(*sum, fault);
        }
        wanted.retain(|link, fault| self.links.get(link).copied().unwrap_or_default() != *fault);
        let changes: Vec<_> = wanted
            .iter()
            .map(|(&(from, to), &fault)| (from, to, fault))
            .collect();
        let outcome = self.cluster.set_links(&changes);
        if outcome.is_err() {
            // After an error, no link is known to be healed.
            wanted.retain(|_, fault| *fault != LinkFault::default());
        }
        self.links.extend(wanted);
        self.links.retain(|_, fault| *fault != LinkFault::default());
        outcome.map_err(FaultError::Links)
    }
}

/// Returns a row of `events.csv`. Its time is `at`, relative to `from`.
pub(crate) fn event_row(
    run_id: &str,
    from: Instant,
    at: Instant,
    kind: EventKind,
    replica: NodeId,
    detail: &str,
) -> EventRow {
    EventRow {
        schema_version: SCHEMA_VERSION,
        run_id: run_id.to_owned(),
        // Rounded to a millisecond.
        at_s: (at.saturating_duration_since(from).as_secs_f64() * 1e3).round() / 1e3,
        event: kind.into(),
        replica,
        detail: detail.to_owned(),
    }
}

//! Injects a workload's faults during the load, and measures the cluster's CPU time.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::select_all;
use telegraft_cluster::raft::NodeId;
use telegraft_formats::results::{EventKind, EventRow, PositionRow};
use telegraft_formats::workload::{Fault, FaultAction, FaultTarget};
use telegraft_generator::driver::Driver;
use telegraft_generator::driver::telegraft::members::MAX_JOIN_PAUSE;
use telegraft_generator::driver::telegraft::routes::MemberEvent;
use telegraft_generator::engine::Stop;
use telegraft_generator::engine::recorder::Window;
use telegraft_testbed::{LinkCut, LinkFault, Replica};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::log::{BegunFault, FaultLog, needs_election};
use super::members::{MemberChanges, Vote};
use super::positions::PositionPoller;
use super::quorum::{in_order, remedy};
use super::targets::both_ways;
use super::{FaultEdge, FaultError, Injector};
use crate::launch::{Launcher, READY_TIMEOUT, ResourceUsage};

/// How long a replacement that is about to finish may take to restore the quorum, with the default
/// election timeout.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(1);
/// A fault that begins this much after its time is reported as late.
const LATE_THRESHOLD: Duration = Duration::from_millis(100);
/// How often to poll for a leader, or for a restarted replica to become ready.
const POLL: Duration = Duration::from_millis(10);

/// What happened to the cluster during the load.
#[derive(Debug)]
pub(crate) struct Injected {
    /// The cluster's resource usage in the measurement window; none if a host did not report it.
    pub(crate) usage: Option<ResourceUsage>,
    /// The faults in the order in which they began; empty if they are only maintenance.
    pub(crate) faults: Vec<BegunFault>,
    /// The replicas that are down. They have to be restarted before the audit.
    pub(crate) down: Vec<NodeId>,
    /// The replicas that have all messages, or will have them soon.
    pub(crate) members: Vec<Replica>,
    /// Whether so many replicas were killed to be replaced that no restart can restore the quorum.
    pub(crate) has_lost_quorum_for_good: bool,
    /// The faults and their ends.
    pub(crate) events: Vec<EventRow>,
    /// The replicas' log positions; empty without faults, or if the system reports none.
    pub(crate) positions: Vec<PositionRow>,
    /// The faults as text for the user.
    pub(crate) notes: Vec<String>,
}

/// Waits until `moment`. Returns false if the load is stopped first.
async fn sleep_unless_stopped(moment: Instant, stop: &Stop) -> bool {
    stop.unless_stopped(sleep_until(moment)).await.is_some()
}

/// When a run's faults are injected.
#[derive(Clone, Copy)]
pub(crate) struct FaultTiming {
    pub(crate) window: Window,
    /// The factor by which a long election timeout lengthens the wait for a leader.
    pub(crate) timeout_factor: u32,
}

/// Injects the faults at their times in the window, and measures the CPU time until the window ends
/// or the load is stopped. The `announcer` gets each change of the members.
///
/// # Errors
/// When a fault cannot be injected.
pub(crate) async fn inject(
    driver: &'static dyn Driver,
    cluster: &mut dyn Launcher,
    run_id: &str,
    faults: &[Fault],
    timing: FaultTiming,
    announcer: mpsc::Sender<MemberEvent>,
    stop: &Stop,
) -> Result<Injected, FaultError> {
    let window = timing.window;
    let host_measurement = cluster.measure_hosts(window.from, window.to, stop.clone());
    let poller = if !faults.is_empty() && driver.has_http_reads() {
        Some(PositionPoller::start(run_id, window, cluster.replicas()))
    } else {
        None
    };
    let mut running = sleep_unless_stopped(window.from, stop).await;
    let is_local = host_measurement.is_none();
    let cpu_before = if is_local { cluster.cpu_s() } else { 0.0 };
    let mut injection = Injection {
        driver,
        injector: Injector::new(cluster, run_id, window.from),
        poller,
        active: BTreeSet::new(),
        changes: MemberChanges::new(announcer),
        readiness_tasks: JoinSet::new(),
        log: FaultLog::default(),
    };
    let [leader_patience, quorum_patience] = [READY_TIMEOUT, QUORUM_TIMEOUT]
        .map(|timeout| timeout * timing.timeout_factor + injection.injector.margin);
    let mut cpu_after = None;
    let mut notes = Vec::new();
    let faults = in_order(faults);
    let begins =
        (0..faults.len()).map(|index| (window.from + faults[index].at, FaultEdge::Begins(index)));
    let mut edges: BTreeSet<(Instant, FaultEdge)> = begins.collect();
    while let Some((moment, edge)) = edges.pop_first() {
        // A fault that would end after the window ends with the window.
        if running {
            running = sleep_unless_stopped(moment.min(window.to), stop).await;
        }
        if !running {
            break;
        }
        let index = match edge {
            FaultEdge::Begins(index) => index,
            FaultEdge::Ends(index) => {
                injection.end(index).await?;
                continue;
            }
        };
        let fault = &faults[index];
        // While it has no target, the fault waits, and earlier ones end on time.
        let patience = if injection.has_lost_quorum() {
            quorum_patience
        } else {
            leader_patience
        };
        let deadline = window.to.max(Instant::now() + patience);
        let ends = edges
            .iter()
            .find(|(_, edge)| matches!(edge, FaultEdge::Ends(_)));
        let next_end = ends.map(|(at, _)| *at).filter(|at| *at < window.to);
        let finding = async {
            let found = timeout_at(next_end.unwrap_or(window.to), injection.target(fault.to)).await;
            if found.is_ok() || next_end.is_some() {
                return found;
            }
            // The wait outlasts the window, and the measurement must not.
            if is_local {
                cpu_after.get_or_insert_with(|| injection.injector.cluster.cpu_s());
            }
            timeout_at(deadline, injection.target(fault.to)).await
        };
        let target = match stop.unless_stopped(finding).await {
            None => break,
            Some(Ok(Some(target))) => target,
            Some(_) if next_end.is_some() => {
                edges.extend(next_end.map(|retry_at| (retry_at, edge)));
                continue;
            }
            Some(_) if injection.has_lost_quorum() => {
                let remedy = remedy(injection.changes.open_replacements());
                return Err(FaultError::NoQuorum(fault.at, remedy));
            }
            Some(Ok(None)) => return Err(FaultError::NoFollower),
            Some(Err(_timed_out)) => return Err(FaultError::NoLeader(fault.at, deadline - moment)),
        };
        if fault.action == FaultAction::Restart {
            let ids = [target];
            let booting = injection.injector.wait_until_listening(&ids);
            if stop.unless_stopped(booting).await.is_none() {
                break;
            }
        }
        let began = Instant::now();
        if let Some(lasts) = fault.lasts {
            edges.insert((began + lasts, FaultEdge::Ends(index)));
        }
        let id = injection.begin(index, fault, target).await?;
        if needs_election(fault) {
            injection.watch_election(index, began);
        }
        let at = time_text(fault.at, began - window.from);
        let mut note = format!("{} replica {id} at {at}", fault.action.label());
        let remaining = window.to.saturating_duration_since(began);
        if let Some(lasts) = fault.lasts
            && lasts > remaining + LATE_THRESHOLD
        {
            note += &format!(", for {:.1}s instead of {lasts:?}", remaining.as_secs_f64());
        }
        notes.push(note);
    }
    if running {
        sleep_unless_stopped(window.to, stop).await;
    }
    let usage = match host_measurement {
        Some(measuring) => measuring.await,
        None => Some(ResourceUsage {
            cpu_s: cpu_after.unwrap_or_else(|| injection.injector.cluster.cpu_s()) - cpu_before,
            hosts: Vec::new(),
        }),
    };
    let positions = match injection.poller.take() {
        Some(poller) => poller.finish().await,
        None => Vec::new(),
    };
    // The clients' last operations are still in flight, so a killed replica stays down for now.
    for index in injection.active.clone() {
        if faults[index].action != FaultAction::Kill {
            injection.end(index).await?;
        }
    }
    let has_lost_quorum_for_good = injection.stays_without_quorum(quorum_patience, stop).await;
    let members = injection.members();
    let ids = members.iter().map(|member| member.id);
    Ok(Injected {
        usage,
        down: ids.filter(|id| injection.injector.is_down(*id)).collect(),
        members,
        has_lost_quorum_for_good,
        events: injection.injector.events,
        faults: if is_maintenance(&faults) {
            Vec::new()
        } else {
            injection.log.finish(&positions, window.from)
        },
        positions,
        notes,
    })
}

/// Whether the faults change the membership, and otherwise only restart followers. Such a run is
/// measured by its response times, and not by an outage.
fn is_maintenance(faults: &[Fault]) -> bool {
    let is_task = |fault: &Fault| match fault.action {
        FaultAction::Add => true,
        FaultAction::Replace | FaultAction::Restart => fault.to == FaultTarget::Follower,
        _ => false,
    };
    faults.iter().any(|fault| fault.action.changes_members()) && faults.iter().all(is_task)
}

/// The state of [`inject`].
struct Injection<'a> {
    driver: &'static dyn Driver,
    injector: Injector<'a>,
    poller: Option<PositionPoller>,
    /// The indexes of the faults that have not ended.
    active: BTreeSet<usize>,
    changes: MemberChanges,
    /// Each task waits until a restarted replica is ready.
    readiness_tasks: JoinSet<Ready>,
    log: FaultLog,
}

/// The moment at which a restarted replica served again.
struct Ready {
    id: NodeId,
    at: Instant,
}

impl Injection<'_> {
    /// Returns the replicas that no current fault has hit, and their URLs.
    fn healthy(&self) -> (Vec<Replica>, Vec<String>) {
        let mut replicas = self.injector.running();
        replicas.retain(|replica| self.partitioned_replicas().all(|id| id != replica.id));
        let urls = replicas.iter().map(|replica| replica.url.clone()).collect();
        (replicas, urls)
    }

    /// Polls the healthy replicas in the background until one leads. Each has its own loop, so that
    /// a slow response delays no other.
    fn watch_election(&mut self, index: usize, fault_at: Instant) {
        let (candidates, urls) = self.healthy();
        let polls: Vec<_> = urls
            .into_iter()
            .map(|url| Box::pin(wait_until_leads(self.driver, url, fault_at)))
            .collect();
        if polls.is_empty() {
            return;
        }
        let ids = candidates.iter().map(|replica| replica.id).collect();
        self.log.watch_election(index, ids, async move {
            select_all(polls).await;
        });
    }

    /// Waits until there is a leader, and returns the voter that then has `role`, if any has.
    async fn target(&mut self, role: FaultTarget) -> Option<NodeId> {
        let (candidates, urls) = self.healthy();
        let leader = loop {
            match self.driver.leader(&urls).await {
                Some(index) => break candidates[index].id,
                None => sleep(POLL).await,
            }
        };
        self.log.stop_watching(Some(leader));
        self.record_finished_tasks();
        let mut ids = candidates.iter().map(|replica| replica.id);
        match role {
            FaultTarget::Leader => Some(leader),
            FaultTarget::Follower => ids.find(|id| *id != leader && self.changes.is_member(*id)),
        }
    }

    /// Whether the faults have left no majority of the voters.
    fn has_lost_quorum(&mut self) -> bool {
        self.record_finished_tasks();
        let voters = self.members().len() + self.changes.open_replacements();
        let (mut healthy, _) = self.healthy();
        healthy.retain(|replica| self.changes.is_member(replica.id));
        healthy.len() * 2 <= voters
    }

    /// Whether the voters that were killed to be replaced leave no majority, even if all others run.
    /// A replacement may have been about to finish, so this waits up to `patience` for one.
    async fn stays_without_quorum(&mut self, patience: Duration, stop: &Stop) -> bool {
        let deadline = Instant::now() + patience;
        loop {
            self.record_finished_tasks();
            let replaced = self.changes.open_replacements();
            if replaced == 0 || self.members().len() > replaced || stop.is_stopped() {
                return false;
            }
            if Instant::now() >= deadline {
                return true;
            }
            sleep(POLL).await;
        }
    }

    /// Begins a fault on the replica `id`. Returns `id`, or the new replica's id if the fault only
    /// adds one.
    async fn begin(
        &mut self,
        index: usize,
        fault: &Fault,
        id: NodeId,
    ) -> Result<NodeId, FaultError> {
        let role = &fault.to.to_string();
        let began = Instant::now();
        self.active.insert(index);
        self.log.begin(index, *fault, id, began);
        match fault.action {
            FaultAction::Kill => {
                self.injector.record(EventKind::Kill, id, role);
                self.injector.kill(&[id]).await?;
            }
            FaultAction::Pause => {
                self.injector.record(EventKind::Pause, id, role);
                self.injector.pause(id).await?;
            }
            FaultAction::Restart => {
                self.injector.record(EventKind::Restart, id, role);
                self.injector.terminate(id).await?;
                self.log.end(index);
                self.start(id).await?;
            }
            FaultAction::Partition => {
                self.injector.record(EventKind::Partition, id, role);
                self.set_cuts()?;
            }
            FaultAction::Add => {
                let new_id = self.add(None)?;
                self.injector.record_at(began, EventKind::Add, new_id, "");
                self.log.begin(index, *fault, new_id, began);
                return Ok(new_id);
            }
            FaultAction::Replace => {
                self.injector.kill(&[id]).await?;
                let new_id = self.add(Some(id))?;
                self.injector
                    .record_at(began, EventKind::Replace, new_id, role);
            }
        }
        Ok(id)
    }

    /// Ends a fault: restarts or resumes the replica, or heals its links.
    async fn end(&mut self, index: usize) -> Result<(), FaultError> {
        if !self.active.remove(&index) {
            return Ok(());
        }
        let BegunFault {
            planned, replica, ..
        } = *self.log.get(index);
        match planned.action {
            FaultAction::Kill => {
                self.log.end(index);
                self.start(replica).await
            }
            FaultAction::Pause => {
                self.log.end(index);
                self.injector.resume(replica).await
            }
            FaultAction::Partition => {
                self.log.end(index);
                self.injector.record(EventKind::Mend, replica, "");
                self.set_cuts()
            }
            _ => Ok(()),
        }
    }

    /// Returns the replicas that a partition has cut off.
    fn partitioned_replicas(&self) -> impl Iterator<Item = NodeId> {
        self.active
            .iter()
            .map(|index| self.log.get(*index))
            .filter(|fault| fault.planned.action == FaultAction::Partition)
            .map(|fault| fault.replica)
    }

    /// Silently drops all traffic of the partitioned replicas, and heals the other links.
    fn set_cuts(&mut self) -> Result<(), FaultError> {
        let replicas = self.injector.cluster.replicas();
        let all: Vec<NodeId> = replicas.iter().map(|replica| replica.id).collect();
        let cuts = both_ways(&all, |a, b| {
            self.partitioned_replicas().any(|id| id == a || id == b)
        });
        let silent = LinkFault::cut(LinkCut::Silent);
        self.injector
            .set_links(cuts.into_iter().map(|link| (link, silent)))
    }

    /// Starts a new replica, and lets it join in the place of `replaced`, if there is one.
    fn add(&mut self, replaced: Option<NodeId>) -> Result<NodeId, FaultError> {
        let others = self.injector.cluster.urls();
        let replica = self.injector.cluster.add().map_err(FaultError::Add)?;
        let admitted = self.driver.admit(&others, &replica, replaced);
        let admitted = admitted.ok_or(FaultError::FixedMembers)?;
        if let Some(poller) = &mut self.poller {
            poller.add(replica.clone());
        }
        let mut replicas = self.injector.cluster.replicas().into_iter();
        let predecessor = replicas.find(|other| Some(other.id) == replaced);
        self.changes.begin(&replica, predecessor, admitted);
        Ok(replica.id)
    }

    /// Starts a replica again, and notes when it serves.
    async fn start(&mut self, id: NodeId) -> Result<(), FaultError> {
        self.injector.start(id).await?;
        let mut replicas = self.injector.cluster.replicas().into_iter();
        let url = replicas
            .find(|replica| replica.id == id)
            .expect("it was started")
            .url;
        let driver = self.driver;
        self.readiness_tasks.spawn(async move {
            while !driver.serves(&url).await {
                sleep(POLL).await;
            }
            Ready {
                id,
                at: Instant::now(),
            }
        });
        Ok(())
    }

    /// Records the replicas that have become voters or ready since the last call.
    fn record_finished_tasks(&mut self) {
        // ⚠ Reports recognize the coarser times of earlier versions by their empty detail.
        let resolution = format!("{} ms", MAX_JOIN_PAUSE.as_millis());
        for Vote { id, at } in self.changes.take_votes() {
            self.injector
                .record_at(at, EventKind::Vote, id, &resolution);
        }
        while let Some(Ok(Ready { id, at })) = self.readiness_tasks.try_join_next() {
            self.injector.record_at(at, EventKind::Ready, id, "");
        }
    }

    /// Returns the replicas that have all messages, or will have them soon.
    fn members(&self) -> Vec<Replica> {
        let mut members = self.injector.cluster.replicas();
        members.retain(|replica| self.changes.is_member(replica.id));
        members
    }
}

/// Polls a replica until it says that it leads.
async fn wait_until_leads(driver: &'static dyn Driver, url: String, fault_at: Instant) {
    while driver.leader(std::slice::from_ref(&url)).await.is_none() {
        // Back off: a short fault causes no election, and the polls must not load the cluster.
        sleep(POLL + fault_at.elapsed() / 50).await;
    }
}

/// Formats a fault's start time, with the actual time if it was late.
fn time_text(planned: Duration, actual: Duration) -> String {
    if actual < planned + LATE_THRESHOLD {
        return format!("{planned:?}");
    }
    format!("{:.1}s instead of {planned:?}", actual.as_secs_f64())
}

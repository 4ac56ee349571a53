//! Carries out a workload's faults during the load, and measures the cluster's processor time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use telegraft_cluster::local::{LinkCut, LinkFault, Replica};
use telegraft_cluster::raft::NodeId;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

use super::{FaultError, Injector};
use crate::driver::Driver;
use crate::engine::Stop;
use crate::engine::recorder::Window;
use crate::launch::Launcher;
use crate::results::{EventKind, EventRow};
use crate::workload::{Fault, FaultAction, FaultTarget};

/// How long a fault waits until a leader is known, beyond the longest election timeout. There is one at once, unless the
/// last fault has just hit it.
const FIND_LEADER: Duration = Duration::from_secs(5);
/// How often to ask who leads, or whether a replica that was started again serves.
const POLL: Duration = Duration::from_millis(10);

/// What happened to the cluster during the load.
#[derive(Debug)]
pub(crate) struct Steered {
    /// The processor time of the cluster's processes in the window, in seconds.
    pub(crate) cluster_cpu_s: f64,
    /// When faults hit replicas, each with the time of the next fault or the window's end.
    pub(crate) hits: Vec<(Instant, Instant)>,
    /// The replicas that are down. They have to be restarted before the audit.
    pub(crate) down: Vec<NodeId>,
    /// The replicas that have all messages, or will have them soon.
    pub(crate) members: Vec<Replica>,
    /// The faults and their ends.
    pub(crate) events: Vec<EventRow>,
    /// The faults as text for the user.
    pub(crate) notes: Vec<String>,
}

/// Waits until `moment`. Returns false if the load is stopped first.
async fn reached(moment: Instant, stop: &Stop) -> bool {
    stop.unless_stopped(sleep_until(moment)).await.is_some()
}

/// The beginning or the end of a fault, by the fault's index.
#[derive(Clone, Copy, Debug)]
enum Turn {
    Begins(usize),
    Ends(usize),
}

/// Returns the beginnings and ends of all faults in order, each with its time in the window.
fn turns(faults: &[Fault]) -> Vec<(Duration, Turn)> {
    let mut turns = Vec::new();
    for (nth, fault) in faults.iter().enumerate() {
        turns.push((fault.at, Turn::Begins(nth)));
        if let Some(lasts) = fault.lasts {
            turns.push((fault.at + lasts, Turn::Ends(nth)));
        }
    }
    turns.sort_by_key(|(at, _)| *at);
    turns
}

/// Carries the faults out at their times in the window, and measures the processor time until the
/// window ends or the load is stopped.
///
/// # Errors
/// When a fault cannot be carried out.
pub(crate) async fn steer(
    driver: &'static dyn Driver,
    cluster: &mut dyn Launcher,
    run_id: &str,
    window: Window,
    faults: &[Fault],
    stop: &Stop,
) -> Result<Steered, FaultError> {
    let mut running = reached(window.from, stop).await;
    let cpu_before = cluster.cpu_s();
    let mut steering = Steering {
        driver,
        injector: Injector::new(cluster, run_id, window.from),
        current: BTreeMap::new(),
        outsiders: BTreeSet::new(),
        waiting: JoinSet::new(),
    };
    let (mut moments, mut notes) = (Vec::new(), Vec::new());
    // With a new replica, the events are about response times, and not about the time without a write.
    let changes_members = faults.iter().any(|fault| fault.action.changes_members());
    for (at, turn) in turns(faults) {
        // A fault that would end after the window ends with it.
        let moment = (window.from + at).min(window.to);
        running = running && reached(moment, stop).await;
        if !running {
            break;
        }
        match turn {
            Turn::Begins(nth) => {
                let fault = &faults[nth];
                if !changes_members {
                    moments.push(Instant::now());
                }
                let Some(target) = stop.unless_stopped(steering.target(fault.to)).await else {
                    break;
                };
                let id = steering.begin(nth, fault, target?).await?;
                notes.push(format!("{} replica {id} at {at:?}", verb(fault.action)));
            }
            Turn::Ends(nth) => steering.end(nth).await?,
        }
    }
    if running {
        reached(window.to, stop).await;
    }
    let ended_at = Instant::now().clamp(window.from, window.to);
    let cluster_cpu_s = steering.injector.cluster.cpu_s() - cpu_before;
    // The clients' last operations go on, so a killed replica stays down for now.
    for (nth, (action, _)) in steering.current.clone() {
        if action != FaultAction::Kill {
            steering.end(nth).await?;
        }
    }
    let members = steering.members();
    let ids = members.iter().map(|member| member.id);
    let ends = moments.iter().skip(1).copied().chain([ended_at]);
    Ok(Steered {
        cluster_cpu_s,
        hits: moments.iter().copied().zip(ends).collect(),
        down: ids.filter(|id| steering.injector.is_down(*id)).collect(),
        members,
        events: steering.injector.events,
        notes,
    })
}

/// A cluster with the faults that go on.
struct Steering<'a> {
    driver: &'static dyn Driver,
    injector: Injector<'a>,
    /// The faults that have not ended, by their indexes, each with the replica that it has hit.
    current: BTreeMap<usize, (FaultAction, NodeId)>,
    /// The replicas that others have replaced, and new ones that do not vote yet.
    outsiders: BTreeSet<NodeId>,
    /// Wait for a replica that joins, or that is started again. Each returns its event.
    waiting: JoinSet<(Instant, EventKind, NodeId)>,
}

impl Steering<'_> {
    /// Finds the replica that has a role now.
    async fn target(&self, role: FaultTarget) -> Result<NodeId, FaultError> {
        let mut candidates = self.injector.running();
        let is_cut_off = |id| self.cut_off().any(|cut_off| cut_off == id);
        candidates.retain(|each| !is_cut_off(each.id));
        let urls: Vec<String> = candidates.iter().map(|each| each.url.clone()).collect();
        let election = self.driver.election_timeout().map(|range| *range.end());
        let deadline = Instant::now() + FIND_LEADER + election.unwrap_or_default();
        let leader = loop {
            match self.driver.leader(&urls).await {
                Some(nth) => break candidates[nth].id,
                None if Instant::now() >= deadline => return Err(FaultError::NoLeader),
                None => sleep(POLL).await,
            }
        };
        let mut ids = candidates.iter().map(|each| each.id);
        match role {
            FaultTarget::Leader => Ok(leader),
            FaultTarget::Follower => ids
                .find(|id| *id != leader && !self.outsiders.contains(id))
                .ok_or(FaultError::NoFollower),
        }
    }

    /// Begins a fault on the replica `id`. Returns that one, or the new one if the fault only adds a replica.
    async fn begin(&mut self, nth: usize, fault: &Fault, id: NodeId) -> Result<NodeId, FaultError> {
        let role = name(fault.to);
        let began = Instant::now();
        self.current.insert(nth, (fault.action, id));
        match fault.action {
            FaultAction::Kill => {
                self.injector.record(EventKind::Kill, id, role);
                self.injector.kill(id).await?;
            }
            FaultAction::Pause => {
                self.injector.record(EventKind::Pause, id, role);
                self.injector.pause(id).await?;
            }
            FaultAction::Restart => {
                self.injector.record(EventKind::Restart, id, role);
                self.injector.terminate(id).await?;
                self.start(id).await?;
            }
            FaultAction::Partition => {
                self.injector.record(EventKind::Partition, id, role);
                self.set_cuts()?;
            }
            FaultAction::Add => {
                let added = self.add(None)?;
                self.injector.record_at(began, EventKind::Add, added, "");
                return Ok(added);
            }
            FaultAction::Replace => {
                self.injector.kill(id).await?;
                self.outsiders.insert(id);
                let added = self.add(Some(id))?;
                self.injector
                    .record_at(began, EventKind::Replace, added, role);
            }
        }
        Ok(id)
    }

    /// Ends a fault: starts the replica again, lets it go on, or mends its links.
    async fn end(&mut self, nth: usize) -> Result<(), FaultError> {
        match self.current.remove(&nth) {
            Some((FaultAction::Kill, id)) => self.start(id).await,
            Some((FaultAction::Pause, id)) => self.injector.resume(id).await,
            Some((FaultAction::Partition, id)) => {
                self.injector.record(EventKind::Mend, id, "");
                self.set_cuts()
            }
            _ => Ok(()),
        }
    }

    /// Returns the replicas that a partition has cut off.
    fn cut_off(&self) -> impl Iterator<Item = NodeId> {
        let current = self.current.values();
        current.filter_map(|(action, id)| (*action == FaultAction::Partition).then_some(*id))
    }

    /// Cuts all links of the replicas that are cut off, without an error at either end, and mends the others.
    fn set_cuts(&mut self) -> Result<(), FaultError> {
        let mut cuts = Vec::new();
        for id in self.cut_off() {
            for other in self.injector.cluster.replicas() {
                if other.id != id {
                    cuts.extend([(id, other.id), (other.id, id)]);
                }
            }
        }
        let silent = LinkFault::cut(LinkCut::Silent);
        self.injector
            .set_links(cuts.into_iter().map(|link| (link, silent)))
    }

    /// Starts a new replica, and lets it join in the place of `replaced`, if there is one.
    fn add(&mut self, replaced: Option<NodeId>) -> Result<NodeId, FaultError> {
        let others = self.injector.cluster.urls();
        let replica = self.injector.cluster.add().map_err(FaultError::Add)?;
        let admitted = self.driver.admit(&others, &replica, replaced);
        self.outsiders.insert(replica.id);
        self.waiting.spawn(async move {
            admitted.await;
            (Instant::now(), EventKind::Vote, replica.id)
        });
        Ok(replica.id)
    }

    /// Starts a replica again, and notes when it serves.
    async fn start(&mut self, id: NodeId) -> Result<(), FaultError> {
        self.injector.start(id).await?;
        let mut replicas = self.injector.cluster.replicas().into_iter();
        let url = replicas
            .find(|each| each.id == id)
            .expect("it was started")
            .url;
        let driver = self.driver;
        self.waiting.spawn(async move {
            while !driver.serves(&url).await {
                sleep(POLL).await;
            }
            (Instant::now(), EventKind::Ready, id)
        });
        Ok(())
    }

    /// Returns the replicas that have all messages, or will have them soon.
    fn members(&mut self) -> Vec<Replica> {
        while let Some(Ok((at, kind, id))) = self.waiting.try_join_next() {
            if kind == EventKind::Vote {
                self.outsiders.remove(&id);
            }
            self.injector.record_at(at, kind, id, "");
        }
        let mut members = self.injector.cluster.replicas();
        members.retain(|each| !self.outsiders.contains(&each.id));
        members
    }
}

fn verb(action: FaultAction) -> &'static str {
    match action {
        FaultAction::Kill => "kill -9 of",
        FaultAction::Pause => "SIGSTOP of",
        FaultAction::Restart => "restart of",
        FaultAction::Partition => "partition of",
        FaultAction::Add => "new",
        FaultAction::Replace => "replacement of",
    }
}

fn name(target: FaultTarget) -> &'static str {
    match target {
        FaultTarget::Leader => "leader",
        FaultTarget::Follower => "follower",
    }
}

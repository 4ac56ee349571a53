//! A simulated cluster: machines with disks, and the nodes that run on them.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use telegraft_cluster::env::{Env, Observer};
use telegraft_cluster::log::Durability;
use telegraft_cluster::node::{self, Advertise, Node, Settings};
use telegraft_cluster::raft::{Configuration, Members, NodeId};
use telegraft_cluster::testbed::sim::{Cut, LinkFaults, SimDisk, SimNetwork, SimNode};
use telegraft_cluster::time::Time;
use tokio::sync::{RwLock, RwLockReadGuard, RwLockWriteGuard};
use tokio::time::sleep;

use crate::data_dir::{DATA_DIR, waits_for_refill};
use crate::judge::Judge;
use crate::plan::{Plan, THREE};
use crate::rule::Rule;
use crate::sometimes::Situation;

/// How long a process that stopped with an error stays down before it is restarted.
const DOWN_AFTER_FAILURE: Duration = Duration::from_millis(700);
/// How long a node that starts again with its leader's checkpoint is down.
const PAUSE_BEFORE_NEXT_START: Duration = Duration::from_millis(10);
/// The interval at which a node that was stopped inside a poll is checked.
const STOP_CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// How many starts of a node may fail in a row.
const MAX_FAILED_STARTS: u32 = 200;

/// The words with which a node says that it was emptied.
const EMPTIED: &str = "lost its data directory";

/// How a node goes down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Down {
    /// The process is killed (SIGKILL): everything that it has written stays.
    Killed,
    /// The machine loses power: whatever was not synced may be lost.
    Power,
}

/// The cluster and its machines. Clones are handles to the same one.
#[derive(Clone, Debug)]
pub(crate) struct World(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    plan: Plan,
    network: SimNetwork,
    judge: Judge,
    /// The first members.
    members: Configuration,
    machines: Mutex<BTreeMap<NodeId, Machine>>,
    links: Mutex<Links>,
    /// Each fault shares this lock while it is in force. A mistake that must be alone takes all of it.
    turns: RwLock<()>,
    /// Each open request to remove a member has a clone of this.
    removals: Arc<()>,
    /// Each mistake that is under way has a clone of this.
    mistakes: Arc<()>,
    /// The node from which the cluster was recovered.
    survivor: OnceLock<NodeId>,
    /// The nodes that have caught up, and that no fault can hinder now.
    must_serve: Mutex<Vec<NodeId>>,
}

/// The faults of each link, with the number of the plan's fault that caused them. A link is whole
/// when it has none.
#[derive(Debug, Default)]
struct Links {
    cuts: BTreeMap<(NodeId, NodeId), Vec<(usize, Cut)>>,
    frames: BTreeMap<(NodeId, NodeId), Vec<(usize, LinkFaults)>>,
}

/// A machine. Its disk outlives the node's process.
#[derive(Debug)]
struct Machine {
    disk: Arc<SimDisk>,
    /// The clocks and the process, over all restarts.
    sim: SimNode,
    /// The number of starts so far.
    lives: u32,
    up: Option<Up>,
    /// The number of faults that keep the node down.
    holds: u32,
    /// The number of faults that keep the process paused.
    pauses: u32,
    /// The number of faults that will stop the process inside a poll, at a moment that is not known
    /// in advance.
    stops: u32,
    /// Whether the node never comes back.
    lost: bool,
    /// Whether the node is just starting.
    starting: bool,
    /// The number of failed starts in a row.
    failed_starts: u32,
    /// Counts events that may have kept the node from answering.
    disturbances: u64,
    /// Whether the original disk was replaced by an empty one.
    wiped: bool,
    /// The longest time of a write, by the faults that slow the disk.
    slow: Vec<(usize, Duration)>,
    /// The capacity of the disk in bytes, by the faults that limit it.
    full: Vec<(usize, u64)>,
    /// The drift of the clock, by the faults that cause it.
    drifts: Vec<(usize, i64)>,
}

/// A running node.
#[derive(Clone, Debug)]
pub(crate) struct Up {
    /// The node's handle.
    pub(crate) node: Node,
    /// The node's simulated process and clocks.
    pub(crate) sim: SimNode,
    /// The number of the node's start, from 1.
    pub(crate) life: u32,
}

impl World {
    /// Creates the machines for a plan. No node runs yet.
    pub(crate) fn new(plan: &Plan, judge: Judge) -> World {
        let members = Configuration {
            voters: (1..=plan.first_members())
                .map(|id| (id, address(id)))
                .collect(),
            learners: BTreeMap::new(),
        };
        let network = SimNetwork::new(plan.seed, plan.latency);
        let machine = |id| {
            // Monotonic clocks of different machines cannot be compared.
            let origin = Time::from_millis(1_000_000 * id);
            let sim = SimNode::new(plan.seed.wrapping_mul(31).wrapping_add(id), origin);
            sim.set_write_latency(plan.write_latency);
            network.attach(id, &sim);
            let disk = SimDisk::new();
            disk.set_capacity(plan.disk_bytes);
            let machine = Machine {
                disk: Arc::new(disk),
                sim,
                lives: 0,
                up: None,
                holds: 0,
                pauses: 0,
                stops: 0,
                lost: false,
                starting: false,
                failed_starts: 0,
                disturbances: 0,
                wiped: false,
                slow: Vec::new(),
                full: Vec::new(),
                drifts: Vec::new(),
            };
            (id, machine)
        };
        let machines = (1..=plan.nodes).map(machine).collect();
        World(Arc::new(Inner {
            judge,
            members,
            machines: Mutex::new(machines),
            network,
            links: Mutex::default(),
            turns: RwLock::default(),
            removals: Arc::default(),
            mistakes: Arc::default(),
            survivor: OnceLock::new(),
            must_serve: Mutex::default(),
            plan: plan.clone(),
        }))
    }

    /// Returns the plan.
    pub(crate) fn plan(&self) -> &Plan {
        &self.0.plan
    }

    /// Returns the judge.
    pub(crate) fn judge(&self) -> &Judge {
        &self.0.judge
    }

    /// Returns the network.
    pub(crate) fn network(&self) -> &SimNetwork {
        &self.0.network
    }

    fn machines(&self) -> MutexGuard<'_, BTreeMap<NodeId, Machine>> {
        let machines = self.0.machines.lock();
        machines.unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    fn with<T>(&self, id: NodeId, act: impl FnOnce(&mut Machine) -> T) -> T {
        act(self
            .machines()
            .get_mut(&id)
            .expect("every node has a machine"))
    }

    /// Returns a node's disk.
    pub(crate) fn disk(&self, id: NodeId) -> Arc<SimDisk> {
        self.with(id, |machine| Arc::clone(&machine.disk))
    }

    /// Returns a node if it is running.
    pub(crate) fn up(&self, id: NodeId) -> Option<Up> {
        self.with(id, |machine| machine.up.clone())
    }

    /// Returns a node if it is running and clients reach it. They do not reach another cluster: the old side after
    /// `recover`, or the only first member after it was emptied, which cannot know that before a peer tells it.
    pub(crate) fn serving(&self, id: NodeId) -> Option<Up> {
        self.up(id)
            .filter(|_| !self.is_left_behind(id) && !self.is_second_cluster(id))
    }

    fn is_second_cluster(&self, id: NodeId) -> bool {
        self.0.members.voters.keys().eq([&id]) && self.with(id, |machine| machine.wiped)
    }

    /// Returns the node from which the cluster was recovered.
    pub(crate) fn survivor(&self) -> Option<NodeId> {
        self.0.survivor.get().copied()
    }

    /// Whether the cluster was recovered from another node.
    pub(crate) fn is_left_behind(&self, id: NodeId) -> bool {
        self.survivor().is_some_and(|survivor| survivor != id)
    }

    /// Notes that `recover` has made a stopped node the only member. Of the others, only the sound ones come back.
    pub(crate) fn recovered(&self, id: NodeId) {
        for other in self.not_lost().into_iter().filter(|id| !self.is_sound(*id)) {
            self.lose(other, "the cluster was recovered without it");
        }
        self.0.survivor.set(id).expect("a plan recovers once");
        self.0.judge.recovered(id);
    }

    /// Waits until a fault may begin. No mistake is alone until the guard is dropped.
    pub(crate) async fn beside_other_faults(&self) -> RwLockReadGuard<'_, ()> {
        self.0.turns.read().await
    }

    /// Waits until the faults in force have ended. No other one begins until the guard is dropped.
    pub(crate) async fn without_other_faults(&self) -> RwLockWriteGuard<'_, ()> {
        self.0.turns.write().await
    }

    /// Notes that a mistake is under way, until the guard is dropped.
    pub(crate) fn begin_mistake(&self) -> Arc<()> {
        if Arc::strong_count(&self.0.mistakes) > 1 {
            self.0.judge.saw(Situation::MistakesOverlapped);
        }
        Arc::clone(&self.0.mistakes)
    }

    /// Returns all running nodes.
    pub(crate) fn all_up(&self) -> Vec<(NodeId, Up)> {
        let machines = self.machines();
        let up = machines.iter();
        up.filter_map(|(id, machine)| Some((*id, machine.up.clone()?)))
            .collect()
    }

    /// Returns the nodes that are not lost for good.
    pub(crate) fn not_lost(&self) -> Vec<NodeId> {
        let machines = self.machines();
        let alive = machines.iter().filter(|(_, machine)| !machine.lost);
        alive.map(|(id, _)| *id).collect()
    }

    /// Returns the nodes with an emptied disk that are not out for good yet.
    pub(crate) fn emptied(&self) -> Vec<NodeId> {
        let mut nodes = self.not_lost();
        nodes.retain(|id| self.with(*id, |machine| machine.wiped));
        nodes
    }

    /// Whether a node is or was a member.
    pub(crate) fn has_been_member(&self, id: NodeId) -> bool {
        let later = self.0.judge.facts(|facts| {
            let mut changes = facts.changes.iter();
            changes.any(|(_, members)| members.all().contains_key(&id))
        });
        later || self.0.members.voters.contains_key(&id)
    }

    /// Returns the leader of the latest term and the members that it knows.
    pub(crate) fn leader(&self) -> Option<(NodeId, Members)> {
        self.0.judge.facts(|facts| {
            let leaders = facts.nodes.iter().filter(|(_, observed)| observed.leads());
            let (id, leader) = leaders.max_by_key(|(_, observed)| observed.term)?;
            Some((*id, leader.members().clone()))
        })
    }

    /// Returns the members that must serve once all faults have ended.
    pub(crate) fn members(&self) -> Vec<NodeId> {
        let mut members = self.not_lost();
        members.retain(|id| !self.is_left_behind(*id) && !self.is_diverged(*id));
        if let Some((_, known)) = self.leader() {
            let all = known.all();
            members.retain(|id| all.contains_key(id));
        }
        members
    }

    /// Says which nodes have caught up, and are safe from all faults from now on.
    pub(crate) fn set_must_serve(&self, nodes: Vec<NodeId>) {
        *self.0.must_serve.lock().expect("no holder panics") = nodes;
    }

    /// Whether a node has no reason to fall behind.
    pub(crate) fn must_serve(&self, id: NodeId) -> bool {
        let nodes = self.0.must_serve.lock().expect("no holder panics");
        nodes.contains(&id)
    }

    /// Returns how many events may have kept the node from answering, and whether it may be stopped
    /// now.
    pub(crate) fn disturbances(&self, id: NodeId) -> (u64, bool) {
        self.with(id, |machine| {
            let may_be_stopped = machine.pauses > 0 || machine.stops > 0;
            (machine.disturbances, may_be_stopped)
        })
    }

    /// Stops a node in the middle of a step, and waits until it continues. Returns whether it was
    /// stopped.
    pub(crate) async fn stop_inside(&self, id: NodeId, reads: u32, length: Duration) -> bool {
        let sim = self.with(id, |machine| {
            machine.stops += 1;
            machine.disturbances += 1;
            machine.sim.clone()
        });
        sim.stop_inside(reads, length);
        let mut was_stopped = false;
        loop {
            let ahead = sim.stop_is_ahead();
            was_stopped |= !ahead && sim.is_paused();
            if !ahead && !sim.is_paused() {
                break;
            }
            sleep(STOP_CHECK_INTERVAL).await;
        }
        if was_stopped {
            self.0.judge.saw(Situation::StoppedInsideAPoll);
        }
        self.with(id, |machine| {
            machine.stops -= 1;
            machine.disturbances += 1;
        });
        was_stopped
    }

    /// Notes that something may have kept the node from answering.
    pub(crate) fn disturb(&self, id: NodeId) {
        self.with(id, |machine| machine.disturbances += 1);
    }

    /// Starts a node unless something keeps it down. The first start creates the data directory.
    pub(crate) async fn start(&self, id: NodeId) {
        let prepared = self.with(id, |machine| {
            if machine.lost || machine.starting || machine.up.is_some() || machine.holds > 0 {
                return None;
            }
            machine.starting = true;
            machine.lives += 1;
            let (disk, sim) = (Arc::clone(&machine.disk), machine.sim.clone());
            // An operator who does not know better creates a new directory in place of the lost
            // one.
            let bootstrap = machine.lives == 1 || machine.wiped;
            Some((disk, sim, machine.lives, bootstrap))
        });
        let Some((disk, sim, life, bootstrap)) = prepared else {
            return;
        };
        let plan = &self.0.plan;
        let seed = plan
            .seed
            .wrapping_mul(1_000_003)
            .wrapping_add(id * 1_000 + u64::from(life));
        let refused = disk.counts().refused;
        let observer = self
            .0
            .judge
            .observer(id, life, Arc::clone(&disk), sim.clone());
        let is_observed = !self.is_left_behind(id) && !self.0.judge.is_void();
        let env = self.env(id, seed, is_observed.then_some(observer));
        let listener = self.0.network.listen(id, &address(id));
        let timeout = plan.timeouts.of(id, life);
        self.0
            .judge
            .log(|| format!("node {id} starts, life {life}, election timeout {timeout}"));
        let settings = Settings {
            bounds: plan.bounds(),
            timing: timeout.into(),
            ..self.settings(id, bootstrap)
        };
        let started = node::start(env, settings, Box::new(listener)).await;
        let up = Up {
            node: match started {
                Ok(running) => running.node,
                Err(error) => {
                    sim.crash();
                    let full = disk.counts().refused > refused;
                    self.could_not_start(id, &error, full);
                    return;
                }
            },
            sim,
            life,
        };
        self.started(id, up);
    }

    /// Returns the settings of a node.
    pub(crate) fn settings(&self, id: NodeId, bootstrap: bool) -> Settings {
        let plan = &self.0.plan;
        Settings {
            bootstrap,
            url: Advertise::Url(format!("http://node{id}")),
            mailbox: plan.mailbox,
            durability: Durability::Fsync,
            segment_bytes: plan.segment_bytes,
            background_allocation: false,
            limits: plan.limits(),
            ..Settings::new(id, "sim", self.0.members.clone(), PathBuf::from(DATA_DIR))
        }
    }

    /// Returns the environment of a process on a node's machine.
    pub(crate) fn env(&self, id: NodeId, seed: u64, observer: Option<Arc<dyn Observer>>) -> Env {
        let sim = self.with(id, |machine| machine.sim.clone());
        Env {
            clock: sim.clock(),
            disk: self.disk(id),
            transport: Arc::new(self.0.network.transport(id)),
            spawner: sim.spawner(),
            seed,
            observer,
        }
    }

    fn started(&self, id: NodeId, up: Up) {
        let lost_durable_data = self.0.judge.lost_durable_data(id);
        let downed = self.with(id, |machine| {
            machine.starting = false;
            machine.failed_starts = 0;
            machine.disturbances += 1;
            machine.up = Some(up.clone());
            machine.holds > 0
        });
        let wiped = self.with(id, |machine| machine.wiped);
        if lost_durable_data && !wiped {
            self.lose(id, "it has lost what it had promised to keep");
            return;
        }
        if downed {
            self.bring_down(id, Down::Killed, 0);
            return;
        }
        let world = self.clone();
        let life = up.life;
        drop(tokio::spawn(async move {
            let reason = up.node.failed().await;
            let starts_again = up.node.starts_again();
            drop(up);
            if starts_again {
                world.start_again(id, life, &reason);
            } else {
                world.failed(id, life, &reason);
            }
        }));
    }

    /// Whether a node still runs since the start with this number.
    fn still_runs(&self, id: NodeId, life: u32) -> bool {
        self.with(id, |machine| {
            machine.up.as_ref().is_some_and(|up| up.life == life)
        })
    }

    /// A node has stopped only to start again with its leader's checkpoint.
    fn start_again(&self, id: NodeId, life: u32, reason: &str) {
        if !self.still_runs(id, life) {
            return;
        }
        self.0
            .judge
            .log(|| format!("node {id} starts again: {reason}"));
        self.0.judge.saw(Situation::CheckpointReceived);
        self.hold(id);
        self.bring_down(id, Down::Killed, u64::from(life));
        self.release_later(id, PAUSE_BEFORE_NEXT_START);
    }

    /// A node stops with an error, and its process ends.
    fn failed(&self, id: NodeId, life: u32, reason: &str) {
        if !self.still_runs(id, life) {
            return;
        }
        self.0
            .judge
            .log(|| format!("node {id} cannot go on: {reason}"));
        // A replica may stop because it has committed entries that the majority has lost.
        if self.0.judge.is_void() {
            self.lose(id, reason);
            return;
        }
        if self.0.judge.is_damaged(id) && reason.contains("corrupt") {
            self.0.judge.saw(Situation::CorruptionRefusedRunning);
            self.lose(id, reason);
            return;
        }
        let says_emptied = reason.contains(EMPTIED);
        if says_emptied && self.with(id, |machine| machine.wiped) {
            self.0.judge.saw(Situation::EmptiedStopped);
            if self.is_second_cluster(id) {
                self.0.judge.saw(Situation::SecondClusterStopped);
            }
            self.lose(id, reason);
            return;
        }
        if says_emptied || !self.disk_failed(id) {
            let text = format!("node {id} stops, and its disk did nothing to it: {reason}");
            self.0.judge.fail(Rule::StopsWithoutCause.broken(text));
            return;
        }
        if self.disk(id).failed_sync().is_some() {
            self.0.judge.saw(Situation::FailedSyncStoppedANode);
        }
        let down = self.how_it_went_down(id);
        if down == Down::Power {
            self.0.judge.saw(Situation::PowerCutAtAnEffect);
        }
        self.hold(id);
        self.bring_down(id, down, u64::from(life));
        self.release_later(id, DOWN_AFTER_FAILURE);
    }

    /// Whether the disk has failed since the node's start: one sync, or all of it with the power.
    fn disk_failed(&self, id: NodeId) -> bool {
        let disk = self.disk(id);
        disk.failed_sync().is_some() || !disk.has_power()
    }

    /// Returns how the node went down, from whether its machine has power.
    fn how_it_went_down(&self, id: NodeId) -> Down {
        if self.disk(id).has_power() {
            Down::Killed
        } else {
            Down::Power
        }
    }

    /// A node could not start. `full` tells whether its disk had no space for something.
    fn could_not_start(&self, id: NodeId, error: &node::NodeError, full: bool) {
        let reason = &error.to_string();
        self.0
            .judge
            .log(|| format!("node {id} does not start: {reason}"));
        let (lives, tries) = self.with(id, |machine| {
            machine.starting = false;
            machine.failed_starts += 1;
            (machine.lives, machine.failed_starts)
        });
        let corrupt = reason.contains("corrupt");
        // A flipped bit in the last batch looks like a torn write, but a checkpoint can show that entries are missing.
        let lacks_entries = matches!(error, node::NodeError::Checkpoint { .. })
            && self.0.judge.lost_durable_data(id);
        if (corrupt || lacks_entries) && self.0.judge.is_damaged(id) {
            self.0.judge.saw(Situation::CorruptionRefusedAtStart);
            self.lose(id, reason);
            return;
        }
        if corrupt {
            let text =
                format!("node {id} finds its log corrupt, and nothing flipped a bit: {reason}");
            self.0
                .judge
                .fail(Rule::NoCorruptionOutOfCrashes.broken(text));
            return;
        }
        if tries > MAX_FAILED_STARTS || !full && !self.disk_failed(id) {
            let text = format!("node {id} does not start: {reason}");
            self.0.judge.fail(Rule::StartsAgain.broken(text));
            return;
        }
        let down = self.how_it_went_down(id);
        self.end_process(id, down, u64::from(lives));
        self.hold(id);
        self.release_later(id, DOWN_AFTER_FAILURE);
    }

    fn release_later(&self, id: NodeId, after: Duration) {
        let world = self.clone();
        drop(tokio::spawn(async move {
            sleep(after).await;
            world.release(id).await;
        }));
    }

    /// Takes a node down if it is running. It stays down while something holds it.
    pub(crate) fn bring_down(&self, id: NodeId, down: Down, seed: u64) {
        // A restarted node has forgotten that its state differs, and could pass it on in a checkpoint (faults.md, row 24).
        let is_contagious = self.is_diverged(id) && self.0.plan.drops_messages();
        let up = self.with(id, |machine| {
            machine.disturbances += 1;
            // A paused process has ended, and its successor is not paused.
            machine.pauses = 0;
            // A node that runs without its old directory does not come back once it is down.
            machine.lost |= (machine.wiped || is_contagious) && machine.up.is_some();
            machine.up.take()
        });
        if let Some(up) = up {
            up.sim.crash();
            self.0.judge.log(|| format!("node {id} is down ({down:?})"));
            self.0.judge.ended(id);
        }
        self.end_process(id, down, seed);
    }

    fn end_process(&self, id: NodeId, down: Down, seed: u64) {
        let disk = self.disk(id);
        match down {
            Down::Killed => disk.kill(),
            Down::Power => disk.crash(self.0.plan.seed ^ seed.rotate_left(17) ^ id),
        }
    }

    /// Keeps a node from being started.
    pub(crate) fn hold(&self, id: NodeId) {
        self.with(id, |machine| machine.holds += 1);
    }

    /// Releases a node, and starts it if nothing else holds it.
    pub(crate) async fn release(&self, id: NodeId) {
        self.with(id, |machine| machine.holds -= 1);
        self.start(id).await;
    }

    /// Kills nodes, and keeps them from being started.
    pub(crate) fn kill_and_hold(&self, ids: &[NodeId]) {
        for id in ids {
            self.hold(*id);
            self.bring_down(*id, Down::Killed, 0);
        }
    }

    /// Releases nodes, one after another.
    pub(crate) async fn release_all(&self, ids: &[NodeId]) {
        for id in ids {
            self.release(*id).await;
        }
    }

    /// Takes a node down for good.
    pub(crate) fn lose(&self, id: NodeId, why: &str) {
        self.0
            .judge
            .log(|| format!("node {id} is out for good: {why}"));
        self.0.judge.saw(Situation::NodeLostForGood);
        self.with(id, |machine| machine.lost = true);
        self.bring_down(id, Down::Killed, 0);
    }

    /// Whether a node has its own data, undamaged, and belongs to the cluster that clients use.
    pub(crate) fn is_sound(&self, id: NodeId) -> bool {
        let is_spoiled = self
            .0
            .judge
            .facts(|facts| facts.nodes[&id].damaged || facts.nodes[&id].diverged);
        let is_gone = self.with(id, |machine| machine.lost || machine.wiped);
        !is_spoiled && !is_gone && !self.is_left_behind(id)
    }

    fn is_diverged(&self, id: NodeId) -> bool {
        self.0.judge.facts(|facts| facts.nodes[&id].diverged)
    }

    /// Whether all nodes are sound.
    pub(crate) fn is_all_sound(&self) -> bool {
        (1..=self.0.plan.nodes).all(|id| self.is_sound(id))
    }

    /// Returns the number of voters that the operator keeps. It must leave a sound majority.
    pub(crate) fn least_voters(&self) -> u64 {
        if self.is_all_sound() {
            self.0.plan.least_voters
        } else {
            THREE
        }
    }

    /// Notes that the operator has asked to remove a member, until the guard is dropped.
    pub(crate) fn begin_removal(&self) -> Arc<()> {
        Arc::clone(&self.0.removals)
    }

    /// Whether a sound majority is left if one more node is lost for good.
    pub(crate) fn may_lose(&self) -> bool {
        let plan = &self.0.plan;
        let mut voters = self.0.judge.facts(|facts| {
            let first = facts.changes.is_empty().then_some(&self.0.members.voters);
            let later = facts.possible_members();
            let later =
                later.flat_map(|members| [&members.configuration.voters, &members.outgoing]);
            let sets = later.chain(first).filter(|voters| !voters.is_empty());
            sets.map(BTreeMap::len).min().unwrap_or(0) as u64
        });
        if plan.operator.is_some() {
            let is_removing = Arc::strong_count(&self.0.removals) > 1;
            voters = voters.min(if is_removing {
                plan.least_voters
            } else {
                THREE
            });
        }
        let is_missing = |id: &NodeId| !self.is_sound(*id) || waits_for_refill(&self.disk(*id));
        let missing = (1..=plan.nodes).filter(is_missing).count() as u64;
        self.survivor().is_none() && 2 * (missing + 1) < voters
    }

    /// Notes that a bit of a node's disk was flipped.
    pub(crate) fn flipped(&self, id: NodeId) {
        self.0.judge.damaged(id);
    }

    /// Replaces a stopped node's disk by an empty one.
    pub(crate) fn wipe(&self, id: NodeId) {
        self.replace_disk(id, SimDisk::new());
        self.with(id, |machine| machine.wiped = true);
        self.0.judge.lost_directory(id);
        self.0.judge.saw(Situation::DirectoryLost);
    }

    /// Copies a node's disk in one instant, like a snapshot of its volume. The faults in force are not a part of the copy.
    pub(crate) fn copy_disk(&self, id: NodeId) -> SimDisk {
        let disk = self.disk(id).fork();
        disk.kill();
        disk.disarm();
        disk.set_capacity(self.0.plan.disk_bytes);
        disk
    }

    /// Replaces a stopped node's disk.
    pub(crate) fn replace_disk(&self, id: NodeId, disk: SimDisk) {
        disk.set_capacity(self.0.plan.disk_bytes);
        self.with(id, |machine| machine.disk = Arc::new(disk));
    }

    /// Pauses a node's process.
    pub(crate) fn pause(&self, id: NodeId) {
        let up = self.with(id, |machine| {
            machine.pauses += 1;
            machine.disturbances += 1;
            machine.up.clone()
        });
        if let Some(up) = up {
            up.sim.pause();
        }
    }

    /// Continues a node's process, unless another fault still pauses it.
    pub(crate) fn resume(&self, id: NodeId) {
        let up = self.with(id, |machine| {
            machine.pauses = machine.pauses.saturating_sub(1);
            machine.disturbances += 1;
            machine.up.clone().filter(|_| machine.pauses == 0)
        });
        if let Some(up) = up {
            up.sim.resume();
        }
    }

    /// Lets a fault slow a node's disk, or ends that with none.
    pub(crate) fn slow_disk(&self, id: NodeId, fault: usize, most: Option<Duration>) {
        let (shortest, usual) = self.0.plan.write_latency;
        self.with(id, |machine| {
            machine.slow.retain(|(by, _)| *by != fault);
            machine.slow.extend(most.map(|most| (fault, most)));
            let slowest = machine.slow.iter().map(|(_, most)| *most).max();
            let latency = (shortest, slowest.unwrap_or(usual));
            machine.sim.set_write_latency(latency);
        });
    }

    /// Lets a fault limit a node's disk to this many more bytes, or ends that with none.
    pub(crate) fn full_disk(&self, id: NodeId, fault: usize, left: Option<u64>) {
        let is_limited = self.with(id, |machine| {
            machine.full.retain(|(by, _)| *by != fault);
            let used = machine.disk.used();
            machine.full.extend(left.map(|left| (fault, used + left)));
            let limits = machine.full.iter().map(|(_, bytes)| *bytes);
            let least = limits.chain(self.0.plan.disk_bytes).min();
            machine.disk.set_capacity(least);
            !machine.full.is_empty()
        });
        self.0.judge.limited(id, is_limited);
    }

    /// Lets a fault change the speed of a node's clock, also over restarts, or ends that with none.
    pub(crate) fn drift(&self, id: NodeId, fault: usize, ppm: Option<i64>) {
        self.with(id, |machine| {
            machine.drifts.retain(|(by, _)| *by != fault);
            machine.drifts.extend(ppm.map(|ppm| (fault, ppm)));
            let last = machine.drifts.last();
            machine.sim.set_drift(last.map_or(0, |(_, ppm)| *ppm));
        });
    }

    /// Lets a fault cut links, or ends that with none.
    pub(crate) fn cut(&self, fault: usize, links: &[(NodeId, NodeId)], cut: Option<Cut>) {
        let mut all = self.links();
        for link in links {
            let cuts = all.cuts.entry(*link).or_default();
            cuts.retain(|(by, _)| *by != fault);
            cuts.extend(cut.map(|cut| (fault, cut)));
            match cuts.last() {
                Some((_, cut)) => self.0.network.cut_as(link.0, link.1, *cut),
                None => self.0.network.mend_link(link.0, link.1),
            }
        }
    }

    /// Lets a fault damage the frames on links, or ends that with none.
    pub(crate) fn spoil(
        &self,
        fault: usize,
        links: &[(NodeId, NodeId)],
        faults: Option<LinkFaults>,
    ) {
        let mut all = self.links();
        for link in links {
            let frames = all.frames.entry(*link).or_default();
            frames.retain(|(by, _)| *by != fault);
            frames.extend(faults.map(|faults| (fault, faults)));
            let now = frames.last().map(|(_, faults)| *faults);
            self.0
                .network
                .set_faults(link.0, link.1, now.unwrap_or_default());
        }
    }

    /// Whether a fault cuts a link of this node, or damages its frames.
    pub(crate) fn has_damaged_link(&self, id: NodeId) -> bool {
        let links = self.links();
        let cut = links.cuts.iter().filter(|(_, by)| !by.is_empty());
        let spoiled = links.frames.iter().filter(|(_, by)| !by.is_empty());
        let mut damaged = cut
            .map(|(link, _)| link)
            .chain(spoiled.map(|(link, _)| link));
        damaged.any(|(from, to)| *from == id || *to == id)
    }

    fn links(&self) -> MutexGuard<'_, Links> {
        let links = self.0.links.lock();
        links.unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// Ends what faults have done to links, processes and disks. A node that is down starts as soon
    /// as its fault releases it.
    pub(crate) fn heal(&self) {
        self.0.network.mend();
        self.0.network.clear_faults();
        for (_, up) in self.all_up() {
            up.sim.resume();
        }
        for id in 1..=self.0.plan.nodes {
            let disk = self.disk(id);
            disk.set_capacity(self.0.plan.disk_bytes);
            disk.disarm();
            // A node whose disk is damaged must be replaced.
            if self.0.judge.is_damaged(id) && self.up(id).is_some() {
                self.lose(id, "its disk is not what it was");
            }
        }
    }
}

/// The address of a node for its peers.
pub(crate) fn address(id: NodeId) -> String {
    format!("node{id}:1")
}

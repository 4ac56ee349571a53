//! The simulated world of the cores: a clock, a network, disks, clients and faults.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::panic::{AssertUnwindSafe, catch_unwind};

use bytes::Bytes;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use telegraft_raft::time::Time;
use telegraft_raft::{
    Body, Completion, Config, Configuration, Entry, Fetch, HardState, LogIndex, Message, NodeId,
    Options, Payload, Raft, ReadContext, ReadMode, Role, SparePace,
};

use crate::schedules::disk::Disk;
use crate::schedules::judge::{Judge, Verdict, Violation, rule};
use crate::schedules::plan::{Direction, MS, Nanos, Plan};
use crate::schedules::tally::Tally;
use checkpoints::Checkpoint;

/// The most events of one schedule. Long schedules have tens of thousands.
const MAX_EVENTS: u64 = 1_000_000;
/// After the faults, the cluster must recover within this many election timeouts, plus [`HEAL_ENTRY`] for each
/// entry.
const HEAL_TIMEOUTS: u64 = 20;
/// The time to send and write a single entry.
const HEAL_ENTRY: Nanos = 8 * MS;
/// The cluster must then serve new requests within this many election timeouts.
const ANSWER_TIMEOUTS: u64 = 6;

#[derive(Debug)]
enum Input {
    Completed(Completion),
    Peer(NodeId, Message),
    Unreachable(NodeId),
    Fetched(Fetch, Vec<Entry>),
    Propose(Bytes),
    Read(ReadContext, ReadMode),
    Transfer(NodeId),
    Change(Configuration),
}

impl Input {
    /// The priority of an input in a wake-up: writes of the disk, then peers, then clients.
    fn lane(&self) -> u8 {
        match self {
            Input::Completed(_) => 0,
            Input::Peer(..) | Input::Unreachable(_) | Input::Fetched(..) => 1,
            Input::Propose(_) | Input::Read(..) | Input::Transfer(_) | Input::Change(_) => 2,
        }
    }
}

#[derive(Debug)]
enum Event {
    Arrive(NodeId, Input),
    Wake(NodeId, u32),
    Synced(NodeId, u32),
    Read(NodeId, u32, Fetch),
    Fetched(NodeId, u32, Fetch, Vec<Entry>),
    Client,
    Begin(usize),
    Restart(NodeId),
    Space(NodeId),
    IsolateNow(NodeId, Nanos),
    Change(Configuration),
    Checkpoint(NodeId, NodeId, Checkpoint),
}

/// The clock of a node, with its own origin and drift.
#[derive(Debug)]
struct Clock {
    origin: Nanos,
    ppm: i64,
    last: Time,
}

impl Clock {
    fn read(&mut self, now: Nanos) -> Time {
        self.last = self.look(now);
        self.last
    }

    fn look(&self, now: Nanos) -> Time {
        let drift = i128::from(now) * i128::from(self.ppm) / 1_000_000;
        let local = i128::from(self.origin) + i128::from(now) + drift;
        let local = Time::from_nanos(u64::try_from(local).expect("time is positive"));
        self.last.max(local)
    }

    /// The time of the world at which this clock reaches `local`.
    fn when(&self, local: Time) -> Nanos {
        let since = i128::from(local.as_nanos().saturating_sub(self.origin));
        let world = since * 1_000_000 / (1_000_000 + i128::from(self.ppm)) + 1;
        u64::try_from(world).unwrap_or(u64::MAX)
    }
}

struct Node {
    core: Option<Raft>,
    life: u32,
    clock: Clock,
    inbox: Vec<Input>,
    wake_at: Option<Nanos>,
    stopped_until: Nanos,
    grace: Option<Time>,
    slow_disk: (Nanos, Nanos),
    full_until: Nanos,
    spins: u32,
}

/// Links that are cut or slow until some time.
struct Cut {
    until: Nanos,
    /// The links, as bit `to` of element `from`.
    links: [u8; 8],
    /// How much longer messages take. `None` if none arrives.
    lag: Option<Nanos>,
}

mod checkpoints;
mod network;
mod trouble;
mod wake;

/// The state of one schedule.
pub(crate) struct World<'a> {
    plan: &'a Plan,
    now: Nanos,
    calm: bool,
    events: BTreeMap<(Nanos, u64), Event>,
    numbered: u64,
    nodes: BTreeMap<NodeId, Node>,
    disks: BTreeMap<NodeId, Disk>,
    judge: Judge,
    cuts: Vec<Cut>,
    /// The checkpoints on their way: sender and receiver.
    sending: BTreeSet<(NodeId, NodeId)>,
    bad_network_until: Nanos,
    last_append: BTreeMap<(NodeId, NodeId), Nanos>,
    network_rng: StdRng,
    disk_rng: StdRng,
    client_rng: StdRng,
    core_rng: StdRng,
    next_command: u64,
    next_read: u64,
    trace: Option<&'a mut Vec<String>>,
}

/// Runs one schedule. A panic of a core counts as a violation.
pub(crate) fn run(plan: &Plan, trace: Option<&mut Vec<String>>) -> Result<Tally, Violation> {
    catch_unwind(AssertUnwindSafe(|| {
        let mut world = World::new(plan, trace);
        world.run()?;
        Ok(world.judge.tally)
    }))
    .unwrap_or_else(|panic| {
        let words = panic
            .downcast_ref::<String>()
            .cloned()
            .or_else(|| panic.downcast_ref::<&str>().map(ToString::to_string));
        Err(Violation(format!("panic: {}", words.unwrap_or_default())))
    })
}

impl<'a> World<'a> {
    fn new(plan: &'a Plan, trace: Option<&'a mut Vec<String>>) -> Self {
        let rng = |stream| StdRng::seed_from_u64(plan.seed.wrapping_mul(8).wrapping_add(stream));
        let genesis: Vec<Entry> = (1..=plan.genesis)
            .map(|index| Entry {
                index,
                term: 1,
                payload: Payload::Command(Bytes::from(format!("genesis {index}"))),
            })
            .collect();
        let hard_state = HardState {
            term: u64::from(plan.genesis > 0),
            vote: None,
        };
        let mut judge = Judge::new(plan);
        judge.genesis(&genesis);
        let mut world = World {
            plan,
            now: 0,
            calm: false,
            events: BTreeMap::new(),
            numbered: 0,
            nodes: BTreeMap::new(),
            disks: BTreeMap::new(),
            judge,
            cuts: Vec::new(),
            sending: BTreeSet::new(),
            bad_network_until: 0,
            last_append: BTreeMap::new(),
            network_rng: rng(1),
            disk_rng: rng(2),
            client_rng: rng(3),
            core_rng: rng(4),
            next_command: 0,
            next_read: 0,
            trace,
        };
        for (id, (origin, ppm)) in (1..).zip(&plan.clocks) {
            let base = world.base(id);
            let kept = genesis[usize::try_from(base.0).expect("a few")..].to_vec();
            let members = plan.configuration.clone().into();
            let disk = Disk::new(base, members, hard_state, kept);
            world.disks.insert(id, disk);
            let node = Node {
                core: None,
                life: 0,
                clock: Clock {
                    origin: *origin,
                    ppm: *ppm,
                    last: Time::ZERO,
                },
                inbox: Vec::new(),
                wake_at: None,
                stopped_until: 0,
                grace: None,
                slow_disk: (0, 0),
                full_until: 0,
                spins: 0,
            };
            world.nodes.insert(id, node);
        }
        for id in world.ids() {
            world.start(id, plan.genesis > 0);
        }
        for (number, planned) in plan.faults.iter().enumerate() {
            world.schedule(planned.at, Event::Begin(number));
        }
        world.schedule(plan.client_gap, Event::Client);
        world
    }

    fn ids(&self) -> Vec<NodeId> {
        self.nodes.keys().copied().collect()
    }

    fn base(&self, id: NodeId) -> (LogIndex, u64) {
        let base = self.plan.bases[usize::try_from(id - 1).expect("a few")];
        (base, u64::from(base > 0))
    }

    fn schedule(&mut self, at: Nanos, event: Event) {
        self.numbered += 1;
        self.events.insert((at.max(self.now), self.numbered), event);
    }

    fn note(&mut self, words: impl FnOnce() -> String) {
        let now = self.now;
        if let Some(trace) = &mut self.trace {
            trace.push(format!("{:>10.3}ms {}", now as f64 / 1e6, words()));
        }
    }

    fn timeout(&self) -> Nanos {
        u64::try_from(self.plan.config.election_timeout.as_nanos()).expect("it is short")
    }

    /// Runs until all faults are over, and checks that the cluster recovers and serves requests.
    fn run(&mut self) -> Verdict {
        while self.now < self.plan.calm_at {
            self.step()?;
        }
        self.calm_down();
        let entries =
            self.judge.committed() + self.disks.values().map(Disk::last_index).max().unwrap_or(0);
        let until = self.now + HEAL_TIMEOUTS * self.timeout() + HEAL_ENTRY * entries;
        while !self.healed() {
            rule!(self.now < until, "not healed:\n{}", self.picture());
            self.step_for(self.timeout() / 8)?;
        }
        let until = self.now + ANSWER_TIMEOUTS * self.timeout();
        let wanted = self.judge.committed() + 1;
        for id in self.ids() {
            self.read_at(id, ReadMode::Linearizable);
            self.read_at(id, ReadMode::Lease);
        }
        while self.judge.committed() < wanted || !self.healed() {
            rule!(self.now < until, "no answers:\n{}", self.picture());
            // During a transfer of leadership, the leader refuses proposals. So propose until it commits one.
            if let Some(leader) = self.leader()
                && self.judge.committed() < wanted
            {
                self.propose_at(leader);
            }
            self.step_for(self.timeout() / 8)?;
        }
        Ok(())
    }

    fn step_for(&mut self, time: Nanos) -> Verdict {
        let until = self.now + time;
        while self
            .events
            .first_key_value()
            .is_some_and(|((at, _), _)| *at <= until)
        {
            self.step()?;
        }
        self.now = until;
        Ok(())
    }

    fn step(&mut self) -> Verdict {
        rule!(self.numbered < MAX_EVENTS, "the cores never come to rest");
        let ((at, _), event) = self.events.pop_first().expect("clocks run on");
        self.now = at;
        match event {
            Event::Arrive(id, input) => self.arrive(id, input),
            Event::Wake(id, life) => {
                let node = &self.nodes[&id];
                if node.life == life && node.wake_at == Some(at) {
                    self.wake(id)?;
                }
            }
            Event::Synced(id, life) => {
                if self.nodes[&id].life == life {
                    let completion = self.disk(id).finish();
                    self.arrive(id, Input::Completed(completion));
                    self.sync(id);
                }
            }
            Event::Read(id, life, fetch) => {
                if self.nodes[&id].life == life {
                    let mut entries =
                        self.disks[&id].read(fetch.first, fetch.last, fetch.max_bytes);
                    let mut at = self.now;
                    if !self.calm {
                        if self.disk_rng.random_bool(0.1) {
                            entries.clear();
                        }
                        // The log may change before the core gets the entries.
                        let longest = if self.disk_rng.random_bool(0.2) {
                            self.timeout() * 4
                        } else {
                            self.timeout() / 5
                        };
                        at += self.disk_rng.random_range(0..=longest);
                    }
                    self.schedule(at, Event::Fetched(id, life, fetch, entries));
                }
            }
            Event::Fetched(id, life, fetch, entries) => {
                if self.nodes[&id].life == life {
                    self.arrive(id, Input::Fetched(fetch, entries));
                }
            }
            Event::Client => self.client(),
            Event::Begin(number) => {
                if !self.calm {
                    self.fault(number)?;
                }
            }
            Event::Restart(id) => {
                if self.nodes[&id].core.is_none() {
                    self.start(id, true);
                }
            }
            Event::Space(id) => {
                self.disk(id).full = self.now < self.nodes[&id].full_until;
                self.sync(id);
            }
            Event::IsolateNow(id, lasts) => {
                if !self.calm {
                    self.isolate(id, Direction::Both, lasts);
                }
            }
            Event::Change(next) => {
                if !self.calm
                    && let Some(leader) = self.leader()
                {
                    self.arrive(leader, Input::Change(next));
                }
            }
            Event::Checkpoint(from, to, checkpoint) => self.install(from, to, checkpoint),
        }
        Ok(())
    }

    fn disk(&mut self, id: NodeId) -> &mut Disk {
        self.disks.get_mut(&id).expect("every node has one")
    }

    fn node(&mut self, id: NodeId) -> &mut Node {
        self.nodes.get_mut(&id).expect("it exists")
    }

    fn start(&mut self, id: NodeId, restarted: bool) {
        let tail = match self.disk_rng.random_range(0..4) {
            0 => 0,
            1 => usize::MAX,
            _ => {
                let all = self.disks[&id].len();
                self.disk_rng.random_range(0..=all)
            }
        };
        let restored = self.disks[&id].restored(tail, restarted);
        let seed = self.core_rng.random();
        let config = Config {
            id,
            ..self.plan.config.clone()
        };
        let now = self.now;
        let local = self.node(id).clock.read(now);
        self.note(|| {
            format!(
                "n{id} starts: {:?}, log to {} with {} in memory",
                restored.hard_state,
                restored.last_index,
                restored.tail.len()
            )
        });
        self.judge.started(id, &self.disks[&id], restarted, local);
        // In a third of the schedules, the windows adapt.
        let mut options = Options::default();
        if self.plan.seed % 30 >= 20 {
            options = options.adapt_window(1_000, config.election_timeout * 3 / 4);
        }
        // In every other schedule, followers that no majority needs get their entries later, and commits are announced.
        if self.plan.seed % 2 == 1 {
            options = options.announce_commits_after(self.plan.config.heartbeat_interval / 10);
            options = options.pace_spare_followers(SparePace {
                delay: self.plan.config.heartbeat_interval / 4,
                bytes_per_second: NonZeroU32::new(10_000),
            });
        }
        let core = Raft::with_options(config, options, restored, seed, local);
        let node = self.node(id);
        node.core = Some(core);
        self.wake_by(id, now);
    }

    fn crash(&mut self, id: NodeId, down: Nanos) {
        if self.nodes[&id].core.is_none() {
            return;
        }
        self.note(|| format!("n{id} dies"));
        self.stop(id);
        self.schedule(self.now + down, Event::Restart(id));
    }

    /// Ends a process at once. Its disk keeps what is durable.
    fn stop(&mut self, id: NodeId) {
        let node = self.nodes.get_mut(&id).expect("it exists");
        node.core = None;
        node.life += 1;
        node.inbox.clear();
        node.wake_at = None;
        node.stopped_until = 0;
        node.grace = None;
        let disk = self.disks.get_mut(&id).expect("every node has one");
        disk.crash(&mut self.disk_rng);
    }

    /// Ends all faults.
    fn calm_down(&mut self) {
        self.note(|| "calm".to_string());
        self.calm = true;
        self.cuts.clear();
        self.bad_network_until = 0;
        for id in self.ids() {
            self.disk(id).full = false;
            let now = self.now;
            let node = self.node(id);
            node.slow_disk = (0, 0);
            node.stopped_until = 0;
            if node.core.is_none() {
                self.start(id, true);
            }
            self.wake_by(id, now);
            self.sync(id);
        }
    }

    fn leader(&self) -> Option<NodeId> {
        self.nodes
            .iter()
            .filter_map(|(id, node)| Some((id, node.core.as_ref()?.status())))
            .filter(|(_, status)| status.role == Role::Leader)
            .max_by_key(|(_, status)| status.term)
            .map(|(id, _)| *id)
    }

    /// Whether all members follow one leader, have equal logs, and have committed and handed out all entries, and no
    /// read is open.
    fn healed(&self) -> bool {
        let Some(leader) = self.leader() else {
            return false;
        };
        let committed = self.judge.committed();
        let members = self.nodes.iter();
        let mut members = members.filter(|(id, _)| self.judge.is_member(**id, leader));
        members.all(|(id, node)| {
            let Some(core) = &node.core else { return false };
            let status = core.status();
            status.leader == Some(leader)
                && (status.role == Role::Leader) == (*id == leader)
                && status.serving == (*id == leader)
                && status.last_index == committed
                && status.commit_index == committed
                && status.durable_index == committed
                && self.judge.handed_out(*id) == committed
                && self.judge.open_reads(*id) == 0
                && self.judge.same_logs(*id, leader)
                && self.disks[id].is_idle()
        })
    }

    fn picture(&self) -> String {
        let mut picture = format!("committed: {}\n", self.judge.committed());
        for (id, node) in &self.nodes {
            let status = node.core.as_ref().map(Raft::status);
            picture += &format!(
                "n{id}: handed out {}, {} reads open, {status:?}\n",
                self.judge.handed_out(*id),
                self.judge.open_reads(*id)
            );
        }
        picture
    }
}

/// Describes a message briefly.
fn brief(message: &Message) -> String {
    let term = message.term;
    match &message.body {
        Body::AppendEntries {
            prev_index,
            prev_term,
            entries,
            commit,
            round,
        } => {
            let terms: Vec<String> = entries.iter().map(|entry| entry.term.to_string()).collect();
            format!(
                "AppendEntries t{term} after {prev_index}t{prev_term} [{}] commit {commit} round {round}",
                terms.join(" ")
            )
        }
        body => format!("t{term} {body:?}"),
    }
}

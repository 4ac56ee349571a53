//! A schedule, drawn from one seed: the cluster, its settings and the faults.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeSet;
use std::time::Duration;
use telegraft_raft::{Config, Configuration, NodeId};

/// Nanoseconds on the clock of the world.
pub(crate) type Nanos = u64;

/// One millisecond.
pub(crate) const MS: Nanos = 1_000_000;

/// How much faster or slower a node's clock may run, in parts per million. Real clocks stay within 200. The lease
/// of the core has a margin of 10 % for the difference of two clocks.
const DRIFT_PPM: i64 = 40_000;

/// The node that a fault hits.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Target {
    /// The leader of the newest term at that moment.
    Leader,
    /// This node.
    Node(NodeId),
}

/// Which messages of an isolated node are cut.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Direction {
    Both,
    In,
    Out,
}

/// A fault, which lasts for some time.
#[derive(Clone, Debug)]
pub(crate) enum Fault {
    /// The node is cut off from all others.
    Isolate(Target, Direction),
    /// The nodes in the mask (bit `id`) are cut off from the others.
    Split(u8),
    /// The cluster is split in two, and only this node reaches both sides.
    Bridge(NodeId),
    /// Each node reaches only its two neighbours.
    Ring,
    /// No message arrives from one node at another.
    OneLink(NodeId, NodeId),
    /// The process dies, and restarts when the fault ends.
    Crash(Target),
    /// All processes die.
    CrashAll,
    /// The process stops, while its clock continues, and resumes when the fault ends.
    Pause(Target),
    /// The process stops, and is cut off for twice as long.
    PauseAndIsolate(Target),
    /// Each write to the disk takes this much longer.
    SlowDisk(Target, Nanos),
    /// Each write to the disk takes this much longer, clients write, and the node is cut off. So its entries are
    /// superseded before they are durable.
    SlowDiskAndIsolate(Target, Nanos),
    /// The disk is full.
    FullDisk(Target),
    /// Many messages are lost, duplicated or late.
    BadNetwork,
    /// Messages to or from this node take this much longer.
    Lag(Target, Direction, Nanos),
    /// The leader transfers its leadership to this node.
    Transfer(NodeId),
    /// Clients ask the leader again and again to change the members.
    Members(Configuration),
    /// All nodes forget the entries that no follower needs, among those that responded within this time.
    Forget(Duration),
    /// The leader transfers its leadership, and is cut off after this time. Clients read from it.
    TransferAndIsolate(NodeId, Nanos),
}

/// A fault with its start and duration.
#[derive(Clone, Debug)]
pub(crate) struct Planned {
    pub(crate) at: Nanos,
    pub(crate) lasts: Nanos,
    pub(crate) fault: Fault,
}

/// One schedule.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) seed: u64,
    pub(crate) configuration: Configuration,
    /// The number of entries of term 1 that all nodes have applied at the start.
    pub(crate) genesis: u64,
    /// For each node, the index before the first entry that it keeps.
    pub(crate) bases: Vec<u64>,
    /// The configuration of every node, without its id.
    pub(crate) config: Config,
    /// For each node, the origin of its clock, and the drift in parts per million.
    pub(crate) clocks: Vec<(Nanos, i64)>,
    /// The shortest and the longest time that a message takes.
    pub(crate) latency: (Nanos, Nanos),
    /// The share of lost messages.
    pub(crate) lost: f64,
    /// The share of duplicated messages.
    pub(crate) duplicated: f64,
    /// The share of late messages.
    pub(crate) late: f64,
    /// Whether AppendEntries keep their order on a link, as on a connection.
    pub(crate) ordered: bool,
    /// The shortest and the longest time of a write with its sync.
    pub(crate) sync: (Nanos, Nanos),
    /// A wake-up handles all inputs that arrive within this time.
    pub(crate) drain: Nanos,
    /// Whether a node handles timeouts between the messages of peers and of clients. Otherwise it handles them
    /// last.
    pub(crate) prioritised: bool,
    /// How long a process that was stopped waits before it handles timeouts.
    pub(crate) grace: Option<Duration>,
    /// The mean time between requests of clients.
    pub(crate) client_gap: Nanos,
    /// The share of reads among the requests.
    pub(crate) reads: f64,
    pub(crate) faults: Vec<Planned>,
    /// When all faults end.
    pub(crate) calm_at: Nanos,
}

impl Plan {
    /// Draws the schedule of this seed. With `keep`, it has only the faults with these numbers.
    pub(crate) fn new(seed: u64, keep: Option<&BTreeSet<usize>>) -> Self {
        let rng = &mut StdRng::seed_from_u64(seed);
        let (voters, learners) = match rng.random_range(0..20) {
            0..9 => (3, 0),
            9..16 => (5, 0),
            16..18 => (3, 1),
            18 => (2, rng.random_range(0..=1)),
            _ => (1, rng.random_range(0..=1)),
        };
        // In half of the schedules, the members change, and logs lose their beginning.
        let changes = rng.random_bool(0.5);
        let members = if changes {
            (voters + learners).max(rng.random_range(3..=5))
        } else {
            voters + learners
        };
        let address = |id| (id, format!("n{id}:1"));
        let configuration = Configuration {
            voters: (1..=voters).map(address).collect(),
            learners: (voters + 1..=voters + learners).map(address).collect(),
        };
        let genesis = if rng.random_bool(0.2) {
            rng.random_range(1..=12)
        } else {
            0
        };
        let timeout = rng.random_range(60..=160) * MS;
        let pick =
            |rng: &mut StdRng, choices: &[usize]| choices[rng.random_range(0..choices.len())];
        let config = Config {
            id: 0,
            election_timeout: Duration::from_nanos(timeout),
            heartbeat_interval: Duration::from_nanos(timeout / rng.random_range(4..=10)),
            max_append_bytes: pick(rng, &[60, 150, 400, 4_000]),
            max_inflight_appends: pick(rng, &[1, 2, 4, 16]),
            max_open_bytes: pick(rng, &[300, 2_000, 20_000]),
            tail_bytes: pick(rng, &[0, 100, 600, 20_000]),
            max_pending_reads: pick(rng, &[1, 8, 64]),
        };
        let fast = rng.random_bool(0.6);
        let longest_way = if fast { 2 * MS } else { timeout / 8 };
        let sync_longest = if rng.random_bool(0.7) {
            3 * MS
        } else {
            timeout / 4
        };
        let calm_at = timeout * rng.random_range(10..=36);
        let rough = rng.random_bool(0.7);
        let mut plan = Plan {
            seed,
            configuration,
            genesis,
            bases: (0..members)
                .map(|_| rng.random_range(0..=genesis))
                .collect(),
            config,
            clocks: (0..members)
                .map(|_| {
                    (
                        rng.random_range(0..1_000_000 * MS),
                        rng.random_range(-DRIFT_PPM..=DRIFT_PPM),
                    )
                })
                .collect(),
            latency: (MS / 10, longest_way),
            lost: if rough {
                rng.random_range(0.0..0.1)
            } else {
                0.0
            },
            duplicated: if rough {
                rng.random_range(0.0..0.1)
            } else {
                0.0
            },
            late: if rough {
                rng.random_range(0.0..0.05)
            } else {
                0.0
            },
            ordered: rng.random_bool(0.5),
            sync: (MS / 5, sync_longest),
            drain: if rng.random_bool(0.5) { 0 } else { MS },
            prioritised: rng.random_bool(0.7),
            grace: rng
                .random_bool(0.5)
                .then(|| Duration::from_nanos(timeout / 10)),
            client_gap: timeout / rng.random_range(8..=24),
            reads: rng.random_range(0.2..0.6),
            faults: Vec::new(),
            calm_at,
        };
        let mut at = timeout * rng.random_range(2..=4);
        while at < calm_at {
            let fault = if changes && rng.random_bool(0.3) {
                change(rng, members, timeout)
            } else {
                plan.fault(rng, members, timeout)
            };
            let mut lasts = rng.random_range(timeout / 10..=timeout * 3);
            if matches!(fault, Fault::Crash(_)) && rng.random_bool(0.5) {
                lasts = rng.random_range(MS..=timeout / 4);
            }
            plan.faults.push(Planned { at, lasts, fault });
            at += rng.random_range(timeout / 20..=timeout * 2);
        }
        if let Some(keep) = keep {
            let mut number = 0..;
            plan.faults
                .retain(|_| number.next().is_some_and(|number| keep.contains(&number)));
        }
        plan
    }

    fn fault(&self, rng: &mut StdRng, members: u64, timeout: Nanos) -> Fault {
        let node = rng.random_range(1..=members);
        let other = rng.random_range(1..=members);
        let target = if rng.random_bool(0.5) {
            Target::Leader
        } else {
            Target::Node(node)
        };
        let direction = [Direction::Both, Direction::In, Direction::Out][rng.random_range(0..3)];
        match rng.random_range(0..30) {
            0..3 => Fault::Isolate(target, direction),
            3..5 => Fault::Split(rng.random()),
            5 => Fault::Bridge(node),
            6 => Fault::Ring,
            7 => Fault::OneLink(node, other),
            8..12 => Fault::Crash(target),
            12 => Fault::CrashAll,
            13 => Fault::Pause(target),
            14..17 => Fault::PauseAndIsolate(target),
            17..20 => Fault::SlowDisk(target, rng.random_range(timeout / 4..=timeout * 2)),
            20..22 => Fault::SlowDiskAndIsolate(
                Target::Leader,
                rng.random_range(timeout * 2..=timeout * 5),
            ),
            22..24 => Fault::FullDisk(target),
            24 => Fault::BadNetwork,
            25..27 => Fault::Lag(target, direction, rng.random_range(timeout / 4..=timeout)),
            27 => Fault::Transfer(node),
            _ => Fault::TransferAndIsolate(node, rng.random_range(0..=timeout / 8)),
        }
    }
}

/// Draws a change of members, or a moment to forget old entries.
fn change(rng: &mut StdRng, members: u64, timeout: Nanos) -> Fault {
    if rng.random_bool(0.4) {
        let follower_timeout = timeout * rng.random_range(0..=3);
        return Fault::Forget(Duration::from_nanos(follower_timeout));
    }
    let mut next = Configuration::default();
    let first = rng.random_range(1..=members);
    for id in 1..=members {
        let address = format!("n{id}:1");
        match rng.random_range(0..6) {
            0..4 => next.voters.insert(id, address),
            _ if id == first => next.voters.insert(id, address),
            4 => next.learners.insert(id, address),
            _ => None,
        };
    }
    Fault::Members(next)
}

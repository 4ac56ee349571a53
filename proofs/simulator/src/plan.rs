//! The plan of a run: everything that a seed decides. A plan can be made smaller.

use std::num::NonZeroUsize;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use telegraft_cluster::chat::SessionLimits;
use telegraft_cluster::node::{Bounds, Limits, Mailbox, Retention};
use telegraft_cluster::testbed::sim::Cut;
use telegraft_types::{DEFAULT_MAILBOX_SIZE, MAX_BATCH};

use crate::fault::{Disks, Fault, Shape, Target};
use crate::overload::Overload;
use crate::scenario;
use crate::timeouts::Timeouts;

/// The least length of a run, in virtual time. It also goes on until the clients have done
/// [`OPERATIONS`].
const LENGTH: Duration = Duration::from_secs(30);
/// The least number of operations of all clients together.
const OPERATIONS: u64 = 2_000;
/// The least number of voters that can do without one of them. A cluster whose members change begins with so many and
/// keeps them, unless its scenario has fewer.
pub(crate) const THREE: u64 = 3;
/// The time of the first fault: late enough that there is something to break.
const FIRST_FAULT: Duration = Duration::from_millis(700);

/// One fault of a plan.
#[derive(Clone, Debug, PartialEq)]
pub struct Due {
    /// When the fault begins.
    pub at: Duration,
    /// How long the fault lasts.
    pub length: Duration,
    /// The fault.
    pub fault: Fault,
    /// The seed for random choices while the fault is carried out, such as the node it hits.
    pub seed: u64,
}

/// One client of a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientPlan {
    /// The client's number. The ids of its messages contain it.
    pub number: usize,
    /// The seed for the client's operations.
    pub seed: u64,
    /// The longest pause between two operations.
    pub max_pause: Duration,
    /// The client stops after this many operations; 0 for no limit.
    pub max_operations: u64,
}

/// The plan of a run.
#[derive(Clone, Debug, PartialEq)]
pub struct Plan {
    /// The seed.
    pub seed: u64,
    /// The number of nodes.
    pub nodes: u64,
    /// The kind of mailbox that the nodes use.
    pub mailbox: Mailbox,
    /// The most messages that an actor takes at once.
    pub batch: usize,
    /// The most requests in a mailbox.
    pub mailbox_size: usize,
    /// The most open proposals of a leader, in bytes; none for the default.
    pub open_bytes: Option<usize>,
    /// The election timeouts of the nodes.
    pub timeouts: Timeouts,
    /// The size of a log segment, in bytes.
    pub segment_bytes: u64,
    /// The newest entries that the consensus core keeps for followers that are a little behind, in
    /// bytes.
    pub raft_tail_bytes: usize,
    /// The newest entries that the applier keeps to answer reads from, in bytes.
    pub applier_tail_bytes: usize,
    /// The least number of entries between two checkpoints of a node.
    pub checkpoint_entries: u64,
    /// The number of messages that the cluster keeps; none for all.
    pub retain_messages: Option<u64>,
    /// How much of its log the cluster keeps, in bytes; none for all.
    pub retain_bytes: Option<u64>,
    /// The size of each disk, in bytes; none for no limit.
    pub disk_bytes: Option<u64>,
    /// How long a leader keeps dropped entries for a follower without progress.
    pub follower_timeout: Duration,
    /// The number of outcomes that a session remembers.
    pub window: u64,
    /// The most sessions that may be open.
    pub sessions: usize,
    /// An idle session expires after this many entries.
    pub idle_entries: u64,
    /// The shortest and the longest delay of a frame.
    pub latency: (Duration, Duration),
    /// The shortest and the longest time of a write to disk.
    pub write_latency: (Duration, Duration),
    /// The seed of the operator who changes the members. None if they stay the same.
    pub operator: Option<u64>,
    /// The number of voters with which the operator's cluster begins.
    pub first_voters: u64,
    /// The operator adds voters up to this number, and removes none below it.
    pub least_voters: u64,
    /// The clients.
    pub clients: Vec<ClientPlan>,
    /// The faults, in the order of their times.
    pub faults: Vec<Due>,
    /// The faults of the siege, which follows the others and spares a majority. Their times count from its beginning.
    pub siege: Vec<Due>,
    /// Whether a client sends a burst after all faults have ended.
    pub has_burst: bool,
    /// The bytes a millisecond of thin links, which a client fills after all faults have ended.
    pub thin_links: Option<NonZeroUsize>,
    /// The overload that follows the end of all faults.
    pub overload: Option<Overload>,
    /// The bytes a millisecond to which the leader's links slow after all faults have ended.
    pub trickle: Option<NonZeroUsize>,
    /// Whether a majority loses the ends of its logs at the end of the run.
    pub loses_log_ends: bool,
    /// The seeds of the subscribers.
    pub subscribers: Vec<u64>,
    /// The least length of the part of the run that has faults.
    pub length: Duration,
    /// The least number of operations of all clients together.
    pub operations: u64,
}

impl Plan {
    /// Draws the plan of a seed, for a cluster of at most `nodes` nodes.
    pub fn draw(seed: u64, nodes: u64) -> Plan {
        let mut plan = Plan::draw_without_scenario(seed, nodes);
        plan.timeouts = Timeouts::draw(seed);
        scenario::add(&mut plan);
        plan
    }

    /// Draws only the clients, the random faults and the changes of members of that plan.
    pub fn draw_without_scenario(seed: u64, nodes: u64) -> Plan {
        let mut rng = StdRng::seed_from_u64(seed);
        let millis = Duration::from_millis;
        let clients = rng.random_range(10..=16);
        let clients = (1..=clients).map(|number| ClientPlan {
            number,
            seed: rng.random(),
            max_pause: millis(rng.random_range(150..440)),
            max_operations: 0,
        });
        let clients = clients.collect();
        let count = rng.random_range(13..=19);
        let mut faults: Vec<Due> = (0..count)
            .map(|_| {
                let fault = Fault::draw(&mut rng);
                let length = fault.draw_length(&mut rng);
                Due {
                    at: rng.random_range(FIRST_FAULT..LENGTH - length),
                    length,
                    fault,
                    seed: rng.random(),
                }
            })
            .collect();
        faults.extend(draw_sequence(&mut rng));
        faults.sort_by_key(|due| due.at);
        Plan {
            seed,
            nodes,
            mailbox: if rng.random_bool(0.8) {
                Mailbox::Lanes
            } else {
                Mailbox::Fifo
            },
            segment_bytes: 1 << rng.random_range(13..17),
            raft_tail_bytes: 1 << rng.random_range(11..18),
            applier_tail_bytes: 1 << rng.random_range(10..17),
            window: rng.random_range(6..24),
            sessions: rng.random_range(18..32),
            idle_entries: rng.random_range(150..900),
            latency: (Duration::from_micros(50), millis(rng.random_range(1..4))),
            write_latency: (Duration::from_micros(100), millis(rng.random_range(1..6))),
            clients,
            faults,
            length: LENGTH,
            operations: OPERATIONS,
            checkpoint_entries: rng.random_range(20..600),
            retain_messages: rng.random_bool(0.6).then(|| rng.random_range(20..300)),
            follower_timeout: millis(rng.random_range(50..3_000)),
            operator: (nodes > THREE && rng.random_bool(0.3)).then(|| rng.random()),
            timeouts: Timeouts::default(),
            first_voters: THREE,
            least_voters: THREE,
            retain_bytes: None,
            disk_bytes: None,
            siege: Vec::new(),
            batch: MAX_BATCH,
            mailbox_size: DEFAULT_MAILBOX_SIZE,
            open_bytes: None,
            has_burst: false,
            thin_links: None,
            overload: None,
            trickle: None,
            loses_log_ends: false,
            subscribers: Vec::new(),
        }
    }

    /// Returns the number of members with which the cluster begins.
    pub fn first_members(&self) -> u64 {
        match self.operator {
            Some(_) => self.nodes.min(self.first_voters),
            None => self.nodes,
        }
    }

    /// Whether the cluster drops old messages, so that a follower may need a checkpoint.
    pub(crate) fn drops_messages(&self) -> bool {
        self.retain_messages.is_some() || self.retain_bytes.is_some()
    }

    /// Returns the bounds of the nodes' actors.
    pub(crate) fn bounds(&self) -> Bounds {
        Bounds {
            batch: self.batch,
            mailbox_size: self.mailbox_size,
            open_bytes: self.open_bytes.unwrap_or(Bounds::default().open_bytes),
        }
    }

    /// Returns the limits that the nodes run with.
    pub fn limits(&self) -> Limits {
        Limits {
            raft_tail_bytes: self.raft_tail_bytes,
            applier_tail_bytes: self.applier_tail_bytes,
            checkpoint_entries: self.checkpoint_entries,
            retention: Retention {
                messages: self.retain_messages,
                bytes: self.retain_bytes,
            },
            follower_patience: self.follower_timeout,
            sessions: SessionLimits {
                window: self.window,
                sessions: self.sessions,
                // So low that this limit is sometimes the one that applies.
                outcomes: self.sessions * usize::try_from(self.window).unwrap_or(1) * 3 / 4,
                idle_entries: self.idle_entries,
            },
        }
    }
}

/// Draws two faults that follow each other closely, which rarely happens by chance.
fn draw_sequence(rng: &mut StdRng) -> Vec<Due> {
    let millis = Duration::from_millis;
    let begin = rng.random_range(FIRST_FAULT..LENGTH - millis(8_000));
    let seeds: [u64; 2] = rng.random();
    let mut after = |range: std::ops::Range<u64>| millis(rng.random_range(range));
    let due = |at, length, fault, seed| Due {
        at,
        length,
        fault,
        seed,
    };
    let isolated = |cut| Fault::Partition {
        shape: Shape::LeaderIsolated,
        cut,
    };
    match after(0..8).as_millis() {
        // An isolated leader writes entries that no other node gets. The write hangs for so long
        // that the next leader's entries supersede them before it ends, or that the old leader is
        // long back and still cannot write.
        0 | 6 | 7 => {
            let partition = isolated(Cut::Silent);
            let hang = Fault::HangSync(Target::Leader);
            vec![
                due(begin, after(900..2_000), partition, seeds[0]),
                due(begin + after(30..400), after(1_500..7_000), hang, seeds[1]),
            ]
        }
        // A leader hands over while disks are slow: its successor takes long to take over and to
        // commit its first entry.
        1 => {
            let slow = Fault::SlowDisk(Disks::All, after(100..400));
            let stop = Fault::Stop(Target::Leader);
            vec![
                due(begin, after(1_500..3_000), slow, seeds[0]),
                due(begin + after(300..1_000), after(500..2_000), stop, seeds[1]),
            ]
        }
        // A leader stops for about as long as its lease, and later another one does. Each then
        // takes in at once what has waited for it.
        2 | 3 => {
            let first = Fault::StopInside(Target::Leader, 3);
            let second = Fault::Pause(Target::Leader);
            let then = begin + after(2_500..4_000);
            vec![
                due(begin, after(500..1_300), first, seeds[0]),
                due(then, after(500..1_300), second, seeds[1]),
            ]
        }
        // A leader stops, and continues while it is cut off from the nodes that know the new
        // leader.
        4 | 5 => {
            let partition = isolated(Cut::Silent);
            let looks = 1 + (seeds[0] % 8) as u32;
            let stop = Fault::StopInside(Target::Leader, looks);
            vec![
                due(begin, after(5_500..6_500), partition, seeds[0]),
                due(begin + after(20..300), after(1_500..5_000), stop, seeds[1]),
            ]
        }
        _ => unreachable!("it is below 8"),
    }
}

//! The kinds of faults, and the nodes and links they hit.

use std::fmt;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use telegraft_cluster::raft::NodeId;
use telegraft_cluster::testbed::sim::{Cut, LinkFaults};

/// The node that a fault hits. It is chosen when the fault begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// The current leader, or any node if there is none.
    Leader,
    /// Any node except the leader.
    Follower,
    /// Any node.
    Any,
}

/// The disks that a fault hits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disks {
    /// The disk of one node.
    One(Target),
    /// The disks of all nodes.
    All,
}

/// The shape of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// Two sides of equal size, or as equal as possible.
    Halves,
    /// The leader is isolated.
    LeaderIsolated,
    /// Each node reaches only its two neighbours in a ring.
    Ring,
    /// Two sides, and one node that reaches both.
    Bridge,
    /// The leader can send but not receive.
    DeafLeader,
    /// The leader can receive but not send.
    MuteLeader,
    /// Random links are cut in one direction.
    OneWay,
    /// Random links are cut in both directions.
    Partial,
}

/// Something that an operator does to the cluster, and that the cluster must survive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mistake {
    /// A change of voters that would leave no majority of running ones.
    ChangeWithoutMajority,
    /// The leader of two voters is removed, and the other one is restarted in the middle of that.
    RestartLastVoter,
    /// The first replica loses its data directory, and is started with bootstrap.
    EmptyFirstReplica,
    /// A follower's data directory is restored from an older copy.
    RestoreOlderCopy,
    /// A replica is started from a copy of the time when it was the only voter.
    RestoreSoleVoter,
    /// A replica of another cluster is added.
    AddStranger,
    /// A follower gets another state.
    Diverge,
    /// The cluster is recovered from one replica, and the others come back.
    Recover {
        /// Whether the operator first tries a replica that is catching up after a checkpoint.
        catching_up: bool,
    },
}

/// A fault and its severity.
#[derive(Clone, Debug, PartialEq)]
pub enum Fault {
    /// Links are cut.
    Partition {
        /// The shape of the partition.
        shape: Shape,
        /// How connections over a cut link fail.
        cut: Cut,
    },
    /// Frames are lost, duplicated, reordered and delayed.
    Frames {
        /// How often and how long.
        faults: LinkFaults,
        /// Whether this happens on all links, or on random ones.
        everywhere: bool,
    },
    /// Random connections break once.
    BreakConnections,
    /// The process is stopped (SIGSTOP), and continued (SIGCONT) at the end.
    Pause(Target),
    /// The process stops in the middle of a step: when it reads the clock for the n-th time from
    /// now.
    StopInside(Target, u32),
    /// The process is killed (SIGKILL), and restarted at the end.
    Kill(Target),
    /// The machine loses power, and gets it back at the end.
    Power(Target),
    /// The machine loses power after this many more operations on its disk.
    PowerAtEffect(Target, u64),
    /// All processes are killed.
    KillAll,
    /// All machines lose power.
    PowerAll,
    /// The next sync fails.
    FailSync(Target),
    /// Writes take up to this long.
    SlowDisk(Disks, Duration),
    /// One write hangs for the length of the fault.
    HangSync(Target),
    /// The node is killed, one bit of its log is flipped, and the node is restarted.
    Flip,
    /// Many bits of a running node's log are flipped, but none near its end.
    FlipRunning(Target),
    /// The node loses its data directory, and comes back with an empty one.
    Wipe,
    /// The disk has space for only this many more bytes.
    FullDisk(Disks, u64),
    /// The wall clock jumps by this many milliseconds.
    StepClock(Target, i64),
    /// The clock runs fast or slow by this many parts per million.
    Drift(Target, i64),
    /// The node is stopped cleanly: it hands over leadership first.
    Stop(Target),
    /// The operator makes a mistake. Only a scenario has one.
    Mistake(Mistake),
}

impl Fault {
    /// Returns the name of the fault's kind, in kebab-case.
    pub fn kind(&self) -> &'static str {
        match self {
            Fault::Partition { shape, .. } => match shape {
                Shape::Halves => "partition-halves",
                Shape::LeaderIsolated => "partition-leader",
                Shape::Ring => "partition-ring",
                Shape::Bridge => "partition-bridge",
                Shape::DeafLeader => "partition-deaf-leader",
                Shape::MuteLeader => "partition-mute-leader",
                Shape::OneWay => "partition-one-way",
                Shape::Partial => "partition-partial",
            },
            Fault::Frames { .. } => "frames",
            Fault::BreakConnections => "connections-break",
            Fault::Pause(_) => "pause",
            Fault::StopInside(..) => "stop-inside",
            Fault::Kill(_) => "kill",
            Fault::Power(_) => "power",
            Fault::PowerAtEffect(..) => "power-at-effect",
            Fault::KillAll => "kill-all",
            Fault::PowerAll => "power-all",
            Fault::FailSync(_) => "failed-sync",
            Fault::SlowDisk(..) => "slow-disk",
            Fault::HangSync(_) => "hanging-sync",
            Fault::Flip => "flipped-bit",
            Fault::FlipRunning(_) => "flipped-running",
            Fault::Wipe => "lost-directory",
            Fault::FullDisk(..) => "full-disk",
            Fault::StepClock(..) => "clock-step",
            Fault::Drift(..) => "clock-drift",
            Fault::Stop(_) => "clean-stop",
            Fault::Mistake(mistake) => match mistake {
                Mistake::ChangeWithoutMajority => "change-without-majority",
                Mistake::RestartLastVoter => "restart-last-voter",
                Mistake::EmptyFirstReplica => "empty-first-replica",
                Mistake::RestoreOlderCopy => "restore-older-copy",
                Mistake::RestoreSoleVoter => "restore-sole-voter",
                Mistake::AddStranger => "add-stranger",
                Mistake::Diverge => "diverge",
                Mistake::Recover { .. } => "recover",
            },
        }
    }

    /// Draws a fault of any kind but a mistake.
    pub fn draw(rng: &mut StdRng) -> Fault {
        let target = |rng: &mut StdRng| match rng.random_range(0..4) {
            0 => Target::Any,
            1 => Target::Follower,
            _ => Target::Leader,
        };
        let disks = |rng: &mut StdRng| {
            if rng.random_bool(0.25) {
                Disks::All
            } else {
                Disks::One(target(rng))
            }
        };
        match rng.random_range(0..30) {
            0..=7 => Fault::Partition {
                shape: *pick(
                    rng,
                    &[
                        Shape::Halves,
                        Shape::LeaderIsolated,
                        Shape::Ring,
                        Shape::Bridge,
                        Shape::DeafLeader,
                        Shape::MuteLeader,
                        Shape::OneWay,
                        Shape::Partial,
                    ],
                ),
                cut: if rng.random_bool(0.5) {
                    Cut::Reset
                } else {
                    Cut::Silent
                },
            },
            8 | 9 => Fault::Frames {
                faults: draw_frames(rng),
                everywhere: rng.random_bool(0.5),
            },
            10 => Fault::BreakConnections,
            11 | 12 => Fault::Pause(target(rng)),
            13 | 14 => Fault::StopInside(target(rng), rng.random_range(1..60)),
            15 | 16 => Fault::Kill(target(rng)),
            17 => Fault::Power(target(rng)),
            18 | 19 => Fault::PowerAtEffect(target(rng), rng.random_range(1..12)),
            20 => {
                if rng.random_bool(0.5) {
                    Fault::KillAll
                } else {
                    Fault::PowerAll
                }
            }
            21 => Fault::FailSync(target(rng)),
            22 => {
                let most = Duration::from_millis(rng.random_range(20..400));
                Fault::SlowDisk(disks(rng), most)
            }
            23 => Fault::HangSync(target(rng)),
            24 => match rng.random_range(0..4) {
                0 | 1 => Fault::Flip,
                2 => Fault::FlipRunning(target(rng)),
                _ => Fault::Wipe,
            },
            25 | 26 => {
                let disks = disks(rng);
                Fault::FullDisk(disks, rng.random_range(0..3000))
            }
            27 => {
                let target = target(rng);
                Fault::StepClock(target, rng.random_range(-3_600_000..3_600_000))
            }
            28 => {
                let target = target(rng);
                // The lease tolerates clocks that run 10 % apart. Each clock drifts by 4 % at most.
                Fault::Drift(target, rng.random_range(-40_000..40_000))
            }
            _ => Fault::Stop(target(rng)),
        }
    }

    /// Draws the length of the fault.
    pub fn draw_length(&self, rng: &mut StdRng) -> Duration {
        let millis = match self {
            Fault::HangSync(_) if rng.random_bool(0.5) => 10_000,
            Fault::HangSync(_) => rng.random_range(500..5_000),
            Fault::BreakConnections | Fault::StepClock(..) | Fault::FailSync(_) => 100,
            Fault::StopInside(..) if rng.random_bool(0.4) => rng.random_range(50..2_500),
            // About one or two election timeouts: another node may or may not lead by the end.
            Fault::StopInside(..) => rng.random_range(500..1_600),
            Fault::Pause(_) if rng.random_bool(0.6) => rng.random_range(500..1_600),
            Fault::Pause(_) => rng.random_range(200..3_500),
            Fault::Drift(..) | Fault::Mistake(Mistake::AddStranger) => {
                rng.random_range(2_000..12_000)
            }
            Fault::Kill(_)
            | Fault::Power(_)
            | Fault::PowerAtEffect(..)
            | Fault::KillAll
            | Fault::PowerAll => rng.random_range(10..2_500),
            _ => rng.random_range(500..4_500),
        };
        Duration::from_millis(millis)
    }
}

fn draw_frames(rng: &mut StdRng) -> LinkFaults {
    let mut some = |most: f64| {
        if rng.random_bool(0.6) {
            rng.random_range(0.0..most)
        } else {
            0.0
        }
    };
    let (loss, duplicate, reorder) = (some(0.3), some(0.3), some(0.3));
    let longest = if rng.random_bool(0.4) {
        rng.random_range(1..200)
    } else {
        0
    };
    LinkFaults {
        loss,
        duplicate,
        reorder,
        delay: (Duration::ZERO, Duration::from_millis(longest)),
    }
}

fn pick<'a, T>(rng: &mut StdRng, from: &'a [T]) -> &'a T {
    &from[rng.random_range(0..from.len())]
}

impl Target {
    /// Chooses the node among nodes 1 to `nodes`.
    pub fn settle(self, nodes: u64, leader: Option<NodeId>, rng: &mut StdRng) -> NodeId {
        match (self, leader) {
            (Target::Leader, Some(leader)) => leader,
            (Target::Follower, Some(leader)) if nodes > 1 => {
                let other = rng.random_range(1..nodes);
                if other >= leader { other + 1 } else { other }
            }
            _ => rng.random_range(1..=nodes),
        }
    }
}

impl Shape {
    /// Returns the links that are cut among nodes 1 to `nodes`, each as sender and receiver.
    pub fn links(self, nodes: u64, leader: Option<NodeId>, seed: u64) -> Vec<(NodeId, NodeId)> {
        let mut rng = StdRng::seed_from_u64(seed);
        let mut order: Vec<NodeId> = (1..=nodes).collect();
        order.shuffle(&mut rng);
        let leader = leader.unwrap_or(order[0]);
        let both = |a: NodeId, b: NodeId| [(a, b), (b, a)];
        let between = |left: &[NodeId], right: &[NodeId]| {
            let pairs = left
                .iter()
                .flat_map(|a| right.iter().map(move |b| (*a, *b)));
            pairs.flat_map(|(a, b)| both(a, b)).collect::<Vec<_>>()
        };
        let others: Vec<NodeId> = order.iter().copied().filter(|id| *id != leader).collect();
        let half = order.len() / 2;
        match self {
            Shape::Halves => between(&order[..half], &order[half..]),
            Shape::LeaderIsolated => between(&[leader], &others),
            Shape::Bridge => between(&order[..half], &order[half + 1..]),
            Shape::DeafLeader => others.iter().map(|other| (*other, leader)).collect(),
            Shape::MuteLeader => others.iter().map(|other| (leader, *other)).collect(),
            Shape::Ring if order.len() == 3 => both(order[0], order[1]).to_vec(),
            Shape::Ring => {
                let mut cut = Vec::new();
                for (at, a) in order.iter().enumerate() {
                    for (other, b) in order.iter().enumerate() {
                        let apart = at.abs_diff(other);
                        if apart > 1 && apart < order.len() - 1 {
                            cut.push((*a, *b));
                        }
                    }
                }
                cut
            }
            Shape::OneWay | Shape::Partial => {
                let mut cut = Vec::new();
                for a in 1..=nodes {
                    for b in a + 1..=nodes {
                        if rng.random_bool(0.4) {
                            match self {
                                Shape::Partial => cut.extend(both(a, b)),
                                _ if rng.random_bool(0.5) => cut.push((a, b)),
                                _ => cut.push((b, a)),
                            }
                        }
                    }
                }
                cut
            }
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.kind())?;
        match self {
            Fault::Partition { cut, .. } => write!(f, " ({cut:?})"),
            Fault::Frames { faults, everywhere } => {
                let place = if *everywhere {
                    "all links"
                } else {
                    "some links"
                };
                write!(
                    f,
                    " (on {place}: lost {:.2}, duplicated {:.2}, reordered {:.2}, late up to {:?})",
                    faults.loss, faults.duplicate, faults.reorder, faults.delay.1
                )
            }
            Fault::StopInside(_, reads) => write!(f, " (at look {reads} at the clock)"),
            Fault::PowerAtEffect(_, effects) => write!(f, " (effect {effects})"),
            Fault::SlowDisk(_, most) => write!(f, " (up to {most:?})"),
            Fault::FullDisk(disks, bytes) => write!(f, " ({disks:?}, {bytes} bytes left)"),
            Fault::StepClock(_, millis) => write!(f, " ({millis} ms)"),
            Fault::Drift(_, ppm) => write!(f, " ({ppm} ppm)"),
            _ => Ok(()),
        }
    }
}

//! What a fault does, and the roles of the replicas and links that it hits.

use std::fmt;
use std::time::Duration;

use telegraft_formats::results::stress::FaultKind;
use telegraft_formats::workload::units::duration_text;

/// The replicas that a fault hits, by their roles when it begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Whom {
    /// The leader.
    Leader,
    /// One follower.
    Follower,
    /// The largest minority, of more than one replica.
    Minority,
    /// One replica more than the largest minority. The leader is spared and has no majority to lead.
    Majority,
    /// All replicas.
    All,
}

impl fmt::Display for Whom {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Whom::Leader => "the leader",
            Whom::Follower => "a follower",
            Whom::Minority => "a minority",
            Whom::Majority => "a majority",
            Whom::All => "all replicas",
        })
    }
}

/// The links that a fault hits, each in both directions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Which {
    /// All links.
    All,
    /// All links of the leader.
    OfLeader,
    /// The link between the leader and one follower.
    One,
}

impl fmt::Display for Which {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Which::All => "all links",
            Which::OfLeader => "the leader's links",
            Which::One => "one of the leader's links",
        })
    }
}

/// The shape of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// The leader is cut off from all others.
    LeaderAlone,
    /// Two parts, with the leader in the smaller one.
    LeaderInMinority,
    /// Two parts, with the leader in the larger one.
    LeaderInMajority,
    /// Each replica reaches two neighbours: it is in a majority, but no two replicas in the same one.
    Ring,
    /// Two parts, and one replica that reaches both.
    Bridge,
    /// The leader receives frames, but those that it sends are lost.
    LeaderUnheard,
    /// The leader's frames arrive, but it receives none.
    LeaderDeaf,
    /// The link between the leader and one follower is cut. Both reach all others.
    OneLink,
}

impl fmt::Display for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Shape::LeaderAlone => "the leader alone",
            Shape::LeaderInMinority => "two parts, the leader in the smaller",
            Shape::LeaderInMajority => "two parts, the leader in the larger",
            Shape::Ring => "a ring",
            Shape::Bridge => "two parts with a bridge",
            Shape::LeaderUnheard => "one way, nobody hears the leader",
            Shape::LeaderDeaf => "one way, the leader hears nobody",
            Shape::OneLink => "one of the leader's links",
        })
    }
}

/// How a link is cut.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    /// Open connections are reset, and new ones are refused.
    Reset,
    /// Frames are dropped without notice.
    Silent,
}

/// A fault with all its parameters.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Action {
    /// Kills replicas with SIGKILL.
    Kill(Whom),
    /// Pauses replicas with SIGSTOP.
    Pause(Whom),
    /// Ends replicas with SIGTERM, and restarts them.
    Restart(Whom),
    /// Cuts links.
    Partition {
        /// The links that are cut.
        shape: Shape,
        /// How they are cut.
        style: Style,
    },
    /// Delays every frame.
    Delay {
        /// The links that are hit.
        on: Which,
        /// The shortest delay.
        delay: Duration,
        /// The longest random addition to it.
        jitter: Duration,
    },
    /// Limits the bandwidth.
    Throttle {
        /// The links that are hit.
        on: Which,
        /// The bandwidth in bytes a second.
        bytes_per_s: u64,
    },
    /// Loses frames.
    Loss {
        /// The links that are hit.
        on: Which,
        /// The probability for each frame.
        share: f64,
    },
    /// Duplicates frames.
    Duplicate {
        /// The links that are hit.
        on: Which,
        /// The probability for each frame.
        share: f64,
    },
    /// Makes frames overtake others.
    Reorder {
        /// The links that are hit.
        on: Which,
        /// The probability for each frame.
        share: f64,
    },
    /// Fills the disks of replicas.
    DiskFull(Whom),
    /// Removes a replica from the cluster, and lets it join again.
    Members(Whom),
}

impl Action {
    /// Returns the kind of fault.
    pub fn kind(&self) -> FaultKind {
        match self {
            Action::Kill(_) => FaultKind::Kill,
            Action::Pause(_) => FaultKind::Pause,
            Action::Restart(_) => FaultKind::Restart,
            Action::Partition { .. } => FaultKind::Partition,
            Action::Delay { .. } => FaultKind::Delay,
            Action::Throttle { .. } => FaultKind::Throttle,
            Action::Loss { .. } => FaultKind::Loss,
            Action::Duplicate { .. } => FaultKind::Duplicate,
            Action::Reorder { .. } => FaultKind::Reorder,
            Action::DiskFull(_) => FaultKind::DiskFull,
            Action::Members(_) => FaultKind::Members,
        }
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let per_cent = |share: f64| share * 100.0;
        match self {
            Action::Kill(whom) => write!(f, "kill -9 of {whom}"),
            Action::Pause(whom) => write!(f, "pause of {whom}"),
            Action::Restart(whom) => write!(f, "restart of {whom}"),
            Action::Partition { shape, style } => {
                let how = match style {
                    Style::Reset => "connections reset",
                    Style::Silent => "in silence",
                };
                write!(f, "partition: {shape}, {how}")
            }
            Action::Delay { on, delay, jitter } => write!(
                f,
                "delay of {on}: {} and up to {} more",
                duration_text(*delay),
                duration_text(*jitter)
            ),
            Action::Throttle { on, bytes_per_s } => {
                write!(f, "throttle of {on}: {} KiB/s", bytes_per_s >> 10)
            }
            Action::Loss { on, share } => write!(f, "loss on {on}: {:.0} %", per_cent(*share)),
            Action::Duplicate { on, share } => {
                write!(f, "duplicates on {on}: {:.0} %", per_cent(*share))
            }
            Action::Reorder { on, share } => {
                write!(f, "reordering on {on}: {:.0} %", per_cent(*share))
            }
            Action::DiskFull(whom) => write!(f, "full disk of {whom}"),
            Action::Members(whom) => write!(f, "removal of {whom}"),
        }
    }
}

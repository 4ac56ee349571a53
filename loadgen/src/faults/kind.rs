//! What a fault does, and the roles of the replicas and links that it hits.

use std::fmt;
use std::time::Duration;

use telegraft_formats::results::stress::FaultKind;
use telegraft_formats::workload::units::duration_text;
use telegraft_testbed::LinkCut;

/// The replicas that a fault hits, by their roles when it begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
pub(crate) enum ReplicaSelector {
    /// The leader.
    #[strum(to_string = "the leader")]
    Leader,
    /// One follower.
    #[strum(to_string = "a follower")]
    Follower,
    /// The largest minority, of more than one replica.
    #[strum(to_string = "a minority")]
    Minority,
    /// One replica more than the largest minority. The leader is spared and has no majority to
    /// lead.
    #[strum(to_string = "a majority")]
    Majority,
    /// All replicas.
    #[strum(to_string = "all replicas")]
    All,
}

/// The links that a fault hits, each in both directions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
pub(crate) enum LinkSelector {
    /// All links.
    #[strum(to_string = "all links")]
    All,
    /// All links of the leader.
    #[strum(to_string = "the leader's links")]
    OfLeader,
    /// The link between the leader and one follower.
    #[strum(to_string = "one of the leader's links")]
    One,
}

/// The shape of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
pub(crate) enum PartitionShape {
    /// The leader is cut off from all others.
    #[strum(to_string = "leader isolated")]
    LeaderAlone,
    /// Two parts, with the leader in the smaller one.
    #[strum(to_string = "leader on the smaller side")]
    LeaderInMinority,
    /// Two parts, with the leader in the larger one.
    #[strum(to_string = "leader on the larger side")]
    LeaderInMajority,
    /// Each replica reaches two neighbours: it is in a majority, but no two replicas in the same
    /// one.
    #[strum(to_string = "a ring")]
    Ring,
    /// Two parts, and one replica that reaches both.
    #[strum(to_string = "two sides with a bridge")]
    Bridge,
    /// The leader receives frames, but those that it sends are lost.
    #[strum(to_string = "one-way, leader cannot send")]
    LeaderCannotSend,
    /// The leader's frames arrive, but it receives none.
    #[strum(to_string = "one-way, leader cannot receive")]
    LeaderCannotReceive,
    /// The link between the leader and one follower is cut. Both reach all others.
    #[strum(to_string = "one of the leader's links")]
    OneLink,
}

/// A fault with all its parameters.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Action {
    /// Kills replicas with SIGKILL.
    Kill(ReplicaSelector),
    /// Pauses replicas with SIGSTOP.
    Pause(ReplicaSelector),
    /// Ends replicas with SIGTERM, and restarts them.
    Restart(ReplicaSelector),
    /// Cuts links.
    Partition {
        /// The links that are cut.
        shape: PartitionShape,
        /// How they are cut.
        style: LinkCut,
    },
    /// Delays every frame.
    Delay {
        /// The links that are hit.
        on: LinkSelector,
        /// The shortest delay.
        delay: Duration,
        /// The longest random addition to it.
        jitter: Duration,
    },
    /// Limits the bandwidth.
    Throttle {
        /// The links that are hit.
        on: LinkSelector,
        /// The bandwidth in bytes per second.
        bytes_per_s: u64,
    },
    /// Loses frames.
    Loss {
        /// The links that are hit.
        on: LinkSelector,
        /// The probability for each frame.
        probability: f64,
    },
    /// Duplicates frames.
    Duplicate {
        /// The links that are hit.
        on: LinkSelector,
        /// The probability for each frame.
        probability: f64,
    },
    /// Makes frames overtake others.
    Reorder {
        /// The links that are hit.
        on: LinkSelector,
        /// The probability for each frame.
        probability: f64,
    },
    /// Fills the disks of replicas.
    DiskFull(ReplicaSelector),
    /// Removes a replica from the cluster, and lets it join again.
    Members(ReplicaSelector),
}

impl Action {
    /// Returns the kind of fault.
    pub(crate) fn kind(&self) -> FaultKind {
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
        let per_cent = |probability: f64| probability * 100.0;
        match self {
            Action::Kill(selector) => write!(f, "kill -9 of {selector}"),
            Action::Pause(selector) => write!(f, "pause of {selector}"),
            Action::Restart(selector) => write!(f, "restart of {selector}"),
            Action::Partition { shape, style } => match style {
                LinkCut::Reset => write!(f, "partition: {shape}, connections reset"),
                LinkCut::Silent => write!(f, "partition: {shape}, silent drop"),
            },
            Action::Delay { on, delay, jitter } => write!(
                f,
                "delay of {on}: {} and up to {} more",
                duration_text(*delay),
                duration_text(*jitter)
            ),
            Action::Throttle { on, bytes_per_s } => {
                write!(f, "throttle of {on}: {} KiB/s", bytes_per_s >> 10)
            }
            Action::Loss { on, probability } => {
                write!(f, "loss on {on}: {:.0} %", per_cent(*probability))
            }
            Action::Duplicate { on, probability } => {
                write!(f, "duplicates on {on}: {:.0} %", per_cent(*probability))
            }
            Action::Reorder { on, probability } => {
                write!(f, "reordering on {on}: {:.0} %", per_cent(*probability))
            }
            Action::DiskFull(selector) => write!(f, "full disk of {selector}"),
            Action::Members(selector) => write!(f, "removal of {selector}"),
        }
    }
}

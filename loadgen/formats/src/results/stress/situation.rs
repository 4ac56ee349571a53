//! Situations: the scripted fault scenarios with which every stress run begins.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::FaultKind;

/// The smallest cluster in which another replica can take over from the leader.
const MIN_FAILOVER_REPLICAS: usize = 3;

/// A scripted fault scenario with which a stress run begins. The variants are in the order in which
/// they run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Situation {
    /// The leader is partitioned with writes in flight. Another replica acknowledges a send, and
    /// the old leader gets a read.
    IsolatedLeader,
    /// The leader is paused. Another replica acknowledges a send, and the old leader wakes up to a
    /// read.
    PausedLeader,
    /// A follower misses many sends, catches up, leads, and is read.
    LaggingFollower,
    /// The leader is killed. Another replica acknowledges a send, and is read.
    KilledLeader,
    /// All replicas are killed and restarted, and everything is read.
    KilledCluster,
}

/// Whether a run has tested each situation.
pub type Reached = BTreeMap<Situation, bool>;

impl Situation {
    /// All situations, in order.
    pub const ALL: [Situation; 5] = [
        Situation::IsolatedLeader,
        Situation::PausedLeader,
        Situation::LaggingFollower,
        Situation::KilledLeader,
        Situation::KilledCluster,
    ];

    /// Describes the situation in a line.
    pub const fn text(self) -> &'static str {
        match self {
            Situation::IsolatedLeader => "the leader is partitioned and deposed, then gets a read",
            Situation::PausedLeader => "the leader is paused and deposed, then gets a read",
            Situation::LaggingFollower => "a follower lags far behind, then becomes leader",
            Situation::KilledLeader => "the leader is killed and replaced",
            Situation::KilledCluster => "all replicas are killed, restarted and read",
        }
    }

    /// Returns the kind of fault that causes the situation.
    pub fn kind(self) -> FaultKind {
        match self {
            Situation::IsolatedLeader | Situation::LaggingFollower => FaultKind::Partition,
            Situation::PausedLeader => FaultKind::Pause,
            Situation::KilledLeader | Situation::KilledCluster => FaultKind::Kill,
        }
    }

    /// Returns why a run cannot test this situation: too few replicas, or a missing kind of fault.
    /// None if it can.
    pub fn needs(self, replicas: usize, kinds: &[FaultKind]) -> Option<String> {
        if self != Situation::KilledCluster && replicas < MIN_FAILOVER_REPLICAS {
            return Some(format!("needs {MIN_FAILOVER_REPLICAS} replicas"));
        }
        let kind = self.kind();
        if !kinds.contains(&kind) {
            return Some(format!("needs the fault {kind}"));
        }
        None
    }
}

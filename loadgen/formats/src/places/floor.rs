//! The time that network and disks alone take for an operation.

use std::time::Duration;

use telegraft_cluster::http::Consistency;
use telegraft_cluster::raft::NodeId;

use super::Places;
use crate::workload::Targets;

/// The times that all replicas and clients have, wherever they are.
#[derive(Clone, Copy, Debug, Default)]
pub struct Even {
    /// The round trip between two replicas.
    pub rtt: Duration,
    /// The round trip between a client and a replica.
    pub client_rtt: Duration,
    /// A sync.
    pub sync: Duration,
}

impl Places {
    fn to_leader(&self, id: NodeId, even: Even) -> Duration {
        if id == self.leader {
            return Duration::ZERO;
        }
        even.rtt + self.between(self.site(self.leader), id)
    }

    /// Returns the time until the leader knows that a replica has stored an entry.
    fn stored(&self, id: NodeId, even: Even) -> Duration {
        let slow = self.slow_disk.filter(|(slow, _)| *slow == id);
        self.to_leader(id, even) + slow.map_or(even.sync, |(_, time)| time.max(even.sync))
    }

    /// Returns the time of the fastest majority. The leader is one of the replicas.
    fn majority(&self, time: impl Fn(NodeId) -> Duration) -> Duration {
        let mut times: Vec<Duration> = self.ids().map(time).collect();
        times.sort_unstable();
        times[times.len() / 2]
    }

    /// Returns the time until the last replica has stored an entry, which no send waits for.
    pub fn slowest(&self, even: Even) -> Duration {
        let times = self.ids().map(|id| self.stored(id, even));
        times.max().unwrap_or_default()
    }

    /// Returns the floor of a send: the way to the client's replica, on to the leader, and to the disks of a majority. None
    /// if the clients spread over the replicas.
    pub fn send_floor(&self, targets: Targets, even: Even) -> Option<Duration> {
        let (entry, way) = self.entry(targets)?;
        let commit = self.majority(|id| self.stored(id, even));
        Some(even.client_rtt + way + self.to_leader(entry, even) + commit)
    }

    /// Returns the floor of a read. A follower asks the leader for a read index, and the leader confirms that with a majority.
    /// Only the leader's own clients gain from its lease.
    pub fn read_floor(&self, level: Consistency, targets: Targets, even: Even) -> Option<Duration> {
        let (entry, way) = self.entry(targets)?;
        let asking = match level {
            Consistency::Local => Duration::ZERO,
            Consistency::Lease if entry == self.leader => Duration::ZERO,
            _ => self.to_leader(entry, even) + self.majority(|id| self.to_leader(id, even)),
        };
        Some(even.client_rtt + way + asking)
    }
}

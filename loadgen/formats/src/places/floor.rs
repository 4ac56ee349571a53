//! The time that network and disks alone take for an operation.

use std::time::Duration;

use telegraft_cluster::http::Consistency;
use telegraft_cluster::raft::NodeId;

use super::Places;
use crate::workload::Targets;

/// The delays that apply equally to all replicas and clients, whatever their sites.
#[derive(Clone, Copy, Debug, Default)]
pub struct Even {
    /// The round trip between two replicas.
    pub rtt: Duration,
    /// The round trip between a client and a replica.
    pub client_rtt: Duration,
    /// The time of one disk sync.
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

    /// Returns the time by which the fastest majority is done, given each replica's `time`. The leader is included.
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

    /// Returns the least possible latency of a send: to the client's replica, on to the leader, and to the disks of a
    /// majority. None if the clients spread over the replicas.
    pub fn send_floor(&self, targets: Targets, even: Even) -> Option<Duration> {
        let (entry, way) = self.entry(targets)?;
        let commit = self.majority(|id| self.stored(id, even));
        Some(even.client_rtt + way + self.to_leader(entry, even) + commit)
    }

    /// Returns the least possible latency of a read. A follower asks the leader for a read index, which the leader
    /// confirms with a majority. Only the leader's own clients gain from its lease.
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

//! Lower bounds on latency: the time that the network and the disks alone take for an operation.

use std::time::Duration;

use telegraft_types::{Consistency, NodeId};

use super::Places;
use crate::workload::Targets;

/// The delays that apply equally to all replicas and clients, whatever their sites.
#[derive(Clone, Copy, Debug, Default)]
pub struct Even {
    /// The round trip between two replicas.
    pub rtt: Duration,
    /// The round trip between a client and a replica.
    pub client_rtt: Duration,
    /// The time of one fsync.
    pub sync: Duration,
}

impl Places {
    fn rtt_to_leader(&self, id: NodeId, delays: Even) -> Duration {
        if id == self.leader {
            return Duration::ZERO;
        }
        delays.rtt + self.rtt_to_replica(self.site(self.leader), id)
    }

    /// Returns the time until the leader knows that a replica has stored an entry.
    fn time_to_store(&self, id: NodeId, delays: Even) -> Duration {
        let sync_time = match self.slow_disk {
            Some((slow_id, slow_time)) if slow_id == id => slow_time.max(delays.sync),
            _ => delays.sync,
        };
        self.rtt_to_leader(id, delays) + sync_time
    }

    /// Returns the time by which the fastest majority is done, given each replica's `time`. The
    /// leader is included.
    fn majority_time(&self, time: impl Fn(NodeId) -> Duration) -> Duration {
        let mut times: Vec<Duration> = self.ids().map(time).collect();
        times.sort_unstable();
        times[times.len() / 2]
    }

    /// Returns the time until the last replica has stored an entry, which no send waits for.
    pub fn slowest(&self, delays: Even) -> Duration {
        let times = self.ids().map(|id| self.time_to_store(id, delays));
        times.max().unwrap_or_default()
    }

    /// Returns the least possible latency of a send: to the client's replica, on to the leader, and
    /// to the disks of a majority. None if the clients spread over the replicas.
    pub fn send_floor(&self, targets: Targets, delays: Even) -> Option<Duration> {
        let (contact, rtt_to_contact) = self.entry(targets)?;
        let commit = self.majority_time(|id| self.time_to_store(id, delays));
        Some(delays.client_rtt + rtt_to_contact + self.rtt_to_leader(contact, delays) + commit)
    }

    /// Returns the least possible latency of a read. A follower asks the leader for a read index,
    /// which the leader confirms with a majority. Only the leader's own clients gain from its
    /// lease.
    pub fn read_floor(
        &self,
        level: Consistency,
        targets: Targets,
        delays: Even,
    ) -> Option<Duration> {
        let (contact, rtt_to_contact) = self.entry(targets)?;
        let confirmation = match level {
            Consistency::Local => Duration::ZERO,
            Consistency::Lease if contact == self.leader => Duration::ZERO,
            _ => {
                self.rtt_to_leader(contact, delays)
                    + self.majority_time(|id| self.rtt_to_leader(id, delays))
            }
        };
        Some(delays.client_rtt + rtt_to_contact + confirmation)
    }
}

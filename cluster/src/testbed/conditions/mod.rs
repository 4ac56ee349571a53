//! Emulates a slower network and disk than the machine has, so that results apply to other deployments.
//!
//! [`Conditions::apply`] wraps the transport and the disk of a node's [`Env`]. The node itself does not know about it,
//! and without conditions nothing is wrapped.

mod disk;
mod network;

use std::collections::BTreeMap;
use std::num::NonZeroU64;
use std::sync::Arc;
use std::time::Duration;

use disk::SlowDisk;
use network::SlowTransport;

use crate::env::Env;
use crate::raft::NodeId;

/// The longest round trip between replicas, and the largest jitter, that the default election timeout allows.
pub const MAX_ROUND_TRIP: Duration = Duration::from_millis(300);
/// The longest sync that the default election timeout allows. With a longer one, a new leader may be deposed before its first entry
/// is durable.
pub const MAX_SYNC_TIME: Duration = Duration::from_millis(300);

/// The lowest bandwidth of a connection, in bytes a second. With much less, a burst of long messages would take longer than
/// requests wait.
pub const MIN_BYTES_PER_S: u64 = 1_000_000;

/// An emulated network takes a timer for each direction of a connection. Each is a file descriptor.
pub const TIMERS_PER_CONNECTION: u32 = 2;

/// The network and the disk that a replica pretends to have.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Conditions {
    /// The connections to the other replicas.
    pub network: Network,
    /// The shortest time that a sync takes.
    pub sync_time: Duration,
}

/// The delays and the bandwidth limit that are added to a real connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Network {
    /// The delay of a message and its answer together. Each takes half of it.
    pub round_trip: Duration,
    /// The largest additional delay in one direction. It is uniformly distributed, and does not change the order.
    pub jitter: Duration,
    /// How many bytes a second a connection carries in each direction. `None` sets no limit.
    pub bytes_per_s: Option<NonZeroU64>,
}

/// Extra delays for single links and one disk of a local cluster, in addition to its [`Conditions`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Uneven {
    /// The extra round-trip time of the connections from one replica to another.
    pub round_trips: BTreeMap<(NodeId, NodeId), Duration>,
    /// A replica with a slower disk, and the shortest time of its syncs.
    pub slow_disk: Option<(NodeId, Duration)>,
}

impl Conditions {
    /// Wraps the transport and the disk of `env`, so that they have these conditions.
    /// The connections to the addresses in `round_trips` get that much extra round-trip time.
    pub fn apply(self, round_trips: BTreeMap<String, Duration>, env: &mut Env) {
        if self.network != Network::default() || !round_trips.is_empty() {
            env.transport = Arc::new(SlowTransport::new(
                self.network,
                round_trips,
                env.seed,
                Arc::clone(&env.transport),
            ));
        }
        if !self.sync_time.is_zero() {
            env.disk = Arc::new(SlowDisk::new(self.sync_time, Arc::clone(&env.disk)));
        }
    }
}

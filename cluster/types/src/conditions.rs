//! The emulated network and disk of a replica, and their limits.

use std::collections::BTreeMap;
use std::num::NonZeroU64;
use std::time::Duration;

use telegraft_raft::NodeId;

/// The longest round trip between replicas, and the largest jitter, that the default election timeout allows.
pub const MAX_ROUND_TRIP: Duration = Duration::from_millis(300);
/// The longest sync that the default election timeout allows. With a longer one, a new leader may be deposed before its first entry
/// is durable.
pub const MAX_SYNC_TIME: Duration = Duration::from_millis(300);

/// The lowest bandwidth of a connection, in bytes a second. With much less, a burst of long messages would take longer than
/// requests wait.
pub const MIN_BYTES_PER_S: u64 = 1_000_000;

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

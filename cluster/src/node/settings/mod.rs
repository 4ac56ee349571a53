//! The settings of a node, in production and in simulations. `process` has the options of a replica that runs with its servers.

pub(super) mod advertise;
pub(super) mod bounds;
pub(super) mod process;

use std::path::PathBuf;
use std::time::Duration;

use telegraft_types::{Mailbox, Timing};

use super::peers::loss::Loss;
use crate::chat::SessionLimits;
use crate::log::Durability;
use crate::raft::{Configuration, NodeId};
use advertise::Advertise;
use bounds::Bounds;

/// The default size of a log segment, in bytes. It takes a few seconds to fill at full speed, so the next
/// segment is always ready in time.
pub const DEFAULT_SEGMENT_BYTES: u64 = 32 << 20;
/// The smallest size of a log segment, in bytes. The longest message fits into it.
pub const MIN_SEGMENT_BYTES: u64 = 128 << 10;

/// The settings of a replica, for [`start`](super::start) and [`run`](super::run).
#[derive(Clone, Debug)]
pub struct Settings {
    /// The id of this replica.
    pub id: NodeId,
    /// The id of the cluster.
    pub cluster_id: String,
    /// The initial members. Later the log defines the members, and an address from here is tried only if the logged one fails.
    pub members: Configuration,
    /// The data directory.
    pub data_dir: PathBuf,
    /// Whether an empty data directory may become a new replica.
    pub bootstrap: bool,
    /// The HTTP address that other replicas and clients are told.
    pub url: Advertise,
    /// The kind of mailbox.
    pub mailbox: Mailbox,
    /// Whether writes are synced.
    pub durability: Durability,
    /// The size of a log segment, in bytes.
    pub segment_bytes: u64,
    /// Whether a background thread prepares the next log segment. This is off in simulations, so that
    /// they can be repeated.
    pub background_allocation: bool,
    /// How much the node keeps in memory and remembers.
    pub limits: Limits,
    /// How much the actors take at once, and how much may wait for them.
    pub bounds: Bounds,
    /// The election timeout and the heartbeat.
    pub timing: Timing,
    /// The emulated loss of the Raft messages that this replica sends.
    pub loss: Loss,
    /// Whether this replica starts the cluster's first election at once, instead of waiting for its election timeout.
    ///
    /// Only the program that has just created all data directories may set it: a replica cannot tell a new cluster from a
    /// lost directory.
    pub leads_first: bool,
    /// The ids of past replicas that the data directory may not know. The status offers none of them for a new replica.
    pub used_ids: Vec<NodeId>,
}

impl Settings {
    /// Returns the settings of a replica that syncs its writes, with defaults for everything else. It
    /// starts only from an existing data directory, unless `bootstrap` is set.
    pub fn new(id: NodeId, cluster_id: &str, members: Configuration, data_dir: PathBuf) -> Self {
        Settings {
            id,
            cluster_id: cluster_id.to_owned(),
            members,
            data_dir,
            bootstrap: false,
            url: Advertise::Url(String::new()),
            mailbox: Mailbox::default(),
            durability: Durability::Fsync,
            segment_bytes: DEFAULT_SEGMENT_BYTES,
            background_allocation: true,
            limits: Limits::default(),
            bounds: Bounds::default(),
            timing: Timing::default(),
            loss: Loss::default(),
            leads_first: false,
            used_ids: Vec::new(),
        }
    }
}

/// How many messages a cluster keeps. The setting of the current leader counts. With both limits, the one that keeps fewer
/// messages applies. By default, all messages are kept.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Retention {
    /// Keep at least this many of the newest messages.
    pub messages: Option<u64>,
    /// Keep at least this many bytes of the log.
    pub bytes: Option<u64>,
}

impl Retention {
    /// Whether messages are dropped at all.
    pub fn is_on(self) -> bool {
        self != Retention::default()
    }
}

/// How much a replica keeps in memory and remembers. All real replicas use the default. Simulations use
/// smaller limits, so that a few thousand entries exceed them.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// How many of the newest entries stay in memory for followers that are a little behind, in bytes.
    pub raft_tail_bytes: usize,
    /// How many of the newest entries stay in memory to answer reads, in bytes.
    pub applier_tail_bytes: usize,
    /// A replica writes a checkpoint after at least this many entries.
    pub checkpoint_entries: u64,
    /// How many messages the cluster keeps.
    pub retention: Retention,
    /// How long a leader keeps dropped entries for a follower that needs them but makes no progress. The leader removes
    /// them earlier if they take too much of its disk.
    pub follower_patience: Duration,
    /// The limits of the chat's sessions. ⚠ They are part of the state machine, so all replicas need the same limits.
    pub sessions: SessionLimits,
}

impl Default for Limits {
    fn default() -> Self {
        Limits {
            raft_tail_bytes: 16 << 20,
            applier_tail_bytes: 32 << 20,
            // Replaying this many entries takes about 0.3 s. With many busy sessions, checkpoints lie up to five times as far apart.
            checkpoint_entries: 100_000,
            retention: Retention::default(),
            follower_patience: Duration::from_secs(60),
            sessions: SessionLimits::REPLICATED,
        }
    }
}

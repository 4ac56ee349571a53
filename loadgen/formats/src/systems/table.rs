//! The built-in systems, one row each. `docs/reference/peers.md` says how to add one.

use std::ops::RangeInclusive;
use std::time::Duration;

use strum::VariantArray as _;

use super::Promise::{
    self, Accounts, AnyReplica, FreshReads, Inbox, LocalReads, Once, Order, Socket, Stores,
};

/// How the replicas of a system choose their election timeout. Unlike a [`Promise`], this is not
/// written to result files.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum ElectionTimer {
    /// The replicas draw the timeout from any range that the user sets.
    Range,
    /// The replicas count the timeout in whole heartbeats, up to twice the shortest one
    /// (`settings/etcd_timing.rs`).
    Ticks,
    /// The replicas draw the timeout from this range, which cannot be set.
    Fixed(RangeInclusive<Duration>),
    /// The system has no replicas, or does not say.
    Unknown,
}

/// What suites and reports need to know of a system.
pub(super) struct Definition {
    pub(super) name: &'static str,
    pub(super) description: &'static str,
    pub(super) promises: &'static [Promise],
    pub(super) election_timer: ElectionTimer,
    pub(super) max_replicas: Option<usize>,
}

/// The rows of [`System::ALL`](super::System::ALL), in its order.
pub(super) const BUILT_IN: &[Definition] = &[
    Definition {
        name: "telegraft",
        description: "The chat cluster",
        promises: Promise::VARIANTS,
        election_timer: ElectionTimer::Range,
        max_replicas: None,
    },
    Definition {
        name: "null",
        description: "The same HTTP server with no-op handlers: the throughput ceiling",
        promises: &[Accounts, Inbox, Socket],
        election_timer: ElectionTimer::Unknown,
        max_replicas: None,
    },
    Definition {
        name: "etcd",
        description: "An etcd cluster, if installed",
        promises: &[Stores, Once, FreshReads, LocalReads, AnyReplica],
        election_timer: ElectionTimer::Ticks,
        max_replicas: None,
    },
    Definition {
        name: "nats",
        description: "A NATS JetStream cluster, if installed",
        promises: &[Stores, Order, Once],
        // Both limits are compiled into its server.
        election_timer: ElectionTimer::Fixed(Duration::from_secs(4)..=Duration::from_secs(9)),
        max_replicas: Some(5),
    },
];

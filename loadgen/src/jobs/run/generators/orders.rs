//! The messages between the first generator and the remote ones.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use telegraft_formats::results::Testbed;
use telegraft_formats::suite::RunSettings;
use telegraft_formats::workload::{Share, Workload};
use telegraft_generator::driver::telegraft::routes::MemberEvent;
use telegraft_generator::engine::Ids;
use telegraft_generator::engine::backlog::ShardBacklog;

use crate::jobs::RunDurations;
use crate::jobs::run::{ClientRecord, GeneratorTotals};

/// An order to a remote generator. Its response is empty unless the variant's comment names one.
///
/// A run begins with `SetUp`. Each of its loads then takes the orders from `Connect` to `Finish`.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Order {
    /// From the user's command: fits the time limits to the round trips of this testbed.
    NoteDistances(Box<Testbed>),
    /// Abandons the previous run, and opens the sessions of a new one.
    SetUp(Box<Assignment>),
    /// Opens the connections for a load with this workload and seed.
    Connect(Box<Workload>, u64),
    /// Reads the generator's monotonic clock. The response is a [`Duration`].
    ReadClock,
    /// Starts the load.
    Start(Start),
    /// Waits for per-second measurements. The response lists them, and is empty after the load.
    Seconds,
    /// Tells the clients of a change of the members, during the load.
    Follow(MemberEvent),
    /// Ends the load early.
    Stop,
    /// Follows the last second. The response is the [`Outcome`].
    Finish,
}

/// What a remote generator needs to set up its shard of a run.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Assignment {
    /// The name of the system.
    pub(super) system: String,
    pub(super) settings: RunSettings,
    /// The seed from which the users and rooms were drawn.
    pub(super) seed: u64,
    pub(super) urls: Vec<String>,
    pub(super) nonce: String,
    pub(super) drain: Duration,
    pub(super) preheat: Option<Duration>,
    pub(super) share: Share,
    pub(super) ids: Ids,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Start {
    /// When the warm-up begins, by the receiver's clock.
    pub(super) at: Duration,
    pub(super) lengths: RunDurations,
    /// The limit on an open loop's operations after its warm-up, summed over all generators.
    #[serde(rename = "most_due")]
    pub(super) operation_limit: Option<u64>,
}

/// A remote generator's measurements over the whole load.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::jobs::run) struct Outcome {
    /// The records cover all loads since the set-up.
    pub(in crate::jobs::run) clients: Vec<ClientRecord>,
    pub(in crate::jobs::run) backlog: ShardBacklog,
    pub(in crate::jobs::run) totals: GeneratorTotals,
}

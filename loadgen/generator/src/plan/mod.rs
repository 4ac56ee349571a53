//! The plan of a run: which user does which operation, in which room and when.
//!
//! The plan follows from the workload and the seed alone. The number of threads and the speed of
//! the cluster do not change it. [`draw`] derives every random number from the seed, a stream and
//! an index, so the n-th operation is the same no matter which thread asks for it, or when.
//!
//! An open workload has one [`Timeline`]. Each thread and each machine takes one shard of it. A
//! closed workload has a [`ClientPlan`] for each client. A slower run executes a shorter prefix of
//! each plan.

mod client;
pub mod draw;
mod mix;
mod people;
mod rate;
mod scenario;
#[cfg(test)]
mod tests;
mod timeline;

pub use client::ClientPlan;
pub use mix::Mix;
pub use people::People;
pub use rate::Rate;
pub use scenario::{Names, Replay, Scenario, ScenarioError};
pub use timeline::{Drawn, StepSource, Timeline};

/// The streams of random numbers. Each purpose has its own, so that draws for one do not depend on
/// those for another. The comments say what the index of a draw counts.
mod stream {
    /// The gaps between arrivals. Index: the arrival.
    pub(super) const GAPS: u64 = 1;
    /// The operations that arrive. Index: the arrival.
    pub(super) const ARRIVALS: u64 = 2;
    /// The time of a user's first poll. Index: the user.
    pub(super) const POLLING: u64 = 3;
    /// The rooms that a user is a member of. Index: the user.
    pub(super) const MEMBERS: u64 = 4;
    /// The operations of a closed loop. A client's stream is this value plus its number. Index: the
    /// step.
    pub(super) const CLIENTS: u64 = 1 << 32;
    /// The think times of a closed loop: streams and indexes as for `CLIENTS`.
    pub(super) const THINKING: u64 = 2 << 32;
}

//! Random numbers for the load: rooms, users, sizes and times.
//!
//! Every number follows from a seed, a stream and an index ([`Draws`]). The n-th operation of a run
//! is therefore the same on every thread and machine, and does not depend on the draws for other
//! operations. A distribution takes a fixed number of draws, except that [`Draws::below`] very
//! rarely takes more.
//!
//! The distributions are implemented here, because results must be reproducible from their seed: a
//! library that changed its algorithm would change the plan of a seed.
//! `loadgen/generator/tests/generator/draws.rs` tests each distribution, and shows that the same
//! test rejects a slightly wrong one.
//!
//! The reader of workload files bounds the parameters, so an impossible one panics here.

mod draws;
mod pick;
mod recency;
mod sizes;

pub use draws::{BURSTINESS, Draws};
pub use pick::{Hot, Weighted, zipf_weights};
pub use recency::Recency;
pub use sizes::SizeDistribution;

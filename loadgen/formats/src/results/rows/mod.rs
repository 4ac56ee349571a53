//! The rows of the CSV files.

mod cluster;
mod column;
mod election;
mod event;
mod failure;
mod fault;
mod generator;
mod interval;
mod latency;
mod line;
mod measured;
mod position;
mod probe;
mod refusal;
mod run;
mod shard;
mod stage;
mod tenths;

pub use cluster::{ClusterLine, ClusterRow};
pub use election::{ELECTION, ElectionRow, FIRST_WRITE};
pub use event::{EventRow, LAST_WRITE};
pub use failure::{FailureKind, FailureRow};
pub use fault::FaultRow;
pub use generator::GeneratorRow;
pub use interval::IntervalRow;
pub use latency::LatencyUs;
pub use line::{RunLine, SAME_BUILD};
pub use measured::{Measurement, Measures};
pub use position::PositionRow;
pub use probe::ProbeRow;
pub use refusal::RefusalRow;
pub use run::RunRow;
pub use shard::Shard;
pub use stage::StageRow;
pub use tenths::Tenths;

//! Fault injection for a cluster under load, used by benchmark runs and by `stress`.
//!
//! | file | subject |
//! |---|---|
//! | `injector.rs` | injects faults, and records them |
//! | `planned.rs` | the `[[faults]]` of a workload, at their times |
//! | `log.rs` | when each of them began and ended, and its election |
//! | `members.rs` | the replicas that they add and replace |
//! | `quorum.rs` | the schedules that lose the quorum too early |
//! | `positions.rs` | the replicas' log positions meanwhile |
//! | `kind.rs`, `schedule.rs` | the faults of a stress run, drawn from a seed |
//! | `targets.rs` | the replicas and links that such a fault hits |

mod injector;
pub(crate) mod kind;
pub(crate) mod log;
pub(crate) mod members;
pub(crate) mod planned;
mod positions;
pub(crate) mod quorum;
pub(crate) mod schedule;
#[cfg(test)]
mod schedule_tests;
pub(crate) mod targets;

pub(crate) use injector::{FaultError, Injector, control, event_row, replica_error};

/// The start or the end of the fault with this index in its schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FaultEdge {
    Ends(usize),
    Begins(usize),
}

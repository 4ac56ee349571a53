//! Faults of a cluster under load.
//!
//! | file | subject |
//! |---|---|
//! | `injector.rs` | carries faults out, and records them |
//! | `planned.rs` | the `[[faults]]` of a workload, at their times |
//! | `kind.rs`, `schedule.rs` | the faults of a stress run, drawn from a seed |
//! | `targets.rs` | the replicas and links that such a fault hits |

mod injector;
pub(crate) mod kind;
pub(crate) mod planned;
pub(crate) mod schedule;
#[cfg(test)]
mod schedule_tests;
pub(crate) mod targets;

pub(crate) use injector::{FaultError, Injector, event_row};

/// The beginning or the end of a fault, by its index in the list of all.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FaultEdge {
    Ends(usize),
    Begins(usize),
}

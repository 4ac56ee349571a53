//! Emulates a slow network and disk, and runs whole clusters in a simulation. Benchmarks find
//! private parts of a replica here. The module `sim` needs the feature `simulation`.
//!
//! Readers who want to know how the chat works can skip it.

pub mod conditions;
pub mod parts;
#[cfg(any(test, feature = "simulation"))]
pub mod sim;
pub mod timer;

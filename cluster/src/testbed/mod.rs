//! Runs whole clusters on one machine: simulated ones, and local ones of real processes. Benchmarks find
//! private parts of a replica here. The module `sim` needs the feature `simulation`.
//!
//! None of this is part of a replica. Readers who want to know how the chat works can skip it.

pub mod conditions;
pub mod local;
pub mod parts;
#[cfg(any(test, feature = "simulation"))]
pub mod sim;
pub mod timer;

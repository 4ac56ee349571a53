//! Reads result directories into one [`data::Data`].
//!
//! | file | contents |
//! |---|---|
//! | `paths/` | which results the paths of a command line stand for |
//! | `op.rs`, `system.rs`, `suite.rs` | what a row says about its operation, its system and its built-in suite |
//! | `series/` | what is kept of the large files |
//! | `run/`, `stress.rs`, `situations.rs` | one run, the verdict of a stress run, and that of a situation |
//! | `faults/` | a run's faults and their outages |
//! | `data/` | the content of several directories |
//! | `read/` | reading one directory |
//! | `gather/` | reading all directories, and merging any of them |

pub(crate) mod data;
pub(crate) mod faults;
pub(crate) mod gather;
pub(crate) mod op;
mod paths;
mod read;
pub(crate) mod run;
mod series;
pub(crate) mod situations;
pub(crate) mod stress;
pub(crate) mod suite;
pub(crate) mod system;

pub(crate) use faults::phases;
pub(crate) use gather::{definition, fault_schedule, machine_and_build, precedence, shards, slo};
pub(crate) use paths::{arguments, criterion, head, locate};
pub(crate) use read::{audit_row, drawn_runs};
pub(crate) use run::{hosts, positions, resources};
pub(crate) use series::{cluster, counter, failed_requests, quarters, timeline};

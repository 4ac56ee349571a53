//! The formats of the files that Telegraft's load generator reads and writes. This crate starts and
//! sends nothing.
//!
//! This crate is internal: any release may change its items. `telegraft-loadgen` has the stable API.
//!
//! Each module uses only those above it in this table.
//!
//! | module | subject |
//! |---|---|
//! | [`encoding`] | bytes as text |
//! | [`progress`] | the progress bar of a long reading |
//! | [`home`] | paths without the user's home directory |
//! | [`csv_reader`] | CSV files as people save them |
//! | [`workload`] | what clients do and when, and recordings of it |
//! | [`systems`] | the systems that can be measured, and their guarantees |
//! | [`settings`] | the table of settings, from which options, keys, columns and phrases follow |
//! | [`places`] | the sites of replicas and clients, and the resulting lower bound on latency |
//! | [`results`] | the result files and verdicts |
//! | [`suite`] | the files that say which systems run which workloads |

#![warn(
    clippy::print_stderr,
    reason = "it panics when stderr cannot be written: use `say!`"
)]

pub mod csv_reader;
pub mod encoding;
pub mod home;
pub mod places;
pub mod progress;
pub mod results;
pub mod settings;
pub mod suite;
pub mod systems;
pub mod workload;

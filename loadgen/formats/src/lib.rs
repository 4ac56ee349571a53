//! The formats of the files that Telegraft's load generator reads and writes. This crate starts and
//! sends nothing.
//!
//! The entry points for other programs are in `telegraft-loadgen`.
//!
//! Every item in the API docs keeps its path and its signature, and so does every type that such an
//! item exposes. Other hidden items may change.
//!
//! Each module uses only those above it in this table, apart from re-exports of `released`.
//!
//! | module | subject |
//! |---|---|
//! | [`csv_reader`] | CSV files as people save them |
//! | [`workload`] | what clients do and when, and recordings of it |
//! | [`systems`] | the systems that can be measured, and their guarantees |
//! | [`settings`] | the table of settings, from which options, keys, columns and phrases follow |
//! | [`places`] | the sites of replicas and clients, and the resulting lower bound on latency |
//! | [`results`] | the result files and verdicts |
//! | `run_table` | users' own tables of results |
//! | [`suite`] | the files that say which systems run which workloads |
//! | `released` | compatibility items for programs written against earlier versions |

#![warn(
    clippy::print_stderr,
    reason = "it panics when stderr cannot be written: use `say!`"
)]

pub mod csv_reader;
pub mod places;
mod released;
pub mod results;
#[doc(hidden)]
pub mod run_table;
pub mod settings;
pub mod suite;
pub mod systems;
pub mod workload;

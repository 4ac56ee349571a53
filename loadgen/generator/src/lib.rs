//! The part of Telegraft's load generator that makes requests and measures them. It is a crate of its own because it must
//! be optimised, and the rest of `telegraft-loadgen` need not.
//!
//! Other programs use `telegraft-loadgen`, which re-exports what stays compatible. All other items may change.
//!
//! Each module uses only those above it in this table. `ARCHITECTURE.md` follows a run through them.
//!
//! | module | subject |
//! |---|---|
//! | [`csv_reader`], [`exposition`], [`stop`] | CSV files as people save them; the text of `/metrics`; the signal that ends a load early |
//! | [`workload`] | what clients do and when: settings, plans, random draws, recordings |
//! | [`driver`] | the systems: how each starts, sends and reads, and what it promises |
//! | [`settings`] | the table of settings, from which options, keys, columns and phrases follow |
//! | [`places`] | the sites of replicas and clients, and the floor that follows from them |
//! | [`results`] | the result files |
//! | [`engine`] | the clients, their threads, and the measurements |
//! | [`audit`] | whether every replica has every acknowledged message, once |

#![warn(
    clippy::print_stderr,
    reason = "it panics when stderr cannot be written: use `say!`"
)]

pub mod audit;
pub mod csv_reader;
pub mod driver;
pub mod engine;
pub mod exposition;
pub mod places;
pub mod results;
pub mod settings;
pub mod stop;
pub mod workload;

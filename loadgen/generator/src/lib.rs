//! The part of Telegraft's load generator that makes requests and times them. The file formats are
//! in `telegraft-formats`.
//!
//! This crate is internal: any release may change its items. `telegraft-loadgen` has the stable API.
//!
//! Each module uses only those above it in this table. `ARCHITECTURE.md` follows a run through
//! them.
//!
//! | module | subject |
//! |---|---|
//! | [`body`] | the bodies of messages |
//! | [`exposition`] | the parser for `/metrics` |
//! | [`stop`] | the signal that ends a load early |
//! | [`plan`] | the operations that follow from a workload and a seed, or from a recording |
//! | [`driver`] | how each system starts, sends and reads |
//! | [`engine`] | the clients, their threads, and the measurements |
//! | [`audit`] | whether every replica has every acknowledged message, once |

#![warn(
    clippy::print_stderr,
    reason = "it panics when stderr cannot be written: use `say!`"
)]

pub mod audit;
pub mod body;
pub mod driver;
pub mod engine;
pub mod exposition;
pub mod plan;
pub mod stop;

use std::sync::{Mutex, MutexGuard, PoisonError};

/// Locks `mutex`, even if a thread has panicked while it held the lock.
fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

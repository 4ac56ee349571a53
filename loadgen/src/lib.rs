//! The load generator of Telegraft. It runs chat workloads against a cluster, measures every
//! operation, checks the responses, and writes the results.
//!
//! # Entry points for other programs
//!
//! | item | purpose | example |
//! |---|---|---|
//! | [`suite::load`](suite::load()) | read a suite with its workloads | `print_plan` |
//! | [`run::Scenario`] | compute the operations of a workload | `print_plan` |
//! | [`load::run`] | load a running cluster | `load_cluster` |
//! | [`results::ResultDir`] | read the results | `load_cluster` |
//! | [`trace::Trace`] | read a recording | `read_recording` |
//!
//! The examples are in `loadgen/examples/`.
//!
//! Every item in the API docs keeps its path and its signature, and so does every type that such an
//! item exposes. Other hidden items may change.
//!
//! # Modules
//!
//! The crate `telegraft-formats` reads and writes the files, and `telegraft-generator` makes and
//! times the load. The modules here decide what to run, and start the clusters. Each uses only
//! those above it in this table. `released.rs` has the paths for other programs, which this
//! workspace does not use. `ARCHITECTURE.md` follows a run through all three crates.
//!
//! | module | subject |
//! |---|---|
//! | `threads` | locks, and blocking work beside async code |
//! | `launch` | the processes of a cluster, and their links |
//! | `hosts` | clusters on other machines, through an agent on each |
//! | `scrape` | the replicas' metrics during a load |
//! | `check` | a system file's interface, and the sync check |
//! | `faults` | schedules of faults, and the injector |
//! | `jobs` | the steps of a run; `bench`, `load`, `find-max` and `stress` |

#![warn(
    clippy::print_stderr,
    reason = "it panics when stderr cannot be written: use `say!`"
)]

#[doc(hidden)]
pub mod check;
mod faults;
#[doc(hidden)]
pub mod hosts;
#[doc(hidden)]
pub mod jobs;
mod launch;
mod released;
#[doc(hidden)]
pub mod scrape;
mod threads;

pub use released::{audit, job, load, plan, results, run, suite, trace};

//! The load generator of Telegraft. It runs chat workloads against a cluster, measures every
//! operation, checks the responses, and writes the results.
//!
//! # Stable API
//!
//! The stable API is what `loadgen/examples/load_cluster.rs` uses. Any release may change the other
//! public items.
//!
//! | item | purpose |
//! |---|---|
//! | [`load::run`], [`load::Job`] | load a running cluster |
//! | [`suite::Overrides`] | replace settings of the workload |
//! | [`results::ResultDir`] | read the results |
//!
//! # Modules
//!
//! The crate `telegraft-formats` reads and writes the files, and `telegraft-generator` makes and
//! times the load. The modules here decide what to run, and start the clusters. Each uses only
//! those above it in this table. `ARCHITECTURE.md` follows a run through all three crates.
//!
//! | module | subject |
//! |---|---|
//! | `threads` | locks, and blocking work beside async code |
//! | `launch` | the processes of a cluster, and their links |
//! | [`hosts`] | clusters on other machines, through an agent on each |
//! | `faults` | schedules of faults, and the injector |
//! | [`scrape`] | the replicas' metrics during a load |
//! | [`check`] | a system file's interface, and the sync check |
//! | [`jobs`] | the steps of a run; `bench`, `load`, `find-max` and `stress` |

#![warn(
    clippy::print_stderr,
    reason = "it panics when stderr cannot be written: use `say!`"
)]

pub mod check;
mod faults;
pub mod hosts;
pub mod jobs;
mod launch;
pub mod scrape;
mod threads;

pub use jobs::load;

/// The files of a result directory, which `docs/reference/files.md` describes.
pub mod results {
    pub use telegraft_formats::results::{BuildInfo, LatencyUs, ResultDir};
}

/// The settings that replace those of a workload's file, which `workloads/README.md` describes.
pub mod suite {
    pub use telegraft_formats::suite::Overrides;
}

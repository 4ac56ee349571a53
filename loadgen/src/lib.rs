//! The load generator of Telegraft. It runs chat workloads against a cluster, measures every operation,
//! checks the answers, and writes the results.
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
//! The examples are in `loadgen/examples/`. These items stay compatible with them. Hidden items are public for
//! the `telegraft` program, the analysis and the tests, and may change.
//!
//! # Modules
//!
//! The crate `telegraft-generator` has all that is on the way of a request: workloads, drivers, clients and their
//! measurements. It also has the [`results`]. The modules here decide what to run, and start the clusters. They are not
//! optimised. Each uses only those above it in this table. `ARCHITECTURE.md` follows a run through both crates.
//!
//! | module | subject |
//! |---|---|
//! | `launch` | the processes of a cluster, and their links |
//! | [`suite`] | the files that say which systems run which workloads |
//! | `hosts` | clusters on other machines, through an agent on each |
//! | `scrape` | the replicas' metrics during a load |
//! | `check` | the audit, the sync check, steadiness and SLOs |
//! | `faults` | schedules of faults, and the injector |
//! | `jobs` | the lifecycle of a run; `bench`, `load`, `find-max` and `stress` |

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
#[doc(hidden)]
pub mod scrape;
pub mod suite;

#[doc(inline)]
pub use telegraft_generator::results;
use telegraft_generator::stop;
#[doc(hidden)]
pub use telegraft_generator::{driver, engine, places, settings, workload};

/// The result of the audit after a load.
pub mod audit {
    pub use crate::check::audit::Verdict;
    pub use crate::engine::findings::Findings;
}

/// The errors of a load.
pub mod job {
    pub use crate::jobs::JobError;
}

/// One run on a cluster that is already up.
pub mod load {
    pub use crate::jobs::load::{Job, Outcome, run};
}

/// The operations of a workload.
pub mod plan {
    pub use crate::workload::plan::{Kind, Share, Step, Timeline};
}

/// A workload that is ready to run, and the verdict of a run.
pub mod run {
    pub use crate::jobs::run::{Flaw, Judgement, RunError};
    pub use crate::workload::{Scenario, ScenarioError};
}

/// Recordings of chat traffic.
pub mod trace {
    pub use crate::workload::trace::{Columns, DateOrder, Selection, Trace, TraceError};
}

//! The load generator of Telegraft. It runs chat workloads against a cluster, measures every operation,
//! checks the answers, and writes the results.
//!
//! # The way of a run
//!
//! 1. [`suite`] reads the workload from its file and applies the options of the command line.
//! 2. [`plan`] derives the operations from the workload and a seed: the user, room, size and due time of
//!    each. The random numbers come from [`draw`]. A replay takes the operations from a recording ([`trace`]).
//! 3. [`setup`] creates users, rooms, memberships and the first messages, and opens a session for each client.
//! 4. [`engine`] runs the clients on several threads. A [`client`] does its operations one after the other and
//!    checks every answer. [`routes`] chooses the replica, and [`call`] sends the request and retries it.
//! 5. [`recorder`] counts and measures the operations on each thread. [`collect`] adds up the threads second by
//!    second, while [`scrape`] asks the replicas for their metrics.
//! 6. [`audit`] reads every message from every replica, and compares them with those that were acknowledged.
//! 7. [`run`] decides whether the run counts, with the help of [`steady`] and [`slo`], and writes the rows to the
//!    result directory ([`results`]).
//!
//! Each command has a module that decides which runs to make: [`bench`](mod@bench), [`load`], [`find_max`] and
//! [`stress`]. [`job`] has what they share.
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
//! The examples are in `loadgen/examples/`. These items stay compatible with them. All others are public for
//! the `telegraft` program, the analysis and the tests, and may change.

#![warn(
    clippy::print_stderr,
    reason = "it panics when stderr cannot be written: use `say!`"
)]

pub mod audit;
pub mod bench;
pub mod body;
pub mod call;
pub mod client;
pub mod collect;
pub mod connections;
pub mod descriptors;
pub mod draw;
pub mod engine;
pub mod find_max;
pub mod findings;
pub mod job;
pub mod ledger;
pub mod load;
mod members;
pub mod plan;
pub mod recorder;
pub mod results;
pub mod routes;
pub mod run;
pub mod scrape;
pub mod setup;
mod sheet;
pub mod slo;
pub mod steady;
pub mod stop;
pub mod stress;
pub mod suite;
pub mod systems;
pub mod target;
pub mod trace;
pub mod values;
pub mod world;

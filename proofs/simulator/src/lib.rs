//! Runs whole Telegraft clusters on virtual time, network and disk, and checks them seed by seed.
//!
//! A run uses the real nodes ([`telegraft_cluster::node`], with their actors, logs and chats) in a
//! simulated world. Clients work while faults come and go. Then all faults end, and the cluster must
//! recover. A judge observes every node and every call of a client, and checks the `invariants`. The
//! seed decides everything, so that every run can be repeated.
//!
//! # Entry points
//!
//! 1. `plan::Plan::draw` returns the plan of a seed: the cluster, the clients and the faults.
//! 2. `run::run` carries a plan out. Its `run::Report` has the broken rule, if any, and the story.
//! 3. `shrink::shrink` makes a failing plan smaller, as long as it breaks the same rule.
//! 4. `seed_runner::run_all` runs many seeds on several threads, and `report::Totals` sums up the reports.
//!
//! All of them need the feature `virtual-time`. `examples/story.rs` runs one seed and prints its story.
//!
//! # The modules
//!
//! - Faults: `fault` has their kinds, and `inject` carries them out.
//! - The cluster: `world` has the machines and their nodes, and `timeouts` their election timeouts.
//! - The members: `operator` changes them in some runs.
//! - The scenarios: `scenario` gives some plans one or two voters, the operator's `mistakes`, small disks,
//!   a `siege` of all replicas but a majority, or `lost_ends` of logs. A `stranger` is a replica from outside.
//! - The load: `client` chooses the operations, `ask` calls a node, and `hop` passes a write on to the
//!   leader. `subscriber` follows a room or an inbox. Some runs end with a `burst`,
//!   an `overload`, or a `trickle` of the leader's links.
//! - The checks: `judge` observes the run; `facts` and `reference_model` have what is known from outside;
//!   `rule` and `invariants` have the rules; `liveness` checks the recovery while clients write, and
//!   `quiescence` after that; `sometimes` lists situations that must occur in some runs, or the runs prove little.

#![cfg(feature = "virtual-time")]

mod ask;
mod burst;
mod client;
mod data_dir;
mod facts;
pub mod fault;
mod hop;
mod inject;
pub mod invariants;
pub mod judge;
mod liveness;
mod lost_ends;
mod mistakes;
pub mod operation;
mod operator;
pub mod overload;
mod panics;
pub mod plan;
mod quiescence;
mod reference_model;
pub mod report;
pub mod rule;
pub mod run;
mod scenario;
pub mod seed_runner;
pub mod shrink;
mod siege;
pub mod sometimes;
mod story;
mod stranger;
mod subscriber;
pub mod timeouts;
mod trickle;
mod wait;
mod world;

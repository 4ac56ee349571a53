//! Explores every state that a few replicas of the real Raft core can reach.
//!
//! Within [`Bounds`] on replicas, terms, commands and crashes, it tries all orders of all events, and checks the
//! [`Rule`]s in every state: those of the Raft paper, and some of this implementation. The search is stateright's.
//! The behaviour of a replica comes from `telegraft_raft::Raft` itself. The outcome of an input depends
//! only on the replica, so the search runs the real core once for each input and remembers the outcome. There are
//! thousands of replica states where there are millions of states of the whole cluster.
//!
//! # Entry points
//!
//! Other programs need these items. `examples/explore.rs` shows them at work.
//!
//! - [`Bounds`] says what may happen, and [`Explorer::new`] accepts or refuses them.
//! - [`search`] runs until the end or until one of the [`Limits`], of which [`default_memory_limit`] computes one.
//! - [`Report`] says why the search ended ([`End`]), which rule was broken and how, and which events were met
//!   ([`CoverageGoal`]).
//!
//! [`World`], [`Action`] and [`Input`] are public because stateright's `Model` names them.
//!
//! # What may happen
//!
//! - **Network**: a message may arrive at any time, in any order, or never. It may also arrive again, any number of
//!   times or as often as [`Bounds::duplicates`] allows.
//! - **Disk**: writes become durable one by one, in order, each at any time. A crash loses everything in memory, and
//!   any number of the last writes that were not known to be durable. The replica restarts at once, because being
//!   down is the same as getting no messages.
//! - **Time** passes as the search decides. The election timeout of any replica, and the quorum timeout of any
//!   leader, may expire at any moment. Promises not to vote have always ended when a candidate asks. So the search
//!   shows safety without clocks. It does not explore leases, which need them.
//! - **Checkpoints**: a replica drops as much of its log as the core allows, or less. Any other replica may install
//!   this checkpoint at any later time. It restarts for that, as a real one does.
//! - Clients propose commands, ask for linearizable reads, transfer the leadership, and change the members.
//!
//! # What is left out, and why nothing is lost by it
//!
//! - **Ids**: states that differ only in the ids of their replicas count as one (`names`).
//! - **Clocks and batch numbers** decide nothing, nor do rounds in a search without reads
//!   (`telegraft_raft::Fingerprint`).
//! - **Spent packets**, which can have no effect any more, are removed (`spent`).
//! - **Pre-votes and refusals** are not delivered one by one, unless [`Bounds::every_message`] is set. Instead, a
//!   replica whose election timeout expires gets all pre-votes at once, and any replica may learn of any later
//!   durable term at any time. That allows more than the messages could do, with one exception. A candidate that a
//!   majority refuses stays a candidate instead of becoming a follower. This makes no difference, because a
//!   candidate can do all that the follower could do (except for a later TimeoutNow in the same term).
//!
//! # What is not explored
//!
//! - several inputs in one wake-up of a replica
//! - a full disk, where terms continue while entries wait
//! - reading from the log for followers far behind
//! - learners
//! - the pieces of a checkpoint, and dropped entries that come back after a crash
//! - transfers of leadership that the leader gives up
//! - a follower that repeats a question to the leader
//! - timeouts in the last term
//!
//! The search identifies states by a hash of 64 bits. Among 10^8 states, it takes two different ones for the same
//! with a probability of 3 in 10 000.
//!
//! The crate is empty without the feature `search`. Its tests and examples turn the feature on.

#![cfg(feature = "search")]

mod bounds;
mod checkpoint;
mod coverage;
mod disk;
mod explorer;
mod history;
mod input;
mod memory;
mod names;
mod packet;
mod replica;
mod rules;
mod search;
mod show;
#[cfg(test)]
mod soundness;
mod spent;
mod table;
mod verdict;
mod view;
mod world;

pub use bounds::{
    Bounds, BoundsError, MAX_CHANGES, MAX_CHECKPOINTS, MAX_COMMANDS, MAX_NODES, MAX_READS,
    MAX_TERMS,
};
pub use coverage::CoverageGoal;
pub use explorer::Explorer;
pub use input::Input;
pub use memory::default_memory_limit;
pub use rules::Rule;
pub use search::{End, Limits, Order, Progress, Report, search};
pub use world::{Action, World};

//! Tests of the checker itself.
//!
//! The checker decides whether a cluster kept its promises, so its own verdicts are compared with
//! those of others:
//! - [`compare`]: on thousands of small random histories, its verdict must be that of two independent
//!   checkers of linearizability.
//! - [`elle`]: the same histories are exported and given to a checker of transactions.
//! - [`mutations`]: one fact in a large good history is changed, and the checker must notice.
//! - [`scale`]: the cost of a check.
//!
//! `TELEGRAFT_HISTORIES=100000 cargo test -p telegraft-history --test judges` generates more histories.

#![allow(clippy::unwrap_used, reason = "a failed expectation is a failed test")]

mod breaks;
mod case;
mod compare;
mod elle;
mod facts;
mod generate;
mod indexes;
mod mutations;
mod porcupine;
mod scale;
mod stateright;
mod story;
mod world;

/// The default number of small histories for each comparison.
const HISTORIES: usize = 2_500;

fn histories() -> usize {
    let asked = std::env::var("TELEGRAFT_HISTORIES").ok();
    asked.map_or(HISTORIES, |count| {
        count.parse().expect("TELEGRAFT_HISTORIES is a number")
    })
}

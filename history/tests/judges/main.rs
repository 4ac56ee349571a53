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
//! These tests must be able to find bugs. Each of the following bugs was tried in the checker and found
//! by the named tests. For `mutations`, the kinds of mutations that found it are in parentheses.
//!
//! | bug | found by |
//! |---|---|
//! | the verdict is always "consistent" | both of `compare`, both of `elle` on small histories, `mutations` |
//! | `real_time`: a send's log index may be below one acknowledged before | `compare`, `elle`, `mutations` (acknowledged earlier, sent later, log against time) |
//! | `real_time`: a read's applied index may be above that of a later send | `mutations` (applied index of the future) |
//! | `real_time`: a fresh read's applied index may be below one acknowledged before | `mutations` (applied index stale) |
//! | `real_time`: a replica's applied index may fall by 1,000 entries | `mutations` (backwards) |
//! | `room_reads`: "acknowledged before it began" is inverted | all tests that use the checker |
//! | `room_reads`: "its applied index covers the next message" is inverted | `mutations` (page short) |
//! | `room_reads`: `min_index` is ignored | `mutations` (min_index missed) |
//! | `inboxes`: the cursor at which an inbox begins is ignored | `mutations` (inbox before its cursor) |
//! | `inboxes`: missing seqs are ignored | `mutations` (inbox misses one) |
//! | `log_order`: the log's order within a room is ignored, or only equal indexes are noticed | `mutations` (the next subtraction overflows) |
//! | `unknown_indexes`: the test for impossible bounds is inverted | `compare`, all large good histories |
//! | `unknown_indexes/bounds`: a page that ends before a message does not bound it | `mutations` (unknown not shown) |
//! | `seq_table`: a failed send may appear | `compare`, `elle`, `mutations` (failed is visible) |
//! | `seq_table`: a message may be shown before it is sent | `mutations` (read shows a later send) |
//! | `seq_table`: a message may be at two places | `compare`, `elle`, `mutations` (message doubled, unknown twice) |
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

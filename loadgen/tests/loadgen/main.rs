//! The tests of this crate that use only its public items. They are one program, because each program compiles
//! the crate's generic code again. `cargo test --test loadgen retries` runs the tests of one file.
//!
//! `accuracy` and `find_max_job` have their own programs. They measure time, so no other test may run meanwhile.

#![allow(clippy::unwrap_used, reason = "tests and their helpers may panic")]

mod audit;
mod checks;
mod closed_loop;
mod determinism;
mod draws;
mod drivers;
mod exports;
mod find_max;
mod fit;
mod hlogs;
mod open_loop;
mod results;
mod retries;
mod scrape;
mod scrape_replica;
mod spreadsheets;
mod steady;
mod suites;
mod support;
mod traces;

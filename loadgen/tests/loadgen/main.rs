//! The tests of this crate that use only its public items. They are one binary, because each binary
//! compiles the crate's generic code again. `cargo test --test loadgen scrape` runs the tests of
//! one file.
//!
//! `accuracy` and `find_max_job` have their own binaries. They measure time, so no other test may
//! run meanwhile.

#![allow(clippy::unwrap_used, reason = "tests and their helpers may panic")]

mod closed_loop;
mod exports;
mod find_max;
mod scrape;
mod scrape_replica;
#[path = "../../generator/tests/generator/support/mod.rs"]
mod support;

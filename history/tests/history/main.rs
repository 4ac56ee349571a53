//! Tests of the check with histories that were written for them. `judges/` compares it with other checkers.
#![allow(clippy::unwrap_used, reason = "tests may stop at the first surprise")]

mod dropped;
mod export;
mod files;
mod ops;
mod rules;
mod saved;
mod valid_runs;

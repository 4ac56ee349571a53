//! The tests of `telegraft-formats` that use only its public items. They are one binary, because
//! each binary compiles the crate's generic code again.

#![allow(clippy::unwrap_used, reason = "tests and their helpers may panic")]

mod hlogs;
mod results;
mod spreadsheets;
mod suites;

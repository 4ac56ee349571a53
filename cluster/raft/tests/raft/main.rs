//! The tests of the core that use only its public items. `cargo test --test raft scripts` runs one kind of them.

#![allow(clippy::unwrap_used, reason = "tests and their helpers may panic")]

mod arbitrary;
mod promises;
mod schedules;
mod scripts;

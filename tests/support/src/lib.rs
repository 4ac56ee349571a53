//! Helpers that the tests of several crates share. They panic on any error.

mod fixtures;
mod golden;
mod manual;
mod pauses;
mod skips;

pub use fixtures::{copy_results, ensure_column, set_cell, set_cells};
pub use golden::{assert_golden, is_updating_golden_files};
pub use manual::pages_below;
pub use pauses::PauseWatch;
pub use skips::{has_program, skip};

//! Checks of a run.
//!
//! | file | question |
//! |---|---|
//! | `interface/` | Does the program of a system file answer as it should, before any load? |
//! | `flushes.rs` | Does the system sync a write before it acknowledges it? |

pub(crate) mod flushes;
pub mod interface;

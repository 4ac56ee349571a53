//! Checks of a run.
//!
//! | file | question |
//! |---|---|
//! | `audit/` | Does every replica have every acknowledged message, once? |
//! | `flushes.rs` | Does the system sync a write before it acknowledges it? |
//! | `steady.rs` | Was the throughput steady? |
//! | `slo.rs` | Did the response times meet their goals? |

pub mod audit;
pub(crate) mod flushes;
pub mod slo;
pub mod steady;

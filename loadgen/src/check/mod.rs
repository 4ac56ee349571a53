//! Checks of a run.
//!
//! | file | question |
//! |---|---|
//! | `interface/` | Does the program of a system file answer as it should, before any load? |
//! | `audit`, in the generator | Does every replica have every acknowledged message, once? |
//! | `flushes.rs` | Does the system sync a write before it acknowledges it? |
//! | `steady.rs` | Was the throughput steady? |
//! | `slo.rs` | Did the response times meet their goals? |

pub(crate) mod flushes;
pub mod interface;
pub mod slo;
pub mod steady;

pub use telegraft_generator::audit;

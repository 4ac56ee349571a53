//! Checks of the system under test, which the jobs run before or after the load.
//!
//! | file | question |
//! |---|---|
//! | `interface/` | Does the program of a system file implement the HTTP interface? |
//! | `flushes.rs` | Does the system fsync a write before it acknowledges it? |
//! | `disk_writers.rs` | Do other programs write to the replicas' disk, and are its flushes slow? |
//! | `status_time.rs` | What is the latency without consensus? Does a delayed ACK add to it? |

pub(crate) mod disk_writers;
pub(crate) mod flushes;
pub mod interface;
mod reason;
pub(crate) mod status_time;

pub use reason::Reason;

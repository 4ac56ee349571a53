//! Compares the Raft core of Telegraft with openraft and raft-rs. The benchmarks are all there is.
//!
//! ```sh
//! cargo bench -p telegraft-core-peers
//! ```
//!
//! This crate is not a default member of the workspace, so that a usual build does not compile these libraries.

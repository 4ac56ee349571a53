//! What is kept of the large files, which have rows for each second.
//!
//! | file | contents |
//! |---|---|
//! | `counter.rs`, `cluster.rs` | the replicas' counters and lag |
//! | `timeline.rs` | the values of a run that is plotted over time |
//! | `quarters.rs` | the first and the last quarter of a run |
//! | `failed_requests.rs` | the failures that clients retry |

pub(crate) mod cluster;
pub(crate) mod counter;
pub(crate) mod failed_requests;
pub(crate) mod quarters;
pub(crate) mod timeline;

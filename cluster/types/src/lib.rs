//! The settings and counts that a replica and the result files share. With this crate, the code that reads results needs no
//! server.
//!
//! It may use only `telegraft-raft`, and has no clock, disk or network. Begin with [`Timing`] and [`Conditions`].
//!
//! This crate is internal: any release may change its items. `telegraft-cluster` re-exports those of its stable API.

mod conditions;
mod limits;
mod link_counts;
mod modes;
mod shell;
mod stderr;
mod timing;

pub use conditions::{Conditions, MAX_ROUND_TRIP, MAX_SYNC_TIME, MIN_BYTES_PER_S, Network, Uneven};
pub use limits::{DEFAULT_MAILBOX_SIZE, MAX_BATCH, MAX_LIMIT, MAX_MAILBOX_SIZE};
pub use link_counts::LinkCounts;
pub use modes::{Consistency, Durability, Mailbox};
pub use shell::shell_word;
pub use telegraft_raft::NodeId;
pub use timing::{
    ELECTION_TIMEOUT, ElectionTimeout, HEARTBEATS_PER_TIMEOUT, LONGEST_ADVISED_TIMEOUT,
    LONGEST_PROMISE, Timing, TimingError,
};

//! What the log writer receives from the consensus actor.

use crate::log::Beginning;
use crate::raft::Append;
use crate::time::Time;

/// The most appends in the writer's channel; others wait in the consensus actor. The bytes of all
/// waiting appends are bounded too: by the open proposals on a leader, and by the leader's window on a
/// follower.
pub(crate) const APPENDS_CAPACITY: usize = 1024;

/// An append that waits for the writer.
#[derive(Debug)]
pub(crate) struct Queued {
    /// What to write; none to retry the entries that wait for space.
    pub(crate) append: Option<Append>,
    /// Where the log begins from now on, if that changes.
    pub(crate) beginning: Option<Beginning>,
    /// When the consensus actor queued this append.
    pub(crate) at: Time,
}

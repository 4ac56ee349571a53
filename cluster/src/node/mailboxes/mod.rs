//! The messages between the actors, and the bounds of their mailboxes. Each file except `writes` has the messages for one
//! actor. A sender imports these types instead of the receiving actor.

pub(crate) mod applier;
pub(crate) mod consensus;
pub(crate) mod writer;
mod writes;

use tokio::sync::oneshot;

use crate::http::{ChangeRefused, MAX_MEMBERS, ReadResult};
use crate::raft::LogIndex;
pub(crate) use writes::{WriteReply, write_reply};

/// How many states may wait while the checkpoint actor writes another one. The applier offers its state again later.
pub(crate) const IMAGES_CAPACITY: usize = 1;
/// The most waiting messages about the transfer of a checkpoint: the open requests of eight followers. Others are lost, and the
/// leader offers its checkpoint again.
pub(crate) const TRANSFERS_CAPACITY: usize = 128;
/// The most waiting comparisons of digests: one for each follower. The next comparison replaces a lost one.
pub(crate) const COMPARED_CAPACITY: usize = MAX_MEMBERS;

/// How a follower's digest at an index compares with this replica's.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Compared {
    pub(crate) index: LogIndex,
    pub(crate) is_same: bool,
}

/// Sends the answer to a read.
pub(crate) type ReadReply = oneshot::Sender<ReadResult>;

/// Sends the answer to a change of members.
pub(crate) type ChangeReply = oneshot::Sender<Result<(), ChangeRefused>>;

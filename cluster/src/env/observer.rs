//! Lets a simulator observe the inside of a node, in order to check it. Production has no observer.

use std::fmt::Debug;

use crate::chat::{Digest, Outcome};
use crate::raft::{
    Append, Completion, Effects, Entry, LogIndex, Message, NodeId, ReadContext, ReadMode, Restored,
    Status,
};
use crate::time::Time;

/// The lengths of the queues inside the consensus actor.
#[derive(Clone, Copy, Debug, Default)]
pub struct Queues {
    /// Proposals that are not committed yet.
    pub writes: usize,
    /// Reads that have no read index yet.
    pub reads: usize,
    /// Appends that did not fit into the log writer's queue.
    pub appends: usize,
    /// Inputs handled at this wake-up.
    pub inputs: usize,
}

/// Observes a node. Each actor calls it at the moment of an event. It must not block, and must not change
/// the node. `now` is always the time of the node's own clock.
pub trait Observer: Debug + Send + Sync {
    /// Recovery has restored this state from the log in the data directory with this id. `torn` means that it
    /// removed a torn last batch.
    fn started(&self, now: Time, directory_id: &str, restored: &Restored, torn: bool);
    /// The chat's state was restored from a checkpoint. `index` is the last entry in it.
    fn loaded(&self, index: LogIndex, digest: Digest);
    /// A checkpoint from the leader is about to replace this replica's own. `index` is the last entry in it.
    fn received_checkpoint(&self, index: LogIndex);
    /// The log has dropped its entries and begins after this one, because the leader's checkpoint has a later state.
    fn began_anew(&self, restored: &Restored);
    /// The background check has found no damage in the log segments that were sealed at the start.
    fn checked(&self);
    /// A connection to or from a peer is accepted. `directory_id` is the data directory that the peer has named.
    fn accepted(&self, peer: NodeId, directory_id: &str);
    /// The consensus actor passes a peer's message to the core.
    fn received(&self, now: Time, from: NodeId, message: &Message);
    /// The consensus actor requests a read index from the core.
    fn read_taken(&self, now: Time, context: ReadContext, mode: ReadMode);
    /// Entries for a follower far behind were read from the log.
    fn fetched(&self, peer: NodeId, first: LogIndex, entries: usize);
    /// The consensus actor has handled the inputs of a wake-up, and is about to carry out these effects.
    fn woke(&self, now: Time, status: &Status, effects: &Effects, queues: Queues);
    /// The log writer is about to write these appends.
    fn writing(&self, appends: &[Append]);
    /// The log writer has made these batches durable.
    fn durable(&self, completion: &Completion);
    /// The applier has applied an entry.
    fn applied(&self, entry: &Entry, outcome: Option<&Outcome>, digest: Digest);
}

//! Checkpoints: a replica drops the beginning of its log, and another one continues from there.
//!
//! A checkpoint stands for the entries that it replaces. So the model keeps these entries, and the rules still see
//! whole logs. The core does not get them again.

use telegraft_raft::{Entry, Fingerprint};

use crate::explorer::Explorer;
use crate::names::identity;
use crate::view::View;
use crate::world::World;

/// The entries that a checkpoint replaces, from index 1 on.
pub(crate) type Checkpoint = Vec<Entry>;

impl Explorer {
    /// Returns the number of a replica's checkpoint.
    pub(crate) fn checkpoint_of(&self, replica: u32) -> u32 {
        let entries = self.replicas.get(replica).disk().checkpoint();
        let hash = identity(|hasher, name| {
            let mut out = Fingerprint {
                hasher,
                name,
                reads: false,
                matters: &|_| true,
            };
            out.entries(entries);
        });
        self.checkpoints.number_of(hash, || entries.to_vec())
    }

    /// Whether a checkpoint may reach a replica now. This allows more than real replicas do: it may come unasked, and
    /// however late. But a leader sends one only after the replica has answered it, so the replica has reached the term
    /// in which the checkpoint's entries were committed.
    pub(crate) fn may_install(&self, world: &World, replica: &View, checkpoint: u32) -> bool {
        let length = self.checkpoints.get(checkpoint).len();
        replica.base < length && replica.durable_term >= world.history.committed_in(length)
    }
}

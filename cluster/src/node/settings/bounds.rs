//! How much the actors take at once, and how much may wait for them.

use telegraft_types::{DEFAULT_MAILBOX_SIZE, MAX_BATCH, MAX_MAILBOX_SIZE};

/// The most proposals that are not committed yet, or not durable on the leader's own disk, in bytes.
/// These are 100,000 messages of 128 bytes, far more than all clients together have open. The bound
/// limits the memory that a hanging disk takes. It is half of
/// [`Limits::applier_tail_bytes`](super::Limits), because entries that are applied but not durable are
/// read from that memory.
pub(crate) const MAX_OPEN_BYTES: usize = 16 << 20;
/// The most entries in flight to one follower, in bytes. All open proposals fit, so none waits for a far follower's answer.
pub(crate) const MAX_WINDOW_BYTES: usize = MAX_OPEN_BYTES;

/// The bounds of a node's actors.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// The most messages that the consensus actor takes at a wake-up, from 1 to [`MAX_BATCH`]. A smaller batch than that also
    /// limits the entries in each fsync of the log.
    pub batch: usize,
    /// The most waiting client requests, from 1 to [`MAX_MAILBOX_SIZE`]; more are refused with 503. A message with several
    /// writes counts once for each.
    pub mailbox_size: usize,
    /// The most open proposals of clients, in bytes, up to the default. Simulations lower it, so that short messages reach it.
    pub open_bytes: usize,
}

impl Default for Bounds {
    fn default() -> Self {
        Bounds {
            batch: MAX_BATCH,
            mailbox_size: DEFAULT_MAILBOX_SIZE,
            open_bytes: MAX_OPEN_BYTES,
        }
    }
}

impl Bounds {
    /// Moves each bound into its allowed range.
    pub(crate) fn clamped(self) -> Self {
        Bounds {
            batch: self.batch.clamp(1, MAX_BATCH),
            mailbox_size: self.mailbox_size.clamp(1, MAX_MAILBOX_SIZE),
            open_bytes: self.open_bytes.min(MAX_OPEN_BYTES),
        }
    }

    /// The most entries in one sync, and the most reads that the applier takes at once. The default batch limits neither: a
    /// follower that is behind catches up with thousands of entries in each sync.
    pub(crate) fn batch_of_other_actors(self) -> usize {
        if self.batch < MAX_BATCH {
            self.batch
        } else {
            usize::MAX
        }
    }
}

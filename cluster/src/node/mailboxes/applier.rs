//! What the applier receives: committed entries, reads and subscriptions, each in a channel of its own.

use tokio::sync::oneshot;

use super::{ReadReply, WriteReply};
use crate::chat::{Digest, DigestAt, Image, Query};
use crate::http::{Delivery, Listen, ListenError, MAX_SILENCE, MAX_SUBSCRIPTIONS};
use crate::raft::{Committed, LogIndex, NodeId, Term};
use crate::time::Time;

/// The most waiting messages from the consensus actor, which keeps further ones itself.
pub(crate) const WORK_CAPACITY: usize = 64;
/// The most requests that wait for the applier, such as local reads; more are refused with 503.
pub(crate) const READS_CAPACITY: usize = 4096;
/// The most listeners in the channel, and the most parked ones; more are refused with 503. Those of cancelled subscriptions
/// count until the next sweep.
pub(crate) const LISTENERS_CAPACITY: usize = 2 * MAX_SUBSCRIPTIONS;

/// One client's successive committed entries, with the channel for their outcomes.
#[derive(Debug)]
pub(crate) struct CommittedWrite {
    /// The log index of the first entry.
    pub(crate) index: LogIndex,
    pub(crate) term: Term,
    pub(crate) reply: WriteReply,
}

/// A read that may be answered once the entry at `index` is applied.
#[derive(Debug)]
pub(crate) struct ReadyRead {
    pub(crate) query: Query,
    pub(crate) index: LogIndex,
    /// Whether the read has no read index, so that other replicas may have applied later entries when it began.
    pub(crate) is_local: bool,
    pub(crate) reply: ReadReply,
}

/// A message from the consensus actor.
#[derive(Debug, Default)]
pub(crate) struct Work {
    /// Newly committed entries, and when they were committed.
    pub(crate) committed: Option<(Committed, Time)>,
    /// The last committed entry that is durable on this replica. Entries may be committed before this
    /// replica's disk has them.
    pub(crate) durable: LogIndex,
    /// How many entries the leader has committed beyond this replica's commit index.
    pub(crate) lag: u64,
    /// The clients that wait for the entries in `committed`, in log order.
    pub(crate) writes: Vec<CommittedWrite>,
    /// Reads whose read index is known.
    pub(crate) reads: Vec<ReadyRead>,
}

/// A request to the applier from another part of the node.
#[derive(Debug)]
pub(crate) enum ApplierRequest {
    /// A read that needs no read index.
    Local(ReadyRead),
    /// The digest at an index, or at the last applied one.
    Digest {
        index: Option<LogIndex>,
        reply: oneshot::Sender<(LogIndex, DigestAt)>,
    },
    /// The state for a checkpoint. There is no answer while the replica replays its log.
    Image(oneshot::Sender<Image>),
    /// A follower's digest, which the leader compares with its own.
    Report {
        from: NodeId,
        index: LogIndex,
        digest: Digest,
    },
}

/// A subscription that waits for its next page.
#[derive(Debug)]
pub(crate) struct Listener {
    pub(crate) listen: Listen,
    pub(crate) reply: oneshot::Sender<Result<Delivery, ListenError>>,
    /// The deadline at which the listener gets a page, even an empty one.
    pub(crate) until: Time,
    /// The entries up to this index have no message for the listener.
    pub(crate) quiet_through: LogIndex,
}

impl Listener {
    pub(crate) fn new(
        listen: Listen,
        now: Time,
    ) -> (Self, oneshot::Receiver<Result<Delivery, ListenError>>) {
        let (reply, answer) = oneshot::channel();
        let until = if listen.is_reserved {
            now
        } else {
            now + MAX_SILENCE
        };
        let listener = Listener {
            listen,
            reply,
            until,
            quiet_through: 0,
        };
        (listener, answer)
    }
}

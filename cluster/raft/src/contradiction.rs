//! Messages that no correct peer sends. They come from a replica that has lost synced data, or from another cluster.
//!
//! ⚠ A peer's message never fails an assertion. The core drops it, and names the reason to the driver.

use super::message::{AppendResult, Body, Message};
use super::types::{LogIndex, NodeId};

/// No cluster reaches this term or index. Adding to a number below it cannot overflow.
const MAX_NUMBER: u64 = u64::MAX / 2;

/// Why the core has dropped a message. A dropped message neither helps to commit an entry nor confirms a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Contradiction {
    /// The message is impossible, whatever the receiver knows.
    #[error("its sender, terms or indexes are impossible")]
    Malformed,
    /// The sender acts as the leader of a term that this other replica leads.
    #[error("replica {0} leads the same term")]
    SecondLeader(NodeId),
    /// A follower responds to this round, which has not begun.
    #[error("it answers round {0}, which has not begun")]
    UnknownRound(u64),
    /// A follower acknowledges this entry, which it cannot have from this leader.
    #[error("it acknowledges entry {0}, which this leader has not sent")]
    UnsentEntry(LogIndex),
    /// The leader sends a different entry at this index than it sent earlier in its term.
    #[error("the leader has changed its entry {0}")]
    ChangedEntry(LogIndex),
    /// This replica has committed the entry at this index, but the leader has a different one there.
    #[error("entry {0} is committed here, and the leader has another one")]
    LostCommit(LogIndex),
}

impl Message {
    /// Whether the terms and indexes are too small to overflow, and the entries follow each other without gaps, with
    /// terms that never fall.
    pub(super) fn is_well_formed(&self) -> bool {
        let has_valid_body = match &self.body {
            Body::AppendEntries {
                prev_index,
                prev_term,
                entries,
                ..
            } => {
                let mut before = (*prev_index, *prev_term);
                *prev_index < MAX_NUMBER
                    && entries.iter().all(|entry| {
                        let follows = entry.index == before.0 + 1 && entry.term >= before.1;
                        before = (entry.index, entry.term);
                        follows && entry.term <= self.term
                    })
            }
            Body::AppendReply {
                result: AppendResult::Conflict { prev_index, .. },
                ..
            } => *prev_index < MAX_NUMBER,
            _ => true,
        };
        has_valid_body && self.term < MAX_NUMBER
    }
}

//! How a subscription asks its backend for the next page.

use std::time::Duration;

use super::budget::{Budget, MemoryPermit, Pool};
use super::read_answer::ReadAnswer;
use super::refusal::Refusal;
use crate::chat::{BeyondEnd, Query, QueryError};
use crate::raft::LogIndex;

/// The most subscriptions of a server.
pub(crate) const MAX_SUBSCRIPTIONS: usize = 65_536;
/// A subscription gets an empty page after this time without a message.
pub(crate) const MAX_SILENCE: Duration = Duration::from_secs(5);

/// A local read of a room or an inbox that waits for messages.
#[derive(Debug)]
pub struct Listen {
    pub(crate) query: Query,
    /// Whether this is the first page of its subscription.
    pub(crate) is_first: bool,
    /// Whether the socket has reserved memory for the page. Such a read does not wait, so the memory is soon free again.
    pub(crate) is_reserved: bool,
    /// The socket's memory budget for pages.
    budget: Budget,
}

impl Listen {
    /// Asks for the first page of a subscription. No memory budget limits the page.
    pub fn first(query: Query) -> Self {
        Listen {
            is_first: true,
            ..Listen::later(query)
        }
    }

    /// Waits for the messages of `query`, as a subscription does after its first page. No memory budget limits the page.
    pub fn later(query: Query) -> Self {
        let budget = Budget::new(&Pool::new(usize::MAX, usize::MAX));
        Listen::new(query, false, false, budget)
    }

    pub(super) fn new(query: Query, is_first: bool, is_reserved: bool, budget: Budget) -> Self {
        Listen {
            query,
            is_first,
            is_reserved,
            budget,
        }
    }

    /// Makes the page with `make` if the socket's budget allows it. `next` is the query for the page after it.
    pub(crate) fn deliver(
        &self,
        make: impl FnOnce() -> Result<ReadAnswer, Refusal>,
        applied_index: LogIndex,
        next: Query,
    ) -> Result<Delivery, Refusal> {
        if !self.is_reserved && !self.budget.has_capacity() {
            let next = self.query.clone();
            return Ok(Delivery { page: None, next });
        }
        let page = Some(ChargedPage::new(make()?, applied_index, &self.budget));
        Ok(Delivery { page, next })
    }
}

/// The answer to a [`Listen`].
#[derive(Debug)]
pub struct Delivery {
    /// The page; none if the socket's budget of bytes was used up.
    pub(super) page: Option<ChargedPage>,
    /// The query with which the subscription goes on.
    pub(super) next: Query,
}

impl Delivery {
    /// Returns the page, its applied index, and the query for the next page; none if the socket's budget was used up.
    pub fn into_parts(self) -> Option<(ReadAnswer, LogIndex, Query)> {
        let page = self.page?;
        Some((page.answer, page.applied_index, self.next))
    }
}

/// A page that counts against the budget of its socket.
#[derive(Debug)]
pub(super) struct ChargedPage {
    pub(super) answer: ReadAnswer,
    pub(super) applied_index: LogIndex,
    pub(super) permit: MemoryPermit,
}

impl ChargedPage {
    pub(super) fn new(answer: ReadAnswer, applied_index: LogIndex, budget: &Budget) -> Self {
        /// The bytes charged for a page, in addition to the messages that it has in memory.
        const OVERHEAD_BYTES: usize = 512;
        /// The overhead of a page that is read from the log. It holds the position and the term of up to 1,000 messages.
        const STREAM_BYTES: usize = 32 << 10;
        let overhead = match answer {
            ReadAnswer::Ready(_) => OVERHEAD_BYTES,
            ReadAnswer::Page(_) => STREAM_BYTES,
        };
        ChargedPage {
            permit: budget.charge(overhead + answer.held_bytes()),
            answer,
            applied_index,
        }
    }
}

/// Why a subscription ends.
#[derive(Debug, thiserror::Error)]
pub enum ListenError {
    /// The backend does not serve now.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The chat has no such page.
    #[error(transparent)]
    Query(#[from] QueryError),
    /// The backend cannot wait for messages.
    #[error("this system has no subscriptions")]
    Unsupported,
    /// Other replicas may have messages that this one cannot deliver.
    #[error(transparent)]
    Behind(#[from] Behind),
    /// The subscription would skip new messages.
    #[error(transparent)]
    BeyondEnd(#[from] BeyondEnd),
}

/// Why a replica does not keep up with its leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Behind {
    /// The replica has just started, cannot reach its leader, or lacks the first entry of the leader's term.
    #[error("this replica has not caught up with its leader, or cannot reach it")]
    UnknownCommit,
    /// The replica replays its log, catches up, or cannot store entries.
    #[error("this replica has applied {applied} of at least {committed} committed entries")]
    Lacks {
        /// The last applied entry.
        applied: LogIndex,
        /// The last entry that the replica must apply.
        committed: LogIndex,
    },
}

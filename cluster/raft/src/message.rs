//! Messages between replicas.

use super::types::{Entry, LogIndex, NodeId, Term};

/// One message between two replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The sender's term. A PreVote request carries the term in which the sender would campaign.
    pub term: Term,
    /// The content.
    pub body: Body,
}

/// The kinds of message, with the names that the paper and the thesis give them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Body {
    /// Requests a vote (§5.2), or asks whether the receiver would grant one (PreVote, thesis §9.6).
    RequestVote {
        /// Whether this is a PreVote. It changes no term, and the receiver stores nothing.
        pre_vote: bool,
        /// Whether the leader asked the sender to campaign (thesis §3.10). The receiver then votes
        /// despite its promise to the leader.
        transfer: bool,
        /// Index of the candidate's last entry.
        last_index: LogIndex,
        /// Term of the candidate's last entry.
        last_term: Term,
    },
    /// The response to [`Body::RequestVote`].
    Vote {
        /// Whether this is the response to a PreVote.
        pre_vote: bool,
        /// Whether the vote is granted. A granted pre-vote carries the term that the candidate asked about.
        granted: bool,
    },
    /// Replicates entries (§5.3). Without entries it is a heartbeat.
    AppendEntries {
        /// Index of the entry before `entries`.
        prev_index: LogIndex,
        /// Term of that entry.
        prev_term: Term,
        /// The entries, in order and without gaps.
        entries: Vec<Entry>,
        /// The leader's commit index.
        commit: LogIndex,
        /// The leader's newest round. A response to it shows that the follower heard from the leader
        /// after the round began. Rounds never decrease within a term.
        round: u64,
    },
    /// The response to [`Body::AppendEntries`].
    AppendReply {
        /// The round of the request.
        round: u64,
        /// Whether the follower appended the entries.
        result: AppendResult,
    },
    /// A follower asks for a read index (thesis §6.4).
    ReadIndex {
        /// The number of this request. The follower gives no two requests the same number.
        context: u64,
    },
    /// The response to [`Body::ReadIndex`].
    ReadIndexReply {
        /// The number of the request.
        context: u64,
        /// The index that the follower must have applied before it serves the read; none if the
        /// asked replica does not lead or accepts no more reads.
        index: Option<LogIndex>,
    },
    /// Asks the receiver to campaign at once, sent by a leader that transfers its leadership (thesis
    /// §3.10).
    TimeoutNow,
}

/// The result of an AppendEntries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AppendResult {
    /// The follower has the preceding entry.
    Matched {
        /// The follower's log equals the leader's and is durable up to this index. The response to a
        /// heartbeat does not wait for more entries to become durable.
        durable: LogIndex,
    },
    /// The follower lacks the preceding entry, or has one of another term.
    Conflict {
        /// The refused `prev_index`, by which the leader recognises a late response.
        prev_index: LogIndex,
        /// The last index at which the logs may agree, as far as the follower knows.
        hint_index: LogIndex,
        /// The follower's term at `hint_index`; 0 where it has no entry.
        hint_term: Term,
    },
}

/// A message with its receiver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Envelope {
    /// The receiver.
    pub to: NodeId,
    /// The message.
    pub message: Message,
}

//! The core's input and output.

use std::time::Duration;

use super::members::Members;
use super::message::Envelope;
use super::types::{Configuration, Entry, HardState, LogIndex, NodeId, Term};

/// The core's settings.
#[derive(Clone, Debug)]
pub struct Config {
    /// This replica.
    pub id: NodeId,
    /// A follower that hears from no leader starts an election after a random time between this
    /// timeout and twice as long. A replica also refuses to vote for this long after it has heard
    /// from a leader, and after a restart.
    pub election_timeout: Duration,
    /// How often an idle leader sends heartbeats.
    pub heartbeat_interval: Duration,
    /// The most bytes of encoded entries in one AppendEntries. A single entry may be larger.
    pub max_append_bytes: usize,
    /// How many AppendEntries with entries may be in flight to each follower.
    pub max_inflight_appends: usize,
    /// The most open proposals, in encoded bytes; the leader refuses more. A single proposal may be
    /// larger. A proposal is open until it is committed and durable on the leader's own disk.
    pub max_open_bytes: usize,
    /// How many of the newest entries stay in memory, in encoded bytes. Entries that are not
    /// durable or not yet handed out as committed stay in memory beyond this bound.
    pub tail_bytes: usize,
    /// The most pending reads; more are refused.
    pub max_pending_reads: usize,
}

/// The state that the log restores at the start.
#[derive(Clone, Debug, Default)]
pub struct Restored {
    /// The last durable term and vote.
    pub hard_state: HardState,
    /// The configuration in force at the end of the log.
    pub configuration: Configuration,
    /// The members before the log's first entry, and those of each entry that changes them, with the entry's index. If
    /// the list is empty, the core uses `configuration`.
    pub members: Vec<(LogIndex, Members)>,
    /// Index and term of the entry before the log's first one; (0, 0) if the log is whole.
    pub base: (LogIndex, Term),
    /// The first index of each run of entries with one term, in order, from `base.0 + 1`.
    pub term_runs: Vec<(LogIndex, Term)>,
    /// The last entry's index; `base.0` if the log is empty.
    pub last_index: LogIndex,
    /// The newest entries, contiguous and ending at `last_index`. Older ones may be missing.
    pub tail: Vec<Entry>,
    /// Whether this replica has run before. It may then have promised a leader not to vote.
    pub restarted: bool,
}

/// One write for the log. Everything in it becomes durable together.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Append {
    /// The batch's number, counted from 1 since the process started.
    pub batch: u64,
    /// The term and vote, if they changed.
    pub hard_state: Option<HardState>,
    /// Contiguous entries. If the first one's index is already in the log, the new entries supersede
    /// the old ones from there on.
    pub entries: Vec<Entry>,
}

/// Which batches have become durable.
///
/// The two numbers differ only while the disk is full: the log then writes terms and votes into a
/// reserve, while entries wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Completion {
    /// The entries of every batch up to this one are durable.
    pub entries_through: u64,
    /// The terms and votes of every batch up to this one are durable.
    pub hard_state_through: u64,
    /// Term and index of the last entry in the batches up to `entries_through`. The core checks its
    /// own record against it.
    pub last: (Term, LogIndex),
}

/// Identifies a read. The caller never uses a number twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReadContext(pub u64);

/// How the leader confirms that it still leads before it serves a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadMode {
    /// By a round of heartbeats that begins after the read arrived (thesis §6.4).
    Linearizable,
    /// By its lease (thesis §6.4.1), or by a round of heartbeats if the lease has expired.
    Lease,
}

/// Why a read was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadRefusal {
    /// This replica knows no leader, or the leadership ended while the read waited.
    NoLeader,
    /// [`Config::max_pending_reads`] reads are waiting already.
    Overloaded,
}

/// Why a proposal was refused. No log holds it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProposeRefusal {
    /// This replica is not the leader.
    NotLeader {
        /// The leader, if this replica knows it.
        leader: Option<NodeId>,
    },
    /// [`Config::max_open_bytes`] of proposals are open already, because commits or the leader's own
    /// disk are slow.
    Overloaded,
    /// The leader is transferring its leadership (thesis §3.10).
    Transferring,
}

impl Restored {
    /// Whether the log holds the entry with this index and term, or begins right after it.
    pub fn holds(&self, (index, term): (LogIndex, Term)) -> bool {
        if self.base == (index, term) {
            return true;
        }
        let runs = self.term_runs.partition_point(|(first, _)| *first <= index);
        let run = runs.checked_sub(1).map(|run| self.term_runs[run].1);
        index <= self.last_index && run == Some(term)
    }

    /// Index and term of the last entry.
    pub fn last(&self) -> (LogIndex, Term) {
        let run = self.term_runs.last();
        (self.last_index, run.map_or(self.base.1, |(_, term)| *term))
    }

    /// The members at the end of the log.
    pub fn in_force(&self) -> Members {
        match self.members.last() {
            Some((_, members)) => members.clone(),
            None => self.configuration.clone().into(),
        }
    }
}

/// Why a change of members was refused. Nothing has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeRefusal {
    /// This replica is not the leader.
    NotLeader {
        /// The leader, if this replica knows it.
        leader: Option<NodeId>,
    },
    /// The leader has committed no entry of its term yet, or is transferring its leadership.
    NotYet,
    /// Another change is in progress.
    InProgress,
    /// No voter would be left.
    NoVoters,
}

/// Entries that became committed, in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Committed {
    /// All entries up to this index are committed.
    pub through: LogIndex,
    /// The newest committed entries, contiguous and ending at `through`. If they do not follow the
    /// previous `through` directly, as after a restart, the driver reads the missing ones from the
    /// log, where they are durable.
    pub entries: Vec<Entry>,
}

/// A request to read entries from the log, for a follower so far behind that its next entries are no
/// longer in memory. The driver delivers them with
/// [`Raft::entries_fetched`](super::Raft::entries_fetched). Each peer has at most one open request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fetch {
    /// The follower.
    pub peer: NodeId,
    /// The first entry wanted.
    pub first: LogIndex,
    /// The last entry that may be delivered. All entries up to it are durable here.
    pub last: LogIndex,
    /// The most bytes of encoded entries to deliver. The driver delivers at least one entry, even if it is larger.
    pub max_bytes: usize,
}

/// A replica's role in its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "kebab-case")]
pub enum Role {
    /// Follows a leader, or waits for one.
    Follower,
    /// Asks whether it would win an election (PreVote).
    PreCandidate,
    /// Requests votes.
    Candidate,
    /// Leads the current term.
    Leader,
    /// Receives the log and does not vote.
    Learner,
}

/// What the driver must do. It may carry the effects out in any order, with two exceptions:
///
/// - `append`s reach the log in the order of their batch numbers;
/// - `committed` entries reach the state machine in order.
///
/// `messages` may leave at once, before `append` is written. The core itself delays each message
/// that depends on a write: ⚠ no vote request, vote or response leaves before its term is durable, and
/// no entry is acknowledged before it is durable. A leader sends its new entries to the followers
/// while it writes them itself (thesis §10.2.1).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Effects {
    /// Entries, term and vote to write and sync. The driver then calls
    /// [`Raft::log_completed`](super::Raft::log_completed).
    pub append: Option<Append>,
    /// Messages to send. Each may be lost.
    pub messages: Vec<Envelope>,
    /// Entries to apply. They may be committed before they are durable on this replica. Applying
    /// them then is safe, because a majority has them.
    pub committed: Option<Committed>,
    /// Responses to reads: the index that the state machine must have applied first, or a refusal.
    pub reads: Vec<(ReadContext, Result<LogIndex, ReadRefusal>)>,
    /// Entries to read from the log for followers that are far behind.
    pub fetches: Vec<Fetch>,
}

impl Effects {
    /// Whether there are no effects.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.append.is_none()
            && self.messages.is_empty()
            && self.committed.is_none()
            && self.reads.is_empty()
            && self.fetches.is_empty()
    }
}

/// What the leader knows about a peer's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerProgress {
    /// The peer.
    pub id: NodeId,
    /// The peer's log is durable, and equals the leader's, up to this index.
    pub match_index: LogIndex,
    /// Whether the leader still searches for the index where the logs agree.
    pub probing: bool,
    /// Whether the peer lacks entries that the leader has forgotten. It needs a checkpoint of the state machine, and the
    /// leader's log after it.
    pub needs_checkpoint: bool,
}

/// A summary of the core's state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// This replica.
    pub id: NodeId,
    /// The replica's role.
    pub role: Role,
    /// The replica's current term, which may not be durable yet.
    pub term: Term,
    /// The leader of this term, if the replica knows it.
    pub leader: Option<NodeId>,
    /// The replica's commit index.
    pub commit_index: LogIndex,
    /// The index of the replica's last entry.
    pub last_index: LogIndex,
    /// The index of the replica's last durable entry.
    pub durable_index: LogIndex,
    /// The index of the first entry in the replica's log.
    pub first_index: LogIndex,
    /// Whether this replica leads and has committed an entry of its own term. Only then does it
    /// serve reads.
    pub serving: bool,
    /// The leader's peers, in order of their ids; empty on other replicas.
    pub peers: Vec<PeerProgress>,
}

//! A history in memory, in the compact form that the checks read: numbers replace all texts.
//!
//! Line numbers identify events. Rooms, users, replicas and messages have dense indexes, in the order
//! of their first mention.

use crate::compact_line::Value;
use crate::fault::Fault;
use crate::op::Consistency;
use crate::rule::Rule;
use crate::typed_index::{
    DigestIndex, FaultIndex, InboxIndex, IndexVec, LineNumber, MessageIndex, Rank, ReplicaIndex,
    RoomIndex, RoomReadIndex, SendIndex, TypedIndex, UserIndex,
};

/// The order of events: by time, and by line where times are equal.
#[derive(Debug, Default)]
pub(crate) struct Clock {
    /// The time of each line, in nanoseconds.
    times: IndexVec<LineNumber, u64>,
    /// Present if the lines are not in the order of their times.
    shuffled: Option<Permutation>,
}

/// Maps between the order of the file and the order of time.
#[derive(Debug)]
struct Permutation {
    lines: IndexVec<Rank, LineNumber>,
    ranks: IndexVec<LineNumber, Rank>,
}

impl Clock {
    pub(crate) fn new(times: IndexVec<LineNumber, u64>) -> Self {
        let shuffled = (!times.iter().is_sorted()).then(|| {
            let mut lines: Vec<LineNumber> = times.indexes().collect();
            // The sort is stable: lines of equal times keep their order.
            lines.sort_by_key(|&line| times[line]);
            let lines = IndexVec::from(lines);
            let mut ranks: IndexVec<LineNumber, Rank> = lines.indexes().collect();
            for (rank, &line) in lines.enumerate() {
                ranks[line] = rank;
            }
            Permutation { lines, ranks }
        });
        Clock { times, shuffled }
    }

    /// Returns a line's position in the order of events.
    pub(crate) fn rank(&self, line: LineNumber) -> Rank {
        match &self.shuffled {
            None => Rank::from_position(line.position()),
            Some(permutation) => permutation.ranks[line],
        }
    }

    /// Returns the line at a position in the order of events.
    pub(crate) fn line(&self, rank: Rank) -> LineNumber {
        match &self.shuffled {
            None => LineNumber::from_position(rank.position()),
            Some(permutation) => permutation.lines[rank],
        }
    }

    /// Whether the event of line `a` was before that of line `b`.
    pub(crate) fn before(&self, a: LineNumber, b: LineNumber) -> bool {
        self.rank(a) < self.rank(b)
    }

    pub(crate) fn time(&self, line: LineNumber) -> u64 {
        self.times[line]
    }

    /// Returns all lines in the order of events.
    pub(crate) fn lines(&self) -> impl DoubleEndedIterator<Item = LineNumber> + ExactSizeIterator {
        (0..self.times.len()).map(|position| self.line(Rank::from_position(position)))
    }

    /// Returns the time of the first event; 0 if the history is empty.
    pub(crate) fn start_ns(&self) -> u64 {
        self.lines().next().map_or(0, |line| self.time(line))
    }

    /// Returns the time of the last event; 0 if the history is empty.
    pub(crate) fn end_ns(&self) -> u64 {
        self.lines().next_back().map_or(0, |line| self.time(line))
    }
}

/// The outcome of a send.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SendOutcome {
    Acknowledged,
    Failed,
    Unknown,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Send {
    pub(crate) message: MessageIndex,
    pub(crate) room: RoomIndex,
    /// The seq that the acknowledgement names; 0 unless the send was acknowledged.
    pub(crate) seq: u64,
    /// The log index that the acknowledgement names; 0 unless the send was acknowledged.
    pub(crate) log_index: u64,
    pub(crate) invoke: LineNumber,
    /// The line of the outcome; none if the send was still open at the end of the history.
    pub(crate) complete: Option<LineNumber>,
    pub(crate) ending: SendOutcome,
    /// The replica that acknowledged the send; none without an acknowledgement.
    pub(crate) replica: Option<ReplicaIndex>,
}

impl Send {
    /// Returns the line of the acknowledgement. The send must be acknowledged.
    pub(crate) fn ack_line(&self) -> LineNumber {
        debug_assert_eq!(self.ending, SendOutcome::Acknowledged);
        self.complete.expect("an acknowledged send is complete")
    }

    /// Returns the replica that acknowledged the send. The send must be acknowledged.
    pub(crate) fn ack_replica(&self) -> ReplicaIndex {
        self.replica.expect("an acknowledged send has a replica")
    }
}

/// A read of a room that was answered.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Read {
    pub(crate) room: RoomIndex,
    pub(crate) replica: ReplicaIndex,
    pub(crate) after: u64,
    pub(crate) applied_index: u64,
    pub(crate) min_index: u64,
    /// The position of the page's first message in [`Store::values`].
    pub(crate) values_at: usize,
    /// The number of messages. They have the seqs from `after + 1` on.
    pub(crate) count: u32,
    pub(crate) limit: u32,
    pub(crate) invoke: LineNumber,
    pub(crate) complete: LineNumber,
    pub(crate) consistency: Consistency,
    /// Whether the page is not a contiguous section of a room. Such a page is reported and not
    /// judged further.
    pub(crate) irregular: bool,
}

impl Read {
    /// Returns the last seq on the page, or `after` if the page is empty.
    pub(crate) fn last(&self) -> u64 {
        self.after.saturating_add(self.count.into())
    }

    /// Whether the page ends before its limit, and so claims that nothing follows in the state that
    /// answered.
    pub(crate) fn is_short(&self) -> bool {
        self.count < self.limit
    }
}

/// An inbox that was answered.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Inbox {
    pub(crate) user: UserIndex,
    pub(crate) replica: ReplicaIndex,
    pub(crate) after: u64,
    pub(crate) cursor: u64,
    pub(crate) applied_index: u64,
    /// The position of the inbox's first message in [`Store::inbox_values`].
    pub(crate) values_at: usize,
    pub(crate) count: u32,
    pub(crate) limit: u32,
    pub(crate) invoke: LineNumber,
    pub(crate) complete: LineNumber,
    pub(crate) consistency: Consistency,
}

impl Inbox {
    /// Returns the log index up to which the inbox claims to be complete.
    pub(crate) fn end(&self) -> u64 {
        if self.count < self.limit {
            self.applied_index.max(self.cursor)
        } else {
            self.cursor
        }
    }
}

/// One message of an inbox.
#[derive(Clone, Copy, Debug)]
pub(crate) struct InboxValue {
    pub(crate) room: RoomIndex,
    pub(crate) message: MessageIndex,
    pub(crate) seq: u64,
}

#[derive(Debug)]
pub(crate) struct User {
    pub(crate) name: u64,
    pub(crate) rooms: Vec<RoomIndex>,
}

#[derive(Debug)]
pub(crate) struct Digest {
    pub(crate) log_index: u64,
    pub(crate) replica: u64,
    pub(crate) value: u128,
    pub(crate) line: LineNumber,
}

/// The operation or event that a line belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Owner {
    Nothing,
    Send(SendIndex),
    Read(RoomReadIndex),
    Inbox(InboxIndex),
    Fault(FaultIndex),
    Digest(DigestIndex),
}

const KIND_BITS: u32 = 3;
/// The number of operations of one kind that a line can refer to.
pub(crate) const MAX_OPERATIONS: usize = 1 << (32 - KIND_BITS);

/// An [`Owner`] in 32 bits, with its kind in the lowest 3.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PackedOwner(u32);

impl From<Owner> for PackedOwner {
    fn from(owner: Owner) -> Self {
        let (kind, position) = match owner {
            Owner::Nothing => (0, 0),
            Owner::Send(index) => (1, index.position()),
            Owner::Read(index) => (2, index.position()),
            Owner::Inbox(index) => (3, index.position()),
            Owner::Fault(index) => (4, index.position()),
            Owner::Digest(index) => (5, index.position()),
        };
        PackedOwner((position as u32) << KIND_BITS | kind)
    }
}

impl From<PackedOwner> for Owner {
    fn from(PackedOwner(bits): PackedOwner) -> Self {
        let position = (bits >> KIND_BITS) as usize;
        match bits & ((1 << KIND_BITS) - 1) {
            1 => Owner::Send(SendIndex::from_position(position)),
            2 => Owner::Read(RoomReadIndex::from_position(position)),
            3 => Owner::Inbox(InboxIndex::from_position(position)),
            4 => Owner::Fault(FaultIndex::from_position(position)),
            5 => Owner::Digest(DigestIndex::from_position(position)),
            _ => Owner::Nothing,
        }
    }
}

/// The number of operations of one kind, by outcome.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Outcomes {
    pub(crate) ok: u64,
    pub(crate) failed: u64,
    pub(crate) unknown: u64,
}

/// A page that is not a contiguous section of its room's messages.
#[derive(Debug)]
pub(crate) struct Irregular {
    pub(crate) read: RoomReadIndex,
    pub(crate) rule: Rule,
    pub(crate) why: String,
}

/// An answer that skips messages because they are dropped: a refusal, or the first page of a room.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Skip {
    /// The room that was read, or none for an inbox. `after` and `through` are seqs for a room, log indexes for an inbox.
    pub(crate) room: Option<RoomIndex>,
    /// The seq or log index after which the client asked for messages.
    pub(crate) after: u64,
    /// The seq or log index up to which the answer says that messages are dropped.
    pub(crate) through: u64,
    /// The applied index that the answer names; none for a refusal.
    pub(crate) applied_index: Option<u64>,
    /// The lines of the invocation and of the answer.
    pub(crate) lines: [LineNumber; 2],
}

/// A whole history.
#[derive(Debug, Default)]
pub(crate) struct Store {
    pub(crate) clock: Clock,
    /// What each line belongs to.
    pub(crate) owners: IndexVec<LineNumber, PackedOwner>,
    /// All sends, in the order of the lines that invoke them.
    pub(crate) sends: IndexVec<SendIndex, Send>,
    /// All answered reads of rooms, in the order of the lines that answer them.
    pub(crate) reads: IndexVec<RoomReadIndex, Read>,
    pub(crate) values: Vec<MessageIndex>,
    pub(crate) inboxes: IndexVec<InboxIndex, Inbox>,
    pub(crate) inbox_values: Vec<InboxValue>,
    /// The send of each message; none if it was never sent.
    pub(crate) sent_by: IndexVec<MessageIndex, Option<SendIndex>>,
    pub(crate) rooms: IndexVec<RoomIndex, u64>,
    /// The number of messages sent to each room, whatever their outcome.
    pub(crate) sends_to: IndexVec<RoomIndex, u32>,
    pub(crate) users: IndexVec<UserIndex, User>,
    pub(crate) replicas: IndexVec<ReplicaIndex, u64>,
    pub(crate) faults: IndexVec<FaultIndex, (LineNumber, Fault)>,
    pub(crate) digests: IndexVec<DigestIndex, Digest>,
    pub(crate) irregular: Vec<Irregular>,
    /// How many of the newest messages the cluster must keep; none for all.
    pub(crate) retain_messages: Option<u64>,
    /// Whether the run ended without its final reads.
    pub(crate) is_interrupted: bool,
    pub(crate) skips: Vec<Skip>,
    /// The counts of outcomes for each kind and consistency, in the order of `loader::COUNTERS`.
    pub(crate) outcomes: [Outcomes; 7],
    /// For each block in which the file was read, its first line and its byte offset.
    pub(crate) offsets: Vec<(LineNumber, u64)>,
    pub(crate) notes: Vec<String>,
}

impl Store {
    pub(crate) fn owner(&self, line: LineNumber) -> Owner {
        self.owners[line].into()
    }

    /// Returns the send of a message. The message must have been sent.
    pub(crate) fn send_of(&self, message: MessageIndex) -> &Send {
        &self.sends[self.sent_by[message].expect("the message was sent")]
    }

    pub(crate) fn shown(&self, read: &Read) -> &[MessageIndex] {
        &self.values[read.values_at..][..read.count as usize]
    }

    pub(crate) fn shown_in_inbox(&self, inbox: &Inbox) -> &[InboxValue] {
        &self.inbox_values[inbox.values_at..][..inbox.count as usize]
    }

    /// Returns the lines that begin a fault before this line, in order.
    pub(crate) fn faults_begun_before(
        &self,
        line: LineNumber,
    ) -> impl DoubleEndedIterator<Item = LineNumber> {
        let begun = self.faults.iter().filter(|(_, fault)| !fault.is_end());
        let lines = begun.map(|&(line, _)| line);
        lines.filter(move |&fault| self.clock.before(fault, line))
    }

    /// Returns the lines of the operation that a line belongs to, or the line alone.
    pub(crate) fn lines_of(&self, line: LineNumber) -> Vec<LineNumber> {
        let (invoke, complete) = match self.owner(line) {
            Owner::Send(send) => {
                let send = &self.sends[send];
                (send.invoke, send.complete)
            }
            Owner::Read(read) => {
                let read = &self.reads[read];
                (read.invoke, Some(read.complete))
            }
            Owner::Inbox(inbox) => {
                let inbox = &self.inboxes[inbox];
                (inbox.invoke, Some(inbox.complete))
            }
            Owner::Fault(_) | Owner::Digest(_) | Owner::Nothing => (line, None),
        };
        [invoke].into_iter().chain(complete).collect()
    }
}

/// Checks that a page's `values` are a contiguous section of a room's messages, beginning after
/// `after`. Otherwise returns the broken rule and an explanation.
pub(crate) fn irregular(after: u64, limit: u32, values: &[Value]) -> Option<(Rule, String)> {
    let mut expected = after.saturating_add(1);
    let mut last: Option<&Value> = None;
    for value in values {
        let seq = value.seq;
        if seq != expected {
            return Some(match last {
                Some(last) if last.seq == seq && last.id == value.id => {
                    (Rule::Duplicate, format!("A page shows seq {seq} twice."))
                }
                Some(last) if last.seq == seq => (
                    Rule::OrderConflict,
                    format!("A page shows two messages at seq {seq}."),
                ),
                _ if seq > expected => (
                    Rule::Gap,
                    format!("A page shows seq {seq}, but not seq {expected} below it."),
                ),
                _ => (
                    Rule::NotAPrefix,
                    format!("A page shows seq {seq} where seq {expected} must follow."),
                ),
            });
        }
        expected = seq.saturating_add(1);
        last = Some(value);
    }
    (values.len() > limit as usize).then(|| {
        let text = format!("A page of at most {limit} messages has {}.", values.len());
        (Rule::PageLong, text)
    })
}

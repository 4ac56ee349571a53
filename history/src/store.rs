//! A history in memory, in the compact form that the checks read: numbers replace all texts.
//!
//! Lines count from 1 and identify events. Rooms, users, replicas and messages have small numbers,
//! in the order of their first mention.

use crate::entry::Value;
use crate::fault::Fault;
use crate::op::Consistency;
use crate::rule::Rule;

/// Stands for a missing message, send or line.
pub(crate) const NONE: u32 = u32::MAX;

/// The order of events: by time, and by line where times are equal.
#[derive(Debug, Default)]
pub(crate) struct Clock {
    /// The time of each line, in nanoseconds. Lines count from 1, so the first element is unused.
    pub(crate) times: Vec<u64>,
    /// Present if the lines are not in the order of their times: the lines in order of time, and
    /// the position of each line in that order.
    shuffled: Option<(Vec<u32>, Vec<u32>)>,
}

impl Clock {
    pub(crate) fn new(times: Vec<u64>) -> Self {
        let lines = u32::try_from(times.len()).expect("lines are counted in 32 bits");
        let shuffled = (!times[1..].is_sorted()).then(|| {
            let mut order: Vec<u32> = (0..lines).collect();
            // The sort is stable: lines of equal times keep their order.
            order[1..].sort_by_key(|&line| times[line as usize]);
            let mut rank = vec![0; times.len()];
            for (place, &line) in (0..lines).zip(&order) {
                rank[line as usize] = place;
            }
            (order, rank)
        });
        Clock { times, shuffled }
    }

    /// Returns a line's position in the order of events.
    pub(crate) fn rank(&self, line: u32) -> u32 {
        match &self.shuffled {
            None => line,
            Some((_, rank)) => rank[line as usize],
        }
    }

    /// Returns the line at a position in the order of events.
    pub(crate) fn line(&self, rank: u32) -> u32 {
        match &self.shuffled {
            None => rank,
            Some((order, _)) => order[rank as usize],
        }
    }

    /// Whether the event of line `a` was before that of line `b`.
    pub(crate) fn before(&self, a: u32, b: u32) -> bool {
        self.rank(a) < self.rank(b)
    }

    pub(crate) fn time(&self, line: u32) -> u64 {
        self.times[line as usize]
    }

    /// Returns the number of lines.
    pub(crate) fn lines(&self) -> u32 {
        u32::try_from(self.times.len() - 1).expect("lines are counted in 32 bits")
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
    pub(crate) message: u32,
    pub(crate) room: u32,
    /// The seq that the acknowledgement names; 0 unless the send was acknowledged.
    pub(crate) seq: u64,
    /// The log index that the acknowledgement names; 0 unless the send was acknowledged.
    pub(crate) log_index: u64,
    pub(crate) invoke: u32,
    /// The line of the outcome; [`NONE`] if the send was still open at the end of the history.
    pub(crate) complete: u32,
    pub(crate) ending: SendOutcome,
    /// The replica that acknowledged the send; [`NONE`] without an acknowledgement.
    pub(crate) replica: u32,
}

/// A read of a room that was answered.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Read {
    pub(crate) room: u32,
    pub(crate) replica: u32,
    pub(crate) after: u64,
    pub(crate) applied_index: u64,
    pub(crate) min_index: u64,
    /// The position of the page's first message in [`Store::values`].
    pub(crate) values_at: usize,
    /// The number of messages. They have the seqs from `after + 1` on.
    pub(crate) count: u32,
    pub(crate) limit: u32,
    pub(crate) invoke: u32,
    pub(crate) complete: u32,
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
    pub(crate) user: u32,
    pub(crate) replica: u32,
    pub(crate) after: u64,
    pub(crate) cursor: u64,
    pub(crate) applied_index: u64,
    /// The position of the inbox's first message in [`Store::inbox_values`].
    pub(crate) values_at: usize,
    pub(crate) count: u32,
    pub(crate) limit: u32,
    pub(crate) invoke: u32,
    pub(crate) complete: u32,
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
    pub(crate) room: u32,
    pub(crate) message: u32,
    pub(crate) seq: u64,
}

#[derive(Debug)]
pub(crate) struct User {
    pub(crate) name: u64,
    pub(crate) rooms: Vec<u32>,
}

#[derive(Debug)]
pub(crate) struct Digest {
    pub(crate) log_index: u64,
    pub(crate) replica: u64,
    pub(crate) value: u128,
    pub(crate) line: u32,
}

/// The operation or event that a line belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Owner {
    Nothing,
    Send(u32),
    Read(u32),
    Inbox(u32),
    Fault(u32),
    Digest(u32),
}

const KIND_BITS: u32 = 3;
/// The number of operations of one kind that a line can refer to.
pub(crate) const MAX_OPERATIONS: usize = 1 << (32 - KIND_BITS);

/// An [`Owner`] in 32 bits, with its kind in the lowest 3.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PackedOwner(u32);

impl From<Owner> for PackedOwner {
    fn from(owner: Owner) -> Self {
        let (kind, number) = match owner {
            Owner::Nothing => (0, 0),
            Owner::Send(number) => (1, number),
            Owner::Read(number) => (2, number),
            Owner::Inbox(number) => (3, number),
            Owner::Fault(number) => (4, number),
            Owner::Digest(number) => (5, number),
        };
        PackedOwner(number << KIND_BITS | kind)
    }
}

impl From<PackedOwner> for Owner {
    fn from(PackedOwner(bits): PackedOwner) -> Self {
        let number = bits >> KIND_BITS;
        match bits & ((1 << KIND_BITS) - 1) {
            1 => Owner::Send(number),
            2 => Owner::Read(number),
            3 => Owner::Inbox(number),
            4 => Owner::Fault(number),
            5 => Owner::Digest(number),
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
    pub(crate) read: u32,
    pub(crate) rule: Rule,
    pub(crate) why: String,
}

/// An answer that skips messages because they are dropped: a refusal, or the first page of a room.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Skip {
    /// The room that was read, or none for an inbox. `after` and `through` are seqs for a room, log indexes for an inbox.
    pub(crate) room: Option<u32>,
    /// The seq or log index after which the client asked for messages.
    pub(crate) after: u64,
    /// The seq or log index up to which the answer says that messages are dropped.
    pub(crate) through: u64,
    /// The applied index that the answer names; none for a refusal.
    pub(crate) applied_index: Option<u64>,
    /// The lines of the invocation and of the answer.
    pub(crate) lines: [u32; 2],
}

/// A whole history.
#[derive(Debug, Default)]
pub(crate) struct Store {
    pub(crate) clock: Clock,
    /// What each line belongs to. Lines count from 1, so the first element is unused.
    pub(crate) owners: Vec<PackedOwner>,
    /// All sends, in the order of the lines that invoke them.
    pub(crate) sends: Vec<Send>,
    /// All answered reads of rooms, in the order of the lines that answer them.
    pub(crate) reads: Vec<Read>,
    pub(crate) values: Vec<u32>,
    pub(crate) inboxes: Vec<Inbox>,
    pub(crate) inbox_values: Vec<InboxValue>,
    /// For each message, the index of its send in `sends`; [`NONE`] if it was never sent.
    pub(crate) sent_by: Vec<u32>,
    pub(crate) rooms: Vec<u64>,
    /// The number of messages sent to each room, whatever their outcome.
    pub(crate) sends_to: Vec<u32>,
    pub(crate) users: Vec<User>,
    pub(crate) replicas: Vec<u64>,
    pub(crate) faults: Vec<(u32, Fault)>,
    pub(crate) digests: Vec<Digest>,
    pub(crate) irregular: Vec<Irregular>,
    /// How many of the newest messages the cluster must keep; none for all.
    pub(crate) retain_messages: Option<u64>,
    pub(crate) skips: Vec<Skip>,
    /// The counts of outcomes for each kind and consistency, in the order of `load::COUNTERS`.
    pub(crate) outcomes: [Outcomes; 7],
    /// For each block in which the file was read, its first line and its byte offset.
    pub(crate) offsets: Vec<(u32, u64)>,
    pub(crate) notes: Vec<String>,
}

impl Store {
    pub(crate) fn owner(&self, line: u32) -> Owner {
        self.owners[line as usize].into()
    }

    pub(crate) fn shown(&self, read: &Read) -> &[u32] {
        &self.values[read.values_at..][..read.count as usize]
    }

    pub(crate) fn shown_in_inbox(&self, inbox: &Inbox) -> &[InboxValue] {
        &self.inbox_values[inbox.values_at..][..inbox.count as usize]
    }

    /// Returns the lines that begin a fault before this line, in order.
    pub(crate) fn faults_begun_before(&self, line: u32) -> impl DoubleEndedIterator<Item = u32> {
        let begun = self.faults.iter().filter(|(_, fault)| !fault.is_end());
        let lines = begun.map(|&(line, _)| line);
        lines.filter(move |&fault| self.clock.before(fault, line))
    }

    /// Returns the lines of the operation that a line belongs to, or the line alone.
    pub(crate) fn lines_of(&self, line: u32) -> Vec<u32> {
        let (invoke, complete) = match self.owner(line) {
            Owner::Send(send) => {
                let send = &self.sends[send as usize];
                (send.invoke, send.complete)
            }
            Owner::Read(read) => {
                let read = &self.reads[read as usize];
                (read.invoke, read.complete)
            }
            Owner::Inbox(inbox) => {
                let inbox = &self.inboxes[inbox as usize];
                (inbox.invoke, inbox.complete)
            }
            Owner::Fault(_) | Owner::Digest(_) | Owner::Nothing => (line, NONE),
        };
        [invoke, complete]
            .into_iter()
            .filter(|&line| line != NONE)
            .collect()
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

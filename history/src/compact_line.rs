//! Compact lines: ids are replaced by hashes, and values are stored in a shared pool.

use xxhash_rust::xxh3::xxh3_128;

use crate::error::LineError;
use crate::fault::Fault;
use crate::line::{Event, Extras, Line, parse_whole_line};
use crate::op::{Completion, Consistency, Kind, Op};

/// The XXH3 hash of an id, 128 bits long, which stands for the id. Among n ids, the probability
/// that two different ones have the same hash is below n²/2¹²⁹: 10⁻²⁴ for ten million ids.
pub(crate) type Id = u128;

pub(crate) fn id_of(text: &[u8]) -> Id {
    xxh3_128(text)
}

/// One message of a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Value {
    /// The room; 0 in a read of one room.
    pub(crate) room: u64,
    pub(crate) seq: u64,
    pub(crate) id: Id,
}

/// A parsed line of a history, with hashes in place of ids. The messages of a page are kept in a separate pool.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) index: Option<u64>,
    pub(crate) time_ns: u64,
    pub(crate) retain_messages: Option<u64>,
    pub(crate) event: EntryEvent,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum EntryEvent {
    Send {
        process: u64,
        room: u64,
        id: Id,
    },
    Page {
        process: u64,
        request: PageRequest,
    },
    Complete {
        process: u64,
        kind: Kind,
        room: Option<u64>,
        id: Option<Id>,
        outcome: Outcome,
    },
    Fault(Fault),
    Member {
        room: u64,
        user: u64,
    },
    Digest {
        replica: u64,
        log_index: u64,
        value: Id,
    },
}

/// The parameters of a read or an inbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PageRequest {
    /// A read of a room, or of an inbox.
    pub(crate) kind: Kind,
    /// The room for a read, or the user for an inbox.
    pub(crate) room_or_user: u64,
    pub(crate) after: u64,
    pub(crate) limit: u32,
    pub(crate) consistency: Consistency,
    pub(crate) replica: u64,
    pub(crate) min_index: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Sent {
        seq: u64,
        log_index: u64,
        /// The replica that acknowledged the send; 0 if the replica is unknown.
        replica: u64,
    },
    /// A read or an inbox returned a page of `values` messages, which the parser appended to the shared pool.
    Page {
        values: usize,
        applied_index: u64,
        /// The log index up to which an inbox has been read; 0 for a read of a room.
        cursor: u64,
    },
    /// A read failed because the messages up to this seq or cursor are dropped.
    Dropped {
        through: u64,
    },
    Fail,
    Unknown,
}

/// Parses any line, given without its line end, and adds its values to `pool`.
pub(crate) fn any_line(line: &[u8], pool: &mut Vec<Value>) -> Result<Entry, LineError> {
    parse_whole_line(line).map(|(line, extras)| compact_entry(line, &extras, pool))
}

fn compact_entry(line: Line, extras: &Extras, pool: &mut Vec<Value>) -> Entry {
    let event = match line.event {
        Event::Invoke { process, op } => match op {
            Op::Send { room, id } => EntryEvent::Send {
                process,
                room,
                id: id_of(id.as_bytes()),
            },
            Op::Read {
                room,
                after,
                limit,
                consistency,
                replica,
                min_index,
            } => EntryEvent::Page {
                process,
                request: PageRequest {
                    kind: Kind::Read,
                    room_or_user: room,
                    after,
                    limit,
                    consistency,
                    replica,
                    min_index,
                },
            },
            Op::Inbox {
                user,
                after,
                limit,
                consistency,
                replica,
            } => EntryEvent::Page {
                process,
                request: PageRequest {
                    kind: Kind::Inbox,
                    room_or_user: user,
                    after,
                    limit,
                    consistency,
                    replica,
                    min_index: 0,
                },
            },
        },
        Event::Complete {
            process,
            kind,
            room,
            id,
            completion,
        } => EntryEvent::Complete {
            process,
            kind,
            room,
            id: id.map(|id| id_of(id.as_bytes())),
            outcome: match (completion, extras.through) {
                (Completion::Fail, Some(through)) => Outcome::Dropped { through },
                (completion, _) => outcome(completion, extras.replica, pool),
            },
        },
        Event::Nemesis(fault) => EntryEvent::Fault(fault),
        Event::Member { room, user } => EntryEvent::Member { room, user },
        Event::Digest {
            replica,
            log_index,
            value,
        } => EntryEvent::Digest {
            replica,
            log_index,
            value: id_of(value.as_bytes()),
        },
    };
    Entry {
        index: line.index,
        time_ns: line.time_ns,
        retain_messages: extras.retain_messages,
        event,
    }
}

fn outcome(completion: Completion, replica: u64, pool: &mut Vec<Value>) -> Outcome {
    let (values, applied_index, cursor) = match completion {
        Completion::Sent { seq, log_index, .. } => {
            return Outcome::Sent {
                seq,
                log_index,
                replica,
            };
        }
        Completion::Fail => return Outcome::Fail,
        Completion::Unknown => return Outcome::Unknown,
        Completion::Read {
            values,
            applied_index,
        } => {
            pool.extend(values.iter().map(|(seq, id)| Value {
                room: 0,
                seq: *seq,
                id: id_of(id.as_bytes()),
            }));
            (values.len(), applied_index, 0)
        }
        Completion::Inbox {
            values,
            applied_index,
            cursor,
        } => {
            pool.extend(values.iter().map(|(room, seq, id)| Value {
                room: *room,
                seq: *seq,
                id: id_of(id.as_bytes()),
            }));
            (values.len(), applied_index, cursor)
        }
    };
    Outcome::Page {
        values,
        applied_index,
        cursor,
    }
}

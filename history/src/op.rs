//! The operations of a history and their outcomes.

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, IntoStaticStr};

/// The consistency that a read was promised.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    IntoStaticStr,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Consistency {
    /// The read sees every message that was acknowledged, or shown to any client, before it began.
    Linearizable,
    /// The same promise as [`Consistency::Linearizable`], kept by the leader's lease.
    Lease,
    /// The read sees a prefix of the log: a state that was current once.
    Local,
}

impl Consistency {
    /// All consistencies.
    pub const ALL: [Consistency; 3] = [
        Consistency::Linearizable,
        Consistency::Lease,
        Consistency::Local,
    ];

    /// Returns the consistency's name as a history spells it.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Whether the read must see what was acknowledged before it began.
    pub const fn is_fresh(self) -> bool {
        !matches!(self, Consistency::Local)
    }
}

/// The kind of an operation.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    IntoStaticStr,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Kind {
    /// Send a message to a room.
    Send,
    /// Read a page of a room.
    Read,
    /// Read a page of a user's inbox: the messages of all the user's rooms, in log order.
    Inbox,
}

impl Kind {
    /// Returns the kind's name as a history spells it in the field `f`.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The type of an event in the life of an operation, or a fault.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Hash,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    IntoStaticStr,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum EventType {
    /// An operation begins.
    Invoke,
    /// An operation succeeded.
    Ok,
    /// An operation did not happen and never will.
    Fail,
    /// The outcome of an operation is unknown.
    Info,
    /// A fault begins or ends. Only excerpts of a history use this; in a file, faults have the type
    /// `info`.
    Fault,
}

impl EventType {
    /// Returns the type's name as a history spells it in the field `type`.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// An operation that a process invokes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Op {
    /// Send a message.
    Send {
        /// The room.
        room: u64,
        /// The message's id, unique in the history. The message's body contains it too.
        id: String,
    },
    /// Read the first messages of a room above a seq.
    Read {
        /// The room.
        room: u64,
        /// Only messages with a higher seq are asked for.
        after: u64,
        /// The most messages that the page may have; at least 1.
        limit: u32,
        /// The promised consistency.
        consistency: Consistency,
        /// The replica that is asked; 0 if unknown.
        replica: u64,
        /// The lowest applied index that the answer may have; 0 for any.
        min_index: u64,
    },
    /// Read a user's inbox from a cursor on.
    Inbox {
        /// The user.
        user: u64,
        /// Only messages with a higher log index are asked for. This is the cursor of an earlier
        /// answer, or 0.
        after: u64,
        /// The most messages that the page may have; at least 1.
        limit: u32,
        /// The promised consistency.
        consistency: Consistency,
        /// The replica that is asked; 0 if unknown.
        replica: u64,
    },
}

impl Op {
    /// Returns the operation's kind.
    pub const fn kind(&self) -> Kind {
        match self {
            Op::Send { .. } => Kind::Send,
            Op::Read { .. } => Kind::Read,
            Op::Inbox { .. } => Kind::Inbox,
        }
    }
}

/// The outcome of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Completion {
    /// The send was acknowledged.
    Sent {
        /// The message's sequence number in its room, from 1.
        seq: u64,
        /// The message's index in the log.
        log_index: u64,
        /// The term of the log entry.
        term: u64,
    },
    /// The read was answered.
    Read {
        /// The messages' seqs and ids, oldest first.
        values: Vec<(u64, String)>,
        /// The applied index of the state that answered. That state has exactly the messages up to
        /// this log index.
        applied_index: u64,
    },
    /// The inbox was answered.
    Inbox {
        /// The messages' rooms, seqs and ids, in log order.
        values: Vec<(u64, u64, String)>,
        /// The applied index of the state that answered.
        applied_index: u64,
        /// The log index up to which the inbox has been read now.
        cursor: u64,
    },
    /// The operation did not happen and never will.
    Fail,
    /// The outcome is unknown: the operation may have happened, or may happen later, once. The
    /// process ends with it.
    Unknown,
}

impl Completion {
    /// Returns the type of the line that records this outcome.
    pub(crate) fn event_type(&self) -> EventType {
        match self {
            Completion::Sent { .. } | Completion::Read { .. } | Completion::Inbox { .. } => {
                EventType::Ok
            }
            Completion::Fail => EventType::Fail,
            Completion::Unknown => EventType::Info,
        }
    }
}

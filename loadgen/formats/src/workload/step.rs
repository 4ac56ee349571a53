//! The operations of plans and recordings, and their sharding over threads and machines.

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, IntoStaticStr, VariantNames};

/// A kind of operation.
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
    VariantNames,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Kind {
    /// Sends a message.
    Send,
    /// Reads a page of a room.
    Read,
    /// Reads the new messages in all rooms of a user.
    Inbox,
    /// Joins a room.
    Join,
    /// Creates a room.
    CreateRoom,
}

impl Kind {
    /// Every kind, in the order of [`Kind::index`].
    pub const ALL: [Kind; 5] = [
        Kind::Send,
        Kind::Read,
        Kind::Inbox,
        Kind::Join,
        Kind::CreateRoom,
    ];

    /// Returns its name in files.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns its index in [`Kind::ALL`].
    pub fn index(self) -> usize {
        self as usize
    }

    /// Whether the operation changes the chat. A write that fails may still have taken effect.
    pub fn is_write(self) -> bool {
        matches!(self, Kind::Send | Kind::Join | Kind::CreateRoom)
    }
}

/// The room of an operation that has none: an inbox read, or the creation of a room.
pub const NO_ROOM: u32 = u32::MAX;

/// One operation. Users and rooms are indexes into the population. The plan does not know their ids
/// on the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// The scheduled time, in nanoseconds from the start of the warm-up. In a closed loop, the time
    /// at which the client begins it.
    pub due_ns: u64,
    /// The kind of operation.
    pub kind: Kind,
    /// The user who performs the operation.
    pub user: u32,
    /// The room, or [`NO_ROOM`].
    pub room: u32,
    /// The size of the body in bytes for a send, the largest number of messages in the response for
    /// a read or an inbox, and 0 for the other kinds.
    pub size: u32,
    /// Whether a read asks for the latest page, and not for the messages since the last read.
    pub latest: bool,
}

/// One of several equal shards of a load, which one thread or one machine carries out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Share {
    /// The index of this shard, from 0.
    pub nth: u32,
    /// The number of shards.
    pub of: u32,
}

impl Share {
    /// The whole load as a single shard.
    pub const WHOLE: Share = Share { nth: 0, of: 1 };

    /// Whether the item with this number belongs to the shard.
    pub fn has(self, number: u64) -> bool {
        number % u64::from(self.of) == u64::from(self.nth)
    }
}

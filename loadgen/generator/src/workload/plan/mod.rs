//! The plan of a run: which user does which operation, in which room and when.
//!
//! The plan follows from the workload and the seed alone. The number of threads and the speed of the
//! cluster do not change it. [`draw`](crate::workload::draw) derives every random number from the seed, a stream
//! and an index, so the n-th operation is the same no matter which thread asks for it, or when.
//!
//! An open workload has one [`Timeline`]. Each thread and each machine takes its [`Share`] of it. A
//! closed workload has a [`ClientPlan`] for each client. A slower run does the first part of it.

mod client;
mod mix;
mod people;
mod rate;
#[cfg(test)]
mod tests;
mod timeline;

pub use client::ClientPlan;
pub use mix::Mix;
pub use people::People;
pub use rate::Rate;
use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, IntoStaticStr, VariantNames};
pub use timeline::{Drawn, Share, StepSource, Timeline};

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

    /// Whether it changes the chat. A write that fails may have taken effect.
    pub fn is_write(self) -> bool {
        matches!(self, Kind::Send | Kind::Join | Kind::CreateRoom)
    }
}

/// The room of an operation that has none: an inbox read, or the creation of a room.
pub const NO_ROOM: u32 = u32::MAX;

/// One operation. Users and rooms are indexes into the population. The plan does not know their ids on
/// the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// The due time, in nanoseconds from the start of the warm-up. In a closed loop, the time at which
    /// the client begins it.
    pub due_ns: u64,
    /// The kind of operation.
    pub kind: Kind,
    /// The user who does it.
    pub user: u32,
    /// The room, or [`NO_ROOM`].
    pub room: u32,
    /// The size of the body in bytes for a send, the largest number of messages in the answer for a
    /// read or an inbox, and 0 for the other kinds.
    pub size: u32,
    /// Whether a read asks for the latest page, and not for the messages since the last read.
    pub latest: bool,
}

/// The streams of random numbers. Each purpose has its own, so that draws for one do not depend on
/// those for another. The comments say what the index of a draw counts.
mod stream {
    /// The gaps between arrivals. Index: the arrival.
    pub(super) const GAPS: u64 = 1;
    /// The operations that arrive. Index: the arrival.
    pub(super) const ARRIVALS: u64 = 2;
    /// The time of a user's first poll. Index: the user.
    pub(super) const POLLING: u64 = 3;
    /// The rooms that a user is a member of. Index: the user.
    pub(super) const MEMBERS: u64 = 4;
    /// The operations of a closed loop: this number plus the client's is the stream. Index: the step.
    pub(super) const CLIENTS: u64 = 1 << 32;
    /// The think times of a closed loop: streams and indexes as for `CLIENTS`.
    pub(super) const THINKING: u64 = 2 << 32;
}

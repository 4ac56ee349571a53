//! The types with which a driver passes a server's stored messages to the audit.

use std::error::Error;

use telegraft_cluster::http::api::Message;

/// Why a server cannot be read. Each driver has its own reasons, and the audit only prints them.
pub type ReadBackError = Box<dyn Error + Send + Sync>;

/// How much of its log a server has applied. Each system defines its own indexes, such as etcd's
/// revisions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Applied {
    /// The replica's id, if the system reports one.
    pub id: Option<u64>,
    /// Reads see everything up to this index.
    pub index: u64,
    /// The highest index that the server knows of.
    pub last_index: u64,
}

/// Receives the messages of a server. A room is identified by its index in the list of all rooms.
pub trait MessageSink: Send {
    /// Notes that the cluster has dropped the messages below a log index. This comes before the
    /// first message.
    fn dropped_below(&mut self, index: u64);

    /// Takes the next message of a room.
    fn message(&mut self, room: usize, message: &Message<'_>);

    /// Notes that a room does not exist.
    fn no_room(&mut self, room: usize);

    /// Notes that the further messages come from a new leader.
    fn leader_changed(&mut self, _replica: u64) {}

    /// Notes that all messages were passed, even if a later request fails.
    fn complete(&mut self) {}
}

//! The drivers of the systems under test. The rest of the load generator knows a system only by its
//! driver and its guarantees (`Promises`).
//!
//! A [`Driver`] says how its system starts, when it is ready, who leads, and how everything is read
//! back. Each client of the load has a [`Session`], which sends and reads.
//!
//! | file | subject |
//! |---|---|
//! | `session.rs`, `retry.rs` | a client's operations, and their attempts |
//! | `set_up.rs`, `read_back.rs` | what a driver does before and after the load |
//! | `telegraft/`, `etcd.rs`, `nats.rs` | the drivers |
//! | `file.rs` | the driver of a user's own program |
//! | `multiplexed.rs` | sessions that share their connections, for etcd and NATS |
//! | `installed.rs` | finds the binaries of other systems on this machine |
//!
//! `docs/reference/peers.md` says how to add a system.

mod backoff;
mod etcd;
mod file;
mod installed;
mod multiplexed;
mod nats;
mod read_back;
mod retry;
mod session;
mod set_up;
pub mod telegraft;

use std::fmt::Debug;
use std::path::Path;

pub use file::{FileProgram, START_LIMIT};
pub use installed::{Installed, NotInstalled, Package, Programs, Version, find};
pub use read_back::{Applied, MessageSink, ReadBackError};
pub use retry::{ATTEMPT_LIMIT, Failed, Limits, OPERATION_DEADLINE, Retry, Tries, Trouble};
pub use session::{Delivered, InboxRead, NewMessage, Page, Pool, Sent, Session};
pub use set_up::{Endpoint, Populated, SetUpError, SetUpParams};
pub(crate) use set_up::{MAX_CONCURRENT_OPENS, distribute, run_in_rounds};
use telegraft_cluster::env::BoxFuture;
use telegraft_cluster::raft::NodeId;
use telegraft_formats::settings::Added;
use telegraft_formats::systems::System;
use telegraft_testbed::{LocalOptions, Replica};

/// Returns the driver of a system.
pub fn of(system: System) -> &'static dyn Driver {
    match system {
        System::Telegraft => &telegraft::Telegraft::Cluster,
        System::Null => &telegraft::Telegraft::Null,
        System::Etcd => &etcd::Etcd,
        System::Nats => &nats::Nats,
        System::File(file) => file,
    }
}

/// Everything that the framework needs of a system. Servers are named by addresses like
/// `http://127.0.0.1:8351`, whatever protocol they speak there.
pub trait Driver: Debug + Sync {
    /// Whether a follower forwards requests to the leader's client address. Such requests bypass
    /// the proxies between the replicas.
    fn forwards_as_client(&self) -> bool {
        false
    }

    /// Describes the system's binary; `None` if it is `telegraft` itself, or if the user gives the
    /// command.
    fn package(&self) -> Option<&'static Package> {
        None
    }

    /// Changes `options` so that the cluster runs this system. `program` is the binary that was
    /// found for its [`package`](Self::package).
    fn configure(&self, options: &mut LocalOptions, program: Option<&Path>, settings: &Added);

    /// Whether the server is ready for requests.
    fn serves<'a>(&self, url: &'a str) -> BoxFuture<'a, bool>;

    /// Returns the index of the server that claims to be the leader. On a LAN, servers that hang
    /// delay this by less than a second.
    fn leader<'a>(&self, urls: &'a [String]) -> BoxFuture<'a, Option<usize>>;

    /// Asks the cluster once to let the server with the index `to` lead. Only
    /// [`leader`](Self::leader) shows whether that worked. Returns `None` if the request failed.
    /// The caller limits the time.
    fn move_leader<'a>(&self, _urls: &'a [String], _to: usize) -> BoxFuture<'a, Option<()>> {
        Box::pin(async { None })
    }

    /// Creates the users and rooms of a run, and a session for each client of this machine. Earlier
    /// runs on the cluster may have used the room ids up to `used_rooms`, which matters only to a
    /// system whose clients choose these ids.
    fn populate<'a>(
        &self,
        params: &'a SetUpParams,
        endpoints: &'a [Endpoint],
        used_rooms: u64,
    ) -> BoxFuture<'a, Result<Populated, SetUpError>>;

    /// Asks a server how much it has applied. Returns `None` if its own copy of the messages cannot
    /// be read.
    fn applied<'a>(&self, url: &'a str) -> BoxFuture<'a, Result<Option<Applied>, ReadBackError>>;

    /// Passes all messages of `rooms` to `sink`, as the server has them at `index` or later.
    /// Returns the digest of its state at `index`, if it has one. If only the leader can be read,
    /// this follows a leader change within `cluster`.
    fn read_back<'a>(
        &self,
        cluster: &'a [String],
        url: &'a str,
        rooms: &'a [u64],
        index: u64,
        sink: &'a mut dyn MessageSink,
    ) -> BoxFuture<'a, Result<Option<String>, ReadBackError>>;

    /// Whether the replicas have Telegraft's HTTP routes for their status and for linearizable
    /// reads.
    fn has_http_reads(&self) -> bool {
        false
    }

    /// Makes a new replica a voter of the cluster at `urls`, in the place of `replaced` if there is
    /// one. Returns `None` if the system cannot change its members.
    fn admit(
        &self,
        _urls: &[String],
        _replica: &Replica,
        _replaced: Option<NodeId>,
    ) -> Option<BoxFuture<'static, ()>> {
        None
    }
}

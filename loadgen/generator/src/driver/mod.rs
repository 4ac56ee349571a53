//! The systems that can be measured. Nothing outside this module knows one from another.
//!
//! A [`Driver`] says how its system starts, when it is ready, who leads, how everything is read back, and what it promises.
//! Each client of the load has a [`Session`], which sends and reads.
//!
//! | file | subject |
//! |---|---|
//! | `system.rs`, `promises.rs` | the list of systems, and what one can promise |
//! | `session.rs`, `retry.rs` | a client's operations, and their attempts |
//! | `set_up.rs`, `read_back.rs` | what a driver does before and after the load |
//! | `telegraft/`, `null.rs`, `etcd.rs`, `nats.rs` | the drivers |
//! | `file.rs`, `template.rs` | the driver of a user's own program, and its command |
//! | `multiplexed.rs` | sessions that share their connections, for etcd and NATS |
//! | `installed.rs` | finds the programs of other systems on this machine |
//!
//! `docs/peers.md` says how to add a system.

mod etcd;
mod file;
mod installed;
mod multiplexed;
mod nats;
mod null;
mod promises;
mod read_back;
mod retry;
mod session;
mod set_up;
mod system;
pub mod telegraft;
pub mod template;

use std::fmt::Debug;
use std::ops::RangeInclusive;
use std::path::Path;
use std::time::Duration;

pub use file::SystemFile;
pub use file::{OPTIONAL_PARTS, START_LIMIT};
pub use installed::{Installed, find, in_path};
pub use installed::{NotInstalled, Package, Programs, Version};
pub use promises::{Promise, Promises};
pub use read_back::{Applied, MessageSink, ReadBackError};
pub use retry::{ATTEMPT_LIMIT, OPERATION_DEADLINE, Retry};
pub use retry::{Failed, Limits, Tries, Trouble};
pub use session::{Delivered, InboxRead, NewMessage, Page, Pool, Sent, Session};
pub use set_up::{Endpoint, Populated, Scene, SetUpError};
pub(crate) use set_up::{MAX_OPENED_TOGETHER, distribute, paced};
pub use system::System;
use telegraft_cluster::env::BoxFuture;
use telegraft_cluster::local::{LocalOptions, Replica};
use telegraft_cluster::raft::NodeId;

use crate::settings::Added;

/// Everything that the framework needs of a system. Servers are named by addresses like `http://127.0.0.1:8351`, whatever
/// protocol they speak there.
pub trait Driver: Debug + Sync {
    /// Describes the system in the help.
    fn description(&self) -> &'static str;

    /// What it promises, as this driver uses it.
    fn promises(&self) -> Promises;

    /// How long a replica waits for its leader before it starts an election, by default; none for a system without replicas, or if it is unknown.
    fn election_timeout(&self) -> Option<RangeInclusive<Duration>>;

    /// The election timeout that its replicas really have with these settings.
    fn election_timeout_with(&self, added: &Added) -> Option<RangeInclusive<Duration>> {
        let given = added
            .election_timeout()
            .map(|it| it.shortest()..=it.longest());
        given.or_else(|| self.election_timeout())
    }

    /// Whether its election timeout and its heartbeat can be set.
    fn has_timing(&self) -> bool {
        false
    }

    /// Says why it cannot have the election timeout or the heartbeat among these settings, if it cannot.
    fn timing_refusal(&self, added: &Added) -> Option<String> {
        added.timing().err().map(|why| why.to_string())
    }

    /// The most replicas that it allows, if it has a limit of its own.
    fn max_replicas(&self) -> Option<usize> {
        None
    }

    /// Whether a follower passes requests to the leader's address for clients. No proxy is on that way.
    fn forwards_as_client(&self) -> bool {
        false
    }

    /// Whether its sends can do without the ids that keep [`Promise::Once`].
    fn has_optional_ids(&self) -> bool {
        false
    }

    /// Its program; none if that is the `telegraft` binary, or if the user gives the command.
    fn package(&self) -> Option<&'static Package> {
        None
    }

    /// Makes a cluster with these options run the system. `program` is that of its [`package`](Self::package).
    fn configure(&self, options: &mut LocalOptions, program: Option<&Path>, added: &Added);

    /// Whether the server takes requests.
    fn serves<'a>(&self, url: &'a str) -> BoxFuture<'a, bool>;

    /// Returns the index of the server that says that it leads. Servers that hang delay this by less than a second.
    fn leader<'a>(&self, urls: &'a [String]) -> BoxFuture<'a, Option<usize>>;

    /// Creates the users and rooms of a run, and a session for each client of this machine.
    fn populate<'a>(
        &self,
        scene: &'a Scene,
        endpoints: &'a [Endpoint],
    ) -> BoxFuture<'a, Result<Populated, SetUpError>>;

    /// Asks a server how much it has applied. Returns `None` if its own copy of the messages cannot be read.
    fn applied<'a>(&self, url: &'a str) -> BoxFuture<'a, Result<Option<Applied>, ReadBackError>>;

    /// Passes all messages of `rooms` to `sink`, as the server has them at `index` or later. Returns the digest of its
    /// state at `index`, if it has one.
    fn read_back<'a>(
        &self,
        url: &'a str,
        rooms: &'a [u64],
        index: u64,
        sink: &'a mut dyn MessageSink,
    ) -> BoxFuture<'a, Result<Option<String>, ReadBackError>>;

    /// Makes a new replica a voter of the cluster at `urls`, in the place of `replaced` if there is one. Needs
    /// [`Promise::Members`].
    fn admit(
        &self,
        _urls: &[String],
        _replica: &Replica,
        _replaced: Option<NodeId>,
    ) -> BoxFuture<'static, ()> {
        unreachable!("{self:?} does not promise to change its members")
    }
}

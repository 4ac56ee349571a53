//! A replica: the actors around the Raft core.
//!
//! | actor | owns | receives messages from |
//! |---|---|---|
//! | `consensus` | the Raft core, the clients of open requests | peers, clients, the log writer |
//! | `writer` | the log; it has a thread of its own | `consensus` |
//! | `applier` | the chat's state | `consensus`, readers, subscriptions |
//! | `checkpoints` | copies of this state, which it writes to disk | `applier` |
//! | `transfers` | checkpoints on their way to or from a peer | peers, `consensus` |
//! | `checker` | a check of the log's older segments | |
//! | `links` | a connection to or from a peer each | `consensus`, peers |
//!
//! | file | subject |
//! |---|---|
//! | `handle` | the node as the HTTP server sees it; `status` describes it |
//! | `mailbox` | the consensus actor's mailbox |
//! | `bodies` | finds the texts of messages for the applier |
//! | `recovery` | lets one replica go on alone |
//! | `peers` | the links to the other members |
//! | `outbox`, `handshake`, `wire` | what replicas send each other, and how it is encoded |
//! | `directories` | how replicas notice a peer that has lost its data directory |
//! | `standing` | what a replica does when a peer says that its directory is lost or old, or that it was removed |
//! | `context`, `state` | what all actors share |
//! | `metrics` | the node's metrics |
//! | `start`, `run` | starts the actors; runs a replica with its servers |
//! | `settings`, `options`, `addresses`, `advertise`, `error` | the settings of a node, the options of its process, and errors |
//!
//! All mailboxes are bounded. The comment at each bound says what happens when the mailbox is full. The
//! clock, disk, network, threads and randomness come from an [`Env`](crate::env::Env), so that the same
//! actors run in a simulation.

mod addresses;
mod advertise;
mod applier;
mod bodies;
mod checker;
mod checkpoints;
mod consensus;
mod context;
mod directories;
mod error;
mod handle;
mod handshake;
mod links;
mod local;
pub(crate) mod mailbox;
mod metrics;
mod options;
mod outbox;
mod peers;
mod recovery;
mod run;
mod settings;
mod standing;
mod start;
mod state;
mod status;
pub(crate) mod transfers;
pub(crate) mod wire;
mod writer;

pub use advertise::Advertise;
pub use error::{NodeError, OptionsError};
pub use handle::Node;
pub use options::{
    DEFAULT_SEGMENT_BYTES, MIN_SEGMENT_BYTES, MoreOptions, NodeOptions, cluster_in,
    default_cluster_id,
};
pub use recovery::Survivor;
pub use run::{http_threads, run, run_in, run_with, run_with_access, run_with_origins};
pub use settings::{Limits, Mailbox, Retention, Settings};
pub use start::{ELECTION_TIMEOUT, Running, start};

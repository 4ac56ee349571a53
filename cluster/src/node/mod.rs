//! A replica: the actors around the Raft core.
//!
//! Each box is an actor. Each arrow is a bounded mailbox, with the type of its messages.
//!
//! ```text
//!                              HTTP server, through a Node
//!                               │                       │
//!               writes, reads   │ Input  ApplierRequest │  local reads,
//!                               │              Listener │  subscriptions
//!                               ▼                       ▼
//! ┌───────────┐  Input  ┌───────────────┐  Work  ┌─────────────┐
//! │   links   │────────►│   consensus   │───────►│   applier   │
//! │           │◄────────│               │        │             │
//! │ the peers │  Frame  │ the Raft core │◄──┐    │  the chat   │
//! └───────────┘         └───────────────┘   │    └─────────────┘
//!  ▲        │               │       ▲       │           │
//!  │ Frame  │        Queued │       │ Input │ Input     │ Image
//!  │        │ Transfer      │       │       │           │
//!  │        ▼               ▼       │       │           ▼
//! ┌───────────┐         ┌───────────────┐   │    ┌─────────────┐    ┌─────────┐
//! │ transfers │         │    writer     │   └────│ checkpoints │    │ checker │
//! └───────────┘         │    the log    │        └─────────────┘    └─────────┘
//!                       └───────────────┘
//! ```
//!
//! A client's request carries a channel for its answer. The diagram leaves out four rare messages. The links pass the applier
//! the digests of followers, and the applier tells `consensus` how they compare. `checkpoints` may ask the applier for its
//! state, and `transfers` reports its progress to `consensus`.
//!
//! | actor | in | owns |
//! |---|---|---|
//! | `consensus` | `consensus/` | the Raft core, and the clients of open requests |
//! | `applier` | `applier/` | the chat's state, and the reads that wait for it |
//! | `writer` | `storage/` | the log; it has a thread of its own |
//! | `checkpoints` | `storage/` | copies of the chat's state, which it writes to disk |
//! | `checker` | `storage/` | a check of the log's older segments; it has no mailbox |
//! | `links` | `peers/` | a connection to or from a peer each |
//! | `transfers` | `peers/` | checkpoints on their way to or from a peer |
//!
//! Above the actors:
//!
//! - `start.rs` makes the mailboxes and starts the actors. `run.rs` runs them with an HTTP server.
//! - `handle.rs` and `status.rs` are the [`Node`], by which the server reaches them.
//!
//! Below the actors:
//!
//! - `mailboxes/` has the messages between them. The comment at each bound says what happens when the mailbox is full.
//! - `shared/` has what all of them read, and the metrics.
//! - `settings/` and `error.rs` have the settings and the errors.
//!
//! The clock, disk, network, threads and randomness come from an [`Env`](crate::env::Env), so that the same actors run in a
//! simulation.

mod applier;
mod consensus;
mod error;
mod handle;
pub(crate) mod mailboxes;
pub(crate) mod peers;
mod run;
mod settings;
mod shared;
mod start;
mod status;
mod storage;

pub use error::{NodeError, OptionsError};
pub use handle::Node;
pub use peers::loss::Loss;
/// The crate `telegraft-proxies` reads the frames between replicas.
#[doc(hidden)]
pub use peers::wire;
pub use run::{http_threads, run};
pub use settings::advertise::Advertise;
pub use settings::bounds::Bounds;
pub use settings::process::{RunOptions, cluster_in, default_cluster_id};
pub use settings::{DEFAULT_SEGMENT_BYTES, Limits, MIN_SEGMENT_BYTES, Retention, Settings};
pub use shared::health::DiskTrouble;
pub use start::{Running, start};
pub use storage::directory::refuse_if_last_copy;
pub use storage::survivor::Survivor;
pub use telegraft_types::{ElectionTimeout, Mailbox, Timing, TimingError};

//! A persistent, replicated, distributed chat on Raft, as actors on tokio.
//!
//! # The way of a message
//!
//! A newcomer can follow a message from its sender to every replica, and the answer back, in these files. Begin with the
//! diagram of the actors in [`node`], and with the protocol in [`raft`]. The core is the crate `telegraft-raft`, so paths that
//! begin with `raft/` are in `cluster/`. All others are in `cluster/src/`.
//!
//! 1. The HTTP server checks `POST /v1/rooms/7/messages` and calls the [`Backend`](http::Backend) behind
//!    it: `http/handler.rs`, `http/route.rs`, `http/action.rs`.
//! 2. The node encodes the [`Command`](chat::Command) and puts it into the mailbox of the consensus
//!    actor: `node/handle.rs`, `node/mailboxes/consensus.rs`.
//! 3. The actor passes it to the Raft core, and carries out the core's [`Effects`](raft::Effects):
//!    `node/consensus/mod.rs`, `raft/src/io.rs`.
//! 4. The leader appends an entry to its log, and decides what to write and what to send to each follower:
//!    `raft/src/lib.rs`, `raft/src/leader.rs`, `raft/src/common.rs`, `raft/src/log.rs`, `raft/src/progress.rs`.
//! 5. The log writer makes the entry durable: `node/storage/writer.rs`, `log/writer.rs`.
//! 6. At the same time, links send the entry to the followers, which append it too and acknowledge it:
//!    `raft/src/message.rs`, `node/peers/outbox.rs`, `node/peers/links.rs`, `raft/src/follower.rs`.
//! 7. Once the entry is durable on a majority (`raft/src/members.rs`), the applier applies it to the chat:
//!    `node/mailboxes/applier.rs`, `node/applier/mod.rs`, `chat/mod.rs`.
//! 8. The server answers the sender: `http/answer.rs`.
//!
//! Everything else can wait:
//!
//! - reads: `http/handler/reads.rs`, `raft/src/reads.rs`, `node/applier/requests.rs`, `node/applier/bodies.rs`,
//!   `http/pages.rs`;
//! - elections: `raft/src/election.rs`, `raft/src/outbox.rs`;
//! - retries, and how the chat stores rooms: `chat/session.rs`, `chat/rooms.rs`;
//! - the bytes between replicas: `node/peers/wire/`;
//! - starting, recovery and stopping: `node/start.rs`, `node/storage/directory.rs`, `log/recovery.rs`, `node/run.rs`;
//! - many requests on one WebSocket, and subscriptions: `http/socket/`, `node/applier/listeners.rs`;
//! - forwarding to the leader (`http/forward.rs`), metrics, and the null system (`http/null.rs`);
//! - TLS and tokens: `tls/`, `http/guard.rs`;
//! - [`testbed`], which emulates a slow network and disk, and simulates clusters.
//!
//! # Modules
//!
//! Each module uses only those that this table lists before it.
//!
//! | module | subject |
//! |---|---|
//! | [`descriptors`], [`usage`] | the open files, CPU time and memory of a process |
//! | [`chat`] | the state machine |
//! | [`env`](mod@env) | clock, disk, network, threads and randomness |
//! | [`tls`] | certificates and tokens |
//! | [`log`] | the log and its checkpoints |
//! | [`http`], [`client`] | the HTTP interface, and a client for administration |
//! | [`node`] | a replica: the actors around the Raft core |
//! | [`testbed`] | slow networks and disks, and simulated clusters |
//!
//! # Entry points
//!
//! | item | use | example |
//! |---|---|---|
//! | [`node::start`] | runs a replica inside a program; requests go to its [`Node`](node::Node) | `embedded_replica` |
//! | [`raft::Raft`] | the Raft core alone, without clock, disk and network | `raft_core` |
//!
//! The examples are in `cluster/examples/`. A node takes its clock,
//! disk, network, threads and randomness from an [`Env`](env::Env): the operating system's, or a simulated one.
//!
//! The stable API is what these two examples use. Every other item serves Telegraft's own crates, and may change in any release.

pub mod chat;
pub mod client;
pub mod descriptors;
pub mod env;
pub mod http;
pub mod log;
pub mod node;
pub mod testbed;
pub mod tls;
pub mod usage;

#[doc(inline)]
pub use telegraft_raft::{self as raft, codec, time};

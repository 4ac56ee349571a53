//! Why a replica cannot start or go on.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use tokio::task::JoinError;

use super::settings::MIN_SEGMENT_BYTES;
use crate::log::{IdentityError, LastCopy, LogError, Notice};
use crate::raft::{LogIndex, NodeId};
use telegraft_types::shell_word;

/// What to do with a replica that has never had a leader, and whose `--peers` has changed.
pub(super) const FIRST_PEERS_ADVICE: &str = "This replica's first --peers differed from the present one, \
    and has set its cluster id. Its log shows that it has never had a leader. If the other replicas have \
    another cluster id, stop this one, move its data directory away, and start it with --bootstrap and \
    exactly the --peers of their first start. The moved directory holds no messages, unless this replica \
    finds a leader before you stop it";

/// Why a replica could not start, or had to stop.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// The options are invalid.
    #[error(transparent)]
    Options(#[from] OptionsError),
    /// The replica cannot listen on an address.
    #[error("cannot listen for {clients} on {address}: {source}")]
    Listen {
        /// Who would connect to the address: "clients" or "peers".
        clients: &'static str,
        /// The address.
        address: SocketAddr,
        /// The system's error.
        source: io::Error,
    },
    /// The system's source of random numbers has failed.
    #[error("no randomness: {0}")]
    Randomness(rand::rngs::SysError),
    /// The data directory belongs to another replica, or cannot be used.
    #[error(transparent)]
    Directory(#[from] IdentityError),
    /// The log cannot be opened.
    #[error(transparent)]
    Log(#[from] LogError),
    /// Entries of the log were dropped, and the checkpoint that has their effects cannot be used.
    #[error(
        "the log in {directory} begins after entry {base}, and the checkpoint of the earlier entries cannot be used: \
         {why}. The other replicas must go on without it: `telegraft admin replace ID --target URL` gives them a new one"
    )]
    Checkpoint {
        /// The data directory.
        directory: PathBuf,
        /// The last entry that is only in the checkpoint.
        base: LogIndex,
        /// What is wrong with the checkpoint.
        why: String,
    },
    /// The node was stopped while it started.
    #[error("stopped while the log was opened")]
    StoppedEarly,
    /// The system cannot start a thread for the log writer.
    #[error("cannot start the log writer: {0}")]
    LogWriter(io::Error),
    /// An actor reported that the node cannot go on.
    #[error("{0}")]
    Fatal(String),
    /// Recovery was refused, because the replica is not a member of its cluster.
    #[error(
        "replica {0} is not a member of its cluster, so it may lack most messages: nothing was changed"
    )]
    NotAMember(NodeId),
    /// The disk of the log is full.
    #[error("the log's disk is full: nothing was changed")]
    NoRoom,
    /// An actor ended while the node was running, because of a bug.
    #[error("an actor has stopped: {0}")]
    Actor(String),
    /// The HTTP server has failed.
    #[error("the HTTP server: {0}")]
    Http(io::Error),
    /// The HTTP server has panicked.
    #[error("the HTTP server: {0}")]
    HttpTask(JoinError),
    /// A peer has told this replica that its data directory is not the one with which it belongs to the cluster.
    #[error("{reason}. ({notice} records this.)")]
    Lost {
        /// The file that keeps the replica from starting.
        notice: PathBuf,
        /// What happened, and what to do.
        reason: String,
    },
    /// A leader has lacked an entry that is committed here, and would overwrite it after a start.
    #[error(
        "the replica in {directory} does not start, because it may have the last copy of acknowledged messages: its entry \
         {index} is committed, and its leader had another one. Most replicas may have lost data, or were restored from \
         backups.\nTo keep these messages, stop all replicas, and recover from this one. ⚠ Messages that only the others \
         have are lost. Run:\n  telegraft recover --data-dir {} --yes\nTo follow the other replicas instead, back up this \
         directory, because they overwrite its messages. Then run:\n  rm {}",
        shell_word(directory),
        shell_word(directory.join(LastCopy::FILE))
    )]
    LastCopy {
        /// The data directory.
        directory: PathBuf,
        /// The committed entry.
        index: LogIndex,
    },
    /// The options name none of the members of the data directory.
    #[error(
        "data directory {directory} belongs to cluster {cluster_id} with the members {members}, and --peers names none of \
         them. If the directory is the right one and all replicas have moved, add --cluster-id {cluster_id}{}",
        advice.map_or_default(|advice| format!(". {advice}"))
    )]
    OtherPeers {
        /// The data directory.
        directory: PathBuf,
        /// The id of the cluster to which the data directory belongs.
        cluster_id: String,
        /// The members in the directory's log, as `--peers` would name them.
        members: String,
        /// What else to do, if the replica has never had a leader.
        advice: Option<&'static str>,
    },
    /// A replica that is catching up cannot go on alone.
    #[error(
        "replica {id} cannot go on alone: it has its leader's checkpoint up to entry {checkpoint}, but its log does not \
         reach that entry, so it lacks the texts of messages. Recover another replica. Nothing was changed"
    )]
    CatchingUp {
        /// The replica.
        id: NodeId,
        /// The last entry in the checkpoint.
        checkpoint: LogIndex,
    },
}

/// What is wrong with the options of a replica.
#[derive(Debug, thiserror::Error)]
pub enum OptionsError {
    /// The id is 0.
    #[error("a node's id is 1 or more")]
    NoId,
    /// The first members do not include the replica that creates them.
    #[error("--peers does not name node {0} itself")]
    NotInPeers(NodeId),
    /// Other replicas could not forward requests to this URL.
    #[error(
        "--advertise-url {0:?} has the wrong beginning for the other replicas, which forward requests to it: \
         it must be https:// with --certs, and http:// without"
    )]
    AdvertiseUrl(String),
    /// The replica listens on all addresses, and none of them is known to others.
    #[error(
        "--listen {listen} means every address of this machine{}, so other replicas cannot know \
         which one to use: set --advertise-url to the one at which clients and other replicas \
         reach this replica",
        peer_address_clause(.peer.as_deref())
    )]
    NoUrl {
        /// The address for clients.
        listen: SocketAddr,
        /// The address for peers, if the replica is a member of the cluster.
        peer: Option<String>,
    },
    /// A log segment would be too small for the longest message.
    #[error("a log segment of {0} bytes is too small: {MIN_SEGMENT_BYTES} is the least")]
    SegmentBytes(u64),
    /// The replica would listen beyond this machine without `--insecure`.
    #[error(
        "{option} {address} is not a loopback address: connections are neither encrypted nor \
         authenticated. --certs turns TLS on, and --insecure says that you accept the risk"
    )]
    Insecure {
        /// The option, `--listen` or `--peer-listen`.
        option: &'static str,
        /// The address that was given for the option.
        address: SocketAddr,
    },
}

fn peer_address_clause(peer: Option<&str>) -> String {
    peer.map_or_default(|peer| format!(", and the peer address {peer} does too"))
}

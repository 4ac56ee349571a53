//! The handshake on a new connection, in which two replicas check each other.

use std::io;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::BytesMut;
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;

use super::local::Local;
use super::member_status::Dialler;
use super::wire::{Hello, MemberRole, ReadError, Welcome, WireError, read_frame};
use super::{addresses, directories, member_status};
use crate::env::Stream;
use crate::http::MAX_MEMBERS;
use crate::log::{IdentityError, descends_from, have_same_origin};
use crate::node::mailboxes::consensus::Input;
use crate::raft::NodeId;
use crate::tls;

/// How long the peer may take to accept a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// How long the peer may take for its part of the handshake.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Why a connection to a peer failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum ConnectError {
    #[error("the connection timed out")]
    ConnectTimeout,
    #[error("cannot connect: {0}")]
    Connect(io::Error),
    #[error("the handshake timed out")]
    HandshakeTimeout,
    #[error("handshake: {0}")]
    Closed(io::Error),
    #[error("the answer is not that of a replica's port for peers ({0})")]
    NotAPeer(WireError),
    #[error(transparent)]
    Tls(io::Error),
    #[error("refused by the peer: {0}")]
    Refused(String),
    /// The expected replica answers, but with a cluster id that no recovery explains.
    #[error("refused by the peer: {0}")]
    OtherCluster(String),
    #[error(transparent)]
    Directory(#[from] IdentityError),
}

impl ConnectError {
    /// Whether the address has answered, but the handshake was refused or invalid.
    pub(super) fn is_refusal(&self) -> bool {
        matches!(
            self,
            ConnectError::NotAPeer(_)
                | ConnectError::Tls(_)
                | ConnectError::Refused(_)
                | ConnectError::OtherCluster(_)
                | ConnectError::Directory(_)
        )
    }

    /// Wraps an error of the connection with `otherwise`, unless TLS has caused it.
    fn of(error: io::Error, otherwise: fn(io::Error) -> Self) -> Self {
        match tls::explained(error) {
            error if error.kind() == io::ErrorKind::InvalidData => ConnectError::Tls(error),
            error => otherwise(error),
        }
    }
}

impl From<ReadError> for ConnectError {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Io(error) => ConnectError::of(error, ConnectError::Closed),
            ReadError::Wire(error) => ConnectError::NotAPeer(error),
        }
    }
}

/// Why this replica refuses a peer.
#[derive(Debug, thiserror::Error)]
enum Refusal {
    #[error("it is of cluster {theirs}, this is cluster {ours}")]
    OtherRecovery { theirs: String, ours: String },
    #[error(
        "it is of cluster {theirs}, this is cluster {ours}. A possible cause is that --peers differed at \
         their first starts: the default cluster id is a hash of its text"
    )]
    Cluster { theirs: String, ours: String },
    #[error(
        "it is of cluster {theirs}, which `telegraft recover` has replaced by {ours}: stop the old replicas for good"
    )]
    LockedOut { theirs: String, ours: String },
    #[error("it looks for node {wanted}, this is {id}")]
    OtherNode { wanted: NodeId, id: NodeId },
    #[error("it says that it is node {0}, which this is")]
    OwnId(NodeId),
    #[error("{0} is not a member")]
    NotAMember(NodeId),
    #[error("replica {0} has lost its data directory, and must be replaced")]
    Lost(NodeId),
    #[error(transparent)]
    Directory(#[from] IdentityError),
}

impl Refusal {
    /// The `reason` label of this refusal in the metrics.
    fn reason(&self) -> &'static str {
        match self {
            Refusal::Cluster { .. } | Refusal::OtherRecovery { .. } | Refusal::LockedOut { .. } => {
                "wrong-cluster"
            }
            Refusal::OtherNode { .. } | Refusal::OwnId(_) => "wrong-node",
            Refusal::NotAMember(_) => "not-a-member",
            Refusal::Directory(_) | Refusal::Lost(_) => "wrong-directory",
        }
    }
}

/// A connection whose handshake is complete.
#[derive(Debug)]
pub(super) struct Connection {
    pub(super) stream: Box<dyn Stream>,
    /// The newest kind of frame that the peer understands.
    pub(super) newest_kind: u8,
}

/// Connects to `peer`. With `says_address`, the hello includes this replica's address, because
/// the peer may have missed the change that made this replica a member.
pub(super) async fn connect(
    local: &Local,
    peer: NodeId,
    address: &str,
    says_address: bool,
) -> Result<Connection, ConnectError> {
    let members = local.context.shared.members();
    let own_address = members
        .all()
        .get(&local.context.id)
        .map(ToString::to_string);
    let hello = Hello {
        cluster_id: local.identity.cluster_id.clone(),
        from: local.identity.node_id,
        to: peer,
        directory_id: local.identity.directory_id.clone(),
        url: local.url.clone(),
        peer: own_address.filter(|_| says_address),
        status: member_status::status_for(local, peer),
    };
    match introduce(local, address, &hello).await {
        // The connection may have ended only because the peer was starting.
        Err(ConnectError::Closed(_)) => introduce(local, address, &hello).await,
        other => other,
    }
}

/// Opens a connection, and makes the handshake with this hello.
async fn introduce(
    local: &Local,
    address: &str,
    hello: &Hello,
) -> Result<Connection, ConnectError> {
    let connecting = local.context.env.transport.connect(address.to_owned());
    let mut stream = timeout(CONNECT_TIMEOUT, connecting)
        .await
        .map_err(|_| ConnectError::ConnectTimeout)?
        .map_err(|error| ConnectError::of(error, ConnectError::Connect))?;
    let mut bytes = Vec::new();
    hello.encode(&mut bytes);
    let exchange = async {
        stream.write_all(&bytes).await.map_err(ReadError::Io)?;
        read_frame(&mut stream, &mut BytesMut::new(), Welcome::decode).await
    };
    let welcome = timeout(TIMEOUT, exchange)
        .await
        .map_err(|_| ConnectError::HandshakeTimeout)??;
    if !member_status::handle_peer_status(local, welcome.status(), Dialler::ThisReplica) {
        // The node is ending.
        return std::future::pending().await;
    }
    match welcome {
        Welcome::Accepted {
            directory_id,
            url,
            status,
        } => {
            directories::check(local, hello.to, &directory_id)?;
            local.context.shared.set_url(hello.to, url);
            Ok(Connection {
                stream,
                newest_kind: status.newest_kind,
            })
        }
        Welcome::Refused {
            reason,
            status: theirs,
        } if theirs.sender == hello.to
            && !have_same_origin(&theirs.cluster_id, &hello.cluster_id) =>
        {
            Err(ConnectError::OtherCluster(reason))
        }
        Welcome::Refused { reason, .. } => Err(ConnectError::Refused(reason)),
    }
}

/// Answers the handshake on a connection that a peer has opened. Returns the peer, or none if the
/// connection must be closed. `input` receives the bytes after the handshake.
pub(super) async fn welcome(
    local: &Local,
    stream: &mut Box<dyn Stream>,
    input: &mut BytesMut,
) -> Option<NodeId> {
    let metrics = &local.context.metrics;
    let hello = match timeout(TIMEOUT, read_frame(stream, input, Hello::decode)).await {
        Ok(Ok(hello)) => hello,
        Ok(Err(error)) => {
            metrics.reject_peer(error.reason());
            tracing::warn!("a connection on the peer port was dropped: {error}");
            return None;
        }
        Err(_) => {
            metrics.reject_peer("handshake-timeout");
            return None;
        }
    };
    let is_lost = hello.to == local.context.id
        && !member_status::handle_peer_status(local, &hello.status, Dialler::Peer);
    let checked = if is_lost {
        Err(Refusal::Lost(hello.to))
    } else {
        check(local, &hello)
    };
    let status = member_status::status_for(local, hello.from);
    let answer = match checked {
        Ok(()) => Welcome::Accepted {
            directory_id: local.identity.directory_id.clone(),
            url: local.url.clone(),
            status,
        },
        Err(refusal) => {
            metrics.reject_peer(refusal.reason());
            let reason = refusal.to_string();
            // A removed replica tries again until it is stopped.
            if matches!(refusal, Refusal::NotAMember(_))
                || !note_refusal_if_new(local, hello.from, &reason)
            {
                tracing::debug!(peer = hello.from, "a peer was refused: {refusal}");
            } else {
                tracing::warn!(peer = hello.from, "a peer was refused: {refusal}");
            }
            Welcome::Refused { reason, status }
        }
    };
    let mut bytes = Vec::new();
    answer.encode(&mut bytes);
    let sent = timeout(TIMEOUT, stream.write_all(&bytes)).await;
    if matches!(answer, Welcome::Refused { .. }) || !matches!(sent, Ok(Ok(()))) {
        return None;
    }
    local.context.shared.set_url(hello.from, hello.url);
    addresses::note(local, hello.from, hello.status.sender_addresses);
    if let Some(address) = hello.peer {
        let met = Input::Met(hello.from, address);
        // If the lane is full, this replica opens no link to the unknown peer, which gets no answers and connects again.
        let _ = local.context.lanes.peers.try_send(met);
    }
    Some(hello.from)
}

/// Counts a connection on the peer port whose TLS handshake has failed, and logs a new reason.
pub(super) fn note_failed_tls(local: &Local, error: &io::Error) {
    local.context.metrics.reject_peer("tls");
    // The peer is unknown, so record the reason under the id 0, which no replica has.
    if note_refusal_if_new(local, 0, &error.to_string()) {
        tracing::warn!("a connection on the peer port was refused: {error}");
    }
}

/// Records why a peer was refused. Returns whether the reason differs from the last one.
fn note_refusal_if_new(local: &Local, peer: NodeId, reason: &str) -> bool {
    let mut refusals = local
        .refusals
        .lock()
        .expect("no holder of this lock panics");
    if refusals.len() > MAX_MEMBERS {
        refusals.clear();
    }
    refusals.insert(peer, reason.to_owned()).as_deref() != Some(reason)
}

/// Checks that a peer belongs to this cluster and looks for this replica.
fn check(local: &Local, hello: &Hello) -> Result<(), Refusal> {
    let identity = &local.identity;
    if hello.cluster_id != identity.cluster_id {
        let (theirs, ours) = (hello.cluster_id.clone(), identity.cluster_id.clone());
        return Err(if descends_from(&ours, &theirs) {
            Refusal::LockedOut { theirs, ours }
        } else if have_same_origin(&ours, &theirs) {
            Refusal::OtherRecovery { theirs, ours }
        } else {
            Refusal::Cluster { theirs, ours }
        });
    }
    if hello.to != identity.node_id {
        return Err(Refusal::OtherNode {
            wanted: hello.to,
            id: identity.node_id,
        });
    }
    if hello.from == identity.node_id {
        return Err(Refusal::OwnId(hello.from));
    }
    let shared = &local.context.shared;
    let is_member = shared.members().contains(hello.from);
    // Admit an unlisted peer only without a leader: after a long absence, this replica may know no present member.
    let may_be_new = hello.peer.is_some() && !shared.has_leader.load(Ordering::Relaxed);
    if !(is_member || (may_be_new && is_related(local, hello))) {
        return Err(Refusal::NotAMember(hello.from));
    }
    Ok(directories::check(local, hello.from, &hello.directory_id)?)
}

/// Whether an unlisted peer can be a member whose addition this replica has missed. ⚠ If not, the peer may belong to
/// another cluster with the same id, to which an operator has added this address. Its log would overwrite this replica's.
fn is_related(local: &Local, hello: &Hello) -> bool {
    let theirs = &hello.status;
    let knows_this_replica = match &theirs.receiver_directory {
        Some(directory_id) => *directory_id == local.identity.directory_id,
        // A replica that is added is a learner first. So only a first member is a voter before anybody has met it.
        None => theirs.receiver_role == MemberRole::Voter,
    };
    knows_this_replica || !directories::knows_a_voter(local, &local.context.shared.members())
}

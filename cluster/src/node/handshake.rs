//! The handshake on a new connection, in which two replicas check each other.

use std::io;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::BytesMut;
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;

use super::directories;
use super::local::Local;
use super::mailbox::Input;
use super::wire::{Hello, ReadError, Welcome, read_frame};
use crate::env::Stream;
use crate::log::IdentityError;
use crate::raft::NodeId;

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
    Handshake(#[from] ReadError),
    #[error("refused by the peer: {0}")]
    Refused(String),
    #[error(transparent)]
    Directory(#[from] IdentityError),
}

/// Why this replica refuses a peer.
#[derive(Debug, thiserror::Error)]
enum Refusal {
    #[error("it is of cluster {theirs}, this is cluster {ours}")]
    Cluster { theirs: String, ours: String },
    #[error("it looks for node {wanted}, this is {id}")]
    OtherNode { wanted: NodeId, id: NodeId },
    #[error("it says that it is node {0}, which this is")]
    OwnId(NodeId),
    #[error("{0} is no member")]
    NotAMember(NodeId),
    #[error(transparent)]
    Directory(#[from] IdentityError),
}

impl Refusal {
    /// The reason in the metrics.
    fn reason(&self) -> &'static str {
        match self {
            Refusal::Cluster { .. } => "wrong-cluster",
            Refusal::OtherNode { .. } | Refusal::OwnId(_) => "wrong-node",
            Refusal::NotAMember(_) => "not-a-member",
            Refusal::Directory(_) => "wrong-directory",
        }
    }
}

/// Introduces this replica to `peer` on a connection that this replica has opened. With `address`, it says where the peer can
/// connect to it: the peer may have missed the change that made this replica a member.
pub(super) async fn introduce(
    local: &Local,
    peer: NodeId,
    address: Option<String>,
    stream: &mut Box<dyn Stream>,
) -> Result<(), ConnectError> {
    let mut hello = Vec::new();
    Hello {
        cluster_id: local.identity.cluster_id.clone(),
        from: local.identity.node_id,
        to: peer,
        directory_id: local.identity.directory_id.clone(),
        url: local.url.clone(),
        peer: address,
    }
    .encode(&mut hello);
    let exchange = async {
        stream.write_all(&hello).await.map_err(ReadError::Io)?;
        read_frame(stream, &mut BytesMut::new(), Welcome::decode).await
    };
    let welcome = timeout(TIMEOUT, exchange)
        .await
        .map_err(|_| ConnectError::HandshakeTimeout)??;
    match welcome {
        Welcome::Accepted { directory_id, url } => {
            directories::check(local, peer, &directory_id)?;
            local.context.shared.set_url(peer, url);
            Ok(())
        }
        Welcome::Refused(reason) => Err(ConnectError::Refused(reason)),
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
    let answer = match check(local, &hello) {
        Ok(()) => Welcome::Accepted {
            directory_id: local.identity.directory_id.clone(),
            url: local.url.clone(),
        },
        Err(refusal) => {
            metrics.reject_peer(refusal.reason());
            if let Refusal::NotAMember(_) = refusal {
                // A removed replica tries again until it is stopped.
                tracing::debug!(peer = hello.from, "a peer was refused: {refusal}");
            } else {
                tracing::warn!(peer = hello.from, "a peer was refused: {refusal}");
            }
            Welcome::Refused(refusal.to_string())
        }
    };
    let mut bytes = Vec::new();
    answer.encode(&mut bytes);
    let sent = timeout(TIMEOUT, stream.write_all(&bytes)).await;
    if matches!(answer, Welcome::Refused(_)) || !matches!(sent, Ok(Ok(()))) {
        return None;
    }
    local.context.shared.set_url(hello.from, hello.url);
    if let Some(address) = hello.peer {
        let met = Input::Met(hello.from, address);
        // If the lane is full, a stranger gets no answers, and connects again.
        let _ = local.context.lanes.peers.try_send(met);
    }
    Some(hello.from)
}

/// Checks that a peer belongs to this cluster and looks for this replica.
fn check(local: &Local, hello: &Hello) -> Result<(), Refusal> {
    let identity = &local.identity;
    if hello.cluster_id != identity.cluster_id {
        return Err(Refusal::Cluster {
            theirs: hello.cluster_id.clone(),
            ours: identity.cluster_id.clone(),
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
    let is_member = shared.members().all().contains_key(&hello.from);
    // A replica that was away for long may know none of the present members. One that has a leader knows them.
    let may_be_new = hello.peer.is_some() && !shared.has_leader.load(Ordering::Relaxed);
    if !is_member && !may_be_new {
        return Err(Refusal::NotAMember(hello.from));
    }
    Ok(directories::check(local, hello.from, &hello.directory_id)?)
}

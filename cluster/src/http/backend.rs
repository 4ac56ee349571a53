//! The interface between the HTTP server and the system behind it: a node, or the null system.

use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::{MaybeDone, join_all, maybe_done};
use telegraft_types::Consistency;

use super::api::{LeaderInfo, NodeStatus};
use super::departure::Departure;
use super::listen::{Delivery, Listen, ListenError};
use super::read_answer::ReadResult;
use super::refusal::Refusal;
use crate::chat::{Action, DigestAt, Outcome, Query, SessionKey};
use crate::env::BoxFuture;
use crate::raft::{LogIndex, NodeId};

/// The most members of a cluster. Each member costs the leader a connection and a copy of every message.
pub const MAX_MEMBERS: usize = 100;

/// A change of the cluster's members that an operator asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberChange {
    /// Adds a member, or changes it.
    Put {
        /// The member.
        id: NodeId,
        /// The address at which the member listens for its peers.
        peer: String,
        /// Whether the member votes. Only a member that has almost the whole log can become a voter.
        voter: bool,
        /// A member that this one replaces. It is removed in the same step.
        replaces: Option<NodeId>,
        /// Whether to refuse an id that belongs to a voter, or to a learner at another address. ⚠ Without this, two
        /// operators who add a replica at once can both promote the same one, and both remove the member that it replaces.
        is_new: bool,
    },
    /// Removes a member.
    Remove {
        /// The member.
        id: NodeId,
    },
    /// Transfers the leadership to a voter.
    Lead {
        /// The voter.
        id: NodeId,
    },
}

/// Why a change of members was refused. Except after [`ChangeRefused::Unknown`], nothing has changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChangeRefused {
    /// This replica does not lead.
    #[error("this replica does not lead")]
    NotLeader,
    /// The leader has committed nothing in its term yet, or hands its leadership over.
    #[error("the leader cannot change the members just now")]
    NotYet,
    /// Another change is in progress.
    #[error("another change of members is in progress")]
    InProgress,
    /// No voter would be left.
    #[error("this is the last voter: a cluster needs one")]
    LastVoter,
    /// There is no such member.
    #[error("replica {0} is not a member")]
    NoSuchMember(NodeId),
    /// There is no such voter.
    #[error("replica {0} is not a voter")]
    NoSuchVoter(NodeId),
    /// The replica is not a learner, and only a learner can become a voter.
    #[error("replica {0} is not a learner: add it as one first, so that it can catch up")]
    NoLearner(NodeId),
    /// The learner lacks too many entries.
    #[error(
        "replica {id} lacks {entries} entries of the log: it cannot vote before it has caught up"
    )]
    Behind {
        /// The learner.
        id: NodeId,
        /// How many entries it lacks.
        entries: LogIndex,
    },
    /// A voter has the id of a new member.
    #[error("replica {0} is already a voter: a new replica needs a new ID")]
    AlreadyVoter(NodeId),
    /// A learner at another address has the id of a new member.
    #[error("replica {id} is a learner at {peer}: a new replica needs a new ID")]
    OtherLearner {
        /// The learner.
        id: NodeId,
        /// The learner's address.
        peer: String,
    },
    /// Another member has this address.
    #[error("replica {0} has this address")]
    AddressTaken(NodeId),
    /// The cluster has as many members as it may have.
    #[error("a cluster has {MAX_MEMBERS} members at most")]
    TooMany,
    /// The change was begun, and its outcome is unknown.
    #[error("the change was begun, and was not complete before the deadline or a change of leader")]
    Unknown,
    /// The system has no members to change.
    #[error("this system cannot change its members")]
    Unsupported,
    /// Nothing answers at the learner's address.
    #[error("the leader cannot reach replica {id} at {reason}")]
    Unreachable {
        /// The learner.
        id: NodeId,
        /// The learner's address, and what happens when the leader connects to it.
        reason: String,
    },
    /// The learner is connected, and does not catch up.
    #[error("replica {id} does not catch up, because {reason}")]
    Stuck {
        /// The learner.
        id: NodeId,
        /// The cause, as the leader sees it.
        reason: String,
    },
    /// Something other than the learner answers at its address, or its id was used before.
    #[error("the leader cannot use replica {id} at {reason}")]
    WrongPeer {
        /// The learner.
        id: NodeId,
        /// The learner's address, and what happens when the leader connects to it.
        reason: String,
    },
    /// The cluster would stop after the change.
    #[error(
        "the cluster would stop, because no majority of its {voters} voters would work: {} not answer, or cannot store \
         entries",
        nodes_do(.silent)
    )]
    NoMajority {
        /// The voters after the change that do not answer at their address, cannot store entries, or are being refilled.
        silent: Vec<NodeId>,
        /// The number of voters after the change.
        voters: usize,
    },
    /// The next leader does not answer, cannot store or read entries, or is being refilled.
    #[error("replica {0} cannot lead: it does not answer, or cannot store or read entries")]
    CannotLead(NodeId),
    /// The leader gave a transfer up before the next leader had its whole log.
    #[error(
        "replica {0} did not catch up in time, so the leader stays: check its link and its disk, or lower the load"
    )]
    TransferTimedOut(NodeId),
}

fn nodes_do(ids: &[NodeId]) -> String {
    let ids: Vec<String> = ids.iter().map(NodeId::to_string).collect();
    match ids.as_slice() {
        [id] => format!("replica {id} does"),
        _ => format!("replicas {} do", ids.join(", ")),
    }
}

/// The outcome of a write, or why there is none.
pub(crate) type WriteResult = Result<Outcome, Refusal>;

/// A checked request to send a message.
#[derive(Debug)]
pub struct NewSend {
    /// The room.
    pub room_id: u64,
    /// The id of the message's author.
    pub author: u64,
    /// The message's text.
    pub body: Bytes,
    /// The idempotency key, which makes a retry safe.
    pub key: Option<SessionKey>,
}

impl NewSend {
    pub(crate) fn action(&self) -> Action {
        Action::SendMessage {
            room_id: self.room_id,
            author: self.author,
            body: self.body.clone(),
        }
    }
}

/// The system that the HTTP server serves.
pub trait Backend: Send + Sync + 'static {
    /// Carries out a write. The state machine's refusal is an outcome too.
    fn write(
        &self,
        action: Action,
        key: Option<SessionKey>,
        deadline: Duration,
    ) -> impl Future<Output = Result<Outcome, Refusal>> + Send;

    /// Like [`Backend::write`], for a client that may leave before its response.
    fn write_watching(
        &self,
        action: Action,
        key: Option<SessionKey>,
        deadline: Duration,
        _departure: &Departure,
    ) -> impl Future<Output = Result<Outcome, Refusal>> + Send {
        self.write(action, key, deadline)
    }

    /// Carries out sends in their order, and returns one result for each. ⚠ Once the future has been polled, the sends
    /// are ordered before all later writes.
    fn send_all(
        &self,
        sends: &[NewSend],
        deadline: Duration,
    ) -> impl Future<Output = Vec<Result<Outcome, Refusal>>> + Send {
        async move {
            let write = |send: &NewSend| Box::pin(self.write(send.action(), send.key, deadline));
            let mut writes: Vec<_> = sends.iter().map(write).map(maybe_done).collect();
            // `join_all` promises no order.
            poll_fn(|context| {
                for write in &mut writes {
                    let _ = write.poll_unpin(context);
                }
                Poll::Ready(())
            })
            .await;
            join_all(&mut writes).await;
            let results = writes.iter_mut().map(Pin::new);
            results.filter_map(MaybeDone::take_output).collect()
        }
    }

    /// Answers a read once the entry at `min_index` is applied. Returns the applied index with the
    /// answer.
    fn read(
        &self,
        query: Query,
        consistency: Consistency,
        min_index: LogIndex,
        deadline: Duration,
    ) -> impl Future<Output = ReadResult> + Send;

    /// Returns the next page of a subscription, once it has messages or has waited long enough. The server has read from this
    /// backend before, so the backend is ready.
    fn listen(
        &self,
        _listen: Listen,
        _deadline: Duration,
    ) -> impl Future<Output = Result<Delivery, ListenError>> + Send {
        std::future::ready(Err(ListenError::Unsupported))
    }

    /// Changes the members of the cluster. Returns once the change is complete.
    fn change_members(
        &self,
        _change: MemberChange,
        _deadline: Duration,
    ) -> impl Future<Output = Result<(), ChangeRefused>> + Send {
        std::future::ready(Err(ChangeRefused::Unsupported))
    }

    /// Returns the id of the cluster, if there is one. It must not change while the server runs.
    fn cluster_id(&self) -> Option<&str> {
        None
    }

    /// Returns the number of other members. The server reserves file descriptors for them.
    fn peer_count(&self) -> usize {
        0
    }

    /// Returns the status, unless the backend takes too long.
    fn status(&self) -> impl Future<Output = Result<NodeStatus, Refusal>> + Send;

    /// Returns an index and the digest at that index. Without `index`, it uses the last applied index.
    fn digest(
        &self,
        index: Option<LogIndex>,
    ) -> impl Future<Output = Result<(LogIndex, DigestAt), Refusal>> + Send;

    /// Returns the leader, if it is known. Every request calls this, so it must be cheap.
    fn leader(&self) -> Option<LeaderInfo>;

    /// Whether this replica believes that it leads. Every write calls this, so it must be cheap.
    fn leads(&self) -> bool;

    /// Whether the backend can serve requests.
    ///
    /// # Errors
    /// The backend cannot serve. The text gives the reason, which `/readyz` shows.
    fn ready(&self) -> Result<(), String>;

    /// Returns the metrics as OpenMetrics. The server converts them for clients of the older format.
    fn metrics(&self) -> String;
}

/// A [`Backend`] whose type the server does not know. So the server is compiled once, in this crate, and
/// not again for each backend.
pub(crate) trait AnyBackend: Send + Sync {
    fn write<'a>(
        &'a self,
        action: Action,
        key: Option<SessionKey>,
        deadline: Duration,
        departure: &'a Departure,
    ) -> BoxFuture<'a, Result<Outcome, Refusal>>;

    fn send_all<'a>(
        &'a self,
        sends: &'a [NewSend],
        deadline: Duration,
    ) -> BoxFuture<'a, Vec<WriteResult>>;

    fn read(
        &self,
        query: Query,
        consistency: Consistency,
        min_index: LogIndex,
        deadline: Duration,
    ) -> BoxFuture<'_, ReadResult>;

    fn listen(
        &self,
        listen: Listen,
        deadline: Duration,
    ) -> BoxFuture<'_, Result<Delivery, ListenError>>;

    fn change_members(
        &self,
        change: MemberChange,
        deadline: Duration,
    ) -> BoxFuture<'_, Result<(), ChangeRefused>>;

    fn cluster_id(&self) -> Option<&str>;

    fn peer_count(&self) -> usize;

    fn status(&self) -> BoxFuture<'_, Result<NodeStatus, Refusal>>;

    fn digest(
        &self,
        index: Option<LogIndex>,
    ) -> BoxFuture<'_, Result<(LogIndex, DigestAt), Refusal>>;

    fn leader(&self) -> Option<LeaderInfo>;

    fn leads(&self) -> bool;

    fn ready(&self) -> Result<(), String>;

    fn metrics(&self) -> String;
}

impl<B: Backend> AnyBackend for B {
    fn write<'a>(
        &'a self,
        action: Action,
        key: Option<SessionKey>,
        deadline: Duration,
        departure: &'a Departure,
    ) -> BoxFuture<'a, Result<Outcome, Refusal>> {
        Box::pin(self.write_watching(action, key, deadline, departure))
    }

    fn send_all<'a>(
        &'a self,
        sends: &'a [NewSend],
        deadline: Duration,
    ) -> BoxFuture<'a, Vec<WriteResult>> {
        Box::pin(Backend::send_all(self, sends, deadline))
    }

    fn read(
        &self,
        query: Query,
        consistency: Consistency,
        min_index: LogIndex,
        deadline: Duration,
    ) -> BoxFuture<'_, ReadResult> {
        Box::pin(Backend::read(self, query, consistency, min_index, deadline))
    }

    fn listen(
        &self,
        listen: Listen,
        deadline: Duration,
    ) -> BoxFuture<'_, Result<Delivery, ListenError>> {
        Box::pin(Backend::listen(self, listen, deadline))
    }

    fn change_members(
        &self,
        change: MemberChange,
        deadline: Duration,
    ) -> BoxFuture<'_, Result<(), ChangeRefused>> {
        Box::pin(Backend::change_members(self, change, deadline))
    }

    fn cluster_id(&self) -> Option<&str> {
        Backend::cluster_id(self)
    }

    fn peer_count(&self) -> usize {
        Backend::peer_count(self)
    }

    fn status(&self) -> BoxFuture<'_, Result<NodeStatus, Refusal>> {
        Box::pin(Backend::status(self))
    }

    fn digest(
        &self,
        index: Option<LogIndex>,
    ) -> BoxFuture<'_, Result<(LogIndex, DigestAt), Refusal>> {
        Box::pin(Backend::digest(self, index))
    }

    fn leader(&self) -> Option<LeaderInfo> {
        Backend::leader(self)
    }

    fn leads(&self) -> bool {
        Backend::leads(self)
    }

    fn ready(&self) -> Result<(), String> {
        Backend::ready(self)
    }

    fn metrics(&self) -> String {
        Backend::metrics(self)
    }
}

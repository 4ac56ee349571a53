//! The bodies and header names of the interface, for the server and for its clients.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

use crate::raft::{LogIndex, NodeId, Term};

/// Every answer has this header with the leader's URL, if it is known.
pub const LEADER_HEADER: &str = "telegraft-leader";
/// With the value `never`, a follower answers with status 307 instead of forwarding the request.
pub(crate) const FORWARD_HEADER: &str = "telegraft-forward";
/// Marks a request that a replica has forwarded. It is not forwarded again.
pub(crate) const FORWARDED_HEADER: &str = "telegraft-forwarded";
/// The longest time that the client waits, in milliseconds. It can only lower the server's deadline.
pub(crate) const TIMEOUT_HEADER: &str = "telegraft-timeout";
/// Makes `PUT /v1/members/{node_id}` fail if the id belongs to a voter, or to a learner at another address.
pub(crate) const NEW_MEMBER_HEADER: &str = "telegraft-new-member";
/// The header of the answer to `/v1/status` that has the time of the replica's machine, in microseconds since 1970.
pub(crate) const TIME_HEADER: &str = "telegraft-time-us";
/// The key of a write, `<session_id>/<sequence>`. A write with a key is applied once, however often it is
/// sent.
pub const IDEMPOTENCY_HEADER: &str = "idempotency-key";

/// The answer to `POST /v1/sessions`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionCreated {
    /// The session.
    pub session_id: u64,
    /// How many of the session's newest writes the chat remembers.
    pub window: u64,
}

/// The body of `POST /v1/users`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewUser {
    /// 1 to 64 characters, unique.
    pub name: String,
}

/// The answer to `POST /v1/users`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserCreated {
    /// The user.
    pub user_id: u64,
}

/// The answer to `GET /v1/users?name=`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserFound {
    /// The user.
    pub user_id: u64,
}

/// The body of `POST /v1/rooms`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewRoom {
    /// 1 to 64 characters, unique.
    pub name: String,
    /// At most 1024 characters.
    #[serde(default)]
    pub description: String,
    /// The user who creates the room, and its first member.
    pub creator: u64,
}

/// The answer to `POST /v1/rooms`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomCreated {
    /// The room.
    pub room_id: u64,
}

/// The answer to `GET /v1/rooms?name=`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomFound {
    /// The room.
    pub room_id: u64,
}

/// The body of `POST /v1/rooms/{room_id}/messages`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewMessage<'a> {
    /// A member of the room.
    pub author: u64,
    /// The text.
    #[serde(borrow)]
    pub body: Cow<'a, str>,
}

/// The answer to `POST /v1/rooms/{room_id}/messages`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageSent {
    /// The room.
    pub room_id: u64,
    /// The message's number in the room.
    pub seq: u64,
    /// The index of its log entry.
    pub index: u64,
    /// The term of its log entry; 0 if the server is another program that omits this field.
    #[serde(default)]
    pub term: u64,
}

/// A message in a page of a room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message<'a> {
    /// The message's number in the room.
    pub seq: u64,
    /// The user who sent the message.
    pub author: u64,
    /// The text.
    #[serde(borrow)]
    pub body: Cow<'a, str>,
    /// When the leader received the message, in milliseconds since the epoch; 0 if the server omits this field.
    #[serde(default)]
    pub sent_at: u64,
}

/// The answer to `GET /v1/rooms/{room_id}/messages`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessagePage<'a> {
    /// The messages, oldest first.
    #[serde(borrow)]
    pub messages: Vec<Message<'a>>,
    /// The last entry that was applied when the page was read.
    pub applied_index: u64,
}

/// A message in an inbox.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InboxMessage<'a> {
    /// The message's room.
    pub room_id: u64,
    /// The message's number in the room.
    pub seq: u64,
    /// The user who sent the message.
    pub author: u64,
    /// The text.
    #[serde(borrow)]
    pub body: Cow<'a, str>,
    /// When the leader received the message, in milliseconds since the epoch; 0 if the server omits this field.
    #[serde(default)]
    pub sent_at: u64,
}

/// The answer to `GET /v1/users/{user_id}/inbox`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InboxPage<'a> {
    /// The messages in the order of the log.
    #[serde(borrow)]
    pub messages: Vec<InboxMessage<'a>>,
    /// The value of `after` for the next request. It has no meaning to clients.
    pub cursor: String,
    /// The last entry that was applied when the page was read.
    pub applied_index: u64,
}

/// A member of a room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The user.
    pub user_id: u64,
    /// The user's name.
    pub name: String,
}

/// The answer to `GET /v1/rooms/{room_id}/members`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberPage {
    /// The members in the order of their ids.
    pub members: Vec<Member>,
    /// The last entry that was applied when the page was read.
    pub applied_index: u64,
}

/// The answer to `GET /v1/digest`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DigestAnswer {
    /// The index to which the digest belongs.
    pub index: u64,
    /// The digest, in 32 hexadecimal digits.
    pub digest: String,
}

/// The beginning of each [`Problem::kind`].
pub(super) const PROBLEM_PREFIX: &str = "urn:telegraft:problem:";

/// The answer to a request that failed (RFC 9457).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// The kind of problem, `urn:telegraft:problem:<name>`. These names do not change.
    #[serde(rename = "type")]
    pub kind: String,
    /// A description of the kind of problem, for people.
    pub title: String,
    /// The HTTP status.
    pub status: u16,
    /// What was wrong with this request.
    pub detail: String,
    /// If messages were dropped: the seq of the room's oldest kept message, or of its next message if none is kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_seq: Option<u64>,
    /// If messages of an inbox were dropped: the value of `after` with which to go on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cursor: Option<String>,
}

/// The leader of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaderInfo {
    /// The leader's id.
    pub id: NodeId,
    /// The leader's HTTP address, if it is known, as `http://127.0.0.1:8351`.
    pub url: Option<String>,
}

impl Problem {
    /// The name of the kind of problem, such as `no-leader`.
    pub fn name(&self) -> &str {
        let name = self.kind.strip_prefix(PROBLEM_PREFIX);
        name.unwrap_or(&self.kind)
    }
}

/// The body of `PUT /v1/members/{node_id}`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MemberWanted {
    /// The address at which the replica listens for its peers.
    pub peer: String,
    /// Whether the member votes.
    pub voter: bool,
    /// A member that is removed in the same step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaces: Option<NodeId>,
}

/// The body of `POST /v1/leader`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewLeader {
    /// The voter that should become the leader.
    pub id: NodeId,
}

/// The answer to `GET /v1/status`. The fields after `digest` are for operators, and are left out if they are empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeStatus {
    /// The replica that answers.
    pub id: NodeId,
    /// The id of its cluster.
    pub cluster_id: String,
    /// `leader`, `follower`, `candidate` or `learner`.
    pub role: String,
    /// The current term.
    pub term: Term,
    /// The leader, if it is known.
    pub leader: Option<LeaderInfo>,
    /// The last entry that is known to be committed.
    pub commit_index: LogIndex,
    /// The last entry that the state machine has applied.
    pub applied_index: LogIndex,
    /// The last entry of the log.
    pub last_index: LogIndex,
    /// The first entry of the log.
    pub first_index: LogIndex,
    /// All members of the cluster.
    pub members: Vec<MemberStatus>,
    /// The other replicas, if this one leads.
    pub peers: Vec<PeerStatus>,
    /// The digest at `applied_index`, in 32 hexadecimal digits.
    pub digest: String,
    /// An id for a new replica, higher than the id of every present or past replica that the answering replica knows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_id: Option<NodeId>,
    /// The replica's own id, and the id of each peer whose data directory it knows, including removed peers.
    /// Under `telegraft cluster`, also each id that `cluster.json` lists as removed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub used_ids: Vec<NodeId>,
    /// What is wrong with the replica.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// What is wrong with other members, as far as the replica can tell. The leader knows most.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub peer_errors: Vec<PeerError>,
    /// The replica's vote in its current term.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub vote: Option<Vote>,
    /// Whether the replica is in a pre-vote, which does not raise its term.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub pre_vote: bool,
    /// The time until the replica's election timer runs out. Only followers and candidates report it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub election_timer_ms: Option<u64>,
    /// The last 20 terms that have entries in the replica's log, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub log_terms: Vec<LogTerm>,
    /// The conflicting entries that the replica has most recently discarded, if any since its start.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub discarded: Option<Discarded>,
    /// With TLS: the earliest expiry in the replica's certificate chain, in seconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certificate_expiry_unix_s: Option<u64>,
    /// A warning that the certificate expires soon or has expired, or that the replica refuses its changed certificate files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certificate_warning: Option<String>,
}

/// A replica's vote, in [`NodeStatus`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Vote {
    /// The term of the election.
    pub term: Term,
    /// The replica that got the vote.
    pub candidate: NodeId,
}

/// The entries of one term in a replica's log, in [`NodeStatus`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogTerm {
    /// The term.
    pub term: Term,
    /// The index of the first entry in the replica's log.
    pub first_index: LogIndex,
    /// The index of the last entry in the replica's log.
    pub last_index: LogIndex,
}

/// Uncommitted entries that a later leader's entries have replaced, in [`NodeStatus`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Discarded {
    /// The first entry.
    pub first_index: LogIndex,
    /// The last entry.
    pub last_index: LogIndex,
    /// The term of the first entry.
    pub first_term: Term,
    /// The term of the last entry.
    pub last_term: Term,
}

/// What is wrong with another member, in [`NodeStatus`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerError {
    /// The member.
    pub id: NodeId,
    /// A description of the problem.
    pub error: String,
}

/// A member of the cluster, in [`NodeStatus`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberStatus {
    /// The member's id.
    pub id: NodeId,
    /// The address at which the member listens for its peers.
    pub peer: String,
    /// Whether the member votes.
    pub voter: bool,
    /// The member's HTTP address, if the answering replica knows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
}

/// The progress of a follower, in [`NodeStatus`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerStatus {
    /// The follower's id.
    pub id: NodeId,
    /// The last entry that is durable on the follower.
    pub match_index: LogIndex,
    /// How many of the leader's entries are not durable on the follower yet.
    pub lag: u64,
    /// Whether the leader still searches for the point up to which the logs agree.
    pub probing: bool,
}

//! Routing: what a request asks for, by its method and path.
//!
//! The routes are few and fixed, so one match lists them all. A router crate would find the path, and
//! the code here would still have to check the ids and the methods.

use hyper::Method;

use super::number::id;
use super::problem::{self, Failure, quote};
use crate::raft::NodeId;

/// What the server does for a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Route {
    /// Reads the chat.
    Read(Read),
    /// Changes the chat.
    Write(Write),
    /// Changes the members of the cluster.
    Change(Target),
    /// Turns the connection into a WebSocket.
    Socket,
    /// Describes the replica.
    Status,
    /// Returns the digest of the chat at an index.
    Digest,
    /// Tells whether the process runs.
    Healthz,
    /// Tells whether the replica can serve requests.
    Readyz,
    /// Returns the metrics.
    Metrics,
}

/// A read of the chat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Read {
    /// A user by name.
    User,
    /// A room by name.
    Room,
    Members {
        room_id: u64,
    },
    Messages {
        room_id: u64,
    },
    Inbox {
        user_id: u64,
    },
}

/// A write to the chat, with the arguments from its path. The request's body has the other arguments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Write {
    RegisterSession,
    CreateUser,
    CreateRoom,
    JoinRoom { room_id: u64, user_id: u64 },
    SendMessage { room_id: u64 },
}

/// A change of the cluster's members, as its path names it. The request's body has the other arguments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Target {
    PutMember(NodeId),
    RemoveMember(NodeId),
    Leader,
}

/// The methods that a path supports, with their routes. A path with GET also supports HEAD.
enum Methods {
    Get(Route),
    Post(Write),
    Put(Write),
    GetAndPost(Read, Write),
    PutAndDelete(Target, Target),
    Lead,
}

/// The number of segments in the longest path.
const MAX_SEGMENTS: usize = 5;

impl Methods {
    fn of(path: &str) -> Result<Methods, Failure> {
        let not_found = || Failure::new(problem::NOT_FOUND, format!("no path {}", quote(path)));
        // One extra slot catches a path with too many segments, so that it matches no route.
        let mut segments = [""; MAX_SEGMENTS + 1];
        let mut count = 0;
        let given = path.strip_prefix('/').ok_or_else(not_found)?.split('/');
        for (segment, given) in segments.iter_mut().zip(given) {
            *segment = given;
            count += 1;
        }
        let room_id = |text| id("the room's id", text);
        let user_id = |text| id("the user's id", text);
        Ok(match segments[..count] {
            ["v1", "sessions"] => Methods::Post(Write::RegisterSession),
            ["v1", "users"] => Methods::GetAndPost(Read::User, Write::CreateUser),
            ["v1", "users", user, "inbox"] => Methods::Get(Route::Read(Read::Inbox {
                user_id: user_id(user)?,
            })),
            ["v1", "rooms"] => Methods::GetAndPost(Read::Room, Write::CreateRoom),
            ["v1", "rooms", room, "members"] => Methods::Get(Route::Read(Read::Members {
                room_id: room_id(room)?,
            })),
            ["v1", "rooms", room, "members", user] => Methods::Put(Write::JoinRoom {
                room_id: room_id(room)?,
                user_id: user_id(user)?,
            }),
            ["v1", "rooms", room, "messages"] => {
                let room_id = room_id(room)?;
                Methods::GetAndPost(Read::Messages { room_id }, Write::SendMessage { room_id })
            }
            ["v1", "members", node] => {
                let id = id("the node's id", node)?;
                Methods::PutAndDelete(Target::PutMember(id), Target::RemoveMember(id))
            }
            ["v1", "leader"] => Methods::Lead,
            ["v1", "socket"] => Methods::Get(Route::Socket),
            ["v1", "status"] => Methods::Get(Route::Status),
            ["v1", "digest"] => Methods::Get(Route::Digest),
            ["healthz"] => Methods::Get(Route::Healthz),
            ["readyz"] => Methods::Get(Route::Readyz),
            ["metrics"] => Methods::Get(Route::Metrics),
            _ => return Err(not_found()),
        })
    }
}

impl Route {
    /// Finds the route of a request.
    pub(super) fn of(method: &Method, path: &str) -> Result<Route, Failure> {
        let is_read = matches!(*method, Method::GET | Method::HEAD);
        let is_post = *method == Method::POST;
        let (route, allow) = match Methods::of(path)? {
            Methods::Get(route) => (is_read.then_some(route), "GET, HEAD"),
            Methods::Post(write) => (is_post.then_some(Route::Write(write)), "POST"),
            Methods::Put(write) => {
                let is_put = *method == Method::PUT;
                (is_put.then_some(Route::Write(write)), "PUT")
            }
            Methods::GetAndPost(read, write) => {
                let route = if is_read {
                    Some(Route::Read(read))
                } else {
                    is_post.then_some(Route::Write(write))
                };
                (route, "GET, HEAD, POST")
            }
            Methods::PutAndDelete(put, delete) => {
                let target = match *method {
                    Method::PUT => Some(put),
                    Method::DELETE => Some(delete),
                    _ => None,
                };
                (target.map(Route::Change), "PUT, DELETE")
            }
            Methods::Lead => (is_post.then_some(Route::Change(Target::Leader)), "POST"),
        };
        route.ok_or_else(|| Failure::method_not_allowed(method, allow))
    }
}

impl Target {
    /// Whether the request has a JSON body.
    pub(super) fn has_body(self) -> bool {
        !matches!(self, Target::RemoveMember(_))
    }
}

impl Write {
    /// Whether the request has a JSON body.
    pub(super) fn has_body(self) -> bool {
        match self {
            Write::CreateUser | Write::CreateRoom | Write::SendMessage { .. } => true,
            Write::RegisterSession | Write::JoinRoom { .. } => false,
        }
    }
}

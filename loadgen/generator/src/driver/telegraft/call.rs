//! Sends a request and retries it until the operation's deadline. All tries of a write carry the
//! same idempotency key, so the cluster applies it once. A write without a key is tried again only if it certainly had no effect.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use hyper::Method;
use hyper::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use telegraft_cluster::chat::SessionKey;
use telegraft_cluster::http::api::{IDEMPOTENCY_HEADER, LEADER_HEADER, Problem};
use telegraft_formats::workload::Transport;
use telegraft_formats::workload::text::excerpt;

use super::connections::Connections;
use super::frame::{Answer, Operation};
use super::routes::{ReplicaIndex, Routes};
use crate::driver::retry::{Retry, travel};
use crate::driver::{Failed, Limits, Tries, Trouble};

const IDEMPOTENCY: HeaderName = HeaderName::from_static(IDEMPOTENCY_HEADER);
const JSON: HeaderValue = HeaderValue::from_static("application/json");
/// With round robin, this many clients connect to every replica before the load. Each further client adds one connection, and
/// shares the others.
const CONNECTED_TO_ALL: usize = 64;

/// A failed try, with the replica's answer.
#[derive(Debug)]
pub struct FailedTry {
    /// Why it failed, and whether it may have had an effect.
    pub failed: Failed,
    /// Whether the answer named a leader.
    pub names_leader: bool,
    /// Empty if there was no answer.
    pub body: Bytes,
}

impl FailedTry {
    pub(super) fn new(trouble: Trouble, names_leader: bool, body: Bytes) -> Self {
        let failed = Failed {
            detail: detail(&body),
            ..trouble.into()
        };
        FailedTry {
            failed,
            names_leader,
            body,
        }
    }
}

impl From<Trouble> for FailedTry {
    fn from(trouble: Trouble) -> Self {
        FailedTry::new(trouble, false, Bytes::new())
    }
}

/// What a request asks for.
#[derive(Debug)]
pub(super) enum Route<'a> {
    /// A send to the room with this id. On a socket it needs no path.
    Send(u64),
    /// A method, and a path with its query, as `/v1/rooms/7/messages?limit=5`.
    Other(&'static Method, &'a str),
}

/// A request that can be sent several times.
#[derive(Debug)]
pub struct Request<'a> {
    pub(super) route: Route<'a>,
    /// The JSON body of a write.
    pub(super) body: Option<Bytes>,
    /// The idempotency key of a write that must be applied once.
    pub(super) key: Option<SessionKey>,
}

impl<'a> Request<'a> {
    /// Creates a read.
    pub fn get(path: &'a str) -> Self {
        Request::new(&Method::GET, path, None, None)
    }

    /// Creates a send. `body` has its author and its text, as JSON.
    pub fn send(room_id: u64, body: Bytes, key: Option<SessionKey>) -> Self {
        let (route, body) = (Route::Send(room_id), Some(body));
        Request { route, body, key }
    }

    pub(super) fn new(
        method: &'static Method,
        path: &'a str,
        body: Option<Bytes>,
        key: Option<SessionKey>,
    ) -> Self {
        let route = Route::Other(method, path);
        Request { route, body, key }
    }
}

/// Returns the idempotency key of a write.
pub fn key(session_id: u64, sequence: u64) -> SessionKey {
    SessionKey {
        session_id,
        sequence,
    }
}

/// The idempotency keys of a session.
#[derive(Clone, Copy, Debug)]
pub struct Keys {
    /// The id of the session.
    pub session: u64,
    /// How many of the session's newest writes the cluster remembers; none if it remembers all.
    pub window: Option<u64>,
    /// The sequence number of the next write.
    next: u64,
}

impl Keys {
    /// Returns the keys of a session that has not written yet.
    pub fn new(session: u64) -> Self {
        Keys {
            session,
            window: None,
            next: 1,
        }
    }

    /// Returns the key of the next write.
    pub(super) fn take(&mut self) -> SessionKey {
        self.next += 1;
        key(self.session, self.next - 1)
    }
}

/// Sends one client's requests to the replicas.
#[derive(Clone, Debug)]
pub struct Caller {
    /// The thread's connections.
    pub connections: Connections,
    /// The replicas' addresses.
    pub routes: Arc<Routes>,
    /// The client's number, which decides the replicas that it sends to.
    pub client: usize,
    /// The number of operations so far.
    pub operations: u64,
    /// The time limits of each operation.
    pub limits: Limits,
    /// An additional delay of each request, and of each answer.
    pub delay: Duration,
    /// How sends and reads travel. All other requests use HTTP.
    pub transport: Transport,
}

impl Caller {
    /// Creates a caller that has sent nothing yet.
    pub fn new(connections: Connections, routes: Arc<Routes>, client: usize) -> Self {
        Caller {
            connections,
            routes,
            client,
            operations: 0,
            limits: Limits::default(),
            delay: Duration::ZERO,
            transport: Transport::Http,
        }
    }

    /// Opens a connection to each replica that this client sends to.
    pub(super) async fn connect(&self) {
        let (routes, client) = (&self.routes, self.client);
        let turns = if client < CONNECTED_TO_ALL {
            routes.count()
        } else {
            1
        };
        let places: BTreeSet<_> = (0..)
            .take(turns)
            .map(|nth| routes.first(client, nth))
            .collect();
        for place in places {
            if self.transport == Transport::WebSocket {
                self.connections.sockets.open(routes, place, client).await;
            } else {
                self.connections.open(routes.server(place)).await;
            }
        }
    }

    /// Sends `request`, with retries, until it succeeds, fails for good or its deadline passes.
    /// Returns the whole body of the answer.
    ///
    /// # Errors
    /// When no try succeeded; `tries` has the reason of each.
    pub async fn call(
        &mut self,
        request: &Request<'_>,
        tries: &mut Tries,
    ) -> Result<Bytes, Failed> {
        self.call_noting(request, tries, &mut 0).await
    }

    /// Does the same as [`call`](Self::call), and keeps the replica of the current try in `last`.
    pub(super) async fn call_noting(
        &mut self,
        request: &Request<'_>,
        tries: &mut Tries,
        last: &mut ReplicaIndex,
    ) -> Result<Bytes, Failed> {
        let mut retry = Retry::new(self.limits);
        let mut place = self.routes.first(self.client, self.operations);
        self.operations += 1;
        loop {
            *last = place;
            let failed = match self.attempt(request, place, &retry, tries).await {
                Ok(body) => return Ok(body),
                Err(failed) => failed,
            };
            // A write without a body opens a session or adds a member, and is safe to repeat. Any other write without a key is
            // not.
            if failed.failed.maybe && request.body.is_some() && request.key.is_none() {
                // The next operation must not go to the same replica.
                self.routes.after_failure(place, failed.names_leader);
                return Err(failed.failed);
            }
            retry.pause(failed.failed).await?;
            place = self.routes.after_failure(place, failed.names_leader);
        }
    }

    /// Sends `request` once, to the replica at `place`. Returns the whole body of the answer.
    ///
    /// # Errors
    /// When it fails, or takes longer than one try may; `tries` has the reason.
    pub async fn once(
        &self,
        request: &Request<'_>,
        place: ReplicaIndex,
        tries: &mut Tries,
    ) -> Result<Bytes, Failed> {
        let answer = self.try_once(request, place, tries).await;
        answer.map_err(|error| error.failed)
    }

    /// Like [`once`](Self::once), but the error has the replica's answer.
    pub async fn try_once(
        &self,
        request: &Request<'_>,
        place: ReplicaIndex,
        tries: &mut Tries,
    ) -> Result<Bytes, FailedTry> {
        let retry = Retry::new(self.limits);
        self.attempt(request, place, &retry, tries).await
    }

    /// Makes one try within the limits.
    pub async fn attempt(
        &self,
        request: &Request<'_>,
        place: ReplicaIndex,
        retry: &Retry,
        tries: &mut Tries,
    ) -> Result<Bytes, FailedTry> {
        tries.attempts += 1;
        let on_socket = (self.transport == Transport::WebSocket).then(|| Operation::of(request));
        let (sockets, routes) = (&self.connections.sockets, &self.routes);
        let send = |operation| sockets.send(routes, place, self.client, operation, retry.until());
        let reply = match on_socket.flatten() {
            // Each nested future costs a cache miss, so the common case, a request on a socket without a delay, is awaited
            // directly.
            Some(operation) if self.delay.is_zero() => match send(operation).await {
                Ok(answer) => answer.await.map(|it| self.reply_on_socket(place, it)),
                Err(trouble) => Err(trouble),
            },
            // This future is large. Without the box, every operation would copy it.
            on_socket => {
                Box::pin(retry.limit(async {
                    travel(self.delay).await;
                    let reply = match on_socket {
                        Some(operation) => {
                            self.reply_on_socket(place, send(operation).await?.await?)
                        }
                        None => self.over_http(request, place).await?,
                    };
                    travel(self.delay).await;
                    Ok(reply)
                }))
                .await
            }
        };
        let reply = reply.inspect_err(|trouble| tries.troubles.push(*trouble))?;
        let Some(trouble) = reply.trouble else {
            return Ok(reply.body);
        };
        tries.troubles.push(trouble);
        Err(FailedTry::new(trouble, reply.names_leader, reply.body))
    }

    fn reply_on_socket(&self, place: ReplicaIndex, answer: Answer) -> Reply {
        let leader = answer.leader.as_deref().map(str::as_bytes);
        let mut reply = self.reply(place, answer.status, leader, answer.body);
        // On a socket, only followers name the leader. ⚠ A leader that is merely overloaded must keep its clients, or each
        // refusal would send all of them to a follower.
        reply.names_leader |= answer.status == 503 && is_overloaded(&reply.body);
        reply
    }

    /// Describes an answer, and learns from it which replica leads.
    fn reply(&self, place: ReplicaIndex, status: u16, leader: Option<&[u8]>, body: Bytes) -> Reply {
        if let Some(named) = leader {
            self.routes.learn(place, named);
        }
        Reply {
            trouble: (!(200..300).contains(&status)).then_some(Trouble::Status(status)),
            names_leader: leader.is_some(),
            body,
        }
    }

    async fn over_http(
        &self,
        request: &Request<'_>,
        place: ReplicaIndex,
    ) -> Result<Reply, Trouble> {
        let (method, mut sent) = match request.route {
            Route::Send(room_id) => (
                &Method::POST,
                self.routes
                    .request(place, &format!("/v1/rooms/{room_id}/messages")),
            ),
            Route::Other(method, path) => (method, self.routes.request(place, path)),
        };
        *sent.method_mut() = method.clone();
        if let Some(body) = &request.body {
            sent.headers_mut().insert(CONTENT_TYPE, JSON);
            *sent.body_mut() = Full::new(body.clone());
        }
        if let Some(key) = request.key {
            let key = HeaderValue::try_from(format!("{}/{}", key.session_id, key.sequence));
            sent.headers_mut()
                .insert(IDEMPOTENCY, key.expect("digits and a slash are visible"));
        }
        let (head, body) = self
            .connections
            .exchange(self.routes.server(place), sent)
            .await?;
        let leader = head.headers.get(LEADER_HEADER).map(HeaderValue::as_bytes);
        Ok(self.reply(place, head.status.as_u16(), leader, body))
    }
}

struct Reply {
    trouble: Option<Trouble>,
    names_leader: bool,
    body: Bytes,
}

fn is_overloaded(body: &[u8]) -> bool {
    serde_json::from_slice::<Problem>(body).is_ok_and(|problem| problem.name() == "overloaded")
}

/// Returns the explanation in a problem document, or the beginning of another body.
fn detail(body: &[u8]) -> String {
    match serde_json::from_slice::<Problem>(body) {
        Ok(problem) => problem.detail,
        Err(_) => excerpt(body),
    }
}

//! Sends a request and retries it until the operation's deadline. All attempts of a write carry the
//! same idempotency key, so the cluster applies it once. A write without a key is tried again only
//! if it certainly had no effect.

use std::collections::BTreeSet;
use std::fmt::NumBuffer;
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
use super::frame::{Operation, Response};
use super::routes::{ReplicaIndex, Routes};
use crate::driver::backoff::Failure;
use crate::driver::retry::{Retry, network_delay};
use crate::driver::{Failed, Limits, Tries, Trouble};

const IDEMPOTENCY: HeaderName = HeaderName::from_static(IDEMPOTENCY_HEADER);
const JSON: HeaderValue = HeaderValue::from_static("application/json");
/// With round robin, this many clients connect to every replica before the load. Each further
/// client adds one connection, and uses those of other clients for the remaining replicas.
const FULLY_CONNECTED_CLIENTS: usize = 64;

/// A failed attempt, with the replica's response.
#[derive(Debug)]
pub struct FailedTry {
    /// Why the attempt failed, and whether it may have had an effect.
    pub failed: Failed,
    /// Whether the leader is known: the response named it, or reported overload on a socket.
    pub names_leader: bool,
    /// Empty if there was no response.
    pub body: Bytes,
}

impl FailedTry {
    /// Creates a failure that says nothing about the leader.
    pub(super) fn new(error: Trouble, body: Bytes) -> Self {
        let failed = Failed {
            detail: error_detail(&body),
            ..error.into()
        };
        FailedTry {
            failed,
            names_leader: false,
            body,
        }
    }

    /// Like [`Retry::pause`], but recognizes an overload and a missing leader by the response.
    pub async fn pause(self, retry: &mut Retry) -> Result<(), Failed> {
        retry.pause_after(self.failure(), self.failed).await
    }

    fn failure(&self) -> Failure {
        let problem = serde_json::from_slice::<Problem>(&self.body).ok();
        match problem.as_ref().map(Problem::name) {
            Some("overloaded") => Failure::Overload,
            Some("no-leader") => Failure::Outage,
            _ => self.failed.trouble.into(),
        }
    }
}

impl From<Trouble> for FailedTry {
    fn from(error: Trouble) -> Self {
        FailedTry::new(error, Bytes::new())
    }
}

/// What a request asks for.
#[derive(Debug)]
pub(super) enum Action<'a> {
    /// A send to the room with this id. On a socket it needs no path.
    Send(u64),
    /// A method, and a path with its query, as `/v1/rooms/7/messages?limit=5`.
    Other(&'static Method, &'a str),
}

/// A request that can be sent several times.
#[derive(Debug)]
pub struct Request<'a> {
    pub(super) action: Action<'a>,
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
        Request {
            action: Action::Send(room_id),
            body: Some(body),
            key,
        }
    }

    pub(super) fn new(
        method: &'static Method,
        path: &'a str,
        body: Option<Bytes>,
        key: Option<SessionKey>,
    ) -> Self {
        let action = Action::Other(method, path);
        Request { action, body, key }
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
    next_sequence: u64,
}

impl Keys {
    /// Returns the keys of a session that has not written yet.
    pub fn new(session: u64) -> Self {
        Keys {
            session,
            window: None,
            next_sequence: 1,
        }
    }

    /// Returns the key of the next write.
    pub(super) fn take(&mut self) -> SessionKey {
        self.next_sequence += 1;
        key(self.session, self.next_sequence - 1)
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
    /// An additional delay of each request, and of each response.
    pub delay: Duration,
    /// The transport of sends and reads. All other requests use HTTP.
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
        let routes = &self.routes;
        let client = self.client;
        let operations_ahead = if client < FULLY_CONNECTED_CLIENTS {
            routes.count()
        } else {
            1
        };
        let replicas: BTreeSet<_> = (0..)
            .take(operations_ahead)
            .map(|nth| routes.first(client, nth))
            .collect();
        for replica in replicas {
            if self.transport == Transport::WebSocket {
                self.connections.sockets.open(routes, replica, client).await;
            } else {
                self.connections.open(routes.server(replica)).await;
            }
        }
    }

    /// Sends `request`, with retries, until it succeeds, fails permanently or its deadline passes.
    /// Returns the whole body of the response.
    ///
    /// # Errors
    /// When no attempt succeeded; `tries` has the reason of each.
    pub async fn call(
        &mut self,
        request: &Request<'_>,
        tries: &mut Tries,
    ) -> Result<Bytes, Failed> {
        self.call_tracking_replica(request, tries, &mut 0).await
    }

    /// Does the same as [`call`](Self::call), and keeps the replica of the current attempt in
    /// `last_replica`.
    pub(super) async fn call_tracking_replica(
        &mut self,
        request: &Request<'_>,
        tries: &mut Tries,
        last_replica: &mut ReplicaIndex,
    ) -> Result<Bytes, Failed> {
        let mut retry = Retry::new(self.limits);
        let mut replica = self.routes.first(self.client, self.operations);
        self.operations += 1;
        loop {
            *last_replica = replica;
            let attempt = match self.attempt(request, replica, &retry, tries).await {
                Ok(body) => return Ok(body),
                Err(failed_attempt) => failed_attempt,
            };
            // A write without a body opens a session or adds a member, and is safe to repeat. Any
            // other write without a key is not.
            let is_repeatable = request.body.is_none() || request.key.is_some();
            let is_leader_known = attempt.names_leader;
            let is_outcome_unknown = attempt.failed.maybe;
            if is_outcome_unknown && !is_repeatable {
                // The next operation must not go to the same replica.
                self.routes.after_failure(replica, is_leader_known);
                return Err(attempt.failed);
            }
            attempt.pause(&mut retry).await?;
            replica = self.routes.after_failure(replica, is_leader_known);
        }
    }

    /// Sends `request` once, to `replica`. Returns the whole body of the response.
    ///
    /// # Errors
    /// When the attempt fails or times out; `tries` has the reason.
    pub async fn once(
        &self,
        request: &Request<'_>,
        replica: ReplicaIndex,
        tries: &mut Tries,
    ) -> Result<Bytes, Failed> {
        let response = self.try_once(request, replica, tries).await;
        response.map_err(|error| error.failed)
    }

    /// Like [`once`](Self::once), but the error has the replica's response.
    pub async fn try_once(
        &self,
        request: &Request<'_>,
        replica: ReplicaIndex,
        tries: &mut Tries,
    ) -> Result<Bytes, FailedTry> {
        let retry = Retry::new(self.limits);
        self.attempt(request, replica, &retry, tries).await
    }

    /// Makes one attempt within the limits.
    pub async fn attempt(
        &self,
        request: &Request<'_>,
        replica: ReplicaIndex,
        retry: &Retry,
        tries: &mut Tries,
    ) -> Result<Bytes, FailedTry> {
        tries.attempts += 1;
        let socket_operation = match self.transport {
            Transport::WebSocket => Operation::from_request(request),
            _ => None,
        };
        let sockets = &self.connections.sockets;
        let routes = &self.routes;
        let send = |operation| {
            sockets.send(
                routes,
                replica,
                self.client,
                operation,
                retry.attempt_deadline(),
            )
        };
        let reply = match socket_operation {
            // Each nested future costs a cache miss, so the common case, a request on a socket
            // without a delay, is awaited directly.
            Some(operation) if self.delay.is_zero() => match send(operation).await {
                Ok(pending) => pending
                    .await
                    .map(|response| self.reply_from_frame(replica, response)),
                Err(error) => Err(error),
            },
            // `with_timeout` would hold and copy an unboxed future twice.
            None if self.delay.is_zero() => {
                let sending = Box::pin(self.send_over_http(request, replica));
                retry.with_timeout(sending).await
            }
            // This future is large. Without the box, every operation would copy it.
            socket_operation => {
                Box::pin(retry.with_timeout(async {
                    network_delay(self.delay).await;
                    let reply = match socket_operation {
                        Some(operation) => {
                            let pending = send(operation).await?;
                            self.reply_from_frame(replica, pending.await?)
                        }
                        None => self.send_over_http(request, replica).await?,
                    };
                    network_delay(self.delay).await;
                    Ok(reply)
                }))
                .await
            }
        };
        let reply = reply.inspect_err(|error| tries.troubles.push(*error))?;
        let Some(error) = reply.error else {
            return Ok(reply.body);
        };
        tries.troubles.push(error);
        Err(FailedTry {
            names_leader: reply.is_leader_known,
            ..FailedTry::new(error, reply.body)
        })
    }

    fn reply_from_frame(&self, replica: ReplicaIndex, response: Response) -> Reply {
        let leader = response.leader.as_deref().map(str::as_bytes);
        let mut reply = self.reply(replica, response.status, leader, response.body);
        // On a socket, only followers name the leader. ⚠ A leader that is merely overloaded must
        // keep its clients, or each refusal would send all of them to a follower.
        reply.is_leader_known |= response.status == 503 && is_overloaded(&reply.body);
        reply
    }

    /// Converts a response to a [`Reply`], and records the leader that it names.
    fn reply(
        &self,
        replica: ReplicaIndex,
        status: u16,
        leader: Option<&[u8]>,
        body: Bytes,
    ) -> Reply {
        if let Some(leader_url) = leader {
            self.routes.learn(replica, leader_url);
        }
        let error = match status {
            200..300 => None,
            _ => Some(Trouble::Status(status)),
        };
        Reply {
            error,
            is_leader_known: leader.is_some(),
            body,
        }
    }

    async fn send_over_http(
        &self,
        request: &Request<'_>,
        replica: ReplicaIndex,
    ) -> Result<Reply, Trouble> {
        let (method, mut http_request) = match request.action {
            Action::Send(room_id) => (
                &Method::POST,
                self.routes.request(replica, &send_path(room_id)),
            ),
            Action::Other(method, path) => (method, self.routes.request(replica, path)),
        };
        *http_request.method_mut() = method.clone();
        if let Some(body) = &request.body {
            http_request.headers_mut().insert(CONTENT_TYPE, JSON);
            *http_request.body_mut() = Full::new(body.clone());
        }
        if let Some(key) = request.key {
            http_request
                .headers_mut()
                .insert(IDEMPOTENCY, key_header(key));
        }
        let (head, body) = self
            .connections
            .exchange(self.routes.server(replica), http_request)
            .await?;
        let leader = head.headers.get(LEADER_HEADER).map(HeaderValue::as_bytes);
        Ok(self.reply(replica, head.status.as_u16(), leader, body))
    }
}

/// Returns the path of a send. `concat` allocates once, and is faster than `format!`.
fn send_path(room_id: u64) -> String {
    let mut digits = NumBuffer::new();
    ["/v1/rooms/", room_id.format_into(&mut digits), "/messages"].concat()
}

fn key_header(key: SessionKey) -> HeaderValue {
    let mut session = NumBuffer::new();
    let mut sequence = NumBuffer::new();
    let parts = [
        key.session_id.format_into(&mut session),
        "/",
        key.sequence.format_into(&mut sequence),
    ];
    HeaderValue::try_from(parts.concat()).expect("digits and a slash are visible")
}

/// A replica's response, independent of the transport.
struct Reply {
    error: Option<Trouble>,
    is_leader_known: bool,
    body: Bytes,
}

fn is_overloaded(body: &[u8]) -> bool {
    serde_json::from_slice::<Problem>(body).is_ok_and(|problem| problem.name() == "overloaded")
}

/// Returns the explanation in a problem document, or the beginning of another body.
fn error_detail(body: &[u8]) -> String {
    match serde_json::from_slice::<Problem>(body) {
        Ok(problem) => problem.detail,
        Err(_) => excerpt(body),
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    /// Returns the total pause after seven such responses, in milliseconds.
    async fn paused_ms(status: u16, body: &str) -> u128 {
        let began = Instant::now();
        let mut retry = Retry::new(Limits::default());
        for _ in 0..7 {
            let attempt = FailedTry::new(Trouble::Status(status), body.to_owned().into());
            attempt.pause(&mut retry).await.unwrap();
        }
        began.elapsed().as_millis()
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_missing_leader_gets_the_short_pauses_of_a_broken_connection() {
        let problem = |status: u16, name: &str| {
            format!(
                r#"{{"type":"urn:telegraft:problem:{name}","title":"","status":{status},"detail":""}}"#
            )
        };
        assert_eq!(paused_ms(503, &problem(503, "no-leader")).await, 7 * 2);
        for (status, body) in [
            (503, problem(503, "overloaded")),
            (503, problem(503, "not-leader")),
            (503, String::new()),
            (504, problem(504, "deadline-exceeded")),
        ] {
            let doubling = 2 + 4 + 8 + 16 + 32 + 64 + 64;
            assert_eq!(paused_ms(status, &body).await, doubling, "{body}");
        }
    }
}

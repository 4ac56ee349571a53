//! Handles a request: checks it, then passes it to the backend or forwards it to the leader.

mod reads;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hyper::Request;
use hyper::body::Incoming;
use hyper::header::{AUTHORIZATION, CONNECTION, HeaderValue};
use hyper::http::request::Parts;
use tokio::sync::SetOnce;

use super::backend::{AnyBackend, ChangeRefused};
use super::body::{self, RequestBodies};
use super::departure::{Departure, FinWatch};
use super::descriptor_budget::DescriptorBudget;
use super::forward::{FORWARDED, Forwarder, redirect};
use super::guard::Guard;
use super::headers::{self, RequestHeaders};
use super::limits::{HttpOptions, MAX_URI_BYTES};
use super::metrics::{self, Counters};
use super::pages::Pages;
use super::parameters::Parameters;
use super::phase::Phase;
use super::problem::{self, Failure};
use super::refusal::Refusal;
use super::reply::{self, CLUSTER, LEADER, Reply};
use super::route::{Route, Target, Write};
use super::socket::{Handshake, Sockets};
use super::{action, answer, members};
use crate::chat::{Action, SessionKey};
use crate::descriptors::Budget;
use crate::env::Transport;
use crate::raft::NodeId;

/// Handles the requests of all connections.
pub(super) struct Handler {
    pub(super) backend: Arc<dyn AnyBackend>,
    pub(super) options: HttpOptions,
    pub(super) counters: Counters,
    /// Set when the server begins to stop. Each connection is then closed after its open requests.
    pub(super) draining: SetOnce<()>,
    pub(super) sockets: Sockets,
    pub(super) guard: Guard,
    pub(super) descriptors: Arc<DescriptorBudget>,
    pub(super) forwarder: Forwarder,
    bodies: RequestBodies,
    pages: Pages,
    /// The cluster's id as a header. `recover` changes the id, which tells clients that their read positions are invalid.
    pub(super) cluster: Option<HeaderValue>,
}

impl Handler {
    pub(super) fn new(
        backend: Arc<dyn AnyBackend>,
        options: HttpOptions,
        to_leader: Arc<dyn Transport>,
        guard: Guard,
        file_limit: u64,
    ) -> Self {
        let files_per_link = to_leader.descriptors_per_connection();
        let budget = Budget::new(file_limit, options.max_connections, files_per_link)
            .with_peers(backend.peer_count());
        budget.warn_of_low_limit();
        let descriptors = DescriptorBudget::new(budget);
        Handler {
            cluster: backend.cluster_id().and_then(|id| id.try_into().ok()),
            backend,
            options,
            counters: Counters::default(),
            draining: SetOnce::new(),
            sockets: Sockets::new(options.max_connections),
            guard,
            forwarder: Forwarder::new(options.connect_timeout, to_leader, Arc::clone(&descriptors)),
            descriptors,
            bodies: RequestBodies::new(options.body_timeout),
            pages: Pages::new(),
        }
    }

    /// Answers a request. `local` is the server's end of its connection.
    pub(super) async fn answer(
        &self,
        request: Request<Incoming>,
        local: SocketAddr,
        fin: &Arc<FinWatch>,
        phase: &Phase,
    ) -> Reply {
        let expects_continue = headers::expects_continue(request.headers());
        let (head, mut incoming) = request.into_parts();
        let is_refused_link = head.headers.contains_key(FORWARDED) && !self.accept_link(phase);
        let host_check = self.guard.check_host(&head.headers);
        let has_own_host = host_check.is_ok();
        let outcome = match host_check {
            Err(refusal) => self.answer_foreign_host(&head, refusal),
            Ok(()) if is_refused_link => {
                Err(Failure::overloaded("the leader has too many connections"))
            }
            Ok(()) => self.carry_out(&head, &mut incoming, local, fin).await,
        };
        let mut close = is_refused_link;
        let mut reply = match outcome {
            Ok(reply) => reply,
            Err(failure) => {
                close |= !body::drain(expects_continue, &mut incoming).await;
                failure.into_response()
            }
        };
        self.counters.answered(reply.status());
        if has_own_host {
            self.describe_cluster(head.method.is_safe(), &mut reply);
        }
        if close || self.draining.initialized() {
            reply
                .headers_mut()
                .insert(CONNECTION, HeaderValue::from_static("close"));
        }
        reply
    }

    /// Answers only the probes, because a proxy's health check may have any `Host`. ⚠ A foreign web page can read the
    /// response, so it has no reason and says nothing about the cluster.
    fn answer_foreign_host(&self, head: &Parts, refusal: Failure) -> Result<Reply, Failure> {
        headers::check_host(head)?;
        match Route::of(&head.method, head.uri.path()) {
            Ok(Route::Healthz) => Ok(reply::ok()),
            Ok(Route::Readyz) => match self.backend.ready() {
                Ok(()) => Ok(reply::ok()),
                Err(_) => Err(Failure::new(
                    problem::NOT_READY,
                    "this replica is not ready",
                )),
            },
            _ => Err(refusal),
        }
    }

    /// Adds the headers that name the leader and the cluster.
    fn describe_cluster(&self, is_read: bool, reply: &mut Reply) {
        // A forwarded answer has the header already.
        if !reply.headers().contains_key(LEADER)
            && let Some(url) = self.leader_url()
        {
            reply.headers_mut().insert(LEADER, url);
        }
        // Writes get no header with the cluster id, so that their answers stay short.
        if is_read
            && reply.status().as_u16() < 400
            && let Some(cluster) = &self.cluster
        {
            reply.headers_mut().insert(CLUSTER, cluster.clone());
        }
    }

    /// Returns whether a follower may forward over this connection. A new link must leave the last
    /// places to clients.
    fn accept_link(&self, phase: &Phase) -> bool {
        if phase.is_link() {
            return true;
        }
        if !self.descriptors.has_last_places() {
            // A new leader may still wait for its predecessor.
            self.close_links_to_former_leaders();
            return false;
        }
        phase.mark_as_link();
        true
    }

    /// Frees the descriptors of the requests that wait for a replica that leads no more.
    pub(super) fn close_links_to_former_leaders(&self) {
        if let Some(url) = self.backend.leader().and_then(|leader| leader.url) {
            self.forwarder.close_links_to_others(&url);
        }
    }

    /// The leader's URL as a header, if it is known.
    pub(super) fn leader_url(&self) -> Option<HeaderValue> {
        HeaderValue::from_bytes(self.backend.leader()?.url?.as_bytes()).ok()
    }

    async fn carry_out(
        &self,
        head: &Parts,
        incoming: &mut Incoming,
        local: SocketAddr,
        fin: &Arc<FinWatch>,
    ) -> Result<Reply, Failure> {
        headers::check_host(head)?;
        let uri = head.uri.path_and_query();
        let length = uri.map_or(0, |uri| uri.as_str().len());
        if length > MAX_URI_BYTES {
            return Err(Failure::new(
                problem::URI_TOO_LONG,
                format!("path and query have {length} bytes: {MAX_URI_BYTES} are allowed"),
            ));
        }
        let route = Route::of(&head.method, head.uri.path())?;
        self.guard.check(route, &head.headers, local)?;
        let parameters = Parameters::parse(head.uri.query(), route)?;
        let headers = RequestHeaders::parse(&head.headers)?;
        match route {
            Route::Write(write) => {
                if write.has_body() {
                    headers.require_json()?;
                }
                let body = self.bodies.read(incoming).await?;
                let departure = fin.begin();
                let reply = self
                    .write(write, head, &headers, body.bytes, &departure)
                    .await;
                fin.end();
                reply
            }
            Route::Read(read) => {
                self.read(parameters.request(read)?, self.deadline(&headers))
                    .await
            }
            Route::Socket if self.draining.initialized() => Err(Refusal::Stopping.into()),
            Route::Socket => {
                let handshake = Handshake {
                    // The guard has refused a wrong token.
                    needs_token: self.guard.is_on() && !head.headers.contains_key(AUTHORIZATION),
                    send_deadline: self.deadline(&headers),
                    is_relay: headers.forwarded,
                };
                self.sockets.accept(head, handshake)
            }
            Route::Change(target) => {
                if target.has_body() {
                    headers.require_json()?;
                }
                let body = self.bodies.read(incoming).await?;
                self.change_members(target, head, &headers, body.bytes)
                    .await
            }
            Route::Status => self.status().await,
            Route::Digest => self.digest(parameters.index).await,
            // `/healthz` checks only that the process can answer.
            Route::Healthz => Ok(reply::ok()),
            Route::Readyz => match self.backend.ready() {
                Ok(()) => Ok(reply::ok()),
                Err(reason) => Err(Failure::new(problem::NOT_READY, reason.to_string())),
            },
            Route::Metrics => Ok(metrics::answer(
                self.backend.metrics(),
                &self.counters,
                self.guard.certs(),
                &head.headers,
            )),
        }
    }

    fn deadline(&self, headers: &RequestHeaders) -> Duration {
        let longest = self.options.deadline;
        headers.timeout.map_or(longest, |own| own.min(longest))
    }

    async fn write(
        &self,
        write: Write,
        head: &Parts,
        headers: &RequestHeaders,
        bytes: Bytes,
        departure: &Departure,
    ) -> Result<Reply, Failure> {
        let action = action::parse(write, &bytes).await?;
        let deadline = self.deadline(headers);
        match self.propose(action, headers.key, deadline, departure).await {
            Some(answer) => answer,
            None => {
                self.pass_to_leader(head, headers, bytes, deadline, departure)
                    .await
            }
        }
    }

    /// Carries out a write. Returns none if this replica does not lead; nothing was proposed then.
    async fn propose(
        &self,
        action: Action,
        key: Option<SessionKey>,
        deadline: Duration,
        departure: &Departure,
    ) -> Option<Result<Reply, Failure>> {
        if !self.backend.leads() {
            return None;
        }
        match self.backend.write(action, key, deadline, departure).await {
            Ok(outcome) => Some(answer::outcome(outcome)),
            // This replica has just lost its leadership.
            Err(Refusal::NotLeader) => None,
            Err(refusal) => Some(Err(refusal.into())),
        }
    }

    /// Changes the members, or passes the request to the leader.
    async fn change_members(
        &self,
        target: Target,
        head: &Parts,
        headers: &RequestHeaders,
        bytes: Bytes,
    ) -> Result<Reply, Failure> {
        let change = members::parse(target, &bytes, headers.new_member)?;
        let deadline = self.deadline(headers);
        match self.backend.change_members(change, deadline).await {
            Ok(()) => Ok(reply::no_content()),
            Err(ChangeRefused::NotLeader) => {
                self.pass_to_leader(head, headers, bytes, deadline, &Departure::default())
                    .await
            }
            Err(refused) => Err(refused.into()),
        }
    }

    /// Returns the leader's id and URL.
    pub(super) fn reachable_leader(&self) -> Result<(NodeId, String), Failure> {
        let leader = self.backend.leader().ok_or(Refusal::NoLeader)?;
        let no_url = || Failure::no_leader("the leader's address is not known yet");
        Ok((leader.id, leader.url.ok_or_else(no_url)?))
    }

    /// Forwards a request that only the leader can carry out.
    async fn pass_to_leader(
        &self,
        head: &Parts,
        headers: &RequestHeaders,
        bytes: Bytes,
        deadline: Duration,
        departure: &Departure,
    ) -> Result<Reply, Failure> {
        if headers.forwarded {
            return Err(Failure::forwarded_to_follower());
        }
        let (_, url) = self.reachable_leader()?;
        if headers.never_forward {
            return redirect(&url, &head.uri);
        }
        // ⚠ Forward only once. If no answer comes, the leader may have proposed the write all the same. Only the client
        // can safely send it again, with its key.
        self.forwarder
            .forward(&url, head, bytes, deadline, departure)
            .await
    }
}

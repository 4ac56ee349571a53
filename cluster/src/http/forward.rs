//! Forwards writes to the leader.
//!
//! A request that was not sent may be tried again on another connection. Once a part of it may have been
//! sent, the leader may have proposed the write. If the connection then breaks, the outcome is unknown
//! and the client gets 504. ⚠ Only the client can repeat such a write, with the same key.

mod destination;
mod half_close;
mod link;
mod pool;
mod socket;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::header::{CONTENT_TYPE, HOST, HeaderName, HeaderValue, LOCATION, RETRY_AFTER};
use hyper::http::request::Parts;
use hyper::{Request, Response, StatusCode};
use tokio::time::{Instant, timeout_at};

use super::api::{FORWARDED_HEADER, IDEMPOTENCY_HEADER, NEW_MEMBER_HEADER, TIMEOUT_HEADER};
use super::departure::Departure;
use super::descriptor_budget::DescriptorBudget;
use super::outgoing::Outgoing;
use super::problem::{self, Failure, seconds};
use super::reply::{LEADER, Reply};
use crate::env::Transport;
use destination::Destination;
use link::Link;
use pool::{Checkout, ConnectError, LinkPool};
pub(super) use pool::{MAX_IDLE_TIME, MIN_LINK_TIMEOUT};
pub(super) use socket::LeaderSocket;

/// How long to keep waiting for the leader's answer after the leader's own deadline.
pub(super) const MARGIN: Duration = Duration::from_secs(1);
/// The longest wait for a connection when descriptors are short. The leader's admission control
/// cannot see this queue, so a long one could stay full of abandoned writes.
const MAX_LINK_WAIT: Duration = Duration::from_millis(300);
/// That wait also takes at most this fraction of the request's deadline.
const LINK_WAIT_DIVISOR: u32 = 10;
/// The longest answer to a write, in bytes. Answers are a few numbers, or a problem document.
const MAX_ANSWER_BYTES: usize = 64 << 10;

pub(super) const FORWARDED: HeaderName = HeaderName::from_static(FORWARDED_HEADER);

/// Forwards requests, and keeps connections to the leader.
#[derive(Clone, Debug)]
pub(super) struct Forwarder {
    scheme: &'static str,
    pool: Arc<LinkPool>,
}

impl Forwarder {
    pub(super) fn new(
        connect_timeout: Duration,
        transport: Arc<dyn Transport>,
        descriptors: Arc<DescriptorBudget>,
    ) -> Self {
        let scheme = transport.scheme();
        let handshakes = if scheme == "https://" { 2 } else { 1 };
        Forwarder {
            scheme,
            pool: LinkPool::new(
                connect_timeout.saturating_mul(handshakes),
                transport,
                descriptors,
            ),
        }
    }

    /// Closes idle connections, after `idle_timeout` at the latest.
    pub(super) fn sweep(&self, idle_timeout: Duration) {
        self.pool.sweep(idle_timeout);
    }

    /// Closes the links to all replicas but the leader at `url`, also those in use.
    pub(super) fn close_links_to_others(&self, url: &str) {
        if let Some(address) = url.strip_prefix(self.scheme) {
            self.pool.follow(address);
            self.pool.evict_former_leaders();
        }
    }

    /// Sends a request to the leader at `url` and returns its answer.
    pub(super) async fn forward(
        &self,
        url: &str,
        head: &Parts,
        body: Bytes,
        deadline: Duration,
        departure: &Departure,
    ) -> Result<Reply, Failure> {
        let mut request = Request::new(Full::new(body));
        *request.method_mut() = head.method.clone();
        let path = head.uri.path_and_query().cloned();
        *request.uri_mut() = path.map_or_default(hyper::Uri::from);
        // ⚠ The leader checks the client's own token again. A forwarded request has no extra rights.
        for name in [
            "authorization",
            "content-type",
            IDEMPOTENCY_HEADER,
            NEW_MEMBER_HEADER,
            TIMEOUT_HEADER,
        ] {
            if let Some(value) = head.headers.get(name) {
                request
                    .headers_mut()
                    .insert(HeaderName::from_static(name), value.clone());
            }
        }
        let address = self.address_in(url)?;
        let host = HeaderValue::from_bytes(address.as_bytes())
            .map_err(|_| unreachable(url, "its address is not a URL"))?;
        let headers = request.headers_mut();
        headers.insert(HOST, host);
        headers.insert(FORWARDED, HeaderValue::from_static("1"));
        let exchange = Exchange {
            pool: &self.pool,
            url,
            leader: self.pool.follow(address),
            began: Instant::now(),
            deadline,
            departure,
        };
        exchange.run(request).await
    }

    /// Returns the host and port of the leader at `url`.
    fn address_in<'a>(&self, url: &'a str) -> Result<&'a str, Failure> {
        let scheme = self.scheme;
        url.strip_prefix(scheme)
            .ok_or_else(|| unreachable(url, &format!("its address is not {scheme}")))
    }
}

/// How long a request with this deadline may wait for a connection when descriptors are short.
fn max_link_wait(deadline: Duration) -> Duration {
    MAX_LINK_WAIT.min(deadline / LINK_WAIT_DIVISOR)
}

fn no_free_link() -> Failure {
    Failure::overloaded("all connections to the leader are in use")
}

/// One forwarded request.
struct Exchange<'a> {
    pool: &'a Arc<LinkPool>,
    url: &'a str,
    leader: Destination,
    began: Instant,
    deadline: Duration,
    departure: &'a Departure,
}

/// How an attempt on one link has ended.
enum Attempt {
    Answered(Reply),
    /// The leader had closed the connection, and nothing was sent.
    Unsent(Box<Request<Full<Bytes>>>),
}

impl Exchange<'_> {
    async fn run(&self, mut request: Request<Full<Bytes>>) -> Result<Reply, Failure> {
        let url = self.url;
        let waiting = self.deadline + MARGIN;
        let end = self.began + waiting;
        loop {
            // Nothing has been sent yet, so each failure is a 503.
            let (link, is_fresh) = timeout_at(end, self.ready_link())
                .await
                .map_err(|_| unreachable(url, &ConnectError::Timeout.to_string()))??;
            let sending = self.leader.unless_evicted(self.attempt(link, request));
            let attempt = timeout_at(end, sending)
                .await
                .map_err(|_| {
                    unanswered(format!(
                        "the leader at {url} did not answer within {}",
                        seconds(waiting)
                    ))
                })?
                .ok_or_else(|| {
                    unanswered(format!(
                        "another replica leads now, and the former leader at {url} has not answered"
                    ))
                })??;
            match attempt {
                Attempt::Answered(reply) => return Ok(reply),
                Attempt::Unsent(_) if is_fresh => {
                    return Err(unreachable(url, "it closes the connection"));
                }
                Attempt::Unsent(unsent) => request = *unsent,
            }
        }
    }

    /// Returns a link that can take a request, and whether it is new.
    async fn ready_link(&self) -> Result<(Link, bool), Failure> {
        let link_deadline = self.began + max_link_wait(self.deadline);
        loop {
            let checkout = timeout_at(link_deadline, self.pool.check_out(self.leader.address()))
                .await
                .map_err(|_| no_free_link())?;
            match checkout {
                Checkout::Idle(mut link) => {
                    if link.becomes_ready().await {
                        return Ok((link, false));
                    }
                }
                Checkout::MayConnect(permit) => {
                    return match self.pool.connect(&self.leader, permit).await {
                        Ok(link) => Ok((link, true)),
                        Err(error) => Err(unreachable(self.url, &error.to_string())),
                    };
                }
            }
        }
    }

    async fn attempt(
        &self,
        mut link: Link,
        request: Request<Full<Bytes>>,
    ) -> Result<Attempt, Failure> {
        let url = self.url;
        let replace = || self.pool.replace(&self.leader);
        let answer = match link.send(request, self.departure, replace).await {
            Ok(answer) => answer,
            Err(mut error) => {
                return error
                    .take_message()
                    .map(Box::new)
                    .map(Attempt::Unsent)
                    .ok_or_else(|| {
                        let error = error.into_error();
                        unanswered(format!(
                            "the connection to the leader at {url} broke: {error}"
                        ))
                    });
            }
        };
        let (mut parts, body) = answer.into_parts();
        let body = Limited::new(body, MAX_ANSWER_BYTES)
            .collect()
            .await
            .map_err(|error| {
                unanswered(format!("the leader at {url} broke off its answer: {error}"))
            })?
            .to_bytes();
        self.pool.check_in(self.leader.address(), link);
        let mut reply = Response::new(body.into());
        *reply.status_mut() = parts.status;
        for name in [CONTENT_TYPE, RETRY_AFTER, LEADER] {
            if let Some(value) = parts.headers.remove(&name) {
                reply.headers_mut().insert(name, value);
            }
        }
        Ok(Attempt::Answered(reply))
    }
}

pub(super) fn unanswered(detail: String) -> Failure {
    Failure::new(problem::UNANSWERED, detail)
}

pub(super) fn unreachable(url: &str, why: &str) -> Failure {
    Failure::new(
        problem::LEADER_UNREACHABLE,
        format!("the leader at {url} cannot be reached: {why}"),
    )
}

/// Answers with the leader's URL instead of forwarding the request.
pub(super) fn redirect(leader: &str, uri: &hyper::Uri) -> Result<Reply, Failure> {
    let path = uri.path_and_query().map_or("/", |all| all.as_str());
    // A URL may have letters outside ASCII, which `HeaderValue` accepts only as bytes.
    let location = HeaderValue::from_bytes(format!("{leader}{path}").as_bytes())
        .map_err(|_| Failure::no_leader("the leader's address is not a URL"))?;
    let mut reply = Response::new(Outgoing::default());
    *reply.status_mut() = StatusCode::TEMPORARY_REDIRECT;
    reply.headers_mut().insert(LOCATION, location);
    Ok(reply)
}

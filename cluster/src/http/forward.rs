//! Forwards writes to the leader.
//!
//! A request that was not sent may be tried again on another connection. Once a part of it may have been
//! sent, the leader may have proposed the write. If the connection then breaks, the outcome is unknown
//! and the client gets 504. ⚠ Only the client can repeat such a write, with the same key.

mod half_close;
mod link;
mod pool;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::header::{CONTENT_TYPE, HOST, HeaderName, HeaderValue, LOCATION, RETRY_AFTER};
use hyper::http::request::Parts;
use hyper::{Request, Response, StatusCode};
use tokio::time::{Instant, timeout, timeout_at};

use super::api::{FORWARDED_HEADER, IDEMPOTENCY_HEADER, TIMEOUT_HEADER};
use super::departure::Departure;
use super::descriptor_budget::DescriptorBudget;
use super::outgoing::Outgoing;
use super::problem::{self, Failure, seconds};
use super::reply::{LEADER, Reply};
use crate::env::Transport;
use pool::{Checkout, LinkPool};

/// How long to keep waiting for the leader's answer after the leader's own deadline.
const MARGIN: Duration = Duration::from_secs(1);
/// The longest wait for a connection when descriptors are short. The leader's admission control
/// cannot see this queue, so a long one could stay full of abandoned writes.
const MAX_LINK_WAIT: Duration = Duration::from_millis(300);
/// That wait also takes at most this fraction of the request's deadline.
const LINK_WAIT_DIVISOR: u32 = 10;
/// The longest answer to a write, in bytes. Answers are a few numbers, or a problem document.
const MAX_ANSWER_BYTES: usize = 64 << 10;

const FORWARDED: HeaderName = HeaderName::from_static(FORWARDED_HEADER);

/// Forwards requests, and keeps connections to the leader.
#[derive(Debug)]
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

    /// Sends a request to the leader at `url` and returns its answer.
    pub(super) async fn forward(
        &self,
        url: &str,
        head: &Parts,
        body: Bytes,
        deadline: Duration,
        departure: &Departure,
    ) -> Result<Reply, Failure> {
        let waiting = deadline + MARGIN;
        let scheme = self.scheme;
        let Some(address) = url.strip_prefix(scheme) else {
            return Err(unreachable(url, &format!("its address is not {scheme}")));
        };
        let host = HeaderValue::try_from(address)
            .map_err(|_| unreachable(url, "its address is not a URL"))?;
        let mut request = Request::new(Full::new(body));
        *request.method_mut() = head.method.clone();
        let path = head.uri.path_and_query().cloned();
        *request.uri_mut() = path.map(hyper::Uri::from).unwrap_or_default();
        let headers = request.headers_mut();
        headers.insert(HOST, host);
        headers.insert(FORWARDED, HeaderValue::from_static("1"));
        // ⚠ The leader checks the client's own token again. A forwarded request has no extra rights.
        for name in [
            "authorization",
            "content-type",
            IDEMPOTENCY_HEADER,
            TIMEOUT_HEADER,
        ] {
            if let Some(value) = head.headers.get(name) {
                headers.insert(HeaderName::from_static(name), value.clone());
            }
        }
        let link_deadline = Instant::now() + MAX_LINK_WAIT.min(deadline / LINK_WAIT_DIVISOR);
        let exchange = self.exchange(url, address, request, link_deadline, departure);
        timeout(waiting, exchange).await.unwrap_or_else(|_| {
            Err(Failure::new(
                problem::UNANSWERED,
                format!(
                    "the leader at {url} did not answer within {}",
                    seconds(waiting)
                ),
            ))
        })
    }

    async fn exchange(
        &self,
        url: &str,
        address: &str,
        mut request: Request<Full<Bytes>>,
        link_deadline: Instant,
        departure: &Departure,
    ) -> Result<Reply, Failure> {
        let lost = |error: hyper::Error| {
            Failure::new(
                problem::UNANSWERED,
                format!("the connection to the leader at {url} broke: {error}"),
            )
        };
        let (link, answer) = loop {
            let checkout = timeout_at(link_deadline, self.pool.check_out(address))
                .await
                .map_err(|_| Failure::overloaded("all connections to the leader are in use"))?;
            let (mut link, fresh) = match checkout {
                Checkout::Idle(link) => (link, false),
                Checkout::MayConnect(permit) => match self.pool.connect(address, permit).await {
                    Ok(link) => (link, true),
                    Err(error) => return Err(unreachable(url, &error.to_string())),
                },
            };
            if !fresh && !link.becomes_ready().await {
                continue;
            }
            let replace = || self.pool.replace(address);
            match link.send(request, departure, replace).await {
                Ok(answer) => break (link, answer),
                Err(mut error) => match error.take_message() {
                    // The leader had closed this connection, and nothing was sent.
                    Some(unsent) if !fresh => request = unsent,
                    Some(_) => return Err(unreachable(url, "it closes the connection")),
                    None => return Err(lost(error.into_error())),
                },
            }
        };
        let (mut parts, body) = answer.into_parts();
        let body = Limited::new(body, MAX_ANSWER_BYTES)
            .collect()
            .await
            .map_err(|error| {
                Failure::new(
                    problem::UNANSWERED,
                    format!("the leader at {url} broke off its answer: {error}"),
                )
            })?
            .to_bytes();
        self.pool.check_in(address, link);
        let mut reply = Response::new(body.into());
        *reply.status_mut() = parts.status;
        for name in [CONTENT_TYPE, RETRY_AFTER, LEADER] {
            if let Some(value) = parts.headers.remove(&name) {
                reply.headers_mut().insert(name, value);
            }
        }
        Ok(reply)
    }
}

fn unreachable(url: &str, why: &str) -> Failure {
    Failure::new(
        problem::LEADER_UNREACHABLE,
        format!("the leader at {url} cannot be reached: {why}"),
    )
}

/// Answers with the leader's URL instead of forwarding the request.
pub(super) fn redirect(leader: &str, uri: &hyper::Uri) -> Result<Reply, Failure> {
    let path = uri.path_and_query().map_or("/", |all| all.as_str());
    let location = HeaderValue::try_from(format!("{leader}{path}"))
        .map_err(|_| Failure::no_leader("the leader's address is not a URL"))?;
    let mut reply = Response::new(Outgoing::default());
    *reply.status_mut() = StatusCode::TEMPORARY_REDIRECT;
    reply.headers_mut().insert(LOCATION, location);
    Ok(reply)
}

//! Forwards writes to the leader.
//!
//! A request that was not sent may be tried again on another connection. Once a part of it may have been
//! sent, the leader may have proposed the write. If the connection then breaks, the outcome is unknown
//! and the client gets 504. ⚠ Only the client can repeat such a write, with the same key.

mod half_close;

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::client::conn::TrySendError;
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::{CONTENT_TYPE, HOST, HeaderName, HeaderValue, LOCATION, RETRY_AFTER};
use hyper::http::request::Parts;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::api::{FORWARDED_HEADER, IDEMPOTENCY_HEADER, TIMEOUT_HEADER};
use super::departure::Departure;
use super::outgoing::Outgoing;
use super::problem::{self, Failure, seconds};
use super::reply::{LEADER, Reply};
use crate::env::Transport;
use half_close::HalfClosable;

/// How long to keep waiting for the leader's answer after the leader's own deadline.
const MARGIN: Duration = Duration::from_secs(1);
/// The most unused connections to keep. Each request that is being forwarded has a connection too.
const MAX_UNUSED: usize = 256;
/// How long to keep an unused connection. The leader closes it much later. A request that is sent while
/// the leader closes the connection would be lost.
const MAX_UNUSED_TIME: Duration = Duration::from_secs(10);
/// The longest answer to a write, in bytes. Answers are a few numbers, or a problem document.
const MAX_ANSWER_BYTES: usize = 64 << 10;

const FORWARDED: HeaderName = HeaderName::from_static(FORWARDED_HEADER);

/// A connection to the leader.
#[derive(Debug)]
struct Link {
    sender: SendRequest<Full<Bytes>>,
    /// The signal that closes the sending side. None once it is used.
    half_close: Option<oneshot::Sender<()>>,
}

impl Link {
    /// Sends a request, and passes its client's departure on while it waits for the response.
    async fn send(
        &mut self,
        request: Request<Full<Bytes>>,
        departure: &Departure,
    ) -> Result<Response<Incoming>, Box<TrySendError<Request<Full<Bytes>>>>> {
        let mut response = pin!(self.sender.try_send_request(request));
        tokio::select! {
            biased;
            response = &mut response => return Ok(response?),
            () = departure.happened() => {}
        }
        if let Some(signal) = self.half_close.take() {
            // If the connection has ended, the response says why.
            let _ = signal.send(());
        }
        Ok(response.await?)
    }

    fn is_reusable(&self) -> bool {
        self.half_close.is_some() && !self.sender.is_closed()
    }
}

/// Forwards requests, and keeps connections to the leader.
#[derive(Debug)]
pub(super) struct Forwarder {
    connect_timeout: Duration,
    transport: Arc<dyn Transport>,
    unused: Mutex<Unused>,
}

/// The idle connections to one leader. The most recently used one is at the back.
#[derive(Debug, Default)]
struct Unused {
    leader: String,
    links: VecDeque<(Instant, Link)>,
}

impl Forwarder {
    pub(super) fn new(connect_timeout: Duration, transport: Arc<dyn Transport>) -> Self {
        Forwarder {
            connect_timeout,
            transport,
            unused: Mutex::default(),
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
        let waiting = deadline + MARGIN;
        let scheme = self.transport.scheme();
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
        timeout(waiting, self.exchange(url, address, request, departure))
            .await
            .unwrap_or_else(|_| {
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
        departure: &Departure,
    ) -> Result<Reply, Failure> {
        let lost = |error: hyper::Error| {
            Failure::new(
                problem::UNANSWERED,
                format!("the connection to the leader at {url} broke: {error}"),
            )
        };
        let (link, answer) = loop {
            let (mut link, fresh) = match self.take(url).await {
                Some(link) => (link, false),
                None => (self.connect(url, address).await?, true),
            };
            match link.send(request, departure).await {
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
        if link.is_reusable() {
            self.give_back(url, link);
        }
        let mut reply = Response::new(body.into());
        *reply.status_mut() = parts.status;
        for name in [CONTENT_TYPE, RETRY_AFTER, LEADER] {
            if let Some(value) = parts.headers.remove(&name) {
                reply.headers_mut().insert(name, value);
            }
        }
        Ok(reply)
    }

    async fn connect(&self, url: &str, address: &str) -> Result<Link, Failure> {
        let connecting = self.transport.connect(address.to_owned());
        let stream = timeout(self.connect_timeout, connecting)
            .await
            .map_err(|_| unreachable(url, "it does not accept connections in time"))?
            .map_err(|error| unreachable(url, &error.to_string()))?;
        let (half_close, signal) = oneshot::channel();
        let stream = HalfClosable::new(stream, signal);
        let (sender, connection) = http1::handshake(TokioIo::new(stream))
            .await
            .map_err(|error| unreachable(url, &error.to_string()))?;
        // This task ends with the connection. Errors reach the request that uses it.
        tokio::spawn(connection);
        Ok(Link {
            sender,
            half_close: Some(half_close),
        })
    }

    async fn take(&self, leader: &str) -> Option<Link> {
        loop {
            let mut link = {
                let mut unused = self.unused.lock().unwrap_or_else(PoisonError::into_inner);
                if unused.leader != leader {
                    return None;
                }
                let (since, link) = unused.links.pop_back()?;
                if since.elapsed() > MAX_UNUSED_TIME {
                    // The other connections have been unused for even longer, so close them too.
                    unused.links.clear();
                    return None;
                }
                link
            };
            if link.sender.ready().await.is_ok() {
                return Some(link);
            }
        }
    }

    fn give_back(&self, leader: &str, link: Link) {
        let mut unused = self.unused.lock().unwrap_or_else(PoisonError::into_inner);
        if unused.leader != leader {
            leader.clone_into(&mut unused.leader);
            unused.links.clear();
        }
        let now = Instant::now();
        while unused.links.len() >= MAX_UNUSED
            || unused
                .links
                .front()
                .is_some_and(|(since, _)| now.duration_since(*since) > MAX_UNUSED_TIME)
        {
            unused.links.pop_front();
        }
        unused.links.push_back((now, link));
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

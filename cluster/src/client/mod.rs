//! A client for what replicas say about themselves, and for changes of their members.
//!
//! A URL may have a user with a password, a path prefix and a trailing slash. Errors never quote it.

pub mod distance;
mod pool;
mod server;

use std::error::Error;
use std::fmt::Display;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use futures_util::future::join_all;
use hyper::header::{CONTENT_TYPE, HeaderMap, HeaderValue};
use hyper::{Method, StatusCode};
pub use pool::{ExchangeError, MAX_ANSWER_BYTES, Pool};
use serde::Serialize;
use serde::de::DeserializeOwned;
pub use server::{CONNECT_TIMEOUT, Server, UrlError};
use tokio::time::timeout;

use crate::http::api::{
    DigestAnswer, MemberWanted, NEW_MEMBER_HEADER, NewLeader, NodeStatus, Problem, TIME_HEADER,
};
use crate::raft::{LogIndex, NodeId};
use crate::tls::ClientCerts;

/// The requests with which clocks are compared. The quickest one counts.
const CLOCK_READINGS: usize = 20;
/// The most characters of a refusal's body that an error quotes.
const MAX_QUOTED_CHARS: usize = 500;

/// Asks replicas over HTTP. It sends each request once, follows no redirect and uses no proxy.
#[derive(Clone, Debug)]
pub struct ReplicaClient {
    /// The idle connections; none if each request opens a connection of its own.
    pool: Option<Pool>,
    certs: Option<ClientCerts>,
    limit: Duration,
}

/// Why a request to a replica has failed.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{method} {path}: {cause}")]
pub struct AskError {
    method: Method,
    path: String,
    cause: Cause,
}

#[derive(Clone, Debug, thiserror::Error)]
enum Cause {
    #[error("{0}")]
    NotSent(String),
    #[error("{0}")]
    Broken(String),
    #[error("no answer within {} s", .0.as_secs_f64())]
    Timeout(Duration),
    #[error("{status}{}", quoted(body))]
    Refused { status: StatusCode, body: Bytes },
    #[error("the answer cannot be read: {0}")]
    Unreadable(String),
}

impl ReplicaClient {
    /// Creates a client whose requests take `limit` at most, each with its whole answer. A far replica gets [more](distance). The
    /// client keeps connections open. The runtime that has opened one drops it when its replica ends.
    pub fn new(limit: Duration) -> Self {
        ReplicaClient {
            pool: Some(Pool::default()),
            certs: ClientCerts::of_process(),
            limit,
        }
    }

    /// Creates a client that keeps no connection, and has certificates of its own.
    pub fn alone(limit: Duration, certs: Option<ClientCerts>) -> Self {
        ReplicaClient {
            pool: None,
            certs,
            limit,
        }
    }

    /// Returns the body of the answer to `path`, which begins with a slash. Any status but 2xx is an error.
    pub async fn get(&self, url: &str, path: &str) -> Result<Bytes, AskError> {
        self.send(Method::GET, url, path, None).await
    }

    /// Returns the replica's status.
    pub async fn status(&self, url: &str) -> Result<NodeStatus, AskError> {
        self.get_json(url, "/v1/status").await
    }

    /// Asks all replicas for their status at once, and returns the answers in the order of `urls`.
    pub async fn statuses(&self, urls: &[String]) -> Vec<Result<NodeStatus, AskError>> {
        join_all(urls.iter().map(|url| self.status(url))).await
    }

    /// Returns how many seconds this machine's clock is ahead of the replica's; none for a replica of an earlier version. The
    /// error is half a round trip at most.
    pub async fn clock_offset_s(&self, url: &str) -> Result<Option<f64>, AskError> {
        let now_s = || {
            SystemTime::now()
                .duration_since(UNIX_EPOCH)
                .unwrap_or_default()
                .as_secs_f64()
        };
        let mut readings = Vec::new();
        for _ in 0..CLOCK_READINGS {
            let asked = now_s();
            let asking = self.ask(Method::GET, url, "/v1/status", HeaderMap::new(), None);
            let (headers, _) = asking.await?;
            let answered = now_s();
            let theirs_us = headers
                .get(TIME_HEADER)
                .and_then(|value| value.to_str().ok()?.parse::<u64>().ok());
            readings.extend(
                theirs_us.map(|us| (answered - asked, (asked + answered) / 2.0 - us as f64 / 1e6)),
            );
        }
        let quickest = readings
            .into_iter()
            .min_by(|one, other| one.0.total_cmp(&other.0));
        Ok(quickest.map(|(_, offset_s)| offset_s))
    }

    /// Returns the replica's digest after the entry at `index`.
    pub async fn digest(&self, url: &str, index: LogIndex) -> Result<DigestAnswer, AskError> {
        let path = format!("/v1/digest?index={index}");
        self.get_json(url, &path).await
    }

    /// Checks that the replica serves requests.
    pub async fn ready(&self, url: &str) -> Result<(), AskError> {
        self.get(url, "/readyz").await.map(drop)
    }

    /// Returns the sample of `/metrics` that has this full name and no labels, if there is one.
    pub async fn metric(&self, url: &str, name: &str) -> Result<Option<f64>, AskError> {
        let path = "/metrics";
        let body = self.get(url, path).await?;
        let text = String::from_utf8_lossy(&body);
        let mut lines = text.lines();
        let sample = lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        let value = sample.map(str::parse).transpose();
        value.map_err(|error| AskError::unreadable(path, format_args!("{name}: {error}")))
    }

    /// Adds a member, or changes it.
    pub async fn put_member(
        &self,
        url: &str,
        id: NodeId,
        wanted: &MemberWanted,
    ) -> Result<(), AskError> {
        let (path, body) = (format!("/v1/members/{id}"), to_json(wanted));
        let answer = self.send(Method::PUT, url, &path, Some(body)).await;
        answer.map(drop)
    }

    /// Like [`put_member`](Self::put_member), but fails if the id belongs to a voter, or to a learner at another address.
    pub async fn put_new_member(
        &self,
        url: &str,
        id: NodeId,
        wanted: &MemberWanted,
    ) -> Result<(), AskError> {
        let (path, body) = (format!("/v1/members/{id}"), to_json(wanted));
        let mut headers = HeaderMap::new();
        headers.insert(NEW_MEMBER_HEADER, HeaderValue::from_static("true"));
        let answer = self.ask(Method::PUT, url, &path, headers, Some(body)).await;
        answer.map(drop)
    }

    /// Removes a member.
    pub async fn remove_member(&self, url: &str, id: NodeId) -> Result<(), AskError> {
        let path = format!("/v1/members/{id}");
        self.send(Method::DELETE, url, &path, None).await.map(drop)
    }

    /// Lets a voter lead.
    pub async fn transfer_leadership(&self, url: &str, id: NodeId) -> Result<(), AskError> {
        let body = to_json(&NewLeader { id });
        let sending = self.send(Method::POST, url, "/v1/leader", Some(body));
        sending.await.map(drop)
    }

    /// Sends any request, and returns the body of its answer.
    pub async fn send(
        &self,
        method: Method,
        url: &str,
        path: &str,
        json: Option<Vec<u8>>,
    ) -> Result<Bytes, AskError> {
        let (_, body) = self.ask(method, url, path, HeaderMap::new(), json).await?;
        Ok(body)
    }

    async fn get_json<T: DeserializeOwned>(&self, url: &str, path: &str) -> Result<T, AskError> {
        let body = self.get(url, path).await?;
        serde_json::from_slice(&body).map_err(|error| AskError::unreadable(path, error))
    }

    async fn ask(
        &self,
        method: Method,
        url: &str,
        path: &str,
        headers: HeaderMap,
        json: Option<Vec<u8>>,
    ) -> Result<(HeaderMap, Bytes), AskError> {
        // A boxed future keeps the futures of all callers small.
        let asking = Box::pin(self.exchange(method.clone(), url, path, headers, json));
        let limit = distance::limit_at(url, self.limit);
        let answer = timeout(limit, asking).await;
        answer
            .unwrap_or(Err(Cause::Timeout(limit)))
            .map_err(|cause| AskError {
                method,
                path: path.to_owned(),
                cause,
            })
    }

    async fn exchange(
        &self,
        method: Method,
        url: &str,
        path: &str,
        headers: HeaderMap,
        json: Option<Vec<u8>>,
    ) -> Result<(HeaderMap, Bytes), Cause> {
        let server = Server::with(url, self.certs.as_ref());
        let server = server.map_err(|error| Cause::NotSent(error.to_string()))?;
        let mut request = server.request(path);
        *request.method_mut() = method;
        request.headers_mut().extend(headers);
        if let Some(json) = json {
            request
                .headers_mut()
                .insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
            *request.body_mut() = json.into();
        }
        let pool = self.pool.clone().unwrap_or_default();
        let (head, body) = pool.exchange(&server, request).await?;
        match head.status {
            status if status.is_success() => Ok((head.headers, body)),
            status => Err(Cause::Refused { status, body }),
        }
    }
}

impl AskError {
    fn unreadable(path: &str, reason: impl Display) -> Self {
        AskError {
            method: Method::GET,
            path: path.to_owned(),
            cause: Cause::Unreadable(reason.to_string()),
        }
    }

    /// The error's text without the method and the path.
    pub fn cause(&self) -> impl Display {
        &self.cause
    }

    /// Like [`cause`](Self::cause), for the first request to an address that a user has given.
    pub fn cause_at_given_address(&self) -> String {
        match &self.cause {
            // A peer port closes a connection that does not begin with a replica's handshake.
            Cause::Broken(reason) => format!(
                "{reason}. This may be a replica's port for peers (--peer-listen): use its port \
                 for clients (--listen)"
            ),
            other => other.to_string(),
        }
    }

    /// The HTTP status with which the request was refused.
    pub fn status(&self) -> Option<u16> {
        match &self.cause {
            Cause::Refused { status, .. } => Some(status.as_u16()),
            _ => None,
        }
    }

    /// The problem document with which the request was refused.
    pub fn problem(&self) -> Option<Problem> {
        match &self.cause {
            Cause::Refused { body, .. } => serde_json::from_slice(body).ok(),
            _ => None,
        }
    }

    /// Whether the request may have reached the server. If not, it has had no effect.
    pub fn was_sent(&self) -> bool {
        !matches!(self.cause, Cause::NotSent(_))
    }

    /// Whether the server has answered: with a refusal, or with something that cannot be read.
    pub fn was_answered(&self) -> bool {
        matches!(self.cause, Cause::Refused { .. } | Cause::Unreadable(_))
    }
}

impl From<ExchangeError> for Cause {
    fn from(error: ExchangeError) -> Self {
        match error {
            ExchangeError::NotSent(error) => Cause::NotSent(error.to_string()),
            ExchangeError::Broken(error) => {
                // The outer errors say only that a request has failed.
                let mut innermost: &dyn Error = &*error;
                while let Some(source) = innermost.source() {
                    innermost = source;
                }
                Cause::Broken(innermost.to_string())
            }
        }
    }
}

/// The beginning of a body after a colon, or nothing if it is empty.
fn quoted(body: &[u8]) -> String {
    let text = String::from_utf8_lossy(body);
    let text = text.trim();
    match text.char_indices().nth(MAX_QUOTED_CHARS) {
        Some((end, _)) => format!(": {}…", &text[..end]),
        None if text.is_empty() => String::new(),
        None => format!(": {text}"),
    }
}

fn to_json(body: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(body).expect("the bodies of requests are plain data")
}

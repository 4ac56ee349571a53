//! A client for what replicas say about themselves, and for changes of their members.
//!
//! A URL may have a user with a password, a path prefix and a trailing slash. Errors never quote it.

use std::error::Error;
use std::fmt::Display;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use reqwest::header::CONTENT_TYPE;
use reqwest::{Method, StatusCode, redirect, retry};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::task::JoinSet;

use crate::http::api::{DigestAnswer, FullStatus, MemberWanted, NewLeader, NodeStatus, Problem};
use crate::http::{MAX_BODY_BYTES, MAX_LIMIT};
use crate::raft::{LogIndex, NodeId};

/// The time limit for opening a connection. On one machine or network it takes far less.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// How long an unused connection is kept. A replica closes it after twice this time.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// The longest answer, in bytes. A full page of the longest messages fits.
const MAX_ANSWER_BYTES: usize = MAX_LIMIT * MAX_BODY_BYTES;
/// The most characters of a refusal's body that an error quotes.
const MAX_QUOTED_CHARS: usize = 500;

/// Asks replicas over HTTP. It sends each request once, follows no redirect and uses no proxy.
#[derive(Clone, Debug)]
pub struct ReplicaClient {
    http: reqwest::Client,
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
    /// Creates a client whose requests take `limit` at most, each with its whole answer. It keeps connections open. The
    /// runtime that has opened one drops it when its replica ends.
    pub fn new(limit: Duration) -> Self {
        Self::keeping(usize::MAX, limit).expect("a client without TLS has nothing to load")
    }

    /// Like [`new`](Self::new), but keeps at most so many unused `connections` to each replica.
    pub(crate) fn keeping(connections: usize, limit: Duration) -> reqwest::Result<Self> {
        let http = reqwest::Client::builder()
            .no_proxy()
            .redirect(redirect::Policy::none())
            .retry(retry::never())
            .tcp_nodelay(true)
            .connect_timeout(CONNECT_TIMEOUT)
            .pool_max_idle_per_host(connections)
            .pool_idle_timeout(IDLE_TIMEOUT)
            .build()?;
        Ok(ReplicaClient { http, limit })
    }

    /// Returns the body of the answer to `path`, which begins with a slash. Any status but 2xx is an error.
    pub async fn get(&self, url: &str, path: &str) -> Result<Bytes, AskError> {
        self.ask(Method::GET, url, path, None).await
    }

    /// Returns the replica's status.
    pub async fn status(&self, url: &str) -> Result<NodeStatus, AskError> {
        self.get_json(url, "/v1/status").await
    }

    /// Returns the replica's status with the details for operators.
    pub async fn full_status(&self, url: &str) -> Result<FullStatus, AskError> {
        self.get_json(url, "/v1/status").await
    }

    /// Asks all replicas for their status at once, and returns the answers in the order of `urls`.
    pub async fn statuses(&self, urls: &[String]) -> Vec<Result<NodeStatus, AskError>> {
        let mut asked = JoinSet::new();
        for (position, url) in urls.iter().cloned().enumerate() {
            let client = self.clone();
            asked.spawn(async move { (position, client.status(&url).await) });
        }
        let mut answers = asked.join_all().await;
        answers.sort_by_key(|(position, _)| *position);
        answers.into_iter().map(|(_, answer)| answer).collect()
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
        let answer = self.ask(Method::PUT, url, &path, Some(body)).await;
        answer.map(drop)
    }

    /// Removes a member.
    pub async fn remove_member(&self, url: &str, id: NodeId) -> Result<(), AskError> {
        let path = format!("/v1/members/{id}");
        self.ask(Method::DELETE, url, &path, None).await.map(drop)
    }

    /// Lets a voter lead.
    pub async fn transfer_leadership(&self, url: &str, id: NodeId) -> Result<(), AskError> {
        let body = to_json(&NewLeader { id });
        let answer = self.ask(Method::POST, url, "/v1/leader", Some(body)).await;
        answer.map(drop)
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
        json: Option<Vec<u8>>,
    ) -> Result<Bytes, AskError> {
        let target = format!("{}{path}", url.trim_end_matches('/'));
        let mut request = self.http.request(method.clone(), target);
        if let Some(json) = json {
            request = request.header(CONTENT_TYPE, "application/json").body(json);
        }
        // A boxed future keeps the futures of all callers small.
        let answer = Box::pin(self.exchange(request)).await;
        answer.map_err(|cause| AskError {
            method,
            path: path.to_owned(),
            cause,
        })
    }

    async fn exchange(&self, request: reqwest::RequestBuilder) -> Result<Bytes, Cause> {
        let failed = |error| Cause::of(error, self.limit);
        let mut answer = request.timeout(self.limit).send().await.map_err(failed)?;
        let mut body = BytesMut::new();
        while let Some(chunk) = answer.chunk().await.map_err(failed)? {
            if body.len() + chunk.len() > MAX_ANSWER_BYTES {
                let reason = format!("it has more than {MAX_ANSWER_BYTES} bytes");
                return Err(Cause::Unreadable(reason));
            }
            body.extend_from_slice(&chunk);
        }
        let (status, body) = (answer.status(), body.freeze());
        if status.is_success() {
            Ok(body)
        } else {
            Err(Cause::Refused { status, body })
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

impl Cause {
    fn of(error: reqwest::Error, limit: Duration) -> Self {
        let error = error.without_url();
        // The outer errors say only that a request has failed.
        let mut innermost: &dyn Error = &error;
        while let Some(source) = innermost.source() {
            innermost = source;
        }
        match (error.is_connect() || error.is_builder(), error.is_timeout()) {
            (true, true) => Cause::NotSent(format!(
                "no connection within {} s",
                CONNECT_TIMEOUT.as_secs()
            )),
            (true, false) => Cause::NotSent(innermost.to_string()),
            (false, true) => Cause::Timeout(limit),
            (false, false) => Cause::Broken(innermost.to_string()),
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

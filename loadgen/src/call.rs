//! Sends a request and retries it until the operation's deadline. All tries of a write carry the
//! same idempotency key, so the cluster applies it once.

use std::error::Error;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use reqwest::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use reqwest::{Method, redirect, retry};
use telegraft_cluster::http::api::{IDEMPOTENCY_HEADER, Problem};
use telegraft_cluster::testbed::timer::Timer;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use crate::connections::Connections;
use crate::routes::{Place, Routes};

/// The time limit of one operation with all its retries. It is longer than an election and a
/// server's own deadline together.
pub const OPERATION_DEADLINE: Duration = Duration::from_secs(10);
/// The time limit of one try. It is longer than a server's own deadline, because a server's answer
/// says more than a time-out, and shorter than the operation's, so that after a replica that hangs
/// there is time for another.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(6);
/// The time limit for opening a connection. On one machine or network it takes far less.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// The pause before the first retry; it doubles from retry to retry. It is short, and ignores
/// `Retry-After`, because a run also measures how soon a cluster serves again.
const FIRST_PAUSE: Duration = Duration::from_millis(2);
/// The longest pause between retries: long enough that the clients' retries do not load a cluster
/// without a leader.
pub(crate) const LONGEST_PAUSE: Duration = Duration::from_millis(64);

const IDEMPOTENCY: HeaderName = HeaderName::from_static(IDEMPOTENCY_HEADER);
const JSON: HeaderValue = HeaderValue::from_static("application/json");

/// Why one try failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Trouble {
    /// The connection could not be opened, so the request was not sent.
    Refused,
    /// The connection broke.
    Reset,
    /// No answer came in time.
    Timeout,
    /// The answer cannot be parsed.
    Malformed,
    /// The answer contradicts an earlier one.
    Wrong,
    /// The answer's HTTP status is an error.
    Status(u16),
}

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Trouble::Refused => f.write_str("refused"),
            Trouble::Reset => f.write_str("reset"),
            Trouble::Timeout => f.write_str("timeout"),
            Trouble::Malformed => f.write_str("malformed"),
            Trouble::Wrong => f.write_str("wrong"),
            Trouble::Status(status) => write!(f, "{status}"),
        }
    }
}

impl Trouble {
    /// Whether the cluster may have applied the write all the same.
    pub(crate) fn may_have_happened(self) -> bool {
        match self {
            Trouble::Refused => false,
            Trouble::Reset | Trouble::Timeout | Trouble::Malformed | Trouble::Wrong => true,
            // 409 answers a key whose outcome the cluster has forgotten, and 410 one whose session
            // it has forgotten. Neither says whether an earlier try was applied; that try's own
            // failure does.
            Trouble::Status(status) => status >= 500 && status != 503,
        }
    }

    /// Whether another try may succeed.
    fn is_transient(self) -> bool {
        match self {
            Trouble::Refused | Trouble::Reset | Trouble::Timeout => true,
            Trouble::Malformed | Trouble::Wrong => false,
            Trouble::Status(status) => status >= 500,
        }
    }
}

/// Why an operation failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct Failed {
    /// Why the last try failed.
    pub trouble: Trouble,
    /// Whether the cluster may have applied the write all the same, by any of the tries.
    pub maybe: bool,
    /// The server's explanation; may be empty.
    pub detail: String,
}

impl fmt::Display for Failed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.trouble)?;
        if !self.detail.is_empty() {
            write!(f, ": {}", self.detail)?;
        }
        Ok(())
    }
}

/// A failed try, with the replica's answer.
#[derive(Debug)]
pub(crate) struct FailedTry {
    pub(crate) failed: Failed,
    /// Whether the answer named a leader.
    names_leader: bool,
    /// Empty if there was no answer.
    pub(crate) body: Bytes,
}

/// Counts the tries of one operation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tries {
    /// The number of tries.
    pub attempts: u64,
    /// Why tries failed, one entry for each that did.
    pub troubles: Vec<Trouble>,
}

impl Tries {
    /// Starts counting anew, for another operation.
    pub fn clear(&mut self) {
        self.attempts = 0;
        self.troubles.clear();
    }
}

/// Creates an HTTP client for all that is not load: scrapes, the audit and questions about a cluster. It keeps idle
/// connections open, and neither retries nor follows redirects by itself.
///
/// # Panics
/// Never: creating a client can fail only by loading TLS certificates or a resolver's
/// configuration, and this one has neither.
pub fn http_client() -> reqwest::Client {
    reqwest::Client::builder()
        .redirect(redirect::Policy::none())
        .retry(retry::never())
        .no_proxy()
        .referer(false)
        .tcp_nodelay(true)
        .connect_timeout(CONNECT_TIMEOUT)
        .pool_max_idle_per_host(usize::MAX)
        .pool_idle_timeout(None)
        .build()
        .expect("a client without TLS has nothing to load")
}

/// A request that can be sent several times.
#[derive(Debug)]
pub struct Request<'a> {
    /// `GET`, `POST` or `PUT`.
    pub method: Method,
    /// Its path with the query, as `/v1/rooms/7/messages?limit=5`.
    pub path: &'a str,
    /// The JSON body of a write.
    pub body: Option<Bytes>,
    /// The idempotency key of a write that must be applied once: `<session>/<sequence>`.
    pub key: Option<HeaderValue>,
}

impl<'a> Request<'a> {
    /// Creates a read.
    pub fn get(path: &'a str) -> Self {
        Request {
            method: Method::GET,
            path,
            body: None,
            key: None,
        }
    }
}

/// Returns the idempotency key of a write.
pub fn key(session: u64, sequence: u64) -> HeaderValue {
    HeaderValue::try_from(format!("{session}/{sequence}")).expect("digits and a slash are visible")
}

/// The time limits of an operation and of each of its tries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The limit of the operation with all its tries.
    pub operation: Duration,
    /// The limit of one try.
    pub attempt: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Limits {
            operation: OPERATION_DEADLINE,
            attempt: ATTEMPT_TIMEOUT,
        }
    }
}

/// Sends one client's requests to the replicas.
#[derive(Clone, Debug)]
pub struct Caller {
    /// The thread's connections.
    pub connections: Connections,
    /// The replicas' addresses.
    pub routes: Arc<Routes>,
    /// The client's number, from which its routes follow.
    pub client: usize,
    /// The number of operations so far.
    pub operations: u64,
    /// The time limits of each operation.
    pub limits: Limits,
    /// An additional delay of each request, and of each answer.
    pub delay: Duration,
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
        let deadline = Instant::now() + self.limits.operation;
        let mut place = self.routes.first(self.client, self.operations);
        self.operations += 1;
        let mut maybe = false;
        let mut pause = FIRST_PAUSE;
        loop {
            let FailedTry {
                failed,
                names_leader,
                ..
            } = match self.attempt(request, place, deadline, tries).await {
                Ok(body) => return Ok(body),
                Err(failed) => failed,
            };
            maybe |= failed.maybe;
            if !failed.trouble.is_transient() || Instant::now() + pause >= deadline {
                return Err(Failed { maybe, ..failed });
            }
            sleep(pause).await;
            pause = (pause * 2).min(LONGEST_PAUSE);
            place = self.routes.after_failure(place, names_leader);
        }
    }

    /// Sends `request` once, to the replica at `place`. Returns the whole body of the answer.
    ///
    /// # Errors
    /// When it fails, or takes longer than one try may; `tries` has the reason.
    pub async fn once(
        &self,
        request: &Request<'_>,
        place: Place,
        tries: &mut Tries,
    ) -> Result<Bytes, Failed> {
        let answer = self.try_once(request, place, tries).await;
        answer.map_err(|error| error.failed)
    }

    /// Like [`once`](Self::once), but the error has the replica's answer.
    pub(crate) async fn try_once(
        &self,
        request: &Request<'_>,
        place: Place,
        tries: &mut Tries,
    ) -> Result<Bytes, FailedTry> {
        let deadline = Instant::now() + self.limits.operation;
        self.attempt(request, place, deadline, tries).await
    }

    /// Makes one try within the limits.
    async fn attempt(
        &self,
        request: &Request<'_>,
        place: Place,
        deadline: Instant,
        tries: &mut Tries,
    ) -> Result<Bytes, FailedTry> {
        tries.attempts += 1;
        let until = deadline.min(Instant::now() + self.limits.attempt);
        let exchange = timeout_at(until, self.exchange(request, place)).await;
        let (trouble, names_leader, body) = match exchange {
            Ok(Ok(answer)) => match answer.trouble {
                None => return Ok(answer.body),
                Some(trouble) => (trouble, answer.names_leader, answer.body),
            },
            Ok(Err(trouble)) => (trouble, false, Bytes::new()),
            Err(_) => (Trouble::Timeout, false, Bytes::new()),
        };
        tries.troubles.push(trouble);
        let failed = Failed {
            trouble,
            maybe: trouble.may_have_happened(),
            detail: detail(&body),
        };
        Err(FailedTry {
            failed,
            names_leader,
            body,
        })
    }

    /// Sends the request and reads the answer.
    async fn exchange(&self, request: &Request<'_>, place: Place) -> Result<Answer, Trouble> {
        let mut sent = self.routes.request(place, request.path);
        *sent.method_mut() = request.method.clone();
        if let Some(body) = &request.body {
            sent.headers_mut().insert(CONTENT_TYPE, JSON);
            *sent.body_mut() = Full::new(body.clone());
        }
        if let Some(key) = &request.key {
            sent.headers_mut().insert(IDEMPOTENCY, key.clone());
        }
        let address = self.routes.address(place);
        travel(self.delay).await;
        let (head, body) = self.connections.exchange(address, sent).await?;
        travel(self.delay).await;
        let status = head.status;
        self.routes.learn(place, &head.headers);
        let names_leader = Routes::names_leader(&head.headers);
        Ok(Answer {
            trouble: (!status.is_success()).then_some(Trouble::Status(status.as_u16())),
            names_leader,
            body,
        })
    }
}

/// Waits for the additional delay of a message.
pub(crate) async fn travel(delay: Duration) {
    if delay.is_zero() {
        return;
    }
    let arrival = Instant::now() + delay;
    let exactly = async { Timer::new()?.until(arrival).await };
    if exactly.await.is_err() {
        // There is no open file left for a timer. The runtime's own one is up to a millisecond late.
        sleep_until(arrival).await;
    }
}

struct Answer {
    trouble: Option<Trouble>,
    names_leader: bool,
    body: Bytes,
}

/// Returns the innermost cause of an error, as `Connection refused (os error 111)`. The outer ones
/// say only that a request failed.
pub fn cause(error: &reqwest::Error) -> String {
    if error.is_status() {
        return error.to_string();
    }
    let mut cause: &dyn Error = error;
    while let Some(below) = cause.source() {
        cause = below;
    }
    cause.to_string()
}

/// Returns the explanation in a problem document; empty if the body is none.
fn detail(body: &[u8]) -> String {
    match serde_json::from_slice::<Problem>(body) {
        Ok(problem) => problem.detail,
        Err(_) => String::new(),
    }
}

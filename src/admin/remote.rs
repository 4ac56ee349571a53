//! Requests to a running cluster.

use std::fmt::Write;
use std::time::Duration;

use reqwest::{Method, RequestBuilder, Response};
use serde::Serialize;
use serde::de::DeserializeOwned;
use telegraft_cluster::http::NodeStatus;
use telegraft_cluster::http::api::{DigestAnswer, FullStatus, Problem};
use telegraft_loadgen::call;
use tokio::task::JoinSet;

/// How long a replica may take to answer. It answers a change after 5 s at the latest.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(8);
/// With these refusals a replica has done nothing, and another one may know the leader.
pub(super) const NO_WAY_TO_LEADER: [&str; 4] =
    ["no-leader", "not-leader", "leader-unreachable", "stopping"];

/// Why a request has failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RequestError {
    /// No replica could be reached.
    #[error("no replica answers:{0}")]
    Unreachable(String),
    /// A replica has refused the request.
    #[error("{}", .0.detail)]
    Refused(Box<Problem>),
    /// The answer is not that of a replica.
    #[error("{0} answers, but not as a telegraft replica")]
    NotReplica(String),
    /// The connection broke after the request was sent.
    #[error("{url} did not answer ({reason})")]
    Unknown { url: String, reason: String },
    /// The cluster may have begun a change, and has not confirmed it. This is the error of the last try.
    #[error(
        "the cluster has not confirmed the change: {0}\nIt may still take effect. Repeat the command once most replicas \
         are up."
    )]
    Unconfirmed(Box<RequestError>),
}

impl RequestError {
    /// Whether the replica has refused the request with this kind of problem.
    pub(crate) fn is(&self, kind: &str) -> bool {
        match self {
            RequestError::Refused(problem) => problem.name() == kind,
            _ => false,
        }
    }
}

/// A running cluster, as its clients see it.
#[derive(Clone, Debug)]
pub(crate) struct Remote {
    http: reqwest::Client,
    /// The replicas to ask, in this order.
    urls: Vec<String>,
}

impl Remote {
    pub(crate) fn new(urls: Vec<String>) -> Self {
        Remote {
            http: call::http_client(),
            urls,
        }
    }

    /// The status of the first member that knows a leader. If none does, that of the replica with the newest log.
    pub(crate) async fn full_status(&self) -> Result<FullStatus, RequestError> {
        let (mut failures, mut refusal, mut answers) = (String::new(), None, Vec::new());
        for url in &self.urls {
            match self.status_of(url).await {
                Ok(full)
                    if full.answer.status.leader.is_some() && is_member(&full.answer.status) =>
                {
                    return Ok(full);
                }
                Ok(full) => answers.push(full),
                Err(RequestError::Unreachable(why)) => failures.push_str(&why),
                Err(other) => refusal = refusal.or(Some(other)),
            }
        }
        let newest = answers.into_iter().max_by_key(|full| {
            let status = &full.answer.status;
            (is_member(status), status.term, status.last_index)
        });
        newest.ok_or(refusal.unwrap_or(RequestError::Unreachable(failures)))
    }

    /// The targets that belong to another cluster than this one, with the id of theirs.
    pub(super) async fn strangers(&self, cluster_id: &str) -> Vec<(String, String)> {
        let mut asked = JoinSet::new();
        for url in self.urls.clone() {
            let remote = self.clone();
            asked.spawn(async move {
                let full = remote.status_of(&url).await.ok()?;
                Some((url, full.answer.status.cluster_id))
            });
        }
        let found = asked.join_all().await.into_iter().flatten();
        found.filter(|(_, other)| other != cluster_id).collect()
    }

    /// Like [`Remote::full_status`], without the details.
    pub(crate) async fn status(&self) -> Result<NodeStatus, RequestError> {
        Ok(self.full_status().await?.answer.status)
    }

    /// The status of the replica at `url`.
    pub(crate) async fn status_of(&self, url: &str) -> Result<FullStatus, RequestError> {
        self.get(url, "/v1/status").await
    }

    /// The digest of the replica at `url` after an entry.
    pub(crate) async fn digest_of(
        &self,
        url: &str,
        index: u64,
    ) -> Result<DigestAnswer, RequestError> {
        self.get(url, &format!("/v1/digest?index={index}")).await
    }

    /// Changes the members, through the first replica that reaches the leader.
    pub(crate) async fn change(
        &self,
        method: Method,
        path: &str,
        body: Option<&impl Serialize>,
    ) -> Result<(), RequestError> {
        let (mut failures, mut last_refusal) = (String::new(), None);
        for url in &self.urls {
            let mut request = self.http.request(method.clone(), format!("{url}{path}"));
            if let Some(body) = body {
                let body = serde_json::to_vec(body).expect("these types can be written in JSON");
                request = request
                    .header("content-type", "application/json")
                    .body(body);
            }
            match send(request).await {
                Ok(answer) if answer.status().is_success() => return Ok(()),
                Ok(answer) => {
                    let refused = refusal(url, answer).await;
                    if !NO_WAY_TO_LEADER.iter().any(|kind| refused.is(kind)) {
                        return Err(refused);
                    }
                    last_refusal = Some(refused);
                }
                Err(error) if error.is_connect() => note(&mut failures, url, &error),
                // Another replica must not get it, because the first one may have begun it.
                Err(error) => {
                    return Err(RequestError::Unknown {
                        url: url.clone(),
                        reason: cause(&error),
                    });
                }
            }
        }
        Err(last_refusal.unwrap_or(RequestError::Unreachable(failures)))
    }

    async fn get<T: DeserializeOwned>(&self, url: &str, path: &str) -> Result<T, RequestError> {
        match send(self.http.get(format!("{url}{path}"))).await {
            Ok(answer) => read(url, answer).await,
            Err(error) => {
                let mut failures = String::new();
                note(&mut failures, url, &error);
                Err(RequestError::Unreachable(failures))
            }
        }
    }
}

/// Whether a replica is among the members that it knows.
pub(super) fn is_member(status: &NodeStatus) -> bool {
    status.members.iter().any(|member| member.id == status.id)
}

async fn send(request: RequestBuilder) -> Result<Response, reqwest::Error> {
    request.timeout(ANSWER_TIMEOUT).send().await
}

async fn read<T: DeserializeOwned>(url: &str, answer: Response) -> Result<T, RequestError> {
    if !answer.status().is_success() {
        return Err(refusal(url, answer).await);
    }
    let bytes = answer.bytes().await.unwrap_or_default();
    serde_json::from_slice(&bytes).map_err(|_| RequestError::NotReplica(url.to_owned()))
}

async fn refusal(url: &str, answer: Response) -> RequestError {
    let bytes = answer.bytes().await.unwrap_or_default();
    match serde_json::from_slice(&bytes) {
        Ok(problem) => RequestError::Refused(Box::new(problem)),
        Err(_) => RequestError::NotReplica(url.to_owned()),
    }
}

fn note(failures: &mut String, url: &str, error: &reqwest::Error) {
    let _ = write!(failures, "\n  {url}: {}", cause(error));
}

fn cause(error: &reqwest::Error) -> String {
    if error.is_timeout() {
        format!("no answer within {} s", ANSWER_TIMEOUT.as_secs())
    } else {
        call::cause(error)
    }
}

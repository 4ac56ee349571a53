//! Sends one request of the interface check, and compares the response with what is expected.

use std::fmt::Display;

use bytes::Bytes;
use http_body_util::Full;
use hyper::Method;
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::http::response;
use serde::Deserialize;
use serde_json::Value;
use telegraft_cluster::http::api::{IDEMPOTENCY_HEADER, LEADER_HEADER};
use telegraft_cluster::raft::NodeId;
use telegraft_formats::workload::text::excerpt;
use telegraft_generator::driver::telegraft::connections::Connections;
use telegraft_generator::driver::telegraft::routes::{ReplicaIndex, Routes};
use telegraft_generator::driver::{ATTEMPT_LIMIT, Trouble};
use tokio::time::timeout;

use super::{ConformanceError, Defect};

/// A request of the check.
#[derive(Clone, Debug)]
pub(super) struct Request {
    pub(super) method: Method,
    pub(super) path: String,
    pub(super) body: Option<Value>,
    /// The idempotency key.
    pub(super) key: Option<String>,
}

impl Request {
    pub(super) fn new(method: Method, path: impl Into<String>, body: Option<Value>) -> Self {
        Request {
            method,
            path: path.into(),
            body,
            key: None,
        }
    }

    pub(super) fn get(path: impl Into<String>) -> Self {
        Request::new(Method::GET, path, None)
    }

    /// Sends the request as the load generator would: on a keep-alive connection.
    pub(super) async fn ask(
        &self,
        connections: &Connections,
        routes: &Routes,
        to: ReplicaIndex,
    ) -> Exchange {
        let mut request = routes.request(to, &self.path);
        *request.method_mut() = self.method.clone();
        let address = routes.address(to);
        let mut description = format!("{} http://{address}{}", self.method, self.path);
        if let Some(body) = &self.body {
            let json = HeaderValue::from_static("application/json");
            request.headers_mut().insert(CONTENT_TYPE, json);
            *request.body_mut() = Full::new(body.to_string().into());
            description += &format!(" {body}");
        }
        if let Some(key) = &self.key {
            let value = HeaderValue::try_from(key).expect("digits and a slash are visible");
            request.headers_mut().insert(IDEMPOTENCY_HEADER, value);
            description += &format!(" with Idempotency-Key: {key}");
        }
        let exchange = connections.exchange(routes.server(to), request);
        let response = timeout(ATTEMPT_LIMIT, exchange).await;
        Exchange {
            replica: to as NodeId + 1,
            request: description,
            response: response.unwrap_or(Err(Trouble::Timeout)),
        }
    }
}

/// A request with its response.
#[derive(Debug)]
pub(super) struct Exchange {
    replica: NodeId,
    request: String,
    response: Result<(response::Parts, Bytes), Trouble>,
}

impl Exchange {
    pub(super) fn status(&self) -> Option<u16> {
        let (head, _) = self.response.as_ref().ok()?;
        Some(head.status.as_u16())
    }

    /// Whether the connection was refused.
    pub(super) fn was_refused(&self) -> bool {
        matches!(self.response, Err(Trouble::Refused))
    }

    pub(super) fn has_timed_out(&self) -> bool {
        matches!(self.response, Err(Trouble::Timeout))
    }

    /// The value of the header that names the leader.
    pub(super) fn leader_header(&self) -> Option<String> {
        let (head, _) = self.response.as_ref().ok()?;
        let leader_url = head.headers.get(LEADER_HEADER)?;
        Some(excerpt(leader_url.as_bytes()))
    }

    pub(super) fn mismatch(&self, expected: impl Display) -> ConformanceError {
        let response = match &self.response {
            Ok((head, body)) => format!("{} {}", head.status.as_u16(), excerpt(body)),
            Err(Trouble::Refused) => "none: the connection was refused".to_owned(),
            Err(Trouble::Timeout) => format!(
                "none within {} s. The replica may wait for a lock or a commit. Or its response lacks \
                 Content-Length, or it serves only one connection at a time",
                ATTEMPT_LIMIT.as_secs()
            ),
            Err(_) => "none: the connection was closed, or the response was not HTTP".to_owned(),
        };
        ConformanceError {
            replica: self.replica,
            defect: Defect::WrongResponse {
                request: self.request.clone(),
                response: response.trim_end().to_owned(),
                expected: expected.to_string(),
            },
        }
    }

    pub(super) fn expect(
        &self,
        is_met: bool,
        expected: impl Display,
    ) -> Result<(), ConformanceError> {
        if is_met {
            Ok(())
        } else {
            Err(self.mismatch(expected))
        }
    }

    /// Expects this status, and a body that the load can read as `T`. `shape` shows such a body.
    pub(super) fn body<'a, T: Deserialize<'a>>(
        &'a self,
        status: u16,
        shape: &str,
    ) -> Result<T, ConformanceError> {
        let body = match &self.response {
            Ok((head, body)) if head.status == status => body,
            _ => return Err(self.mismatch(format_args!("{status} {shape}"))),
        };
        serde_json::from_slice(body)
            .map_err(|error| self.mismatch(format_args!("{status} {shape}, but: {error}")))
    }
}

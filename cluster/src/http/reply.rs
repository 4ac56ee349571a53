//! Builds an HTTP response.

use hyper::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::{Response, StatusCode};
use serde::Serialize;

use super::api::LEADER_HEADER;
use super::outgoing::Outgoing;

pub(super) type Reply = Response<Outgoing>;

pub(super) const LEADER: HeaderName = HeaderName::from_static(LEADER_HEADER);
pub(super) const CLUSTER: HeaderName = HeaderName::from_static("telegraft-cluster");
pub(super) const JSON: HeaderValue = HeaderValue::from_static("application/json");
pub(super) const PROBLEM_JSON: HeaderValue = HeaderValue::from_static("application/problem+json");

/// The capacity for an answer of a few numbers, in bytes.
pub(super) const SMALL: usize = 128;

pub(super) fn with_body(
    status: u16,
    content_type: HeaderValue,
    body: impl Into<Outgoing>,
) -> Reply {
    let mut reply = Response::new(body.into());
    *reply.status_mut() =
        StatusCode::from_u16(status).expect("every status of this interface is valid");
    reply.headers_mut().insert(CONTENT_TYPE, content_type);
    reply
}

pub(super) fn json(status: u16, value: &impl Serialize) -> Reply {
    with_body(status, JSON, to_json(value))
}

pub(super) fn to_json(value: &impl Serialize) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(SMALL);
    put_json(&mut bytes, value);
    bytes
}

/// Appends a value in JSON.
pub(super) fn put_json(bytes: &mut Vec<u8>, value: &impl Serialize) {
    serde_json::to_writer(bytes, value)
        .expect("all these types can be written in JSON, and writing to memory does not fail");
}

/// The answer of `/healthz` and `/readyz` if all is well.
pub(super) fn ok() -> Reply {
    with_body(200, JSON, br#"{"status":"ok"}"#.to_vec())
}

/// An answer with status 204: success without a body.
pub(super) fn no_content() -> Reply {
    let mut reply = Response::new(Outgoing::default());
    *reply.status_mut() = StatusCode::NO_CONTENT;
    reply
}

//! The headers of a request.

use std::time::Duration;

use hyper::Version;
use hyper::header::{CONTENT_TYPE, EXPECT, HOST, HeaderMap, HeaderValue};
use hyper::http::request::Parts;

use super::api::{
    FORWARD_HEADER, FORWARDED_HEADER, IDEMPOTENCY_HEADER, NEW_MEMBER_HEADER, TIMEOUT_HEADER,
};
use super::number::parse_bounded;
use super::problem::{self, Failure, quote};
use crate::chat::SessionKey;

/// The values of the headers that matter to the chat.
#[derive(Clone, Debug, Default)]
pub(super) struct RequestHeaders {
    pub(super) key: Option<SessionKey>,
    /// Whether another replica has forwarded the request.
    pub(super) forwarded: bool,
    /// Whether the client wants a redirect instead of forwarding.
    pub(super) never_forward: bool,
    /// Whether a change of members is meant for a replica that is not a voter yet.
    pub(super) new_member: bool,
    /// The client's own deadline.
    pub(super) timeout: Option<Duration>,
    content_type: Option<HeaderValue>,
}

impl RequestHeaders {
    pub(super) fn parse(given: &HeaderMap) -> Result<Self, Failure> {
        let mut headers = RequestHeaders::default();
        for (name, value) in given {
            let repeated = match name.as_str() {
                IDEMPOTENCY_HEADER => {
                    let text = String::from_utf8_lossy(value.as_bytes());
                    headers
                        .key
                        .replace(session_key(IDEMPOTENCY_HEADER, &text)?)
                        .is_some()
                }
                TIMEOUT_HEADER => headers.timeout.replace(milliseconds(value)?).is_some(),
                FORWARDED_HEADER => {
                    headers.forwarded = true;
                    false
                }
                NEW_MEMBER_HEADER => {
                    check_value(NEW_MEMBER_HEADER, value, "true")?;
                    headers.new_member = true;
                    false
                }
                FORWARD_HEADER => {
                    check_value(FORWARD_HEADER, value, "never")?;
                    headers.never_forward = true;
                    false
                }
                _ if name == CONTENT_TYPE => headers.content_type.replace(value.clone()).is_some(),
                _ => false,
            };
            if repeated {
                return Err(Failure::bad_request(format!(
                    "the header {name} is given twice"
                )));
            }
        }
        Ok(headers)
    }

    /// Refuses a body that is not JSON.
    pub(super) fn require_json(&self) -> Result<(), Failure> {
        let Some(value) = &self.content_type else {
            return Err(Failure::new(
                problem::UNSUPPORTED_MEDIA_TYPE,
                "there is no content-type",
            ));
        };
        let text = value.to_str().unwrap_or_default();
        let media_type = text.split(';').next().unwrap_or_default().trim();
        if media_type.eq_ignore_ascii_case("application/json") {
            Ok(())
        } else {
            Err(Failure::new(
                problem::UNSUPPORTED_MEDIA_TYPE,
                format!("the content-type is {}", quote(text)),
            ))
        }
    }
}

/// Checks that a request has one `host` header. With HTTP/1.0 it may have none.
pub(super) fn check_host(head: &Parts) -> Result<(), Failure> {
    match head.headers.get_all(HOST).iter().count() {
        0 if head.version >= Version::HTTP_11 => {
            Err(Failure::bad_request("the header host is missing"))
        }
        0 | 1 => Ok(()),
        _ => Err(Failure::bad_request("the header host is given twice")),
    }
}

/// Whether the client waits for `100 Continue` before it sends the body.
pub(super) fn expects_continue(headers: &HeaderMap) -> bool {
    headers.contains_key(EXPECT)
}

/// Parses `<session_id>/<sequence>`. It may be in quotes, because the IETF's draft defines the key as a string of RFC
/// 8941. `what` names the key in an error.
pub(super) fn session_key(what: &str, text: &str) -> Result<SessionKey, Failure> {
    let quoted = text.strip_prefix('"').and_then(|it| it.strip_suffix('"'));
    quoted
        .unwrap_or(text)
        .split_once('/')
        .and_then(|(session, sequence)| {
            Some(SessionKey {
                session_id: parse_bounded(session)?,
                sequence: parse_bounded(sequence)?,
            })
        })
        .ok_or_else(|| {
            Failure::bad_request(format!(
                "{what} is {}: it must be <session_id>/<sequence>, whole numbers below 2^53",
                quote(text)
            ))
        })
}

/// Checks a header that has only one valid value.
fn check_value(name: &str, value: &HeaderValue, valid: &str) -> Result<(), Failure> {
    if value == valid {
        return Ok(());
    }
    let given = quote(&String::from_utf8_lossy(value.as_bytes()));
    Err(Failure::bad_request(format!(
        "{name} is {given}: it takes `{valid}` only"
    )))
}

fn milliseconds(value: &HeaderValue) -> Result<Duration, Failure> {
    value
        .to_str()
        .ok()
        .and_then(parse_bounded)
        .filter(|ms| *ms > 0)
        .map(Duration::from_millis)
        .ok_or_else(|| {
            Failure::bad_request(format!(
                "{TIMEOUT_HEADER} is {}: it must be a whole number of milliseconds from 1",
                quote(&String::from_utf8_lossy(value.as_bytes()))
            ))
        })
}

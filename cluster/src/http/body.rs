//! Reading the bodies of requests, within bounds.

use std::time::Duration;

use bytes::{Bytes, BytesMut};
use http_body_util::BodyExt;
use hyper::body::{Body, Incoming};
use tokio::time::timeout;

use super::limits::MAX_BODY_BYTES;
use super::memory::{Held, Memory, UNCOUNTED_BYTES};
use super::problem::{self, Failure, seconds};

/// The most bytes that all long bodies may take together. Further long requests get 503.
const MAX_HELD_BYTES: usize = 64 << 20;
/// The most bytes of a refused request's body to read and discard. Many clients read the answer only after they have
/// sent everything.
const DRAIN_BYTES: usize = 1 << 20;
/// The longest time to spend on discarding a refused request's body.
const DRAIN_TIME: Duration = Duration::from_millis(500);

/// Reads the bodies of requests.
#[derive(Debug)]
pub(super) struct RequestBodies {
    /// How long a client may take to send a body.
    timeout: Duration,
    memory: Memory,
}

/// A request's body.
#[derive(Debug)]
pub(super) struct RequestBody {
    pub(super) bytes: Bytes,
    /// The share of [`RequestBodies::memory`] that a long body takes until it is dropped.
    _held: Option<Held>,
}

impl RequestBodies {
    pub(super) fn new(timeout: Duration) -> Self {
        RequestBodies {
            timeout,
            memory: Memory::new(
                MAX_HELD_BYTES,
                "too many long requests are being carried out",
            ),
        }
    }

    /// Reads a body of at most [`MAX_BODY_BYTES`].
    pub(super) async fn read(&self, body: &mut Incoming) -> Result<RequestBody, Failure> {
        timeout(self.timeout, self.collect(body))
            .await
            .unwrap_or_else(|_| {
                Err(Failure::new(
                    problem::REQUEST_TIMEOUT,
                    format!("the body was not complete after {}", seconds(self.timeout)),
                ))
            })
    }

    async fn collect(&self, body: &mut Incoming) -> Result<RequestBody, Failure> {
        let too_large = || {
            Failure::new(
                problem::BODY_TOO_LARGE,
                format!("the body is longer than {MAX_BODY_BYTES} bytes"),
            )
        };
        // The value of `content-length`, or 0.
        let length = usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX);
        if length > MAX_BODY_BYTES {
            return Err(too_large());
        }
        let mut held = None;
        // Nearly all bodies have a single frame, which is used without a copy.
        let mut single = Bytes::new();
        let mut joined = BytesMut::new();
        while !body.is_end_stream()
            && let Some(frame) = body.frame().await
        {
            let frame = frame.map_err(|error| {
                Failure::bad_request(format!("the body cannot be read: {error}"))
            })?;
            let Ok(data) = frame.into_data() else {
                continue;
            };
            let read = single.len() + joined.len() + data.len();
            if read > MAX_BODY_BYTES {
                return Err(too_large());
            }
            if read > UNCOUNTED_BYTES && held.is_none() {
                let most = if length > 0 { length } else { MAX_BODY_BYTES };
                held = Some(self.memory.take(most)?);
            }
            if single.is_empty() && joined.is_empty() {
                single = data;
            } else {
                joined.extend_from_slice(&std::mem::take(&mut single));
                joined.extend_from_slice(&data);
            }
        }
        Ok(RequestBody {
            bytes: if joined.is_empty() {
                single
            } else {
                joined.freeze()
            },
            _held: held,
        })
    }
}

/// Reads and ignores the rest of a refused request, within bounds. Returns whether the body has ended, so that the
/// connection can be used again.
pub(super) async fn drain(expects_continue: bool, body: &mut Incoming) -> bool {
    if body.is_end_stream() {
        return true;
    }
    if expects_continue {
        // The client has not sent the body. It gets the refusal instead of `100 Continue`.
        return false;
    }
    let draining = async {
        let mut read = 0;
        while let Some(Ok(frame)) = body.frame().await {
            read += frame.data_ref().map_or(0, Bytes::len);
            if read > DRAIN_BYTES {
                return false;
            }
        }
        body.is_end_stream()
    };
    timeout(DRAIN_TIME, draining).await.unwrap_or(false)
}

//! Reads all messages and the state digest of a replica over HTTP, for the audit.

use std::time::Duration;

use telegraft_cluster::client::{AskError, ReplicaClient};
use telegraft_cluster::http::api::MessagePage;
use telegraft_formats::systems::{Promise, Promises};
use telegraft_types::MAX_LIMIT;
use tokio::time::{Instant, sleep};

use super::inspector::{self, Inspector, Status, leader};
use crate::driver::{Applied, MessageSink, ReadBackError};

/// The time limit for one request of the audit. The replica has no other load at that time.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a request is retried. This counts from its first failure, because a deposed leader may
/// never respond.
const RETRY_LIMIT: Duration = Duration::from_secs(20);
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// The error for a page whose JSON does not follow the HTTP interface.
#[derive(Debug, thiserror::Error)]
#[error("GET {path}: invalid response: {reason}")]
struct InvalidPage {
    path: String,
    reason: serde_json::Error,
}

pub(in crate::driver) async fn status(url: &str) -> Result<Status, ReadBackError> {
    inspector::status(&ReplicaClient::new(REQUEST_TIMEOUT), url).await
}

pub(super) async fn applied(url: &str) -> Result<Option<Applied>, ReadBackError> {
    let status = ReplicaClient::new(REQUEST_TIMEOUT).status(url).await?;
    Ok(Some(Applied {
        id: Some(status.id),
        index: status.applied_index,
        last_index: status.last_index,
    }))
}

/// The replica that the audit reads.
struct Source<'a> {
    url: &'a str,
    /// The replicas that may take its place as the leader. Empty for local reads, which must stay
    /// at their replica.
    successors: &'a [String],
}

impl<'a> Source<'a> {
    /// Retries a request after a 5xx or a missing response.
    ///
    /// ⚠ Only the failed request is repeated. Reading earlier pages again could hide a violation
    /// that they showed.
    async fn retry<T, F: Future<Output = Result<T, AskError>>>(
        &mut self,
        sink: &mut dyn MessageSink,
        request: impl Fn(&'a str) -> F,
    ) -> Result<T, AskError> {
        let mut first_failure = None;
        loop {
            let error = match request(self.url).await {
                Err(error) if !error.was_answered() || error.status() >= Some(500) => error,
                response => return response,
            };
            let failing_since = *first_failure.get_or_insert_with(Instant::now);
            if failing_since.elapsed() >= RETRY_LIMIT {
                return Err(error);
            }
            sleep(RETRY_PAUSE).await;
            if let Some((number, _)) = leader(&Inspector::new(self.successors).statuses().await) {
                self.url = &self.successors[number as usize - 1];
                sink.leader_changed(number);
            }
        }
    }
}

pub(in crate::driver) async fn read_back(
    cluster: &[String],
    url: &str,
    rooms: &[u64],
    index: u64,
    sink: &mut dyn MessageSink,
    capabilities: Promises,
) -> Result<Option<String>, ReadBackError> {
    let client = ReplicaClient::new(REQUEST_TIMEOUT);
    let mut source = Source {
        url,
        successors: cluster,
    };
    let mut consistency_query = String::new();
    if capabilities.has(Promise::LocalReads) {
        source.successors = &[];
        consistency_query = format!("&consistency=local&min_index={index}");
    }
    // Earlier Telegraft versions have no retention, and lack this metric.
    let request_metric = |url| client.metric(url, "telegraft_kept_from_index");
    if capabilities.has(Promise::Metrics)
        && let Some(kept_from) = source.retry(sink, request_metric).await?
    {
        sink.dropped_below(kept_from as u64);
    }
    // A user's own system may cap its pages below the requested limit. So read on until a page is
    // empty, or its remaining messages would seem lost.
    let returns_full_pages = capabilities.has(Promise::Metrics);
    let full_page_len = if returns_full_pages { MAX_LIMIT } else { 1 };
    for (room, room_id) in rooms.iter().enumerate() {
        let mut after = 0;
        loop {
            let path = format!(
                "/v1/rooms/{room_id}/messages?after={after}&limit={MAX_LIMIT}{consistency_query}"
            );
            let bytes = match source.retry(sink, |url| client.get(url, &path)).await {
                Err(error) if error.status() == Some(404) => {
                    sink.no_room(room);
                    break;
                }
                response => response?,
            };
            let page: MessagePage<'_> =
                serde_json::from_slice(&bytes).map_err(|reason| InvalidPage { path, reason })?;
            let previous_after = after;
            for message in &page.messages {
                sink.message(room, message);
                after = after.max(message.seq);
            }
            // A page without a new message is the last one, whether it is empty or repeats old
            // messages.
            if page.messages.len() < full_page_len || after == previous_after {
                break;
            }
        }
    }
    sink.complete();
    if !capabilities.has(Promise::Digest) {
        return Ok(None);
    }
    let response = source.retry(sink, |url| client.digest(url, index)).await?;
    Ok(Some(response.digest))
}

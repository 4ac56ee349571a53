//! Reads everything from a replica.

use std::time::Duration;

use telegraft_cluster::client::ReplicaClient;
use telegraft_cluster::http::MAX_LIMIT;
use telegraft_cluster::http::api::MessagePage;
use telegraft_formats::systems::{Promise, Promises};

use super::inspector::{self, Status};
use crate::driver::{Applied, MessageSink, ReadBackError};

/// The time limit for one request of the audit. The replica has no other load at that time.
const ANSWER: Duration = Duration::from_secs(20);

/// The error for a page whose JSON does not follow the HTTP interface.
#[derive(Debug, thiserror::Error)]
#[error("GET {path}: the answer cannot be read: {reason}")]
struct Unreadable {
    path: String,
    reason: serde_json::Error,
}

pub(in crate::driver) async fn status(url: &str) -> Result<Status, ReadBackError> {
    inspector::status(&ReplicaClient::new(ANSWER), url).await
}

pub(super) async fn applied(url: &str) -> Result<Option<Applied>, ReadBackError> {
    let status = ReplicaClient::new(ANSWER).status(url).await?;
    Ok(Some(Applied {
        id: Some(status.id),
        index: status.applied_index,
        last_index: status.last_index,
    }))
}

pub(in crate::driver) async fn read_back(
    url: &str,
    rooms: &[u64],
    index: u64,
    sink: &mut dyn MessageSink,
    promises: Promises,
) -> Result<Option<String>, ReadBackError> {
    let client = ReplicaClient::new(ANSWER);
    // Earlier versions drop nothing, and do not have this metric.
    if promises.has(Promise::Metrics)
        && let Some(kept_from) = client.metric(url, "telegraft_kept_from_index").await?
    {
        sink.dropped_below(kept_from as u64);
    }
    let local = if promises.has(Promise::LocalReads) {
        format!("&consistency=local&min_index={index}")
    } else {
        String::new()
    };
    // Another program may cap its pages below the requested limit. So read on until a page is empty, or its remaining messages
    // would seem lost.
    let full_page = if promises.has(Promise::Metrics) {
        MAX_LIMIT
    } else {
        1
    };
    for (room, room_id) in rooms.iter().enumerate() {
        let mut after = 0;
        loop {
            let path =
                format!("/v1/rooms/{room_id}/messages?after={after}&limit={MAX_LIMIT}{local}");
            let bytes = match client.get(url, &path).await {
                Err(error) if error.status() == Some(404) => {
                    sink.no_room(room);
                    break;
                }
                answer => answer?,
            };
            let page: MessagePage<'_> =
                serde_json::from_slice(&bytes).map_err(|reason| Unreadable { path, reason })?;
            let before = after;
            for message in &page.messages {
                sink.message(room, message);
                after = after.max(message.seq);
            }
            // A page without a new message ends the room, whether it is empty or wrong.
            if page.messages.len() < full_page || after == before {
                break;
            }
        }
    }
    if !promises.has(Promise::Digest) {
        return Ok(None);
    }
    Ok(Some(client.digest(url, index).await?.digest))
}

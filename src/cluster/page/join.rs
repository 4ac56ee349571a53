//! Joins a user to a room for the dashboard, and creates both if necessary. The WebSocket API has
//! no such requests, and the same-origin policy keeps the dashboard from a replica's HTTP routes.

use std::time::Duration;

use hyper::Method;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use telegraft_cluster::client::{AskError, ReplicaClient};

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);

/// The names of a user and a room.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct JoinRequest {
    pub(super) user: String,
    room: String,
}

#[derive(Debug, Serialize)]
pub(super) struct Joined {
    pub(super) user_id: u64,
    room_id: u64,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    #[error("joining a room needs a leader, and there is none")]
    NoLeader,
    #[error("{}", .0.problem().map_or_else(|| .0.to_string(), |problem| problem.detail))]
    Request(#[from] AskError),
    #[error("the leader's response has no id")]
    NoId,
}

pub(super) async fn join(
    leader_url: Option<String>,
    wanted: &JoinRequest,
) -> Result<Joined, Error> {
    let url = leader_url.ok_or(Error::NoLeader)?;
    let client = ReplicaClient::new(RESPONSE_TIMEOUT);
    let JoinRequest { user, room } = wanted;
    let user_id = create_or_find(&client, &url, "user", user, json!({ "name": user })).await?;
    let new_room = json!({ "name": room, "creator": user_id });
    let room_id = create_or_find(&client, &url, "room", room, new_room).await?;
    let membership_path = format!("/v1/rooms/{room_id}/members/{user_id}");
    client
        .send(Method::PUT, &url, &membership_path, None)
        .await?;
    Ok(Joined { user_id, room_id })
}

/// Creates a user or room from its JSON `description`, or finds it by `name`. Returns its id.
async fn create_or_find(
    client: &ReplicaClient,
    url: &str,
    resource: &str,
    name: &str,
    description: Value,
) -> Result<u64, Error> {
    let path = format!("/v1/{resource}s");
    let body = description.to_string().into_bytes();
    let by_name = format!(
        "{path}?name={}",
        utf8_percent_encode(name, NON_ALPHANUMERIC)
    );
    let response = match client.send(Method::POST, url, &path, Some(body)).await {
        Err(conflict) if conflict.status() == Some(409) => client.get(url, &by_name).await?,
        created => created?,
    };
    let response: Value = serde_json::from_slice(&response).unwrap_or_default();
    response[format!("{resource}_id")]
        .as_u64()
        .ok_or(Error::NoId)
}

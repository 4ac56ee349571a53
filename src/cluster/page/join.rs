//! Finds, creates and joins users and rooms for the dashboard. The WebSocket API has no such
//! requests, and the same-origin policy keeps the dashboard from a replica's HTTP routes.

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

/// The name of a room.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct FindRoomRequest {
    room: String,
}

#[derive(Debug, Serialize)]
pub(super) struct Joined {
    pub(super) user_id: u64,
    room_id: u64,
    /// The session for the idempotency keys of the user's messages.
    session_id: u64,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    #[error("joining a room needs a leader, and there is none")]
    NoLeader,
    #[error("{}", .0.problem().map_or_else(|| .0.to_string(), |problem| problem.detail))]
    Request(#[from] AskError),
    /// Another attempt with the same names would fail too.
    #[error("cannot create the {resource}: {detail}")]
    Invalid {
        resource: &'static str,
        detail: String,
    },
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
    let session = client
        .send(Method::POST, &url, "/v1/sessions", None)
        .await?;
    Ok(Joined {
        user_id,
        room_id,
        session_id: id_in(&session, "session")?,
    })
}

/// Finds the id of a room in what the replicas at `urls` have applied, which needs no leader.
pub(super) async fn find_room(urls: &[String], wanted: &FindRoomRequest) -> Option<u64> {
    let client = ReplicaClient::new(RESPONSE_TIMEOUT);
    let path = format!("{}&consistency=local", path_by_name("room", &wanted.room));
    for url in urls {
        if let Ok(response) = client.get(url, &path).await {
            return id_in(&response, "room").ok();
        }
    }
    None
}

/// Finds the id of a user. Fails if there is no such user.
pub(super) async fn find_user(url: &str, name: &str) -> Result<u64, Error> {
    let client = ReplicaClient::new(RESPONSE_TIMEOUT);
    id_in(&client.get(url, &path_by_name("user", name)).await?, "user")
}

/// Creates a user or room from its JSON `description`, or finds it by `name`. Returns its id.
async fn create_or_find(
    client: &ReplicaClient,
    url: &str,
    resource: &'static str,
    name: &str,
    description: Value,
) -> Result<u64, Error> {
    let path = format!("/v1/{resource}s");
    let body = description.to_string().into_bytes();
    let by_name = path_by_name(resource, name);
    let response = match client.send(Method::POST, url, &path, Some(body)).await {
        Err(conflict) if conflict.status() == Some(409) => client.get(url, &by_name).await?,
        Err(invalid) if invalid.status() == Some(400) => {
            let detail = Error::from(invalid).to_string();
            return Err(Error::Invalid { resource, detail });
        }
        created => created?,
    };
    id_in(&response, resource)
}

fn path_by_name(resource: &str, name: &str) -> String {
    let name = utf8_percent_encode(name, NON_ALPHANUMERIC);
    format!("/v1/{resource}s?name={name}")
}

/// Reads the id of a `resource` from a JSON response.
fn id_in(response: &[u8], resource: &str) -> Result<u64, Error> {
    let response: Value = serde_json::from_slice(response).unwrap_or_default();
    response[format!("{resource}_id")]
        .as_u64()
        .ok_or(Error::NoId)
}

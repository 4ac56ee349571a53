//! Creates users, rooms and memberships, one request after the other.

use std::time::Duration;

use bytes::Bytes;
use hyper::{Method, StatusCode};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use telegraft_cluster::chat::SessionKey;
use telegraft_cluster::http::api::{NewRoom, NewUser, RoomCreated, UserCreated};
use telegraft_formats::systems::{Promise, Promises};
use tokio::time::{Instant, sleep};

use super::call::{Caller, Keys, Request};
use crate::driver::{Failed, SetUpError, Tries, Trouble};

/// The pause between two look-ups of what another machine creates.
const LOOK_UP_PAUSE: Duration = Duration::from_millis(50);

const NOT_FOUND: Trouble = Trouble::Status(StatusCode::NOT_FOUND.as_u16());

/// The response to `POST /v1/sessions`.
#[derive(Deserialize)]
pub struct Opened {
    /// The id of the session.
    pub session_id: u64,
    /// See [`Keys::window`]. A user's own system may omit it.
    window: Option<u64>,
}

/// Creates users, rooms and memberships through its own session. After the set-up, the session
/// serves a client of the load.
pub struct Builder {
    pub(super) caller: Caller,
    /// The source of idempotency keys; none if the system has no sessions.
    pub keys: Option<Keys>,
}

impl Builder {
    /// Opens a session, if the system has them.
    pub async fn open(mut caller: Caller, capabilities: Promises) -> Result<Self, SetUpError> {
        if !capabilities.has(Promise::Once) {
            return Ok(Builder { caller, keys: None });
        }
        // The request has no idempotency key, so a retry may open a second session. That one stays
        // unused, which does no harm.
        let created: Opened = post(&mut caller, "/v1/sessions", None, None).await?;
        let mut keys = Keys::new(created.session_id);
        keys.window = created.window;
        Ok(Builder {
            caller,
            keys: Some(keys),
        })
    }

    async fn create<T: DeserializeOwned>(
        &mut self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, SetUpError> {
        let key = self.keys.as_mut().map(Keys::take);
        let body = serde_json::to_vec(body).expect("names and numbers have a JSON form");
        post(&mut self.caller, path, Some(body.into()), key).await
    }

    /// Creates a user and returns its id.
    pub async fn create_user(&mut self, name: String) -> Result<u64, SetUpError> {
        let created: UserCreated = self.create("/v1/users", &NewUser { name }).await?;
        Ok(created.user_id)
    }

    /// Creates a room and returns its id.
    pub async fn create_room(&mut self, name: String, creator: u64) -> Result<u64, SetUpError> {
        let room = NewRoom {
            name,
            description: String::new(),
            creator,
        };
        let created: RoomCreated = self.create("/v1/rooms", &room).await?;
        Ok(created.room_id)
    }

    /// Polls `path` until another machine has created the user or room there.
    pub(super) async fn look_up<T: DeserializeOwned>(
        &mut self,
        path: &str,
        deadline: Instant,
    ) -> Result<T, SetUpError> {
        let request = Request::get(path);
        loop {
            match self.caller.call(&request, &mut Tries::default()).await {
                Ok(response) => return parse(&Method::GET, path, &response),
                Err(failed) if failed.trouble != NOT_FOUND => {
                    return Err(request_error(Method::GET, path)(failed));
                }
                Err(_) if Instant::now() >= deadline => {
                    return Err(SetUpError::Missing {
                        path: path.to_owned(),
                    });
                }
                Err(_) => sleep(LOOK_UP_PAUSE).await,
            }
        }
    }

    /// Makes a user a member of a room.
    pub async fn join(&mut self, room: u64, user: u64) -> Result<(), SetUpError> {
        let path = format!("/v1/rooms/{room}/members/{user}");
        let key = self.keys.as_mut().map(Keys::take);
        let request = Request::new(&Method::PUT, &path, None, key);
        let response = self.caller.call(&request, &mut Tries::default()).await;
        response
            .map(drop)
            .map_err(request_error(Method::PUT, &path))
    }
}

async fn post<T: DeserializeOwned>(
    caller: &mut Caller,
    path: &str,
    body: Option<Bytes>,
    key: Option<SessionKey>,
) -> Result<T, SetUpError> {
    let request = Request::new(&Method::POST, path, body, key);
    let response = caller.call(&request, &mut Tries::default()).await;
    let response = response.map_err(request_error(Method::POST, path))?;
    parse(&Method::POST, path, &response)
}

fn parse<T: DeserializeOwned>(
    method: &Method,
    path: &str,
    response: &[u8],
) -> Result<T, SetUpError> {
    serde_json::from_slice(response).map_err(|reason| SetUpError::Answer {
        method: method.clone(),
        path: path.to_owned(),
        reason,
    })
}

fn request_error(method: Method, path: &str) -> impl FnOnce(Failed) -> SetUpError + '_ {
    move |reason| SetUpError::Request {
        method,
        path: path.to_owned(),
        reason,
    }
}

//! A client's operations as requests of the HTTP interface.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hyper::Method;
use telegraft_cluster::chat::SessionKey;
use telegraft_cluster::env::BoxFuture;
use telegraft_cluster::http::Consistency;
use telegraft_cluster::http::api::{InboxPage, MessagePage, MessageSent, NewRoom, RoomCreated};
use telegraft_formats::systems::{Promise, Promises};

use super::builder::Builder;
use super::call::{Caller, Keys, Request};
use super::frame::usual_sent;
use super::routes::ReplicaIndex;
use crate::body;
use crate::driver::{
    Delivered, Failed, InboxRead, NewMessage, Page, Pool, Sent, Session, SetUpError, Tries, Trouble,
};

/// A session with replicas that speak Telegraft's HTTP interface.
#[derive(Clone, Debug)]
pub struct HttpSession {
    caller: Caller,
    keys: Option<Keys>,
    /// For a system without accounts, where a room exists as soon as it is named: one that the load does not use.
    pub(super) unused_room: Option<u64>,
    /// The part of a read's URL that asks for the consistency.
    consistency: &'static str,
    uses_reqwest: bool,
    /// The replica of the last attempt.
    last: ReplicaIndex,
}

impl HttpSession {
    /// Uses a session that the cluster has opened. Without `keys`, a write with an unknown outcome is not repeated.
    pub fn new(caller: Caller, keys: Option<Keys>, consistency: Consistency) -> Self {
        HttpSession {
            caller,
            keys,
            unused_room: None,
            uses_reqwest: false,
            last: 0,
            consistency: match consistency {
                Consistency::Linearizable => "",
                Consistency::Lease => "&consistency=lease",
                Consistency::Local => "&consistency=local",
            },
        }
    }

    fn call(
        &mut self,
        request: &Request<'_>,
        tries: &mut Tries,
    ) -> impl Future<Output = Result<Bytes, Failed>> {
        self.caller.call_noting(request, tries, &mut self.last)
    }

    fn next_key(&mut self) -> Option<SessionKey> {
        self.keys.as_mut().map(Keys::take)
    }
}

impl Session for HttpSession {
    fn move_to(&mut self, pool: &Pool) {
        self.caller.connections = pool.get();
        if self.uses_reqwest {
            self.caller.connections.use_reqwest();
        }
    }

    fn use_reqwest(&mut self) {
        self.uses_reqwest = true;
    }

    fn last_endpoint(&self) -> Option<usize> {
        Some(self.last)
    }

    fn set_delay(&mut self, delay: Duration) {
        self.caller.delay = delay;
    }

    fn outsider(&self) -> Option<&str> {
        self.caller.routes.outsider()
    }

    fn connect(&mut self) -> BoxFuture<'_, ()> {
        Box::pin(self.caller.connect())
    }

    fn another(
        &self,
        client: usize,
        pool: &Pool,
    ) -> BoxFuture<'static, Result<Box<dyn Session>, SetUpError>> {
        let mut session = self.clone();
        (session.caller.client, session.caller.operations) = (client, 0);
        // The client with the leader's number begins at the leader, which answers soonest.
        let routes = &self.caller.routes;
        let opener = Caller::new(pool.get(), Arc::clone(routes), routes.leader());
        Box::pin(async move {
            if session.keys.is_some() {
                session.keys = Builder::open(opener, Promises::of(&[Promise::Once]))
                    .await?
                    .keys;
            }
            Ok(Box::new(session) as Box<dyn Session>)
        })
    }

    fn send<'a>(
        &'a mut self,
        message: NewMessage,
        tries: &'a mut Tries,
    ) -> BoxFuture<'a, Result<Sent, Failed>> {
        let request = Request::send(message.room_id, message.content, self.next_key());
        Box::pin(async move {
            let answer = self.call(&request, tries).await?;
            let sent: MessageSent =
                usual_sent(&answer).map_or_else(|| parsed("send", &answer, tries), Ok)?;
            Ok(Sent {
                room_id: sent.room_id,
                seq: sent.seq,
                index: sent.index,
            })
        })
    }

    fn read<'a>(
        &'a mut self,
        page: Page,
        tries: &'a mut Tries,
    ) -> BoxFuture<'a, Result<Vec<u64>, Failed>> {
        Box::pin(async move {
            let (room_id, limit, consistency) = (page.room_id, page.limit, self.consistency);
            let mut path = format!("/v1/rooms/{room_id}/messages?limit={limit}{consistency}");
            if let Some(after) = page.after {
                path.push_str("&after=");
                path.push_str(&after.to_string());
            }
            let answer = self.call(&Request::get(&path), tries).await?;
            let page: MessagePage<'_> = parsed("read", &answer, tries)?;
            Ok(page.messages.iter().map(|message| message.seq).collect())
        })
    }

    fn create_room<'a>(
        &'a mut self,
        name: String,
        creator: u64,
        tries: &'a mut Tries,
    ) -> BoxFuture<'a, Result<u64, Failed>> {
        Box::pin(async move {
            if let Some(room_id) = self.unused_room {
                return Ok(room_id);
            }
            let room = NewRoom {
                name,
                description: String::new(),
                creator,
            };
            let body = serde_json::to_vec(&room).expect("names and numbers have a JSON form");
            let request = Request::new(
                &Method::POST,
                "/v1/rooms",
                Some(body.into()),
                self.next_key(),
            );
            let answer = self.call(&request, tries).await?;
            let made: RoomCreated = parsed("create-room", &answer, tries)?;
            Ok(made.room_id)
        })
    }

    fn inbox<'a>(
        &'a mut self,
        user_id: u64,
        cursor: Option<&'a str>,
        limit: usize,
        tries: &'a mut Tries,
    ) -> BoxFuture<'a, Result<InboxRead, Failed>> {
        Box::pin(async move {
            let mut path = format!(
                "/v1/users/{user_id}/inbox?limit={limit}{}",
                self.consistency
            );
            if let Some(cursor) = cursor {
                path.push_str("&after=");
                path.push_str(cursor);
            }
            let answer = self.call(&Request::get(&path), tries).await?;
            parsed::<InboxPage<'_>>("inbox", &answer, tries).map(InboxRead::from)
        })
    }

    fn join<'a>(
        &'a mut self,
        room_id: u64,
        user_id: u64,
        tries: &'a mut Tries,
    ) -> BoxFuture<'a, Result<(), Failed>> {
        Box::pin(async move {
            let path = format!("/v1/rooms/{room_id}/members/{user_id}");
            let request = Request::new(&Method::PUT, &path, None, self.next_key());
            self.call(&request, tries).await.map(drop)
        })
    }
}

impl From<InboxPage<'_>> for InboxRead {
    fn from(page: InboxPage<'_>) -> Self {
        let delivered = page.messages.iter().map(|message| {
            let nonce = message.body.split('-').next().unwrap_or_default();
            Delivered {
                room_id: message.room_id,
                seq: message.seq,
                id: body::id(&message.body, nonce).map(|(id, _)| id),
            }
        });
        InboxRead {
            messages: delivered.collect(),
            cursor: page.cursor,
        }
    }
}

/// Parses the answer to an operation.
fn parsed<'a, T: serde::Deserialize<'a>>(
    what: &str,
    bytes: &'a [u8],
    tries: &mut Tries,
) -> Result<T, Failed> {
    serde_json::from_slice(bytes).map_err(|error| {
        tries.troubles.push(Trouble::Malformed);
        Failed {
            detail: format!("invalid response to a {what}: {error}"),
            ..Trouble::Malformed.into()
        }
    })
}

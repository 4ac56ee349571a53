//! Implements [`Session`] with requests to Telegraft's HTTP API.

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
use super::frame::parse_sent_fast;
use super::routes::{ReplicaIndex, Routes};
use crate::body;
use crate::driver::{
    Delivered, Failed, InboxRead, Limits, NewMessage, Page, Pool, Sent, Session, SetUpError, Tries,
    Trouble,
};

/// A session with replicas that speak Telegraft's HTTP interface.
#[derive(Clone, Debug)]
pub struct HttpSession {
    caller: Caller,
    keys: Option<Keys>,
    /// A room id that the load does not use, which `create_room` returns. Only set for a system
    /// without accounts, whose rooms need not be created.
    pub(super) unused_room: Option<u64>,
    /// The time limits for opening [another](Session::another) session.
    pub(super) opening_limits: Limits,
    /// The part of a read's URL that asks for the consistency.
    consistency_query: &'static str,
    uses_reqwest: bool,
    /// The replica of the last attempt.
    last_replica: ReplicaIndex,
}

impl HttpSession {
    /// Uses a session that the cluster has opened. Without `keys`, a write with an unknown outcome
    /// is not repeated.
    pub fn new(caller: Caller, keys: Option<Keys>, consistency: Consistency) -> Self {
        HttpSession {
            caller,
            keys,
            unused_room: None,
            opening_limits: Limits::default(),
            uses_reqwest: false,
            last_replica: 0,
            consistency_query: match consistency {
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
        self.caller
            .call_tracking_replica(request, tries, &mut self.last_replica)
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
        Some(self.last_replica)
    }

    fn set_delay(&mut self, delay: Duration) {
        self.caller.delay = delay;
    }

    fn set_limits(&mut self, limits: Limits) {
        self.caller.limits = limits;
    }

    fn outsider(&self) -> Option<&str> {
        self.caller.routes.outsider()
    }

    fn routes(&self) -> Option<Arc<Routes>> {
        Some(Arc::clone(&self.caller.routes))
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
        session.caller.client = client;
        session.caller.operations = 0;
        // With the leader's index as its client number, the opener tries the leader first, which
        // responds soonest.
        let routes = &self.caller.routes;
        let mut opener = Caller::new(pool.get(), Arc::clone(routes), routes.leader());
        opener.limits = self.opening_limits;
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
            let response = self.call(&request, tries).await?;
            let sent: MessageSent = match parse_sent_fast(&response) {
                Some(sent) => sent,
                None => parse_response("send", &response, tries)?,
            };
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
            let Page { room_id, limit, .. } = page;
            let consistency = self.consistency_query;
            let mut path = format!("/v1/rooms/{room_id}/messages?limit={limit}{consistency}");
            if let Some(after) = page.after {
                path.push_str("&after=");
                path.push_str(&after.to_string());
            }
            let response = self.call(&Request::get(&path), tries).await?;
            let page: MessagePage<'_> = parse_response("read", &response, tries)?;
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
            let response = self.call(&request, tries).await?;
            let created: RoomCreated = parse_response("create-room", &response, tries)?;
            Ok(created.room_id)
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
                self.consistency_query
            );
            if let Some(cursor) = cursor {
                path.push_str("&after=");
                path.push_str(cursor);
            }
            let response = self.call(&Request::get(&path), tries).await?;
            parse_response::<InboxPage<'_>>("inbox", &response, tries).map(InboxRead::from)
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

/// Parses a JSON response. A malformed one is recorded in `tries`.
fn parse_response<'a, T: serde::Deserialize<'a>>(
    operation: &str,
    bytes: &'a [u8],
    tries: &mut Tries,
) -> Result<T, Failed> {
    serde_json::from_slice(bytes).map_err(|error| {
        tries.troubles.push(Trouble::Malformed);
        Failed {
            detail: format!("invalid response to a {operation}: {error}"),
            ..Trouble::Malformed.into()
        }
    })
}

//! The [`Session`] trait, through which a client of the engine sends and reads on any system.

use std::any::Any;
use std::fmt::Debug;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use telegraft_cluster::env::BoxFuture;

use super::telegraft::routes::Routes;
use super::{Failed, Limits, SetUpError, Tries};
use crate::body::MessageId;

/// A message to send.
#[derive(Debug)]
pub struct NewMessage {
    /// Unique in the run.
    pub id: MessageId,
    /// The id of the message's room.
    pub room_id: u64,
    /// The author and the text, as JSON. All systems get the same bytes.
    pub content: Bytes,
}

/// The acknowledgement of a message.
#[derive(Clone, Copy, Debug)]
pub struct Sent {
    /// The id of the message's room.
    pub room_id: u64,
    /// The message's number in the room. Later messages have higher numbers.
    pub seq: u64,
    /// The log index that a replica must have applied to have the message; 0 if the system does not
    /// report it.
    pub index: u64,
}

/// A page of a room to read.
#[derive(Clone, Copy, Debug)]
pub struct Page {
    /// The id of the room.
    pub room_id: u64,
    /// The page begins after this `seq`; none asks for the latest messages.
    pub after: Option<u64>,
    /// The most messages on the page.
    pub limit: usize,
}

/// A message in an inbox.
#[derive(Clone, Copy, Debug)]
pub struct Delivered {
    /// The id of the message's room.
    pub room_id: u64,
    /// The message's number in the room.
    pub seq: u64,
    /// The id in the message's body; `None` if the body is not from a load generator.
    pub id: Option<MessageId>,
}

/// A page of an inbox.
#[derive(Debug)]
pub struct InboxRead {
    /// The page's messages, in order.
    pub messages: Vec<Delivered>,
    /// Where the next page begins.
    pub cursor: String,
}

/// The connections of one thread of the generator. Its sessions share them, and the driver chooses
/// their type.
#[derive(Debug, Default)]
pub struct Pool(OnceLock<Box<dyn Any + Send + Sync>>);

impl Pool {
    /// Returns a handle of the connections.
    pub(super) fn get<T: Any + Clone + Default + Send + Sync>(&self) -> T {
        let any = self.0.get_or_init(|| Box::new(T::default()));
        let connections = any.downcast_ref::<T>();
        connections.expect("a load uses one driver").clone()
    }
}

/// A client's session with a system. It has one operation in flight at a time, and retries it until
/// it succeeds, fails permanently or times out. `tries` records the number of attempts, and the
/// reason for each failed one.
pub trait Session: Debug + Send + Sync {
    /// Uses the connections of another thread from now on.
    fn move_to(&mut self, pool: &Pool);

    /// Adds a delay to each request, and to each response.
    fn set_delay(&mut self, delay: Duration);

    /// Changes the time limits of later HTTP requests.
    fn set_limits(&mut self, _limits: Limits) {}

    /// Sends HTTP requests with reqwest after the next call of [`move_to`](Self::move_to).
    fn use_reqwest(&mut self) {}

    /// Returns the index of the endpoint that received the last attempt, if known.
    fn last_endpoint(&self) -> Option<usize> {
        None
    }

    /// Returns the address of a leader that a replica has named, but that is not among the
    /// session's endpoints.
    fn outsider(&self) -> Option<&str> {
        None
    }

    /// Returns the routes that the sessions of a load share, if they can follow membership changes.
    fn routes(&self) -> Option<Arc<Routes>> {
        None
    }

    /// Opens the connections that the first operation needs. If that fails, the operation tries
    /// again and counts the failure.
    fn connect(&mut self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }

    /// Opens a session like this one for the client with this number, through the connections of
    /// `pool`. Only an open loop without a fixed number of connections needs it.
    fn another(
        &self,
        client: usize,
        pool: &Pool,
    ) -> BoxFuture<'static, Result<Box<dyn Session>, SetUpError>>;

    /// Sends a message.
    fn send<'a>(
        &'a mut self,
        message: NewMessage,
        tries: &'a mut Tries,
    ) -> BoxFuture<'a, Result<Sent, Failed>>;

    /// Reads a page. Returns the `seq` of each message.
    fn read<'a>(
        &'a mut self,
        page: Page,
        tries: &'a mut Tries,
    ) -> BoxFuture<'a, Result<Vec<u64>, Failed>>;

    /// Creates a room, and returns its id. Without
    /// [`Accounts`](telegraft_formats::systems::Promise::Accounts), a run creates at most one room.
    fn create_room<'a>(
        &'a mut self,
        name: String,
        creator: u64,
        tries: &'a mut Tries,
    ) -> BoxFuture<'a, Result<u64, Failed>>;

    /// Reads a user's inbox after a cursor. Fails without
    /// [`Inbox`](telegraft_formats::systems::Promise::Inbox).
    fn inbox<'a>(
        &'a mut self,
        user_id: u64,
        cursor: Option<&'a str>,
        limit: usize,
        tries: &'a mut Tries,
    ) -> BoxFuture<'a, Result<InboxRead, Failed>>;

    /// Makes a user a member of a room. Fails without
    /// [`Accounts`](telegraft_formats::systems::Promise::Accounts).
    fn join<'a>(
        &'a mut self,
        room_id: u64,
        user_id: u64,
        tries: &'a mut Tries,
    ) -> BoxFuture<'a, Result<(), Failed>>;
}

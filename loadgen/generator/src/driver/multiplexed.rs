//! Sessions of systems whose clients share connections. Each thread of the generator has one
//! connection to each server. With a connection for each client, etcd and NATS would reach about
//! two thirds of their throughput.
//!
//! Such a system has no users, and a room exists once it has a message.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Debug;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::select_ok;
use telegraft_cluster::client::distance::limit_at;
use telegraft_cluster::env::BoxFuture;
use telegraft_cluster::http::Consistency;
use telegraft_cluster::http::api::{self, Message};
use telegraft_formats::workload::{Share, Targets};
use telegraft_types::MAX_LIMIT;
use tokio::sync::OnceCell;
use tokio::time::{sleep, timeout};

use super::retry::{Retry, network_delay};
use super::{
    Endpoint, Failed, InboxRead, Limits, MessageSink, NewMessage, Page, Pool, Populated, Sent,
    Session, SetUpError, SetUpParams, Tries, Trouble,
};
use crate::locked;

/// How long a server on a LAN may take to report whether it is the leader.
const LEADER_PROBE_TIMEOUT: Duration = Duration::from_millis(250);
/// The pause between two searches for the leader.
const SEARCH_PAUSE: Duration = Duration::from_millis(20);

/// One client's handle of a connection to a server. Each call is one attempt.
pub(super) trait Connection: Debug + Send + Sync + Sized + 'static {
    fn open(
        url: &str,
        consistency: Consistency,
    ) -> impl Future<Output = Result<Self, Trouble>> + Send;

    /// Returns a handle of the same connection, for another client.
    fn new_handle(&self) -> Self;

    /// Whether the server says that it leads.
    fn is_leader(&mut self) -> impl Future<Output = Result<bool, Trouble>> + Send;

    /// Sends a message, and returns its `seq`.
    fn send(&mut self, send: &Outgoing) -> impl Future<Output = Result<u64, Trouble>> + Send;

    /// Returns the `seq` of each message in the range.
    fn read(&mut self, range: Range) -> impl Future<Output = Result<Vec<u64>, Trouble>> + Send;
}

/// A message to send. Every attempt sends the same values.
#[derive(Debug)]
pub(super) struct Outgoing {
    pub(super) message: NewMessage,
    /// The `seq` that the message gets in a system that assigns none.
    pub(super) client_seq: u64,
    /// Whether the send carries an id, with which the system deduplicates retries.
    pub(super) has_id: bool,
}

/// A read of at most `limit` messages of a room, starting at the `seq` in `from`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Range {
    pub(super) room_id: u64,
    pub(super) from: u64,
    pub(super) limit: usize,
    /// The highest `seq` in the room that was acknowledged.
    pub(super) newest: u64,
}

/// A send or a read, which a session may attempt several times.
trait Call: Sync {
    type Response: Send;

    fn attempt<C: Connection>(
        &self,
        connection: &mut C,
    ) -> impl Future<Output = Result<Self::Response, Trouble>> + Send;

    /// Whether a retry is safe even if an earlier attempt took effect.
    fn is_repeatable(&self) -> bool;
}

impl Call for Outgoing {
    type Response = u64;

    fn attempt<C: Connection>(
        &self,
        connection: &mut C,
    ) -> impl Future<Output = Result<u64, Trouble>> + Send {
        connection.send(self)
    }

    fn is_repeatable(&self) -> bool {
        self.has_id
    }
}

impl Call for Range {
    type Response = Vec<u64>;

    fn attempt<C: Connection>(
        &self,
        connection: &mut C,
    ) -> impl Future<Output = Result<Vec<u64>, Trouble>> + Send {
        connection.read(*self)
    }

    fn is_repeatable(&self) -> bool {
        true
    }
}

/// Connects to the server that says that it leads, and returns its index too.
pub(super) async fn connect_to_leader<C: Connection>(
    urls: &[String],
    consistency: Consistency,
) -> Option<(usize, C)> {
    let mut probes: Vec<BoxFuture<'_, Result<(usize, C), Trouble>>> = Vec::new();
    for (index, url) in urls.iter().enumerate() {
        let probe = timeout(limit_at(url, LEADER_PROBE_TIMEOUT), async move {
            let mut connection = C::open(url, consistency).await?;
            if !connection.is_leader().await? {
                return Err(Trouble::Refused);
            }
            Ok((index, connection))
        });
        probes.push(Box::pin(async {
            probe.await.unwrap_or(Err(Trouble::Timeout))
        }));
    }
    if probes.is_empty() {
        return None;
    }
    let (found, _) = select_ok(probes).await.ok()?;
    Some(found)
}

/// Returns the ids of the users and rooms, and the sessions, for an empty cluster.
pub(super) fn populate<C: Connection>(params: &SetUpParams, endpoints: &[Endpoint]) -> Populated {
    let users = params.people.users();
    let rooms = params.people.rooms();
    let cluster = Arc::new(Cluster {
        urls: endpoints
            .iter()
            .map(|endpoint| endpoint.url.clone())
            .collect(),
        targets: params.targets,
        consistency: params.consistency,
        has_ids: params.has_ids,
        shard: params.share,
        rooms: (0..=rooms).map(|_| RoomSeqs::default()).collect(),
    });
    let slots = Slots::<C>::default();
    let session = |client| MultiplexedSession::boxed(&cluster, &slots, client);
    Populated {
        users: (1..=users as u64).collect(),
        rooms: (1..=rooms as u64).collect(),
        sessions: params.clients().map(session).collect(),
    }
}

/// Passes a message that was read back to the audit.
pub(super) fn pass_to_audit(sink: &mut dyn MessageSink, room: usize, seq: u64, content: &[u8]) {
    // Content that cannot be parsed becomes the body, which the audit reports as never sent.
    let api::NewMessage { author, body } =
        serde_json::from_slice(content).unwrap_or_else(|_| api::NewMessage {
            author: 0,
            body: String::from_utf8_lossy(content),
        });
    let message = Message {
        seq,
        author,
        body,
        sent_at: 0,
    };
    sink.message(room, &message);
}

/// What all sessions share.
#[derive(Debug)]
struct Cluster {
    urls: Vec<String>,
    targets: Targets,
    consistency: Consistency,
    has_ids: bool,
    /// This generator's shard, which selects the message numbers that it may assign.
    shard: Share,
    /// The rooms with the ids from 1. The last one is for [`Session::create_room`].
    rooms: Vec<RoomSeqs>,
}

impl Cluster {
    fn room(&self, room_id: u64) -> &RoomSeqs {
        &self.rooms[usize::try_from(room_id - 1).expect("populations are bounded")]
    }

    /// Returns the `seq` of this generator's `nth` message to a room. No other generator uses it.
    fn client_seq(&self, nth: u64) -> u64 {
        nth * u64::from(self.shard.of) + u64::from(self.shard.nth) + 1
    }

    /// Connects to a server. The caller limits the time.
    async fn connect<C: Connection>(&self, to: Destination) -> Result<C, Trouble> {
        match to {
            Destination::Server(index) => C::open(&self.urls[index], self.consistency).await,
            // Wait for a leader: a follower would forward a write to a leader that is gone, and
            // respond only after its own timeout.
            Destination::Leader => loop {
                if let Some((_, connection)) = connect_to_leader(&self.urls, self.consistency).await
                {
                    return Ok(connection);
                }
                sleep(SEARCH_PAUSE).await;
            },
        }
    }
}

/// The sequence numbers of a room, as tracked by the clients. They locate the latest page in a
/// system that assigns no numbers, or numbers with gaps.
#[derive(Debug, Default)]
struct RoomSeqs {
    /// The number of messages that clients began to send.
    sends_started: AtomicU64,
    /// The `seq`s of the newest acknowledged messages, in their order.
    newest: Mutex<VecDeque<u64>>,
}

impl RoomSeqs {
    fn record_acknowledged(&self, seq: u64) {
        let mut newest = locked(&self.newest);
        // Acknowledgements come nearly in order.
        let newer_count = newest
            .iter()
            .rev()
            .take_while(|other| **other > seq)
            .count();
        let position = newest.len() - newer_count;
        newest.insert(position, seq);
        if newest.len() > MAX_LIMIT {
            newest.pop_front();
        }
    }

    /// Converts a page to a range. Without `after`, the range starts at the oldest of the `limit`
    /// newest messages.
    fn range(&self, page: Page) -> Range {
        let newest = locked(&self.newest);
        let from = match page.after {
            Some(after) => after + 1,
            None => {
                let first = newest.len().saturating_sub(page.limit);
                newest.get(first).copied().unwrap_or(1)
            }
        };
        Range {
            room_id: page.room_id,
            from,
            limit: page.limit,
            newest: newest.back().copied().unwrap_or(0),
        }
    }
}

/// Where an attempt goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Destination {
    Leader,
    Server(usize),
}

/// A lazily opened connection.
type Slot<C> = Arc<OnceCell<C>>;

/// The connections of a thread. Clones share them.
type Slots<C> = Arc<Mutex<BTreeMap<Destination, Slot<C>>>>;

/// One client's handle of a shared connection.
#[derive(Debug)]
struct Handle<C> {
    /// The slot that the connection came from.
    slot: Slot<C>,
    connection: C,
}

#[derive(Debug)]
struct MultiplexedSession<C> {
    cluster: Arc<Cluster>,
    slots: Slots<C>,
    handles: BTreeMap<Destination, Handle<C>>,
    /// The index of the next attempt's server, modulo the number of servers. Unused if the clients
    /// send to the leader.
    next_server: usize,
    last_destination: Destination,
    delay: Duration,
}

impl<C: Connection> MultiplexedSession<C> {
    fn boxed(cluster: &Arc<Cluster>, slots: &Slots<C>, client: usize) -> Box<dyn Session> {
        Box::new(MultiplexedSession {
            cluster: Arc::clone(cluster),
            slots: slots.clone(),
            handles: BTreeMap::new(),
            next_server: client,
            last_destination: Destination::Leader,
            delay: Duration::ZERO,
        })
    }

    /// Returns where the next attempt goes.
    fn destination(&mut self) -> Destination {
        let server = Destination::Server(self.next_server % self.cluster.urls.len());
        match self.cluster.targets {
            Targets::Leader => Destination::Leader,
            Targets::Any => server,
            Targets::RoundRobin => {
                self.next_server += 1;
                server
            }
        }
    }

    /// Returns this client's handle for a destination, and connects first if necessary.
    async fn handle(&mut self, to: Destination) -> Result<&mut C, Trouble> {
        if !self.handles.contains_key(&to) {
            let slot = Arc::clone(locked(&self.slots).entry(to).or_default());
            // This future is large. Without the box, every operation would copy it.
            let connecting = Box::pin(slot.get_or_try_init(|| self.cluster.connect(to)));
            let connection = connecting.await?.new_handle();
            self.handles.insert(to, Handle { slot, connection });
        }
        let handle = self.handles.get_mut(&to).expect("it was just made");
        Ok(&mut handle.connection)
    }

    /// Gives up the connection on which an attempt has failed, and turns to the next server.
    fn abandon(&mut self, to: Destination) {
        if self.cluster.targets == Targets::Any {
            self.next_server += 1;
        }
        if let Some(Handle {
            slot: failed_slot, ..
        }) = self.handles.remove(&to)
        {
            let mut slots = locked(&self.slots);
            // Another client may have connected again already.
            if slots
                .get(&to)
                .is_some_and(|slot| Arc::ptr_eq(slot, &failed_slot))
            {
                slots.remove(&to);
            }
        }
    }

    /// Retries a call until it succeeds, fails permanently or reaches its deadline.
    async fn call_with_retries<A: Call>(
        &mut self,
        tries: &mut Tries,
        call: &A,
    ) -> Result<A::Response, Failed> {
        let mut retry = Retry::new(Limits::default());
        loop {
            let to = self.destination();
            let delay = self.delay;
            tries.attempts += 1;
            self.last_destination = to;
            let attempt = retry.with_timeout(async {
                network_delay(delay).await;
                let response = call.attempt(self.handle(to).await?).await;
                network_delay(delay).await;
                response
            });
            match attempt.await {
                Ok(response) => return Ok(response),
                Err(error) => {
                    tries.troubles.push(error);
                    self.abandon(to);
                    if error.may_have_happened() && !call.is_repeatable() {
                        return Err(error.into());
                    }
                    retry.pause(error.into()).await?;
                }
            }
        }
    }
}

impl<C: Connection> Session for MultiplexedSession<C> {
    fn move_to(&mut self, pool: &Pool) {
        self.slots = pool.get();
        self.handles.clear();
    }

    fn set_delay(&mut self, delay: Duration) {
        self.delay = delay;
    }

    fn last_endpoint(&self) -> Option<usize> {
        match self.last_destination {
            Destination::Server(index) => Some(index),
            Destination::Leader => None,
        }
    }

    fn connect(&mut self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            // A full cycle through the servers leaves the round-robin position unchanged.
            for _ in 0..self.cluster.urls.len() {
                let to = self.destination();
                let _ = self.handle(to).await;
            }
        })
    }

    fn another(
        &self,
        client: usize,
        pool: &Pool,
    ) -> BoxFuture<'static, Result<Box<dyn Session>, SetUpError>> {
        let mut session = Self::boxed(&self.cluster, &pool.get(), client);
        session.set_delay(self.delay);
        Box::pin(async { Ok(session) })
    }

    fn send<'a>(
        &'a mut self,
        message: NewMessage,
        tries: &'a mut Tries,
    ) -> BoxFuture<'a, Result<Sent, Failed>> {
        Box::pin(async move {
            let room_id = message.room_id;
            let sends_started = &self.cluster.room(room_id).sends_started;
            let outgoing = Outgoing {
                message,
                client_seq: self
                    .cluster
                    .client_seq(sends_started.fetch_add(1, Ordering::Relaxed)),
                has_id: self.cluster.has_ids,
            };
            let seq = self.call_with_retries(tries, &outgoing).await?;
            self.cluster.room(room_id).record_acknowledged(seq);
            Ok(Sent {
                room_id,
                seq,
                index: 0,
            })
        })
    }

    fn read<'a>(
        &'a mut self,
        page: Page,
        tries: &'a mut Tries,
    ) -> BoxFuture<'a, Result<Vec<u64>, Failed>> {
        Box::pin(async move {
            let range = self.cluster.room(page.room_id).range(page);
            self.call_with_retries(tries, &range).await
        })
    }

    fn create_room<'a>(
        &'a mut self,
        _: String,
        _: u64,
        _: &'a mut Tries,
    ) -> BoxFuture<'a, Result<u64, Failed>> {
        Box::pin(async move { Ok(self.cluster.rooms.len() as u64) })
    }

    fn inbox<'a>(
        &'a mut self,
        _: u64,
        _: Option<&'a str>,
        _: usize,
        tries: &'a mut Tries,
    ) -> BoxFuture<'a, Result<InboxRead, Failed>> {
        Box::pin(async { Err(tries.unsupported()) })
    }

    fn join<'a>(
        &'a mut self,
        _: u64,
        _: u64,
        tries: &'a mut Tries,
    ) -> BoxFuture<'a, Result<(), Failed>> {
        Box::pin(async { Err(tries.unsupported()) })
    }
}

#[cfg(test)]
mod tests;

//! A client of the load. It does one operation after the other through its session, records its
//! messages for the audit, and compares every response with what clients have read before
//! (`judge.rs`).

mod judge;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use telegraft_cluster::env::BoxFuture;
use telegraft_formats::workload::{Kind, Step};
use tokio::time::Instant;

use super::findings::Findings;
use super::inbox::InboxChecker;
use super::ledger::{Ledger, Receipt};
use super::message_sizes::MessageSizes;
use super::world::World;
use crate::body;
use crate::body::MessageId;
use crate::driver::telegraft::routes::Routes;
use crate::driver::{
    Delivered, Failed, Limits, NewMessage, Page, Pool, Sent, Session, SetUpError, Tries,
};

/// The most pages of one read that catches up. Without a bound, a reader that is slower than the
/// writers would never finish.
const MAX_PAGES: usize = 100;

/// The outcome of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The operation succeeded, and its response passed the checks.
    Ok,
    /// The operation certainly had no effect.
    Failed,
    /// The operation may have had an effect.
    Unknown,
}

/// A client of the load, with a session of its own. It has at most one operation in flight.
#[derive(Debug)]
pub struct Client {
    number: u32,
    world: Arc<World>,
    session: Box<dyn Session>,
    /// The messages that the client has sent, with their outcomes.
    pub ledger: Ledger,
    /// The responses that contradict earlier ones.
    pub findings: Findings,
    /// The attempts of the current operation, or of the last one.
    pub tries: Tries,
    /// The ids of the rooms that the client created during the load.
    pub created: Vec<u64>,
    /// When the current operation was due; none outside a load.
    pub(super) due: Option<Instant>,
    /// Whether a read of an inbox continues until it gets a page that is not full.
    pub catches_up: bool,
    /// The number of rooms that the client began to create.
    room_creations: u32,
    /// The number of the message that is being sent.
    in_flight: Option<u32>,
    /// The acknowledged messages that were due in the measured time.
    pub(super) measured_sizes: MessageSizes,
}

impl Client {
    /// Creates a client. `number` is unique in the run, on all machines.
    pub fn new(number: u32, world: Arc<World>, session: Box<dyn Session>) -> Self {
        Client {
            number,
            world,
            session,
            ledger: Ledger::default(),
            findings: Findings::default(),
            tries: Tries::default(),
            created: Vec::new(),
            due: None,
            catches_up: false,
            room_creations: 0,
            in_flight: None,
            measured_sizes: MessageSizes::default(),
        }
    }

    /// Opens a session for an additional client of the same run.
    pub(super) fn open_another(
        &self,
        number: usize,
        pool: &Pool,
    ) -> BoxFuture<'static, Result<Client, SetUpError>> {
        let world = Arc::clone(&self.world);
        let opening = self.session.another(number, pool);
        let number = u32::try_from(number).expect("clients are bounded");
        let catches_up = self.catches_up;
        Box::pin(async move {
            Ok(Client {
                catches_up,
                ..Client::new(number, world, opening.await?)
            })
        })
    }

    /// Opens the client's connections on the current runtime.
    pub(super) async fn connect(&mut self) {
        self.session.connect().await;
    }

    /// Moves the client to the connection pool of another thread.
    pub fn moved_to(mut self, pool: &Pool) -> Self {
        self.session.move_to(pool);
        self
    }

    /// Emulates this round-trip time between the client and the replicas.
    pub fn set_round_trip(&mut self, time: Duration) {
        self.session.set_delay(time / 2);
    }

    /// Sends HTTP requests with reqwest after the next call of [`moved_to`](Self::moved_to).
    pub fn use_reqwest(&mut self) {
        self.session.use_reqwest();
    }

    pub(super) fn set_limits(&mut self, limits: Limits) {
        self.session.set_limits(limits);
    }

    /// Returns the index of the endpoint that received the last attempt, if known.
    pub(super) fn last_endpoint(&self) -> Option<usize> {
        self.session.last_endpoint()
    }

    /// Returns the routes that the clients of a load share, if they can follow membership changes.
    pub fn routes(&self) -> Option<Arc<Routes>> {
        self.session.routes()
    }

    /// The client's number, unique in the run.
    pub fn number(&self) -> u32 {
        self.number
    }

    /// Returns the address of a leader that a replica has named, but that is not among the client's
    /// endpoints.
    pub fn outsider(&self) -> Option<&str> {
        self.session.outsider()
    }

    /// The state that all clients of the run share.
    pub fn world(&self) -> &Arc<World> {
        &self.world
    }

    /// Returns the sizes of the messages of the last load's measured time, and forgets them.
    pub fn take_measured_sizes(&mut self) -> MessageSizes {
        std::mem::take(&mut self.measured_sizes)
    }

    /// Does an operation.
    pub async fn perform(&mut self, step: &Step) -> Ending {
        self.tries.clear();
        let result = match step.kind {
            Kind::Send => self.send(step.user, step.room, step.size as usize).await,
            Kind::Read => self.read(step).await,
            Kind::Inbox => self.inbox(step.user, step.size as usize).await,
            Kind::Join => self.join(step.user, step.room).await,
            Kind::CreateRoom => self.create_room(step.user).await.map(drop),
        };
        match result {
            Ok(()) => Ending::Ok,
            // A read has no effect, so its outcome is never unknown.
            Err(failed) if failed.maybe && step.kind.is_write() => Ending::Unknown,
            Err(_) => Ending::Failed,
        }
    }

    /// Gives the current operation up. Its outcome is unknown.
    pub fn give_up(&mut self) {
        if let Some(number) = self.in_flight.take() {
            self.ledger.unknown.insert(number);
        }
    }

    /// Sends a message with a body of `bytes`.
    ///
    /// # Errors
    /// When the message was not acknowledged. The ledger has the outcome, too.
    pub async fn send(&mut self, user: u32, room: u32, bytes: usize) -> Result<(), Failed> {
        let seen_seq = self.world.highest_seen_seq(room);
        let room_id = self.world.rooms[room as usize];
        let id = MessageId {
            client: self.number,
            number: self.ledger.sent,
        };
        if let (Some(deliveries), Some(due)) = (self.world.deliveries.get(), self.due) {
            deliveries.record_send(id, room, due);
        }
        let sent = self.send_to(user, room_id, bytes).await?;
        if let Some(deliveries) = self.world.deliveries.get() {
            deliveries.record_acknowledgement(id);
        }
        self.check_sent(room, seen_seq, &sent)
    }

    /// Sends a message to any room, and records its outcome in the ledger.
    pub async fn send_to(&mut self, user: u32, room_id: u64, bytes: usize) -> Result<Sent, Failed> {
        let id = MessageId {
            client: self.number,
            number: self.ledger.take_number(),
        };
        let author = self.world.users[user as usize];
        let message = NewMessage {
            id,
            room_id,
            content: self.message_json(author, id, bytes),
        };
        self.in_flight = Some(id.number);
        let sent = self.session.send(message, &mut self.tries).await;
        self.in_flight = None;
        match &sent {
            // The message is acknowledged even if the response is wrong, so the audit looks for it.
            Ok(sent) => {
                let receipt = Receipt {
                    room_id: sent.room_id,
                    seq: sent.seq,
                    author,
                    bytes,
                };
                self.ledger.acknowledge(id.client, id.number, receipt);
                self.ledger.last_index = self.ledger.last_index.max(sent.index);
            }
            Err(failed) if failed.maybe => {
                self.ledger.unknown.insert(id.number);
            }
            Err(_) => {}
        }
        sent
    }

    /// Returns the JSON of a new message. Nothing in it needs escaping.
    fn message_json(&self, author: u64, id: MessageId, bytes: usize) -> Bytes {
        let digits = author.checked_ilog10().unwrap_or(0) as usize + 1;
        // `Bytes` takes over a vector without a further allocation only if its length equals its
        // capacity.
        let mut json = Vec::with_capacity(r#"{"author":,"body":""}"#.len() + digits + bytes);
        body::put_field(&mut json, r#"{"author":"#, author);
        json.extend_from_slice(br#","body":""#);
        body::write(&mut json, &self.world.nonce, id, bytes);
        json.extend_from_slice(b"\"}");
        json.into()
    }

    /// Reads a page of a room.
    async fn read(&mut self, step: &Step) -> Result<(), Failed> {
        let Step { user, room, .. } = *step;
        let limit = step.size as usize;
        let room_id = self.world.rooms[room as usize];
        let seen_seq = self.world.highest_seen_seq(room);
        let rooms = self.world.people.rooms_of(user);
        let room_index = rooms.binary_search(&room);
        let room_index = room_index.expect("a user reads rooms that it is a member of");
        let after = if step.latest {
            None
        } else {
            Some(self.world.state(user).read_seqs[room_index])
        };
        let page = Page {
            room_id,
            after,
            limit,
        };
        let seqs = self.session.read(page, &mut self.tries).await?;
        let last = self.check_page(page, seen_seq, &seqs)?;
        self.world.mark_seen(room, last);
        if after.is_some() {
            let mut state = self.world.state(user);
            state.read_seqs[room_index] = state.read_seqs[room_index].max(last);
        }
        Ok(())
    }

    /// Reads the next page of a user's inbox, or all new pages if the client catches up.
    async fn inbox(&mut self, user: u32, limit: usize) -> Result<(), Failed> {
        for _ in 1..MAX_PAGES {
            let is_full = self.inbox_page(user, limit).await?;
            if !is_full || !self.catches_up {
                return Ok(());
            }
            // The next page is not a retry.
            self.tries.attempts -= 1;
        }
        self.inbox_page(user, limit).await.map(drop)
    }

    /// Reads one page of a user's inbox, and returns whether it is full.
    async fn inbox_page(&mut self, user: u32, limit: usize) -> Result<bool, Failed> {
        let user_id = self.world.users[user as usize];
        let world = Arc::clone(&self.world);
        let rooms = world.people.rooms_of(user);
        let seen_seqs: Vec<u64> = rooms
            .iter()
            .map(|room| world.highest_seen_seq(*room))
            .collect();
        let (cursor, last_seqs) = {
            let state = world.state(user);
            (state.cursor.clone(), state.inbox_seqs.clone())
        };
        let reading = self
            .session
            .inbox(user_id, cursor.as_deref(), limit, &mut self.tries);
        let page = reading.await?;
        let mut inbox = InboxChecker {
            world: &world,
            user,
            last_seqs,
        };
        let reaches_end = page.messages.len() < limit;
        let mut arrived = Vec::new();
        if world.checks_consistency() {
            arrived = inbox
                .check_page(&page.messages)
                .map_err(|reason| self.report_violation(reason))?;
            for (room, seen_seq) in rooms.iter().zip(seen_seqs) {
                let room_id = world.rooms[*room as usize];
                let last = inbox.last_seqs.get(&room_id).copied().unwrap_or(0);
                if world.requires_fresh_reads() && reaches_end && last < seen_seq {
                    return Err(self.report_violation(format!(
                        "the inbox of user {user_id} ends with seq {last} of room {room_id}, \
                             but a client had already seen seq {seen_seq}"
                    )));
                }
                world.mark_seen(*room, last);
            }
        }
        let mut state = world.state(user);
        // Polls of a user may overlap. Another one may have returned a part of this page, or more.
        let is_new = |message: &Delivered| {
            let known_seq = state.inbox_seqs.get(&message.room_id);
            known_seq.is_none_or(|known_seq| message.seq > *known_seq)
        };
        let has_news = world.checks_consistency() && page.messages.iter().any(is_new);
        arrived.retain(is_new);
        if has_news || state.cursor == cursor {
            state.cursor = Some(page.cursor);
            state.inbox_seqs = inbox.last_seqs;
        }
        if let Some(deliveries) = world.deliveries.get()
            && deliveries.is_poller(user)
        {
            let ids = arrived.iter().filter_map(|message| message.id);
            deliveries.record_arrival(ids, Instant::now());
        }
        Ok(!reaches_end)
    }

    /// Makes a user a member of a room.
    ///
    /// # Errors
    /// When the join was not acknowledged.
    pub async fn join(&mut self, user: u32, room: u32) -> Result<(), Failed> {
        let user_id = self.world.users[user as usize];
        let room_id = self.world.rooms[room as usize];
        let initial_rooms = self.world.people.rooms_of(user);
        if initial_rooms.binary_search(&room).is_err() {
            let mut state = self.world.state(user);
            // From now on the inbox may have messages of the room, even if this request fails.
            if !state.joined.contains(&room_id) {
                state.joined.push(room_id);
            }
        }
        self.session.join(room_id, user_id, &mut self.tries).await
    }

    /// Creates a room that no other client uses, and returns its id.
    pub async fn create_room(&mut self, user: u32) -> Result<u64, Failed> {
        let name = format!(
            "{}-new-{}-{}",
            self.world.nonce, self.number, self.room_creations
        );
        self.room_creations += 1;
        let creator = self.world.users[user as usize];
        let room_id = self
            .session
            .create_room(name, creator, &mut self.tries)
            .await?;
        self.created.push(room_id);
        Ok(room_id)
    }
}

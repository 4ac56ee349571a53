//! A client: it opens a session and does one operation after another until the run is over.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use telegraft_cluster::chat::{Outcome, QueryError, SessionKey, WriteError};
use telegraft_cluster::http::{Consistency, Refusal};
use telegraft_cluster::raft::{LogIndex, NodeId};
use tokio::time::{Instant, sleep};

use crate::ask::{ask, ask_together};
use crate::operation::{Call, MessageId, Reply, Write};
use crate::plan::ClientPlan;
use crate::rule::Rule;
use crate::world::World;

/// The number of rooms that are created. Messages go to these.
pub(crate) const ROOMS: u64 = 4;
/// How long a client tries to find out the outcome of a write.
const RETRY_TIMEOUT: Duration = Duration::from_secs(8);
/// How long it tries once all faults have ended. By then, everything must have an answer.
const CALM_TIMEOUT: Duration = Duration::from_secs(30);
/// The shortest and the longest pause before a retry.
const RETRY: (Duration, Duration) = (Duration::from_millis(10), Duration::from_millis(150));
/// The limit of a page. Larger pages would find no more errors, and their bodies would dominate the
/// cost of a run.
const PAGE: Range<usize> = 3..30;
/// The number of past writes that a client remembers, to repeat some of them later.
const REMEMBERED: usize = 64;

/// A past write.
#[derive(Clone, Debug)]
struct Past {
    write: Write,
    key: SessionKey,
}

/// A client.
#[derive(Debug)]
pub(crate) struct Client {
    number: usize,
    plan: ClientPlan,
    world: World,
    over: Arc<AtomicBool>,
    rng: StdRng,
    session: Option<u64>,
    next_sequence: u64,
    user: Option<u64>,
    made_room: bool,
    joined: Vec<u64>,
    next_message: u64,
    past: VecDeque<Past>,
    /// The highest log index that the client has seen.
    shown: LogIndex,
    cursor: LogIndex,
    /// The last seq that it has read in each room.
    read: [u64; ROOMS as usize],
    hint: NodeId,
    /// The node that answered its last write.
    last_leader: NodeId,
    /// The node that answered its writes before that. It may not know yet that it leads no more.
    former_leader: NodeId,
    done: u64,
    /// Whether any node has answered the current operation, or may have carried it out.
    answered: bool,
    /// Whether the client has begun anew after `recover`.
    knows_of_recovery: bool,
}

impl Client {
    /// Creates a client. It begins no further operations once `over` is set.
    pub(crate) fn new(plan: ClientPlan, world: World, over: Arc<AtomicBool>) -> Self {
        Client {
            number: plan.number,
            rng: StdRng::seed_from_u64(plan.seed),
            plan,
            world,
            over,
            session: None,
            next_sequence: 1,
            user: None,
            made_room: false,
            joined: Vec::new(),
            next_message: 1,
            past: VecDeque::new(),
            shown: 0,
            cursor: 0,
            read: [0; ROOMS as usize],
            hint: 1,
            last_leader: 1,
            former_leader: 1,
            done: 0,
            answered: false,
            knows_of_recovery: false,
        }
    }

    /// Works until the run is over.
    pub(crate) async fn run(mut self) {
        while !self.over.load(Ordering::Relaxed) {
            if self.is_outdated() {
                self.begin_anew();
            }
            self.answered = false;
            self.step().await;
            self.done += 1;
            if self.answered {
                self.world.judge().operation_done();
            }
            if self.plan.max_operations > 0 && self.done >= self.plan.max_operations {
                return;
            }
            let pause = self.rng.random_range(Duration::ZERO..self.plan.max_pause);
            sleep(pause).await;
        }
    }

    /// Whether the cluster was recovered since the client's ids were given out. Others may get the same ids now.
    fn is_outdated(&self) -> bool {
        !self.knows_of_recovery && self.world.survivor().is_some()
    }

    /// Forgets all that the cluster has told this client.
    fn begin_anew(&mut self) {
        let fresh = Client::new(self.plan.clone(), self.world.clone(), self.over.clone());
        *self = Client {
            rng: StdRng::seed_from_u64(self.rng.random()),
            next_message: self.next_message,
            done: self.done,
            knows_of_recovery: true,
            ..fresh
        };
    }

    async fn step(&mut self) {
        let Some(session) = self.session else {
            return self.register().await;
        };
        let Some(user) = self.user else {
            let name = format!("client {} in {session}", self.number);
            let outcome = self.keyed(Write::User(name)).await;
            if let Some(Outcome::UserCreated { user_id }) = outcome {
                self.user = Some(user_id);
            }
            return;
        };
        let own_room = self.number as u64;
        if own_room <= ROOMS && !self.made_room {
            let name = format!("room {own_room}");
            let outcome = self
                .keyed(Write::Room {
                    name,
                    creator: user,
                })
                .await;
            // If the name is taken, an earlier try succeeded and its answer was lost with the
            // session.
            self.made_room = outcome.is_some();
            return;
        }
        if self.joined.len() < 2 && self.rng.random_bool(0.7) {
            return self.join(user).await;
        }
        match self.rng.random_range(0..100) {
            0..=41 => self.send(user).await,
            42 | 43 => self.send_several(user).await,
            44 | 45 => self.send_turn(user).await,
            46..=51 => self.send_without_key(user).await,
            52..=79 => self.read_page().await,
            80..=88 => self.read_inbox(user).await,
            89 | 90 => self.join(user).await,
            91 | 92 => {
                let name = format!("friend {} of {}", self.done, self.number);
                self.keyed(Write::User(name)).await;
            }
            93..=97 => self.try_again().await,
            98 => {
                // The next operation opens a new session and abandons this one.
                self.session = None;
            }
            _ => self.hedge(user).await,
        }
    }

    fn deadline(&mut self) -> Duration {
        // Some deadlines are longer than the time for which a leader may stop.
        let longest = if self.rng.random_bool(0.2) {
            6_000
        } else {
            3_000
        };
        Duration::from_millis(self.rng.random_range(400..longest))
    }

    fn anyone(&mut self) -> NodeId {
        let drawn = self.rng.random_range(1..=self.world.plan().nodes);
        self.world.survivor().unwrap_or(drawn)
    }

    /// Returns the node to send a write to: the leader, as far as known.
    fn likely_leader(&mut self) -> NodeId {
        if self.rng.random_bool(0.05) {
            return self.anyone();
        }
        self.hint
    }

    /// Updates the likely leader after a reply.
    fn learn(&mut self, from: NodeId, reply: &Reply) {
        use telegraft_cluster::http::Backend as _;
        let known_leader = self.world.serving(from).and_then(|up| up.node.leader());
        self.hint = match (reply, known_leader) {
            (Reply::Refused(Refusal::NotLeader), Some(leader)) => leader.id,
            (Reply::Done(_), _) => from,
            _ => self.anyone(),
        };
        if matches!(reply, Reply::Done(_)) && from != self.last_leader {
            self.former_leader = std::mem::replace(&mut self.last_leader, from);
        }
    }

    async fn ask(&mut self, to: NodeId, call: Call, deadline: Duration) -> Reply {
        let reply = ask(&self.world, self.number, to, call, deadline).await;
        self.answered |= is_operation(&reply);
        reply
    }

    fn message(&mut self) -> MessageId {
        self.next_message += 1;
        MessageId::new(self.number, self.next_message)
    }

    fn next_key(&mut self, session_id: u64) -> SessionKey {
        let sequence = self.next_sequence;
        self.next_sequence += 1;
        SessionKey {
            session_id,
            sequence,
        }
    }

    fn new_send(&mut self, user: u64) -> Write {
        // The client is usually a member of the room.
        let room = if self.joined.is_empty() || self.rng.random_bool(0.03) {
            self.rng.random_range(1..=ROOMS)
        } else {
            self.joined[self.rng.random_range(0..self.joined.len())]
        };
        Write::Send {
            room,
            user,
            id: self.message(),
            bytes: self.rng.random_range(12..200),
        }
    }

    async fn register(&mut self) {
        let to = self.likely_leader();
        let deadline = self.deadline();
        let call = Call::Write {
            write: Write::Register,
            key: None,
        };
        let reply = self.ask(to, call, deadline).await;
        self.learn(to, &reply);
        match reply {
            Reply::Done(Outcome::SessionRegistered { session_id, .. }) => {
                self.session = Some(session_id);
                self.next_sequence = 1;
            }
            _ => self.wait_a_little().await,
        }
    }

    async fn wait_a_little(&mut self) {
        let pause = self.rng.random_range(RETRY.0..RETRY.1);
        sleep(pause).await;
    }

    /// Sends a write with an idempotency key, and retries until it has an answer or the client
    /// gives up.
    async fn keyed(&mut self, write: Write) -> Option<Outcome> {
        let session = self.session?;
        let key = self.next_key(session);
        self.remember(&write, key);
        self.settle(write, key).await
    }

    fn remember(&mut self, write: &Write, key: SessionKey) {
        self.past.push_back(Past {
            write: write.clone(),
            key,
        });
        if self.past.len() > REMEMBERED {
            self.past.pop_front();
        }
    }

    async fn settle(&mut self, write: Write, key: SessionKey) -> Option<Outcome> {
        let begun = Instant::now();
        let soon_enough = self.rng.random_bool(0.1);
        while !self.is_outdated() {
            let to = self.likely_leader();
            let deadline = self.deadline();
            let call = keyed_call(&write, key);
            let reply = self.ask(to, call, deadline).await;
            self.learn(to, &reply);
            match reply {
                Reply::Done(outcome) => return Some(self.settled(key, outcome)),
                reply if reply.is_unknown() && soon_enough => return None,
                _ => {}
            }
            let calm = self.over.load(Ordering::Relaxed);
            if calm && begun.elapsed() > CALM_TIMEOUT {
                let text = format!(
                    "client {} has no answer to {} of {key:?} after {CALM_TIMEOUT:?}, most of \
                     them calm",
                    self.number,
                    keyed_call(&write, key),
                );
                self.world.judge().fail(Rule::Heals.broken(text));
                return None;
            }
            if !calm && begun.elapsed() > RETRY_TIMEOUT {
                return None;
            }
            self.wait_a_little().await;
        }
        None
    }

    fn settled(&mut self, key: SessionKey, outcome: Outcome) -> Outcome {
        match &outcome {
            Outcome::Refused(WriteError::SessionExpired(_))
                if self.session == Some(key.session_id) =>
            {
                self.session = None;
            }
            Outcome::Sent { index, .. } => self.shown = self.shown.max(*index),
            _ => {}
        }
        outcome
    }

    async fn send(&mut self, user: u64) {
        let write = self.new_send(user);
        self.keyed(write).await;
    }

    /// Sends several writes of one session at once, and retries each if necessary.
    async fn send_several(&mut self, user: u64) {
        let Some(session) = self.session else {
            return;
        };
        let mut open = Vec::new();
        for _ in 0..self.rng.random_range(2..=4) {
            let write = self.new_send(user);
            let key = self.next_key(session);
            self.remember(&write, key);
            let call = keyed_call(&write, key);
            let (world, number) = (self.world.clone(), self.number);
            let (to, deadline) = (self.likely_leader(), self.deadline());
            let asking = async move { ask(&world, number, to, call, deadline).await };
            open.push((write, key, tokio::spawn(asking)));
        }
        for (write, key, asking) in open {
            let reply = asking.await;
            self.answered |= reply.as_ref().is_ok_and(is_operation);
            match reply {
                Ok(Reply::Done(outcome)) => {
                    self.settled(key, outcome);
                }
                _ => {
                    self.settle(write, key).await;
                }
            }
        }
    }

    /// Sends several writes of one session in one turn of a socket, and retries each if necessary.
    async fn send_turn(&mut self, user: u64) {
        let Some(session) = self.session else {
            return;
        };
        let mut open = Vec::new();
        for _ in 0..self.rng.random_range(2..=6) {
            let (write, key) = (self.new_send(user), self.next_key(session));
            self.remember(&write, key);
            open.push((write, key));
        }
        let calls = open.iter().map(|(write, key)| keyed_call(write, *key));
        let (to, deadline) = (self.likely_leader(), self.deadline());
        let replies = ask_together(&self.world, self.number, to, calls.collect(), deadline).await;
        for ((write, key), reply) in open.into_iter().zip(replies) {
            self.answered |= is_operation(&reply);
            if let Reply::Done(outcome) = reply {
                self.settled(key, outcome);
            } else {
                self.settle(write, key).await;
            }
        }
    }

    /// Sends the same write to two nodes at once.
    async fn hedge(&mut self, user: u64) {
        let Some(session) = self.session else {
            return;
        };
        let write = self.new_send(user);
        let key = self.next_key(session);
        self.remember(&write, key);
        let call = keyed_call(&write, key);
        let (here, there) = (self.hint, self.anyone());
        let deadline = self.deadline();
        let (first, second) = tokio::join!(
            ask(&self.world, self.number, here, call.clone(), deadline),
            ask(&self.world, self.number, there, call, deadline),
        );
        self.learn(here, &first);
        self.answered |= is_operation(&first) || is_operation(&second);
        for reply in [first, second] {
            if let Reply::Done(outcome) = reply {
                self.settled(key, outcome);
                return;
            }
        }
        self.settle(write, key).await;
    }

    async fn send_without_key(&mut self, user: u64) {
        let write = self.new_send(user);
        for _ in 0..4 {
            let call = Call::Write {
                write: write.clone(),
                key: None,
            };
            let to = self.likely_leader();
            let deadline = self.deadline();
            let reply = self.ask(to, call, deadline).await;
            self.learn(to, &reply);
            // Without a key, a retry might send the message twice.
            if !crate::operation::surely_not_proposed(&reply) {
                return;
            }
            self.wait_a_little().await;
        }
    }

    async fn join(&mut self, user: u64) {
        let room = self.rng.random_range(1..=ROOMS);
        let outcome = self.keyed(Write::Join { room, user }).await;
        if outcome == Some(Outcome::Joined) && !self.joined.contains(&room) {
            self.joined.push(room);
        }
    }

    /// Repeats a past write. It must get the same answer as the first time, or be refused for good.
    async fn try_again(&mut self) {
        if self.past.is_empty() {
            return;
        }
        let at = if self.rng.random_bool(0.5) {
            self.rng.random_range(0..self.past.len())
        } else {
            0
        };
        let Past { write, key } = self.past[at].clone();
        self.settle(write, key).await;
    }

    fn consistency(&mut self) -> Consistency {
        match self.rng.random_range(0..3) {
            0 => Consistency::Linearizable,
            1 => Consistency::Lease,
            _ => Consistency::Local,
        }
    }

    /// Returns the node to read from: the leader, its predecessor, or any node.
    fn reader(&mut self) -> NodeId {
        match self.rng.random_range(0..4) {
            0 | 1 => self.hint,
            2 => self.former_leader,
            _ => self.anyone(),
        }
    }

    async fn read_page(&mut self) {
        let room = self.rng.random_range(1..=ROOMS);
        let consistency = self.consistency();
        let min_index = if self.rng.random_bool(0.25) {
            self.shown
        } else {
            0
        };
        let slot = usize::try_from(room - 1).expect("rooms are few");
        let after = match self.rng.random_range(0..4) {
            0 => 0,
            _ => self.read[slot],
        };
        let limit = self.rng.random_range(PAGE);
        let call = Call::Page {
            room,
            after,
            limit,
            consistency,
            min_index,
        };
        let to = self.reader();
        let deadline = self.deadline();
        let reply = self.ask(to, call, deadline).await;
        match reply {
            Reply::Page { messages, applied } => {
                self.shown = self.shown.max(applied);
                if let Some((last, _)) = messages.last() {
                    self.read[slot] = self.read[slot].max(*last);
                }
            }
            Reply::NotFound {
                error: QueryError::MessagesDropped { first_seq },
                ..
            } => self.read[slot] = self.read[slot].max(first_seq - 1),
            reply => self.learn(to, &reply),
        }
    }

    async fn read_inbox(&mut self, user: u64) {
        let consistency = self.consistency();
        let call = Call::Inbox {
            user,
            after: self.cursor,
            limit: self.rng.random_range(PAGE),
            consistency,
        };
        let to = self.reader();
        let deadline = self.deadline();
        let reply = self.ask(to, call, deadline).await;
        match reply {
            Reply::Inbox {
                cursor, applied, ..
            } => {
                self.shown = self.shown.max(applied);
                self.cursor = cursor;
            }
            Reply::NotFound {
                error: QueryError::InboxDropped { cursor },
                ..
            } => self.cursor = self.cursor.max(cursor),
            reply => self.learn(to, &reply),
        }
    }
}

fn keyed_call(write: &Write, key: SessionKey) -> Call {
    Call::Write {
        write: write.clone(),
        key: Some(key),
    }
}

/// Whether a reply makes a call count as an operation: it is an answer, or its outcome is unknown.
fn is_operation(reply: &Reply) -> bool {
    match reply {
        Reply::Done(_) | Reply::Page { .. } | Reply::Inbox { .. } | Reply::NotFound { .. } => true,
        Reply::Garbled(_) => true,
        reply => reply.is_unknown(),
    }
}

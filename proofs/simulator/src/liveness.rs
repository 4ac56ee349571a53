//! Checks that the cluster serves again while clients still write. A replica that recovers only in silence fails here.
//!
//! Source: faults.md, row 17.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::time::Duration;

use telegraft_cluster::http::{Backend as _, Consistency, Refusal};
use telegraft_cluster::raft::NodeId;
use tokio::time::{Instant, sleep};

use crate::ask::ask;
use crate::operation::{Call, MessageId, Reply, Write};
use crate::rule::{Broken, Rule};
use crate::world::World;

const RULE: Rule = Rule::ServesUnderLoad;

/// The time within which writes must succeed and all members must answer reads.
const SERVES_WITHIN: Duration = Duration::from_secs(10);
/// How many writes must succeed.
const WRITES: u64 = 10;
/// The pause between two writes. With the time of a write, it is well below the 50 ms of the nodes' shortest regular timer.
const WRITE_PAUSE: Duration = Duration::from_millis(10);
/// The interval between two checks.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// The number of the client that makes the calls here.
const LIVENESS_CLIENT: usize = 98;
/// The room of these calls.
const ROOM: u64 = 1;
/// The deadline of these calls.
const DEADLINE: Duration = Duration::from_millis(500);
/// The usual length of a message, in bytes.
const MESSAGE_BYTES: usize = 100;

/// A client that sends one message after another to the leader, and keeps count.
pub(crate) struct Writer {
    message_bytes: Cell<usize>,
    written: Cell<u64>,
    /// Since when no write has failed, and when the last one succeeded.
    streak: Cell<(Instant, Instant)>,
    last_failure: RefCell<Reply>,
}

impl Writer {
    pub(crate) fn new() -> Self {
        Writer {
            message_bytes: Cell::new(MESSAGE_BYTES),
            written: Cell::new(0),
            streak: Cell::new((Instant::now(), Instant::now())),
            last_failure: RefCell::new(Reply::NotThere),
        }
    }

    /// Sets the length of the next messages; none for the usual one.
    pub(crate) fn send_bytes(&self, bytes: Option<usize>) {
        self.message_bytes.set(bytes.unwrap_or(MESSAGE_BYTES));
    }

    /// Lets the streak count from now.
    pub(crate) fn begin_streak(&self) {
        self.streak.set((Instant::now(), Instant::now()));
    }

    /// Returns for how long all writes have succeeded.
    pub(crate) fn streak(&self) -> Duration {
        let (since, last) = self.streak.get();
        last - since
    }

    /// Returns the reply that has ended the last streak.
    pub(crate) fn last_failure(&self) -> Reply {
        self.last_failure.borrow().clone()
    }

    /// Writes until `work` is done.
    pub(crate) async fn during<T>(&self, world: &World, work: impl Future<Output = T>) -> T {
        let is_done = Cell::new(false);
        let working = async {
            let outcome = work.await;
            is_done.set(true);
            outcome
        };
        let writing = async {
            for number in (1..).take_while(|_| !is_done.get()) {
                match self.send(world, number).await {
                    Reply::Done(_) => {
                        self.written.set(self.written.get() + 1);
                        self.streak.set((self.streak.get().0, Instant::now()));
                    }
                    failure => {
                        self.last_failure.replace(failure);
                        self.begin_streak();
                    }
                }
                sleep(WRITE_PAUSE).await;
            }
        };
        tokio::join!(biased; working, writing).0
    }

    async fn send(&self, world: &World, number: u64) -> Reply {
        let Some(leader) = world.judge().leader() else {
            return Reply::Refused(Refusal::NoLeader);
        };
        let member = world.judge().facts(|facts| {
            let room = facts.model.room(ROOM)?;
            room.members.keys().next().copied()
        });
        let write = Write::Send {
            room: ROOM,
            // Without the room, the chat refuses the message. It is an entry of the log all the same.
            user: member.unwrap_or(1),
            id: MessageId::new(LIVENESS_CLIENT, number),
            bytes: self.message_bytes.get(),
        };
        let call = Call::Write { write, key: None };
        ask(world, LIVENESS_CLIENT, leader, call, DEADLINE).await
    }
}

/// Waits until writes succeed and every member serves.
pub(crate) async fn all_serve(world: &World, writer: &Writer) -> Result<(), Broken> {
    let (begun, before) = (Instant::now(), writer.written.get());
    let mut served = BTreeSet::new();
    loop {
        sleep(CHECK_INTERVAL).await;
        let mut lacking = Vec::new();
        for id in world.members() {
            if !served.contains(&id) {
                match serves(world, id).await {
                    Ok(()) => drop(served.insert(id)),
                    Err(why) => lacking.push(format!("node {id} {why}")),
                }
            }
        }
        let writes = writer.written.get() - before;
        if writes < WRITES {
            lacking.push(format!("only {writes} writes have succeeded"));
        }
        if lacking.is_empty() {
            return Ok(());
        }
        let limit = world.plan().timeouts.stretch(SERVES_WITHIN);
        if begun.elapsed() > limit || world.judge().violation().is_some() {
            let lacking = lacking.join("; ");
            return Err(RULE.broken(format!("{limit:?} after the last fault, {lacking}")));
        }
    }
}

/// Checks that a node is ready and answers a read. The error says what it does instead.
async fn serves(world: &World, id: NodeId) -> Result<(), String> {
    let up = world.up(id).ok_or("is down")?;
    let ready = up.node.ready();
    ready.map_err(|why| format!("is not ready: {why}"))?;
    let call = Call::Page {
        room: ROOM,
        after: 0,
        limit: 3,
        consistency: Consistency::Linearizable,
        min_index: 0,
    };
    let reply = ask(world, LIVENESS_CLIENT, id, call, DEADLINE).await;
    match reply.applied() {
        Some(_) => Ok(()),
        None => Err(format!("answers a read with: {reply}")),
    }
}

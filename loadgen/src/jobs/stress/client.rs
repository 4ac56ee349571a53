//! A client of a stress run. It has one operation open at a time, and records each in the history:
//! its invocation before the request is sent, and its completion after the response.
//!
//! A process in the history ends with an operation whose outcome is unknown. The client then goes
//! on as a new process.

mod late_retries;
mod probe;
mod reads;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use telegraft_formats::systems::Promise;
use telegraft_formats::workload::bounds::MIN_BODY_BYTES;
use telegraft_formats::workload::{Kind, Transport};
use telegraft_generator::body::MessageId;
use telegraft_generator::driver::telegraft::call::{Caller, Keys, Request, key};
use telegraft_generator::driver::telegraft::routes::ReplicaIndex;
use telegraft_generator::driver::{Failed, Limits, Retry, Tries, Trouble};
use telegraft_generator::engine::client::Ending;
use telegraft_generator::engine::recorder::Times;
use telegraft_generator::plan::draw::Draws;
use telegraft_history::{Completion, Op};
use tokio::time::{Instant, sleep};

use self::late_retries::Acknowledged;
pub(super) use self::probe::{PROBE_LIMITS, Probe};
use super::pages;
use super::single_attempt_limits;
use super::successes::Acknowledgement;
use super::world::{Room, StressWorld};
use crate::hosts::lock;

/// The random stream of the clients' choices.
const STREAM: u64 = 0xc11e;
/// The longest pause between two operations of a client; the mean is half of it. With 30 clients,
/// about 500 operations begin in a second. That is enough for every kind of race, and the history
/// of a long run is still small enough to be checked.
const MAX_THINK: Duration = Duration::from_millis(100);
/// The percentage of writes that repeat an old write. That write is seconds old, so another replica
/// may lead by now.
const REPEATED_PERCENT: u64 = 5;
/// The largest deduplication window that a client skips past. The bound keeps sequence numbers
/// small enough for a server in any programming language.
const MAX_SKIPPED: u64 = 1 << 16;
/// The largest page size in a read of a room. An inbox's page may be twice as large.
const MAX_PAGE_SIZE: u64 = 40;
/// The longest body of a usual message in addition to [`MIN_BODY_BYTES`], in bytes. Short bodies
/// keep the replicas' logs small.
const MAX_PADDING_BYTES: usize = 200;
/// The size of a typical body, in bytes.
pub(super) const TYPICAL_BYTES: usize = MIN_BODY_BYTES + MAX_PADDING_BYTES / 2;
/// The size of a body that fills disks, in bytes.
pub(super) const BALLAST_BYTES: usize = 32 << 10;

/// The timeouts of a normal write. It may have to wait for an election and a server's own deadline.
const WRITE_LIMITS: Limits = Limits {
    operation: Duration::from_secs(8),
    attempt: Duration::from_millis(2_500),
};
/// The timeouts of a write that is retried while earlier attempts are still in flight.
const STORM_LIMITS: Limits = Limits {
    operation: Duration::from_secs(4),
    attempt: Duration::from_millis(25),
};
/// The timeouts of a write that the client gives up before an election could end.
const IMPATIENT_LIMITS: Limits = single_attempt_limits(Duration::from_millis(250));
/// The timeouts of a read.
const READ_LIMITS: Limits = single_attempt_limits(Duration::from_secs(3));
/// The timeouts of a write that is sent once. They are longer than a server's own deadline, because
/// a server's response says more than a timeout.
const SINGLE_ATTEMPT_LIMITS: Limits = single_attempt_limits(Duration::from_secs(6));

/// How a write is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SendMode {
    /// With an idempotency key and retries. Without a session it has no key, and only a refusal is
    /// followed by another try, with a new message.
    Retried,
    /// With a key and a retry every few milliseconds.
    Storm,
    /// With a key, and given up soon, so that its outcome is often unknown.
    Impatient,
    /// Without a key, once.
    Unkeyed,
    /// Without a key, once, and given up soon.
    Probe,
    /// With an unused key of this sequence number, which is below the session's window. The cluster
    /// must refuse it.
    BelowWindow(u64),
}

impl SendMode {
    fn limits(self) -> Limits {
        match self {
            SendMode::Retried | SendMode::BelowWindow(_) => WRITE_LIMITS,
            SendMode::Storm => STORM_LIMITS,
            SendMode::Impatient => IMPATIENT_LIMITS,
            SendMode::Unkeyed => SINGLE_ATTEMPT_LIMITS,
            SendMode::Probe => PROBE_LIMITS,
        }
    }
}

/// A message whose send has begun in the history.
struct OpenSend {
    op: Op,
    body: Bytes,
    began: Instant,
}

/// A client of a stress run.
#[derive(Debug)]
pub(super) struct StressClient {
    world: Arc<StressWorld>,
    /// The client's number, unique in the run.
    number: u32,
    /// The client's current process in the history.
    process: u64,
    caller: Caller,
    draws: Draws,
    /// Its session, if the system has sessions.
    session: Option<Keys>,
    /// The sequence number of its next write with a key.
    sequence: u64,
    /// A sequence number that was skipped, and that is below the session's window by now.
    skipped: Option<u64>,
    /// An acknowledged write that the client will repeat.
    acknowledged: Option<Acknowledged>,
    /// The number of messages that it began to send.
    messages: u32,
    /// The cursors of inboxes, by user id.
    cursors: BTreeMap<u64, u64>,
    /// The room of its last write, and the write's log index.
    written: Option<(usize, u64)>,
    is_probe: bool,
}

impl StressClient {
    /// Creates a client. Every second one uses a WebSocket, if the system has them.
    pub(super) fn new(
        world: Arc<StressWorld>,
        number: u32,
        mut caller: Caller,
        session: Option<Keys>,
    ) -> Self {
        if number % 2 == 1 && world.promises.has(Promise::Socket) {
            caller.transport = Transport::WebSocket;
        }
        StressClient {
            draws: Draws::new(world.seed, STREAM, u64::from(number)),
            process: world.journal.process(),
            caller,
            world,
            number,
            session,
            sequence: 1,
            skipped: None,
            acknowledged: None,
            messages: 0,
            cursors: BTreeMap::new(),
            written: None,
            is_probe: false,
        }
    }

    /// Does operations until the load is over.
    pub(super) async fn run(mut self) {
        loop {
            let think = self.think_time();
            let mut is_write_burst = false;
            tokio::select! {
                () = sleep(think) => {}
                () = self.world.live.wait_for_write_burst() => is_write_burst = true,
                () = self.world.stop.stopped() => {}
            }
            if self.world.is_over() {
                return;
            }
            match self.draws.below(100) {
                0..50 if self.world.live.take_large_message() => self.send_ballast().await,
                _ if is_write_burst => self.send().await,
                0..45 => self.send().await,
                45..80 => self.read().await,
                _ if !self.world.promises.has(Promise::Inbox) => self.read().await,
                _ => self.inbox().await,
            }
        }
    }

    /// Draws the pause before an operation.
    fn think_time(&mut self) -> Duration {
        let micros = u64::try_from(MAX_THINK.as_micros()).unwrap_or(u64::MAX);
        Duration::from_micros(self.draws.below(micros))
    }

    /// Draws a user and one of its rooms. Returns the room's index and the user's id.
    fn room_and_author(&mut self) -> (usize, u64) {
        let user = &self.world.users[self.draws.place(self.world.users.len())];
        (user.rooms[self.draws.place(user.rooms.len())], user.id)
    }

    /// Sends a large message to the ballast room, to fill the disks.
    async fn send_ballast(&mut self) {
        let world = Arc::clone(&self.world);
        self.write(
            None,
            &world.ballast_room,
            world.ballast_author,
            BALLAST_BYTES,
            SendMode::Retried,
        )
        .await;
    }

    /// Sends a message in a random way, or repeats an old one.
    async fn send(&mut self) {
        if self.draws.below(100) < REPEATED_PERCENT
            && let Some(original) = self.acknowledged.take()
        {
            return self.repeat(&original).await;
        }
        let world = Arc::clone(&self.world);
        let (room_index, author) = self.room_and_author();
        let bytes = MIN_BODY_BYTES + self.draws.place(MAX_PADDING_BYTES);
        let window = self.session.and_then(|session| session.window);
        let mode = match (self.skipped.take(), self.draws.below(100), window) {
            (Some(sequence), ..) => SendMode::BelowWindow(sequence),
            (None, 0..20, _) => SendMode::Unkeyed,
            (None, 20..32, _) if self.session.is_some() => SendMode::Storm,
            (None, 32..40, _) => SendMode::Impatient,
            (None, 40..43, Some(window @ ..=MAX_SKIPPED)) => {
                // The next write moves the session's window past the skipped number.
                self.skipped = Some(self.sequence);
                self.sequence += window + 1;
                SendMode::Retried
            }
            _ => SendMode::Retried,
        };
        let sent = self
            .write(
                Some(room_index),
                &world.rooms[room_index],
                author,
                bytes,
                mode,
            )
            .await;
        if !sent {
            // The window may not have moved.
            self.skipped = None;
        }
    }

    /// Sends a message. Returns whether it was acknowledged.
    async fn write(
        &mut self,
        room_index: Option<usize>,
        room: &Room,
        author: u64,
        bytes: usize,
        mode: SendMode,
    ) -> bool {
        let world = Arc::clone(&self.world);
        let journal = &world.journal;
        let sequence = match mode {
            _ if self.session.is_none() => None,
            SendMode::Unkeyed | SendMode::Probe => None,
            SendMode::BelowWindow(sequence) => Some(sequence),
            SendMode::Retried | SendMode::Storm | SendMode::Impatient => {
                self.sequence += 1;
                Some(self.sequence - 1)
            }
        };
        let session_key = sequence.map(|sequence| key(self.session_id(), sequence));
        let mut retry = Retry::new(mode.limits().extended(self.caller.routes.margin));
        let mut tries = Tries::default();
        let began = Instant::now();
        let mut replica_index = self.next_replica();
        let mut send = self.open_send(room, author, bytes);
        let answer = loop {
            let request = Request::send(room.id, send.body.clone(), session_key);
            let refusal = tokio::select! {
                biased;
                answer = self.caller.attempt(&request, replica_index, &retry, &mut tries) => match answer {
                    Ok(answer) => break Some(Ok(answer)),
                    Err(refusal) => refusal,
                },
                () = world.stop.stopped() => break None,
            };
            // This also keeps the next operation away from a leader that has failed.
            let routes = &self.caller.routes;
            let next = routes.after_failure(replica_index, refusal.names_leader);
            let trouble = refusal.failed.trouble;
            let retry_may_duplicate = refusal.failed.maybe && sequence.is_none();
            if matches!(mode, SendMode::Unkeyed | SendMode::Probe) || retry_may_duplicate {
                break Some(Err(refusal.failed));
            }
            if let Err(failed) = retry.pause(refusal.failed).await {
                break Some(Err(failed));
            }
            if sequence.is_none() {
                // The next try has a new message. If the refused one appears, the history then
                // shows the refusal as the cause, and no duplicate.
                let replica = replica_index as u64 + 1;
                journal.complete_send(
                    self.process,
                    &send.op,
                    &Completion::Fail,
                    replica,
                    Some(trouble),
                );
                send = self.open_send(room, author, bytes);
            }
            replica_index = next;
        };
        // There is no answer if the run was stopped.
        let sent = answer
            .as_ref()
            .map(|result| pages::sent(result, room.id, &world.live));
        let completion = sent.unwrap_or(Completion::Unknown);
        let failed = answer.as_ref().and_then(|result| result.as_ref().err());
        if let Some(failed) = failed {
            self.judge_refusal(&send.op, failed, mode);
        }
        let replica = replica_index as u64 + 1;
        let trouble = failed.map(|failed| failed.trouble);
        journal.complete_send(self.process, &send.op, &completion, replica, trouble);
        // The cluster must reject this write, so the rejection is no failed operation.
        let is_rightly_rejected = matches!(
            (mode, trouble),
            (SendMode::BelowWindow(_), Some(Trouble::Status(409)))
        );
        if !(is_rightly_rejected && matches!(completion, Completion::Fail)) {
            self.count(Kind::Send, &completion, began, &tries);
        }
        let (Completion::Sent { seq, log_index, .. }, Op::Send { id, .. }) = (completion, &send.op)
        else {
            return false;
        };
        if let SendMode::BelowWindow(sequence) = mode {
            let session = self.session_id();
            world.live.add_violation(|| {
                format!(
                    "session {session} accepted the write {sequence}, which is below its deduplication window"
                )
            });
        }
        room.learn(seq);
        if let Some(room_index) = room_index {
            self.written = Some((room_index, log_index));
        }
        let acknowledgement = Acknowledgement {
            began: send.began,
            room: room.id,
            seq,
        };
        world.live.successes().note_send(replica, acknowledgement);
        // If two acknowledgements share a seq, the history checker reports it.
        room.note(seq, id);
        if let (Some(sequence), Some(Ok(answer)), Some(_)) = (sequence, answer, room_index) {
            // Keep the first acknowledged write until it is repeated, so that it is old by then.
            self.acknowledged.get_or_insert(Acknowledged {
                sequence,
                room_id: room.id,
                body: send.body,
                answer,
            });
        }
        true
    }

    /// Makes the client's next message, and writes into the history that its send begins.
    fn open_send(&mut self, room: &Room, author: u64, bytes: usize) -> OpenSend {
        let nonce = &self.world.nonce;
        let message = MessageId {
            client: self.number,
            number: self.messages,
        };
        self.messages += 1;
        let (op, body) = pages::send(nonce, message, room.id, author, bytes);
        self.world.journal.invoke(self.process, &op);
        OpenSend {
            op,
            body,
            began: Instant::now(),
        }
    }

    /// Notes a refusal that no replica may give: the room, the user and the session exist.
    fn judge_refusal(&self, op: &Op, failed: &Failed, mode: SendMode) {
        let Trouble::Status(status) = failed.trouble else {
            return;
        };
        let live = &self.world.live;
        match (status, mode) {
            (409, SendMode::BelowWindow(_)) => {
                live.below_window.fetch_add(1, Ordering::Relaxed);
            }
            (408 | 500.., _) => {}
            _ => live.add_violation(|| format!("{op:?} was rejected: {failed}")),
        }
    }

    /// Records the outcome of an operation in the measurements. After an unknown one, the client is
    /// a new process.
    fn count(&mut self, kind: Kind, completion: &Completion, began: Instant, tries: &Tries) {
        let world = &self.world;
        let done = Instant::now();
        let (outcome, counter) = match completion {
            Completion::Fail => (Ending::Failed, None),
            Completion::Unknown => (Ending::Unknown, Some(&world.live.unknown)),
            _ => (Ending::Ok, Some(&world.live.ok)),
        };
        if outcome == Ending::Unknown {
            self.process = world.journal.process();
        }
        if tries.troubles.last() == Some(&Trouble::Timeout) {
            world.live.successes().last_timeout = Some(done);
        }
        if self.is_probe {
            return;
        }
        if let Some(counter) = counter {
            counter.fetch_add(1, Ordering::Relaxed);
        }
        let retries = tries.attempts.saturating_sub(1);
        world.live.retries.fetch_add(retries, Ordering::Relaxed);
        let times = Times {
            due: began,
            taken: began,
            done,
        };
        lock(&world.recorder).record(kind, times, outcome, tries);
    }

    fn session_id(&self) -> u64 {
        self.session.expect("only a session has keys").session
    }

    /// Returns the replica for the next operation.
    fn next_replica(&mut self) -> ReplicaIndex {
        let caller = &mut self.caller;
        let replica_index = caller.routes.first(caller.client, caller.operations);
        caller.operations += 1;
        replica_index
    }
}

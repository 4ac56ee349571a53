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

use self::late_retries::AcknowledgedWrite;
pub(super) use self::probe::{PROBE_LIMITS, Probe};
use super::pages;
use super::single_attempt_limits;
use super::successes::Acknowledgement;
use super::world::{Room, StressWorld};
use crate::threads::lock;

/// The random stream of the clients' choices.
const RNG_STREAM: u64 = 0xc11e;
/// The longest pause between two operations of a client; the mean is half of it. With 30 clients,
/// about 500 operations begin in a second. That is enough for every kind of race, and the history
/// of a long run is still small enough to be checked.
const MAX_THINK_TIME: Duration = Duration::from_millis(100);
/// The percentage of writes that repeat an old write. That write is seconds old, so another replica
/// may lead by now.
const REPEATED_PERCENT: u64 = 5;
/// The largest deduplication window that a client skips past. The bound keeps sequence numbers
/// small enough for a server in any programming language.
const MAX_SKIPPED_WINDOW: u64 = 1 << 16;
/// The largest page size in a read of a room. An inbox's page may be twice as large.
const MAX_PAGE_SIZE: u64 = 40;
/// The longest body of an ordinary message in addition to [`MIN_BODY_BYTES`], in bytes. Short
/// bodies keep the replicas' logs small.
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
const RETRY_STORM_LIMITS: Limits = Limits {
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
    RetryStorm,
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
            SendMode::RetryStorm => RETRY_STORM_LIMITS,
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

/// A send after its last attempt.
struct FinishedSend {
    /// The message of the last attempt.
    send: OpenSend,
    /// The id of the replica that got the last attempt.
    replica: u64,
    /// `None` if the run was stopped first.
    response: Option<Result<Bytes, Failed>>,
    /// When the first attempt began.
    began: Instant,
    tries: Tries,
}

/// The result of an acknowledged write.
struct Receipt {
    log_index: u64,
    /// Only a write with an idempotency key can be repeated.
    repeatable: Option<AcknowledgedWrite>,
}

/// A client's last acknowledged write, for read-your-writes checks.
#[derive(Clone, Copy, Debug)]
struct LastWrite {
    room_index: usize,
    log_index: u64,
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
    next_sequence: u64,
    /// A sequence number that was skipped, and that is below the session's window by now.
    skipped_sequence: Option<u64>,
    /// An acknowledged write that the client will repeat.
    write_to_repeat: Option<AcknowledgedWrite>,
    /// The number of messages that it began to send.
    message_count: u32,
    /// The cursors of inboxes, by user id.
    cursors: BTreeMap<u64, u64>,
    last_write: Option<LastWrite>,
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
            draws: Draws::new(world.seed, RNG_STREAM, u64::from(number)),
            process: world.journal.new_process(),
            caller,
            world,
            number,
            session,
            next_sequence: 1,
            skipped_sequence: None,
            write_to_repeat: None,
            message_count: 0,
            cursors: BTreeMap::new(),
            last_write: None,
            is_probe: false,
        }
    }

    /// Does operations until the load is over.
    pub(super) async fn run(mut self) {
        loop {
            let think_time = self.think_time();
            let mut is_write_burst = false;
            tokio::select! {
                () = sleep(think_time) => {}
                () = self.world.live.wait_for_write_burst() => is_write_burst = true,
                () = self.world.stop.stopped() => {}
            }
            if self.world.is_over() {
                return;
            }
            self.run_operation(is_write_burst).await;
        }
    }

    /// Runs a random operation: 45 % sends, 35 % room reads and 20 % inbox reads. While a disk is
    /// being filled, half of the operations send ballast. A write burst has no reads.
    async fn run_operation(&mut self, is_write_burst: bool) {
        let percent = self.draws.below(100);
        if percent < 50 && self.world.live.take_ballast_message() {
            self.send_ballast().await;
        } else if is_write_burst || percent < 45 {
            self.send().await;
        } else if percent < 80 || !self.world.promises.has(Promise::Inbox) {
            self.read().await;
        } else {
            self.read_inbox().await;
        }
    }

    /// Draws the pause before an operation.
    fn think_time(&mut self) -> Duration {
        let micros = u64::try_from(MAX_THINK_TIME.as_micros()).unwrap_or(u64::MAX);
        Duration::from_micros(self.draws.below(micros))
    }

    /// Draws a user and one of its rooms. Returns the room's index and the user's id.
    fn draw_room_and_author(&mut self) -> (usize, u64) {
        let user = &self.world.users[self.draws.index_below(self.world.users.len())];
        (
            user.rooms[self.draws.index_below(user.rooms.len())],
            user.id,
        )
    }

    /// Sends a large message to the ballast room, to fill the disks.
    async fn send_ballast(&mut self) {
        let world = Arc::clone(&self.world);
        self.write(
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
            && let Some(original) = self.write_to_repeat.take()
        {
            return self.repeat(&original).await;
        }
        let world = Arc::clone(&self.world);
        let (room_index, author) = self.draw_room_and_author();
        let padding_bytes = self.draws.index_below(MAX_PADDING_BYTES);
        let bytes = MIN_BODY_BYTES + padding_bytes;
        let mode = self.next_send_mode();
        let room = &world.rooms[room_index];
        let Some(receipt) = self.write(room, author, bytes, mode).await else {
            // The deduplication window may not have moved past the skipped number.
            self.skipped_sequence = None;
            return;
        };
        self.last_write = Some(LastWrite {
            room_index,
            log_index: receipt.log_index,
        });
        // Keep the first acknowledged write until it is repeated, so that it is old by then.
        if self.write_to_repeat.is_none() {
            self.write_to_repeat = receipt.repeatable;
        }
    }

    /// Draws how to send the next message. A sequence number that the last send skipped is used
    /// now.
    fn next_send_mode(&mut self) -> SendMode {
        let percent = self.draws.below(100);
        if let Some(sequence) = self.skipped_sequence.take() {
            return SendMode::BelowWindow(sequence);
        }
        match percent {
            0..20 => SendMode::Unkeyed,
            20..32 if self.session.is_some() => SendMode::RetryStorm,
            32..40 => SendMode::Impatient,
            40..43 => {
                self.skip_deduplication_window();
                SendMode::Retried
            }
            _ => SendMode::Retried,
        }
    }

    /// Skips so many sequence numbers that the next write moves the session's deduplication window
    /// past the first of them.
    fn skip_deduplication_window(&mut self) {
        if let Some(session) = self.session
            && let Some(window) = session.window
            && window <= MAX_SKIPPED_WINDOW
        {
            self.skipped_sequence = Some(self.next_sequence);
            self.next_sequence += window + 1;
        }
    }

    /// Takes the sequence number for a write's idempotency key, if the write has a key.
    fn take_sequence(&mut self, mode: SendMode) -> Option<u64> {
        match mode {
            SendMode::BelowWindow(sequence) => Some(sequence),
            SendMode::Retried | SendMode::RetryStorm | SendMode::Impatient
                if self.session.is_some() =>
            {
                self.next_sequence += 1;
                Some(self.next_sequence - 1)
            }
            _ => None,
        }
    }

    /// Sends a message, and records the outcome. Returns a receipt if it was acknowledged.
    async fn write(
        &mut self,
        room: &Room,
        author: u64,
        bytes: usize,
        mode: SendMode,
    ) -> Option<Receipt> {
        let sequence = self.take_sequence(mode);
        let finished = self
            .send_with_retries(room, author, bytes, mode, sequence)
            .await;
        let completion = self.complete_send(&finished, room, mode);
        let Completion::Sent { seq, log_index, .. } = completion else {
            return None;
        };
        if let SendMode::BelowWindow(sequence) = mode {
            let session = self.session_id();
            self.world.live.add_violation(|| {
                format!(
                    "session {session} accepted the write {sequence}, which is below its deduplication window"
                )
            });
        }
        self.publish_acknowledgement(&finished, room, seq);
        let repeatable = match (sequence, finished.response) {
            (Some(sequence), Some(Ok(response))) => Some(AcknowledgedWrite {
                sequence,
                room_id: room.id,
                body: finished.send.body,
                response,
            }),
            _ => None,
        };
        Some(Receipt {
            log_index,
            repeatable,
        })
    }

    /// Attempts a send as often as `mode` allows. The caller must complete it in the history.
    async fn send_with_retries(
        &mut self,
        room: &Room,
        author: u64,
        bytes: usize,
        mode: SendMode,
        sequence: Option<u64>,
    ) -> FinishedSend {
        let world = Arc::clone(&self.world);
        let session_key = sequence.map(|sequence| key(self.session_id(), sequence));
        let has_key = sequence.is_some();
        let mut retry = Retry::new(mode.limits().extended(self.caller.routes.margin));
        let mut tries = Tries::default();
        let began = Instant::now();
        let mut replica_index = self.next_replica();
        let mut send = self.open_send(room, author, bytes);
        let response = loop {
            let request = Request::send(room.id, send.body.clone(), session_key);
            let result = tokio::select! {
                biased;
                result = self.caller.attempt(&request, replica_index, &retry, &mut tries) => result,
                () = world.stop.stopped() => break None,
            };
            let attempt = match result {
                Ok(response) => break Some(Ok(response)),
                Err(attempt) => attempt,
            };
            // Update the routes even without a retry, so that the next operation avoids a failed
            // leader.
            let routes = &self.caller.routes;
            let next_replica = routes.after_failure(replica_index, attempt.names_leader);
            let error_kind = attempt.failed.trouble;
            let may_have_applied = attempt.failed.maybe;
            let retry_may_duplicate = may_have_applied && !has_key;
            if matches!(mode, SendMode::Unkeyed | SendMode::Probe) || retry_may_duplicate {
                break Some(Err(attempt.failed));
            }
            if let Err(failed) = attempt.pause(&mut retry).await {
                break Some(Err(failed));
            }
            if !has_key {
                // Retry with a new message. If the cluster has applied the rejected message after
                // all, the history checker then reports the false rejection, and not a duplicate.
                let replica = replica_index as u64 + 1;
                world.journal.complete_send(
                    self.process,
                    &send.op,
                    &Completion::Fail,
                    replica,
                    Some(error_kind),
                );
                send = self.open_send(room, author, bytes);
            }
            replica_index = next_replica;
        };
        FinishedSend {
            send,
            replica: replica_index as u64 + 1,
            response,
            began,
            tries,
        }
    }

    /// Records the outcome of a send in the history and in the measurements.
    fn complete_send(
        &mut self,
        finished: &FinishedSend,
        room: &Room,
        mode: SendMode,
    ) -> Completion {
        let op = &finished.send.op;
        let completion = match &finished.response {
            Some(response) => pages::send_completion(response, room.id, &self.world.live),
            None => Completion::Unknown,
        };
        let mut error_kind = None;
        if let Some(Err(failed)) = &finished.response {
            self.check_error_status(op, failed, mode);
            error_kind = Some(failed.trouble);
        }
        let journal = &self.world.journal;
        journal.complete_send(self.process, op, &completion, finished.replica, error_kind);
        // The cluster must reject a write below the window, so that is not measured as a failure.
        let is_expected_rejection = matches!(mode, SendMode::BelowWindow(_))
            && error_kind == Some(Trouble::Status(409))
            && completion == Completion::Fail;
        if !is_expected_rejection {
            self.record_outcome(Kind::Send, &completion, finished.began, &finished.tries);
        }
        completion
    }

    /// Tells the other clients, the listeners and the nemesis that a message has got `seq`.
    fn publish_acknowledgement(&self, finished: &FinishedSend, room: &Room, seq: u64) {
        room.raise_highest_seq(seq);
        let acknowledgement = Acknowledgement {
            began: finished.send.began,
            room: room.id,
            seq,
        };
        let live = &self.world.live;
        live.successes()
            .record_send(finished.replica, acknowledgement);
        if let Op::Send { id, .. } = &finished.send.op {
            // If two acknowledgements share a seq, the history checker reports it.
            room.record_message_id(seq, id);
        }
    }

    /// Makes the client's next message, and writes into the history that its send begins.
    fn open_send(&mut self, room: &Room, author: u64, bytes: usize) -> OpenSend {
        let nonce = &self.world.nonce;
        let message = MessageId {
            client: self.number,
            number: self.message_count,
        };
        self.message_count += 1;
        let (op, body) = pages::build_send(nonce, message, room.id, author, bytes);
        self.world.journal.invoke(self.process, &op);
        OpenSend {
            op,
            body,
            began: Instant::now(),
        }
    }

    /// Records an unexpected client error as a violation: the room, the user and the session exist.
    fn check_error_status(&self, op: &Op, failed: &Failed, mode: SendMode) {
        let Trouble::Status(status) = failed.trouble else {
            return;
        };
        let live = &self.world.live;
        match (status, mode) {
            (409, SendMode::BelowWindow(_)) => {
                live.rejected_below_window.fetch_add(1, Ordering::Relaxed);
            }
            (408 | 500.., _) => {}
            _ => live.add_violation(|| format!("{op:?} was rejected: {failed}")),
        }
    }

    /// Records the outcome of an operation in the measurements. After an unknown one, the client is
    /// a new process.
    fn record_outcome(
        &mut self,
        kind: Kind,
        completion: &Completion,
        began: Instant,
        tries: &Tries,
    ) {
        let world = &self.world;
        let done = Instant::now();
        let (outcome, counter) = match completion {
            Completion::Fail => (Ending::Failed, None),
            Completion::Unknown => (Ending::Unknown, Some(&world.live.unknown)),
            _ => (Ending::Ok, Some(&world.live.ok)),
        };
        if outcome == Ending::Unknown {
            self.process = world.journal.new_process();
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

//! The applier owns the chat. It applies committed entries, and answers writes and reads.

mod bodies;
mod checkpoint;
mod listeners;
mod requests;

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::{mpsc, watch};
use tokio::task::consume_budget;
use tokio::time::{MissedTickBehavior, interval};

use super::mailboxes::Compared;
use super::mailboxes::applier::{ApplierRequest, CommittedWrite, Listener, ReadyRead, Work};
use super::settings::Limits;
use super::shared::context::Context;
use super::shared::health::ReadFor;
use super::shared::metrics::{gauge_value, observe_writes};
use super::shared::state::{Applied, Phase};
use crate::chat::{Chat, Digest, Image, Outcome};
use crate::codec::DecodeError;
use crate::http::{Refusal, WriteResult};
use crate::log::{LogError, LogReader};
use crate::raft::{Entry, LogIndex, NodeId, Term};
use crate::time::Time;
use bodies::Bodies;
use checkpoint::LONGEST_DISTANCE_FACTOR;
use listeners::{Listeners, SWEEP_INTERVAL};

/// How many entries to apply before other tasks of this thread may run.
const APPLY_CHUNK: usize = 256;
/// How much of the log to read at once during a replay, in bytes.
const REPLAY_CHUNK_BYTES: usize = 1 << 20;
/// How long to wait before reading again an entry that is committed but not durable here yet.
const REPLAY_RETRY: Duration = Duration::from_millis(5);
/// With retention, a checkpoint is due once the new messages reach the retention limit divided by this number. More
/// messages can be dropped only after a checkpoint.
const RETENTION_DIVISOR: u64 = 4;
/// How often to check whether the log has caught up with a checkpoint from the leader.
const LOG_CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// The clients that wait for the entries of one [`Work`] message.
struct Writes {
    /// The unanswered writes, in the order of their indexes.
    open: VecDeque<CommittedWrite>,
    /// The results collected so far for the first write in `open`.
    results: Vec<WriteResult>,
}

/// The applier.
#[derive(Debug)]
pub(crate) struct Applier {
    chat: Chat,
    bodies: Bodies,
    reader: LogReader,
    /// Reads that wait until an entry is applied, in the order of these entries.
    waiting: BTreeMap<(LogIndex, u64), ReadyRead>,
    next_waiting: u64,
    listeners: Listeners,
    /// The newest digest of each follower at an index that is not applied here yet.
    reports: BTreeMap<NodeId, (LogIndex, Digest)>,
    /// The minimum amount of work between two checkpoints, with few and with many remembered outcomes. Each entry adds 1 to the
    /// work, and 1 more for each KiB of its size.
    checkpoint_distance: (u64, u64),
    since_checkpoint: u64,
    /// With this many bytes of new entries, a checkpoint is due too.
    checkpoint_bytes: u64,
    bytes_since_checkpoint: u64,
    /// Whether this replica has applied what was committed when it started. Before that, reads wait.
    up_to_date: bool,
    /// The checkpoint's last entry, while the log lacks it. Reads wait until the log has it, and so all texts of the messages.
    needs: Option<(LogIndex, Term)>,
    channels: Channels,
    context: Context,
}

/// The applier's channels to and from the rest of the node.
#[derive(Debug)]
pub(crate) struct Channels {
    pub(crate) work: mpsc::Receiver<Work>,
    pub(crate) requests: mpsc::Receiver<ApplierRequest>,
    /// The most `requests` to take at one wake-up.
    pub(crate) batch: usize,
    /// The reads of subscriptions. Thousands may come at once, and must not fill the channel of other reads.
    pub(crate) listeners: mpsc::Receiver<Listener>,
    pub(crate) applied: watch::Sender<Applied>,
    /// How the followers' digests compare. The consensus actor decides who has diverged.
    pub(crate) compared: mpsc::Sender<(NodeId, Compared)>,
    /// States for checkpoints.
    pub(crate) images: mpsc::Sender<Image>,
}

impl Applier {
    /// Creates an applier that continues from `chat`. If the log does not reach that state yet, `needs` is its last entry.
    pub(crate) fn new(
        context: Context,
        chat: Chat,
        needs: Option<(LogIndex, Term)>,
        reader: LogReader,
        limits: &Limits,
        channels: Channels,
    ) -> Self {
        let mut bodies = Bodies::new(limits.applier_tail_bytes, reader.clone());
        bodies.durable_through(chat.applied().0);
        let (retention, entries) = (limits.retention, limits.checkpoint_entries);
        let within_retention = |entries: u64| match retention.messages {
            Some(messages) => entries.min(messages / RETENTION_DIVISOR + 1),
            None => entries,
        };
        let applier = Applier {
            chat,
            bodies,
            reader,
            waiting: BTreeMap::new(),
            next_waiting: 0,
            listeners: Listeners::default(),
            reports: BTreeMap::new(),
            checkpoint_distance: (
                within_retention(entries),
                within_retention(entries.saturating_mul(LONGEST_DISTANCE_FACTOR)),
            ),
            since_checkpoint: 0,
            checkpoint_bytes: retention
                .bytes
                .map_or(u64::MAX, |bytes| bytes / RETENTION_DIVISOR),
            bytes_since_checkpoint: 0,
            up_to_date: false,
            needs,
            channels,
            context,
        };
        let has_bodies = &applier.context.shared.has_bodies;
        has_bodies.store(needs.is_none(), Ordering::Relaxed);
        applier.publish_applied();
        let (applied, _) = applier.chat.applied();
        let metrics = &applier.context.metrics;
        metrics.checkpoint_index.set(gauge_value(applied));
        applier
    }

    /// Runs until the node stops.
    pub(crate) async fn run(mut self) {
        let mut requests = Vec::new();
        let lifecycle = self.context.lifecycle.clone();
        // ⚠ The timers outlive each turn of the loop, and come before the channels. Otherwise load would starve them.
        let mut log_check = interval(LOG_CHECK_INTERVAL);
        log_check.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut sweeps = interval(SWEEP_INTERVAL);
        sweeps.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                biased;
                () = lifecycle.reaches(Phase::Stopped) => return,
                _ = log_check.tick(), if !self.has_bodies() => self.check_log_caught_up().await,
                _ = sweeps.tick(), if self.listeners.any_parked() => self.sweep_listeners(),
                work = self.channels.work.recv() => match work {
                    Some(work) => {
                        if !self.take(work).await {
                            return;
                        }
                    }
                    None => return,
                },
                _ = self.channels.requests.recv_many(&mut requests, self.channels.batch) => {
                    for request in requests.drain(..) {
                        self.handle_request(request);
                        consume_budget().await;
                    }
                }
                () = std::future::ready(()), if self.listeners.any_due() => {}
                Some(listener) = self.channels.listeners.recv() => self.listeners.add(listener),
            }
            if self.serve_listeners() {
                tokio::task::yield_now().await;
            }
        }
    }

    /// Applies entries and answers clients. Returns false if the node must stop.
    async fn take(&mut self, work: Work) -> bool {
        let mut writes = Writes {
            open: work.writes.into(),
            results: Vec::new(),
        };
        self.bodies.durable_through(work.durable);
        if let Some((committed, at)) = work.committed {
            let first_given = committed
                .entries
                .first()
                .map_or(committed.through + 1, |entry| entry.index);
            if !self.replay_until(first_given - 1, &mut writes, at).await {
                return false;
            }
            // The first entries after a start may be in the state already.
            let applied = self.chat.applied().0;
            let known = committed
                .entries
                .partition_point(|entry| entry.index <= applied);
            for chunk in committed.entries[known..].chunks(APPLY_CHUNK) {
                for entry in chunk {
                    if !self.apply_and_answer(entry, &mut writes, at) {
                        return false;
                    }
                }
                consume_budget().await;
            }
            self.publish();
            self.offer_checkpoint(work.lag);
        }
        for write in writes.open {
            // The entries of these writes were not among the committed ones.
            write.reply.refuse(Refusal::Unknown);
        }
        self.answer_waiting().await;
        for read in work.reads {
            self.serve_or_wait(read);
            consume_budget().await;
        }
        true
    }

    /// Applies entries from the log up to `last`, after a restart or when the applier fell behind.
    async fn replay_until(&mut self, last: LogIndex, writes: &mut Writes, at: Time) -> bool {
        loop {
            let first = self.chat.applied().0 + 1;
            if first > last {
                return true;
            }
            let reader = self.reader.clone();
            let read = move || reader.read(first, last, REPLAY_CHUNK_BYTES);
            match self.context.read_disk(ReadFor::Applier, read).await {
                Some(Ok(entries)) => {
                    for entry in &entries {
                        if !self.apply_and_answer(entry, writes, at) {
                            return false;
                        }
                    }
                    // Publish the progress, but answer no waiting reads: a state in the middle of a replay is outdated.
                    self.publish_applied();
                }
                // Other replicas have committed the entry, and it is not on this replica's disk yet.
                Some(Err(LogError::NotThere(_))) => tokio::time::sleep(REPLAY_RETRY).await,
                Some(Err(error)) => {
                    self.context
                        .fatal
                        .raise(format!("cannot apply entry {first}: {error}"));
                    return false;
                }
                None => return false,
            }
            if self.context.lifecycle.phase() == Phase::Stopped {
                return false;
            }
        }
    }

    /// Applies one entry and sends its outcome to the client that waits for it. Returns false if the node
    /// must stop, because the entry is of a later version.
    fn apply_and_answer(&mut self, entry: &Entry, writes: &mut Writes, committed_at: Time) -> bool {
        let outcome = match self.apply(entry) {
            Ok(outcome) => outcome,
            Err(source) => {
                let index = entry.index;
                let error = LogError::LaterEntry { index, source };
                self.context.fatal.raise(error.to_string());
                return false;
            }
        };
        let Writes { open, results } = writes;
        let is_next = |write: &&CommittedWrite| write.index + results.len() as u64 == entry.index;
        let Some(write) = open.front().filter(is_next) else {
            return true;
        };
        results.reserve_exact(write.reply.count() - results.len());
        results.push(answer(write.term, entry, outcome));
        if let Some(write) = open.pop_front_if(|write| write.reply.count() == results.len()) {
            let time = self.context.now().since(committed_at);
            observe_writes(&self.context.metrics.apply, time, results.len());
            write.reply.send(std::mem::take(results));
        }
        true
    }

    fn apply(&mut self, entry: &Entry) -> Result<Option<Outcome>, DecodeError> {
        self.bodies.push(entry);
        let bytes = entry.encoded_len() as u64;
        self.since_checkpoint += 1 + bytes / 1024;
        self.bytes_since_checkpoint += bytes;
        let outcome = self.chat.apply(entry)?;
        self.listeners.note(outcome.as_ref());
        if let Some(observer) = &self.context.env.observer {
            observer.applied(entry, outcome.as_ref(), self.chat.applied().1);
        }
        Ok(outcome)
    }

    /// Publishes the last applied index.
    fn publish_applied(&self) {
        let (index, digest) = self.chat.applied();
        self.channels
            .applied
            .send_replace(Applied { index, digest });
        self.context.metrics.applied_index.set(gauge_value(index));
        self.context
            .metrics
            .kept_messages
            .set(gauge_value(self.chat.kept_messages()));
        self.context
            .metrics
            .kept_from_index
            .set(gauge_value(self.chat.kept_from()));
    }

    /// Publishes the last applied index, and wakes the subscriptions that waited for it.
    fn publish(&mut self) {
        self.publish_applied();
        self.up_to_date = true;
        self.listeners.wake(&self.chat);
    }

    /// Answers the reads and compares the digests that waited for an entry. Yields in between, as thousands may be due.
    async fn answer_waiting(&mut self) {
        let readable = self.readable();
        let index = self.chat.applied().0;
        while let Some(first) = self.waiting.first_entry() {
            if first.key().0 > readable {
                break;
            }
            let read = first.remove();
            self.serve(read);
            consume_budget().await;
        }
        let due: Vec<_> = self
            .reports
            .iter()
            .filter(|(_, (at, _))| *at <= index)
            .map(|(from, (at, digest))| (*from, *at, *digest))
            .collect();
        for (from, at, digest) in due {
            self.reports.remove(&from);
            self.compare(from, at, digest);
        }
    }
}

/// The answer to the client of a write that was proposed in the term `proposed`. `entry` is the committed
/// entry at its index, with its outcome.
fn answer(proposed: Term, entry: &Entry, outcome: Option<Outcome>) -> Result<Outcome, Refusal> {
    if proposed == entry.term {
        outcome.ok_or(Refusal::Unknown)
    } else {
        // Another leader's entry has taken the index, so this write never takes effect.
        Err(Refusal::NoLeader)
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::raft::Payload;

    /// A deposed leader may learn in one wake-up that it no longer leads and that entries of the next
    /// leader are committed at the indexes of its own.
    #[test]
    fn a_superseded_write_does_not_get_the_outcome_of_another() {
        let entry = Entry {
            index: 7,
            term: 2,
            payload: Payload::Command(Bytes::new()),
        };
        let joined = Some(Outcome::Joined);
        assert_eq!(answer(1, &entry, joined.clone()), Err(Refusal::NoLeader));
        assert_eq!(answer(2, &entry, joined), Ok(Outcome::Joined));
        assert_eq!(answer(2, &entry, None), Err(Refusal::Unknown));
    }
}

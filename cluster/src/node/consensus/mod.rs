//! The consensus actor owns the Raft core. It passes the core all input and carries out its effects.

mod admission;
mod commit_history;
mod details;
mod divergence;
mod free_space;
mod freshness;
mod health;
mod lease;
mod members;
mod meter;
mod proposal_limit;
mod upkeep;
mod waiting;

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::{mpsc, watch};

use super::mailboxes::applier::{CommittedWrite, ReadyRead, Work};
use super::mailboxes::consensus::{ClientInput, Input, Mailbox};
use super::mailboxes::writer::Queued;
use super::mailboxes::{Compared, ReadReply, WriteReply};
use super::peers::Peers;
use super::peers::wire::Frame;
use super::settings::Settings;
use super::shared::context::Context;
use super::shared::metrics::{gauge_value, observe_writes};
use super::shared::state::{Applied, Phase, View};
use crate::chat::Query;
use crate::env::Queues;
use crate::http::Refusal;
use crate::log::LogReader;
use crate::raft::{
    Body, Effects, LogIndex, NodeId, ProposeRefusal, Raft, ReadContext, ReadMode, ReadRefusal,
    Role, Status, Term,
};
use crate::time::Time;
use admission::Admission;
use divergence::Divergence;
use lease::LeaseNotes;
use members::{AskedChange, OpenChange};
use proposal_limit::ProposalLimit;
use upkeep::merged;
use waiting::WaitingWrites;

/// How often a follower reports its digest to the leader, and the log writer retries a full disk.
const HOUSEKEEPING: Duration = Duration::from_millis(100);

/// One client's successive proposals, which are not committed yet.
#[derive(Debug)]
struct PendingWrite {
    /// The log index of the first proposal.
    index: LogIndex,
    term: Term,
    reply: WriteReply,
    proposed_at: Time,
    /// What the proposals count towards the [`ProposalLimit`].
    cost: usize,
}

/// A read that waits for its read index.
#[derive(Debug)]
struct PendingRead {
    query: Query,
    min_index: LogIndex,
    reply: ReadReply,
}

/// The consensus actor's channels to and from the rest of the node.
#[derive(Debug)]
pub(crate) struct Channels {
    pub(crate) peers: Peers,
    pub(crate) writer: mpsc::Sender<Queued>,
    pub(crate) applier: mpsc::Sender<Work>,
    pub(crate) applied: watch::Receiver<Applied>,
    pub(crate) view: watch::Sender<View>,
    /// How the followers' digests compare with this replica's, from the applier.
    pub(crate) compared: mpsc::Receiver<(NodeId, Compared)>,
}

/// The consensus actor.
#[derive(Debug)]
pub(crate) struct Consensus {
    context: Context,
    core: Raft,
    mailbox: Mailbox,
    reader: LogReader,
    channels: Channels,
    /// Proposals in the order of their indexes.
    writes: VecDeque<PendingWrite>,
    limit: ProposalLimit,
    waiting: WaitingWrites,
    /// Reads that wait for a read index. The map is ordered, so that a stopping simulated node refuses them in a fixed order.
    reads: BTreeMap<ReadContext, PendingRead>,
    next_read: u64,
    /// Appends that did not fit into the writer's queue. The core's bounds limit them.
    unwritten: VecDeque<Queued>,
    /// Work that did not fit into the applier's queue.
    backlog: Option<Work>,
    /// The applied index that this replica last reported to the leader.
    reported: LogIndex,
    /// After the process was paused, the core handles no timeouts before this time.
    grace: Option<Time>,
    next_housekeeping: Time,
    /// Whether this replica transfers its leadership because it is about to stop.
    handing_over: bool,
    admission: Admission,
    /// The chat has dropped the messages before this entry, and a checkpoint has its state.
    dropped_before: LogIndex,
    full_disks: free_space::FullDisks,
    /// When each follower last said that a read of its disk hangs.
    hanging_reads: BTreeMap<NodeId, Time>,
    recent_commits: freshness::RecentCommits,
    /// The earliest time at which trouble with this replica's disk may start another transfer of leadership.
    next_hand_over: Time,
    /// The last term in which this replica asked for votes. An election counts once, although it asks each voter.
    campaign_term: Term,
    /// What the links were last updated for: the index of the members' entry, whether it is committed, and the leader.
    followed: (LogIndex, bool, Option<NodeId>),
    /// The change of members that has not begun yet.
    asked_change: Option<AskedChange>,
    /// Changes of members that are not complete.
    changes: Vec<OpenChange>,
    heartbeats: meter::Heartbeats,
    divergence: Divergence,
    lease_notes: LeaseNotes,
}

impl Consensus {
    pub(crate) fn new(
        context: Context,
        core: Raft,
        mailbox: Mailbox,
        reader: LogReader,
        settings: &Settings,
        channels: Channels,
    ) -> Self {
        Consensus {
            admission: Admission::new(&settings.limits, settings.bounds),
            limit: ProposalLimit::new(mailbox.batch),
            waiting: WaitingWrites::default(),
            lease_notes: LeaseNotes::new(
                settings.data_dir.clone(),
                settings.timing.promise_for_lease(),
            ),
            dropped_before: 0,
            full_disks: free_space::FullDisks::default(),
            hanging_reads: BTreeMap::new(),
            recent_commits: freshness::RecentCommits::default(),
            next_housekeeping: context.now(),
            next_hand_over: Time::ZERO,
            campaign_term: 0,
            followed: (0, false, None),
            asked_change: None,
            changes: Vec::new(),
            heartbeats: meter::Heartbeats::default(),
            divergence: Divergence::new(settings.data_dir.clone()),
            context,
            core,
            mailbox,
            reader,
            channels,
            writes: VecDeque::new(),
            reads: BTreeMap::new(),
            next_read: 0,
            unwritten: VecDeque::new(),
            backlog: None,
            reported: 0,
            grace: None,
            handing_over: false,
        }
    }

    /// Runs until the node stops.
    pub(crate) async fn run(mut self) {
        let lifecycle = self.context.lifecycle.clone();
        let mut inputs = Vec::new();
        loop {
            let now = self.context.now();
            let wake = self
                .core
                .poll_timeout()
                .max(self.grace.unwrap_or(Time::ZERO));
            let wake = wake.min(self.next_housekeeping);
            let next_phase = if self.handing_over {
                Phase::Stopped
            } else {
                Phase::Draining
            };
            tokio::select! {
                biased;
                () = lifecycle.reaches(next_phase) => {
                    if lifecycle.phase() == Phase::Stopped {
                        return;
                    }
                    self.handing_over = true;
                }
                // Poll this channel before the mailbox, which may never be empty and would starve it.
                Some((follower, compared)) = self.channels.compared.recv() => {
                    self.divergence.note(follower, compared);
                }
                () = self.mailbox.receive(&mut inputs) => {}
                () = tokio::time::sleep(wake.since(now)) => {}
            }
            self.handle(&mut inputs);
        }
    }

    /// Handles one wake-up: passes all input to the core, then carries out its effects.
    fn handle(&mut self, inputs: &mut Vec<Input>) {
        let mut timed = !self.mailbox.prioritised;
        let taken = inputs.len();
        let weight = inputs.iter().map(Input::weight).sum();
        meter::wake_up(weight, &self.mailbox, &self.context.metrics);
        self.stand_aside_if_diverged();
        self.limit
            .advance(self.context.now(), !self.waiting.is_empty());
        for input in inputs.drain(..) {
            if !timed && matches!(input, Input::Client(_)) {
                self.handle_timeouts();
                timed = true;
            }
            self.take(input);
        }
        if !timed || !self.mailbox.prioritised {
            self.handle_timeouts();
        }
        let now = self.context.now();
        self.begin_asked_change(now);
        self.tell_older_copies(now);
        self.report_disk(now);
        self.flush(now, taken);
        // The commits of this wake-up have made room for waiting writes.
        while self.propose_waiting(now) {
            self.flush(now, 0);
        }
        let status = self.core.status();
        self.publish(&status);
        self.publish_fresh_from(status.leader, now);
        self.follow_changes(&status);
        self.lease_notes.update(&self.context.env, &status);
        if now >= self.next_housekeeping {
            self.next_housekeeping = now + HOUSEKEEPING;
            self.do_housekeeping(now);
        }
    }

    /// Takes the core's effects after so many `inputs`, and carries them out.
    fn flush(&mut self, now: Time, inputs: usize) {
        let effects = self.core.take_effects(now);
        if let Some(observer) = &self.context.env.observer {
            let proposed: usize = self.writes.iter().map(|write| write.reply.count()).sum();
            let queues = Queues {
                writes: proposed + self.waiting.count(),
                reads: self.reads.len(),
                appends: self.unwritten.len(),
                inputs,
            };
            observer.woke(now, &self.core.status(), &effects, queues);
        }
        self.carry_out(effects, now);
    }

    fn take(&mut self, input: Input) {
        // Read the clock for each input: a lease read needs a time after it left the queue.
        let now = self.context.now();
        match input {
            Input::Completed(completion) => self.core.log_completed(now, completion),
            Input::Peer {
                from,
                message,
                promise,
                is_repeat,
            } => {
                // A killed leader's last bytes may arrive for many seconds, but the link to it breaks at once.
                if is_repeat && self.channels.peers.link_state(from).error().is_some() {
                    return;
                }
                if let Some(observer) = &self.context.env.observer {
                    observer.received(now, from, &message);
                }
                let is_news = !is_repeat && matches!(message.body, Body::AppendEntries { .. });
                self.channels.peers.heard_from(from);
                self.heartbeats
                    .received(&message, now, &self.context.metrics);
                self.lease_notes.received(from, &message, promise);
                self.step(now, from, message, promise);
                if is_news {
                    self.recent_commits.current_until = self.core.poll_timeout();
                }
            }
            Input::Unreachable(peer) => self.core.peer_unreachable(now, peer),
            Input::Met(peer, address) => self.channels.peers.meet(peer, address),
            Input::Fetched {
                peer,
                first,
                entries,
            } => self.fetched(now, peer, first, entries),
            Input::Dropped { first } => {
                self.dropped_before = self.dropped_before.max(first);
                self.shorten_log(now);
            }
            Input::Disk { from, is_full } => self.disk_reported(now, from, is_full),
            Input::ReadHangs(peer) => drop(self.hanging_reads.insert(peer, now)),
            Input::ProposeDrop { command, reply } => self.propose(now, vec![command], reply),
            Input::SentCheckpoint { peer, bytes } => {
                self.core.sent_checkpoint_bytes(now, peer, bytes);
            }
            Input::StaleCopy(to) => self.core.await_refill(now, (to.term, to.index)),
            Input::Removed { at } => self.core.removed_at(now, at),
            Input::Client(ClientInput::Write(writes)) => {
                // The client may have given up.
                if !writes.reply.is_closed() {
                    self.propose_or_queue(now, writes);
                }
            }
            Input::Client(ClientInput::Read {
                query,
                min_index,
                mode,
                reply,
            }) => {
                if !reply.is_closed() {
                    self.read(now, query, min_index, mode, reply);
                }
            }
            Input::Client(ClientInput::Change { change, reply }) => {
                self.change(now, change, reply);
            }
            Input::Client(ClientInput::Status(reply)) => {
                let details = details::of(&self.core, now);
                self.context.shared.set_raft_details(details);
                let _ = reply.send(self.core.status());
            }
        }
    }

    /// Proposes commands, until the first one is refused. `reply` gets refusals now, and outcomes later.
    fn propose(&mut self, now: Time, commands: Vec<Bytes>, mut reply: WriteReply) {
        let (mut first, mut cost) = (None, 0);
        for (proposed, command) in commands.into_iter().enumerate() {
            let own_cost = self.limit.cost(&command);
            match self.append(now, command, reply.count() - proposed) {
                Ok(entry) => (first, cost) = (first.or(Some(entry)), cost + own_cost),
                Err(refusal) if proposed == 0 => return reply.refuse(refusal),
                Err(refusal) => {
                    reply.split_off(proposed).refuse(refusal);
                    break;
                }
            }
        }
        let (term, index) = first.expect("a message has at least one command");
        self.limit.proposed(cost);
        self.writes.push_back(PendingWrite {
            index,
            term,
            reply,
            proposed_at: now,
            cost,
        });
    }

    /// Proposes a command to the core. If the core refuses it, the refusal applies to `writes` writes: this one and those after
    /// it.
    fn append(
        &mut self,
        now: Time,
        command: Bytes,
        writes: usize,
    ) -> Result<(Term, LogIndex), Refusal> {
        let metrics = &self.context.metrics;
        if self.backlog.is_some() {
            metrics.overload_many("apply", writes);
            return Err(Refusal::Overloaded("the state machine is behind"));
        }
        let proposed = self.core.propose(now, command);
        proposed.map_err(|refusal| match refusal {
            ProposeRefusal::NotLeader { leader: Some(_) } => Refusal::NotLeader,
            ProposeRefusal::NotLeader { leader: None } | ProposeRefusal::Transferring => {
                Refusal::NoLeader
            }
            ProposeRefusal::Overloaded => self.refuse_as_overloaded(writes),
        })
    }

    /// Requests a read index from the core.
    fn read(
        &mut self,
        now: Time,
        query: Query,
        min_index: LogIndex,
        mode: ReadMode,
        reply: ReadReply,
    ) {
        let context = ReadContext(self.next_read);
        self.next_read += 1;
        self.reads.insert(
            context,
            PendingRead {
                query,
                min_index,
                reply,
            },
        );
        if let Some(observer) = &self.context.env.observer {
            observer.read_taken(now, context, mode);
        }
        self.core.read(now, context, mode);
    }

    fn carry_out(&mut self, effects: Effects, now: Time) {
        let Effects {
            append,
            messages,
            committed,
            reads,
            fetches,
        } = effects;
        if let Some(append) = append {
            self.unwritten.push_back(Queued {
                append: Some(append),
                beginning: None,
                at: now,
            });
        }
        self.feed_writer();
        for envelope in messages {
            let asks_for_vote =
                matches!(envelope.message.body, Body::RequestVote { pre_vote, .. } if !pre_vote);
            if asks_for_vote && self.campaign_term < envelope.message.term {
                self.campaign_term = envelope.message.term;
                self.context.metrics.elections.inc();
            }
            self.heartbeats.sent(&envelope.message, now);
            let dropped = !self
                .channels
                .peers
                .send(envelope.to, Frame::Raft(envelope.message));
            if dropped {
                self.core.peer_unreachable(now, envelope.to);
            }
        }
        let mut work = Work::default();
        if let Some(committed) = committed {
            let status = self.core.status();
            work.durable = status.durable_index.min(status.commit_index);
            work.lag = self.core.lag();
            work.writes = self.committed_writes(committed.through, now);
            work.committed = Some((committed, now));
        }
        for (context, outcome) in reads {
            let Some(read) = self.reads.remove(&context) else {
                continue;
            };
            match outcome {
                Ok(index) => work.reads.push(ReadyRead {
                    query: read.query,
                    index: index.max(read.min_index),
                    is_local: false,
                    reply: read.reply,
                }),
                Err(refusal) => {
                    let refusal = match refusal {
                        ReadRefusal::NoLeader => Refusal::NoLeader,
                        ReadRefusal::Overloaded => {
                            self.context.metrics.overload("pending-reads");
                            Refusal::Overloaded("pending reads")
                        }
                    };
                    let _ = read.reply.send(Err(refusal));
                }
            }
        }
        self.feed_applier(work);
        for fetch in fetches {
            self.fetch(fetch);
        }
    }

    /// Removes and returns the pending writes up to the index `through`. Splits a write that is only partly committed.
    fn committed_writes(&mut self, through: LogIndex, now: Time) -> Vec<CommittedWrite> {
        let mut writes = Vec::new();
        while let Some(mut write) = self.writes.pop_front_if(|write| write.index <= through) {
            let committed = usize::try_from(through + 1 - write.index).unwrap_or(usize::MAX);
            if committed < write.reply.count() {
                let committed_cost = write.cost / write.reply.count() * committed;
                self.writes.push_front(PendingWrite {
                    index: through + 1,
                    cost: write.cost - committed_cost,
                    reply: write.reply.split_off(committed),
                    ..write
                });
                write.cost = committed_cost;
            }
            let (stage, time) = (
                &self.context.metrics.replication,
                now.since(write.proposed_at),
            );
            observe_writes(stage, time, write.reply.count());
            self.limit.committed(write.cost, time);
            self.waiting.history.record(write.cost, &write.reply);
            writes.push(CommittedWrite {
                index: write.index,
                term: write.term,
                reply: write.reply,
            });
        }
        writes
    }

    fn feed_writer(&mut self) {
        while let Some(queued) = self.unwritten.pop_front() {
            if let Err(refused) = self.channels.writer.try_send(queued) {
                // If the queue is closed, the writer has failed and has reported it.
                self.unwritten.push_front(refused.into_inner());
                return;
            }
        }
    }

    fn feed_applier(&mut self, work: Work) {
        let work = match self.backlog.take() {
            Some(backlog) => merged(backlog, work, self.core.status().durable_index),
            None => work,
        };
        if work.committed.is_none() && work.reads.is_empty() && work.writes.is_empty() {
            return;
        }
        if let Err(refused) = self.channels.applier.try_send(work) {
            self.backlog = Some(refused.into_inner());
        }
    }

    /// Publishes the leader and the role. After a lost leadership, tells the clients of open proposals
    /// that their outcome is unknown.
    fn publish(&mut self, status: &Status) {
        let view = View {
            role: status.role,
            term: status.term,
            leader: status.leader,
            serving: status.serving,
        };
        let metrics = &self.context.metrics;
        metrics.commit_index.set(gauge_value(status.commit_index));
        metrics.last_index.set(gauge_value(status.last_index));
        let has_leader = &self.context.shared.has_leader;
        has_leader.store(status.leader.is_some(), Ordering::Relaxed);
        self.publish_own_health();
        self.channels.view.send_if_modified(|old| {
            if *old == view {
                return false;
            }
            if old.leader != view.leader && view.leader.is_some() {
                metrics.leader_changes.inc();
                tracing::info!(leader = view.leader, term = view.term, "a leader is known");
            }
            metrics.term.set(gauge_value(view.term));
            metrics.is_leader.set(i64::from(view.role == Role::Leader));
            *old = view;
            true
        });
        while let Some(lost) = self
            .writes
            .pop_front_if(|write| view.role != Role::Leader || write.term != view.term)
        {
            self.limit.lost(lost.cost);
            lost.reply.refuse(Refusal::Unknown);
        }
    }
}

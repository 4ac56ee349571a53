//! The Raft core: a pure state machine. No clock, no disk, no network, no thread.
//!
//! # The protocol in a page
//!
//! Every replica keeps a log of [entries](Entry). The **leader** appends new entries and sends
//! them to its **followers**. An entry that is durable on a majority is **committed**: it never
//! changes again. Every replica applies the committed entries in the same order, so all state
//! machines reach the same state.
//!
//! Time is divided into numbered **terms**. A term has at most one leader. A follower that hears
//! from no leader for one election timeout asks the other voters whether they would vote for it
//! ([PreVote](Body::RequestVote)). If a majority would, it enters the next term as a
//! **candidate** and requests their votes. A replica votes once a term, and only for a candidate
//! whose log is at least as complete as its own, so a new leader has every committed entry. A
//! replica that sees a later term enters it as a follower.
//!
//! A new leader appends a no-op entry and sends [AppendEntries](Body::AppendEntries). Each of
//! these messages names the entry that precedes the ones it carries. A follower that lacks this
//! entry refuses the message and hints where the logs may agree; the leader then *probes* further
//! back. A follower that has it appends the new entries, which supersede conflicting ones; the
//! leader then *streams* without waiting for responses. An entry of the leader's own term is
//! committed once it is durable on a majority, and so are all entries before it. The leader never
//! commits entries of earlier terms by counting replicas (§5.4.2, Figure 8).
//!
//! **Reads** do not go through the log. The leader numbers its rounds of heartbeats. Once a
//! majority has responded to a round that began after the read arrived, no other leader can have
//! committed anything before the read (ReadIndex). The leader can also use a *lease*: a majority
//! that has just heard from it votes for no other candidate for one election timeout, so there is
//! no other leader during that time.
//!
//! Section numbers (§) and figures are those of the Raft paper (Ongaro and Ousterhout, 2014);
//! "thesis" is Ongaro's dissertation.
//!
//! **Members** change with entries of the log, which count as soon as a replica has them. While voters
//! change, every decision needs a majority of the old voters and a majority of the new ones (joint
//! consensus, §6). A new member is a learner first: it receives the log and does not count.
//!
//! # How it is driven
//!
//! The driver passes the current time to every call. It passes messages to [`step`](Raft::step),
//! commands to [`propose`](Raft::propose), reads to [`read`](Raft::read) and completed writes to
//! [`log_completed`](Raft::log_completed). It calls [`handle_timeout`](Raft::handle_timeout) at
//! the time that [`poll_timeout`](Raft::poll_timeout) returns.
//!
//! After it has passed everything that arrived in one wake-up, the driver calls
//! [`take_effects`](Raft::take_effects) and carries out the returned [`Effects`]. They hold one
//! write with all new entries, and one AppendEntries for each follower with all that it lacks, so
//! batching needs no timer.
//!
//! # What is left out
//!
//! - Sending snapshots: the driver decides which entries the core [forgets](Raft::forget_through), and brings a
//!   checkpoint to the followers that [need](PeerProgress::needs_checkpoint) these entries.
//! - Storing the commit index: after a restart a replica learns it from its leader.
//!
//! # Compatibility
//!
//! The stable API is what this crate's README and the example `raft_core` of `telegraft-cluster` use. Every other item
//! may change in any release.
//!
//! # Files
//!
//! | file | subject |
//! |---|---|
//! | `types`, `message`, `io` | the interface: entries, messages between replicas, input and effects |
//! | `lib` | dispatches input to the current role and changes roles |
//! | `follower`, `election`, `leader` | the roles, one type each, with the state that only this role has |
//! | `progress`, `reads` | what a leader knows of each follower; pending reads |
//! | `common` | the state that every role needs: term, vote, timers |
//! | `members` | who decides |
//! | `log` | the entries in memory, the terms of all entries, and what is durable |
//! | `outbox` | delays messages until the term and vote that they depend on are durable |
//! | [`time`], [`codec`] | time as a number; the binary form of integers and strings |
//!
//! The other files extend the protocol. You can skip them on a first reading:
//!
//! | file | subject |
//! |---|---|
//! | `options` | the settings that a core can do without |
//! | `timeouts` | replicas with different election timeouts, or with too short ones |
//! | `announce` | tells followers of a commit before the next heartbeat |
//! | `window` | fits the bytes and messages in flight to a follower's distance and link |
//! | `spare` | paces the followers that no majority needs |
//! | `contradiction` | messages that no correct peer sends |
//! | `leader/lost_entries` | replicas that have lost durable entries |
//! | `upkeep` | what operators and the driver ask of the core besides writes and reads |
//! | `explore` | copies and hashes a core, for the exhaustive search in `proofs/model/` |

mod announce;
pub mod codec;
mod common;
mod contradiction;
mod election;
mod explore;
mod follower;
mod io;
mod leader;
mod log;
mod members;
mod message;
mod options;
mod outbox;
mod progress;
mod reads;
mod spare;
pub mod time;
mod timeouts;
mod types;
mod upkeep;
mod window;

pub use contradiction::Contradiction;
pub use explore::Fingerprint;
pub use io::{
    Append, ChangeRefusal, Committed, Completion, Config, Effects, Fetch, PeerProgress,
    ProposeRefusal, ReadContext, ReadMode, ReadRefusal, Restored, Role, Status,
};
pub use leader::lost_entries::OlderCopy;
pub use log::Superseded;
pub use members::Members;
pub use message::{AppendResult, Body, Envelope, Message};
pub use options::Options;
pub use spare::SparePace;
pub use types::{Configuration, Entry, HardState, LogIndex, NodeId, Payload, Term};
pub use upkeep::FollowerHealth;
pub use window::Window;

use std::mem;
use std::time::Duration;

use bytes::Bytes;

use crate::time::Time;
use common::Common;
use election::{Candidate, PreCandidate, VoteRequest};
use follower::{AppendEntries, Follower};
use leader::Leader;
use reads::ReadOrigin;

/// Runs the example in the README as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;

/// The consensus state of one replica.
#[derive(Debug)]
pub struct Raft {
    common: Common,
    role: RoleState,
}

/// The current role, with the state that only this role has.
#[derive(Clone, Debug)]
enum RoleState {
    Follower(Follower),
    PreCandidate(PreCandidate),
    Candidate(Candidate),
    Leader(Box<Leader>),
}

impl Raft {
    /// Creates a follower from the state that the log restored.
    pub fn new(config: Config, restored: Restored, seed: u64, now: Time) -> Self {
        Raft::with_options(config, Options::default(), restored, seed, now)
    }

    /// Like [`Raft::new`], with options.
    pub fn with_options(
        config: Config,
        options: Options,
        restored: Restored,
        seed: u64,
        now: Time,
    ) -> Self {
        let common = Common::new(config, options, restored, seed, now);
        let role = RoleState::Follower(Follower::new(&common, None));
        Raft { common, role }
    }

    /// Handles a message from another replica. Drops a message that no correct peer could have sent.
    pub fn step(&mut self, now: Time, from: NodeId, message: Message) {
        let _ = self.dispatch(now, from, message, Duration::ZERO);
    }

    /// Like [`Raft::step`], for replicas with different election timeouts. ⚠ If `from` leads, its lease relies on `promise`.
    /// So this replica grants no vote for that long, also if its own timeout is shorter.
    ///
    /// # Errors
    /// No correct peer could have sent the message.
    pub fn dispatch(
        &mut self,
        now: Time,
        from: NodeId,
        message: Message,
        promise: Duration,
    ) -> Result<(), Contradiction> {
        if from == self.common.id() || !message.is_well_formed() {
            return Err(Contradiction::Malformed);
        }
        let Message { term, body } = message;
        self.notice_late_vote(term, &body);
        let own_term = self.common.term();
        if term < own_term {
            self.reject_stale_term(from, &body);
            return Ok(());
        }
        match body {
            // `vote_requested` decides whether this replica enters the candidate's term.
            Body::RequestVote {
                pre_vote,
                transfer,
                last_index,
                last_term,
            } => {
                let request = VoteRequest {
                    term,
                    pre_vote,
                    transfer,
                    last: (last_term, last_index),
                };
                self.vote_requested(now, from, &request);
                return Ok(());
            }
            // A granted pre-vote carries the term that the candidate asked about, which no
            // replica has entered yet.
            Body::Vote {
                pre_vote: true,
                granted: true,
            } => {
                if term == own_term + 1
                    && let RoleState::PreCandidate(candidate) = &mut self.role
                {
                    let outcome = candidate.count(&self.common, from, true);
                    self.handle_pre_vote_outcome(now, outcome);
                }
                return Ok(());
            }
            _ => {}
        }
        if term > own_term {
            self.become_follower(now, term, None);
        }
        match body {
            Body::RequestVote { .. } => {}
            Body::Vote { pre_vote, granted } => match &mut self.role {
                RoleState::PreCandidate(candidate) if pre_vote => {
                    let outcome = candidate.count(&self.common, from, granted);
                    self.handle_pre_vote_outcome(now, outcome);
                }
                RoleState::Candidate(candidate) if !pre_vote => {
                    let outcome = candidate.count(&self.common, from, granted);
                    self.handle_vote_outcome(now, outcome);
                }
                _ => {}
            },
            Body::AppendEntries {
                prev_index,
                prev_term,
                entries,
                commit,
                round,
            } => {
                let message = AppendEntries {
                    prev_index,
                    prev_term,
                    entries,
                    commit,
                    round,
                };
                let (common, follower) = self.follow(now, from, promise)?;
                follower.append(common, now, from, message)?;
            }
            Body::AppendReply { round, result } => {
                if let RoleState::Leader(leader) = &mut self.role {
                    leader.append_reply(&mut self.common, now, from, round, result)?;
                }
            }
            Body::ReadIndex { context } => {
                let origin = ReadOrigin::Peer(from, context);
                match &mut self.role {
                    RoleState::Leader(leader) => {
                        leader.read(&mut self.common, now, origin, ReadMode::Linearizable);
                    }
                    _ => origin.refuse(&mut self.common, ReadRefusal::NoLeader),
                }
            }
            Body::ReadIndexReply { context, index } => {
                if let RoleState::Follower(follower) = &mut self.role
                    && follower.leader == Some(from)
                {
                    follower.read_answered(&mut self.common, context, index);
                }
            }
            Body::TimeoutNow => match self.role {
                RoleState::Follower(_) | RoleState::PreCandidate(_) if self.common.can_lead() => {
                    self.campaign(now, true);
                }
                _ => {}
            },
        }
        Ok(())
    }

    /// Appends a command to the leader's log and returns its term and index.
    ///
    /// # Errors
    /// This replica is not the leader, or accepts no proposals now. No log holds the command then.
    pub fn propose(
        &mut self,
        _now: Time,
        command: Bytes,
    ) -> Result<(Term, LogIndex), ProposeRefusal> {
        match &mut self.role {
            RoleState::Leader(leader) => leader.propose(&mut self.common, command),
            _ => Err(ProposeRefusal::NotLeader {
                leader: self.leader(),
            }),
        }
    }

    /// Requests a read index. The response appears in [`Effects::reads`], now or later.
    ///
    /// ⚠ Read the clock for `now` after taking the read from its queue: the leader checks its
    /// lease against this time.
    pub fn read(&mut self, now: Time, context: ReadContext, mode: ReadMode) {
        match &mut self.role {
            RoleState::Leader(leader) => {
                leader.read(&mut self.common, now, ReadOrigin::Here(context), mode);
            }
            RoleState::Follower(follower) => follower.read(&mut self.common, context),
            RoleState::PreCandidate(_) | RoleState::Candidate(_) => {
                self.common.refuse_reads([context], ReadRefusal::NoLeader);
            }
        }
    }

    /// Reports which batches the log has made durable.
    pub fn log_completed(&mut self, now: Time, completion: Completion) {
        self.common.log_completed(completion);
        match &mut self.role {
            RoleState::Leader(leader) => leader.advance(&mut self.common, now),
            RoleState::Follower(follower) => follower.durable_advanced(&self.common),
            RoleState::PreCandidate(_) | RoleState::Candidate(_) => {}
        }
    }

    /// Delivers the entries that a [`Fetch`] asked for. Empty `entries` mean that the log could
    /// not be read.
    pub fn entries_fetched(
        &mut self,
        now: Time,
        peer: NodeId,
        first: LogIndex,
        entries: Vec<Entry>,
    ) {
        if self.common.open_fetches.get(&peer) != Some(&first) {
            return;
        }
        self.common.open_fetches.remove(&peer);
        if let RoleState::Leader(leader) = &mut self.role {
            leader.fetched(&mut self.common, now, peer, entries);
        }
    }

    /// Reports that a message to this peer was dropped, or that its connection broke.
    pub fn peer_unreachable(&mut self, _now: Time, peer: NodeId) {
        if let RoleState::Leader(leader) = &mut self.role {
            leader.unreachable(peer);
        }
    }

    /// Handles timeouts that have expired by `now`. Calling it early does no harm.
    pub fn handle_timeout(&mut self, now: Time) {
        if let RoleState::Leader(leader) = &mut self.role {
            leader.handle_timeout(&self.common, now);
            let has_left = leader.has_left(&self.common);
            if has_left {
                leader.ask_successor_to_campaign(&mut self.common);
            }
            if leader.lost_quorum(&self.common, now) || has_left {
                self.become_follower(now, self.common.term(), None);
            }
        } else if now >= self.common.election_at {
            if self.common.can_lead() && self.common.outbox.has_unsynced_hard_state() {
                // The last term and vote are not durable yet, so the vote requests of that term
                // have not been sent. ⚠ A replica with a hanging disk must not start one term after
                // another: its high term would depose the leader once the disk works again.
                self.common.reset_election_timer(now);
            } else if self.common.can_lead() {
                self.ask_for_pre_votes(now);
            } else {
                self.become_follower(now, self.common.term(), None);
                self.common.reset_election_timer(now);
            }
        }
    }

    /// When to call [`Raft::handle_timeout`] next.
    #[inline]
    pub fn poll_timeout(&self) -> Time {
        match &self.role {
            RoleState::Leader(leader) => leader.poll_timeout(),
            _ => self.common.election_at,
        }
    }

    /// Returns the effects of all calls since the last `take_effects`. If they include a round of
    /// heartbeats, that round begins at `now`.
    pub fn take_effects(&mut self, now: Time) -> Effects {
        match &mut self.role {
            RoleState::Leader(leader) => leader.flush(&mut self.common, now),
            RoleState::Follower(follower) => follower.flush(&mut self.common, now),
            RoleState::PreCandidate(_) | RoleState::Candidate(_) => {}
        }
        self.common.take_effects()
    }

    fn leader(&self) -> Option<NodeId> {
        match &self.role {
            RoleState::Follower(follower) => follower.leader,
            RoleState::Leader(_) => Some(self.common.id()),
            RoleState::PreCandidate(_) | RoleState::Candidate(_) => None,
        }
    }
}

impl Raft {
    /// Becomes a follower in `term`, which is the current term or a later one.
    fn become_follower(&mut self, now: Time, term: Term, leader: Option<NodeId>) {
        if term > self.common.term() {
            self.common.enter_term(term);
        }
        let follower = RoleState::Follower(Follower::new(&self.common, leader));
        match mem::replace(&mut self.role, follower) {
            RoleState::Leader(leader) => {
                leader.abort_reads(&mut self.common);
                self.common.reset_election_timer(now);
            }
            RoleState::Follower(follower) => follower.abort_reads(&mut self.common),
            RoleState::PreCandidate(_) | RoleState::Candidate(_) => {}
        }
    }

    /// Records that `leader` leads the current term, and follows it.
    fn follow(
        &mut self,
        now: Time,
        leader: NodeId,
        promise: Duration,
    ) -> Result<(&mut Common, &mut Follower), Contradiction> {
        match self.leader() {
            Some(known) if known == leader => {}
            Some(known) => return Err(Contradiction::SecondLeader(known)),
            None => self.become_follower(now, self.common.term(), Some(leader)),
        }
        self.common.heard_from_leader(now, promise);
        match &mut self.role {
            RoleState::Follower(follower) => Ok((&mut self.common, follower)),
            _ => unreachable!("this replica has just become a follower"),
        }
    }

    /// Responds to a message from an earlier term with the current term, so that an outdated leader or
    /// candidate steps down (§5.1).
    fn reject_stale_term(&mut self, from: NodeId, body: &Body) {
        let answer = match *body {
            Body::RequestVote { pre_vote, .. } => Body::Vote {
                pre_vote,
                granted: false,
            },
            // ⚠ Do not repeat the message's round: the sender may lead the current term by now, and
            // would take the round of its earlier term for one of this term.
            Body::AppendEntries { .. } => Body::AppendReply {
                round: 0,
                result: AppendResult::Conflict {
                    prev_index: 0,
                    hint_index: 0,
                    hint_term: 0,
                },
            },
            Body::ReadIndex { context } => Body::ReadIndexReply {
                context,
                index: None,
            },
            _ => return,
        };
        self.common.send(from, answer);
    }
}

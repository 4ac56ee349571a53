//! The state that every role needs: term and vote, log, timers and outgoing messages.

use std::collections::BTreeMap;
use std::mem;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::explore::Fingerprint;
use super::io::{
    Append, Committed, Completion, Config, Effects, Fetch, ReadContext, ReadRefusal, Restored,
};
use super::leader::lost_entries::OlderCopy;
use super::log::RaftLog;
use super::members::Members;
use super::message::{Body, Message};
use super::options::Options;
use super::outbox::Outbox;
use super::timeouts::Backoff;
use super::types::{Entry, HardState, LogIndex, NodeId, Payload, Term};
use crate::time::Time;

/// The state that survives a change of role.
#[derive(Debug)]
pub(super) struct Common {
    pub(super) config: Config,
    pub(super) options: Options,
    /// The members in force: those of the newest entry in the log that changes them, committed or not (§6).
    pub(super) members: Members,
    /// The members before the log's first entry, and those of each entry that changes them.
    changes: Vec<(LogIndex, Members)>,
    pub(super) log: RaftLog,
    pub(super) outbox: Outbox,
    /// The newest entry known to be committed.
    pub(super) commit: LogIndex,
    /// When a replica other than the leader starts an election, unless it hears from a leader
    /// first.
    pub(super) election_at: Time,
    /// ⚠ This replica grants no vote before this time: the leader's lease relies on it.
    pub(super) promised_until: Time,
    pub(super) backoff: Backoff,
    /// A follower is behind if it lacks this entry. Every follower counts as behind until the driver sets this index.
    pub(super) fresh_from: LogIndex,
    /// ⚠ Set if this replica was restored from an older copy, and may have lost entries up to this term and index. Until
    /// its own log reaches that entry, it does not campaign, and votes only for candidates whose logs reach it.
    refill_to: Option<(Term, LogIndex)>,
    /// The term, if any, whose leader was found to lack an entry that this replica has committed.
    pub(super) forked_in: Option<Term>,
    /// Whether the driver has forbidden this replica to lead.
    pub(super) stands_aside: bool,
    /// The index of a committed configuration that, according to a peer, does not include this replica.
    pub(super) removed_at: Option<LogIndex>,
    /// The last committed entry that each peer had acknowledged when this replica last led.
    pub(super) acknowledged: BTreeMap<NodeId, LogIndex>,
    /// Followers that have lost acknowledged entries, and that the driver has not taken yet.
    pub(super) older_copies: BTreeMap<NodeId, OlderCopy>,
    /// Served reads that the driver has not taken yet.
    pub(super) answered_reads: Vec<(ReadContext, Result<LogIndex, ReadRefusal>)>,
    /// For each peer, the first entry that the driver is reading from the log for it.
    pub(super) open_fetches: BTreeMap<NodeId, LogIndex>,
    new_fetches: Vec<Fetch>,
    hard_state: HardState,
    hard_state_changed: bool,
    /// The number of the next batch.
    next_batch: u64,
    /// The last committed entry that was returned to the driver in [`Effects::committed`].
    handed_out: LogIndex,
    last_read_context: u64,
    rng: StdRng,
}

impl Common {
    pub(super) fn new(
        config: Config,
        options: Options,
        mut restored: Restored,
        seed: u64,
        now: Time,
    ) -> Self {
        let mut rng = StdRng::seed_from_u64(seed);
        let mut changes = mem::take(&mut restored.members);
        if changes.is_empty() {
            let configuration = mem::take(&mut restored.configuration);
            changes.push((restored.base.0, configuration.into()));
        }
        let members = changes.last().expect("there is one").1.clone();
        let promised_until = if restored.restarted {
            now + config.election_timeout.max(options.earlier_promise)
        } else {
            now
        };
        let mut common = Common {
            options,
            members,
            changes,
            outbox: Outbox::default(),
            commit: restored.base.0,
            election_at: now,
            promised_until,
            backoff: Backoff::default(),
            fresh_from: LogIndex::MAX,
            refill_to: None,
            forked_in: None,
            stands_aside: false,
            removed_at: None,
            acknowledged: BTreeMap::new(),
            older_copies: BTreeMap::new(),
            answered_reads: Vec::new(),
            open_fetches: BTreeMap::new(),
            new_fetches: Vec::new(),
            hard_state: restored.hard_state,
            hard_state_changed: false,
            next_batch: 1,
            handed_out: restored.base.0,
            // Start at a random number, so that a late response from before a restart matches no
            // new ReadIndex request.
            last_read_context: rng.random(),
            log: RaftLog::new(restored),
            config,
            rng,
        };
        if !common.alone() {
            common.reset_election_timer(now);
        } else if common.had_other_voters() {
            // ⚠ A removed voter may still lead, with a lease that relies on this replica's promise.
            common.election_at = promised_until;
        }
        if common.options.first_election.is_some() && common.term() == 0 {
            common.election_at = promised_until;
        }
        common
    }

    /// Copies the state. The copy draws its election timeouts from `seed`.
    pub(super) fn fork(&self, seed: u64) -> Self {
        Common {
            config: self.config.clone(),
            options: self.options.clone(),
            members: self.members.clone(),
            changes: self.changes.clone(),
            log: self.log.clone(),
            outbox: self.outbox.clone(),
            commit: self.commit,
            election_at: self.election_at,
            promised_until: self.promised_until,
            backoff: self.backoff,
            fresh_from: self.fresh_from,
            refill_to: self.refill_to,
            forked_in: self.forked_in,
            stands_aside: self.stands_aside,
            removed_at: self.removed_at,
            acknowledged: BTreeMap::new(),
            older_copies: self.older_copies.clone(),
            answered_reads: self.answered_reads.clone(),
            open_fetches: self.open_fetches.clone(),
            new_fetches: self.new_fetches.clone(),
            hard_state: self.hard_state,
            hard_state_changed: self.hard_state_changed,
            next_batch: self.next_batch,
            handed_out: self.handed_out,
            last_read_context: self.last_read_context,
            rng: StdRng::seed_from_u64(seed),
        }
    }

    pub(super) fn id(&self) -> NodeId {
        self.config.id
    }

    pub(super) fn term(&self) -> Term {
        self.hard_state.term
    }

    pub(super) fn vote(&self) -> Option<NodeId> {
        self.hard_state.vote
    }

    pub(super) fn is_voter(&self) -> bool {
        self.members.is_voter(self.config.id)
    }

    /// Whether this replica may campaign: it is a voter, or was one before a change that may not be committed yet. ⚠ If
    /// only outgoing voters have stored that change, no other replica can win an election against them (thesis §4.2.2).
    pub(super) fn can_lead(&self) -> bool {
        let was_voter = self.voted_before_at().is_some();
        let is_eligible = self.is_voter() || (was_voter && self.changed_at() > self.commit);
        is_eligible && !self.awaits_refill() && !self.is_removed() && !self.stands_aside
    }

    /// The previous members and the index of their entry; none if the log holds no change of members.
    fn members_before(&self) -> Option<&(LogIndex, Members)> {
        self.changes.iter().rev().nth(1)
    }

    /// The index of the previous members' entry, if this replica was a voter among them.
    pub(super) fn voted_before_at(&self) -> Option<LogIndex> {
        let (at, members) = self.members_before()?;
        members.is_voter(self.config.id).then_some(*at)
    }

    /// Whether another replica was a voter before the last change of members.
    fn had_other_voters(&self) -> bool {
        let before = self.members_before();
        before.is_some_and(|(_, members)| !members.has_only_voter(self.config.id))
    }

    /// Whether a peer has reported this replica's removal, and this replica's log has no later change of members.
    pub(super) fn is_removed(&self) -> bool {
        self.removed_at >= Some(self.changed_at())
    }

    pub(super) fn awaits_refill(&self) -> bool {
        self.refill_to.is_some()
    }

    /// Whether a log that ends with this term and index may lack entries that this replica has acknowledged and forgotten.
    pub(super) fn may_lack_forgotten(&self, last: (Term, LogIndex)) -> bool {
        self.refill_to.is_some_and(|to| last < to)
    }

    /// Records that this replica may have forgotten entries up to this term and index.
    pub(super) fn await_refill(&mut self, to: (Term, LogIndex)) {
        self.refill_to = self.refill_to.max(Some(to));
        self.end_refill();
    }

    /// Ends the wait once the log is refilled. An entry of a later term is enough: its leader had all committed entries.
    fn end_refill(&mut self) {
        let log = &self.log;
        self.refill_to.take_if(|to| {
            let durable = log.durable();
            log.term(durable).is_some_and(|term| (term, durable) >= *to)
        });
    }

    /// Whether this replica is the only voter.
    pub(super) fn alone(&self) -> bool {
        self.members.has_only_voter(self.config.id)
    }

    /// The other voters.
    pub(super) fn other_voters(&self) -> Vec<NodeId> {
        let others = self.members.all().into_keys();
        others
            .filter(|id| *id != self.config.id && self.members.is_voter(*id))
            .collect()
    }

    /// Enters a later term, without a vote.
    pub(super) fn enter_term(&mut self, term: Term) {
        debug_assert!(term > self.hard_state.term, "terms only grow");
        self.outbox.forget_held();
        self.set_hard_state(HardState { term, vote: None });
    }

    /// Votes for `candidate`. ⚠ A replica votes for one candidate a term.
    pub(super) fn vote_for(&mut self, candidate: NodeId) {
        debug_assert!(self.vote().is_none_or(|vote| vote == candidate));
        self.set_hard_state(HardState {
            term: self.hard_state.term,
            vote: Some(candidate),
        });
    }

    fn set_hard_state(&mut self, hard_state: HardState) {
        if self.hard_state != hard_state {
            self.hard_state = hard_state;
            self.hard_state_changed = true;
            self.outbox.wait_for(self.next_batch);
        }
    }

    /// Restarts the election timer with a new random timeout (§5.2). A longer promise delays the whole range.
    pub(super) fn reset_election_timer(&mut self, now: Time) {
        let shortest = self.config.election_timeout;
        let longest = self.options.longest_timeout;
        let extra = match longest.map_or(shortest, |longest| longest.saturating_sub(shortest)) {
            Duration::ZERO => Duration::ZERO,
            width => self.rng.random_range(Duration::ZERO..width),
        };
        self.election_at = self.promised_until.max(now + shortest) + extra;
    }

    /// Records a message from the leader. ⚠ This replica then grants no vote for one election timeout, or for the leader's
    /// `promise` if that is longer. Earlier promises are void: earlier leaders' leases ended before this leader's election.
    pub(super) fn heard_from_leader(&mut self, now: Time, promise: Duration) {
        self.promised_until = now + self.config.election_timeout.max(promise);
        self.backoff = Backoff::default();
        self.reset_election_timer(now);
    }

    /// How long followers must promise to grant no vote, so that this replica's lease is safe when it leads.
    pub(super) fn promise_for_lease(&self) -> Duration {
        let own = self.config.election_timeout;
        self.options.lease_limit.map_or(own, |limit| own.min(limit))
    }

    /// How long a leader waits for a majority's responses, and for progress in a transfer of leadership.
    pub(super) fn follower_timeout(&self) -> Duration {
        self.config
            .election_timeout
            .max(self.options.min_follower_timeout)
    }

    /// Sends a message in the current term, ⚠ once the term and vote are durable.
    pub(super) fn send(&mut self, to: NodeId, body: Body) {
        let term = self.hard_state.term;
        self.outbox.send(to, Message { term, body });
    }

    /// Returns the number for a new ReadIndex request to the leader. No number is used twice.
    pub(super) fn next_read_context(&mut self) -> u64 {
        self.last_read_context = self.last_read_context.wrapping_add(1);
        self.last_read_context
    }

    /// Appends an entry of the current term. Only the leader calls this.
    pub(super) fn append(&mut self, payload: Payload) -> LogIndex {
        let index = self.log.last() + 1;
        self.push(Entry {
            index,
            term: self.hard_state.term,
            payload,
        });
        index
    }

    /// Appends an entry to the log. ⚠ A change of members takes effect at once, before its entry is committed.
    pub(super) fn push(&mut self, entry: Entry) {
        if let Some(members) = entry.payload.members() {
            self.members.clone_from(&members);
            self.changes.push((entry.index, members));
        }
        self.log.push(entry);
    }

    /// Removes the entries from `first` on, and undoes the changes of members among them.
    pub(super) fn supersede(&mut self, first: LogIndex) {
        self.log.supersede(first);
        while self.changes.pop_if(|(at, _)| *at >= first).is_some() {
            let (_, members) = self.changes.last().expect("the first one stays");
            self.members.clone_from(members);
        }
    }

    /// Forgets the entries up to `index`.
    pub(super) fn forget_through(&mut self, index: LogIndex) {
        self.log.forget_through(index);
        let before = self.changes.partition_point(|(at, _)| *at <= index);
        self.changes.drain(..before - 1);
    }

    /// The index of the entry with the current members, or the log's base if no entry has changed them.
    pub(super) fn changed_at(&self) -> LogIndex {
        let (at, _) = self.changes.last().expect("the first one stays");
        *at
    }

    /// The last entry that the driver has taken as committed and that is durable here.
    pub(super) fn settled(&self) -> LogIndex {
        self.handed_out.min(self.log.durable())
    }

    /// Marks all entries up to `index` as committed.
    pub(super) fn commit_to(&mut self, index: LogIndex) {
        debug_assert!(index <= self.log.last(), "committed entries are in the log");
        self.commit = self.commit.max(index);
    }

    pub(super) fn refuse_reads(
        &mut self,
        reads: impl IntoIterator<Item = ReadContext>,
        why: ReadRefusal,
    ) {
        let refused = reads.into_iter().map(|read| (read, Err(why)));
        self.answered_reads.extend(refused);
    }

    /// Asks the driver to read entries from `first` on for `peer`, unless a read for this peer is
    /// already open.
    pub(super) fn fetch(&mut self, peer: NodeId, first: LogIndex, max_bytes: usize) {
        if self.open_fetches.contains_key(&peer) {
            return;
        }
        self.open_fetches.insert(peer, first);
        self.new_fetches.push(Fetch {
            peer,
            first,
            // Read entries that are still in memory, too. The first entry in memory keeps advancing, so a follower whose
            // reads stopped there could never catch up.
            last: self.log.durable(),
            max_bytes,
        });
    }

    pub(super) fn log_completed(&mut self, completion: Completion) {
        debug_assert!(completion.hard_state_through >= completion.entries_through);
        debug_assert!(completion.hard_state_through < self.next_batch);
        self.outbox.completed(completion.hard_state_through);
        self.log.completed(completion);
        self.end_refill();
    }

    /// Takes the effects that have accumulated since the last call.
    pub(super) fn take_effects(&mut self) -> Effects {
        let append = self.take_append();
        let committed = self.take_committed();
        self.log.trim(self.config.tail_bytes, self.handed_out);
        Effects {
            append,
            messages: self.outbox.take(),
            committed,
            reads: mem::take(&mut self.answered_reads),
            fetches: mem::take(&mut self.new_fetches),
        }
    }

    fn take_append(&mut self) -> Option<Append> {
        if !self.hard_state_changed && !self.log.has_unwritten() {
            return None;
        }
        let batch = self.next_batch;
        self.next_batch += 1;
        Some(Append {
            batch,
            hard_state: mem::take(&mut self.hard_state_changed).then_some(self.hard_state),
            entries: self.log.take_unwritten(batch),
        })
    }

    fn take_committed(&mut self) -> Option<Committed> {
        if self.commit == self.handed_out {
            return None;
        }
        let through = self.commit;
        let entries = self
            .log
            .from(self.handed_out + 1)
            .take_while(|entry| entry.index <= through)
            .cloned()
            .collect();
        self.handed_out = through;
        Some(Committed { through, entries })
    }

    pub(super) fn fingerprint(&self, out: &mut Fingerprint) {
        let Common {
            config,
            // These fields affect only timing, which the fingerprint leaves out.
            options:
                Options {
                    spare: _,
                    max_window_bytes: _,
                    longest_wait: _,
                    announce_after: _,
                    first_election: _,
                    longest_timeout: _,
                    lease_limit: _,
                    earlier_promise: _,
                    min_follower_timeout: _,
                    longest_backoff: _,
                },
            // These two fields follow from the log and the initial members, and a model checker never changes the latter.
            members: _,
            changes: _,
            log,
            outbox,
            commit,
            election_at: _,
            promised_until: _,
            backoff: _,
            fresh_from: _,
            // The next six fields matter only if a disk loses data or the driver sets them. A model checker does neither.
            refill_to: _,
            forked_in: _,
            stands_aside: _,
            removed_at: _,
            acknowledged: _,
            older_copies: _,
            answered_reads,
            open_fetches,
            new_fetches,
            hard_state,
            hard_state_changed,
            next_batch,
            handed_out,
            last_read_context,
            rng: _,
        } = self;
        debug_assert!(
            answered_reads.is_empty() && new_fetches.is_empty() && !hard_state_changed,
            "the effects have been taken"
        );
        out.id(config.id);
        log.fingerprint(*next_batch, out);
        outbox.fingerprint(*next_batch, out);
        out.number(*commit);
        out.number(*handed_out);
        out.hard_state(*hard_state);
        let fetches = open_fetches.iter().map(|(id, first)| (*id, *first));
        out.by_member(fetches, Fingerprint::number);
        if out.reads {
            out.number(*last_read_context);
        }
    }
}

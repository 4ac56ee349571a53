//! The judge records the inputs and outputs of each core, and finds broken rules. It never looks inside a core.

use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use telegraft_raft::time::Time;
use telegraft_raft::{
    Body, Completion, Entry, HardState, LogIndex, Members, Message, NodeId, Payload,
    ProposeRefusal, ReadContext, ReadMode, Term,
};

use crate::schedules::disk::Disk;
use crate::schedules::plan::Plan;
use crate::schedules::tally::{Sight, Tally};

mod members;
mod messages;
mod outputs;

/// Describes how a schedule broke a rule.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Violation(pub(crate) String);

pub(crate) type Verdict = Result<(), Violation>;

macro_rules! rule {
    ($holds:expr, $($words:tt)+) => {
        if !$holds {
            return Err($crate::schedules::judge::Violation(format!($($words)+)));
        }
    };
}
pub(crate) use rule;

/// The terms of a log's entries, from index 1.
type Terms = Vec<Term>;

fn at(log: &Terms, index: LogIndex) -> Option<Term> {
    let offset = index.checked_sub(1)?;
    log.get(usize::try_from(offset).ok()?).copied()
}

fn len(log: &Terms) -> LogIndex {
    log.len() as LogIndex
}

/// Writes entries from `first` on, and removes all older ones from there on.
fn put(log: &mut Terms, first: LogIndex, terms: &[Term]) {
    log.truncate(usize::try_from(first - 1).expect("logs are short"));
    log.extend(terms);
}

/// The leader of a term, as its actions show.
#[derive(Debug)]
struct Leader {
    node: NodeId,
    life: u32,
    /// Its log, which grows while it appends in its term. `None` if the judge noticed its election only after it
    /// had lost the term again.
    log: Option<Terms>,
}

/// A batch that is not durable yet.
#[derive(Debug)]
struct OpenBatch {
    batch: u64,
    first: LogIndex,
    terms: Vec<Term>,
}

#[derive(Debug)]
struct PendingRead {
    floor: LogIndex,
    mode: ReadMode,
    /// For a lease read: the nodes that would have refused to vote for another candidate when it began.
    bound: Vec<NodeId>,
    /// Whether its node had asked another one to campaign by then.
    handed_over: bool,
}

/// What the judge knows about one node. "Durable" means that its core was informed of the completed write.
#[derive(Debug)]
struct Witness {
    life: u32,
    /// Its last effects needed no entry up to this one.
    base: LogIndex,
    /// The last entry that it has forgotten.
    forgotten: LogIndex,
    hard_state: HardState,
    log: Terms,
    /// The members by its log.
    members: Members,
    /// Others that it may have followed since its last effects.
    earlier_members: Vec<Members>,
    batch: u64,
    states: VecDeque<(u64, HardState)>,
    batches: VecDeque<OpenBatch>,
    durable_state: HardState,
    durable_log: Terms,
    /// The durable vote in each term, across restarts.
    durable_votes: HashMap<Term, NodeId>,
    /// The last term that it has led since its start.
    led: Term,
    round: (Term, u64),
    handed_out: LogIndex,
    /// The last index of its log at its start.
    started_with: LogIndex,
    reads: BTreeMap<ReadContext, PendingRead>,
    /// Until when it has promised not to vote, and the term of the leader that it promised this to.
    promise: (Time, Term),
    /// Whether it has handled timeouts without a promise since its last effects.
    may_campaign: bool,
    /// When it has handled timeouts since its last effects.
    timed: Option<Time>,
    /// When each peer last responded to it in the term that it leads.
    heard_from: BTreeMap<NodeId, Time>,
    /// The nodes that granted it a pre-vote for each term.
    pre_votes: BTreeMap<Term, HashSet<NodeId>>,
    /// The last term in which a leader asked it to campaign.
    asked_to_campaign_in: Option<Term>,
    /// The newest round that it has received, with its term.
    heard_round: (Term, u64),
    /// A heartbeat since its last effects: the leader, term and round.
    heartbeat: Option<(NodeId, Term, u64)>,
    /// The latest time until which it may feel bound to the leader of this term.
    heard: (Time, Term),
    /// The newest term that it may have entered since its last effects.
    moved_to: Term,
    /// Requests for votes that it may grant: candidate, term, pre-vote.
    may_grant: HashSet<(NodeId, Term, bool)>,
    fetching: BTreeMap<NodeId, Term>,
    /// The terms in which it has acted as the leader since its last effects.
    claims: Vec<Term>,
    /// The number of AppendEntries that it has received since its last effects.
    appends_taken: u32,
    /// The lease reads that it has received since its last effects.
    lease_reads: Vec<ReadContext>,
}

impl Witness {
    fn leads(&self) -> bool {
        self.led > 0 && self.led == self.hard_state.term
    }

    /// Whether this node can never vote for another candidate in this term, because its vote or a later term is
    /// durable.
    fn bound_to(&self, candidate: NodeId, term: Term) -> bool {
        self.durable_votes.get(&term) == Some(&candidate) || self.durable_state.term > term
    }
}

/// The judge of one schedule.
#[derive(Debug)]
pub(crate) struct Judge {
    /// The members before the first change.
    first_members: Members,
    /// The members of each entry that changes them.
    changes: BTreeMap<(LogIndex, Term), Members>,
    election_timeout: Duration,
    max_append_bytes: usize,
    /// Every entry so far, by index and term, with the term of the entry before it.
    entries: HashMap<(LogIndex, Term), (Payload, Term)>,
    /// The term of each committed entry from index 1 on, and the term in which it was committed.
    committed: Vec<(Term, Term)>,
    leaders: BTreeMap<Term, Leader>,
    /// All votes except pre-votes, with those of candidates for themselves.
    votes: HashMap<(NodeId, Term), NodeId>,
    candidates: HashMap<Term, HashSet<NodeId>>,
    proposed: HashMap<(LogIndex, Term), Bytes>,
    places: HashMap<Bytes, (LogIndex, Term)>,
    refused: HashSet<Bytes>,
    /// The nodes that a leader asked to campaign, with its term; and this leader, again with its term.
    handed_over: HashMap<(NodeId, Term), (NodeId, Term)>,
    /// The run of its process in which each node used each number for a ReadIndex request.
    questions: HashMap<(NodeId, u64), u32>,
    nodes: BTreeMap<NodeId, Witness>,
    pub(crate) tally: Tally,
}

impl Judge {
    pub(crate) fn new(plan: &Plan) -> Self {
        Judge {
            first_members: plan.configuration.clone().into(),
            changes: BTreeMap::new(),
            election_timeout: plan.config.election_timeout,
            max_append_bytes: plan.config.max_append_bytes,
            entries: HashMap::new(),
            committed: vec![(1, 1); usize::try_from(plan.genesis).expect("a few")],
            leaders: BTreeMap::new(),
            votes: HashMap::new(),
            candidates: HashMap::new(),
            proposed: HashMap::new(),
            places: HashMap::new(),
            refused: HashSet::new(),
            handed_over: HashMap::new(),
            questions: HashMap::new(),
            nodes: BTreeMap::new(),
            tally: Tally::default(),
        }
    }

    /// The highest index that any node has committed.
    pub(crate) fn committed(&self) -> LogIndex {
        self.committed.len() as LogIndex
    }

    /// The last index that this node has handed to its state machine since its start.
    pub(crate) fn handed_out(&self, node: NodeId) -> LogIndex {
        self.nodes[&node].handed_out
    }

    /// The number of pending reads since the start of this node.
    pub(crate) fn open_reads(&self, node: NodeId) -> usize {
        self.nodes[&node].reads.len()
    }

    /// Whether two nodes have the same log, in memory and on disk.
    pub(crate) fn same_logs(&self, one: NodeId, other: NodeId) -> bool {
        let (one, other) = (&self.nodes[&one], &self.nodes[&other]);
        one.log == other.log && one.durable_log == other.durable_log && one.log == one.durable_log
    }

    /// Records the entries that all nodes start with.
    pub(crate) fn genesis(&mut self, entries: &[Entry]) {
        for entry in entries {
            let previous = if entry.index == 1 { 0 } else { 1 };
            let content = (entry.payload.clone(), previous);
            self.entries.insert((entry.index, entry.term), content);
        }
    }

    /// Records that a process starts. If it `owes` a promise, it must not vote at first.
    pub(crate) fn started(&mut self, node: NodeId, disk: &Disk, owes: bool, now: Time) {
        let old = self.nodes.remove(&node);
        // All entries up to the base are committed.
        let base = disk.base().0;
        let forgotten = &self.committed[..usize::try_from(base).expect("logs are short")];
        let mut log: Terms = forgotten.iter().map(|(term, _)| *term).collect();
        log.extend((base + 1..=disk.last_index()).map(|index| disk.term_at(index)));
        let members = self.members_in(&log);
        let alone = members.agree(|voter| voter == node);
        if old.as_ref().is_some_and(|old| old.log != log) {
            self.tally.saw(Sight::LostSuffix);
        }
        let mut durable_votes = HashMap::new();
        let life = old.as_ref().map_or(0, |old| old.life + 1);
        if let Some(old) = old {
            durable_votes = old.durable_votes;
        }
        let hard_state = disk.hard_state();
        if let Some(vote) = hard_state.vote {
            durable_votes.insert(hard_state.term, vote);
        }
        if alone {
            self.forget_after(hard_state.term);
        }
        let until = if owes && !alone {
            now + self.election_timeout
        } else {
            Time::ZERO
        };
        let witness = Witness {
            life,
            base,
            forgotten: base,
            hard_state,
            durable_log: log.clone(),
            started_with: len(&log),
            log,
            members,
            earlier_members: Vec::new(),
            batch: 0,
            states: VecDeque::new(),
            batches: VecDeque::new(),
            durable_state: hard_state,
            durable_votes,
            led: 0,
            round: (0, 0),
            handed_out: base,
            reads: BTreeMap::new(),
            promise: (until, 0),
            may_campaign: false,
            timed: None,
            heard_from: BTreeMap::new(),
            pre_votes: BTreeMap::new(),
            asked_to_campaign_in: None,
            heard_round: (0, 0),
            heartbeat: None,
            heard: (until, 0),
            moved_to: hard_state.term,
            may_grant: HashSet::new(),
            fetching: BTreeMap::new(),
            claims: Vec::new(),
            appends_taken: 0,
            lease_reads: Vec::new(),
        };
        self.nodes.insert(node, witness);
    }

    /// Forgets all later terms. A single voter leads at once, before its term is durable. After a crash it may lead
    /// the same term again, and nobody has seen what it did in it before.
    fn forget_after(&mut self, term: Term) {
        self.leaders.retain(|led, _| *led <= term);
        self.entries.retain(|(_, of), _| *of <= term);
        self.proposed.retain(|(_, of), _| *of <= term);
        self.places.retain(|_, (_, of)| *of <= term);
        self.changes.retain(|(_, of), _| *of <= term);
    }

    fn node(&mut self, node: NodeId) -> &mut Witness {
        self.nodes.get_mut(&node).expect("it was started")
    }

    /// Records that the core gets a completion.
    pub(crate) fn completed(&mut self, node: NodeId, completion: &Completion) {
        let mut late = false;
        let w = self.node(node);
        while let Some((_, state)) = w
            .states
            .pop_front_if(|(batch, _)| *batch <= completion.hard_state_through)
        {
            w.durable_state = state;
            if let Some(vote) = state.vote {
                w.durable_votes.insert(state.term, vote);
            }
        }
        while let Some(batch) = w
            .batches
            .pop_front_if(|open| open.batch <= completion.entries_through)
        {
            put(&mut w.durable_log, batch.first, &batch.terms);
            let last = len(&w.durable_log);
            late |= at(&w.log, last) != w.durable_log.last().copied();
        }
        if completion.hard_state_through > completion.entries_through {
            self.tally.saw(Sight::DiskFull);
        }
        if late {
            self.tally.saw(Sight::LateCompletion);
        }
    }

    /// Records that the core gets a message.
    pub(crate) fn received(&mut self, node: NodeId, from: NodeId, message: &Message, now: Time) {
        let alone = self.alone(node);
        let timeout = self.election_timeout;
        let w = self.node(node);
        match &message.body {
            Body::RequestVote {
                pre_vote, transfer, ..
            } => {
                let bound = now < w.promise.0 && message.term > w.promise.1 && !alone;
                if bound && !transfer {
                    self.tally.saw(Sight::RefusedUnderPromise);
                    return;
                }
                w.may_grant.insert((from, message.term, *pre_vote));
                if *transfer && message.term > w.promise.1 {
                    w.promise = (Time::ZERO, message.term);
                    w.heard = w.promise;
                }
                if !pre_vote {
                    w.moved_to = w.moved_to.max(message.term);
                }
                return;
            }
            Body::AppendReply { .. } if message.term == w.led => {
                w.heard_from.insert(from, now);
            }
            Body::TimeoutNow => {
                w.asked_to_campaign_in = Some(message.term);
                // It campaigns before it handles the next message.
                w.moved_to = w.moved_to.max(message.term + 1);
            }
            Body::AppendEntries { entries, round, .. } => {
                if entries.is_empty() {
                    let newest = match w.heartbeat {
                        Some((_, term, newest)) if term >= message.term => newest.max(*round),
                        _ => *round,
                    };
                    w.heartbeat = Some((from, message.term, newest));
                }
                let changes = entries.iter();
                let changes = changes.filter_map(|entry| entry.payload.members());
                w.earlier_members.extend(changes);
                w.appends_taken += 1;
                w.heard_round = w.heard_round.max((message.term, *round));
                if message.term >= w.hard_state.term {
                    w.heard = (now + timeout, message.term);
                }
                if message.term >= w.moved_to {
                    w.promise = (now + timeout, message.term);
                }
            }
            Body::Vote {
                pre_vote: true,
                granted,
            } => {
                if *granted {
                    // It may campaign before it handles the next message.
                    w.moved_to = w.moved_to.max(message.term);
                    w.pre_votes.entry(message.term).or_default().insert(from);
                    return;
                }
                self.tally.saw(Sight::PreVoteRefused);
            }
            _ => {}
        }
        let w = self.node(node);
        w.moved_to = w.moved_to.max(message.term);
    }

    /// Records that the core handles timeouts.
    pub(crate) fn timed(&mut self, node: NodeId, now: Time) {
        let w = self.node(node);
        w.timed = Some(now);
        if now >= w.promise.0 {
            w.may_campaign = true;
            w.heartbeat = None;
        }
    }

    /// Checks the response to a proposal.
    pub(crate) fn proposed(
        &mut self,
        node: NodeId,
        command: &Bytes,
        answer: &Result<(Term, LogIndex), ProposeRefusal>,
    ) -> Verdict {
        match answer {
            Ok((term, index)) => {
                let place = (*index, *term);
                rule!(
                    self.proposed.insert(place, command.clone()).is_none(),
                    "n{node} gave index {index} in term {term} to two proposals"
                );
                rule!(
                    !self.entries.contains_key(&place),
                    "n{node} gave a proposal index {index} in term {term}, which has an entry already"
                );
                self.node(node).claims.push(*term);
            }
            Err(refusal) => {
                self.refused.insert(command.clone());
                self.tally.saw(match refusal {
                    ProposeRefusal::Overloaded => Sight::Overloaded,
                    _ => Sight::ProposalRefused,
                });
            }
        }
        Ok(())
    }

    /// Records that the core gets a read. `clocks` holds the clocks of the live processes.
    pub(crate) fn read(
        &mut self,
        node: NodeId,
        context: ReadContext,
        mode: ReadMode,
        clocks: &BTreeMap<NodeId, Time>,
    ) {
        let floor = self.committed();
        let led = self.nodes[&node].led;
        let handed_over = self.handed_over.values().any(|by| *by == (node, led));
        let bound = self.nodes.iter().filter(|(voter, witness)| {
            let (until, term) = witness.heard;
            // A dead process does not vote until its promise after the next start has ended.
            let alive = clocks.get(voter);
            **voter == node || alive.is_none_or(|now| *now < until && term <= led)
        });
        let bound = bound.map(|(voter, _)| *voter).collect();
        let newest = self.leaders.last_key_value().map_or(0, |(term, _)| *term);
        let w = self.node(node);
        let stale = w.leads() && w.led < newest;
        w.reads.insert(
            context,
            PendingRead {
                floor,
                mode,
                bound,
                handed_over,
            },
        );
        if mode == ReadMode::Lease {
            w.lease_reads.push(context);
        }
        if stale {
            self.tally.saw(Sight::StaleLeaderAsked);
        }
    }

    /// Checks how much of its log the core believes to be durable.
    pub(crate) fn durable(&self, node: NodeId, through: LogIndex) -> Verdict {
        let w = &self.nodes[&node];
        rule!(
            at(&w.log, through) == at(&w.durable_log, through),
            "n{node} believes that {through} t{:?} is durable; on disk is t{:?}",
            at(&w.log, through),
            at(&w.durable_log, through)
        );
        Ok(())
    }

    /// Records that the core gets the entries that it has fetched.
    pub(crate) fn fetched(&mut self, node: NodeId, peer: NodeId, entries: &[Entry]) {
        self.node(node).fetching.remove(&peer);
        self.tally.saw(if entries.is_empty() {
            Sight::FetchFailed
        } else {
            Sight::Fetch
        });
    }
}

//! The judge observes all nodes and clients, records what it sees, and checks the invariants.

mod epoch;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use telegraft_cluster::chat::{Digest, Outcome};
use telegraft_cluster::env::{Observer, Queues};
use telegraft_cluster::raft::{
    Append, Completion, Effects, Entry, LogIndex, Message, NodeId, Payload, ReadContext, ReadMode,
    Restored, Role, Status, Term,
};
use telegraft_cluster::testbed::sim::{SimDisk, SimNode};
use telegraft_cluster::time::Time;
use tokio::time::Instant;
use xxhash_rust::xxh3::{Xxh3Default, xxh3_64};

use self::epoch::AppliedEntry;
use crate::data_dir::is_log;
use crate::facts::{Facts, ObservedNode};
use crate::invariants::{self, Event, Invariant};
use crate::operation::{Operation, Reply};
use crate::plan::Plan;
use crate::reference_model::ReferenceModel;
use crate::rule::{Broken, Rule};
use crate::sometimes::{Situation, Sometimes};
use crate::story::Story;

/// The violation that ended a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The broken rule.
    pub broken: Broken,
    /// The time since the start of the run.
    pub at: Duration,
}

/// Returns a hash of an entry's payload.
pub(crate) fn hash_of(entry: &Entry) -> u64 {
    match &entry.payload {
        Payload::Noop => 1,
        Payload::Command(command) => xxh3_64(command),
        Payload::Configuration(configuration) => {
            let mut bytes = Vec::new();
            configuration.encode(&mut bytes);
            xxh3_64(&bytes).wrapping_add(2)
        }
        Payload::Joint(members) => {
            let mut bytes = Vec::new();
            members.encode(&mut bytes);
            xxh3_64(&bytes).wrapping_add(3)
        }
    }
}

/// The judge. Clones are handles to the same one.
#[derive(Clone, Debug)]
pub struct Judge(Arc<Mutex<State>>);

struct State {
    start: Instant,
    facts: Facts,
    invariants: Vec<Box<dyn Invariant>>,
    violation: Option<Violation>,
    sometimes: Sometimes,
    hash: Xxh3Default,
    story: Story,
    operations: Vec<Operation>,
    /// The applied entries, from which a new epoch begins.
    applied: Vec<AppliedEntry>,
    completed: u64,
    took_effect: BTreeMap<&'static str, u64>,
    wakes: u64,
    /// Whether a majority has lost acknowledged entries. The nodes are not observed from then on.
    is_void: bool,
}

impl std::fmt::Debug for State {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Judge")
            .field("violation", &self.violation)
            .finish_non_exhaustive()
    }
}

/// The most wake-ups in a run. More of them mean an endless loop without progress of time.
const MAX_WAKES: u64 = 20_000_000;

impl State {
    fn judge(&mut self, node: NodeId, event: &Event) {
        if self.violation.is_some() {
            return;
        }
        self.facts.now = self.start.elapsed();
        self.sometimes.see(&self.facts, node, event);
        for invariant in &mut self.invariants {
            if let Err(broken) = invariant.judge(&self.facts, node, event) {
                self.fail(broken);
                return;
            }
        }
    }

    fn fail(&mut self, broken: Broken) {
        if self.violation.is_none() {
            let at = self.start.elapsed();
            self.story.log(at, || format!("VIOLATION {broken}"));
            self.violation = Some(Violation { broken, at });
        }
    }

    fn trace(&mut self, numbers: &[u64]) {
        let now = u64::try_from(self.start.elapsed().as_nanos()).unwrap_or(u64::MAX);
        self.hash.update(&now.to_le_bytes());
        for number in numbers {
            self.hash.update(&number.to_le_bytes());
        }
    }

    fn observed(&mut self, node: NodeId) -> &mut ObservedNode {
        self.facts
            .nodes
            .get_mut(&node)
            .expect("every node is observed")
    }
}

impl Judge {
    /// Creates the judge of a run.
    pub(crate) fn new(plan: &Plan, story: Story) -> Self {
        Judge(Arc::new(Mutex::new(State {
            start: Instant::now(),
            facts: Facts {
                now: Duration::ZERO,
                nodes: (1..=plan.nodes)
                    .map(|id| (id, ObservedNode::default()))
                    .collect(),
                model: ReferenceModel::new(plan.limits().sessions),
                committed: Vec::new(),
                committed_in: Vec::new(),
                changes: Vec::new(),
                floor: 0,
                follower_timeout: plan.follower_timeout,
                timeouts: plan.timeouts.clone(),
                disk_bytes: plan.disk_bytes,
                faults_in_force: 0,
            },
            invariants: invariants::all(),
            violation: None,
            sometimes: Sometimes::default(),
            hash: Xxh3Default::new(),
            story,
            operations: Vec::new(),
            applied: Vec::new(),
            completed: 0,
            took_effect: BTreeMap::new(),
            wakes: 0,
            is_void: false,
        })))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        // A panic while the lock was held fails the run anyway, and is reported.
        self.0
            .lock()
            .unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// Returns the observer of a node and its disk, from one start to the next.
    pub fn observer(
        &self,
        node: NodeId,
        life: u32,
        disk: Arc<SimDisk>,
        sim: SimNode,
    ) -> Arc<dyn Observer> {
        Arc::new(NodeObserver {
            disk,
            sim,
            judge: self.clone(),
            node,
            life,
        })
    }

    /// Returns the time since the start of the run.
    pub fn now(&self) -> Duration {
        self.state().start.elapsed()
    }

    /// Adds a line to the story, if there is one.
    pub fn log(&self, text: impl FnOnce() -> String) {
        let mut state = self.state();
        let now = state.start.elapsed();
        state.story.log(now, text);
    }

    /// Fails the run.
    pub fn fail(&self, broken: Broken) {
        self.state().fail(broken);
    }

    /// Returns the violation if the run has failed.
    pub fn violation(&self) -> Option<Violation> {
        self.state().violation.clone()
    }

    /// Notes that a situation occurred which must occur in some runs.
    pub fn saw(&self, situation: Situation) {
        self.state().sometimes.saw(situation);
    }

    /// Notes that all nodes are down.
    pub fn all_down(&self) {
        let mut state = self.state();
        let now = state.start.elapsed();
        state.sometimes.all_down(now);
    }

    /// Notes that a bit of a node's disk was flipped.
    pub fn damaged(&self, node: NodeId) {
        let mut state = self.state();
        let observed = state.observed(node);
        observed.damaged = true;
        observed.damaged_in = observed.life;
    }

    /// Whether a bit of a node's disk was flipped, and nothing has shown since that the log is whole.
    pub fn is_damaged(&self, node: NodeId) -> bool {
        self.state().observed(node).damaged
    }

    /// Notes that a node has lost its directory and will come back with an empty one.
    pub fn lost_directory(&self, node: NodeId) {
        self.state().observed(node).directory_lost = true;
    }

    /// Notes that a replica of another cluster is about to become a member. Its state is not checked.
    pub(crate) fn stranger(&self, node: NodeId) {
        let mut state = self.state();
        state.facts.nodes.entry(node).or_default().directory_lost = true;
    }

    /// Notes that a stopped node was given another state.
    pub(crate) fn diverged(&self, node: NodeId) {
        self.state().observed(node).diverged = true;
    }

    /// Checks the invariants for the last time, because a majority is about to lose acknowledged entries.
    pub(crate) fn void_guarantees(&self) {
        let mut state = self.state();
        state.judge(0, &Event::End);
        state.invariants.clear();
        state.is_void = true;
    }

    /// Whether a majority has lost acknowledged entries.
    pub(crate) fn is_void(&self) -> bool {
        self.state().is_void
    }

    /// Notes that a stopped node has the directory again that it had in the state `copy`.
    pub(crate) fn older_copy(&self, node: NodeId, copy: ObservedNode) {
        let mut state = self.state();
        let observed = state.observed(node);
        let life = observed.life;
        *observed = copy;
        (observed.life, observed.up, observed.role) = (life, false, None);
        state.judge(node, &Event::OlderCopy);
    }

    /// Notes that `recover` has made a stopped node the only member. A new epoch begins with its next start.
    pub(crate) fn recovered(&self, node: NodeId) {
        self.state().observed(node).recovered = true;
    }

    /// Notes whether a fault limits a node's disk now.
    pub(crate) fn limited(&self, node: NodeId, is_limited: bool) {
        let mut state = self.state();
        let now = state.start.elapsed();
        state.observed(node).limited_until = if is_limited { Duration::MAX } else { now };
    }

    /// Whether a flipped bit made a node lose data that it had acknowledged.
    pub fn lost_durable_data(&self, node: NodeId) -> bool {
        self.state().observed(node).lost_durable_data
    }

    /// Notes that a node's process has ended.
    pub fn ended(&self, node: NodeId) {
        let mut state = self.state();
        let observed = state.observed(node);
        observed.up = false;
        observed.role = None;
        state.judge(node, &Event::Ended);
        state.trace(&[1, node]);
    }

    /// Notes that a fault begins or ends.
    pub fn fault(&self, begins: bool) {
        let mut state = self.state();
        let faults = &mut state.facts.faults_in_force;
        *faults = if begins { *faults + 1 } else { *faults - 1 };
        state.judge(0, &Event::Fault);
        state.trace(&[2, u64::from(begins)]);
    }

    /// Notes that a fault of this kind had an effect.
    pub fn took_effect(&self, kind: &'static str) {
        *self.state().took_effect.entry(kind).or_default() += 1;
    }

    /// Returns the number of faults that had an effect, by kind.
    pub fn faults(&self) -> BTreeMap<&'static str, u64> {
        self.state().took_effect.clone()
    }

    /// Returns the leader of the highest term, as observed.
    pub fn leader(&self) -> Option<NodeId> {
        let state = self.state();
        let nodes = state.facts.nodes.iter();
        nodes
            .filter(|(_, observed)| observed.up && observed.role == Some(Role::Leader))
            .max_by_key(|(_, observed)| observed.term)
            .map(|(id, _)| *id)
    }

    /// Notes that a client makes a call. Returns the call's number.
    pub fn invoked(&self, mut operation: Operation) -> usize {
        let mut state = self.state();
        operation.number = state.operations.len();
        operation.floor = state.facts.floor;
        operation.invoked = state.start.elapsed();
        state.judge(operation.node, &Event::Invoked(&operation));
        state.trace(&[3, operation.client as u64, operation.node]);
        let number = operation.number;
        state.operations.push(operation);
        number
    }

    /// Notes that a client has its reply.
    pub fn completed(&self, number: usize, reply: Reply, undisturbed: bool, powered: bool) {
        let mut state = self.state();
        let now = state.start.elapsed();
        let shown = reply.shown_index();
        let reply_hash = xxh3_64(reply.to_string().as_bytes());
        let mut operation = state.operations[number].clone();
        operation.completed = Some(now);
        operation.reply = Some(reply);
        operation.undisturbed = undisturbed;
        operation.powered = powered;
        state.story.log(operation.invoked, || {
            let took = (now - operation.invoked).as_millis();
            let (client, node, call) = (operation.client, operation.node, &operation.call);
            let reply = operation.reply.as_ref().map(Reply::to_string);
            let reply = reply.unwrap_or_default();
            format!("client {client} asks node {node}: {call} — after {took} ms: {reply}")
        });
        state.judge(operation.node, &Event::Completed(&operation));
        state.trace(&[4, operation.client as u64, operation.node, reply_hash]);
        state.facts.floor = state.facts.floor.max(shown);
        state.operations[number] = operation;
    }

    /// Notes that a client has finished an operation, with all its retries.
    pub fn operation_done(&self) {
        self.state().completed += 1;
    }

    /// Returns the number of finished operations.
    pub fn operations(&self) -> u64 {
        self.state().completed
    }

    /// Notes that all faults have ended.
    pub fn calm(&self) {
        self.state().judge(0, &Event::Calm);
    }

    /// Checks the last rules, and returns the hash of everything that was observed.
    pub fn end(&self) -> u64 {
        let mut state = self.state();
        state.judge(0, &Event::End);
        state.hash.digest()
    }

    /// Gives access to the facts.
    pub fn facts<T>(&self, look: impl FnOnce(&Facts) -> T) -> T {
        look(&self.state().facts)
    }

    /// Gives access to all calls.
    pub fn calls<T>(&self, look: impl FnOnce(&[Operation]) -> T) -> T {
        look(&self.state().operations)
    }

    /// Returns how often each situation has occurred.
    pub fn seen(&self) -> BTreeMap<&'static str, u64> {
        self.state().sometimes.counts()
    }

    /// Returns the story so far.
    pub fn story(&self) -> Vec<String> {
        self.state().story.lines()
    }
}

/// Observes a node from one start to the next.
#[derive(Debug)]
struct NodeObserver {
    judge: Judge,
    node: NodeId,
    life: u32,
    disk: Arc<SimDisk>,
    sim: SimNode,
}

impl NodeObserver {
    /// Returns the file of the log whose sync has failed since the node's start. Its last writes
    /// may be lost, and nothing can be found out about them (faults.md, row 10).
    fn failed_sync(&self) -> Option<String> {
        let path = self.disk.failed_sync()?;
        is_log(&path).then(|| path.display().to_string())
    }

    /// Locks the judge's state. None if the node was restarted in the meantime, or has lost acknowledged
    /// data.
    fn state(&self) -> Option<MutexGuard<'_, State>> {
        let state = self.judge.state();
        let observed = &state.facts.nodes[&self.node];
        let is_followed = observed.life == self.life && !observed.lost_durable_data;
        (is_followed && !state.is_void).then_some(state)
    }
}

impl Observer for NodeObserver {
    fn started(&self, now: Time, directory_id: &str, restored: &Restored, torn: bool) {
        let mut state = self.judge.state();
        if let Some(path) = self.failed_sync() {
            let text = format!(
                "node {} opens its log though a sync of {path} has failed",
                self.node
            );
            state.fail(Rule::FailedSyncStops.broken(text));
            return;
        }
        let observed = state.observed(self.node);
        observed
            .directory_id
            .get_or_insert_with(|| directory_id.to_owned());
        let begun = observed.start(self.life, restored);
        if let Err(broken) = begun {
            let what = format!("node {}: {}", self.node, broken.what);
            state.fail(broken.rule.broken(what));
            return;
        }
        if std::mem::take(&mut observed.recovered) {
            state.begin_epoch(self.node);
        }
        state.judge(
            self.node,
            &Event::Started {
                now,
                restored,
                torn,
            },
        );
        state.trace(&[5, self.node, restored.last_index, u64::from(torn)]);
    }

    fn loaded(&self, index: LogIndex, digest: Digest) {
        if let Some(mut state) = self.state() {
            state.observed(self.node).applied = index;
            state.trace(&[8, self.node, index]);
            state.judge(self.node, &Event::Loaded { index, digest });
        }
    }

    fn received_checkpoint(&self, index: LogIndex) {
        if let Some(mut state) = self.state() {
            state.observed(self.node).received = index;
        }
    }

    fn began_anew(&self, restored: &Restored) {
        let (index, term) = restored.base;
        let Some(mut state) = self.state() else {
            return;
        };
        let mut changes = state.facts.changes.iter().rev();
        let known = restored.members.last();
        if let Some((at, expected)) = changes.find(|(at, _)| *at <= index)
            && known.is_none_or(|(_, members)| members != expected)
        {
            let text = format!(
                "the log of node {} begins after entry {index} with {known:?}; entry {at} has made it {expected:?}",
                self.node
            );
            state.fail(Rule::CheckpointHasMembers.broken(text));
            return;
        }
        let place = usize::try_from(index).expect("a log is in memory");
        let committed = state.facts.committed.get(..place).map(<[Term]>::to_vec);
        match committed {
            Some(committed) if committed.last() == Some(&term) => {
                state.observed(self.node).begin_anew(&committed, restored);
                state.sometimes.saw(Situation::LogBegunAnew);
            }
            committed => {
                let last = committed.and_then(|all| all.last().copied());
                let text = format!(
                    "node {} lets its log begin after entry {index} of term {term}; committed is {last:?}",
                    self.node
                );
                state.fail(Rule::StateMachineSafety.broken(text));
            }
        }
    }

    fn checked(&self) {
        if let Some(mut state) = self.state() {
            let observed = state.observed(self.node);
            // A bit that was flipped since the start may be in a segment that was checked before.
            observed.damaged &= observed.damaged_in == observed.life;
        }
    }

    fn accepted(&self, peer: NodeId, directory_id: &str) {
        if let Some(mut state) = self.state() {
            if state.observed(peer).directory_id.as_deref() == Some(directory_id) {
                state.observed(self.node).met.insert(peer);
            }
            state.judge(self.node, &Event::Accepted { peer, directory_id });
        }
    }

    fn received(&self, now: Time, from: NodeId, message: &Message) {
        if let Some(mut state) = self.state() {
            state.judge(self.node, &Event::Received { now, from, message });
        }
    }

    fn read_taken(&self, _now: Time, context: ReadContext, mode: ReadMode) {
        if let Some(mut state) = self.state() {
            // The true reading of the clock counts, not the time that the node believes it is.
            let now = self.sim.shows();
            state.judge(self.node, &Event::ReadTaken { now, context, mode });
        }
    }

    fn fetched(&self, _peer: NodeId, _first: LogIndex, entries: usize) {
        if let Some(mut state) = self.state() {
            state.judge(self.node, &Event::Fetched { entries });
        }
    }

    fn woke(&self, now: Time, status: &Status, effects: &Effects, queues: Queues) {
        let Some(mut state) = self.state() else {
            return;
        };
        state.wakes += 1;
        assert!(state.wakes < MAX_WAKES, "the run goes in circles");
        if state.facts.disk_bytes.is_some() {
            state.observed(self.node).used_bytes = self.disk.used();
        }
        let observed = state.observed(self.node);
        let changed = observed.role != Some(status.role) || observed.term != status.term;
        let wake = observed.wake(status, effects);
        let facts = &mut state.facts;
        let observed = &facts.nodes[&self.node];
        let new = facts.committed.len() as LogIndex + 1..status.commit_index + 1;
        facts.changes.extend(observed.changes_in(new).cloned());
        let log = &observed.log;
        for index in facts.committed.len()..usize::try_from(status.commit_index).unwrap_or(0) {
            match log.get(index) {
                Some(term) => {
                    facts.committed.push(*term);
                    facts.committed_in.push(status.term);
                }
                None => break,
            }
        }
        if changed {
            let (node, role, term) = (self.node, status.role, status.term);
            let at = state.start.elapsed();
            state
                .story
                .log(at, || format!("node {node} is {role:?} in term {term}"));
        }
        state.trace(&[
            6,
            self.node,
            status.term,
            status.commit_index,
            status.last_index,
            status.durable_index,
            effects.messages.len() as u64,
            effects.append.as_ref().map_or(0, |append| append.batch),
        ]);
        let event = Event::Woke {
            now,
            status,
            effects,
            queues,
            wake,
        };
        state.judge(self.node, &event);
    }

    fn writing(&self, appends: &[Append]) {
        if let Some(mut state) = self.state() {
            state.observed(self.node).writing(appends);
        }
    }

    fn durable(&self, completion: &Completion) {
        if let Some(mut state) = self.state() {
            if let Some(path) = self.failed_sync() {
                let text = format!(
                    "node {} takes {completion:?} for durable after a sync of {path} has failed",
                    self.node
                );
                state.fail(Rule::FailedSyncStops.broken(text));
                return;
            }
            state.observed(self.node).durable(completion);
            state.trace(&[7, self.node, completion.entries_through]);
            state.judge(self.node, &Event::Durable);
        }
    }

    fn applied(&self, entry: &Entry, outcome: Option<&Outcome>, digest: Digest) {
        let Some(mut state) = self.state() else {
            return;
        };
        state.observed(self.node).applied = entry.index;
        let digest = (!state.observed(self.node).diverged).then_some(digest);
        let model = &mut state.facts.model;
        let expected = (entry.index == model.applied() + 1).then(|| model.apply(entry));
        if expected.is_some() {
            state.applied.push(AppliedEntry {
                entry: entry.clone(),
                outcome: outcome.cloned(),
                digest,
            });
        }
        let event = Event::Applied {
            entry,
            hash: hash_of(entry),
            outcome,
            digest,
            expected: expected.as_ref(),
        };
        state.judge(self.node, &event);
    }
}

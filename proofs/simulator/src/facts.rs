//! What is known about every node from observing it: its log in memory and on its disk.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use telegraft_cluster::raft::{
    Append, Completion, Effects, HardState, LogIndex, Members, NodeId, Restored, Role, Status, Term,
};

use crate::reference_model::ReferenceModel;
use crate::rule::{Broken, Rule};
use crate::timeouts::Timeouts;

/// What a replica of an earlier version promises. No lease may rely on more.
const LONGEST_PROMISE: Duration = Duration::from_millis(600);

/// A write to the log that is not durable yet.
#[derive(Clone, Debug)]
pub struct PendingWrite {
    batch: u64,
    hard_state: Option<HardState>,
    first: LogIndex,
    terms: Vec<Term>,
}

/// The observed state of one node.
#[derive(Clone, Debug, Default)]
pub struct ObservedNode {
    /// The number of the node's last start; 0 before the first.
    pub life: u32,
    /// Whether the node runs.
    pub up: bool,
    /// The term of each entry in the log of the consensus core. The entry with index 1 is at
    /// position 0.
    pub log: Vec<Term>,
    /// The term of each entry that is durable on the disk.
    pub disk: Vec<Term>,
    /// The durable term and vote.
    pub hard_state: HardState,
    /// The writes that are not durable yet.
    pub pending_writes: VecDeque<PendingWrite>,
    /// The state of the disk before the last write that became durable.
    before: Before,
    /// The last entry of the log with which the node was started.
    pub restored: LogIndex,
    /// The role after the last wake-up.
    pub role: Option<Role>,
    /// The term after the last wake-up.
    pub term: Term,
    /// The commit index after the last wake-up.
    pub commit: LogIndex,
    /// The first entry of the log after the last wake-up.
    pub first_index: LogIndex,
    /// The last entry that the node has applied since its start.
    pub applied: LogIndex,
    /// The last entry in the checkpoint that the node got from its leader; 0 without one.
    pub received: LogIndex,
    /// Whether a bit of the disk was flipped, so that the node may lose data through no fault of
    /// its own. A later start with a check of the whole log ends this.
    pub damaged: bool,
    /// The start before which or after which the last bit was flipped.
    pub damaged_in: u32,
    /// The members before the log's first entry, and those of each entry that changes them.
    members: Vec<(LogIndex, Members)>,
    /// The members before the last wake-up.
    members_before: Members,
    /// Whether a flipped bit made the node lose data that it had acknowledged.
    pub lost_durable_data: bool,
    /// The id of the data directory with which the node first started.
    pub directory_id: Option<String>,
    /// Whether the node has lost this directory. From then on, its state is not checked.
    pub directory_lost: bool,
    /// The peers that the node has accepted with their first directories.
    pub met: BTreeSet<NodeId>,
    /// Until when a fault limited the node's disk: zero if none has, and the greatest time while one does.
    pub limited_until: Duration,
    /// How many bytes of its disk were used at the last wake-up, if all disks are small.
    pub used_bytes: u64,
    /// Whether the node was given another state, so that its digests are wrong.
    pub diverged: bool,
    /// Whether `recover` has appended its entry to the log since the last start.
    pub recovered: bool,
    /// Whether the cluster was recovered from another node. From then on, this one is not observed.
    pub left_behind: bool,
}

/// The state of a disk before its last durable write. A flipped bit may make that one write look
/// torn, but no other.
#[derive(Clone, Debug, Default)]
struct Before {
    /// How many of the disk's current entries it had already.
    kept: usize,
    /// The entries after those.
    rest: Vec<Term>,
    hard_state: HardState,
    /// The write itself.
    written: Vec<PendingWrite>,
}

/// The changes of one wake-up.
#[derive(Clone, Copy, Debug, Default)]
pub struct Wake {
    /// The first entry in memory that was superseded.
    pub superseded: Option<LogIndex>,
    /// The commit index before.
    pub commit_before: LogIndex,
    /// The term before.
    pub term_before: Term,
    /// The role before.
    pub role_before: Option<Role>,
}

/// Returns the term of an entry.
fn term_at(log: &[Term], index: LogIndex) -> Option<Term> {
    log.get(usize::try_from(index.checked_sub(1)?).ok()?)
        .copied()
}

/// Writes entries at their places, and removes all entries after them.
fn put(log: &mut Vec<Term>, first: LogIndex, terms: &[Term]) {
    if !terms.is_empty() {
        log.truncate(usize::try_from(first - 1).expect("a log is in memory"));
        log.extend_from_slice(terms);
    }
}

impl ObservedNode {
    /// Returns the state of a node that belongs to the cluster from before `recover`.
    pub(crate) fn left_behind() -> Self {
        ObservedNode {
            left_behind: true,
            ..ObservedNode::default()
        }
    }

    /// Returns the term of an entry in memory.
    pub fn log_term(&self, index: LogIndex) -> Option<Term> {
        term_at(&self.log, index)
    }

    /// Returns the term of an entry on the disk.
    pub fn disk_term(&self, index: LogIndex) -> Option<Term> {
        term_at(&self.disk, index)
    }

    /// Records that the node starts with a restored log. Returns an error if the log cannot be what
    /// the disk had. If a bit of the disk was flipped, the last write may be missing, because it
    /// looks like a torn one. Nothing else may be missing.
    pub(crate) fn start(&mut self, life: u32, restored: &Restored) -> Result<(), Broken> {
        if self.directory_lost {
            self.life = life;
            self.lost_durable_data = true;
            return Ok(());
        }
        let found = self.terms_of(restored);
        let kept = match found.split_last() {
            // The last entry, the term and the vote are those of `recover`.
            Some((_, before)) if self.recovered => self.keeps(before, self.hard_state),
            _ => self.keeps(&found, restored.hard_state),
        };
        self.life = life;
        self.up = true;
        self.members.clone_from(&restored.members);
        if self.members.is_empty() {
            let members = restored.configuration.clone().into();
            self.members.push((0, members));
        }
        self.members_before = self.members().clone();
        self.restored = restored.last_index;
        self.role = None;
        self.term = restored.hard_state.term;
        self.commit = 0;
        self.applied = 0;
        match kept {
            Err(broken) if self.damaged => {
                self.lost_durable_data = true;
                self.lacks_the_last_write(&found, restored.hard_state)
                    .map_err(|_| {
                        let what = format!("a bit of its log was flipped, and {}", broken.what);
                        Rule::CorruptionIsRefused.broken(what)
                    })?;
                self.log = found;
                return Ok(());
            }
            Err(broken) => return Err(broken),
            Ok(()) => {}
        }
        if found != self.disk {
            // The last write may be one that was not known to be durable.
            self.note_before(0);
        }
        self.pending_writes.clear();
        self.log.clone_from(&found);
        self.disk = found;
        self.hard_state = restored.hard_state;
        Ok(())
    }

    /// Returns the term of each entry of a restored log. Entries that it has dropped count as if they were there.
    fn terms_of(&self, restored: &Restored) -> Vec<Term> {
        let dropped = usize::try_from(restored.base.0).expect("a log is in memory");
        let mut terms = self.disk[..dropped.min(self.disk.len())].to_vec();
        for (position, (first, term)) in restored.term_runs.iter().enumerate() {
            let next = restored.term_runs.get(position + 1);
            let end = next.map_or(restored.last_index + 1, |(first, _)| *first);
            terms.extend((*first..end).map(|_| *term));
        }
        terms
    }

    /// Records that the log has dropped its entries and begins after `committed`, which a checkpoint covers.
    pub(crate) fn begin_anew(&mut self, committed: &[Term], restored: &Restored) {
        self.members.clone_from(&restored.members);
        self.members_before = self.members().clone();
        self.disk = committed.to_vec();
        self.log = committed.to_vec();
        self.restored = committed.len() as LogIndex;
        self.note_before(0);
    }

    /// Checks that a log can be what this node's disk has: everything that was durable, and any
    /// beginning of the writes after that.
    fn keeps(&self, found: &[Term], hard_state: HardState) -> Result<(), Broken> {
        let pending_writes = self.pending_writes.iter();
        is_left(
            self.disk.clone(),
            self.hard_state,
            pending_writes,
            found,
            hard_state,
        )
    }

    /// Checks that a log can be what this node's disk has without its last write.
    fn lacks_the_last_write(&self, found: &[Term], hard_state: HardState) -> Result<(), Broken> {
        let before = &self.before;
        let mut had = self.disk[..before.kept.min(self.disk.len())].to_vec();
        had.extend_from_slice(&before.rest);
        let writes = before.written.iter().chain(&self.pending_writes);
        is_left(had, before.hard_state, writes, found, hard_state)
    }

    /// Saves the state of the disk before a write becomes durable. The write consists of all
    /// appends up to batch `through`; 0 stands for all of them.
    fn note_before(&mut self, through: u64) {
        let written: Vec<PendingWrite> = self
            .pending_writes
            .iter()
            .take_while(|append| append.batch <= through || through == 0)
            .cloned()
            .collect();
        let first = written
            .iter()
            .filter(|append| !append.terms.is_empty())
            .map(|append| append.first)
            .min();
        let kept = first.map_or(self.disk.len(), |first| {
            let before_first = usize::try_from(first - 1).expect("a log is in memory");
            before_first.min(self.disk.len())
        });
        self.before = Before {
            kept,
            rest: self.disk[kept..].to_vec(),
            hard_state: self.hard_state,
            written,
        };
    }

    /// Records a wake-up of the consensus actor, and returns its changes.
    pub fn wake(&mut self, status: &Status, effects: &Effects) -> Wake {
        let mut wake = Wake {
            superseded: None,
            commit_before: self.commit,
            term_before: self.term,
            role_before: self.role,
        };
        self.members_before = self.members().clone();
        if let Some(append) = &effects.append
            && let Some(first) = append.entries.first()
        {
            let before = |(index, _): &(LogIndex, Members)| *index < first.index;
            self.members.retain(before);
            let entries = append.entries.iter();
            let changes = entries.filter_map(|entry| Some((entry.index, entry.payload.members()?)));
            self.members.extend(changes);
            if first.index <= self.log.len() as LogIndex {
                wake.superseded = Some(first.index);
            }
            let terms: Vec<Term> = append.entries.iter().map(|entry| entry.term).collect();
            put(&mut self.log, first.index, &terms);
        }
        self.role = Some(status.role);
        self.term = status.term;
        self.commit = status.commit_index;
        self.first_index = status.first_index;
        wake
    }

    /// Whether the node runs and leads.
    pub fn leads(&self) -> bool {
        self.up && self.role == Some(Role::Leader)
    }

    /// The members that the node knows.
    pub fn members(&self) -> &Members {
        let last = self.members.last();
        last.map_or(&self.members_before, |(_, members)| members)
    }

    /// The members that the node knows, if its disk has them too.
    pub(crate) fn durable_members(&self) -> Option<&Members> {
        let at = self.change_before(LogIndex::MAX);
        (self.disk_term(at) == self.log_term(at)).then(|| self.members())
    }

    /// The last entry before `index` that changes the members; 0 if there is none.
    pub fn change_before(&self, index: LogIndex) -> LogIndex {
        let changes = self.members.iter().map(|(at, _)| *at);
        changes.filter(|at| *at < index).max().unwrap_or(0)
    }

    /// The members from each of these entries on.
    pub(crate) fn changes_in(
        &self,
        entries: std::ops::Range<LogIndex>,
    ) -> impl Iterator<Item = &(LogIndex, Members)> {
        let changes = self.members.iter();
        changes.filter(move |(index, _)| entries.contains(index))
    }

    /// Records that the log writer begins a write.
    pub fn writing(&mut self, appends: &[Append]) {
        for append in appends {
            self.pending_writes.push_back(PendingWrite {
                batch: append.batch,
                hard_state: append.hard_state,
                first: append.entries.first().map_or(0, |entry| entry.index),
                terms: append.entries.iter().map(|entry| entry.term).collect(),
            });
        }
    }

    /// Records that writes are durable.
    pub fn durable(&mut self, completion: &Completion) {
        let through = completion
            .entries_through
            .max(completion.hard_state_through);
        let brings_something = self.pending_writes.iter().any(|append| {
            append.batch <= completion.entries_through && !append.terms.is_empty()
                || append.batch <= completion.hard_state_through && append.hard_state.is_some()
        });
        if brings_something {
            self.note_before(through);
        }
        for append in &mut self.pending_writes {
            if append.batch <= completion.hard_state_through
                && let Some(hard_state) = append.hard_state.take()
            {
                self.hard_state = hard_state;
            }
            if append.batch <= completion.entries_through {
                put(&mut self.disk, append.first, &append.terms);
                append.terms.clear();
            }
        }
        self.pending_writes
            .retain(|append| append.batch > completion.entries_through);
    }
}

/// Checks that a log can be what is left of a disk that had `disk` and `hard_state`, followed by
/// any beginning of `writes`.
fn is_left<'a>(
    disk: Vec<Term>,
    hard_state: HardState,
    writes: impl Iterator<Item = &'a PendingWrite> + Clone,
    found: &[Term],
    found_hard_state: HardState,
) -> Result<(), Broken> {
    let mut hard_states = vec![hard_state];
    hard_states.extend(writes.clone().filter_map(|write| write.hard_state));
    if !hard_states.contains(&found_hard_state) {
        return Err(Rule::DurableStays.broken(format!(
            "its log gave back {found_hard_state:?}; possible were {hard_states:?}"
        )));
    }
    let mut possible = disk;
    if possible == found {
        return Ok(());
    }
    let (durable, common) = (
        possible.len(),
        possible
            .iter()
            .zip(found)
            .take_while(|(a, b)| a == b)
            .count(),
    );
    for write in writes {
        for (term, index) in write.terms.iter().zip(write.first..) {
            put(&mut possible, index, &[*term]);
            if possible == found {
                return Ok(());
            }
        }
    }
    Err(Rule::DurableStays.broken(format!(
        "{durable} entries were durable, its log gave back {} of which the first {common} are \
         those",
        found.len(),
    )))
}

/// Everything that invariants may look at.
#[derive(Debug)]
pub struct Facts {
    /// The time since the start of the run.
    pub now: Duration,
    /// The nodes.
    pub nodes: BTreeMap<NodeId, ObservedNode>,
    /// The state that the chat must have.
    pub model: ReferenceModel,
    /// The term of each entry that any node considers committed.
    pub committed: Vec<Term>,
    /// The members from each committed entry on that changes them.
    pub changes: Vec<(LogIndex, Members)>,
    /// The term in which each of these entries was first seen to be committed.
    pub committed_in: Vec<Term>,
    /// The highest log index that any completed call has shown.
    pub floor: LogIndex,
    /// How long a leader keeps dropped entries for a follower without progress.
    pub follower_timeout: Duration,
    /// The size of each disk without a fault, in bytes; none for no limit.
    pub disk_bytes: Option<u64>,
    /// The election timeouts of the nodes.
    pub timeouts: Timeouts,
    /// The number of faults in force.
    pub faults_in_force: u32,
}

impl Facts {
    /// Returns a node's shortest election timeout since its last start.
    pub fn timeout(&self, node: NodeId) -> Duration {
        self.timeouts.of(node, self.nodes[&node].life).shortest()
    }

    /// Returns the promise on which a node's lease may rely.
    pub fn promise_for_lease(&self, node: NodeId) -> Duration {
        self.timeout(node).min(LONGEST_PROMISE)
    }

    /// Returns whether the nodes that `has_agreed` decide: they are a majority of the voters that `node` knows now or knew
    /// before its last wake-up, in which they may have changed.
    pub fn agree(&self, node: NodeId, has_agreed: impl Fn(NodeId) -> bool) -> bool {
        let node = &self.nodes[&node];
        node.members().agree(&has_agreed) || node.members_before.agree(&has_agreed)
    }

    /// Returns the greatest value that such a majority has reached.
    pub fn reached<T: Copy + Ord>(&self, node: NodeId, value: impl Fn(NodeId) -> T) -> T {
        let node = &self.nodes[&node];
        let now = node.members().reached(&value);
        now.max(node.members_before.reached(&value))
    }

    /// Returns whether a node is the only voter that it knows.
    pub fn is_only_voter(&self, node: NodeId) -> bool {
        self.nodes[&node].members().agree(|id| id == node)
    }

    /// Returns the members that may be in force: the last committed ones, and later ones in any log. Without a committed
    /// change, the first members are missing.
    pub(crate) fn possible_members(&self) -> impl Iterator<Item = &Members> {
        let open = self.committed.len() as LogIndex + 1..LogIndex::MAX;
        let later = self
            .nodes
            .values()
            .flat_map(move |node| node.changes_in(open.clone()));
        let changes = self.changes.last().into_iter().chain(later);
        changes.map(|(_, members)| members)
    }

    /// Returns the term of a committed entry.
    pub fn committed_term(&self, index: LogIndex) -> Option<Term> {
        term_at(&self.committed, index)
    }

    /// Returns whether an entry is on the disk of a node.
    pub fn is_on_disk(&self, node: NodeId, index: LogIndex, term: Term) -> bool {
        self.nodes[&node].disk_term(index) == Some(term)
    }

    /// Returns the nodes on whose disks an entry is.
    pub fn holders(&self, index: LogIndex, term: Term) -> Vec<NodeId> {
        let nodes = self.nodes.keys().copied();
        nodes
            .filter(|id| self.is_on_disk(*id, index, term))
            .collect()
    }

    /// Returns the highest term of a running leader, or 0.
    pub fn leading_term(&self) -> Term {
        let leaders = self.nodes.values();
        leaders
            .filter(|observed| observed.up && observed.role == Some(Role::Leader))
            .map(|observed| observed.term)
            .max()
            .unwrap_or(0)
    }
}

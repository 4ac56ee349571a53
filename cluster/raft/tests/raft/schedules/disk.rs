//! The stable storage of a node. Batches become durable in order, in groups, and late.

use std::collections::VecDeque;

use rand::RngExt;
use rand::rngs::StdRng;
use telegraft_raft::{
    Append, Completion, Configuration, Entry, HardState, LogIndex, Members, Restored, Term,
};

/// The durable state, and the batches that are not durable yet.
#[derive(Debug)]
pub(crate) struct Disk {
    base: (LogIndex, Term),
    /// The members at the base.
    members: Members,
    hard_state: HardState,
    entries: Vec<Entry>,
    waiting_states: VecDeque<(u64, HardState)>,
    waiting_entries: VecDeque<(u64, Vec<Entry>)>,
    /// The last batch that the core has handed over.
    accepted: u64,
    states_through: u64,
    entries_through: u64,
    writing: Option<u64>,
    /// Whether the disk has no space. Then entries wait, and the reserve still takes terms and votes.
    pub(crate) full: bool,
}

impl Disk {
    /// A disk that holds `entries` after `base`, where `members` were in force.
    pub(crate) fn new(
        base: (LogIndex, Term),
        members: Members,
        hard_state: HardState,
        entries: Vec<Entry>,
    ) -> Self {
        Disk {
            base,
            members,
            hard_state,
            entries,
            waiting_states: VecDeque::new(),
            waiting_entries: VecDeque::new(),
            accepted: 0,
            states_through: 0,
            entries_through: 0,
            writing: None,
            full: false,
        }
    }

    /// Accepts a batch. It is not durable yet.
    pub(crate) fn accept(&mut self, append: Append) {
        self.accepted = append.batch;
        if let Some(state) = append.hard_state {
            self.waiting_states.push_back((append.batch, state));
        }
        if !append.entries.is_empty() {
            self.waiting_entries
                .push_back((append.batch, append.entries));
        }
    }

    /// Whether all batches are durable.
    pub(crate) fn is_idle(&self) -> bool {
        self.entries_through == self.accepted
    }

    /// Starts to write some of the waiting batches. Returns false if none waits or a write is in progress.
    pub(crate) fn begin(&mut self, rng: &mut StdRng) -> bool {
        let more = self.states_through < self.accepted;
        if self.writing.is_some() || !(more || (!self.full && !self.is_idle())) {
            return false;
        }
        let first = (self.states_through + 1).min(self.accepted);
        // Mostly write all waiting batches, as a group commit does, and sometimes fewer.
        let through = if rng.random_bool(0.7) {
            self.accepted
        } else {
            rng.random_range(first..=self.accepted)
        };
        self.writing = Some(through);
        true
    }

    /// Completes the write in progress.
    pub(crate) fn finish(&mut self) -> Completion {
        let through = self.writing.take().expect("a write was begun");
        self.settle(if self.full { None } else { Some(through) }, through);
        Completion {
            entries_through: self.entries_through,
            hard_state_through: self.states_through,
            last: (self.term_at(self.last_index()), self.last_index()),
        }
    }

    fn settle(&mut self, entries: Option<u64>, states: u64) {
        while let Some((_, state)) = self
            .waiting_states
            .pop_front_if(|(batch, _)| *batch <= states)
        {
            self.hard_state = state;
        }
        self.states_through = self.states_through.max(states);
        let Some(entries) = entries else { return };
        while let Some((_, batch)) = self
            .waiting_entries
            .pop_front_if(|(batch, _)| *batch <= entries)
        {
            let keep = batch[0].index - self.base.0 - 1;
            self.entries
                .truncate(usize::try_from(keep).expect("logs are short"));
            self.entries.extend(batch);
        }
        self.entries_through = self.entries_through.max(entries);
    }

    /// The process dies. Some prefix of the waiting batches has reached the disk.
    pub(crate) fn crash(&mut self, rng: &mut StdRng) {
        let states = if rng.random_bool(0.5) {
            self.states_through
        } else {
            rng.random_range(self.states_through..=self.accepted)
        };
        self.settle((!self.full).then_some(states), states);
        self.waiting_states.clear();
        self.waiting_entries.clear();
        self.accepted = 0;
        self.states_through = 0;
        self.entries_through = 0;
        self.writing = None;
    }

    /// Returns the recovered state for the core, with the newest `tail` entries in memory.
    pub(crate) fn restored(&self, tail: usize, restarted: bool) -> Restored {
        let mut term_runs: Vec<(LogIndex, Term)> = Vec::new();
        for entry in &self.entries {
            if term_runs.last().is_none_or(|(_, term)| *term != entry.term) {
                term_runs.push((entry.index, entry.term));
            }
        }
        let changes = self.entries.iter();
        let changes = changes.filter_map(|entry| Some((entry.index, entry.payload.members()?)));
        let first = (self.base.0, self.members.clone());
        Restored {
            hard_state: self.hard_state,
            configuration: Configuration::default(),
            members: [first].into_iter().chain(changes).collect(),
            base: self.base,
            term_runs,
            last_index: self.last_index(),
            tail: self.entries[self.entries.len() - tail.min(self.entries.len())..].to_vec(),
            restarted,
        }
    }

    /// The number of durable entries.
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    /// Index and term of the entry before the first one.
    pub(crate) fn base(&self) -> (LogIndex, Term) {
        self.base
    }

    /// Removes the entries up to `index`, which are durable.
    pub(crate) fn forget_through(&mut self, index: LogIndex) {
        let base = (index, self.term_at(index));
        let count = usize::try_from(index - self.base.0).expect("logs are short");
        for entry in self.entries.drain(..count) {
            if let Some(members) = entry.payload.members() {
                self.members = members;
            }
        }
        self.base = base;
    }

    /// Forgets all entries. The log goes on after the base of another one.
    pub(crate) fn begin_after(&mut self, base: (LogIndex, Term), members: Members) {
        *self = Disk::new(base, members, self.hard_state, Vec::new());
    }

    /// The members at the base.
    pub(crate) fn members(&self) -> &Members {
        &self.members
    }

    /// The durable term and vote.
    pub(crate) fn hard_state(&self) -> HardState {
        self.hard_state
    }

    /// The index of the last durable entry.
    pub(crate) fn last_index(&self) -> LogIndex {
        self.entries.last().map_or(self.base.0, |entry| entry.index)
    }

    /// The durable entry at `index`.
    pub(crate) fn entry(&self, index: LogIndex) -> Option<&Entry> {
        let offset = index.checked_sub(self.base.0 + 1)?;
        self.entries.get(usize::try_from(offset).ok()?)
    }

    /// The term of the durable entry at `index` or of the base, or 0.
    pub(crate) fn term_at(&self, index: LogIndex) -> Term {
        if index == self.base.0 {
            return self.base.1;
        }
        self.entry(index).map_or(0, |entry| entry.term)
    }

    /// Reads entries for a follower far behind.
    pub(crate) fn read(&self, first: LogIndex, last: LogIndex, max_bytes: usize) -> Vec<Entry> {
        let mut bytes = 0;
        let mut entries = Vec::new();
        for index in first..=last {
            let Some(entry) = self.entry(index) else {
                return Vec::new();
            };
            bytes += entry.encoded_len();
            entries.push(entry.clone());
            if bytes >= max_bytes {
                break;
            }
        }
        entries
    }
}

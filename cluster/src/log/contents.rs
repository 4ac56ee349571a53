//! The state that follows from a log's records: the last entry, all terms, the term and vote.

use crate::raft::{Entry, HardState, LogIndex, Members, Restored, Term};

/// Why an entry cannot follow the others.
#[derive(Debug, thiserror::Error)]
pub(super) enum OrderError {
    #[error("entry {index} cannot follow entry {last_index}")]
    Gap {
        index: LogIndex,
        last_index: LogIndex,
    },
    #[error("entry {index} goes back to term {term}")]
    EarlierTerm { index: LogIndex, term: Term },
}

/// How the records of one segment have changed the log's state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Changes {
    /// The lowest index of the segment's entries; none if it has no entries.
    pub(super) lowest: Option<LogIndex>,
    pub(super) hard_state: HardState,
    pub(super) last: (Term, LogIndex),
    /// The first index and the term of each run of entries with equal terms. The first run begins at `lowest`.
    pub(super) runs: Vec<(LogIndex, Term)>,
    /// The membership changes in the entries from `lowest` on.
    pub(super) members: Vec<(LogIndex, Members)>,
}

/// The state after the records read or written so far.
#[derive(Clone, Debug)]
pub(super) struct Contents {
    /// Index and term of the entry before the log's first one.
    pub(super) base: (LogIndex, Term),
    pub(super) hard_state: HardState,
    pub(super) last: (Term, LogIndex),
    /// The first index of each run of entries with equal terms.
    pub(super) runs: Vec<(LogIndex, Term)>,
    /// The members before the first entry, and those of each entry that changes them.
    pub(super) members: Vec<(LogIndex, Members)>,
    /// The lowest index of the entries in the current segment, if it has any.
    lowest: Option<LogIndex>,
}

impl Contents {
    /// The state before the first record.
    pub(super) fn new(base: (LogIndex, Term), hard_state: HardState, members: Members) -> Self {
        Contents {
            base,
            hard_state,
            last: (base.1, base.0),
            runs: Vec::new(),
            members: vec![(base.0, members)],
            lowest: None,
        }
    }

    /// The state that the core starts from.
    pub(super) fn restored(&self, tail: Vec<Entry>, restarted: bool) -> Restored {
        Restored {
            hard_state: self.hard_state,
            configuration: self.last_members().configuration.clone(),
            members: self.members.clone(),
            base: self.base,
            term_runs: self.runs.clone(),
            last_index: self.last.1,
            tail,
            restarted,
        }
    }

    /// Begins a new segment.
    pub(super) fn next_segment(&mut self) {
        self.lowest = None;
    }

    /// The changes since the beginning of the current segment.
    pub(super) fn changes(&self) -> Changes {
        let since = self.lowest.unwrap_or(LogIndex::MAX);
        let run = self.runs.partition_point(|(first, _)| *first <= since);
        let first = self.lowest.map(|lowest| (lowest, self.runs[run - 1].1));
        let changed = self.members.partition_point(|(at, _)| *at < since);
        Changes {
            lowest: self.lowest,
            hard_state: self.hard_state,
            last: self.last,
            runs: first.into_iter().chain(self.runs[run..].to_vec()).collect(),
            members: self.members[changed..].to_vec(),
        }
    }

    /// Applies the changes of a whole segment.
    pub(super) fn join(&mut self, changes: &Changes) {
        self.hard_state = changes.hard_state;
        if let Some(lowest) = changes.lowest {
            self.remove_from(lowest);
            for (first, term) in &changes.runs {
                self.add_term(*first, *term);
            }
            self.members.extend(changes.members.iter().cloned());
            self.last = changes.last;
        }
    }

    /// Forgets the entries up to `index`, except for its term.
    pub(super) fn forget_through(&mut self, index: LogIndex) {
        let next = self.runs.partition_point(|(first, _)| *first <= index + 1);
        let before = self.runs.partition_point(|(first, _)| *first <= index);
        let term = before
            .checked_sub(1)
            .map_or(self.base.1, |run| self.runs[run].1);
        self.base = (index, term);
        // The run that contains entry `index + 1` now begins at that entry.
        self.runs.drain(..next.saturating_sub(1));
        match self.runs.first_mut() {
            Some(first) if index < self.last.1 => first.0 = first.0.max(index + 1),
            _ => self.runs.clear(),
        }
        let changed = self.members.partition_point(|(at, _)| *at <= index);
        self.members.drain(..changed - 1);
        self.members[0].0 = index;
    }

    /// Records the term of the entry after the last one.
    fn add_term(&mut self, index: LogIndex, term: Term) {
        if self.runs.last().is_none_or(|(_, running)| *running != term) {
            self.runs.push((index, term));
        }
    }

    /// Removes the term runs and membership changes that begin at `index` or later.
    fn remove_from(&mut self, index: LogIndex) {
        let kept = self.runs.partition_point(|(first, _)| *first < index);
        self.runs.truncate(kept);
        while self.members.pop_if(|(at, _)| *at >= index).is_some() {}
    }

    /// The members in force after the last entry.
    pub(super) fn last_members(&self) -> &Members {
        let (_, newest) = self.members.last().expect("the first one stays");
        newest
    }

    /// Adds the next entry, which may supersede earlier ones.
    ///
    /// # Errors
    /// The entry cannot follow the others. The state stays as it was.
    pub(super) fn push(&mut self, entry: &Entry) -> Result<(), OrderError> {
        let (last_term, last_index) = self.last;
        let Entry { index, term, .. } = *entry;
        if index != last_index + 1 {
            if index <= self.base.0 || index > last_index {
                return Err(OrderError::Gap { index, last_index });
            }
            let runs = self.runs.partition_point(|(first, _)| *first < index);
            let before = match runs.checked_sub(1) {
                Some(run) => self.runs[run].1,
                None => self.base.1,
            };
            if term < before {
                return Err(OrderError::EarlierTerm { index, term });
            }
            self.remove_from(index);
        } else if term < last_term {
            return Err(OrderError::EarlierTerm { index, term });
        }
        self.add_term(index, term);
        if let Some(members) = entry.payload.members() {
            self.members.push((index, members));
        }
        self.last = (term, index);
        self.lowest = Some(self.lowest.map_or(index, |lowest| lowest.min(index)));
        Ok(())
    }
}

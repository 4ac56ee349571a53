//! The core's view of the log: the newest entries, the terms of all entries, and which are durable.

use std::collections::VecDeque;
use std::mem;
use std::ops::RangeInclusive;

use super::explore::Fingerprint;
use super::io::{Completion, Restored};
use super::types::{Entry, LogIndex, Term};

/// A batch that the disk is writing.
#[derive(Clone, Debug)]
struct Batch {
    number: u64,
    /// The last entry of the batch that no later entry has superseded.
    still_ours: LogIndex,
    /// Term and index of the last entry that was written.
    written: (Term, LogIndex),
}

/// Uncommitted entries that a replica has removed, because its leader has others in their place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Superseded {
    /// The indexes of the removed entries.
    pub indexes: RangeInclusive<LogIndex>,
    /// The terms of the first and the last removed entry.
    pub terms: RangeInclusive<Term>,
}

/// The log as the core sees it. For entries before the tail it knows only the terms.
#[derive(Clone, Debug)]
pub(super) struct RaftLog {
    /// The index before the first entry that is kept, and its term.
    base: (LogIndex, Term),
    /// The first index of each run of entries with equal terms. There is at most one run for each
    /// election, so a search for a term is fast in a log of any length.
    runs: Vec<(LogIndex, Term)>,
    /// The newest entries, contiguous and ending at `last`.
    tail: VecDeque<Entry>,
    /// Encoded bytes of the entries in `tail`.
    tail_bytes: usize,
    last: LogIndex,
    /// The first entry that is in no batch yet.
    next_write: LogIndex,
    /// All entries up to this index are on stable storage, in their current version.
    durable: LogIndex,
    /// Batches with entries that have not completed.
    in_flight: VecDeque<Batch>,
    /// Term and index of the last entry on stable storage, superseded or not.
    on_disk: (Term, LogIndex),
    /// The most recently superseded entries, for the status only. No decision of the core depends on them.
    pub(super) superseded: Option<Superseded>,
}

impl RaftLog {
    pub(super) fn new(restored: Restored) -> Self {
        let Restored {
            base,
            term_runs,
            last_index,
            tail,
            ..
        } = restored;
        debug_assert!(
            tail.last().is_none_or(|entry| entry.index == last_index),
            "the restored tail ends at the last entry"
        );
        let mut log = RaftLog {
            base,
            runs: term_runs,
            tail_bytes: tail.iter().map(Entry::encoded_len).sum(),
            tail: tail.into(),
            last: last_index,
            next_write: last_index + 1,
            durable: last_index,
            in_flight: VecDeque::new(),
            on_disk: (0, 0),
            superseded: None,
        };
        log.on_disk = (log.last_term(), log.last);
        log
    }

    /// The index before the first entry that is kept.
    pub(super) fn base(&self) -> LogIndex {
        self.base.0
    }

    pub(super) fn last(&self) -> LogIndex {
        self.last
    }

    pub(super) fn last_term(&self) -> Term {
        self.runs.last().map_or(self.base.1, |(_, term)| *term)
    }

    pub(super) fn durable(&self) -> LogIndex {
        self.durable
    }

    /// The first entry in memory; `last() + 1` if there is none.
    pub(super) fn tail_first(&self) -> LogIndex {
        self.last + 1 - self.tail.len() as LogIndex
    }

    /// The term of the entry at `index`; none if the log does not hold this entry.
    pub(super) fn term(&self, index: LogIndex) -> Option<Term> {
        if index > self.last || index < self.base.0 {
            return None;
        }
        if index == self.base.0 {
            return Some(self.base.1);
        }
        // Most callers ask for an entry of the newest run.
        match self.runs.last() {
            Some((first, term)) if *first <= index => Some(*term),
            _ => {
                let run = self.runs.partition_point(|(first, _)| *first <= index);
                Some(self.runs[run - 1].1)
            }
        }
    }

    /// Each term that has entries in the log, with their indexes. The newest comes first.
    pub(super) fn terms(&self) -> impl Iterator<Item = (Term, RangeInclusive<LogIndex>)> {
        let mut next = self.last + 1;
        let runs = self.runs.iter().rev();
        runs.map(move |&(first, term)| (term, first..=mem::replace(&mut next, first) - 1))
    }

    /// Returns the last index up to `index` whose term is at most `term`, or the base.
    ///
    /// Terms never fall along a log. So if another log has `term` at `index`, the two logs can agree
    /// only up to the returned index.
    pub(super) fn last_with_term_up_to(&self, index: LogIndex, term: Term) -> LogIndex {
        let run = self.runs.partition_point(|(_, of_run)| *of_run <= term);
        let end = match self.runs.get(run) {
            Some((next_first, _)) => next_first - 1,
            None => self.last,
        };
        index.min(end).max(self.base.0)
    }

    /// Appends one entry, whose index must follow the last one.
    pub(super) fn push(&mut self, entry: Entry) {
        debug_assert_eq!(entry.index, self.last + 1, "the log has no gaps");
        debug_assert!(entry.term >= self.last_term(), "terms never fall");
        if self.runs.is_empty() || entry.term != self.last_term() {
            self.runs.push((entry.index, entry.term));
        }
        self.last = entry.index;
        self.tail_bytes += entry.encoded_len();
        self.tail.push_back(entry);
    }

    /// Removes the entries from `first` on, because others take their place.
    ///
    /// Removed entries on the disk, or in a batch that is being written, no longer count as durable.
    /// That holds even if equal entries are appended again: the log supersedes the old ones first.
    pub(super) fn supersede(&mut self, first: LogIndex) {
        debug_assert!(first > self.base.0 && first <= self.last);
        self.superseded = self.term(first).map(|term| Superseded {
            indexes: first..=self.last,
            terms: term..=self.last_term(),
        });
        while self.last >= first {
            if let Some(entry) = self.tail.pop_back() {
                self.tail_bytes -= entry.encoded_len();
            }
            self.last -= 1;
        }
        self.runs.truncate(
            self.runs
                .partition_point(|(run_first, _)| *run_first < first),
        );
        self.next_write = self.next_write.min(first);
        self.durable = self.durable.min(first - 1);
        for batch in &mut self.in_flight {
            batch.still_ours = batch.still_ours.min(first - 1);
        }
    }

    /// Forgets the entries up to `index`, except for its term. They must be committed.
    pub(super) fn forget_through(&mut self, index: LogIndex) {
        let term = self.term(index).expect("a log forgets what it has");
        let next = self.runs.partition_point(|(first, _)| *first <= index + 1);
        // Drop the runs that end at or before `index`. The run of the next entry now starts at `index + 1`.
        self.runs.drain(..next.saturating_sub(1));
        match self.runs.first_mut() {
            Some(first) if index < self.last => first.0 = first.0.max(index + 1),
            _ => self.runs.clear(),
        }
        self.base = (index, term);
    }

    /// Returns entries from `first` on, which must be in memory: at least one, and at most
    /// `max_bytes` of them.
    pub(super) fn slice(&self, first: LogIndex, max_bytes: usize) -> Vec<Entry> {
        let mut bytes = 0;
        self.from(first)
            .take_while(|entry| {
                let fits = bytes == 0 || bytes + entry.encoded_len() <= max_bytes;
                bytes += entry.encoded_len();
                fits
            })
            .cloned()
            .collect()
    }

    /// The entries in memory whose index is at least `first`.
    pub(super) fn from(&self, first: LogIndex) -> impl Iterator<Item = &Entry> {
        let skip = first.saturating_sub(self.tail_first());
        self.tail
            .range(usize::try_from(skip).expect("the tail is in memory")..)
    }

    /// Takes the entries that are in no batch yet, and assigns them to batch `number`.
    pub(super) fn take_unwritten(&mut self, number: u64) -> Vec<Entry> {
        if self.next_write > self.last {
            return Vec::new();
        }
        debug_assert!(
            self.next_write >= self.tail_first(),
            "unwritten entries stay in memory"
        );
        let entries = self.from(self.next_write).cloned().collect();
        self.next_write = self.last + 1;
        self.in_flight.push_back(Batch {
            number,
            still_ours: self.last,
            written: (self.last_term(), self.last),
        });
        entries
    }

    pub(super) fn has_unwritten(&self) -> bool {
        self.next_write <= self.last
    }

    /// Records completed batches. ⚠ Their entries become durable only if they have not been superseded since.
    pub(super) fn completed(&mut self, completion: Completion) {
        while let Some(batch) = self
            .in_flight
            .pop_front_if(|batch| batch.number <= completion.entries_through)
        {
            self.on_disk = batch.written;
            self.durable = self.durable.max(batch.still_ours);
        }
        assert!(
            self.on_disk.1 == self.base.0 || completion.last == self.on_disk,
            "the log's last durable entry is {:?}, by the core's books {:?} (term, index)",
            completion.last,
            self.on_disk,
        );
        debug_assert!(self.durable <= self.last);
    }

    /// Drops the oldest entries from memory while they take more than `max_bytes`. It keeps all
    /// entries after `needed_after` and all that are not durable.
    pub(super) fn trim(&mut self, max_bytes: usize, needed_after: LogIndex) {
        let limit = needed_after.min(self.durable);
        while self.tail_bytes > max_bytes
            && let Some(entry) = self.tail.pop_front_if(|entry| entry.index <= limit)
        {
            self.tail_bytes -= entry.encoded_len();
        }
    }

    /// Hashes the log. Batch numbers are hashed as their distance from `next_batch`.
    pub(super) fn fingerprint(&self, next_batch: u64, out: &mut Fingerprint) {
        let RaftLog {
            base,
            runs,
            tail,
            tail_bytes: _,
            last,
            next_write,
            durable,
            in_flight,
            on_disk,
            superseded: _,
        } = self;
        out.numbers([base.0, base.1, *last, *next_write, *durable]);
        out.numbers([on_disk.0, on_disk.1]);
        out.numbers(runs.iter().flat_map(|(first, term)| [*first, *term]));
        out.entries(tail);
        let batches = in_flight.iter().flat_map(|batch| {
            let (term, index) = batch.written;
            [next_batch - batch.number, batch.still_ours, term, index]
        });
        out.numbers(batches);
    }
}

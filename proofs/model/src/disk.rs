//! A replica's disk, as the core sees it: what is durable, and the writes that are not yet.

use std::collections::VecDeque;

use telegraft_raft::{
    Append, Configuration, Entry, Fingerprint, HardState, LogIndex, Restored, Term,
};

/// The state that survives a crash, and the writes that may or may not.
#[derive(Clone, Debug, Default)]
pub(crate) struct Disk {
    pub(crate) hard_state: HardState,
    /// All entries from index 1 on, including those of the checkpoint.
    pub(crate) entries: Vec<Entry>,
    /// The number of entries that the checkpoint replaces.
    pub(crate) base: usize,
    /// Writes that are not durable yet, in order.
    pub(crate) writes: VecDeque<Append>,
}

impl Disk {
    /// Makes the oldest open write durable.
    pub(crate) fn complete(&mut self) -> Option<Completed> {
        let write = self.writes.pop_front()?;
        let before = self.hard_state;
        if let Some(hard_state) = write.hard_state {
            self.hard_state = hard_state;
        }
        if let Some(first) = write.entries.first() {
            let kept = usize::try_from(first.index - 1).expect("logs are short");
            assert!(kept <= self.entries.len(), "a write leaves no gap");
            assert!(kept >= self.base, "a write leaves the checkpoint alone");
            self.entries.truncate(kept);
            self.entries.extend(write.entries);
        }
        let after = self.hard_state;
        let same_vote = before.vote.is_none() || before.vote == after.vote;
        Some(Completed {
            batch: write.batch,
            vote_kept: after.term > before.term || (after.term == before.term && same_vote),
        })
    }

    /// The entries that the checkpoint replaces.
    pub(crate) fn checkpoint(&self) -> &[Entry] {
        &self.entries[..self.base]
    }

    /// The entries after the checkpoint.
    pub(crate) fn log(&self) -> &[Entry] {
        &self.entries[self.base..]
    }

    /// What a restart finds. `first` has the members with which the cluster began.
    pub(crate) fn restored(&self, first: Configuration, restarted: bool) -> Restored {
        let checkpoint = self.checkpoint();
        let base = checkpoint
            .last()
            .map_or((0, 0), |last| (last.index, last.term));
        let at_base = checkpoint
            .iter()
            .rev()
            .find_map(|entry| entry.payload.members());
        let at_base = (base.0, at_base.unwrap_or_else(|| first.into()));
        let entries = self.log().iter();
        let changes = entries.filter_map(|entry| Some((entry.index, entry.payload.members()?)));
        Restored {
            hard_state: self.hard_state,
            configuration: Configuration::default(),
            members: [at_base].into_iter().chain(changes).collect(),
            base,
            term_runs: self.term_runs(),
            last_index: self.last().1,
            tail: self.log().to_vec(),
            restarted,
        }
    }

    /// Replaces the log by a checkpoint, unless the log reaches that far. Returns whether it did.
    pub(crate) fn install(&mut self, checkpoint: &[Entry]) -> bool {
        let last = checkpoint.last().expect("a checkpoint has entries");
        let log = self.restored(Configuration::default(), true);
        let begins_anew = !log.holds((last.index, last.term));
        if begins_anew {
            self.entries = checkpoint.to_vec();
            self.base = checkpoint.len();
        }
        begins_anew
    }

    /// The term and index of the last durable entry.
    pub(crate) fn last(&self) -> (Term, LogIndex) {
        self.entries
            .last()
            .map_or((0, 0), |last| (last.term, last.index))
    }

    /// The first index and the term of each run of entries with the same term.
    fn term_runs(&self) -> Vec<(LogIndex, Term)> {
        let mut runs: Vec<(LogIndex, Term)> = Vec::new();
        for entry in self.log() {
            if runs.last().is_none_or(|(_, term)| *term != entry.term) {
                runs.push((entry.index, entry.term));
            }
        }
        runs
    }

    pub(crate) fn fingerprint(&self, out: &mut Fingerprint) {
        out.hard_state(self.hard_state);
        out.entries(&self.entries);
        out.hasher.write_usize(self.base);
        // Leave out the batch numbers: they follow from the order, because they are the last ones that the
        // core gave.
        for write in &self.writes {
            out.hasher
                .write_u8(1 + u8::from(write.hard_state.is_some()));
            if let Some(hard_state) = write.hard_state {
                out.hard_state(hard_state);
            }
            out.entries(&write.entries);
        }
        out.hasher.write_u8(0);
    }
}

/// A write that has become durable.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Completed {
    pub(crate) batch: u64,
    /// Whether the term did not go back and the vote did not change within a term.
    pub(crate) vote_kept: bool,
}

//! Finds entries that may be committed, and that a start would overwrite.
//!
//! A backup that was started has entries of a later term, so Raft prefers it to logs with more
//! messages. Raft overwrites entries after a crash too, but only uncommitted ones. Three things tell
//! the two cases apart, and then the user decides:
//!
//! - Two logs have different entries with one term and index: a *fork*. Raft never causes that.
//! - A replica has recorded the entry as committed, at a clean stop.
//! - Half of the voters hold the entry. This proves nothing, but only a crash as in Figure 8 of the
//!   Raft paper overwrites such an entry, and it also protects what no replica has recorded.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use telegraft_cluster::raft::{LogIndex, NodeId, Term};

use super::clusters::{Logs, newest_voter};
use super::directory::LogEnd;

/// An entry that another log lacks.
#[derive(Clone, Copy, Debug)]
pub(super) struct Conflict {
    entry: (Term, LogIndex),
    /// The hash of the entry's bytes, in a fork.
    hash: Option<u64>,
}

impl Conflict {
    fn at(entry: (Term, LogIndex)) -> Conflict {
        Conflict { entry, hash: None }
    }

    /// Finds the earliest fork among the `logs`, so that no log that ends before it belongs to only one side.
    pub(super) fn find_fork(logs: &Logs) -> Option<Conflict> {
        let forks = logs.values().flat_map(|log| {
            let others = logs.values();
            others.filter_map(|other| Some((Conflict::fork(log, other)?, log.last)))
        });
        // A log that has dropped the entry counts as keeping it, and a short log is unlikely to be on its side.
        let (fork, _) = forks.min_by_key(|(fork, last)| (fork.entry, Reverse(*last)))?;
        Some(fork)
    }

    /// The first compared entry of `log` that has other bytes in the `other` log.
    fn fork(log: &LogEnd, other: &LogEnd) -> Option<Conflict> {
        let mut entries = log.hashes.iter().map(|(entry, hash)| Conflict {
            entry: *entry,
            hash: Some(*hash),
        });
        entries.find(|entry| entry.differs_in(other))
    }

    /// The entries that these `logs` have recorded as committed.
    pub(super) fn recorded(logs: &Logs) -> impl Iterator<Item = Conflict> {
        let entries = logs.values().filter_map(|log| log.committed());
        entries.map(Conflict::at)
    }

    /// Finds an entry that is recorded as committed, and that the newest log of a voter would overwrite.
    pub(super) fn find_recorded(logs: &Logs) -> Option<Conflict> {
        let (_, newest) = newest_voter(logs)?;
        Conflict::recorded(logs).find(|entry| entry.is_overwritten_by(newest))
    }

    /// Finds an entry that half of the voters hold, and that the newest log of a voter would overwrite.
    pub(super) fn find_on_half(logs: &Logs) -> Option<Conflict> {
        let (_, newest) = newest_voter(logs)?;
        logs.values().find_map(|log| {
            // The last entry that several logs share ends a term in one of them.
            let mut conflicts = log.term_ends().map(Conflict::at);
            conflicts.find(|conflict| {
                conflict.is_overwritten_by(newest) && conflict.may_be_committed(log, logs)
            })
        })
    }

    /// The last entry of `log`, if `newer` would overwrite it, whether or not it may be committed.
    pub(super) fn between(log: &LogEnd, newer: &LogEnd) -> Option<Conflict> {
        let conflict = Conflict::at(log.last);
        conflict.is_overwritten_by(newer).then_some(conflict)
    }

    /// Whether `log` is the other side of a fork. Or it lacks the entry, and wins an election against a log that ends with it.
    pub(super) fn is_overwritten_by(self, log: &LogEnd) -> bool {
        let (term, index) = self.entry;
        let (base_term, base_index) = log.base();
        // Of a dropped entry, the log only shows that its term is at most that of the base.
        let lacks = if index < base_index {
            term > base_term
        } else {
            !log.holds(self.entry)
        };
        self.differs_in(log) || (lacks && log.last > self.entry)
    }

    /// Whether `log` has the entry, or has dropped it.
    pub(super) fn is_kept_by(self, log: &LogEnd) -> bool {
        log.last >= self.entry && !self.is_overwritten_by(log)
    }

    fn differs_in(self, log: &LogEnd) -> bool {
        let hashes = self.hash.zip(log.hashes.get(&self.entry));
        hashes.is_some_and(|(own, other)| own != *other)
    }

    /// `holder` has the entry, and says who the voters are. A log drops only committed entries. Half
    /// of the voters count like a majority, because no election can pass over them either.
    fn may_be_committed(self, holder: &LogEnd, logs: &Logs) -> bool {
        let holds = |id: &&NodeId| logs.get(id).is_some_and(|log| log.holds(self.entry));
        let sets = [
            &holder.members.configuration.voters,
            &holder.members.outgoing,
        ];
        let has_half = |voters: &BTreeMap<NodeId, String>| {
            voters.keys().filter(holds).count() * 2 >= voters.len()
        };
        holder.base() == self.entry || sets.into_iter().all(has_half)
    }
}

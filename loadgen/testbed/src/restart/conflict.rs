//! Finds entries that may be committed, and that the newest log would overwrite.
//!
//! A backup that was started has entries of a later term, so Raft prefers it to logs with more
//! messages. Raft overwrites entries after a crash too, but usually those of a minority, which were
//! never committed. Only the case in Figure 8 of the Raft paper overwrites one of half of the voters.
//! The files cannot tell that case from a backup, so the user decides.

use std::collections::BTreeMap;

use telegraft_cluster::raft::{LogIndex, NodeId, Term};

use super::clusters::{Logs, newest_voter};
use super::directory::LogEnd;

/// An entry that a newer log lacks.
#[derive(Clone, Copy, Debug)]
pub(super) struct Conflict((Term, LogIndex));

impl Conflict {
    /// Finds an entry that may be committed, and that the newest log of a voter lacks.
    pub(super) fn find(logs: &Logs) -> Option<Conflict> {
        let (_, newest) = newest_voter(logs)?;
        logs.values().find_map(|log| {
            // The last entry that several logs share ends a term in one of them.
            let mut conflicts = log.term_ends().map(Conflict);
            conflicts.find(|conflict| {
                conflict.is_overwritten_by(newest) && conflict.may_be_committed(log, logs)
            })
        })
    }

    /// The last entry of `log`, if `newer` would overwrite it, whether or not it may be committed.
    pub(super) fn between(log: &LogEnd, newer: &LogEnd) -> Option<Conflict> {
        let conflict = Conflict(log.last);
        conflict.is_overwritten_by(newer).then_some(conflict)
    }

    /// Whether `log` lacks the entry, and wins an election against a log that ends with it.
    pub(super) fn is_overwritten_by(self, log: &LogEnd) -> bool {
        let Conflict(entry @ (term, index)) = self;
        let (base_term, base_index) = log.base();
        // Of a dropped entry, the log only shows that its term is at most that of the base.
        let lacks = if index < base_index {
            term > base_term
        } else {
            !log.holds(entry)
        };
        lacks && log.last > entry
    }

    /// Whether `log` has the entry, or has dropped it.
    pub(super) fn is_kept_by(self, log: &LogEnd) -> bool {
        log.last >= self.0 && !self.is_overwritten_by(log)
    }

    /// `holder` has the entry, and says who the voters are. A log drops only committed entries. Half
    /// of the voters count like a majority, because no election can pass over them either.
    fn may_be_committed(self, holder: &LogEnd, logs: &Logs) -> bool {
        let holds = |id: &&NodeId| logs.get(id).is_some_and(|log| log.holds(self.0));
        let sets = [
            &holder.members.configuration.voters,
            &holder.members.outgoing,
        ];
        let has_half = |voters: &BTreeMap<NodeId, String>| {
            voters.keys().filter(holds).count() * 2 >= voters.len()
        };
        holder.base() == self.0 || sets.into_iter().all(has_half)
    }
}

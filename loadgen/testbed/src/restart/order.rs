//! Lets the newest log win the first election.
//!
//! Any majority may elect a leader, so a majority of older copies could overwrite the one log that
//! has all messages. A replica votes only for a log that is at least as new as its own. So the
//! newest log wins if too few of the older ones run. The others start once that leader has
//! committed an entry. A replica that only lags behind waits too, because it looks the same.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use telegraft_cluster::raft::{LogIndex, NodeId, Term};

use super::clusters::{Logs, can_elect, can_win, newest_voter};
use super::directory::LogEnd;

/// The logs of the replicas to start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct StartOrder {
    logs: BTreeMap<NodeId, LogEnd>,
    /// The founders without a log, which vote for any candidate.
    blank: BTreeSet<NodeId>,
}

impl StartOrder {
    pub(super) fn new(logs: &Logs, blank: &BTreeSet<NodeId>) -> StartOrder {
        StartOrder {
            logs: logs.iter().map(|(id, log)| (*id, (*log).clone())).collect(),
            blank: blank.clone(),
        }
    }

    /// The replicas with a readable log.
    pub(crate) fn replicas(&self) -> impl Iterator<Item = NodeId> {
        self.logs.keys().copied()
    }

    /// The voters with the newest log.
    pub(crate) fn newest(&self) -> BTreeSet<NodeId> {
        let last = self.newest_log().map(|log| log.last);
        let newest = self.logs(|id, log| log.members.is_voter(id) && Some(log.last) == last);
        newest.into_keys().collect()
    }

    /// Leaves out a log that has turned out to be corrupt.
    pub(crate) fn forget(&mut self, id: NodeId) {
        self.logs.remove(&id);
    }

    /// Records that a leader has sent replica `id` the entries up to `last`. Returns whether an older log has grown.
    /// A leader with a full disk cannot serve, but it can pass its log on.
    pub(crate) fn advance(&mut self, id: NodeId, last: (Term, LogIndex)) -> bool {
        let newest = self.newest_log().cloned();
        let (Some(newest), Some(log)) = (newest, self.logs.get_mut(&id)) else {
            return false;
        };
        let has_grown = log.last < last.min(newest.last);
        if has_grown && last < newest.last {
            log.last = last;
        } else if has_grown {
            *log = newest;
        }
        has_grown
    }

    /// Whether the other voters are a majority.
    pub(crate) fn has_majority_without(&self, failed: &BTreeSet<NodeId>) -> bool {
        self.newest_log()
            .is_some_and(|log| log.members.agree(|id| !failed.contains(&id)))
    }

    /// The replicas that must wait for a leader.
    pub(crate) fn deferred(&self) -> BTreeSet<NodeId> {
        self.deferred_without(&BTreeSet::new()).unwrap_or_default()
    }

    /// The same, now that some have `failed`. Returns none if the start must stop, because only those have the newest
    /// log, and the others could elect an older one.
    pub(crate) fn deferred_without(&self, failed: &BTreeSet<NodeId>) -> Option<BTreeSet<NodeId>> {
        let blank = &self.blank - failed;
        let can_elect = |logs: &Logs| can_elect(logs, |id| blank.contains(&id));
        let mut logs = self.logs(|id, _| !failed.contains(&id));
        let newest = self.newest();
        if !newest.is_empty() && newest.is_subset(failed) && can_elect(&logs) {
            return None;
        }
        let newest = self.newest_log().map(|log| log.last);
        let mut older: Vec<_> = logs.clone().into_iter().collect();
        older.retain(|(_, log)| Some(log.last) < newest);
        older.sort_by_key(|(_, log)| Reverse(log.last));

        let mut started = Logs::new();
        let mut deferred = BTreeSet::new();
        for (id, log) in older {
            started.insert(id, log);
            if can_elect(&started) {
                started.remove(&id);
                logs.remove(&id);
                deferred.insert(id);
            }
        }
        // A log that begins a change of voters may need the votes of a whole older majority. A crash can leave that.
        if !can_elect(&logs) {
            deferred.clear();
        }
        Some(deferred)
    }

    /// Whether replicas that have forgotten the newest log's term can still elect a leader, as if only
    /// a learner has that log. No crash leaves this: a majority stores a term before its first entry.
    pub(super) fn lets_older_term_win(&self) -> bool {
        let term = self.logs.values().map(|log| log.last.0).max();
        let deferred = self.deferred();
        let logs = self.logs(|id, log| !deferred.contains(&id) && Some(log.current_term) < term);
        can_elect(&logs, |id| self.blank.contains(&id))
    }

    /// The logs that the first leader may have: the newest one, and any other that the replicas which do not wait can elect.
    pub(super) fn possible_leaders(&self) -> Vec<&LogEnd> {
        let deferred = self.deferred();
        let logs = self.logs(|id, _| !deferred.contains(&id));
        let candidates = logs.values().copied();
        let winners = candidates.filter(|log| can_win(log, &logs, |id| self.blank.contains(&id)));
        self.newest_log().into_iter().chain(winners).collect()
    }

    fn logs(&self, condition: impl Fn(NodeId, &LogEnd) -> bool) -> Logs<'_> {
        let logs = self.logs.iter().map(|(id, log)| (*id, log));
        logs.filter(|(id, log)| condition(*id, log)).collect()
    }

    fn newest_log(&self) -> Option<&LogEnd> {
        newest_voter(&self.logs(|_, _| true)).map(|(_, log)| log)
    }
}

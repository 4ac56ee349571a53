//! Lets the newest log win the first election.
//!
//! Any majority may elect a leader, so a majority of older copies could overwrite the one log that
//! has all messages. A replica votes only for a log that is at least as new as its own. So the
//! newest log wins if too few of the older ones run. The others start once that leader has
//! committed an entry. A replica that only lags behind waits too, because it looks the same.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::clusters::{Logs, can_elect};
use super::directory::LogEnd;
use crate::raft::NodeId;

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

    /// The replicas that must wait for a leader, now that some have failed.
    pub(crate) fn deferred(&self, has_failed: impl Fn(NodeId) -> bool) -> BTreeSet<NodeId> {
        let mut logs = self.logs(|id, _| !has_failed(id));
        let voters = logs.iter().filter(|(id, log)| log.members.is_voter(**id));
        let newest = voters.map(|(_, log)| log.last).max();
        let mut older: Vec<_> = logs.clone().into_iter().collect();
        older.retain(|(_, log)| Some(log.last) < newest);
        older.sort_by_key(|(_, log)| Reverse(log.last));

        let mut started = Logs::new();
        let mut deferred = BTreeSet::new();
        for (id, log) in older {
            started.insert(id, log);
            if self.can_elect(&started) {
                started.remove(&id);
                logs.remove(&id);
                deferred.insert(id);
            }
        }
        // A log that begins a change of voters may need the votes of a whole older majority. A crash can leave that.
        if !self.can_elect(&logs) {
            deferred.clear();
        }
        deferred
    }

    /// Whether replicas that have forgotten the newest log's term can still elect a leader, as if only
    /// a learner has that log. No crash leaves this: a majority stores a term before its first entry.
    pub(super) fn lets_older_term_win(&self) -> bool {
        let term = self.logs.values().map(|log| log.last.0).max();
        let deferred = self.deferred(|_| false);
        self.can_elect(
            &self.logs(|id, log| !deferred.contains(&id) && Some(log.current_term) < term),
        )
    }

    fn logs(&self, condition: impl Fn(NodeId, &LogEnd) -> bool) -> Logs<'_> {
        let logs = self.logs.iter().map(|(id, log)| (*id, log));
        logs.filter(|(id, log)| condition(*id, log)).collect()
    }

    fn can_elect(&self, logs: &Logs) -> bool {
        can_elect(logs, |id| self.blank.contains(&id))
    }
}

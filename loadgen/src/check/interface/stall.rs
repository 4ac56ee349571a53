//! Detects from the replicas' status that a cluster has stalled, and diagnoses the cause. The
//! interface check and `stress` use it.

use std::collections::BTreeSet;
use std::time::Duration;

use telegraft_cluster::raft::NodeId;
use telegraft_formats::workload::counted;
use telegraft_generator::driver::telegraft::inspector::{Status, Statuses, leader};
use tokio::time::Instant;

use crate::check::Reason;

/// How long a leader may take to lower nextIndex by one. Figure 2 allows one step for each
/// heartbeat, which no status shows.
const BACKTRACK_STEP: Duration = Duration::from_millis(200);
/// The most that progress, or the leader's backtracking of nextIndex, can extend a wait.
const LONGEST_EXTENSION: Duration = Duration::from_secs(60);
/// How long a cluster must make no progress before its leader gets a read.
const IDLE_BEFORE_READ: Duration = Duration::from_secs(1);

pub(crate) const WRONG_LAST_INDEX: &str = "The status has a wrong last_index, or the replica has lost entries. last_index is the \
                                           index of the log's last entry, committed or not, and counts a snapshot's entries too.";
const HANGS: &str = "A replica runs, but hangs. Look for a lock that it holds while it waits for a peer or for the state machine.";
const NO_REPAIR: &str = "The leader does not repair a follower's log, or too slowly. After a rejection, nextIndex must reach \
                         the entry at which the logs agree, also if either replica has it only in a snapshot (Raft paper, §5.3 \
                         and §7). Or its requests do not arrive: it must reconnect after a failed call.";
const NO_COMMIT: &str = "The leader does not commit or apply an entry that all these replicas have (Raft paper, Figure 2, Leaders). \
                         Or last_index is too high: it is the index of the last entry, and not the length of a log that begins at 0.";
const NO_APPLY: &str = "A heartbeat does not advance commitIndex (Raft paper, Figure 2, AppendEntries, 5), or a follower has \
                        stopped applying committed entries.";

/// A timeout that is extended while the replicas apply entries.
pub(crate) struct StallDetector {
    stall_timeout: Duration,
    pub(crate) began: Instant,
    /// The end of the longest log at the first poll. Later entries are not progress, because the
    /// wait's own requests add them.
    target_index: Option<u64>,
    /// The highest sum of the replicas' applied indexes.
    applied_sum: u64,
    progressed_at: Instant,
    /// The last poll in which a role, term or applied index had changed.
    last_change: Statuses,
    changed_at: Instant,
    /// The terms that have had a leader.
    led_terms: BTreeSet<u64>,
    /// The last term in which the [`leader_to_read`](Self::leader_to_read) has served a read.
    pub(crate) last_read_term: Option<u64>,
    has_prompted: bool,
}

impl StallDetector {
    /// `stall_timeout` is how long the cluster may make no progress.
    pub(crate) fn new(stall_timeout: Duration) -> StallDetector {
        StallDetector {
            stall_timeout,
            began: Instant::now(),
            target_index: None,
            applied_sum: 0,
            progressed_at: Instant::now(),
            last_change: Statuses::new(),
            changed_at: Instant::now(),
            led_terms: BTreeSet::new(),
            last_read_term: None,
            has_prompted: false,
        }
    }

    /// Records a poll, and returns whether the cluster has stalled.
    pub(crate) fn has_stalled(&mut self, statuses: &Statuses) -> bool {
        if !is_same_state(&self.last_change, statuses) {
            self.last_change = statuses.clone();
            self.changed_at = Instant::now();
        }
        if let Some((_, term)) = leader(statuses) {
            self.led_terms.insert(term);
        }
        if self.target_index.is_none() {
            self.target_index = statuses.values().map(|status| status.last_index).max();
        }
        let target_index = self.target_index.unwrap_or(0);
        let applied_sum = statuses
            .values()
            .map(|status| status.applied_index.min(target_index))
            .fold(0, u64::saturating_add);
        if applied_sum > self.applied_sum {
            self.applied_sum = applied_sum;
            self.progressed_at = Instant::now();
        }
        let extension = self.progressed_at - self.began + backtracking_time(statuses);
        self.began.elapsed() >= self.stall_timeout + extension.min(LONGEST_EXTENSION)
    }

    /// Returns for how long the replicas have had one leader without applying an entry.
    pub(crate) fn leader_idle(&self) -> Duration {
        if leader(&self.last_change).is_some() {
            self.changed_at.elapsed()
        } else {
            Duration::ZERO
        }
    }

    /// Describes the whole wait below `headline`. The last poll of the replicas `ids` gave
    /// `statuses`. ⚠ A single poll may show a transient state, so only a state that has lasted for
    /// half of the timeout points to a cause.
    pub(crate) fn explain(&self, headline: &str, statuses: &Statuses, ids: &[NodeId]) -> Reason {
        let waited = self.began.elapsed();
        let unchanged = self.changed_at.elapsed();
        let cause = if unchanged >= self.stall_timeout / 2 {
            diagnose(&self.last_change, statuses, ids)
        } else {
            None
        };
        let text = format!(
            "{headline}\n  In {:.0} s, {} had a leader. No role, term or applied_index changed in the last {:.0} s.{}",
            waited.as_secs_f64(),
            counted(self.led_terms.len(), "term"),
            unchanged.as_secs_f64(),
            describe(statuses, ids),
        );
        stall_reason(text, cause)
    }

    /// Returns true once, after a third of the timeout. The caller then sends requests to the
    /// leaders, and enough of the timeout is left for [`explain`](Self::explain) to name a cause.
    pub(crate) fn take_prompt(&mut self) -> bool {
        let is_due = !self.has_prompted && self.began.elapsed() >= self.stall_timeout / 3;
        self.has_prompted |= is_due;
        is_due
    }

    /// Returns the leader and its term if the caller should send it a read. A leader that appends
    /// no entry at its election commits the entries of earlier terms only when it gets a request
    /// (Raft paper, §8).
    pub(crate) fn leader_to_read(&self, statuses: &Statuses) -> Option<(NodeId, u64)> {
        if self.progressed_at.elapsed() < IDLE_BEFORE_READ {
            return None;
        }
        leader(statuses).filter(|(_, term)| self.last_read_term != Some(*term))
    }
}

/// Returns the index at which all logs end, if all `replicas` have responded and applied it.
pub(crate) fn index_if_caught_up(statuses: &Statuses, replicas: usize) -> Option<u64> {
    let log_end = statuses.values().map(|status| status.last_index).max()?;
    let has_applied = |status: &Status| status.applied_index == log_end;
    (statuses.len() == replicas && statuses.values().all(has_applied)).then_some(log_end)
}

/// Whether two polls show the same replicas, leaders, terms and applied indexes.
fn is_same_state(before: &Statuses, after: &Statuses) -> bool {
    let state = |status: &Status| (status.leads(), status.term, status.applied_index);
    before.keys().eq(after.keys()) && before.values().map(state).eq(after.values().map(state))
}

/// Returns how long the leader may need to lower nextIndex until it matches each follower's log.
fn backtracking_time(statuses: &Statuses) -> Duration {
    let Some((id, term)) = leader(statuses) else {
        return Duration::ZERO;
    };
    let log_end = statuses[&id].last_index;
    let steps = statuses
        .values()
        .filter(|status| status.term == term && status.last_index != log_end)
        .map(|status| log_end.saturating_sub(status.applied_index))
        .max()
        .unwrap_or(0);
    BACKTRACK_STEP * u16::try_from(steps).unwrap_or(u16::MAX).into()
}

/// Describes each replica in a line.
pub(crate) fn describe(statuses: &Statuses, ids: &[NodeId]) -> String {
    let lines = ids.iter().map(|id| match statuses.get(id) {
        Some(status) => format!(
            "\n  replica {id} is {} in term {}, with applied_index {} and last_index {}",
            status.role, status.term, status.applied_index, status.last_index
        ),
        None => format!("\n  replica {id} does not respond"),
    });
    lines.collect()
}

/// Ends the description of a stall with its cause, or says that none is known.
pub(crate) fn stall_reason(text: String, cause: Option<&str>) -> Reason {
    match cause {
        Some(cause) => Reason::new(text, cause),
        None => Reason::from(text + "\n  The cause is unclear."),
    }
}

/// Returns the cause of a stall, if its `first` and `last` poll show one. Between them, only the
/// logs have changed.
fn diagnose(first: &Statuses, last: &Statuses, ids: &[NodeId]) -> Option<&'static str> {
    if last.len() < ids.len() {
        return Some(HANGS);
    }
    if last
        .values()
        .any(|status| status.applied_index > status.last_index)
    {
        return Some(WRONG_LAST_INDEX);
    }
    // Many bugs can prevent an election, keep the terms apart, or let an outdated replica lead. So
    // these states point to no cause.
    let (leader_id, _) = leader(last)?;
    let leader = &last[&leader_id];
    if last
        .values()
        .any(|status| status.term != leader.term || status.applied_index > leader.last_index)
    {
        return None;
    }
    let has_stuck_log = first.values().zip(last.values()).any(|(before, now)| {
        before.last_index == now.last_index && now.last_index != leader.last_index
    });
    let all_have_next_entry = last
        .values()
        .all(|status| status.last_index > leader.applied_index);
    let has_lagging_follower = last
        .values()
        .any(|status| status.applied_index < leader.applied_index);
    if has_stuck_log {
        Some(NO_REPAIR)
    } else if all_have_next_entry {
        Some(NO_COMMIT)
    } else if has_lagging_follower {
        Some(NO_APPLY)
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    /// Each replica has its term, applied index and last index. The first one leads.
    fn statuses(replicas: &[(u64, u64, u64)]) -> Statuses {
        let status = |(id, &(term, applied_index, last_index))| {
            let role = if id == 1 { "leader" } else { "follower" }.to_owned();
            let status = Status {
                role,
                term,
                applied_index,
                last_index,
            };
            (id, status)
        };
        (1..).zip(replicas).map(status).collect()
    }

    /// Polls replicas 1 and 2 each second until the wait is over, and returns its report.
    async fn report(poll: impl Fn(u64) -> Vec<(u64, u64, u64)>) -> Reason {
        let mut detector = StallDetector::new(Duration::from_secs(5));
        for second in 0..100 {
            let statuses = statuses(&poll(second));
            if detector.has_stalled(&statuses) {
                return detector.explain("stalled", &statuses, &[1, 2]);
            }
            advance(Duration::from_secs(1)).await;
        }
        panic!("the wait does not end");
    }

    #[tokio::test(start_paused = true)]
    async fn a_stall_is_diagnosed_only_if_the_statuses_match_a_known_cause() {
        for (replicas, cause) in [
            (&[(2, 9, 9)][..], Some(HANGS)),
            (&[(2, 12, 2), (2, 12, 2)], Some(WRONG_LAST_INDEX)),
            (&[(2, 9, 9), (2, 5, 5)], Some(NO_REPAIR)),
            (&[(2, 3, 9), (2, 5, 7)], Some(NO_REPAIR)),
            (&[(2, 8, 9), (2, 8, 9)], Some(NO_COMMIT)),
            (&[(2, 9, 9), (2, 8, 9)], Some(NO_APPLY)),
            (&[(2, 9, 9), (3, 9, 9)], None),
            (&[(2, 9, 9), (1, 5, 5)], None),
            (&[(2, 7, 7), (2, 9, 9)], None),
            (&[(2, 9, 9), (2, 9, 9)], None),
        ] {
            let reason = report(|_| replicas.to_vec()).await;
            assert_eq!(reason.usual_cause.as_deref(), cause, "{reason}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_state_that_changes_names_no_cause() {
        let elections = report(|second| vec![(second, 8, 9), (second, 8, 9)]).await;
        assert!(
            elections.text.contains("6 terms had a leader"),
            "{elections}"
        );
        assert_eq!(elections.usual_cause, None);
        let one_missed_poll = |second| vec![(2, 9, 9); if second < 5 { 2 } else { 1 }];
        assert_eq!(report(one_missed_poll).await.usual_cause, None);
    }

    /// Polls each second, and returns the seconds after which a wait with a timeout of 5 s is over.
    async fn seconds_until_stalled(follower: impl Fn(u64) -> (u64, u64, u64)) -> u64 {
        let mut detector = StallDetector::new(Duration::from_secs(5));
        let mut second = 0;
        while !detector.has_stalled(&statuses(&[(2, 100, 100), follower(second)])) {
            advance(Duration::from_secs(1)).await;
            second += 1;
        }
        second
    }

    #[tokio::test(start_paused = true)]
    async fn follower_progress_and_backtracking_extend_the_timeout() {
        assert_eq!(seconds_until_stalled(|_| (2, 99, 100)).await, 5);
        assert_eq!(
            seconds_until_stalled(|second| (2, second.min(10), 100)).await,
            15
        );
        assert_eq!(seconds_until_stalled(|_| (2, 50, 50)).await, 15);
        assert_eq!(seconds_until_stalled(|second| (2, second, 100)).await, 65);
    }
}

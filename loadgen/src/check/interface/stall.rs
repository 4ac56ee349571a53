//! Tells from the replicas' status whether a cluster has stalled, and reports what the polls have shown.

use std::collections::BTreeSet;
use std::time::Duration;

use telegraft_cluster::raft::NodeId;
use telegraft_formats::workload::counted;
use telegraft_generator::driver::telegraft::inspector::{Status, Statuses, leader};
use telegraft_history::USUAL_CAUSE;
use tokio::time::Instant;

/// How long a leader may take to lower nextIndex by one. Figure 2 allows one step for each heartbeat, which no status shows.
const STEP_BACK: Duration = Duration::from_millis(200);
/// How much longer a wait may last because the cluster moves, or may be stepping back.
const LONGEST_EXTENSION: Duration = Duration::from_secs(60);
/// How long a cluster must stand still before its leader is asked to read.
const BEFORE_READ: Duration = Duration::from_secs(1);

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

/// A wait that goes on while the replicas apply entries.
pub(crate) struct Wait {
    stall_timeout: Duration,
    pub(crate) began: Instant,
    /// The end of the longest log at the first poll. Later entries are not progress, because the wait's own requests add them.
    goal: Option<u64>,
    /// The highest sum of the applied indexes, and when it was reached.
    progress: (u64, Instant),
    /// The poll that last showed another role, term or applied index, and its time.
    change: (Statuses, Instant),
    /// The terms that have had a leader.
    led_terms: BTreeSet<u64>,
    /// The last term whose leader has answered a read of [`reader`](Self::reader).
    pub(crate) read_in: Option<u64>,
}

impl Wait {
    /// `stall_timeout` is how long nothing may move.
    pub(crate) fn new(stall_timeout: Duration) -> Wait {
        Wait {
            stall_timeout,
            began: Instant::now(),
            goal: None,
            progress: (0, Instant::now()),
            change: (Statuses::new(), Instant::now()),
            led_terms: BTreeSet::new(),
            read_in: None,
        }
    }

    /// Notes a poll, and returns whether further waiting is in vain.
    pub(crate) fn is_over(&mut self, statuses: &Statuses) -> bool {
        let state = |(id, it): (&NodeId, &Status)| (*id, it.leads(), it.term, it.applied_index);
        let before = self.change.0.iter().map(state);
        if !statuses.iter().map(state).eq(before) {
            self.change = (statuses.clone(), Instant::now());
        }
        self.led_terms.extend(leader(statuses).map(|it| it.1));
        self.goal = (self.goal).or(statuses.values().map(|it| it.last_index).max());
        let applied = statuses
            .values()
            .map(|it| it.applied_index.min(self.goal.unwrap_or(0)));
        let applied = applied.fold(0, u64::saturating_add);
        if applied > self.progress.0 {
            self.progress = (applied, Instant::now());
        }
        let steps = leader(statuses).and_then(|(id, term)| {
            let end = statuses[&id].last_index;
            let behind = statuses.values();
            let behind = behind.filter(|it| it.term == term && it.last_index != end);
            behind.map(|it| end.saturating_sub(it.applied_index)).max()
        });
        let way_back = STEP_BACK * u16::try_from(steps.unwrap_or(0)).unwrap_or(u16::MAX).into();
        let extension = self.progress.1 - self.began + way_back;
        self.began.elapsed() >= self.stall_timeout + extension.min(LONGEST_EXTENSION)
    }

    /// Returns for how long the replicas have had one leader without applying an entry.
    pub(crate) fn leader_idle(&self) -> Duration {
        leader(&self.change.0).map_or(Duration::ZERO, |_| self.change.1.elapsed())
    }

    /// Describes the whole wait, whose last poll of the replicas `ids` gave `statuses`. ⚠ A single poll may show any passing
    /// state, so only a state that has lasted for half of the timeout points to a cause.
    pub(crate) fn explain(&self, statuses: &Statuses, ids: &[NodeId]) -> String {
        let (all, still) = (self.began.elapsed(), self.change.1.elapsed());
        let cause = cause(&self.change.0, statuses, ids);
        format!(
            "\n  In {:.0} s, {} had a leader. No role, term or applied_index changed in the last {:.0} s.{}{}",
            all.as_secs_f64(),
            counted(self.led_terms.len(), "term"),
            still.as_secs_f64(),
            describe(statuses, ids),
            conclusion(cause.filter(|_| still >= self.stall_timeout / 2))
        )
    }

    /// Returns a leader and its term if it should be asked to read. One that appends no entry at its election commits the
    /// entries of earlier terms only then (Raft paper, §8).
    pub(crate) fn reader(&self, statuses: &Statuses) -> Option<(NodeId, u64)> {
        let is_still = self.progress.1.elapsed() >= BEFORE_READ;
        leader(statuses).filter(|(_, term)| is_still && self.read_in != Some(*term))
    }
}

/// Describes each replica in a line.
pub(crate) fn describe(statuses: &Statuses, ids: &[NodeId]) -> String {
    let lines = ids.iter().map(|id| match statuses.get(id) {
        Some(it) => format!(
            "\n  replica {id} is {} in term {}, with applied_index {} and last_index {}",
            it.role, it.term, it.applied_index, it.last_index
        ),
        None => format!("\n  replica {id} does not respond"),
    });
    lines.collect()
}

/// Returns the last line of the report of a stall.
pub(crate) fn conclusion(cause: Option<&str>) -> String {
    match cause {
        Some(cause) => format!("\n  {USUAL_CAUSE} {cause}"),
        None => "\n  The cause is unclear.".to_owned(),
    }
}

/// Returns the cause of a standstill, if its `first` and `last` poll show one. Between them, only the logs have changed.
fn cause(first: &Statuses, last: &Statuses, ids: &[NodeId]) -> Option<&'static str> {
    let any = |is: &dyn Fn(&Status) -> bool| last.values().any(is);
    if last.len() < ids.len() {
        return Some(HANGS);
    }
    if any(&|it| it.applied_index > it.last_index) {
        return Some(WRONG_LAST_INDEX);
    }
    // Many mistakes can prevent an election, keep the terms apart, or let an outdated replica lead.
    let leader = &last[&leader(last)?.0];
    let (end, applied) = (leader.last_index, leader.applied_index);
    let is_stuck = |(then, now): (&Status, &Status)| then.last_index == now.last_index;
    let mut logs = first.values().zip(last.values());
    if any(&|it| it.term != leader.term || it.applied_index > end) {
        None
    } else if logs.any(|log| is_stuck(log) && log.1.last_index != end) {
        Some(NO_REPAIR)
    } else if !any(&|it| it.last_index <= applied) {
        Some(NO_COMMIT)
    } else {
        any(&|it| it.applied_index < applied).then_some(NO_APPLY)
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
    async fn report(poll: impl Fn(u64) -> Vec<(u64, u64, u64)>) -> String {
        let mut wait = Wait::new(Duration::from_secs(5));
        for second in 0..100 {
            let statuses = statuses(&poll(second));
            if wait.is_over(&statuses) {
                return wait.explain(&statuses, &[1, 2]);
            }
            advance(Duration::from_secs(1)).await;
        }
        panic!("the wait does not end");
    }

    #[tokio::test(start_paused = true)]
    async fn a_lasting_state_names_a_cause_only_if_it_fits_one() {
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
            let text = report(|_| replicas.to_vec()).await;
            assert!(text.ends_with(&conclusion(cause)), "{text}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_state_that_changes_names_no_cause() {
        let elections = report(|second| vec![(second, 8, 9), (second, 8, 9)]).await;
        assert!(elections.contains("6 terms had a leader"), "{elections}");
        assert!(elections.ends_with(&conclusion(None)), "{elections}");
        let one_missed_poll = |second| vec![(2, 9, 9); if second < 5 { 2 } else { 1 }];
        assert!(report(one_missed_poll).await.ends_with(&conclusion(None)));
    }

    /// Polls each second, and returns the seconds after which a wait with a timeout of 5 s is over.
    async fn seconds(follower: impl Fn(u64) -> (u64, u64, u64)) -> u64 {
        let (mut wait, mut second) = (Wait::new(Duration::from_secs(5)), 0);
        while !wait.is_over(&statuses(&[(2, 100, 100), follower(second)])) {
            advance(Duration::from_secs(1)).await;
            second += 1;
        }
        second
    }

    #[tokio::test(start_paused = true)]
    async fn a_wait_lasts_while_a_follower_advances_or_may_be_stepping_back() {
        assert_eq!(seconds(|_| (2, 99, 100)).await, 5);
        assert_eq!(seconds(|second| (2, second.min(10), 100)).await, 15);
        assert_eq!(seconds(|_| (2, 50, 50)).await, 15);
        assert_eq!(seconds(|second| (2, second, 100)).await, 65);
    }
}

//! Tells from the replicas' status whether a cluster has stalled, and what usually causes such a state.

use std::time::Duration;

use telegraft_cluster::raft::NodeId;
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
const OUTDATED_LEADER: &str = "The leader lacks entries that a follower has applied. It took a higher term and did not step \
                               down, or it won votes with an outdated log (Raft paper, Figure 2 and §5.4.1).";

/// A wait that goes on while the replicas apply entries.
pub(crate) struct Wait {
    stall_timeout: Duration,
    pub(crate) began: Instant,
    /// The end of the longest log at the first poll. Later entries are no progress, because the wait's own requests add them.
    goal: Option<u64>,
    /// The highest sum of the applied indexes, and when it was reached.
    progress: (u64, Instant),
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
            read_in: None,
        }
    }

    /// Notes a poll, and returns whether further waiting is in vain.
    pub(crate) fn is_over(&mut self, statuses: &Statuses) -> bool {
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

    /// Returns a leader and its term if it should be asked to read. One that appends no entry at its election commits the
    /// entries of earlier terms only then (Raft paper, §8).
    pub(crate) fn reader(&self, statuses: &Statuses) -> Option<(NodeId, u64)> {
        let is_still = self.progress.1.elapsed() >= BEFORE_READ;
        leader(statuses).filter(|(_, term)| is_still && self.read_in != Some(*term))
    }
}

/// Describes replicas that should have caught up with each other, one in a line, and names the usual cause.
pub(crate) fn explain(statuses: &Statuses, ids: &[NodeId]) -> String {
    let lines = ids.iter().map(|id| match statuses.get(id) {
        Some(it) => format!(
            "\n  replica {id} is {} in term {}, with applied_index {} and last_index {}",
            it.role, it.term, it.applied_index, it.last_index
        ),
        None => format!("\n  replica {id} does not answer"),
    });
    let all: Option<Vec<&Status>> = ids.iter().map(|id| statuses.get(id)).collect();
    let hangs = "A replica runs, but hangs. Look for a lock that it holds while it waits for a peer or for the state machine.";
    let cause = all.map_or(Some(hangs), |all| cause(&all));
    let cause = cause.map(|cause| format!("\n  {USUAL_CAUSE} {cause}"));
    lines.chain(cause).collect()
}

fn cause(all: &[&Status]) -> Option<&'static str> {
    let any = |is: &dyn Fn(&Status) -> bool| all.iter().any(|it| is(it));
    if any(&|it| it.applied_index > it.last_index) {
        return Some(WRONG_LAST_INDEX);
    }
    let leaders = all.iter().filter(|it| it.leads());
    let Some(leader) = leaders.max_by_key(|it| it.term) else {
        return Some(
            "No election succeeds. A replica must reset its timer exactly when it stands, grants a vote or hears from the current \
             leader. The timeout must be random, and well above a round trip (Raft paper, Figure 2 and §5.6).",
        );
    };
    Some(if any(&|it| it.term > leader.term) {
        "A leader sees a higher term in a reply, and does not step down (Raft paper, Figure 2, All Servers)."
    } else if any(&|it| it.term < leader.term) {
        "The leader's heartbeats do not reach a replica. It must dial again, and go on sending after a failed call."
    } else if any(&|it| it.applied_index > leader.last_index) {
        OUTDATED_LEADER
    } else if any(&|it| it.last_index != leader.last_index) {
        "The leader does not repair a follower's log, or too slowly. After a refusal it must lower nextIndex and try again, best \
         at once and by a whole term. The follower must then replace conflicting entries (Raft paper, §5.3)."
    } else if any(&|it| it.applied_index > leader.applied_index) {
        OUTDATED_LEADER
    } else if leader.applied_index < leader.last_index {
        "The leader does not commit or apply an entry that all replicas have (Raft paper, Figure 2, Leaders). Or last_index is too \
         high: it is the index of the last entry, and not the length of a log that begins at 0."
    } else if any(&|it| it.applied_index < it.last_index) {
        "A heartbeat does not advance commitIndex. A follower must take leaderCommit from each AppendEntries that it accepts, also \
         from one without entries (Raft paper, Figure 2, AppendEntries, 5)."
    } else {
        return None;
    })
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

    #[test]
    fn the_cause_follows_the_statuses() {
        for (replicas, cause) in [
            (&[(2, 9, 9)][..], "hangs"),
            (&[(2, 12, 2), (2, 12, 2)], "wrong last_index"),
            (&[(2, 9, 9), (3, 9, 9)], "does not step down"),
            (&[(2, 9, 9), (1, 5, 5)], "dial again"),
            (&[(2, 7, 7), (2, 9, 9)], "lacks entries"),
            (&[(2, 9, 9), (2, 5, 5)], "nextIndex"),
            (&[(2, 8, 9), (2, 8, 9)], "does not commit"),
            (&[(2, 9, 9), (2, 8, 9)], "does not advance commitIndex"),
        ] {
            let text = explain(&statuses(replicas), &[1, 2]);
            assert!(text.contains(cause), "{text}");
        }
        let calm = explain(&statuses(&[(2, 9, 9), (2, 9, 9)]), &[1, 2]);
        assert!(!calm.contains(USUAL_CAUSE), "{calm}");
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

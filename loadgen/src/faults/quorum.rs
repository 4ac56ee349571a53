//! Finds a schedule that loses the quorum for good, and cannot have been meant to. A later fault
//! needs a leader to choose its target, and a replacement needs a quorum to finish.

use std::time::Duration;

use telegraft_formats::workload::{Fault, FaultAction, FaultTarget};

/// The remedy for a fault that comes after the loss of the quorum.
const REMEDY: &str =
    "use more --replicas, or give the earlier faults a `for` that ends within the run";

/// The remedy if a replacement is among the faults that lose the quorum. It cannot have a `for`.
const REPLACE_REMEDY: &str =
    "use more --replicas, or leave more time between a `replace` and other faults";

/// Returns the remedy for a lost quorum while `replaced` killed replicas wait for a replacement.
pub(super) fn remedy(replaced: usize) -> &'static str {
    if replaced > 0 { REPLACE_REMEDY } else { REMEDY }
}

/// A permanent loss of the quorum that keeps a fault from taking effect.
#[derive(Debug, PartialEq)]
pub(crate) struct QuorumLoss {
    pub(crate) at: Duration,
    /// The time of the first fault that finds no target; none if only a replacement cannot finish.
    pub(crate) stranded_fault_at: Option<Duration>,
    pub(crate) remedy: &'static str,
}

/// Returns the faults in the order in which they begin. Each fault waits for a leader, so among
/// simultaneous faults the leader's comes last.
pub(super) fn in_order(faults: &[Fault]) -> Vec<Fault> {
    let mut faults = faults.to_vec();
    faults.sort_by_key(|fault| {
        let hits_leader = fault.to == FaultTarget::Leader && fault.action != FaultAction::Add;
        (fault.at, hits_leader)
    });
    faults
}

/// Returns the run's loss of the quorum, if it strands a fault or a replacement. It assumes that new
/// replicas join before any later fault, so the loss is certain.
pub(crate) fn unintended_loss(
    faults: &[Fault],
    replicas: usize,
    duration: Duration,
) -> Option<QuorumLoss> {
    let mut voters = replicas;
    let mut down = 0;
    let mut lost_at = None;
    let mut is_leader_down = false;
    // The replicas that were killed at `now` to be replaced. Without a quorum, they stay down.
    let mut replaced = 0;
    let mut now = Duration::ZERO;
    for fault in in_order(faults) {
        if let Some(quorum_lost_at) = lost_at {
            // The old leader steps down only after a timeout, so a simultaneous fault still finds it.
            let needs_follower =
                fault.to == FaultTarget::Follower && fault.action != FaultAction::Add;
            let lacks_target = is_leader_down || needs_follower && down + replaced + 1 >= voters;
            if fault.at > quorum_lost_at || lacks_target {
                return Some(QuorumLoss {
                    at: quorum_lost_at,
                    stranded_fault_at: Some(fault.at),
                    remedy: remedy(replaced),
                });
            }
        }
        if fault.at > now {
            now = fault.at;
            replaced = 0;
        }
        let outlasts_run = fault.lasts.is_none_or(|lasts| fault.at + lasts >= duration);
        match fault.action {
            FaultAction::Add => voters += 1,
            FaultAction::Replace => replaced += 1,
            FaultAction::Kill | FaultAction::Pause | FaultAction::Partition if outlasts_run => {
                down += 1;
            }
            _ => continue,
        }
        lost_at = ((down + replaced) * 2 >= voters).then_some(now);
        is_leader_down = fault.to == FaultTarget::Leader;
    }
    // Without a replacement, a last fault that takes the quorum is a common experiment.
    lost_at.filter(|_| replaced > 0).map(|at| QuorumLoss {
        at,
        stranded_fault_at: None,
        remedy: REPLACE_REMEDY,
    })
}

#[cfg(test)]
mod tests {
    use telegraft_formats::suite::parse_fault;

    use super::*;

    /// Returns the loss in a run of 10 s. Each fault is `AT ACTION [TO [FOR]]`.
    fn loss(replicas: usize, schedule: &str) -> Option<QuorumLoss> {
        let parse = |fault: &str| {
            let keys = ["at", "action", "to", "for"].iter().zip(fault.split(' '));
            let pairs: Vec<_> = keys.map(|(key, value)| format!("{key}={value}")).collect();
            parse_fault(&pairs.join(",")).unwrap()
        };
        let faults: Vec<Fault> = schedule.split(", ").map(parse).collect();
        unintended_loss(&faults, replicas, Duration::from_secs(10))
    }

    /// Returns the seconds of the loss and of the stranded fault.
    fn stranded(replicas: usize, schedule: &str) -> Option<[u64; 2]> {
        let found = loss(replicas, schedule)?;
        Some([found.at, found.stranded_fault_at?].map(|at| at.as_secs()))
    }

    #[test]
    fn a_last_replacement_that_loses_the_quorum_is_found() {
        for (replicas, schedule) in [
            (3, "2s replace follower, 2s replace follower"),
            (3, "2s replace leader, 2s replace follower"),
            (3, "1s kill follower, 2s replace follower"),
            (2, "2s replace follower"),
        ] {
            let expected = QuorumLoss {
                at: Duration::from_secs(2),
                stranded_fault_at: None,
                remedy: REPLACE_REMEDY,
            };
            assert_eq!(loss(replicas, schedule), Some(expected), "{schedule}");
        }
    }

    #[test]
    fn a_fault_after_a_permanent_loss_of_the_quorum_is_stranded() {
        for schedule in [
            "1s kill follower, 2s kill follower, 4s kill follower",
            "1s pause leader 20s, 2s partition follower, 4s restart leader",
            "1s add, 1s kill follower, 2s kill follower, 4s add",
            "1s kill follower, 2s replace follower, 4s kill leader",
            "2s replace follower, 2s replace follower, 4s kill leader",
        ] {
            assert_eq!(stranded(3, schedule), Some([2, 4]), "{schedule}");
        }
        let all_followers = "1s kill follower, 1s kill follower, 1s kill follower";
        assert_eq!(stranded(3, all_followers), Some([1, 1]));
    }

    #[test]
    fn a_schedule_that_can_run_has_no_stranded_fault() {
        for (replicas, schedule) in [
            (3, "1s kill follower, 2s kill follower"),
            (5, "1s kill follower, 2s kill follower, 4s kill follower"),
            (3, "1s kill follower 5s, 2s kill follower, 4s kill follower"),
            (3, "1s kill leader, 1s kill follower, 1s kill follower"),
            (3, "1s replace leader, 2s replace leader, 4s kill leader"),
            (3, "1s replace follower, 2s kill follower, 3s kill follower"),
            (5, "2s replace follower, 2s replace follower"),
            (4, "1s add, 2s kill leader, 3s kill leader, 4s kill leader"),
        ] {
            assert_eq!(loss(replicas, schedule), None, "{schedule}");
        }
    }
}

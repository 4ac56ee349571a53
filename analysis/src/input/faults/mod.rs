//! The planned faults of a run, and whether they caused an outage.
//!
//! | file | contents |
//! |---|---|
//! | `old_faults.rs` | the faults of results without `faults.csv` |
//! | `phases.rs` | the phases between the faults |
//! | `maintenance.rs` | the maintenance tasks among them |

pub(crate) mod maintenance;
pub(super) mod old_faults;
pub(crate) mod phases;

use std::collections::BTreeSet;

use telegraft_formats::results::{
    ArrivalModel, EventKind, FaultRow, Measurement, Operation, OrOther,
};
use telegraft_formats::workload::{FaultAction, FaultTarget, Kind};

use super::op::SEND;
use super::run::{Run, known_us};

/// An outage is too short if it began later than its fault by over this share of its length.
const MAX_LATE_SHARE: f64 = 0.1;

/// An outage that lasted this many times as long as its election has another cause too.
const LONGER_THAN_ELECTION: f64 = 1.5;

/// Whether clients waited much longer than the cluster lacked a leader.
pub(crate) fn outlasts_election(outage_ms: f64, new_leader_ms: f64) -> bool {
    outage_ms > LONGER_THAN_ELECTION * new_leader_ms + FaultRow::JITTER_MS
}

/// One fault of one run. Times are milliseconds since measuring began.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct RunFault {
    pub(crate) plan: FaultPlan,
    pub(crate) replica: u64,
    pub(crate) start_ms: u64,
    /// When its replica returned, which may be at the end of the run.
    pub(crate) end_ms: Option<u64>,
    /// When its longest gap in writes began, if that is known.
    pub(crate) gap_start_ms: Option<u64>,
    /// The length of that gap, if it is known.
    pub(crate) gap_ms: Option<f64>,
    /// Whether writes did not resume in the run.
    pub(crate) is_unended: bool,
    /// Whether the leader was killed, or was replaced after a pause or a partition.
    pub(crate) lost_leader: bool,
    pub(crate) new_leader_ms: Option<f64>,
    /// The time from its start until a write succeeded, if that is known.
    pub(crate) first_write_ms: Option<f64>,
}

/// A fault as the workload schedules it. Unlike the measured times, this is the same in all trials.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct FaultPlan {
    pub(crate) action: FaultAction,
    /// None for a replica that is added.
    pub(crate) role: Option<FaultTarget>,
    pub(crate) start_ms: u64,
    /// None unless the fault was to end within the run.
    pub(crate) end_ms: Option<u64>,
}

/// The longest time without a successful write after a fault.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Outage {
    /// It is 0 if the fault caused no outage.
    pub(crate) ms: f64,
    /// Whether writes did not resume in the run.
    pub(crate) is_unended: bool,
    /// Whether the cluster was unavailable for longer: the outage is unended, or a [`LateOutage`].
    pub(crate) is_lower_bound: bool,
}

/// An outage that began only with a write long after its fault.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct LateOutage {
    /// The time from the fault until that write.
    pub(crate) delay_ms: f64,
    pub(crate) new_leader_ms: f64,
}

impl FaultPlan {
    /// For example `kill leader`.
    pub(crate) fn name(&self) -> String {
        match self.role {
            Some(role) => format!("{} {role}", self.action),
            None => format!("{} replica", self.action),
        }
    }
}

impl RunFault {
    /// Returns `None` for an action of a later version.
    pub(super) fn new(row: &FaultRow, duration_ms: u64) -> Option<RunFault> {
        let action = row.action.known()?;
        let role = row.role.as_ref().and_then(OrOther::known);
        let is_killed = matches!(action, FaultAction::Kill | FaultAction::Replace);
        Some(RunFault {
            plan: FaultPlan {
                action,
                role,
                start_ms: row.planned_start_ms,
                end_ms: row.planned_end_ms.filter(|end| *end < duration_ms),
            },
            replica: row.replica,
            start_ms: row.start_ms,
            end_ms: row.end_ms,
            gap_start_ms: row.gap_start_ms,
            gap_ms: row.gap_ms.map(|ms| ms as f64),
            is_unended: row.resumed == Some(false),
            lost_leader: role == Some(FaultTarget::Leader)
                && (is_killed || row.new_leader_ms.is_some()),
            new_leader_ms: row.new_leader_ms.map(|ms| ms as f64),
            first_write_ms: row.first_write_ms.map(|ms| ms as f64),
        })
    }

    fn late_outage(&self) -> Option<LateOutage> {
        // A handover has no time until a new leader.
        let new_leader_ms = self.new_leader_ms.filter(|_| self.lost_leader)?;
        let outage_ms = self.gap_ms?;
        // The first write waited for no longer than the longest gap, so it began at least so late.
        let delay_ms = self.first_write_ms? - outage_ms;
        let is_late = outage_ms > 0.0 && delay_ms > MAX_LATE_SHARE * outage_ms;
        // If the clients' timeout decides the outage, an earlier write would not lengthen it.
        (is_late && !outlasts_election(outage_ms, new_leader_ms)).then_some(LateOutage {
            delay_ms,
            new_leader_ms,
        })
    }
}

impl Run {
    pub(super) fn duration_ms(&self) -> u64 {
        (self.config().duration_s * 1e3).round() as u64
    }

    /// Returns the longest gap between writes after any fault, even if it is an ordinary one. None
    /// without faults, or if they are only maintenance.
    pub(crate) fn gap_after_faults_ms(&self) -> Option<f64> {
        let gaps = self.rows.iter().filter_map(|row| row.failover_ms);
        gaps.reduce(f64::max)
    }

    /// Returns the longest outage after any fault, if it is known.
    pub(crate) fn outage(&self) -> Option<Outage> {
        self.judge_gap(self.gap_after_faults_ms()?, self.faults.iter())
    }

    /// Returns the outage of a fault, if it is known. Faults with one planned time share it.
    pub(crate) fn outage_of(&self, fault: &RunFault) -> Option<Outage> {
        let faults = self.faults.iter();
        let simultaneous = faults.filter(|other| other.plan.start_ms == fault.plan.start_ms);
        self.judge_gap(fault.gap_ms?, simultaneous)
    }

    /// Returns the outage that rare writes made too short. Of several, it returns the one with
    /// the longest delay.
    pub(crate) fn late_outage(&self) -> Option<LateOutage> {
        let outages = self.faults.iter().filter_map(RunFault::late_outage);
        outages.max_by(|a, b| a.delay_ms.total_cmp(&b.delay_ms))
    }

    /// Decides whether the gap after some faults is an outage. Returns `None` if the run has no
    /// writes, or nothing to compare the gap with.
    fn judge_gap<'f>(
        &self,
        gap_ms: f64,
        mut faults: impl Iterator<Item = &'f RunFault> + Clone,
    ) -> Option<Outage> {
        if !self.has_writes() {
            return None;
        }
        let is_unended = faults.clone().any(|fault| fault.is_unended);
        let is_late = faults.clone().any(|fault| fault.late_outage().is_some());
        // A stall before the fault must not hide the loss of a leader.
        let is_outage = if is_unended || faults.any(|fault| fault.lost_leader) {
            true
        } else if let Some(ordinary_ms) = self.ordinary_gap_ms() {
            gap_ms > FaultRow::tolerated_gap_ms(ordinary_ms)
        } else if gap_ms <= FaultRow::JITTER_MS {
            false
        } else if self.lost_quorum() && self.gap_after_faults_ms() == Some(gap_ms) {
            true
        } else {
            return None;
        };
        Some(Outage {
            ms: if is_outage { gap_ms } else { 0.0 },
            is_unended,
            is_lower_bound: is_unended || is_late,
        })
    }

    /// Returns the longest gap between writes before the faults. If that was not measured, a closed
    /// loop's median send stands in. An outage can inflate the median of an open loop.
    pub(super) fn ordinary_gap_ms(&self) -> Option<f64> {
        let measured = self.config().measures.value(Measurement::GapBeforeFaultMs);
        measured.or_else(|| {
            let sends = self.row(SEND)?;
            let median_ms = known_us(sends.response_p50_us)? as f64 / 1e3;
            (sends.arrival == ArrivalModel::Closed).then_some(median_ms)
        })
    }

    /// Whether the load had writes. Otherwise it cannot show an outage.
    pub(crate) fn has_writes(&self) -> bool {
        let mut kinds = self.rows.iter().filter_map(|row| match row.op.known()? {
            Operation::Kind(kind) => Some(kind),
            Operation::All => None,
        });
        // A spreadsheet may have left only the row of all operations.
        kinds.clone().next().is_none() || kinds.any(Kind::is_write)
    }

    pub(crate) fn lost_leader(&self) -> bool {
        self.faults.iter().any(|fault| fault.lost_leader)
    }

    /// Whether the end of the run lifted a fault while writes still waited. Operations may then
    /// have succeeded only for that reason.
    pub(crate) fn was_lifted_during_outage(&self) -> bool {
        let is_lifted = |fault: &RunFault| fault.end_ms >= Some(self.duration_ms());
        self.faults.iter().any(|fault| fault.is_unended) && self.faults.iter().any(is_lifted)
    }

    /// Whether the faults left no majority of the voters at some time.
    pub(crate) fn lost_quorum(&self) -> bool {
        let mut voters = self.config().replicas;
        let mut down = BTreeSet::new();
        for row in &self.events {
            match row.event.known() {
                Some(
                    EventKind::Kill
                    | EventKind::Pause
                    | EventKind::Restart
                    | EventKind::Partition
                    | EventKind::Replace,
                ) => {
                    down.insert(row.replica);
                    if down.len() * 2 >= voters {
                        return true;
                    }
                }
                Some(EventKind::Start | EventKind::Resume | EventKind::Mend) => {
                    down.remove(&row.replica);
                }
                // A `replace` event names the new replica, which counts as down until it is a
                // voter.
                Some(EventKind::Vote) => {
                    let is_replacement = down.remove(&row.replica);
                    if !is_replacement {
                        voters += 1;
                    }
                }
                _ => {}
            }
        }
        false
    }
}

//! The time that a restarted replica needs until it is ready, from `events.csv`.

use telegraft_formats::results::{EventKind, EventRow, Measurement};

use super::run::Run;

/// The time from the start of a replica's process until it serves.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CatchUp {
    pub(crate) ms: f64,
    /// Whether the run or the process ended first. The time is then only a lower bound.
    pub(crate) is_unended: bool,
}

impl Run {
    /// Returns the longest catch-up of the replicas that were started in the measured time.
    pub(crate) fn catch_up(&self) -> Option<CatchUp> {
        self.events
            .iter()
            .filter(|event| event.event == EventKind::Start)
            .filter(|start| start.at_s < self.config().duration_s)
            .filter_map(|start| self.catch_up_after(start))
            .reduce(|one, other| CatchUp {
                ms: one.ms.max(other.ms),
                is_unended: one.is_unended || other.is_unended,
            })
    }

    fn catch_up_after(&self, start: &EventRow) -> Option<CatchUp> {
        use EventKind::{Died, Kill, Ready, Restart};
        let end = self
            .events
            .iter()
            .filter(|event| event.replica == start.replica && event.at_s > start.at_s)
            .filter(|event| matches!(event.event.known(), Some(Ready | Kill | Restart | Died)))
            .min_by(|one, other| one.at_s.total_cmp(&other.at_s));
        let is_unended = end.is_none_or(|event| event.event != Ready);
        if is_unended && !self.records_readiness() {
            return None;
        }
        let end_s = end.map_or(self.config().duration_s, |event| event.at_s);
        Some(CatchUp {
            ms: (end_s - start.at_s) * 1e3,
            is_unended,
        })
    }

    /// Whether a missing `ready` event means that the replica never got ready. Stress runs and
    /// early versions write no such events. Every version that measures the gap before a fault
    /// writes them.
    fn records_readiness(&self) -> bool {
        let gap = self.config().measures.value(Measurement::GapBeforeFaultMs);
        let has_ready = self
            .events
            .iter()
            .any(|event| event.event == EventKind::Ready);
        has_ready || (gap.is_some() && !self.is_stress())
    }
}

//! The metric that each kind of experiment is about.
//!
//! Two results belong to several configurations: the highest rate of a search (`search.rs`), and
//! the saturation point of a sweep of rates (`findings.rs`).

use super::group::Group;
use super::metric::Metric;
use crate::input::op::ALL;

impl Group<'_> {
    /// Returns the metric that tables, plots and findings begin with.
    pub(crate) fn leading_metric(&self) -> Metric {
        if self.has_elections() {
            Metric::ElectionTime
        } else if self.has(Metric::Outage) && self.has_writes() {
            Metric::Outage
        } else if self.has(Metric::DeliveryLatency) {
            Metric::DeliveryLatency
        } else {
            self.load_metric()
        }
    }

    /// Returns the leading metric of the load alone. The generator sets an open loop's throughput,
    /// so latency leads there.
    pub(crate) fn load_metric(&self) -> Metric {
        if self.is_open() {
            Metric::P50
        } else {
            Metric::AchievedPerS
        }
    }

    /// Whether any run has writes, and so can show an outage.
    pub(crate) fn has_writes(&self) -> bool {
        self.runs.iter().any(|run| run.has_writes())
    }

    /// Whether any run, valid or not, measured a metric. The gap after a fault counts as an outage
    /// here, even if it cannot be judged.
    pub(crate) fn has(&self, metric: Metric) -> bool {
        self.runs.iter().any(|run| match metric {
            Metric::Outage => run.gap_after_faults_ms().is_some(),
            _ => metric.trial_value(run, ALL).is_some(),
        })
    }
}

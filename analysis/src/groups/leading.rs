//! The metric that each kind of experiment is about.
//!
//! Two results belong to several configurations: the highest rate of a search (`search.rs`), and
//! the saturation point of a sweep of rates (`findings.rs`).

use super::group::Group;
use super::metric::Metric;

impl Group<'_> {
    /// Returns the metric that tables, plots and findings begin with.
    pub(crate) fn leading_metric(&self) -> Metric {
        if self.runs.iter().any(|run| run.outage().is_some()) {
            Metric::Outage
        } else if self.is_open() {
            Metric::P50
        } else {
            Metric::AchievedPerS
        }
    }
}

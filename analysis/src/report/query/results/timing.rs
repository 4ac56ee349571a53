//! Chooses the notes on the benchmark's own waits that the metrics of a table or plot need.

use super::Results;
use crate::groups::metric::Metric;
use crate::input::op::delivery;
use crate::lists::distinct;
use crate::report::query::dataset::{MetricInfo, Row};
use crate::report::wording::fault_times::{self, TimingNote};

pub(super) fn notes(
    results: &Results<'_>,
    rows: &[Row],
    metrics: &[MetricInfo],
) -> Vec<TimingNote> {
    let shows = |metric| metrics.iter().any(|info| info.run_metric == Some(metric));
    let mut entries: Vec<_> = rows.iter().map(|row| &results.entries[*row]).collect();
    entries.retain(|entry| entry.group.has_faults() || entry.group.has(Metric::JoinTime));
    let groups = distinct(entries.iter().map(|entry| &*entry.group));
    let mut notes = Vec::new();
    if shows(Metric::Outage) {
        notes.extend(fault_times::rare_writes(&groups));
        // A report gives the timeout with its description of the faults.
        if results.review.is_some() {
            notes.extend(fault_times::client_timeout(&groups));
        }
    }
    if shows(Metric::CatchUp) {
        notes.push(fault_times::catch_up_resolution());
    }
    if shows(Metric::JoinTime) {
        notes.extend(fault_times::old_join_pauses(&groups));
    }
    let seen = delivery();
    if shows(Metric::DeliveryLatency) || entries.iter().any(|entry| *entry.op == seen) {
        notes.extend(fault_times::listener_timeout(results.context, &groups));
    }
    notes
}

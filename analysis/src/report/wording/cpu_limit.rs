//! The note on latencies under a CPU limit. Nothing went wrong, so it has no warning mark.

use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::report::document::{Column, CpuLimitNote, TableId};

/// Whether the limiter's pauses can be a part of a metric.
pub(crate) fn affects(metric: Metric) -> bool {
    matches!(
        metric,
        Metric::Response(_) | Metric::Mean | Metric::DeliveryLatency
    )
}

/// Returns the note on the latencies of these groups, if one of them has a CPU limit.
pub(crate) fn note(groups: &[&Group<'_>]) -> Option<CpuLimitNote> {
    let has_limit = groups.iter().any(|group| group.config().cpus().is_some());
    has_limit.then_some(CpuLimitNote)
}

/// Returns the note for a table of the report that has these columns.
pub(crate) fn note_on_table(
    id: TableId,
    groups: &[&Group<'_>],
    columns: &[Column],
) -> Option<CpuLimitNote> {
    let has_latency = match id {
        // Its times are the staleness of followers.
        TableId::Consistency => false,
        // The paper's version omits the latencies under a CPU limit. The report's has their ratios.
        TableId::Replicas | TableId::Settings => {
            columns.iter().any(|column| column.key == "p99_ratio")
        }
        // Its rows name the metrics.
        TableId::Versions => true,
        _ => columns.iter().any(|column| column.unit == "ms"),
    };
    note(groups).filter(|_| has_latency)
}

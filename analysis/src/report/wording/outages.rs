//! A configuration's outage as sentences give it, and whether the clients' timeout explains it.

use telegraft_formats::results::{EventKind, Measurement};

use super::cells::rounded;
use crate::groups::faults::any_lost_quorum;
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::input::faults::outlasts_election;
use crate::input::op::ALL;
use crate::number::mean;
use crate::stats::Estimate;

pub(crate) fn trial_outages_ms(group: &Group<'_>) -> Vec<f64> {
    group.per_trial(|run| Some(run.outage()?.ms))
}

/// The number of trials in which writes never succeeded again.
pub(crate) fn unrecovered_trials(group: &Group<'_>) -> usize {
    group
        .per_trial(|run| run.outage().filter(|outage| outage.is_unended))
        .len()
}

/// Whether the group's outage is only a lower bound, because that of a trial is.
pub(crate) fn is_lower_bound(group: &Group<'_>) -> bool {
    group.measure(ALL, Metric::Outage).is_lower_bound
}

/// Returns the mean of a column, if all valid trials have it.
pub(crate) fn mean_of(group: &Group<'_>, column: Measurement) -> Option<f64> {
    let values = group.per_trial(|run| run.config().measures.value(column));
    if values.len() < group.included_runs.len() {
        return None;
    }
    mean(&values)
}

/// Returns when a new leader was first seen, if the clients' outage lasted much longer.
pub(crate) fn early_leader_ms(group: &Group<'_>) -> Option<f64> {
    let ms = mean_of(group, Measurement::NewLeaderMs)?;
    if outlasts_election(outage_ms(group)?.value, ms) {
        Some(ms)
    } else {
        None
    }
}

/// Returns the longest time without a successful write, in milliseconds, as the mean of the trials.
/// A lower bound is rounded down, and has no interval.
pub(crate) fn outage_ms(group: &Group<'_>) -> Option<Estimate> {
    let mut mean = group.measure(ALL, Metric::Outage).pooled.known()?;
    if is_lower_bound(group) {
        mean.value = rounded(mean).rounded_down().value;
    }
    Some(mean)
}

/// Returns the clients' timeout if it may explain an outage. A killed replica closes its
/// connections, so no client waits for it.
pub(super) fn explaining_timeout_ms(group: &Group<'_>) -> Option<u64> {
    if !group.has_faults() || any_lost_quorum(group) {
        return None;
    }
    let limit = group.config().attempt_limit_ms?;
    let mut events = group.included_runs.iter().flat_map(|run| &run.events);
    let may_hang =
        events.any(|row| row.event == EventKind::Pause || row.event == EventKind::Partition);
    // An attempt may have begun a little before the fault.
    let reaches_retry_timeout = trial_outages_ms(group)
        .iter()
        .any(|ms| *ms >= 0.9 * limit as f64);
    let may_explain_outage = reaches_retry_timeout || early_leader_ms(group).is_some();
    (may_hang && may_explain_outage).then_some(limit)
}

//! Names the election timeouts beside outages, which consist mostly of the wait for that timeout.
//! Each system has its own default, which may explain most of a difference.

use telegraft_formats::results::RunLine;
use telegraft_formats::settings::Setting;

use super::phrases::capitalized;
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::lists::{distinct, grouped_by, join_non_empty, listed};
use crate::number::count;

/// Whether a metric includes the wait for an election timeout.
pub(crate) fn affect(metric: Metric) -> bool {
    matches!(metric, Metric::Outage | Metric::ElectionTime)
}

/// Names the timeouts for a table or plot that is read alone: `election timeout 600–1,200 ms`.
/// Returns `None` if the settings name them, or if the timeout is unknown or was never waited for.
pub(crate) fn phrase(groups: &[&Group<'_>]) -> Option<String> {
    if let Some(compared) = compared(groups) {
        return Some(compared);
    }
    let row = groups.iter().find(|group| loses_leader(group))?.config();
    if row.election_min_ms.is_none() || Setting::ElectionTimeout.differs_from_default(row) {
        return None;
    }
    Some(format!("election timeout {}", range(row)))
}

fn loses_leader(group: &Group<'_>) -> bool {
    let mut faults = group.runs.iter().flat_map(|run| &run.faults);
    group.has_elections() || faults.any(|fault| fault.lost_leader)
}

/// For example `election timeouts: telegraft 600–1,200 ms, etcd 1,000–1,900 ms`. Returns `None` if
/// one system has the same timeout in all groups, or if the settings name every timeout.
fn compared(groups: &[&Group<'_>]) -> Option<String> {
    let rows: Vec<&RunLine> = groups.iter().map(|group| group.config()).collect();
    let systems = grouped_by(rows.iter().copied(), |&row| &row.system);
    let is_constant = distinct(rows.iter().copied().map(range)).len() <= 1;
    let is_named = |row: &&RunLine| Setting::ElectionTimeout.differs_from_default(row);
    if systems.len() <= 1 && (is_constant || rows.iter().all(is_named)) {
        return None;
    }
    let parts = systems.iter().map(|rows| {
        let ranges = distinct(rows.iter().copied().map(range));
        format!("{} {}", rows[0].system, listed(ranges, "or"))
    });
    Some(format!(
        "election timeouts: {}",
        join_non_empty(parts, ", ")
    ))
}

/// Names the timeouts in a sentence, if they may explain a difference between the groups.
pub(crate) fn note(groups: &[&Group<'_>]) -> Option<String> {
    Some(capitalized(&compared(groups)?) + ".")
}

fn range(row: &RunLine) -> String {
    match row.election_min_ms.zip(row.election_max_ms) {
        Some((min, max)) => format!("{}–{} ms", count(min), count(max)),
        None => "unknown".to_owned(),
    }
}

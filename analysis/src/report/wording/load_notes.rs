//! What readers must know about the load to interpret a throughput or a latency. Nothing went wrong,
//! so these notes have no warning mark.

use super::context::Context;
use super::load;
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::lists::{distinct, grouped_by, join_non_empty, listed};
use crate::report::document::{Column, LoadNote, TableId};

/// The keys of the columns that have a throughput, in tables without a column for the offered rate.
const THROUGHPUT_KEYS: [&str; 3] = ["ops_per_s", "ok_per_s", "typical_per_s"];

/// Whether a metric of an open loop follows from the offered rate.
pub(crate) fn is_throughput(metric: Metric) -> bool {
    matches!(metric, Metric::AchievedPerS | Metric::MessageBytesPerS)
}

pub(crate) fn is_latency(metric: Metric) -> bool {
    matches!(
        metric,
        Metric::Response(_) | Metric::Mean | Metric::DeliveryLatency
    )
}

/// Returns the note on the latencies of these groups, if one of them has a CPU limit.
pub(crate) fn on_latency(groups: &[&Group<'_>]) -> Option<LoadNote> {
    let has_limit = groups.iter().any(|group| group.config().cpus().is_some());
    has_limit.then_some(LoadNote::CpuLimit)
}

/// Returns the notes on the throughputs of these groups.
pub(crate) fn on_throughput(context: &Context<'_>, groups: &[&Group<'_>]) -> Vec<LoadNote> {
    let mut notes = replays(context, groups);
    notes.extend(offered_rates(groups, |group| load::offered(context, group)));
    notes
}

/// Like [`on_throughput`], without the rates that the names of the rows have.
pub(crate) fn on_labelled_throughput(
    context: &Context<'_>,
    groups: &[&Group<'_>],
) -> Vec<LoadNote> {
    let mut notes = replays(context, groups);
    notes.extend(offered_rates(groups, |group| {
        load::offered(context, group).filter(|_| !context.has_rate_in_label(group))
    }));
    notes
}

/// Describes each replay, with its speed and its mean rate.
pub(crate) fn replays(context: &Context<'_>, groups: &[&Group<'_>]) -> Vec<LoadNote> {
    let replays = phrases_with_workloads(groups, |group| load::replay(context, group));
    replays.into_iter().map(LoadNote::Replay).collect()
}

/// Returns the notes for a table of the report that has these columns.
pub(crate) fn on_table(
    context: &Context<'_>,
    id: TableId,
    groups: &[&Group<'_>],
    columns: &[Column],
) -> Vec<LoadNote> {
    let has_column = |key: &str| columns.iter().any(|column| column.key == key);
    let mut notes = if !THROUGHPUT_KEYS.into_iter().any(has_column) {
        Vec::new()
    } else if has_column("system") {
        on_labelled_throughput(context, groups)
    } else {
        on_throughput(context, groups)
    };
    let has_latency = match id {
        // Its times are the staleness of followers.
        TableId::Consistency => false,
        // The paper's version omits the latencies under a CPU limit. The report's has their ratios.
        TableId::Replicas | TableId::Settings => has_column("p99_ratio"),
        // Its rows name the metrics.
        TableId::Versions => true,
        _ => columns.iter().any(|column| column.unit == "ms"),
    };
    if has_latency {
        notes.extend(on_latency(groups));
    }
    notes
}

fn offered_rates(
    groups: &[&Group<'_>],
    rate: impl Fn(&Group<'_>) -> Option<String>,
) -> Option<LoadNote> {
    let rates = phrases_with_workloads(groups, rate);
    (!rates.is_empty()).then(|| LoadNote::OfferedRate(join_non_empty(rates, "; ")))
}

/// Returns each phrase once. If there are several workloads, a phrase that does not hold for all
/// groups names its own.
fn phrases_with_workloads(
    groups: &[&Group<'_>],
    phrase: impl Fn(&Group<'_>) -> Option<String>,
) -> Vec<String> {
    let mut phrases = Vec::new();
    let all_workloads = distinct(groups.iter().map(|group| &group.config().workload));
    for same_phrase in grouped_by(groups, |group| phrase(group)) {
        let Some(mut text) = phrase(same_phrase[0]) else {
            continue;
        };
        if all_workloads.len() > 1 && same_phrase.len() < groups.len() {
            let workloads = distinct(same_phrase.iter().map(|group| &group.config().workload));
            text += &format!(" in {}", listed(workloads, "and"));
        }
        phrases.push(text);
    }
    phrases
}

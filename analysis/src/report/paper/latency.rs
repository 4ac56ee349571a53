//! The paper's sentences and table on response times.

use telegraft_formats::settings::Setting;

use super::workloads::chat_first;
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::input::run::{P50, P90, P99};
use crate::report::context::Context;
use crate::report::document::{Cell, Column, OutputKind, Table, TableId};
use crate::report::sections::results::latency::{generator_delay, latency_sentence};
use crate::report::sections::results::versions::Versions;
use crate::report::sections::results::{self, delivery, floor};
use crate::report::wording::cells;
use crate::report::wording::notes;
use crate::report::wording::phrases::mix;

const CAPTION: &str = "Response time percentiles, pooled over all trials.";

const COLUMNS: [Column; 5] = [
    Column::text("workload", "workload"),
    Column::text("op", "operation"),
    Column::text("replicas", "replicas"),
    Column::text("rtt", "added RTT"),
    Column::number("ops_per_s", "rate", "ops/s"),
];

/// Returns the main open loops without faults, or else the first main configuration. The first is
/// most like a chat.
pub(super) fn main_groups<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let mut groups = context.main_groups();
    groups.retain(|group| !group.included_runs.is_empty());
    chat_first(context, results::latency::open_loops_or_first(groups))
}

/// Returns the main open loop of the workload `chat`, which is the assignment's own.
pub(super) fn chat<'c, 'a>(context: &'c Context<'a>) -> Option<&'c Group<'a>> {
    let mut groups = main_groups(context).into_iter();
    groups.find(|group| group.is_open() && group.config().workload == "chat")
}

/// Returns what must follow the [`sentence`] on a load where no table is near.
pub(super) fn notes(group: &Group<'_>) -> Vec<String> {
    notes::sentences(OutputKind::Finding, &[Metric::P99], &[group])
}

/// Gives the response times of a load.
pub(super) fn sentence(context: &Context<'_>, group: &Group<'_>) -> Option<String> {
    let mut label = vec![group.config().workload.clone(), mix(context, group)];
    label.dedup();
    latency_sentence(context, group, &label.join(", "))
}

/// Returns the configurations that the sentence on delivery latency rests on.
pub(super) fn delivery_groups<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    results::latency::main_group(context)
        .map_or_default(|main| delivery::groups(context, main.directory()))
}

/// Returns the notes that follow sentences on the latencies of `groups`, beside their table.
pub(super) fn answer_notes(groups: &[&Group<'_>]) -> Option<String> {
    let notes = notes::sentences(OutputKind::Answer, &[Metric::P99], groups);
    (!notes.is_empty()).then(|| notes.join(" "))
}

/// Returns the [`answer_notes`] for the headline of two versions, if that compares latencies.
pub(super) fn note_on_versions_headline(versions: &Versions<'_, '_>) -> Option<String> {
    let first = *versions.groups().first()?;
    answer_notes(&[first]).filter(|_| first.is_open())
}

/// Has a row for each operation of each load. A user's program has no table of lower bounds, so
/// its runs with an added RTT follow here.
pub(super) fn table(context: &Context<'_>) -> Table {
    let mut groups = main_groups(context);
    let delayed = floor::by_round_trip(context);
    groups.retain(|group| !delayed.contains(group));
    groups.extend(&delayed);
    let percentiles = context.data.percentiles_or(&[P50, P90, P99]);
    let columns = [COLUMNS.to_vec(), cells::percentile_columns(&percentiles)].concat();
    let mut table = context.table(TableId::Latency, CAPTION, &groups, &columns);
    table.caveats.extend(generator_delay(&groups));
    for group in groups {
        for op in group.operations() {
            let mut row = vec![
                cells::workload(group),
                Cell::text(op),
                Cell::text(group.config().replicas.to_string()),
                Cell::with_numbers(Setting::Rtt.amount(group.config())),
                Cell::number(group.ok_per_s(op)),
            ];
            row.extend(cells::percentiles(group, op, &percentiles));
            table.row(row);
        }
    }
    table
        .explain_marked_percentiles()
        .without_columns(|column, _| column.key == "rtt" && delayed.is_empty())
}

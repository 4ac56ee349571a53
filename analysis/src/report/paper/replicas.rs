//! What each step to more replicas costs.

use telegraft_formats::settings::Setting;

use crate::groups::differences::differ_only_in_replicas;
use crate::groups::group::{Group, main_op};
use crate::groups::metric::Metric;
use crate::groups::pairing::difference_despite_quorum;
use crate::input::run::{P50, P99};
use crate::lists::grouped_by;
use crate::number::Number;
use crate::prose::text_if;
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Table, TableId, explanations};
use crate::report::sections::results::replica_costs::change_text;
use crate::report::sections::results::replicas::{
    comparisons_across_loads, curves, lost_quorum_note, sizes_of, withheld_without_quorum,
};
use crate::report::sections::results::sharing::leader_cpu_us_per_op;
use crate::report::wording::cells;
use crate::report::wording::phrases::{self, share_of_sends};

const CAPTION: &str = "*Ratio*: throughput relative to the row above. *Change*: throughput compared \
    with the smallest cluster. Both come from paired trials.";

/// Each follows the caption if its column has a value.
const COLUMN_CAPTIONS: [(&str, &str); 2] = [
    (
        "messages_per_op",
        " *Messages*: Raft messages of all replicas per operation; a dash means that they were not counted.",
    ),
    (
        "leader_cpu_us",
        " *Leader*: the leader's CPU time per operation.",
    ),
];

const CPU_LIMIT_CAPTION: &str = " Latency is omitted under a CPU limit.";

const COLUMNS: [Column; 13] = [
    Column::text("workload", "workload"),
    Column::text("settings", "settings"),
    Column::text("cpus", "CPU limit"),
    Column::text("replicas", "replicas"),
    Column::number("clients", "clients", ""),
    Column::number("ops_per_s", "throughput", "ops/s"),
    Column::number("ops_per_s_ratio", "ratio", ""),
    Column::confidence_interval("ops_per_s_ratio_95", ""),
    Column::text("change", "change (95 % CI)"),
    Column::P50,
    Column::P99,
    Column::number("leader_cpu_us", "leader", "µs"),
    Column::number("messages_per_op", "messages", ""),
];

/// Returns the clusters of each size under a write-heavy load, and under a read-heavy one.
fn write_and_read_curves<'c, 'a>(context: &'c Context<'a>) -> Vec<Vec<&'c Group<'a>>> {
    let mut curves = context.curves_of(Setting::Replicas);
    curves.retain(|curve| !curve[0].is_open() && !context.has_own_section(curve[0]));
    curves.sort_by_key(|curve| curve[0].directory());
    let by_mix = grouped_by(curves, |curve| share_of_sends(context, curve[0]) < 0.5);
    by_mix
        .into_iter()
        .map(|mut curves| curves.remove(0))
        .collect()
}

/// Returns the throughput relative to `base`: the ratio, its CI, and both as a change in percent.
fn compared(group: &Group<'_>, base: Option<&Group<'_>>) -> [Cell; 3] {
    let Some(base) = base else {
        return [Cell::Unknown, Cell::Unknown, Cell::Unknown];
    };
    let comparison = difference_despite_quorum(group, base, main_op(group), Metric::OkPerS);
    let [ratio, interval] = cells::ratio(comparison, Number::sig3);
    let percent = change_text(comparison);
    [ratio, interval, percent].map(|cell| withheld_without_quorum(cell, group, base))
}

/// Compares each cluster size with the next smaller one. Open loops are left out, because their
/// throughput is the offered rate.
pub(super) fn table(context: &Context<'_>) -> Table {
    let mut groups = curves(context).concat();
    let write_and_read_groups = write_and_read_curves(context).concat();
    groups.retain(|group| !group.is_open() && !write_and_read_groups.contains(group));
    groups.extend(write_and_read_groups);
    // If the main result is inconclusive, the text cites other loads, so they need rows too.
    let main_curves = curves(context).into_iter();
    for comparison in main_curves.flat_map(|curve| comparisons_across_loads(context, &curve)) {
        let small = comparison.small;
        if !groups.contains(&small) {
            groups.extend(sizes_of(context, small).unwrap_or_default());
        }
    }
    if context.is_sweep() {
        groups = context.curves_of(Setting::Replicas).concat();
        groups.retain(|group| !group.is_open());
    }
    let has_cpu_limits = groups.iter().any(|group| group.config().cpus().is_some());
    let mut table = context.table(TableId::Replicas, "", &groups, &COLUMNS);
    table.notes.extend(lost_quorum_note(&groups));
    table.facts.retain(|row| !row.has_cpu_limit);
    for (nth, group) in groups.iter().enumerate() {
        let config = group.config();
        let op = main_op(group);
        let smaller = groups[..nth]
            .last()
            .filter(|smaller| differ_only_in_replicas(group, smaller));
        let [ratio, interval, _] = compared(group, smaller.copied());
        let smallest = groups[..nth]
            .iter()
            .find(|other| differ_only_in_replicas(group, other));
        let [_, _, total] = compared(group, smallest.copied());
        let [messages, _] = cells::measurement(&group.measure(op, Metric::MessagesPerOp));
        let [rate, _] = cells::estimate(group.throughput(op));
        let settings = phrases::settings(context, group, &[Setting::Clients, Setting::Cpus]);
        let is_unlimited = config.cpus().is_none();
        table.row(vec![
            cells::workload(group),
            Cell::with_numbers(settings.join(", "))
                .only_if(context.is_sweep() && !settings.is_empty()),
            Cell::with_numbers(Setting::Cpus.amount(config)).only_if(has_cpu_limits),
            Cell::text(config.replicas.to_string()),
            Cell::count(config.clients as u64),
            rate,
            ratio.with_doubts(cells::doubts(smaller.copied().as_slice())),
            interval,
            total.with_doubts(cells::doubts(smallest.copied().as_slice())),
            cells::latency(cells::response(group, op, P50)).only_if(is_unlimited),
            cells::percentile(group, op, P99).only_if(is_unlimited),
            Cell::number(leader_cpu_us_per_op(group)),
            messages,
        ]);
    }
    // A sweep's paper has its latencies in the table of results.
    let omits_latency = has_cpu_limits && !context.is_sweep();
    let caption = CAPTION.to_owned()
        + &explanations(&COLUMN_CAPTIONS, &COLUMNS, &table.rows)
        + &text_if(omits_latency, CPU_LIMIT_CAPTION);
    table.prepend_caption(&caption);
    table
}

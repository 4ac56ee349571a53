//! The throughput table, and the findings on throughput.

use super::transports;
use crate::groups::group::{Group, ceiling, main_op};
use crate::groups::metric::Metric;
use crate::groups::pairing::{Difference, difference};
use crate::input::op::{ALL, Op};
use crate::prose::{listed, text_if};
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Table, TableId};
use crate::report::wording::audit::Audit;
use crate::report::wording::cells::{self, estimate, rounded};
use crate::report::wording::phrases::{
    self, PER_SECOND, ended_comparison, ended_with_load, mix, share_of_sends,
};

/// The maximum number of workloads in one sentence.
const MAX_WORKLOADS: usize = 2;

const CAPTION: &str = "Successful operations per second, pooled over trials.";

const CEILING_CAPTION: &str = " *Of ceiling*: throughput relative to Telegraft's server \
without consensus, under the same load. Open loops have a given rate, and so no ceiling.";

const COLUMNS: [Column; 12] = [
    Column::text("workload", "workload"),
    Column::text("op", "op"),
    Column::text("system", "system"),
    // Programs and write-ups find the throughput under both keys.
    Column::number("pooled_per_s", "throughput", "ops/s").data_only(),
    Column::number("typical_per_s", "throughput", "ops/s"),
    Column::confidence_interval("typical_95_per_s", "ops/s"),
    Column::interval("trials_per_s", "min–max", "ops/s").page_only(),
    Column::number("of_null", "of ceiling", ""),
    Column::confidence_interval("of_null_95", ""),
    Column::text("trials", "trials"),
    Column::text("audit", "audit").page_only(),
    Column::text("of_null_from", "of ceiling, computed from").page_only(),
];

/// Throughput by workload, operation and system.
pub(crate) fn throughput(context: &Context<'_>) -> Table {
    let has_ceiling = |group| ceiling(group, &context.groups).is_some();
    let caption =
        CAPTION.to_owned() + &text_if(context.groups.iter().any(has_ceiling), CEILING_CAPTION);
    let mut table = context.table(TableId::Throughput, &caption, &context.all(), &COLUMNS);
    for group in &context.groups {
        for op in group.operations() {
            let [rate, interval] = estimate(group.throughput(op));
            let comparison = ratio_to_ceiling(group, op, context);
            let [share, share_interval] = cells::ratio(comparison, cells::rounded_fraction);
            if group.is_open() {
                table.fixed_rate_rows.push(table.rows.len());
            }
            table.row(vec![
                Cell::text(&group.config().workload),
                Cell::text(op),
                cells::system(group),
                rate.clone(),
                rate,
                interval,
                cells::range(&group.ok_per_s_by_trial(op)),
                share.with_doubts(cells::doubts(ceiling(group, &context.groups).as_slice())),
                share_interval,
                cells::trials(group),
                Audit::from_group(group).cell(),
                cells::ratio_basis(comparison),
            ]);
        }
    }
    table.without_empty_columns()
}

/// Returns a group's throughput as a fraction of that of `null` under the same load. `None`
/// for open loops.
pub(crate) fn ratio_to_ceiling(
    group: &Group<'_>,
    op: &Op,
    context: &Context<'_>,
) -> Option<Difference> {
    difference(group, ceiling(group, &context.groups)?, op, Metric::OkPerS)
}

/// Returns the main closed loops that differ from the first one only in their workloads.
fn comparable_closed_loops<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let key = |group: &Group<'_>| {
        let load = phrases::load(context, group, &[]);
        (
            group.config().replicas,
            group.config().system.to_string(),
            load,
        )
    };
    let mut groups = context.main_closed_loops();
    let first = groups.first().map(|group| key(group));
    groups.retain(|group| Some(key(group)) == first);
    groups
}

/// Names the throughput of the main configuration.
pub(crate) fn answer(context: &Context<'_>) -> Option<String> {
    let mut groups = comparable_closed_loops(context);
    let first = *groups.first()?;
    groups.truncate(MAX_WORKLOADS);
    let name = |nth: usize| &groups[nth].config().workload;
    let rate = |group: &Group<'_>| group.throughput(main_op(group)).map(rounded);
    let parts = groups.iter().enumerate().filter_map(|(nth, group)| {
        let unit = if nth == 0 { PER_SECOND } else { "" };
        Some(format!("{}{unit} ({})", rate(group)?, name(nth)))
    });
    let text = format!(
        "{} {}",
        phrases::with_verb(context, first, "handle"),
        listed(parts, "and")
    );
    Some(
        match transports::websocket_twin(context, first).and_then(rate) {
            None => ended_with_load(context, &text, first),
            Some(rate) => format!(
                "{} Over WebSocket, the same number of clients reaches {rate}{PER_SECOND} ({}).",
                ended_with_load(context, &format!("over HTTP, {text}"), first),
                name(0)
            ),
        },
    )
}

/// Returns the part of [`answer`] that is not about a main configuration.
pub(crate) fn websocket_answer(context: &Context<'_>) -> Option<String> {
    let main = *comparable_closed_loops(context).first()?;
    let twin = transports::websocket_twin(context, main)?;
    let text = format!(
        "over WebSocket, {} {}{PER_SECOND} ({})",
        phrases::with_verb(context, main, "handle"),
        rounded(twin.throughput(main_op(twin))?),
        main.config().workload
    );
    Some(ended_with_load(context, &text, main))
}

/// Compares the workload that has the fewest sends with the similar one that has the most.
pub(crate) fn by_workload(context: &Context<'_>) -> Option<String> {
    let mut groups = comparable_closed_loops(context);
    groups.sort_by(|one, other| {
        share_of_sends(context, one).total_cmp(&share_of_sends(context, other))
    });
    let reads = groups.first()?;
    let sends = groups.last()?;
    let [read_mix, send_mix] = [reads, sends].map(|group| mix(context, group));
    if read_mix == send_mix {
        return None;
    }
    let comparison = difference(reads, sends, ALL, Metric::OkPerS)?;
    let text = format!(
        "With {read_mix} instead of {send_mix}, throughput is {}",
        phrases::lower_or_higher(comparison, PER_SECOND, "")
    );
    let load = phrases::cluster_and_load(context, reads, &[]);
    // The workloads may differ in more than their mix.
    let names = [reads, sends].map(|group| group.config().workload.as_str());
    Some(ended_comparison(
        &text,
        &[names.join(" vs "), load],
        &[comparison],
    ))
}

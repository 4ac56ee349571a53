//! Throughput.

use crate::groups::group::{Group, ceiling};
use crate::groups::metric::Metric;
use crate::groups::pairing::{Difference, difference};
use crate::input::op::Op;
use crate::report::audit::Audit;
use crate::report::cells::{self, estimate, estimate_text};
use crate::report::context::Context;
use crate::report::phrases::several;
use crate::report::table::{Cell, Column, Table};
use crate::report::text::Text;
use crate::report::trials;

const CAPTION: &str = "\
All successful operations divided by all measured time. *Of ceiling*: the share of what the same server \
handles under that load without consensus. Open loops have a given rate and so no ceiling.";

const COLUMNS: [Column; 11] = [
    Column::text("workload", "workload"),
    Column::text("op", "op"),
    Column::text("system", "system"),
    Column::number("typical_per_s", "throughput", "ops/s").also("pooled_per_s"),
    Column::interval("typical_95_per_s", "95 % interval", "ops/s"),
    Column::interval("trials_per_s", "least–greatest", "ops/s").page_only(),
    Column::number("of_null", "of ceiling", ""),
    Column::interval("of_null_95", "95 % interval", ""),
    Column::text("trials", "trials"),
    Column::text("audit", "audit").page_only(),
    Column::text("of_null_from", "of ceiling from").page_only(),
];

/// Throughput by workload, operation and system.
pub(crate) fn throughput(context: &Context<'_>) -> Table {
    let mut table = context.table("throughput", CAPTION, &context.all(), &COLUMNS);
    for group in &context.groups {
        for op in group.operations() {
            let [rate, interval] = estimate(group.throughput(op));
            let found = share_of_ceiling(group, op, context);
            let share = found.map(|it| cells::share_with_ends(it.ratio));
            let ends = share.and_then(|(_, ends)| ends);
            table.row(vec![
                Cell::text(&group.any().workload),
                Cell::text(op),
                cells::system(group),
                rate,
                interval,
                cells::range(&group.ok_per_s_by_trial(op)),
                share.map_or(Cell::Unknown, |(share, _)| Cell::Number(share)),
                ends.map_or(Cell::Unknown, |[low, high]| Cell::Interval(low, high)),
                cells::trials(group),
                Audit::of(group).cell(),
                cells::own_figures(found),
            ]);
        }
    }
    table.notes = context.left_out();
    table.without_empty_columns()
}

/// Returns a group's throughput as a fraction of that of the baseline under the same load. `None`
/// for open loops.
pub(crate) fn share_of_ceiling(
    group: &Group<'_>,
    op: &Op,
    context: &Context<'_>,
) -> Option<Difference> {
    difference(group, ceiling(group, &context.groups)?, op, Metric::OkPerS)
}

/// Follows a share of the ceiling that is not the quotient of its rows: ` (9,600 against 20,000 in 5 shared trials)`.
pub(crate) fn own_figures(share: Difference) -> String {
    if share.has_own_figures {
        format!(" ({})", cells::figures(share))
    } else {
        String::new()
    }
}

/// Compares the throughput of each workload's usual cluster with the ceiling.
pub(crate) fn findings(context: &Context<'_>) -> Vec<Text> {
    let usual = context.usual_groups();
    let closed = usual.into_iter().filter(|group| !group.is_open());
    closed.filter_map(|group| finding(group, context)).collect()
}

fn finding(group: &Group<'_>, context: &Context<'_>) -> Option<Text> {
    let op = *group.operations().last()?;
    let found = share_of_ceiling(group, op, context);
    let own = found.map(own_figures).unwrap_or_default();
    let share = match found.map(|it| cells::share_with_ends(it.ratio)) {
        Some((share, Some([low, high]))) => format!(", {share} [{low}, {high}] of the ceiling"),
        Some((share, None)) => format!(", {share} of the ceiling"),
        None => String::new(),
    };
    Some(Text::plain(format!(
        "{}: {} handles {} {} a second{share}{own} ({}).",
        group.any().workload,
        group.system(),
        estimate_text(group.throughput(op)?),
        several(op),
        trials::extent(&[group])?,
    )))
}

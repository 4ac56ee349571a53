//! The latency of a typical chat on each number of replicas.

use super::latency::main_groups;
use super::workloads::is_like_chat;
use crate::groups::group::Group;
use crate::groups::metric::Metric;
use crate::groups::pairing::difference;
use crate::number::sig3;
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Table, TableId};
use crate::report::sections::results::replica_costs::change_text;
use crate::report::sections::results::replicas::{curves, effect, sizes_of};
use crate::report::wording::captions::kind_of_trials;
use crate::report::wording::cells;
use crate::report::wording::phrases::share_of_sends;

const COLUMNS: [Column; 7] = [
    Column::text("workload", "workload"),
    Column::text("op", "operation"),
    Column::text("replicas", "replicas"),
    Column::number("ops_per_s", "rate", "ops/s"),
    Column::P50,
    Column::text("change", "change (95 % CI)"),
    Column::P99,
];

/// Returns the clusters of each size under an open loop with many more reads than sends. Returns
/// `None` if the main answer on replicas is about these clusters already, or if they are a part of
/// a sweep, which has its own table of results.
pub(super) fn sizes<'c, 'a>(context: &'c Context<'a>) -> Option<Vec<&'c Group<'a>>> {
    let chat = main_groups(context)
        .into_iter()
        .find(|group| group.is_open() && is_like_chat(context, group))?;
    let sizes = sizes_of(context, chat)?;
    if context.is_sweep() || curves(context).contains(&sizes) {
        return None;
    }
    Some(sizes)
}

/// Introduces the workload, and compares the largest cluster with the smallest.
pub(super) fn answer(context: &Context<'_>, sizes: &[&Group<'_>]) -> Option<String> {
    let effect = effect(context, sizes)?.text();
    let workload = &sizes[0].config().workload;
    let percent = sig3(share_of_sends(context, sizes[0]) * 100.0);
    Some(format!(
        "The workload {workload} is like a typical chat: sends are a small part of its operations ({percent} %). {effect}"
    ))
}

/// Has a row for each operation and cluster size.
pub(super) fn table(context: &Context<'_>, sizes: &[&Group<'_>]) -> Table {
    let caption = format!(
        "Response time percentiles, pooled over all trials. *Change*: p50 compared with the \
         smallest cluster, from {}.",
        kind_of_trials(sizes)
    );
    let mut table = context.table(TableId::ReplicasLatency, &caption, sizes, &COLUMNS);
    let smallest = sizes[0];
    for op in smallest.operations() {
        for &group in sizes {
            let comparison = difference(group, smallest, op, Metric::P50);
            let p50_change = change_text(comparison).only_if(group != smallest);
            let [p50, p99] = cells::p50_and_p99(group, op);
            table.row(vec![
                cells::workload(group),
                Cell::text(op),
                Cell::text(group.config().replicas.to_string()),
                Cell::number(group.ok_per_s(op)),
                p50,
                p50_change.with_doubts(cells::doubts(&[smallest])),
                p99,
            ]);
        }
    }
    table.explain_marked_percentiles()
}

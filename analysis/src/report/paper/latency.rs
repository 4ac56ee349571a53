//! The response times that users of a chat would see.

use crate::groups::group::Group;
use crate::number::sig3;
use crate::report::cells;
use crate::report::context::{Context, of_first_directory};
use crate::report::phrases::whole;
use crate::report::table::{Cell, Column, Table};

const CAPTION: &str = "Percentiles of the response time, over all trials together.";

const COLUMNS: [Column; 7] = [
    Column::text("workload", "workload"),
    Column::text("op", "operation"),
    Column::text("replicas", "replicas"),
    Column::number("ops_per_s", "rate", "ops/s"),
    Column::number("p50_ms", "p50", "ms"),
    Column::number("p90_ms", "p90", "ms"),
    Column::number("p99_ms", "p99", "ms"),
];

/// Returns the usual open loops without faults, or else the first usual configuration. The report's answer is on the first.
pub(super) fn loads<'c, 'a>(context: &'c Context<'a>) -> Vec<&'c Group<'a>> {
    let mut usual = of_first_directory(context.usual_groups(), |it| it.directory());
    let is_calm = |it: &&Group<'_>| it.is_open() && !it.runs.iter().any(|run| run.has_faults());
    if usual.iter().any(is_calm) {
        usual.retain(is_calm);
    } else {
        usual.truncate(1);
    }
    usual
}

/// Returns a sentence on each load after the first.
pub(super) fn further(context: &Context<'_>) -> Vec<String> {
    let sentence = |group: &Group<'_>| {
        let at = |per_mille| cells::response_ms(group, whole(group), per_mille).map(sig3);
        let (half, most) = (at(500)?, at(990)?);
        Some(format!(
            "In the workload {}, half of all operations take at most {half} ms, and 99 % at most {most} ms.",
            group.any().workload
        ))
    };
    loads(context)
        .into_iter()
        .skip(1)
        .filter_map(sentence)
        .collect()
}

/// Has a row for each operation of each load.
pub(super) fn table(context: &Context<'_>) -> Table {
    let groups = loads(context);
    let mut table = context.table("latency", CAPTION, &groups, &COLUMNS);
    for group in groups {
        for op in group.operations() {
            let pooled = group.latencies(op, "");
            let mut row = vec![
                Cell::text(&group.any().workload),
                Cell::text(op),
                Cell::text(group.any().replicas.to_string()),
                Cell::number(group.ok_per_s(op)),
            ];
            row.extend([500, 900, 990].map(|it| cells::pooled(pooled.as_deref(), it)));
            table.row(row);
        }
    }
    table
}

//! The table of the generators that shared the load of a job on hosts.

use telegraft_formats::results::{GeneratorRow, LatencyUs};

use crate::input::run::ascending;
use crate::lists::grouped_by;
use crate::report::context::Context;
use crate::report::document::{Cell, Column, Table, TableId};
use crate::report::wording::cells::{latency, ms};
use crate::stats;

const CAPTION: &str = "\
Results per load generator; the other tables merge them. Percentiles are medians over trials. \
*Max start skew*: the most by which a generator's start may differ from the first one's.";

const COLUMNS: [Column; 7] = [
    Column::text("workload", "workload"),
    Column::text("system", "system"),
    Column::text("generator", "generator"),
    Column::number("ok_per_s", "throughput", "ops/s"),
    Column::P50,
    Column::P99,
    Column::number("start_uncertainty_ms", "max start skew", "ms"),
];

/// A row for each generator of each configuration.
pub(super) fn table(context: &Context<'_>) -> Table {
    let groups = context.select(|group| {
        group
            .included_runs
            .iter()
            .any(|run| !run.generators.is_empty())
    });
    let mut table = context.table(TableId::Generators, CAPTION, &groups, &COLUMNS);
    for group in groups {
        let rows = group.included_runs.iter().flat_map(|run| &run.generators);
        for trials in grouped_by(rows, |row| &row.generator) {
            let completed =
                |trial: &&GeneratorRow| (trial.ok_per_s * trial.duration_s, trial.duration_s);
            let throughput = stats::rate(&trials.iter().map(completed).collect::<Vec<_>>());
            let uncertainty_us = trials.iter().map(|trial| trial.start_uncertainty_us).max();
            let values = [
                Cell::text(&trials[0].generator),
                Cell::number(throughput.map(|rate| rate.value)),
                median(&trials, |trial| trial.response_p50_us),
                median(&trials, |trial| trial.response_p99_us),
                Cell::number(uncertainty_us.filter(|us| *us > 0).map(ms)),
            ];
            table.group_row(group, values);
        }
    }
    table
}

/// Of an even number of trials, takes the slower of the middle two.
fn median(trials: &[&GeneratorRow], percentile: fn(&GeneratorRow) -> LatencyUs) -> Cell {
    let all = ascending(trials.iter().map(|trial| percentile(trial)));
    latency(all.get(all.len() / 2).copied().unwrap_or_default())
}

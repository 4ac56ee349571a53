//! The probes of a search for the highest rate.

use std::collections::BTreeSet;

use telegraft_formats::results::{Percentile, ProbeRow};

use crate::groups::group::pooled;
use crate::input::op::ALL;
use crate::input::run::Run;
use crate::number::{Number, all_digits};
use crate::report::document::{Cell, Column, MARK, Table};
use crate::report::wording::cells;
use crate::report::wording::context::Context;

const CAPTION: &str = "\
Each probe offers one rate and measures the response times of all operations together. An \
invalid probe says nothing about the cluster: it missed the service level, but the generator \
could not keep up either.";

const COLUMNS: [Column; 3] = [
    Column::text("directory", "directory").page_only(),
    Column::number("offered_per_s", "offered", "ops/s"),
    Column::number("achieved_per_s", "achieved", "ops/s"),
];

/// The percentiles in the row of a probe, in thousandths.
const RECORDED: [u64; 3] = [500, 990, 999];

/// Names the highest rate that met the service level, in the first directory that has one.
pub(crate) fn answer(context: &Context<'_>) -> Option<String> {
    let rate = context.data.sources.iter().find_map(|source| {
        let met = source.probes.iter().filter(|it| it.valid && it.meets);
        met.map(|probe| probe.rate_per_s).reduce(f64::max)
    })?;
    Some(format!(
        "The service level was met at up to {} operations a second.",
        all_digits(rate)
    ))
}

/// All probes, by rate.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let groups = context.select(|group| !context.source(group).probes.is_empty());
    let mut shown = BTreeSet::from(RECORDED.map(Percentile::per_mille));
    shown.extend(&context.data.percentiles);
    let workloads = groups.iter().filter_map(|it| context.workload(it));
    for slo in workloads.flat_map(|it| it.slo.values()) {
        shown.extend(slo.response_p90.map(|_| Percentile::per_mille(900)));
        shown.extend(slo.response_p95.map(|_| Percentile::per_mille(950)));
    }
    let mut columns = COLUMNS.to_vec();
    columns.extend(shown.iter().map(|at| Column::percentile("", *at)));
    columns.push(Column::text("meets_slo", "meets SLO"));
    columns.push(Column::text("why", "why not"));
    let mut table = context.table("find-max", CAPTION, &groups, &columns);
    for (directory, source) in context.data.sources.iter().enumerate() {
        let mut probes: Vec<_> = source.probes.iter().collect();
        probes.sort_by(|a, b| a.rate_per_s.total_cmp(&b.rate_per_s));
        for probe in probes {
            let mut row = vec![
                match context.data.sources.len() {
                    1 => Cell::Unknown,
                    _ => Cell::text(&source.name),
                },
                Cell::Number(Number::setting(probe.rate_per_s)),
                Cell::number(Some(probe.achieved_per_s)),
            ];
            row.extend(
                shown
                    .iter()
                    .map(|at| latency(context, directory, probe, *at)),
            );
            row.extend([
                Cell::text(match (probe.valid, probe.meets) {
                    (false, _) => format!("{MARK} not valid"),
                    (true, true) => "yes".to_owned(),
                    (true, false) => "no".to_owned(),
                }),
                Cell::text(&probe.why),
            ]);
            table.row(row);
        }
    }
    table.without_empty_columns()
}

/// Returns a percentile from the row of a probe, or else from its run. A rate may have several runs.
fn latency(context: &Context<'_>, directory: usize, probe: &ProbeRow, at: Percentile) -> Cell {
    let own = [probe.p50_us, probe.p99_us, probe.p999_us];
    if let Some(nth) = RECORDED
        .iter()
        .position(|it| at == Percentile::per_mille(*it))
    {
        return cells::latency(own[nth]);
    }
    let is_probe = |run: &&Run| {
        run.source == directory
            && run.row(ALL).is_some_and(|it| {
                it.target_rate_per_s == Some(probe.rate_per_s)
                    && [it.response_p50_us, it.response_p99_us, it.response_p999_us] == own
            })
    };
    let run = context.data.runs.iter().find(is_probe);
    pooled(run.as_slice(), ALL, "").map_or(Cell::Unknown, |it| cells::latency(it.at(at)))
}

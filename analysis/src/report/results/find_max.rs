//! The probes of a search for the highest rate.

use crate::number::{Number, plain};
use crate::report::cells;
use crate::report::context::Context;
use crate::report::table::{Cell, Column, MARK, Table};

const CAPTION: &str = "\
Each probe offers one rate and measures the response times of all operations together. An \
invalid probe says nothing about the cluster: it missed the service level, but the generator \
could not keep up either.";

const COLUMNS: [Column; 8] = [
    Column::text("directory", "directory").page_only(),
    Column::number("offered_per_s", "offered", "ops/s"),
    Column::number("achieved_per_s", "achieved", "ops/s"),
    Column::number("p50_ms", "p50", "ms"),
    Column::number("p99_ms", "p99", "ms"),
    Column::number("p999_ms", "p99.9", "ms"),
    Column::text("meets_slo", "meets SLO"),
    Column::text("why", "why not"),
];

/// Names the highest rate that met the service level, in the first directory that has one.
pub(crate) fn answer(context: &Context<'_>) -> Option<String> {
    let rate = context.data.sources.iter().find_map(|source| {
        let met = source.probes.iter().filter(|it| it.valid && it.meets);
        met.map(|probe| probe.rate_per_s).reduce(f64::max)
    })?;
    Some(format!(
        "The service level was met at up to {} operations a second.",
        plain(rate)
    ))
}

/// All probes, by rate.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let mut groups = context.all();
    groups.retain(|group| !context.source(group).probes.is_empty());
    let mut table = context.table("find-max", CAPTION, &groups, &COLUMNS);
    for source in &context.data.sources {
        let mut probes: Vec<_> = source.probes.iter().collect();
        probes.sort_by(|a, b| a.rate_per_s.total_cmp(&b.rate_per_s));
        for probe in probes {
            table.row(vec![
                match context.data.sources.len() {
                    1 => Cell::Unknown,
                    _ => Cell::text(&source.name),
                },
                Cell::Number(Number::setting(probe.rate_per_s)),
                Cell::number(Some(probe.achieved_per_s)),
                cells::latency(probe.p50_us),
                cells::latency(probe.p99_us),
                cells::latency(probe.p999_us),
                Cell::text(match (probe.valid, probe.meets) {
                    (false, _) => format!("{MARK} not valid"),
                    (true, true) => "yes".to_owned(),
                    (true, false) => "no".to_owned(),
                }),
                Cell::text(&probe.why),
            ]);
        }
    }
    table.without_empty_columns()
}

//! The probes of `find-max`.

use std::collections::BTreeSet;
use std::time::Duration;

use telegraft_formats::results::searches;
use telegraft_formats::results::{LatencyUs, Percentile, ProbeRow};
use telegraft_formats::workload::Slo;

use super::capacity::named_capacities;
use crate::groups::group::pooled;
use crate::groups::metric::Metric;
use crate::groups::search::Capacity;
use crate::input::op::{ALL, Op};
use crate::input::run::{P50, P99, P999};
use crate::number::Number;
use crate::plots::search;
use crate::prose::{join_non_empty, text_if};
use crate::report::context::Context;
use crate::report::document::{
    Cell, Column, Doubt, Figure, Flag, OutputKind, Table, TableId, Text,
};
use crate::report::wording::cells::{self, heading, latency_in_plot, numbered};
use crate::report::wording::load::search_note;
use crate::report::wording::notes;

const CAPTION: &str = "\
Each probe offers one rate; percentiles cover all operations. An invalid probe is inconclusive: it missed the SLO, but the \
load generator could not keep up either.";

const COLUMNS: [Column; 3] = [
    Column::text("directory", "directory").page_only(),
    Column::number("offered_per_s", "offered", "ops/s"),
    Column::number("achieved_per_s", "achieved", "ops/s"),
];

/// The percentiles in the row of a probe.
const RECORDED: [Percentile; 3] = [
    Percentile::per_mille(P50),
    Percentile::per_mille(P99),
    Percentile::per_mille(P999),
];

/// Returns a percentile from the row of a probe, or else from its run.
fn latency(
    capacity: &Capacity<'_>,
    probe: &ProbeRow,
    op: &Op,
    percentile: Percentile,
) -> LatencyUs {
    let recorded = [probe.p50_us, probe.p99_us, probe.p999_us];
    if op == ALL
        && let Some(at) = RECORDED.iter().position(|known| *known == percentile)
    {
        return recorded[at];
    }
    match pooled(capacity.run(probe).as_slice(), op, "") {
        Some(latencies) => latencies.at(percentile),
        None => LatencyUs::None,
    }
}

/// Returns a percentile of all operations, with a mark if the probe had too few samples for it.
fn latency_cell(capacity: &Capacity<'_>, probe: &ProbeRow, percentile: Percentile) -> Cell {
    let samples = pooled(capacity.run(probe).as_slice(), ALL, "");
    let has_few_samples = samples.is_some_and(|samples| samples.has_few_samples(percentile));
    match cells::latency(latency(capacity, probe, ALL, percentile)) {
        Cell::Number(number) if has_few_samples => Cell::Sparse(number),
        cell => cell,
    }
}

fn doubts(context: &Context<'_>, capacity: &Capacity<'_>, probe: &ProbeRow) -> Vec<Doubt> {
    let run = capacity.run(probe);
    run.map_or_default(|run| context.doubts_of_run(run))
}

/// One latency limit of an SLO.
struct LatencyLimit {
    op: Op,
    percentile: Percentile,
    limit: Duration,
}

impl LatencyLimit {
    /// Returns a probe's latency as a percentage of the limit.
    fn percent_used(&self, capacity: &Capacity<'_>, probe: &ProbeRow) -> u128 {
        match latency(capacity, probe, &self.op, self.percentile) {
            LatencyUs::Known(us) => u128::from(us) * 100 / self.limit.as_micros().max(1),
            LatencyUs::BeyondTimeout => u128::MAX,
            LatencyUs::None => 0,
        }
    }
}

/// Returns the limit that the most probes missed, or else the one that a probe came closest to.
fn deciding_limit(capacity: &Capacity<'_>) -> Option<LatencyLimit> {
    let mut limits = Vec::new();
    for (op, slo) in capacity
        .source
        .workloads
        .iter()
        .flat_map(|workload| &workload.slo)
    {
        for (percentile, limit) in slo.limits() {
            limits.push(LatencyLimit {
                op: Op::from(op.as_str()),
                percentile: percentile.into(),
                limit,
            });
        }
    }
    limits.into_iter().max_by_key(|limit| {
        let percents = capacity
            .source
            .probes
            .iter()
            .map(|probe| limit.percent_used(capacity, probe));
        let misses = percents.clone().filter(|percent| *percent >= 100).count();
        (misses, percents.max())
    })
}

/// Plots the probes of each directory.
pub(crate) fn figures(context: &Context<'_>) -> Vec<Figure> {
    named_capacities(context)
        .iter()
        .enumerate()
        .map(|(nth, (name, capacity))| figure(context, nth, name, capacity))
        .collect()
}

fn figure(context: &Context<'_>, nth: usize, name: &str, capacity: &Capacity<'_>) -> Figure {
    let slo = deciding_limit(capacity);
    let op = slo.as_ref().map_or(ALL, |slo| &slo.op);
    let percentile: Percentile = slo.as_ref().map_or(P99.into(), |slo| slo.percentile);
    let point = |probe: &ProbeRow| search::Point {
        offered_per_s: probe.rate_per_s,
        latency: latency_in_plot(latency(capacity, probe, op, percentile)),
        meets: if probe.valid { Some(probe.meets) } else { None },
        is_marked: !doubts(context, capacity, probe).is_empty(),
    };
    let operations = if op == ALL {
        "all operations"
    } else {
        op.as_str()
    };
    let highest_passing_per_s = capacity.rate_per_s().filter(|rate| *rate > 0.0);
    let mut all_doubts = Vec::new();
    if highest_passing_per_s.is_some() {
        all_doubts = cells::doubts_on("the highest rate", capacity.distortions());
    }
    let probes = search::Probes {
        measure: format!("{} of {operations}", percentile.name()),
        limit_ms: slo.as_ref().map(|slo| slo.limit.as_micros() as f64 / 1e3),
        highest_passing_per_s,
        is_rate_marked: !all_doubts.is_empty(),
        points: capacity.source.probes.iter().map(point).collect(),
    };
    let suffix = text_if(!name.is_empty(), format!(": {name}"));
    let heading = heading(
        numbered("offered-load", nth),
        format!("Search for the highest rate{suffix}"),
    );
    let failures = " A probe below the limit still fails if it misses another SLO or does not sustain the offered rate.";
    let groups = context.select(|group| context.source(group).path == capacity.source.path);
    let polls = search_note(context, &groups).unwrap_or_default();
    let caption = join_non_empty(["Each point is one probe.".to_owned(), polls], " ");
    for probe in &capacity.source.probes {
        all_doubts.extend(doubts(context, capacity, probe));
    }
    let plot = search::draw(&heading, &probes);
    let notes = notes::shown(&[Metric::P99], &groups).notes(OutputKind::SectionPlot);
    Figure::from_annotated_plot(plot, &caption, &all_doubts, &notes)
        .with_set_up(context.figure_set_up(&groups))
        .with_note(Text::plain(failures))
}

/// All probes, by rate.
pub(crate) fn table(context: &Context<'_>) -> Table {
    let groups = context.select(|group| context.source(group).is_search());
    let mut percentiles = BTreeSet::from(RECORDED);
    percentiles.extend(&context.data.percentiles);
    let workloads = groups.iter().filter_map(|group| context.workload(group));
    let slos = workloads.flat_map(|workload| workload.slo.values());
    percentiles.extend(
        slos.flat_map(Slo::limits)
            .map(|(percentile, _)| Percentile::from(percentile)),
    );
    let percentiles: Vec<Percentile> = percentiles.into_iter().collect();
    let mut columns = [COLUMNS.to_vec(), cells::percentile_columns(&percentiles)].concat();
    columns.push(Column::text("configuration", "configuration"));
    columns.push(Column::text("search", "estimate"));
    columns.push(Column::text("meets_slo", "meets SLO"));
    columns.push(Column::text("why", "reason"));
    let mut table = context.table(TableId::FindMax, CAPTION, &groups, &columns);
    table
        .notes
        .extend(search_note(context, &groups).map(Text::plain));
    for (name, capacity) in named_capacities(context) {
        let estimates = searches::split(&capacity.source.probes);
        let mut probes: Vec<(usize, &ProbeRow)> = Vec::new();
        for (number, estimate) in (1..).zip(&estimates) {
            probes.extend(estimate.probes.iter().map(|probe| (number, *probe)));
        }
        probes.sort_by(|(_, one), (_, other)| one.rate_per_s.total_cmp(&other.rate_per_s));
        for (estimate, probe) in probes {
            let mut row = vec![
                Cell::text(&capacity.source.name).only_if(context.data.sources.len() > 1),
                Cell::Number(Number::setting(probe.rate_per_s)),
                Cell::number(Some(probe.achieved_per_s))
                    .with_doubts(doubts(context, &capacity, probe)),
            ];
            row.extend(
                percentiles
                    .iter()
                    .map(|percentile| latency_cell(&capacity, probe, *percentile)),
            );
            row.extend([
                Cell::text(&name).only_if(!name.is_empty()),
                Cell::text(format!("{estimate}")).only_if(estimates.len() > 1),
                match (probe.valid, probe.meets) {
                    (false, _) => Cell::text("not valid").marked(Flag::Explained),
                    (true, true) => Cell::text("yes"),
                    (true, false) => Cell::text("no"),
                },
                Cell::with_numbers(&probe.why),
            ]);
            table.row(row);
        }
    }
    table.without_empty_columns()
}

//! Gives an experiment the figures and tables that the paper's questions choose for it, unless an
//! earlier part of the paper has their labels.
//!
//! ⚠ Authors' texts refer to these by labels and file names such as `fig:speed-2`, which must keep
//! their meaning.

use super::PartReport;
use crate::groups::metric::Metric;
use crate::report::document::{Table, TableId};
use crate::report::paper::floats::{Floats, Labels, NamedFigure};
use crate::report::paper::questions::{self, PaperSection};
use crate::report::sections::results::sweep;
use crate::report::wording::cells::numbered;

/// A sweep's table of results has the values of these tables, and gets their labels.
const REPLACED_TABLES: [TableId; 4] = [
    TableId::Summary,
    TableId::Sweep,
    TableId::Throughput,
    TableId::LatencyTypical,
];

/// The table of results also has these columns of the table of replicas.
const REPLACED_COLUMNS: [&str; 3] = ["ops_per_s", "p50_ms", "p99_ms"];

pub(super) fn take_over(floats: &mut Floats, report: &PartReport<'_>, labels: &Labels) {
    let sections = questions::on_measurements(report, true);
    let mut figures: Vec<NamedFigure> = sections
        .iter()
        .flat_map(|section| section.floats.figures.clone())
        .collect();
    if let Some(leading) = leading_figure(report, &sections)
        && !figures.iter().any(|named| named.is_same_plot(&leading))
    {
        figures.push(leading);
    }
    figures.retain(|figure| labels.is_free("fig", &figure.name));
    for figure in figures {
        match floats
            .figures
            .iter()
            .position(|own| own.is_same_plot(&figure))
        {
            Some(at) => floats.figures[at].name = figure.name,
            None => floats.figures.push(figure),
        }
    }
    for section in sections {
        for table in section.floats.tables {
            if labels.is_free("tab", &table.name) {
                add_table(floats, table, report);
            }
        }
        floats.blank_tables.extend(section.floats.blank_tables);
    }
    // Earlier versions made a grid of several sweeps.
    if report.context.is_sweep() {
        floats.replaced_tables.push(TableId::Sweep.into());
    }
}

/// Returns the plot of a sweep's leading metric. It has the next number of that metric's question.
fn leading_figure(report: &PartReport<'_>, sections: &[PaperSection]) -> Option<NamedFigure> {
    let context = &report.context;
    let plot = sweep::figure_name(context).filter(|_| context.is_sweep())?;
    let mut figures = report.document.figures().into_iter();
    let figure = figures.find(|figure| figure.name == plot)?.clone();
    let question = match sweep::groups(context).first()?.leading_metric() {
        Metric::AchievedPerS => "speed",
        Metric::ElectionTime => "elections",
        _ => "latency",
    };
    let taken = sections.iter().flat_map(|section| &section.floats.figures);
    let is_free = |name: &String| taken.clone().all(|named| named.name != *name);
    let name = (0..).map(|nth| numbered(question, nth)).find(is_free)?;
    Some(NamedFigure { name, figure })
}

fn add_table(floats: &mut Floats, table: Table, report: &PartReport<'_>) {
    if floats.tables.iter().any(|own| own.name == table.name) {
        return;
    }
    let table = match table.id().filter(|_| report.context.is_sweep()) {
        Some(id) if REPLACED_TABLES.contains(&id) => {
            floats.replaced_tables.push(table.name);
            return;
        }
        // The question's version of this table has only selected rows.
        Some(id @ TableId::Latency) => report.document.table(id).map_or(table, Table::brief),
        Some(TableId::Replicas) => {
            table.without_columns(|column, _| REPLACED_COLUMNS.contains(&&*column.key))
        }
        _ => table,
    };
    floats.add_table(table);
}

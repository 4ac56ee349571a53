//! Chooses the figures and tables of an experiment. Each is a file of its own, which depends on no
//! other experiment.

use super::PartReport;
use super::repetitions::Stated;
use crate::groups::metric::Metric;
use crate::lists::present;
use crate::report::document::{Block, Figure, Table, TableId};
use crate::report::outline::names::slug;
pub(super) use crate::report::paper::floats::is_timeline;
use crate::report::paper::floats::{Floats, NamedFigure, numbered_figures};
use crate::report::paper::questions::{self, PaperSection};
use crate::report::sections::finding::Suite;
use crate::report::sections::results::{faults, sweep};
use crate::report::sections::{over_time, sweep_figures};
use crate::report::wording::caveats;
use crate::report::wording::cells::numbered;

/// A sweep's table of results has the values of these tables.
const REPLACED_TABLES: [TableId; 4] = [
    TableId::Summary,
    TableId::Sweep,
    TableId::Throughput,
    TableId::LatencyTypical,
];

/// The table of results also has these columns of the table of replicas.
const REPLACED_COLUMNS: [&str; 3] = ["ops_per_s", "p50_ms", "p99_ms"];

/// A figure or a table of an experiment.
pub(super) struct Piece<T> {
    /// Names its file, and begins its label. No other float of its kind in the experiment has it.
    pub(super) stem: String,
    pub(super) float: T,
    /// Whether its line in the subsection is a comment.
    pub(super) is_optional: bool,
}

/// The floats of an experiment, in the order of the subsection's lines.
#[derive(Default)]
pub(super) struct Pieces {
    pub(super) figures: Vec<Piece<Figure>>,
    pub(super) tables: Vec<Piece<Table>>,
}

impl Pieces {
    /// Takes the lead floats of the experiment's report. Those of its `sections` on the paper's
    /// questions are optional.
    pub(super) fn new(
        report: &PartReport<'_>,
        sections: Vec<PaperSection>,
        stated: &Stated,
    ) -> Pieces {
        let mut lead = Floats::new(lead_figures(report), lead_tables(report, stated));
        lead.match_report(report);
        let mut optional = Floats::default();
        for section in sections {
            optional.figures.extend(section.floats.figures);
            let tables = section.floats.tables.into_iter();
            for table in tables.filter_map(|table| beside_results(table, report)) {
                optional.add_table(table);
            }
        }
        let mut pieces = Pieces::default();
        let figures = lead.figures.into_iter().map(|named| named.figure);
        for figure in figures.chain(figures_of_further_settings(report)) {
            pieces.add_figure(figure, false);
        }
        let figures = optional.figures.into_iter().map(|named| named.figure);
        for figure in figures.chain(leading_figure(report)) {
            pieces.add_figure(figure, true);
        }
        for (tables, is_optional) in [(lead.tables, false), (optional.tables, true)] {
            for table in tables {
                pieces.add_table(table, is_optional);
            }
        }
        pieces
    }

    /// Adds a table, unless a piece has one of its name.
    fn add_table(&mut self, table: Table, is_optional: bool) {
        if self.tables.iter().all(|other| other.stem != table.name) {
            self.tables.push(Piece {
                stem: table.name.clone(),
                float: table,
                is_optional,
            });
        }
    }

    /// Adds a plot, unless a piece has it.
    fn add_figure(&mut self, figure: Figure, is_optional: bool) {
        let mut figures = self.figures.iter();
        if figures.any(|other| other.float.name == figure.name) {
            return;
        }
        // The report names a timeline after its run, which changes with each measurement.
        let stem = if is_timeline(&figure) {
            "timeline".to_owned()
        } else {
            slug(&figure.name)
        };
        let stem = (0..)
            .map(|nth| numbered(&stem, nth))
            .find(|stem| self.figures.iter().all(|piece| piece.stem != *stem))
            .expect("only finitely many stems are taken");
        self.figures.push(Piece {
            stem,
            float: figure,
            is_optional,
        });
    }
}

/// Returns the floats that a new paper shows.
pub(super) fn lead<T>(pieces: &[Piece<T>]) -> impl Iterator<Item = &T> {
    let shown = pieces.iter().filter(|piece| !piece.is_optional);
    shown.map(|piece| &piece.float)
}

/// Returns the timelines of the configurations with faults, and the report's other lead plots.
fn lead_figures(report: &PartReport<'_>) -> Vec<NamedFigure> {
    let mut figures = over_time::all_fault_timelines(&report.context);
    let has_timelines = !figures.is_empty();
    for block in &report.document.lead {
        if let Block::Figure(figure) = block
            && !(has_timelines && is_timeline(figure))
        {
            figures.push(figure.clone());
        }
    }
    numbered_figures("lead", figures)
}

/// Returns the plots of each swept setting whose points the plots of the main setting lack.
fn figures_of_further_settings(report: &PartReport<'_>) -> Vec<Figure> {
    let context = &report.context;
    let mut plotted = Vec::new();
    let mut names = Vec::new();
    for varied in context.swept() {
        let points = varied.curves.concat();
        if !plotted.is_empty() && points.iter().any(|point| !plotted.contains(point)) {
            let metrics = [context.groups[points[0]].leading_metric(), Metric::P50];
            names.extend(metrics.map(|metric| sweep_figures::name(metric, varied.setting)));
        }
        plotted.extend(points);
    }
    let figures = report.document.figures().into_iter();
    let chosen = figures.filter(|figure| names.contains(&figure.name));
    chosen.cloned().collect()
}

fn lead_tables(report: &PartReport<'_>, stated: &Stated) -> Vec<Table> {
    let context = &report.context;
    let table = |id| report.document.table(id).map(Table::brief);
    // The probes of a search are no sweep, and some are meant to be overloaded.
    if let Some(capacity) = table(TableId::Capacity) {
        return vec![capacity];
    }
    let mut results = table(TableId::Results)
        .or_else(|| questions::summary_table(report, |load| stated.beyond(load)));
    if let Some(results) = &mut results {
        let groups = sweep::groups(context);
        results.caveats = caveats::sentences(context, &groups);
        results.caveats.extend(caveats::value_notes(&groups));
    }
    let of_suite = Suite::of(context).and_then(|suite| table(suite.table));
    let mut tables = present([results]);
    let ids = [TableId::Saturation, TableId::Effects, TableId::Delivery];
    tables.extend(ids.into_iter().filter_map(table));
    tables.extend(questions::elections_table(&report.document));
    tables.extend(faults::for_paper(context));
    tables.extend(table(TableId::Maintenance));
    tables.extend(of_suite);
    tables
}

/// Returns the plot of a sweep's leading metric.
fn leading_figure(report: &PartReport<'_>) -> Option<Figure> {
    let context = &report.context;
    let plot = sweep::figure_name(context).filter(|_| context.is_sweep())?;
    let mut figures = report.document.figures().into_iter();
    figures.find(|figure| figure.name == plot).cloned()
}

/// Returns what a question's table adds to a sweep's table of results.
fn beside_results(table: Table, report: &PartReport<'_>) -> Option<Table> {
    Some(match table.id().filter(|_| report.context.is_sweep()) {
        Some(id) if REPLACED_TABLES.contains(&id) => return None,
        // The question's version of this table has only selected rows.
        Some(id @ TableId::Latency) => report.document.table(id).map_or(table, Table::brief),
        Some(TableId::Replicas) => {
            table.without_columns(|column, _| REPLACED_COLUMNS.contains(&&*column.key))
        }
        _ => table,
    })
}

//! Chooses the figures and tables of an experiment. Each is a file of its own, which depends on no
//! other experiment.

use super::PartReport;
use crate::groups::metric::Metric;
use crate::lists::present;
use crate::report::document::{Block, Figure, Table, TableId};
use crate::report::outline::names::slug;
pub(super) use crate::report::paper::floats::is_timeline;
use crate::report::paper::floats::{Floats, Kind, NamedFigure, numbered_figures};
use crate::report::paper::questions;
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

pub(super) enum Float {
    Figure(Box<Figure>),
    Table(Box<Table>),
}

/// A figure or a table of an experiment.
pub(super) struct Piece {
    /// Names its file, and begins its label. No other float of its kind in the experiment has it.
    pub(super) stem: String,
    pub(super) float: Float,
    /// Whether its line in the subsection is a comment.
    pub(super) is_optional: bool,
}

impl Piece {
    pub(super) fn kind(&self) -> Kind {
        match self.float {
            Float::Figure(_) => Kind::Figure,
            Float::Table(_) => Kind::Table,
        }
    }

    /// For example `table-results`.
    pub(super) fn file(&self) -> String {
        format!("{}-{}", self.kind().counter(), self.stem)
    }

    pub(super) fn figure(&self) -> Option<&Figure> {
        match &self.float {
            Float::Figure(figure) => Some(figure),
            Float::Table(_) => None,
        }
    }

    pub(super) fn table(&self) -> Option<&Table> {
        match &self.float {
            Float::Figure(_) => None,
            Float::Table(table) => Some(table),
        }
    }
}

/// The floats of an experiment.
#[derive(Default)]
pub(super) struct Pieces {
    /// In the order of the subsection's lines.
    pub(super) all: Vec<Piece>,
}

impl Pieces {
    /// Takes the lead floats of the experiment's report. Those that the paper's questions would choose
    /// are optional.
    pub(super) fn new(report: &PartReport<'_>) -> Pieces {
        let mut lead = Floats::new(lead_figures(report), lead_tables(report));
        lead.match_report(report);
        let sections = questions::on_measurements(report, true);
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
        let mut tables = self.all.iter().filter_map(Piece::table);
        if tables.all(|other| other.name != table.name) {
            self.all.push(Piece {
                stem: table.name.clone(),
                float: Float::Table(Box::new(table)),
                is_optional,
            });
        }
    }

    /// Adds a plot, unless a piece has it.
    fn add_figure(&mut self, figure: Figure, is_optional: bool) {
        let mut figures = self.all.iter().filter_map(Piece::figure);
        if figures.any(|other| other.name == figure.name) {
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
            .find(|stem| self.all.iter().all(|piece| piece.stem != *stem))
            .expect("only finitely many stems are taken");
        self.all.push(Piece {
            stem,
            float: Float::Figure(Box::new(figure)),
            is_optional,
        });
    }

    /// Returns the pieces that a new paper shows.
    pub(super) fn lead(&self) -> impl Iterator<Item = &Piece> {
        self.all.iter().filter(|piece| !piece.is_optional)
    }
}

/// Returns the timelines of the configurations with faults, and the report's other lead plots.
fn lead_figures(report: &PartReport<'_>) -> Vec<NamedFigure> {
    let timelines = over_time::all_fault_timelines(&report.context);
    let is_replaced = |figure: &Figure| !timelines.is_empty() && is_timeline(figure);
    let lead = report.document.lead.iter().filter_map(|block| match block {
        Block::Figure(figure) if !is_replaced(figure) => Some(NamedFigure {
            name: slug(&figure.name),
            figure: figure.clone(),
        }),
        _ => None,
    });
    let lead: Vec<NamedFigure> = lead.collect();
    [numbered_figures("timeline", timelines), lead].concat()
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

fn lead_tables(report: &PartReport<'_>) -> Vec<Table> {
    let context = &report.context;
    let table = |id| report.document.table(id).map(Table::brief);
    // The probes of a search are no sweep, and some are meant to be overloaded.
    if let Some(capacity) = table(TableId::Capacity) {
        return vec![capacity];
    }
    let mut results = table(TableId::Results).or_else(|| questions::summary_table(report));
    if let Some(results) = &mut results {
        let groups = sweep::groups(context);
        results.caveats = caveats::sentences(context, &groups);
        results.caveats.extend(caveats::value_notes(&groups));
    }
    let mut tables = present([results]);
    let ids = [TableId::Saturation, TableId::Effects, TableId::Delivery];
    tables.extend(ids.into_iter().filter_map(table));
    tables.extend(questions::elections_table(&report.document));
    tables.extend(faults::for_paper(context));
    tables.extend(table(TableId::Maintenance));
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

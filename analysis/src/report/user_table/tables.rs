//! The results of a user's table. The values are those of `telegraft table`, but programs rely on
//! this layout: rows in the file's order, constant labels, settings as text, and latencies in ms
//! too.

use std::iter::zip;

use telegraft_formats::run_table::{self, Basis, Meaning, RunTable};

use super::dataset::{REQUESTS, WITHOUT_LATENCY};
use super::figures::{
    Measure, columns, measures, other_measures, outcome_cell, outcome_measures, setting_name,
};
use super::{UserDataset, marks, notes, request_notes};
use crate::lists::text_if;
use crate::number::mean;
use crate::report::document::{Cell, Column, Doubt, Table, TableId, Text};
use crate::report::query::{TableLayout, View};

const SINGLE_TRIAL_CAPTION: &str =
    "Each configuration has one trial. Confidence intervals and significance tests need three.";

const TRIALS_CAPTION: &str = "\
Rows with the same settings are trials. Latencies are geometric means over trials, and other metrics are means. Confidence \
intervals (CI) and significance tests need three trials.";

const REQUEST_LOG_CAPTION: &str = "\
Mean and percentiles of all requests in a configuration. A p99 needs 100 requests, and a p99.9 needs 1,000. Requests are not \
independent trials, so there are no confidence intervals.";

const OTHER_METRICS_CAPTION: &str =
    "Numeric columns with an unknown meaning. Each value is the mean over trials.";

/// The most unknown metrics beside the results. More of them get a table of their own.
const MAX_INLINE_OTHER_METRICS: usize = 2;

/// Where a confidence interval appears. A terminal has room only for the main metric's interval.
#[derive(Clone, Copy, PartialEq)]
enum ShowInterval {
    Everywhere,
    OnPageOnly,
}

/// A table that grows by columns.
struct Builder<'t> {
    source: &'t RunTable,
    view: &'t View<'t>,
    table: Table,
    /// The names of its metrics on the command line.
    metrics: Vec<String>,
    /// The doubts on the metrics of each row.
    doubts: Vec<Vec<Doubt>>,
}

/// Returns the summary, and a table of the unknown metrics if they are many.
pub(super) fn results(table: &RunTable, view: &View<'_>, measures: &[Measure<'_>]) -> Vec<Table> {
    let caption = match table.requests {
        Some(_) => REQUEST_LOG_CAPTION,
        None if table.configurations.len() < table.runs() => TRIALS_CAPTION,
        None => SINGLE_TRIAL_CAPTION,
    };
    let mut outcomes = outcome_measures(table);
    outcomes.retain(|outcome| !outcome.column.is_constant());
    let mut summary = Builder::new(table, view, TableId::Summary, caption);
    summary.add_counts();
    summary.add_estimates(&measures[0], ShowInterval::Everywhere);
    summary.add_means(&outcomes);
    for measure in &measures[1..] {
        summary.add_estimates(measure, ShowInterval::OnPageOnly);
    }
    let others = other_measures(table);
    let mut tables = Vec::new();
    if others.len() <= MAX_INLINE_OTHER_METRICS {
        summary.add_means(&others);
    } else {
        let mut other_metrics =
            Builder::new(table, view, TableId::OtherMetrics, OTHER_METRICS_CAPTION);
        other_metrics.add_means(&others);
        tables.push(other_metrics.finish());
    }
    tables.insert(0, summary.finish());
    tables
}

/// Returns the summary of a request log without its guessed split, if it has one. `inputs` are the
/// arguments with which a command reads the log.
pub(super) fn pooled(log: &RunTable, mut inputs: Vec<String>) -> Option<Table> {
    let pooled = log.pooled()?;
    let labels = request_notes::pooled_labels(log, &pooled);
    for label in &labels {
        inputs.extend([
            "--columns".to_owned(),
            format!("{}={}", Meaning::Ignore, label.name),
        ]);
    }
    let dataset = UserDataset::new(&pooled.table);
    let view = View::new(&dataset, inputs);
    let is_guess = labels.iter().any(|label| label.basis == Basis::Guessed);
    let caption = format!(
        "The same requests, pooled over {}{}.",
        notes::names(&labels),
        text_if(is_guess, ", because that split is a guess")
    );
    let mut builder = Builder::new(&pooled.table, &view, TableId::Pooled, &caption);
    builder.add_counts();
    for measure in measures(&pooled.table) {
        builder.add_estimates(&measure, ShowInterval::OnPageOnly);
    }
    Some(builder.finish())
}

/// Returns the command for a table of these metrics.
pub(super) fn command(view: &View<'_>, metrics: Vec<String>) -> String {
    let layout = TableLayout {
        metrics,
        ..TableLayout::default()
    };
    view.table_command(&layout)
}

pub(super) fn setting_column(setting: &run_table::Column) -> Column {
    let name = setting_name(setting);
    let key = match setting.meaning {
        Meaning::Label => format!("label_{name}"),
        Meaning::Load => "load_per_s".to_owned(),
        _ => name.clone(),
    };
    let column = Column::owned_text(key, name);
    if setting.is_constant() {
        column.data_only()
    } else {
        column
    }
}

pub(super) fn setting_cell(setting: &run_table::Column, row: usize) -> Cell {
    match setting.numbers[row] {
        // The file may have another decimal mark.
        Some(load) if setting.meaning == Meaning::Load => Cell::text(load.to_string()),
        _ => Cell::text(&setting.texts[row]),
    }
}

impl<'t> Builder<'t> {
    /// Begins a table with the settings.
    fn new(source: &'t RunTable, view: &'t View<'t>, id: TableId, caption: &str) -> Self {
        let table = Table {
            conditions: notes::conditions(source),
            rows: vec![Vec::new(); source.configurations.len()],
            ..Table::new(id, Text::plain(caption), &[])
        };
        let mut builder = Builder {
            source,
            view,
            table,
            metrics: Vec::new(),
            doubts: marks::doubts(source),
        };
        for setting in columns(source, Meaning::is_setting) {
            builder.add(setting_column(setting), |rows| {
                setting_cell(setting, rows[0])
            });
        }
        builder
    }

    fn add(&mut self, column: Column, cell: impl Fn(&[usize]) -> Cell) {
        self.table.columns.push(column);
        for (line, rows) in zip(&mut self.table.rows, &self.source.configurations) {
            line.push(cell(rows));
        }
    }

    fn add_counts(&mut self) {
        let Some(requests) = &self.source.requests else {
            let source = self.source;
            return self.add(Column::number("trials", "trials", ""), |rows| {
                Cell::count(source.trials(rows) as u64)
            });
        };
        self.add(Column::number(REQUESTS, "requests", ""), |rows| {
            Cell::count(requests.rows[rows[0]].requests as u64)
        });
        self.metrics.push(REQUESTS.to_owned());
        if requests.rows.iter().any(|row| row.without_latency > 0) {
            self.add(Column::number(WITHOUT_LATENCY, "no latency", ""), |rows| {
                Cell::count(requests.rows[rows[0]].without_latency as u64)
            });
            self.metrics.push(WITHOUT_LATENCY.to_owned());
        }
    }

    fn add_estimates(&mut self, measure: &Measure<'_>, show_interval: ShowInterval) {
        let mut columns = measure
            .units
            .columns(&measure.key_stem, &measure.name, None);
        columns[1].page_only = show_interval == ShowInterval::OnPageOnly;
        let position = self.table.columns.len();
        self.table.columns.extend(columns);
        for (line, rows) in zip(&mut self.table.rows, &self.source.configurations) {
            line.extend(measure.units.cells(measure.estimate(rows)));
        }
        self.mark(position);
        self.metrics.push(measure.argument(self.view));
    }

    fn add_means(&mut self, measures: &[Measure<'_>]) {
        for measure in measures {
            let column = measure
                .units
                .columns(&measure.key_stem, &measure.name, None)
                .remove(0);
            let position = self.table.columns.len();
            self.add(column, |rows| {
                outcome_cell(mean(&measure.column.numbers_in(rows)))
            });
            if !measure.column.meaning.is_outcome() {
                self.mark(position);
            }
            self.metrics.push(measure.argument(self.view));
        }
    }

    /// Gives the cells of a column the doubts of their rows. If all runs of a row have failed, its
    /// dash is marked too, so that readers still see the row.
    fn mark(&mut self, position: usize) {
        for (at, rows) in self.source.configurations.iter().enumerate() {
            let cell = &mut self.table.rows[at][position];
            let marked = cell.clone().marked_if(self.source.trials(rows) == 0);
            *cell = marked.with_doubts(self.doubts[at].clone());
        }
    }

    fn finish(mut self) -> Table {
        self.table.command = command(self.view, self.metrics);
        self.table.without_empty_columns()
    }
}

//! The results of a user's table. The values are those of `telegraft table`, but programs rely on
//! this layout: rows in the file's order, constant labels, settings as text, and latencies in ms
//! too.

use std::iter::zip;

use telegraft_formats::run_table::{Meaning, RunTable};

use super::dataset::{REQUESTS, WITHOUT_LATENCY};
use super::figures::{
    Measure, columns, other_measures, outcome_cell, outcome_measures, setting_name,
};
use super::notes;
use crate::number::mean;
use crate::report::document::{Cell, Column, Table, Text};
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
    table: Table,
    /// The names of its metrics on the command line.
    metrics: Vec<String>,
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
    let mut summary = Builder::new(table, "summary", caption);
    summary.add_counts();
    summary.add_estimates(&measures[0], ShowInterval::Everywhere);
    summary.add_means(&outcomes);
    for measure in &measures[1..] {
        summary.add_estimates(measure, ShowInterval::OnPageOnly);
    }
    let others = other_measures(table);
    if others.len() <= MAX_INLINE_OTHER_METRICS {
        summary.add_means(&others);
        return vec![summary.finish(view)];
    }
    let mut other_metrics = Builder::new(table, "other-metrics", OTHER_METRICS_CAPTION);
    other_metrics.add_means(&others);
    vec![summary.finish(view), other_metrics.finish(view)]
}

/// Returns the command for a table of these metrics.
pub(super) fn command(view: &View<'_>, metrics: Vec<String>) -> String {
    let layout = TableLayout {
        metrics,
        ..TableLayout::default()
    };
    view.table_command(&layout)
}

impl<'t> Builder<'t> {
    /// Begins a table with the settings.
    fn new(source: &'t RunTable, name: &'static str, caption: &str) -> Self {
        let table = Table {
            conditions: notes::conditions(source),
            rows: vec![Vec::new(); source.configurations.len()],
            ..Table::new(name, Text::plain(caption), &[])
        };
        let mut builder = Builder {
            source,
            table,
            metrics: Vec::new(),
        };
        for setting in columns(source, Meaning::is_setting) {
            let name = setting_name(setting);
            let key = match setting.meaning {
                Meaning::Label => format!("label_{name}"),
                Meaning::Load => "load_per_s".to_owned(),
                _ => name.clone(),
            };
            let mut column = Column::owned_text(key, name);
            if setting.is_constant() {
                column = column.data_only();
            }
            builder.add(column, |rows| match setting.numbers[rows[0]] {
                // The file may have another decimal mark.
                Some(load) if setting.meaning == Meaning::Load => Cell::text(load.to_string()),
                _ => Cell::text(&setting.texts[rows[0]]),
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
            return self.add(Column::number("trials", "trials", ""), |rows| {
                Cell::count(rows.len() as u64)
            });
        };
        for (key, header, counts) in [
            (REQUESTS, "requests", &requests.counts),
            (WITHOUT_LATENCY, "no latency", &requests.without_latency),
        ] {
            if counts.iter().any(|count| *count > 0) {
                self.add(Column::number(key, header, ""), |rows| {
                    Cell::count(counts[rows[0]] as u64)
                });
                self.metrics.push(key.to_owned());
            }
        }
    }

    fn add_estimates(&mut self, measure: &Measure<'_>, show_interval: ShowInterval) {
        let mut columns = measure
            .units
            .columns(&measure.key_stem, &measure.name, None);
        columns[1].page_only = show_interval == ShowInterval::OnPageOnly;
        self.table.columns.extend(columns);
        for (line, rows) in zip(&mut self.table.rows, &self.source.configurations) {
            line.extend(measure.units.cells(measure.estimate(rows)));
        }
        self.metrics.push(measure.name.clone());
    }

    fn add_means(&mut self, measures: &[Measure<'_>]) {
        for measure in measures {
            let column = measure
                .units
                .columns(&measure.key_stem, &measure.name, None)
                .remove(0);
            self.add(column, |rows| {
                outcome_cell(mean(&measure.column.numbers_in(rows)))
            });
            self.metrics.push(measure.name.clone());
        }
    }

    fn finish(mut self, view: &View<'_>) -> Table {
        self.table.command = command(view, self.metrics);
        self.table.without_empty_columns()
    }
}

//! The results of a user's table. The values are those of `telegraft table`, but programs rely on
//! this layout: rows in the file's order, constant labels, settings as text, and latencies in ms
//! too.

use std::iter::zip;

use telegraft_import::{Basis, Meaning, RunTable};

use super::dataset::{REQUESTS, WITHOUT_LATENCY};
use super::figures::{
    Measure, columns, columns_at, other_measures, outcome_cell, outcome_measures, setting_name,
};
use super::{UserContext, UserDataset, notes};
use crate::number::mean;
use crate::prose::text_if;
use crate::report::document::{Cell, Column, Flag, GEOMETRIC_MEANS, Table, TableId, Text};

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

/// A table that grows by columns.
struct Builder<'t> {
    context: &'t UserContext<'t>,
    table: Table,
    /// The names of its metrics on the command line.
    metrics: Vec<String>,
}

/// Returns the summary, and a table of the unknown metrics if they are many.
pub(super) fn results(context: &UserContext<'_>) -> Vec<Table> {
    let UserContext {
        table, measures, ..
    } = context;
    let caption = match table.requests {
        Some(_) => REQUEST_LOG_CAPTION,
        None if table.configurations.len() < table.runs() => TRIALS_CAPTION,
        None => SINGLE_TRIAL_CAPTION,
    };
    let mut outcomes = outcome_measures(table);
    outcomes.retain(|outcome| !outcome.column.is_constant());
    let mut summary = Builder::new(context, TableId::Summary, caption);
    let mut meanings = table.columns.iter().map(|column| column.meaning);
    if caption == TRIALS_CAPTION && meanings.any(Meaning::is_latency) {
        summary.table.print_caveat(GEOMETRIC_MEANS);
    }
    summary.add_counts();
    summary.add_estimates(&measures[..1]);
    summary.add_means(&outcomes);
    summary.add_estimates(&measures[1..]);
    let others = other_measures(table);
    if others.len() <= MAX_INLINE_OTHER_METRICS {
        summary.add_means(&others);
        return vec![summary.finish()];
    }
    let mut other_metrics = Builder::new(context, TableId::OtherMetrics, OTHER_METRICS_CAPTION);
    other_metrics.add_means(&others);
    vec![summary.finish(), other_metrics.finish()]
}

/// Returns the summary of a request log without its guessed split, if it has one. `inputs` are the
/// arguments with which a command reads the log.
pub(super) fn pooled(log: &RunTable, mut inputs: Vec<String>) -> Option<Table> {
    let pooled = log.pooled()?;
    let labels = columns_at(log, &pooled.labels);
    for label in &labels {
        inputs.push("--columns".to_owned());
        inputs.push(format!("{}={}", Meaning::Ignore, label.name));
    }
    let dataset = UserDataset::new(&pooled.table);
    let context = UserContext::new(&dataset, inputs);
    let is_guess = labels.iter().any(|label| label.basis == Basis::Guessed);
    let caption = format!(
        "The same requests, pooled over {}{}.",
        notes::names(&labels),
        text_if(is_guess, ", because that split is a guess")
    );
    let mut builder = Builder::new(&context, TableId::Pooled, &caption);
    builder.add_counts();
    builder.add_estimates(&context.measures);
    Some(builder.finish())
}

pub(super) fn setting_column(setting: &telegraft_import::Column) -> Column {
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

pub(super) fn setting_cell(setting: &telegraft_import::Column, row: usize) -> Cell {
    match setting.numbers[row] {
        // The file may have another decimal mark.
        Some(load) if setting.meaning == Meaning::Load => Cell::text(load.to_string()),
        _ => Cell::text(&setting.texts[row]),
    }
}

impl<'t> Builder<'t> {
    /// Begins a table with the settings.
    fn new(context: &'t UserContext<'t>, id: TableId, caption: &str) -> Self {
        let mut builder = Builder {
            context,
            table: Table::new(id, Text::plain(caption), &[]),
            metrics: Vec::new(),
        };
        for setting in columns(context.table, Meaning::is_setting) {
            builder.add(setting_column(setting), |rows| {
                setting_cell(setting, rows[0])
            });
        }
        builder
    }

    fn add(&mut self, column: Column, cell: impl Fn(&[usize]) -> Cell) {
        let configurations = self.context.table.configurations.iter();
        let cells = configurations.map(|rows| cell(rows));
        self.table.append_column(column, cells);
    }

    fn add_count(
        &mut self,
        key: &'static str,
        header: &'static str,
        count: impl Fn(&[usize]) -> usize,
    ) {
        let column = Column::number(key, header, "");
        self.add(column, |rows| Cell::count(count(rows) as u64));
    }

    fn add_counts(&mut self) {
        let source = self.context.table;
        let Some(log) = &source.requests else {
            return self.add_count("trials", "trials", |rows| source.trials(rows));
        };
        self.add_count(REQUESTS, "requests", |rows| log.rows[rows[0]].requests);
        self.metrics.push(REQUESTS.to_owned());
        let without_latency = |rows: &[usize]| log.rows[rows[0]].without_latency;
        if log.rows.iter().any(|row| row.without_latency > 0) {
            self.add_count(WITHOUT_LATENCY, "no latency", without_latency);
            self.metrics.push(WITHOUT_LATENCY.to_owned());
        }
    }

    fn add_estimates(&mut self, measures: &[Measure<'_>]) {
        for measure in measures {
            let mut columns = measure.columns();
            // A terminal has room only for the main metric's interval.
            columns[1].page_only = measure.key_stem != self.context.measures[0].key_stem;
            let position = self.table.columns.len();
            self.table.columns.extend(columns);
            for (line, rows) in zip(&mut self.table.rows, &self.context.table.configurations) {
                line.extend(measure.units.cells(measure.estimate(rows)));
            }
            self.mark(position);
            self.metrics.push(measure.argument(&self.context.view));
        }
    }

    fn add_means(&mut self, measures: &[Measure<'_>]) {
        for measure in measures {
            self.add(measure.columns().remove(0), |rows| {
                outcome_cell(mean(&measure.column.numbers_in(rows)))
            });
            if !measure.column.meaning.is_outcome() {
                self.mark(self.table.columns.len() - 1);
            }
            self.metrics.push(measure.argument(&self.context.view));
        }
    }

    /// Gives the cells of a column the doubts of their rows. If all runs of a row have failed, its
    /// dash is marked too, so that readers still see the row.
    fn mark(&mut self, position: usize) {
        let UserContext { table, doubts, .. } = self.context;
        for (at, rows) in table.configurations.iter().enumerate() {
            let cell = &mut self.table.rows[at][position];
            let marked = cell
                .clone()
                .marked_if(table.trials(rows) == 0, Flag::Explained);
            *cell = marked.with_doubts(doubts[at].clone());
        }
    }

    fn finish(mut self) -> Table {
        notes::add_conditions(&mut self.table, self.context.table);
        self.table.command = self.context.view.metrics_command(self.metrics);
        self.table.without_empty_columns()
    }
}

//! The report of a table that Telegraft has not written. It says only what the table holds.

mod axes;
mod dataset;
mod figures;
mod notes;
mod plots;
mod sentences;

use std::path::{Path, PathBuf};

use telegraft_formats::run_table::{Choices, Meaning, RunTable};

use crate::AnalysisError;
use crate::input::locate::unreadable;
use crate::lists::{distinct, grouped_by};
use crate::report::document::text::{one_line, shortened};
use crate::report::document::{
    Block, Cell, Column, ColumnKind, Document, OPEN_PLOTS, Section, Table, Text, interned,
};
use crate::report::output::own_files;
use crate::report::wording::phrases::pluralize;
pub(super) use dataset::UserDataset;
use figures::{Measure, columns, has_percentages, head, measures, other_measures, outcome_cell};
use sentences::Sentences;

use crate::number::mean;

const SINGLE: &str =
    "Each configuration has one trial. Confidence intervals and significance tests need three.";

const REPEATED: &str = "\
Rows with the same settings are trials. Latencies are geometric means over trials, and other metrics are means. Confidence \
intervals (CI) and significance tests need three trials.";

const REQUESTS: &str = "\
Mean and percentiles of all requests in a configuration. A p99 needs 100 requests, and a p99.9 needs 1,000. Requests are not \
independent trials, so there are no confidence intervals.";

const OTHERS: &str = "Numeric columns with an unknown meaning. Each value is the mean over trials.";

/// The most unknown metrics beside the results. More of them get a table of their own.
const MOST_OTHERS: usize = 2;

const COLUMNS: &str = "`--columns` changes this, as in `rate=NAME,label=NAME,ignore=NAME`.";

/// The most sentences on curves that the summary has. More of them are only in their section.
const MOST_SENTENCES: usize = 8;

/// The most width of the settings in a terminal. If they need more, they get a table of their own.
const WIDEST_SETTINGS: usize = 56;

/// The most characters of a terminal's list of columns with one meaning.
const LONGEST_NAMES: usize = 200;

/// The width of that list, which leaves a line for each meaning.
const NAMES_WIDTH: usize = 38;

/// Reads a user's CSV files as one table.
pub(crate) fn read(paths: &[PathBuf], choices: &Choices) -> Result<RunTable, AnalysisError> {
    if let Some(path) = paths.iter().find(|path| is_description(path)) {
        let reason =
            "this is the output of pandas' describe(). Save the raw data, with one row per run";
        return Err(unreadable(path, reason.to_owned()).into());
    }
    let name = match paths {
        [only] => only.clone(),
        several => format!("the table from {} files", several.len()).into(),
    };
    RunTable::read(paths, choices).map_err(|error| unreadable(&name, error.to_string()).into())
}

/// Whether the rows of a table are named like those of pandas' `describe()`.
fn is_description(path: &Path) -> bool {
    let head = own_files::head(path).unwrap_or_default();
    let first_cells = head
        .lines()
        .filter_map(|it| it.split([',', ';', '\t']).next());
    let names = Vec::from_iter(first_cells.map(|it| it.trim_matches('"')));
    let statistics = ["count", "mean", "std", "min", "50%", "max"];
    statistics.iter().all(|it| names.contains(it))
}

/// Returns the report of the table in the file `name`, and what a terminal shows of it.
pub(super) fn compose(table: &RunTable, name: &str) -> (Document, Vec<Block>) {
    let (figures, axes) = (measures(table), axes::axes(table));
    // No rate is the main one among several, so each gets its sentences.
    let rates = figures
        .iter()
        .filter(|it| it.column.meaning == Meaning::Rate)
        .count();
    let main = Vec::from_iter(
        figures[..rates.max(1)]
            .iter()
            .map(|figure| Sentences { table, figure }),
    );
    let along = main
        .iter()
        .flat_map(|of| axes.iter().flat_map(move |it| of.along(it)));
    let mut sentences = Vec::from_iter(along.map(Text::plain));
    let mut effects = Section::new("effects", "Effect of each setting");
    if sentences.len() > MOST_SENTENCES {
        effects.list(std::mem::take(&mut sentences));
    }
    if sentences.is_empty() {
        sentences.extend(main.iter().filter_map(Sentences::overall).map(Text::plain));
    }
    let mut results = results(table, &figures);
    let others = add_other_metrics(table, &mut results);
    let rows = match &table.requests {
        Some(requests) => pluralize(requests.counts.iter().sum(), "request"),
        None => pluralize(table.runs(), "run"),
    };
    let mut plots = plots::plots(table, &axes, &figures);
    let mut lead = Section::new("", "");
    lead.blocks.push(Block::Answer(Text::plain(format!(
        "The table has {rows} of {}.",
        pluralize(table.configurations.len(), "configuration")
    ))));
    lead.warnings(notes::warnings(table));
    lead.figures(plots.drain(..plots.len().min(OPEN_PLOTS)));
    let conditions =
        (!results.conditions.is_empty()).then(|| format!("Conditions: {}.", results.conditions));
    lead.table(results);
    lead.blocks.extend(others.map(Block::Table));
    lead.list(sentences);
    lead.list(notes::guesses(table, &axes));
    lead.list(Vec::from_iter(conditions.map(Text::plain)));
    lead.figures(plots);
    let narrowed = lead.blocks.iter().flat_map(|block| match block {
        Block::Table(results) => narrow(results),
        other => vec![other.clone()],
    });
    let printed = narrowed
        .chain([Block::Table(understood_in_short(table))])
        .collect();
    let rows = table
        .columns
        .iter()
        .map(|it| [it.name.clone(), it.understood()]);
    lead.folded(
        "How the columns were read",
        vec![Block::Table(understood(distinct(rows).into_iter()))],
    );
    let mut document = Document::new(format!("Results in {name}"), lead.blocks);
    document.section(effects);
    (document, printed)
}

fn results(table: &RunTable, figures: &[Measure<'_>]) -> Table {
    let settings = columns(table, Meaning::is_setting);
    let mut outcomes = columns(table, Meaning::is_outcome);
    outcomes.retain(|it| !it.is_condition());
    let mut heads = Vec::new();
    for it in &settings {
        let name = interned(head(it));
        let column = match it.meaning {
            // The prefix keeps a user's name apart from our keys, and from the formulas of spreadsheets.
            Meaning::Label => Column::text(interned(format!("label_{name}")), name),
            Meaning::Load => Column::text("load_per_s", name),
            _ => Column::text(name, name),
        };
        heads.push(if it.is_condition() {
            column.data_only()
        } else {
            column
        });
    }
    let (count, caption) = match table.requests {
        Some(_) => ("requests", REQUESTS),
        None if table.configurations.len() < table.runs() => ("trials", REPEATED),
        None => ("trials", SINGLE),
    };
    heads.push(Column::number(count, count, ""));
    let lacking = table
        .requests
        .as_ref()
        .map(|requests| &requests.without_latency);
    let lacking = lacking.filter(|counts| counts.iter().any(|count| *count > 0));
    heads.extend(lacking.map(|_| Column::number("without_latency", "no latency", "")));
    for (nth, it) in figures.iter().enumerate() {
        let mut columns = it.units.columns(&it.stem, &it.name, "95");
        columns[1].page_only = nth > 0;
        heads.extend(columns);
        // Errors stand beside the main figure.
        heads.extend(outcomes.iter().filter(|_| nth == 0).map(|it| {
            let name = one_line(&it.name);
            let needs_unit = has_percentages(it) && !name.contains('%');
            let unit = if needs_unit { "%" } else { "" };
            Column::number(interned(format!("outcome_{name}")), interned(name), unit)
        }));
    }
    let mut results = Table::new("summary", Text::plain(caption), &heads);
    results.conditions = notes::conditions(table);
    for rows in &table.configurations {
        let mut row = Vec::from_iter(settings.iter().map(|it| match it.numbers[rows[0]] {
            // The file may have another decimal mark.
            Some(load) if it.meaning == Meaning::Load => Cell::text(load.to_string()),
            _ => Cell::text(&it.texts[rows[0]]),
        }));
        let requests = table
            .requests
            .as_ref()
            .map(|requests| requests.counts[rows[0]]);
        row.push(Cell::count(requests.unwrap_or(rows.len()) as u64));
        row.extend(lacking.map(|counts| Cell::count(counts[rows[0]] as u64)));
        for (nth, it) in figures.iter().enumerate() {
            row.extend(it.units.cells(it.estimate(rows)));
            let beside = outcomes.iter().filter(|_| nth == 0);
            row.extend(beside.map(|it| outcome_cell(mean(&it.numbers_in(rows)))));
        }
        results.row(row);
    }
    results.without_empty_columns()
}

/// Adds the unknown metrics to the `results`, or returns a table of them if they are many.
fn add_other_metrics(table: &RunTable, results: &mut Table) -> Option<Table> {
    let others = other_measures(table);
    let mut own = (others.len() > MOST_OTHERS).then(|| Table {
        name: "other-metrics",
        caption: Text::plain(OTHERS),
        ..results
            .clone()
            .without_columns(|column, _| column.kind != ColumnKind::Text)
    });
    let target = own.as_mut().unwrap_or(results);
    for other in others {
        for (row, trials) in target.rows.iter_mut().zip(&table.configurations) {
            row.push(outcome_cell(mean(&other.column.numbers_in(trials))));
        }
        target.columns.push(Column::number(
            interned(other.stem),
            interned(other.name),
            other.units.symbol(),
        ));
    }
    own
}

/// Returns the results for a terminal. Settings that leave no room for the figures get a table of their own.
fn narrow(results: &Table) -> Vec<Block> {
    let mut table = results.clone().without_columns(|it, _| it.page_only);
    let is_setting = |it: &Column| it.kind == ColumnKind::Text;
    let settings = table.clone().without_columns(|it, _| !is_setting(it));
    if settings.columns.len() < 2 || settings.unwrapped_width() <= WIDEST_SETTINGS {
        return vec![Block::Table(table)];
    }
    table = table.without_columns(|it, _| is_setting(it));
    let numbered = |mut table: Table| {
        table.columns.insert(0, Column::text("row", "row"));
        for (row, nth) in table.rows.iter_mut().zip(1..) {
            row.insert(0, Cell::text(format!("{nth}")));
        }
        Block::Table(table)
    };
    let caption = Text::default();
    vec![
        numbered(Table {
            caption,
            ..settings
        }),
        numbered(table),
    ]
}

fn understood(rows: impl Iterator<Item = [String; 2]>) -> Table {
    let heads = [
        Column::text("column", "column"),
        Column::text("meaning", "understood as"),
    ];
    let mut understood = Table::new("columns", Text::parse(COLUMNS), &heads);
    rows.for_each(|row| understood.row(row.map(Cell::text).to_vec()));
    understood
}

/// Returns the names with one meaning together. The conditions have been listed before.
fn understood_in_short(table: &RunTable) -> Table {
    let columns = table.columns.iter().filter(|it| !it.is_condition());
    let mut rows = Vec::new();
    for same in grouped_by(columns, |it| it.understood()) {
        let names = distinct(same.iter().map(|it| it.name.as_str())).join(", ");
        let (names, mut meaning) = (shortened(&names, LONGEST_NAMES), same[0].understood());
        let lines = textwrap::wrap(&names, NAMES_WIDTH);
        rows.extend(
            lines
                .iter()
                .map(|it| [it.to_string(), std::mem::take(&mut meaning)]),
        );
    }
    understood(rows.into_iter())
}

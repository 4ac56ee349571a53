//! The report of a table that Telegraft has not written. It says only what the table holds.

mod axes;
mod comparisons;
mod dataset;
mod error_rates;
mod figures;
mod notes;
mod plots;
mod tables;

use std::path::{Path, PathBuf};

use telegraft_formats::run_table::{Choices, RunTable};

use crate::AnalysisError;
use crate::input::locate::unreadable;
use crate::lists::{distinct, grouped_by};
use crate::report::document::text::shortened;
use crate::report::document::{
    Block, Cell, Column, ColumnKind, Document, MARK, OPEN_PLOTS, Section, Table, TableId, Text,
};
use crate::report::output::own_files;
use crate::report::query::View;
use crate::report::wording::effects;
use crate::report::wording::phrases::pluralize;
pub(super) use dataset::UserDataset;
use figures::{measures, varied};

const HAD_ERRORS: &str = "marks a configuration in which operations failed.";

const COLUMNS: &str = "`--columns` changes this, as in `rate=NAME,label=NAME,ignore=NAME`.";

/// The most width of the settings in a terminal. If they need more, they get a table of their own.
const WIDEST_SETTINGS: usize = 56;

/// The most characters of a terminal's list of columns with one meaning.
const LONGEST_NAMES: usize = 200;

/// The width of that list, which leaves a line for each meaning.
const NAMES_WIDTH: usize = 38;

/// Reads a user's CSV files as one table.
pub(crate) fn read(paths: &[PathBuf], choices: &Choices) -> Result<RunTable, AnalysisError> {
    if let Some(path) = paths.iter().find(|path| is_pandas_summary(path)) {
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
fn is_pandas_summary(path: &Path) -> bool {
    let head = own_files::head(path).unwrap_or_default();
    let first_cells = head
        .lines()
        .filter_map(|line| line.split([',', ';', '\t']).next());
    let names: Vec<&str> = first_cells.map(|cell| cell.trim_matches('"')).collect();
    let statistics = ["count", "mean", "std", "min", "50%", "max"];
    statistics.iter().all(|statistic| names.contains(statistic))
}

/// Returns the report of the table in the file `name`, and what a terminal shows of it. `inputs`
/// are the arguments with which a command reads the table.
pub(super) fn compose(table: &RunTable, name: &str, inputs: Vec<String>) -> (Document, Vec<Block>) {
    let dataset = UserDataset::new(table);
    let view = View::new(&dataset, inputs);
    let figures = measures(table);
    let axes = axes::axes(table);
    let mut plots = plots::plots(table, &view, &axes, &figures);

    let rows = match &table.requests {
        Some(requests) => pluralize(requests.counts.iter().sum(), "request"),
        None => pluralize(table.runs(), "run"),
    };
    let mut lead = Section::new("", "");
    lead.blocks.push(Block::Answer(Text::plain(format!(
        "The table has {rows} of {}.",
        pluralize(table.configurations.len(), "configuration")
    ))));
    lead.warnings(notes::warnings(table));
    let mut printed = lead.blocks.clone();
    lead.figures(plots.drain(..plots.len().min(OPEN_PLOTS)));
    for results in tables::results(table, &view, &figures) {
        printed.extend(terminal_tables(&results));
        lead.table(results);
    }
    add_effects(
        table,
        &comparisons::compare(table, &axes, &figures),
        &mut lead,
        &mut printed,
    );

    let mut remarks = Section::new("", "");
    remarks.list(notes::guesses(table, &axes));
    let conditions = notes::conditions(table);
    if !conditions.is_empty() {
        remarks.list(vec![Text::plain(format!("Conditions: {conditions}."))]);
    }
    printed.extend(remarks.blocks.clone());
    printed.push(Block::Table(understood_in_short(table)));
    lead.blocks.extend(remarks.blocks);
    lead.figures(plots);
    let rows = table
        .columns
        .iter()
        .map(|column| [column.name.clone(), column.understood()]);
    lead.folded(
        "How the columns were read",
        vec![Block::Table(understood(distinct(rows).into_iter()))],
    );
    (
        Document::new(format!("Results in {name}"), lead.blocks),
        printed,
    )
}

/// Adds the table of effects. Only runs without errors that vary one setting get a sentence too: a
/// label in a request log may be an operation or an outcome.
fn add_effects(
    table: &RunTable,
    compared: &[effects::Comparison],
    lead: &mut Section,
    printed: &mut Vec<Block>,
) {
    if compared.is_empty() {
        return;
    }
    let mut whole = effects::table(compared);
    let mut short = effects::short_table(compared);
    let has_errors = table
        .configurations
        .iter()
        .any(|rows| comparisons::has_errors(table, rows));
    if has_errors {
        for effects in [&mut whole, &mut short] {
            effects
                .notes
                .push(Text::plain(format!("{MARK} {HAD_ERRORS}")));
        }
    }
    // A terminal shows only the caption of a table.
    let mut caption = vec![format!("{}.", short.title()), short.caption.terminal()];
    caption.extend(short.notes.drain(..).map(|note| note.terminal()));
    short.caption = Text::plain(caption.join(" "));
    printed.push(Block::Table(short));

    let is_simple = varied(table).len() == 1 && table.requests.is_none() && !has_errors;
    if is_simple && let Some(finding) = effects::finding(compared) {
        printed.push(Block::List(vec![Text::plain(&finding)]));
        lead.list(vec![Text::plain(finding)]);
    } else {
        lead.list(vec![Text::plain(effects::pointer(TableId::Effects))]);
    }
    lead.table(whole);
}

/// Returns the results for a terminal. Settings that leave no room for the figures get a table of
/// their own.
fn terminal_tables(results: &Table) -> Vec<Block> {
    let mut table = results
        .clone()
        .without_columns(|column, _| column.page_only);
    let is_setting = |column: &Column| column.kind == ColumnKind::Text;
    let settings = table
        .clone()
        .without_columns(|column, _| !is_setting(column));
    if settings.columns.len() < 2 || settings.unwrapped_width() <= WIDEST_SETTINGS {
        return vec![Block::Table(table)];
    }
    table = table.without_columns(|column, _| is_setting(column));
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
    let columns = table.columns.iter().filter(|column| !column.is_condition());
    let mut rows = Vec::new();
    for same in grouped_by(columns, |column| column.understood()) {
        let names = distinct(same.iter().map(|column| column.name.as_str())).join(", ");
        let names = shortened(&names, LONGEST_NAMES);
        let mut meaning = same[0].understood();
        for line in textwrap::wrap(&names, NAMES_WIDTH) {
            // Only the first line shows the meaning.
            rows.push([line.to_string(), std::mem::take(&mut meaning)]);
        }
    }
    understood(rows.into_iter())
}

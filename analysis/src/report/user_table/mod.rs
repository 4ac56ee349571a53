//! The report of a table that Telegraft has not written. It says only what the table holds.

mod aggregate;
mod axes;
mod comparisons;
mod dataset;
mod figures;
mod finding;
mod marks;
mod notes;
mod plots;
mod request_notes;
mod tables;
mod throughput_notes;

use std::path::{Path, PathBuf};

use telegraft_formats::workload::counted;
use telegraft_import::{Choices, RowCounts, RunTable};

use crate::AnalysisError;
use crate::groups::distortion::Distortion;
use crate::input::arguments::Arguments;
use crate::input::head::head;
use crate::input::locate::unreadable;
use crate::lists::{distinct, grouped_by};
use crate::report::document::text::shortened;
use crate::report::document::{
    Block, Cell, Column, ColumnKind, Document, Doubt, OPEN_PLOTS, Section, Table, Text, doubts,
};
use crate::report::query::View;
use crate::report::wording::effects;
use comparisons::Effects;
pub(super) use dataset::UserDataset;
use figures::{Measure, measures};
use plots::Plots;

const ERRORS_NOTE: &str = "marks a configuration with failures.";

const MEANINGS_CAPTION: &str =
    "`--columns` changes this, as in `rate=NAME,label=NAME,ignore=NAME`.";

/// The maximum width of the settings in a terminal. Wider settings get a table of their own.
const MAX_SETTINGS_WIDTH: usize = 56;

/// In a terminal, a list of column names is truncated to this length.
const MAX_NAMES_CHARS: usize = 200;

/// A list of column names wraps at this width, so that their meaning fits beside it.
const NAMES_WIDTH: usize = 38;

/// What the parts of a report need to know about the table.
struct UserContext<'t> {
    table: &'t RunTable,
    view: View<'t>,
    /// The rates and latencies, the main one first.
    measures: Vec<Measure<'t>>,
    /// The doubts on each configuration.
    doubts: Vec<Vec<Doubt>>,
}

impl<'t> UserContext<'t> {
    /// `inputs` are the arguments with which a command reads the table.
    fn new(dataset: &'t UserDataset<'t>, inputs: Vec<String>) -> Self {
        UserContext {
            table: dataset.table,
            view: View::new(dataset, inputs),
            measures: measures(dataset.table),
            doubts: marks::doubts(dataset.table),
        }
    }
}

/// Reads a user's CSV files as one table. Each of the `words` is a path, or `NAME=FILE,FILE`. The
/// NAME becomes a label of their rows.
pub(crate) fn read(words: &[PathBuf], choices: &Choices) -> Result<RunTable, AnalysisError> {
    let arguments = Arguments::parse(words)?;
    let paths = &arguments.paths[..];
    let mut choices = choices.clone();
    for named in &arguments.named {
        for path in &named.paths {
            if choices.named_files.iter().any(|(file, _)| file == path) {
                return Err(unreadable(path, "it is given twice".to_owned()).into());
            }
            choices.named_files.push((path.clone(), named.name.clone()));
        }
    }
    if let Some(path) = paths.iter().find(|path| is_pandas_summary(path)) {
        let reason =
            "this is the output of pandas' describe(). Save the raw data, with one row per run";
        return Err(unreadable(path, reason.to_owned()).into());
    }
    let name = match paths {
        [only] => only.clone(),
        several => format!("the table from {} files", several.len()).into(),
    };
    RunTable::read(paths, &choices).map_err(|error| unreadable(&name, error.to_string()).into())
}

/// Whether the rows of a table are named like those of pandas' `describe()`.
fn is_pandas_summary(path: &Path) -> bool {
    let head = head(path).unwrap_or_default();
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
    let pooled = tables::pooled(table, inputs.clone());
    let context = UserContext::new(&dataset, inputs);
    let axes = axes::axes(table);
    let mut plots = Plots::new(&context, &axes);
    let aggregate = aggregate::table(table, context.measures[0].units);

    let row_count = match &table.requests {
        Some(requests) => counted(RowCounts::total(&requests.rows).requests, "request"),
        None => counted(table.runs(), "run"),
    };
    let mut lead = Section::new("", "");
    lead.warnings(notes::warnings(table));
    lead.list(notes::trial_advice(table));
    let effects = Effects::new(&context, &axes);
    let finding = finding::finding(&context, &effects.comparisons);
    lead.blocks.push(Block::Answer(Text::plain(finding)));
    let size = Text::plain(format!(
        "The table has {row_count} of {}.",
        counted(configuration_count(table), "configuration")
    ));
    lead.list(vec![size]);
    let mut terminal_blocks = lead.blocks.clone();
    if let Some(aggregate) = &aggregate {
        terminal_blocks.extend(terminal_tables(aggregate));
        lead.table(aggregate.clone());
    }
    let open_plots = plots.along_settings.len().min(OPEN_PLOTS);
    lead.figures(plots.along_settings.drain(..open_plots));
    for results in tables::results(&context).into_iter().chain(pooled) {
        if aggregate.is_none() {
            terminal_blocks.extend(terminal_tables(&results));
        }
        lead.table(results);
    }
    add_effects(&context, &effects, &mut lead, &mut terminal_blocks);

    add_remarks(table, &axes, &mut lead, &mut terminal_blocks);
    lead.figures(plots.along_settings);
    let in_files = plots.along_outcomes.into_iter().map(Block::FileOnlyFigure);
    lead.blocks.extend(in_files);
    let rows = table
        .columns
        .iter()
        .map(|column| [column.name.clone(), column.describe_meaning()]);
    let meanings = Block::Table(meanings_table(distinct(rows)));
    lead.folded("How the columns were read", vec![meanings]);
    let document = Document::new(format!("Results in {name}"), lead.blocks);
    (document, terminal_blocks)
}

/// The outcomes of a request log are no configurations, unless they are unclear.
fn configuration_count(table: &RunTable) -> usize {
    let log = table.requests.as_ref();
    match log.and_then(|log| log.aggregates.as_ref()) {
        Some(all) => all.iter().filter(|row| row.all_samplers.is_none()).count(),
        None => table.configurations.len(),
    }
}

/// Adds the guesses and the conditions. A terminal also shows how the columns were read, unless
/// they are JMeter's, which have fixed meanings.
fn add_remarks(
    table: &RunTable,
    axes: &[axes::Axis<'_>],
    lead: &mut Section,
    terminal_blocks: &mut Vec<Block>,
) {
    let guesses = notes::guesses(table, axes);
    let jmeter_note = request_notes::jmeter_note(table);
    let mut remarks = Section::new("", "");
    remarks.list(jmeter_note.iter().chain(&guesses).cloned().collect());
    let conditions = notes::conditions(table);
    if !conditions.is_empty() {
        remarks.list(vec![Text::plain(format!("Conditions: {conditions}."))]);
    }
    if jmeter_note.is_none() {
        terminal_blocks.extend(remarks.blocks.clone());
        terminal_blocks.push(Block::Table(short_meanings_table(table)));
    } else if !guesses.is_empty() {
        terminal_blocks.push(Block::List(guesses));
    }
    lead.blocks.extend(remarks.blocks);
}

/// Adds the table of effects. A request log has no trials to test an effect, so a terminal does not
/// show its table.
fn add_effects(
    context: &UserContext<'_>,
    all: &Effects,
    lead: &mut Section,
    terminal_blocks: &mut Vec<Block>,
) {
    if all.comparisons.is_empty() {
        return;
    }
    let table = context.table;
    let mut whole = effects::table(&all.comparisons);
    whole.command = distinct(all.commands.iter().map(String::as_str)).join("\n");
    let mut short = effects::short_table(&all.comparisons);
    let mut configurations = table.configurations.iter();
    let has_errors = configurations.any(|rows| comparisons::has_errors(table, rows));
    let mut other_doubts = context.doubts.concat();
    other_doubts.retain(|doubt| !matches!(doubt.distortion, Distortion::Errors(_)));
    for effects in [&mut whole, &mut short] {
        if has_errors {
            effects.notes.push(Text::warning(ERRORS_NOTE));
        }
        effects.notes.extend(doubts::notes(&other_doubts));
    }
    // A terminal shows only the caption of a table.
    let mut caption = vec![format!("{}.", short.title()), short.caption.terminal()];
    caption.extend(short.notes.drain(..).map(|note| note.terminal()));
    short.caption = Text::plain(caption.join(" "));
    if table.requests.is_none() {
        terminal_blocks.push(Block::Table(short));
    }
    lead.table(whole);
}

/// Returns the results for a terminal. Settings that leave no room for the metrics get a table of
/// their own.
fn terminal_tables(results: &Table) -> Vec<Block> {
    let mut table = results
        .clone()
        .without_columns(|column, _| column.page_only);
    let is_setting = |column: &Column| column.kind == ColumnKind::Text;
    let mut settings = table
        .clone()
        .without_columns(|column, _| !is_setting(column));
    if settings.columns.len() < 2 || settings.unwrapped_width() <= MAX_SETTINGS_WIDTH {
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
    settings.caption = Text::default();
    vec![numbered(settings), numbered(table)]
}

fn meanings_table(rows: Vec<[String; 2]>) -> Table {
    let columns = [
        Column::text("column", "column"),
        Column::text("meaning", "understood as"),
    ];
    let mut table = Table::new("columns", Text::parse(MEANINGS_CAPTION), &columns);
    for row in rows {
        table.row(row.map(Cell::text).to_vec());
    }
    table
}

/// Groups the column names by meaning. Omits constant columns, which the conditions already list.
fn short_meanings_table(table: &RunTable) -> Table {
    let columns = table.columns.iter().filter(|column| !column.is_constant());
    let mut rows = Vec::new();
    for same_meaning in grouped_by(columns, |column| column.describe_meaning()) {
        let names = distinct(same_meaning.iter().map(|column| column.name.as_str())).join(", ");
        let names = shortened(&names, MAX_NAMES_CHARS);
        let mut meaning = same_meaning[0].describe_meaning();
        for line in textwrap::wrap(&names, NAMES_WIDTH) {
            // Only the first line shows the meaning.
            rows.push([line.to_string(), std::mem::take(&mut meaning)]);
        }
    }
    meanings_table(rows)
}

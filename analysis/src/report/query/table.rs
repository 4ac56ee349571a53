//! Arranges a selection as a table.

use super::dataset::{
    Dimension, Flag, MetricInfo, MetricKind, Reading, Row, SetUp, label, partition,
};
use super::renames::{Rename, Renames};
use super::selection::Selection;
use super::{QueryError, metric_rows, notes};
use crate::groups::distortion::Distortion;
use crate::lists::distinct;
use crate::number::Number;
use crate::prose::{capitalized, join_non_empty, listed, text_if};
use crate::report::document::text::one_line;
use crate::report::document::{
    Cell, Column, ColumnGroup, ColumnKind, OutputKind, ShortNote, Table, Text, are_unknown, doubts,
    key_with,
};
use crate::report::wording::captions::UNPAIRED;
use crate::report::wording::{cells, machine};

/// The options of `telegraft table`.
#[derive(Clone, Debug, Default)]
pub struct TableLayout {
    /// The settings that name the rows. `metric` gives each metric a row.
    pub rows: Vec<String>,
    /// The settings whose values get their own columns.
    pub cols: Vec<String>,
    /// The names of the metrics; none for the default ones.
    pub metrics: Vec<String>,
    /// Replaces the generated title.
    pub title: Option<String>,
    /// Replaces the description of the experiment. An empty text removes it.
    pub subtitle: Option<String>,
    /// The user's own names for values and headings.
    pub renames: Vec<Rename>,
    /// The file's name without its extension, from which the LaTeX label is made.
    pub name: String,
    /// The output format.
    pub format: TableFormat,
}

/// The formats of a table. Each parses from its name and from its file extension.
#[derive(Clone, Copy, Debug, Default, PartialEq, strum::EnumString)]
#[strum(ascii_case_insensitive)]
#[expect(missing_docs, reason = "the variants are the names of formats")]
pub enum TableFormat {
    #[default]
    #[strum(serialize = "text", serialize = "txt")]
    Text,
    Csv,
    #[strum(serialize = "markdown", serialize = "md")]
    Markdown,
    #[strum(serialize = "latex", serialize = "tex")]
    Latex,
    Json,
}

impl TableFormat {
    /// Whether a program reads the table. Its cells are then plain numbers, and their flags get a
    /// column.
    pub(crate) fn is_machine_readable(self) -> bool {
        matches!(self, TableFormat::Csv | TableFormat::Json)
    }
}

const UNUSED_WORDS_NOTE: &str =
    "CSV and JSON keep their cells and keys, so --rename and --subtitle have no effect.";

/// The metrics and the dimensions of a table.
pub(super) struct Arrangement<'a> {
    pub(super) metrics: Vec<MetricInfo>,
    /// The dimensions of `--rows` and `--cols`.
    chosen: Vec<&'a Dimension>,
    pub(super) rows: Vec<&'a Dimension>,
    pub(super) columns: Vec<&'a Dimension>,
    /// The dimensions that follow from the `columns`. A note has their values.
    pub(super) implied: Vec<&'a Dimension>,
    /// The number of `rows` before the metric, if the metrics are rows too.
    metric_position: Option<usize>,
}

impl<'a> Arrangement<'a> {
    /// Drops the rows of the selection that the table cannot show.
    pub(super) fn new(
        selection: &mut Selection<'a>,
        layout: &TableLayout,
    ) -> Result<Self, QueryError> {
        let metric_position = layout.metric_position(selection);
        let metric_position = metric_position.filter(|_| !layout.format.is_machine_readable());
        let layout = &layout.with_metric_columns(selection);
        let metrics = selection.choose_metrics(&layout.metrics)?;
        let chosen = selection.choose_dimensions(&[&layout.rows[..], &layout.cols].concat())?;
        let (rows, columns) = chosen.split_at(layout.rows.len());
        let varying = if columns.is_empty() {
            selection.other_row_dimensions(&chosen)
        } else {
            selection.other_varying_dimensions(&chosen)
        };
        let (implied, others): (Vec<_>, Vec<_>) = varying
            .into_iter()
            .partition(|dimension| dimension.follows_from(columns, &selection.rows));
        // With the metrics in the rows, readers compare the other settings side by side.
        let (rows, columns) = if metric_position.is_some() && columns.is_empty() {
            (rows.to_vec(), others)
        } else {
            ([rows, &others].concat(), columns.to_vec())
        };
        Ok(Arrangement {
            metrics,
            rows,
            columns,
            metric_position,
            implied,
            chosen,
        })
    }
}

/// What a column shows of a metric.
#[derive(Clone, Copy, PartialEq)]
enum Quantity {
    Value,
    Ratio,
}

/// A table that grows by columns.
struct Builder<'a> {
    table: Table,
    selection: &'a Selection<'a>,
    format: TableFormat,
    /// The dimensions that name a value in a note.
    shown: &'a [&'a Dimension],
    /// The flags in each line.
    flags: Vec<Vec<String>>,
}

/// Returns the table, and the warnings and notes that the command prints on stderr.
pub(crate) fn build_with_messages(
    selection: Selection<'_>,
    layout: &TableLayout,
) -> Result<(Table, Vec<String>), QueryError> {
    // A wrong name is an error in every format.
    let mut renames = Renames::resolve(&selection, layout)?;
    if layout.format.is_machine_readable() {
        renames = Renames::default();
    }
    let dimensions = renames.dimensions(selection.dimensions);
    let mut selection = selection.with_renames(renames, &dimensions);
    let table = build(&mut selection, layout)?;
    let mut messages = selection.warnings();
    let has_own_words = layout.subtitle.is_some() || !layout.renames.is_empty();
    if has_own_words && layout.format.is_machine_readable() {
        messages.push(UNUSED_WORDS_NOTE.to_owned());
    }
    if layout.format == TableFormat::Csv && !selection.filters.is_empty() {
        messages.push(format!("Selection: {}.", selection.scope(None)));
    }
    // A note in a file is easy to miss, and CSV has no notes.
    let is_repeated = |note: &&Text| match layout.format {
        TableFormat::Csv => true,
        TableFormat::Text => false,
        TableFormat::Markdown | TableFormat::Latex | TableFormat::Json => note.is_marked(),
    };
    let notes = table.all_notes();
    messages.extend(notes.iter().filter(is_repeated).map(Text::terminal));
    Ok((table, messages))
}

pub(super) fn build(
    selection: &mut Selection<'_>,
    layout: &TableLayout,
) -> Result<Table, QueryError> {
    let Arrangement {
        metrics,
        chosen,
        rows: row_dimensions,
        columns: column_dimensions,
        implied,
        metric_position,
    } = Arrangement::new(selection, layout)?;
    let column_dimensions = &column_dimensions[..];
    let shown = [&row_dimensions, column_dimensions].concat();
    let mut annotations = selection.annotate(&metrics, &shown);
    let mut caption = annotations.caption.then(annotations.trials);
    let scope = selection.scope(annotations.operation.clone());
    if !selection.is_for_report && !scope.is_empty() {
        caption = caption.then(Text::plain(format!(" Selection: {scope}.")).printed_as([]));
    }
    let implied_values = selection.implied_values_note(&implied, column_dimensions);
    annotations.notes.extend(implied_values);
    if let Some(reference) = selection.reference_label() {
        annotations
            .notes
            .push(ratio_note(selection, &reference, &shown));
    }

    // A saved table must explain its dashes. A report has notes of its own on them.
    if !selection.is_for_report {
        let reasons = selection.withheld_sentences(&metrics);
        selection
            .left_out
            .retain(|sentence| !reasons.contains(sentence));
        let reasons = reasons
            .iter()
            .map(|reason| selection.renames.in_prose(reason));
        annotations.notes.extend(reasons.map(Text::plain));
    }

    let set_up = selection.set_up(&metrics, &[&shown[..], &implied].concat());
    let subtitle = (layout.subtitle.as_deref()).filter(|_| !layout.format.is_machine_readable());
    let mut filters = one_line(&set_up.other_filters.join("; "));
    if let Some(subtitle) = subtitle {
        annotations.notes.extend(subtitle_notes(subtitle, &set_up));
        // Without the description, nothing else has the filters on settings.
        filters = selection.scope_in_words(None);
    }
    if !filters.is_empty() {
        caption = caption.then(ShortNote::Caveat(format!("Selection: {filters}.")).into());
    }
    let lines = selection.lines(&row_dimensions, column_dimensions);
    let shown_by_line = lines.iter().map(|line| selection.shown(line, &[], &shown));
    let title = layout
        .title
        .clone()
        .unwrap_or_else(|| renamed_title(&metrics, &chosen, &selection.renames));
    let mut builder = Builder {
        table: Table {
            own_title: Some(one_line(&title)),
            // A command's caption has its filters as they were typed.
            set_up: if subtitle.is_some() {
                Text::default()
            } else if selection.is_for_report {
                Text::plain(set_up.with_selection(annotations.operation.as_ref()))
                    .printed_as([set_up.description.printed()])
            } else {
                set_up.description.for_table()
            },
            conditions: machine::conditions(
                set_up.description.beyond_short(),
                annotations.conditions,
            ),
            notes: annotations.notes,
            output: OutputKind::Table,
            facts: selection.shown(&selection.rows, &[], &shown).rows,
            shown_by_row: shown_by_line.enumerate().collect(),
            ..Table::new(latex_name(&layout.name), caption.trim_start(), &[])
        },
        selection,
        format: layout.format,
        shown: &shown,
        flags: vec![Vec::new(); lines.len()],
    };
    // Plain cells do not carry their doubts.
    if layout.format.is_machine_readable() {
        let notes = doubts::notes(&annotations.doubts);
        builder.table.notes.splice(..0, notes);
    }
    for dimension in row_dimensions {
        builder.add_setting(dimension, &lines);
    }
    for metric in &metrics {
        for column_rows in partition(&selection.rows, column_dimensions) {
            let row_in_column =
                |line: &Vec<Row>| line.iter().copied().find(|row| column_rows.contains(row));
            let values = column_dimensions.iter().map(|dimension| {
                format!("{}_{}_", dimension.key, dimension.spelled(column_rows[0]))
            });
            let key = values.collect::<String>() + &metric.key;
            let mut column = match metric_position {
                None => metric_column(metric, column_rows[0], column_dimensions, selection),
                Some(_) => settings_column(column_rows[0], column_dimensions, selection),
            };
            column.key = one_line(&key).into();
            builder.add_metric(
                metric,
                column,
                &lines.iter().map(row_in_column).collect::<Vec<_>>(),
            );
        }
    }
    if let Some(position) = metric_position {
        metric_rows::fold(&mut builder.table, position, &metrics, selection);
    }
    Ok(builder.finish())
}

/// Returns a column, without a key, for a metric at a row's values of the `dimensions`.
fn metric_column(
    metric: &MetricInfo,
    row: Row,
    dimensions: &[&Dimension],
    selection: &Selection<'_>,
) -> Column {
    let name = one_line(selection.renames.metric_header(metric));
    let label = one_line(&label(row, dimensions));
    let is_one_column = label.is_empty() && selection.references.is_none();
    let group = match metric.group {
        Some(heading) if is_one_column && name == metric.header => {
            ColumnGroup::new(heading, &metric.name)
        }
        _ => ColumnGroup::new(&name, &label),
    };
    let header = join_non_empty([label, name], " ");
    Column {
        group: Some(group),
        has_numeric_header: are_numbers(row, dimensions),
        ..Column::owned_number(String::new(), header, selection.renames.metric_unit(metric))
    }
}

/// Like [`metric_column`], for a table whose rows name the metrics.
fn settings_column(row: Row, dimensions: &[&Dimension], selection: &Selection<'_>) -> Column {
    let header = match one_line(&label(row, dimensions)) {
        label if label.is_empty() => "value".to_owned(),
        label => label,
    };
    let group = match dimensions {
        [only] => only.shown(row).map(|value| {
            let setting = selection.renames.setting_header(only);
            ColumnGroup::new(&one_line(&setting), &one_line(&value))
        }),
        _ => None,
    };
    Column {
        group,
        has_numeric_header: are_numbers(row, dimensions),
        ..Column::owned_number(String::new(), header, "")
    }
}

/// Whether the values of a row are settings of `bench`, of which one is a number. A user's label
/// stays as it was typed.
fn are_numbers(row: Row, dimensions: &[&Dimension]) -> bool {
    let is_as_stored = |one: &&Dimension| one.setting.is_some() && one.own_label(row).is_none();
    dimensions.iter().all(is_as_stored) && dimensions.iter().any(|one| one.number(row).is_some())
}

/// For example `Throughput and p99 latency by replicas`.
pub(super) fn title(metrics: &[MetricInfo], by: &[&Dimension]) -> String {
    renamed_title(metrics, by, &Renames::default())
}

fn renamed_title(metrics: &[MetricInfo], by: &[&Dimension], renames: &Renames) -> String {
    let metrics = listed(
        metrics.iter().map(|metric| renames.metric_header(metric)),
        "and",
    );
    let by = listed(
        by.iter().map(|dimension| renames.setting_header(dimension)),
        "and",
    );
    capitalized(&join_non_empty([metrics, by], " by "))
}

/// Returns the notes that take the place of the description: the user's text, and the offered load.
fn subtitle_notes(subtitle: &str, set_up: &SetUp) -> Vec<Text> {
    let load = set_up.description.offered_load(set_up.has_throughput);
    let texts = [
        one_line(subtitle).trim().to_owned(),
        text_if(!load.is_empty(), format!("Load: {load}.")),
    ];
    let texts = texts.into_iter().filter(|text| !text.is_empty());
    texts
        .map(|text| Text::plain(&text).printed_as([ShortNote::SetUp(text)]))
        .collect()
}

fn ratio_note(selection: &Selection<'_>, reference: &str, shown: &[&Dimension]) -> Text {
    let baseline = format!("Ratios are relative to {reference}");
    let note = Text::plain(format!(
        "{baseline}. A ratio that is estimated from trials can differ from the quotient of its cells."
    ));
    let printed = format!("{baseline}, and can differ from the quotient of the cells.");
    let facts = selection.shown(&selection.rows, &[], shown).rows;
    let directories = distinct(facts.iter().map(|row| row.id.0));
    let unpaired = (directories.len() > 1).then(|| UNPAIRED.to_owned());
    note.printed_as([printed].into_iter().chain(unpaired).map(ShortNote::Caveat))
}

/// Reduces a file name to what the names of LaTeX labels and macros can have.
pub(crate) fn latex_name(file: &str) -> String {
    let words = file.split(|c: char| !c.is_ascii_alphanumeric());
    match join_non_empty(words.map(str::to_owned), "-") {
        name if name.is_empty() => "results".to_owned(),
        name => name,
    }
}

/// Returns a value as readers see it, without the mark for a distortion.
fn flagged_cell(value: Cell, flags: &[Flag]) -> Cell {
    match value {
        _ if flags.contains(&Flag::BeyondTimeout) => Cell::BeyondTimeout,
        Cell::Number(bound) if flags.contains(&Flag::LowerBound) => {
            Cell::with_numbers(format!("≥{}", bound.rounded_down()))
        }
        // A dash cannot carry doubts.
        Cell::Unknown => value.with_marks(flags.to_vec()),
        value => {
            let others = flags.iter().filter(|flag| flag.distortion().is_none());
            value.with_marks(others.copied().collect())
        }
    }
}

impl Builder<'_> {
    fn add_setting(&mut self, dimension: &Dimension, lines: &[Vec<Row>]) {
        let rows = || lines.iter().map(|line| line[0]);
        let label = |row: Row| dimension.own_label(row);
        let is_numeric = rows().all(|row| {
            label(row).is_none()
                && (dimension.number(row).is_some() || dimension.value(row).is_none())
        });
        let cells = rows().map(|row| match dimension.number(row).map(Number::setting) {
            Some(number) if self.is_number_cell(number, dimension, row) => Cell::Number(number),
            _ => dimension.stored(row).map_or(Cell::Unknown, Cell::Text),
        });
        let cells: Vec<Cell> = cells.collect();
        let key = one_line(&dimension.key);
        let header = one_line(&self.selection.renames.setting_header(dimension));
        let mut column = if is_numeric {
            Column::owned_number(key, header, "")
        } else {
            Column::owned_text(key, header)
        };
        column.is_setting = true;
        let labels = rows().zip(&cells);
        column.labels = labels
            .filter_map(|(row, cell)| Some((cell.shown(), label(row)?.to_owned())))
            .collect();
        self.table.append_column(column, cells);
    }

    /// Whether a setting's cell is formatted as a number. A user's label such as 2024 or 0.50 stays
    /// as typed, unless programs could not parse it.
    fn is_number_cell(&self, number: Number, dimension: &Dimension, row: Row) -> bool {
        let typed = dimension.spelled(row);
        match self.format {
            _ if dimension.setting.is_some() || number.to_string() == typed => true,
            TableFormat::Json => true,
            // CSV escapes a text that begins with a sign.
            TableFormat::Csv => typed.parse() != Ok(number.value) || typed.starts_with(['-', '+']),
            TableFormat::Text | TableFormat::Markdown | TableFormat::Latex => false,
        }
    }

    /// Adds the values of `rows`, one for each line, and their ratios.
    fn add_metric(&mut self, metric: &MetricInfo, column: Column, rows: &[Option<Row>]) {
        self.add_readings(column.clone(), metric, rows, Quantity::Value);
        if self.selection.references.is_some() {
            let mut ratio = Column::owned_number(format!("{}_ratio", column.key), "ratio", "");
            ratio.group =
                (column.group).map(|group| ColumnGroup::new(&group.heading, &ratio.header));
            self.add_readings(ratio, metric, rows, Quantity::Ratio);
        }
    }

    fn add_readings(
        &mut self,
        mut column: Column,
        metric: &MetricInfo,
        rows: &[Option<Row>],
        quantity: Quantity,
    ) {
        let is_machine_readable = self.format.is_machine_readable();
        let mut values = Vec::new();
        let mut intervals = Vec::new();
        let dataset = self.selection.dataset;
        let read = |row| match quantity {
            Quantity::Value => self.selection.read(row, metric),
            Quantity::Ratio => self.selection.ratio(row, metric),
        };
        for (at, (row, line_flags)) in rows.iter().zip(&mut self.flags).enumerate() {
            let reading = row.and_then(read).unwrap_or_default();
            let is_intended_overload = !reading.is_lacking()
                && row.is_some_and(|row| dataset.is_intended_overload(row, metric));
            let Reading { estimate, flags } = reading;
            let [value, interval] = match (quantity, metric.kind) {
                (Quantity::Ratio, _) => cells::estimated_ratio(estimate, Number::sig3),
                (Quantity::Value, MetricKind::Count) => cells::estimated_count(estimate),
                (Quantity::Value, _) => cells::estimate(estimate),
            };
            line_flags.extend(flags.iter().map(|flag| format!("{}: {flag}", column.key)));
            if is_intended_overload {
                line_flags.push(format!("{}: {}", column.key, Distortion::Overload));
                // A bound has its own sign, and never a mark.
                let is_bound = flags.iter().any(|flag| flag.is_bound());
                if !is_machine_readable && !is_bound {
                    self.table.csv_only_marks.push((at, column.key.to_string()));
                }
            }
            values.push(match row {
                Some(row) if !is_machine_readable => {
                    flagged_cell(value, &flags).with_doubts(notes::doubts(*row, &flags, self.shown))
                }
                _ => value,
            });
            intervals.push(interval);
        }
        let interval_key = key_with(&column.key, "95");
        column.metric = metric.run_metric;
        self.table.append_column(column, values);
        self.table.append_column(
            Column::owned_confidence_interval(interval_key, ""),
            intervals,
        );
    }

    fn finish(mut self) -> Table {
        if self.format.is_machine_readable() {
            let flags = self.flags.iter().map(|flags| Cell::text(flags.join("; ")));
            self.table
                .append_column(Column::text("flags", "flags"), flags);
        }
        self.selection
            .renames
            .rename_columns(&mut self.table.columns);
        // Programs get the same columns for any number of trials.
        let keeps_empty = self.format.is_machine_readable() && !self.selection.without_intervals;
        self.table.without_columns(|column, cells| {
            column.kind == ColumnKind::Interval && are_unknown(cells) && !keeps_empty
        })
    }
}

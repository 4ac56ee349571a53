//! Writes a summary for a terminal.

use anstyle::{AnsiColor, Style};
use telegraft_formats::systems::System;

use crate::lists::distinct;
use crate::prose::text_if;
use crate::report::document::text::{WIDTH, shortened, wrap};
use crate::report::document::{
    Block, Cell, Column, Doubt, FEW_SAMPLES, MARK, Role, Span, Table, Text, UNKNOWN, doubts,
};
use crate::report::sections::summary::{Label, Layout, Row, Summary};
use crate::report::sections::topics::Headline;
use crate::report::wording::audit::Audit;
use crate::report::wording::cells::{estimate, latency, percent_of_ceiling};

/// The maximum width of a name from the user.
const MAX_NAME_WIDTH: usize = 16;

/// The maximum number of columns that identify a row. Beyond it, the settings share one column.
const MAX_NAME_COLUMNS: usize = 4;

/// The minimum width of a column of labels.
const MIN_LABEL_WIDTH: usize = 11;

const HEADER: Style = Style::new().bold();
const GOOD: Style = AnsiColor::Green.on_default().bold();
const BAD: Style = AnsiColor::Red.on_default().bold();
const WARNING: Style = AnsiColor::Yellow.on_default();
const LABEL: Style = AnsiColor::Cyan.on_default().bold();
const NOTE: Style = Style::new().dimmed();

impl Summary {
    /// Returns the summary as text with 80 columns, with the escape sequences of its styles. `end` has
    /// the last lines, for example the path of the report's page.
    pub(in crate::report) fn styled(&self, layout: &Layout, end: &str) -> String {
        let (above, below) = self
            .warnings
            .split_at(self.warnings.len() - layout.warnings_below);
        let (results, mut explained) = self.main_table(layout);
        let extra_tables: Vec<String> = layout
            .secondary_tables
            .iter()
            .filter_map(|table| titled_table(table, &mut explained))
            .collect();
        let omitted_table_warnings: String = layout
            .omitted_table_warnings
            .iter()
            .map(|text| note(&text.terminal()))
            .collect();
        let answers: Vec<_> = layout.headlines.iter().map(Headline::labelled).collect();
        paragraphs(&[
            self.styled_verdict() + &warnings(above),
            results,
            warnings(below),
            extra_tables.join("\n") + &omitted_table_warnings,
            labelled(&answers, LABEL),
            self.styled_facts(layout),
            end.to_owned(),
        ])
    }

    /// Returns the set-up of the main table, and the notes on its values.
    pub(in crate::report) fn styled_facts(&self, layout: &Layout) -> String {
        let has_ceiling = table(&self.rows).position("ceiling").is_some();
        let facts: Vec<_> = layout
            .facts
            .iter()
            .filter(|fact| fact.label != Label::Ceiling || has_ceiling)
            .map(|fact| (fact.label.to_string(), fact.text.clone()))
            .collect();
        labelled(&facts, NOTE)
    }

    /// Returns the main table with its notes, and the doubts that they explain.
    pub(in crate::report) fn main_table(&self, layout: &Layout) -> (String, Vec<Doubt>) {
        if let Some(results) = &layout.results {
            return (with_notes(results), results.doubts());
        }
        let table = table(&self.rows);
        let mut all_doubts = Vec::new();
        let mut reasons_by_mark = Vec::new();
        for row in &self.rows {
            all_doubts.extend_from_slice(&row.doubts);
            reasons_by_mark.push([row.remarks.clone(), doubts::reasons(&row.doubts)].concat());
        }
        if table.position("ceiling").is_some() {
            for row in &self.rows {
                all_doubts.extend_from_slice(&row.ceiling_doubts);
                reasons_by_mark.push(doubts::reasons(&row.ceiling_doubts));
            }
        }
        reasons_by_mark.retain(|reasons| !reasons.is_empty());
        let notes = self.row_notes(&all_doubts, &reasons_by_mark);
        (styled_table(&table) + &notes, all_doubts)
    }

    /// Explains the marks below the table, because a terminal has no room for another column.
    fn row_notes(&self, all_doubts: &[Doubt], reasons_by_mark: &[Vec<String>]) -> String {
        let mut reasons = distinct(self.rows.iter().flat_map(|row| row.remarks.clone()));
        reasons.extend(doubts::reasons(all_doubts));
        let joined = doubts::joined_reasons(&reasons, reasons_by_mark);
        let remarks = text_if(
            !reasons.is_empty(),
            note(&format!("Marked rows: {MARK} {joined}.")),
        );
        let is_sparse = self.rows.iter().any(|row| !row.sparse.is_empty());
        remarks + &text_if(is_sparse, note(FEW_SAMPLES))
    }

    pub(in crate::report) fn styled_verdict(&self) -> String {
        let style = match self.consistent {
            Some(false) => BAD,
            _ if self.verdict.starts_with(MARK) => WARNING.bold(),
            Some(true) => GOOD,
            None => HEADER,
        };
        painted(style, &wrap(&self.verdict, ""))
    }
}

/// Puts an empty line between the parts that have a text.
pub(in crate::report) fn paragraphs(parts: &[String]) -> String {
    let parts: Vec<&str> = parts
        .iter()
        .map(|part| part.trim_end())
        .filter(|part| !part.is_empty())
        .collect();
    parts.join("\n\n") + "\n"
}

pub(in crate::report) fn heading(text: &str) -> String {
    painted(LABEL, &wrap(text, "  "))
}

pub(in crate::report) fn warnings(texts: &[String]) -> String {
    texts
        .iter()
        .map(|text| painted(WARNING, &wrap(text, "  ")))
        .collect()
}

/// Returns a list with the labels in a column of their own. A label that repeats the one above is
/// left out.
fn labelled(items: &[(String, String)], style: Style) -> String {
    let widths = items.iter().map(|(label, _)| label.len() + 1);
    let indent = " ".repeat(widths.fold(MIN_LABEL_WIDTH, usize::max));
    let mut list = String::new();
    for same_label in items.chunk_by(|(label, _), (next_label, _)| label == next_label) {
        let (label, _) = &same_label[0];
        let lines: Vec<String> = same_label
            .iter()
            .flat_map(|(_, text)| wrap(&format!("{indent}{text}"), &indent))
            .collect();
        let text = lines.join("\n");
        // The label overwrites the start of the first line's indent.
        list += &format!("{style}{label}{style:#}{}\n", &text[label.len()..]);
    }
    list
}

/// Returns the texts and tables among `blocks` in the styles of a summary, each followed by an
/// empty line.
pub(in crate::report) fn styled_blocks(blocks: &[Block]) -> String {
    let parts = blocks.iter().filter_map(|block| match block {
        Block::Answer(text) => Some(painted(HEADER, &wrap(&text.terminal(), ""))),
        Block::Warnings(texts) => Some(painted(WARNING, &wrapped(texts))),
        Block::List(texts) => Some(painted(Style::new(), &wrapped(texts))),
        Block::Table(table) => Some(styled_table(table) + &note(&table.caption.terminal())),
        _ => None,
    });
    parts.map(|part| part + "\n").collect()
}

/// Wraps each text. Code spans stay on one line, so that readers can copy an option.
fn wrapped(texts: &[Text]) -> Vec<String> {
    let unbroken = |span: &Span| match span {
        Span::Code(code) => code.replace(' ', "\u{a0}"),
        Span::Plain(text) | Span::Emphasis(text) => text.clone(),
    };
    let mut lines = Vec::new();
    for text in texts {
        let line: String = text.spans().iter().map(unbroken).collect();
        lines.extend(wrap(&line, "  "));
    }
    lines
}

/// Gives each line its own escape sequences, because pagers reset the style at the end of a line.
fn painted(style: Style, lines: &[String]) -> String {
    let lines = lines.iter().filter(|line| !line.is_empty());
    lines
        .map(|line| format!("{style}{line}{style:#}\n"))
        .collect()
}

fn note(text: &str) -> String {
    painted(NOTE, &wrap(text, ""))
}

/// Gives only the reasons for marks that earlier tables have not `explained`, and adds them there.
fn titled_table(table: &Table, explained: &mut Vec<Doubt>) -> Option<String> {
    let table = table.for_terminal()?;
    let mut new_doubts = table.doubts();
    new_doubts.retain(|new| explained.iter().all(|old| old.distortion != new.distortion));
    let notes = [doubts::notes(&new_doubts), table.notes.clone()].concat();
    let notes: Vec<String> = notes.iter().map(Text::terminal).collect();
    explained.extend(new_doubts);
    Some(format!(
        "{}:\n{}{}",
        table.title(),
        styled_table(&table),
        note(&notes.join(" "))
    ))
}

/// Gives each note its own lines, because each explains another mark.
fn with_notes(table: &Table) -> String {
    let notes = table
        .all_notes()
        .into_iter()
        .map(|text| painted(NOTE, &wrap(&text.terminal(), "  ")));
    styled_table(table) + &notes.collect::<String>()
}

fn styled_table(table: &Table) -> String {
    let parts = table.narrow_parts().into_iter();
    let parts =
        parts.map(|[header, rows]| painted(HEADER, &header) + &painted(Style::new(), &rows));
    parts.collect::<Vec<_>>().join("\n")
}

/// A column with a cell for each row.
struct TextColumn {
    column: Column,
    cells: Vec<String>,
}

impl TextColumn {
    fn names(header: &'static str, rows: &[Row], cell: impl Fn(&Row) -> String) -> Self {
        let column = Column::text(header, header);
        let cells = rows.iter().map(cell).collect();
        TextColumn { column, cells }
    }

    fn numbers(header: &str, rows: &[Row], cell: impl Fn(&Row) -> String) -> Self {
        let column = Column::owned_number(header.to_owned(), header.to_owned(), "");
        let cells = rows.iter().map(cell).collect();
        TextColumn { column, cells }
    }
}

/// Returns the main table, with shorter headers and fewer columns than on the page.
fn table(rows: &[Row]) -> Table {
    let rows: Vec<Row> = rows.iter().map(Row::shown).collect();
    let mut table = Table::default();
    for text in name_columns(&rows).into_iter().chain(result_columns(&rows)) {
        table.append_column(text.column, text.cells.into_iter().map(Cell::Text));
    }
    let mut table = table.for_terminal().unwrap_or_default();
    let has_audit_problem = |row: &Row| matches!(row.audit, Audit::Failed | Audit::Partly { .. });
    // Two columns are dispensable: the verdict covers the audits that passed, and no answer quotes
    // the ceiling.
    if !rows.iter().any(has_audit_problem) {
        table = drop_column_if_too_wide(table, "audit");
    }
    drop_column_if_too_wide(table, "ceiling")
}

fn drop_column_if_too_wide(table: Table, key: &str) -> Table {
    if table.unwrapped_width() > WIDTH {
        table.without_columns(|column, _| column.key == key)
    } else {
        table
    }
}

/// Returns the columns that say which configuration a row is.
fn name_columns(rows: &[Row]) -> Vec<TextColumn> {
    let mut workloads = TextColumn::names("workload", rows, |row| truncated_name(&row.workload));
    for (at, [above, row]) in rows.array_windows().enumerate() {
        if above.workload == row.workload {
            workloads.cells[at + 1].clear();
        }
    }
    // The mark concerns all values of a row, so it begins the line.
    for (cell, row) in workloads.cells.iter_mut().zip(rows) {
        if row.remark().is_marked() {
            *cell = format!("{MARK} {cell}");
        }
    }
    let mut columns = vec![workloads];
    let shows_systems = rows
        .iter()
        .any(|row| row.system != System::default().to_string());
    // The replica count is omitted if all systems have the same.
    let same_size = rows.iter().all(|row| row.replicas == rows[0].replicas);
    let header = if shows_systems { "system" } else { "replicas" };
    columns.push(TextColumn::names(header, rows, |row| match row.replicas {
        replicas if !shows_systems => replicas.to_string(),
        replicas if replicas == 0 || same_size => truncated_name(&row.system),
        replicas => format!("{} ×{replicas}", truncated_name(&row.system)),
    }));
    let settings = rows.iter().take(1).flat_map(|row| &row.settings);
    for (at, first) in settings.enumerate() {
        let mut across_rows = rows.iter().map(|row| &row.settings[at]);
        if across_rows.any(|setting| setting.is_named || setting.value != first.value) {
            let cell = |row: &Row| {
                let value = row.settings[at].value.as_ref();
                value.map_or(UNKNOWN.to_owned(), |value| {
                    // Faults and variants often differ only in their last word.
                    if first.setting.is_derived() {
                        value.to_string()
                    } else {
                        truncated_name(&value.to_string())
                    }
                })
            };
            columns.push(TextColumn::names(first.setting.names().short, rows, cell));
        }
    }
    if columns.len() > MAX_NAME_COLUMNS {
        columns.truncate(2);
        columns.push(TextColumn::names("settings", rows, |row| {
            let named = row.settings.iter().filter(|setting| setting.is_named);
            let phrases: Vec<&str> = named.map(|setting| setting.phrase.as_str()).collect();
            phrases.join(", ")
        }));
    }
    if rows.iter().any(|row| row.directory.is_some()) {
        let name = |row: &Row| truncated_name(row.directory.as_deref().unwrap_or_default());
        columns.push(TextColumn::names("directory", rows, name));
    }
    columns
}

fn result_columns(rows: &[Row]) -> Vec<TextColumn> {
    let delivery_p50 = |row: &Row| latency(row.delivery_p50).shown();
    let mut throughput = TextColumn::numbers("ops/s", rows, rate);
    // Only a configuration without a valid run has no throughput.
    throughput.column.role = Role::Outcome;
    let ceiling = |row: &Row| {
        row.of_ceiling.map_or(UNKNOWN.to_owned(), |fraction| {
            let share = Cell::text(format!("{} %", percent_of_ceiling(fraction)));
            share.with_doubts(row.ceiling_doubts.clone()).shown()
        })
    };
    let mut columns = vec![
        TextColumn::numbers("delivery p50 ms", rows, delivery_p50),
        throughput,
        TextColumn::numbers("ceiling", rows, ceiling),
    ];
    let percentiles = rows.iter().take(1).flat_map(|row| &row.percentiles);
    for (index, (percentile, _)) in percentiles.enumerate() {
        let cell = |row: &Row| row.percentile(index).shown();
        columns.push(TextColumn::numbers(
            &format!("{} ms", percentile.name()),
            rows,
            cell,
        ));
    }
    columns.push(TextColumn::names("audit", rows, |row| {
        row.audit.cell().shown()
    }));
    let interruption = |row: &Row| row.interruption().shown();
    columns.push(TextColumn::names("interrupted", rows, interruption));
    columns
}

/// Formats the throughput, for example `18,800 (16,700–21,000)`. An open loop gets no interval.
fn rate(row: &Row) -> String {
    let [rate, interval] = estimate(row.ops_per_s);
    let rate = rate.shown();
    match interval {
        Cell::Interval(low, high) if !row.open_loop => format!("{rate} ({low}–{high})"),
        _ => rate,
    }
}

/// Returns a name that is cut if it is too long.
fn truncated_name(text: &str) -> String {
    shortened(text, MAX_NAME_WIDTH)
}

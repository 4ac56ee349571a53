//! Writes a summary for a terminal.

use anstyle::{AnsiColor, Style};
use telegraft_formats::results::LatencyUs;
use telegraft_formats::systems::System;

use crate::lists::text_if;
use crate::report::document::text::{WIDTH, shortened, wrap};
use crate::report::document::{
    Block, Cell, Column, FEW_SAMPLES, MARK, Span, Table, Text, UNKNOWN, interned,
};
use crate::report::sections::summary::{Label, Layout, Row, Summary};
use crate::report::sections::topics::Headline;
use crate::report::wording::audit::Audit;
use crate::report::wording::cells::{estimate, latency, percent_of_ceiling};

/// The maximum width of a name from the user.
const NAME: usize = 16;

/// The most columns that name a row. With more, the settings share one.
const MOST_NAMES: usize = 4;

/// The least width of a column of labels.
const LABEL_WIDTH: usize = 11;

const HEAD: Style = Style::new().bold();
const GOOD: Style = AnsiColor::Green.on_default().bold();
const BAD: Style = AnsiColor::Red.on_default().bold();
const WARNING: Style = AnsiColor::Yellow.on_default();
const LABEL: Style = AnsiColor::Cyan.on_default().bold();
const NOTE: Style = Style::new().dimmed();

impl Summary {
    /// Returns the summary as text with 80 columns, without colours.
    /// [`Draft::styled_summary`](crate::report::Draft::styled_summary) also has the costs of replicas, or another second table.
    ///
    /// `end` has the last lines, for example the path of the report's page.
    pub fn terminal(&self, end: &str) -> String {
        let answers = Vec::from_iter(self.answers.iter().map(|it| (it.label(), &*it.text)));
        let text = paragraphs(&[
            self.styled_verdict() + &warnings(&self.warnings),
            with_heads(&table(&self.rows)) + &self.sample_note(),
            labelled(&answers, LABEL),
            String::from_iter(self.notes.iter().map(|it| note(it))),
            end.to_owned(),
        ]);
        anstream::adapter::strip_str(&text).to_string()
    }

    /// Returns the summary with the escape sequences of its styles.
    pub(in crate::report) fn styled(&self, layout: &Layout, end: &str) -> String {
        let (above, below) = self
            .warnings
            .split_at(self.warnings.len() - layout.warnings_below);
        let main = table(&self.rows);
        let results = match &layout.results {
            Some(results) => with_notes(results),
            None => with_heads(&main) + &self.sample_note(),
        };
        let further: Vec<String> = layout.further_tables.iter().map(titled).collect();
        let answers = layout.headlines.iter().map(Headline::labelled);
        let has_ceiling = main.position("ceiling").is_some();
        let facts = layout
            .facts
            .iter()
            .filter(|it| it.label != Label::Ceiling || has_ceiling);
        let facts = facts.map(|it| (it.label.to_string(), &*it.text));
        paragraphs(&[
            self.styled_verdict() + &warnings(above),
            results,
            warnings(below),
            further.join("\n")
                + &String::from_iter(layout.marked_notes.iter().map(|it| note(&it.terminal()))),
            labelled(&Vec::from_iter(answers), LABEL),
            labelled(&Vec::from_iter(facts), NOTE),
            end.to_owned(),
        ])
    }

    fn sample_note(&self) -> String {
        let is_marked = self.rows.iter().any(|row| !row.sparse.is_empty());
        text_if(is_marked, note(FEW_SAMPLES))
    }

    fn styled_verdict(&self) -> String {
        let style = match self.consistent {
            Some(false) => BAD,
            _ if self.verdict.starts_with(MARK) => WARNING.bold(),
            Some(true) => GOOD,
            None => HEAD,
        };
        painted(style, &wrap(&self.verdict, ""))
    }
}

/// Puts an empty line between the parts that have a text.
fn paragraphs(parts: &[String]) -> String {
    let parts = parts.iter().map(|part| part.trim_end());
    Vec::from_iter(parts.filter(|part| !part.is_empty())).join("\n\n") + "\n"
}

fn warnings(texts: &[String]) -> String {
    String::from_iter(texts.iter().map(|text| painted(WARNING, &wrap(text, "  "))))
}

/// Returns a list with the labels in a column of their own. A label that repeats the one above is left out.
fn labelled(items: &[(String, &str)], style: Style) -> String {
    let widths = items.iter().map(|(label, _)| label.len() + 1);
    let indent = " ".repeat(widths.fold(LABEL_WIDTH, usize::max));
    let mut list = String::new();
    for same in items.chunk_by(|one, next| one.0 == next.0) {
        let label = &same[0].0;
        let lines = same
            .iter()
            .flat_map(|(_, text)| wrap(&format!("{indent}{text}"), &indent));
        let text = Vec::from_iter(lines).join("\n");
        list += &format!("{style}{label}{style:#}{}\n", &text[label.len()..]);
    }
    list
}

/// Returns the texts and tables among `blocks` in the styles of a summary, each followed by an empty line.
pub(in crate::report) fn styled_blocks(blocks: &[Block]) -> String {
    // An option stays on one line, so that readers can copy it.
    let unbroken = |span: &Span| match span {
        Span::Code(code) => code.replace(' ', "\u{a0}"),
        Span::Plain(text) | Span::Emphasis(text) => text.clone(),
    };
    let lines = |text: &Text| wrap(&String::from_iter(text.spans().iter().map(unbroken)), "  ");
    let wrapped = |texts: &[Text]| Vec::from_iter(texts.iter().flat_map(lines));
    let parts = blocks.iter().filter_map(|block| match block {
        Block::Answer(text) => Some(painted(HEAD, &wrap(&text.terminal(), ""))),
        Block::Warnings(texts) => Some(painted(WARNING, &wrapped(texts))),
        Block::List(texts) => Some(painted(Style::new(), &wrapped(texts))),
        Block::Table(table) => Some(with_heads(table) + &note(&table.caption.terminal())),
        _ => None,
    });
    parts.map(|part| part + "\n").collect()
}

/// Gives each line its own escape sequences, because pagers reset the style at the end of a line.
fn painted(style: Style, lines: &[String]) -> String {
    let lines = lines.iter().filter(|line| !line.is_empty());
    String::from_iter(lines.map(|line| format!("{style}{line}{style:#}\n")))
}

fn note(text: &str) -> String {
    painted(NOTE, &wrap(text, ""))
}

fn titled(table: &Table) -> String {
    let notes: Vec<String> = table.notes.iter().map(Text::terminal).collect();
    format!(
        "{}:\n{}{}",
        table.title(),
        with_heads(table),
        note(&notes.join(" "))
    )
}

/// Gives each note its own lines, because each explains another mark.
fn with_notes(table: &Table) -> String {
    let notes = table
        .notes
        .iter()
        .map(|text| painted(NOTE, &wrap(&text.terminal(), "  ")));
    with_heads(table) + &notes.collect::<String>()
}

fn with_heads(table: &Table) -> String {
    let parts = table.narrow_parts().into_iter();
    let parts = parts.map(|[heads, rows]| painted(HEAD, &heads) + &painted(Style::new(), &rows));
    Vec::from_iter(parts).join("\n")
}

/// A column with a cell for each row.
struct TextColumn {
    column: Column,
    cells: Vec<String>,
}

impl TextColumn {
    fn names(head: &'static str, rows: &[Row], cell: impl Fn(&Row) -> String) -> Self {
        let (column, cells) = (Column::text(head, head), rows.iter().map(cell).collect());
        TextColumn { column, cells }
    }

    fn figures(head: &'static str, rows: &[Row], cell: impl Fn(&Row) -> String) -> Self {
        let column = Column::number(head, head, "");
        let cells = rows.iter().map(cell).collect();
        TextColumn { column, cells }
    }
}

/// Returns the main table, with shorter heads and fewer columns than on the page.
fn table(rows: &[Row]) -> Table {
    let rows = &Vec::from_iter(rows.iter().map(Row::shown));
    let all = Vec::from_iter(names(rows).into_iter().chain(results(rows)));
    let columns = Vec::from_iter(all.iter().map(|it| it.column));
    let mut table = Table::new("summary", Text::default(), &columns);
    for at in 0..rows.len() {
        table.row(all.iter().map(|it| Cell::text(&it.cells[at])).collect());
    }
    let is_alarming = |row: &Row| matches!(row.audit, Audit::Failed | Audit::Partly { .. });
    let audit = (!rows.iter().any(is_alarming)).then_some("audit");
    // The verdict covers the audits that passed, and no answer quotes the ceiling.
    for key in audit.into_iter().chain(["ceiling"]) {
        let is_wide = table.unwrapped_width() > WIDTH;
        table = table.without_columns(|column, _| is_wide && column.key == key);
    }
    table
}

/// Returns the columns that say which configuration a row is.
fn names(rows: &[Row]) -> Vec<TextColumn> {
    let mut workloads = TextColumn::names("workload", rows, |row| cut_name(&row.workload));
    for (at, pair) in rows.windows(2).enumerate() {
        if pair[0].workload == pair[1].workload {
            workloads.cells[at + 1].clear();
        }
    }
    let mut columns = vec![workloads];
    let by_system = rows
        .iter()
        .any(|row| row.system != System::default().to_string());
    // Systems of the same size need no number.
    let same_size = rows.iter().all(|row| row.replicas == rows[0].replicas);
    let head = if by_system { "system" } else { "replicas" };
    columns.push(TextColumn::names(head, rows, |row| match row.replicas {
        replicas if !by_system => replicas.to_string(),
        replicas if replicas == 0 || same_size => cut_name(&row.system),
        replicas => format!("{} ×{replicas}", cut_name(&row.system)),
    }));
    let settings = rows.iter().take(1).flat_map(|row| &row.settings);
    for (at, first) in settings.enumerate() {
        let mut all = rows.iter().map(|row| &row.settings[at]);
        if all.any(|it| it.is_named || it.value != first.value) {
            let cell = |row: &Row| {
                let value = row.settings[at].value.as_ref();
                value.map_or(UNKNOWN.to_owned(), |value| cut_name(&value.to_string()))
            };
            columns.push(TextColumn::names(first.setting.names().short, rows, cell));
        }
    }
    if columns.len() > MOST_NAMES {
        columns.truncate(2);
        columns.push(TextColumn::names("settings", rows, |row| {
            let named = row.settings.iter().filter(|it| it.is_named);
            Vec::from_iter(named.map(|it| it.phrase.as_str())).join(", ")
        }));
    }
    if rows.iter().any(|row| row.directory.is_some()) {
        let name = |row: &Row| cut_name(row.directory.as_deref().unwrap_or_default());
        columns.push(TextColumn::names("directory", rows, name));
    }
    columns
}

/// Returns the columns with the results.
fn results(rows: &[Row]) -> Vec<TextColumn> {
    let mut columns = Vec::new();
    if rows.iter().any(|row| row.seen_p50 != LatencyUs::None) {
        let seen = |row: &Row| latency(row.seen_p50).shown();
        columns.push(TextColumn::figures("delivery p50 ms", rows, seen));
    }
    columns.push(TextColumn::figures("ops/s", rows, rate));
    if rows.iter().any(|row| row.of_ceiling.is_some()) {
        columns.push(TextColumn::figures("ceiling", rows, |row| {
            let share = row.of_ceiling;
            share.map_or(UNKNOWN.to_owned(), |share| {
                format!("{} %", percent_of_ceiling(share))
            })
        }));
    }
    let percentiles = rows.iter().take(1).flat_map(|it| &it.percentiles);
    for (nth, (at, _)) in percentiles.enumerate() {
        let cell = |row: &Row| row.percentile(nth).shown();
        columns.push(TextColumn::figures(interned(at.name() + " ms"), rows, cell));
    }
    columns.push(TextColumn::names("audit", rows, |row| {
        row.audit.cell().shown()
    }));
    if rows.iter().any(|row| row.interrupted.is_some()) {
        let cell = |row: &Row| row.interruption().shown();
        columns.push(TextColumn::names("interrupted", rows, cell));
    }
    if rows.iter().any(|row| row.remark.is_marked()) {
        let cell = |row: &Row| text_if(row.remark.is_marked(), row.remark.shown());
        columns.push(TextColumn::names("remark", rows, cell));
    }
    columns
}

/// For example `18,800 (16,700–21,000)`. A rate that was set gets no interval.
fn rate(row: &Row) -> String {
    match estimate(row.ops_per_s) {
        [rate, Cell::Interval(low, high)] if !row.open_loop => {
            format!("{} ({low}–{high})", rate.shown())
        }
        [rate, _] => rate.shown(),
    }
}

/// Returns a name that is cut if it is too long.
fn cut_name(text: &str) -> String {
    shortened(text, NAME)
}

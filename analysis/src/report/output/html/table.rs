//! Writes tables for the HTML page.

use super::escape::{attribute, escaped_line, marked_up};
use super::{command, file_links};
use crate::lists::present;
use crate::prose::text_if;
use crate::report::document::{Cell, Column, ColumnKind, Table};
use crate::report::output::files::TABLES;

/// The width at which a table is wider than a phone, in characters.
const WIDE: usize = 42;

/// The width at which a table is wider than a printed page, in characters.
const VERY_WIDE: usize = 96;

/// The characters that fit a printed line in the smallest font of tables.
const PRINTED_LINE: usize = 130;

/// The longest part of a header that stays on one line, in characters.
const MAX_UNBROKEN: usize = 14;

/// The width above which cells wrap, in characters.
const WRAP_WIDTH: usize = 34;

/// The maximum number of rows of a table that stays on one printed page.
const MAX_ROWS_ON_PAGE: usize = 24;

/// The minimum number of rows of a sortable table.
const MIN_SORTABLE_ROWS: usize = 3;

/// The space between two columns, in characters.
const GAP: usize = 3;

/// Returns the table in a scrollable box, with its caption above and its notes below.
pub(super) fn table(table: &Table) -> String {
    let id = format!("table-{}", attribute(&table.name));
    let column_wraps: Vec<bool> = (0..table.columns.len())
        .map(|index| column_width(table, index) > WRAP_WIDTH)
        .collect();
    let title = match table.title() {
        "" => String::new(),
        title => format!("<strong>{}.</strong> ", escaped_line(title)),
    };
    let caption = if title.is_empty() && table.caption.is_empty() {
        attribute(&table.name)
    } else {
        title + &marked_up(&table.caption)
    };
    let mut described_by = String::new();
    let mut notes = String::new();
    let texts = table.all_notes();
    if !texts.is_empty() {
        described_by = format!(" aria-describedby=\"{id}-notes\"");
        let line = |note| format!("<p>{}</p>\n", marked_up(note));
        let lines: String = texts.iter().map(line).collect();
        notes = format!("<div class=\"notes\" id=\"{id}-notes\">\n{lines}</div>\n");
    }
    let header_cells: String = table.columns.iter().map(header_cell).collect();
    let rows = table
        .rows
        .iter()
        .map(|cells| row(table, cells, &column_wraps));
    let rows: String = rows.collect();
    format!(
        "<div class=\"{}\" id=\"{id}\">\n\
         <div class=\"scroll\" role=\"group\" tabindex=\"0\" aria-labelledby=\"{id}-caption\">\n\
         <table{}{described_by}>\n<caption id=\"{id}-caption\"><span>{caption} {}</span></caption>\n\
         <thead>\n<tr>\n{header_cells}</tr>\n</thead>\n<tbody>\n{rows}</tbody>\n</table>\n</div>\n\
         <p class=\"hint\" aria-hidden=\"true\">Scroll sideways for more columns.</p>\n\
         {notes}{}</div>\n",
        classes(table),
        text_if(is_sortable(table), " class=\"sortable\""),
        files(table),
        command(&table.command),
    )
}

/// Links the files of a table.
pub(super) fn files(table: &Table) -> String {
    file_links(TABLES, &table.name, [("CSV", "csv"), ("LaTeX", "tex")])
}

fn is_sortable(table: &Table) -> bool {
    let is_number = |column: &Column| column.kind != ColumnKind::Text;
    table.columns.iter().any(is_number) && table.rows.len() >= MIN_SORTABLE_ROWS
}

fn classes(table: &Table) -> String {
    let widths =
        (0..table.columns.len()).map(|index| column_width(table, index).min(WRAP_WIDTH) + GAP);
    let mut classes = match widths.sum::<usize>() {
        VERY_WIDE.. => "table wide very-wide",
        WIDE.. => "table wide",
        _ => "table",
    }
    .to_owned();
    let printed = (0..table.columns.len()).map(|index| narrowest_width(table, index) + 1);
    if printed.sum::<usize>() > PRINTED_LINE {
        classes += " folded-rows";
    }
    if table.rows.len() <= MAX_ROWS_ON_PAGE {
        classes += " short";
    }
    classes
}

/// The width of a column's longest cell or longest word of the header, in characters.
fn column_width(table: &Table, index: usize) -> usize {
    let title = table.columns[index].title();
    let cells = table
        .rows
        .iter()
        .map(|row| row[index].shown().chars().count());
    let header_words = title.split(' ').map(|word| word.chars().count());
    cells.chain(header_words).max().unwrap_or(0)
}

/// The width of a column on paper if its header and its cells wrap wherever they can, in characters.
fn narrowest_width(table: &Table, index: usize) -> usize {
    let title = table.columns[index].title();
    let cells: Vec<String> = table.rows.iter().map(|row| row[index].shown()).collect();
    let words = cells
        .iter()
        .flat_map(|cell| cell.split_inclusive([' ', '-', '–']));
    let parts = unbroken_parts(&title)
        .into_iter()
        .flat_map(|part| part.split(' '));
    let widths = words.chain(parts).map(|part| part.trim().chars().count());
    // Wider cells break within words.
    widths.max().unwrap_or(0).min(WRAP_WIDTH)
}

/// Splits a header within its words, where a line may end. A user's header such as
/// `start_throughput_1s.mean` has no spaces.
fn unbroken_parts(header: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    let mut start = 0;
    let mut word_chars = 0;
    let mut previous = ' ';
    for (at, c) in header.char_indices() {
        let follows_separator = previous == '_' || previous == '.' && c.is_alphabetic();
        if c != ' ' && (follows_separator || word_chars == MAX_UNBROKEN) {
            parts.push(&header[start..at]);
            start = at;
            word_chars = 0;
        }
        word_chars = if c == ' ' { 0 } else { word_chars + 1 };
        previous = c;
    }
    parts.push(&header[start..]);
    parts
}

fn header_cell(column: &Column) -> String {
    let unit = escaped_line(column.unit);
    let unit = text_if(
        !unit.is_empty(),
        format!(" <span class=\"unit\">({unit})</span>"),
    );
    let class = text_if(column.kind != ColumnKind::Text, " class=\"number\"");
    let parts = unbroken_parts(&column.header).into_iter();
    let header = parts.map(escaped_line).collect::<Vec<_>>().join("<wbr>");
    format!("<th scope=\"col\"{class}>{header}{unit}</th>\n")
}

fn row(table: &Table, cells: &[Cell], column_wraps: &[bool]) -> String {
    let is_marked = cells
        .iter()
        .any(|cell| cell.is_marked() || cell.is_doubted());
    let class = text_if(is_marked, " class=\"marked\"");
    let mut row = format!("<tr{class}>");
    for (index, (cell, column)) in cells.iter().zip(&table.columns).enumerate() {
        let classes = present([
            (column.kind != ColumnKind::Text).then_some("number"),
            column_wraps[index].then_some("long"),
            (*cell == Cell::Unknown).then_some("unknown"),
        ]);
        let is_row_header = index == 0 && column.kind == ColumnKind::Text;
        let tag = if is_row_header { "th" } else { "td" };
        let mut attributes = String::new();
        if is_row_header {
            attributes += " scope=\"row\"";
        }
        if !classes.is_empty() {
            attributes += &format!(" class=\"{}\"", classes.join(" "));
        }
        if let Some(sort_key) = sort_key(cell, column.kind) {
            attributes += &format!(" data-value=\"{}\"", attribute(&sort_key));
        }
        row += &format!("<{tag}{attributes}>{}</{tag}>", escaped_line(&cell.shown()));
    }
    row + "</tr>\n"
}

/// Returns the value by which a cell is sorted, if that is not its text.
fn sort_key(cell: &Cell, kind: ColumnKind) -> Option<String> {
    let number = |value: f64| match value {
        f64::INFINITY => Some("Infinity".to_owned()),
        f64::NEG_INFINITY => Some("-Infinity".to_owned()),
        value if value.is_nan() => None,
        value => Some(value.to_string()),
    };
    match cell {
        Cell::Number(value) | Cell::Sparse(value) => number(value.value),
        Cell::Interval(low, _) => number(low.value),
        Cell::Of(count, _) => number(*count as f64),
        Cell::BeyondTimeout => number(f64::INFINITY),
        Cell::Unknown => None,
        Cell::Marked(cell, _) | Cell::Doubted(cell, _) if kind != ColumnKind::Text => {
            sort_key(cell, kind)
        }
        Cell::Marked(cell, _) | Cell::Doubted(cell, _) => {
            Some(cell.unmarked().shown().trim().to_owned())
        }
        cell => {
            let text = cell.shown();
            let trimmed = text.trim();
            match kind {
                ColumnKind::Text if trimmed == text => None,
                ColumnKind::Text => Some(trimmed.to_owned()),
                ColumnKind::Number | ColumnKind::Interval => {
                    // A lower bound is sorted by its number.
                    let digits = trimmed.trim_start_matches(['>', '≥']).replace(',', "");
                    digits.trim().parse().ok().and_then(number)
                }
            }
        }
    }
}

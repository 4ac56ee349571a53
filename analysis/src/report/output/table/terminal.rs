//! Writes tables for terminals.

use comfy_table::{
    CellAlignment, ColumnConstraint, ContentArrangement, LineStyle, TableStyle, Width,
};

use crate::report::document::text::{WIDTH, one_line, wrap_to};
use crate::report::document::{Cell, Column, ColumnKind, Table};

/// The width that tables must fit.
pub(crate) const TERMINAL_WIDTH: usize = 110;

/// The space between two columns.
const GAP: usize = 2;

/// Cells up to this width are never wrapped.
const MAX_UNWRAPPED_CELL: usize = 24;

/// Words up to this width are never broken, even if the table then exceeds the terminal.
const MAX_UNBROKEN_WORD: usize = 12;

/// The only rule is below the header.
const STYLE: TableStyle =
    TableStyle::new().header_separator(LineStyle::none().fill('─').junction('─'));

impl Table {
    /// Returns the columns and rows that a terminal shows, if there are any.
    pub(crate) fn for_terminal(&self) -> Option<Table> {
        let table = self.clone().without_columns(|column, _| column.page_only);
        table.without_blanks()
    }

    /// Returns the table without caption, notes and columns for which there is no room.
    pub(crate) fn terminal(&self) -> String {
        self.lines(TERMINAL_WIDTH, 0).join("\n") + "\n"
    }

    /// Returns the table with its caption and notes. The table is as wide as its numbers need.
    pub(crate) fn text_with_notes(&self) -> String {
        self.text_within(usize::MAX)
    }

    /// Like [`Table::text_with_notes`], but a table that exceeds `max_width` is split into parts.
    pub(crate) fn text_within(&self, max_width: usize) -> String {
        let mut lines = Vec::new();
        for part in self.parts_with_settings(max_width) {
            let width = part.min_table_width(0).max(WIDTH).min(max_width);
            lines.extend(part.lines(width, 0));
            lines.push(String::new());
        }
        for text in [&self.caption].into_iter().chain(&self.all_notes()) {
            lines.extend(wrap_to(WIDTH.min(max_width), text.terminal().trim(), ""));
        }
        lines.join("\n").trim_end().to_owned() + "\n"
    }

    /// Splits the table into parts of at most `max_width`, which repeat the settings of the rows. If
    /// the settings leave no room for a value, the parts repeat a row number instead.
    fn parts_with_settings(&self, max_width: usize) -> Vec<Table> {
        // The rule below the header also covers the padding of the last column.
        let fits = |part: &Table| part.min_table_width(0).saturating_sub(1) <= max_width;
        let settings = self.columns.iter().take_while(|column| column.is_setting);
        let parts = self.parts(settings.count(), fits);
        if parts.iter().all(fits) {
            return parts;
        }
        let mut numbered = self.clone();
        numbered.columns.insert(0, Column::number("row", "row", ""));
        for (number, row) in (1..).zip(&mut numbered.rows) {
            row.insert(0, Cell::count(number));
        }
        numbered.parts(1, fits)
    }

    /// Divides the columns among parts that each begin with the first `label_columns`. A part has
    /// at least one more column, even if it then does not fit. A value and its confidence interval
    /// stay together.
    fn parts(&self, label_columns: usize, fits: impl Fn(&Table) -> bool) -> Vec<Table> {
        let mut first = self.clone();
        let mut rest = self.clone();
        while !fits(&first) {
            let is_value = |column: &Column| !column.is_confidence_interval;
            let last_value = first.columns.iter().rposition(is_value);
            let Some(end) = last_value.filter(|at| *at > label_columns) else {
                break;
            };
            while first.columns.len() > end {
                first.remove_column(end);
            }
        }
        for _ in label_columns..first.columns.len() {
            rest.remove_column(label_columns);
        }
        let mut parts = vec![first];
        if rest.columns.len() > label_columns {
            parts.extend(rest.parts(label_columns, fits));
        }
        parts
    }

    /// Returns the header, its rule, and one line for each row, however long.
    pub(crate) fn unwrapped_lines(&self) -> Vec<String> {
        self.lines(usize::MAX, 0)
    }

    /// Returns the width that the table needs if nothing is wrapped.
    pub(crate) fn unwrapped_width(&self) -> usize {
        let lines = self
            .unwrapped_lines()
            .into_iter()
            .filter(|line| !is_rule(line));
        lines.map(|line| line.chars().count()).max().unwrap_or(0)
    }

    /// Returns the header lines and the row lines for a narrow terminal. Columns that do not
    /// fit go into further parts, which repeat the names of the rows.
    pub(crate) fn narrow_parts(&self) -> Vec<[Vec<String>; 2]> {
        let Some(table) = self.for_terminal() else {
            return Vec::new();
        };
        // In a table of texts alone, the first column names the rows.
        let label_columns = table
            .columns
            .iter()
            .position(|column| column.kind != ColumnKind::Text)
            .unwrap_or(1);
        let fits = |part: &Table| part.min_table_width(label_columns) <= WIDTH + GAP;
        let headers_and_rows = |part: Table| {
            // The padding of the last column is trimmed.
            let mut lines = part.lines(WIDTH + 1, label_columns).into_iter();
            let headers = lines.by_ref().take_while(|line| !is_rule(line)).collect();
            [headers, lines.collect()]
        };
        let mut parts = table.parts(label_columns, fits).into_iter();
        let first = parts.next();
        // A later part needs no row without a value in it.
        let later = parts.filter_map(Table::without_blanks);
        first
            .into_iter()
            .chain(later)
            .map(headers_and_rows)
            .collect()
    }

    /// Lays the table out. In the first `label_columns` columns, short cells may be wrapped too.
    fn lines(&self, width: usize, label_columns: usize) -> Vec<String> {
        let shown = self.clone().without_columns(|column, _| column.page_only);
        let mut table = comfy_table::Table::new();
        table
            .load_style(STYLE)
            .set_content_arrangement(ContentArrangement::Dynamic)
            .set_header(shown.columns.iter().map(Column::title));
        for row in &shown.rows {
            // A line break in the text of an audit would look like another row.
            table.add_row(row.iter().map(|cell| one_line(&cell.shown())));
        }
        let mut widths = shown.min_widths(label_columns);
        let needed = with_gaps(&widths);
        let fits = needed.saturating_sub(1) <= width;
        // comfy-table leaves the spare room unused if all columns are near their least width.
        let mut spare = width.saturating_sub(needed.saturating_sub(1));
        let content_widths = table.column_max_content_widths();
        let label_widths = widths.iter_mut().take(label_columns);
        for (label_width, content_width) in label_widths.zip(content_widths) {
            let extra = spare.min(usize::from(content_width).saturating_sub(*label_width));
            *label_width += extra;
            spare -= extra;
        }
        for (nth, column) in table.column_iter_mut().enumerate() {
            // The table's style adds another space between columns.
            column.set_padding((0, 1));
            column.set_cell_alignment(match shown.columns[nth].kind {
                ColumnKind::Text => CellAlignment::Left,
                ColumnKind::Number | ColumnKind::Interval => CellAlignment::Right,
            });
            // If the table is too wide, long words are broken, but numbers never are.
            if !fits && shown.columns[nth].kind == ColumnKind::Text {
                widths[nth] = widths[nth].min(MAX_UNBROKEN_WORD);
            }
            if let Ok(width) = u16::try_from(widths[nth] + 1) {
                column.set_constraint(ColumnConstraint::LowerBoundary(Width::Fixed(width)));
            }
        }
        let width = width.max(with_gaps(&widths).saturating_sub(1));
        table
            .set_width(u16::try_from(width).unwrap_or(u16::MAX))
            .lines()
            .map(|line| line.trim_end().to_owned())
            .collect()
    }

    /// Returns the sum of the columns' least widths, with a gap after each.
    fn min_table_width(&self, label_columns: usize) -> usize {
        with_gaps(&self.min_widths(label_columns))
    }

    fn min_widths(&self, label_columns: usize) -> Vec<usize> {
        let width = |index| self.min_width(index, label_columns);
        (0..self.columns.len()).map(width).collect()
    }

    /// Returns the width at which no number is wrapped and no word is broken.
    fn min_width(&self, index: usize, label_columns: usize) -> usize {
        let longest_word = |text: &str| text.split(' ').map(|word| word.chars().count()).max();
        let cell_width = |text: String| match text.chars().count() {
            width if width <= MAX_UNWRAPPED_CELL && index >= label_columns => width,
            width if self.columns[index].kind != ColumnKind::Text => width,
            _ => longest_word(&text).unwrap_or(0),
        };
        let cells = self.rows.iter().map(|row| cell_width(row[index].shown()));
        let header = longest_word(&self.columns[index].title());
        cells.chain(header).max().unwrap_or(0)
    }
}

fn with_gaps(widths: &[usize]) -> usize {
    widths.iter().map(|width| width + GAP).sum()
}

fn is_rule(line: &str) -> bool {
    line.starts_with('─')
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::document::Text;

    fn table(headers: [&'static str; 2]) -> Table {
        let columns = headers.map(|header| Column::text("key", header));
        Table::new("t", Text::default(), &columns)
    }

    fn row(table: &mut Table, cells: [&str; 2]) {
        table.row(cells.map(Cell::text).to_vec());
    }

    #[test]
    fn cells_cannot_send_control_characters_to_the_terminal() {
        let mut table = table(["run", "audit"]);
        row(&mut table, ["a", "x | y\n\u{1b}[31m"]);
        let terminal = table.terminal();
        assert_eq!(terminal.lines().count(), 3, "{terminal}");
        assert!(!terminal.contains('\u{1b}'));
    }

    #[test]
    fn numbers_stay_whole_in_a_table_that_is_too_wide() {
        let mut columns = vec![Column::text("key", "workload"); 15];
        columns.push(Column::number("n", "ops/s", ""));
        let mut cells = vec![Cell::text("write-heavy"); 15];
        cells.push(Cell::number(Some(123_000.0)));
        let mut table = Table::new("t", Text::default(), &columns);
        table.row(cells);
        let [_, rows] = &table.narrow_parts()[0];
        assert_eq!(rows, &["write-heavy  ".repeat(15) + "123,000"]);
    }

    #[test]
    fn words_are_broken_only_if_the_table_is_too_wide() {
        let headers = ["workload", "a long head"];
        let mut roomy = table(headers);
        row(&mut roomy, ["write-heavy", "telegraft ×3"]);
        row(&mut roomy, ["x", &"one word after another ".repeat(9)]);
        let terminal = roomy.terminal();
        assert!(terminal.contains("write-heavy"), "{terminal}");
        assert!(terminal.contains("telegraft ×3"), "{terminal}");

        let mut tight = table(headers);
        row(&mut tight, [&"w".repeat(90), &"x".repeat(90)]);
        row(&mut tight, ["a", &"one word after the other ".repeat(20)]);
        for line in tight.terminal().lines() {
            let width = line.chars().count();
            assert!(width <= TERMINAL_WIDTH, "{line}");
        }
    }
}

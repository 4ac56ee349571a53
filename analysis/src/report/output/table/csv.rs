//! Writes tables as CSV (RFC 4180, but with line feeds, as in our other files).
//!
//! - The headers are the column keys. An interval has two columns, whose names contain `low`
//!   and `high` before the unit: `p99_95_ms` becomes `p99_95_low_ms` and `p99_95_high_ms`, and
//!   `of_null_95` becomes `of_null_95_low` and `of_null_95_high`.
//! - Numbers have all measured digits, nine at most, and no separators. Unknown values are empty; a
//!   percentile beyond the time-out is `>timeout`.
//! - Spreadsheets read each value with its type. `2/3` becomes 2 in its own column, and 3 in
//!   another one whose name ends in `_of`. Text that looks like a formula or a date has an
//!   apostrophe before it.
//! - Extra columns hold what other formats show inside a cell: `replicas`, which is part of a
//!   system's name, and `marked`, which lists the keys of the cells with ⚠. A mark for a distortion
//!   counts only in the tables `results` and `aggregate`, where that column moves no other. It
//!   also lists the cells of an intended overload, which have no ⚠.

use telegraft_formats::workload::spreadsheet::needs_apostrophe;

use crate::number::Number;
use crate::report::document::{
    BEYOND_TIMEOUT, Cell, Column, ColumnKind, Table, TableId, UNKNOWN, key_with,
};

/// The number of significant digits.
const DIGITS: usize = 9;

/// A column that only the CSV format has.
struct ExtraColumn {
    key: String,
    /// One field for each row.
    fields: Vec<String>,
}

impl Table {
    /// Returns the table without caption and notes.
    pub(crate) fn csv(&self) -> String {
        let mut writer = csv::Writer::from_writer(Vec::new());
        let mut write_record = |record: Vec<String>| {
            let written = writer.write_record(record);
            written.expect("rows have a cell for each column, and memory takes all of them");
        };
        let extra = self.extra_columns();
        let mut header_row: Vec<String> = self.columns.iter().flat_map(headers).collect();
        header_row.extend(extra.iter().map(|column| column.key.clone()));
        write_record(header_row);
        for (at, row) in self.rows.iter().enumerate() {
            let cells = self.columns.iter().zip(row);
            let mut record: Vec<String> = cells
                .flat_map(|(column, cell)| fields(column, cell))
                .collect();
            record.extend(extra.iter().map(|column| column.fields[at].clone()));
            write_record(record);
        }
        let bytes = writer.into_inner().expect("memory takes all of them");
        String::from_utf8(bytes).expect("it is made of text")
    }

    /// Returns the extra columns that have values.
    fn extra_columns(&self) -> Vec<ExtraColumn> {
        let mut extra = Vec::new();
        for (at, column) in self.columns.iter().enumerate() {
            let mut cells = self.rows.iter().map(|row| row[at].unmarked());
            let Some(cell) = cells.find(|cell| second_number(cell).is_some()) else {
                continue;
            };
            let key = match (cell, column.key.as_ref()) {
                (Cell::System(..), "system") => "replicas".to_owned(),
                (Cell::System(..), key) => format!("{key}_replicas"),
                (_, key) => format!("{key}_of"),
            };
            if !self.columns.iter().any(|column| column.key == key) {
                let numbers = self.rows.iter().map(|row| second_number(&row[at]));
                let fields =
                    numbers.map(|number| number.as_ref().map_or(String::new(), u64::to_string));
                extra.push(ExtraColumn {
                    key,
                    fields: fields.collect(),
                });
            }
        }
        let marked: Vec<String> = (0..self.rows.len())
            .map(|at| self.marked_keys(at))
            .collect();
        if marked.iter().any(|keys| !keys.is_empty()) {
            extra.push(ExtraColumn {
                key: "marked".to_owned(),
                fields: marked,
            });
        }
        extra
    }

    fn lists_mark(&self, cell: &Cell) -> bool {
        let lists_doubts = matches!(self.id(), Some(TableId::Results | TableId::Aggregate));
        cell.is_marked() || cell.is_doubted() && lists_doubts
    }

    /// Returns the keys of the marked cells in a row.
    fn marked_keys(&self, at: usize) -> String {
        let has_csv_only_mark = |column: &Column| {
            let mut marks = self.csv_only_marks.iter();
            marks.any(|(row, key)| *row == at && *key == column.key)
        };
        let cells = self.columns.iter().zip(&self.rows[at]);
        let marked =
            cells.filter(|(column, cell)| self.lists_mark(cell) || has_csv_only_mark(column));
        let keys: Vec<&str> = marked.map(|(column, _)| column.key.as_ref()).collect();
        keys.join(" ")
    }
}

/// Returns the number that goes into an extra column: a system's replicas, or the 3 of `2/3`.
fn second_number(cell: &Cell) -> Option<u64> {
    match cell.unmarked() {
        Cell::System(_, replicas) => replicas,
        Cell::Of(_, all) => Some(all),
        _ => None,
    }
}

/// Returns the column's name, or two names for an interval.
fn headers(column: &Column) -> Vec<String> {
    match column.kind {
        ColumnKind::Text | ColumnKind::Number => vec![column.key.to_string()],
        ColumnKind::Interval => vec![key_with(&column.key, "low"), key_with(&column.key, "high")],
    }
}

/// Returns one field for each header of the column.
fn fields(column: &Column, cell: &Cell) -> Vec<String> {
    let cell = &cell.unmarked();
    let field = |cell: &Cell| match cell {
        Cell::Text(text) | Cell::System(text, _) => spreadsheet_text(text),
        Cell::Of(count, _) => count.to_string(),
        Cell::Number(number) | Cell::Sparse(number) => decimal_digits(*number),
        Cell::Interval(low, high) => format!("{}–{}", decimal_digits(*low), decimal_digits(*high)),
        Cell::BeyondTimeout => BEYOND_TIMEOUT.to_owned(),
        Cell::Unknown | Cell::Marked(_) | Cell::Doubted(..) | Cell::PartlyMarked { .. } => {
            String::new()
        }
    };
    match (column.kind, cell) {
        (ColumnKind::Interval, Cell::Interval(low, high)) => {
            vec![decimal_digits(*low), decimal_digits(*high)]
        }
        // Both bounds have the same text.
        (ColumnKind::Interval, cell) => vec![field(cell), field(cell)],
        (ColumnKind::Text | ColumnKind::Number, cell) => vec![field(cell)],
    }
}

/// Returns text in a form that spreadsheets keep as text.
fn spreadsheet_text(text: &str) -> String {
    if text == UNKNOWN {
        String::new()
    } else if needs_apostrophe(text) {
        format!("'{text}")
    } else {
        text.to_owned()
    }
}

/// Returns a number without exponent; empty if it is infinite or NaN.
fn decimal_digits(number: Number) -> String {
    measured(number).map_or(String::new(), |value| value.to_string())
}

/// Rounds a number to the digits that were measured. Returns `None` if it is infinite or NaN.
pub(super) fn measured(number: Number) -> Option<f64> {
    let text = format!("{:.*e}", DIGITS - 1, number.value);
    let value: f64 = text.parse().ok()?;
    // Adding 0 turns −0 into 0.
    value.is_finite().then_some(value + 0.0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::document::Text;

    #[test]
    fn numbers_keep_all_measured_digits() {
        for (value, text) in [
            (30_466.123_456_78, "30466.1235"),
            (0.1 + 0.2, "0.3"),
            (1e-7, "0.0000001"),
            (1.5e12, "1500000000000"),
            (-0.0, "0"),
            (-2.5, "-2.5"),
            (f64::NAN, ""),
            (f64::INFINITY, ""),
        ] {
            assert_eq!(decimal_digits(Number::sig3(value)), text);
        }
    }

    #[test]
    fn text_is_quoted_if_necessary() {
        let columns = [
            Column::text("run", "run"),
            Column::number("p99_ms", "p99", "ms"),
            Column::interval("p99_95_ms", "95 %", "ms"),
        ];
        let mut table = Table::new("t", Text::default(), &columns);
        let [value, low, high] = [1234.567, 1200.0, 1300.25].map(Number::sig3);
        table.row(vec![
            Cell::text("a, \"b\"\n").marked(),
            Cell::Number(value),
            Cell::Interval(low, high),
        ]);
        table.row(vec![Cell::text("-"), Cell::BeyondTimeout, Cell::Unknown]);
        assert_eq!(
            table.csv(),
            "run,p99_ms,p99_95_low_ms,p99_95_high_ms,marked\n\
             \"a, \"\"b\"\"\n\",1234.567,1200,1300.25,run\n\
             -,>timeout,,,\n"
        );
    }

    #[test]
    fn spreadsheets_read_each_value_with_its_type() {
        let columns = [
            Column::text("system", "system"),
            Column::text("of", "of"),
            Column::number("p99_ms", "p99", "ms"),
            Column::text("trials", "trials"),
            Column::text("why", "why"),
        ];
        let system = |name: &str, replicas| Cell::System(name.to_owned(), replicas);
        let mut table = Table::new("t", Text::default(), &columns);
        table.row(vec![
            system("telegraft ×3", Some(3)).marked(),
            system("null", None),
            Cell::number(Some(1234.5)).marked(),
            Cell::Of(10, 12).marked(),
            Cell::text("=1+1"),
        ]);
        table.row(vec![
            system("telegraft ×5", Some(5)),
            system("telegraft ×3", Some(3)),
            Cell::Unknown,
            Cell::text("12"),
            Cell::text("10/10"),
        ]);
        assert_eq!(
            table.csv(),
            "system,of,p99_ms,trials,why,replicas,of_replicas,trials_of,marked\n\
             telegraft ×3,null,1234.5,10,'=1+1,3,,12,system p99_ms trials\n\
             telegraft ×5,telegraft ×3,,12,'10/10,5,3,,\n"
        );
    }

    #[test]
    fn text_stays_text_in_a_spreadsheet() {
        for changed in [
            "=HYPERLINK(\"x\")",
            "+1 x",
            "-x",
            "@sum",
            "\t=1",
            "3-4",
            "1/2/2026",
            "1.2.26",
        ] {
            assert_eq!(spreadsheet_text(changed), format!("'{changed}"));
        }
        for kept in [
            "-",
            "-2.5",
            "+5",
            "1.25",
            "a=b",
            "2026-03-01T12:30:05Z",
            "10 of 10",
            "",
        ] {
            assert_eq!(spreadsheet_text(kept), kept);
        }
        assert_eq!(spreadsheet_text(UNKNOWN), "");
    }

    #[test]
    fn warning_sign_in_a_label_is_kept_and_is_not_a_mark() {
        let mut table = Table::new("t", Text::default(), &[Column::text("label", "label")]);
        table.row(vec![Cell::text("⚠old")]);
        assert_eq!(table.csv(), "label\n⚠old\n");
        table.row(vec![Cell::text("new⚠").marked()]);
        assert_eq!(table.csv(), "label,marked\n⚠old,\nnew⚠,label\n");
    }
}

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
//! - A field has one value. Extra columns hold what other formats show inside a cell: `replicas`,
//!   which is part of a system's name, the other values of a [`Cell::Phrase`], and `marked`. That
//!   lists the keys of the cells with ⚠, and those of an intended overload, which have none.

use telegraft_formats::workload::spreadsheet::needs_apostrophe;

use crate::number::Number;
use crate::report::document::{
    BEYOND_TIMEOUT, Cell, Column, ColumnKind, EXPERIMENT_COLUMN, Table, UNKNOWN, key_with,
};

/// The number of significant digits.
const DIGITS: usize = 9;

impl Table {
    /// Returns the table without caption and notes.
    pub(crate) fn csv(&self) -> String {
        let extras = self.extra_columns();
        // The experiment stays the last column.
        let is_experiment = |last: &Column| last.key == EXPERIMENT_COLUMN;
        let leading =
            self.columns.len() - usize::from(self.columns.last().is_some_and(is_experiment));
        let (first, last) = self.columns.split_at(leading);
        let columns: Vec<&Column> = first.iter().chain(&extras.columns).chain(last).collect();
        let mut record: csv::ByteRecord = columns.iter().copied().flat_map(headers).collect();
        let mut writer = csv::Writer::from_writer(Vec::new());
        let mut write = |record: &csv::ByteRecord| {
            let written = writer.write_byte_record(record);
            written.expect("rows have a cell for each column, and memory takes all of them");
        };
        write(&record);
        for (at, row) in self.rows.iter().enumerate() {
            let extra_cells = extras.rows.get(at).map_or_default(Vec::as_slice);
            record.clear();
            let mut columns = columns.iter();
            for cells in [&row[..leading], extra_cells, &row[leading..]] {
                for (cell, column) in cells.iter().zip(&mut columns) {
                    push_fields(&mut record, column, cell);
                }
            }
            write(&record);
        }
        let bytes = writer.into_inner().expect("memory takes all of them");
        String::from_utf8(bytes).expect("it is made of text")
    }

    /// Returns a table of those extra columns that have values.
    fn extra_columns(&self) -> Table {
        let mut extras = Table::default();
        for (at, column) in self.columns.iter().enumerate() {
            for (row, cells) in self.rows.iter().enumerate() {
                for (key, value) in cells[at].extra_values(&column.key) {
                    let extra = match extras.position(&key) {
                        Some(extra) => extra,
                        None if self.position(&key).is_some() => continue,
                        None => {
                            let unknown = vec![Cell::Unknown; self.rows.len()];
                            extras.append_column(Column::owned_text(key, ""), unknown);
                            extras.columns.len() - 1
                        }
                    };
                    extras.rows[row][extra] = value;
                }
            }
        }
        let marked: Vec<String> = (0..self.rows.len())
            .map(|at| self.marked_keys(at))
            .collect();
        if marked.iter().any(|keys| !keys.is_empty()) {
            extras.append_column(
                Column::text("marked", ""),
                marked.into_iter().map(Cell::Text),
            );
        }
        extras
    }

    /// Returns the keys of the marked cells in a row.
    fn marked_keys(&self, at: usize) -> String {
        let csv_only: Vec<_> = self
            .csv_only_marks
            .iter()
            .filter(|(row, _)| *row == at)
            .collect();
        let mut keys: Vec<&str> = Vec::new();
        for (column, cell) in self.columns.iter().zip(&self.rows[at]) {
            if has_mark(cell) || csv_only.iter().any(|(_, key)| *key == column.key) {
                keys.push(&column.key);
            }
        }
        keys.join(" ")
    }
}

fn has_mark(cell: &Cell) -> bool {
    cell.is_marked() || cell.is_doubted() || matches!(cell, Cell::Sparse(_))
}

/// Returns the column's name, or two names for an interval.
fn headers(column: &Column) -> Vec<String> {
    match column.kind {
        ColumnKind::Text | ColumnKind::Number => vec![column.key.to_string()],
        ColumnKind::Interval => vec![key_with(&column.key, "low"), key_with(&column.key, "high")],
    }
}

/// Appends one field for each header of the column.
fn push_fields(record: &mut csv::ByteRecord, column: &Column, cell: &Cell) {
    let mut push = |field: &str| record.push_field(field.as_bytes());
    match (column.kind, &*cell.without_marks()) {
        (ColumnKind::Interval, Cell::Interval(low, high)) => {
            push(&decimal_digits(*low));
            push(&decimal_digits(*high));
        }
        // Both bounds have the same text.
        (ColumnKind::Interval, cell) => {
            push(&field(cell));
            push(&field(cell));
        }
        // A lower bound keeps its sign.
        (ColumnKind::Number, bound) if bound.lower_bound_sign().is_some() => {
            push(&bound.shown().replace(',', ""));
        }
        (ColumnKind::Text | ColumnKind::Number, cell) => push(&field(cell)),
    }
}

fn field(cell: &Cell) -> String {
    match cell {
        Cell::Of(count, _) => count.to_string(),
        Cell::Number(number) | Cell::Sparse(number) => decimal_digits(*number),
        Cell::Interval(low, high) => format!("{}–{}", decimal_digits(*low), decimal_digits(*high)),
        Cell::BeyondTimeout => BEYOND_TIMEOUT.to_owned(),
        Cell::Unknown => String::new(),
        Cell::Text(text) | Cell::System(text, _) | Cell::PartlyMarked { unmarked: text, .. } => {
            spreadsheet_text(text)
        }
        Cell::Phrase { value: cell, .. } | Cell::Marked(cell, _) | Cell::Doubted(cell, _) => {
            field(cell)
        }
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
    measured(number).map_or_default(|value| value.to_string())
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
    use telegraft_formats::results::SettingValue;

    use super::*;
    use crate::report::document::{Flag, Text};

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
            Cell::text("a, \"b\"\n").marked(Flag::InvalidRuns),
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
            system("telegraft ×3", Some(3)).marked(Flag::InvalidRuns),
            system("null", None),
            Cell::number(Some(1234.5)).marked(Flag::InvalidRuns),
            Cell::Of(10, 12).marked(Flag::InvalidRuns),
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
    fn each_field_has_one_plain_value() {
        let columns = [
            Column::text("clients", "clients"),
            Column::text("change", "change"),
            Column::number("p99_ms", "p99", "ms"),
        ];
        let clients = |count| Cell::setting(&SettingValue::Number(count));
        let [value, low, high] = [-34.0, -38.0, -29.0].map(|percent| Cell::number(Some(percent)));
        let ends = vec![("low", low), ("high", high)];
        let change = Cell::phrase("−34 % (−38 to −29)".to_owned(), value, ends);
        let mut table = Table::new("t", Text::default(), &columns);
        table.row(vec![clients(64.0), Cell::text("1,5"), Cell::text(">1,200")]);
        table.row(vec![
            clients(4_000.0),
            change.marked(Flag::InvalidRuns),
            Cell::Sparse(Number::sig3(7.0)),
        ]);
        assert_eq!(
            table.csv(),
            "clients,change,p99_ms,change_low,change_high,marked\n\
             64,\"1,5\",>1200,,,\n\
             4000,-34,7,-38,-29,change p99_ms\n"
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
        table.row(vec![Cell::text("new⚠").marked(Flag::InvalidRuns)]);
        assert_eq!(table.csv(), "label,marked\n⚠old,\nnew⚠,label\n");
    }
}

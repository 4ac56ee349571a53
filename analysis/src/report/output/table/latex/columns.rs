//! Converts the columns of a table to LaTeX: alignment, headers and cells.

use super::escape::escape;
use super::width::{widest_piece, width};
use crate::number::Number;
use crate::report::document::{Cell, Column, ColumnKind, Table, UNKNOWN};

/// The maximum number of digits in a column. Longer numbers have an exponent.
const MAX_DIGITS: usize = 14;

/// The width above which a text may wrap, in points at 10 pt: some twenty letters.
const WRAP_WIDTH: f64 = 100.0;

/// A column in LaTeX.
#[derive(Debug)]
pub(super) struct LatexColumn {
    pub(super) align: Align,
    /// The lines of the header, not escaped.
    pub(super) header: Vec<String>,
    /// The unit, if there is one.
    pub(super) unit: Option<String>,
    /// The LaTeX source of the cells.
    pub(super) cells: Vec<String>,
    /// The visible text of the cells.
    pub(super) shown: Vec<String>,
    /// The width of the widest cell, header line or unit, in points at 10 pt.
    pub(super) width: f64,
    /// The width of the widest part that cannot be broken, in points at 10 pt.
    pub(super) widest_piece: f64,
    /// Whether the column may wrap.
    pub(super) wraps: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Align {
    Left,
    Right,
    /// Aligned at the decimal point, with siunitx's `table-format`.
    Point(String),
}

/// siunitx's `table-format` for the numbers of a column.
struct NumberFormat {
    /// For example `-2.3`: a sign, two digits and three decimals.
    pattern: String,
    /// In points at 10 pt.
    width: f64,
}

impl LatexColumn {
    /// Converts the column with the index `at`.
    pub(super) fn new(table: &Table, at: usize) -> LatexColumn {
        let column = &table.columns[at];
        let cells: Vec<&Cell> = table.rows.iter().map(|row| &row[at]).collect();
        let format = table_format(&cells).filter(|_| column.kind == ColumnKind::Number);
        let align = match (&format, column.kind) {
            (Some(format), _) => Align::Point(format.pattern.clone()),
            // This keeps an interval closer to its own number than to the number in the next
            // column.
            (None, ColumnKind::Interval) if column.is_confidence_interval => Align::Left,
            (None, ColumnKind::Number | ColumnKind::Interval) => Align::Right,
            (None, ColumnKind::Text) if cells.iter().all(|cell| is_count(cell)) => Align::Right,
            (None, ColumnKind::Text) => Align::Left,
        };
        // A column that is aligned at the point needs room for the widest part on either side.
        let min_width = format.map_or(0.0, |format| format.width);
        let shown: Vec<String> = cells.iter().map(|cell| shown(cell)).collect();
        let cells = cells.iter().map(|cell| latex(cell, &align)).collect();
        let content_width = shown
            .iter()
            .map(|text| width(text))
            .fold(min_width, f64::max);
        let header = header_lines(&column.header, content_width);
        // Neither the lines of the header nor the unit below them can be broken.
        let header_width = header
            .iter()
            .map(|line| width(line))
            .fold(width(column.unit), f64::max);
        let pieces = shown.iter().map(|text| widest_piece(text));
        LatexColumn {
            width: content_width.max(header_width),
            widest_piece: pieces.fold(header_width, f64::max),
            wraps: column.kind == ColumnKind::Text
                && align == Align::Left
                && content_width > WRAP_WIDTH,
            unit: unit(column),
            align,
            header,
            cells,
            shown,
        }
    }
}

/// Splits a header into two lines if it is wider than the cells.
fn header_lines(header: &str, content_width: f64) -> Vec<String> {
    if width(header) <= content_width {
        return vec![header.to_owned()];
    }
    let breaks = header
        .match_indices(' ')
        .filter(|(at, _)| !header[at + 1..].starts_with('%'));
    let halves = breaks.map(|(at, _)| (&header[..at], &header[at + 1..]));
    let wider = |(a, b): &(&str, &str)| width(a).max(width(b));
    match halves.min_by(|a, b| wider(a).total_cmp(&wider(b))) {
        Some((first, second)) => vec![first.to_owned(), second.to_owned()],
        None => vec![header.to_owned()],
    }
}

/// Returns a unit as siunitx's macros, or as text if siunitx does not know it.
fn unit(column: &Column) -> Option<String> {
    let known = match column.unit {
        "" => return None,
        "ns" => "\\nano\\second",
        "µs" | "us" => "\\micro\\second",
        "ms" => "\\milli\\second",
        "s" => "\\second",
        "min" => "\\minute",
        "ops/s" | "/s" | "1/s" => "\\per\\second",
        "%" => "\\percent",
        "B" => "\\byte",
        "kB" => "\\kilo\\byte",
        "MB" => "\\mega\\byte",
        "KiB" => "\\kibi\\byte",
        "MiB" => "\\mebi\\byte",
        "GiB" => "\\gibi\\byte",
        "B/s" => "\\byte\\per\\second",
        "KiB/s" => "\\kibi\\byte\\per\\second",
        "MiB/s" => "\\mebi\\byte\\per\\second",
        other => return Some(escape(other)),
    };
    Some(format!("\\unit{{{known}}}"))
}

/// Whether the cell is unknown or holds a count as text, possibly with a mark.
fn is_count(cell: &Cell) -> bool {
    let text = match cell {
        Cell::Unknown | Cell::Of(..) => return true,
        Cell::Number(_) | Cell::Sparse(_) | Cell::Interval(..) | Cell::BeyondTimeout => {
            return false;
        }
        Cell::Doubted(cell, _) => return is_count(cell),
        cell => cell.unmarked().shown(),
    };
    let has_only_numerals = text
        .chars()
        .all(|c| c.is_ascii_digit() || ",./".contains(c));
    let starts_with_digit = text.starts_with(|c: char| c.is_ascii_digit());
    text == UNKNOWN || (starts_with_digit && has_only_numerals)
}

/// Returns a format with room for all numbers of a column; `None` without numbers.
fn table_format(cells: &[&Cell]) -> Option<NumberFormat> {
    let numbers: Vec<String> = cells
        .iter()
        .filter_map(|cell| match cell {
            Cell::Number(number) | Cell::Sparse(number) => digits(*number),
            _ => None,
        })
        .collect();
    let unsigned = numbers.iter().map(|number| number.trim_start_matches('-'));
    let parts = unsigned.map(|number| number.split_once('.').unwrap_or((number, "")));
    let whole = parts.clone().map(|(whole, _)| whole.len()).max()?;
    let decimals = parts.map(|(_, decimals)| decimals.len()).max()?;
    // siunitx puts a thin space before every third digit.
    let width_of = |digits: usize| 5.0 * digits as f64 + 1.7 * ((digits - 1) / 3) as f64;
    let mut pattern = whole.to_string();
    let mut width = width_of(whole);
    if decimals > 0 {
        pattern = format!("{whole}.{decimals}");
        width += width_of(decimals);
        width += 2.8; // The decimal point.
    }
    if numbers.iter().any(|number| number.starts_with('-')) {
        pattern.insert(0, '-');
        width += 7.8; // The minus sign.
    }
    Some(NumberFormat { pattern, width })
}

/// Returns the digits of a number if a column can be aligned by them.
fn digits(number: Number) -> Option<String> {
    let digits = number.digits();
    (number.value.is_finite() && digits.len() <= MAX_DIGITS).then_some(digits)
}

/// Returns a number in LaTeX.
fn num(number: Number) -> String {
    match digits(number) {
        Some(digits) => format!("\\num{{{digits}}}"),
        None if number.value.is_nan() => "--".to_owned(),
        None if number.value.is_infinite() && number.value < 0.0 => "$-\\infty$".to_owned(),
        None if number.value.is_infinite() => "$\\infty$".to_owned(),
        None => format!("\\num{{{:.2e}}}", number.value),
    }
}

/// Returns a cell in LaTeX. Braces keep siunitx from reading text as a number.
pub(super) fn latex(cell: &Cell, align: &Align) -> String {
    let text = match cell {
        Cell::Number(number) | Cell::Sparse(number) => match (align, digits(*number)) {
            (Align::Point(_), Some(digits)) => return digits,
            _ => num(*number),
        },
        Cell::Interval(low, high) => format!("{{[}}{}, {}{{]}}", num(*low), num(*high)),
        Cell::BeyondTimeout => "$>$timeout".to_owned(),
        Cell::Unknown => "--".to_owned(),
        Cell::Doubted(cell, _) if !cell.is_marked() => {
            format!("$\\dagger$\\,{}", latex(cell, &Align::Left))
        }
        text => escape(&text.shown()),
    };
    match align {
        Align::Point(_) => format!("{{{text}}}"),
        Align::Left | Align::Right => text,
    }
}

/// Returns the visible text of a cell, to estimate its width.
fn shown(cell: &Cell) -> String {
    let number_text = |number: &Number| match digits(*number) {
        Some(_) => number.to_string(),
        None => "1.00 × 10000".to_owned(),
    };
    match cell {
        Cell::Number(number) | Cell::Sparse(number) => number_text(number),
        Cell::Interval(low, high) => format!("[{}, {}]", number_text(low), number_text(high)),
        other => other.shown(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::document::Flag;
    use crate::report::document::Text;

    fn column(cells: Vec<Cell>, kind: Column) -> LatexColumn {
        let mut table = Table::new("t", Text::default(), &[kind]);
        for cell in cells {
            table.row(vec![cell]);
        }
        LatexColumn::new(&table, 0)
    }

    #[test]
    fn a_format_has_room_for_every_number() {
        let number_column = |values: &[f64]| {
            let cells = values.iter().map(|v| Cell::number(Some(*v))).collect();
            column(cells, Column::number("n", "n", "ms"))
        };
        assert_eq!(
            number_column(&[12_345.0, 0.123]).align,
            Align::Point("5.3".to_owned())
        );
        assert_eq!(
            number_column(&[-0.5, 12.0]).align,
            Align::Point("-2.3".to_owned())
        );
        assert_eq!(number_column(&[100.0]).align, Align::Point("3".to_owned()));
        assert_eq!(number_column(&[]).align, Align::Right);
        let extremes = number_column(&[1e-300, 1.0, f64::INFINITY]);
        assert_eq!(extremes.align, Align::Point("1.2".to_owned()));
        assert_eq!(
            extremes.cells,
            ["{\\num{1.00e-300}}", "1.00", "{$\\infty$}"]
        );
    }

    #[test]
    fn text_among_numbers_is_in_braces() {
        let cells = vec![
            Cell::number(Some(4.2)),
            Cell::BeyondTimeout,
            Cell::Unknown,
            Cell::text("none").marked(Flag::InvalidRuns),
        ];
        let converted = column(cells, Column::number("n", "n", "ms"));
        assert_eq!(
            converted.cells,
            ["4.20", "{$>$timeout}", "{--}", "{$\\dagger$\\,none}"]
        );
        assert_eq!(converted.unit.as_deref(), Some("\\unit{\\milli\\second}"));
    }

    #[test]
    fn counts_are_aligned_right_and_headers_wrap() {
        let counts = vec![
            Cell::text("1,234"),
            Cell::text("2/3").marked(Flag::InvalidRuns),
            Cell::Unknown,
        ];
        let converted = column(counts, Column::text("c", "valid trials"));
        assert_eq!(converted.align, Align::Right);
        assert_eq!(converted.header, ["valid", "trials"]);
        let converted = column(
            vec![Cell::text("3 of 4")],
            Column::text("c", "95 % interval"),
        );
        assert_eq!(converted.align, Align::Left);
        assert_eq!(converted.header, ["95 %", "interval"]);
    }
}
